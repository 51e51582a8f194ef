#include "chaos/run/context.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/cluster.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/run/details.h"
#include "chaos/run/directory.h"
#include "chaos/run/experiment_file.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/project.h"
#include "chaos/run/replay_file.h"
#include "chaos/run/verdicts.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/text_file.h"

enum { RESERVED_BYTES = 128 * 1024 };

/* ---- before the run -------------------------------------------------------------------------- */

void run_context_open(struct run_context *context, const struct run_options *options)
{
    context->options = *options;
    event_log_init(&context->event_log, options->json || options->quiet ? NULL : stdout);
    if (options->origin)
        context->event_log.colour = options->origin->colour;
    if (options->origin && options->origin->events)
        context->event_log.out = options->origin->events;
}

static int check_options(const struct run_context *context, struct error *error)
{
    const struct run_options *options = &context->options;
    const struct cluster_type *type = cluster_type_of(context->experiment.cluster.network);
    bool adopts = type->adopts_nodes;
    if (options->has_network && adopts != cluster_type_of(options->network)->adopts_nodes)
        return error_set_at(
            error, -EINVAL, "--network", "%s",
            adopts ? "the file adopts its nodes, which keep their own network: omit this option"
                   : "the file starts its own nodes: to adopt running ones, replace its 'nodes' "
                     "and 'command' with 'adopt'");
    if (adopts && options->extra_count)
        return error_set_at(error, -EINVAL, "--",
                            "the file adopts its nodes, which are already running: pass these "
                            "arguments where the nodes are started");
    if (options->hold && type->hold_refusal)
        return error_set_at(error, -EINVAL, "--hold", "%s", type->hold_refusal);
    return 0;
}

/* A run uses only one combination of a matrix, which must not look like a test of all of them. */
static void print_combination(const struct run_context *context)
{
    const struct experiment *experiment = &context->experiment;
    struct text values = {0};
    if (experiment->combination_count < 2 || context->options.json || context->options.origin)
        return;
    report_append_overrides(experiment, &values);
    terminal_print_line(stderr,
                        "sever: running one combination of the matrix (%s); sever test runs all",
                        text_get(&values) + (values.length > 0));
    text_free(&values);
}

static void print_format(const struct run_context *context)
{
    struct text rules = {0};
    format_describe(&context->experiment, &rules);
    if (rules.length && !context->options.text)
        terminal_print_line(stderr, "sever: %s: %s", context->options.file, text_get(&rules));
    text_free(&rules);
}

/* Only the simulator can look inside a node. A real run never passes such an expectation. */
static int omit_invariants(struct run_context *context, struct error *error)
{
    struct experiment *experiment = &context->experiment;
    if (cluster_mode_of(context->options.mode)->exposes_node_state)
        return 0;
    for (size_t i = experiment->expectation_count; i-- > 0;) {
        struct experiment_expectation *here = &experiment->expectations[i];
        char place[ERROR_PLACE_MAX];
        if (expectation_type_of(here->kind)->input != INPUT_NODE_STATE)
            continue;
        snprintf(place, sizeof(place), "%s:%u:%u", context->options.file, here->line, here->column);
        if (!here->in_simulation || experiment->expectation_count == 1)
            return error_set_at(error, -EOPNOTSUPP, place,
                                "only sever sim can check invariants: use it, or write 'invariants "
                                "hold in simulation' beside an expectation for real nodes");
        if (!context->report.verdicts.warnings.length)
            text_append(&context->report.verdicts.warnings,
                        "'%s' is not checked, because these nodes are real\n", here->text);
        free(here->text);
        memmove(here, here + 1, (--experiment->expectation_count - i) * sizeof(*here));
    }
    return 0;
}

