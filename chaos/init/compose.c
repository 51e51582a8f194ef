#include "chaos/init/compose.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/compose/compose.h"
#include "chaos/draft/first.h"
#include "chaos/init/files.h"
#include "chaos/init/workers.h"
#include "chaos/run/directory.h"
#include "chaos/run/project.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/survey/stack_stores.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/text_file.h"

struct new_file {
    struct text name, content;
    struct text shown; /* its path from the working directory, quoted for a shell */
};

/* Returns a new map as compose_append_key takes it. */
static json_t *choose_left_out(const struct cluster_options *options)
{
    struct experiment_words without = {0};
    for (size_t i = 0; i < options->without_count; i++)
        experiment_add_unique_word(&without, options->without[i]);
    json_t *side = compose_load_side_services(options->file, &without) ?: json_object();
    for (size_t i = 0; i < without.count; i++)
        json_object_set_new_nocheck(side, without.items[i], json_null());
    experiment_free_words(&without);
    return side;
}

[[nodiscard]]
static int read_compose_file(const struct cluster_options *options, struct experiment *parsed,
                             json_t **side, struct error *error)
{
    const char *file = options->file;
    struct text text = {0}, key = {0};
    char *real = realpath(file, NULL);
    int code = text_file_read(file, EXPERIMENT_TEXT_MAX, &text, error);
    if (code == 0 && !compose_recognizes(&text))
        code = error_set_at(error, -EINVAL, file,
                            "this is not a Compose file, because it has no 'services'");
    if (code == 0) {
        *side = choose_left_out(options);
        compose_append_key(real ?: file, basename(real ?: file), *side, &key);
        text_clear(&text);
        first_append_stack(text_get(&key), NULL, 0, &text);
        code = project_parse(&(struct run_options){.file = file}, &text, parsed, error);
    }
    free(real);
    text_free(&key);
    text_free(&text);
    return code;
}

/* Returns a descriptor of the new directory `out`, or else of the file's own directory. */
[[nodiscard]]
static int open_destination(const char *out, const char *file, char **absolute, struct error *error)
{
    char *shown = NULL;
    int code = out ? directory_make(out, "", &shown, absolute, error)
                   : directory_of_file(file, absolute, error);
    free(shown);
    if (out || code < 0)
        return code;
    int fd = open(*absolute, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? error_set_at(error, -errno, *absolute, "%s", strerror(errno)) : fd;
}

static void show_path(const char *directory, struct new_file *file)
{
    struct text path = {0};
    char *working = realpath(".", NULL);
    text_append(&path, "%s/%s", directory, text_get(&file->name));
    char *relative = working ? project_make_relative(text_get(&path), working) : NULL;
    report_append_shell_word(&file->shown, relative ?: text_get(&path));
    free(relative);
    free(working);
    text_free(&path);
}

static bool has_twin(const struct stack_stores *stores, const struct stack_store *store)
{
    for (size_t i = 0; i < stores->count; i++)
        if (&stores->items[i] != store && stores->items[i].system == store->system)
            return true;
    return false;
}

static struct first_store describe_store(const struct stack_stores *stores, size_t index)
{
    const struct stack_store *store = &stores->items[index];
    return (struct first_store){.section = &stores->experiment->cluster,
                                .system = store->system,
                                .nodes = store->nodes,
                                .port = stack_stores_find_port(stores, index),
                                .is_cache = store->is_cache,
                                .has_twin = has_twin(stores, store)};
}

/* The first file is for the whole stack, and the others are for the stores. */
static void compose_files(const char *file, const char *directory, json_t *side,
                          const struct stack_stores *stores, struct new_file *files)
{
    struct text key = {0};
    char *real = realpath(file, NULL), *relative = project_make_relative(real ?: file, directory);
    compose_append_key(real ?: file, relative, side, &key);
    text_append(&files[0].name, "chaos.yaml");
    first_append_stack(text_get(&key), &stores->experiment->cluster,
                       init_workers_of_compose(stores->experiment), &files[0].content);
    for (size_t i = 0; i < stores->count; i++) {
        text_append(&files[1 + i].name, "chaos-%s.yaml",
                    stores->experiment->cluster.nodes[node_set_first(stores->items[i].nodes)]);
        const struct first_store store = describe_store(stores, i);
        first_append_store(&store, text_get(&key), &files[1 + i].content);
    }
    for (size_t i = 0; i <= stores->count; i++) {
        struct text stated = {0};
        format_append_stated(text_get(&files[i].content), &stated);
        saved_secrets_check_and_print(&stated, true, text_get(&files[i].name));
        text_free(&files[i].content);
        files[i].content = stated;
        show_path(directory, &files[i]);
    }
    text_free(&key);
    free(relative);
    free(real);
}

[[nodiscard]]
static int write_files(int fd, const struct new_file *files, size_t count, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < count; i++)
        if (faccessat(fd, text_get(&files[i].name), F_OK, AT_SYMLINK_NOFOLLOW) == 0)
            code = error_set_at(
                error, -EEXIST, text_get(&files[i].name),
                "this file already exists: remove it, or choose a directory with --out");
    for (size_t i = 0; code == 0 && i < count; i++) {
        const struct init_file file = {text_get(&files[i].name), text_get(&files[i].content),
                                       false};
        code = init_write_file(fd, &file, error);
    }
    return code;
}

