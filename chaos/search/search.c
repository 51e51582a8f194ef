/* Seeds are started in ascending order, and are counted in that order too: a result waits until all
 * lower seeds have ended. So a simulated search reports the same seed and the same summary for any
 * number of jobs. */
#include "chaos/search/search.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/report/json_fields.h"
#include "chaos/search/children.h"
#include "chaos/search/shrink.h"
#include "chaos/search/totals.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

enum { HOPELESS_SEEDS = 5, HOPELESS_LATER_SEEDS = 100 };

struct search {
    struct run_context *context;
    const struct run_options *options;
    const struct cluster_mode_type *mode;
    run_simulate_fn *simulate; /* It is NULL for real runs. */
    void *argument;
    uint64_t first_seed, limit; /* At most `limit` seeds are tried. */
    uint64_t awaited_seed;      /* the lowest seed whose result has not been taken */
    uint64_t unstarted;         /* This many seeds in a row could not run their first operation. */
    uint64_t began_ns, progress_ns;
    struct totals totals;
    bool has_ended, gave_up;
};

/* ---- running the seeds ----------------------------------------------------------------------- */

/* Seeds that are running when the time is up may finish, and the first seed always runs. */
static uint64_t next_seed(void *argument, uint64_t number, size_t running)
{
    const struct search *search = argument;
    uint64_t time_ns = search->options->time_ns;
    bool is_late = number > 0 && time_ns && monotonic_now_ns() - search->began_ns >= time_ns;
    (void)running;
    if (is_late || number == search->limit)
        return 0;
    return run_timeout_ns(&search->context->experiment, search->options);
}

static json_t *run_seed(void *argument, uint64_t number)
{
    const struct search *search = argument;
    struct run_options options = *search->options;
    struct text out = {0};
    options.seed = search->first_seed + number;
    if (search->simulate)
        return search->simulate(search->argument, options.seed);
    text_append(&out, "%s/seed-%" PRIu64, search->context->directory, options.seed);
    options.out = text_get(&out);
    /* The file may be edited during a long search. */
    options.text = text_get(&search->context->text);
    options.has_seed = options.is_seed_of_search = true;
    options.search = options.time_ns = 0;
    children_become_run(&options);
}

static void discard_files(const struct run_context *context, uint64_t seed)
{
    char name[32];
    snprintf(name, sizeof(name), "seed-%" PRIu64, seed);
    int code = file_tree_empty(context->directory_fd, name);
    if (code < 0 && code != -ENOENT)
        terminal_print_line(stderr, "sever: warning: %s/%s was not removed: %s", context->directory,
                            name, file_tree_describe_error(code));
    unlinkat(context->directory_fd, name, AT_REMOVEDIR);
}

/* A broken setup must not use up the time limit. A fixed number of simulated seeds is cheap, so
 * that search continues. */
static bool is_hopeless(const struct search *search)
{
    uint64_t seeds = search->totals.seeds;
    return (!search->mode->has_virtual_time || search->options->time_ns) && search->limit > seeds &&
           search->unstarted ==
               (search->unstarted == seeds ? HOPELESS_SEEDS : HOPELESS_LATER_SEEDS);
}

/* A real run that was cut short, or was no longer needed, counts if it has failed nevertheless. */
static bool take_seed(void *argument, struct run_result *result)
{
    struct search *search = argument;
    uint64_t seed = search->awaited_seed++;
    bool real = !search->mode->runs_in_process, failed = result->outcome == VERDICT_FAIL;
    bool counts = (!search->has_ended && !result->cancelled) || (real && failed);
    uint64_t operations = search->totals.operations;
    bool keep = counts && totals_add(&search->totals, seed, result->outcome, result->verdict);
    bool has_started =
        result->outcome != VERDICT_CANNOT_RUN || search->totals.operations > operations;
    if (counts)
        search->unstarted = has_started ? 0 : search->unstarted + 1;
    if (keep)
        fputs(text_get(&result->errors), stderr);
    if (real && !keep) {
        discard_files(search->context, seed);
        json_object_set_new(result->verdict, "directory", json_null());
    }
    search->gave_up |= is_hopeless(search);
    search->has_ended |= search->gave_up || (failed && !search->options->keep_going);
    return !search->has_ended;
}

