/* Keeps the state of a transaction from WATCH or MULTI until EXEC.
 *
 * After MULTI, commands are only checked and encoded. EXEC puts them and the watched keys into
 * one log entry (KV_EXEC). Every node applies that entry atomically, or not at all if a watched
 * key has changed. An EXEC is therefore always a write, and its errors mean the same as those of
 * a SET (request.c).
 *
 * WATCH contacts no other node. It records the local versions of the keys, which may be
 * outdated. An outdated version only makes EXEC return nil unnecessarily. A read after WATCH is
 * never older than the recorded version, so a change that the client has not seen is always
 * detected. Replaying the log after a restart gives the same versions.
 *
 * If a command is refused after MULTI, or a WATCH exceeds the limit, the transaction would be
 * incomplete. Its EXEC is then refused, and no further commands are stored for it. */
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

/* If the transaction exceeds a limit, this marks it as broken and returns false. */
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

static void respond_multi(struct transaction *transaction, struct bytes *reply)
{
    if (transaction->open) {
        resp_write_error(reply, "ERR MULTI calls can not be nested");
        return;
    }
    transaction->open = true;
    resp_write_simple(reply, "OK");
}

/* Responds to an EXEC that has nothing to write to the log. */
static void respond_exec(struct transaction *transaction, const struct resp_command *command,
                         struct bytes *reply)
{
    if (!transaction->open) {
        resp_write_error(reply, "ERR EXEC without MULTI");
        return;
    }
    if (command->count > 1)
        resp_write_error(reply, "EXECABORT Transaction discarded because of: wrong number of "
                                "arguments for 'exec' command");
    else if (transaction->broken)
        resp_write_error(reply, "EXECABORT Transaction discarded because of previous errors.");
    else
        resp_write_array(reply, 0);
    transaction_end(transaction);
}

/* A key that is watched twice keeps its first version. */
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

static void respond_watch(struct node *node, struct transaction *transaction,
                          const struct resp_command *command, struct bytes *reply)
{
    static const struct data_command keys = {.minimum = 1, .maximum = RESP_ARGUMENTS_MAX};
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

bool transaction_respond(struct node *node, struct transaction *transaction,
                         const struct resp_command *command, struct bytes *reply)
{
    static const struct {
        const char *name;
        size_t minimum, maximum; /* These count the arguments after the name. */
    } known[] = {{"MULTI", 0, 0},
                 {"EXEC", 0, RESP_ARGUMENTS_MAX},
                 {"DISCARD", 0, 0},
                 {"WATCH", 1, RESP_ARGUMENTS_MAX},
                 {"UNWATCH", 0, 0}};
    const struct resp_argument *name = &command->arguments[0];
    size_t i = 0, count = sizeof(known) / sizeof(known[0]);
    while (i < count && !resp_is_word(name, known[i].name))
        i++;
    if (i == count)
        return false;
    if (command->count - 1 < known[i].minimum || command->count - 1 > known[i].maximum) {
        resp_write_error(reply, "ERR wrong number of arguments for '%s' command", known[i].name);
        transaction_note_error(transaction);
    } else if (resp_is_word(name, "MULTI")) {
        respond_multi(transaction, reply);
    } else if (resp_is_word(name, "EXEC")) {
        respond_exec(transaction, command, reply);
    } else if (resp_is_word(name, "WATCH")) {
        respond_watch(node, transaction, command, reply);
    } else if (resp_is_word(name, "DISCARD") && !transaction->open) {
        resp_write_error(reply, "ERR DISCARD without MULTI");
    } else { /* UNWATCH never gets here after MULTI, because transaction_queue refuses it. */
        transaction_end(transaction);
        resp_write_simple(reply, "OK");
    }
    return true;
}
