/* Reads the timeline.
 *
 * Each step has `at` or `when`, and one action. Partitions and link faults may also have a `name`,
 * which is "ACTION-N" by default, where N counts the steps from 1. The action's descriptor reads
 * its value. Two lists hold the names of the partitions and faults that are active, so that ending
 * an inactive name, or using an active one again, is refused at the right line. A last pass refuses
 * faults that could not have an effect in any run. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shorthand.h"
#include "chaos/experiment/step/syntax.h"
#include "chaos/experiment/step/words.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"
#include "proxy/fault/type.h"

enum { SERIES_MAX = 1000000 };

struct names {
    /* the steps whose partitions or faults are active */
    const struct experiment_step *steps[EXPERIMENT_STEPS_MAX];
    size_t count;
};

/* One key that a step can have. */
struct action {
    const char *word;
    enum experiment_action action;
    step_read_fn *read;
};
enum { ACTIONS_MAX = EXPERIMENT_ACTIONS * (1 + STEP_SHORT_FORMS_MAX) + RULESET_FAULT_TYPES };

struct timeline {
    const struct reader *reader;
    struct action actions[ACTIONS_MAX];
    size_t action_count;
    struct names partitions, faults;
};

/* Returns the list for the name of such a step, or NULL if it has no name. */
static struct names *names_of(struct timeline *timeline, enum experiment_action action)
{
    if (step_has_link_fault(action))
        return &timeline->faults;
    return step_is_partition(action) ? &timeline->partitions : NULL;
}

static size_t find_name(const struct names *names, const char *name)
{
    size_t i = 0;
    while (i < names->count && strcmp(names->steps[i]->name, name) != 0)
        i++;
    return i;
}

/* Removes the names whose `for` is over at this time. */
static void expire_names(struct names *names, uint64_t at_ns)
{
    for (size_t i = names->count; i-- > 0;) {
        if (names->steps[i]->for_ns && names->steps[i]->at_ns + names->steps[i]->for_ns <= at_ns)
            names->steps[i] = names->steps[--names->count];
    }
}

/* Reads the value of heal or clear, which is `all` or an active name, and ends that name. */
[[nodiscard]]
static int read_end(struct timeline *timeline, const struct document_node *value,
                    struct experiment_step *step)
{
    bool heals = step_type_of(step->action)->family == STEP_PARTITION;
    struct names *names = heals ? &timeline->partitions : &timeline->faults;
    const char *what = heals ? "partition" : "fault";
    const char *text;
    int result = reader_line(timeline->reader, value, what, RULESET_NAME_MAX - 1, &text);
    if (result)
        return result;
    if (strcmp(text, "all") == 0) {
        names->count = 0;
        return 0;
    }
    size_t at = find_name(names, text);
    if (at == names->count) {
        struct text list = {0};
        for (size_t i = 0; i < names->count && list.length < 200; i++)
            text_append(&list, ", %s", names->steps[i]->name);
        result = reader_refuse(timeline->reader, value,
                               "no %s named '%.60s' is active at this step: write one of all%s",
                               what, text, text_get(&list));
        text_free(&list);
        return result;
    }
    names->steps[at] = names->steps[--names->count];
    snprintf(step->name, sizeof(step->name), "%s", text);
    return 0;
}

[[nodiscard]]
static int refuse_structure(const struct reader *reader, const struct document_node *value,
                            struct experiment_step *step)
{
    (void)step;
    return reader_refuse(
        reader, value,
        "this fault takes the words of its severctl command, as in flap: n1 n2 2s "
        "500ms; for a map, write fault: {type: flap, link: n1->n2, up: 2s, down: 500ms}");
}

static const struct action *find_word(const struct timeline *timeline, const char *word)
{
    for (size_t i = 0; i < timeline->action_count; i++)
        if (strcmp(timeline->actions[i].word, word) == 0)
            return &timeline->actions[i];
    return NULL;
}

static void list_actions(struct timeline *timeline)
{
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++) {
        const struct step_type *type = step_type_of(action);
        for (size_t i = 0; i < STEP_SHORT_FORMS_MAX && type->short_forms[i].key; i++)
            timeline->actions[timeline->action_count++] =
                (struct action){type->short_forms[i].key, action, type->short_forms[i].read};
        timeline->actions[timeline->action_count++] =
            (struct action){type->key, action, type->read};
    }
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        const char *key = words_fault_key(type);
        if (key && !find_word(timeline, key))
            timeline->actions[timeline->action_count++] =
                (struct action){key, EXPERIMENT_FAULT, refuse_structure};
    }
}

