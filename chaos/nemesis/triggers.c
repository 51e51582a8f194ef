/* Of the timeline's steps, only the next one with a trigger looks at the lines. Its match stays in
 * its record until the step is played. A match is dropped if earlier steps hold that step up,
 * because a fault that comes long after its line would test something else. */
#include "chaos/nemesis/triggers.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/random/generator.h"
#include "proxy/base/log_pattern.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

struct matcher {
    const char *pattern; /* the source of `compiled`, or NULL */
    struct log_pattern compiled;
};

struct triggers {
    struct matcher step, random[EXPERIMENT_TRIGGERS_MAX];
    struct text lines;
    uint64_t polled_ns;
};

static void clear_matcher(struct matcher *matcher)
{
    if (matcher->pattern)
        log_pattern_free(&matcher->compiled);
    matcher->pattern = NULL;
}

/* `lines` has a NUL after each line. */
static bool has_match(struct matcher *matcher, const char *pattern, const struct text *lines)
{
    if (matcher->pattern != pattern) {
        clear_matcher(matcher);
        if (!log_pattern_compile(&matcher->compiled, pattern))
            return false;
        matcher->pattern = pattern;
    }
    for (size_t at = 0; at < lines->length; at += strlen(lines->data + at) + 1)
        if (lines->data[at] &&
            log_pattern_matches(&matcher->compiled, lines->data + at, strlen(lines->data + at), 0))
            return true;
    return false;
}

static void split_lines(struct text *lines)
{
    for (size_t i = 0; i < lines->length; i++) {
        char *at = &lines->data[i];
        if (*at == '\0')
            *at = ' ';
        else if (*at == '\n' || (*at == '\r' && at[1] == '\n'))
            *at = '\0';
    }
}

struct triggers *triggers_create(const struct nemesis *nemesis)
{
    if (!nemesis->setup.experiment->has_triggers || !nemesis->cluster->read_log)
        return NULL;
    struct triggers *triggers = memory_allocate_zeroed(1, sizeof(*triggers));
    triggers->polled_ns = nemesis->setup.start_ns;
    return triggers;
}

void triggers_destroy(struct triggers *triggers)
{
    if (!triggers)
        return;
    clear_matcher(&triggers->step);
    for (size_t i = 0; i < EXPERIMENT_TRIGGERS_MAX; i++)
        clear_matcher(&triggers->random[i]);
    text_free(&triggers->lines);
    free(triggers);
}

/* ---- waiting for lines ----------------------------------------------------------------------- */

/* Returns the time on the timeline from which lines count for the step. */
static uint64_t armed_at_ns(const struct experiment_step *step)
{
    return step->at_ns > step->when.early_ns ? step->at_ns - step->when.early_ns : 0;
}

/* Returns the record of the step that needs a line now, or NULL. */
static struct nemesis_record *find_armed(struct nemesis *nemesis)
{
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        struct nemesis_record *record = &nemesis->records[i];
        const struct experiment_step *step = record->step;
        if (record->owned_step || !step_has_trigger(step))
            continue;
        if (nemesis_awaits_readiness(nemesis, record))
            return NULL;
        if (i > nemesis->played &&
            nemesis_now(nemesis) > record->match.seen_ns + step->when.after_ns + NEMESIS_TICK_NS)
            record->match.seen_ns = 0;
        return !record->match.seen_ns && nemesis_is_due(nemesis, armed_at_ns(step)) ? record : NULL;
    }
    return NULL;
}

/* The last lines of a node can arrive when it is already down. */
static bool accepts_writer(const struct nemesis *nemesis, const struct experiment_step *step,
                           size_t node)
{
    const char *name = nemesis->setup.experiment->cluster.nodes[node];
    return (!step->when.node[0] || strcmp(step->when.node, name) == 0) &&
           (!step_uses(step, EXPERIMENT_NODE_WRITER) || nemesis_accepts(nemesis, step, node));
}

bool triggers_poll(struct nemesis *nemesis)
{
    const struct experiment_nemesis *options = &nemesis->setup.experiment->nemesis;
    struct triggers *triggers = nemesis->triggers;
    if (!triggers)
        return false;
    struct nemesis_record *armed = find_armed(nemesis);
    struct nemesis_match match = {nemesis_now(nemesis), .absent_ns = triggers->polled_ns};
    bool found = false;
    triggers->polled_ns = match.seen_ns;
    for (; match.writer < nemesis->state.count; match.writer++) {
        text_clear(&triggers->lines);
        nemesis->cluster->read_log(nemesis->context, match.writer, &triggers->lines);
        split_lines(&triggers->lines);
        if (armed && accepts_writer(nemesis, armed->step, match.writer) &&
            has_match(&triggers->step, armed->step->when.pattern, &triggers->lines)) {
            armed->match = match;
            armed->match.armed_ns = nemesis->origin_ns + armed_at_ns(armed->step);
            armed = NULL;
            found = true;
        }
        for (size_t i = 0; i < options->trigger_count; i++)
            if (has_match(&triggers->random[i], options->triggers[i], &triggers->lines))
                found |= reaction_note_line(nemesis->generator, i, match);
    }
    return found;
}

