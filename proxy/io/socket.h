/* Opens non-blocking, close-on-exec sockets. Functions return a descriptor, or -errno and
 * *error. */
#ifndef SEVER_IO_SOCKET_H
#define SEVER_IO_SOCKET_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"

/* Opens a listening TCP socket with SO_REUSEADDR, or a Unix socket. share_port also sets
 * SO_REUSEPORT. Unless `bound` is NULL, it receives the address with the actual port. */
[[nodiscard]]
int socket_listen(const struct address *address, bool share_port, struct address *bound,
                  struct error *error);
/* Makes a TCP listener refuse connections with RST (ECONNREFUSED), including those in its accept
 * queue. It keeps its port, and epoll must not watch it meanwhile. Returns -EOPNOTSUPP for a Unix
 * socket, which could not listen again. */
[[nodiscard]]
int socket_refuse(int listener);
/* Undoes socket_refuse. Returns -EADDRINUSE if another socket now listens on the port. */
[[nodiscard]]
int socket_listen_again(int listener);
/* Removes a Unix socket file that a killed process left behind, so that the path can be bound
 * again. It ignores other address families, sockets in use, and other users' files. */
void socket_remove_stale(const struct address *address);
/* Identifies the file of a Unix socket that this process has bound, so that it never removes
 * another process's file. */
struct socket_file {
    dev_t device;
    ino_t inode; /* 0 if there is no file */
};
/* Records the file after a successful bind. For other address families, it zeroes *file. */
void socket_remember_file(const struct address *bound, struct socket_file *file);
/* Removes the socket file, unless another file has replaced it. */
void socket_remove_file(const struct address *bound, const struct socket_file *file);
[[nodiscard]]
int socket_bind_datagram(const struct address *address, bool share_port, struct address *bound,
                         struct error *error);
/* Starts to connect a stream socket. `source` may be NULL, and its port may be 0. Returns the
 * descriptor, or -errno for an immediate failure. The connection may still be in progress, so wait
 * for EPOLLOUT and then call socket_take_error. */
[[nodiscard]]
int socket_connect(const struct address *address, const struct address *source,
                   struct error *error);
/* These are the two steps of socket_connect, for callers that configure the socket before its SYN
 * is sent. The second returns 0 or -errno, and never closes the socket. */
[[nodiscard]]
int socket_open_stream(int family, struct error *error);
[[nodiscard]]
int socket_start_connect(int fd, const struct address *address);
/* Marks a TCP socket as an upstream connection of a route, so that an API that identifies peers by
 * socket owner (api/access/peer.h) does not mistake it for severd's own user. */
void socket_mark_relayed(int fd);
/* Sets TCP's maximum segment size, including options, for both directions. Call it before connect,
 * or on a listener for its future connections. 0 restores the path's default, as socket_refuse also
 * does. It has no effect on other kinds of socket. */
void socket_set_segment_bytes(int fd, int bytes);
/* Returns the maximum payload of an incoming TCP segment, excluding options. That is the negotiated
 * MSS, or the observed size if that is larger. Returns -ENOTCONN before the handshake, or another
 * -errno. */
[[nodiscard]]
int socket_segment_bytes(int fd);
/* Counts the segments that a TCP socket has received, including keep-alive probes and
 * acknowledgements. The count wraps. It is 0 for other sockets. */
uint32_t socket_segments_received(int fd);
[[nodiscard]]
int socket_connect_datagram(const struct address *address, struct error *error);
/* Accepts one connection. Returns its descriptor, -EAGAIN if none is pending, or another -errno.
 * `peer` may be NULL. */
[[nodiscard]]
int socket_accept(int listener, struct address *peer);
/* Reads and clears SO_ERROR. Returns 0 or -errno. */
[[nodiscard]]
int socket_take_error(int fd);
/* Returns whether the handshake is complete and the connection still exists. */
bool socket_is_connected(int fd);
/* Returns whether the server has accepted the connection, even if it has ended since. */
bool socket_was_established(int fd);
bool socket_is_tcp(int fd);
void socket_set_nodelay(int fd); /* Sets TCP_NODELAY, if the socket is TCP. */
/* Sets the size of the receive buffer, beyond net.core.rmem_max if permitted. The kernel doubles
 * the value, and also charges each packet's overhead to it. */
void socket_set_receive_bytes(int fd, int bytes);
int socket_receive_bytes(int fd); /* Returns the kernel's figure, or 0 if it is unknown. */
/* These control TCP keep-alive probes. Prepare a socket once, and then switch probing on or off. A
 * silent peer is probed every few seconds, and replies with RST if it has closed. One that never
 * replies times out after 15 minutes. */
void socket_prepare_probing(int fd);
void socket_set_probing(int fd, bool on);
/* Makes a TCP socket drop incoming segments without a reply, or accept them again. Unlike a filter,
 * this needs no privileges. It demands the highest TTL (RFC 5082), so it misses a directly
 * connected peer that sends with a TTL of 255. Returns 0 or -errno. */
[[nodiscard]]
int socket_set_silent(int fd, bool on);
void socket_close_reset(int fd); /* Closes with SO_LINGER 0, so the peer gets RST. */
/* Returns the number of bytes in the receive buffer (SIOCINQ), or 0 if it is unknown. */
unsigned socket_pending_bytes(int fd);

#endif
