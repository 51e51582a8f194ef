/* Queues the requests of a client, and returns the responses in the order of the commands.
 *
 * Commands are pipelined, but a client's reads never overtake its writes, or the reverse. A
 * command of the other kind waits until the earlier requests have left the queue.
 *
 * A client that has too much queued, or does not read its responses, is not read from. This
 * backpressure counts the number and size of the queued requests, and the unsent output.
 * Responses move from the queue to the output only while the output is short, and the response
 * to a read is created only then. A client with nothing queued is below every limit, so one
 * client never waits for another. */
#include "examples/raftkv/node/client.h"

#include <assert.h>

#include "examples/raftkv/node/admin.h"

void client_note_response(struct client *client)
{
    client->session.dirty = true;
}

static void enqueue(struct client *client, struct request *request)
{
    if (client->last)
        client->last->after = request;
    else
        client->first = request;
    client->last = request;
    client->queued_count++;
    client->queued_bytes += request->size;
}

static struct request *dequeue(struct client *client)
{
    struct request *request = client->first;
    assert(client->queued_count > 0 && client->queued_bytes >= request->size);
    client->first = request->after;
    if (!client->first)
        client->last = NULL;
    client->queued_count--;
    client->queued_bytes -= request->size;
    return request;
}

/* Queues a response that is ready, behind those of the client's earlier commands. */
static void respond_now(struct client *client, const struct bytes *reply)
{
    client_note_response(client);
    if (!client->first) {
        bytes_append(&client->session.out, bytes_get(reply), bytes_length(reply));
        return;
    }
    enqueue(client, request_create_done(client, reply));
}

static void respond_error(struct client *client, const char *text)
{
    struct bytes reply = {0};
    resp_write_error(&reply, "%s", text);
    respond_now(client, &reply);
    bytes_free(&reply);
}

/* Reads and writes of one client are never queued together. */
static bool may_submit(const struct client *client, enum request_kind kind)
{
    return !client->first || client->queued_kind == kind;
}

/* `response_size` is the space to reserve for a response that may be large. */
static void submit(struct client *client, enum request_kind kind, struct bytes *body,
                   size_t response_size)
{
    struct bytes refusal = {0};
    if (node_refuses(client->node, &refusal)) {
        respond_now(client, &refusal);
        bytes_free(&refusal);
        bytes_free(body);
        return;
    }
    struct request *request = request_create(client->node, client, kind, body);
    if (!request) {
        respond_error(client, "NOTDONE too many requests are waiting, try again");
        return;
    }
    request->protocol = client->session.protocol;
    request->size += response_size;
    client->queued_kind = kind;
    enqueue(client, request);
}

/* These are the arguments of ONCE. They are 0 for a command outside a session. */
struct once {
    uint64_t id, sequence;
};

static struct bytes begin_body(struct once once)
{
    struct bytes body = request_begin_body();
    if (once.id)
        sessions_encode_command(&body, SESSIONS_ONCE, once.id, once.sequence);
    return body;
}

/* The run_ functions return false if the command has to wait. It then stays in the buffer. */
static bool run_data_command(struct client *client, const struct data_command *known,
                             const struct resp_command *command, struct once once)
{
    const char *problem = data_command_check(known, command);
    if (problem) {
        respond_error(client, problem);
        return true;
    }
    if (!may_submit(client, known->kind))
        return false;
    struct bytes body = begin_body(once);
    kv_encode(&body, known->operation, &command->arguments[1], data_command_count(known, command));
    submit(client, known->kind, &body, 0);
    return true;
}

static bool run_transaction(struct client *client, struct once once)
{
    struct transaction *transaction = &client->transaction;
    if (!may_submit(client, REQUEST_WRITE))
        return false;
    const struct resp_argument arguments[] = {
        {bytes_get(&transaction->watches), bytes_length(&transaction->watches)},
        {bytes_get(&transaction->commands), bytes_length(&transaction->commands)}};
    struct bytes body = begin_body(once);
    kv_encode(&body, KV_EXEC, arguments, 2);
    /* A retry gets the stored reply, whose size does not depend on the commands queued here. */
    submit(client, REQUEST_WRITE, &body,
           once.id ? KV_EXEC_REPLY_MAX : transaction_reply_size(transaction));
    transaction_end(transaction);
    return true;
}

/* Returns 0 unless the argument is a positive integer of at most 19 digits. */
static uint64_t parse_positive(const struct resp_argument *argument)
{
    uint64_t number = 0;
    for (size_t i = 0; i < argument->length; i++) {
        if (i == 19 || argument->bytes[i] < '0' || argument->bytes[i] > '9')
            return 0;
        number = 10 * number + (uint64_t)(argument->bytes[i] - '0');
    }
    return number;
}

