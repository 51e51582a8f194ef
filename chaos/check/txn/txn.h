/* Checks histories of transactions. It finds the anomalies that a history shows, the consistency
 * models that it satisfies, and a minimal counterexample. The module is pure.
 *
 * The definitions follow Adya ("Weak consistency", 1999) and Cerone, Bernardi and Gotsman ("A
 * framework for transactional consistency models with atomic visibility", 2015). The names of
 * anomalies and models follow Kingsbury and Alvaro ("Elle", 2020). model.c lists what each model
 * forbids.
 *
 * `fail` means that no execution allowed by the model produces the history, and `pass` means that
 * one does. `unknown` means that neither was shown, or that the history tests nothing. */
#ifndef SEVER_CHAOS_CHECK_TXN_H
#define SEVER_CHAOS_CHECK_TXN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/check.h"
#include "chaos/history/txn.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* The models, from weak to strong. The "strong session" models also respect the order in which each
 * process invoked its transactions. The "strong" and "strict" models also respect real time. */
#define TXN_MODEL_LIST(X)                                                                          \
    X(READ_UNCOMMITTED, "read-uncommitted")                                                        \
    X(READ_COMMITTED, "read-committed")                                                            \
    X(READ_ATOMIC, "read-atomic")                                                                  \
    X(CAUSAL, "causal")                                                                            \
    X(PREFIX, "prefix")                                                                            \
    X(SNAPSHOT_ISOLATION, "snapshot-isolation")                                                    \
    X(REPEATABLE_READ, "repeatable-read")                                                          \
    X(SERIALIZABLE, "serializable")                                                                \
    X(SESSION_READ_COMMITTED, "strong-session-read-committed")                                     \
    X(SESSION_READ_ATOMIC, "strong-session-read-atomic")                                           \
    X(SESSION_CAUSAL, "strong-session-causal")                                                     \
    X(SESSION_SNAPSHOT_ISOLATION, "strong-session-snapshot-isolation")                             \
    X(SESSION_SERIALIZABLE, "strong-session-serializable")                                         \
    X(STRONG_READ_COMMITTED, "strong-read-committed")                                              \
    X(STRONG_SNAPSHOT_ISOLATION, "strong-snapshot-isolation")                                      \
    X(STRICT_SERIALIZABLE, "strict-serializable")
#define TXN_MODEL_VALUE(name, text) TXN_##name,
enum txn_model { TXN_MODEL_LIST(TXN_MODEL_VALUE) TXN_MODEL_COUNT };

/* The acyclic anomalies come first, and then the cycles from the worst to the mildest. */
#define TXN_ANOMALY_LIST(X)                                                                        \
    X(DUPLICATE_ELEMENTS, "duplicate-elements") /* a list contains an element twice */             \
    X(UNWRITTEN, "unwritten-read")              /* a read of a value that nobody wrote */          \
    X(INCOMPATIBLE_ORDER, "incompatible-order") /* neither of two lists is a prefix */             \
    X(G1A, "G1a")                               /* a read from a failed transaction */             \
    X(DIRTY_UPDATE, "dirty-update")             /* an append after a failed one */                 \
    X(G1B, "G1b")                               /* a read of an intermediate version */            \
    X(FUTURE_READ, "future-read")               /* a read of the reader's own later write */       \
    X(REORDERED_APPENDS, "reordered-appends")   /* one transaction's appends are out of order */   \
    X(INTERNAL, "internal")                     /* a transaction contradicts itself */             \
    X(LOST_UPDATE, "lost-update")               /* two transactions updated the same version */    \
    X(G0, "G0")                                                                                    \
    X(G1C, "G1c")                                                                                  \
    X(G_SINGLE, "G-single")                                                                        \
    X(G_NONADJACENT, "G-nonadjacent")                                                              \
    X(G2_ITEM, "G2-item")                                                                          \
    X(G0_PROCESS, "G0-process")                                                                    \
    X(G1C_PROCESS, "G1c-process")                                                                  \
    X(G_SINGLE_PROCESS, "G-single-process")                                                        \
    X(G_NONADJACENT_PROCESS, "G-nonadjacent-process")                                              \
    X(G2_ITEM_PROCESS, "G2-item-process")                                                          \
    X(G0_REALTIME, "G0-realtime")                                                                  \
    X(G1C_REALTIME, "G1c-realtime")                                                                \
    X(G_SINGLE_REALTIME, "G-single-realtime")                                                      \
    X(G_NONADJACENT_REALTIME, "G-nonadjacent-realtime")                                            \
    X(G2_ITEM_REALTIME, "G2-item-realtime")
