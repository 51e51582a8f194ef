/* This is the host's side of a run in virtual time. virtual_guest.c is the other side. */
#include "chaos/run/guest/virtual.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/secrets.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/write.h"
#include "chaos/image/cache.h"
#include "chaos/process/process.h"
#include "chaos/run/guest/virtual_branch.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/run/images.h"
#include "chaos/run/project.h"
#include "chaos/run/request.h"
#include "chaos/run/watch.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/virtual/environment.h"
#include "chaos/virtual/guest.h"
#include "chaos/virtual/record.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/platform.h"

#define FIXED_WAITS_NS (300 * NS_PER_S) /* This covers the timeouts that no file can change. */

struct launch {
    struct run_context *context;
    struct guest_view view;
    json_t *request;
    int directory_fd;
    bool is_silent;
    bool is_repository; /* Otherwise the view's project is the experiment's directory. */
    struct guest_outcome outcome;
    json_t *record; /* It is NULL unless the guest has given a verdict. */
    struct guest_debugger *debugger;
    const char *file_directory;
    char *project, *work; /* The view borrows these. */
};

int run_virtual_merge_options(const struct experiment *experiment, struct run_options *options,
                              struct error *error)
{
    const struct experiment_virtual *file = &experiment->virtual;
    struct virtual_options *virtual = &options->virtual;
    if (!file->enabled || options->wrap || cluster_mode_of(options->mode)->runs_in_process)
        return 0;
    options->mode = CLUSTER_MODE_VIRTUAL;
    virtual->memory_bytes = virtual->memory_bytes ?: file->memory_bytes;
    if (!virtual->date_s)
        virtual->date_s =
            file->date_s == VIRTUAL_DATE_TODAY ? (uint64_t)wall_now_ns() / NS_PER_S : file->date_s;
    for (size_t i = 0; i < file->variables.count; i++) {
        size_t at = 0;
        while (at < virtual->variable_count &&
               strcmp(virtual->variables[at], file->variables.items[i]) != 0)
            at++;
        if (at == VIRTUAL_VARIABLES_MAX)
            return error_set_at(error, -E2BIG, "--env",
                                "with those of the file, there are more than %d variables",
                                VIRTUAL_VARIABLES_MAX);
        if (at == virtual->variable_count)
            virtual->variables[virtual->variable_count++] = file->variables.items[i];
    }
    return 0;
}

int run_virtual_check(const struct experiment *experiment, const struct run_options *run,
                      struct error *error)
{
    const struct virtual_options *options = &run->virtual;
    bool runs_in_guest = cluster_mode_of(run->mode)->runs_in_guest;
    if (!runs_in_guest && (options->variable_count || options->memory_bytes || options->date_s))
        return error_set_at(error, -EINVAL,
                            options->variable_count ? "--env"
                            : options->date_s       ? "--date"
                                                    : "--memory",
                            "this option needs --virtual");
    if (!runs_in_guest || run->origin)
        return 0;
    if (cluster_type_of(experiment->cluster.network)->adopts_nodes)
        return error_set_at(error, -EINVAL, "--virtual",
                            "the file adopts its nodes, which already run in real time: omit this "
                            "option, or let Sever start them with 'nodes' and 'command'");
    if (run->hold && PLATFORM_HAS_VIRTUAL_TIME)
        return error_set_at(error, -EINVAL, "--hold",
                            "a cluster in virtual time can't be reached from outside: inspect it "
                            "afterwards with sever debug");
    struct text variables = {0};
    int code =
        guest_append_environment(options->variables, options->variable_count, &variables, error);
    text_free(&variables);
    char *kernel = code < 0 ? NULL : guest_find_kernel(error);
    if (code == 0 && !kernel)
        code = -ENOENT;
    free(kernel);
    return code;
}

/* ---- the requests ---------------------------------------------------------------------------- */

