#include "chaos/survey/source.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/compose/compose.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/write.h"
#include "chaos/process/postgres_path.h"
#include "chaos/process/process.h"
#include "chaos/run/project.h"
#include "chaos/survey/whole_file.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/text_file.h"

/* A readable file that is not executable is an experiment, whatever its name. */
static bool is_program(const char *name)
{
    if (access(name, R_OK) == 0 && access(name, X_OK) != 0)
        return false;
    char *program = process_find_program(name, NULL);
    bool found = program != NULL;
    free(program);
    return found;
}

/* The file's own tests would set their faults again, so they are kept only if they run now. */
[[nodiscard]]
static int check_whole(const struct survey_source *source, const struct text *text,
                       struct error *error)
{
    struct experiment whole;
    int code = experiment_parse(text_get(text), text->length, source->options->file, &whole, error);
    if (code == 0 && !source->options->load && workload_type_of(whole.workload.kind)->runs_command)
        code = -EALREADY;
    experiment_free(&whole);
    return code;
}

/* Appends the entries of a map, which may be NULL, except for those with these two keys. */
static void append_entries(const struct document_node *map, const char *first, const char *second,
                           struct text *out)
{
    for (size_t i = 0; map && map->kind == DOCUMENT_MAP && i < map->count; i += 2) {
        if (strcmp(map->items[i]->text, first) == 0 || strcmp(map->items[i]->text, second) == 0)
            continue;
        experiment_write_value(map->items[i], out);
        text_append(out, ": ");
        experiment_write_value(map->items[i + 1], out);
        text_append(out, ", ");
    }
}

/* Rewrites the text of a valid file so that its client has the request of --role. */
[[nodiscard]]
static int add_role(const struct cluster_options *options, struct text *text, struct error *error)
{
    struct document document;
    int code = document_parse(text_get(text), text->length, options->file, &document, error);
    if (code < 0)
        return code;
    const struct document_node *cluster = document_get(document.root, "cluster");
    const struct document_node *system = document_get(cluster, "system");
    json_t *client = options_encode_client(options->role);
    char *role = json_dumps(json_object_get(client, "role"), JSON_ENCODE_ANY);
    if (system && strcmp(system->text ?: "", "client") != 0)
        code = error_set_at(error, -EINVAL, "--role",
                            "the file's 'system' reports the roles itself: omit this option");
    text_clear(text);
    text_append(text, "{");
    append_entries(document.root, "cluster", "", text);
    text_append(text, "cluster: {");
    append_entries(cluster, "system", "client", text);
    text_append(text, "system: client, client: {");
    append_entries(document_get(cluster, "client"), "role", "", text);
    text_append(text, "role: %s}}}\n", role ?: "");
    free(role);
    json_decref(client);
    document_free(&document);
    return code;
}

/* Rewrites the text of a valid file so that its cluster has the statuses of --minority-exit. */
[[nodiscard]]
static int add_minority_exits(const struct cluster_options *options, struct text *text,
                              struct error *error)
{
    struct document document;
    int code = document_parse(text_get(text), text->length, options->file, &document, error);
    if (code < 0)
        return code;
    text_clear(text);
    text_append(text, "{");
    append_entries(document.root, "cluster", "", text);
    text_append(text, "cluster: {");
    append_entries(document_get(document.root, "cluster"), "minority_exit", "", text);
    for (size_t i = 0; i < options->minority_exit_count; i++)
        text_append(text, "%s%s", i ? ", " : "minority_exit: [", options->minority_exits[i]);
    text_append(text, "]}}\n");
    document_free(&document);
    return 0;
}

/* Takes a file that is no valid experiment as it stands. Unless it has only a cluster, or a plain
 * wrap needs no more, a mistake in its other parts must not make them disappear. */
[[nodiscard]]
static int take_incomplete(struct survey_source *source, struct text *text,
                           const struct experiment *cluster, struct error *error)
{
    struct document document;
    bool needs_whole = source->is_surveyed || source->options->load;
    int code =
        document_parse(text_get(text), text->length, source->options->file, &document, error);
    if (code < 0)
        return code;
    code = -EALREADY;
    if (needs_whole && !whole_file_has_only_cluster(document.root)) {
        whole_file_complete(document.root, text);
        code = check_whole(source, text, error);
    }
    if (code == 0)
        text_append(&source->text, "%s", text_get(text));
    else if (code == -EALREADY)
        code = experiment_write_without_load(text_get(text), text->length, cluster, &source->text,
                                             error);
    document_free(&document);
    return code;
}

