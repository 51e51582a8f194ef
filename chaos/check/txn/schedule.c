/* Estimates the order in which the transactions committed, as the starting point of a search.
 *
 * If the history has times, the estimate is the order of completion. If it has none, the file
 * usually lists the transactions roughly as they happened. Some formats list one session after the
 * other instead, which shows in many reads of values that are written much later in the file. Each
 * transaction is then placed by the longest chains of dependencies before and after it. */
#include <stdlib.h>

#include "chaos/check/txn/dag.h"
#include "proxy/base/sorted.h"

enum { TIME_SCALE = 1024, SMOOTHING_ROUNDS = 40 };

struct estimate {
    uint64_t time;
    uint32_t txn;
};

static int by_time(const void *a, const void *b)
{
    const struct estimate *left = a, *right = b;
    return COMPARE(left->time, right->time) ?: COMPARE(left->txn, right->txn);
}

static bool is_out_of_order(const struct work *work)
{
    size_t far = work->history->count / 16, reads = 0, early = 0;
    for (size_t i = 0; i < work->edge_count; i++) {
        const struct edge *edge = &work->edges[i];
        reads += edge->relation == TXN_WR;
        early += edge->relation == TXN_WR && edge->from > edge->to + far;
    }
    return early > reads / 16;
}

/* Finds for each node the length of the longest path from it in one direction. */
static void measure_paths(const struct dag *dag, int direction, uint32_t *lengths)
{
    for (uint32_t i = 0; i < dag->node_count; i++) {
        uint32_t node = dag->nodes[direction == DAG_IN ? i : dag->node_count - 1 - i];
        for (uint32_t j = dag->first[direction][node]; j != NONE;
             j = dag->edges[j].next[direction]) {
            uint32_t length = lengths[dag->edges[j].end[direction]] + 1;
            lengths[node] = length > lengths[node] ? length : lengths[node];
        }
    }
}

/* Moves each estimate to the mean of its neighbors. A transaction with few dependencies is far from
 * its place at first, and this pulls it toward the transactions that it is connected with. */
static void smooth(const struct dag *dag, struct estimate *estimates)
{
    for (uint32_t i = 0; i < dag->event_count; i++) {
        uint64_t sum = estimates[i].time, count = 1;
        for (int direction = DAG_OUT; direction <= DAG_IN; direction++)
            for (uint32_t j = dag->first[direction][i]; j != NONE;
                 j = dag->edges[j].next[direction], count++)
                sum += estimates[dag->edges[j].end[direction]].time;
        estimates[i].time = sum / count;
    }
}

static void estimate_from_dependencies(struct work *work, struct estimate *estimates)
{
    struct dag dag;
    dag_make(work, RULE_WR, ORDER_PROCESS, &dag);
    uint32_t *before = work_allocate(work, dag.node_count, sizeof(before[0]));
    uint32_t *after = work_allocate(work, dag.node_count, sizeof(after[0]));
    if (work_ends(work))
        return;
    measure_paths(&dag, DAG_IN, before);
    measure_paths(&dag, DAG_OUT, after);
    for (size_t i = 0; i < work->history->count; i++)
        estimates[i].time = ((uint64_t)dag.node_count + before[i] - after[i]) * TIME_SCALE;
    for (int i = 0; i < SMOOTHING_ROUNDS && !work_ends(work); i++)
        smooth(&dag, estimates);
}

void schedule_estimate(struct work *work)
{
    size_t count = work->history->count;
    work->schedule = work_allocate(work, count, sizeof(work->schedule[0]));
    size_t mark = work->block_count;
    struct estimate *estimates = work_allocate(work, count, sizeof(estimates[0]));
    if (work->out_of_memory)
        return;
    for (uint32_t i = 0; i < count; i++) {
        work->schedule[i] = i;
        estimates[i] = (struct estimate){work->timed ? work->history->txns[i].end : 0, i};
    }
    if (!work->timed && is_out_of_order(work))
        estimate_from_dependencies(work, estimates);
    qsort(estimates, count, sizeof(estimates[0]), by_time);
    for (size_t i = 0; i < count; i++)
        work->schedule[i] = estimates[i].txn;
    work_release(work, mark);
}
