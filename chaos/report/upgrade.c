#include "chaos/report/upgrade.h"

#include <string.h>

#include "chaos/report/json_fields.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"

enum { SUSPECTS_MAX = 3 };

struct old_run {
    json_t *journal;
    const struct history *history;
};

static int64_t time_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return strcmp(json_text_at(object, key), text) == 0;
}

static json_t *expectations_of(const json_t *journal)
{
    return json_object_get(json_object_get(journal, "verdict"), "expectations");
}

/* ---- the experiment and its steps ------------------------------------------------------------ */

/* The history marks accounts and counters, which are the workloads with charts of their own. */
static void name_workload(const struct old_run *run)
{
    const struct history *history = run->history;
    json_t *experiment = json_object_get(run->journal, "experiment");
    if (json_object_get(experiment, "workload"))
        return;
    if (history->txns && history->txns->balances)
        json_object_set_new(experiment, "workload", json_string("bank"));
    else if (history->count && strcmp(history->operations[0].key, HISTORY_COUNTER_KEY) == 0)
        json_object_set_new(experiment, "workload", json_string("counter"));
}

void upgrade_replay(struct experiment *replay, const json_t *journal)
{
    const json_t *words = json_object_get(json_object_get(journal, "experiment"), "arguments");
    if (replay->arguments.count > 0)
        return;
    for (size_t i = 0; json_is_string(json_array_get(words, i)); i++)
        ARRAY_APPEND(replay->arguments.items, replay->arguments.count,
                     memory_copy_text(json_text(json_array_get(words, i))));
}

static void mark_steps_that_can_fail(json_t *journal)
{
    json_t *step;
    size_t i;
    json_array_foreach(json_object_get(journal, "timeline"), i, step)
    {
        const char *became = json_text_at(step, "became");
        bool can_fail = strncmp(became, "run ", 4) == 0 || strncmp(became, "stop ", 5) == 0;
        if (!json_object_get(step, "can_fail"))
            json_object_set_new(step, "can_fail", json_boolean(can_fail));
    }
}

static int64_t find_step_time(const json_t *step)
{
    return time_at(step, "acted_ns") ?: time_at(step, "began_ns");
}

/* The explanation ended with its reason, which had this label. */
static void extract_reason(json_t *journal)
{
    static const char label[] = "  why: ";
    const char *found = strstr(json_text_at(journal, "explanation"), label);
    if (found && !json_object_get(journal, "reason"))
        json_object_set_new(journal, "reason", json_string(found + strlen(label)));
}

/* ---- what the periods reveal ----------------------------------------------------------------- */

static json_t *list_links_between_sides(json_t *nodes)
{
    json_t *links = json_array(), *sender, *receiver;
    const char *from, *to;
    json_object_foreach(nodes, from, sender)
    {
        json_object_foreach(nodes, to, receiver)
        {
            if (!has_text(receiver, "side", json_text_at(sender, "side")))
                json_array_append_new(links, json_sprintf("%s->%s", from, to));
        }
    }
    return links;
}

static json_t *list_cuts(const json_t *journal)
{
    json_t *cuts = json_array(), *period;
    size_t i;
    json_array_foreach(json_object_get(journal, "periods"), i, period)
    {
        json_t *links = list_links_between_sides(json_object_get(period, "nodes"));
        json_array_append_new(cuts,
                              json_pack("{s:I, s:o}", "time_ns",
                                        (json_int_t)time_at(period, "begin_ns"), "links", links));
    }
    return cuts;
}

/* `node` is NULL for a fault of the whole cluster. */
static json_t *add_fault(json_t *faults, size_t step, const char *kind, const char *node,
                         json_int_t begin_ns)
{
    json_t *fault = json_pack("{s:I, s:s, s:s?, s:I, s:I}", "step", (json_int_t)step, "kind", kind,
                              "node", node, "begin_ns", begin_ns, "end_ns", begin_ns);
    json_array_append_new(faults, fault);
    return fault;
}

/* Returns the index of the last step that began by that time. */
static size_t find_last_step(const json_t *journal, int64_t at_ns)
{
    const json_t *step;
    size_t i, last = 0;
    json_array_foreach(json_object_get(journal, "timeline"), i, step)
    {
        if (*json_text_at(step, "became") && time_at(step, "began_ns") <= at_ns)
            last = i;
    }
    return last;
}

/* A node has a fault for as long as it is down, or is in the minority. */
static void add_faults_of_node(const json_t *journal, const char *node, json_t *faults)
{
    json_t *lasting = NULL, *period;
    size_t i;
    json_array_foreach(json_object_get(journal, "periods"), i, period)
    {
        const json_t *state = json_object_get(json_object_get(period, "nodes"), node);
        bool is_down = json_is_false(json_object_get(state, "alive"));
        const char *kind = is_down ? "process" : "partition";
        int64_t begin_ns = time_at(period, "begin_ns");
        if (!is_down && !has_text(state, "side", "minority"))
            lasting = NULL;
        else if (!has_text(lasting, "kind", kind))
            lasting = add_fault(faults, find_last_step(journal, begin_ns), kind, node, begin_ns);
        if (lasting)
            json_object_set(lasting, "end_ns", json_object_get(period, "end_ns"));
    }
}