/* Returns a new reference to the file's `allow`, extended by the options. */
static json_t *merge_allowed(const struct document_node *own, json_t *given)
{
    if (json_is_string(given))
        return json_incref(given);
    json_t *merged = own ? draft_yaml_decode(own) : json_array();
    if (json_is_array(merged))
        json_array_extend(merged, given);
    return merged;
}

/* Rewrites the text of a valid file so that its cluster has this value of --allow. A cluster on
 * routes moves into a lab, as it does in any try or wrap. */
[[nodiscard]]
static int add_allowed(const char *file, json_t *given, bool has_routes, struct text *text,
                       struct error *error)
{
    struct document document;
    int code = document_parse(text_get(text), text->length, file, &document, error);
    if (code < 0)
        return code;
    const struct document_node *cluster = document_get(document.root, "cluster");
    json_t *merged = merge_allowed(document_get(cluster, "allow"), given);
    char *allowed = memory_must(json_dumps(merged, JSON_ENCODE_ANY));
    text_clear(text);
    text_append(text, "{");
    append_entries(document.root, "cluster", "", text);
    text_append(text, "cluster: {");
    append_entries(cluster, "allow", has_routes ? "network" : "", text);
    text_append(text, "%sallow: %s}}\n", has_routes ? "network: lab, " : "", allowed);
    free(allowed);
    json_decref(merged);
    document_free(&document);
    return 0;
}

[[nodiscard]]
static int read_file(struct survey_source *source, struct error *error)
{
    const char *file = source->options->file;
    struct experiment cluster = {0};
    struct text text = {0};
    if (!options_name_experiment(file) && is_program(file))
        return options_refuse_missing_dashes(file, error);
    int code = text_file_read(file, EXPERIMENT_TEXT_MAX, &text, error);
    source->has_own_file = !compose_recognizes(&text);
    compose_replace_text(file, &text);
    code =
        code ?: experiment_parse_cluster(text_get(&text), text.length, file, NULL, &cluster, error);
    if (code == 0 && source->options->minority_exit_count)
        code = add_minority_exits(source->options, &text, error);
    if (code == 0 && source->options->role) {
        experiment_free(&cluster);
        code = add_role(source->options, &text, error)
                   ?: experiment_parse_cluster(text_get(&text), text.length, file, NULL, &cluster,
                                               error);
    }
    const char *refusal = cluster_type_of(cluster.cluster.network)->wrap_refusal;
    if (code == 0 && refusal)
        code = error_set_at(error, -EINVAL, file, "%s", refusal);
    json_t *allowed = options_encode_allowed(source->options);
    if (code == 0 && allowed) {
        bool has_routes = !cluster_type_of(cluster.cluster.network)->creates_namespaces;
        experiment_free(&cluster);
        code = add_allowed(file, allowed, has_routes, &text, error)
                   ?: experiment_parse_cluster(text_get(&text), text.length, file, NULL, &cluster,
                                               error);
    }
    json_decref(allowed);
    if (code == 0 && check_whole(source, &text, &(struct error){0}) == 0)
        text_append(&source->text, "%s", text_get(&text));
    else if (code == 0)
        code = take_incomplete(source, &text, &cluster, error);
    source->options->disks |= cluster.cluster.has_disks; /* The timeline's steps ask for none. */
    experiment_free(&cluster);
    text_free(&text);
    return code;
}

[[nodiscard]]
static int describe_options(struct survey_source *source, struct error *error)
{
    struct experiment cluster = {0};
    int code = options_make_cluster(source->options, &cluster, error);
    if (code < 0)
        return code;
    json_t *file = json_pack("{s:o}", "cluster", options_encode_cluster(source->options));
    char *text = memory_must(json_dumps(file, 0));
    code = experiment_write_without_load(text, strlen(text), &cluster, &source->text, error);
    free(text);
    json_decref(file);
    experiment_free(&cluster);
    return code;
}

