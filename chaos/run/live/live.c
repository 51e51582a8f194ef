#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/run/live/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/codec.h"

#define SHOW_INTERVAL_NS (100 * NS_PER_MS)

struct live *live_create(const struct live_setup *setup)
{
    struct live *live = memory_allocate_zeroed(1, sizeof(*live));
    live->setup = *setup;
    live->cluster = setup->control->cluster;
    live->channel = cluster_channel(live->cluster);
    setup->control->wakes_for_steps = true;
    live_show(live);
    return live;
}

static void free_request(struct live_request *request)
{
    json_decref(request->id);
    json_decref(request->body);
    if (request->step)
        experiment_free_step(request->step);
    if (request->search)
        log_pattern_free(&request->search->pattern);
    free(request->step);
    free(request->search);
}

void live_set_observer(struct live *live, struct observer *observer)
{
    live->setup.observer = observer;
}

void live_destroy(struct live *live)
{
    if (!live)
        return;
    for (size_t i = 0; i < live->request_count; i++)
        free_request(&live->requests[i]);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        text_free(&live->effects[i]);
    json_decref(live->shown);
    json_decref(live->refusals);
    free(live->requests);
    free(live);
}

void live_note_effect(struct live *live, size_t node, const char *evidence)
{
    if (!live)
        return;
    text_clear(&live->effects[node]);
    text_append(&live->effects[node], "%s", evidence);
}

void live_note_exit(struct live *live)
{
    if (live)
        live->shown_ns = 0;
    for (size_t i = 0; live && i < live->request_count; i++)
        live->requests[i].retry_ns = 0;
}

/* ---- changes in severd ----------------------------------------------------------------------- */

static uint64_t number_at(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

/* A fault ends when its end is requested, and begins when it is confirmed. */
static void take_change(struct nemesis *nemesis, json_t *change)
{
    uint64_t began_ns = number_at(change, "began_ns"), done_ns = number_at(change, "done_ns");
    struct error error = {0};
    const char *name;
    json_t *item;
    size_t i;
    json_array_foreach(json_object_get(change, "healed"), i, item)
        external_note_heal(nemesis, json_text(item), began_ns);
    json_object_foreach(json_object_get(change, "removed"), name, item)
        external_note_removal(nemesis, name, (uint64_t)json_integer_value(item), began_ns);
    json_array_foreach(json_object_get(change, "partitions"), i, item)
    {
        struct ruleset_partition partition = {0};
        if (wire_decode_partition(item, NULL, &partition, &error) == 0)
            external_note_partition(nemesis, &partition, done_ns);
        ruleset_partition_free(&partition);
    }
    json_array_foreach(json_object_get(change, "faults"), i, item)
    {
        struct ruleset_fault fault;
        if (wire_decode_fault(item, NULL, &fault, &error) == 0)
            external_note_fault(nemesis, &fault, done_ns);
    }
    json_array_foreach(json_object_get(change, "clocks"), i, item)
    {
        struct ruleset_clock clock;
        if (wire_decode_clock(item, NULL, &clock, &error) == 0)
            external_note_clock(nemesis, &clock);
    }
}

/* ---- requests -------------------------------------------------------------------------------- */

static void respond(struct live *live, struct live_request *request, json_t *result,
                    const struct error *error)
{
    json_t *message = json_pack("{s:O}", "id", request->id);
    if (result)
        json_object_set_new(message, "result", result);
    else
        json_object_set_new(message, "error",
                            json_pack("{s:i, s:s, s:o}", "errno", -error->code, "place",
                                      error->place, "message", live_encode_text(error->message)));
    live_show(live);
    wire_channel_send(live->channel, message);
    free_request(request);
}

/* Returns whether the request is still open. */
static bool follow(struct live *live, struct live_request *request)
{
    struct error error = {0};
    json_t *result = NULL;
    if (monotonic_now_ns() < request->retry_ns)
        return true;
    int code = request->handler->poll(live, request, &result, &error);
    if (code == -EAGAIN && monotonic_now_ns() < request->deadline_ns)
        return true;
    error.code = code == -EAGAIN ? -ETIME : code;
    respond(live, request, result, &error);
    return false;
}

static void take_request(struct live *live, json_t *message)
{
    static const struct live_handler *const handlers[] = {&live_step, &live_end_faults, &live_disks,
                                                          &live_wait, &live_log};
    struct live_request request = {.id = json_incref(json_object_get(message, "id")),
                                   .body = json_incref(json_object_get(message, "body"))};
    struct error error = {0};
    for (size_t i = 0; i < sizeof(handlers) / sizeof(handlers[0]); i++)
        if (strcmp(handlers[i]->name, json_text_at(message, "request")) == 0)
            request.handler = handlers[i];
    if (!request.handler)
        error_set(&error, -EINVAL, "sever and severd are of different versions");
    if (!request.handler ||
        (request.handler->begin && request.handler->begin(live, &request, &error) < 0))
        respond(live, &request, NULL, &error);
    else if (follow(live, &request))
        ARRAY_APPEND(live->requests, live->request_count, request);
}

static void take_messages(struct live *live)
{
    for (json_t *message; (message = wire_channel_receive(live->channel));) {
        if (json_object_get(message, "change"))
            take_change(live->setup.nemesis, json_object_get(message, "change"));
        else if (!live->has_ended)
            take_request(live, message);
        json_decref(message);
    }
}

void live_turn(struct live *live, const struct workload_counts *counts)
{
    size_t open = 0;
    if (live->has_ended)
        return;
    live->has_counts = counts != NULL;
    if (counts)
        memcpy(live->counts, counts, cluster_node_count(live->cluster) * sizeof(*counts));
    live_survey(live, 0);
    for (size_t i = 0; i < live->request_count; i++)
        if (follow(live, &live->requests[i]))
            live->requests[open++] = live->requests[i];
    live->request_count = open;
    take_messages(live);
    if (monotonic_now_ns() >= live->shown_ns + SHOW_INTERVAL_NS)
        live_show(live);
    wire_channel_flush(live->channel);
}

bool live_awaits_step(const struct live *live)
{
    for (size_t i = 0; i < live->request_count; i++)
        if (live->requests[i].has_record)
            return true;
    return false;
}

void live_end(struct live *live)
{
    if (!live || live->has_ended)
        return;
    live->has_ended = true;
    live->setup.control->wakes_for_steps = false;
    take_messages(live);
    live_show(live);
}
