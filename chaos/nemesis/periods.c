/* These functions begin a new period whenever the faults or the live nodes change. */
#include "chaos/nemesis/periods.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"

/* A cut to a node that is not a member does not divide the cluster. */
static bool is_partitioned(const struct periods_state *state)
{
    for (size_t from = 0; from < state->count; from++)
        for (size_t to = 0; to < state->count; to++)
            if (state->cut[from * state->count + to] &&
                state->membership[from] != CHECK_NO_MEMBER &&
                state->membership[to] != CHECK_NO_MEMBER)
                return true;
    return false;
}

void periods_state_sides(const struct periods_state *state, uint8_t *side)
{
    memset(side, CHECK_SIDE_NONE, state->count);
    if (!is_partitioned(state))
        return;
    check_sides(state->cut, state->alive, state->membership, state->count, side);
    for (size_t i = 0; i < state->count; i++) {
        if (!check_belongs(state->membership[i]))
            side[i] = CHECK_SIDE_NONE;
        else if (node_set_has(state->quit, i) && !node_set_has(state->alive, i))
            side[i] = CHECK_SIDE_MINORITY;
    }
}

void periods_state_exit(struct periods_state *state, size_t node, uint8_t side, bool excused)
{
    state->alive &= ~node_set_of(node);
    state->restarting &= ~node_set_of(node);
    node_set_put(&state->quit, node, side == CHECK_SIDE_MINORITY);
    state->exit[node] = excused ? CHECK_EXIT_SHUTDOWN : CHECK_EXIT_UNEXPECTED;
}

/* Returns those of the running nodes that are on this side. */
static node_set find_side(const struct periods_state *state, node_set running, uint8_t wanted)
{
    uint8_t side[RULESET_NODES_MAX];
    node_set voters = check_find_voters(state->membership, state->count), nodes = 0;
    if (node_set_count(voters) == 2 && running & voters && !is_partitioned(state))
        return wanted == CHECK_SIDE_MAJORITY ? running : 0;
    check_sides(state->cut, running, state->membership, state->count, side);
    for (size_t i = 0; i < state->count; i++)
        node_set_put(&nodes, i, side[i] == wanted);
    return nodes;
}

node_set periods_find_minority(const struct periods_state *state, node_set running)
{
    node_set minority = find_side(state, running, CHECK_SIDE_MINORITY);
    for (size_t i = 0; i < state->count; i++) {
        node_set node = node_set_of(i);
        if (state->membership[i] != CHECK_MEMBER)
            minority &= ~node;
        else if (!(running & node))
            minority |= node & find_side(state, running | node, CHECK_SIDE_MINORITY);
    }
    return minority;
}

/* Returns the nodes of the minority that have a majority if the stopped nodes have left. */
static node_set find_minority_by_stops(const struct periods_state *state, node_set minority)
{
    node_set running = state->alive | state->restarting, stopped = state->stopped & ~running;
    if (!minority || !stopped)
        return 0;
    struct periods_state shrunk = *state;
    for (; stopped; stopped &= stopped - 1)
        shrunk.membership[node_set_first(stopped)] = CHECK_NO_MEMBER;
    return minority & ~periods_find_minority(&shrunk, running);
}

static node_set find_minority_by_loss(const struct periods_state *state, node_set minority)
{
    node_set receivers = 0;
    for (size_t from = 0; from < state->count; from++)
        receivers |= state->lossy[from];
    if (!minority || !receivers)
        return 0;
    struct periods_state lossless = *state;
    for (size_t from = 0; from < state->count; from++)
        for (node_set left = state->lossy[from]; left; left &= left - 1)
            lossless.cut[from * state->count + node_set_first(left)] = false;
    return minority & ~periods_find_minority(&lossless, state->alive | state->restarting);
}

static bool has_clean_majority(const struct periods_state *state, const struct check_period *period)
{
    size_t count = state->count;
    uint8_t side[RULESET_NODES_MAX];
    check_sides(state->cut, state->alive, state->membership, count, side);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; side[i] == CHECK_SIDE_MAJORITY && k < count; k++) {
            bool outside = side[k] == CHECK_SIDE_MINORITY ||
                           period->side[k] == CHECK_SIDE_MINORITY ||
                           node_set_has(period->cut_off, k);
            if (k != i && check_may_vote(state->membership[i]) &&
                check_may_vote(state->membership[k]) &&
                (node_set_has(state->alive, k) || node_set_has(state->restarting, k)) &&
                (state->cut[i * count + k] != outside || state->cut[k * count + i] != outside))
                return false;
        }
    }
    return memchr(side, CHECK_SIDE_MAJORITY, count) != NULL;
}