/* `limit` is a fault if it names a link, and otherwise it belongs to `until`. */
static bool limits_wait(const char *key, const struct document_node *value)
{
    return strcmp(key, "limit") == 0 &&
           (!value->text || units_parse_duration(value->text, &(uint64_t){0}, NULL) == 0 ||
            !strpbrk(value->text, " >"));
}

/* Finds the step's only action and its value. */
[[nodiscard]]
static int find_action(const struct timeline *timeline, const struct document_node *node,
                       const struct action **action, const struct document_node **value)
{
    const struct reader *reader = timeline->reader;
    const struct action *actions = timeline->actions;
    size_t count = timeline->action_count;
    const char *keys[ACTIONS_MAX + 7] = {"at"};
    for (size_t i = 0; i < count; i++)
        keys[i + 1] = actions[i].word;
    keys[count + 1] = "name";
    keys[count + 2] = "for";
    keys[count + 3] = "when";
    keys[count + 4] = "until";
    keys[count + 5] = "leader";
    keys[count + 6] = "series";
    int result =
        reader_check_map(reader, node, "a step", keys, count + 7, !document_get(node, "when"));
    if (result)
        return result;
    *action = NULL;
    for (size_t i = 0; i < node->count; i += 2) {
        const struct action *found = find_word(timeline, node->items[i]->text);
        if (!found || limits_wait(found->word, node->items[i + 1]))
            continue;
        if (*action)
            return reader_refuse(reader, node->items[i],
                                 "a step may have only one action, and this one already has '%s': "
                                 "write two steps with the same 'at'",
                                 (*action)->word);
        *action = found;
        *value = node->items[i + 1];
    }
    if (*action)
        return 0;
    reader_refuse(reader, node,
                  "the step has no action: add one, as in {at: 2s, isolate: leader, for: 3s} or "
                  "{at: 2s, delay: n1 n2 80ms}");
    return -EINVAL;
}

/* Appends a value on one line, without quotes. The document limits the depth of the recursion. */
static void append_value(struct text *text, const struct document_node *value)
{
    bool map = value->kind == DOCUMENT_MAP;
    if (value->kind == DOCUMENT_SCALAR) {
        for (const char *at = value->text; *at; at++)
            text_append_bytes(text, *at == '\n' ? " " : at, 1);
        return;
    }
    text_append(text, map ? "{" : "[");
    for (size_t i = 0; i < value->count; i++) {
        text_append(text, "%s", i == 0 ? "" : map && i % 2 ? ": " : ", ");
        append_value(text, value->items[i]);
    }
    text_append(text, map ? "}" : "]");
}

/* Returns the step as it was written, such as "loss: {link: n1->n2, by: 5%}". */
static char *step_text(const char *word, const struct document_node *value)
{
    struct text text = {0};
    text_append(&text, "%s: ", word);
    append_value(&text, value);
    return text.data;
}

[[nodiscard]]
static int read_name(struct timeline *timeline, const struct document_node *node,
                     const struct action *action, struct experiment_step *step)
{
    const struct reader *reader = timeline->reader;
    const struct document_node *name = document_get(node, "name");
    const char *text;
    struct names *names = names_of(timeline, action->action);
    if (name && step_type_of(step->action)->family == STEP_COMMAND && !step_is_check(step->action))
        return step_read_command_name(reader, name, step);
    if (!names)
        return name ? reader_refuse(reader, name, "'%s' does not take a name: remove the name",
                                    action->word)
                    : 0;
    if (!name) {
        snprintf(step->name, sizeof(step->name), "%s-%zu", action->word,
                 reader->experiment->step_count);
    } else {
        int result = reader_line(reader, name, "name", RULESET_NAME_MAX - 1, &text);
        if (result)
            return result;
        if (strcmp(text, "all") == 0)
            return reader_refuse(reader, name, "'all' is a reserved word: choose another name");
        snprintf(step->name, sizeof(step->name), "%s", text);
    }
    if (find_name(names, step->name) < names->count)
        return reader_refuse(reader, name ? name : node,
                             "'%s' is already active: choose another name, or end it first",
                             step->name);
    names->steps[names->count++] = step;
    if (step_has_link_fault(action->action))
        snprintf(step->fault.name, sizeof(step->fault.name), "%s", step->name);
    return 0;
}

