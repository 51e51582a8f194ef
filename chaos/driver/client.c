/* This driver serves systems that have no built-in one, through external client programs
 * (chaos/driver/external). Each workload client sends its requests to its own program. Status
 * queries about a node go to that node's separate program. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/external/answer.h"
#include "chaos/driver/external/calibrated_call.h"
#include "chaos/driver/external/check_status.h"
#include "chaos/driver/external/inbox.h"
#include "chaos/driver/external/programs.h"
#include "chaos/driver/external/write_first.h"
#include "chaos/driver/protocol.h"
#include "chaos/driver/responses.h"
#include "chaos/experiment/type.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define DEQUEUE_NS (10 * NS_PER_S) /* the timeout for each dequeue of the final read */

struct client {
    struct driver_endpoint endpoint;
    struct program_caller caller;
    char name[16];
    struct program *program; /* a workload client's program, or NULL if it could not start */
    struct error error;      /* why it could not start */
};

static void *open_client(const struct driver_endpoint *endpoint)
{
    struct client *self = memory_allocate_zeroed(1, sizeof(*self));
    self->endpoint = *endpoint;
    snprintf(self->name, sizeof(self->name), "c%u", endpoint->client - 1);
    bool follows =
        endpoint->follows_redirects && !programs_client(endpoint->programs)->command.count;
    self->caller = (struct program_caller){
        .name = endpoint->client ? self->name
                : follows        ? "audit"
                                 : "sever",
        .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .abort_fd = endpoint->abort_fd,
        .notes = endpoint->notes,
    };
    if (endpoint->client)
        self->program = programs_acquire(endpoint->programs, endpoint->client - 1, endpoint->node,
                                         &self->error);
    return self;
}

static void close_client(void *client)
{
    struct client *self = client;
    if (self->program)
        programs_release(self->endpoint.programs, self->endpoint.node, self->program);
    if (self->caller.wake_fd >= 0)
        close(self->caller.wake_fd);
    free(self);
}

[[nodiscard]]
static int await(void *client, uint64_t deadline_ns, struct error *error)
{
    struct client *self = client;
    if (self->program)
        return program_await(self->program, &self->caller, deadline_ns, error);
    *error = self->error;
    return self->error.code;
}

/* Consumes the request. On success, the caller frees the response. */
[[nodiscard]]
static int call_program(struct client *self, json_t *request, uint64_t deadline_ns,
                        json_t **response, bool *sent, struct error *error)
{
    *error = self->error;
    if (!self->endpoint.client)
        return programs_call_node(self->endpoint.programs, self->endpoint.node, &self->caller,
                                  request, deadline_ns, response, error);
    if (self->program)
        return program_call(self->program, &self->caller,
                            programs_shift_key(self->endpoint.programs, request), deadline_ns,
                            response, sent, error);
    json_decref(request);
    return error->code;
}

/* An operation that was redirected counts for the node that has answered it. */
static void credit_node(const struct client *self, const json_t *response,
                        struct history_operation *operation)
{
    const char *node = json_string_value(json_object_get(response, ANSWER_NODE));
    if (!node || programs_client(self->endpoint.programs)->command.count)
        return;
    if (strcmp(operation->node, node) != 0)
        operation->asked_node = (uint8_t)(self->endpoint.node + 1);
    snprintf(operation->node, sizeof(operation->node), "%s", node);
}

/* A command or an HTTP request has its own output, of which the response is only a translation. */
static void offer_garbage(const json_t *response, bool is_garbage)
{
    const char *output = json_string_value(json_object_get(response, ANSWER_OUTPUT));
    char *dump =
        is_garbage && !output ? json_dumps(response, JSON_ENCODE_ANY | JSON_COMPACT) : NULL;
    if (is_garbage && (output || dump))
        responses_offer(output ?: dump, strlen(output ?: dump));
    free(dump);
}

static void quote_success(const struct client *self, const json_t *response,
                          struct history_operation *operation)
{
    const char *quote = json_string_value(json_object_get(response, ANSWER_QUOTE));
    if (!quote || operation->outcome != HISTORY_OK ||
        programs_client(self->endpoint.programs)->command.count)
        return;
    outcome_set_reason(operation, quote, strlen(quote));
    operation->quotes_success = true;
}

