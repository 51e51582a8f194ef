/* A run fills in one struct report. The text, the journal, the XML and the outcome are all derived
 * from it, so they cannot disagree. */
#include "chaos/report/report.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/cluster.h"
#include "chaos/report/html/html.h"
#include "proxy/base/date.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

void report_verdicts_free(struct report_verdicts *verdicts)
{
    for (size_t i = 0; i < verdicts->result_count; i++)
        check_result_free(&verdicts->results[i]);
    free(verdicts->results);
    text_free(&verdicts->explanation);
    text_free(&verdicts->warnings);
}

void report_free(struct report *report)
{
    json_decref(report->severd_status);
    json_decref(report->search.details);
    text_free(&report->search.summary);
    free(report->observed.roles);
    free(report->observed.role_spans);
    report_verdicts_free(&report->verdicts);
    text_free(&report->observed.clients);
    text_free(&report->observed.power_doubt);
    *report = (struct report){0};
}

void report_set_run_error(struct report *report, const struct error *error)
{
    if (report->verdicts.run_error[0] && !report->verdicts.lacks_fault_kind)
        return;
    report->verdicts.lacks_fault_kind = false;
    struct error brief = error_without_details(error);
    error_text(error, report->verdicts.run_error, sizeof(report->verdicts.run_error));
    if (error->details_at)
        error_text(&brief, report->verdicts.run_error_summary,
                   sizeof(report->verdicts.run_error_summary));
}

void report_set_broken_test(struct report *report, const struct error *error)
{
    report->verdicts.test_is_broken = true;
    report_set_run_error(report, error);
}

size_t report_count_unproved(const struct report *report)
{
    size_t count = 0;
    for (size_t i = 0; i < report->observed.record_count; i++)
        count += report->observed.records[i].proof == NEMESIS_UNPROVED &&
                 !step_starts_nodes(report->observed.records[i].step->action);
    return count;
}

/* Among random faults, some are bound to meet idle links or dead nodes. A command that failed, and
 * a node that never responded again, are still not acceptable. */
bool report_step_obstructs(const struct report *report, const struct nemesis_record *record)
{
    const struct periods *periods = report->observed.periods;
    enum step_failure on_failure = step_type_of(record->step->action)->on_failure;
    if (record->proof != NEMESIS_UNPROVED)
        return false;
    if (!report->experiment->random_faults || on_failure == STEP_BLOCKS_PASS || record->is_skipped)
        return true;
    if (on_failure == STEP_TOLERATED || !periods || periods->count == 0)
        return false;
    for (size_t i = 0; i < report->experiment->cluster.node_count; i++)
        if (node_set_has(record->nodes, i) &&
            node_set_has(periods->items[periods->count - 1].restarting, i))
            return true;
    return false;
}

enum verdict_outcome report_decide(const struct report *report)
{
    enum check_verdict worst = report->verdicts.results ? CHECK_PASS : CHECK_UNKNOWN;
    for (size_t i = 0; report->verdicts.results && i < report->experiment->expectation_count; i++)
        worst = check_worse(worst, report->verdicts.results[i].verdict);
    if (worst == CHECK_FAIL)
        return VERDICT_FAIL;
    if (report->verdicts.run_error[0] || !report->verdicts.results)
        return VERDICT_CANNOT_RUN;
    for (size_t i = 0; i < report->observed.record_count; i++)
        if (report_step_obstructs(report, &report->observed.records[i]))
            return VERDICT_CANNOT_RUN;
    return worst == CHECK_PASS ? VERDICT_PASS : VERDICT_UNKNOWN;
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
                    units_format_duration(experiment->duration_ns, duration));
}

