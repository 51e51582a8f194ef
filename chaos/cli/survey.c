/* Reads the cluster as `sever wrap` does, and assembles the result of the survey. */
#include "chaos/cli/survey.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/survey_internal.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/variables.h"
#include "chaos/run/directory.h"
#include "chaos/run/localhost.h"
#include "chaos/run/project.h"
#include "chaos/search/children.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

/* ---- values ---------------------------------------------------------------------------------- */

/* An experiment ignores the types of scalars. They only spare the written file its quotes. */
static json_t *encode_scalar(const struct document_node *value)
{
    char digits[TEXT_DECIMAL_MAX];
    long long number = strtoll(value->text, NULL, 10);
    text_format_decimal(number, digits);
    if (value->empty && strcmp(value->text, "null") != 0)
        return json_null();
    if (strcmp(value->text, "true") == 0 || strcmp(value->text, "false") == 0)
        return json_boolean(value->text[0] == 't');
    return strcmp(digits, value->text) == 0 ? json_integer(number) : json_string(value->text);
}

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DOCUMENT_DEPTH_MAX. */
json_t *survey_encode(const struct document_node *value)
{
    if (value->kind == DOCUMENT_SCALAR)
        return encode_scalar(value);
    json_t *copy = value->kind == DOCUMENT_LIST ? json_array() : json_object();
    for (size_t i = 0; i < value->count; i++) {
        if (value->kind == DOCUMENT_LIST)
            json_array_append_new(copy, survey_encode(value->items[i]));
        else if (i % 2)
            json_object_set_new(copy, value->items[i - 1]->text, survey_encode(value->items[i]));
    }
    return copy;
}

json_t *survey_parse_yaml(const char *text)
{
    struct document document;
    document_parse(text, strlen(text), "", &document, &(struct error){0});
    json_t *value = document.root ? survey_encode(document.root) : NULL;
    document_free(&document);
    return value;
}

json_t *survey_encode_names(const struct cluster_survey *survey, node_set nodes)
{
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names, json_string(survey->section->nodes[node_set_first(nodes)]));
    return names;
}

static void append_lines(json_t *list, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        json_array_append_new(list, json_stringn(lines, (size_t)(end - lines)));
}

/* ---- the child ------------------------------------------------------------------------------- */

/* Any other mistake in the file is reported when it is read in full. */
static int refuse_adopted(const char *file, struct error *error)
{
    struct text text = {0};
    struct experiment parsed = {0};
    struct error ignored = {0};
    bool is_valid =
        text_file_read(file, EXPERIMENT_TEXT_MAX, &text, &ignored) == 0 &&
        experiment_parse_cluster(text_get(&text), text.length, file, NULL, &parsed, &ignored) == 0;
    bool adopts = is_valid && cluster_type_of(parsed.cluster.network)->adopts_nodes;
    experiment_free(&parsed);
    text_free(&text);
    if (!adopts)
        return 0;
    return error_set_at(error, -EOPNOTSUPP, file,
                        "Sever cannot protect the data of adopted containers or of pods on "
                        "Kubernetes: pass their Compose file instead, or use sever run");
}

static int read_original(struct cluster_survey *survey, struct error *error)
{
    const struct run_context *run = &survey->wrap->run;
    struct document document = {0};
    int code = document_parse(text_get(&run->text), run->text.length, "", &document, error);
    code = code ?: variables_restore(&run->experiment, &document, error);
    if (code == 0)
        survey->original = survey_encode(document.root);
    document_free(&document);
    if (run->experiment.file_directory)
        survey->directory = memory_copy_text(run->experiment.file_directory);
    else if (code == 0)
        code = directory_of_file(survey->wrap->options.file, &survey->directory, error);
    return code;
}

static int read_input(struct cluster_survey *survey, struct error *error)
{
    struct wrap *wrap = survey->wrap;
    struct run_context *run = &wrap->run;
    const char *file = wrap->options.file;
    bool has_extra = file && wrap->options.command_count;
    run_context_open(
        run, &(struct run_options){.file = file ?: "sever try",
                                   .json = true,
                                   .extra = has_extra ? wrap->options.command : NULL,
                                   .extra_count = has_extra ? wrap->options.command_count : 0,
                                   .wrap = &wrap->hooks});
    int code = file ? refuse_adopted(file, error) : 0;
    code = code ?: wrap_read_experiment(wrap, error);
    survey->section = &run->experiment.cluster;
    return code ?: read_original(survey, error);
}

