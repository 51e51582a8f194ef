#include "chaos/init/init.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/draft/first.h"
#include "chaos/init/compose.h"
#include "chaos/init/localhost.h"
#include "chaos/run/directory.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/terminal/terminal.h"

/* Writes the files and the schema. files[0] is the experiment, which gets a first line that refers
 * editors to the schema. The directory is `out`, or `name` if `out` is NULL. */
[[nodiscard]]
static int write_files(const char *out, const char *name, const struct init_file *files,
                       struct error *error)
{
    struct text experiment = {0};
    text_append(&experiment, "# yaml-language-server: $schema=%s\n", init_schema.name);
    format_append_stated(files[0].content, &experiment);
    struct init_file all[INIT_FILES_MAX + 1] = {{files[0].name, text_get(&experiment), false}};
    size_t count = 1;
    for (; count < INIT_FILES_MAX && files[count].name; count++)
        all[count] = files[count];
    all[count++] = init_schema;

    char *shown = NULL, *absolute = NULL;
    int directory_fd = directory_make(out ? out : name, name, &shown, &absolute, error);
    int code = directory_fd < 0 ? directory_fd : 0;
    for (size_t i = 0; code == 0 && i < count; i++) {
        code = init_write_file(directory_fd, &all[i], error);
        if (code == 0)
            terminal_print_line(stdout, "%s/%s", shown, all[i].name);
    }
    if (code == 0)
        terminal_print_line(stdout, "Run it with: sever run %s/%s", shown, files[0].name);
    if (directory_fd >= 0)
        close(directory_fd);
    free(shown);
    free(absolute);
    text_free(&experiment);
    return code;
}

static const struct init_system *find_system(const char *name)
{
    for (size_t i = 0; i < init_system_count; i++)
        if (strcmp(init_systems[i].name, name) == 0)
            return &init_systems[i];
    return NULL;
}

/* Appends the client's lines, in which "@PORT@" stands for `port`. NULL selects the usual one. */
static void append_client(const struct init_client *client, const char *port, struct text *out)
{
    static const char mark[] = "@PORT@";
    const char *rest = client->lines;
    text_append(out, "  ready: {within: 60s}\n  system: client\n  client:\n");
    for (const char *at; (at = strstr(rest, mark)); rest = at + strlen(mark)) {
        text_append_bytes(out, rest, (size_t)(at - rest));
        if (port)
            text_append(out, "%s", port);
        else
            text_append(out, "%u", client->usual_port);
    }
    text_append(out, "%s", rest);
}

/* Puts the request of --role in place of the client's own, which is its last line. */
static void replace_role(const json_t *role, struct text *out)
{
    char *text = memory_must(json_dumps(role, JSON_ENCODE_ANY));
    out->length = (size_t)(strstr(out->data, "\n    role: ") - out->data);
    text_append(out, "\n    role: %s\n", text);
    free(text);
}

static void append_experiment(const struct cluster_options *options,
                              const struct init_client *client, const char *name, struct text *out)
{
    json_t *cluster = options_encode_cluster(options);
    const json_t *role = json_object_get(json_object_get(cluster, "client"), "role");
    const char *port = json_object_iter_key(json_object_iter(json_object_get(cluster, "ports")));
    struct text variable = {0}, lines = {0};
    if (port)
        text_append(&variable, "{port.%s}", port);
    append_client(client, variable.data, &lines);
    if (role)
        replace_role(role, &lines);
    json_object_del(cluster, "system");
    json_object_del(cluster, "client");
    first_append_command(name, cluster, lines.data, out);
    text_free(&variable);
    text_free(&lines);
    json_decref(cluster);
}

/* Makes the paths absolute, because an experiment's paths are relative to its own directory. */
[[nodiscard]]
static int find_files(struct cluster_options *options, char **found, struct error *error)
{
    for (size_t i = 0; i < options->file_count; i++) {
        found[i] = realpath(options->files[i], NULL);
        if (!found[i])
            return error_set_at(error, -errno, options->files[i], "can't be read: %s",
                                strerror(errno));
        options->files[i] = found[i];
    }
    return 0;
}

[[nodiscard]]
static int write_for_command(const struct cluster_options *options,
                             const struct init_client *client, struct error *error)
{
    struct text experiment = {0}, name = {0};
    struct experiment parsed = {0};
    struct error cause = {0};
    const char *program = options->command[0], *slash = strrchr(program, '/');
    directory_append_slug(slash ? slash + 1 : program, &name);
    append_experiment(options, client, text_get(&name), &experiment);
    int code = experiment_parse(text_get(&experiment), experiment.length, "", &parsed, &cause);
    if (code < 0) /* The mistake is on the command line, so a place in the file would mislead. */
        error_set(error, code, "%s", cause.message);
    if (code == 0) {
        saved_secrets_check_and_print(&experiment, true, "the experiment");
        const struct init_file files[INIT_FILES_MAX] = {
            {"experiment.yaml", text_get(&experiment), false}, client->program};
        code = write_files(options->out, text_get(&name), files, error);
    }
    experiment_free(&parsed);
    text_free(&experiment);
    text_free(&name);
    return code;
}

[[nodiscard]]
static int write_for_localhost(const struct cluster_options *options,
                               const struct init_client *client, struct error *error)
{
    struct text template = {0};
    json_t *role = options->role ? options_encode_client(options->role) : NULL;
    if (options->client)
        append_client(client, "{port}", &template);
    if (options->client && role)
        replace_role(json_object_get(role, "role"), &template);
    int code =
        init_localhost(options, template.data,
                       options->client && client->program.name ? &client->program : NULL, error);
    json_decref(role);
    text_free(&template);
    return code;
}

[[nodiscard]]
static int refuse_system(const char *name, struct error *error)
{
    struct text list = {0};
    for (size_t i = 0; i < init_system_count; i++)
        text_append(&list, "%s%s", i ? ", " : "", init_systems[i].name);
    error_set(
        error, -EINVAL,
        "there is no example for '%s'. Choose one of %s, or give the command that starts a node: "
        "sever init -- COMMAND...",
        name, text_get(&list));
    text_free(&list);
    return -EINVAL;
}

int init_write(const struct cluster_options *options, const struct init_client *client,
               struct error *error)
{
    const struct init_system *system = options->file ? find_system(options->file) : NULL;
    if (system)
        return write_files(options->out, system->name, system->files, error);
    if (options->file && options_name_experiment(options->file))
        return init_compose(options, error);
    if (options->file)
        return refuse_system(options->file, error);
    if (options->localhost)
        return write_for_localhost(options, client, error);
    struct cluster_options absolute = *options;
    char *files[EXPERIMENT_FILES_MAX] = {0};
    int code = find_files(&absolute, files, error) ?: write_for_command(&absolute, client, error);
    for (size_t i = 0; i < EXPERIMENT_FILES_MAX; i++)
        free(files[i]);
    return code;
}