static void show_progress(void *argument)
{
    struct search *search = argument;
    const struct run_options *options = search->options;
    uint64_t now_ns = monotonic_now_ns();
    if (now_ns < search->progress_ns)
        return;
    char limit[UNITS_TEXT_MAX];
    struct text line = {0};
    text_append(&line, "tried %" PRIu64, search->totals.seeds);
    if (options->search)
        text_append(&line, " of %" PRIu64, options->search);
    text_append(&line, " seeds in %" PRIu64 " s", (now_ns - search->began_ns) / NS_PER_S);
    if (options->time_ns)
        text_append(&line, " of %s", units_format_duration(options->time_ns, limit));
    text_append(&line, ": ");
    totals_append_counts(&search->totals, &line);
    text_append(&line, "; seed %" PRIu64 " is running", search->awaited_seed);
    search->progress_ns = now_ns + run_context_show_progress(search->context, text_get(&line),
                                                             now_ns - search->began_ns);
    text_free(&line);
}

/* ---- the result ------------------------------------------------------------------------------ */

static void summarize(const struct search *search, enum verdict_outcome outcome)
{
    const struct totals *totals = &search->totals;
    struct report *report = &search->context->report;
    report->search.seeds = totals->seeds;
    report->search.details = totals_json(totals);
    if (signals_count())
        report->search.result = "the search was interrupted";
    else if (search->gave_up && totals->seeds > HOPELESS_LATER_SEEDS)
        report->search.result = "the last seeds could not be run, so the search stopped";
    else if (search->gave_up)
        report->search.result = "none could be run, so the search stopped";
    else if (outcome == VERDICT_PASS && totals->excusable)
        report->search.result = "none fails, but some did not exercise every expectation";
    totals_append_summary(totals, &report->search.summary);
    if (outcome == VERDICT_PASS && !signals_count() && !totals->leader_changes &&
        report->experiment->nemesis.is_random && report->experiment->cluster.leader_line)
        text_append(
            &report->search.summary,
            "note:    no fault replaced the leader; if the cluster can fail over, raise the "
            "nemesis's 'interval' to the length of a failover\n");
    if (search->mode->is_deterministic)
        return;
    char *directory = plain_copy(search->context->directory, PLAIN_LINE);
    json_object_set_new(report->search.details, "directory", json_string(directory));
    if (totals->counts[VERDICT_PASS] < totals->seeds)
        text_append(&report->search.summary,
                    "kept:    %s/seed-N, for at most %d seeds of each cause\n", directory,
                    TOTALS_EXAMPLES);
    free(directory);
}

/* Fills the report from the JSON verdict of a child. */
static void restore_report(struct report *report, const json_t *verdict,
                           enum verdict_outcome outcome)
{
    const json_t *list = json_object_get(verdict, "expectations");
    text_append(&report->verdicts.explanation, "%s",
                string_of(json_object_get(verdict, "details"), "explanation"));
    if (*string_of(verdict, "obstacle") || outcome == VERDICT_CANNOT_RUN)
        snprintf(report->verdicts.run_error, sizeof(report->verdicts.run_error), "%s",
                 run_result_obstacle(verdict));
    size_t count = report->experiment->expectation_count;
    if (json_array_size(list) != count ||
        json_is_null(json_object_get(json_array_get(list, 0), "verdict")))
        return;
    report->verdicts.results = memory_allocate_zeroed(count, sizeof(*report->verdicts.results));
    report->verdicts.result_count = count;
    for (size_t i = 0; i < count; i++) {
        const json_t *item = json_array_get(list, i);
        struct check_result *result = &report->verdicts.results[i];
        text_append(&result->log, "%s", string_of(item, "log"));
        result->explained = json_is_true(json_object_get(item, "explained"));
        check_result_set(result, check_cause_parse(string_of(item, "cause")), "%s",
                         string_of(item, "summary"));
    }
}

static void write_junit(struct report *report)
{
    struct text junit = {0};
    struct error error = {0};
    report_append_junit(report, &junit);
    if (report_write_file(report, "junit.xml", &junit, &error) < 0) {
        terminal_print_error(&error);
        report_set_run_error(report, &error);
    }
    text_free(&junit);
}

