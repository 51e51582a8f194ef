/* Connects `severctl lab exec` to the census of a cluster on localhost, which has an abstract
 * Unix socket in the lab's network. The census sends the PID of its peer's parent, and then acts as
 * the watcher of a clock tracer (clock_tracer.h). `node` is the PID of a lab node's init. */
#ifndef SEVER_WIRE_LAB_CENSUS_H
#define SEVER_WIRE_LAB_CENSUS_H

#include <sys/types.h>
#include <sys/un.h>

struct sockaddr_un lab_census_address(pid_t node);
/* Returns the PID of the socket's peer if that belongs to this user, or else 0. */
pid_t lab_census_find_peer(int fd);
/* Returns a socket, -ENOENT if no census watches the node, or -ETIMEDOUT if it does not respond.
 * The caller is in the node's network, and is a child of `severctl`. */
[[nodiscard]]
int lab_census_connect(pid_t node, pid_t severctl);

#endif
