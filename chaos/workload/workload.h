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

/* The lock that a client holds or may hold (lock.c). */
struct workload_lock {
    int64_t owner; /* This is 0 if there is no such lock. */
    unsigned key;
    uint64_t until_ns; /* when the hold ends */
    bool renews_next;
};

/* This is the state from which a client chooses its operations. */
struct workload_client {
    unsigned index;                      /* the client's number, from 0 */
    struct random_stream stream, before; /* `before` is the stream before the last choice. */
    enum workload_only only;             /* This can restrict it to reads or writes. */
    bool has_found_nothing;              /* Its last operation has read a key without a value. */
    bool cannot_read;                    /* The user's client defines no `read`. */
    uint64_t slot;                       /* the current slot, from 0 */
    uint64_t values;                     /* how many values it has handed out */
    uint64_t stride;                     /* the distance between two of its values */
    int64_t *last_seen; /* the last value of each key, or HISTORY_NIL if it is unknown or stale */
    struct txn_history *txns; /* its transactions (borrowed), or NULL in other workloads */
    struct exchange_session session;
    bool is_resending;                 /* The next attempt repeats `deferred` (resend.c). */
    struct history_operation deferred; /* This write is unknown, and not in the history yet. */
    unsigned deferred_key;
    struct workload_lock lock;
    uint64_t due_ns; /* Unless this is 0, the next operation is due then instead of in its slot. */
};

void workload_client_init(struct workload_client *client, unsigned index, uint64_t seed,
                          unsigned keys);
void workload_client_free(struct workload_client *client);

/* Fills function, key, value and expected of *operation, and *key_index. Values are unique in the
 * run. A cas whose expected value is not known yet is a read instead, and so is a removal without
 * a known element. If the client cannot read, they are a write and an addition. */
void workload_choose(struct workload_client *client, const struct experiment_workload *workload,
                     struct history_operation *operation, unsigned *key_index);
/* Chooses the operation of a retry. A deferred write is repeated unchanged. Any other choice gets
 * new values, so that each attempt has its own outcome. A cas that may have happened then becomes a
 * read, because the client does not know the current value. */
void workload_choose_again(struct workload_client *client,
                           const struct experiment_workload *workload,
                           struct history_operation *operation, unsigned *key_index);
/* Remembers what the outcome reveals about the key. `history` holds the list that was returned. */
void workload_learn(struct workload_client *client, const struct experiment_workload *workload,
                    unsigned key_index, const struct history *history,
                    const struct history_operation *operation);

/* A cluster that forgets its locks in a restart shows that only if a client still holds one. This
 * postpones the release until others have had time to compete after the outage that was seen at
 * `outage_ns`, and notes that in the client's history. Returns whether it has done so. */
bool workload_extend_hold(struct workload_client *client,
                          const struct experiment_workload *workload, struct history *history,
                          uint64_t outage_ns, uint64_t now_ns);
/* Returns whether the client may hold a lock. If so, its next operation is the release. */
bool workload_end_hold(struct workload_client *client);

/* The length of a slot, in which each client sends one operation. */
uint64_t workload_slot_ns(const struct experiment_workload *workload);
/* Returns when the client's slot is due, in nanoseconds after the start. The slots of all clients
 * add up to the rate. Each has a seeded random offset, so that operations overlap in varying
 * ways. */
uint64_t workload_slot_due(const struct workload_client *client,
                           const struct experiment_workload *workload, uint64_t seed,
                           uint64_t slot);

/* An operation together with the parts of its response that do not fit into it. */
struct workload_request {
    struct history_operation operation;
    struct txn_history *txns; /* A transaction is the last of these. They are borrowed. */
    int64_t *elements;        /* what a poll or a read of a set returned */
    size_t count;
    bool follows_redirects; /* The audit sends it as a client would. */
    /* This read of `unique-keys` also returns the values of all other keys as its elements, and its
     * `reason` always quotes the response. A queue returns them only if it has run empty. */
    bool lists_values;
};
void workload_request_free(struct workload_request *request);
/* Stores the list that the operation returned, if any, in its client's history. */
void workload_store_list(struct history *history, struct history_operation *operation,
                         const int64_t *elements, size_t count);

struct workload_attempt {
    uint64_t slot;
    unsigned number; /* the attempt's number within the slot, from 1 */
    uint64_t begun_ns, ended_ns;
};

/* Returns when the next attempt is due after this failure. */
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

/* Merges the clients' histories, including their transactions, into one sorted history. `histories`
 * is indexed by client. */
void workload_gather(const struct experiment_workload *workload,
                     const struct history *const *histories, size_t count, struct history *history);

struct workload_counts { /* the counters of one node, which never decrease */
    uint64_t ok;         /* These got a response, which may be a failed comparison. */
    uint64_t refused;    /* These certainly did not happen. */
    uint64_t timed_out;  /* These had no effect either, but were not refused. */
    uint64_t unknown;
    uint64_t
        errors; /* This many of the unknown ones have ended with an error, and not a timeout. */
    uint64_t unsent; /* the client's program was not running; these are not in the history */
    char reason[64]; /* the reason for the latest refusal or unknown outcome */
};
/* Counts the outcome of an operation. */
void workload_count(struct workload_counts *counts, const struct history_operation *operation);

#endif
