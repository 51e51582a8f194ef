/* Reads the cluster as `sever wrap` does, and assembles the facts. */
#include "chaos/survey/survey.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/draft/failover.h"
#include "chaos/draft/map.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/variables.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/run/localhost.h"
#include "chaos/run/project.h"
#include "chaos/run/wrap.h"
#include "chaos/search/children.h"
#include "chaos/survey/internal.h"
#include "chaos/survey/whole_file.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

static void append_lines(json_t *list, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        json_array_append_new(list, json_stringn(lines, (size_t)(end - lines)));
}

/* Any other mistake in the file is reported when it is read in full. */
[[nodiscard]]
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

[[nodiscard]]
static int read_original(struct cluster_survey *survey, struct error *error)
{
    const struct run_context *run = survey->source->run;
    struct document document = {0};
    int code = document_parse(text_get(&run->text), run->text.length, "", &document, error);
    code = code ?: variables_restore(&run->experiment, &document, error);
    if (code == 0)
        survey->original = draft_yaml_decode(document.root);
    document_free(&document);
    if (run->experiment.file_directory)
        survey->directory = memory_copy_text(run->experiment.file_directory);
    else if (code == 0)
        code = directory_of_file(survey->source->options->file, &survey->directory, error);
    return code;
}

/* The text lasts as long as this child process. */
[[nodiscard]]
static int read_system_file(const char *store, struct error *error)
{
    static struct text text;
    if (!store || !system_file_is_path(store))
        return 0;
    return text_file_read(store, EXPERIMENT_TEXT_MAX, &text, error)
               ?: system_catalog_add(store, text_get(&text), error);
}

[[nodiscard]]
static int read_input(struct cluster_survey *survey, struct run_wrap *hooks, struct error *error)
{
    const struct cluster_options *options = survey->source->options;
    struct run_context *run = survey->source->run;
    bool has_extra = options->file && options->command_count;
    run_context_open(run,
                     &(struct run_options){.file = options->file ?: "sever try",
                                           .json = true,
                                           .extra = has_extra ? options->command : NULL,
                                           .extra_count = has_extra ? options->command_count : 0,
                                           .wrap = hooks});
    int code = options->file ? refuse_adopted(options->file, error) : 0;
    code = code ?: read_system_file(options->store, error) ?: survey_source_read(survey->source, error);
    survey->section = &run->experiment.cluster;
    return code ?: read_original(survey, error);
}

static void set_reach(struct cluster_survey *survey)
{
    json_t *cluster = json_object_get(survey->original, "cluster");
    if (survey->options->closes_lab && !json_object_get(cluster, "allow")) {
        json_object_set_new(cluster, "allow", json_array());
        survey->section->is_closed = true;
    }
    if (survey->options->cluster->allows_real_data)
        survey->section->is_closed = false;
}

[[nodiscard]]
static int begin_facts(struct cluster_survey *survey, struct error *error)
{
    const struct run_context *run = survey->source->run;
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
    survey->choice.cluster = json_deep_copy(json_object_get(survey->original, "cluster"));
    survey->facts->sections = json_pack("{s:o}", "cluster", survey->choice.cluster);
    json_t *audit = json_object_get(survey->original, "audit");
    if (json_is_object(audit))
        json_object_set(survey->facts->sections, "audit", audit);
    survey->facts->paths = portable;
    survey->facts->absolute_paths =
        json_pack("{s:s, s:s}", experiment_path_keys[PATHS_FILES], survey->directory,
                  experiment_path_keys[PATHS_PROGRAMS], programs ?: survey->directory);
    for (size_t i = 0; i < run->options.extra_count; i++)
        json_array_append_new(arguments, json_string(run->options.extra[i]));
    if (run->options.extra_count)
        json_object_set(survey->facts->sections, "arguments", arguments);
    json_decref(arguments);
    free(programs);
    if (!survey->facts->absolute_paths)
        return error_set(error, -EINVAL, "the project's path is not UTF-8: rename its directory");
    return 0;
}

static bool is_installed(const char *program)
{
    char *path = process_find_program(program, NULL);
    bool found = path != NULL;
    free(path);
    return found;
}

static bool has_keys_client(const char *system)
{
    json_t *client = draft_read_system_key(system, "keys_client");
    const char *program = json_string_value(json_array_get(json_object_get(client, "command"), 0));
    bool found = client && (!program || is_installed(program));
    json_decref(client);
    return found;
}