static int read_text(struct run_context *context, struct error *error)
{
    struct run_options *options = &context->options;
    if (options->text) {
        text_append(&context->text, "%s", options->text);
        return 0;
    }
    int code = run_find_experiment(options->file, &context->file, error);
    if (code < 0)
        return code;
    options->file = context->file;
    return text_file_read(options->file, EXPERIMENT_TEXT_MAX, &context->text, error);
}

int run_context_read(struct run_context *context, struct error *error)
{
    const struct run_options *options = &context->options;
    int code = read_text(context, error);
    if (code == 0)
        code = project_parse(options, &context->text, &context->experiment, error);
    if (code == 0 && options->origin && options->origin->prepare_run)
        options->origin->prepare_run(context);
    if (code == 0)
        code = run_virtual_merge_options(&context->experiment, &context->options, error);
    if (code == 0 && !options->extra) {
        context->options.extra = context->experiment.arguments.items;
        context->options.extra_count = context->experiment.arguments.count;
    }
    if (code == 0)
        code = check_options(context, error);
    if (code == 0)
        code = omit_invariants(context, error);
    if (code == 0)
        print_combination(context);
    if (code == 0)
        print_format(context);
    if (options->has_seed)
        context->experiment.seed = options->seed;
    if (options->has_network && !cluster_type_of(options->network)->adopts_nodes)
        context->experiment.cluster.network = options->network;
    return code;
}

int run_context_adopt(struct run_context *context, const struct experiment_adoption *adoption,
                      struct error *error)
{
    struct experiment whole;
    int code =
        experiment_parse_with(text_get(&context->text), context->text.length, context->options.file,
                              &context->options.overrides, adoption, &whole, error);
    if (code < 0)
        return code;
    struct experiment *first = &context->experiment;
    whole.seed = first->seed;
    whole.project_directory = first->project_directory;
    whole.file_directory = first->file_directory;
    whole.program_directory = first->program_directory;
    first->project_directory = first->file_directory = first->program_directory = NULL;
    experiment_free(first);
    context->experiment = whole;
    return omit_invariants(context, error);
}

static int check_model(const struct run_context *context,
                       const struct experiment_expectation *expectation, struct error *error)
{
    enum txn_model model;
    char place[ERROR_PLACE_MAX];
    if (!expectation->model[0] || txn_model_parse(expectation->model, &model, error) == 0)
        return 0;
    snprintf(place, sizeof(place), "%s:%u:%u", context->options.file, expectation->line,
             expectation->column);
    error_prefix_place(error, place);
    return -EINVAL;
}

static int check_step(const struct run_context *context, const struct real_cluster *cluster,
                      const struct experiment_step *step, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%s:%u:%u", context->options.file, step->line, step->column);
    if (cluster && cluster_check_step(cluster, step, error) < 0) {
        error_prefix_place(error, place);
        return -EOPNOTSUPP;
    }
    if (!step_has_link_fault(step->action))
        return 0;
    const char *why =
        cluster ? cluster_fault_unavailable(cluster, &step->fault)
                : cluster_fault_useless(context->experiment.cluster.network, &step->fault);
    if (!why)
        return 0;
    return error_set_at(error, -EOPNOTSUPP, place, "'%s' can't be injected%s: %s",
                        ruleset_fault_type_name(step->fault.type), cluster ? " here" : "", why);
}

struct kind_check {
    const struct run_context *context;
    const struct real_cluster *cluster;
};

static int check_kind(const void *argument, const struct experiment_step *step, struct error *error)
{
    const struct kind_check *check = argument;
    return check_step(check->context, check->cluster, step, error);
}

int run_context_check(struct run_context *context, const struct real_cluster *cluster,
                      struct error *error)
{
    const struct experiment *experiment = &context->experiment;
    int code = 0;
    for (size_t i = 0; i < experiment->expectation_count && code == 0; i++)
        code = check_model(context, &experiment->expectations[i], error);
    for (size_t i = 0; i < experiment->step_count && code == 0; i++)
        code = check_step(context, cluster, &experiment->steps[i], error);
    struct kind_check check = {context, cluster};
    return code < 0
               ? code
               : experiment_nemesis_check_kinds(&context->experiment, check_kind, &check, error);
}

