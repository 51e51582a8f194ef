#include "chaos/verdict/judge.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/data/register_loss.h"
#include "chaos/check/log_search.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/verdict/client_advice.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/open_ports.h"
#include "chaos/verdict/probes.h"

void verdict_findings_free(struct verdict_findings *verdicts)
{
    for (size_t i = 0; i < verdicts->result_count; i++)
        check_result_free(&verdicts->results[i]);
    free(verdicts->results);
    for (size_t i = 0; i < verdicts->suspect_count; i++) {
        text_free(&verdicts->suspects[i].reason);
        text_free(&verdicts->suspects[i].message);
    }
    free(verdicts->suspects);
    text_free(&verdicts->explanation);
    text_free(&verdicts->warnings);
}

void verdict_set_run_error(struct verdict_findings *findings, const struct error *error)
{
    if (findings->run_error[0] && !findings->lacks_fault_kind)
        return;
    findings->lacks_fault_kind = false;
    struct error brief = error_without_details(error);
    error_text(error, findings->run_error, sizeof(findings->run_error));
    if (error->details_at)
        error_text(&brief, findings->run_error_summary, sizeof(findings->run_error_summary));
}

/* require_commands demands one success of each command of the random nemesis. */
bool judge_command_may_fail(const struct experiment *experiment,
                            const struct observations *observed,
                            const struct nemesis_record *record)
{
    return step_is_named_command(record->step) && !record->is_skipped &&
           ((record->owned_step && experiment->nemesis.is_random) ||
            nemesis_find_attempts(record->step->name, observed->records, observed->record_count)
                .success);
}

/* A brief network fault may meet no packet, so a series needs an effect only as a whole. */
static bool has_effective_series(const struct observations *observed,
                                 const struct nemesis_record *record)
{
    if (!record->step->series || !step_changes_network(record->step->action) || record->is_skipped)
        return false;
    for (size_t i = 0; i < observed->record_count; i++)
        if (observed->records[i].step->series == record->step->series &&
            observed->records[i].proof == NEMESIS_PROVED)
            return true;
    return false;
}

/* The bypass explains why the fault has met no traffic, and makes the expectations unknown. */
static bool may_be_bypassed(const struct observations *observed, const struct experiment_step *step)
{
    return observed->bypass && observed->bypass->length &&
           (step_type_of(step->action)->family == STEP_PARTITION ||
            step_has_link_fault(step->action));
}

/* Among random and external faults, some are bound to meet idle links or dead nodes. A command
 * that failed, and a node that never responded again, are still not acceptable. */
bool judge_step_blocks(const struct experiment *experiment, const struct observations *observed,
                       const struct nemesis_record *record)
{
    const struct periods *periods = observed->periods;
    enum step_failure on_failure = step_type_of(record->step->action)->on_failure;
    if (record->proof != NEMESIS_UNPROVED || record->is_refused ||
        judge_command_may_fail(experiment, observed, record) ||
        has_effective_series(observed, record) || may_be_bypassed(observed, record->step))
        return false;
    if ((fault_policy_of(experiment)->needs_every_fault && !record->is_external) ||
        on_failure == STEP_BLOCKS_PASS || record->is_skipped)
        return true;
    if (on_failure == STEP_TOLERATED || !periods || periods->count == 0)
        return false;
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        if (node_set_has(record->nodes, i) &&
            node_set_has(periods->items[periods->count - 1].restarting, i))
            return true;
    return false;
}

/* A single random fault may have no effect. But if a required kind has none, the faults probably
 * can't reach this cluster, and the run has not tested what it was asked to. Another seed that
 * passes shows that they can, so searches and suites then excuse this run. */
