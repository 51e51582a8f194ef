/* The timeline, played as that of a real run (chaos/player/nemesis.c), with virtual time between
 * the steps. */
#include "chaos/sim/timeline.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_NS (20 * NS_PER_MS)
#define PROOF_INTERVAL_NS (200 * NS_PER_MS)

void sim_timeline_create(struct sim_world *world)
{
    const struct experiment *experiment = world->experiment;
    struct sim_result *result = world->result;
    struct sim_timeline *timeline = memory_allocate_zeroed(1, sizeof(*timeline));
    world->timeline = timeline;
    result->record_count = experiment->step_count;
    result->records = memory_allocate_zeroed(result->record_count + 1, sizeof(*result->records));
    for (size_t i = 0; i < result->record_count; i++)
        result->records[i].step = &experiment->steps[i];
    timeline->last = (struct select_last){SELECT_NO_LEADER, SELECT_NO_LEADER};
    timeline->state.count = world->node_count;
    for (size_t i = 0; i < world->node_count; i++)
        timeline->state.alive[i] = true;
}

void sim_timeline_free(struct sim_world *world)
{
    struct sim_timeline *timeline = world->timeline;
    for (size_t i = 0; timeline && i < timeline->active_count; i++) {
        free(timeline->actives[i].links);
        free(timeline->actives[i].at);
    }
    if (timeline)
        free(timeline->actives);
    free(timeline);
}

static void note_restarted(struct sim_world *world)
{
    struct sim_timeline *timeline = world->timeline;
    for (size_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];
        if (!timeline->state.restarting[i] || node->state != SIM_RUNNING || node->turns == 0)
            continue;
        timeline->state.restarting[i] = false;
        timeline->state.alive[i] = true;
        sim_state_changed(world);
        sim_set_proof(world, timeline->restart_record[i], NEMESIS_PROVED,
                      "the node responds again");
    }
}

static void tick(struct sim_world *world)
{
    struct sim_timeline *timeline = world->timeline;
    sim_note_exits(world);
    note_restarted(world);
    if (sim_now(world) < timeline->next_proof_ns)
        return;
    timeline->next_proof_ns = sim_now(world) + PROOF_INTERVAL_NS;
    sim_look_for_proof(world);
}

static int wait_until(struct sim_world *world, uint64_t due_ns, struct error *error)
{
    for (;;) {
        tick(world);
        uint64_t next_ns = sim_now(world) + TICK_NS;
        if (sim_now(world) >= due_ns)
            return 0;
        int code = sim_play(world, next_ns < due_ns ? next_ns : due_ns, NULL, error);
        if (code < 0)
            return code;
    }
}

static void show(const struct sim_world *world)
{
    const struct sim_watch *watch = &world->setup->watch;
    if (watch->step)
        watch->step(watch->context, world);
}

int sim_timeline_play(struct sim_world *world, uint64_t start_ns, struct error *error)
{
    const struct experiment *experiment = world->experiment;
    sim_state_changed(world);
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        uint64_t due_ns = start_ns + step->at_ns;
        int code = wait_until(world, due_ns, error);
        while (code == 0 &&
               nemesis_clear_waits(world->result->records, i, sim_now(world) - due_ns)) {
            code = wait_until(world, sim_now(world) + TICK_NS, error);
            sim_look_for_proof(world);
        }
        if (code < 0)
            return code;
        code = sim_step_play(world, i, error);
        if (code < 0) {
            char place[ERROR_PLACE_MAX];
            snprintf(place, sizeof(place), "line %u, %s", step->line, step->text);
            snprintf(error->place, sizeof(error->place), "%s", place);
            return code;
        }
        struct nemesis_record *record = &world->result->records[i];
        record->postponed_ns = nemesis_postponement(experiment, i, record->done_ns - due_ns);
        start_ns += record->postponed_ns;
        show(world);
    }
    return wait_until(world, start_ns + experiment->duration_ns, error);
}

void sim_timeline_finish(struct sim_world *world)
{
    struct sim_result *result = world->result;
    struct sim_timeline *timeline = world->timeline;
    sim_note_exits(world);
    sim_look_last(world, true, "");
    sim_look_last(world, false, "");
    for (size_t i = 0; i < world->node_count; i++) {
        sim_end_clock(world, i, &(struct clock_rule){0});
        if (timeline->state.restarting[i])
            sim_set_proof(world, timeline->restart_record[i], NEMESIS_UNPROVED,
                          "the node did not respond before the run ended");
    }
    for (size_t i = 0; i < result->record_count; i++) {
        if (result->records[i].proof == NEMESIS_PENDING)
            sim_set_proof(world, i, NEMESIS_UNPROVED, "no effect was observed");
    }
    periods_end(&result->periods, sim_now(world));
    timeline->finished = true;
    sim_end_active(world, true, "", NULL);
    sim_end_active(world, false, "", NULL);
    show(world);
}
