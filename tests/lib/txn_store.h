/* A simulated multi-version store with concurrent clients, which generates large histories that are
 * correct by construction.
 *
 * At each tick a random client takes its next step: it invokes a transaction, takes a snapshot,
 * commits, or returns. A client that times out continues as a new process, and its transaction
 * commits at once, much later, or never. */
#ifndef SEVER_TESTS_LIB_TXN_STORE_H
#define SEVER_TESTS_LIB_TXN_STORE_H

#include "tests/lib/txns.h"

enum store_isolation {
    STORE_SERIAL,   /* A transaction reads and writes at one moment: strict serializability. */
    STORE_SNAPSHOT, /* The first committer wins: strong snapshot isolation. */
    STORE_STALE,    /* The same with snapshots from the past: only snapshot isolation. */
    /* Concurrent writers both commit. Registers have three replicas that see each other's commits
     * late, which is only read atomic. Lists have one, which is prefix consistent. */
    STORE_ATOMIC,
};

enum store_layout {
    STORE_TIMED,
    STORE_UNTIMED,  /* no times, in the order of invocation */
    STORE_SESSIONS, /* no times, one process after the other */
};

struct store_options {
    uint64_t seed;
    uint32_t count; /* the number of transactions that do not fail */
    uint32_t clients;
    uint32_t keys;       /* the number of keys in use at a time */
    uint32_t writes_max; /* A key is replaced after this many writes, unless this is 0. */
    uint32_t operations_max;
    uint32_t write_percent, unknown_percent;
    bool skewed; /* A few keys get most of the operations. */
    bool lists;
    enum store_isolation isolation;
    enum store_layout layout;
};

struct store_client {
    enum { STORE_IDLE, STORE_INVOKED, STORE_STARTED, STORE_DONE } state;
    uint32_t process, txn, replica;
    uint64_t snapshot; /* the tick at which it started to read */
    uint64_t due;      /* the tick at which a transaction that timed out runs */
    bool times_out, conflicts;
};

struct txn_history store_run(const struct store_options *options);

/* Plants one fractured read after the middle of a history: a transaction that read two keys from
 * the same writer loses that writer's update of one. Returns false if there is no such reader. */
bool store_plant_fractured_read(struct txn_history *history);

#endif
