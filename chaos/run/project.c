/* All directories in this file are absolute and free of symbolic links, unless they come from an
 * experiment. Functions that return a path allocate it. */
#include "chaos/run/project.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/compose/compose.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "chaos/localhost/procfile.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/platform.h"
#include "proxy/base/text_file.h"

/* These need no quoting in YAML, a shell script or a URL. */
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.+@~"

/* ---- paths ----------------------------------------------------------------------------------- */

static char *copy(const char *path)
{
    return path ? memory_copy_text(path) : NULL;
}

static bool is_same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

static char *join(const char *directory, const char *path)
{
    struct text joined = {0};
    if (path[0] == '/')
        return copy(path);
    text_append(&joined, "%s/%s", directory, path);
    return joined.data;
}

/* Removes the last component. Returns false at the root. */
static bool go_up(char *directory)
{
    char *slash = strrchr(directory, '/');
    if (!slash || !directory[1])
        return false;
    slash[slash == directory] = '\0';
    return true;
}

static bool is_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 &&
           (length == 1 || !path[length] || path[length] == '/');
}

char *project_make_relative(const char *path, const char *directory)
{
    struct text relative = {0};
    char *common = memory_copy_text(directory);
    while (!is_within(path, common) && go_up(common))
        text_append(&relative, "../");
    path += strlen(common);
    text_append(&relative, "%s", *path ? path + (*path == '/') : ".");
    free(common);
    return relative.data;
}

/* Ignores what another user has put into a shared directory such as /tmp. */
static bool contains(const char *directory, const char *name)
{
    struct stat parent, file;
    char *path = join(directory, name);
    bool found = stat(directory, &parent) == 0 && lstat(path, &file) == 0 &&
                 (!(parent.st_mode & S_ISVTX) || file.st_uid == geteuid() || file.st_uid == 0);
    free(path);
    return found;
}

/* ---- finding the checkout -------------------------------------------------------------------- */

char *project_find_repository(const char *start)
{
    char *directory = memory_copy_text(start);
    do {
        if (contains(directory, ".git") || contains(directory, ".hg"))
            return directory;
    } while (go_up(directory));
    free(directory);
    return NULL;
}

/* With the marker a/e.yaml, a directory b that contains e.yaml may be a copy of a. */
static bool may_be_copy(const char *directory, const char *project, const char *marker)
{
    char *original = join(project, marker);
    bool found = false;
    for (const char *slash = marker; !found && (slash = strchr(slash, '/'));)
        found = contains(directory, ++slash) && !is_within(original, directory);
    free(original);
    return found;
}

/* Looks for the checkout that contains `start`, and never leaves a repository. Sets *is_final if
 * `start` belongs to some project, so that a search elsewhere could find the wrong one. */
static char *find_checkout(const char *start, const char *marker, bool *is_final)
{
    char *repository = project_find_repository(start);
    if (repository && contains(repository, marker))
        return repository;
    char *project = memory_copy_text(start), *between = memory_copy_text(start);
    while (!contains(project, marker) && !is_same(project, repository) && project[1])
        go_up(project);
    bool found = contains(project, marker);
    *is_final = found || repository;
    for (; found && !is_same(between, project); go_up(between))
        found = !may_be_copy(between, project, marker);
    free(repository);
    free(between);
    if (found)
        return project;
    free(project);
    return NULL;
}

static char *resolve(const char *project, const char *path)
{
    char *joined = join(project, path), *real = realpath(joined, NULL);
    if (!real)
        return joined;
    free(joined);
    return real;
}

static char *find_project(const char *file, char *const *paths)
{
    char *directory = NULL, *project = NULL, *working = realpath(".", NULL);
    const char *marker = paths[PATHS_MARKER], *origin = paths[PATHS_ORIGIN];
    bool is_final = false;
    (void)directory_of_file(file, &directory, NULL);
    bool is_unmoved = origin && is_same(directory, paths[PATHS_RUN]) && contains(origin, marker);
    char *first_working = is_unmoved ? resolve(origin, paths[PATHS_PROGRAMS]) : NULL;
    if (directory && !is_unmoved)
        project = find_checkout(directory, marker, &is_final);
    if (!project && !is_final && working && !is_same(working, first_working))
        project = find_checkout(working, marker, &is_final);
    if (!project && is_unmoved)
        project = copy(origin);
    free(first_working);
    free(directory);
    free(working);
    return project;
}

