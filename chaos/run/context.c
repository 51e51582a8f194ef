#include "chaos/run/context.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/check/capacity.h"
#include "chaos/cluster/cluster.h"
#include "chaos/driver/responses.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/run/directory.h"
#include "chaos/run/experiment_file.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/images.h"
#include "chaos/run/old_replay.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/project.h"
#include "chaos/run/publish.h"
#include "chaos/run/replay_file.h"
#include "chaos/run/story.h"
#include "chaos/run/verdicts.h"
#include "chaos/run/wrap.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

/* ---- before the run -------------------------------------------------------------------------- */

bool run_is_brief(const struct run_options *options)
{
    return !options->origin && !options->json && !options->verbose &&
           (terminal_is_interactive(stdout) || strcmp(getenv("SEVER_VERBOSE") ?: "", "1") != 0);
}

void run_context_open(struct run_context *context, const struct run_options *options)
{
    context->options = *options;
    event_log_init(&context->event_log, options->json || options->quiet ? NULL : stdout);
    context->event_log.is_brief = run_is_brief(options);
    context->event_log.keeps_progress = options->keeps_progress;
    if (options->origin) {
        context->event_log.colour = true;
        context->event_log.out = options->origin->events;
    }
}

[[nodiscard]]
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
    if (options->has_network &&
        type->runs_in_project != cluster_type_of(options->network)->runs_in_project)
        return error_set_at(error, -EINVAL, "--network",
                            "a cluster on localhost has other keys than a lab: change 'network' in "
                            "the file instead");
    if (adopts && options->extra_count)
        return error_set_at(error, -EINVAL, "--",
                            "the file adopts its nodes, which are already running: pass these "
                            "arguments where the nodes are started");
    if (options->page_port && (type->runs_in_pod || cluster_mode_of(options->mode)->runs_in_guest))
        return error_set_at(
            error, -EINVAL, "--page",
            "a browser cannot reach a run %s: omit this option, and open report.html afterwards",
            type->runs_in_pod ? "on Kubernetes" : "in virtual time");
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

static void print_ignored_key(const struct run_context *context)
{
    const char *key = context->experiment.upgrade.ignored_key;
    struct text message = {0};
    if (!key || context->options.text)
        return;
    text_append(&message, "%s: Sever ignores the key '%s', which selected an older rule: remove it",
                context->options.file, key);
    terminal_print_message(text_get(&message));
    text_free(&message);
}

/* Only the simulator can look inside a node. A real run never passes such an expectation. */
[[nodiscard]]
static int omit_invariants(struct run_context *context, struct error *error)
{
    struct experiment *experiment = &context->experiment;
    const struct run_wrap *wrap = context->options.wrap;
    if (cluster_mode_of(context->options.mode)->exposes_node_state)
        return 0;
    for (size_t i = experiment->expectation_count; i-- > 0;) {
        struct experiment_expectation *here = &experiment->expectations[i];
        char place[ERROR_PLACE_MAX];
        if (expectation_type_of(here->kind)->input != INPUT_NODE_STATE)
            continue;
        snprintf(place, sizeof(place), "%s:%u:%u", context->options.file, here->line, here->column);
        if (!expectation_is_optional(here) && (!wrap || wrap->has_load) &&
            (!here->in_simulation || expectation_count_required(experiment) == 1))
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

[[nodiscard]]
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
    if (code == 0)
        old_replay_complete(options->file, &context->experiment);
    /* Further runs reuse the stack. */
    context->options.overrides.stack = stack_source(&context->experiment.stack);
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
        print_ignored_key(context);
    if (options->has_seed)
        context->experiment.seed = options->seed;
    if (options->has_network && !cluster_type_of(options->network)->adopts_nodes)
        context->experiment.cluster.network = options->network;
    return code;
}

[[nodiscard]]
static int parse_seed(const struct run_context *context, uint64_t seed,
                      const struct experiment_adoption *adoption, struct experiment *experiment,
                      struct error *error)
{
    struct experiment_overrides overrides = context->options.overrides;
    overrides.seed = &seed;
    overrides.stack = stack_source(&context->experiment.stack);
    overrides.system = context->experiment.system_file.source;
    return experiment_parse_with(text_get(&context->text), context->text.length,
                                 context->options.file, &overrides, adoption, experiment, error);
}

bool run_context_preview(const struct run_context *context, uint64_t seed, struct experiment *drawn)
{
    return context->experiment.draw_count &&
           parse_seed(context, seed, NULL, drawn, &(struct error){0}) == 0;
}

[[nodiscard]]
static int parse_again(struct run_context *context, uint64_t seed,
                       const struct experiment_adoption *adoption, struct error *error)
{
    struct experiment whole;
    int code = parse_seed(context, seed, adoption, &whole, error);
    if (code < 0)
        return code;
    struct experiment *first = &context->experiment;
    whole.seed = first->seed;
    whole.project_directory = first->project_directory;
    whole.file_directory = first->file_directory;
    whole.program_directory = first->program_directory;
    first->project_directory = first->file_directory = first->program_directory = NULL;
    if (context->options.extra == first->arguments.items)
        context->report.options.extra_arguments = context->options.extra = whole.arguments.items;
    experiment_free(first);
    context->experiment = whole;
    context->options.overrides.stack = stack_source(&whole.stack);
    return omit_invariants(context, error);
}

int run_context_adopt(struct run_context *context, const struct experiment_adoption *adoption,
                      struct error *error)
{
    return parse_again(context, context->experiment.seed, adoption, error);
}

int run_context_draw(struct run_context *context, uint64_t seed, struct error *error)
{
    if (!context->experiment.draw_count)
        return 0;
    return parse_again(context, seed, NULL, error) ?: run_prepare_simulation(context, error);
}

[[nodiscard]]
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

[[nodiscard]]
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

[[nodiscard]]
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
    for (size_t i = 0; i < experiment->command_count && code == 0; i++)
        code = check_step(context, cluster, &experiment->commands[i], error);
    if (cluster)
        experiment_nemesis_add_connection_kinds(&context->experiment);
    struct kind_check check = {context, cluster};
    return code < 0
               ? code
               : experiment_nemesis_check_kinds(&context->experiment, check_kind, &check, error);
}

