/* Theory of operation. The kernel records who connected a Unix socket. For TCP, it reports the
 * owner of any socket with given addresses and ports (sock_diag(7)), and on loopback that can be
 * the peer's socket. Two responses must not be trusted. A closed socket has no inode and appears to
 * belong to root. If no such socket is connected, the kernel reports the listener on that address.
 *
 * severd marks the connections of its routes with IP_FREEBIND (io/socket.h), which has no effect on
 * an unbound socket. If the kernel does not report that option or lacks tcp_diag, the owner is
 * looked up in /proc (peer_files.h). */
#include "proxy/api/access/peer.h"

#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/api/access/peer_files.h"
#include "proxy/base/address.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/sock_diag.h"

#define USERS_OF_A_MACHINE UINT32_MAX

/* Reads up to three numbers from the start of a file, and returns how many there were. */
static int read_numbers(const char *path, unsigned long numbers[3])
{
    char text[128];
    kernel_file_read(path, text, sizeof(text));
    return sscanf(text, "%lu %lu %lu", &numbers[0], &numbers[1], &numbers[2]);
}

/* In a user namespace, all unmapped users appear as one ID, which a real user may also have. */
static bool is_ambiguous(uid_t user)
{
    unsigned long map[3], overflow[3] = {65534};
    if (read_numbers("/proc/self/uid_map", map) == 3 && map[2] == USERS_OF_A_MACHINE)
        return false;
    read_numbers("/proc/sys/kernel/overflowuid", overflow);
    return user == overflow[0];
}

static enum api_peer classify(uid_t user)
{
    if (user == 0)
        return API_PEER_OWN;
    if (is_ambiguous(user))
        return API_PEER_UNKNOWN;
    return user == geteuid() ? API_PEER_OWN : API_PEER_OTHER;
}

/* --- TCP --- */

static bool get_addresses(int fd, struct address *own, struct address *peer)
{
    own->length = peer->length = sizeof(own->storage);
    return getsockname(fd, (struct sockaddr *)&own->storage, &own->length) == 0 &&
           getpeername(fd, (struct sockaddr *)&peer->storage, &peer->length) == 0;
}

static enum api_peer tcp_peer_of(const struct address *own, const struct address *peer, uid_t *user)
{
    struct sock_diag_socket found;
    if (!sock_diag_find(peer, own, &found) || !found.has_options)
        return peer_files_owner(own, peer, user) ? classify(*user) : API_PEER_UNKNOWN;
    bool reliable = found.state != TCP_LISTEN && found.inode != 0 &&
                    address_port(&found.remote) == address_port(own) && !found.freebind;
    *user = found.user;
    return reliable ? classify(*user) : API_PEER_UNKNOWN;
}

enum api_peer api_peer_of(int fd, uid_t *user)
{
    struct address own, peer;
    struct ucred credentials;
    socklen_t length = sizeof(credentials);
    if (!get_addresses(fd, &own, &peer))
        return API_PEER_UNKNOWN;
    if (own.storage.ss_family != AF_UNIX)
        return tcp_peer_of(&own, &peer, user);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &length))
        return API_PEER_UNKNOWN;
    *user = credentials.uid;
    return classify(*user);
}

/* Returns 0 if the kernel does not report the namespace. */
static uint64_t namespace_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t length = sizeof(cookie);
    return getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &length) ? 0 : cookie;
}

bool api_peer_is_elsewhere(int fd, int listener)
{
    /* An accepted Unix socket belongs to the network namespace of the connecting socket. */
    return namespace_of(fd) != namespace_of(listener);
}
