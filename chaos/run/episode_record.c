#include "chaos/run/episode_record.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/memory.h"

bool node_names_have(const struct node_names *names, const char *node)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], node) == 0)
            return true;
    return false;
}

void node_names_append(const struct node_names *names, struct text *out)
{
    for (size_t i = 0; i < names->count; i++)
        text_append(out, "%s%s", i ? "," : "", names->items[i]);
}

/* Each getter returns zero or NULL after a mistake, and notes it here. */
struct decoder {
    bool has_failed;
};

enum presence { REQUIRED, OPTIONAL };

static const json_t *get(struct decoder *self, const json_t *object, const char *key,
                         json_type type, enum presence presence)
{
    const json_t *value = json_object_get(object, key);
    bool is_absent = !value || json_is_null(value);
    bool fits = type == JSON_TRUE ? json_is_boolean(value) : value && json_typeof(value) == type;
    self->has_failed |= !fits && !(is_absent && presence == OPTIONAL);
    return fits ? value : NULL;
}

static uint64_t get_number(struct decoder *self, const json_t *object, const char *key,
                           enum presence presence)
{
    return (uint64_t)json_integer_value(get(self, object, key, JSON_INTEGER, presence));
}

static const char *get_string(struct decoder *self, const json_t *object, const char *key,
                              enum presence presence)
{
    return json_string_value(get(self, object, key, JSON_STRING, presence));
}

static bool get_flag(struct decoder *self, const json_t *object, const char *key)
{
    return json_is_true(get(self, object, key, JSON_TRUE, REQUIRED));
}

static struct node_names get_names(struct decoder *self, const json_t *object, const char *key,
                                   enum presence presence)
{
    const json_t *list = get(self, object, key, JSON_ARRAY, presence);
    struct node_names names = {0};
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = json_string_value(json_array_get(list, i));
        if (name && names.count < EXPERIMENT_NODES_MAX)
            names.items[names.count++] = name;
        else
            self->has_failed = true;
    }
    return names;
}

static enum effect_state get_state(struct decoder *self, const json_t *object, const char *key)
{
    const char *name = get_string(self, object, key, REQUIRED);
    for (enum effect_state state = 0; name && state < EFFECT_STATES; state++)
        if (strcmp(name, effect_state_name(state)) == 0)
            return state;
    self->has_failed = true;
    return EFFECT_NO_REQUESTS;
}

static struct episode_group get_group(struct decoder *self, const json_t *entry, const char *key)
{
    const json_t *object = get(self, entry, key, JSON_OBJECT, REQUIRED);
    const json_t *phases = get(self, object, "phases", JSON_ARRAY, REQUIRED);
    struct episode_group group = {.service = get_state(self, object, "service")};
    group.nodes = get_names(self, object, "nodes", OPTIONAL);
    group.after_ns = get_number(self, object, "after_ns", REQUIRED);
    group.stale_reads = get_number(self, object, "stale_reads", OPTIONAL);
    group.has_writes = json_object_get(object, "reads") != NULL;
    if (group.has_writes)
        group.reads = get_state(self, object, "reads");
    self->has_failed |= json_array_size(phases) > EFFECT_PHASES_MAX;
    for (size_t i = 0; !self->has_failed && i < json_array_size(phases); i++) {
        const json_t *phase = json_array_get(phases, i);
        group.phases[i].state = get_state(self, phase, "service");
        group.phases[i].length_ns = get_number(self, phase, "length_ns", REQUIRED);
        group.phase_count++;
    }
    return group;
}

static void decode_outages(struct decoder *self, const json_t *entry, struct episode_record *record)
{
    const json_t *list = get(self, entry, "outages", JSON_ARRAY, OPTIONAL);
    self->has_failed |= json_array_size(list) > EPISODE_OUTAGES_MAX;
    for (size_t i = 0; !self->has_failed && i < json_array_size(list); i++) {
        const json_t *object = json_array_get(list, i);
        struct episode_outage *outage = &record->outages[record->outage_count++];
        outage->is_of_reads = get_flag(self, object, "of_reads");
        outage->node = get_string(self, object, "node", OPTIONAL);
        outage->length_ns = get_number(self, object, "length_ns", REQUIRED);
        outage->sent = get_number(self, object, "sent", REQUIRED);
        outage->failed = get_number(self, object, "failed", REQUIRED);
        outage->has_ended = get_flag(self, object, "ended");
        outage->response = get_string(self, object, "response", OPTIONAL);
        outage->latency_ns = get_number(self, object, "latency_ns", REQUIRED);
        outage->has_timed_out = get_flag(self, object, "timed_out");
    }
    record->slowest_ns = get_number(self, entry, "slowest_ns", OPTIONAL);
}

