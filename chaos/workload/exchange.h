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

struct exchange_response {          /* the result of resp_call */
    int code;                       /* 0, or a negative errno if there is no reply */
    bool sent;                      /* The server may have seen the request. */
    const struct resp_reply *reply; /* the reply, if the code is 0 */
    const char *message;            /* the error message, if the code is negative */
};

/* A client session of raftkv. It outlives connections, and is valid on every node. */
struct exchange_session {
    int64_t id;       /* This is 0 if the next write has to open a session first. */
    int64_t sequence; /* The caller increases this for each new write. */
};

struct exchange {
    struct text request; /* the command to send next */
    bool bound;          /* The command must use the connection of the previous one. */
    /* These hold the result at the end. */
    int code;          /* 0, or a negative errno if there was no response */
    bool must_close;   /* The connection has an unfinished transaction. */
    int64_t *elements; /* the elements of a successful read, which the caller frees */
    size_t count;
    /* The rest is private. */
    const char *prefix;
    struct exchange_session *session;
    struct history_operation *operation;
    struct txn_history *txns, own;
    bool (*take)(struct exchange *exchange, const struct exchange_response *response);
    uint32_t step;                   /* the current step of the transaction, from 0 */
    struct exchange_change *changes; /* the transaction's writes */
    uint32_t change_count, changing; /* how many writes there are, and how many were sent */
    bool has_conflict;               /* EXEC found that a watched key had changed. */
    bool changed;                    /* The server may have seen a part of a transfer. */
};

/* Starts an operation whose function, key and arguments are set. exchange_take fills in the
 * outcome, value and reason. A transaction is the last one of `txns`, where its reads are filled
 * in. `prefix` is put before each key. All arguments must outlive the exchange. */
void exchange_begin(struct exchange *exchange, enum experiment_system system, const char *prefix,
                    struct history_operation *operation, struct txn_history *txns);
/* Call this right after exchange_begin to send a single-request write in a session. It does
 * nothing for a read, or if `session` is NULL. */
void exchange_use_session(struct exchange *exchange, struct exchange_session *session);
/* Returns true if there is another request to send. */
bool exchange_take(struct exchange *exchange, const struct exchange_response *response);
void exchange_end(struct exchange *exchange); /* This may be called at any time. */

/* The rest is private to exchange*.c. This function encodes the words as the next request. */
void exchange_set_request(struct exchange *exchange, const char *const *words, size_t count);
void exchange_begin_transaction(struct exchange *exchange);
/* This appends to a list in a transaction. */
void exchange_begin_addition(struct exchange *exchange);
/* This retries the addition after a conflict. */
bool exchange_adds_again(struct exchange *exchange);
void exchange_begin_bank(struct exchange *exchange);

#endif
