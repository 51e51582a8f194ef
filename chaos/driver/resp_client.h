/* The drivers of raftkv, apkv and redis share this client of the Redis protocol. It connects on
 * demand and drops its connection when a call fails. */
#ifndef SEVER_CHAOS_DRIVER_RESP_CLIENT_H
#define SEVER_CHAOS_DRIVER_RESP_CLIENT_H

#include "chaos/driver/driver.h"

struct resp_client {
    char garbage[HISTORY_REASON_MAX]; /* the start of a malformed reply */
    struct driver_endpoint endpoint;
    struct resp_connection connection;
    struct resp_connection sentinel; /* Only the Redis driver uses this. */
};

void *resp_client_open(const struct driver_endpoint *endpoint);
void resp_client_close(void *client);
bool resp_client_ping(void *client, uint64_t deadline_ns);
/* Connects to the target and logs in. Returns -EACCES if the login is refused. */
[[nodiscard]]
int resp_client_connect(struct resp_client *client, struct resp_connection *connection,
                        const struct address *target, uint64_t deadline_ns, struct error *error);
/* Works like resp_call, and connects if necessary. The error's message suits a history's reason. */
[[nodiscard]]
int resp_client_call(struct resp_client *client, const char *const *words, size_t count,
                     uint64_t deadline_ns, struct resp_reply *reply, bool *sent,
                     struct error *error);
/* Sends a command, and appends the text of its reply. Returns -EPROTO for any other kind of reply.
 * For an error reply, it also appends a "refused:" line. */
[[nodiscard]]
int resp_client_query(struct resp_client *client, const char *const *words, size_t count,
                      uint64_t deadline_ns, struct text *out);
/* Implements a driver's `operate`. */
int resp_client_operate(struct resp_client *client, enum experiment_system system,
                        struct history_operation *operation, uint64_t deadline_ns);
/* These implement a driver's `transact`. The first is for raftkv and Redis only. */
int resp_client_transact(void *client, struct history_operation *operation,
                         struct txn_history *txns, uint64_t deadline_ns);
int resp_client_exchange(struct resp_client *client, enum experiment_system system,
                         struct history_operation *operation, struct txn_history *txns,
                         uint64_t deadline_ns);
/* Implements a driver's `read_set`. */
[[nodiscard]]
int resp_client_read_set(struct resp_client *client, enum experiment_system system,
                         uint64_t deadline_ns, int64_t **values, size_t *count,
                         struct error *error);

#endif
