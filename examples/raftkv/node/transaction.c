/* Transactions: what a connection remembers from WATCH or MULTI until EXEC.
 *
 * Theory of operation
 *
 * After MULTI, commands are checked and encoded, and nothing else. EXEC makes one log entry of them
 * and of the watched keys (KV_EXEC), which every node applies at once or, when a watched key has
 * changed, not at all. So an EXEC is a write, whatever is in it, and its errors mean what those of
 * a SET do (request.c).
 *
 * WATCH asks nobody. It notes the versions that the keys have in this node's state, which may be
 * behind the others': an old version only means that EXEC answers nil when it need not have. What
 * is read after WATCH is never older than the noted version, so a change that the reader has not
 * seen is always noticed. A state that is made again from the log after a restart has the same
 * versions.
 *
 * What was refused after MULTI would be missing from the transaction, so that its EXEC is refused
 * as a whole. So is the one after a WATCH that was beyond the limit. Nothing is kept for it. */
#include <string.h>

#include "examples/raftkv/node/command.h"

static size_t count_bytes(const struct transaction *transaction)
{
    return bytes_length(&transaction->watches) + bytes_length(&transaction->commands);
}

static void forget_content(struct transaction *transaction)
{
    bytes_free(&transaction->watches);
    bytes_free(&transaction->commands);
    transaction->watched = transaction->queued = transaction->reads = 0;
}

void transaction_end(struct transaction *transaction)
{
    forget_content(transaction);
    transaction->open = transaction->broken = false;
}

static void break_off(struct transaction *transaction)
{
    forget_content(transaction);
    transaction->broken = true;
}

void transaction_note_error(struct transaction *transaction)
{
    if (transaction->open)
        break_off(transaction);
}

bool transaction_is_complete(const struct transaction *transaction,
                             const struct resp_command *command)
{
    return transaction->open && !transaction->broken && count_bytes(transaction) > 0 &&
           command->count == 1 && resp_is_word(&command->arguments[0], "EXEC");
}

size_t transaction_reply_size(const struct transaction *transaction)
{
    size_t size = (size_t)transaction->reads * KV_VALUE_MAX;
    return size < KV_EXEC_REPLY_MAX ? size : KV_EXEC_REPLY_MAX;
}

bool transaction_has_command(const struct resp_argument *name)
{
    static const char *const names[] = {"MULTI", "EXEC", "DISCARD", "WATCH", "RESET", "QUIT"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (resp_is_word(name, names[i]))
            return true;
    return false;
}

/* False when that is too much: the transaction is broken then. */
static bool check_size(struct transaction *transaction, struct bytes *reply)
{
    if (transaction->queued > RESP_ARGUMENTS_MAX)
        resp_write_error(reply, "ERR a transaction has at most %d commands", RESP_ARGUMENTS_MAX);
    else if (transaction->watched > RESP_ARGUMENTS_MAX)
        resp_write_error(reply, "ERR at most %d keys can be watched", RESP_ARGUMENTS_MAX);
    else if (count_bytes(transaction) > RESP_COMMAND_MAX)
        resp_write_error(reply, "ERR a transaction has at most %d bytes, watched keys included",
                         RESP_COMMAND_MAX);
    else
        return true;
    break_off(transaction);
    return false;
}

void transaction_queue(struct transaction *transaction, const struct data_command *known,
                       const struct resp_command *command, struct bytes *reply)
{
    const struct resp_argument *name = &command->arguments[0];
    const char *problem = known ? data_command_check(known, command) : NULL;
    if (!known)
        resp_write_error(reply,
                         "ERR '%.*s' can't be in a transaction: GET, SET, DEL, INCR, CAS and "
                         "APPEND can",
                         (int)(name->length < 64 ? name->length : 64), (const char *)name->bytes);
    else if (problem)
        resp_write_error(reply, "%s", problem);
    if (!known || problem) {
        break_off(transaction);
        return;
    }
    if (!transaction->broken) {
        kv_encode(&transaction->commands, known->operation, &command->arguments[1],
                  data_command_count(known, command));
        transaction->queued++;
        transaction->reads += known->operation == KV_GET;
    }
    if (check_size(transaction, reply))
        resp_write_simple(reply, "QUEUED");
}

static void respond_multi(struct node *node, struct session *session,
                          const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)command;
    if (session->transaction.open) {
        resp_write_error(reply, "ERR MULTI calls can not be nested");
        return;
    }
    session->transaction.open = true;
    resp_write_simple(reply, "OK");
}

/* One that has nothing to ask the log. */
static void respond_exec(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    if (!session->transaction.open) {
        resp_write_error(reply, "ERR EXEC without MULTI");
        return;
    }
    if (command->count > 1)
        resp_write_error(reply, "EXECABORT Transaction discarded because of: wrong number of "
                                "arguments for 'exec' command");
    else if (session->transaction.broken)
        resp_write_error(reply, "EXECABORT Transaction discarded because of previous errors.");
    else
        resp_write_array(reply, 0);
    transaction_end(&session->transaction);
}

static void respond_discard(struct node *node, struct session *session,
                            const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)command;
    if (!session->transaction.open) {
        resp_write_error(reply, "ERR DISCARD without MULTI");
        return;
    }
    transaction_end(&session->transaction);
    resp_write_simple(reply, "OK");
}

/* The version that was seen first is the one that counts. */
static bool is_watched(const struct transaction *transaction, const struct resp_argument *key)
{
    const uint8_t *watches = bytes_get(&transaction->watches);
    size_t length = bytes_length(&transaction->watches), size;
    for (size_t at = 0; at < length; at += size) {
        struct resp_argument watched;
        uint64_t version;
        size = kv_decode_watch(watches + at, length - at, &watched, &version);
        if (watched.length == key->length && memcmp(watched.bytes, key->bytes, key->length) == 0)
            return true;
    }
    return false;
}

static void respond_watch(struct node *node, struct session *session,
                          const struct resp_command *command, struct bytes *reply)
{
    static const struct data_command keys = {.minimum = 1, .maximum = RESP_ARGUMENTS_MAX};
    struct transaction *transaction = &session->transaction;
    const char *problem = transaction->open ? "ERR WATCH inside MULTI is not allowed"
                                            : data_command_check(&keys, command);
    if (problem) {
        resp_write_error(reply, "%s", problem);
        transaction->broken = transaction->broken || !transaction->open;
        return;
    }
    for (size_t i = 1; i < command->count && !transaction->broken; i++) {
        const struct resp_argument *key = &command->arguments[i];
        if (is_watched(transaction, key))
            continue;
        kv_encode_watch(&transaction->watches, key, kv_get_version(node->kv, key));
        transaction->watched++;
        if (!check_size(transaction, reply))
            return;
    }
    resp_write_simple(reply, "OK");
}

/* Not after MULTI, where it is refused as what can't be queued. */
static void respond_unwatch(struct node *node, struct session *session,
                            const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)command;
    transaction_end(&session->transaction);
    resp_write_simple(reply, "OK");
}

const struct local_command transaction_commands[] = {
    {"MULTI", 0, 0, respond_multi},     {"EXEC", 0, RESP_ARGUMENTS_MAX, respond_exec},
    {"DISCARD", 0, 0, respond_discard}, {"WATCH", 1, RESP_ARGUMENTS_MAX, respond_watch},
    {"UNWATCH", 0, 0, respond_unwatch}, {NULL, 0, 0, NULL},
};