/* Prints the verdict of a seed that is not simulated again. An interrupted search can only fail. */
static enum verdict_outcome conclude(const struct search *search, json_t *verdict,
                                     enum verdict_outcome outcome)
{
    struct run_context *context = search->context;
    struct report *report = &context->report;
    if (signals_count() && outcome != VERDICT_FAIL) {
        struct text total = {0};
        if (search->options->search)
            text_append(&total, " of %" PRIu64, search->options->search);
        snprintf(report->verdicts.run_error, sizeof(report->verdicts.run_error),
                 "interrupted after %" PRIu64 "%s seeds", search->totals.seeds, text_get(&total));
        text_free(&total);
        report->options.seed =
            report->search.first_seed + search->totals.seeds; /* This one was cut short. */
        verdict = NULL;
    } else {
        restore_report(report, verdict, outcome);
    }
    if (outcome == VERDICT_FAIL)
        report_append_repeatability(verdict, "", &report->search.summary);
    report->observed.start_ns = search->began_ns;
    report->observed.end_ns = monotonic_now_ns();
    if (context->directory)
        write_junit(report);
    const char *files = json_string_value(json_object_get(verdict, "directory"));
    report->directory = files ? files : context->directory;
    report->has_html = files != NULL;
    json_t *printed = report_verdict_json(report);
    static const char *const restored[] = {
        "expectations",          "operations",     "operations_never_begun",
        "faults_without_effect", "warnings",       "repeatable",
        "as_recorded",           "changed_inputs", "record"};
    for (size_t i = 0; report->verdicts.results && i < sizeof(restored) / sizeof(restored[0]); i++)
        if (json_object_get(verdict, restored[i]))
            json_object_set(printed, restored[i], json_object_get(verdict, restored[i]));
    run_context_print_verdict(context, printed);
    report->directory = context->directory;
    return report_decide(report);
}

static void shrink_failure(const struct run_context *context, json_t *verdict)
{
    const struct run_options *options = &context->options;
    struct shrink_setup setup = {.directory = context->directory,
                                 .jobs = options->jobs,
                                 .quiet = options->json || options->quiet};
    json_t *shrunk = shrink_run(&setup);
    if (shrunk && verdict)
        json_object_set(verdict, "shrunk", shrunk);
    else if (shrunk)
        shrink_print(shrunk);
    json_decref(shrunk);
}

/* Shrinking needs a run directory, so it makes one if there is none. */
static void prepare_shrinking(struct run_context *context)
{
    struct error error = {0};
    if (!context->directory && run_context_make_directory(context, &error) < 0) {
        terminal_print_error(&error);
        return;
    }
    context->shrink = shrink_failure;
    context->report.directory = context->directory;
    context->report.directory_fd = context->directory_fd;
}

int search_run(struct run_context *context, run_simulate_fn *simulate, void *argument)
{
    const struct experiment *experiment = &context->experiment;
    const struct run_options *options = &context->options;
    struct search search = {
        .context = context,
        .options = options,
        .mode = cluster_mode_of(options->mode),
        .simulate = simulate,
        .argument = argument,
        .first_seed = experiment->seed,
        .awaited_seed = experiment->seed,
        .limit = options->search ? options->search : (uint64_t)INT64_MAX + 1 - experiment->seed,
        .began_ns = monotonic_now_ns(),
        .progress_ns = monotonic_now_ns() + RUN_PROGRESS_NS,
        .totals = {.random_faults = experiment->random_faults},
    };
    struct planner planner = {.context = &search,
                              .next = next_seed,
                              .work = run_seed,
                              .take = take_seed,
                              .show_progress = show_progress,
                              .jobs = children_choose_jobs(experiment, options)};
    if (!search.mode->runs_in_process)
        event_log_print(&context->event_log, 0, EVENT_LOG_PLAIN,
                        "%s: searching from seed %" PRIu64 ", %u at a time, files in %s",
                        experiment->name, experiment->seed, planner.jobs, context->directory);
    children_run(&planner);
    run_context_show_progress(context, NULL, 0);
    enum verdict_outcome outcome;
    json_t *verdict = totals_choose(&search.totals, &outcome);
    context->report.search.first_seed = experiment->seed;
    if (verdict)
        context->report.options.seed = number_of(verdict, "seed");
    summarize(&search, outcome);
    /* A verdict without details is that of a crash or a hang, which would happen again. */
    bool replays =
        search.mode->is_deterministic && !signals_count() && json_object_get(verdict, "details");
    if (replays && outcome == VERDICT_PASS)
        context->event_log.out = NULL;
    if (replays && outcome == VERDICT_FAIL && options->shrinks)
        prepare_shrinking(context);
    int result = replays ? RUN_REPLAY_SEED : (int)conclude(&search, verdict, outcome);
    totals_free(&search.totals);
    return result;
}