/* Standard output has only the paths and the command, which scripts may read. */
static void print_summary(const struct stack_stores *stores, json_t *side,
                          const struct new_file *files)
{
    struct text line = {0};
    for (void *at = json_object_iter(side); at; at = json_object_iter_next(side, at))
        if (json_is_string(json_object_iter_value(at)))
            terminal_print_line(stderr, "Left out %s, which no other service needs. %s.",
                                json_object_iter_key(at),
                                json_string_value(json_object_iter_value(at)));
    for (size_t i = 0; i < stores->count; i++) {
        text_clear(&line);
        const struct first_store store = describe_store(stores, i);
        first_describe_store(&store, &line);
        terminal_print_line(stderr, "Found %s. %s checks that it %s.", text_get(&line),
                            text_get(&files[1 + i].shown),
                            stores->items[i].is_cache
                                ? "serves again, and assumes that it is a cache"
                                : "keeps every acknowledged write");
    }
    for (const char *at = text_get(&stores->notes), *end; (end = strchr(at, '\n')); at = end + 1)
        terminal_print_line(stderr, "%.*s", (int)(end - at), at);
    init_workers_print(stores->experiment, init_workers_of_compose(stores->experiment));
    if (!stores->count)
        terminal_print_line(stderr, "Found no store that Sever knows, so no experiment checks "
                                    "data. SYSTEMS.md explains how to name or describe one.");
    text_clear(&line);
    for (size_t i = 0; i <= stores->count; i++) {
        terminal_print_line(stdout, "%s", text_get(&files[i].shown));
        text_append(&line, " %s", text_get(&files[i].shown));
    }
    if (stores->count)
        terminal_print_line(stdout, "Run them with: sever test%s", text_get(&line));
    else
        terminal_print_line(stdout, "Run it with: sever run%s", text_get(&line));
    text_free(&line);
}

int init_compose(const struct cluster_options *options, struct error *error)
{
    const char *file = options->file;
    struct experiment parsed = {0};
    struct new_file files[1 + EXPERIMENT_NODES_MAX] = {0};
    struct stack_stores stores = {.experiment = &parsed};
    json_t *side = NULL;
    char *home = NULL, *directory = NULL;
    int fd = read_compose_file(options, &parsed, &side, error)
                 ?: directory_of_file(file, &home, error)
                 ?: open_destination(options->out, file, &directory, error);
    int code = fd < 0 ? fd : 0;
    if (code == 0) {
        stores.directory = home;
        stack_stores_find(&stores);
        compose_files(file, directory, side, &stores, files);
        code = write_files(fd, files, 1 + stores.count, error);
        close(fd);
    }
    if (code == 0)
        print_summary(&stores, side, files);
    for (size_t i = 0; i <= stores.count; i++) {
        text_free(&files[i].name);
        text_free(&files[i].content);
        text_free(&files[i].shown);
    }
    text_free(&stores.notes);
    experiment_free(&parsed);
    json_decref(side);
    free(directory);
    free(home);
    return code;
}