int timeline_read_within(const struct reader *reader, const struct document_node *value,
                         uint64_t default_ns, struct experiment_step *step)
{
    const struct document_node *within = document_get(value, "within");
    step->within_ns = default_ns;
    return within ? reader_duration(reader, within, "within", NS_PER_MS, 3600 * NS_PER_S,
                                    &step->within_ns)
                  : 0;
}

[[nodiscard]]
static int read_length(const struct reader *reader, const struct document_node *node,
                       const char *word, struct experiment_step *step)
{
    uint64_t duration_ns = reader->experiment->duration_ns;
    char duration[UNITS_TEXT_MAX];
    if (!step_lasts(step))
        return reader_refuse(reader, node, "this '%s' begins no fault that could end: remove 'for'",
                             word);
    int result = reader_duration(reader, node, "for", 1, UINT64_MAX, &step->for_ns);
    if (!result && step->for_ns > duration_ns - step->at_ns)
        return reader_refuse(reader, node,
                             "the fault would end after the run, whose duration is %s: shorten "
                             "'for', or remove it",
                             units_format_duration(duration_ns, duration));
    return result;
}

/* Returns why the step cannot wait for another leader, or NULL. */
static const char *why_no_takeover(const struct experiment *experiment,
                                   const struct experiment_step *step)
{
    if (!step_lasts(step))
        return "this step begins no fault that could end: remove 'until'";
    if (step->awaited_writes && !experiment_sends_writes(experiment))
        return "this 'until' needs a workload whose clients write";
    if (step->reads_back && !experiment_can_read_back(experiment))
        return "'until: read back' needs the workload unique-keys: write 'until: 4 writes' instead";
    if (!experiment->cluster.leader_line && !step->awaits_service && !step->awaited_writes)
        return "'until' needs nodes that report their roles: add 'leader' to the cluster, or "
               "'role' to its client";
    if (step->at_ns < experiment->startup_ns)
        return "a fault during the startup cannot wait for a leader: remove 'until'";
    return NULL;
}

/* Returns the number in a text such as "4 writes", or 0. */
static unsigned parse_writes(const char *text)
{
    char *unit;
    unsigned long count = strtoul(text, &unit, 10);
    if (*text < '1' || *text > '9' || count > STEP_WRITES_MAX)
        return 0;
    return strcmp(unit, " writes") == 0 || strcmp(unit, " write") == 0 ? (unsigned)count : 0;
}

/* Reads `until` and `limit`, after `for`. */
[[nodiscard]]
static int read_until(const struct reader *reader, const struct document_node *node,
                      struct experiment_step *step)
{
    const struct document_node *until = document_get(node, "until");
    const struct document_node *limit = document_get(node, "limit");
    if (limit && !limits_wait("limit", limit))
        limit = NULL;
    if (!until)
        return limit ? reader_refuse(reader, limit, "'limit' needs 'until: new leader'") : 0;
    step->awaits_steady = strcmp(until->text ?: "", "steady") == 0;
    step->awaits_service = step->awaits_steady || strcmp(until->text ?: "", "others serve") == 0;
    step->reads_back = strcmp(until->text ?: "", "read back") == 0;
    step->awaited_writes =
        step->reads_back ? STEP_READ_BACK_WRITES : parse_writes(until->text ?: "");
    if (!step->awaits_service && !step->awaited_writes &&
        strcmp(until->text ?: "", "new leader") != 0)
        return reader_refuse(
            reader, until,
            "'until' must be 'new leader', 'others serve', 'steady', 'read back', or 'N writes' "
            "with a number from 1 to %d: use 'for' to give a fixed length",
            STEP_WRITES_MAX);
    const char *reason = why_no_takeover(reader->experiment, step);
    if (reason)
        return reader_refuse(reader, until, "%s", reason);
    uint64_t left_ns = reader->experiment->duration_ns - step->at_ns;
    if (!step->for_ns)
        step->for_ns =
            min_uint64(left_ns, step->awaited_writes ? STEP_WRITES_FOR_NS : STEP_UNTIL_FOR_NS);
    step->limit_ns = STEP_UNTIL_LIMIT_NS;
    int result = limit ? reader_duration(reader, limit, "limit", NS_PER_MS, 24 * 3600 * NS_PER_S,
                                         &step->limit_ns)
                       : 0;
    char longest[UNITS_TEXT_MAX], beyond[UNITS_TEXT_MAX];
    if (!result && step->for_ns >= step->limit_ns)
        return reader_refuse(reader, limit ? limit : until,
                             "the limit of %s includes the %s after the failover, and leaves no "
                             "time to wait: raise 'limit', or shorten 'for'",
                             units_format_duration(step->limit_ns, longest),
                             units_format_duration(step->for_ns, beyond));
    return result;
}

