/* Each seed of each test is run in a child process, with its own directory below the suite's. After
 * a signal, no more runs are started. The running ones clean up, and the reports are still written,
 * with every incomplete test as "cannot run" unless one of its runs has failed. */
#include "chaos/search/suite.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/report/summaries.h"
#include "chaos/run/directory.h"
#include "chaos/run/publish.h"
#include "chaos/search/children.h"
#include "chaos/search/single.h"
#include "chaos/search/totals.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

enum { STEM_MAX = 40 };

struct planned_run {
    struct suite_test *test;
    struct suite_run *run;
    uint64_t seed;
};

struct runner {
    const struct suite_options *options;
    struct suite *suite;
    struct planned_run *runs; /* The number of a run is an index into this list. */
    const char *absolute;     /* the suite's directory */
    size_t count, done, failed;
    uint64_t began_ns, status_ns; /* The status line is next redrawn at the second time. */
};

static bool has_status_line(const struct run_options *options)
{
    return run_is_brief(options) && !options->quiet && terminal_is_interactive(stdout);
}

/* The name has the test's number, because two files may have the same name. */
static void append_run_directory(const struct runner *runner, uint64_t number, struct text *out)
{
    const struct suite_test *test = runner->runs[number].test;
    const char *slash = strrchr(test->file, '/'), *name = slash ? slash + 1 : test->file;
    char stem[STEM_MAX];
    snprintf(stem, sizeof(stem), "%.*s", (int)strcspn(name, "."), name);
    text_append(out, "%td-", test - runner->suite->tests + 1);
    directory_append_slug(stem, out);
    text_append(out, "-%" PRIu64, runner->runs[number].seed);
}

static uint64_t next_run(void *context, uint64_t number, size_t running)
{
    const struct runner *runner = context;
    if (number == runner->count || (running && runner->runs[number].test->exclusive))
        return 0;
    return runner->runs[number].test->timeout_ns;
}

static struct run_result do_run(void *context, uint64_t number)
{
    const struct runner *runner = context;
    const struct planned_run *planned = &runner->runs[number];
    struct run_options options = runner->options->run;
    struct text out = {0};
    text_append(&out, "%s/", runner->suite->directory);
    append_run_directory(runner, number, &out);
    options.file = planned->test->file;
    options.out = text_get(&out);
    options.results = runner->absolute;
    options.overrides = planned->test->overrides;
    /* Only the file's own seed gets variations, which share the jobs with the other runs. */
    options.has_seed |= planned->seed != planned->test->first_seed;
    options.jobs = runner->count > 1 ? 1 : options.jobs;
    options.seed = planned->seed;
    single_run_as_child(&options, NULL);
}

/* Empties the directories at this depth below `path`. Those at depth 2 of a run have its data. */
static void drop_data(int root, const char *path, unsigned depth)
{
    if (depth == 0) {
        (void)file_tree_empty(root, path);
        return;
    }
    struct dirent **entries = NULL;
    int fd = file_tree_open(root, path, O_DIRECTORY);
    int count = fd < 0 ? 0 : scandirat(fd, ".", &entries, NULL, NULL);
    for (int i = 0; i < count; i++) {
        if (entries[i]->d_name[0] != '.')
            drop_data(fd, entries[i]->d_name, depth - 1);
        free(entries[i]);
    }
    free(entries);
    kernel_close(&fd);
}

static void show_status(void *context)
{
    struct runner *runner = context;
    uint64_t now_ns = monotonic_now_ns();
    bool is_log = !has_status_line(&runner->options->run);
    char line[96];
    if (now_ns < (is_log ? (runner->status_ns ?: runner->began_ns) + 60 * NS_PER_S
                         : runner->status_ns + NS_PER_S))
        return;
    runner->status_ns = now_ns;
    snprintf(line, sizeof(line), "%zu of %zu runs done in %" PRIu64 " s, %zu failed", runner->done,
             runner->count, (now_ns - runner->began_ns) / NS_PER_S, runner->failed);
    if (is_log)
        terminal_print_line(stderr, "%s", line);
    else
        terminal_show_status(stdout, line);
}

static bool take_run(void *context, struct child_result *result)
{
    struct runner *runner = context;
    const struct run_options *options = &runner->options->run;
    const struct planned_run *planned = &runner->runs[result->number];
    struct suite_run *run = planned->run;
    struct text report = {0};
    append_run_directory(runner, result->number, &report);
    if (run != planned->test->runs &&
        (verdict_of_run(&result->run) == VERDICT_PASS || verdict_is_untested(&result->run)))
        drop_data(runner->suite->directory_fd, text_get(&report), 2);
    text_append(&report, "/report.html");
    if (faccessat(runner->suite->directory_fd, text_get(&report), F_OK, 0) == 0)
        run->report = memory_copy_text(text_get(&report));
    text_free(&report);
    /* A failure stands, but an expected one does not show that the rest of the run was sound. */
    bool has_failed = verdict_grade(&result->run, &planned->test->expected) == SUITE_FAIL;
    run->is_complete = !result->cancelled || has_failed;
    run->took_ns = result->took_ns;
    run->result = result->run;
    run->result.seed = planned->seed; /* The result of a crashed run lacks it. */
    result->run = (struct run_result){0};
    runner->done += run->is_complete;
    runner->failed += has_failed;
    if (!options->quiet && !options->json && !has_status_line(options) && run->is_complete)
        terminal_print_line(
            stderr, "[%zu/%zu] %s, seed %" PRIu64 ": %s%s", runner->done, runner->count,
            planned->test->label, planned->seed, verdict_outcome_name(verdict_of_run(&run->result)),
            verdict_grade(&run->result, &planned->test->expected) == SUITE_EXPECTED_FAIL
                ? ", as expected"
                : "");
    return true;
}

