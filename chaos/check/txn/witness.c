/* Verifies the execution that a search has found. It runs the transactions against a simulated
 * store and compares the results with the history itself, without using any inferred edge. */
#include <string.h>

#include "chaos/check/txn/decide.h"

/* The committed writes of a key are values[work->key_begin[key]] and the following ones. */
struct cell {
    uint32_t count;       /* the number of committed writes */
    uint32_t commit_time; /* the position of the last commit + 1, or 0 */
    uint32_t pending;     /* The running transaction's own writes follow the committed ones. */
};

struct store {
    const struct work *work;
    struct cell *cells; /* by key */
    int64_t *values;
};

static bool returns(const struct store *store, const struct txn_operation *read)
{
    const struct txn_history *history = store->work->history;
    const int64_t *values = store->values + store->work->key_begin[read->key];
    uint32_t count = store->cells[read->key].count + store->cells[read->key].pending;
    if (!history->lists)
        return work_value(read) == (count ? values[count - 1] : work_initial_value(history));
    return read->length == count && (count == 0 || memcmp(history->elements + read->first, values,
                                                          count * sizeof(values[0])) == 0);
}

/* Runs a transaction on the current state, and discards its writes. */
static bool run_reads(const struct store *store, const struct txn *txn)
{
    const struct txn_operation *operations = store->work->history->operations;
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++) {
        struct cell *cell = &store->cells[operations[i].key];
        int64_t *values = store->values + store->work->key_begin[operations[i].key];
        if (operations[i].length == TXN_WRITES)
            values[cell->count + cell->pending++] = operations[i].value;
        else if (work_knows_read(txn, &operations[i]) && !returns(store, &operations[i]))
            return false;
    }
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++)
        store->cells[operations[i].key].pending = 0;
    return true;
}

/* Commits the writes. Returns false if another transaction wrote one of the keys after `since`. */
static bool run_writes(const struct store *store, const struct txn *txn, uint32_t since,
                       uint32_t now)
{
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++) {
        const struct txn_operation *write = &store->work->history->operations[i];
        struct cell *cell = &store->cells[write->key];
        if (write->length != TXN_WRITES)
            continue;
        if (cell->commit_time > since && cell->commit_time != now)
            return false;
        store->values[store->work->key_begin[write->key] + cell->count++] = write->value;
        cell->commit_time = now;
    }
    return true;
}

static bool run_all(const struct store *store, const struct dag *dag, const struct model *model)
{
    const struct work *work = store->work;
    uint64_t latest_invoke = 0; /* among the transactions started so far */
    for (uint32_t at = 0; at < dag->node_count; at++) {
        uint32_t node = dag->nodes[at], number = node / dag->width;
        if (node >= dag->event_count || !work->committed[number])
            continue;
        const struct txn *txn = &work->history->txns[number];
        uint32_t previous = model->order >= ORDER_PROCESS ? work->previous[number] : NONE;
        uint32_t start = dag->position[dag_start(dag, number)];
        if (start > at || (previous != NONE && dag->position[dag_commit(dag, previous)] > start))
            return false;
        if (at == start && !run_reads(store, txn))
            return false;
        if (at == start && txn->invoke > latest_invoke)
            latest_invoke = txn->invoke;
        if (node != dag_commit(dag, number))
            continue;
        if (model->order == ORDER_REALTIME && txn->outcome == HISTORY_OK &&
            txn->end < latest_invoke)
            return false;
        if (!run_writes(store, txn, model->rule == RULE_SI ? start : at, at + 1))
            return false;
    }
    return true;
}

bool witness_verify(const struct dag *dag, const struct model *model)
{
    struct work *work = dag->work;
    size_t mark = work->block_count;
    struct store store = {.work = work};
    store.cells = work_allocate(work, work->history->key_count, sizeof(store.cells[0]));
    store.values = work_allocate(work, work->history->operation_count, sizeof(store.values[0]));
    bool valid = !work->out_of_memory && run_all(&store, dag, model);
    work_release(work, mark);
    return valid;
}