static json_t *encode_canonical_run(const struct run_context *context)
{
    const struct experiment *experiment = &context->experiment;
    struct run_context canonical = {.experiment.seed = experiment->seed,
                                    .experiment.secrets = experiment->secrets,
                                    .experiment.stack = experiment->stack,
                                    .options.extra = context->options.extra,
                                    .options.extra_count = context->options.extra_count};
    int code = experiment_write_canonical(text_get(&context->text), context->text.length,
                                          experiment, &canonical.text, &(struct error){0});
    json_t *run = code < 0 ? NULL : request_encode_run(&canonical);
    text_free(&canonical.text);
    return run;
}

static json_t *encode_places(const struct experiment *experiment)
{
    struct text text = {0};
    text_append(&text, VIRTUAL_PLACE_FORMAT, experiment->nemesis.line, experiment->nemesis.column);
    for (size_t i = 0; i < experiment->step_count; i++)
        text_append(&text, VIRTUAL_PLACE_FORMAT, experiment->steps[i].line,
                    experiment->steps[i].column);
    json_t *places = json_string(text_get(&text));
    text_free(&text);
    return places;
}

static json_t *encode_silent_links(const struct check_silent_links *links)
{
    json_t *receivers = json_array();
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        json_array_append_new(receivers, json_integer((json_int_t)links->receivers[i]));
    return json_pack("{s:o, s:I}", "receivers", receivers, "watched_ns",
                     (json_int_t)links->watched_ns);
}

/* A run for the table of a try ends at the first trouble, and so must its replay. */
static bool is_for_table(const struct run_context *context)
{
    json_t *recorded = virtual_record_read(&context->experiment);
    bool was_for_table = strcmp(json_text_at(recorded, "purpose"), "table") == 0;
    json_decref(recorded);
    return context->options.ends_at_lag || was_for_table;
}

static json_t *encode_request(const struct launch *launch, const char *file_directory)
{
    const struct experiment *experiment = &launch->context->experiment;
    char *files = view_to_guest(&launch->view, file_directory);
    char *work = view_to_guest(&launch->view, launch->view.work);
    /* A replay whose checkout is unknown must not run the programs of another one. */
    bool has_programs = experiment->program_directory
                            ? access(experiment->program_directory, F_OK) == 0
                            : !experiment->paths[PATHS_MARKER];
    json_t *request =
        json_pack("{s:o, s:o, s:s*, s:s, s:s, s:s*}", "run", encode_canonical_run(launch->context),
                  "places", encode_places(experiment), "marker",
                  has_programs ? NULL : experiment->paths[PATHS_MARKER], "files", files, "work",
                  work, "programs", has_programs ? work : experiment->program_directory);
    json_object_set_new(request, "stalls", json_integer(!experiment->virtual.forbids_stalls));
    if (launch->context->options.silent.watched_ns)
        json_object_set_new(request, "silent",
                            encode_silent_links(&launch->context->options.silent));
    if (is_for_table(launch->context))
        json_object_set_new(request, "table", json_true());
    json_object_set_new(request, "digests", run_images_encode(experiment));
    json_object_set_new(request, "branch", virtual_branch_encode_place(experiment));
    free(files);
    free(work);
    return request;
}

static json_t *encode_list(const struct experiment_words *words)
{
    return request_encode_words((const char *const *)words->items, words->count);
}

static char *encode_late_request(const struct launch *launch)
{
    const struct run_context *context = launch->context;
    const struct experiment *experiment = &context->experiment;
    json_t *source =
        json_pack("{s:s, s:o, s:o, s:o, s:b, s:b}", "text", text_get(&context->text), "assignments",
                  encode_list(&experiment->assignments), "requirements",
                  encode_list(&experiment->requirements), "arguments",
                  encode_list(&experiment->arguments), "duration_given", experiment->duration_given,
                  "network_given", context->options.has_network);
    json_t *output = request_encode_output(context);
    json_t *request = json_pack("{s:o, s:o, s:s, s:s}", "output", output, "source", source,
                                "project", launch->view.project, "work", launch->view.work);
    char *text = json_dumps(request, JSON_COMPACT);
    struct text whole = {0};
    if (text) {
        virtual_branch_append_steps(
            experiment, json_text_at(json_object_get(launch->request, "run"), "text"), &whole);
        text_append(&whole, "%s", text);
    }
    free(text);
    json_decref(request);
    return whole.data;
}

