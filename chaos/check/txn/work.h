/* The state that the parts of the transaction checker share, and the memory that they use. */
#ifndef SEVER_CHAOS_CHECK_TXN_WORK_H
#define SEVER_CHAOS_CHECK_TXN_WORK_H

#include "chaos/check/txn/txn.h"

#define NONE UINT32_MAX

/* An operation and the transaction that it belongs to. */
struct place {
    uint32_t operation, txn;
};

/* Node `from` comes before node `to`. The first nodes are the transactions. The others are relays,
 * which replace many edges: an edge into a relay stands for an edge of the same relation to every
 * transaction that the relay leads to. */
struct edge {
    uint32_t from, to;
    uint32_t from_operation, to_operation; /* NONE at a relay */
    uint32_t relation;                     /* enum txn_relation, or RELAY */
    uint32_t witness;                      /* txn_step.witness + 1, or 0 */
};
enum { RELAY = TXN_REALTIME + 1 };

/* A read, and the newest write of another transaction that it returned. */
struct source {
    struct place reader;
    uint32_t writer; /* an index into work.writers, or NONE for the initial state */
};

struct block {
    void *address;
    size_t size_bytes;
};
enum { WORK_BLOCKS_MAX = 96 };

struct work {
    const struct txn_history *history;
    struct txn_limits limits;
    struct txn_result *result;

    struct block blocks[WORK_BLOCKS_MAX]; /* a stack of all allocations */
    size_t block_count;
    uint64_t used_bytes;
    bool out_of_memory;

    bool timed;     /* Some transaction is known to have returned before another was invoked. */
    bool tested;    /* An acknowledged transaction read another transaction's write. */
    bool ambiguous; /* A read returned a value with several writers, so nothing can pass. */
    uint32_t ambiguous_operation; /* one of those writes */
    bool retried;   /* A value was written by a failed transaction and by another one. */
    bool unordered; /* Several transactions appended to a list, and no read shows their order. */

    /* By transaction: */
    bool *committed;      /* It was acknowledged, or a committed transaction read its write. */
    uint32_t *previous;   /* the last acknowledged transaction of its process before it, or NONE */
    uint32_t *successors; /* the first one invoked after it returned, or the transaction count */
    uint32_t *schedule;   /* see schedule_estimate */

    /* All writes and the known reads of committed transactions, sorted by key, then by transaction,
     * then in program order. Those of key k start at key_begin[k]. */
    struct place *places;
    uint32_t *key_begin;

    /* The last write to each key of each committed transaction. Those of one key are adjacent, and
     * the appends to a list are in version order as far as reads show it. */
    struct place *writers;
    struct source *sources;
    uint32_t writer_count, source_count;
    uint32_t *by_operation; /* the index of the operation's writer or source, or NONE */

    struct edge *edges;
    size_t edge_count, edge_capacity;
    uint32_t node_count;
};

/* Returns zeroed memory. Above the limit, or if the system has no more, it returns NULL and sets
 * out_of_memory, after which every allocation fails. */
void *work_allocate(struct work *work, size_t count, size_t size);
/* Returns an array of `count` numbers that are all NONE, or NULL. */
uint32_t *work_allocate_none(struct work *work, size_t count);
/* Enlarges an allocated array to at least `count` elements and updates *capacity. Returns its new
 * address, or NULL, in which case the old one stays valid. */
void *work_grow(struct work *work, void *array, size_t count, size_t *capacity, size_t size);
/* Frees everything that was allocated since work->block_count was `mark`. */
void work_release(struct work *work, size_t mark);
/* Whether the time or the memory has run out. */
bool work_ends(const struct work *work);

/* Adds an edge, unless it would be a loop. */
void work_link(struct work *work, enum txn_relation relation, struct place from, struct place to);
/* Adds a ww edge that was inferred from the read `witness`, which may be NONE. */
void work_link_witnessed(struct work *work, struct place from, struct place to, uint32_t witness);
/* Adds an rw edge from each reader to each writer. The writers are sorted by transaction. */
void work_link_all(struct work *work, const struct place *readers, size_t reader_count,
                   const struct place *writers, size_t writer_count);
void work_add_writer(struct work *work, struct place writer);
void work_add_source(struct work *work, struct place reader, uint32_t writer);
/* Counts an anomaly. The first evidence is kept, or the first severe one if there is any. */
void work_find(struct work *work, enum txn_anomaly anomaly, const struct txn_evidence *evidence);

/* index.c: fills the arrays by transaction and `places`, and allocates the rest. */
void work_index(struct work *work);
/* index.c: whether the result of a read counts if its transaction committed. */
bool work_knows_read(const struct txn *txn, const struct txn_operation *read);
/* index.c: the value that an operation wrote or read, with HISTORY_NIL for a read of nil. */
int64_t work_value(const struct txn_operation *operation);
int64_t work_initial_value(const struct txn_history *history);

/* lists.c and registers.c: find the writers, sources, edges and acyclic anomalies of all keys. */
void work_read_lists(struct work *work);
void work_read_registers(struct work *work);

#endif
