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
    size_t keys;             /* how many of them are keys; 0: all */
};

const struct data_command *data_command_find(const struct resp_argument *name); /* or NULL */
/* What is wrong with the arguments; NULL when nothing is. */
const char *data_command_check(const struct data_command *known,
                               const struct resp_command *command);
/* How many arguments, without the name, kv_encode wants. */
size_t data_command_count(const struct data_command *known, const struct resp_command *command);

/* What a connection has said since WATCH or MULTI (transaction.c). */
struct transaction {
    bool open;   /* MULTI was said */
    bool broken; /* something was refused that EXEC would have needed */
    unsigned watched, queued, reads;
    struct bytes watches, commands; /* the arguments of KV_EXEC */
};

/* The command is an EXEC that has something to ask the log. */
bool transaction_is_complete(const struct transaction *transaction,
                             const struct resp_command *command);
/* The bytes that the answer of its EXEC can have. */
size_t transaction_reply_size(const struct transaction *transaction);
/* A command that acts at once after MULTI, too: it is not to be queued. */
bool transaction_has_command(const struct resp_argument *name);
/* Queues a command after MULTI, or refuses it; known: NULL when it has nothing to do with keys. */
void transaction_queue(struct transaction *transaction, const struct data_command *known,
                       const struct resp_command *command, struct bytes *reply);
/* EXEC will be refused, when this is between it and MULTI. */
void transaction_note_error(struct transaction *transaction);
void transaction_end(struct transaction *transaction); /* and forgets what was watched */

/* Responds to MULTI, EXEC, DISCARD, WATCH or UNWATCH. Returns false for any other command. */
bool transaction_respond(struct node *node, struct transaction *transaction,
                         const struct resp_command *command, struct bytes *reply);

/* Responds to a command that does not need the log. An unknown command gets an error. */
void node_respond_local(struct node *node, struct session *session, struct transaction *transaction,
                        const struct resp_command *command, struct bytes *reply);

#endif