/* ---- live output ----------------------------------------------------------------------------- */

static void relay_event(struct run_context *context, const char *line)
{
    size_t start = context->event_log.lines.length;
    event_log_relay(&context->event_log, line);
    const char *plain = text_get(&context->event_log.lines) + start;
    plain += strspn(plain, " ");
    if (*plain)
        watch_note_activity(context->options.watch, "%.*s", (int)strcspn(plain, "\n"), plain);
}

static void print_event(void *argument, const char *line)
{
    const struct launch *launch = argument;
    char *translated = view_to_host(&launch->view, line);
    if (!launch->is_silent)
        relay_event(launch->context, translated);
    free(translated);
}

static void print_error(void *argument, const char *line)
{
    const struct launch *launch = argument;
    char *translated = view_to_host(&launch->view, line);
    if (!launch->is_silent)
        terminal_print_line(stderr, "%s", translated);
    free(translated);
}

/* ---- the run --------------------------------------------------------------------------------- */

/* Returns the outcome of the run, or a negative errno if it has no verdict. */
[[nodiscard]]
static int interpret(const struct launch *launch, struct error *error)
{
    char ending[64];
    int status = launch->outcome.status;
    bool has_result = faccessat(launch->directory_fd, "journal.json", F_OK, 0) == 0;
    if (has_result && WIFEXITED(status) && WEXITSTATUS(status) <= VERDICT_UNKNOWN)
        return WEXITSTATUS(status);
    if (signals_count())
        return has_result ? VERDICT_CANNOT_RUN : error_set(error, -ECANCELED, "interrupted");
    return error_set(error, -ECHILD, "the run in the guest has ended without a verdict, %s",
                     process_describe_status(status, ending, sizeof(ending)));
}

/* Takes the reference to the value. */
static json_t *hash_value(json_t *value)
{
    char *text = memory_must(json_dumps(value, JSON_COMPACT));
    json_t *hash = record_hash(text);
    free(text);
    json_decref(value);
    return hash;
}

static json_t *make_record(const struct launch *launch, const struct guest_setup *setup)
{
    const json_t *request = launch->request, *run = json_object_get(request, "run");
    json_t *record =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", RECORD_HISTORY,
                  virtual_record_hash_history(launch->directory_fd), "seed",
                  json_sprintf("%" PRIu64, setup->entropy), "experiment",
                  record_hash(json_text_at(run, "text")), "arguments",
                  hash_value(json_incref(json_object_get(run, "arguments"))), "directories",
                  hash_value(json_pack("[s, s]", json_text_at(request, "files"),
                                       json_text_at(request, "programs"))),
                  "memory", json_sprintf("%" PRIu64 "MiB", setup->memory_bytes >> 20));
    json_object_set_new(record, "project",
                        json_string(launch->is_repository ? "repository" : "directory"));
    if (!launch->context->experiment.virtual.forbids_stalls)
        json_object_set_new(record, "stalls", json_string("allowed"));
    if (json_object_get(request, "table"))
        json_object_set_new(record, "purpose", json_string("table"));
    if (setup->images)
        json_object_set_new(record, "images",
                            hash_value(json_incref(json_object_get(request, "digests"))));
    record_add_secret(record, "SEVER_USER", driver_user());
    record_add_secret(record, "SEVER_PASSWORD", driver_password());
    const struct experiment_words *secrets = &launch->context->experiment.secrets;
    for (size_t i = 0; i < secrets->count; i++)
        record_add_secret(record, secrets->items[i], cluster_find_secret(secrets->items[i]));
    record_add_secret(record, "COMPOSE_FILE", launch->context->experiment.stack.text);
    record_add_guest(record, setup, &launch->outcome);
    return record;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns a generous bound for the time between two events. Most timeouts apply several times. */