static void append_virtual_options(const struct virtual_options *options, struct text *out)
{
    if (options->enabled)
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

/* ---- text ------------------------------------------------------------------------------------ */

static void append_counts(const struct report *report, struct text *out)
{
    struct workload_counts counts = {0};
    size_t watchdogs = 0;
    const struct history *history = report->observed.history;
    if (!history || history->count == 0)
        return;
    for (size_t i = 0; i < history->count; i++) {
        workload_count(&counts, &history->operations[i]);
        watchdogs += experiment_workload_has_clients(&report->experiment->workload) &&
                     history->operations[i].client >= report->experiment->workload.clients;
    }
    text_append(out, "%zu operations: %" PRIu64 " ok, %" PRIu64 " refused, %" PRIu64 " unknown",
                history->count, counts.ok, counts.refused, counts.unknown);
    if (counts.timed_out)
        text_append(out, ", %" PRIu64 " timed out without effect", counts.timed_out);
    text_append(out, "\n");
    if (watchdogs)
        text_append(
            out, "%zu of them were sent by watchdog clients, to a node whose own clients were %s\n",
            watchdogs, report->experiment->workload.fails_over ? "waiting or gone" : "all waiting");
    if (history->missed_count)
        text_append(out,
                    "%zu more were due but never started, because their client was still waiting\n",
                    history->missed_count);
}

static void append_probe_counts(const struct report *report, struct text *out)
{
    size_t ok = 0;
    if (!report->observed.probes || report->observed.probes == report->observed.history)
        return;
    for (size_t i = 0; i < report->observed.probes->count; i++)
        ok += report->observed.probes->operations[i].outcome == HISTORY_OK;
    text_append(out, "%zu probes: %zu ok, %zu failed (see probes.html)\n",
                report->observed.probes->count, ok, report->observed.probes->count - ok);
}

static void append_unproved(const struct report *report, struct text *out)
{
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        if (report_step_obstructs(report, record))
            plain_append_line(out, "%s  line %u, %s: %s", nemesis_proof_word(record),
                              record->step->line, record->step->text,
                              record->evidence ? record->evidence : "no effect was observed");
    }
}

/* One crash can fail several expectations. Their lines are the same after the heading. */
static bool repeats_log(const struct report *report, size_t index)
{
    const char *lines = strchr(text_get(&report->verdicts.results[index].log), '\n');
    for (size_t i = 0; lines && i < index; i++)
        if (strstr(text_get(&report->verdicts.results[i].log), lines))
            return true;
    return false;
}

static void append_harmless(const struct report *report, struct text *out)
{
    size_t steps = 0, harmless = 0;
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        steps += record->proof != NEMESIS_NOT_NEEDED;
        harmless += record->proof == NEMESIS_UNPROVED && !report_step_obstructs(report, record);
    }
    if (harmless)
        text_append(out, "%zu of %zu steps had no effect, which is normal for random faults\n",
                    harmless, steps);
}

/* A node has joined or left when its membership is certain again, and differs from before. */
static void append_membership(const struct report *report, struct text *out)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    const struct periods *periods = report->observed.periods;
    size_t changes = 0;
    if (!cluster->membership.is_described || !periods || periods->count == 0)
        return;
    node_set first = node_set_all(cluster->node_count - cluster->membership.spares);
    node_set members = first, uncertain = 0;
    for (size_t i = 0; i < periods->count; i++) {
        uncertain = 0;
        for (size_t node = 0; node < cluster->node_count; node++) {
            uint8_t now = periods->items[i].membership[node];
            bool differs = now == (node_set_has(members, node) ? CHECK_NO_MEMBER : CHECK_MEMBER);
            uncertain |= (now == CHECK_MAYBE_MEMBER) ? node_set_of(node) : 0;
            members ^= differs ? node_set_of(node) : 0;
            changes += differs;
        }
    }
    if (changes) {
        text_append(out, "the membership changed %zu time%s, from ", changes,
                    changes == 1 ? "" : "s");
        nemesis_append_names(cluster, first, out);
    }
    text_append(out, changes ? " to " : "the membership remained ");
    nemesis_append_names(cluster, members, out);
    text_append(out, "%s", uncertain ? "; a change was unfinished for " : "");
    nemesis_append_names(cluster, uncertain, out);
    text_append(out, "\n");
}

/* Says how many seeds were tried, and why this one is reported. */
static void append_search(const struct report *report, enum verdict_outcome outcome,
                          struct text *out)
{
    static const char *const found[] = {
        [VERDICT_PASS] = "all pass",
        [VERDICT_FAIL] = "this is the first that fails",
        [VERDICT_CANNOT_RUN] = "none fails, but this one could not be run",
        [VERDICT_UNKNOWN] = "none fails, but this one is unknown",
    };
    if (report->search.seeds)
        plain_append_line(out, "seeds:   %llu tried, starting at %llu: %s",
                          (unsigned long long)report->search.seeds,
                          (unsigned long long)report->search.first_seed,
                          report->search.result ? report->search.result : found[outcome]);
    text_append(out, "%s", text_get(&report->search.summary));
}