/* The steps do not name their nodes, so each is a moment of the whole cluster. */
static json_t *list_faults(const json_t *journal)
{
    json_t *faults = json_array(), *item;
    size_t i;
    json_array_foreach(json_object_get(journal, "timeline"), i, item)
    {
        if (*json_text_at(item, "became"))
            add_fault(faults, i, "", NULL, time_at(item, "began_ns"));
    }
    json_array_foreach(json_object_get(json_object_get(journal, "experiment"), "nodes"), i, item)
    {
        add_faults_of_node(journal, json_text(item), faults);
    }
    return faults;
}

/* ---- the time of a failure ------------------------------------------------------------------- */

struct moment {
    int64_t time_ns;  /* This is 0 if the moment is unknown. */
    const char *node; /* This may be NULL. */
};

/* Today, a violation always has the member `node`. */
static bool is_undated(const json_t *expectation)
{
    const json_t *violation = json_object_get(expectation, "violation");
    return has_verdict(expectation, VERDICT_FAIL) && !json_object_get(violation, "node") &&
           !time_at(violation, "time_ns");
}

static int64_t since_start(const struct old_run *run, uint64_t at_ns)
{
    return (int64_t)(at_ns - number_of(run->journal, "history_origin_ns"));
}

static struct moment find_end(const struct old_run *run, const struct history_operation *operation)
{
    bool has_ended = operation->settled_ns != HISTORY_NEVER;
    return (struct moment){
        since_start(run, has_ended ? operation->settled_ns : operation->invoke_ns),
        operation->node};
}

/* Returns NULL if the history lacks the operation. */
static const struct history_operation *find_evidence(const struct old_run *run, const json_t *index)
{
    size_t place = (size_t)json_integer_value(index);
    return place < run->history->count ? &run->history->operations[place] : NULL;
}

/* A final read only reveals what has happened earlier, so it counts only if it comes first. */
static struct moment find_end_of_evidence(const struct old_run *run, const json_t *expectation)
{
    const json_t *experiment = json_object_get(run->journal, "experiment"), *index;
    uint64_t load_ns = number_of(experiment, "duration_ns") + number_of(experiment, "halted_ns");
    struct moment last = {0};
    size_t i;
    json_array_foreach(json_object_get(expectation, "evidence"), i, index)
    {
        const struct history_operation *operation = find_evidence(run, index);
        if (!operation || (last.node && since_start(run, operation->invoke_ns) > (int64_t)load_ns))
            continue;
        if (find_end(run, operation).time_ns > last.time_ns)
            last = find_end(run, operation);
    }
    return last;
}

/* Finds the first check that failed, or else the first crash. */
static struct moment find_event(const json_t *journal)
{
    const json_t *item;
    size_t i;
    json_array_foreach(json_object_get(journal, "timeline"), i, item)
    {
        if (has_text(item, "proof", "violated"))
            return (struct moment){.time_ns = find_step_time(item)};
    }
    json_array_foreach(json_object_get(journal, "exits"), i, item)
    {
        if (!json_is_true(json_object_get(item, "excused")))
            return (struct moment){time_at(item, "time_ns"), json_text_at(item, "node")};
    }
    return (struct moment){0};
}

/* Finds the node's last success, if it has failed all its later requests. */
static struct moment find_last_success(const struct old_run *run, const char *node)
{
    struct moment last = {0};
    bool serves = true;
    for (size_t i = 0; i < run->history->count; i++) {
        const struct history_operation *operation = &run->history->operations[i];
        if (strcmp(operation->node, node) != 0)
            continue;
        serves = operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH;
        if (serves)
            last = find_end(run, operation);
    }
    if (serves)
        return (struct moment){0};
    return last;
}

/* Finds the beginning of an outage that has lasted until the audit. */
static struct moment find_outage(const struct old_run *run)
{
    const json_t *audit = json_object_get(json_object_get(run->journal, "verdict"), "audit");
    const json_t *nodes = json_object_get(json_object_get(run->journal, "experiment"), "nodes");
    struct moment first = {0};
    if (!json_is_false(json_object_get(audit, "serves")))
        return first;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        struct moment own = find_last_success(run, json_text(json_array_get(nodes, i)));
        if (own.time_ns && (!first.time_ns || own.time_ns < first.time_ns))
            first = own;
    }
    return first;
}

static void set_moment(json_t *expectation, struct moment moment)
{
    if (!moment.time_ns)
        return;
    if (!json_object_get(expectation, "violation"))
        json_object_set_new(expectation, "violation", json_object());
    json_object_update_new(
        json_object_get(expectation, "violation"),
        json_pack("{s:I, s:s?}", "time_ns", (json_int_t)moment.time_ns, "node", moment.node));
}

