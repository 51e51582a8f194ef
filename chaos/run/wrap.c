#include "chaos/run/wrap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/defaults.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/step/external.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/nemesis.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

/* With the time before and after its steps, the record still fits into an experiment. */
#define RECORD_NS (23 * 3600 * NS_PER_S)
#define BASELINE_NS (3 * NS_PER_S)
#define PAUSE_NS (15 * NS_PER_S) /* the longest time without a fault before a step */
#define LAST_NS (60 * NS_PER_S)  /* how long a fault that was never ended lasts at most */
#define QUIET_NS (3 * NS_PER_S)
enum { STEPS_MAX = 1000, EVENTS_MAX = 10000 };

/* ---- the experiment of the run --------------------------------------------------------------- */

static bool needs_load(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->demand == DEMAND_EVENTUAL_SERVICE ||
           (type->input != INPUT_ROLES && type->input != INPUT_PROCESSES &&
            type->input != INPUT_LOGS);
}

/* The file's `check` steps go with its timeline. */
static bool is_kept(const struct experiment_expectation *expectation)
{
    return expectation_type_of(expectation->kind)->input != INPUT_CHECKS;
}

static void copy_expectations(const struct run_wrap *wrap, struct experiment *experiment)
{
    experiment->expectations = NULL;
    experiment->expectation_count = 0;
    for (size_t i = 0; i < wrap->written.expectation_count; i++) {
        struct experiment_expectation copy = wrap->written.expectations[i];
        if (!is_kept(&copy) || (!wrap->has_load && needs_load(&copy)))
            continue;
        copy.text = memory_copy_text(copy.text);
        copy.random_faults = false;
        ARRAY_APPEND(experiment->expectations, experiment->expectation_count, copy);
    }
    if (!wrap->has_load || !experiment->expectation_count)
        experiment_imply(experiment, EXPECT_NO_CRASH);
}

void run_wrap_adapt(struct run_context *context, unsigned clients)
{
    struct run_wrap *wrap = context->options.wrap;
    struct experiment *experiment = &context->experiment;
    defaults_follow_start(experiment, NS_PER_S, true); /* Nothing has been measured yet. */
    wrap->written = *experiment;
    experiment->nemesis = (struct experiment_nemesis){0};
    experiment->step_count = experiment->command_count = 0;
    experiment->duration_ns = experiment->startup_ns = 0;
    experiment->random_faults = experiment->has_default_deadline = experiment->has_triggers = false;
    experiment->always_serving = 0;
    experiment->stack.has_default_recovery = false;
    experiment->virtual.has_stalls = false;
    experiment->failure.is_recorded = false;
    if (!experiment->cluster.localhost)
        experiment->cluster.network = EXPERIMENT_LAB;
    copy_expectations(wrap, experiment);
    if (wrap->has_load)
        return;
    experiment->probe_count = 0;
    experiment->probes_health = false;
    experiment->workload = (struct experiment_workload){.kind = EXPERIMENT_PROBES,
                                                        .is_absent = true,
                                                        .clients = clients,
                                                        .weights = {1},
                                                        .side = EXPERIMENT_WITH_ALL};
    memcpy(experiment->workload.port, wrap->written.workload.port, RULESET_NAME_MAX);
    memcpy(experiment->workload.sentinel, wrap->written.workload.sentinel, RULESET_NAME_MAX);
}

bool run_wrap_use_routes(struct run_context *context)
{
    const struct run_wrap *wrap = context->options.wrap;
    const struct experiment_cluster *written = &wrap->written.cluster;
    if (!cluster_type_of(written->network)->relays_streams || written->has_disks || wrap->subnet)
        return false;
    context->experiment.cluster.network = written->network;
    return true;
}

void run_wrap_restore(struct run_context *context)
{
    const struct experiment *written = &context->options.wrap->written;
    struct experiment *experiment = &context->experiment;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        free(experiment->expectations[i].text);
    free(experiment->expectations);
    experiment->expectations = written->expectations;
    experiment->expectation_count = written->expectation_count;
    experiment->step_count = written->step_count;
    experiment->command_count = written->command_count;
    experiment->probe_count = written->probe_count;
    experiment->workload = written->workload;
    wrap_test_free(&context->options.wrap->test);
}