static void append_commands(const struct report *report, struct text *out)
{
    struct text again = {0}, real = {0};
    report_append_command(report, &again);
    plain_append_line(out, "again:   %s", text_get(&again));
    if (cluster_mode_of(report->options.mode)->is_model) {
        report_append_real_command(report, &real);
        plain_append_line(out, "real:    %s  # without simulation", text_get(&real));
    }
    text_free(&again);
    text_free(&real);
}

void report_append_verdict(const struct report *report, struct text *out)
{
    static const char *const marks[] = {"PASS   ", "FAIL   ", "UNKNOWN"};
    enum verdict_outcome outcome = report_decide(report);
    append_counts(report, out);
    append_probe_counts(report, out);
    append_harmless(report, out);
    append_membership(report, out);
    for (size_t i = 0; report->verdicts.results && i < report->experiment->expectation_count; i++) {
        const struct check_result *result = &report->verdicts.results[i];
        plain_append_line(out, "%s  %s: %s", marks[result->verdict],
                          report->experiment->expectations[i].text, result->summary);
        if (!repeats_log(report, i))
            plain_append(out, text_get(&result->log), result->log.length, PLAIN_LINES);
    }
    if (report->verdicts.explanation.length) {
        text_append(out, "\n");
        plain_append(out, text_get(&report->verdicts.explanation),
                     report->verdicts.explanation.length, PLAIN_LINES);
        text_append(out, "\n");
    }
    append_unproved(report, out);
    if (report->verdicts.run_error[0])
        plain_append_line(out, "CANNOT RUN  %s", report->verdicts.run_error);
    if (outcome != VERDICT_PASS)
        plain_append(out, text_get(&report->observed.clients), report->observed.clients.length,
                     PLAIN_LINES);
    plain_append_line(out, "verdict: %s (seed %llu)", verdict_outcome_name(outcome),
                      (unsigned long long)report->options.seed);
    append_search(report, outcome, out);
    if (report->options.virtual.enabled)
        text_append(out, REPORT_VIRTUAL_LINE);
    if (report->directory)
        plain_append_line(out, "files:   %s", report->directory);
    if (report->has_html)
        plain_append_line(out, "page:    %s/report.html", report->directory);
    if (outcome != VERDICT_PASS)
        append_commands(report, out);
}

void report_append_repeatability(const json_t *verdict, const char *indent, struct text *out)
{
    const char *description = html_describe_history(verdict);
    if (description)
        text_append(out, "%shistory: %s\n", indent, description);
}

/* ---- JUnit ----------------------------------------------------------------------------------- */

static uint64_t milliseconds(const struct report *report)
{
    return report->observed.end_ns > report->observed.start_ns
               ? (report->observed.end_ns - report->observed.start_ns) / NS_PER_MS
               : 0;
}

/* The run's duration is divided evenly among its test cases. */
struct cases {
    const struct report *report;
    size_t count, written, failures, errors;
    struct text *out;
};

static void append_case(struct cases *cases, const char *name, enum check_verdict verdict,
                        const char *message, const char *body)
{
    const struct report *report = cases->report;
    struct text *out = cases->out;
    uint64_t all_ms = milliseconds(report);
    uint64_t time_ms = 0; /* The cases of other seeds come last, and have no share. */
    if (cases->written < cases->count)
        time_ms =
            all_ms * (cases->written + 1) / cases->count - all_ms * cases->written / cases->count;
    cases->written++;
    text_append(out, "  <testcase classname=\"sever.");
    html_append_text(out, report->experiment->name);
    text_append(out, "\" name=\"");
    html_append_text(out, name);
    text_append(out, "\" time=\"%.3f\"", (double)time_ms / 1000);
    if (verdict == CHECK_PASS) {
        text_append(out, ">\n    <system-out>");
        html_append_text(out, message);
        text_append(out, "</system-out>\n  </testcase>\n");
        return;
    }
    cases->failures += verdict == CHECK_FAIL;
    cases->errors += verdict == CHECK_UNKNOWN;
    const char *tag = verdict == CHECK_FAIL ? "failure" : "error";
    text_append(out, ">\n    <%s message=\"", tag);
    html_append_text(out, message);
    text_append(out, "\">");
    html_append_text(out, message); /* GitLab shows the body, but not the attribute. */
    text_append(out, "\n");
    html_append_text(out, body);
    text_append(out, "</%s>\n  </testcase>\n", tag);
}

