/* Finds the owner of a connection's other end, by which the API distinguishes local users. */
#ifndef SEVER_PROXY_API_ACCESS_PEER_H
#define SEVER_PROXY_API_ACCESS_PEER_H

#include <stdbool.h>
#include <sys/types.h>

enum api_peer {
    API_PEER_OWN,     /* this process's own user, or root */
    API_PEER_OTHER,   /* another user */
    API_PEER_UNKNOWN, /* The kernel does not report the user. */
};

/* Identifies the user who connected this Unix stream socket or local TCP socket, and sets *user if
 * it succeeds. The user is unknown for a peer that is on another machine, is in another network
 * namespace, has already closed, or is not mapped in this user namespace. It is also unknown for
 * connections that a severd relayed, because anyone who may create a route could otherwise act as
 * severd's user. */
enum api_peer api_peer_of(int fd, uid_t *user);

/* Returns whether the peer of this Unix socket connected from another network namespace than the
 * listener's, such as a lab node's. Before Linux 5.14 that is unknown, and the result is false. */
bool api_peer_is_elsewhere(int fd, int listener);

#endif