struct queue_read {
    struct client *client;
    struct history_operation *operation;
    int code;
};

/* Each request gets a long time of its own, because an abandoned one may remove a message. */
static bool take_message(void *context)
{
    struct queue_read *read = context;
    struct inbox *inbox = programs_inbox(read->client->endpoint.programs);
    struct history_operation as_write = {.function = HISTORY_WRITE};
    struct error error = {0};
    json_t *response = NULL;
    read->code = call_program(read->client, protocol_build_request(read->operation),
                              monotonic_now_ns() + DEQUEUE_NS, &response, &(bool){0}, &error);
    const json_t *message = json_object_get(response, "value");
    char *text = json_is_null(message) ? NULL : json_dumps(message, JSON_ENCODE_ANY);
    bool has_message = text != NULL;
    if (has_message)
        inbox_receive(inbox, text, OUTPUT_ANYWHERE);
    else
        protocol_interpret_response(read->operation, true, response, error.message);
    /* Only for a write does the protocol tell a refusal from an unknown outcome. */
    protocol_interpret_response(&as_write, read->code != -ENOTCONN, response, error.message);
    if (!message && as_write.outcome == HISTORY_UNKNOWN)
        inbox_note_unknown_read(inbox);
    free(text);
    json_decref(response);
    return has_message;
}

static int read_queue(struct client *self, struct history_operation *operation)
{
    struct inbox *inbox = programs_inbox(self->endpoint.programs);
    struct queue_read read = {self, operation, 0};
    operation->outcome = HISTORY_OK;
    operation->value =
        inbox_look_up(inbox, operation->expected, take_message, &read) ?: HISTORY_NIL;
    inbox_mark_read(inbox, operation);
    return read.code;
}

static bool is_calibrated(const struct client *self)
{
    return programs_calibrated(self->endpoint.programs) && !self->error.code;
}

static struct calibrated_connection connection_of(const struct client *self)
{
    return (struct calibrated_connection){&calibrated_program_transport, self->endpoint.programs,
                                          self->program, &self->caller, self->endpoint.node};
}

static int operate_calibrated(const struct client *self, struct history_operation *operation,
                              struct inbox_values *values, uint64_t deadline_ns)
{
    const struct driver_endpoint *endpoint = &self->endpoint;
    const struct calibrated_connection connection = connection_of(self);
    if (programs_calibrated(endpoint->programs)->has_knowledge)
        return calibrated_perform(&connection, driver_prefix(endpoint), operation, deadline_ns);
    return calibrated_operate(&connection, driver_prefix(endpoint), operation, values, deadline_ns);
}

[[nodiscard]]
static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    const struct client *self = client;
    const struct driver_endpoint *endpoint = &self->endpoint;
    if (is_calibrated(self))
        return operate_calibrated(self, operation, NULL, deadline_ns);
    if (programs_client(endpoint->programs)->is_queue) {
        if (history_reads(operation->function))
            return read_queue(client, operation);
        inbox_expect(programs_inbox(endpoint->programs), operation->value);
    }
    struct error error;
    json_t *response = NULL;
    bool sent = false;
    int code = call_program(client, protocol_build_request(operation), deadline_ns, &response,
                            &sent, &error);
    write_first_translate(endpoint->programs, response);
    protocol_interpret_response(operation, sent, response, error.message);
    quote_success(self, response, operation);
    credit_node(client, response, operation);
    offer_garbage(response, operation->is_garbage);
    json_decref(response);
    return code;
}

[[nodiscard]]
static int list(void *client, struct history_operation *operation, int64_t **elements,
                size_t *count, uint64_t deadline_ns)
{
    if (is_calibrated(client)) {
        struct inbox_values values = {0};
        int code = operate_calibrated(client, operation, &values, deadline_ns);
        *elements = values.items;
        *count = values.count;
        return code;
    }
    struct error error;
    json_t *response = NULL;
    bool sent = false;
    int code = call_program(client, protocol_build_request(operation), deadline_ns, &response,
                            &sent, &error);
    protocol_interpret_list(operation, response, error.message, elements, count);
    credit_node(client, response, operation);
    offer_garbage(response, operation->is_garbage);
    json_decref(response);
    return code;
}

