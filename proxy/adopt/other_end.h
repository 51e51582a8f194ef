/* Finds the namespace of a veth device's peer. The kernel reports only an ID that is relative to
 * this namespace, so the IDs of the likely namespaces are compared with it. */
#ifndef SEVER_ADOPT_OTHER_END_H
#define SEVER_ADOPT_OTHER_END_H

#include <sys/types.h>

struct nl_sock;

/* Opens the namespace with the ID `number`, or returns -ENOENT. `route` is a socket of the
 * namespace to which that ID is relative, and `pid` is a process in it, or 0. */
[[nodiscard]]
int other_end_open(struct nl_sock *route, int number, pid_t pid);

#endif
