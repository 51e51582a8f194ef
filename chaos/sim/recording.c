/* This file records the changes of a simulated run and finds the state at a given time. */
#include "chaos/sim/recording.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "proxy/base/array.h"

static void add(struct recording *recording, struct recording_track *track, const void *item,
                size_t size)
{
    track->items = array_reserve(track->items, &track->capacity, track->count + 1, size);
    track->size = size;
    memcpy((char *)track->items + size * track->count++, item, size);
    if (++recording->notes > RECORDING_NOTES_MAX)
        recording->full = true;
}

/* ---- watching -------------------------------------------------------------------------------- */

static bool same_standing(const struct recording_frame *a, const struct recording_frame *b)
{
    return a->state == b->state && clock_rule_same(&a->clock.rule, &b->clock.rule) &&
           a->view.role == b->view.role && a->view.term == b->view.term &&
           a->view.leader == b->view.leader && a->view.serves == b->view.serves &&
           a->view.voters == b->view.voters && a->view.learners == b->view.learners &&
           a->view.installs == b->view.installs;
}

static bool same_progress(const struct sim_view *a, const struct sim_view *b)
{
    return a->vote == b->vote && a->hears == b->hears && a->last_index == b->last_index &&
           a->commit_index == b->commit_index && a->version == b->version &&
           a->snapshot_index == b->snapshot_index;
}

static bool same_stretches(const struct sim_view *a, const struct sim_view *b)
{
    return a->stretch_count == b->stretch_count &&
           (a->stretch_count == 0 ||
            memcmp(a->stretches, b->stretches, a->stretch_count * sizeof(*a->stretches)) == 0);
}

/* Updates `frame`, which starts as a copy of the last one, from the running node. */
static void capture_node(const struct recording *recording, const struct sim_node *node,
                         const struct recording_frame *last, struct recording_frame *frame)
{
    const struct sim_system *system = node->world->system;
    struct sim_view *view = &frame->view;
    *view = system->view(node->system, frame->at_ns);
    if (same_stretches(view, &last->view))
        view->stretches = last->view.stretches;
    else
        view->stretches = frame->own =
            memory_copy(view->stretches, view->stretch_count, sizeof(*view->stretches));
    if (last->state != SIM_DOWN && view->version == last->view.version && !frame->own)
        return;
    for (size_t i = 0; i < recording->key_count; i++)
        frame->values[i] =
            system->peek(node->system, recording->experiment->workload.kind, recording->keys[i]);
}

static void on_node(void *context, const struct sim_node *node)
{
    static const struct recording_frame none = {.state = SIM_DOWN};
    struct recording *recording = context;
    struct recording_track *track = &recording->frames[node->index];
    const struct recording_frame *frames = track->items;
    const struct recording_frame *last = track->count ? &frames[track->count - 1] : &none;
    struct recording_frame frame = *last;
    frame.at_ns = sim_now(node->world);
    frame.state = node->state;
    frame.clock = node->clock;
    frame.own = NULL;
    if (node->state == SIM_RUNNING)
        capture_node(recording, node, last, &frame);
    frame.notable = !same_standing(&frame, last);
    if (frame.notable || frame.own || !same_progress(&frame.view, &last->view))
        add(recording, track, &frame, sizeof(frame));
}

static void on_step(void *context, const struct sim_world *world)
{
    struct recording *recording = context;
    struct text json = {0};
    recording_write_faults(world, &json);
    struct recording_faults faults = {sim_now(world), json.data};
    add(recording, &recording->faults, &faults, sizeof(faults));
}

static void on_log(void *context, size_t node, uint64_t at_ns, const char *line)
{
    struct recording *recording = context;
    (void)at_ns;
    text_append(&recording->logs[node], "%s\n", line);
}

/* The only TCP control packets shown are connection attempts, since a cut link has no others. */
static void on_packet(void *context, const struct sim_packet *packet, enum sim_fate fate)
{
    struct recording *recording = context;
    struct recording_message message = {
        .ended_ns = packet->link->network->events->now_ns,
        .sent_ns = packet->sent_ns,
        .label = packet->kind == SIM_DIAL ? "connect" : packet->label,
        .from = (uint8_t)packet->link->from,
        .to = (uint8_t)packet->link->to,
        .fate = (uint8_t)fate,
    };
    if (!message.label)
        return;
    if (message.ended_ns - message.sent_ns > recording->longest_ns)
        recording->longest_ns = message.ended_ns - message.sent_ns;
    add(recording, &recording->messages, &message, sizeof(message));
}