/* An event or an outage may belong to any failure, so it is used only if none has a time. */
static void date_failures(const struct old_run *run)
{
    json_t *expectation, *undated = NULL;
    bool has_time = false;
    size_t i;
    json_array_foreach(expectations_of(run->journal), i, expectation)
    {
        if (is_undated(expectation))
            set_moment(expectation, find_end_of_evidence(run, expectation));
        if (is_undated(expectation))
            undated = undated ?: expectation;
        else
            has_time |= has_verdict(expectation, VERDICT_FAIL);
    }
    if (!undated || has_time)
        return;
    struct moment event = find_event(run->journal);
    set_moment(undated, event.time_ns ? event : find_outage(run));
}

/* ---- the suspected faults -------------------------------------------------------------------- */

static bool has_evidence_between(const struct old_run *run, const json_t *expectation,
                                 int64_t after_ns, int64_t until_ns)
{
    const json_t *index;
    size_t i;
    json_array_foreach(json_object_get(expectation, "evidence"), i, index)
    {
        const struct history_operation *operation = find_evidence(run, index);
        int64_t end_ns = operation ? find_end(run, operation).time_ns : INT64_MIN;
        if (after_ns < end_ns && end_ns <= until_ns)
            return true;
    }
    return false;
}

/* Suspects the last fault before the violation, and the first in each gap of its counterexample.
 * The latest one comes first. */
static void suspect_faults(const struct old_run *run, const json_t *expectation)
{
    json_t *violation = json_object_get(expectation, "violation"), *step;
    if (!time_at(violation, "time_ns") || json_object_get(violation, "faults"))
        return;
    json_t *faults = json_array();
    int64_t previous_ns = INT64_MIN;
    bool opens_gap = true;
    size_t i;
    json_array_foreach(json_object_get(run->journal, "timeline"), i, step)
    {
        int64_t at_ns = find_step_time(step);
        if (!json_is_true(json_object_get(step, "is_fault")) ||
            has_text(step, "proof", "unproved") || at_ns > time_at(violation, "time_ns"))
            continue;
        if (!opens_gap)
            json_array_remove(faults, 0);
        json_array_insert_new(faults, 0,
                              json_pack("{s:I, s:s, s:I}", "step", (json_int_t)i, "fault",
                                        json_text_at(step, "became"), "time_ns",
                                        (json_int_t)at_ns));
        opens_gap = has_evidence_between(run, expectation, previous_ns, at_ns);
        previous_ns = at_ns;
    }
    while (json_array_size(faults) > SUSPECTS_MAX)
        json_array_remove(faults, SUSPECTS_MAX);
    if (json_array_size(faults))
        json_object_set(violation, "faults", faults);
    json_decref(faults);
}

/* ---- whole files ----------------------------------------------------------------------------- */

/* The only list of causes had one entry for each expectation. */
static void upgrade_totals(json_t *totals)
{
    json_t *causes = json_object_get(totals, "causes");
    if (causes && !json_object_get(totals, "distinct_causes"))
        json_object_set(totals, "distinct_causes", causes);
    json_object_del(totals, "causes");
}

bool upgrade_needs_history(const json_t *journal)
{
    const json_t *expectation;
    size_t i;
    json_array_foreach(expectations_of(journal), i, expectation)
    {
        const json_t *violation = json_object_get(expectation, "violation");
        if (json_object_get(expectation, "evidence") && !json_object_get(violation, "faults") &&
            has_verdict(expectation, VERDICT_FAIL))
            return true;
        if (is_undated(expectation))
            return true;
    }
    return !json_object_get(json_object_get(journal, "experiment"), "workload");
}

void upgrade_journal(json_t *journal, const struct history *history)
{
    const struct old_run run = {journal, history};
    const json_t *expectation;
    size_t i;
    name_workload(&run);
    mark_steps_that_can_fail(journal);
    extract_reason(journal);
    if (!json_object_get(journal, "cuts"))
        json_object_set_new(journal, "cuts", list_cuts(journal));
    if (!json_object_get(journal, "faults"))
        json_object_set_new(journal, "faults", list_faults(journal));
    date_failures(&run);
    json_array_foreach(expectations_of(journal), i, expectation) suspect_faults(&run, expectation);
    upgrade_totals(json_object_get(json_object_get(journal, "verdict"), "searched"));
}

void upgrade_summary(json_t *state)
{
    const json_t *tests = json_object_get(state, "tests");
    upgrade_totals(json_object_get(json_object_get(state, "search"), "searched"));
    for (size_t i = 0; i < json_array_size(tests); i++)
        upgrade_totals(json_object_get(json_array_get(tests, i), "totals"));
}

/* Only the first seeds that failed an expectation had its violation. The later ones get the first
 * of those, and so count for its cause. */
void upgrade_seed(json_t *result, json_t *violations)
{
    json_t *expectation;
    size_t i;
    json_array_foreach(json_object_get(result, "expectations"), i, expectation)
    {
        const char *text = json_text_at(expectation, "expectation");
        json_t *own = json_object_get(expectation, "violation");
        json_t *first = json_object_get(violations, text);
        if (own && !first)
            json_object_set(violations, text, own);
        if (first && !own && has_verdict(expectation, VERDICT_FAIL))
            json_object_set(expectation, "violation", first);
    }
}
