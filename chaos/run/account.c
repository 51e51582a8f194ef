#include "chaos/run/account.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/cluster.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/run/command_support.h"
#include "chaos/run/directory.h"
#include "chaos/run/experiment_file.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/replay_file.h"
#include "chaos/run/shrink.h"
#include "chaos/run/signals.h"
#include "chaos/run/totals.h"
#include "chaos/run/verdicts.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

enum { RESERVED_BYTES = 128 * 1024 };

/* ---- before the run -------------------------------------------------------------------------- */

void account_open(struct account *account, const struct run_options *options)
{
    account->options = *options;
    event_log_init(&account->event_log, options->json || options->quiet ? NULL : stdout);
    if (options->pod)
        account->event_log.colour = options->pod->colour;
}

static int check_options(const struct account *account, struct error *error)
{
    const struct run_options *options = &account->options;
    const struct cluster_type *type = cluster_type_of(account->experiment.cluster.network);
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
static void print_combination(const struct account *account)
{
    const struct experiment *experiment = &account->experiment;
    struct text values = {0};
    if (experiment->combination_count < 2 || account->options.json || account->options.pod)
        return;
    report_append_overrides(experiment, &values);
    command_print_line(stderr,
                       "sever: running one combination of the matrix (%s); sever test runs all",
                       text_get(&values) + (values.length > 0));
    text_free(&values);
}

/* Only the simulator can look inside a node. A real run never passes such an expectation. */
static int omit_invariants(struct account *account, struct error *error)
{
    struct experiment *experiment = &account->experiment;
    for (size_t i = experiment->expectation_count; !account->options.simulated && i-- > 0;) {
        struct experiment_expectation *here = &experiment->expectations[i];
        char place[ERROR_PLACE_MAX];
        if (expectation_type_of(here->kind)->input != INPUT_NODE_STATE)
            continue;
        snprintf(place, sizeof(place), "%s:%u:%u", account->options.file, here->line, here->column);
        if (!here->in_simulation || experiment->expectation_count == 1)
            return error_set_at(error, -EOPNOTSUPP, place,
                                "only sever sim can check invariants: use it, or write 'invariants "
                                "hold in simulation' beside an expectation for real nodes");
        if (!account->report.verdicts.warnings.length)
            text_append(&account->report.verdicts.warnings,
                        "'%s' is not checked, because these nodes are real\n", here->text);
        free(here->text);
        memmove(here, here + 1, (--experiment->expectation_count - i) * sizeof(*here));
    }
    return 0;
}

static int read_text(struct account *account, struct error *error)
{
    struct run_options *options = &account->options;
    if (options->text) {
        account->text = memory_copy_text(options->text);
        account->length = strlen(account->text);
        return 0;
    }
    int code = experiment_file_find(options->file, &account->file, error);
    if (code < 0)
        return code;
    options->file = account->file;
    return command_read_file(options->file, EXPERIMENT_TEXT_MAX, &account->text, &account->length,
                             error);
}

int account_read(struct account *account, struct error *error)
{
    const struct run_options *options = &account->options;
    int code = read_text(account, error);
    if (code == 0)
        code = experiment_parse_with(account->text, account->length, options->file,
                                     &options->overrides, NULL, &account->experiment, error);
    if (code == 0)
        code = check_options(account, error);
    if (code == 0)
        code = omit_invariants(account, error);
    if (code == 0)
        print_combination(account);
    if (options->has_seed)
        account->experiment.seed = options->seed;
    if (options->has_network && !cluster_type_of(options->network)->adopts_nodes)
        account->experiment.cluster.network = options->network;
    return code;
}

int account_adopt(struct account *account, const struct experiment_adoption *adoption,
                  struct error *error)
{
    struct experiment whole;
    int code = experiment_parse_with(account->text, account->length, account->options.file,
                                     &account->options.overrides, adoption, &whole, error);
    if (code < 0)
        return code;
    whole.seed = account->experiment.seed;
    experiment_free(&account->experiment);
    account->experiment = whole;
    return omit_invariants(account, error);
}

static int check_model(const struct account *account,
                       const struct experiment_expectation *expectation, struct error *error)
{
    enum txn_model model;
    char place[ERROR_PLACE_MAX];
    if (!expectation->model[0] || txn_model_parse(expectation->model, &model, error) == 0)
        return 0;
    snprintf(place, sizeof(place), "%s:%u:%u", account->options.file, expectation->line,
             expectation->column);
    error_prefix_place(error, place);
    return -EINVAL;
}

static int check_step(const struct account *account, const struct real_cluster *cluster,
                      const struct experiment_step *step, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%s:%u:%u", account->options.file, step->line, step->column);
    if (cluster && cluster_check_step(cluster, step, error) < 0) {
        error_prefix_place(error, place);
        return -EOPNOTSUPP;
    }
    if (!step_has_link_fault(step->action))
        return 0;
    const char *why =
        cluster ? cluster_fault_unavailable(cluster, &step->fault)
                : cluster_fault_useless(account->experiment.cluster.network, &step->fault);
    if (!why)
        return 0;
    return error_set_at(error, -EOPNOTSUPP, place, "'%s' can't be injected%s: %s",
                        ruleset_fault_type_name(step->fault.type), cluster ? " here" : "", why);
}

struct kind_check {
    const struct account *account;
    const struct real_cluster *cluster;
};

static int check_kind(const void *context, const struct experiment_step *step, struct error *error)
{
    const struct kind_check *check = context;
    return check_step(check->account, check->cluster, step, error);
}

int account_check(struct account *account, const struct real_cluster *cluster, struct error *error)
{
    const struct experiment *experiment = &account->experiment;
    int code = 0;
    for (size_t i = 0; i < experiment->expectation_count && code == 0; i++)
        code = check_model(account, &experiment->expectations[i], error);
    for (size_t i = 0; i < experiment->step_count && code == 0; i++)
        code = check_step(account, cluster, &experiment->steps[i], error);
    struct kind_check check = {account, cluster};
    return code < 0 ? code : nemesis_check_kinds(&account->experiment, check_kind, &check, error);
}

int account_make_directory(struct account *account, struct error *error)
{
    struct text slug = {0};
    directory_append_slug(account->experiment.name, &slug);
    text_append(&slug, "-%s%llu", run_is_search(&account->options) ? "search-" : "",
                (unsigned long long)account->experiment.seed);
    account->folder = directory_make(account->options.out, text_get(&slug), &account->directory,
                                     &account->absolute, error);
    text_free(&slug);
    if (account->options.pod) {
        free(account->directory);
        account->directory = memory_copy_text(account->options.pod->directory);
    }
    return account->folder < 0 ? account->folder : 0;
}

/* Holds some disk space in a file without a name, so that the verdict fits even if the nodes fill
 * the disk. A file system that cannot do this gets no reserve. */
static void reserve_space(struct account *account)
{
    account->reserve = openat(account->folder, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (account->reserve > 0)
        fallocate(account->reserve, 0, 0, RESERVED_BYTES);
}

static void release_space(struct account *account)
{
    if (account->reserve > 0)
        close(account->reserve);
    account->reserve = 0;
}

/* The history of a set grows linearly, but the servers still send the whole set for each read. */
static void warn_of_large_reads(const struct account *account)
{
    const struct experiment_workload *workload = &account->experiment.workload;
    double adds = workload->weights[0], reads = workload->weights[1];
    double removals = workload->weights[2];
    if (workload->kind != EXPERIMENT_SET || reads == 0)
        return;
    double seconds = (double)account->experiment.duration_ns / (double)NS_PER_S;
    double per_weight = workload->rate_per_s * seconds / (adds + reads + removals);
    double millions = reads * per_weight * (adds - removals) * per_weight / 2 / 1e6;
    if (millions >= 100)
        command_print_line(stderr,
                           "sever: warning: each read returns the whole set, so the work of this "
                           "run grows with the square of its duration (about %.0f million "
                           "elements); use a shorter duration, a lower rate or fewer reads",
                           millions);
}

void account_begin(struct account *account)
{
    if (!account->options.pod)
        warn_of_large_reads(account);
    struct report *report = &account->report;
    report->experiment = &account->experiment;
    report->options.file = account->options.file;
    report->directory = account->directory;
    report->directory_fd = account->folder;
    report->options.simulated = account->options.simulated;
    report->options.network_given = account->options.has_network;
    report->options.extra_arguments = account->options.extra;
    report->options.extra_count = account->options.extra_count;
    report->options.seed = account->experiment.seed;
    report->observed.started_wall_ns = wall_now_ns();
    if (account->directory)
        reserve_space(account);
}

/* ---- after the run --------------------------------------------------------------------------- */

static void print_checking(void *context, double seconds)
{
    struct account *account = context;
    uint64_t now_ns = account->options.simulated
                          ? account->report.observed.end_ns + (uint64_t)(seconds * (double)NS_PER_S)
                          : monotonic_now_ns();
    event_log_say(&account->event_log, now_ns, EVENT_LOG_PLAIN,
                  "still checking the history after %.0f s", seconds);
}

/* A check can take long and a signal may end it, so the history and a preliminary report are
 * written first. */
static void write_before_checking(struct account *account)
{
    static const char unfinished[] = "interrupted while checking";
    struct report *report = &account->report;
    struct error error = {0};
    bool is_complete = !report->verdicts.run_error[0];
    if (is_complete)
        snprintf(report->verdicts.run_error, sizeof(report->verdicts.run_error), "%s", unfinished);
    int preliminary = report_write_files(report, text_get(&account->event_log.told), NULL);
    int history = report_write_history(report, &error);
    history = history < 0 ? history : replay_file_write(account, &error);
    if (is_complete)
        report->verdicts.run_error[0] = '\0';
    if (history < 0) {
        command_print_error(&error);
        report_set_run_error(&account->report, &error);
    }
    (void)preliminary; /* write_verdict tries again, and reports a failure. */
}

static int write_files(struct account *account, struct error *error)
{
    report_remove_verdict(&account->report);
    int code = report_write_files(&account->report, text_get(&account->event_log.told), error);
    code = code < 0 ? code : report_write_html(&account->report, error);
    account->report.has_html = code == 0;
    return code;
}

/* A file that cannot be written can change the verdict, so all files are then written once more.
 * Afterwards each of them either states the final verdict or does not exist. */
static void write_verdict(struct account *account)
{
    struct error error = {0};
    release_space(account);
    account->report.has_html = true; /* report.txt names it, but is written before it. */
    if (write_files(account, &error) == 0)
        return;
    command_print_error(&error);
    report_set_run_error(&account->report, &error);
    write_files(account, &error);
}

static void print_json(json_t *verdict)
{
    json_dumpf(verdict, stdout, JSON_INDENT(2));
    printf("\n");
    json_decref(verdict);
}

/* Returns the result of shrinking the run, or NULL if it is not shrunk. */
static json_t *shrink(const struct account *account)
{
    const struct run_options *options = &account->options;
    struct shrink_setup setup = {.directory = account->directory,
                                 .jobs = options->jobs,
                                 .quiet = options->json || options->quiet};
    return account->shrinks && !signals_count() ? shrink_run(&setup) : NULL;
}

void account_print_verdict(const struct account *account, json_t *verdict)
{
    struct text text = {0};
    if (account->options.json) {
        json_object_set_new(verdict, "shrunk", shrink(account)); /* NULL adds nothing. */
        print_json(verdict);
        return;
    }
    report_append_verdict(&account->report, &text);
    printf("%s%s", account->options.quiet ? "" : "\n", text_get(&text));
    text_free(&text);
    json_decref(verdict);
    json_t *shrunk = shrink(account);
    if (shrunk)
        shrink_print(shrunk);
    json_decref(shrunk);
}

uint64_t account_show_progress(const struct account *account, const char *line, uint64_t elapsed_ns)
{
    FILE *out = account->event_log.out;
    bool replaces = account->event_log.colour;
    if (out && replaces)
        fprintf(out, "\r\033[K%.*s", (int)command_width() - 1, line ? line : "");
    else if (out && line)
        fprintf(out, "%s\n", line);
    fflush(stdout);
    /* A log file gets fewer and fewer lines. */
    return replaces ? NS_PER_S : ACCOUNT_PROGRESS_NS + elapsed_ns / 5;
}

/* Warnings are part of the event log. With --quiet they go to standard error instead. */
static void print_warnings(struct account *account)
{
    const char *line = text_get(&account->report.verdicts.warnings);
    for (const char *end; (end = strchr(line, '\n')); line = end + 1) {
        int length = (int)(end - line);
        event_log_say(&account->event_log, monotonic_now_ns(), EVENT_LOG_BAD, "warning: %.*s",
                      length, line);
        if (account->options.quiet && !account->options.json)
            command_print_line(stderr, "sever: warning: %.*s", length, line);
    }
}

enum report_outcome account_close(struct account *account)
{
    struct report *report = &account->report;
    bool written = account->directory != NULL;
    if (report->observed.history)
        check_clients(report);
    if (report->observed.history && written)
        write_before_checking(account);
    signals_catch(account->defers_signals);
    if (report->observed.history)
        check_report(report, print_checking, account);
    account->is_checked = true;
    print_warnings(account);
    if (written)
        write_verdict(account);
    account->has_verdict_files = written;
    account_print_verdict(account, account->options.is_seed_of_search
                                       ? totals_describe_run(report)
                                       : report_verdict_json(report));
    if (command_end_output(REPORT_PASS) != REPORT_PASS) {
        struct error error = {0};
        error_set(&error, -EIO, "the verdict could not be written to standard output");
        report_set_run_error(report, &error);
        if (written)
            write_verdict(account);
        clearerr(stdout); /* The error has been reported. */
    }
    return report_decide(report);
}

/* The verdict omits everything that grows with the run. A violation that was found still stands. */
int account_close_without_memory(void *context)
{
    struct account *account = context;
    struct report report = account->report;
    report.observed.history = report.observed.probes = NULL;
    report.observed.periods = NULL;
    report.observed.logs = NULL;
    report.observed.record_count = report.observed.role_count = report.observed.exit_count = 0;
    report.has_html = false;
    if (!account->is_checked) {
        report.verdicts.results = NULL;
        report.verdicts.result_count = 0;
        report.verdicts.explanation = (struct text){0};
    }
    snprintf(report.verdicts.run_error, sizeof(report.verdicts.run_error), "%s",
             OUT_OF_MEMORY_MESSAGE);
    account_show_progress(account, NULL, 0);
    if (account->directory &&
        !(account->has_verdict_files && report_decide(&report) == REPORT_FAIL)) {
        release_space(account);
        report_remove_verdict(&report);
        report_write_files(&report, "", NULL);
    }
    account_print_verdict(&(struct account){.options = account->options, .report = report},
                          report_verdict_json(&report));
    return (int)command_end_output(report_decide(&report));
}

void account_refuse(const struct account *account, const struct error *error)
{
    command_print_error(error);
    if (!account->options.json)
        return;
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    char *run_error = plain_copy(error_text(error, message, sizeof(message)), PLAIN_LINE);
    print_json(json_pack("{s:s, s:[], s:s}", "verdict", report_outcome_name(REPORT_CANNOT_RUN),
                         "expectations", "obstacle", run_error));
    free(run_error);
}

void account_free(struct account *account)
{
    release_space(account);
    text_free(&account->report.verdicts.warnings);
    report_free(&account->report);
    event_log_free(&account->event_log);
    experiment_free(&account->experiment);
    if (account->folder > 0)
        close(account->folder);
    free(account->text);
    free(account->file);
    free(account->directory);
    free(account->absolute);
}
