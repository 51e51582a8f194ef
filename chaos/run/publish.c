#include "chaos/run/publish.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/experiment/format.h"
#include "chaos/report/brief.h"
#include "chaos/report/print.h"
#include "chaos/report/render.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/terminal/terminal.h"

enum { RESERVED_BYTES = 128 * 1024 };

void run_reserve_space(struct run_context *context)
{
    context->reserve = openat(context->directory_fd, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (context->reserve > 0)
        fallocate(context->reserve, 0, 0, RESERVED_BYTES);
}

void run_release_space(struct run_context *context)
{
    if (context->reserve > 0)
        close(context->reserve);
    context->reserve = 0;
}

static void set_error(struct run_result *result, const struct error *error)
{
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    terminal_print_error(error);
    run_result_set_error(result, error_text(error, message, sizeof(message)));
}

/* A failure is ignored, because run_publish_files tries again and reports it. */
void run_publish_unfinished(struct run_context *context)
{
    struct run_result result = report_result(&context->report);
    json_t *journal = report_journal_json(&context->report);
    run_result_set_error(&result, "interrupted while checking");
    (void)report_write_files(&context->report, &result, journal,
                             text_get(&context->event_log.lines), NULL);
    json_decref(journal);
    run_result_free(&result);
}

[[nodiscard]]
static int write_files(struct run_context *context, struct error *error)
{
    const struct report *report = &context->report;
    report_remove_verdict(report);
    if (context->options.origin)
        return report_write_journal(report, &context->result, context->journal, error);
    int code = report_write_files(report, &context->result, context->journal,
                                  text_get(&context->event_log.lines), error);
    code = code ?: report_write_html(report, context->journal, error);
    context->result.has_page = code == 0;
    return code;
}

/* A file that cannot be written can change the verdict, so all files are then written once more.
 * Afterwards each of them either states the final verdict or does not exist. */
void run_publish_files(struct run_context *context)
{
    struct error error = {0};
    if (!context->directory)
        return;
    run_release_space(context);
    context->result.has_page = true; /* report.txt names the page, which is written later. */
    if (write_files(context, &error) < 0) {
        set_error(&context->result, &error);
        (void)write_files(context, &error);
    }
    context->has_verdict_files = true;
}

static void print_json(const struct run_result *result)
{
    json_t *object = run_result_encode(result);
    report_print_json(object);
    json_decref(object);
}

static bool streams_differ(void)
{
    struct stat output, errors;
    return fstat(STDOUT_FILENO, &output) < 0 || fstat(STDERR_FILENO, &errors) < 0 ||
           output.st_dev != errors.st_dev || output.st_ino != errors.st_ino;
}

/* A quiet script may discard the verdict, so its warnings also go to standard error. */
static void repeat_warnings(const struct run_result *result)
{
    struct text text = {0};
    if (!result->searched && streams_differ())
        render_lines(&result->warnings, "sever: warning: ", &text);
    terminal_write(stderr, text_get(&text));
    text_free(&text);
}

static void print_text(const struct run_result *result, bool is_quiet)
{
    struct text text = {0};
    text_append(&text, "%s", is_quiet ? "" : "\n");
    render_text(result, &text);
    terminal_write(stdout, text_get(&text));
    text_free(&text);
}

static void print_briefly(const struct run_context *context)
{
    const struct run_result *result = &context->result;
    struct text text = {0}, notes = {0};
    if (!result->searched && result->is_complete && context->experiment.nemesis.is_random)
        brief_append_fault_counts(result, &notes); /* The events have not listed them. */
    text_append(&notes, "%s",
                text_get(result->searched ? &context->search_summary : &result->notes));
    brief_append_result(result, &notes, &text);
    text_free(&notes);
    brief_append_next(result, context->report.experiment ? &context->report : NULL,
                      strstr(text_get(&context->text), FORMAT_SHRUNK_HEADER) != NULL, &text);
    if (terminal_is_interactive(stdout))
        terminal_show_status(stdout, "");
    if (context->event_log.out)
        printf("\n");
    terminal_write(stdout, text_get(&text) + strspn(text_get(&text), "\n"));
    text_free(&text);
}

enum verdict_outcome run_publish_verdict(struct run_context *context)
{
    if (context->options.quiet && !context->options.json)
        repeat_warnings(&context->result);
    if (context->options.json)
        print_json(&context->result);
    else if (run_is_brief(&context->options))
        print_briefly(context);
    else
        print_text(&context->result, context->options.quiet);
    if (terminal_end_output(VERDICT_PASS) != VERDICT_PASS) {
        run_result_set_error(&context->result,
                             "the verdict could not be written to standard output");
        if (context->has_verdict_files)
            run_publish_files(context);
        clearerr(stdout); /* The error has been reported. */
    }
    return verdict_of_run(&context->result);
}

enum verdict_outcome run_publish(struct run_context *context)
{
    run_publish_files(context);
    return run_publish_verdict(context);
}

/* The verdict omits everything that grows with the run. A violation that was found still stands. */
int run_publish_without_memory(void *argument)
{
    struct run_context *context = argument;
    struct report report = context->report;
    report.observed = (struct observations){0};
    report.verdicts = (struct verdict_findings){0};
    if (!context->result.expectations)
        context->result = report_result(&report);
    text_clear(&context->result.run_error);
    run_result_set_error(&context->result, OUT_OF_MEMORY_MESSAGE);
    context->result.has_page = false;
    run_context_show_progress(context, NULL, 0);
    if (context->directory &&
        !(context->has_verdict_files && verdict_of_run(&context->result) == VERDICT_FAIL)) {
        run_release_space(context);
        report_remove_verdict(&report);
        (void)report_write_files(&report, &context->result, report_journal_json(&report), "", NULL);
    }
    context->has_verdict_files = false;
    return (int)run_publish_verdict(context);
}

void run_publish_refusal(const struct run_options *options, const struct error *error)
{
    struct run_result result = {.seed = options->seed};
    set_error(&result, error);
    if (options->json)
        print_json(&result);
    run_result_free(&result);
}
