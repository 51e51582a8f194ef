#include "tests/unit/chaos/try/pool/simulation.h"

#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"

enum { TICK_MS = 100, LIMIT_MS = 10000 * 1000, USUAL_ESTIMATE_MS = 6500 };

struct world {
    struct simulation *simulation;
    struct scheduler scheduler;
    struct scheduler_clock clock;
    struct {
        unsigned run, due_ms;
        enum scheduler_result result;
    } clusters[POOL_CLUSTERS_MAX];
};

static struct scheduler_action step(struct world *world, struct scheduler_event event)
{
    const struct simulation *simulation = world->simulation;
    uint64_t now_ns = simulation->now_ms * NS_PER_MS;
    if (simulation->is_saturated &&
        (!simulation->audits_are_idle || scheduler_count_players(&world->scheduler)))
        world->clock.saturated_ns += now_ns - world->clock.now_ns;
    world->clock.now_ns = now_ns;
    event.clock = world->clock;
    return scheduler_step(&world->scheduler, &event);
}

static unsigned count_clusters(const struct world *world, bool only_starting)
{
    unsigned count = 0;
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        count += only_starting ? world->scheduler.clusters[i].phase == CLUSTER_STARTING
                               : world->scheduler.clusters[i].phase != CLUSTER_FREE;
    return count;
}

static struct simulated_row *find_row(struct world *world, unsigned cluster)
{
    return &world->simulation->rows[scheduler_find_present_row(&world->scheduler, cluster)];
}

static void begin_row(struct world *world, unsigned cluster)
{
    struct simulated_row *row = find_row(world, cluster);
    row->plays++;
    row->run = world->clusters[cluster].run;
    row->had_company = false;
    row->began_ms = world->simulation->now_ms;
    world->clusters[cluster].due_ms = world->simulation->now_ms + row->length_ms;
}

static void end_start(struct world *world, unsigned cluster)
{
    if (find_row(world, cluster)->cannot_start ||
        (world->simulation->starts_only_alone && count_clusters(world, false) > 1)) {
        step(world, (struct scheduler_event){.kind = EVENT_CLUSTER_ENDED,
                                             .cluster = cluster,
                                             .result = RESULT_NO_START});
        return;
    }
    step(world, (struct scheduler_event){.kind = EVENT_READY, .cluster = cluster});
    step(world, (struct scheduler_event){.kind = EVENT_RESIZED, .size = world->simulation->size});
    begin_row(world, cluster);
}

static void end_row(struct world *world, unsigned cluster)
{
    struct simulation *simulation = world->simulation;
    struct simulated_row *row = find_row(world, cluster);
    enum scheduler_result result =
        row->had_company && row->result_in_company ? row->result_in_company : row->result;
    row->ended_ms = simulation->now_ms;
    struct scheduler_action action =
        step(world, (struct scheduler_event){.kind = EVENT_ROW_ENDED,
                                             .cluster = cluster,
                                             .result = result,
                                             .has_trouble = row->audit_ms > 0});
    world->clusters[cluster].result = result;
    world->clusters[cluster].due_ms = simulation->now_ms + (row->audit_ms ?: simulation->audit_ms);
    if (action.kind == ACTION_GO_ON)
        begin_row(world, cluster);
}

static void advance_cluster(struct world *world, unsigned cluster)
{
    unsigned phase = world->scheduler.clusters[cluster].phase;
    if (phase == CLUSTER_PLAYING)
        find_row(world, cluster)->had_company |= count_clusters(world, false) > 1;
    if (phase == CLUSTER_FREE || world->simulation->now_ms < world->clusters[cluster].due_ms)
        return;
    if (phase == CLUSTER_STARTING)
        end_start(world, cluster);
    else if (phase == CLUSTER_PLAYING)
        end_row(world, cluster);
    else
        step(world, (struct scheduler_event){.kind = EVENT_CLUSTER_ENDED,
                                             .cluster = cluster,
                                             .result = world->clusters[cluster].result});
}

static struct task_report report(const struct world *world, size_t index)
{
    const struct simulated_row *row = &world->simulation->rows[index];
    enum scheduler_state state = world->scheduler.rows[index].state;
    if (state <= SCHEDULER_PLAYING)
        return row->task.shown;
    if (!row->plays)
        return (struct task_report){.standing = STANDING_INCONCLUSIVE};
    if (state != SCHEDULER_DONE)
        return (struct task_report){.standing =
                                        row->audit_ms ? STANDING_TROUBLED : STANDING_PROMISING,
                                    .takeover = row->takeover,
                                    .is_suspect = row->audit_ms > 0};
    return (struct task_report){.standing = row->findings ? STANDING_FAILED : STANDING_CLEAN,
                                .takeover = row->takeover,
                                .findings = row->findings};
}

static void describe_rows(struct world *world)
{
    struct scheduler_task tasks[SIMULATED_ROWS_MAX];
    struct simulated_row *rows = world->simulation->rows;
    size_t count = 0;
    for (bool has_late_rows = false; rows[count].length_ms; count++) {
        const struct scheduler_row *scheduled = &world->scheduler.rows[count];
        if (rows[count].is_late && !has_late_rows)
            break;
        has_late_rows |= scheduled->task.is_gate && scheduled->state == SCHEDULER_DONE &&
                         scheduled->admission.state == ADMISSION_GRANTED;
        tasks[count] = rows[count].task;
        tasks[count].estimate_ns = tasks[count].estimate_ns ?: USUAL_ESTIMATE_MS * NS_PER_MS;
        tasks[count].shown = report(world, count);
    }
    step(world,
         (struct scheduler_event){.kind = EVENT_DESCRIBED, .tasks = tasks, .task_count = count});
    for (size_t i = 0; i < count; i++)
        rows[i].admission = world->scheduler.rows[i].admission.state;
}

static void start_clusters(struct world *world)
{
    struct simulation *simulation = world->simulation;
    struct scheduler_action action;
    while ((action = step(world, (struct scheduler_event){.kind = EVENT_ROOM})).kind) {
        world->clusters[action.cluster].run = ++simulation->runs;
        world->clusters[action.cluster].due_ms = simulation->now_ms + simulation->start_ms;
    }
    if (count_clusters(world, false) > simulation->most_clusters)
        simulation->most_clusters = count_clusters(world, false);
    if (count_clusters(world, true) > simulation->most_starts)
        simulation->most_starts = count_clusters(world, true);
}

static bool is_done(const struct world *world)
{
    for (size_t i = 0; i < world->scheduler.row_count; i++)
        if (world->scheduler.rows[i].state != SCHEDULER_DONE)
            return false;
    return true;
}

void simulation_run(struct simulation *simulation)
{
    static struct world world;
    world = (struct world){.simulation = simulation};
    if (simulation->size.works_in_rounds)
        step(&world, (struct scheduler_event){.kind = EVENT_RESIZED, .size = simulation->size});
    for (;; simulation->now_ms += TICK_MS) {
        for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
            advance_cluster(&world, i);
        describe_rows(&world);
        describe_rows(&world); /* The first description may have opened a gate. */
        start_clusters(&world);
        if (count_clusters(&world, false) == 0)
            break;
        assert_compare(simulation->now_ms, <, LIMIT_MS);
    }
    assert_true(is_done(&world));
}
