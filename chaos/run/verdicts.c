/* Passes a run's report to the checkers, and adds the advice that depends on how it was run. */
#include "chaos/run/verdicts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/log_search.h"
#include "chaos/cluster/load.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/verdict.h"
#include "chaos/run/broken_client.h"
#include "chaos/run/node_logs.h"
#include "chaos/run/probe_verdicts.h"
#include "chaos/terminal/terminal.h"

void verdicts_check_clients(struct report *report)
{
    struct error error = {0};
    if (report->observed.history == report->observed.probes)
        return;
    bool is_external = system_type_of(report->experiment->cluster.system)->answers_by_program;
    if (is_external && driver_check_client(report->observed.history, &error) < 0)
        report_set_run_error(report, &error);
    if ((!is_external && workload_check_commands(report->observed.history, &error) < 0) ||
        (report->observed.periods && !cluster_mode_of(report->options.mode)->runs_in_process &&
         broken_client_check(report->observed.history, report->observed.periods, is_external,
                             &error) < 0))
        report_set_broken_test(report, &error);
}

/* A single random fault may have no effect. But if a required kind has none, the faults probably
 * can't reach this cluster, and the run has not tested what it was asked to. Another seed that
 * passes shows that they can, so searches and suites then excuse this run. */
static void check_fault_kinds(struct report *report)
{
    struct nemesis_tally tally = nemesis_count_kinds(
        &report->experiment->nemesis, report->observed.records, report->observed.record_count);
    struct error error = {0};
    if (!tally.missing || !report->observed.periods || report->verdicts.run_error[0])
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
    report_set_run_error(report, &error);
    report->verdicts.lacks_fault_kind = true;
    for (size_t i = 0; i < report->observed.record_count; i++)
        if (report_step_obstructs(report, &report->observed.records[i]))
            report->verdicts.lacks_fault_kind = false;
}

/* A client that has read a value back works in principle, so a stale read is the system's fault. */
static bool has_read_a_value(const struct history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        bool number = operation_returns(read->function, OPERATION_RETURNS_NUMBER) &&
                      read->value != HISTORY_NIL && read->value != HISTORY_GARBAGE;
        bool string = operation_returns(read->function, OPERATION_RETURNS_STRING) && read->string &&
                      *read->string;
        if (read->outcome == HISTORY_OK && (number || string))
            return true;
    }
    return false;
}

/* A failure before the first fault may be a mistake in the user's own client. */
static void blame_client(struct report *report, const struct check_result *finding)
{
    uint64_t first_fault_ns =
        report->observed.record_count ? report->observed.records[0].began_ns : UINT64_MAX;
    if (finding->evidence_count == CHECK_EVIDENCE_MAX)
        return; /* Later operations may have been left out. */
    for (size_t i = 0; i < finding->evidence_count; i++)
        if (report->observed.history->operations[finding->evidence[i]].settled_ns >= first_fault_ns)
            return;
    text_append(&report->verdicts.explanation, "  This happened before any fault was injected.\n");
    if (!has_read_a_value(report->observed.history))
        text_append(&report->verdicts.explanation,
                    "  No read returned a value: check that the client reads what it writes.\n");
}

static void explain(struct report *report, bool linearizable, const struct check_result *finding)
{
    bool strings = linearizable && workload_type_of(report->experiment->workload.kind)->data ==
                                       WORKLOAD_DATA_STRINGS;
    if (linearizable && !strings)
        text_append(&report->verdicts.explanation,
                    "  Each row shows a client, a node and an operation, "
                    "with a bar from request to response.\n");
    report->verdicts.reason_at =
        finding->reason_at ? report->verdicts.explanation.length + finding->reason_at : 0;
    text_append(&report->verdicts.explanation, "%s%s", text_get(&finding->explanation),
                strings ? "  Line numbers refer to history.jsonl.\n" : "");
    if (linearizable && system_type_of(report->experiment->cluster.system)->answers_by_program)
        blame_client(report, finding);
}

/* Flags passed expectations about data if the power losses may not have reached that data. */
static void doubt_passes(struct report *report)
{
    const char *doubt = text_get(&report->observed.power_doubt);
    bool warns = false;
    for (size_t i = 0; *doubt && i < report->verdicts.result_count; i++) {
        struct check_result *result = &report->verdicts.results[i];
        if (expectation_type_of(report->experiment->expectations[i].kind)->concerns_data ==
            EXPECTATION_NO)
            continue;
        if (report->observed.data_is_elsewhere && result->cause <= CAUSE_DRAWN_FAULTS)
            check_result_set(result, CAUSE_DATA_ELSEWHERE, "%s", doubt);
        warns |= result->verdict == CHECK_PASS;
    }
    if (warns)
        text_append(&report->verdicts.warnings, "%s\n", doubt);
}

static void append_check_outputs(const struct report *report, struct text *out)
{
    for (size_t i = 0; i < report->observed.record_count; i++)
        if (report->observed.records[i].output)
            node_logs_append_command_tail(report, report->observed.records[i].output, out);
}

/* Other faults might have made a node log the line, so a search can excuse this seed. */
static void require_triggers(struct report *report)
{
    const struct experiment_nemesis *nemesis = &report->experiment->nemesis;
    for (size_t k = 0; k < nemesis->trigger_count; k++) {
        if (nemesis_trigger_had_effect(nemesis->triggers[k], report->observed.records,
                                       report->observed.record_count))
            continue;
        for (size_t i = 0; i < report->verdicts.result_count; i++)
            if (report->verdicts.results[i].verdict == CHECK_PASS)
                check_result_set(&report->verdicts.results[i], CAUSE_DRAWN_FAULTS,
                                 "not tested: the trigger \"%s\" never led to a fault; compare it "
                                 "with the nodes' logs, or search more seeds",
                                 nemesis->triggers[k]);
    }
}