static void check_fault_kinds(const struct judge *judge)
{
    struct experiment_nemesis usable = judge->experiment->nemesis;
    if (judge->observed->periods && judge->observed->periods->idle_kinds) {
        usable.kinds &= ~judge->observed->periods->idle_kinds;
        text_append(&judge->findings->warnings,
                    "the nodes sent nothing to each other, so no network fault was tested\n");
    }
    struct nemesis_tally tally =
        nemesis_count_kinds(&usable, judge->observed->records, judge->observed->record_count);
    struct error error = {0};
    if (!tally.missing || !judge->observed->periods || judge->findings->run_error[0])
        return;
    enum nemesis_kind kind = 0;
    while (!(tally.missing >> kind & 1))
        kind++;
    if (tally.injected[kind])
        error_set(&error, -EINVAL,
                  "no fault of the kind '%s' had an effect on the nodes (%zu injected): check that "
                  "they %s, or list other kinds in 'faults'",
                  experiment_nemesis_kind_name(kind), tally.injected[kind],
                  experiment_nemesis_kind_advice(kind));
    else
        error_set(&error, -EINVAL,
                  "no fault of the kind '%s' was injected: make the 'duration' longer, or the "
                  "'interval' shorter",
                  experiment_nemesis_kind_name(kind));
    verdict_set_run_error(judge->findings, &error);
    judge->findings->lacks_fault_kind = true;
}

/* The same holds for a command of the random nemesis that has never succeeded. */
static void require_commands(const struct judge *judge)
{
    const struct experiment *experiment = judge->experiment;
    const struct observations *observed = judge->observed;
    struct error error = {0};
    if (!experiment->nemesis.is_random || !observed->periods)
        return;
    for (size_t i = 0; i < experiment->command_count && !judge->findings->run_error[0]; i++) {
        const char *name = experiment->commands[i].name;
        struct nemesis_attempts attempts =
            nemesis_find_attempts(name, observed->records, observed->record_count);
        if (attempts.success)
            continue;
        if (attempts.failure)
            error_set(&error, -EINVAL,
                      "the command '%s' never succeeded (%zu started); at the last attempt: %s",
                      name, attempts.count, attempts.failure->evidence ?: "it was interrupted");
        else
            error_set(&error, -EINVAL,
                      "the command '%s' was never started: check its 'node', or make the "
                      "'duration' longer",
                      name);
        verdict_set_run_error(judge->findings, &error);
        judge->findings->lacks_fault_kind = true;
    }
}

/* A failure before the first fault may be a mistake in the user's own client. */
static void blame_client(const struct judge *judge, const struct check_result *finding)
{
    uint64_t first_fault_ns =
        judge->observed->record_count ? judge->observed->records[0].began_ns : UINT64_MAX;
    if (finding->evidence_count == CHECK_EVIDENCE_MAX)
        return; /* Later operations may have been left out. */
    for (size_t i = 0; i < finding->evidence_count; i++)
        if (judge->observed->history->operations[finding->evidence[i]].settled_ns >= first_fault_ns)
            return;
    text_append(&judge->findings->explanation, "  This happened before any fault was injected.\n");
}

static void explain(const struct judge *judge, bool linearizable,
                    const struct check_result *finding)
{
    bool strings = linearizable && workload_type_of(judge->experiment->workload.kind)->data ==
                                       WORKLOAD_DATA_STRINGS;
    if (linearizable && !strings)
        text_append(&judge->findings->explanation,
                    "  Each row shows a client, a node and an operation, "
                    "with a bar from request to response.\n");
    judge->findings->reason_at =
        finding->reason_at ? judge->findings->explanation.length + finding->reason_at : 0;
    text_append(&judge->findings->explanation, "%s%s", text_get(&finding->explanation),
                strings ? "  Line numbers refer to history.jsonl.\n" : "");
    if (linearizable && system_type_of(judge->experiment->cluster.system)->answers_by_program)
        blame_client(judge, finding);
}

static void quote_responses(const struct judge *judge,
                            const struct experiment_expectation *expectation,
                            struct check_result *result)
{
    const struct experiment_cluster *cluster = &judge->experiment->cluster;
    bool has_patterns =
        system_type_of(cluster->system)->answers_by_program && !cluster->client.command.count;
    bool is_about_values = expectation_type_of(expectation->kind)->input == INPUT_VALUES;
    if (has_patterns && is_about_values && result->verdict == CHECK_FAIL)
        client_advice_append(judge->observed->history, result,
                             result->explanation.length ? &result->explanation : &result->log);
}

/* Other faults might have made a node log the line, so a search can excuse this seed. */
static const char *find_idle_trigger(const struct judge *judge)
{
    const struct experiment_nemesis *nemesis = &judge->experiment->nemesis;
    for (size_t k = 0; k < nemesis->trigger_count; k++)
        if (!nemesis_trigger_had_effect(nemesis->triggers[k], judge->observed->records,
                                        judge->observed->record_count))
            return nemesis->triggers[k];
    return NULL;
}