#define TXN_ANOMALY_VALUE(name, text) TXN_##name,
enum txn_anomaly { TXN_ANOMALY_LIST(TXN_ANOMALY_VALUE) TXN_ANOMALY_COUNT };

const char *txn_model_name(enum txn_model model);
const char *txn_anomaly_name(enum txn_anomaly anomaly);
/* Whether every history that satisfies `strong` also satisfies `weak`. */
bool txn_model_implies(enum txn_model strong, enum txn_model weak);
/* Also accepts "strong-serializable" for strict-serializable. For an unknown name it returns
 * -EINVAL with a message that lists the models. */
[[nodiscard]]
int txn_model_parse(const char *name, enum txn_model *model, struct error *error);

/* A zero selects the default. */
#define TXN_MEMORY_BYTES (UINT64_C(4) << 30)
struct txn_limits {
    uint64_t memory_bytes;   /* Above it the verdict is unknown. 0 means TXN_MEMORY_BYTES. */
    uint64_t steps;          /* for finding the shortest cycle; after them any cycle will do */
    const atomic_bool *stop; /* When it becomes true, the open verdicts are unknown. May be NULL. */
    /* The steps that each model may spend on inferring a version order. The default grows with the
     * history. The requested model gets a multiple, or as many as it needs if `patient` is set. */
    uint64_t effort;
    bool patient;
};

enum txn_relation {
    TXN_WW, /* `to` overwrote, or appended after, what `from` wrote. */
    TXN_WR, /* `to` read what `from` wrote. */
    TXN_RW, /* `from` read a version that precedes the write of `to`. */
    TXN_PROCESS,
    TXN_REALTIME,
};

#define TXN_NO_OPERATION UINT32_MAX
struct txn_step {
    uint32_t from, to; /* numbers of transactions */
    enum txn_relation relation;
    uint32_t from_operation, to_operation; /* TXN_NO_OPERATION for session order and real time */
    /* For a ww edge between registers: a read that comes after `from` and returned the write of
     * `to`, or TXN_NO_OPERATION. */
    uint32_t witness;
};

/* An instance of an acyclic anomaly. */
struct txn_evidence {
    uint32_t txn, other; /* `other` is UINT32_MAX if only one transaction is involved. */
    uint32_t operation;  /* the operation of `txn` that shows the anomaly */
    int64_t value;       /* the element or value concerned; HISTORY_NIL stands for nil */
    /* A weaker model than usual forbids this instance. Read committed forbids an internal anomaly
     * in which a transaction misses its own write. Read uncommitted forbids an incompatible order
     * of elements that were not aborted. */
    bool severe;
};

struct txn_result {
    enum check_verdict verdict; /* for the requested model */
    enum txn_model model;
    char reason[256]; /* why the verdict is unknown */
    bool untested;    /* It is unknown only because no transaction read another's write. */
    enum check_verdict models[TXN_MODEL_COUNT];
    /* How often each anomaly was found; a kind of cycle counts once. An anomaly that follows from
     * another is not reported: G0 implies G1c, G-single implies G2-item, and each cycle implies its
     * -process variant. */
    uint32_t found[TXN_ANOMALY_COUNT];
    struct txn_evidence evidence[TXN_ANOMALY_COUNT]; /* for the acyclic anomalies */
    size_t checked;                                  /* the transactions that did not fail */
    /* A cycle that contradicts the requested model, if one was found. Each step ends where the next
     * one starts, and the last ends where the first starts. */
    struct txn_step *cycle;
    size_t cycle_count;
    enum txn_anomaly cycle_anomaly;
    bool shortest; /* No shorter cycle of this kind exists. */
    /* The two writes at which a search for a version order failed; `txn` is UINT32_MAX if none. */
    struct txn_evidence unordered;
};

/* `limits` may be NULL. This overwrites *result, which is freed with txn_result_free. */
void txn_check(const struct txn_history *history, enum txn_model model,
               const struct txn_limits *limits, struct txn_result *result);
void txn_result_free(struct txn_result *result);
/* Returns the number of the transaction that has this operation. */
uint32_t txn_of_operation(const struct txn_history *history, uint32_t operation);
/* Returns the first acyclic anomaly of the result that a model forbids, or TXN_ANOMALY_COUNT. */
enum txn_anomaly txn_forbidden_anomaly(const struct txn_result *result, enum txn_model model);
/* Appends lines that explain why the model fails: the transactions involved, and then the cycle or
 * the anomaly. It appends nothing for any other verdict. */
void txn_explain(const struct txn_history *history, const struct txn_result *result,
                 struct text *out);

#endif
