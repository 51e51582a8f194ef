/* Collects the TCP connections of the nodes' network namespaces. */
#ifndef SEVER_DAEMON_LAB_CONNECTIONS_H
#define SEVER_DAEMON_LAB_CONNECTIONS_H

#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/sock_diag.h"
#include "proxy/fault/plan.h"
#include "proxy/wire/lab.h"

/* Calls fn for each connection that is not closed, in the namespace in which the NETLINK_SOCK_DIAG
 * socket `fd` was created. Returns 0 or -errno. */
[[nodiscard]]
int lab_connections_list(int fd, sock_diag_fn fn, void *context, struct error *error);

/* Holds the connections of all nodes. It is filled in two rounds, so that cut ones come first. */
struct lab_connections {
    const struct fault_plan *plan;
    struct wire_lab_connection *list; /* an array of WIRE_LAB_CONNECTIONS_MAX entries */
    size_t count, more;
    bool held; /* This round adds the connections on cut links if true, and the others if false. */
};

/* Adds the connection if it belongs to the current round. `to` is the node that owns the remote
 * address, or "" if there is none. */
void lab_connections_add(struct lab_connections *table, const char *node, const char *to,
                         const struct sock_diag_socket *connection);

#endif
