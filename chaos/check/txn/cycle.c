/* Finds the shortest cycle, to explain a failure. No verdict depends on it.
 *
 * A breadth-first search starts from each state of a component, first for cycles of two
 * transactions, then of three, and so on. No search goes deeper than the cycle that is found.
 *
 * Following real time would reach all later transactions at once. The search instead asks of each
 * transaction that it reaches whether it returned before the first one was invoked. That is enough,
 * because a shortest cycle has only one real-time edge: given b before c and d before a, either b
 * returned before a was invoked, or d before c.
 *
 * When the allowed steps run out, the search settles for any cycle of the smallest component. */
#include <stdlib.h>

#include "chaos/check/txn/graph.h"
#include "proxy/base/array.h"

struct level {
    uint32_t *states;
    uint32_t count;
};

struct search {
    struct subgraph *subgraph;
    enum rule rule;
    enum order order;
    bool all_relations; /* Real-time edges are followed like the others. */
    uint32_t start;
    uint64_t steps;
    uint32_t round;
    uint32_t *seen;   /* by state: the last round that reached it */
    uint32_t *parent; /* the state before */
    uint32_t *via;    /* the edge from there, by its place in the graph */
    struct level now, next;
    uint32_t last; /* the state that closes the cycle */
    bool closed_by_time;
};

static bool is_txn(const struct search *search, uint32_t state)
{
    return state / 2 < search->subgraph->count;
}

static bool returned_before_start(const struct search *search, uint32_t state)
{
    const struct subgraph *subgraph = search->subgraph;
    return search->order == ORDER_REALTIME && !search->all_relations && is_txn(search, state) &&
           subgraph->work->successors[subgraph->numbers[state / 2]] <=
               subgraph->numbers[search->start / 2];
}

static void come_to(struct search *search, uint32_t from, uint32_t edge, uint32_t state)
{
    search->seen[state] = search->round;
    search->parent[state] = from;
    search->via[state] = edge;
    /* A relay belongs to the step that led into it. */
    struct level *level = is_txn(search, state) ? &search->next : &search->now;
    level->states[level->count++] = state;
}

/* Visits the successors of a state, and returns true if one closes the cycle. */
static bool expand(struct search *search, uint32_t from, bool last_level)
{
    const struct subgraph *subgraph = search->subgraph;
    for (uint32_t i = subgraph->graph.begin[from / 2]; i < subgraph->graph.begin[from / 2 + 1];
         i++) {
        uint32_t target = subgraph->graph.targets[i];
        uint32_t state = subgraph_follow(search->rule, search->order, from, target);
        search->steps++;
        if (state == NONE || subgraph->component[state] != subgraph->component[search->start] ||
            (graph_relation(target) == TXN_REALTIME && !search->all_relations))
            continue;
        if (state == search->start) {
            search->parent[state] = from;
            search->via[state] = i;
            search->last = state;
            search->closed_by_time = false;
            return true;
        }
        if (search->seen[state] == search->round || (last_level && is_txn(search, state)))
            continue;
        come_to(search, from, i, state);
    }
    return false;
}

/* Whether a cycle of at most length_max transactions goes through search->start. */
static bool search_from(struct search *search, uint32_t length_max)
{
    search->round++;
    search->now = (struct level){search->now.states, 1};
    search->now.states[0] = search->start;
    for (uint32_t length = 1; search->now.count > 0 && length <= length_max; length++) {
        search->next.count = 0;
        for (uint32_t i = 0; i < search->now.count; i++) {
            uint32_t state = search->now.states[i];
            if (length > 1 && returned_before_start(search, state)) {
                search->last = state;
                search->closed_by_time = true;
                return true;
            }
            if (expand(search, state, length == length_max))
                return true;
        }
        struct level now = search->now;
        search->now = search->next;
        search->next = now;
    }
    return false;
}

/* Collects the steps from the last to the first. A path through relays becomes one step. */
static void write_cycle(struct search *search, struct txn_result *result)
{
    const struct subgraph *subgraph = search->subgraph;
    result->cycle = NULL;
    result->cycle_count = 0;
    uint32_t state = search->last;
    if (search->closed_by_time)
        ARRAY_APPEND(result->cycle, result->cycle_count,
                     (struct txn_step){subgraph->numbers[state / 2],
                                       subgraph->numbers[search->start / 2], TXN_REALTIME, NONE,
                                       NONE, NONE});
    do {
        uint32_t to = state,
                 to_operation =
                     subgraph->edges[subgraph->graph.edges[search->via[to]]].to_operation;
        const struct edge *edge;
        do {
            edge = &subgraph->edges[subgraph->graph.edges[search->via[state]]];
            state = search->parent[state];
        } while (!is_txn(search, state));

        ARRAY_APPEND(result->cycle, result->cycle_count,
                     (struct txn_step){subgraph->numbers[state / 2], subgraph->numbers[to / 2],
                                       (enum txn_relation)edge->relation, edge->from_operation,
                                       to_operation, edge->witness - 1});
    } while (state != search->start);
    for (size_t i = 0; i < result->cycle_count / 2; i++) {
        struct txn_step step = result->cycle[i];
        result->cycle[i] = result->cycle[result->cycle_count - 1 - i];
        result->cycle[result->cycle_count - 1 - i] = step;
    }
}

