/* Finds the connections on which a server waits for messages. It reads no clock.
 *
 * While no message arrives, such a connection looks like an idle one in a pool, which need not be
 * reopened. Only its request shows the difference, so this knows the commands of Redis and
 * PostgreSQL, and those of brokers.h. Other subscribers are found by their messages, their
 * heartbeats or a connection of their own (traffic.h). */
#ifndef SEVER_CHAOS_SWEEP_SUBSCRIPTIONS_H
#define SEVER_CHAOS_SWEEP_SUBSCRIPTIONS_H

#include "chaos/sweep/point.h"

/* Returns whether the request introduces a client to Redis. */
bool sweep_request_is_greeting(const struct sweep_request *request);
/* Returns whether it prepares a named statement in PostgreSQL. Later executions all look alike. */
bool sweep_request_prepares(const struct sweep_request *request);
/* Returns whether it has a protocol whose subscriptions are known. */
bool sweep_request_is_understood(const struct sweep_request *request);
/* Returns whether a connection is still subscribed after this request. */
bool sweep_subscriptions_is_open(const struct sweep_listing *seen,
                                 const struct sweep_request *request);
/* Counts the connections to a service that are still subscribed at the end of a recording. */
size_t sweep_subscriptions_count_open(const struct sweep_listing *seen, size_t service);
/* Counts the connections that may have subscribed in a recording after a reset. `start` has the
 * requests with which the server has started. */
size_t sweep_subscriptions_count_renewed(const struct sweep_listing *seen,
                                         const struct sweep_listing *start, size_t service);
/* Sets is_renewed[i] if the recording may have renewed the subscription in request i of the start.
 * Returns whether all of the service's subscriptions have been renewed by now. */
bool sweep_subscriptions_note_channels(const struct sweep_listing *seen,
                                       const struct sweep_listing *start, size_t service,
                                       bool *is_renewed);

#endif
