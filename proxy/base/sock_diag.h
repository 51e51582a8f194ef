/* Queries the kernel about sockets with sock_diag(7). No function waits, because the kernel
 * builds its responses while they are read. */
#ifndef SEVER_BASE_SOCK_DIAG_H
#define SEVER_BASE_SOCK_DIAG_H

#include <netinet/tcp.h>
#include <sys/types.h>

#include "proxy/base/address.h"

struct sock_diag_socket {
    struct address local, remote;
    uint8_t state; /* TCP_ESTABLISHED, TCP_LISTEN and so on */
    uid_t user;
    uint32_t inode;          /* This is 0 if no process has the socket open. */
    uint32_t unacknowledged; /* the bytes in the send queue, plus one for a FIN */
    uint32_t retransmits;    /* Only sock_diag_list_in counts these segments. */
    bool has_options;        /* Older kernels do not report `freebind`. */
    bool freebind;
    bool ipv6_only;
    uint32_t mark;   /* This is 0 unless the caller has CAP_NET_ADMIN. */
    uint32_t device; /* the index of the device to which the socket is bound, or 0 */
    const struct inet_diag_msg *message; /* This is valid only during a callback. */
};

/* The callback returns false to end the listing. */
typedef bool (*sock_diag_fn)(void *context, const struct sock_diag_socket *found);

/* Calls fn for each TCP socket of this network namespace whose state has its bit set in
 * `states`. Returns 0 or -errno. */
[[nodiscard]]
int sock_diag_list(uint32_t states, sock_diag_fn fn, void *context);
/* Lists the sockets of the namespace in which the NETLINK_SOCK_DIAG socket `fd` was created. */
[[nodiscard]]
int sock_diag_list_in(int fd, uint32_t states, sock_diag_fn fn, void *context);
/* Lists that namespace's TCP listeners, or its UDP sockets that are bound but not connected. */
[[nodiscard]]
int sock_diag_list_servers(int fd, uint8_t family, uint8_t protocol, sock_diag_fn fn,
                           void *context);
/* Aborts all TCP connections of this network namespace. It needs CAP_NET_ADMIN and a kernel with
 * CONFIG_INET_DIAG_DESTROY, and does nothing otherwise. */
void sock_diag_destroy_connections(void);
/* Finds the TCP socket with these addresses. If there is none, the kernel reports the listener on
 * the local address instead. Returns false if it reports nothing. */
bool sock_diag_find(const struct address *local, const struct address *remote,
                    struct sock_diag_socket *found);
/* Works like sock_diag_find, for TCP or UDP in the namespace of `fd`. */
bool sock_diag_find_in(int fd, uint8_t protocol, const struct address *local,
                       const struct address *remote, struct sock_diag_socket *found);

/* Returns whether the kernel can report the sockets of TCP or UDP. The first call may wait for a
 * kernel module to load, and later calls return the cached result. */
bool sock_diag_supports(uint8_t protocol);
/* Returns 1 if a socket in the namespace of `fd` would receive the client's SYN or datagram, 0 if
 * the port is closed, or -errno. `interface` is the receiving device's index, or 0. Threads may
 * share `fd` if they use it for nothing else. -EAGAIN means that they collided repeatedly. */
[[nodiscard]]
int sock_diag_is_open(int fd, int interface, uint8_t protocol, const struct address *server,
                      const struct address *client);
/* Returns whether a UDP socket in that namespace connects these ports, whatever its addresses are.
 * This walks the kernel's table. It may miss the socket if threads collide on `fd`. */
bool sock_diag_connects_ports(int fd, uint16_t local, uint16_t remote);

/* Calls fn for each socket in one datagram of the response with this sequence number. Returns 1 if
 * more datagrams follow, 0 at the end, -ECANCELED if fn returned false, the kernel's -errno, or
 * -EBADMSG. */
[[nodiscard]]
int sock_diag_parse(const void *datagram, size_t length, uint32_t sequence, sock_diag_fn fn,
                    void *context);

#endif