[[nodiscard]]
static int check_search(const struct run_context *context, struct error *error)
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
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_type_of(experiment->expectations[i].kind)->input == INPUT_TRAFFIC)
            waits_ns += experiment->expectations[i].within_ns;
    /* A busy guest is several times slower than real time. */
    uint64_t factor = cluster_mode_of(options->mode)->runs_in_guest ? 5 : 1;
    return factor *
           (60 * NS_PER_S + waits_ns +
            10 * (experiment->duration_ns + experiment_longest_halt_ns(experiment)) +
            (cluster_mode_of(options->mode)->has_simulated_time
                 ? 0
                 : 4 * experiment->cluster.ready_within_ns + experiment->audit.within_ns +
                       experiment->audit.catch_up_ns + experiment_longest_settling_ns(experiment)));
}

uint64_t run_context_timeout_ns(const struct run_context *context, uint64_t seed)
{
    struct experiment drawn;
    uint64_t first_ns = run_timeout_ns(&context->experiment, &context->options);
    if (!run_context_preview(context, seed, &drawn))
        return first_ns;
    uint64_t drawn_ns = run_timeout_ns(&drawn, &context->options);
    experiment_free(&drawn);
    return drawn_ns > first_ns ? drawn_ns : first_ns; /* A preview lacks the images' start times. */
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
    context->options.results = context->options.results ?: context->absolute;
    if (context->options.origin) {
        free(context->directory);
        context->directory = memory_copy_text(context->options.origin->directory);
    }
    return context->directory_fd < 0 ? context->directory_fd : 0;
}

void run_context_warn_of_size(const struct run_context *context)
{
    struct text warnings = {0};
    capacity_append_warnings(&context->experiment, &warnings);
    for (char *rest = warnings.data; rest && *rest;)
        terminal_print_line(stderr, "sever: warning: %s: %s", context->options.file,
                            strsep(&rest, "\n"));
    text_free(&warnings);
}

void run_context_begin(struct run_context *context)
{
    if (!context->options.origin && !context->options.is_child)
        run_context_warn_of_size(context);
    struct report *report = &context->report;
    context->event_log.has_random_faults = context->experiment.nemesis.is_random;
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
        run_reserve_space(context);
}