/* An optional expectation needs no coverage, unless the cluster has stopped serving. */
static void waive_coverage(const struct check_audit *audit, struct check_result *result)
{
    bool is_healthy =
        audit && !audit->found_garbage &&
        (audit->service == CHECK_SERVICE_RESUMED || audit->service == CHECK_SERVICE_NODES_DOWN);
    result->conditions = (struct check_conditions){0};
    result->is_waived =
        check_cause_is_untested(result->cause) && (result->cause != CAUSE_NO_SERVICE || is_healthy);
    if (result->is_waived)
        check_result_set(result, CAUSE_NONE, "not tested by this run");
}

/* Returns the attempt that followed the last success of a command that has stopped working. */
static const struct nemesis_record *find_first_failure(const struct observations *observed,
                                                       const struct nemesis_record *last)
{
    const struct nemesis_record *first = last;
    for (const struct nemesis_record *record = last; record-- > observed->records;) {
        if (!step_is_named_command(record->step) || record->is_skipped ||
            strcmp(record->step->name, last->step->name) != 0)
            continue;
        if (judge_command_has_succeeded(record))
            break;
        first = record;
    }
    return first;
}

static void locate_command(const struct judge *judge, const struct nemesis_record *last,
                           struct check_result *result)
{
    result->violation = (struct check_violation){.kind = "command"};
    violation_set_named(&(struct checker){.result = result},
                        judge->experiment->cluster.nodes[node_set_first(last->nodes)],
                        find_first_failure(judge->observed, last)->began_ns);
}

/* A migration works only once even without faults, which a control run can show. */
static void doubt_commands(const struct judge *judge,
                           const struct experiment_expectation *expectation,
                           struct check_result *result)
{
    const struct observations *observed = judge->observed;
    /* The expectation may have been implied only for these commands, in a run without an audit. */
    bool is_only_doubt = result->verdict == CHECK_PASS ||
                         (result->verdict != CHECK_FAIL && expectation->is_implied &&
                          observed->audit && observed->audit->service == CHECK_SERVICE_NOT_AUDITED);
    if (expectation_type_of(expectation->kind)->demand != DEMAND_EVENTUAL_SERVICE ||
        (!is_only_doubt && !result->shortfalls.count))
        return;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *last = &observed->records[i];
        if (!last->is_lasting_failure)
            continue;
        const struct nemesis_record *first =
            nemesis_find_attempts(last->step->name, observed->records, i).first_success;
        struct check_shortfall shortfall = {.is_violation = true,
                                            .node = node_set_first(first->nodes ?: last->nodes),
                                            .command_at_ns = first->step->at_ns};
        _Static_assert(sizeof(shortfall.command) == sizeof(last->step->name), "the name must fit");
        snprintf(shortfall.command, sizeof(shortfall.command), "%s", last->step->name);
        check_shortfalls_add(&result->shortfalls, &shortfall);
        if (result->shortfalls.count > 1)
            continue;
        locate_command(judge, last, result);
        result->is_waived = false;
        check_result_set(result, CAUSE_NO_SERVICE,
                         "not tested: the command '%s' succeeded only once, and may be impossible "
                         "to repeat; at the last attempt: %s",
                         last->step->name, last->evidence);
    }
}

/* Dates a lack of service that no checker has found, and that a control run may have to confirm. */
static void date_outage(const struct judge *judge, struct check_result *result)
{
    struct verdict_input input = verdict_input_create(&judge->experiment->cluster, judge->observed);
    struct checker checker = {
        .history = judge->observed->history, .timeline = &input.timeline, .result = result};
    if (result->shortfalls.count && result->shortfalls.at_ns)
        violation_set(&checker, result->shortfalls.node, result->shortfalls.at_ns);
    else
        violation_set_final_outage(&checker);
    verdict_input_free(&input);
}

