/* Bounds the memory of a run that has no end. */
#include <stdlib.h>

#include "chaos/nemesis/external.h"
#include "chaos/nemesis/internal.h"

static void mark_active(const struct nemesis *nemesis, bool *is_kept)
{
    for (size_t i = 0; i < nemesis->rule_count; i++)
        is_kept[nemesis->rules[i].record] = true;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        const struct nemesis_node *node = &nemesis->nodes[i];
        is_kept[node->process_record] |=
            external_find_stop(nemesis, i) || node_set_has(nemesis->state.restarting, i);
        is_kept[node->clock_record] |= node_set_has(nemesis->state.shifted, i);
        is_kept[node->cpu_record] |= node->is_slow;
        is_kept[node->disk_record] |= node->disk != DISK_HEALTHY;
    }
    for (size_t i = 0; i < nemesis->played; i++)
        is_kept[i] |= nemesis->records[i].held != 0;
    for (size_t i = nemesis->played; i < nemesis->record_count; i++)
        is_kept[i] = is_kept[nemesis->records[i].fault];
}

/* A step that is kept counts as played at the new start. */
static void keep_records(struct nemesis *nemesis, const bool *is_kept, size_t *places)
{
    size_t count = 0, played = 0;
    for (size_t i = 0; i < nemesis->record_count; i++) {
        struct nemesis_record record = nemesis->records[i];
        if (!is_kept[i]) {
            nemesis_free_record(&record);
            continue;
        }
        record.fault = places[record.fault];
        if (i < nemesis->played) {
            record.began_ns = record.played_ns = record.done_ns = nemesis->setup.start_ns;
            record.proved_ns = record.proved_ns ? record.done_ns : 0;
            record.aimed_ns = record.effect_ns = record.halted_ns = 0;
            record.is_automatic = false; /* The fault that a restart has ended is gone. */
            played++;
        }
        nemesis->records[places[i] = count++] = record;
    }
    nemesis->record_count = count;
    nemesis->completed = nemesis->played = played;
}

/* The last exit of a node that is down still says why. */
static void keep_exits(struct nemesis *nemesis)
{
    size_t last[RULESET_NODES_MAX] = {0}, count = 0;
    for (size_t i = 0; i < nemesis->exit_count; i++)
        last[nemesis->exits[i].node] = i;
    for (size_t i = 0; i < nemesis->exit_count; i++) {
        struct nemesis_exit exit = nemesis->exits[i];
        exit.at_ns = nemesis->setup.start_ns;
        if (last[exit.node] == i &&
            nemesis->cluster->state(nemesis->context, exit.node) == CLUSTER_DOWN)
            nemesis->exits[count++] = exit;
    }
    nemesis->exit_count = count;
}

bool external_forget_past(struct nemesis *nemesis)
{
    if (nemesis->completed < nemesis->played || nemesis->takeover.awaited ||
        (nemesis->membership && nemesis->membership->is_changing))
        return false;
    bool *is_kept = memory_allocate_zeroed(nemesis->record_count + 1, sizeof(*is_kept));
    size_t *places = memory_allocate_zeroed(nemesis->record_count + 1, sizeof(*places));
    nemesis->setup.start_ns = nemesis_now(nemesis);
    mark_active(nemesis, is_kept);
    keep_records(nemesis, is_kept, places);
    for (size_t i = 0; i < nemesis->rule_count; i++)
        nemesis->rules[i].record = places[nemesis->rules[i].record];
    for (size_t i = 0; i < nemesis->state.count; i++) {
        struct nemesis_node *node = &nemesis->nodes[i];
        node->process_record = node->previous_record = places[node->process_record];
        node->clock_record = places[node->clock_record];
        node->cpu_record = places[node->cpu_record];
        node->disk_record = places[node->disk_record];
    }
    free(is_kept);
    free(places);
    keep_exits(nemesis);
    periods_free(&nemesis->periods);
    nemesis_state_changed(nemesis, nemesis->setup.start_ns);
    return true;
}