static void append_expectation(struct cases *cases, size_t at, const char *again)
{
    const struct report *report = cases->report;
    const char *name = report->experiment->expectations[at].text;
    if (!report->verdicts.results) {
        append_case(cases, name, CHECK_UNKNOWN, report->verdicts.run_error, again);
        return;
    }
    const struct check_result *result = &report->verdicts.results[at];
    struct text body = {0};
    text_append(&body, "%s%s%s%s", text_get(&result->log),
                result->explained ? text_get(&report->verdicts.explanation) : "",
                result->explained ? "\n" : "", again);
    append_case(cases, name, result->verdict, result->summary, text_get(&body));
    text_free(&body);
}

/* Unless a search passes, each cause that it found first in another seed gets a case. */
static void append_other_causes(struct cases *cases)
{
    const struct report *report = cases->report;
    const json_t *causes = json_object_get(report->search.details, "causes");
    for (size_t i = 0; report_decide(report) != VERDICT_PASS && i < json_array_size(causes); i++) {
        const char *verdict, *cause, *summary;
        json_int_t seed;
        if (json_unpack(json_array_get(causes, i), "{s:s, s:s, s:s, s:[I]}", "verdict", &verdict,
                        "cause", &cause, "summary", &summary, "seeds", &seed) < 0 ||
            (uint64_t)seed == report->options.seed)
            continue;
        struct text name = {0};
        text_append(&name, "seed %lld: %s", seed, cause);
        bool failed = strcmp(verdict, verdict_outcome_name(VERDICT_FAIL)) == 0;
        append_case(cases, text_get(&name), failed ? CHECK_FAIL : CHECK_UNKNOWN,
                    *summary ? summary : cause, "");
        text_free(&name);
    }
}

static struct cases append_cases(const struct report *report, struct text *out)
{
    struct text again = {0}, unproved = {0};
    text_append(&again, "again: ");
    report_append_command(report, &again);
    append_unproved(report, &unproved);
    bool stopped =
        /* Without results, every case reports the error. */
        report->verdicts.run_error[0] && report->verdicts.results;
    size_t count = report->experiment->expectation_count;
    struct cases cases = {
        .report = report, .count = count + (unproved.length > 0) + stopped, .out = out};
    for (size_t i = 0; i < count; i++)
        append_expectation(&cases, i, text_get(&again));
    if (unproved.length)
        append_case(&cases, "every fault took effect", CHECK_UNKNOWN, "a fault had no effect",
                    text_get(&unproved));
    if (stopped)
        append_case(&cases, "the run got through", CHECK_UNKNOWN, report->verdicts.run_error,
                    text_get(&again));
    append_other_causes(&cases);
    text_free(&unproved);
    text_free(&again);
    return cases;
}

void report_append_junit(const struct report *report, struct text *out)
{
    struct text cases = {0};
    struct cases counts = append_cases(report, &cases);
    text_append(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"");
    html_append_text(out, report->experiment->name);
    text_append(out, "\" tests=\"%zu\" failures=\"%zu\" errors=\"%zu\" time=\"%.3f\">\n",
                counts.written, counts.failures, counts.errors,
                (double)milliseconds(report) / 1000);
    text_append(out, "%s", text_get(&cases));
    if (report->search.summary.length || report->options.virtual.enabled) {
        text_append(out, "  <system-out>%s",
                    report->options.virtual.enabled ? REPORT_VIRTUAL_LINE : "");
        html_append_text(out, text_get(&report->search.summary));
        text_append(out, "</system-out>\n");
    }
    text_append(out, "</testsuite>\n");
    text_free(&cases);
}

void report_extend_junit(const char *lines, struct text *junit)
{
    const char *xml = text_get(junit), *end = strstr(xml, "</system-out>\n</testsuite>");
    if (!end)
        return;
    struct text extended = {0};
    text_append_bytes(&extended, xml, (size_t)(end - xml));
    html_append_text(&extended, lines);
    text_append(&extended, "%s", end);
    text_free(junit);
    *junit = extended;
}
