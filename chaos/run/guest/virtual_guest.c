/* This is the guest's side of a run in virtual time. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "chaos/cluster/layout.h"
#include "chaos/experiment/format.h"
#include "chaos/image/cache.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/guest/virtual_branch.h"
#include "chaos/run/images.h"
#include "chaos/run/request.h"
#include "chaos/run/watch.h"
#include "chaos/virtual/kernel/debug.h"
#include "chaos/virtual/layout.h"
#include "chaos/virtual/stalls.h"
#include "chaos/virtual/view.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"

static struct run_origin origin;
static json_t *request, *late_request;

/* The buffer is so large that the number of system calls rarely depends on the request's size. */
static json_t *read_request(int fd)
{
    static char buffer[1 << 20];
    FILE *in = fdopen(fd, "r");
    if (!in)
        return NULL;
    setvbuf(in, buffer, _IOFBF, sizeof(buffer));
    json_t *value = json_loadf(in, 0, NULL);
    fclose(in);
    return value;
}

static const char *read_place(const char *text, unsigned *line, unsigned *column)
{
    char *end;
    *line = (unsigned)strtoul(text, &end, 10);
    *column = (unsigned)strtoul(end, &end, 10);
    return end;
}

static void prepare_run(struct run_context *context)
{
    struct experiment *experiment = &context->experiment;
    const char *places = json_text_at(request, "places");
    places = read_place(places, &experiment->nemesis.line, &experiment->nemesis.column);
    for (size_t i = 0; i < experiment->step_count; i++)
        places = read_place(places, &experiment->steps[i].line, &experiment->steps[i].column);
    experiment->virtual.forbids_stalls = !json_integer_value(json_object_get(request, "stalls"));
    experiment->virtual.has_stalls =
        !experiment->virtual.forbids_stalls && stalls_draw(context->options.seed) != STALLS_NONE;
    image_cache_attach(GUEST_TOP);
    run_images_decode(json_object_get(request, "digests"), experiment);
    origin.branch = virtual_branch_open(json_text_at(request, "branch"), experiment);
    if (json_object_get(request, "marker"))
        experiment->paths[PATHS_MARKER] = memory_copy_text(json_text_at(request, "marker"));
}

/* Only `sever debug` listens to this, but a run must not know whether it is being debugged. */
static void report_layout(const struct real_cluster *cluster)
{
    static struct cluster_layout layout;
    _Static_assert(sizeof(layout) <= SEVER_DATA_MAX, "the layout must fit into one message");
    cluster_get_layout(cluster, &layout);
    prctl(SEVER_PRCTL, (long)SEVER_CALL_END, &layout, sizeof(layout), 0L);
}

static void read_words(const json_t *object, const char *key, struct experiment_words *words)
{
    const json_t *list = json_object_get(object, key);
    for (size_t i = 0; i < json_array_size(list); i++)
        ARRAY_APPEND(words->items, words->count,
                     memory_copy_text(json_text(json_array_get(list, i))));
}

/* The replay and the command that repeats the run need what the canonical form has lost. */
static void restore_source(const json_t *source, struct run_context *context)
{
    struct experiment *experiment = &context->experiment;
    text_clear(&context->text);
    text_append(&context->text, "%s", json_text_at(source, "text"));
    read_words(source, "assignments", &experiment->assignments);
    read_words(source, "requirements", &experiment->requirements);
    read_words(source, "arguments", &experiment->arguments);
    experiment->duration_given = json_is_true(json_object_get(source, "duration_given"));
    context->report.options.network_given = json_is_true(json_object_get(source, "network_given"));
}

static void translate_text(const struct guest_view *view, struct text *text)
{
    char *translated = view_to_host(view, text_get(text));
    text_clear(text);
    text_append(text, "%s", translated);
    free(translated);
}

static void translate_buffer(const struct guest_view *view, char *buffer, size_t size)
{
    char *translated = view_to_host(view, buffer);
    snprintf(buffer, size, "%s", translated);
    free(translated);
}

/* Nothing can change the history any more, so the run may now learn where it came from. */
static void prepare_for_try(struct run_options *options)
{
    static struct run_lessons lessons;
    static struct run_watch watch;
    watch_open(&watch, -1);
    options->lessons = &lessons;
    options->watch = &watch;
    options->ends_at_lag = options->protects_files = true;
}

static void report_to_try(struct run_context *context)
{
    struct error error = {0};
    const struct run_options *options = &context->options;
    if (watch_write_lessons(options->watch, options->lessons, &context->report, &error) < 0)
        report_set_run_error(&context->report, &error);
}

static void prepare_report(struct run_context *context)
{
    struct report *report = &context->report;
    struct verdict_findings *verdicts = &report->verdicts;
    dprintf(GUEST_FD_COMPUTING, "\n");
    virtual_branch_skip();
    late_request = read_request(GUEST_FD_LATE_REQUEST);
    request_decode_output(json_object_get(late_request, "output"), &context->options, &origin);
    restore_source(json_object_get(late_request, "source"), context);
    report_to_try(context);
    report->directory = origin.directory;
    report->options.file = context->options.file;
    report->options.virtual = context->options.virtual;
    const struct guest_view view = {.project = json_text_at(late_request, "project"),
                                    .work = json_text_at(late_request, "work"),
                                    .out = origin.directory,
                                    .experiment = context->options.file};
    translate_text(&view, &context->event_log.lines);
    translate_text(&view, &verdicts->warnings);
    translate_text(&view, &report->observed.clients);
    translate_buffer(&view, verdicts->run_error, sizeof(verdicts->run_error));
    translate_buffer(&view, verdicts->run_error_summary, sizeof(verdicts->run_error_summary));
}

static void decode_silent_links(const json_t *object, struct check_silent_links *links)
{
    const json_t *receivers = json_object_get(object, "receivers");
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        links->receivers[i] = (node_set)json_integer_value(json_array_get(receivers, i));
    links->watched_ns = (uint64_t)json_integer_value(json_object_get(object, "watched_ns"));
}

int run_guest_main(void)
{
    for (int fd = GUEST_FD_REQUEST; fd <= GUEST_FD_COMPUTING; fd++)
        if (fcntl(fd, F_SETFD, FD_CLOEXEC) < 0)
            return VERDICT_CANNOT_RUN;
    request = read_request(GUEST_FD_REQUEST);
    origin = (struct run_origin){
        .directory = GUEST_OUT,
        .events = fdopen(GUEST_FD_EVENTS, "w"),
        .file_directory = json_text_at(request, "files"),
        .program_directory = json_string_value(json_object_get(request, "programs")),
        .prepare_run = prepare_run,
        .prepare_report = prepare_report,
        .before_shutdown = report_layout,
    };
    struct run_options options = {
        .origin = &origin, .file = VIEW_EXPERIMENT, .out = GUEST_OUT, .mode = CLUSTER_MODE_VIRTUAL};
    request_decode_run(json_object_get(request, "run"), &options);
    decode_silent_links(json_object_get(request, "silent"), &options.silent);
    if (json_object_get(request, "table"))
        prepare_for_try(&options);
    enum verdict_outcome outcome =
        chdir(json_text_at(request, "work")) == 0 ? run_for_origin(&options) : VERDICT_CANNOT_RUN;
    free(options.extra);
    json_decref(request);
    json_decref(late_request);
    return (int)outcome;
}