/* A control run ends a little earlier or later, so it cannot confirm an exit at the very end. */
static void doubt_finished_services(const struct judge *judge, struct check_result *result)
{
    const struct observations *observed = judge->observed;
    struct check_shortfalls *all = &result->shortfalls;
    for (size_t node = 0; node < judge->experiment->cluster.node_count; node++) {
        uint64_t at_ns = observed->finished_ns[node];
        if (!judge_finished_after_fault(observed, node))
            continue;
        check_shortfalls_add(
            all, &(struct check_shortfall){.is_violation = at_ns + NS_PER_S < observed->end_ns,
                                           .node = node,
                                           .has_finished = true});
        if (at_ns < all->at_ns) /* A job would tend to finish before a service that a fault ends. */
            continue;
        all->at_ns = at_ns;
        all->node = node;
        result->violation = (struct check_violation){.kind = "crash"};
        snprintf(all->summary, sizeof(all->summary), "%s exited with status 0 after a fault",
                 judge->experiment->cluster.nodes[node]);
    }
}

/* A control run lacks the faults that last the whole run, so it may be too fast. It may also fail
 * too rarely, unless those faults are delays that are far below the timeout. */
static void distrust_control(const struct judge *judge, struct check_shortfalls *all)
{
    enum { DELAYS_PER_TIMEOUT = 10 };
    const struct periods *periods = judge->observed->periods;
    const struct experiment *experiment = judge->experiment;
    uint64_t timeout_ns = experiment->workload.timeout_ns ?: UINT64_MAX;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (experiment->probes[i].workload.timeout_ns < timeout_ns)
            timeout_ns = experiment->probes[i].workload.timeout_ns;
    size_t lasting =
               periods && periods->count ? periods->items[periods->count - 1].initial_faults : 0,
           brief = 0;
    for (size_t i = 0; lasting && i < periods->fault_count; i++)
        brief += periods->faults[i].end_ns >= periods->items[periods->count - 1].end_ns &&
                 periods->faults[i].delay_ns &&
                 periods->faults[i].delay_ns <= timeout_ns / DELAYS_PER_TIMEOUT;
    for (struct check_shortfall *item = all->items; item < all->items + all->count; item++)
        item->is_violation &= !lasting || (!item->is_pace && (item->servers || brief >= lasting));
}

void judge_qualify(const struct judge *judge, const struct experiment_expectation *expectation,
                   struct check_result *result)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    const struct experiment *experiment = judge->experiment;
    const struct observations *observed = judge->observed;
    const char *trigger = find_idle_trigger(judge);
    const struct nemesis_record *broken =
        nemesis_find_lasting_failure(observed->records, observed->record_count, true);
    if (broken && type->demand == DEMAND_EVENTUAL_SERVICE && result->verdict != CHECK_FAIL) {
        locate_command(judge, broken, result);
        check_result_set(
            result, CAUSE_VIOLATION,
            "the command '%s' had worked, but keeps failing on %s after the faults: %s",
            broken->step->name, experiment->cluster.nodes[node_set_first(broken->nodes)],
            broken->evidence);
    } else if (observed->startup_failed &&
               (type->demand == DEMAND_EVENTUAL_SERVICE || type->demand == DEMAND_RECOVERY)) {
        result->violation = (struct check_violation){.kind = "never-ready"};
        date_outage(judge, result);
        check_result_set(result, CAUSE_VIOLATION,
                         "the cluster never became ready after the startup faults");
    } else if (observed->bypass && observed->bypass->length &&
               (result->cause < CAUSE_BYPASS ||
                (result->verdict == CHECK_FAIL && expectation_is_about_minority(expectation)))) {
        check_result_set(result, CAUSE_BYPASS, "%s", text_get(observed->bypass));
    } else if (observed->data_is_elsewhere && type->concerns_data == EXPECTATION_YES &&
               result->cause <= CAUSE_DRAWN_FAULTS) {
        check_result_set(result, CAUSE_DATA_ELSEWHERE, "%s", text_get(&observed->power_doubt));
    } else if (result->verdict == CHECK_PASS && trigger) {
        check_result_set(result, CAUSE_DRAWN_FAULTS,
                         "not tested: the trigger \"%s\" never led to a fault; compare it with the "
                         "nodes' logs, or search more seeds",
                         trigger);
    } else if (result->verdict == CHECK_PASS && experiment->startup_ns &&
               experiment->nemesis.is_random &&
               !nemesis_disturbed_startup(observed->records, observed->record_count)) {
        check_result_set(result, CAUSE_DRAWN_FAULTS,
                         "not tested: no fault had an effect during the startup; make 'startup' "
                         "longer, or list other 'faults'");
    }
    if (expectation_is_optional(expectation))
        waive_coverage(observed->audit, result);
    distrust_control(judge, &result->shortfalls);
    if (result->verdict != CHECK_PASS)
        result->shortfalls.count = 0;
    else if (type->subject == SUBJECT_CRASH)
        doubt_finished_services(judge, result);
    if (result->shortfalls.count)
        date_outage(judge, result);
    if (result->shortfalls.count)
        check_result_set(
            result,
            fault_policy_of(experiment)->seed_draws_faults ? CAUSE_DRAWN_FAULTS : CAUSE_EXPERIMENT,
            "not tested: %s, and %s", result->shortfalls.summary,
            type->subject == SUBJECT_CRASH
                ? "may be a job; list it in 'jobs', or give it a health check"
                : "too little is known about the time before the faults; begin them later");
}