int run_context_check_search(const struct run_context *context, struct error *error)
{
    const struct run_options *options = &context->options;
    uint64_t first = context->experiment.seed;
    if (first > INT64_MAX - options->search)
        return error_set(error, -EINVAL,
                         "a search of %" PRIu64 " seeds from %" PRIu64
                         " exceeds the largest seed: use a lower --seed",
                         options->search, first);
    if (run_is_search(options) && options->jobs > 1 &&
        cluster_type_of(context->experiment.cluster.network)->adopts_nodes)
        return error_set_at(error, -EINVAL, "--jobs",
                            "the file adopts its nodes, which only one run can use at a time");
    return 0;
}

uint64_t run_timeout_ns(const struct experiment *experiment, const struct run_options *options)
{
    if (options->timeout_ns)
        return options->timeout_ns;
    uint64_t waits_ns = experiment->startup_ns ? 2 * experiment->cluster.ready_within_ns : 0;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        waits_ns += step->when.within_ns + step->when.after_ns;
        if (step_is_check(step->action) || step_replaces_pods(step->action))
            waits_ns += step->retry_ns + step->within_ns;
    }
    /* A busy guest is several times slower than real time, and a failure is run twice. */
    uint64_t factor = options->virtual.enabled ? 5 : 1;
    return factor * (60 * NS_PER_S + waits_ns +
                     10 * (experiment->duration_ns + experiment_longest_halt_ns(experiment)) +
                     (cluster_mode_of(options->mode)->has_virtual_time
                          ? 0
                          : 4 * experiment->cluster.ready_within_ns + experiment->audit.within_ns +
                                experiment->audit.catch_up_ns));
}

int run_context_make_directory(struct run_context *context, struct error *error)
{
    struct text slug = {0};
    directory_append_slug(context->experiment.name, &slug);
    text_append(&slug, "-%s%llu", run_is_search(&context->options) ? "search-" : "",
                (unsigned long long)context->experiment.seed);
    context->directory_fd = directory_make(context->options.out, text_get(&slug),
                                           &context->directory, &context->absolute, error);
    text_free(&slug);
    if (context->options.origin) {
        free(context->directory);
        context->directory = memory_copy_text(context->options.origin->directory);
    }
    return context->directory_fd < 0 ? context->directory_fd : 0;
}

/* Holds some disk space in a file without a name, so that the verdict fits even if the nodes fill
 * the disk. A file system that cannot do this gets no reserve. */
