/* Whose is the other end of a connection: the API tells local users apart by it. */
#ifndef SEVER_PROXY_API_ACCESS_PEER_H
#define SEVER_PROXY_API_ACCESS_PEER_H

#include <stdbool.h>
#include <sys/types.h>

enum api_peer {
    API_PEER_OWN,     /* this process's own user, or root */
    API_PEER_OTHER,   /* another user */
    API_PEER_UNKNOWN, /* the kernel does not tell */
};

/* For whom the process acts that has connected this socket, of a stream over a unix socket, or over
 * TCP within this machine. Not told: of a peer on another machine or in another network namespace,
 * or one that has closed already; of users whom this user namespace does not know; and of what a
 * severd has relayed, for else whoever may set a route would be severd's user with it.
 * *user: who it is, when that is told. */
enum api_peer api_peer_of(int fd, uid_t *user);

/* Whether who has connected this unix socket did so from another network namespace than the
 * listener's, such as that of a node of a lab. False where the kernel does not tell (before Linux
 * 5.14). */
bool api_peer_is_elsewhere(int fd, int listener);

#endif