/* Plans one more seed for each test that needs it, unless the user has chosen the seeds. */
static void plan_next_round(struct runner *runner)
{
    runner->count = runner->done = 0;
    if (runner->options->seeds || runner->options->run.has_seed)
        return;
    for (size_t i = 0; i < runner->suite->count; i++) {
        struct suite_test *test = &runner->suite->tests[i];
        uint64_t seed = test->first_seed + test->run_count;
        if (!suite_test_needs_another_seed(test) || test->run_count == SUITE_SEARCH_SEEDS ||
            seed > INT64_MAX)
            continue;
        ARRAY_APPEND(test->runs, test->run_count, (struct suite_run){0});
        ARRAY_APPEND(runner->runs, runner->count,
                     ((struct planned_run){test, &test->runs[test->run_count - 1], seed}));
    }
}

static void run_tests(const struct suite_options *options, struct suite *suite,
                      const char *absolute)
{
    struct runner runner = {
        .options = options, .suite = suite, .absolute = absolute, .began_ns = monotonic_now_ns()};
    bool has_status = has_status_line(&options->run);
    unsigned jobs = children_choose_jobs(NULL, &options->run);
    for (size_t i = 0; i < suite->count; i++) {
        struct suite_test *test = &suite->tests[i];
        for (size_t k = 0; k < test->run_count; k++)
            ARRAY_APPEND(runner.runs, runner.count,
                         ((struct planned_run){test, &test->runs[k], test->first_seed + k}));
    }
    if (!options->run.quiet && !options->run.json && !has_status)
        terminal_print_line(stderr, "%zu run%s, at most %u at a time, with files in %s",
                            runner.count, runner.count == 1 ? "" : "s", jobs, suite->directory);
    for (; runner.count > 0; plan_next_round(&runner))
        children_run(&(struct planner){
            .context = &runner,
            .next = next_run,
            .work = do_run,
            .take = take_run,
            .show_progress = options->run.quiet || options->run.json ? NULL : show_status,
            .jobs = jobs,
            .takes_any_order = true});
    if (has_status)
        terminal_show_status(stdout, "");
    free(runner.runs);
}

static void add_up(struct suite_test *test)
{
    struct totals totals = {.values = {.draws = test->draws, .count = test->draw_count}};
    for (size_t i = 0; i < test->run_count; i++) {
        struct run_result borrowed = test->runs[i].result;
        borrowed.directory = (struct text){0}; /* totals_add may clear it. */
        if (test->runs[i].is_complete)
            totals_add(&totals, &borrowed);
    }
    test->totals = totals_json(&totals);
    totals_free(&totals);
}

static enum verdict_outcome finish(const struct suite_options *options, struct suite *suite)
{
    struct error error = {0};
    struct text out = {0};
    for (size_t i = 0; i < suite->count; i++)
        add_up(&suite->tests[i]);
    if (report_write_suite(suite, &error) < 0) {
        error_text(&error, suite->error, sizeof(suite->error));
        (void)report_write_suite(suite, &error);
    }
    if (run_is_brief(&options->run))
        suite_append_brief(suite, &out);
    else
        (options->run.json ? suite_append_json : suite_append_table)(suite, &out);
    terminal_write(stdout, text_get(&out));
    text_free(&out);
    return suite_decide(suite);
}

enum verdict_outcome suite_run(const struct suite_options *options)
{
    struct suite suite = {.forbids_skips = options->forbids_skips};
    struct error error = {0};
    char *directory = NULL, *absolute = NULL;
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    int code = signals_open(&error);
    if (code >= 0) {
        signals_catch(true);
        code = suite_plan(options, &suite, &error);
    }
    if (code >= 0)
        code = suite.directory_fd =
            directory_make(options->run.out, "test", &directory, &absolute, &error);
    if (code < 0) {
        run_publish_refusal(&options->run, &error);
    } else {
        suite.directory = directory;
        run_tests(options, &suite, absolute);
        outcome = finish(options, &suite);
        close(suite.directory_fd);
    }
    outcome = terminal_end_output(outcome);
    suite_free(&suite);
    free(directory);
    free(absolute);
    signals_catch(false);
    signals_close();
    signals_die();
    return outcome;
}
