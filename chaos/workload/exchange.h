/* An exchange is the sequence of requests and responses by which a client performs one operation
 * over the Redis protocol (raftkv, apkv, redis). Each request follows the previous response. The
 * code is pure: the caller owns the connection, in real or virtual time.
 *
 * Call exchange_begin. Then send `request` and pass the response to exchange_take, until that
 * returns false. */
#ifndef SEVER_CHAOS_WORKLOAD_EXCHANGE_H
#define SEVER_CHAOS_WORKLOAD_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/system.h"
#include "chaos/workload/outcome.h"

struct exchange_response {          /* as resp_call has it */
    int code;                       /* 0, or the negative errno for which there is no reply */
    bool sent;                      /* the server may have seen the question */
    const struct resp_reply *reply; /* with code 0 */
    const char *message;            /* without */
};

/* A client session of raftkv. It outlives connections, and is valid on every node. */
struct exchange_session {
    int64_t id;       /* This is 0 if the next write has to open a session first. */
    int64_t sequence; /* The caller increases this for each new write. */
};

struct exchange {
    struct text request; /* to be sent now: a command */
    bool bound;          /* on the connection of the last one only, which has what was begun */
    /* When it is over: */
    int code;          /* 0, or the negative errno for which there was no answer */
    bool spoiled;      /* what was begun is still on the connection, which has to be closed */
    int64_t *elements; /* of an ok list: the caller's to free */
    size_t count;
    /* Inside: */
    const char *prefix;
    struct exchange_session *session;
    struct history_operation *operation;
    struct txn_history *txns, own;
    bool (*take)(struct exchange *exchange, const struct exchange_response *answer);
    uint32_t step;                   /* of the transaction, from 0 */
    struct exchange_change *changes; /* that it makes */
    uint32_t change_count, changing; /* those that were told */
    bool changed;                    /* the server may have seen one of a bank's */
};

/* The operation's function, key, value and expected are set; exchange_take fills outcome, value and
 * reason. txns: of a transaction, which is its last one; its reads are filled in. prefix: what the
 * server has before each key. All must outlive the talk. */
void exchange_begin(struct exchange *exchange, enum experiment_system system, const char *prefix,
                    struct history_operation *operation, struct txn_history *txns);
/* Call this right after exchange_begin to send a single-request write in a session. It does
 * nothing for a read, or if `session` is NULL. */
void exchange_use_session(struct exchange *exchange, struct exchange_session *session);
/* True: there is another question. */
bool exchange_take(struct exchange *exchange, const struct exchange_response *answer);
void exchange_end(struct exchange *exchange); /* at any time */

/* For the files of conversations: makes these words the next question; and begins one. */
void exchange_ask(struct exchange *exchange, const char *const *words, size_t count);
void exchange_begin_transaction(struct exchange *exchange); /* exchange_txn.c */
void exchange_begin_addition(struct exchange *exchange);    /* to a list, by a transaction */
bool exchange_adds_again(struct exchange *exchange);        /* for another one was quicker */
void exchange_begin_bank(struct exchange *exchange);        /* exchange_bank.c */

#endif