static uint64_t longest_silence_ns(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    const struct experiment_workload *workload = &experiment->workload;
    uint64_t waits_ns = cluster->ready_within_ns + experiment_longest_restart_ns(cluster) +
                        experiment->audit.within_ns + experiment->audit.catch_up_ns +
                        experiment_longest_settling_ns(experiment) +
                        experiment->nemesis.interval_ns + workload->timeout_ns +
                        workload->hold_ms * NS_PER_MS + workload->lease_ms * NS_PER_MS +
                        workload->retry.first_ns + workload->retry.longest_ns;
    for (size_t i = 0; i < experiment->probe_count; i++)
        waits_ns += experiment->probes[i].workload.timeout_ns;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        waits_ns += experiment->expectations[i].within_ns;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        waits_ns += step->when.within_ns + step->when.after_ns + step->within_ns + step->retry_ns +
                    step->disk.delay_ns + step->disk.aim.within_ns;
    }
    if (experiment->nemesis.is_random && cluster->has_disks)
        waits_ns += experiment->duration_ns / 2; /* Random faults wait for disk operations. */
    return FIXED_WAITS_NS + experiment->duration_ns + experiment_longest_halt_ns(experiment) +
           4 * waits_ns;
}

/* Boots one guest, and returns the result of interpret. */
[[nodiscard]]
static int execute(struct launch *launch, struct error *error)
{
    struct virtual_options options = launch->context->options.virtual;
    qsort(options.variables, options.variable_count, sizeof(char *), compare_names);
    char *request = json_dumps(launch->request, JSON_COMPACT), *late = encode_late_request(launch);
    struct image_path images = image_path_join(image_cache_directory(), IMAGE_CACHE_UNPACKED);
    struct experiment_words hidden = run_images_list_hidden(
        &launch->context->experiment, launch->file_directory, launch->view.work);
    struct guest_setup setup = {
        .view = launch->view,
        .directory_fd = launch->directory_fd,
        .images = json_object_get(launch->request, "digests") ? images.text : NULL,
        .hidden = hidden.items,
        .hidden_count = hidden.count,
        .entropy = launch->context->experiment.seed,
        .memory_bytes = options.memory_bytes ?: VIRTUAL_MEMORY_DEFAULT,
        .date_s = options.date_s ?: VIRTUAL_DATE_DEFAULT,
        .silence_ns = longest_silence_ns(&launch->context->experiment),
        .variables = options.variables,
        .variable_count = options.variable_count,
        .request = request,
        .late_request = late,
        .on_event = print_event,
        .on_error = print_error,
        .context = launch,
        .count_interrupts = signals_count,
        .debugger = launch->debugger,
    };
    int code = request && late ? guest_run(&setup, &launch->outcome, error)
                               : error_set(error, -EILSEQ, REQUEST_ENCODING_MESSAGE);
    code = code < 0 ? code : interpret(launch, error);
    if (code >= 0 && !signals_count())
        launch->record = make_record(launch, &setup);
    experiment_free_words(&hidden);
    free(request);
    free(late);
    return code;
}

/* ---- checking determinism -------------------------------------------------------------------- */

static bool agree_on(const json_t *a, const json_t *b, const char *name)
{
    return json_equal(json_object_get(a, name), json_object_get(b, name));
}

/* Returns whether the run has repeated the history that its file records for this seed. */
static bool compare_with_file(const struct launch *launch, struct run_result *result)
{
    json_t *recorded = virtual_record_read(&launch->context->experiment);
    bool is_same = agree_on(recorded, launch->record, RECORD_HISTORY);
    if (is_same) {
        result->as_recorded = json_true();
    } else if (json_object_get(recorded, RECORD_HISTORY) &&
               (!launch->context->options.has_seed || agree_on(recorded, launch->record, "seed"))) {
        result->as_recorded = json_false();
        text_append(&result->warnings, "the history differs from the recorded run; ");
        result->changed_inputs = record_compare(recorded, launch->record, &result->warnings);
        text_append(&result->warnings, "\n");
    }
    json_decref(recorded);
    return is_same;
}