[[nodiscard]]
static int transact(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns)
{
    if (is_calibrated(client)) {
        const struct calibrated_connection connection = connection_of(client);
        return calibrated_transact(&connection, operation, txns, deadline_ns);
    }
    struct error error;
    json_t *response = NULL;
    bool sent = false;
    int code = call_program(client, protocol_build_txn(txns, txns->count - 1), deadline_ns,
                            &response, &sent, &error);
    protocol_interpret_txn(operation, sent, response, error.message, txns);
    credit_node(client, response, operation);
    offer_garbage(response, operation->is_garbage);
    json_decref(response);
    return code;
}

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    const struct client *self = client;
    return programs_report(self->endpoint.programs, self->endpoint.node, self->endpoint.since_ns,
                           deadline_ns, self->endpoint.abort_fd, out);
}

static bool ping(void *client, uint64_t deadline_ns)
{
    struct text status = {0};
    bool ready = read_status(client, deadline_ns, &status) == 0 &&
                 resp_info_has_line(text_get(&status), status.length, "ready:1");
    text_free(&status);
    return ready;
}

/* ---- Setup and the final read --------------------------------------------------------------- */

/* Sends a request without arguments. Returns -EAGAIN with the reason if the response is an
 * error. */
[[nodiscard]]
static int send_query(struct client *self, const char *request, uint64_t deadline_ns,
                      json_t **response, struct error *error)
{
    int code =
        programs_call_node(self->endpoint.programs, self->endpoint.node, &self->caller,
                           json_pack("{s:s}", "type", request), deadline_ns, response, error);
    const char *type = json_string_value(json_object_get(*response, "type"));
    const char *text = json_string_value(json_object_get(*response, "text"));
    if (code < 0 || !type || strcmp(type, "error") != 0)
        return code;
    json_int_t number = json_integer_value(json_object_get(*response, "code"));
    const char *node = programs_node_name(self->endpoint.programs, self->endpoint.node);
    return text && *text ? error_set(error, -EAGAIN, "'%s' failed on %s: %s", request, node, text)
                         : error_set(error, -EAGAIN, "'%s' failed on %s with error %lld", request,
                                     node, (long long)number);
}

/* Handles an initial read that has failed, and has the results of a driver's `prepare`. */
[[nodiscard]]
static int initialize_key(struct client *self, const struct history_operation *read,
                          const json_t *response, uint64_t deadline_ns, struct error *error)
{
    const struct write_first_node node = {self->endpoint.programs, self->endpoint.node,
                                          &self->caller, deadline_ns};
    unsigned key = history_key_number(read->key);
    enum write_first_finding finding = write_first_examine(&node, key, response, error);
    if (finding == WRITE_FIRST_LACKS_PATTERN)
        return -EBADMSG;
    if (finding == WRITE_FIRST_NEEDED && write_first_initialize(&node, key))
        return 1;
    bool has_patterns = programs_client(node.programs)->command.count == 0;
    return error_set(
        error, 0, "the initial read on %s failed with '%s'%s",
        programs_node_name(node.programs, node.node), read->reason,
        has_patterns ? "; if that means an absent key, match it with the client's pattern 'missing'"
                     : "");
}

/* Returns 1 if the key is empty. All of these checks have the results of a driver's `prepare`. */
[[nodiscard]]
static int check_key(struct client *self, const char *key, const char *node, uint64_t deadline_ns,
                     struct error *error)
{
    bool strings = workload_type_of(self->endpoint.workload->kind)->data == WORKLOAD_DATA_STRINGS;
    struct history_operation read = {.function = strings ? HISTORY_GET : HISTORY_READ};
    json_t *response = NULL;
    snprintf(read.key, sizeof(read.key), "%s", key);
    int code = programs_call_node(self->endpoint.programs, self->endpoint.node, &self->caller,
                                  protocol_build_request(&read), deadline_ns, &response, error);
    write_first_translate(self->endpoint.programs, response);
    protocol_interpret_response(&read, code == 0, response, error->message);
    bool has_failed = code == 0 && (read.outcome != HISTORY_OK || read.value == HISTORY_GARBAGE);
    if (has_failed)
        code = initialize_key(self, &read, response, deadline_ns, error);
    json_decref(response);
    bool empty = strings ? read.string && !*read.string
                         /* A counter starts at 0. */
                         : read.value == HISTORY_NIL || read.value == 0;
    free(read.string);
    if (has_failed)
        return code;
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    if (empty)
        return 1;
    return error_set(
        error, -EEXIST,
        "%s already has a value under %s: an experiment must start with an empty cluster", node,
        key);
}

