/* Holds a history of transactions, as the clients observed it. Each transaction has operations on
 * several keys, the times of its invocation and completion, and an outcome. The keys are lists that
 * are appended to, registers that are written, or bank accounts that are added to. The module is
 * pure: histories are read from text in memory. */
#ifndef SEVER_CHAOS_HISTORY_TXN_H
#define SEVER_CHAOS_HISTORY_TXN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/history/history.h"
#include "proxy/base/error.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/text.h"

#define TXN_WRITES UINT32_MAX
#define TXN_NO_PROCESS UINT32_MAX /* the process of events that name none */
enum { TXN_LIST_MAX = 1 << 24, TXN_BALANCE = 100 /* the initial balance of each account */ };

struct txn_operation {
    uint32_t key; /* see txn_key_name */
    /* TXN_WRITES if the operation appends, writes or adds `value`. Otherwise it is the number of
     * elements read: 0 for an empty list or nil, and 1 for a register that held `value`. */
    uint32_t length;
    union {
        int64_t value;
        uint64_t first; /* for a list, the index of its first element in `elements` */
    };
};

struct txn {
    uint64_t invoke;    /* in ns, or the number of the line or event; 0 if unknown */
    uint64_t end;       /* in the same unit; HISTORY_NEVER if unknown */
    uint32_t operation; /* the index of the first of its `count` operations */
    uint32_t count;
    uint32_t process;
    /* HISTORY_OK, _FAIL or _UNKNOWN. The reads of a failed transaction are ignored. A transaction
     * with an unknown outcome keeps the reads that have a result (length > 0), if it committed. */
    enum history_outcome outcome;
    /* Its reads of nil are results too, even if the outcome is unknown, as in a compare-and-set. */
    bool reads_known;
};

struct txn_history {
    struct txn *txns; /* sorted by invocation, which keeps the order of each process */
    size_t count, capacity;
    struct txn_operation *operations;
    size_t operation_count, operation_capacity;
    int64_t *elements; /* the storage for the lists that were read */
    size_t element_count, element_capacity;
    bool lists;    /* The keys are lists instead of registers. */
    bool balances; /* The keys are accounts. */
    bool timed;    /* Times are in ns instead of line or event numbers. */
    /* If has_initial is set, every register starts with the value `initial` instead of nil. */
    bool has_initial;
    int64_t initial;
    char garbage[HISTORY_REASON_MAX]; /* what the running transaction read in place of a number */
    /* The NUL-terminated names of the keys, and the offset of each. */
    struct text names;
    size_t *name_at;
    size_t key_count, key_capacity;
    struct hash_table key_numbers; /* This maps the hash of a name to its key (see txn_key). */
};

void txn_history_free(struct txn_history *history);
/* Returns the number of the key with this name, and adds the key if it is new. */
uint32_t txn_key(struct txn_history *history, const char *name);
const char *txn_key_name(const struct txn_history *history, uint32_t key);
/* Appends a transaction without operations; txn_add adds an operation to the last one. */
void txn_begin(struct txn_history *history, const struct txn *txn);
void txn_add(struct txn_history *history, const struct txn_operation *operation);
/* Appends the elements of a list that was read, and returns the index of the first. */
uint64_t txn_add_elements(struct txn_history *history, const int64_t *elements, size_t count);
/* Appends a copy of a transaction of another history. */
void txn_copy(struct txn_history *history, const struct txn_history *from, size_t index);
/* Turns each operation on a register into a transaction with the same number. */
void txn_from_registers(const struct history *registers, struct txn_history *history);
/* Appends a transaction's operations as JSON, such as [["append","k1",3],["r","k2",[1,2]]] or
 * [["w","k1",3],["add","k2",-5]]. With `called` it writes the invocation, whose reads are null. */
void txn_write(const struct txn_history *history, size_t index, bool called, struct text *out);
/* Appends the result of a read as JSON. */
void txn_write_read(const struct txn_history *history, const struct txn_operation *operation,
                    struct text *out);

/* Adds one of Cobra's logs to the history, which must be zeroed before the first log and which the
 * caller always frees. A transaction without a commit has an unknown outcome. Returns 0 or
 * -EINVAL. */
[[nodiscard]]
int txn_parse_cobra(const char *text, size_t length, const char *file, uint32_t session,
                    struct txn_history *history, struct error *error);

#endif
