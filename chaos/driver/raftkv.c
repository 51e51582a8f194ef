/* This is the driver for raftkv, which speaks the Redis protocol (chaos/workload/exchange.h). A set
 * is a list under one key, with the additions in the order of Raft's log. */
#include <errno.h>
#include <stdio.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/resp_client.h"
#include "chaos/experiment/type.h"

static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    return resp_client_operate(client, EXPERIMENT_RAFTKV, operation, deadline_ns);
}

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    static const char *const words[] = {"INFO"};
    return resp_client_query(client, words, 1, deadline_ns, out);
}

/* Returns 1 if the key is empty, 0 if it could not be read, -EEXIST or -ECANCELED. */
[[nodiscard]]
static int check_empty(struct resp_client *self, const char *name, const char *node,
                       uint64_t deadline_ns, struct error *error)
{
    char key[EXPERIMENT_PREFIX_MAX + HISTORY_KEY_MAX];
    snprintf(key, sizeof(key), "%s%s", driver_prefix(&self->endpoint), name);
    const char *words[] = {"GET", key};
    struct resp_reply reply;
    bool sent;
    int code = resp_client_call(self, words, 2, deadline_ns, &reply, &sent, error);
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    if (reply.kind == RESP_ERROR)
        error_set(error, 0, "%s answers '%.*s'", node, (int)reply.length, reply.text);
    if (reply.kind == RESP_NIL || reply.kind == RESP_ERROR)
        return reply.kind == RESP_NIL;
    return error_set(
        error, -EEXIST,
        "%s already has a value under %s: an experiment must start with an empty cluster", node,
        key);
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    const struct resp_client *self = client;
    /* Transactions begin with these keys. */
    unsigned first = keys ? keys : self->endpoint.workload->keys;
    int result = 1;
    if (workload_type_of(self->endpoint.workload->kind)->data == WORKLOAD_DATA_SET)
        return check_empty(client, HISTORY_SET_KEY, node, deadline_ns, error);
    if (workload_type_of(self->endpoint.workload->kind)->data == WORKLOAD_DATA_COUNTER)
        return check_empty(client, HISTORY_COUNTER_KEY, node, deadline_ns, error);
    for (unsigned k = 0; k < first && result == 1; k++) {
        char key[HISTORY_KEY_MAX];
        snprintf(key, sizeof(key), "k%u", k + 1);
        result = check_empty(client, key, node, deadline_ns, error);
    }
    return result;
}

[[nodiscard]]
static int read_set(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error)
{
    return resp_client_read_set(client, EXPERIMENT_RAFTKV, deadline_ns, values, count, error);
}

const struct driver driver_raftkv = {
    .open = resp_client_open,
    .close = resp_client_close,
    .operate = operate,
    .transact = resp_client_transact,
    .read_status = read_status,
    .ping = resp_client_ping,
    .prepare = prepare,
    .read_set = read_set,
};