static uint64_t find_longest_record_ns(const struct experiment *experiment)
{
    uint64_t per_hour = 3600 * (uint64_t)experiment->workload.rate_per_s;
    for (size_t i = 0; i < experiment->probe_count; i++)
        per_hour += 3600 * NS_PER_S * experiment->cluster.node_count /
                    experiment->probes[i].workload.interval_ns;
    uint64_t longest_ns =
        per_hour ? 3600 * NS_PER_S * RUN_WRAP_OPERATIONS_MAX / per_hour : RECORD_NS;
    return longest_ns < RECORD_NS ? longest_ns : RECORD_NS;
}

bool run_wrap_is_full(const struct run_context *context, const struct nemesis *nemesis,
                      size_t role_count)
{
    size_t steps, exits;
    const struct periods *periods = nemesis_periods(nemesis);
    nemesis_records(nemesis, &steps);
    nemesis_exits(nemesis, &exits);
    size_t active = 0;
    while (nemesis_rule(nemesis, active, &(size_t){0}))
        active++;
    return steps >= STEPS_MAX + 2 * active ||
           exits + role_count + periods->count + periods->stall_count >= EVENTS_MAX ||
           monotonic_now_ns() - context->report.observed.start_ns >=
               find_longest_record_ns(&context->experiment);
}

/* ---- the experiment that it leaves ----------------------------------------------------------- */

bool run_wrap_choose_leader(const struct run_context *context, struct experiment *replay)
{
    static const char *const synonyms[] = {"leader", "master", "primary"};
    const struct observations *observed = &context->report.observed;
    struct run_wrap *wrap = context->options.wrap;
    const char *chosen = NULL;
    for (size_t i = 0; i < observed->role_count; i++) {
        const char *role = observed->roles[i].role;
        if (experiment_is_leader_role(&replay->cluster, role))
            return false;
        for (size_t k = 0; k < sizeof(synonyms) / sizeof(synonyms[0]); k++)
            chosen = strcasecmp(role, synonyms[k]) == 0 ? role : chosen;
    }
    if (!chosen || strcmp(replay->cluster.leader_line ?: "", "role:leader") != 0)
        return false;
    snprintf(wrap->leader_line, sizeof(wrap->leader_line), "role:%s", chosen);
    replay->cluster.leader_line = wrap->leader_line;
    return true;
}

static void leave_out_steps(struct experiment *replay, struct text *comments)
{
    size_t count = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        const struct experiment_step *step = &replay->steps[i];
        if (count < EXPERIMENT_STEPS_MAX && step_can_be_written(replay, step))
            replay->steps[count++] = *step;
        else
            plain_append_line(comments, "# A timeline cannot have this step: %s", step->text);
    }
    replay->step_count = count;
}

/* Returns the record of a fault that has had no effect and has changed no node's state, or NULL.
 * The step of a replay shares its groups with the record that it was copied from. */
static const struct nemesis_record *find_futile_record(const struct observations *observed,
                                                       const struct experiment_step *step)
{
    if (!step->groups || !(step_changes_network(step->action) || step_is_setting(step->action)))
        return NULL;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (record->proof == NEMESIS_UNPROVED && record->named &&
            record->named->groups == step->groups)
            return record;
    }
    return NULL;
}

static bool ends_one_of(const struct experiment_step *end, const struct experiment_step *steps,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (step_is_ended_by(&steps[i], end))
            return true;
    return false;
}

/* Every fault of a timeline must have an effect, so a test with these faults could not run. */
static void comment_out_futile_steps(const struct observations *observed, struct experiment *replay,
                                     struct text *comments)
{
    struct text line = {0};
    size_t count = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        const struct experiment_step *step = &replay->steps[i];
        const struct nemesis_record *record = find_futile_record(observed, step);
        bool has_lost_fault = count < i && step_ends_by_name(step->action) && step->name[0] &&
                              !ends_one_of(step, replay->steps, count);
        if (!record && !has_lost_fault) {
            replay->steps[count++] = *step;
            continue;
        }
        if (record)
            plain_append_line(comments, "# This step is left out, because it had no effect: %s",
                              record->evidence ?: "none was observed");
        text_clear(&line);
        step_format(step, &line);
        plain_append_line(comments, "#  - %s", text_get(&line));
    }
    replay->step_count = count;
    text_free(&line);
}

static uint64_t round_up(uint64_t time_ns, uint64_t unit_ns)
{
    return (time_ns + unit_ns - 1) / unit_ns * unit_ns;
}

