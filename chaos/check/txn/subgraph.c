/* Finds the kinds of cycles in a part of the dependency graph, to which it adds session order and
 * real time.
 *
 * Real time is a chain of relays, one for each transaction in the order of invocation. Relay i
 * leads to transaction i and to relay i + 1, and a transaction leads to the relay of the first one
 * that was invoked after it returned. That takes three edges per transaction, however many overlap.
 *
 * The search runs on states instead of nodes: a node has one state for being reached by an rw edge
 * and one for any other edge, and a rule excludes some edges from some states. Snapshot isolation
 * allows exactly the histories in which every cycle has two rw edges in a row (Cerone and Gotsman,
 * "Analysing snapshot isolation", 2016). Prefix consistency forbids the cycles in which every rw
 * edge directly follows a wr edge: if S read from T and missed a write of U, then U committed after
 * T. A strongly connected component of more than one state contains such a cycle (Tarjan, 1972). */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/txn/graph.h"
#include "proxy/base/sorted.h"

static uint32_t state_count(const struct subgraph *subgraph)
{
    return 2 * subgraph->graph.node_count;
}

static void append(struct subgraph *subgraph, size_t *count, struct edge edge)
{
    subgraph->edges[(*count)++] = edge;
}

static int by_process(const void *a, const void *b)
{
    const struct place *left = a, *right = b;
    return COMPARE(left->operation, right->operation) ?: COMPARE(left->txn, right->txn);
}

/* Links each transaction to the last acknowledged one of its process within the subgraph. */
static void link_processes(struct subgraph *subgraph, size_t *edge_count)
{
    const struct txn_history *history = subgraph->work->history;
    struct place *all = work_allocate(subgraph->work, subgraph->count, sizeof(all[0]));
    uint32_t last = NONE;
    if (!all)
        return;
    for (uint32_t i = 0; i < subgraph->count; i++)
        all[i] = (struct place){.operation = history->txns[subgraph->numbers[i]].process, .txn = i};
    qsort(all, subgraph->count, sizeof(all[0]), by_process);
    for (uint32_t i = 0; i < subgraph->count; i++) {
        if (i > 0 && all[i].operation != all[i - 1].operation)
            last = NONE;
        if (last != NONE)
            append(subgraph, edge_count,
                   (struct edge){last, all[i].txn, NONE, NONE, TXN_PROCESS, 0});
        if (history->txns[subgraph->numbers[all[i].txn]].outcome == HISTORY_OK)
            last = all[i].txn;
    }
}

/* Returns the first transaction of the subgraph that was invoked after this one returned, or
 * subgraph->count. The transactions of the subgraph are sorted by their numbers. */
static uint32_t find_next(const struct subgraph *subgraph, uint32_t txn)
{
    uint32_t next = subgraph->work->successors[subgraph->numbers[txn]];
    return SORTED_SEARCH(at, txn + 1, subgraph->count, subgraph->numbers[at] < next);
}

static void link_time(struct subgraph *subgraph, uint32_t relays, size_t *edge_count)
{
    for (uint32_t i = 0; i < subgraph->count; i++) {
        uint32_t next = find_next(subgraph, i);
        append(subgraph, edge_count, (struct edge){relays + i, i, NONE, NONE, RELAY, 0});
        if (i + 1 < subgraph->count)
            append(subgraph, edge_count,
                   (struct edge){relays + i, relays + i + 1, NONE, NONE, RELAY, 0});
        if (next < subgraph->count)
            append(subgraph, edge_count,
                   (struct edge){i, relays + next, NONE, NONE, TXN_REALTIME, 0});
    }
}

/* Numbers the nodes of the subgraph, the transactions first, and returns their count. */
static uint32_t number(struct subgraph *subgraph, const bool *left, uint32_t *node_of)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < subgraph->work->node_count; i++) {
        if (i == subgraph->work->history->count)
            subgraph->count = count;
        bool included = (!left || left[i]) &&
                        (i >= subgraph->work->history->count || subgraph->work->committed[i]);
        node_of[i] = included ? count : NONE;
        if (included)
            subgraph->numbers[count++] = i;
    }
    if (subgraph->work->node_count == subgraph->work->history->count)
        subgraph->count = count;
    return count;
}

bool subgraph_make(struct work *work, const bool *left, struct subgraph *subgraph)
{
    *subgraph = (struct subgraph){.work = work};
    uint32_t *node_of = work_allocate(work, work->node_count, sizeof(node_of[0]));
    subgraph->numbers = work_allocate(work, work->node_count, sizeof(subgraph->numbers[0]));
    if (work_ends(work))
        return false;
    uint32_t relays = number(subgraph, left, node_of);
    size_t count = 0, edge_max = 4 * (size_t)subgraph->count;
    for (size_t i = 0; i < work->edge_count; i++)
        edge_max += node_of[work->edges[i].from] != NONE && node_of[work->edges[i].to] != NONE;
    subgraph->edges = work_allocate(work, edge_max, sizeof(subgraph->edges[0]));
    if (work->out_of_memory)
        return false;
    for (size_t i = 0; i < work->edge_count; i++) {
        struct edge edge = work->edges[i];
        edge.from = node_of[edge.from];
        edge.to = node_of[edge.to];
        if (edge.from != NONE && edge.to != NONE && edge.relation != TXN_PROCESS)
            append(subgraph, &count, edge);
    }
    link_processes(subgraph, &count);
    link_time(subgraph, relays, &count);
    graph_make(work, subgraph->edges, count, relays + subgraph->count, true, &subgraph->graph);
    subgraph->component = work_allocate(work, state_count(subgraph), sizeof(uint32_t));
    subgraph->size = work_allocate(work, state_count(subgraph), sizeof(uint32_t));
    return !work->out_of_memory;
}