/* Reads `at`, which is a duration or the word "end". A step with a trigger may lack it. */
[[nodiscard]]
static int read_time(const struct reader *reader, const struct document_node *node,
                     struct experiment_step *step)
{
    const struct document_node *at = document_get(node, "at");
    step->is_final = at && at->text && strcmp(at->text, "end") == 0;
    if (!step->is_final && step > reader->experiment->steps && step[-1].is_final)
        return reader_refuse(reader, at ? at : node,
                             "this step follows one with 'at: end': put the steps in time order");
    if (!step->is_final)
        return at ? reader_duration(reader, at, "at", 0, UINT64_MAX, &step->at_ns) : 0;
    step->at_ns = reader->experiment->duration_ns;
    return step_is_check(step->action)
               ? 0
               : reader_refuse(reader, at,
                               "only a 'check' can have 'at: end': write a time such as 5s");
}

[[nodiscard]]
static int read_leader(const struct reader *reader, const struct document_node *node,
                       struct experiment_step *step)
{
    if (!reader->experiment->cluster.leader_line && !experiment_sends_writes(reader->experiment))
        return reader_refuse(reader, node, "the nodes report no roles: remove 'leader'");
    if (!node->text || strcmp(node->text, STEP_NO_LEADER) != 0)
        return reader_node_name(reader, node, "leader", step->leader);
    snprintf(step->leader, sizeof(step->leader), STEP_NO_LEADER);
    return 0;
}

[[nodiscard]]
static int read_series(const struct reader *reader, const struct document_node *node,
                       struct experiment_step *step)
{
    int64_t series = 0;
    if (!step->for_ns)
        return reader_refuse(reader, node, "a step of a series must end by itself: add 'for'");
    int result = reader_integer(reader, node, "series", 1, SERIES_MAX, &series);
    step->series = (unsigned)series;
    return result;
}

[[nodiscard]]
static int read_step(struct timeline *timeline, const struct document_node *node,
                     uint64_t previous_ns, struct document *scratch)
{
    const struct reader *reader = timeline->reader;
    struct experiment *experiment = reader->experiment;
    struct experiment_step *step = &experiment->steps[experiment->step_count++];
    const struct action *action;
    const struct document_node *value = NULL, *at;
    int result = find_action(timeline, node, &action, &value);
    if (result)
        return result;
    step->action = action->action;
    step->line = node->line;
    step->column = node->column;
    at = document_get(node, "at");
    step->at_ns = previous_ns;
    result = read_time(reader, node, step);
    if (result)
        return result;
    char before[UNITS_TEXT_MAX];
    if (step->at_ns < previous_ns)
        return reader_refuse(
            reader, at, "'%s' is earlier than the previous step (%s): put the steps in time order",
            at->text, units_format_duration(previous_ns, before));
    if (step->at_ns > experiment->duration_ns)
        return reader_refuse(reader, at, "'%s' is after the end of the run: the duration is %s",
                             at->text, units_format_duration(experiment->duration_ns, before));
    bool ends = step_type_of(step->action)->role == STEP_ENDS_FAULT;
    if (step->at_ns == experiment->duration_ns && !ends && !step->is_final)
        return reader_refuse(
            reader, at ? at : node,
            "'%s' can have no effect at the very end of the run: the duration is %s", action->word,
            units_format_duration(experiment->duration_ns, before));
    expire_names(&timeline->partitions, step->at_ns);
    expire_names(&timeline->faults, step->at_ns);
    if (words_apply(step->action, value))
        result = words_read(reader, action->word, &node, step, scratch);
    else
        result = action->read ? action->read(reader, value, step) : read_end(timeline, value, step);
    if (!result)
        result = trigger_read(reader, node, step);
    if (!result && document_get(node, "for"))
        result = read_length(reader, document_get(node, "for"), action->word, step);
    if (!result)
        result = read_until(reader, node, step);
    if (!result && document_get(node, "leader"))
        result = read_leader(reader, document_get(node, "leader"), step);
    if (!result && document_get(node, "series"))
        result = read_series(reader, document_get(node, "series"), step);
    if (!result)
        result = read_name(timeline, node, action, step);
    if (!result)
        step->text = step_text(action->word, value);
    return result;
}