static void note_differences(const struct guest_outcome *outcome, struct run_result *result)
{
    enum verdict_outcome verdict = verdict_of_run(result);
    text_append(&result->warnings, "%s", text_get(&outcome->warnings));
    if (verdict != VERDICT_PASS && result->thread_stalls)
        text_append(&result->notes,
                    "stalls:  threads were stalled %" PRIu64
                    " times; 'stalls: false' turns that off\n",
                    result->thread_stalls);
    if (verdict != VERDICT_PASS)
        text_append(&result->environment, "%s", text_get(&outcome->differences));
    if ((verdict == VERDICT_CANNOT_RUN && result->run_error_cause != CAUSE_DRAWN_FAULTS) ||
        (verdict == VERDICT_FAIL && !json_object_size(result->faults)))
        run_result_show_environment(result);
}

/* Without the file, `sever debug` only takes longer. */
static void save_checkpoints(const struct launch *launch)
{
    struct text contents = {0};
    checkpoints_encode(&launch->outcome.checkpoints, &contents);
    (void)report_write_file(&launch->context->report, CHECKPOINTS_FILE, &contents,
                            &(struct error){0});
    text_free(&contents);
}

/* An interrupted run has no record, because nothing can repeat it. */
static void check_determinism(const struct launch *launch)
{
    struct run_result *result = &launch->context->result;
    struct error error = {0};
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    if (virtual_record_write_replay(launch->context, launch->record, &error) < 0)
        run_result_set_error(result, error_text(&error, message, sizeof(message)));
    if (!launch->record)
        return;
    save_checkpoints(launch);
    note_differences(&launch->outcome, result);
    result->record = json_incref(launch->record);
    if (!compare_with_file(launch, result))
        return;
    result->repeatable = json_true();
    text_append(&result->notes, "history: identical to the recorded run\n");
}

/* A replay must see the recorded paths, even if this checkout has lost or gained its .git. */
static char *find_repository(const struct experiment *experiment, const char *file_directory)
{
    json_t *recorded = virtual_record_read(experiment);
    const char *kind = json_text_at(recorded, "project");
    char *repository = NULL;
    if (!*kind || !experiment->paths[PATHS_MARKER] || !experiment->project_directory)
        repository = project_find_repository(file_directory);
    else if (strcmp(kind, "repository") == 0)
        repository = memory_copy_text(experiment->project_directory);
    json_decref(recorded);
    return repository;
}

static struct launch prepare_launch(struct run_context *context, const char *file_directory)
{
    char *repository = find_repository(&context->experiment, file_directory);
    char *project = repository ?: realpath(file_directory, NULL);
    char *work = realpath(context->experiment.program_directory ?: ".", NULL);
    struct launch launch = {.context = context,
                            .view = {.project = project ?: "/",
                                     .work = work ?: "/",
                                     .out = context->directory,
                                     .experiment = context->options.file},
                            .directory_fd = context->directory_fd,
                            .is_repository = repository != NULL,
                            .file_directory = file_directory,
                            .project = project,
                            .work = work};
    launch.request = encode_request(&launch, file_directory);
    return launch;
}

int run_virtual_replay(struct run_context *context, int directory_fd,
                       struct guest_debugger *debugger, struct virtual_replay *result,
                       struct error *error)
{
    struct launch launch = prepare_launch(context, context->experiment.file_directory ?: ".");
    launch.directory_fd = directory_fd;
    launch.debugger = debugger;
    launch.is_silent = true;
    int code = execute(&launch, error);
    *result = (struct virtual_replay){launch.record, launch.project ?: memory_copy_text("/"),
                                      launch.work ?: memory_copy_text("/")};
    guest_outcome_free(&launch.outcome);
    json_decref(launch.request);
    return code < 0 ? code : 0;
}

void run_virtual_replay_free(struct virtual_replay *result)
{
    json_decref(result->record);
    free(result->project);
    free(result->work);
}

int run_in_guest(struct run_context *context, const char *file_directory, struct error *error)
{
    struct launch launch = prepare_launch(context, file_directory);
    int code = execute(&launch, error);
    if (code >= 0)
        code = run_context_receive(context, error);
    if (code == 0)
        check_determinism(&launch);
    guest_outcome_free(&launch.outcome);
    json_decref(launch.request);
    json_decref(launch.record);
    free(launch.project);
    free(launch.work);
    return code;
}
