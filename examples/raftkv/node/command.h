/* Declares the commands that clients can send, and the transaction state of a connection. */
#ifndef RAFTKV_NODE_COMMAND_H
#define RAFTKV_NODE_COMMAND_H

#include "examples/common/session.h"
#include "examples/raftkv/node/request.h"

/* A command that reads or writes keys. */
struct data_command {
    const char *name;
    enum request_kind kind;
    enum kv_operation operation;
    size_t minimum, maximum; /* arguments, without the name */
    size_t keys;             /* how many of them are keys, or 0 if all are */
};

/* Returns NULL for an unknown command. */
const struct data_command *data_command_find(const struct resp_argument *name);
/* Returns the error message for invalid arguments, or NULL. */
const char *data_command_check(const struct data_command *known,
                               const struct resp_command *command);
/* Returns how many of the arguments after the name must be passed to kv_encode. */
size_t data_command_count(const struct data_command *known, const struct resp_command *command);

/* The state of a connection's transaction since WATCH or MULTI (transaction.c). */
struct transaction {
    bool open;   /* MULTI has been received. */
    bool broken; /* A command was refused, so EXEC must fail. */
    unsigned watched, queued, reads;
    struct bytes watches, commands; /* the arguments of KV_EXEC */
};

/* Returns whether the command is an EXEC that must go through the log. */
bool transaction_is_complete(const struct transaction *transaction,
                             const struct resp_command *command);
/* Returns the maximum size of the response to EXEC. */
size_t transaction_reply_size(const struct transaction *transaction);
/* Returns whether a command runs immediately, instead of being queued, after MULTI. */
bool transaction_has_command(const struct resp_argument *name);
/* Queues or refuses a command after MULTI. `known` is NULL unless it is a data command. */
void transaction_queue(struct transaction *transaction, const struct data_command *known,
                       const struct resp_command *command, struct bytes *reply);
/* Makes EXEC fail if a transaction is open. */
void transaction_note_error(struct transaction *transaction);
void transaction_end(struct transaction *transaction); /* It also unwatches all keys. */

/* Responds to MULTI, EXEC, DISCARD, WATCH or UNWATCH. Returns false for any other command. */
bool transaction_respond(struct node *node, struct transaction *transaction,
                         const struct resp_command *command, struct bytes *reply);

/* Responds to a command that does not need the log. An unknown command gets an error. */
void node_respond_local(struct node *node, struct session *session, struct transaction *transaction,
                        const struct resp_command *command, struct bytes *reply);

#endif
