/* Decides read atomic and causal consistency, which takes polynomial time (Biswas and Enea, "On the
 * complexity of checking transactional consistency", 2019).
 *
 * A transaction R sees the transactions that it read from; a read of a list reads from the writer
 * of every element. Under the session models R also sees the earlier transactions of its process,
 * and under causal consistency it sees everything that those transactions saw. If R sees V and
 * reads a key that V wrote, the read must return V's version or a later one.
 *
 * For a list, and for a read of the initial state, this can be checked directly. If R read a
 * register from W, it requires that V commits before W. The check keeps a commit order (dag.c) and
 * adds such an edge wherever the order contradicts it. A cycle refutes the model. A pass over all
 * readers that adds no edge shows that the order satisfies it.
 *
 * Only a writer that comes after the version that R read can be a problem, so the search through
 * R's past stops at the first of them. For most readers there is nothing to search. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/txn/decide.h"

struct visibility {
    struct work *work;
    const struct model *model;
    struct dag dag;
    bool explain, explained;
    uint32_t *first_writer; /* by key: its first writer in the commit order, or NONE */
    uint32_t *next_writer;  /* by writer */

    /* The state for the current reader. Entries with the number of its round belong to it. */
    uint64_t round;
    uint32_t bound;        /* Transactions before this position do not matter. */
    uint32_t *source;      /* by key: the reader's source, or NONE */
    uint64_t *seen;        /* by transaction */
    uint64_t *expanded;    /* by writer: it and the earlier appends to its list have been seen */
    struct txn_step *step; /* by transaction: why it is seen */
    uint32_t *past, past_count;
};

static uint32_t key_of(const struct work *work, struct place place)
{
    return work->history->operations[place.operation].key;
}

/* Returns the index of an operation in work->sources, or NONE. */
static uint32_t source_of(const struct work *work, uint32_t operation)
{
    bool reads = work->history->operations[operation].length != TXN_WRITES;
    return reads ? work->by_operation[operation] : NONE;
}

/* Returns the index of an operation in work->writers, or NONE. */
static uint32_t writer_of(const struct work *work, uint32_t operation)
{
    bool writes = work->history->operations[operation].length == TXN_WRITES;
    return writes ? work->by_operation[operation] : NONE;
}

static void sort_writers(struct visibility *visibility)
{
    const struct work *work = visibility->work;
    struct dag *dag = &visibility->dag;
    memset(visibility->first_writer, 0xff, work->history->key_count * sizeof(uint32_t));
    for (uint32_t at = dag->node_count; at-- > 0; dag->steps++) {
        if (dag->nodes[at] >= dag->event_count)
            continue;
        const struct txn *txn = &work->history->txns[dag->nodes[at]];
        for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++) {
            uint32_t writer = writer_of(work, i);
            if (writer == NONE)
                continue;
            uint32_t *first = &visibility->first_writer[work->history->operations[i].key];
            visibility->next_writer[writer] = *first;
            *first = writer;
        }
    }
}

/* Adds a transaction to the reader's past. Returns false if it lies before the bound. */
static bool see(struct visibility *visibility, enum txn_relation relation, struct place from,
                struct place to)
{
    visibility->dag.steps++;
    if (visibility->dag.position[from.txn] < visibility->bound)
        return false;
    if (visibility->seen[from.txn] != visibility->round) {
        visibility->seen[from.txn] = visibility->round;
        visibility->step[from.txn] =
            (struct txn_step){from.txn, to.txn, relation, from.operation, to.operation, NONE};
        visibility->past[visibility->past_count++] = from.txn;
    }
    return true;
}

/* Adds the transactions that one transaction sees directly. */
static void see_from(struct visibility *visibility, uint32_t number)
{
    const struct work *work = visibility->work;
    const struct txn *txn = &work->history->txns[number];
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++) {
        if (source_of(work, i) == NONE)
            continue;
        const struct source *source = &work->sources[source_of(work, i)];
        uint32_t writer = source->writer;
        while (writer != NONE && visibility->expanded[writer] != visibility->round &&
               key_of(work, work->writers[writer]) == key_of(work, source->reader) &&
               see(visibility, TXN_WR, work->writers[writer], source->reader)) {
            visibility->expanded[writer] = visibility->round;
            writer = work->history->lists ? writer - 1 : NONE;
        }
    }
    uint32_t previous = visibility->model->order >= ORDER_PROCESS ? work->previous[number] : NONE;
    while (previous != NONE && see(visibility, TXN_PROCESS, (struct place){NONE, previous},
                                   (struct place){NONE, number}))
        previous = visibility->model->sees == SEES_DIRECT ? work->previous[previous] : NONE;
}

