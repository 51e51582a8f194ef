#include "chaos/report/report.h"

#include <inttypes.h>
#include <stdlib.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/date.h"
#include "proxy/base/units.h"

void report_free(struct report *report)
{
    json_decref(report->severd_status);
    for (size_t i = 0; i < report->account_count; i++)
        free(report->accounts[i]);
    free(report->accounts);
    transcript_free(&report->transcript);
    free(report->observed.roles);
    free(report->observed.role_spans);
    verdict_findings_free(&report->verdicts);
    text_free(&report->observed.clients);
    text_free(&report->observed.responses);
    text_free(&report->observed.power_doubt);
    text_free(&report->observed.start_crash);
    *report = (struct report){0};
}

void report_set_run_error(struct report *report, const struct error *error)
{
    verdict_set_run_error(&report->verdicts, error);
}

void report_set_broken_test(struct report *report, enum test_part part, const struct error *error)
{
    judge_suspect(&report->verdicts, (struct test_suspect){.part = part, .is_broken = true}, "%s",
                  error->message);
}

size_t report_count_unproved(const struct report *report)
{
    size_t count = 0;
    for (size_t i = 0; i < report->observed.record_count; i++)
        count += report->observed.records[i].proof == NEMESIS_UNPROVED &&
                 !step_starts_nodes(report->observed.records[i].step->action);
    return count;
}

bool report_step_obstructs(const struct report *report, const struct nemesis_record *record)
{
    return judge_step_blocks(report->experiment, &report->observed, record);
}

void report_append_overrides(const struct experiment *experiment, struct text *out)
{
    char duration[UNITS_TEXT_MAX];
    for (size_t i = 0; i < experiment->assignments.count; i++) {
        text_append(out, " --set ");
        report_append_shell_word(out, experiment->assignments.items[i]);
    }
    if (experiment->duration_given)
        text_append(out, " --duration %s",
                    units_format_duration(
                        experiment->duration_ns - experiment->nemesis.added_quiet_ns, duration));
}

static void append_virtual_options(const struct virtual_options *options, struct text *out)
{
    text_append(out, " --virtual");
    if (options->date_s) {
        text_append(out, " --date ");
        date_format((int64_t)options->date_s, out);
    }
    if (options->memory_bytes)
        text_append(out, " --memory %" PRIu64 "MiB", options->memory_bytes >> 20);
    for (size_t i = 0; i < options->variable_count; i++) {
        text_append(out, " --env ");
        report_append_shell_word(out, options->variables[i]);
    }
}

static void append_command(const struct report *report, const char *verb, struct text *out)
{
    text_append(out, "sever %s ", verb);
    report_append_shell_word(out, report->options.file);
    text_append(out, " --seed %llu", (unsigned long long)report->options.seed);
    report_append_overrides(report->experiment, out);
    if (cluster_mode_of(report->options.mode)->runs_in_guest)
        append_virtual_options(&report->options.virtual, out);
    if (report->options.network_given)
        text_append(out, " --network %s",
                    experiment_network_name(report->experiment->cluster.network));
    if (!report->options.extra_arguments)
        return;
    if (report->options.extra_count || report->experiment->arguments.count)
        text_append(out, " --");
    for (size_t i = 0; i < report->options.extra_count; i++) {
        text_append(out, " ");
        report_append_shell_word(out, report->options.extra_arguments[i]);
    }
}

void report_append_command(const struct report *report, struct text *out)
{
    append_command(report, cluster_mode_of(report->options.mode)->subcommand, out);
}

void report_append_real_command(const struct report *report, struct text *out)
{
    append_command(report, "run", out);
}

void report_append_shrinking_command(const struct report *report, struct text *out)
{
    append_command(report, "sim --search 1", out);
}