static int begin_result(struct cluster_survey *survey, struct error *error)
{
    const struct run_context *run = &survey->wrap->run;
    char *paths[PATHS_COUNT], *programs = realpath(run->experiment.program_directory ?: ".", NULL);
    json_t *portable = json_object(), *arguments = json_array();
    project_describe(run, paths);
    bool mentions_origin = paths[PATHS_ORIGIN] && strstr(text_get(&run->text), paths[PATHS_ORIGIN]);
    for (size_t i = 0; i < PATHS_COUNT; i++) {
        bool is_needed = i == PATHS_ORIGIN ? mentions_origin : i != PATHS_RUN;
        if (paths[i] && is_needed)
            json_object_set_new(portable, experiment_path_keys[i], json_string(paths[i]));
        free(paths[i]);
    }
    survey->cluster = json_deep_copy(json_object_get(survey->original, "cluster"));
    survey->experiment = json_pack("{s:o}", "cluster", survey->cluster);
    json_t *audit = json_object_get(survey->original, "audit");
    if (json_is_object(audit))
        json_object_set(survey->experiment, "audit", audit);
    survey->result =
        json_pack("{s:o, s:o, s:{s:s, s:s}}", "experiment", survey->experiment, "paths", portable,
                  "absolute_paths", experiment_path_keys[PATHS_FILES], survey->directory,
                  experiment_path_keys[PATHS_PROGRAMS], programs ?: survey->directory);
    for (size_t i = 0; i < run->options.extra_count; i++)
        json_array_append_new(arguments, json_string(run->options.extra[i]));
    if (run->options.extra_count)
        json_object_set(survey->experiment, "arguments", arguments);
    json_decref(arguments);
    free(programs);
    if (!survey->result)
        return error_set(error, -EINVAL, "the project's path is not UTF-8: rename its directory");
    return 0;
}

static bool is_real_data(const struct cluster_survey *survey, const char *path)
{
    static const char *const trees[] = {"/var/lib",       "/var/db", "/var/opt", "/var/local",
                                        "/usr/local/var", "/srv",    "/data",    "/mnt"};
    const struct experiment_words *private = &survey->section->private_directories;
    struct stat file;
    if (file_tree_is_within(path, survey->directory) ||
        (stat(path, &file) == 0 && access(path, W_OK) < 0))
        return false;
    for (size_t i = 0; i < private->count; i++)
        if (file_tree_is_within(path, private->items[i]))
            return false;
    for (size_t i = 0; i < sizeof(trees) / sizeof(trees[0]); i++)
        if (file_tree_is_within(path, trees[i]))
            return true;
    return false;
}

/* A lab is not started for the survey, so only the arguments can show where the data is. */
static void find_real_data(struct cluster_survey *survey, const struct experiment_words *command)
{
    for (size_t i = 1; i < command->count; i++) {
        char *words = memory_copy_text(command->items[i]), *rest = words;
        for (const char *word; (word = strsep(&rest, " \t\n=\"'"));)
            if (*word == '/' && is_real_data(survey, word))
                json_object_set_new(survey->result, "outside", json_pack("[s]", word));
        free(words);
    }
}

/* Routes support few of the faults, so such a cluster moves to a lab, as it does in a wrap. */
static void describe_lab(struct cluster_survey *survey)
{
    if (cluster_type_of(survey->section->network)->relays_streams)
        json_object_set_new(survey->cluster, "network", json_string("lab"));
    for (size_t i = 0; i < survey->section->node_count; i++) {
        const struct experiment_launch *launch = &survey->section->launches[i];
        const char *program = launch->command.count ? launch->command.items[0] : "";
        const char *image = launch->image ? launch->image->name : NULL;
        survey->nodes[i] = json_pack("{s:s}", "description", image ?: program);
        if (!image) {
            find_real_data(survey, &launch->init);
            find_real_data(survey, &launch->command);
        }
    }
}

static void finish_result(struct cluster_survey *survey)
{
    const struct experiment_cluster *section = survey->section;
    json_t *nodes = json_array(), *warnings = json_array();
    for (size_t i = 0; i < section->node_count; i++) {
        if (section->localhost && node_set_has(section->localhost->jobs, i))
            continue;
        json_t *node = json_pack("{s:s, s:b, s:b}", "name", section->nodes[i], "votes",
                                 !node_set_has(section->non_voters, i), "gets_requests",
                                 node_set_has(survey->requested, i));
        json_object_update(node, survey->nodes[i]);
        json_array_append_new(nodes, node);
    }
    append_lines(warnings, text_get(&survey->warnings));
    json_object_set_new(survey->result, "nodes", nodes);
    json_object_set_new(survey->result, "warnings", warnings);
}