/* Dequeues until the queue is empty, for a client that has no `final`. The deadline applies only
 * between requests, because an abandoned request may remove a message. */
[[nodiscard]]
static int drain(struct client *self, uint64_t deadline_ns, int64_t **values, size_t *count,
                 struct error *error)
{
    size_t room = 0;
    *values = NULL;
    for (*count = 0;; (*count)++) {
        struct history_operation taken = {.function = HISTORY_DEQUEUE};
        json_t *response = NULL;
        uint64_t now_ns = monotonic_now_ns();
        if (*count > 0 && now_ns >= deadline_ns)
            return error_set(error, -EAGAIN, "%s is still returning messages",
                             programs_node_name(self->endpoint.programs, self->endpoint.node));
        int code = send_query(self, "dequeue", now_ns + DEQUEUE_NS, &response, error);
        bool sent = code == 0 || code == -ETIMEDOUT || code == -ECONNRESET;
        protocol_interpret_response(&taken, sent, response, error->message);
        offer_garbage(response, taken.is_garbage);
        json_decref(response);
        if (taken.is_garbage)
            return error_set(error, -EBADMSG, "%s", taken.reason);
        if (code == 0 && taken.outcome != HISTORY_OK)
            code = error_set(error, -EPROTO, "%s", taken.reason);
        if (code < 0 && code != -ECANCELED && taken.outcome == HISTORY_UNKNOWN)
            return -EINPROGRESS;
        if (code < 0 || taken.value == HISTORY_NIL)
            return code;
        ARRAY_RESERVE(*values, room, *count + 1);
        (*values)[*count] = taken.value;
    }
}

[[nodiscard]]
static int read_set(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error)
{
    struct client *self = client;
    json_t *response = NULL;
    bool final = programs_client(self->endpoint.programs)->answers[EXPERIMENT_REQUEST_FINAL];
    const char *request = final ? "final" : "read";
    if (!final && workload_type_of(self->endpoint.workload->kind)->data == WORKLOAD_DATA_QUEUE)
        return drain(self, deadline_ns, values, count, error);
    int code = send_query(self, request, deadline_ns, &response, error);
    if (code == 0)
        code = protocol_read_elements(response, values, count, error);
    offer_garbage(response, code == -EBADMSG);
    json_decref(response);
    return code;
}

/* Uses the final read. That drains a queue, which is harmless if the queue is empty. */
[[nodiscard]]
static int check_set(struct client *self, const char *node, uint64_t deadline_ns,
                     struct error *error)
{
    int64_t *values = NULL;
    size_t count = 0;
    int code = read_set(self, deadline_ns, &values, &count, error);
    free(values);
    if (code == -EBADMSG) {
        struct error cause = *error;
        error_set(error, code,
                  "the response of %s to the initial read is not a list of numbers: %s%s", node,
                  cause.message,
                  programs_client(self->endpoint.programs)->command.count
                      ? ""
                      : "; extract them with the client's pattern 'value'");
    }
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    return count == 0
               ? 1
               : error_set(
                     error, -EEXIST,
                     "%s already has %zu elements: an experiment must start with an empty cluster",
                     node, count);
}

/* Polls each log from its beginning. */
[[nodiscard]]
static int check_logs(struct client *self, const char *node, uint64_t deadline_ns,
                      struct error *error)
{
    size_t count = 0;
    for (unsigned k = 1; k <= self->endpoint.workload->keys && count == 0; k++) {
        struct history_operation poll = {.function = HISTORY_POLL};
        int64_t *messages = NULL;
        json_t *response = NULL;
        snprintf(poll.key, sizeof(poll.key), "k%u", k);
        int code = programs_call_node(self->endpoint.programs, self->endpoint.node, &self->caller,
                                      protocol_build_request(&poll), deadline_ns, &response, error);
        protocol_interpret_list(&poll, response, error->message, &messages, &count);
        json_decref(response);
        free(messages);
        if (code < 0)
            return code == -ECANCELED ? code : 0;
        if (!history_is_answered(&poll))
            return error_set(error, 0, "the initial read on %s failed with '%s'", node,
                             poll.reason);
    }
    return count == 0 ? 1
                      : error_set(error, -EEXIST,
                                  "%s already has messages in its logs: an experiment must start "
                                  "with an empty cluster",
                                  node);
}

