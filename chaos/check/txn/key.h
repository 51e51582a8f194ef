/* The operations of one key, with a hash table from each value to the write that produced it.
 * lists.c and registers.c examine one key at a time, so that this data stays in the cache. Within a
 * key, an operation is identified by its index into `places`. */
#ifndef SEVER_CHAOS_CHECK_TXN_KEY_H
#define SEVER_CHAOS_CHECK_TXN_KEY_H

#include "chaos/check/txn/work.h"

struct key_slot {
    int64_t value;
    uint32_t write; /* its index + 1, or 0 if the slot is free */
    bool repeated;  /* Several writes that did not fail have this value. */
};

struct key {
    struct work *work;
    size_t count_max; /* the most operations that any key has */
    struct key_slot *slots;
    size_t mask;
    bool *final; /* by write: its transaction does not write the key again */
    const struct place *places;
    uint32_t count;
};

/* Allocates room for the largest key. */
void key_allocate(struct work *work, struct key *key);
/* Loads a key. Returns false, and sets work->ambiguous, if a read returned a value with more than
 * one possible origin. */
bool key_load(struct key *key, uint32_t number);
/* Returns the write of a value, or NONE. A write that did not fail is preferred. */
uint32_t key_find_write(const struct key *key, int64_t value);
/* Returns the end of the operations of the transaction whose operations start at `begin`. */
uint32_t key_txn_end(const struct key *key, uint32_t begin);
/* Describes an anomaly of operation `place`. `other` is a related operation, or NONE. */
struct txn_evidence key_evidence(const struct key *key, uint32_t place, uint32_t other,
                                 int64_t value);
/* Records an anomaly with that evidence. */
void key_report(const struct key *key, enum txn_anomaly anomaly, uint32_t place, uint32_t other,
                int64_t value);

static inline const struct txn_operation *key_operation(const struct key *key, uint32_t place)
{
    return &key->work->history->operations[key->places[place].operation];
}

static inline bool key_is_write(const struct key *key, uint32_t place)
{
    return key_operation(key, place)->length == TXN_WRITES;
}

static inline enum history_outcome key_outcome(const struct key *key, uint32_t place)
{
    return key->work->history->txns[key->places[place].txn].outcome;
}

static inline bool key_is_committed(const struct key *key, uint32_t place)
{
    return key->work->committed[key->places[place].txn];
}

#endif
