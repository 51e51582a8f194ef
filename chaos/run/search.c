/* Seeds are started in ascending order, and are counted in that order too: a result waits until all
 * lower seeds have ended. A failure cancels the higher seeds, but lets the lower ones finish. So a
 * simulated search reports the same seed and the same summary for any number of jobs. */
#include "chaos/run/search.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/children.h"
#include "chaos/run/command_support.h"
#include "chaos/run/directory.h"
#include "chaos/run/signals.h"
#include "chaos/run/totals.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"

enum { HOPELESS_SEEDS = 5 };

struct search {
    struct account *account;
    const struct run_options *options;
    struct child_job job;
    unsigned jobs;
    uint64_t next, end; /* Seeds from `next` to just below `end` remain to be started. */
    uint64_t began_ns;
    struct children children;
    struct child_result *waiting; /* the results that are not counted yet, in ascending order */
    size_t waiting_count;
    struct totals totals;
    bool gave_up;
};

int search_check(const struct account *account, struct error *error)
{
    const struct run_options *options = &account->options;
    uint64_t first = account->experiment.seed;
    if (first > INT64_MAX - options->search)
        return error_set(error, -EINVAL,
                         "a search of %" PRIu64 " seeds from %" PRIu64
                         " exceeds the largest seed: use a lower --seed",
                         options->search, first);
    if (options->jobs > 1 && account->experiment.cluster.network == EXPERIMENT_ADOPT)
        return error_set_at(error, -EINVAL, "--jobs",
                            "the file adopts its nodes, which only one run can use at a time");
    return 0;
}

/* ---- running the seeds ----------------------------------------------------------------------- */

static unsigned choose_jobs(const struct account *account)
{
    if (account->options.jobs)
        return account->options.jobs;
    bool adopts = account->experiment.cluster.network == EXPERIMENT_ADOPT;
    return adopts ? 1 : children_default_jobs(account->options.simulated);
}

static void start_seed(struct search *search)
{
    struct run_options options = *search->options;
    struct child_job job = search->job;
    struct text out = {0};
    job.tag = options.seed = search->next++;
    if (!job.work) {
        text_append(&out, "%s/seed-%" PRIu64, search->account->directory, job.tag);
        options.out = text_get(&out);
        options.has_seed = options.is_seed_of_search = true;
        options.search = options.time_ns = 0;
        job.options = &options;
    }
    children_start(&search->children, &job);
    text_free(&out);
}