static struct check_period describe(uint64_t at_ns, const struct periods_state *state)
{
    struct check_period period = {.begin_ns = at_ns, .end_ns = at_ns};
    period.partitioned = is_partitioned(state);
    period.changing = state->changing;
    period.degraded = state->faults > 0 || state->changing || state->incomplete;
    period.incomplete = state->incomplete;
    period.alive = state->alive & ~state->joining;
    period.restarting = (state->restarting | state->alive) & ~period.alive;
    period.initial_faults = state->initial_faults;
    bool restarting = period.restarting != 0;
    bool otherwise = (period.partitioned && !state->has_only_losses) ||
                     state->faults > state->initial_faults || state->changing || state->incomplete;
    period.only_nodes = !otherwise && !state->shifted;
    for (size_t i = 0; i < state->count; i++) {
        period.exit[i] = state->exit[i];
        period.membership[i] = state->membership[i];
        period.degraded |= node_set_has(state->shifted, i);
        bool down = !node_set_has(state->alive, i) && !node_set_has(state->restarting, i) &&
                    state->membership[i] != CHECK_NO_MEMBER;
        otherwise |=
            (down && state->exit[i] != CHECK_EXIT_SHUTDOWN) || node_set_has(state->shifted, i);
    }
    period.faulty = otherwise || restarting || period.initial_faults;
    period.only_restarting = restarting && !otherwise && !period.initial_faults;
    period.only_initial = period.initial_faults && !otherwise;
    periods_state_sides(state, period.side);
    if (period.partitioned)
        period.cut_off = find_side(state, node_set_all(state->count), CHECK_SIDE_MINORITY);
    period.majority = period.alive & find_side(state, state->alive, CHECK_SIDE_MAJORITY);
    /* A restarted node may complete a majority before Sever has seen it respond. */
    period.minority = periods_find_minority(state, state->alive | state->restarting);
    period.minority_by_stops = find_minority_by_stops(state, period.minority);
    period.minority_by_loss = find_minority_by_loss(state, period.minority);
    period.has_only_losses = period.partitioned && state->has_only_losses;
    period.unreachable = state->unreachable;
    if (state->faults == state->delays && !state->changing && !state->incomplete &&
        !state->shifted && has_clean_majority(state, &period)) {
        period.undisturbed = !state->delays;
        period.delay_ns = state->delay_ns;
    }
    return period;
}

static bool looks_the_same(const struct check_period *a, const struct check_period *b)
{
    return a->faulty == b->faulty && a->only_restarting == b->only_restarting &&
           a->initial_faults == b->initial_faults && a->only_initial == b->only_initial &&
           a->changing == b->changing && a->degraded == b->degraded &&
           a->undisturbed == b->undisturbed && a->restarting == b->restarting &&
           a->partitioned == b->partitioned && memcmp(a->side, b->side, sizeof(a->side)) == 0 &&
           a->delay_ns == b->delay_ns && a->majority == b->majority && a->minority == b->minority &&
           a->minority_by_stops == b->minority_by_stops &&
           a->minority_by_loss == b->minority_by_loss && a->has_only_losses == b->has_only_losses &&
           a->unreachable == b->unreachable && a->alive == b->alive &&
           a->only_nodes == b->only_nodes && a->incomplete == b->incomplete &&
           memcmp(a->membership, b->membership, sizeof(a->membership)) == 0 &&
           a->cut_off == b->cut_off && memcmp(a->exit, b->exit, sizeof(a->exit)) == 0;
}

/* When the timeline restarts a node that had shut down, the restart ends the fault, and recovery
 * counts from there. So the periods in which the node was down become faulty. */
static void extend_fault_to_restart(struct periods *periods, const struct periods_state *state)
{
    for (size_t node = 0; node < state->count; node++) {
        if (state->exit[node] != CHECK_EXIT_NONE || state->membership[node] == CHECK_NO_MEMBER)
            continue;
        for (size_t i = periods->count;
             i-- > 0 && periods->items[i].exit[node] == CHECK_EXIT_SHUTDOWN;) {
            periods->items[i].faulty = true;
            periods->items[i].only_restarting = periods->items[i].only_initial = false;
        }
    }
}

static void change_cuts(struct periods *periods, uint64_t at_ns, const struct periods_state *state)
{
    struct periods_cuts *last = periods->cut_count ? &periods->cuts[periods->cut_count - 1] : NULL;
    size_t size = state->count * state->count;
    if (last && last->count == state->count && memcmp(last->cut, state->cut, size) == 0)
        return;
    struct periods_cuts now = {at_ns, memcpy(memory_allocate(size), state->cut, size),
                               state->count};
    ARRAY_APPEND(periods->cuts, periods->cut_count, now);
}

void periods_change(struct periods *periods, uint64_t at_ns, const struct periods_state *state)
{
    change_cuts(periods, at_ns, state);
    extend_fault_to_restart(periods, state);
    struct check_period period = describe(at_ns, state);
    struct check_period *last = periods->count ? &periods->items[periods->count - 1] : NULL;
    if (last && looks_the_same(last, &period))
        return;
    if (last && at_ns <= last->begin_ns) {
        period.begin_ns = period.end_ns = last->begin_ns;
        *last = period;
        return;
    }
    if (last)
        last->end_ns = at_ns;
    ARRAY_APPEND(periods->items, periods->count, period);
}

void periods_end(struct periods *periods, uint64_t at_ns)
{
    struct check_period *last = periods->count ? &periods->items[periods->count - 1] : NULL;
    if (last && at_ns > last->begin_ns)
        last->end_ns = at_ns;
}

void periods_free(struct periods *periods)
{
    for (size_t i = 0; i < periods->cut_count; i++)
        free(periods->cuts[i].cut);
    free(periods->items);
    free(periods->marked);
    free(periods->startup);
    free(periods->cuts);
    free(periods->stalls);
    free(periods->skews);
    free(periods->faults);
    *periods = (struct periods){0};
}
