/* A workload decides what each client does next and when, and has its own file, NAME.c. The code is
 * pure, so that simulated clients make the same choices as real ones. */
#ifndef SEVER_CHAOS_WORKLOAD_WORKLOAD_H
#define SEVER_CHAOS_WORKLOAD_WORKLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/workload.h"
#include "chaos/history/history.h"
#include "chaos/history/txn.h"
#include "chaos/workload/exchange.h"
#include "proxy/base/random.h"

enum workload_only { WORKLOAD_MIX, WORKLOAD_READS, WORKLOAD_WRITES };

/* What a client knows when it chooses: the value it last saw under each key. */
struct workload_client {
    unsigned index;                      /* of the client, from 0 */
    struct random_stream stream, before; /* before: as it was for the last choice */
    enum workload_only only;             /* what it chooses from */
    uint64_t slot;                       /* that it chooses for, from 0 */
    uint64_t values;                     /* how many values it has handed out */
    uint64_t stride;                     /* the distance between two of its values */
    int64_t *last_seen;                  /* per key; HISTORY_NIL: none, or known to be stale */
    struct txn_history *txns; /* that it has chosen; NULL where its workload has none. Borrowed */
    struct exchange_session session;
    bool is_resending;                 /* The next attempt repeats `deferred` (resend.c). */
    struct history_operation deferred; /* This write is unknown, and not in the history yet. */
    unsigned deferred_key;
};

void workload_client_init(struct workload_client *client, unsigned index, uint64_t seed,
                          unsigned keys);
void workload_client_free(struct workload_client *client);

/* Fills function, key, value and expected of *operation, and *key_index. Values are unique in the
 * run. A cas whose expected value is not known yet is a read instead. */
void workload_choose(struct workload_client *client, const struct experiment_workload *workload,
                     struct history_operation *operation, unsigned *key_index);
/* Chooses the operation of a retry. A deferred write is repeated unchanged. Any other choice gets
 * new values, so that each attempt has its own outcome. A cas that may have happened then becomes a
 * read, because the client does not know the current value. */
void workload_choose_again(struct workload_client *client,
                           const struct experiment_workload *workload,
                           struct history_operation *operation, unsigned *key_index);
/* Keeps what the outcome tells about the key's value. history: which has the operation's list. */
void workload_learn(struct workload_client *client, const struct experiment_workload *workload,
                    unsigned key_index, const struct history *history,
                    const struct history_operation *operation);

/* The length of a slot, in which each client sends one operation. */
uint64_t workload_slot_ns(const struct experiment_workload *workload);
/* Nanoseconds after the start at which the client's slot number `slot` is due: slots of all
 * clients together make the rate, and each is moved within its interval by seed, so that clients
 * meet at every phase. */
uint64_t workload_slot_due(const struct workload_client *client,
                           const struct experiment_workload *workload, uint64_t seed,
                           uint64_t slot);

/* An operation together with the parts of its response that do not fit into it. */
struct workload_request {
    struct history_operation operation;
    struct txn_history
        *txns;         /* The last of these is its transaction, if it is one. They are borrowed. */
    int64_t *elements; /* what a poll or a read of a set returned */
    size_t count;
};
void workload_request_free(struct workload_request *request);

struct workload_attempt {
    uint64_t slot;
    unsigned number; /* of those in this slot, from 1 */
    uint64_t begun_ns, ended_ns;
};

/* When the next one is due after this one has failed. */
uint64_t workload_retry_due(const struct workload_client *client,
                            const struct experiment_retry *retry, uint64_t seed,
                            const struct workload_attempt *failed);

/* Returns the session in which the client sends its writes, or NULL if it uses none. */
struct exchange_session *workload_session(struct workload_client *client,
                                          const struct experiment_workload *workload);
/* Takes an attempt that has ended. Returns true if the write is to be sent again, and must not be
 * recorded yet. Otherwise *attempt becomes the operation to record. */
bool workload_defer(struct workload_client *client, const struct experiment_workload *workload,
                    struct history_operation *attempt, unsigned key_index);
/* When the client stops retrying, this returns true if it still has an unknown write to record. */
bool workload_take_deferred(struct workload_client *client, struct history_operation *operation);

/* One history of what each client has seen, sorted. histories: by client, each with the
 * transactions that it has chosen, if the workload has any. */
void workload_gather(const struct experiment_workload *workload,
                     const struct history *const *histories, size_t count, struct history *history);

struct workload_counts { /* of one node; counters only go up */
    uint64_t ok;         /* answered, a failed comparison included */
    uint64_t refused;    /* certainly did not happen */
    uint64_t timed_out;  /* changed nothing either, but nobody refused it */
    uint64_t unknown;
    uint64_t unsent; /* the client's program was not running; these are not in the history */
    char reason[64]; /* what tells the last refusal or loss */
};
/* Adds what came of an operation. */
void workload_count(struct workload_counts *counts, const struct history_operation *operation);

#endif
