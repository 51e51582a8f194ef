/* This is the driver for apkv, which speaks the Redis protocol (chaos/workload/exchange.h). */
#include <errno.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/resp_client.h"

static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    return resp_client_operate(client, EXPERIMENT_APKV, operation, deadline_ns);
}

static int transact(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns)
{
    return resp_client_exchange(client, EXPERIMENT_APKV, operation, txns, deadline_ns);
}

/* ---- the node -------------------------------------------------------------------------------- */

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    static const char *const words[] = {"INFO"};
    const struct resp_client *self = client;
    int code = resp_client_query(client, words, 1, deadline_ns, out);
    if (code == 0)
        workload_describe_apkv(self->endpoint.node_count, out);
    return code;
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    static const char *const words[] = {"DBSIZE"};
    const struct resp_client *self = client;
    struct resp_reply reply;
    bool sent;
    (void)keys;
    int code = resp_client_call(client, words, 1, deadline_ns, &reply, &sent, error);
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    if (reply.kind != RESP_INTEGER)
        return error_set(error, 0, "%s answers '%.*s'", node, (int)reply.length, reply.text);
    return reply.integer == 0 || *driver_prefix(&self->endpoint)
               ? 1
               : error_set(error, -EEXIST,
                           "%s already has keys: an experiment must start with an empty cluster",
                           node);
}

[[nodiscard]]
static int read_set(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error)
{
    return resp_client_read_set(client, EXPERIMENT_APKV, deadline_ns, values, count, error);
}

const struct driver driver_apkv = {
    .open = resp_client_open,
    .close = resp_client_close,
    .operate = operate,
    .transact = transact,
    .read_status = read_status,
    .ping = resp_client_ping,
    .prepare = prepare,
    .read_set = read_set,
};
