/* Maintains a topological order incrementally.
 *
 * An edge that agrees with the order changes nothing, and neither does the removal of an edge. For
 * an edge that points backward, two searches take turns between its ends: one collects what its
 * head leads to, and the other collects what leads to its tail. If they meet, the edge would close
 * a cycle. Otherwise the set that is complete first moves past the other end, and all other nodes
 * keep their relative order (after Marchetti-Spaccamela, Nanni and Rohnert, 1996).
 *
 * Real time is a chain of relays, as in subgraph.c. */
#include "chaos/check/txn/dag.h"

static void append(struct dag *dag, uint32_t from, uint32_t to, uint32_t label)
{
    struct dag_edge *edges =
        work_grow(dag->work, dag->edges, dag->edge_count + 1, &dag->edge_capacity, sizeof(*edges));
    if (!edges)
        return;
    dag->edges = edges;
    edges[dag->edge_count] =
        (struct dag_edge){{to, from}, {dag->first[DAG_OUT][from], dag->first[DAG_IN][to]}, label};
    dag->first[DAG_OUT][from] = dag->first[DAG_IN][to] = (uint32_t)dag->edge_count++;
}

void dag_remove_last(struct dag *dag)
{
    const struct dag_edge *edge = &dag->edges[--dag->edge_count];
    dag->first[DAG_OUT][edge->end[DAG_IN]] = edge->next[DAG_OUT];
    dag->first[DAG_IN][edge->end[DAG_OUT]] = edge->next[DAG_IN];
}

/* Maps a node of work->edges to the commit of the transaction, or to the relay. */
static uint32_t commit_or_relay(const struct dag *dag, uint32_t node)
{
    uint32_t count = (uint32_t)dag->work->history->count;
    return node < count ? dag_commit(dag, node) : dag->event_count + node - count;
}

static void link_dependencies(struct dag *dag)
{
    const struct work *work = dag->work;
    for (size_t i = 0; i < work->edge_count; i++) {
        const struct edge *edge = &work->edges[i];
        if (edge->relation == TXN_WW)
            append(dag, dag_commit(dag, edge->from), dag_overwrite(dag, edge->to), NONE);
        else if (edge->relation == TXN_WR)
            append(dag, dag_commit(dag, edge->from), dag_start(dag, edge->to), NONE);
        else if (edge->relation == TXN_RW && dag->rule > RULE_WR)
            append(dag, dag_start(dag, edge->from), commit_or_relay(dag, edge->to), NONE);
        else if (edge->relation == RELAY && dag->rule > RULE_WR)
            append(dag, commit_or_relay(dag, edge->from), commit_or_relay(dag, edge->to), NONE);
    }
}

static void link_order(struct dag *dag, enum order order)
{
    const struct work *work = dag->work;
    uint32_t count = (uint32_t)work->history->count, time = dag->node_count - count;
    for (uint32_t i = 0; i < count; i++) {
        if (order == ORDER_REALTIME && i > 0)
            append(dag, time + i - 1, time + i, NONE);
        if (!work->committed[i])
            continue;
        if (dag->width > 1)
            append(dag, dag_start(dag, i), dag_commit(dag, i), NONE);
        if (order >= ORDER_PROCESS && work->previous[i] != NONE)
            append(dag, dag_commit(dag, work->previous[i]), dag_start(dag, i), NONE);
        if (order == ORDER_REALTIME)
            append(dag, time + i, dag_start(dag, i), NONE);
        if (order == ORDER_REALTIME && work->successors[i] < count)
            append(dag, dag_commit(dag, i), time + work->successors[i], NONE);
    }
}

/* Appends a node to the order, after everything that leads to it, by a depth-first search. Returns
 * false if it meets a cycle, whose last edge it then ignores. */
static bool place(struct dag *dag, uint32_t root, uint32_t *placed)
{
    uint32_t *stack = dag->queue[0], depth = 0;
    bool acyclic = true;
    if (dag->mark[root] == dag->round)
        return true;
    dag->mark[root] = dag->round;
    dag->via[root] = dag->first[DAG_IN][root];
    stack[depth++] = root;
    while (depth > 0) {
        uint32_t node = stack[depth - 1];
        if (dag->via[node] == NONE) {
            dag->position[node] = *placed;
            dag->nodes[(*placed)++] = node;
            depth--;
            continue;
        }
        const struct dag_edge *edge = &dag->edges[dag->via[node]];
        uint32_t before = edge->end[DAG_IN];
        dag->via[node] = edge->next[DAG_IN];
        if (dag->mark[before] == dag->round) {
            acyclic &= dag->position[before] != NONE;
            continue;
        }
        dag->mark[before] = dag->round;
        dag->via[before] = dag->first[DAG_IN][before];
        stack[depth++] = before;
    }
    return acyclic;
}

bool dag_sort(struct dag *dag)
{
    uint32_t placed = 0;
    bool acyclic = true;
    dag->round += 2;
    dag->steps += dag->edge_count;
    for (uint32_t i = 0; i < dag->node_count; i++)
        dag->position[i] = NONE;
    for (size_t i = 0; i < dag->work->history->count; i++)
        acyclic &= place(dag, dag_commit(dag, dag->work->schedule[i]), &placed);
    for (uint32_t i = 0; i < dag->node_count; i++)
        acyclic &= place(dag, i, &placed);
    return acyclic;
}