/* Faults keep their lengths. The run goes on until the longest deadline has passed. */
static void shorten_idle_time(struct experiment *replay, uint64_t length_ns)
{
    uint64_t busy_ns = 0, last_ns = 0, quiet_ns = 0;
    int64_t shift_ns = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        struct experiment_step *step = &replay->steps[i];
        uint64_t end_ns = step_find_end_ns(replay->steps, replay->step_count, i);
        /* Open ports do not show whether a launcher's servers have formed their cluster. */
        uint64_t pause_ns = i == 0 && replay->cluster.localhost ? LAST_NS : PAUSE_NS;
        if (i == 0 && step->at_ns < BASELINE_NS)
            shift_ns = (int64_t)(BASELINE_NS - step->at_ns);
        else if (step->at_ns > busy_ns && step->at_ns - busy_ns > pause_ns)
            shift_ns -= (int64_t)(step->at_ns - busy_ns - pause_ns);
        busy_ns = end_ns > busy_ns ? end_ns : busy_ns;
        last_ns = step->at_ns + step->for_ns > last_ns ? step->at_ns + step->for_ns : last_ns;
        step->at_ns += (uint64_t)shift_ns;
    }
    for (size_t i = 0; i < replay->expectation_count; i++)
        if (replay->expectations[i].within_ns > quiet_ns)
            quiet_ns = replay->expectations[i].within_ns;
    length_ns = length_ns < last_ns + LAST_NS ? length_ns : last_ns + LAST_NS;
    last_ns += quiet_ns + QUIET_NS;
    last_ns = busy_ns == UINT64_MAX && length_ns > last_ns ? length_ns : last_ns;
    replay->duration_ns = round_up(last_ns + (uint64_t)shift_ns, NS_PER_S);
}

/* An unknown store may lose writes by design, and only a load shows whether it does. */
static bool is_undemonstrated(const struct run_wrap *wrap,
                              const struct experiment_expectation *expectation)
{
    return wrap->has_other_requests && !wrap->has_load && wrap->written.cluster.client.calibrates &&
           expectation_type_of(expectation->kind)->concerns_data == EXPECTATION_YES;
}

static void keep_expectations(struct run_wrap *wrap, struct experiment *replay)
{
    replay->expectations = NULL;
    replay->expectation_count = 0;
    for (size_t i = 0; i < wrap->written.expectation_count; i++) {
        const struct experiment_expectation *expectation = &wrap->written.expectations[i];
        if (is_undemonstrated(wrap, expectation))
            text_append(&wrap->test.expectation_notes,
                        "The test does not expect '%s', because the session did not check that. "
                        "Add it to the file, or wrap with --load.\n",
                        optional_skip_prefix(expectation->text));
        else if (is_kept(expectation))
            ARRAY_APPEND(replay->expectations, replay->expectation_count, *expectation);
    }
}

/* The user's own load may give a fault an effect that it lacked in the session. */
static bool has_untried_load(const struct run_wrap *wrap)
{
    const struct experiment *test = &wrap->written;
    bool is_chosen_by_sever =
        wrap->has_other_requests && !test->cluster.client.calibrates && !test->probe_count;
    return !wrap->has_load && !test->workload.is_absent && !is_chosen_by_sever;
}

void run_wrap_make_test(const struct run_context *context, struct experiment *replay,
                        struct text *comments)
{
    const struct experiment *written = &context->options.wrap->written;
    const struct observations *observed = &context->report.observed;
    replay->failure.is_recorded = false; /* It has other times, so it repeats no run exactly. */
    if (!context->options.wrap->has_own_file)
        replay->format = EXPERIMENT_FORMAT;
    replay->workload = written->workload;
    replay->probes = written->probes;
    replay->probe_count = written->probe_count;
    text_clear(&context->options.wrap->test.expectation_notes);
    keep_expectations(context->options.wrap, replay);
    if (!replay->expectation_count) /* The run has one instead. */
        ARRAY_APPEND(replay->expectations, replay->expectation_count,
                     context->experiment.expectations[0]);
    size_t count = replay->step_count;
    wrap_test_expect(context, replay, comments);
    leave_out_steps(replay, comments);
    context->options.wrap->omitted_steps = count - replay->step_count;
    shorten_idle_time(replay, observed->end_ns - observed->start_ns +
                                  context->options.wrap->test.open_fault_ns);
    if (!has_untried_load(context->options.wrap))
        comment_out_futile_steps(observed, replay, comments);
}
