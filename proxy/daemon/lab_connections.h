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
int lab_connections_list(int fd, sock_diag_fn fn, void *context, struct error *error);

/* Holds the connections of all nodes. It is filled in two rounds, so that cut ones come first. */
struct lab_connections {
    const struct fault_plan *plan;
    struct wire_lab_connection *list; /* WIRE_LAB_CONNECTIONS_MAX */
    size_t count, more;
    bool held; /* what a cut holds is noted, else all others */
};

/* to: whose address the remote one is; "" for nobody's. */
void lab_connections_note(struct lab_connections *table, const char *node, const char *to,
                          const struct sock_diag_socket *connection);

#endif