[[nodiscard]]
static int choose_requests(struct cluster_survey *survey, struct error *error)
{
    const struct cluster_options *options = survey->source->options;
    struct request_choice *choice = &survey->choice;
    choice->options = (struct request_options){.file = options->file,
                                               .checks = options->checks,
                                               .setup = options->setup,
                                               .check = options->check,
                                               .role = options->role,
                                               .store = options->store,
                                               .non_voters = options->non_voters,
                                               .non_voter_count = options->non_voter_count,
                                               .assignments = options->assignments,
                                               .assignment_count = options->assignment_count};
    choice->parsed = &survey->source->run->experiment;
    choice->original = survey->original;
    choice->section = survey->section;
    choice->stack = survey->source->stack;
    choice->facts = survey->facts;
    choice->is_optional = survey->options->needs_no_requests;
    choice->rehearses = survey->options->rehearses;
    choice->claims_consensus = survey->options->claims_consensus;
    choice->timeout_ns = survey->options->timeout_ns;
    for (size_t i = 0; survey_looks_for_all(survey) && i < choice->recognition.store_count; i++) {
        struct recognized_store *store = &choice->recognition.stores[i];
        store->has_keys_client = has_keys_client(store->system);
    }
    choice->has_mongo_shell = is_installed("mongosh") || is_installed("mongo");
    if (is_installed("redis-cli"))
        choice->redis_client = "redis-cli";
    else if (is_installed("valkey-cli"))
        choice->redis_client = "valkey-cli";
    return draft_choose_requests(choice, error);
}

static void note_stores(const struct cluster_survey *survey)
{
    const struct recognition *found = &survey->choice.recognition;
    for (size_t i = 0; i < found->store_count; i++) {
        enum failover_chance chance =
            failover_estimate(&found->stores[i], survey->section->node_count, survey->programs);
        for (node_set left = found->stores[i].nodes; left; left &= left - 1)
            survey->facts->nodes[node_set_first(left)].failover = chance;
        for (node_set left = found->stores[i].witnesses; left; left &= left - 1)
            survey->facts->nodes[node_set_first(left)].is_witness = true;
    }
}

static void warn_of_unused_keys(struct cluster_survey *survey)
{
    const char *file = survey->source->options->file;
    struct document document = {0};
    struct text text = {0}, keys = {0};
    struct error ignored = {0};
    if (survey->options->rehearses && survey->source->has_own_file &&
        text_file_read(file, EXPERIMENT_TEXT_MAX, &text, &ignored) == 0 &&
        document_parse(text_get(&text), text.length, file, &document, &ignored) == 0 &&
        document.root)
        whole_file_list_unused(document.root, survey->original, survey->facts->sections, &keys);
    if (keys.length)
        text_append(
            &survey->choice.warnings,
            "a try chooses its own faults, requests and expectations, so it has not used %s "
            "of %s; 'sever run' runs that file as it is\n",
            text_get(&keys), file);
    document_free(&document);
    text_free(&keys);
    text_free(&text);
}

[[nodiscard]]
static int finish_facts(struct cluster_survey *survey, struct error *error)
{
    const struct experiment_cluster *section = survey->section;
    struct cluster_facts *facts = survey->facts;
    if (!section->localhost)
        survey_lab(survey);
    if (section->is_stack && survey->options->rehearses && survey_looks_for_all(survey))
        survey_join_stores(survey);
    int code = survey_draw_map(survey, error) ?: choose_requests(survey, error);
    if (code < 0)
        return code;
    note_stores(survey);
    for (size_t i = 0; i < section->node_count; i++) {
        if (section->localhost && node_set_has(section->localhost->jobs, i))
            continue;
        struct node_facts node = facts->nodes[i];
        snprintf(node.name, sizeof(node.name), "%s", section->nodes[i]);
        node.votes = !node_set_has(section->non_voters, i);
        node.gets_requests = node_set_has(survey->choice.requested, i);
        node.has_no_daemon = section->localhost && !section->localhost->procfile &&
                             !section->localhost->servers[i].daemon_count;
        node.calls = map_from_experiment(facts, node.calls);
        facts->nodes[facts->node_count++] = node;
    }
    warn_of_unused_keys(survey);
    facts->warnings = json_array();
    append_lines(facts->warnings, text_get(&survey->choice.warnings));
    return 0;
}

[[nodiscard]]
static int examine(struct cluster_survey *survey, struct run_wrap *hooks, struct error *error)
{
    struct run_context *run = survey->source->run;
    int code = read_input(survey, hooks, error);
    if (code < 0)
        return code;
    run->directory_fd = directory_make(survey->options->directory, "survey", &run->directory,
                                       &run->absolute, error);
    if (run->directory_fd < 0)
        return run->directory_fd;
    set_reach(survey);
    code = begin_facts(survey, error);
    if (code < 0)
        return code;
    if (survey->section->localhost)
        code = survey_localhost(survey, error);
    else if (survey->options->needs_whole_store)
        code = survey_whole_store(survey, error);
    return code ?: finish_facts(survey, error);
}