int run_context_prepare(struct run_context *context, const struct run_options *options,
                        struct error *error)
{
    bool runs_in_process = cluster_mode_of(options->mode)->runs_in_process;
    run_context_open(context, options);
    context->abort_fd = signals_open(error);
    int code = context->abort_fd < 0 ? context->abort_fd : run_context_read(context, error);
    if (code == 0 && runs_in_process)
        code = run_prepare_simulation(context, error);
    else if (code == 0)
        code = run_context_check(context, NULL, error);
    code = code ?: run_virtual_check(&context->experiment, &context->options, error);
    code = code ?: check_search(context, error);
    signals_catch(code == 0);
    if (code == 0 && !runs_in_process)
        code = run_images_fetch(&context->experiment, context->options.file, error);
    if (code == 0 && (options->out || !runs_in_process))
        code = run_context_make_directory(context, error);
    if (code < 0)
        return code;
    run_context_begin(context);
    if (runs_in_process)
        out_of_memory_catch(run_publish_without_memory, context);
    return 0;
}

bool run_context_start(struct run_context *context, const struct run_options *options)
{
    struct error error = {0};
    int code = run_context_prepare(context, options, &error);
    if (code < 0)
        run_publish_refusal(options, &error);
    return code == 0;
}

/* ---- after the run --------------------------------------------------------------------------- */

static void print_checking(void *argument, double seconds)
{
    struct run_context *context = argument;
    uint64_t now_ns = cluster_mode_of(context->options.mode)->has_simulated_time
                          ? context->report.observed.end_ns + (uint64_t)(seconds * (double)NS_PER_S)
                          : monotonic_now_ns();
    event_log_print(&context->event_log, now_ns, EVENT_LOG_PROGRESS,
                    "still checking the history after %.0f s", seconds);
}

uint64_t run_context_show_progress(const struct run_context *context, const char *line,
                                   uint64_t elapsed_ns)
{
    FILE *out = context->event_log.out;
    bool replaces = context->event_log.colour || terminal_is_interactive(out);
    if (out && replaces)
        terminal_show_status(out, line ?: "");
    else if (out && line)
        terminal_print_line(out, "%s", line);
    fflush(stdout);
    /* A log file gets fewer and fewer lines. */
    return replaces ? NS_PER_S : RUN_PROGRESS_NS + elapsed_ns / 5;
}

/* A check can take long and a signal may end it, so the history is written first. */
void run_context_conclude(struct run_context *context)
{
    struct report *report = &context->report;
    struct error error = {0};
    const struct run_wrap *wrap = context->options.wrap;
    assert(!context->journal);
    responses_take(&report->observed.responses);
    if (report->observed.history && context->directory) {
        run_publish_unfinished(context);
        if (report_write_history(report, &error) < 0 || replay_file_write(context, &error) < 0) {
            terminal_print_error(&error);
            report_set_run_error(report, &error);
        }
    }
    signals_catch(context->holds || (wrap && wrap->owes_test));
    if (report->observed.history)
        verdicts_check_report(report, print_checking, context);
    if (context->absolute)
        verdicts_read_messages(report, context->absolute);
    if (report->observed.history && context->directory && story_write(report, &error) < 0)
        terminal_print_error(&error);
    context->result = report_result(report);
    if (report->observed.history && context->directory && !wrap &&
        run_result_find_failure(&context->result, NULL) &&
        replay_file_write(context, &error) < 0) /* It now records the failure. */
        terminal_print_error(&error);
    context->journal = context->directory ? report_journal_json(report) : json_object();
}

int run_context_receive(struct run_context *context, struct error *error)
{
    assert(!context->journal);
    int code =
        report_read_journal(context->directory_fd, context->directory, &context->journal, error);
    if (code == 0)
        context->result = run_result_decode(json_object_get(context->journal, "verdict"));
    return code;
}

void run_context_forget(struct run_context *context)
{
    if (context->release)
        context->release(context->state);
    context->release = NULL;
    run_result_free(&context->result);
    json_decref(context->journal);
    context->journal = NULL;
}

enum verdict_outcome run_context_end(struct run_context *context, enum verdict_outcome outcome)
{
    if (cluster_mode_of(context->options.mode)->runs_in_process)
        out_of_memory_release();
    if (context->release)
        context->release(context->state);
    signals_catch(false);
    outcome = terminal_end_output(outcome);
    run_context_free(context);
    signals_close();
    signals_die();
    return outcome;
}

void run_context_free(struct run_context *context)
{
    run_release_space(context);
    run_result_free(&context->result);
    text_free(&context->search_summary);
    json_decref(context->journal);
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