void subgraph_mark(const struct subgraph *subgraph, bool *left)
{
    /* excludes real-time relays */
    uint32_t numbered = subgraph->graph.node_count - subgraph->count;
    memset(left, 0, subgraph->work->node_count * sizeof(left[0]));
    for (uint32_t i = 0; i < 2 * numbered; i++)
        if (subgraph->size[subgraph->component[i]] > 1)
            left[subgraph->numbers[i / 2]] = true;
}

uint32_t subgraph_follow(enum rule rule, enum order order, uint32_t state, uint32_t target)
{
    uint32_t relation = graph_relation(target), next = 2 * graph_node(target), by_rw = state & 1;
    switch (relation) {
    case TXN_WW:
        return next + (rule == RULE_PREFIX);
    case TXN_WR:
        return rule >= RULE_WR ? next : NONE;
    case TXN_RW:
        return rule == RULE_ANY || (rule >= RULE_PREFIX && !by_rw) ? next + 1 : NONE;
    case TXN_PROCESS:
        return order >= ORDER_PROCESS ? next : NONE;
    case TXN_REALTIME:
        return order >= ORDER_REALTIME ? next : NONE;
    default:
        return next + by_rw;
    }
}

/* The state of Tarjan's algorithm, which runs without recursion here. */
struct visit {
    uint32_t *number; /* in the order of discovery, from 1; 0 if undiscovered */
    uint32_t *lowest; /* the lowest number that can be reached */
    uint32_t *next;   /* the next edge to follow */
    uint32_t *path, *open;
    uint32_t path_length, open_count, numbered;
};

static void enter(const struct subgraph *subgraph, struct visit *visit, uint32_t state)
{
    visit->number[state] = visit->lowest[state] = ++visit->numbered;
    visit->next[state] = subgraph->graph.begin[state / 2];
    visit->path[visit->path_length++] = state;
    visit->open[visit->open_count++] = state;
}

static void leave(struct subgraph *subgraph, struct visit *visit, struct cycles *cycles)
{
    uint32_t state = visit->path[--visit->path_length], size = 0, member;
    if (visit->path_length > 0) {
        uint32_t *lowest = &visit->lowest[visit->path[visit->path_length - 1]];
        *lowest = visit->lowest[state] < *lowest ? visit->lowest[state] : *lowest;
    }
    if (visit->lowest[state] != visit->number[state])
        return;
    bool by_rw = false;
    do {
        member = visit->open[--visit->open_count];
        subgraph->component[member] = subgraph->component_count;
        by_rw |= member & 1;
        size++;
    } while (member != state);
    subgraph->size[subgraph->component_count++] = size;
    cycles->any |= size > 1;
    cycles->with_rw |= size > 1 && by_rw;
}

static void visit_from(struct subgraph *subgraph, enum rule rule, enum order order,
                       struct visit *visit, uint32_t root, struct cycles *cycles)
{
    enter(subgraph, visit, root);
    while (visit->path_length > 0) {
        uint32_t state = visit->path[visit->path_length - 1];
        if (visit->next[state] == subgraph->graph.begin[state / 2 + 1]) {
            leave(subgraph, visit, cycles);
            continue;
        }
        uint32_t next =
            subgraph_follow(rule, order, state, subgraph->graph.targets[visit->next[state]++]);
        if (next == NONE)
            continue;
        if (!visit->number[next])
            enter(subgraph, visit, next);
        else if (subgraph->component[next] == NONE && visit->number[next] < visit->lowest[state])
            visit->lowest[state] = visit->number[next];
    }
}

struct cycles subgraph_find(struct subgraph *subgraph, enum rule rule, enum order order)
{
    struct work *work = subgraph->work;
    struct cycles cycles = {0};
    struct visit visit = {0};
    uint32_t count = state_count(subgraph);
    size_t mark = work->block_count;
    uint32_t **const arrays[] = {&visit.number, &visit.lowest, &visit.next, &visit.path,
                                 &visit.open};
    for (size_t i = 0; i < 5; i++)
        *arrays[i] = work_allocate(work, count, sizeof(uint32_t));
    subgraph->component_count = 0;
    memset(subgraph->component, 0xff, count * sizeof(subgraph->component[0]));
    for (uint32_t i = 0; i < count && !work_ends(work); i++)
        if (!visit.number[i])
            visit_from(subgraph, rule, order, &visit, i, &cycles);
    work_release(work, mark);
    return cycles;
}
