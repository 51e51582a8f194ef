/* This is the driver for Redis (chaos/workload/exchange.h). It also queries Sentinel. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/resp_client.h"
#include "chaos/experiment/type.h"

/* ---- pure ------------------------------------------------------------------------------------ */

static unsigned long number_of(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoul(at + strlen(name), NULL, 10) : 0;
}

/* Appends what the node's replication is still waiting for, if anything. */
static void append_missing(const char *info, size_t node_count, struct text *missing)
{
    size_t length = strlen(info);
    char field[24];
    if (!resp_info_has_line(info, length, "role:master")) {
        if (!resp_info_has_line(info, length, "master_link_status:up"))
            text_append(missing, "its link to its master");
        return;
    }
    resp_info_field(info, length, "connected_slaves", field, sizeof(field));
    if (strtoul(field, NULL, 10) + 1 < node_count)
        text_append(missing, "replicas: %s of %zu are connected", *field ? field : "0",
                    node_count - 1);
}

/* Appends what the node's sentinel is still waiting for. Its line looks like
 * "name=mymaster,status=ok,address=10.77.0.1:6379,slaves=2,sentinels=3". */
static void append_unknown(const char *line, size_t node_count, size_t sentinel_count,
                           struct text *missing)
{
    unsigned long replicas = number_of(line, "slaves="), sentinels = number_of(line, "sentinels=");
    if (!*line)
        text_append(missing, "its sentinel, which does not answer or knows no master");
    else if (!strstr(line, "status=ok"))
        text_append(missing, "its sentinel, which considers the master down");
    else if (replicas + 1 < node_count || sentinels < sentinel_count)
        text_append(missing,
                    "its sentinel, which knows %lu of %zu replicas and %lu of %zu sentinels",
                    replicas, node_count - 1, sentinels, sentinel_count);
}

void driver_describe_redis(const char *info, const char *sentinel, size_t sentinel_count,
                           size_t node_count, struct text *out)
{
    char line[256];
    resp_info_field(sentinel, strlen(sentinel), "master0", line, sizeof(line));
    text_append(out, "%s", info ?: "");
    const char *address = strstr(line, "address=");
    if (address) {
        address += strlen("address=");
        text_append(out, "sentinel_master:%.*s\r\n", (int)strcspn(address, ","), address);
    }
    struct text missing = {0};
    if (info)
        append_missing(info, node_count, &missing);
    if (sentinel_count && missing.length == 0)
        append_unknown(line, node_count, sentinel_count, &missing);
    workload_describe_ready(text_get(&missing), out);
    text_free(&missing);
}

/* ---- calls ----------------------------------------------------------------------------------- */

static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    return resp_client_operate(client, EXPERIMENT_REDIS, operation, deadline_ns);
}

/* ---- the node -------------------------------------------------------------------------------- */

/* The sentinel's status is optional, so this appends nothing if it does not respond. */
static void query_sentinel(struct resp_client *self, uint64_t deadline_ns, struct text *out)
{
    static const char *const words[] = {"INFO", "sentinel"};
    const struct driver_endpoint *endpoint = &self->endpoint;
    struct address target = *endpoint->target;
    struct resp_reply reply = {.kind = RESP_NIL};
    bool sent;
    address_set_port(&target, endpoint->sentinel_port);
    int code = resp_is_usable(&self->sentinel)
                   ? 0
                   : resp_client_connect(self, &self->sentinel, &target, deadline_ns, NULL);
    if (code == -EACCES) /* A sentinel has its own users, and may need no login. */
        code = resp_connect(&self->sentinel, &target, endpoint->source, deadline_ns,
                            endpoint->abort_fd, NULL);
    if (code == 0)
        code = resp_call(&self->sentinel, words, 2, deadline_ns, endpoint->abort_fd, &reply, &sent,
                         NULL);
    if (code < 0)
        resp_close(&self->sentinel);
    else if (reply.kind == RESP_BULK)
        text_append_bytes(out, reply.text, reply.length);
}

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    static const char *const words[] = {"INFO", "replication"};
    struct resp_client *self = client;
    struct text info = {0}, sentinel = {0};
    const struct driver_endpoint *endpoint = &self->endpoint;
    size_t sentinels =
        node_set_has(endpoint->sentinels, endpoint->node) ? node_set_count(endpoint->sentinels) : 0;
    int code = endpoint->holds_no_data ? 0 : resp_client_query(self, words, 2, deadline_ns, &info);
    if (code == 0 && sentinels)
        query_sentinel(self, deadline_ns, &sentinel);
    if (endpoint->holds_no_data && !sentinel.length)
        code = -ENOTCONN;
    if (code == 0)
        driver_describe_redis(endpoint->holds_no_data ? NULL : text_get(&info), text_get(&sentinel),
                              sentinels, endpoint->node_count, out);
    else
        text_append(out, "%s", text_get(&info)); /* This is the refusal, if there is one. */
    text_free(&info);
    text_free(&sentinel);
    return code;
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    static const char *const set[] = {"SCARD", HISTORY_SET_KEY}, *const all[] = {"DBSIZE"};
    const struct resp_client *self = client;
    bool set_alone = workload_type_of(self->endpoint.workload->kind)->data ==
                     WORKLOAD_DATA_SET; /* Others keep using new keys. */
    struct resp_reply reply;
    bool sent;
    (void)keys;
    if (*driver_prefix(&self->endpoint))
        return 1; /* The prefix is new, so no key has it. */
    int code = resp_client_call(client, set_alone ? set : all, set_alone ? 2 : 1, deadline_ns,
                                &reply, &sent, error);
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    if (reply.kind == RESP_ERROR)
        error_set(error, 0, "%s answers '%.*s'", node, (int)reply.length, reply.text);
    if (reply.kind != RESP_INTEGER || reply.integer == 0)
        return reply.kind == RESP_INTEGER;
    return error_set(error, -EEXIST,
                     "%s already has %s: an experiment must start with an empty cluster", node,
                     set_alone ? "elements in " HISTORY_SET_KEY : "keys");
}

[[nodiscard]]
static int read_set(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error)
{
    return resp_client_read_set(client, EXPERIMENT_REDIS, deadline_ns, values, count, error);
}

const struct driver driver_redis = {
    .open = resp_client_open,
    .close = resp_client_close,
    .operate = operate,
    .transact = resp_client_transact,
    .read_status = read_status,
    .ping = resp_client_ping,
    .prepare = prepare,
    .read_set = read_set,
};