/* Writes the cycle from a missed write along the reader's past to the read, and back. */
static void explain_missed(struct visibility *visibility, struct place write, struct place read)
{
    struct txn_result *result = visibility->work->result;
    size_t count = 1;
    for (uint32_t txn = write.txn; txn != read.txn; txn = visibility->step[txn].to)
        count++;
    free(result->cycle);
    result->cycle = memory_allocate_zeroed(count, sizeof(result->cycle[0]));
    result->cycle_count = 0;
    result->shortest = false;
    for (uint32_t txn = write.txn; txn != read.txn; txn = visibility->step[txn].to)
        result->cycle[result->cycle_count++] = visibility->step[txn];
    result->cycle[result->cycle_count++] =
        (struct txn_step){read.txn, write.txn, TXN_RW, read.operation, write.operation, NONE};
    visibility->explained = true;
}

/* Puts a write that the reader sees before the version that it read, or returns false. */
static bool order_write(struct visibility *visibility, uint32_t writer, const struct source *source)
{
    struct work *work = visibility->work;
    struct dag *dag = &visibility->dag;
    struct place write = work->writers[writer];
    if (source->writer == NONE || (work->history->lists && writer > source->writer)) {
        if (visibility->explain)
            explain_missed(visibility, write, source->reader);
        return false;
    }
    struct place version = work->writers[source->writer];
    if (dag->position[write.txn] <= dag->position[version.txn])
        return true;
    work_link_witnessed(work, write, version, source->reader.operation);
    return dag_add(dag, write.txn, version.txn, NONE);
}

static bool check_past(struct visibility *visibility, uint32_t reader)
{
    const struct work *work = visibility->work;
    visibility->round++;
    visibility->past_count = 0;
    see_from(visibility, reader);
    for (uint32_t i = 0; i < visibility->past_count; i++) {
        const struct txn *txn = &work->history->txns[visibility->past[i]];
        for (uint32_t j = txn->operation; j < txn->operation + txn->count; j++) {
            uint32_t source = visibility->source[work->history->operations[j].key];
            if (source != NONE && work->sources[source].reader.txn == reader &&
                writer_of(work, j) != NONE &&
                !order_write(visibility, writer_of(work, j), &work->sources[source]))
                return false;
        }
        visibility->dag.steps += txn->count;
        if (visibility->model->sees == SEES_TRANSITIVE)
            see_from(visibility, visibility->past[i]);
    }
    return true;
}

static bool check_reader(struct visibility *visibility, uint32_t reader)
{
    const struct work *work = visibility->work;
    const struct txn *txn = &work->history->txns[reader];
    const uint32_t *position = visibility->dag.position;
    visibility->bound = position[reader];
    for (uint32_t i = txn->operation; i < txn->operation + txn->count; i++) {
        if (source_of(work, i) == NONE)
            continue;
        const struct source *source = &work->sources[source_of(work, i)];
        uint32_t key = key_of(work, source->reader);
        uint32_t next = source->writer == NONE ? visibility->first_writer[key]
                                               : visibility->next_writer[source->writer];
        visibility->source[key] = work->by_operation[i];
        if (next != NONE && position[work->writers[next].txn] < visibility->bound)
            visibility->bound = position[work->writers[next].txn];
    }
    return visibility->bound == position[reader] || check_past(visibility, reader);
}

static enum check_verdict check_readers(struct visibility *visibility, uint64_t effort)
{
    struct work *work = visibility->work;
    size_t count = work->history->count, edge_count;
    visibility->first_writer = work_allocate_none(work, work->history->key_count);
    visibility->next_writer = work_allocate_none(work, work->writer_count);
    visibility->source = work_allocate_none(work, work->history->key_count);
    visibility->seen = work_allocate(work, count, sizeof(visibility->seen[0]));
    visibility->expanded = work_allocate(work, work->writer_count, sizeof(visibility->expanded[0]));
    visibility->step = work_allocate(work, count, sizeof(visibility->step[0]));
    visibility->past = work_allocate(work, count, sizeof(visibility->past[0]));
    if (work->out_of_memory)
        return CHECK_UNKNOWN;
    do {
        edge_count = visibility->dag.edge_count;
        sort_writers(visibility);
        for (size_t i = 0; i < count; i++) {
            if (!check_reader(visibility, work->schedule[i]))
                return CHECK_FAIL;
            if (visibility->dag.steps > effort || work_ends(work))
                return CHECK_UNKNOWN;
        }
    } while (visibility->dag.edge_count > edge_count);
    return CHECK_PASS;
}

enum check_verdict visibility_decide(struct work *work, const struct model *model, uint64_t effort,
                                     bool explain)
{
    struct visibility visibility = {.work = work, .model = model, .explain = explain};
    size_t mark = work->block_count, edge_count = work->edge_count;
    enum check_verdict verdict = dag_make(work, RULE_WR, model->order, &visibility.dag);
    if (verdict == CHECK_PASS && model->sees != SEES_NOTHING)
        verdict = check_readers(&visibility, effort);
    work_release(work, mark);
    if (verdict == CHECK_FAIL && explain && !visibility.explained)
        subgraph_explain(work, RULE_WR, model->order);
    work->edge_count = edge_count;
    return verdict;
}