char *project_find_top(const struct experiment *experiment, const char *file)
{
    char *directory = copy(experiment->file_directory);
    if (!directory && directory_of_file(file, &directory, NULL) < 0)
        directory = resolve(".", ".");
    /* Without a marker, the paths are absolute, so project_directory is only the root. */
    char *top = experiment->paths[PATHS_MARKER] ? copy(experiment->project_directory) : NULL;
    top = top ?: project_find_repository(directory);
    if (!top)
        return directory;
    free(directory);
    return top;
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool is_name_character(char c)
{
    return c && (strchr(NAME_CHARACTERS, c) || (unsigned char)c >= 0x80);
}

/* A path may directly follow a short option, as in -I/src, or an escape such as \n. */
static bool begins_path(const char *text, const char *at)
{
    return at == text || (!is_name_character(at[-1]) && at[-1] != '}') ||
           (at - text > 2 && (at[-2] == '\\' || (at[-2] == '-' && !is_name_character(at[-3]))));
}

size_t project_relocate(struct text *text, const char *from, const char *to)
{
    struct text moved = {0};
    const char *rest = text_get(text);
    size_t count = 0, length = strlen(from);
    for (const char *at; (at = strstr(rest, from)); rest = at + length) {
        bool matches = begins_path(text_get(text), at) && !is_name_character(at[length]);
        text_append(&moved, "%.*s%s", (int)(at - rest), rest, matches ? to : from);
        count += matches;
    }
    text_append(&moved, "%s", rest);
    text_free(text);
    *text = moved;
    return count;
}

/* Returns whether anything but the key `paths` refers to the first checkout. */
static bool refers_to_origin(struct text *text, char *const *paths)
{
    const char *origin = paths[PATHS_ORIGIN], *run = paths[PATHS_RUN];
    return origin && origin[1] &&
           project_relocate(text, origin, origin) > 1u + (run && is_within(run, origin));
}

/* cluster_find_program reports a missing directory of programs when it needs one. */
static bool needs_files(const struct experiment *experiment, const struct text *text)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    bool needs = experiment->workload.command.count || experiment->probe_count ||
                 cluster->kubernetes.files.count || cluster->kubernetes.template ||
                 experiment->requirements.count || experiment->stack.files.count ||
                 experiment->stack.procfile || experiment->system_file.path ||
                 strstr(text_get(text), "{" TEMPLATE_DIRECTORY "}") ||
                 (cluster->has_system && system_type_of(cluster->system)->answers_by_program);
    for (size_t i = 0; cluster->launches && i < cluster->node_count; i++)
        needs |= cluster->launches[i].files.count > 0;
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        const struct experiment_image *image = experiment_image_of(cluster, i);
        for (size_t k = 0; image && k < image->volume_count; k++)
            needs |= image->volumes[k].copy && image->volumes[k].copy[0] != '/';
    }
    return needs;
}

/* Tries each value that another seed could draw, so that a mistake does not wait for that seed. */
[[nodiscard]]
static int check_draws(const struct run_options *options, const struct text *text,
                       const struct experiment *experiment, struct error *error)
{
    struct experiment_overrides overrides = options->overrides;
    size_t first = experiment->assignments.count - experiment->draw_count;
    int code = 0;
    overrides.assignment_count = experiment->assignments.count;
    for (size_t i = 0; i < experiment->draw_count; i++) {
        const struct experiment_draw *draw = &experiment->draws[i];
        memcpy(overrides.assignments, experiment->assignments.items,
               experiment->assignments.count * sizeof(char *));
        for (size_t k = 0; k < draw->values.count && code == 0; k++) {
            struct text assignment = {0};
            struct experiment other;
            text_append(&assignment, "%s=%s", draw->name, draw->values.items[k]);
            overrides.assignments[first + i] = text_get(&assignment);
            code = experiment_parse_with(text_get(text), text->length, options->file, &overrides,
                                         NULL, &other, error);
            if (code == 0 &&
                strcmp(other.system_file.path ?: "", experiment->system_file.path ?: "") != 0)
                code = error_set_at(error, -EINVAL, options->file,
                                    "all seeds must have the same system file: move the variable "
                                    "'%s' to 'matrix'",
                                    draw->name);
            experiment_free(&other);
            text_free(&assignment);
        }
    }
    return code;
}

[[nodiscard]]
static int parse(const struct run_options *options, const struct text *text,
                 struct experiment *experiment, struct error *error)
{
    struct experiment_overrides overrides = options->overrides;
    overrides.seed = options->has_seed ? &options->seed : NULL;
    int code = experiment_parse_with(text_get(text), text->length, options->file, &overrides, NULL,
                                     experiment, error);
    if (code == 0 && !options->is_child)
        code = check_draws(options, text, experiment, error);
    if (code < 0)
        experiment_free(experiment);
    return code;
}

