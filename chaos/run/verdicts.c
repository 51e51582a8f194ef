/* Passes a run's observations to chaos/verdict, and adds the logs that belong to its failures. */
#include "chaos/run/verdicts.h"

#include "chaos/cluster/load.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/run/node_logs.h"
#include "chaos/terminal/terminal.h"

static void append_check_outputs(const struct report *report, struct text *out)
{
    for (size_t i = 0; i < report->observed.record_count; i++)
        if (report->observed.records[i].output)
            node_logs_append_command_tail(report, report->observed.records[i].output, out);
}

static void attach_logs(struct report *report, size_t index, bool explains)
{
    enum expectation_input input =
        expectation_type_of(report->experiment->expectations[index].kind)->input;
    struct check_result *result = &report->verdicts.results[index];
    if (result->log_place.at_ns && explains)
        node_logs_append_tail(report, result->log_place.node, result->log_place.at_ns,
                              &result->log);
    if (input == INPUT_COMMAND && report->observed.command && !report->observed.command->succeeded)
        node_logs_append_command_tail(report, CLUSTER_LOAD_LOG, &result->log);
    if (input == INPUT_CHECKS)
        append_check_outputs(report, &result->log);
}

static void search_logs(const void *report, const char *pattern, struct check_log_search *search)
{
    node_logs_search(report, pattern, search);
}

static void check_expectations(void *argument, const struct check_settings *settings)
{
    struct report *report = argument;
    const struct judge judge = {
        report->experiment,  &report->observed, &report->verdicts, search_logs, report,
        report->options.mode};
    judge_run(&judge, settings);
    for (size_t i = 0; i < report->verdicts.result_count; i++)
        attach_logs(report, i, settings->width);
}

void verdicts_check_report(struct report *report, command_progress_fn progress, void *context)
{
    struct check_settings settings = {.width = progress ? terminal_width() : 0,
                                      .origin_ns = report->observed.start_ns};

    command_run_checks(check_expectations, report, settings, 0, progress, context);
}
