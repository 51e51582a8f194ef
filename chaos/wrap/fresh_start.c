#include "chaos/wrap/fresh_start.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/localhost.h"
#include "chaos/run/start.h"
#include "chaos/run/timeline.h"
#include "chaos/search/children.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"

#define DIRECTORY ".fresh-start"
#define EXPERIMENT DIRECTORY ".yaml"
enum { MARGIN_S = 10, LIMIT_MAX_S = 60, JSON_LIMIT_S = 5, CLEANUP_S = 1 };

struct fresh_start {
    struct recorded_test *test;
    const struct wrap_files *files;
    struct run_options options;
    struct run_context context; /* Only the child uses it. */
};

static struct run_result start_cluster(void *argument, uint64_t number)
{
    struct fresh_start *start = argument;
    struct run_context *context = &start->context;
    struct error error = {0};
    (void)number;
    if (run_context_prepare(context, &start->options, &error) < 0 ||
        !context->experiment.file_directory)
        return (struct run_result){0};
    struct run run = {
        .context = context,
        .file_directory = context->experiment.file_directory,
        .printer = {.event_log = &context->event_log, .experiment = &context->experiment},
        .roles_lock = PTHREAD_MUTEX_INITIALIZER};
    bool is_private = run_enter_guarded_project(&run, true, &error) == 0;
    /* Data that outlives the session would make a GET succeed here, but not on another machine. */
    if (is_private && wrap_files_hide_changes(start->files))
        (void)run_bring_up(&run, &error);
    if (run.observer)
        observer_stop(run.observer);
    if (run.cluster)
        cluster_destroy(run.cluster);
    return (struct run_result){0};
}

/* The attachment has a line for each probe that needs no excuse. */
static void attach(void *argument, FILE *out)
{
    const struct experiment *experiment = &((struct fresh_start *)argument)->context.experiment;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (!experiment->probes[i].follows_write)
            fprintf(out, "%s\n", experiment->probes[i].workload.probe);
}

static bool take(void *argument, struct child_result *child)
{
    struct recorded_test *test = ((struct fresh_start *)argument)->test;
    for (char *rest = child->attachment.data, *name; (name = strsep(&rest, "\n"));)
        for (size_t i = 0; i < test->probe_count; i++)
            if (strcmp(test->probes[i].name, name) == 0)
                test->probes[i].follows_write = false;
    return true;
}

static uint64_t choose_limit_s(const struct wrap *wrap)
{
    if (wrap->options.json) /* A program is waiting for the wrap to end. */
        return JSON_LIMIT_S;
    uint64_t limit_s = MARGIN_S + (wrap->started_ns - wrap->began_ns) / NS_PER_S;
    return limit_s < LIMIT_MAX_S ? limit_s : LIMIT_MAX_S;
}

static void measure(struct wrap *wrap)
{
    struct run_context *run = &wrap->run;
    struct text directory = {0}, file = {0};
    uint64_t limit_s = choose_limit_s(wrap);
    wrap_print_line("",
                    "Starting the cluster on a copy of your files, to see which GETs need your "
                    "writes. This takes up to %d s, and Ctrl-C skips it.",
                    (int)limit_s);
    text_append(&directory, "%s/" DIRECTORY, run->absolute);
    text_append(&file, "%s/" EXPERIMENT, run->directory);
    struct fresh_start start = {
        .test = &wrap->test,
        .files = &wrap->localhost.files,
        .options = {.file = file.data, .out = directory.data, .json = true, .is_child = true}};
    uint64_t kill_ns = monotonic_now_ns() + limit_s * NS_PER_S;
    children_run(&(struct planner){.context = &start,
                                   .limit_ns = (limit_s - CLEANUP_S) * NS_PER_S,
                                   .work = start_cluster,
                                   .attach = attach,
                                   .take = take,
                                   .jobs = 1,
                                   .kill_ns = kill_ns});
    if (file_tree_empty(run->directory_fd, DIRECTORY) == 0)
        unlinkat(run->directory_fd, DIRECTORY, AT_REMOVEDIR);
    text_free(&directory);
    text_free(&file);
}

bool wrap_fresh_start_is_needed(const struct wrap *wrap)
{
    return wrap->run.report.observed.record_count && recorded_has_excused_probe(&wrap->test) &&
           !signals_count();
}

void wrap_fresh_start_finish_test(struct wrap *wrap)
{
    struct error error = {0};
    signals_forbid_finish();
    signals_catch(true);
    if (!signals_count() && wrap_test_write(wrap, EXPERIMENT, &error) == 0)
        measure(wrap);
    unlinkat(wrap->run.directory_fd, EXPERIMENT, 0);
    if (wrap_test_write(wrap, WRAP_TEST_FILE, &error) < 0)
        terminal_print_error(&error);
    signals_catch(false);
}