int survey_session(struct survey_source *source, const struct recognition *found,
                   struct cluster_facts *facts, struct error *error)
{
    struct experiment_cluster section = source->run->experiment.cluster;
    const struct survey_options options = {.cluster = source->options};
    struct cluster_survey survey = {.options = &options,
                                    .source = source,
                                    .section = &section,
                                    .facts = facts,
                                    .choice.recognition = *found};
    survey.choice.recognition.problems = (struct text){0};
    int code = read_original(&survey, error) ?: begin_facts(&survey, error);
    code = code ?: finish_facts(&survey, error);
    if (code < 0)
        facts_free(facts);
    json_decref(survey.original);
    text_free(&survey.choice.recognition.problems);
    text_free(&survey.choice.warnings);
    free(survey.directory);
    return code;
}

/* ---- the parent ------------------------------------------------------------------------------ */

struct survey_call {
    const struct survey_options *options;
    struct cluster_facts *facts;
    bool has_facts;
    struct error error;
    int messages_fd; /* This file is the child's standard error. */
    off_t printed_bytes;
};

/* Prints the lines that the child has completed since the last call. */
static void print_messages(struct survey_call *call)
{
    char line[BUFSIZ];
    ssize_t length;
    while ((length = pread(call->messages_fd, line, sizeof(line), call->printed_bytes)) > 0) {
        const char *end = memchr(line, '\n', (size_t)length);
        if (!end && (size_t)length < sizeof(line))
            return;
        terminal_print_line(stderr, "%.*s", (int)(end ? end - line : length), line);
        call->printed_bytes += end ? end + 1 - line : length;
    }
}

static struct run_result work(void *context, uint64_t number)
{
    struct survey_call *call = context;
    struct cluster_options options = *call->options->cluster;
    struct run_context run = {0};
    struct run_wrap hooks = {0}; /* As in a wrap, the cluster starts without the file's load. */
    struct survey_source source = {.options = &options, .run = &run, .is_surveyed = true};
    struct cluster_survey survey = {
        .options = call->options, .source = &source, .facts = call->facts};
    (void)number;
    dup2(call->messages_fd, STDERR_FILENO);
    options.allows_real_data &= !options.load; /* It then applies only to this start. */
    options.load = false;
    call->has_facts = examine(&survey, &hooks, &call->error) == 0;
    return (struct run_result){0};
}

/* The attachment is the error's structure, which the facts follow if there are any. */
static void attach(void *context, FILE *out)
{
    const struct survey_call *call = context;
    struct text bytes = {0};
    text_append_bytes(&bytes, &call->error, sizeof(call->error));
    if (call->has_facts)
        facts_pack(call->facts, &bytes);
    fwrite(bytes.data, bytes.length, 1, out);
    text_free(&bytes);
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
    call->has_facts = facts_unpack(child->attachment.data + sizeof(call->error),
                                   child->attachment.length - sizeof(call->error), call->facts);
    return true;
}

static void show_progress(void *context)
{
    const struct survey_options *options = ((const struct survey_call *)context)->options;
    print_messages(context);
    if (options->show_progress)
        options->show_progress(options->context, "finding the cluster's nodes");
}

int survey_run(const struct survey_options *options, struct cluster_facts *facts,
               struct error *error)
{
    struct survey_call call = {.options = options, .facts = facts};
    call.messages_fd = memfd_create("messages", MFD_CLOEXEC);
    if (call.messages_fd < 0)
        return error_set(error, -errno, "the cluster could not be examined: %s", strerror(errno));
    children_run(
        &(struct planner){.context = &call,
                          .limit_ns = CHILDREN_NO_LIMIT, /* The child has limits of its own. */
                          .work = work,
                          .attach = attach,
                          .take = take,
                          .show_progress = show_progress,
                          .jobs = 1});
    print_messages(&call);
    kernel_close(&call.messages_fd);
    int directory = open(options->directory, O_DIRECTORY | O_CLOEXEC);
    if (directory >= 0 && file_tree_empty(directory, RUN_VIEW_DIRECTORY) == 0)
        unlinkat(directory, RUN_VIEW_DIRECTORY, AT_REMOVEDIR);
    kernel_close(&directory);
    if (signals_count()) {
        facts_free(facts);
        return error_set(error, -ECANCELED, "interrupted");
    }
    if (call.has_facts)
        return 0;
    *error = call.error;
    return error->code ?: -EINVAL;
}