/* Returns when the fault of a step ends: by its `for`, by a clear, or with the run. */
static uint64_t fault_end_ns(const struct experiment *experiment, size_t index)
{
    const struct experiment_step *fault = &experiment->steps[index];
    uint64_t end_ns = fault->for_ns ? fault->at_ns + fault->for_ns : experiment->duration_ns;
    for (size_t i = index + 1; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        if (step->at_ns < end_ns && step_is_ended_by(fault, step))
            return step->at_ns;
    }
    return end_ns;
}

/* Refuses a fault that ends before it first acts. A flap, for example, begins with the link up. */
[[nodiscard]]
static int check_quiet(const struct reader *reader, const struct document_node *node, size_t index)
{
    const struct experiment *experiment = reader->experiment;
    const struct experiment_step *step = &experiment->steps[index];
    char quiet[UNITS_TEXT_MAX], there[UNITS_TEXT_MAX];
    if (!step_has_link_fault(step->action) || !fault_type_of(step->fault.type)->quiet_ns)
        return 0;
    uint64_t quiet_ns = fault_type_of(step->fault.type)->quiet_ns(&step->fault);
    uint64_t there_ns = fault_end_ns(experiment, index) - step->at_ns;
    if (quiet_ns < there_ns || quiet_ns < step->limit_ns)
        return 0;
    return reader_refuse(reader, node,
                         "the %s fault has no effect for the first %s, but ends after %s: make it "
                         "act sooner, or end it later",
                         fault_type_of(step->fault.type)->name,
                         units_format_duration(quiet_ns, quiet),
                         units_format_duration(there_ns, there));
}

uint64_t experiment_longest_halt_ns(const struct experiment *experiment)
{
    uint64_t halt_ns = experiment_nemesis_forces_failover(experiment) ? STEP_UNTIL_LIMIT_NS : 0;
    if (experiment->nemesis.kinds >> NEMESIS_COMPOUND & 1)
        halt_ns += NEMESIS_COMPOUND_DURATIONS * experiment->duration_ns + 4 * STEP_UNTIL_LIMIT_NS;
    for (size_t i = 0; i < experiment->step_count; i++) {
        halt_ns += experiment->steps[i].limit_ns;
        if (experiment->audit.follows_each_fault)
            halt_ns += experiment->audit.within_ns;
    }
    return halt_ns;
}

int experiment_read_timeline(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    if (node->kind == DOCUMENT_SCALAR && node->empty)
        return 0;
    int result = reader_check_list(reader, node, "timeline", 0, EXPERIMENT_STEPS_MAX);
    if (result)
        return result;
    experiment->steps = memory_allocate_zeroed(node->count, sizeof(experiment->steps[0]));
    struct timeline *timeline = memory_allocate_zeroed(1, sizeof(*timeline));
    timeline->reader = reader;
    list_actions(timeline);
    uint64_t previous_ns = 0;
    for (size_t i = 0; i < node->count && !result; i++) {
        struct document scratch = {0};
        result = read_step(timeline, shorthand_join_groups(reader, node->items[i], &scratch),
                           previous_ns, &scratch);
        document_free(&scratch);
        previous_ns = experiment->steps[i].at_ns;
    }
    for (size_t i = 0; i < node->count && !result; i++)
        result = check_quiet(reader, node->items[i], i);
    free(timeline);
    return result;
}