static void discard_files(const struct account *account, uint64_t seed)
{
    char name[32];
    snprintf(name, sizeof(name), "seed-%" PRIu64, seed);
    int folder = openat(account->folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return;
    directory_discard(folder, account->absolute, true);
    close(folder);
    unlinkat(account->folder, name, AT_REMOVEDIR);
}

static void end_at(struct search *search, uint64_t end)
{
    search->end = end < search->end ? end : search->end;
    children_cancel(&search->children, end);
}

/* A run that was cut short counts only if it has failed nevertheless. */
static void count_result(struct search *search, struct child_result *result)
{
    struct totals *totals = &search->totals;
    bool real = !search->options->simulated;
    bool counts = (result->tag < search->end && !result->cancelled) ||
                  (real && result->outcome == REPORT_FAIL);
    bool keep = counts && totals_add(totals, result->tag, result->outcome, result->verdict);
    if (keep)
        fputs(text_get(&result->errors), stderr);
    if (real && !keep) {
        discard_files(search->account, result->tag);
        json_object_set_new(result->verdict, "directory", json_null());
    }
    /* A broken setup must not use up the time. A simulation of N seeds is cheap, and goes on. */
    if ((real || search->options->time_ns) && totals->seeds == HOPELESS_SEEDS &&
        totals->counts[REPORT_CANNOT_RUN] == totals->seeds && totals->operations == 0 && counts &&
        result->tag + 1 < search->end) {
        search->gave_up = true;
        end_at(search, result->tag + 1);
    }
    child_result_free(result);
}

static uint64_t lowest_running(const struct children *children)
{
    uint64_t lowest = UINT64_MAX;
    for (size_t i = 0; i < children->count; i++)
        lowest = children->items[i].tag < lowest ? children->items[i].tag : lowest;
    return lowest;
}

static void take_result(struct search *search, const struct child_result *result)
{
    if (result->outcome == REPORT_FAIL && !search->options->keep_going)
        end_at(search, result->tag + 1);
    ARRAY_APPEND(search->waiting, search->waiting_count, *result);
    struct child_result *waiting = search->waiting;
    size_t at = search->waiting_count - 1, counted = 0;
    for (; at > 0 && waiting[at - 1].tag > result->tag; at--)
        waiting[at] = waiting[at - 1];
    waiting[at] = *result;
    uint64_t lowest = lowest_running(&search->children);
    while (counted < search->waiting_count && waiting[counted].tag < lowest)
        count_result(search, &waiting[counted++]);
    search->waiting_count -= counted;
    memmove(waiting, waiting + counted, search->waiting_count * sizeof(*waiting));
}

/* Returns the time of the next progress line. */
static uint64_t print_progress(const struct search *search, uint64_t now_ns)
{
    const struct run_options *options = search->options;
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
    text_append(&line, "; seed %" PRIu64 " is running", lowest_running(&search->children));
    uint64_t pause_ns =
        account_show_progress(search->account, text_get(&line), now_ns - search->began_ns);
    text_free(&line);
    return now_ns + pause_ns;
}

static void run_seeds(struct search *search)
{
    uint64_t time_ns = search->options->time_ns, first = search->next;
    uint64_t progress_ns = search->began_ns + ACCOUNT_PROGRESS_NS;
    for (;;) {
        struct child_result result;
        uint64_t now_ns = monotonic_now_ns();
        bool is_late = time_ns && now_ns - search->began_ns >= time_ns && search->next > first;
        while (!is_late && !signals_count() && search->next < search->end &&
               search->children.count < search->jobs)
            start_seed(search);
        if (search->children.count == 0)
            break;
        if (now_ns >= progress_ns)
            progress_ns = print_progress(search, now_ns);
        if (children_wait(&search->children, progress_ns, &result))
            take_result(search, &result);
    }
    account_show_progress(search->account, NULL, 0);
}

/* ---- the result ------------------------------------------------------------------------------ */

static void summarize(const struct search *search, enum report_outcome outcome)
{
    const struct totals *totals = &search->totals;
    struct report *report = &search->account->report;
    report->searched = totals->seeds;
    report->search_details = totals_json(totals);
    if (signals_count())
        report->search_result = "the search was interrupted";
    else if (search->gave_up)
        report->search_result = "none could be run, so the search stopped";
    else if (outcome == REPORT_PASS && totals->counts[REPORT_UNKNOWN])
        report->search_result = "none fails, but some did not exercise every expectation";
    totals_append_summary(totals, &report->search_summary);
    if (outcome == REPORT_PASS && !totals->leader_changes &&
        report->experiment->nemesis.is_random && report->experiment->cluster.leader_line)
        text_append(&report->search_summary, "note:    no fault replaced the leader; raise the "
                                             "nemesis's 'interval' to the length of a failover\n");
    if (search->options->simulated)
        return;
    char *directory = plain_copy(search->account->directory, PLAIN_LINE);
    json_object_set_new(report->search_details, "directory", json_string(directory));
    if (totals->counts[REPORT_PASS] < totals->seeds)
        text_append(&report->search_summary,
                    "kept:    %s/seed-N, for at most %d seeds of each cause\n", directory,
                    TOTALS_EXAMPLES);
    free(directory);
}

/* Fills the report with what a child has said about its run. */
static void restore_report(struct report *report, const json_t *verdict,
                           enum report_outcome outcome)
{
    const json_t *list = json_object_get(verdict, "expectations");
    const char *obstacle = json_string_value(json_object_get(verdict, "obstacle"));
    const char *explanation =
        json_string_value(json_object_get(json_object_get(verdict, "details"), "explanation"));
    text_append(&report->explanation, "%s", explanation ? explanation : "");
    if (obstacle || outcome == REPORT_CANNOT_RUN)
        snprintf(report->run_error, sizeof(report->run_error), "%s",
                 obstacle ? obstacle : "a fault had no effect");
    size_t count = report->experiment->expectation_count;
    if (json_array_size(list) != count ||
        json_is_null(json_object_get(json_array_get(list, 0), "verdict")))
        return;
    report->results = memory_allocate_zeroed(count, sizeof(*report->results));
    report->result_count = count;
    for (size_t i = 0; i < count; i++) {
        const json_t *item = json_array_get(list, i);
        struct report_result *result = &report->results[i];
        const char *log = json_string_value(json_object_get(item, "log"));
        text_append(&result->log, "%s", log ? log : "");
        result->verdict = children_parse_verdict(item);
        result->explained = json_is_true(json_object_get(item, "explained"));
        snprintf(result->summary, sizeof(result->summary), "%s",
                 json_string_value(json_object_get(item, "summary")));
    }
}

static void write_junit(struct report *report)
{
    struct text junit = {0};
    struct error error = {0};
    report_append_junit(report, &junit);
    if (report_write_file(report, "junit.xml", &junit, &error) < 0) {
        command_print_error(&error);
        report_set_run_error(report, &error);
    }
    text_free(&junit);
}

/* Prints the verdict of a seed that is not simulated again. An interrupted search can only fail. */
static enum report_outcome conclude(const struct search *search, json_t *verdict,
                                    enum report_outcome outcome)
{
    struct account *account = search->account;
    struct report *report = &account->report;
    if (signals_count() && outcome != REPORT_FAIL) {
        struct text total = {0};
        if (search->options->search)
            text_append(&total, " of %" PRIu64, search->options->search);
        snprintf(report->run_error, sizeof(report->run_error),
                 "interrupted after %" PRIu64 "%s seeds", search->totals.seeds, text_get(&total));
        text_free(&total);
        report->seed = report->first_seed + search->totals.seeds; /* This one was cut short. */
        verdict = NULL;
    } else {
        restore_report(report, verdict, outcome);
    }
    report->start_ns = search->began_ns;
    report->end_ns = monotonic_now_ns();
    if (account->directory)
        write_junit(report);
    const char *files = json_string_value(json_object_get(verdict, "directory"));
    report->directory = files ? files : account->directory;
    report->has_html = files != NULL;
    json_t *printed = report_verdict_json(report);
    static const char *const restored[] = {"expectations", "operations", "operations_never_begun",
                                           "faults_without_effect", "warnings"};
    for (size_t i = 0; report->results && i < sizeof(restored) / sizeof(restored[0]); i++)
        if (json_object_get(verdict, restored[i]))
            json_object_set(printed, restored[i], json_object_get(verdict, restored[i]));
    account_print_verdict(account, printed);
    report->directory = account->directory;
    return report_decide(report);
}

/* Shrinking needs a run directory, so it makes one if there is none. */
static void prepare_shrinking(struct account *account)
{
    struct error error = {0};
    account->shrinks = account->directory || account_make_directory(account, &error) == 0;
    if (!account->shrinks) {
        command_print_error(&error);
        return;
    }
    account->report.directory = account->directory;
    account->report.directory_fd = account->folder;
}

int search_run(struct account *account, search_simulate_fn *simulate, void *context)
{
    const struct experiment *experiment = &account->experiment;
    const struct run_options *options = &account->options;
    uint64_t usual_ns = children_default_timeout_ns(experiment, options->simulated);
    struct search search = {
        .account = account,
        .options = options,
        .job = {.work = simulate,
                .context = context,
                .timeout_ns = options->timeout_ns ? options->timeout_ns : usual_ns},
        .jobs = choose_jobs(account),
        .next = experiment->seed,
        .end = options->search ? experiment->seed + options->search : (uint64_t)INT64_MAX + 1,
        .began_ns = monotonic_now_ns(),
        .totals = {.random_faults = experiment->random_faults},
    };
    if (!simulate)
        event_log_say(&account->event_log, 0, EVENT_LOG_PLAIN,
                      "%s: searching from seed %" PRIu64 ", %u at a time, files in %s",
                      experiment->name, search.next, search.jobs, account->directory);
    run_seeds(&search);
    enum report_outcome outcome;
    json_t *verdict = totals_choose(&search.totals, &outcome);
    account->report.first_seed = experiment->seed;
    if (verdict)
        account->report.seed = (uint64_t)json_integer_value(json_object_get(verdict, "seed"));
    summarize(&search, outcome);
    /* A verdict without details is that of a crash or a hang, which would happen again. */
    bool replays = simulate && !signals_count() && json_object_get(verdict, "details");
    if (replays && outcome == REPORT_PASS)
        account->event_log.out = NULL;
    if (replays && outcome == REPORT_FAIL && options->shrinks)
        prepare_shrinking(account);
    int result = replays ? SEARCH_REPLAY : (int)conclude(&search, verdict, outcome);
    totals_free(&search.totals);
    free(search.waiting);
    return result;
}
