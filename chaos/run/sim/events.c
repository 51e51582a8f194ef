/* Prints the event log of a simulated run after it has ended. Everything that happened is sorted by
 * time, and each moment prints at most one line. A response is only counted until a tick prints the
 * counts. */
#include "chaos/run/sim/events.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

struct replay {
    struct event_printer *printer;
    const struct sim_result *result;
    struct workload_counts counts[EXPERIMENT_NODES_MAX];
    const char *roles[EXPERIMENT_NODES_MAX]; /* each node's last role, or NULL */
    size_t period;                           /* the period of the last tick */
};

struct moment {
    uint64_t at_ns;
    void (*handle)(struct replay *replay, const struct moment *moment);
    size_t order; /* This keeps simultaneous events in the order of insertion. */
    size_t index; /* the event's index in its list in the result */
};

struct moments {
    struct moment *items;
    size_t count, capacity;
};

static void add(struct moments *moments, uint64_t at_ns,
                void (*handle)(struct replay *replay, const struct moment *moment), size_t index)
{
    ARRAY_RESERVE(moments->items, moments->capacity, moments->count + 1);
    moments->items[moments->count] = (struct moment){at_ns, handle, moments->count, index};
    moments->count++;
}

static int compare(const void *left, const void *right)
{
    const struct moment *a = left, *b = right;
    return COMPARE(a->at_ns, b->at_ns) ?: COMPARE(a->order, b->order);
}

/* ---- the handlers ---------------------------------------------------------------------------- */

static void begin_load(struct replay *replay, const struct moment *moment)
{
    events_print_load(replay->printer, moment->at_ns);
}

static void count_response(struct replay *replay, const struct moment *moment)
{
    const struct history_operation *operation = &replay->result->history.operations[moment->index];
    const struct experiment_cluster *cluster = &replay->printer->experiment->cluster;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i], operation->node) == 0)
            workload_count(&replay->counts[i], operation);
}

static void print_change(struct replay *replay, const struct moment *moment)
{
    const struct report_role_change *now = &replay->result->roles[moment->index];
    const char *before = replay->roles[now->node];
    events_print_role(replay->printer, before ? before : "", now);
    replay->roles[now->node] = now->role;
}

/* A proof that was settled after its step is printed on a line of its own. */
static bool is_proved_later(const struct nemesis_record *record)
{
    return record->proof == NEMESIS_UNPROVED ||
           (record->proof == NEMESIS_PROVED && record->proved_ns > record->done_ns);
}

static void print_done(struct replay *replay, const struct moment *moment)
{
    const struct nemesis_record *record = &replay->result->records[moment->index];
    events_print_step(replay->printer, record, is_proved_later(record) ? NULL : record->evidence);
}

static void print_proved(struct replay *replay, const struct moment *moment)
{
    events_print_proof(replay->printer, moment->at_ns, &replay->result->records[moment->index]);
}

static void print_end(struct replay *replay, const struct moment *moment)
{
    events_print_exit(replay->printer, &replay->result->exits[moment->index]);
}

static void tick(struct replay *replay, const struct moment *moment)
{
    const struct periods *periods = &replay->result->periods;
    while (replay->period + 1 < periods->count &&
           periods->items[replay->period + 1].begin_ns <= moment->at_ns)
        replay->period++;
    if (replay->period < periods->count)
        events_print_sides(replay->printer, moment->at_ns, periods->items[replay->period].side,
                           replay->counts);
}

static void print_findings(struct replay *replay, const struct moment *moment)
{
    (void)moment;
    events_print_audit(replay->printer, &replay->result->audit, &replay->result->history.final);
}

/* ---- collecting and sorting ------------------------------------------------------------------ */

static void add_steps(const struct sim_result *result, struct moments *moments)
{
    for (size_t i = 0; i < result->record_count; i++) {
        const struct nemesis_record *record = &result->records[i];
        if (!record->done_ns)
            continue;
        add(moments, record->done_ns, print_done, i);
        if (is_proved_later(record))
            add(moments, record->proof == NEMESIS_PROVED ? record->proved_ns : result->end_ns,
                print_proved, i);
    }
}

static void collect(const struct sim_result *result, struct moments *moments)
{
    if (result->start_ns)
        add(moments, result->start_ns, begin_load, 0);
    for (size_t i = 0; i < result->history.count; i++)
        add(moments, result->history.operations[i].settled_ns, count_response, i);
    for (size_t i = 0; i < result->exit_count; i++)
        add(moments, result->exits[i].at_ns, print_end, i);
    for (size_t i = 0; i < result->role_count; i++)
        add(moments, result->roles[i].at_ns, print_change, i);
    add_steps(result, moments);
    for (uint64_t at_ns = result->start_ns; at_ns < result->end_ns; at_ns += NEMESIS_TICK_NS)
        add(moments, at_ns, tick, 0);
    if (result->audit.ended_ns)
        add(moments, result->audit.ended_ns, print_findings, 0);
}

void run_sim_events_print(struct event_printer *printer, const struct sim_result *result)
{
    struct replay replay = {.printer = printer, .result = result};
    struct moments moments = {0};
    collect(result, &moments);
    if (moments.count)
        qsort(moments.items, moments.count, sizeof(*moments.items), compare);
    for (size_t i = 0; i < moments.count; i++)
        moments.items[i].handle(&replay, &moments.items[i]);
    free(moments.items);
}