/* Returns the path of a file in the current directory that the word names, or NULL. */
static char *find_own_file(const char *word)
{
    static const char prefix[] = "{" TEMPLATE_DIRECTORY "}/";
    word += strncmp(word, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0;
    char *path = experiment_path_is_beneath(word) ? realpath(word, NULL) : NULL;
    char *working = realpath(".", NULL);
    if (path && (!working || strcmp(path, working) == 0 || !file_tree_is_within(path, working))) {
        free(path);
        path = NULL;
    }
    free(working);
    return path;
}

bool survey_is_source_file(const char *path)
{
    static const char known[] =
        " .c .cc .cfg .clj .conf .cpp .cs .env .erl .ex .exs .go .h .html .ini .java .js .kt .lua "
        ".md .mjs .php .pl .py .rb .rs .rst .scala .sh .sql .toml .ts .xml .yaml .yml "
        "Makefile NOTES Procfile README TODO ";
    const char *name = basename(path);
    char word[32];
    snprintf(word, sizeof(word), " %s ", strrchr(name, '.') ?: name);
    /* Simple servers keep their state in text files, which they number. */
    return strstr(known, word) || (strcmp(word, " .txt ") == 0 && !strpbrk(path, "0123456789"));
}

/* A directory without source files is its own marker, so the test runs wherever it is copied to. */
static char *find_any_marker(const char *working)
{
    glob_t found = {0};
    char *marker = NULL;
    static const char *const usual[] = {"package.json", "Makefile", "go.mod", "README.md"};
    for (size_t i = 0; !marker && i < sizeof(usual) / sizeof(usual[0]); i++)
        marker = find_own_file(usual[i]);
    if (marker || glob("{*,*/*}", GLOB_BRACE, NULL, &found) != 0)
        return marker ?: memory_copy_text(working);
    struct stat file, oldest = {0}; /* An earlier wrap may have generated the newer files. */
    for (char **name = found.gl_pathv; *name; name++) {
        bool is_better = survey_is_source_file(*name) && stat(*name, &file) == 0 &&
                         (!marker || file.st_mtime < oldest.st_mtime);
        char *path = is_better ? find_own_file(*name) : NULL;
        if (!path)
            continue;
        free(marker);
        marker = path;
        oldest = file;
    }
    globfree(&found);
    return marker ?: memory_copy_text(working);
}

/* Without a file, the current directory is the experiment's. One of the cluster's own files then
 * shows a replay which checkout it is in (chaos/run/project.h). */
[[nodiscard]]
static int locate_options(struct survey_source *source, struct error *error)
{
    const struct cluster_options *options = source->options;
    struct experiment *experiment = &source->run->experiment;
    char *working = experiment->file_directory = realpath(".", NULL), *marker = NULL;
    if (!working)
        return error_set(error, -errno, "the current directory cannot be used: %s",
                         strerror(errno));
    marker = options->procfile ? find_own_file(options->procfile) : NULL;
    for (size_t i = 0; !marker && i < options->command_count + options->file_count; i++)
        marker =
            find_own_file(i < options->command_count ? options->command[i]
                                                     : options->files[i - options->command_count]);
    char *project = project_find_repository(working);
    if (!marker && project) { /* The command may find its files by itself, as python3 -m does. */
        struct text path = {0};
        text_append(&path, "%s/.git", project);
        marker = path.data;
    }
    marker = marker || !options->localhost ? marker : find_any_marker(working);
    project = project ?: marker ? memory_copy_text(working) : NULL;
    experiment->project_directory = project;
    experiment->program_directory = memory_copy_text(working);
    experiment->paths[PATHS_MARKER] = marker ? project_make_relative(marker, project) : NULL;
    experiment->paths[PATHS_FILES] =
        marker ? project_make_relative(working, project) : memory_copy_text(working);
    experiment->paths[PATHS_PROGRAMS] = memory_copy_text(experiment->paths[PATHS_FILES]);
    free(marker);
    return 0;
}

/* Most mistakes are in the command, so it is checked first. Its name may be a template. */
[[nodiscard]]
static int check_program(const struct survey_source *source, struct error *error)
{
    const struct experiment_launch *first = source->run->experiment.cluster.launches;
    if (system_type_of(source->run->experiment.cluster.system)->needs_postgres_path)
        postgres_path_add("/usr");
    if (first->image || source->run->experiment.cluster.localhost ||
        (source->options->file && source->run->experiment.program_directory))
        return 0;
    const char *name = first->command.items[0];
    char *program = strchr(name, '{') ? NULL : process_find_program(name, error);
    int code = program || strchr(name, '{') ? 0 : -ENOENT;
    free(program);
    return code;
}

int survey_source_parse(struct survey_source *source, struct error *error)
{
    const struct cluster_options *options = source->options;
    struct run_context *run = source->run;
    run->options.text = text_get(&source->text);
    int code = run_context_read(run, error);
    if (code == 0 && !options->file)
        code = locate_options(source, error);
    run->experiment.cluster.has_disks = options->disks;
    if (code == 0 && run->experiment.stack.text && !source->stack)
        source->stack = json_loads(run->experiment.stack.text, 0, NULL);
    return code ?: check_program(source, error);
}

int survey_source_read(struct survey_source *source, struct error *error)
{
    int code = source->options->file ? read_file(source, error) : describe_options(source, error);
    return code ?: survey_source_parse(source, error);
}
