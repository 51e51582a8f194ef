#include "chaos/search/repeat.h"

#include <fcntl.h>
#include <unistd.h>

#include "chaos/run/publish.h"
#include "chaos/search/children.h"
#include "chaos/terminal/signals.h"
#include "chaos/verdict/runs.h"
#include "chaos/virtual/record.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"

struct repeat {
    struct run_context *context;
    const char *activity;
    struct run_result (*work)(void *argument);
    void *argument;
    struct run_result result;
    uint64_t began_ns, progress_ns;
};

static struct run_result do_run(void *argument, uint64_t number)
{
    const struct repeat *repeat = argument;
    (void)number;
    run_release_space(repeat->context);
    return repeat->work(repeat->argument);
}

static bool take_run(void *argument, struct child_result *result)
{
    struct repeat *repeat = argument;
    run_result_free(&repeat->result);
    repeat->result = result->run;
    result->run = (struct run_result){0};
    return true;
}

static void show_progress(void *argument)
{
    struct repeat *repeat = argument;
    uint64_t now_ns = monotonic_now_ns(), elapsed_ns = now_ns - repeat->began_ns;
    char line[128];
    if (now_ns < repeat->progress_ns)
        return;
    snprintf(line, sizeof(line), "%s (%u s)", repeat->activity, (unsigned)(elapsed_ns / NS_PER_S));
    repeat->progress_ns = now_ns + run_context_show_progress(repeat->context, line, elapsed_ns);
}

struct run_result repeat_in_child(struct run_context *context, const char *activity,
                                  struct run_result (*work)(void *argument), void *argument)
{
    struct repeat repeat = {context, activity, work, argument, .began_ns = monotonic_now_ns()};
    run_result_set_error(&repeat.result, "interrupted");
    children_run(
        &(struct planner){.context = &repeat,
                          .limit_ns = run_timeout_ns(&context->experiment, &context->options),
                          .work = do_run,
                          .take = take_run,
                          .show_progress = activity ? show_progress : NULL,
                          .jobs = 1});
    if (activity)
        run_context_show_progress(context, NULL, 0);
    return repeat.result;
}

void repeat_discard(const struct run_context *context, const char *name)
{
    if (context->directory && file_tree_empty(context->directory_fd, name) == 0)
        unlinkat(context->directory_fd, name, AT_REMOVEDIR);
}

/* The experiment is not read again, because its files and images may have changed. */
static struct run_result run_again(void *argument)
{
    struct run_context *context = argument;
    struct run_result refusal = {0};
    struct error error = {0};
    struct text out = {0};
    text_append(&out, "%s/" RUNS_REPEAT_DIRECTORY, context->directory);
    run_context_forget(context);
    text_clear(&context->event_log.lines);
    context->event_log.out = NULL;
    context->options.out = text_get(&out);
    context->options.is_child = true;
    context->abort_fd = signals_open(&error);
    signals_catch(true);
    if (context->abort_fd < 0 || run_context_make_directory(context, &error) < 0) {
        run_result_set_error(&refusal, error.message);
        return refusal;
    }
    run_context_begin(context);
    run_perform(context);
    run_publish_files(context);
    return context->result;
}

struct run_result repeat_history(struct run_context *context, json_t *record,
                                 struct text *differences)
{
    event_log_print(&context->event_log, 0, EVENT_LOG_PROGRESS,
                    "the run has failed; running it again to check that it repeats");
    struct run_result second = repeat_in_child(context, NULL, run_again, context);
    bool is_same = json_equal(json_object_get(record, RECORD_HISTORY),
                              json_object_get(second.record, RECORD_HISTORY));
    json_decref(second.as_recorded);
    second.as_recorded = second.record ? json_boolean(is_same) : NULL;
    if (second.record && !is_same)
        json_decref(record_compare(record, second.record, differences));
    if (is_same || signals_count())
        repeat_discard(context, RUNS_REPEAT_DIRECTORY);
    return second;
}