enum check_verdict dag_make(struct work *work, enum rule rule, enum order order, struct dag *dag)
{
    uint32_t count = (uint32_t)work->history->count;
    *dag = (struct dag){.work = work, .rule = rule};
    dag->width = rule == RULE_SI || rule == RULE_PREFIX ? 2 : 1;
    dag->event_count = count * dag->width;
    dag->node_count = dag->event_count + work->node_count - (order == ORDER_REALTIME ? 0 : count);
    work->out_of_memory |= work->node_count >= GRAPH_NODE_MAX;
    uint32_t **const arrays[] = {&dag->nodes,    &dag->position, &dag->first[0], &dag->first[1],
                                 &dag->queue[0], &dag->queue[1], &dag->via};
    for (size_t i = 0; i < sizeof(arrays) / sizeof(arrays[0]); i++)
        *arrays[i] = work_allocate_none(work, dag->node_count);
    dag->mark = work_allocate(work, dag->node_count, sizeof(dag->mark[0]));
    dag->edge_capacity = work->edge_count + (size_t)count * (dag->width + order);
    dag->edges = work_allocate(work, dag->edge_capacity, sizeof(dag->edges[0]));
    if (work_ends(work))
        return CHECK_UNKNOWN;
    link_order(dag, order);
    link_dependencies(dag);
    return !dag_sort(dag) ? CHECK_FAIL : work->out_of_memory ? CHECK_UNKNOWN : CHECK_PASS;
}

/* Queues the neighbors of a node that lie between two positions. Returns false if the search in the
 * other direction has reached one of them. */
static bool expand(struct dag *dag, int direction, uint32_t node, uint32_t low, uint32_t high)
{
    uint64_t own = dag->round + (uint64_t)direction;
    for (uint32_t i = dag->first[direction][node]; i != NONE; i = dag->edges[i].next[direction]) {
        uint32_t next = dag->edges[i].end[direction];
        dag->steps++;
        if (dag->position[next] < low || dag->position[next] > high || dag->mark[next] == own)
            continue;
        if (dag->mark[next] == (own ^ 1))
            return false;
        dag->mark[next] = own;
        dag->queue[direction][dag->count[direction]++] = next;
    }
    return true;
}

uint32_t dag_probe(struct dag *dag, uint32_t from, uint32_t to)
{
    uint32_t low = dag->position[to], high = dag->position[from];
    dag->steps++;
    if (high < low)
        return 0;
    dag->round += 2;
    dag->queue[DAG_OUT][0] = to;
    dag->queue[DAG_IN][0] = from;
    dag->mark[to] = dag->round + DAG_OUT;
    dag->mark[from] = dag->round + DAG_IN;
    dag->count[DAG_OUT] = dag->count[DAG_IN] = 1;
    for (uint32_t done = 0;; done++)
        for (int direction = DAG_IN; direction >= DAG_OUT; direction--) {
            if (!expand(dag, direction, dag->queue[direction][done], low, high))
                return NONE;
            dag->smaller = direction;
            if (dag->count[direction] == done + 1)
                return done + 1;
        }
}

/* Moves the set that dag_probe completed to the far end of the range, which runs from `begin` to
 * `end` in the direction of that search. */
static void shift(struct dag *dag, uint32_t begin, uint32_t end)
{
    uint32_t *moved = dag->queue[dag->smaller], count = 0, at = begin;
    uint32_t step = dag->smaller == DAG_OUT ? 1 : UINT32_MAX; /* Adding it subtracts 1. */
    for (uint32_t i = begin; i != end + step; i += step) {
        uint32_t node = dag->nodes[i];
        if (dag->mark[node] == dag->round + (uint64_t)dag->smaller) {
            moved[count++] = node;
            continue;
        }
        dag->nodes[at] = node;
        dag->position[node] = at;
        at += step;
    }
    for (uint32_t i = 0; i < count; i++, at += step) {
        dag->nodes[at] = moved[i];
        dag->position[moved[i]] = at;
    }
}

bool dag_add(struct dag *dag, uint32_t from, uint32_t to, uint32_t label)
{
    uint32_t low = dag->position[to], high = dag->position[from], moved = dag_probe(dag, from, to);
    if (moved == NONE)
        return false;
    if (moved > 0) {
        shift(dag, dag->smaller == DAG_OUT ? low : high, dag->smaller == DAG_OUT ? high : low);
        dag->steps += (high - low) / 4;
    }
    append(dag, from, to, label);
    return true;
}

/* Queues the unvisited nodes up to position `high` that either facts or labelled edges lead to. */
static void follow(struct dag *dag, uint32_t node, bool labelled, uint32_t high)
{
    for (uint32_t i = dag->first[DAG_OUT][node]; i != NONE; i = dag->edges[i].next[DAG_OUT]) {
        uint32_t next = dag->edges[i].end[DAG_OUT];
        dag->steps++;
        if ((dag->edges[i].label != NONE) != labelled || dag->position[next] > high ||
            dag->mark[next] == dag->round)
            continue;
        dag->mark[next] = dag->round;
        dag->via[next] = i;
        dag->queue[0][dag->count[0]++] = next;
    }
}

uint32_t dag_explain(struct dag *dag, uint32_t from, uint32_t to, const uint32_t **labels)
{
    uint32_t high = dag->position[from], by_facts = 0, by_labels = 0, count = 0;
    dag->round += 2;
    dag->mark[to] = dag->round;
    dag->queue[0][0] = to;
    dag->count[0] = 1;
    while (dag->mark[from] != dag->round) {
        if (by_facts < dag->count[0])
            follow(dag, dag->queue[0][by_facts++], false, high);
        else
            follow(dag, dag->queue[0][by_labels++], true, high);
    }
    for (uint32_t node = from; node != to; node = dag->edges[dag->via[node]].end[DAG_IN])
        if (dag->edges[dag->via[node]].label != NONE)
            dag->queue[1][count++] = dag->edges[dag->via[node]].label;
    *labels = dag->queue[1];
    return count;
}