[[nodiscard]]
static int move_to(const char *project, const struct run_options *options, struct text *text,
                   struct experiment *experiment, struct error *error)
{
    for (const char *at = project; *at; at++)
        if (*at != '/' && !is_name_character(*at))
            return error_set_at(error, -EINVAL, options->file,
                                "its paths below %s can't be changed to %s, which would need "
                                "quoting: edit them, and remove 'origin' from 'paths'",
                                experiment->paths[PATHS_ORIGIN], project);
    project_relocate(text, experiment->paths[PATHS_ORIGIN], project);
    experiment_free(experiment);
    return parse(options, text, experiment, error);
}

[[nodiscard]]
static int parse_in_project(const struct run_options *options, struct text *text,
                            struct experiment *experiment, struct error *error)
{
    char *const *paths = experiment->paths;
    int code = parse(options, text, experiment, error);
    if (code == 0 && options->origin)
        experiment->program_directory = copy(options->origin->program_directory);
    if (code < 0 || !paths[PATHS_FILES] || options->origin ||
        cluster_mode_of(options->mode)->runs_in_process)
        return code;
    char *project = paths[PATHS_MARKER] ? find_project(options->file, paths) : copy("/");
    bool has_absolute_paths = paths[PATHS_MARKER] && refers_to_origin(text, paths);
    if (!project && (has_absolute_paths || needs_files(experiment, text)))
        return error_set_at(error, -ENOENT, options->file,
                            "can't tell which checkout to test: put this file into the project "
                            "that contains %s, or set 'marker' in 'paths' to another of its files",
                            paths[PATHS_MARKER]);
    if (!project)
        return 0;
    if (has_absolute_paths && !is_same(project, paths[PATHS_ORIGIN]))
        code = move_to(project, options, text, experiment, error);
    experiment->project_directory = project;
    if (code < 0)
        return code;
    experiment->file_directory = resolve(project, paths[PATHS_FILES]);
    experiment->program_directory = resolve(project, paths[PATHS_PROGRAMS]);
    if (needs_files(experiment, text) && access(experiment->file_directory, F_OK) < 0)
        return error_set_at(error, -ENOENT, options->file,
                            "the directory %s is missing: correct 'files' in 'paths'",
                            experiment->file_directory);
    return 0;
}

int project_load_stack(const struct experiment *experiment, const char *directory, char **stack,
                       struct error *error)
{
    struct text warnings = {0};
    char *repository = project_find_repository(directory);
    int code = compose_load(&experiment->stack, directory, repository ?: directory, stack,
                            &warnings, error);
    for (char *rest = warnings.data; rest && *rest;)
        terminal_print_line(stderr, "sever: %s%s: %s",
                            code < 0 ? "" : "warning: ", experiment->stack.files.items[0],
                            strsep(&rest, "\n"));
    text_free(&warnings);
    free(repository);
    return code;
}

[[nodiscard]]
static int read_labels(const char *directory, const char *name, char **labels, struct error *error)
{
    struct procfile file;
    char *path = join(directory, name);
    json_t *list = json_array();
    int code = procfile_read(path, PROCFILE_COMMANDS, &file, error);
    for (size_t i = 0; code == 0 && i < file.count; i++)
        json_array_append_new(list, json_string(file.lines[i].node));
    *labels = memory_must(json_dumps(list, 0));
    json_decref(list);
    procfile_free(&file);
    free(path);
    return code;
}

/* If `text` is that of a Procfile, replaces it with an experiment for that file. An experiment may
 * have a similar name, but it has the key `cluster`. */
static void replace_procfile(const char *path, struct text *text)
{
    struct procfile file = {0};
    if (procfile_is_named(path)) /* A mistake in the file is reported when it is read again. */
        (void)procfile_parse(text_get(text), text->length, path, PROCFILE_COMMANDS, &file, NULL);
    if (file.count && file.lines[0].node && !procfile_find_node(&file, "cluster")) {
        text_clear(text);
        text_append(text, "format: %d\nname: procfile\nduration: 30s\n", EXPERIMENT_FORMAT);
        text_append(text, "cluster:\n  network: localhost\n  procfile: ");
        text_append_quoted(text, basename(path), strlen(basename(path)));
        /* A Procfile cannot state a limit, so slow servers keep the longer one. */
        text_append(text, "\naudit: {within: 130s}");
        text_append(text, "\nworkload: {}\nnemesis: random\n"
                          "expect:\n  - no node crashes\n  - if tested, serves again\n");
    }
    procfile_free(&file);
}