static void evaluate(const struct judge *judge, size_t index, struct check_timeline timeline,
                     const struct check_settings *settings)
{
    const struct experiment_expectation *expectation = &judge->experiment->expectations[index];
    struct check_run run = {&judge->experiment->workload, judge->observed->history, &timeline};
    struct check_result *result = &judge->findings->results[index];
    struct check_log_search search = {0};
    if (expectation_type_of(expectation->kind)->input == INPUT_LOGS) {
        judge->search_logs(judge->context, expectation->pattern, &search);
        timeline.log_search = &search;
    }
    timeline.always_serving = judge->experiment->always_serving;
    timeline.probe_history = judge->observed->probes;
    timeline.probes = judge->experiment->probes;
    timeline.probe_count = timeline.probe_history ? judge->experiment->probe_count : 0;
    /* The workload's history does not show when the outage of a published port began. */
    bool is_about_ports = timeline.audit && timeline.audit->lost_only_ports &&
                          expectation_type_of(expectation->kind)->demand == DEMAND_EVENTUAL_SERVICE;
    if (expectation->of_probes || is_about_ports)
        probe_verdicts_evaluate(judge, expectation, &timeline, settings, result);
    else
        check_evaluate(expectation, &run,
                       judge->observed->periods ? CHECK_RUN_COMPLETE : CHECK_RUN_ABORTED, settings,
                       result);
    if (search.matches)
        text_append(&result->log, "%s", text_get(&search.excerpt));
    quote_responses(judge, expectation, result);
    if (result->explanation.length && judge->findings->explanation.length == 0)
        explain(judge, !expectation->model[0], result);
    judge_qualify(judge, expectation, result);
    open_ports_qualify(judge, expectation, result);
    doubt_commands(judge, expectation, result);
    if (result->is_warning && result->verdict == CHECK_PASS)
        text_append(&judge->findings->warnings, "the default '%s' was missed: %s\n",
                    expectation->text, result->summary);
    log_search_free(&search);
}

/* The power losses may not have reached the data about which an expectation has passed. */
static void warn_of_power_losses(const struct judge *judge)
{
    bool has_passed = false;
    for (size_t i = 0; i < judge->findings->result_count; i++)
        has_passed |= judge->findings->results[i].verdict == CHECK_PASS &&
                      expectation_type_of(judge->experiment->expectations[i].kind)->concerns_data ==
                          EXPECTATION_YES;
    if (has_passed && judge->observed->power_doubt.length)
        text_append(&judge->findings->warnings, "%s\n", text_get(&judge->observed->power_doubt));
}

/* Corrupt values and lost writes need a warning only if no expectation examines the values. */
static void warn_of_data(const struct judge *judge)
{
    const struct history_operation *garbage = check_find_garbage(judge->observed->history);
    if (judge->observed->audit && judge->observed->audit->warning[0])
        text_append(&judge->findings->warnings, "%s\n", judge->observed->audit->warning);
    if (expectation_any_examines(judge->experiment, INPUT_VALUES))
        return;
    struct check_set set = {0};
    if (judge->observed->history->final.read &&
        workload_type_of(judge->experiment->workload.kind)->data == WORKLOAD_DATA_SET)
        check_set(judge->observed->history, &set);
    if (set.lost_write)
        text_append(&judge->findings->warnings,
                    "acknowledged writes were lost; to make this a failure, expect 'no "
                    "acknowledged write lost'\n");
    if (garbage)
        text_append(&judge->findings->warnings, "%s returned something that no client wrote: %s\n",
                    garbage->node, garbage->reason);
}