/* Returns whether a key has been written, or an account lacks its initial balance. */
static bool has_data(const struct txn_history *txns)
{
    for (size_t i = 0; i < txns->operation_count; i++) {
        const struct txn_operation *read = &txns->operations[i];
        if (txns->balances ? read->length == 0 || read->value != TXN_BALANCE : read->length > 0)
            return true;
    }
    return false;
}

/* Reads the workload's first keys in one transaction. */
[[nodiscard]]
static int check_keys(struct client *self, const char *node, uint64_t deadline_ns,
                      struct error *error)
{
    const struct experiment_workload *workload = self->endpoint.workload;
    struct txn_history txns = {
        .lists = workload_type_of(workload->kind)->data == WORKLOAD_DATA_LISTS,
        .balances = workload_type_of(workload->kind)->data == WORKLOAD_DATA_ACCOUNTS};
    struct history_operation operation = {.function = HISTORY_TXN};
    json_t *response = NULL;
    txn_begin(&txns, &(struct txn){0});
    for (unsigned k = 1; k <= workload->keys; k++) {
        char name[HISTORY_KEY_MAX];
        snprintf(name, sizeof(name), "k%u", k);
        txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, name)});
    }
    int code = programs_call_node(self->endpoint.programs, self->endpoint.node, &self->caller,
                                  protocol_build_txn(&txns, 0), deadline_ns, &response, error);
    protocol_interpret_txn(&operation, code == 0, response, error->message, &txns);
    bool begun = has_data(&txns), bank = txns.balances;
    json_decref(response);
    txn_history_free(&txns);
    if (code < 0)
        return code == -ECANCELED ? code : 0;
    if (operation.outcome != HISTORY_OK || operation.reason[0])
        return error_set(error, 0, "the initial read on %s failed with '%s'", node,
                         operation.reason);
    if (begun && bank)
        return error_set(error, -EEXIST,
                         "%s does not have %d in each of %u accounts: 'setup' must create them "
                         "with that balance",
                         node, TXN_BALANCE, workload->keys);
    return begun ? error_set(error, -EEXIST,
                             "%s already has data under its first keys: an experiment must start "
                             "with an empty cluster",
                             node)
                 : 1;
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    struct client *self = client;
    const struct experiment_client *can = programs_client(self->endpoint.programs);
    if (can->answers[EXPERIMENT_REQUEST_SETUP]) {
        json_t *response = NULL;
        int code = send_query(self, "setup", deadline_ns, &response, error);
        bool is_permanent = code == -EAGAIN && json_is_true(json_object_get(response, "permanent"));
        json_decref(response);
        if (is_permanent)
            return error->code = -EBADMSG;
        if (code < 0 && code != -EAGAIN && code != -ECANCELED) { /* There was no response. */
            struct error cause = *error;
            error_set(error, code, "'setup' failed on %s: %s", node, cause.message);
        }
        if (code < 0)
            return code == -ECANCELED ? code : 0;
    }
    const struct workload_type *type = workload_type_of(self->endpoint.workload->kind);
    if (!experiment_workload_has_clients(self->endpoint.workload))
        return 1; /* A command or a probe does not need an empty cluster. */
    if (can->is_queue)
        return type->data == WORKLOAD_DATA_UNIQUE_KEYS
                   ? 1
                   : error_set(error, -EINVAL,
                               "a client with 'queue' needs the workload unique-keys");
    if (type->transactions)
        return check_keys(self, node, deadline_ns, error);
    if (type->reads_final)
        return check_set(self, node, deadline_ns, error);
    if (type->data == WORKLOAD_DATA_COUNTER)
        return check_key(self, HISTORY_COUNTER_KEY, node, deadline_ns, error);
    /* Numeric keys may have old values. An error may only mean that the key is absent. */
    if (type->data == WORKLOAD_DATA_UNIQUE_KEYS && !can->calibrates)
        return check_key(self, "k1", node, deadline_ns, error) ?: 1;
    if (type->data == WORKLOAD_DATA_LOGS)
        return check_logs(self, node, deadline_ns, error);
    if (!can->answers[EXPERIMENT_REQUEST_READ])
        return 1; /* Without reads, existing data cannot affect the history. */
    int result = 1;
    for (unsigned k = 1; k <= keys && result == 1; k++) {
        char key[HISTORY_KEY_MAX];
        snprintf(key, sizeof(key), "k%u", k);
        result = check_key(self, key, node, deadline_ns, error);
    }
    return result;
}