[[nodiscard]]
static int read_system_file(const char *directory, const char *name, struct text *text,
                            struct error *error)
{
    char *path = join(directory, name);
    int code = text_file_read(path, EXPERIMENT_TEXT_MAX, text, error);
    if (code == 0 && strlen(text_get(text)) < text->length)
        code = error_set_at(error, -EINVAL, path, "a system file cannot contain a NUL byte");
    free(path);
    return code;
}

int project_parse(const struct run_options *options, struct text *text,
                  struct experiment *experiment, struct error *error)
{
    struct run_options with_files = *options;
    struct text system = {0};
    char *own_directory = NULL, *stack = NULL;
    if (!options->text) {
        compose_replace_text(options->file, text);
        replace_procfile(options->file, text);
    }
    int code = parse_in_project(options, text, experiment, error);
    bool needs_stack = stack_is_awaited(&experiment->stack);
    bool needs_system = system_file_is_awaited(&experiment->system_file);
    if (code < 0 || !(needs_stack || needs_system))
        return code;
    if (needs_stack && !experiment->stack.procfile &&
        cluster_mode_of(options->mode)->runs_in_process)
        return error_set_at(
            error, -ENOPKG, options->file,
            "the simulator cannot run a Compose file: use sever run" IF_VIRTUAL_TIME(" --virtual"));
    if (!experiment->file_directory)
        code = directory_of_file(options->file, &own_directory, error);
    const char *directory = own_directory ?: experiment->file_directory;
    if (code == 0 && needs_system) {
        code = read_system_file(directory, experiment->system_file.path, &system, error);
        with_files.overrides.system = text_get(&system);
    }
    if (code == 0 && needs_stack) {
        code = experiment->stack.procfile
                   ? read_labels(directory, experiment->stack.procfile, &stack, error)
                   : project_load_stack(experiment, directory, &stack, error);
        with_files.overrides.stack = stack;
    }
    experiment_free(experiment);
    if (code == 0)
        code = parse_in_project(&with_files, text, experiment, error);
    text_free(&system);
    free(own_directory);
    free(stack);
    return code;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Outside a repository, the path by which the user named the file shows the project's extent. */
static char *choose_project(const char *file, const char *directory, const char *working)
{
    char *project = project_find_repository(directory);
    if (project)
        return project;
    project = memory_copy_text(working);
    while (file[0] != '/' && !is_within(directory, project))
        go_up(project);
    if (project[1] && is_within(directory, project))
        return project;
    free(project);
    return memory_copy_text(directory);
}

/* Returns the project, or NULL if the experiment came from a pipe. */
static char *describe_original(const char *file, char **paths)
{
    char *working = resolve(".", "."), *path = realpath(file, NULL), *project = NULL;
    if (path && working[0] == '/') {
        char *directory = memory_copy_text(path);
        go_up(directory);
        project = choose_project(file, directory, working);
        paths[PATHS_MARKER] = project_make_relative(path, project);
        paths[PATHS_FILES] = project_make_relative(directory, project);
        paths[PATHS_PROGRAMS] = project_make_relative(working, project);
        free(directory);
    } else if (working[0] == '/') {
        paths[PATHS_FILES] = copy(working);
        paths[PATHS_PROGRAMS] = copy(working);
    }
    free(working);
    free(path);
    return project;
}

static bool mentions(const struct run_context *context, const char *project)
{
    const struct experiment_words *assignments = &context->experiment.assignments;
    bool found = strstr(text_get(&context->text), project);
    for (size_t i = 0; i < assignments->count; i++)
        found |= strstr(assignments->items[i], project) != NULL;
    for (size_t i = 0; i < context->options.extra_count; i++)
        found |= strstr(context->options.extra[i], project) != NULL;
    return found;
}

void project_describe(const struct run_context *context, char *paths[PATHS_COUNT])
{
    const struct run_origin *origin = context->options.origin;
    for (size_t i = 0; i < PATHS_COUNT; i++)
        paths[i] = copy(origin ? origin->paths[i] : context->experiment.paths[i]);
    if (origin)
        return;
    char *project = paths[PATHS_FILES] ? copy(context->experiment.project_directory)
                                       : describe_original(context->options.file, paths);
    if (project && paths[PATHS_MARKER]) {
        bool is_final;
        char *found = find_checkout(context->absolute, paths[PATHS_MARKER], &is_final);
        free(paths[PATHS_RUN]);
        free(paths[PATHS_ORIGIN]);
        paths[PATHS_RUN] = is_same(found, project) ? NULL : copy(context->absolute);
        paths[PATHS_ORIGIN] = paths[PATHS_RUN] || mentions(context, project) ? copy(project) : NULL;
        free(found);
    }
    free(project);
}