/* A bound on staleness holds even for a lost key, if the key is overwritten in time. */
static void warn_of_empty_keys(const struct judge *judge, const struct check_timeline *timeline)
{
    const struct experiment *experiment = judge->experiment;
    struct text *warnings = &judge->findings->warnings;
    bool has_passed = false;
    if (!workload_type_of(experiment->workload.kind)->audits_latest_write ||
        experiment_expects(experiment, EXPECT_LOST))
        return;
    for (size_t i = 0; i < judge->findings->result_count; i++)
        has_passed |=
            judge->findings->results[i].verdict == CHECK_PASS &&
            expectation_type_of(experiment->expectations[i].kind)->subject == SUBJECT_FRESHNESS;
    if (has_passed &&
        register_loss_describe_empty_keys(judge->observed->history, timeline, warnings))
        text_append(warnings, "\n");
}

static void warn_of_silence(const struct judge *judge)
{
    const struct check_audit *audit = judge->observed->audit;
    if (audit && audit->silence_warning[0])
        text_append(&judge->findings->warnings, "%s\n", audit->silence_warning);
}

static void warn_of_restarts(const struct judge *judge)
{
    for (size_t node = 0; node < judge->experiment->cluster.node_count; node++) {
        size_t count = 0;
        for (size_t i = 0; i < judge->observed->exit_count; i++)
            count += judge->observed->exits[i].node == node && judge->observed->exits[i].restarts;
        if (count)
            text_append(&judge->findings->warnings, "%s exited and was restarted %zu time%s\n",
                        judge->experiment->cluster.nodes[node], count, count == 1 ? "" : "s");
    }
}

/* The user may think that the heal has saved a node, although it is down. */
static void warn_of_late_shutdowns(const struct judge *judge)
{
    node_set named = 0;
    for (size_t i = 0; i < judge->observed->exit_count; i++) {
        const struct nemesis_exit *exit = &judge->observed->exits[i];
        bool is_late = exit->excused && exit->reports_no_quorum && exit->since_heal_ns;
        if (!is_late || node_set_has(named, exit->node))
            continue;
        named |= node_set_of(exit->node);
        text_append(&judge->findings->warnings,
                    "%s shut down %.2f s after the heal, when it could reach a majority again: "
                    "make sure that something restarts it in production\n",
                    judge->experiment->cluster.nodes[exit->node],
                    (double)exit->since_heal_ns / 1e9);
    }
}

void judge_run(const struct judge *judge, const struct check_settings *settings)
{
    const struct experiment *experiment = judge->experiment;
    struct verdict_findings *findings = judge->findings;
    assert(judge->observed->history && !findings->results);
    struct verdict_input input = verdict_input_create(&experiment->cluster, judge->observed);
    check_fault_kinds(judge);
    require_commands(judge);
    findings->results =
        memory_allocate_zeroed(experiment->expectation_count, sizeof(*findings->results));
    findings->result_count = experiment->expectation_count;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        evaluate(judge, i, input.timeline, settings);
    warn_of_power_losses(judge);
    warn_of_data(judge);
    open_ports_warn(judge);
    probe_verdicts_warn_of_throttling(judge);
    warn_of_empty_keys(judge, &input.timeline);
    warn_of_silence(judge);
    warn_of_restarts(judge);
    warn_of_late_shutdowns(judge);
    judge_find_suspects(judge);
    verdict_input_free(&input);
}

uint64_t judge_subject(const struct experiment_expectation *expectation,
                       const struct observations *observed)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    bool serves = observed->audit && observed->audit->service == CHECK_SERVICE_RESUMED &&
                  !observed->audit->serves_in_part;
    return type->demand == DEMAND_RECOVERY && !serves ? SUBJECT_SERVICE : type->subject;
}
