/* A connection for repeated requests of one node's status. The random nemesis asks up to 50 times
 * a second, and a server such as PostgreSQL starts a process for each new connection. */
#ifndef SEVER_CHAOS_CLUSTER_STATUS_CLIENT_H
#define SEVER_CHAOS_CLUSTER_STATUS_CLIENT_H

#include "chaos/cluster/cluster.h"

/* Initialize it with zeros. */
struct status_client {
    const struct driver *driver;
    void *client;                 /* This is NULL while it is closed. */
    const struct address *target; /* the node's address when the client was opened */
    uint64_t opened_ns;
};

/* Works like cluster_query_info, but keeps the connection for the next call. */
[[nodiscard]]
int status_client_query(struct status_client *self, const struct real_cluster *cluster, size_t node,
                        uint64_t timeout_ns, struct text *info);
/* This may be called after the cluster has been destroyed. */
void status_client_close(struct status_client *self);

#endif