const struct driver driver_client = {
    .open = open_client,
    .close = close_client,
    .await = await,
    .operate = operate,
    .transact = transact,
    .list = list,
    .read_status = read_status,
    .ping = ping,
    .prepare = prepare,
    .read_set = read_set,
    .prepare_timeout_ns = 15 * NS_PER_S,
};

static void check_replies(const struct client *self, const json_t *response,
                          struct history_operation *operation)
{
    struct check_statuses *statuses = programs_check_statuses(self->endpoint.programs);
    size_t node = self->endpoint.node;
    int status = (int)json_integer_value(json_object_get(response, ANSWER_HTTP_STATUS));
    const struct replies replies = {
        .successes = (unsigned)json_integer_value(json_object_get(response, ANSWER_SUCCESSES)),
        .errors = (unsigned)json_integer_value(json_object_get(response, ANSWER_ERRORS)),
        .ends_with_error = json_is_true(json_object_get(response, ANSWER_ENDS_WITH_ERROR))};
    enum reply_obstacle obstacle =
        (enum reply_obstacle)json_integer_value(json_object_get(response, ANSWER_OBSTACLE));
    if (json_is_true(json_object_get(response, ANSWER_CANNOT_FAIL)))
        statuses->cannot_fail = true;
    if (!check_status_accept_errors(statuses, node, &replies)) {
        const char *reason = json_string_value(json_object_get(response, ANSWER_LAST_ERROR)) ?: "";
        operation->outcome = HISTORY_FAIL;
        outcome_set_reason(operation, reason, strlen(reason));
    } else if (!check_status_accept_obstacle(statuses, obstacle)) {
        operation->outcome = HISTORY_UNKNOWN;
        snprintf(operation->reason, sizeof(operation->reason),
                 "Sever cannot read %s; see " ANSWER_TRUST_VARIABLE,
                 check_status_describe_obstacle(obstacle));
    } else if (!json_is_true(json_object_get(response, ANSWER_IS_ONE_CURL))) {
        check_status_note_script(statuses, node, status, monotonic_now_ns());
    } else if (!check_status_accept(statuses, node, status, monotonic_now_ns())) {
        operation->outcome = HISTORY_FAIL;
        snprintf(operation->reason, sizeof(operation->reason), "HTTP %d", status);
    }
}

/* A probe changes nothing, so every result but a success is a definite failure. */
[[nodiscard]]
static int send_probe(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    struct error error;
    json_t *response = NULL;
    bool sent = false;
    int code = call_program(client, json_pack("{s:s}", "type", "ready"), deadline_ns, &response,
                            &sent, &error);
    const char *type = json_string_value(json_object_get(response, "type"));
    const char *text = json_string_value(json_object_get(response, "text"));
    const char *reason = code < 0 ? error.message : text && *text ? text : "no output";
    operation->outcome = type && strcmp(type, "ready_ok") == 0 ? HISTORY_OK : HISTORY_FAIL;
    operation->timed_out = json_is_true(json_object_get(response, ANSWER_TIMED_OUT));
    operation->could_not_start = json_is_true(json_object_get(response, ANSWER_COULD_NOT_START));
    if (json_is_true(json_object_get(response, ANSWER_IS_ONE_CURL)))
        operation->http_status =
            (uint16_t)json_integer_value(json_object_get(response, ANSWER_HTTP_STATUS));
    if (operation->outcome == HISTORY_FAIL)
        outcome_set_reason(operation, reason, strlen(reason));
    else
        check_replies(client, response, operation);
    json_decref(response);
    return code;
}

const struct driver driver_probe = {
    .open = open_client,
    .close = close_client,
    .await = await,
    .operate = send_probe,
};