/* Keeps the shortest part of the cycle that one real-time edge closes. */
static void shorten(const struct subgraph *subgraph, struct txn_result *result)
{
    size_t count = result->cycle_count, begin = 0, length = count;
    struct txn_step *cycle = result->cycle;
    for (size_t i = 0; i < count; i++)
        for (size_t j = 1; j < length; j++)
            if (subgraph->work->successors[cycle[(i + j) % count].from] <= cycle[i].from) {
                begin = i;
                length = j;
            }
    if (length == count)
        return;
    struct txn_step *piece = memory_allocate_zeroed(length + 1, sizeof(piece[0]));
    for (size_t i = 0; i < length; i++)
        piece[i] = cycle[(begin + i) % count];
    piece[length] =
        (struct txn_step){piece[length - 1].to, piece[0].from, TXN_REALTIME, NONE, NONE, NONE};
    free(result->cycle);
    result->cycle = piece;
    result->cycle_count = length + 1;
}

/* A closed walk can pass a transaction twice; then a part of it is a cycle by itself, of another
 * kind. */
static bool is_simple(const struct txn_result *result)
{
    for (size_t i = 0; i < result->cycle_count && result->cycle_count < 1000; i++)
        for (size_t j = 0; j < i; j++)
            if (result->cycle[i].from == result->cycle[j].from)
                return false;
    return true;
}

static bool may_start(const struct search *search, uint32_t state, bool with_rw)
{
    const struct subgraph *subgraph = search->subgraph;
    return is_txn(search, state) && subgraph->size[subgraph->component[state]] > 1 &&
           (!with_rw || state % 2 == 1);
}

static bool find_shortest(struct search *search, bool with_rw)
{
    struct subgraph *subgraph = search->subgraph;
    struct txn_result *result = subgraph->work->result;
    uint64_t steps_max = subgraph->work->limits.steps;
    for (uint32_t length = 2; length <= subgraph->count && search->steps < steps_max; length++) {
        uint64_t steps = search->steps;
        for (uint32_t state = 0; state < 2 * subgraph->count && search->steps < steps_max;
             state++) {
            if (!may_start(search, state, with_rw) || work_ends(subgraph->work))
                continue;
            search->start = state;
            search->steps++;
            if (!search_from(search, length))
                continue;
            write_cycle(search, result);
            if (is_simple(result))
                return true;
            free(result->cycle);
            result->cycle = NULL;
            result->cycle_count = 0;
        }
        if (search->steps == steps)
            break; /* there is no cycle, or no time */
    }
    return false;
}

/* Finds a cycle through some state of the smallest component. */
static bool find_any(struct search *search, bool with_rw)
{
    struct subgraph *subgraph = search->subgraph;
    uint32_t best = NONE;
    for (uint32_t state = 0; state < 2 * subgraph->count; state++)
        if (may_start(search, state, with_rw) &&
            (best == NONE || subgraph->size[subgraph->component[state]] <
                                 subgraph->size[subgraph->component[best]]))
            best = state;
    if (best == NONE)
        return false;
    search->start = best;
    search->all_relations = true;
    if (!search_from(search, NONE))
        return false;
    write_cycle(search, subgraph->work->result);
    if (search->order == ORDER_REALTIME)
        shorten(subgraph, subgraph->work->result);
    return true;
}

bool subgraph_shortest(struct subgraph *subgraph, enum rule rule, enum order order, bool with_rw)
{
    struct work *work = subgraph->work;
    struct search search = {.subgraph = subgraph, .rule = rule, .order = order};
    size_t mark = work->block_count;
    size_t states = 2 * (size_t)subgraph->graph.node_count;
    uint32_t **const arrays[] = {&search.seen, &search.parent, &search.via, &search.now.states,
                                 &search.next.states};
    for (size_t i = 0; i < 5; i++)
        *arrays[i] = work_allocate(work, states, sizeof(uint32_t));
    free(work->result->cycle);
    work->result->cycle = NULL;
    work->result->cycle_count = 0;
    bool found = false;
    if (!work_ends(work)) {
        work->result->shortest = found = find_shortest(&search, with_rw);
        if (!found && !work_ends(work))
            found = find_any(&search, with_rw);
    }
    work_release(work, mark);
    return found;
}

void subgraph_explain(struct work *work, enum rule rule, enum order order)
{
    struct subgraph subgraph;
    size_t mark = work->block_count;
    free(work->result->cycle);
    work->result->cycle = NULL;
    work->result->cycle_count = 0;
    if (subgraph_make(work, NULL, &subgraph) && subgraph_find(&subgraph, rule, order).any)
        subgraph_shortest(&subgraph, rule, order, false);
    work_release(work, mark);
}
