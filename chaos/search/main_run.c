#include "chaos/search/main_run.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/directory.h"
#include "chaos/run/publish.h"
#include "chaos/search/children.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/kernel.h"

/* ---- in the child ---------------------------------------------------------------------------- */

static struct run_result do_run(void *argument, uint64_t number)
{
    struct run_context *context = ((struct main_run *)argument)->context;
    struct error error = {0};
    (void)number;
    run_release_space(context); /* The parent keeps the reserve. */
    context->abort_fd = signals_open(&error);
    signals_catch(true);
    if (context->abort_fd < 0)
        run_result_set_error(&context->result, error.message);
    else
        run_perform(context);
    if (context->event_log.is_brief)
        run_context_show_progress(context, NULL, 0);
    return context->result;
}

/* The event log need not be UTF-8, so it follows the JSON after a NUL. */
static void attach(void *argument, FILE *out)
{
    const struct run_context *context = ((struct main_run *)argument)->context;
    json_dumpf(json_pack("{s:o?, s:b}", "journal", context->journal, "holds", context->holds), out,
               JSON_COMPACT);
    fputc('\0', out);
    fputs(text_get(&context->event_log.lines), out);
}

static void hold(void *argument)
{
    struct main_run *run = argument;
    close(run->ends[1]);
    if (run->context->holds && TEMP_FAILURE_RETRY(read(run->ends[0], &(char){0}, 1)) == 0)
        run->context->release(run->context->state);
}

/* ---- in the parent --------------------------------------------------------------------------- */

static bool take_run(void *argument, struct child_result *result)
{
    struct main_run *run = argument;
    struct run_context *context = run->context;
    const char *attachment = text_get(&result->attachment);
    json_t *object = json_loads(attachment, JSON_ALLOW_NUL, NULL);
    json_t *journal = json_object_get(object, "journal");
    context->journal = json_is_object(journal) ? json_incref(journal) : NULL;
    context->holds = json_is_true(json_object_get(object, "holds"));
    if (strlen(attachment) < result->attachment.length) {
        text_clear(&context->event_log.lines);
        text_append(&context->event_log.lines, "%s", attachment + strlen(attachment) + 1);
    }
    json_decref(object);
    run->holder = result->lingering;
    context->result = result->run;
    result->run = (struct run_result){0};
    return true;
}

/* A child that has crashed, was stopped or never began has given at most a reason. */
static void complete_result(struct main_run *run)
{
    struct run_context *context = run->context;
    struct run_result lost = context->result;
    if (!context->journal && report_read_journal(context->directory_fd, context->directory,
                                                 &context->journal, &(struct error){0}) == 0)
        run->was_killed = signals_count() > 0;
    context->journal = context->journal ?: report_journal_json(&context->report);
    context->result = report_result(&context->report);
    run_result_set_error(&context->result,
                         lost.run_error.length ? text_get(&lost.run_error) : "interrupted");
    run_result_free(&lost);
}

/* A simulation changes nothing outside its memory, and a guest is a child already. */
void main_run_perform(struct main_run *run)
{
    struct run_context *context = run->context;
    const struct cluster_mode_type *mode = cluster_mode_of(context->options.mode);
    if (mode->runs_in_process || (mode->runs_in_guest && !context->options.is_child)) {
        run_perform(context);
        return;
    }
    bool may_hold = context->options.hold && pipe2(run->ends, O_CLOEXEC) == 0;
    context->options.hold = may_hold;
    uint64_t limit_ns = context->options.is_child
                            ? run_timeout_ns(&context->experiment, &context->options)
                            : CHILDREN_NO_LIMIT;
    children_run(&(struct planner){.context = run,
                                   .limit_ns = limit_ns,
                                   .work = do_run,
                                   .take = take_run,
                                   .attach = attach,
                                   .linger = may_hold ? hold : NULL,
                                   .is_in_foreground = true,
                                   .jobs = 1});
    if (!context->result.expectation_count)
        complete_result(run);
}

int main_run_set_aside(struct main_run *run, const char *name, struct error *error)
{
    int fd = directory_set_aside(run->context->directory_fd, name, error);
    if (fd < 0)
        return fd;
    (void)report_rebuild_html(fd, name, &(struct error){0});
    close(fd);
    run_context_forget(run->context);
    return 0;
}

void main_run_end(struct main_run *run)
{
    if (!run->context->options.hold)
        return;
    kernel_close(&run->ends[0]);
    if (run->holder)
        children_await(run->holder, run->ends[1]);
    else
        kernel_close(&run->ends[1]);
}
