/* An index of the writes in the history of a run, whatever its workload. It says which acknowledged
 * writes a read lacks. It relies on how Sever's own clients work: each value is written once, and
 * keys are numbered. */
#ifndef SEVER_CHAOS_CHECK_DATA_WRITES_H
#define SEVER_CHAOS_CHECK_DATA_WRITES_H

#include "chaos/history/txn.h"
#include "proxy/base/hash_table.h"

struct writes_entry {
    const struct history_operation *operation;
    enum history_effect effect;
    enum history_function read; /* the operation that reads this key */
    unsigned key;               /* 3 for "k3", and 0 for the set or the counter */
    int64_t value;
    bool may_be_removed;
};

struct writes {
    struct writes_entry *entries; /* sorted by key and then by invocation, with any outcome */
    size_t count, capacity;
    struct hash_table by_value; /* the index of the entry that stores each value */
};

/* The values that one read found under a key. */
struct writes_values {
    int64_t *items;
    size_t count, capacity;
};

enum writes_presence {
    WRITES_PRESENT, /* The read reflects the write, or does not have to. */
    WRITES_MISSING,
    /* The key has an older value, or an account has another balance. That is a loss only if the
     * system applies writes in the order of real time. */
    WRITES_OUTDATED,
};

/* The index points into the history, which must not change while the index is used. */
void writes_collect(struct writes *writes, const struct history *history);
void writes_free(struct writes *writes);
/* Returns the index of the first entry whose key is at least `key`, or writes->count. */
size_t writes_find_key(const struct writes *writes, unsigned key);
/* Returns the write that stores this value under the key, or NULL. */
const struct writes_entry *writes_find_value(const struct writes *writes, unsigned key,
                                             int64_t value);

/* Returns whether a transfer may have found too little money in its account. */
bool writes_may_overdraw(const struct writes *writes);

/* These replace *values with the result of a successful read of a register, counter or string, and
 * of a read in a transaction. A malformed part of a string becomes HISTORY_GARBAGE. */
void writes_values_of_read(const struct history_operation *read, struct writes_values *values);
void writes_values_of_step(const struct txn_history *txns, const struct txn_operation *read,
                           struct writes_values *values);

/* Returns whether the values differ from those of a key that nobody has written. */
bool writes_are_shown(const struct history *history, const struct writes_values *values);
/* Returns whether an operation that returned before this time has shown a write. */
bool writes_were_read(const struct history *history, uint64_t until_ns);

/* Compares a read that began after the whole history with the writes to its key, and sets their
 * places in `presence`, which has one enum writes_presence for each entry. Returns a value that no
 * client wrote under this key, or NULL. */
const int64_t *writes_compare(const struct writes *writes, unsigned key,
                              const struct writes_values *values, uint8_t *presence);

#endif
