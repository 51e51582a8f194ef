/* Passes a run's observations to chaos/verdict, and adds the logs that belong to its failures. */
#include "chaos/run/verdicts.h"

#include <stdio.h>
#include <string.h>

#include "chaos/cluster/load.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/disk.h"
#include "chaos/process/crash_reason.h"
#include "chaos/process/log_tail.h"
#include "chaos/report/proof_lines.h"
#include "chaos/run/node_logs.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/message.h"
#include "proxy/base/monotonic.h"

static void append_check_outputs(const struct report *report, struct text *out)
{
    for (size_t i = 0; i < report->observed.record_count; i++)
        if (report->observed.records[i].output)
            node_logs_append_command_tail(report, report->observed.records[i].output, out);
}

static void append_node_log(const struct report *report, struct check_result *result)
{
    struct check_log_place place = result->log_place;
    bool is_crash = strcmp(result->violation.kind ?: "", "crash") == 0;
    if (!is_crash || !node_logs_append_crash(report, place.node, place.at_ns, &result->log))
        node_logs_append_tail(report, place.node, place.at_ns, &result->log);
}

/* A command that was killed has not chosen its last line. */
static void read_message(const struct report *report, const char *log,
                         struct check_violation *violation)
{
    struct text output = node_logs_read_command(report, log), message = {0};
    crash_reason_identify(text_get(&output), output.length,
                          violation->status >= 0 && !violation->kind, &message);
    snprintf(violation->message, sizeof(violation->message), "%s", text_get(&message));
    text_free(&message);
    text_free(&output);
}

/* The log has its secrets masked. Causes are told apart by the violation, not by this summary. */
static void quote_last_error(const struct report *report, struct check_result *result)
{
    struct text path = {0}, quote = {0};
    text_append(&path, "%s/" CLUSTER_LOAD_LOG, report->directory);
    process_append_last_error(text_get(&path), &quote);
    check_result_append(result, "%s", text_get(&quote));
    text_free(&quote);
    text_free(&path);
}

/* Returns the name of the log of the check that has violated its expectation, or NULL. */
static const char *find_check_log(const struct observations *observed,
                                  const struct check_violation *violation)
{
    for (size_t i = 0; i < observed->record_count; i++)
        if (observed->records[i].step->line == violation->line &&
            observed->records[i].proved_ns == violation->at_ns)
            return observed->records[i].output;
    return NULL;
}

static void attach_logs(struct report *report, size_t index, bool explains)
{
    enum expectation_input input =
        expectation_type_of(report->experiment->expectations[index].kind)->input;
    struct check_result *result = &report->verdicts.results[index];
    if (result->log_place.at_ns && explains)
        append_node_log(report, result);
    if (!result->explained) /* The explanation shows the requests in its own way. */
        proof_lines_append(report, index, &result->log);
    if (input == INPUT_COMMAND && report->observed.command && !report->observed.command->succeeded)
        node_logs_append_command_tail(report, CLUSTER_LOAD_LOG, &result->log);
    if (input == INPUT_CHECKS)
        append_check_outputs(report, &result->log);
    const char *log = input == INPUT_COMMAND ? CLUSTER_LOAD_LOG
                      : input == INPUT_CHECKS
                          ? find_check_log(&report->observed, &result->violation)
                          : NULL;
    if (log && result->verdict == CHECK_FAIL)
        read_message(report, log, &result->violation);
    if (input == INPUT_COMMAND && result->verdict == CHECK_FAIL && report->directory &&
        report->observed.command && !report->observed.command->timed_out)
        quote_last_error(report, result);
}

static bool had_power_loss(const struct observations *observed)
{
    for (size_t i = 0; i < observed->record_count; i++)
        if (step_cuts_power(observed->records[i].step) && observed->records[i].done_ns)
            return true;
    return false;
}

static void add_advice(struct report *report)
{
    const struct experiment *experiment = report->experiment;
    bool has_lost_data = false;
    for (size_t i = 0; i < report->verdicts.result_count; i++)
        has_lost_data |= report->verdicts.results[i].verdict == CHECK_FAIL &&
                         expectation_type_of(experiment->expectations[i].kind)->counts_losses;
    const struct check_audit *audit = report->observed.audit;
    bool has_only_split = audit && audit->keys.split_off && !audit->keys.lost;
    const struct system_file *system = &experiment->system_file;
    if (!has_lost_data || has_only_split)
        return;
    if (system->advice)
        text_append(&report->verdicts.warnings, "%s\n", system->advice);
    if (system->power_advice && had_power_loss(&report->observed))
        text_append(&report->verdicts.warnings, "%s\n", system->power_advice);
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
    add_advice(report);
}

void verdicts_check_report(struct report *report, command_progress_fn progress, void *context)
{
    struct check_settings settings = {.width = progress ? terminal_width() : 0,
                                      .origin_ns = report->observed.start_ns};

    command_run_checks(check_expectations, report, settings, 0, progress, context);
}

void verdicts_read_messages(struct report *report, const char *directory)
{
    for (size_t i = 0; i < report->verdicts.suspect_count; i++) {
        struct test_suspect *suspect = &report->verdicts.suspects[i];
        const char *log = suspect->part == TEST_COMMAND ? CLUSTER_LOAD_LOG : suspect->log;
        struct text output = log ? node_logs_read_command(report, log) : (struct text){0};
        /* How far a command has got when its time runs out is a matter of chance. */
        bool was_too_slow = suspect->part == TEST_COMMAND && report->observed.command->timed_out;
        message_digest(was_too_slow ? "timeout" : text_get(&output), directory, &suspect->message);
        text_free(&output);
    }
}
