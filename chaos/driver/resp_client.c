/* This file connects, logs in and carries the requests of an exchange to the server. */
#include "chaos/driver/resp_client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/responses.h"
#include "chaos/history/history.h"
#include "chaos/workload/exchange.h"

void *resp_client_open(const struct driver_endpoint *endpoint)
{
    struct resp_client *self = memory_allocate_zeroed(1, sizeof(*self));
    self->endpoint = *endpoint;
    resp_init(&self->connection);
    resp_init(&self->sentinel);
    return self;
}

void resp_client_close(void *client)
{
    struct resp_client *self = client;
    resp_close(&self->connection);
    resp_close(&self->sentinel);
    free(self);
}

/* Sends AUTH if a password is set. This also succeeds if the server does not use passwords. */
[[nodiscard]]
static int log_in(struct resp_client *self, struct resp_connection *connection,
                  uint64_t deadline_ns, struct error *error)
{
    const char *words[] = {"AUTH", driver_user(), driver_password()};
    size_t skipped = words[1] ? 0 : 1; /* Without a user, the command is AUTH PASSWORD. */
    struct resp_reply reply;
    bool sent;
    if (!words[2])
        return 0;
    words[skipped] = "AUTH";
    int code = resp_call(connection, words + skipped, 3 - skipped, deadline_ns,
                         self->endpoint.abort_fd, &reply, &sent, error);
    if (code < 0 || reply.kind != RESP_ERROR || strncmp(reply.text, "ERR", 3) == 0)
        return code;
    return error_set(error, -EACCES, "%.*s", (int)reply.length, reply.text);
}

int resp_client_connect(struct resp_client *self, struct resp_connection *connection,
                        const struct address *target, uint64_t deadline_ns, struct error *error)
{
    int code = resp_connect(connection, target, self->endpoint.source, deadline_ns,
                            self->endpoint.abort_fd, error);
    if (code < 0)
        return error_set(error, code, "%s",
                         code == -ETIMEDOUT      ? HISTORY_CONNECT_TIMED_OUT
                         : code == -ECONNREFUSED ? "connection refused"
                         : code == -ECONNRESET   ? "connection reset"
                                                 : strerror(-code));
    code = log_in(self, connection, deadline_ns, error);
    if (code < 0)
        resp_close(connection);
    return code;
}

/* If `bound` is set, the request must use the existing connection. */
[[nodiscard]]
static int send_request(struct resp_client *self, const struct text *request, bool bound,
                        uint64_t deadline_ns, struct resp_reply *reply, bool *sent,
                        struct error *error)
{
    const struct driver_endpoint *endpoint = &self->endpoint;
    int code = 0;
    *sent = false;
    if (!bound && !resp_is_usable(&self->connection))
        code = resp_client_connect(self, &self->connection, endpoint->target, deadline_ns, error);
    if (code < 0)
        return code;
    code =
        resp_send(&self->connection, request, deadline_ns, endpoint->abort_fd, reply, sent, error);
    if (code == -EPROTO) {
        reply->length =
            reply->length < sizeof(self->garbage) ? reply->length : sizeof(self->garbage);
        reply->text = memcpy(self->garbage, reply->text, reply->length);
    }
    if (code < 0)
        resp_close(&self->connection);
    return code;
}

int resp_client_call(struct resp_client *self, const char *const *words, size_t count,
                     uint64_t deadline_ns, struct resp_reply *reply, bool *sent,
                     struct error *error)
{
    struct text request = {0};
    resp_append_command(&request, words, count);
    int code = send_request(self, &request, false, deadline_ns, reply, sent, error);
    text_free(&request);
    return code;
}

/* ---- operations ------------------------------------------------------------------------------ */

static void run_exchange(struct resp_client *self, struct exchange *exchange, uint64_t deadline_ns)
{
    struct resp_reply reply;
    struct error error;
    struct exchange_response response = {.reply = &reply, .message = error.message};
    do {
        reply = (struct resp_reply){.kind = RESP_NIL, .text = ""};
        error = (struct error){0};
        response.code = send_request(self, &exchange->request, exchange->bound, deadline_ns, &reply,
                                     &response.sent, &error);
    } while (exchange_take(exchange, &response));
    if (exchange->operation->is_garbage)
        responses_offer(reply.text, reply.length);
    if (exchange->must_close)
        resp_close(&self->connection);
}

int resp_client_exchange(struct resp_client *self, enum experiment_system system,
                         struct history_operation *operation, struct txn_history *txns,
                         uint64_t deadline_ns)
{
    struct exchange exchange;
    exchange_begin(&exchange, system, driver_prefix(&self->endpoint), operation, txns);
    exchange_use_session(&exchange, self->endpoint.session);
    run_exchange(self, &exchange, deadline_ns);
    exchange_end(&exchange);
    return exchange.code;
}

int resp_client_operate(struct resp_client *self, enum experiment_system system,
                        struct history_operation *operation, uint64_t deadline_ns)
{
    return resp_client_exchange(self, system, operation, NULL, deadline_ns);
}

int resp_client_transact(void *client, struct history_operation *operation,
                         struct txn_history *txns, uint64_t deadline_ns)
{
    return resp_client_exchange(client, EXPERIMENT_REDIS, operation, txns, deadline_ns);
}

int resp_client_read_set(struct resp_client *self, enum experiment_system system,
                         uint64_t deadline_ns, int64_t **values, size_t *count, struct error *error)
{
    struct history_operation operation = {.function = HISTORY_LIST, .key = HISTORY_SET_KEY};
    struct exchange exchange;
    exchange_begin(&exchange, system, driver_prefix(&self->endpoint), &operation, NULL);
    run_exchange(self, &exchange, deadline_ns);
    exchange_end(&exchange);
    *values = exchange.elements;
    *count = exchange.count;
    if (operation.is_garbage)
        return error_set(error, -EBADMSG, "%s", operation.reason);
    if (operation.outcome == HISTORY_OK)
        return 0;
    return error_set(error, exchange.code < 0 ? exchange.code : -EPROTO, "%s", operation.reason);
}

/* ---- the node -------------------------------------------------------------------------------- */

int resp_client_query(struct resp_client *self, const char *const *words, size_t count,
                      uint64_t deadline_ns, struct text *out)
{
    struct resp_reply reply;
    bool sent;
    struct error error = {0};
    int code = resp_client_call(self, words, count, deadline_ns, &reply, &sent, &error);
    if (code == -EACCES)
        driver_describe_refusal(error.message, strlen(error.message), out);
    if (code == 0 && reply.kind == RESP_ERROR)
        driver_describe_refusal(reply.text, reply.length, out);
    if (code == 0 && reply.kind != RESP_BULK && reply.kind != RESP_STATUS)
        return -EPROTO;
    if (code == 0)
        text_append_bytes(out, reply.text, reply.length);
    return code;
}

bool resp_client_ping(void *client, uint64_t deadline_ns)
{
    static const char *const words[] = {"PING"};
    struct text reply = {0};
    bool answers = resp_client_query(client, words, 1, deadline_ns, &reply) == 0 &&
                   strcmp(text_get(&reply), "PONG") == 0;
    text_free(&reply);
    return answers;
}