enum trigger_state triggers_check(struct nemesis *nemesis, uint64_t *next_ns)
{
    struct nemesis_record *record = &nemesis->records[nemesis->played];
    const struct experiment_step *step = record->step;
    uint64_t until_ns = record->match.seen_ns + step->when.after_ns;
    if (!record->match.seen_ns) {
        if (!nemesis_is_due(nemesis, step->at_ns))
            return TRIGGER_WAITING;
        until_ns = nemesis->origin_ns + step->at_ns + step->when.within_ns;
    }
    if (nemesis_now(nemesis) >= until_ns)
        return record->match.seen_ns ? TRIGGER_FIRED : TRIGGER_MISSED;
    *next_ns = until_ns < *next_ns ? until_ns : *next_ns;
    return TRIGGER_WAITING;
}

/* ---- lines that never come ------------------------------------------------------------------- */

static void mark_skipped(struct nemesis_record *record, const char *limit)
{
    const struct experiment_trigger *when = &record->step->when;
    struct text evidence = {0};
    if (step_has_trigger(record->step))
        text_append(&evidence, "no line in the log of %s matched \"%s\" %s",
                    when->node[0] ? when->node : "any node", when->pattern, limit);
    else
        text_append(&evidence, "there is no writer, because the last trigger did not fire");
    record->is_skipped = true;
    record->proof = NEMESIS_UNPROVED;
    record->evidence = evidence.data;
}

void triggers_skip_step(struct nemesis *nemesis)
{
    struct nemesis_record *record = &nemesis->records[nemesis->played++];
    const struct experiment_trigger *when = &record->step->when;
    struct text limit = {0}, description = {0};
    char within[UNITS_TEXT_MAX];
    text_append(&limit, "within %s",
                units_format_duration(when->early_ns + when->within_ns, within));
    mark_skipped(record, text_get(&limit));
    text_free(&limit);
    text_append(&description, "skipped '%s'", record->step->text);
    record->description = description.data;
    record->began_ns = record->played_ns = nemesis_now(nemesis);
    record->halted_ns = nemesis->periods.halted_ns;
    record->match.armed_ns = nemesis->origin_ns + armed_at_ns(record->step);
    nemesis->memory.meant[EXPERIMENT_NODE_WRITER] = 0;
}

void triggers_finish(struct nemesis *nemesis)
{
    for (size_t i = nemesis->played; i < nemesis->record_count; i++)
        if (!nemesis->records[i].owned_step && step_has_trigger(nemesis->records[i].step))
            mark_skipped(&nemesis->records[i], "in time before the run ended");
}

/* ---- steps that were triggered --------------------------------------------------------------- */

void triggers_describe(const struct nemesis *nemesis, const struct nemesis_record *record,
                       struct text *out)
{
    uint64_t delay_ns = nemesis_now(nemesis) - record->match.absent_ns;
    if (record->match.seen_ns)
        text_append(out, ", %llu ms after %s logged \"%s\"",
                    (unsigned long long)((delay_ns + NS_PER_MS / 2) / NS_PER_MS),
                    nemesis->setup.experiment->cluster.nodes[record->match.writer],
                    record->step->when.pattern);
}

/* Returns whether the words `writer` and `rest` are enough to select the same nodes again. */
static bool is_relative_to_writer(const struct nemesis *nemesis, const struct experiment_step *step,
                                  const struct selection *selection, node_set writer)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    node_set rest = node_set_all(nemesis->state.count) & ~writer;
    for (size_t g = 0; g < step->group_count; g++)
        if (selection->groups[g] != writer && selection->groups[g] != rest &&
            !select_outside(&step->groups[g], 0))
            return false;
    /* A node may be called "writer", and a replay does not know which nodes were spared. */
    return !step->shape &&
           nemesis_find_node(&experiment->cluster, "writer") == nemesis->state.count &&
           !experiment->nemesis.spared && !experiment->nemesis.spares_majority;
}

void triggers_keep_writer(const struct nemesis *nemesis, struct nemesis_record *record,
                          const struct selection *selection, node_set writer)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    struct experiment_step *named = record->named;
    bool has_trigger = step_has_trigger(named);
    if (record->owned_step ? !has_trigger : !step_uses(record->step, EXPERIMENT_NODE_WRITER))
        return;
    /* In a replay, a random trigger between two steps would change the meaning of the word. */
    if (!has_trigger && experiment->nemesis.trigger_count)
        return;
    if (!is_relative_to_writer(nemesis, record->step, selection, writer)) {
        if (has_trigger)
            memcpy(named->when.node, experiment->cluster.nodes[record->match.writer],
                   RULESET_NAME_MAX);
        return;
    }
    for (size_t g = 0; g < named->group_count; g++) {
        if (select_outside(&record->step->groups[g], 0))
            continue;
        named->groups[g].count = 1;
        named->groups[g].members[0] = (struct experiment_selector){
            .kind = selection->groups[g] == writer ? EXPERIMENT_NODE_WRITER : EXPERIMENT_NODE_REST};
    }
}