static void decode_exits(struct decoder *self, const json_t *entry, struct episode_record *record)
{
    const json_t *list = get(self, entry, "exits", JSON_ARRAY, REQUIRED);
    record->exit_count = json_array_size(list);
    record->exits = memory_allocate_zeroed(record->exit_count + 1, sizeof(*record->exits));
    for (size_t i = 0; i < record->exit_count; i++) {
        const json_t *object = json_array_get(list, i);
        struct episode_exit *exit = &record->exits[i];
        exit->node = get_string(self, object, "node", REQUIRED);
        exit->after_ns = get_number(self, object, "after_ns", REQUIRED);
        exit->status = (int)get_number(self, object, "status", REQUIRED);
        exit->is_excused = get_flag(self, object, "excused");
        exit->lacked_quorum = get_flag(self, object, "without_quorum");
    }
}

static void decode_stages(struct decoder *self, const json_t *entry, struct episode_record *record)
{
    const json_t *list = get(self, entry, "stages", JSON_ARRAY, OPTIONAL);
    record->stage_count = json_array_size(list);
    record->stages = memory_allocate_zeroed(record->stage_count + 1, sizeof(*record->stages));
    for (size_t i = 0; i < record->stage_count; i++) {
        const json_t *object = json_array_get(list, i);
        struct episode_stage *stage = &record->stages[i];
        stage->step = get_string(self, object, "step", REQUIRED);
        stage->leader = get_string(self, object, "leader", OPTIONAL);
        stage->nodes = get_names(self, object, "nodes", REQUIRED);
        stage->wanted = get_number(self, object, "wanted", REQUIRED);
        stage->writes = get_number(self, object, "writes", REQUIRED);
        stage->after_ns = get_number(self, object, "after_ns", OPTIONAL);
        stage->is_complete = get_flag(self, object, "complete");
    }
}

static void decode_leaders(struct decoder *self, const json_t *entry, struct episode_record *record)
{
    const struct node_names old = get_names(self, entry, "old_leaders", OPTIONAL);
    const struct node_names elected = get_names(self, entry, "new_leaders", OPTIONAL);
    record->new_leader = elected.items[0];
    if (old.count == 1 && node_names_have(&record->others.nodes, old.items[0]))
        record->spared_leader = old.items[0];
}

static void decode_check(struct decoder *self, const json_t *entry, struct episode_record *record)
{
    self->has_failed |= !tally_decode(entry, TALLY_AFTER_ROW, &record->tally);
    record->lagging = get_names(self, entry, "lagging", REQUIRED);
    record->lacking = get_names(self, entry, "lacking", REQUIRED);
    record->has_converged = get_flag(self, entry, "converged");
}

bool episode_record_decode(json_t *entry, struct episode_record *record)
{
    struct decoder decoder = {0}, *self = &decoder;
    *record = (struct episode_record){.was_played = true, .entry = json_incref(entry)};
    record->first_step_ns = get_number(self, entry, "first_step_ns", OPTIONAL);
    record->begin_ns = get_number(self, entry, "begin_ns", REQUIRED);
    record->length_ns = get_number(self, entry, "length_ns", REQUIRED);
    record->no_effect = get_string(self, entry, "no_effect", OPTIONAL);
    record->bypass = get_string(self, entry, "bypass", OPTIONAL);
    record->has_missed_resets = json_is_true(json_object_get(entry, "resets_missed"));
    record->others = get_group(self, entry, "others");
    record->affected = get_group(self, entry, "affected");
    decode_leaders(self, entry, record);
    decode_outages(self, entry, record);
    decode_exits(self, entry, record);
    decode_stages(self, entry, record);
    record->is_back = json_object_get(entry, "back_after_ns") != NULL;
    record->back_after_ns = get_number(self, entry, "back_after_ns", OPTIONAL);
    decode_check(self, entry, record);
    record->total_writes = get_number(self, entry, "total_writes", REQUIRED);
    record->total_duplicates = get_number(self, entry, "total_duplicates", OPTIONAL);
    record->has_ended_well = get_flag(self, entry, "ended_well");
    if (decoder.has_failed)
        episode_record_free(record);
    return !decoder.has_failed;
}

void episode_record_free(struct episode_record *record)
{
    json_decref(record->entry);
    free(record->exits);
    free(record->stages);
    *record = (struct episode_record){0};
}

struct audit_record audit_record_decode(const json_t *audit)
{
    struct decoder decoder = {0};
    struct audit_record record = {.closed = get_names(&decoder, audit, "closed", OPTIONAL)};
    bool is_whole = tally_decode(audit, TALLY_AT_END, &record.tally) && !decoder.has_failed;
    return is_whole ? record : (struct audit_record){0};
}
