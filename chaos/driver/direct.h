/* Sends Sever's own requests before and after the load. Each goes to one node from that node's own
 * network namespace, so no fault affects it. A function returns -ECANCELED if it is interrupted. */
#ifndef SEVER_CHAOS_DRIVER_DIRECT_H
#define SEVER_CHAOS_DRIVER_DIRECT_H

#include "chaos/driver/threads.h"

/* Tries one node after another until one has created what the workload needs and has found it
 * empty. Returns -EEXIST if there is data, -EBADMSG if the client lacks a pattern, and -ETIMEDOUT
 * at the deadline. */
[[nodiscard]]
int direct_prepare(const struct driver_setup *setup, uint64_t deadline_ns, int abort_fd,
                   struct error *error);
/* Ends the requests that clients have abandoned, so that none of them takes effect later. */
void direct_end_abandoned(const struct driver_setup *setup, node_set nodes);
/* Adds those of `nodes` to *leaders that have reported the leader's role since `since_ns`. If there
 * is one and Redis Sentinels disagree with it, this returns -EAGAIN with the reason. */
[[nodiscard]]
int direct_find_leaders(const struct driver_setup *setup, node_set nodes, uint64_t since_ns,
                        node_set *leaders, struct error *error);
/* Appends the node's status, or nothing if it does not respond. */
void direct_read_status(const struct driver_setup *setup, size_t node, struct text *status);
/* Returns whether a replica's status shows where its master is. It then sets *master to that node,
 * or to the empty set if the address belongs to none. */
bool direct_find_master(const struct driver_setup *setup, const struct text *status,
                        node_set *master);
/* Performs the request, and fills in its outcome. A read of all elements is the final read, which
 * drains a queue. */
int direct_send(const struct driver_setup *setup, const struct driver *driver, size_t node,
                struct workload_request *request, uint64_t deadline_ns);
/* Sends requests[node] to each of these nodes at once, and waits for all responses. */
void direct_send_to_each(const struct driver_setup *setup, node_set nodes,
                         struct workload_request *requests, uint64_t deadline_ns);

#endif