/* ---- setup ---- */

/* Chooses the keys to display, for workloads whose state can be shown as numbers. */
static void choose_keys(struct recording *recording)
{
    const struct experiment_workload *workload = &recording->experiment->workload;
    const struct workload_type *type = workload_type_of(workload->kind);
    if (type->data == WORKLOAD_DATA_SET || type->data == WORKLOAD_DATA_COUNTER)
        snprintf(recording->keys[recording->key_count++], HISTORY_KEY_MAX, "%s",
                 type->data == WORKLOAD_DATA_SET ? HISTORY_SET_KEY : HISTORY_COUNTER_KEY);
    if (type->data != (type->transactions ? WORKLOAD_DATA_ACCOUNTS : WORKLOAD_DATA_REGISTERS))
        return;
    for (unsigned i = 1; i <= workload->keys && i <= RECORDING_KEYS_MAX; i++)
        snprintf(recording->keys[recording->key_count++], HISTORY_KEY_MAX, "k%u", i);
}

int recording_make(struct recording *recording, const struct sim_setup *setup, struct error *error)
{
    const struct experiment *experiment = setup->experiment;
    const struct sim_result *result = &recording->result;
    struct sim_setup watched = *setup;
    *recording = (struct recording){.experiment = experiment};
    watched.log = expectation_any_examines(experiment, INPUT_LOGS) ? on_log : NULL;
    watched.context = recording;
    watched.stop = &recording->full;
    watched.watch = (struct sim_watch){recording, on_node, on_step, on_packet};
    choose_keys(recording);
    uint64_t due = experiment->duration_ns / NS_PER_MS * experiment->workload.rate_per_s / 1000;
    if (due <= RECORDING_OPERATIONS_MAX)
        (void)sim_run(&watched, &recording->result, &recording->run_error);
    if (due > RECORDING_OPERATIONS_MAX || recording->full)
        return error_set(
            error, -E2BIG,
            "this run is too long to record: lower its duration or rate, or run it with sever sim");
    if (!result->start_ns) {
        *error = recording->run_error;
        return error->code;
    }
    recording->end_ns = result->history.final.read ? result->history.final.at_ns : result->end_ns;
    return 0;
}

void recording_free(struct recording *recording)
{
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++) {
        struct recording_frame *frames = recording->frames[node].items;
        for (size_t i = 0; i < recording->frames[node].count; i++)
            free(frames[i].own);
        free(frames);
        text_free(&recording->logs[node]);
    }
    struct recording_faults *faults = recording->faults.items;
    for (size_t i = 0; i < recording->faults.count; i++)
        free(faults[i].json);
    free(faults);
    free(recording->messages.items);
    sim_result_free(&recording->result);
    *recording = (struct recording){0};
}

/* ---- single steps ---------------------------------------------------------------------------- */

struct neighbors {
    uint64_t before_ns, at_ns, after_ns;
};

static void narrow(struct neighbors *neighbors, uint64_t ns)
{
    if (ns > neighbors->before_ns && ns < neighbors->at_ns)
        neighbors->before_ns = ns;
    if (ns > neighbors->at_ns && ns < neighbors->after_ns)
        neighbors->after_ns = ns;
}

static void narrow_by_messages(const struct recording *recording, struct neighbors *neighbors)
{
    const struct recording_message *messages = recording->messages.items;
    const struct history *history = &recording->result.history;
    for (size_t i = 0; i < recording->messages.count; i++) {
        narrow(neighbors, messages[i].sent_ns);
        narrow(neighbors, messages[i].ended_ns);
    }
    for (size_t i = 0; i < history->count; i++) {
        narrow(neighbors, history->operations[i].invoke_ns);
        narrow(neighbors, history->operations[i].settled_ns);
    }
}

uint64_t recording_seek(const struct recording *recording, uint64_t at_ns, bool forward,
                        bool messages)
{
    struct neighbors neighbors = {SIM_BEGIN_NS, at_ns, recording->end_ns};
    for (size_t i = 0; i < recording->result.record_count; i++)
        narrow(&neighbors, recording->result.records[i].done_ns);
    for (size_t node = 0; node < recording->experiment->cluster.node_count; node++) {
        const struct recording_frame *frames = recording->frames[node].items;
        for (size_t i = 0; i < recording->frames[node].count; i++)
            if (frames[i].notable)
                narrow(&neighbors, frames[i].at_ns);
    }
    if (messages)
        narrow_by_messages(recording, &neighbors);
    return forward ? neighbors.after_ns : neighbors.before_ns;
}