static void reserve_space(struct run_context *context)
{
    context->reserve = openat(context->directory_fd, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (context->reserve > 0)
        fallocate(context->reserve, 0, 0, RESERVED_BYTES);
}

static void release_space(struct run_context *context)
{
    if (context->reserve > 0)
        close(context->reserve);
    context->reserve = 0;
}

/* The history of a set grows linearly, but the servers still send the whole set for each read. */
static void warn_of_large_reads(const struct run_context *context)
{
    const struct experiment_workload *workload = &context->experiment.workload;
    double adds = workload->weights[0], reads = workload->weights[1];
    double removals = workload->weights[2];
    if (workload_type_of(workload->kind)->data != WORKLOAD_DATA_SET || reads == 0)
        return;
    double seconds = (double)context->experiment.duration_ns / (double)NS_PER_S;
    double per_weight = workload->rate_per_s * seconds / (adds + reads + removals);
    double millions = reads * per_weight * (adds - removals) * per_weight / 2 / 1e6;
    if (millions >= 100)
        terminal_print_line(stderr,
                            "sever: warning: each read returns the whole set, so the work of this "
                            "run grows with the square of its duration (about %.0f million "
                            "elements); use a shorter duration, a lower rate or fewer reads",
                            millions);
}

void run_context_begin(struct run_context *context)
{
    if (!context->options.origin)
        warn_of_large_reads(context);
    struct report *report = &context->report;
    report->experiment = &context->experiment;
    report->options.file = context->options.file;
    report->directory = context->directory;
    report->directory_fd = context->directory_fd;
    report->options.mode = context->options.mode;
    report->options.virtual = context->options.virtual;
    report->options.network_given = context->options.has_network;
    report->options.extra_arguments = context->options.extra;
    report->options.extra_count = context->options.extra_count;
    report->options.seed = context->experiment.seed;
    report->observed.started_wall_ns = wall_now_ns();
    if (context->directory)
        reserve_space(context);
}

/* ---- after the run --------------------------------------------------------------------------- */

static void print_checking(void *argument, double seconds)
{
    struct run_context *context = argument;
    uint64_t now_ns = cluster_mode_of(context->options.mode)->has_virtual_time
                          ? context->report.observed.end_ns + (uint64_t)(seconds * (double)NS_PER_S)
                          : monotonic_now_ns();
    event_log_print(&context->event_log, now_ns, EVENT_LOG_PLAIN,
                    "still checking the history after %.0f s", seconds);
}

/* A check can take long and a signal may end it, so the history and a preliminary report are
 * written first. */
static void write_before_checking(struct run_context *context)
{
    static const char unfinished[] = "interrupted while checking";
    struct report *report = &context->report;
    struct error error = {0};
    bool is_complete = !report->verdicts.run_error[0];
    if (is_complete)
        snprintf(report->verdicts.run_error, sizeof(report->verdicts.run_error), "%s", unfinished);
    int preliminary = report_write_files(report, text_get(&context->event_log.lines), NULL);
    int history = report_write_history(report, &error);
    history = history < 0 ? history : replay_file_write(context, &error);
    if (is_complete)
        report->verdicts.run_error[0] = '\0';
    if (history < 0) {
        terminal_print_error(&error);
        report_set_run_error(&context->report, &error);
    }
    (void)preliminary; /* write_verdict tries again, and reports a failure. */
}

static int write_files(struct run_context *context, struct error *error)
{
    report_remove_verdict(&context->report);
    int code = report_write_files(&context->report, text_get(&context->event_log.lines), error);
    code = code < 0 ? code : report_write_html(&context->report, error);
    context->report.has_html = code == 0;
    return code;
}

/* A file that cannot be written can change the verdict, so all files are then written once more.
 * Afterwards each of them either states the final verdict or does not exist. */
static void write_verdict(struct run_context *context)
{
    struct error error = {0};
    release_space(context);
    /* report.txt mentions the HTML report, which is written later. */
    context->report.has_html = true;
    if (write_files(context, &error) == 0)
        return;
    terminal_print_error(&error);
    report_set_run_error(&context->report, &error);
    write_files(context, &error);
}

static void print_json(json_t *verdict)
{
    json_dumpf(verdict, stdout, JSON_INDENT(2));
    printf("\n");
    json_decref(verdict);
}

static void shrink(const struct run_context *context, json_t *verdict)
{
    if (context->shrink && !signals_count())
        context->shrink(context, verdict);
}

void run_context_print_verdict(const struct run_context *context, json_t *verdict)
{
    struct text text = {0};
    if (context->options.json) {
        shrink(context, verdict);
        print_json(verdict);
        return;
    }
    report_append_verdict(&context->report, &text);
    printf("%s%s", context->options.quiet ? "" : "\n", text_get(&text));
    text_free(&text);
    json_decref(verdict);
    shrink(context, NULL);
}

uint64_t run_context_show_progress(const struct run_context *context, const char *line,
                                   uint64_t elapsed_ns)
{
    FILE *out = context->event_log.out;
    bool replaces = context->event_log.colour;
    if (out && replaces)
        fprintf(out, "\r\033[K%.*s", (int)terminal_width() - 1, line ? line : "");
    else if (out && line)
        fprintf(out, "%s\n", line);
    fflush(stdout);
    /* A log file gets fewer and fewer lines. */
    return replaces ? NS_PER_S : RUN_PROGRESS_NS + elapsed_ns / 5;
}

/* Warnings are part of the event log. With --quiet they go to standard error instead. */
static void print_warnings(struct run_context *context)
{
    const char *line = text_get(&context->report.verdicts.warnings);
    for (const char *end; (end = strchr(line, '\n')); line = end + 1) {
        int length = (int)(end - line);
        event_log_print(&context->event_log, monotonic_now_ns(), EVENT_LOG_BAD, "warning: %.*s",
                        length, line);
        if (context->options.quiet && !context->options.json)
            terminal_print_line(stderr, "sever: warning: %.*s", length, line);
    }
}

enum verdict_outcome run_context_close(struct run_context *context)
{
    struct report *report = &context->report;
    bool written = context->directory != NULL;
    if (report->observed.history)
        verdicts_check_clients(report);
    if (report->observed.history && written)
        write_before_checking(context);
    signals_catch(context->defers_signals);
    if (report->observed.history)
        verdicts_check_report(report, print_checking, context);
    context->is_checked = true;
    print_warnings(context);
    if (written)
        write_verdict(context);
    context->has_verdict_files = written;
    run_context_print_verdict(context, context->options.is_seed_of_search
                                           ? details_describe_run(report)
                                           : report_verdict_json(report));
    if (terminal_end_output(VERDICT_PASS) != VERDICT_PASS) {
        struct error error = {0};
        error_set(&error, -EIO, "the verdict could not be written to standard output");
        report_set_run_error(report, &error);
        if (written)
            write_verdict(context);
        clearerr(stdout); /* The error has been reported. */
    }
    return report_decide(report);
}

/* The verdict omits everything that grows with the run. A violation that was found still stands. */
int run_context_close_without_memory(void *argument)
{
    struct run_context *context = argument;
    struct report report = context->report;
    report.observed.history = report.observed.probes = NULL;
    report.observed.periods = NULL;
    report.observed.logs = NULL;
    report.observed.record_count = report.observed.role_count = report.observed.exit_count = 0;
    report.observed.role_span_count = 0;
    report.has_html = false;
    if (!context->is_checked) {
        report.verdicts.results = NULL;
        report.verdicts.result_count = 0;
        report.verdicts.explanation = (struct text){0};
    }
    snprintf(report.verdicts.run_error, sizeof(report.verdicts.run_error), "%s",
             OUT_OF_MEMORY_MESSAGE);
    run_context_show_progress(context, NULL, 0);
    if (context->directory &&
        !(context->has_verdict_files && report_decide(&report) == VERDICT_FAIL)) {
        release_space(context);
        report_remove_verdict(&report);
        report_write_files(&report, "", NULL);
    }
    run_context_print_verdict(&(struct run_context){.options = context->options, .report = report},
                              report_verdict_json(&report));
    return (int)terminal_end_output(report_decide(&report));
}

void run_context_refuse(const struct run_context *context, const struct error *error)
{
    terminal_print_error(error);
    if (!context->options.json)
        return;
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    char *run_error = plain_copy(error_text(error, message, sizeof(message)), PLAIN_LINE);
    print_json(json_pack("{s:s, s:[], s:s}", "verdict", verdict_outcome_name(VERDICT_CANNOT_RUN),
                         "expectations", "obstacle", run_error));
    free(run_error);
}

void run_context_free(struct run_context *context)
{
    release_space(context);
    text_free(&context->report.verdicts.warnings);
    report_free(&context->report);
    event_log_free(&context->event_log);
    experiment_free(&context->experiment);
    if (context->directory_fd > 0)
        close(context->directory_fd);
    text_free(&context->text);
    free(context->file);
    free(context->directory);
    free(context->absolute);
}
