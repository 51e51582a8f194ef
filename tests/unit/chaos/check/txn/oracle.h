/* Decides the consistency models by brute force, from their definitions.
 *
 * An execution is a commit order of all acknowledged transactions and any of those with an unknown
 * outcome. From read atomic upward, each transaction also has a set of earlier transactions that
 * are visible to it, and reads their writes in commit order, followed by its own (Cerone, Bernardi
 * and Gotsman, 2015). Each model restricts these sets. Under read committed every read may see
 * another prefix of the commit order (Adya, 1999). Under read uncommitted a read may see any write.
 *
 * A list has one version order, so every read of it is a prefix of its final state. */
#ifndef SEVER_TESTS_UNIT_CHAOS_CHECK_TXN_ORACLE_H
#define SEVER_TESTS_UNIT_CHAOS_CHECK_TXN_ORACLE_H

#include "chaos/check/txn/txn.h"

enum { TXNS_MAX = 6, OPERATIONS_MAX = 4, VALUES_MAX = TXNS_MAX * OPERATIONS_MAX + 2 };

enum level { UNCOMMITTED, COMMITTED, ATOMIC, CAUSAL, PREFIX, SNAPSHOT, SERIAL };
enum ordering { UNORDERED, SESSION, REAL_TIME };

static const struct definition {
    enum level level;
    enum ordering ordering;
} definitions[TXN_MODEL_COUNT] = {
    [TXN_READ_UNCOMMITTED] = {UNCOMMITTED, UNORDERED},
    [TXN_READ_COMMITTED] = {COMMITTED, UNORDERED},
    [TXN_READ_ATOMIC] = {ATOMIC, UNORDERED},
    [TXN_CAUSAL] = {CAUSAL, UNORDERED},
    [TXN_PREFIX] = {PREFIX, UNORDERED},
    [TXN_SNAPSHOT_ISOLATION] = {SNAPSHOT, UNORDERED},
    [TXN_REPEATABLE_READ] = {SERIAL, UNORDERED},
    [TXN_SERIALIZABLE] = {SERIAL, UNORDERED},
    [TXN_SESSION_READ_COMMITTED] = {COMMITTED, SESSION},
    [TXN_SESSION_READ_ATOMIC] = {ATOMIC, SESSION},
    [TXN_SESSION_CAUSAL] = {CAUSAL, SESSION},
    [TXN_SESSION_SNAPSHOT_ISOLATION] = {SNAPSHOT, SESSION},
    [TXN_SESSION_SERIALIZABLE] = {SERIAL, SESSION},
    [TXN_STRONG_READ_COMMITTED] = {COMMITTED, REAL_TIME},
    [TXN_STRONG_SNAPSHOT_ISOLATION] = {SNAPSHOT, REAL_TIME},
    [TXN_STRICT_SERIALIZABLE] = {SERIAL, REAL_TIME},
};

/* Sets are bits: `visible` by position in the commit order, and the others by transaction. */
struct execution {
    const struct txn_history *history;
    struct definition definition;
    uint32_t order[TXNS_MAX], visible[TXNS_MAX], count;
    uint32_t committed, required;
};

struct values {
    int64_t at[VALUES_MAX];
    uint32_t count;
};

/* Appends what the first `count` operations of a transaction write to a key. */
void add_writes(const struct txn_history *history, uint32_t txn, uint32_t count, uint32_t key,
                struct values *values);

void find_state(const struct execution *execution, uint32_t visible, uint32_t key,
                struct values *values);
bool oracle_holds(const struct txn_history *history, enum txn_model model);

#endif