/* A cluster that never became ready has not recovered from the faults of its startup. */
static void check_startup(struct report *report)
{
    const struct experiment *experiment = report->experiment;
    bool is_untested =
        experiment->startup_ns && experiment->nemesis.is_random &&
        !nemesis_disturbed_startup(report->observed.records, report->observed.record_count);
    for (size_t i = 0; i < report->verdicts.result_count; i++) {
        struct check_result *result = &report->verdicts.results[i];
        enum expectation_demand demand =
            expectation_type_of(experiment->expectations[i].kind)->demand;
        if (report->observed.startup_failed &&
            (demand == DEMAND_EVENTUAL_SERVICE || demand == DEMAND_RECOVERY)) {
            result->violation = (struct check_violation){.kind = "never-ready"};
            check_result_set(result, CAUSE_VIOLATION,
                             "the cluster starts without faults, but never became ready after "
                             "those of its startup");
        } else if (is_untested && result->verdict == CHECK_PASS) {
            check_result_set(result, CAUSE_DRAWN_FAULTS,
                             "not tested: no fault had an effect during the startup; make "
                             "'startup' longer, or list other 'faults'");
        }
    }
}

static void evaluate(struct report *report, size_t index, struct check_timeline timeline,
                     const struct check_settings *settings)
{
    const struct experiment_expectation *expectation = &report->experiment->expectations[index];
    const struct check_run run = {&report->experiment->workload, report->observed.history,
                                  &timeline};
    struct check_result *result = &report->verdicts.results[index];
    struct check_log_search search = {0};
    if (expectation_type_of(expectation->kind)->input == INPUT_LOGS) {
        node_logs_search(report, expectation->pattern, &search);
        timeline.log_search = &search;
    }
    if (expectation->of_probes)
        probe_verdicts_evaluate(report, expectation, &timeline, settings, result);
    else
        check_evaluate(expectation, &run,
                       report->observed.periods ? CHECK_RUN_COMPLETE : CHECK_RUN_ABORTED, settings,
                       result);
    if (search.matches)
        text_append(&result->log, "%s", text_get(&search.excerpt));
    /* A broken test does not excuse a crash, which may be the reason why nothing succeeded. */
    if (report->verdicts.test_is_broken && result->verdict == CHECK_FAIL &&
        expectation_type_of(expectation->kind)->demand != DEMAND_SURVIVAL)
        check_result_set(result, CAUSE_BROKEN_TEST, "not counted, because the test is broken: %s",
                         result->summary);
    if (result->explanation.length && report->verdicts.explanation.length == 0)
        explain(report, !expectation->model[0], result);
    if (result->log_place.at_ns && settings->width)
        node_logs_append_tail(report, result->log_place.node, result->log_place.at_ns,
                              &result->log);
    if (expectation_type_of(expectation->kind)->input == INPUT_COMMAND &&
        report->observed.command && !report->observed.command->succeeded)
        node_logs_append_command_tail(report, CLUSTER_LOAD_LOG, &result->log);
    if (expectation_type_of(expectation->kind)->input == INPUT_CHECKS)
        append_check_outputs(report, &result->log);
    log_search_free(&search);
}

/* Corrupt values fail every expectation about values, so they need a warning only if the experiment
 * has no such expectation. */
static void warn_of_data(struct report *report)
{
    const struct history_operation *garbage = check_find_garbage(report->observed.history);
    if (report->observed.audit && report->observed.audit->warning[0])
        text_append(&report->verdicts.warnings, "%s\n", report->observed.audit->warning);
    if (garbage && !expectation_any_examines(report->experiment, INPUT_VALUES))
        text_append(&report->verdicts.warnings, "%s returned something that no client wrote: %s\n",
                    garbage->node, garbage->reason);
}

static void warn_of_restarts(struct report *report)
{
    for (size_t node = 0; node < report->experiment->cluster.node_count; node++) {
        size_t count = 0;
        for (size_t i = 0; i < report->observed.exit_count; i++)
            count += report->observed.exits[i].node == node && report->observed.exits[i].restarts;
        if (count)
            text_append(&report->verdicts.warnings, "%s exited and was restarted %zu time%s\n",
                        report->experiment->cluster.nodes[node], count, count == 1 ? "" : "s");
    }
}

static void check_expectations(void *argument, const struct check_settings *settings)
{
    struct report *report = argument;
    const struct experiment *experiment = report->experiment;
    struct verdict_input input = verdict_input_create(&experiment->cluster, &report->observed);
    report->verdicts.results =
        memory_allocate_zeroed(experiment->expectation_count, sizeof(*report->verdicts.results));
    report->verdicts.result_count = experiment->expectation_count;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        evaluate(report, i, input.timeline, settings);
    doubt_passes(report);
    require_triggers(report);
    check_startup(report);
    warn_of_data(report);
    warn_of_restarts(report);
    verdict_input_free(&input);
}

void verdicts_check_report(struct report *report, command_progress_fn progress, void *context)
{
    struct check_settings settings = {.width = progress ? terminal_width() : 0,
                                      .origin_ns = report->observed.start_ns};
    check_fault_kinds(report);
    command_run_checks(check_expectations, report, settings, 0, progress, context);
}
