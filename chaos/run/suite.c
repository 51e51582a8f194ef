/* Each seed of each test is run in a child process, with its own directory below the suite's. After
 * a signal, no more runs are started. The running ones clean up, and the reports are still written,
 * with every incomplete test as "cannot run". */
#include "chaos/run/suite.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/account.h"
#include "chaos/run/children.h"
#include "chaos/run/command_support.h"
#include "chaos/run/directory.h"
#include "chaos/run/signals.h"
#include "chaos/run/totals.h"

enum { STEM_MAX = 40 };

struct runner {
    const struct suite_options *options;
    struct suite *suite;
    struct children children;
    size_t done, total;
};

/* The name has the test's number, because two files may have the same name. */
static void append_run_directory(const struct runner *runner, uint64_t tag, struct text *out)
{
    size_t number = tag / runner->options->seeds;
    const struct suite_test *test = &runner->suite->tests[number];
    const char *slash = strrchr(test->file, '/'), *name = slash ? slash + 1 : test->file;
    char stem[STEM_MAX];
    snprintf(stem, sizeof(stem), "%.*s", (int)strcspn(name, "."), name);
    text_append(out, "%zu-", number + 1);
    directory_append_slug(stem, out);
    text_append(out, "-%" PRIu64, test->first_seed + tag % runner->options->seeds);
}

static void start(struct runner *runner, const struct suite_test *test, uint64_t tag)
{
    struct run_options options = runner->options->run;
    struct text out = {0};
    text_append(&out, "%s/", runner->suite->directory);
    append_run_directory(runner, tag, &out);
    options.file = test->file;
    options.out = text_get(&out);
    options.overrides = test->overrides;
    options.has_seed = true;
    options.seed = test->first_seed + tag % runner->options->seeds;
    children_start(&runner->children, &(struct child_job){.options = &options, .tag = tag});
    text_free(&out);
}

/* Waits for one run, and records its result. */
static void collect(struct runner *runner)
{
    const struct suite_options *options = runner->options;
    struct child_result result = {0};
    struct text report = {0};
    children_wait(&runner->children, UINT64_MAX, &result);
    struct suite_test *test = &runner->suite->tests[result.tag / options->seeds];
    struct suite_run *run = &test->runs[result.tag % options->seeds];
    append_run_directory(runner, result.tag, &report);
    text_append(&report, "/report.html");
    if (faccessat(runner->suite->directory_fd, text_get(&report), F_OK, 0) == 0)
        run->report = memory_copy_text(text_get(&report));
    run->verdict = result.cancelled ? NULL : json_incref(result.verdict);
    run->outcome = result.outcome;
    run->is_untested = test->random_faults && totals_is_untested(result.verdict);
    run->took_ns = result.took_ns;
    if (!options->run.quiet && !options->run.json && !result.cancelled)
        command_print_line(
            stderr, "[%zu/%zu] %s, seed %" PRIu64 ": %s%s", ++runner->done, runner->total,
            test->label, test->first_seed + result.tag % options->seeds,
            report_outcome_name(run->outcome),
            run->outcome == REPORT_FAIL && test->expected_to_fail ? ", as expected" : "");
    text_free(&report);
    child_result_free(&result);
}

static void run_tests(const struct suite_options *options, struct suite *suite)
{
    struct runner runner = {.options = options, .suite = suite};
    size_t jobs = options->jobs ? options->jobs : children_default_jobs(options->run.simulated);
    for (size_t i = 0; i < suite->count; i++)
        runner.total += suite->tests[i].run_count;
    if (!options->run.quiet && !options->run.json)
        command_print_line(stderr, "%zu run%s, at most %zu at a time, with files in %s",
                           runner.total, runner.total == 1 ? "" : "s", jobs, suite->directory);
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        for (size_t k = 0; k < test->run_count; k++) {
            while (runner.children.count >= (test->exclusive ? 1 : jobs))
                collect(&runner);
            if (!signals_count())
                start(&runner, test, i * options->seeds + k);
        }
    }
    while (runner.children.count)
        collect(&runner);
}

static int write_files(const struct suite *suite, struct error *error)
{
    static const struct {
        const char *name;
        void (*append)(const struct suite *suite, struct text *out);
    } files[] = {{"suite.json", suite_append_json},
                 {"junit.xml", suite_append_junit},
                 {"report.txt", suite_append_table},
                 {"index.html", suite_append_index}};
    const struct report place = {.directory = suite->directory,
                                 .directory_fd = suite->directory_fd};
    int code = 0;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct text content = {0};
        files[i].append(suite, &content);
        unlinkat(suite->directory_fd, files[i].name, 0); /* It might state an outdated verdict. */
        int written = report_write_file(&place, files[i].name, &content, code ? NULL : error);
        code = code ? code : written;
        text_free(&content);
    }
    return code;
}

static enum report_outcome finish(const struct suite_options *options, struct suite *suite)
{
    struct error error = {0};
    struct text out = {0};
    if (write_files(suite, &error) < 0) {
        error_text(&error, suite->error, sizeof(suite->error));
        write_files(suite, &error);
    }
    (options->run.json ? suite_append_json : suite_append_table)(suite, &out);
    fputs(text_get(&out), stdout);
    text_free(&out);
    return suite_decide(suite);
}

enum report_outcome suite_run(const struct suite_options *options)
{
    struct suite suite = {.forbids_skips = options->forbids_skips};
    struct error error = {0};
    char *directory = NULL, *absolute = NULL;
    enum report_outcome outcome = REPORT_CANNOT_RUN;
    int code = signals_open(&error);
    if (code >= 0) {
        signals_catch(true);
        code = suite_plan(options, &suite, &error);
    }
    if (code >= 0)
        code = suite.directory_fd =
            directory_make(options->run.out, "test", &directory, &absolute, &error);
    if (code < 0) {
        account_refuse(&(struct account){.options = options->run}, &error);
    } else {
        suite.directory = directory;
        run_tests(options, &suite);
        outcome = finish(options, &suite);
        close(suite.directory_fd);
    }
    outcome = command_end_output(outcome);
    suite_free(&suite);
    free(directory);
    free(absolute);
    signals_catch(false);
    signals_close();
    signals_die();
    return outcome;
}