static int examine(struct cluster_survey *survey, struct error *error)
{
    struct run_context *run = &survey->wrap->run;
    int code = read_input(survey, error);
    if (code < 0)
        return code;
    run->directory_fd = directory_make(survey->options->directory, "survey", &run->directory,
                                       &run->absolute, error);
    if (run->directory_fd < 0)
        return run->directory_fd;
    code = begin_result(survey, error);
    if (code < 0)
        return code;
    if (survey->section->localhost)
        code = survey_localhost(survey, error);
    else
        describe_lab(survey);
    code = code ?: survey_choose_requests(survey, error);
    if (code == 0)
        finish_result(survey);
    return code;
}

int survey_session(struct wrap *wrap, const struct recognition *found, json_t **result,
                   struct error *error)
{
    struct experiment_cluster section = wrap->run.experiment.cluster;
    const struct survey_options options = {.cluster = &wrap->options};
    struct cluster_survey survey = {
        .options = &options, .wrap = wrap, .section = &section, .recognition = *found};
    survey.recognition.problems = (struct text){0};
    int code = read_original(&survey, error) ?: begin_result(&survey, error);
    if (code == 0 && !section.localhost)
        describe_lab(&survey);
    code = code ?: survey_choose_requests(&survey, error);
    if (code == 0)
        finish_result(&survey);
    *result = code == 0 ? json_incref(survey.result) : NULL;
    for (size_t i = 0; i < section.node_count; i++)
        json_decref(survey.nodes[i]);
    json_decref(survey.result);
    json_decref(survey.original);
    text_free(&survey.recognition.problems);
    text_free(&survey.warnings);
    free(survey.directory);
    return code;
}

bool survey_must_keep_writes(const json_t *survey)
{
    return json_is_true(json_object_get(survey, "checks_writes")) &&
           !json_is_true(json_object_get(survey, "is_cache"));
}

/* ---- the parent ------------------------------------------------------------------------------ */

struct survey_call {
    const struct survey_options *options;
    json_t *result;
    struct error error;
};

/* Each of the child's waits has a limit of its own. */
static uint64_t plan(void *context, uint64_t number, size_t running)
{
    (void)context;
    (void)running;
    return number == 0 ? CHILDREN_NO_LIMIT : 0;
}

static struct run_result work(void *context, uint64_t number)
{
    struct survey_call *call = context;
    struct wrap wrap = {.options = *call->options->cluster};
    struct cluster_survey survey = {.options = call->options, .wrap = &wrap};
    wrap.options.load = false;
    (void)number;
    if (examine(&survey, &call->error) == 0)
        call->result = survey.result;
    return (struct run_result){0};
}

/* The attachment is the error's structure, which the result follows if there is one. */
static void attach(void *context, FILE *out)
{
    const struct survey_call *call = context;
    fwrite(&call->error, sizeof(call->error), 1, out);
    if (call->result)
        json_dumpf(call->result, out, JSON_COMPACT);
}

static bool take(void *context, struct child_result *child)
{
    struct survey_call *call = context;
    if (child->attachment.length < sizeof(call->error)) {
        error_set(&call->error, -ECHILD, "the cluster could not be examined: %s",
                  text_get(&child->run.run_error));
        return false;
    }
    memcpy(&call->error, child->attachment.data, sizeof(call->error));
    call->result = json_loads(child->attachment.data + sizeof(call->error), 0, NULL);
    for (char *rest = child->errors.data; rest && *rest;)
        terminal_print_line(stderr, "%s", strsep(&rest, "\n"));
    return true;
}

static void show_progress(void *context)
{
    const struct survey_options *options = ((const struct survey_call *)context)->options;
    if (options->show_progress)
        options->show_progress(options->context, "finding the cluster's nodes");
}

int survey_run(const struct survey_options *options, json_t **survey, struct error *error)
{
    struct survey_call call = {.options = options};
    *survey = NULL;
    children_run(&(struct planner){.context = &call,
                                   .next = plan,
                                   .work = work,
                                   .attach = attach,
                                   .take = take,
                                   .show_progress = show_progress,
                                   .jobs = 1});
    int directory = open(options->directory, O_DIRECTORY | O_CLOEXEC);
    if (directory >= 0 && file_tree_empty(directory, RUN_VIEW_DIRECTORY) == 0)
        unlinkat(directory, RUN_VIEW_DIRECTORY, AT_REMOVEDIR);
    kernel_close(&directory);
    if (signals_count()) {
        json_decref(call.result);
        return error_set(error, -ECANCELED, "interrupted");
    }
    *survey = call.result;
    if (call.result)
        return 0;
    *error = call.error;
    return error->code ?: -EINVAL;
}