static bool run_session_command(struct client *client, const struct resp_command *command)
{
    bool opens = command->count == 2 && resp_is_word(&command->arguments[1], "OPEN");
    bool closes = command->count == 3 && resp_is_word(&command->arguments[1], "CLOSE");
    uint64_t id = closes ? parse_positive(&command->arguments[2]) : 0;
    if (!opens && !id) {
        respond_error(client, "ERR syntax error: use SESSION OPEN or SESSION CLOSE id");
        return true;
    }
    /* An older node would skip the writes of a session, and its data would diverge. */
    if (opens && !raft_is_upgraded(client->node->raft)) {
        respond_error(client, "NOTDONE sessions need a leader that has heard from all members, and "
                              "all must support them: try again, or upgrade the older members");
        return true;
    }
    if (!may_submit(client, REQUEST_WRITE))
        return false;
    struct bytes body = request_begin_body();
    sessions_encode_command(&body, opens ? SESSIONS_OPEN : SESSIONS_CLOSE, id, 0);
    submit(client, REQUEST_WRITE, &body, 0);
    return true;
}

/* A RAFT command runs after the client's earlier requests, and before its later ones. */
static bool run_admin_command(struct client *client, const struct resp_command *command)
{
    if (client->first)
        return false;
    client->queued_kind = REQUEST_LOCAL;
    enqueue(client, admin_begin(client, command));
    client_note_response(client);
    return true;
}

/* Removes "ONCE id sequence" from the front of a command. Returns what is wrong, or NULL. */
static const char *take_once(struct resp_command *command, bool in_transaction, struct once *once)
{
    struct resp_argument *arguments = command->arguments;
    if (command->count > 3)
        *once = (struct once){parse_positive(&arguments[1]), parse_positive(&arguments[2])};
    if (!once->id || !once->sequence)
        return "ERR syntax error: use ONCE id sequence command, with two positive integers";
    const struct data_command *known = data_command_find(&arguments[3]);
    if (!resp_is_word(&arguments[3], "EXEC") && in_transaction)
        return "ERR ONCE can't be queued: end the transaction with ONCE id sequence EXEC";
    if (!resp_is_word(&arguments[3], "EXEC") && (!known || known->kind != REQUEST_WRITE))
        return "ERR ONCE works only with SET, DEL, INCR, INCRBY, CAS, APPEND and EXEC";
    command->count -= 3;
    memmove(arguments, arguments + 3, command->count * sizeof(*arguments));
    return NULL;
}

static bool run_command(struct session *session, const struct resp_command *command)
{
    struct bytes reply = {0};
    struct client *client = (struct client *)session;
    struct transaction *transaction = &client->transaction;
    const struct resp_argument *name = &command->arguments[0];
    struct once once = {0};
    assert(command == &client->node->command);
    const char *problem = resp_is_word(name, "ONCE")
                              ? take_once(&client->node->command, transaction->open, &once)
                              : NULL;
    if (problem) {
        transaction_note_error(transaction);
        respond_error(client, problem);
        return true;
    }
    const struct data_command *known = data_command_find(name);
    if (transaction_is_complete(transaction, command))
        return run_transaction(client, once);
    if (known && !transaction->open)
        return run_data_command(client, known, command, once);
    if (resp_is_word(name, "SESSION") && !transaction->open)
        return run_session_command(client, command);
    if (resp_is_word(name, "RAFT") && !transaction->open)
        return run_admin_command(client, command);
    if (client->first && resp_is_word(name, "WATCH"))
        return false; /* WATCH must see the effect of the earlier writes. */
    if (transaction->open && !transaction_has_command(name))
        transaction_queue(transaction, known, command, &reply);
    else
        node_respond_local(client->node, session, transaction, command, &reply);
    respond_now(client, &reply);
    bytes_free(&reply);
    return true;
}

bool client_may_take_more(const struct session *session)
{
    const struct client *client = (const struct client *)session;
    return !session->closing && client->queued_count < CLIENT_REQUESTS_MAX &&
           client->queued_bytes + bytes_length(&session->out) < CLIENT_BYTES_MAX;
}

void client_take(struct client *client)
{
    const char *problem =
        session_take(&client->session, &client->node->command, client_may_take_more, run_command);
    if (!problem)
        return;
    struct bytes reply = {0};
    resp_write_error(&reply, "ERR Protocol error: %s", problem);
    respond_now(client, &reply);
    bytes_free(&reply);
}

void client_open(struct client *client, struct node *node)
{
    client->node = node;
    client->session.id = ++node->next_client_id;
    client->session.protocol = 2;
    node->client_count++;
}

void client_close(struct client *client)
{
    while (client->first) {
        struct request *request = dequeue(client);
        request->client = NULL; /* A pending request is freed when it is answered. */
        if (request_is_answered(request))
            request_destroy(request);
    }
    client->node->client_count--;
    bytes_free(&client->session.in);
    bytes_free(&client->session.out);
    transaction_end(&client->transaction);
}

static bool first_is_answered(const struct client *client)
{
    return client->first && request_is_answered(client->first);
}

void client_advance(struct client *client)
{
    while (first_is_answered(client) && bytes_length(&client->session.out) < CLIENT_OUTPUT_MAX) {
        struct request *request = dequeue(client);
        request_append_response(client->node, request, &client->session.out);
        request_destroy(request);
    }
    if (client->session.blocked)
        client_take(client);
}

bool client_has_work(const struct client *client, bool was_full)
{
    return first_is_answered(client) ||
           (client->session.blocked && was_full && client_may_take_more(&client->session));
}
