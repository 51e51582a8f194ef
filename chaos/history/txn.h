/* What clients saw of transactions: each has operations on several keys, when it was called, when
 * it returned, and what came of it. The keys are lists, to which one appends, registers, which one
 * writes, or accounts of a bank, to which one adds. Pure; histories are read from text in memory.
 */
#ifndef SEVER_CHAOS_HISTORY_TXN_H
#define SEVER_CHAOS_HISTORY_TXN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/history/history.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define TXN_WRITES UINT32_MAX
#define TXN_NO_PROCESS UINT32_MAX /* events that name none belong to this one */
enum { TXN_LIST_MAX = 1 << 24, TXN_BALANCE = 100 /* in each account at first */ };

struct txn_operation {
    uint32_t key; /* see txn_key_name */
    /* TXN_WRITES: it appends, writes or adds `value`. Otherwise it read so many elements: 0 is an
     * empty list, or a register never written; a register has 1, `value`. */
    uint32_t length;
    union {
        int64_t value;
        uint64_t first; /* of a list: elements[first] and on */
    };
};

struct txn {
    uint64_t invoke;    /* ns, or the number of the line or event; 0 where nobody knows */
    uint64_t end;       /* likewise; HISTORY_NEVER when the outcome is unknown */
    uint32_t operation; /* the first of `count` */
    uint32_t count;
    uint32_t process;
    /* HISTORY_OK, _FAIL or _UNKNOWN. The reads of a failed transaction are ignored. A transaction
     * with an unknown outcome keeps the reads that have a result (length > 0), if it committed. */
    enum history_outcome outcome;
    /* Its reads of nil are results too, even if the outcome is unknown, as in a compare-and-set. */
    bool reads_known;
};

struct txn_history {
    struct txn
        *txns; /* in the order in which they were called; those of a process are in its order */
    size_t count, capacity;
    struct txn_operation *operations;
    size_t operation_count, operation_capacity;
    int64_t *elements; /* of the lists that were read */
    size_t element_count, element_capacity;
    bool lists;    /* the keys are lists, else registers */
    bool balances; /* or accounts */
    bool timed;    /* times are ns, not numbers of lines or events */
    /* If has_initial is set, every register starts with the value `initial` instead of nil. */
    bool has_initial;
    int64_t initial;
    /* Names of keys, each with its NUL, and where each begins. */
    struct text names;
    size_t *name_at;
    size_t key_count, key_capacity;
    uint32_t *key_slots; /* hash table: number of a key + 1 */
    size_t key_slot_count;
};

void txn_history_free(struct txn_history *history);
/* The number of the key with this name: a new one, if it has none yet. */
uint32_t txn_key(struct txn_history *history, const char *name);
const char *txn_key_name(const struct txn_history *history, uint32_t key);
/* Appends a transaction without operations; txn_add gives the last one another. */
void txn_begin(struct txn_history *history, const struct txn *txn);
void txn_add(struct txn_history *history, const struct txn_operation *operation);
/* Appends elements of a list that was read; returns where the first stands. */
uint64_t txn_add_elements(struct txn_history *history, const int64_t *elements, size_t count);
/* Appends a copy of a transaction of another history. */
void txn_copy(struct txn_history *history, const struct txn_history *from, size_t index);
/* The operations of registers, each a transaction by itself; in the same order, so that their
 * numbers are the same. */
void txn_from_registers(const struct history *registers, struct txn_history *history);
/* Appends what it did as JSON: [["append","k1",3],["r","k2",[1,2]]], [["w","k1",3],["r","k2",1]] or
 * [["add","k1",-5],["add","k2",5]]; called: its reads are null. */
void txn_write(const struct txn_history *history, size_t index, bool called, struct text *out);
/* Puts transactions in the order in which they were called; equal ones stay as they are. */
void txn_sort(struct txn_history *history);

/* Reads a history of transactions in any notation (see file.h). Returns 0, or -EINVAL with the
 * place "file:line" or "file"; *history is then empty. */
int txn_parse(const char *text, size_t length, const char *file, struct txn_history *history,
              struct error *error);
/* Adds one of Cobra's logs to the history (zeroed before the first), which is the caller's to free
 * in any case. What was started and not committed has an unknown outcome. -EINVAL. */
int txn_parse_cobra(const char *text, size_t length, const char *file, uint32_t session,
                    struct txn_history *history, struct error *error);

#endif
