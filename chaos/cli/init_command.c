/* `sever init` writes a first experiment into a new directory. For a known system it copies the
 * example. For any other command it generates an experiment with a client to adapt. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "chaos/cli/init_compose.h"
#include "chaos/cli/init_files.h"
#include "chaos/cli/init_localhost.h"
#include "chaos/cli/request_options.h"
#include "chaos/cli/wrap_options.h"
#include "chaos/experiment/experiment.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/terminal.h"

static void append_choices(struct text *out)
{
    text_append(out, "SYSTEM is one of these examples:\n");
    for (size_t i = 0; i < init_system_count; i++)
        text_append(out, "  %-10s %s\n", init_systems[i].name, init_systems[i].what);
    text_append(
        out, "\nFor any other system, COMMAND starts one node. It takes the same variables as in\n"
             "`sever wrap`. TYPE selects the client that you then adapt (see CLIENTS.md):\n");
    for (size_t i = 0; i < init_client_count; i++)
        text_append(out, "  %-10s %s\n", init_clients[i].name, init_clients[i].what);
    text_append(out, "\n");
}

#define AT(member) OPTION_FIELD(struct wrap_options, member)
static const struct option_row rows[] = {
    {"--client", "TYPE", "The client to start from.", option_read_text, AT(client)},
    {"--out", "DIR",
     "Write the files to this new or empty directory. It does not apply on localhost.",
     option_read_nonempty, AT(out)},
    {"--without", "SERVICE", "Leave this service of a Compose file out. Can be repeated.",
     option_read_list, AT(without), .count = offsetof(struct wrap_options, without_count)},
    /* These options of `sever wrap` are read only to explain that they do not apply. */
    {"--clients", "K", NULL, option_read_integer, AT(clients)},
    {"--subnet", "NETWORK", NULL, option_read_text, AT(subnet)},
    {"--page", "PORT", NULL, option_read_integer, AT(page_port), .minimum = 1},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever init SYSTEM [--out DIR]\n"
             "       sever init COMPOSE-FILE [--without SERVICE]... [--out DIR]\n"
             "       sever init [OPTION]... Procfile\n"
             "       sever init [OPTION]... --localhost -- LAUNCHER...\n"
             "       sever init [OPTION]... -- COMMAND...\n\n"
             "Writes a first experiment. For a Procfile or a launcher, that is ./chaos.yaml.\n"
             "Sever may start the cluster on a copy of your files, to find its nodes and store.\n"
             "For a Compose file, it writes chaos.yaml beside that file, and an experiment\n"
             "for each store that it recognizes. SYSTEM and COMMAND get a new directory.\n",
    .example = "sever init etcd",
    .append_list = append_choices,
    .options = {rows, wrap_cluster_options, wrap_shared_options},
    .notes = "The exit status is 0, or 2 if the files could not be written.\n",
    .maximum = 1,
    .has_rest = true,
};

/* Writes the files and the schema. files[0] is the experiment, which gets a first line that refers
 * editors to the schema. The directory is `out`, or `name` if `out` is NULL. */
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

/* Returns whether YAML reads the word as this string without quotes. */
static bool is_plain(const char *word)
{
    return !word[strspn(word, "abcdefghijklmnopqrstuvwxyz ")];
}

/* Writes each value on one line as JSON, which is valid YAML. */
static void append_cluster(json_t *cluster, struct text *out)
{
    json_t *value;
    const char *key;
    json_object_foreach(cluster, key, value)
    {
        char *text = memory_must(json_dumps(value, JSON_ENCODE_ANY));
        const char *word = json_string_value(value);
        text_append(out, "  %s: %s\n", key, word && is_plain(word) ? word : text);
        free(text);
    }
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

static void append_experiment(const struct wrap_options *options, const struct init_client *client,
                              const char *name, struct text *out)
{
    json_t *cluster = wrap_encode_cluster(options);
    const char *first = json_string_value(json_array_get(json_object_get(cluster, "nodes"), 0));
    text_append(out,
                "# This experiment isolates the leader until another node has taken over.\n"
                "# EXPERIMENTS.md describes the format, and CLIENTS.md describes the client.\n"
                "name: %s\n"
                "duration: 25s\n"
                "cluster:\n",
                name);
    json_t *role = json_incref(json_object_get(json_object_get(cluster, "client"), "role"));
    json_object_del(cluster, "system");
    json_object_del(cluster, "client");
    append_cluster(cluster, out);
    const char *port = json_object_iter_key(json_object_iter(json_object_get(cluster, "ports")));
    struct text variable = {0};
    if (port)
        text_append(&variable, "{port.%s}", port);
    append_client(client, variable.data, out);
    text_free(&variable);
    if (role)
        replace_role(role, out);
    json_decref(role);
    text_append(out,
                "workload:\n"
                "  kind: register\n"
                "  mix: {read: 50, write: 50}   # Add cas if the client can compare and set.\n"
                "  clients: 6\n"
                "  rate: 30   # Lower this if the client is slow to start.\n"
                "  timeout: 3s   # Raise this if operations time out before the fault.\n"
                "timeline:\n"
                "  - {at: 5s, isolate: leader, until: new leader, for: 7s}\n"
                "  # If the system has no leader, remove the client's role, and use this step.\n"
                "  # - {at: 5s, isolate: \"%s\", for: 7s}\n"
                "expect:\n"
                "  - linearizable\n"
                "  - minority stops within 2s\n"
                "  - recovers within 10s\n"
                "  # This finds a split brain that lasts for over 2s.\n"
                "  # - at most one leader within 2s\n",
                first ? first : "n1");
    json_decref(cluster);
}

/* Makes the paths absolute, because an experiment's paths are relative to its own directory. */
static int find_files(struct wrap_options *options, char **found, struct error *error)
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

static int write_for_command(const struct wrap_options *options, const struct init_client *client,
                             struct error *error)
{
    struct text experiment = {0}, name = {0};
    struct experiment parsed = {0};
    struct error cause = {0};
    const char *program = options->command[0], *slash = strrchr(program, '/');
    directory_append_slug(slash ? slash + 1 : program, &name);
    append_experiment(options, client, text_get(&name), &experiment);
    const struct init_file files[INIT_FILES_MAX] = {
        {"experiment.yaml", text_get(&experiment), false}, client->program};
    int code = experiment_parse(text_get(&experiment), experiment.length, "", &parsed, &cause);
    if (code < 0) /* The mistake is on the command line, so a place in the file would mislead. */
        error_set(error, code, "%s", cause.message);
    if (code == 0)
        code = write_files(options->out, text_get(&name), files, error);
    experiment_free(&parsed);
    text_free(&experiment);
    text_free(&name);
    return code;
}

static int write_for_localhost(const struct wrap_options *options, const struct init_client *client,
                               struct error *error)
{
    struct text template = {0};
    json_t *role = options->role ? wrap_encode_client(options->role) : NULL;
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

static int find_client(const char *type, const struct init_client **client, struct error *error)
{
    for (*client = init_clients; *client < init_clients + init_client_count; ++*client)
        if (!type || strcasecmp((*client)->name, type) == 0)
            return 0;
    return error_set(error, -EINVAL, "--client takes program, shell or http, not '%s'", type);
}

/* The form of --role shows how the nodes are reached. */
static const char *choose_client(const struct wrap_options *options)
{
    if (options->client || !options->role)
        return options->client;
    return wrap_is_url(options->role) ? "http" : "shell";
}

/* Refuses options that would have no effect on the files that are written. */
static int check(const struct wrap_options *options, struct error *error)
{
    if (options->clients != 1 || options->subnet || options->page_port)
        return error_set(error, -EINVAL,
                         "--clients, --subnet and --page apply only to sever wrap. Leave them out, "
                         "and edit the experiment instead");
    if (options->role && options->client && strcasecmp(options->client, "program") == 0)
        return error_set(error, -EINVAL,
                         "a client program reports the roles itself. Leave out --role, or choose "
                         "--client http or --client shell");
    if (request_options_are_given(options) && !options->localhost)
        return error_set(error, -EINVAL,
                         "here, --write, --read and --check need --localhost or a Procfile. For a "
                         "Compose file, pass them to sever try --save DIR");
    if (request_options_are_given(options) && options->client)
        return error_set(error, -EINVAL, "your commands take the place of --client. Leave it out");
    if (options->minority_exit_count && options->file)
        return error_set(error, -EINVAL,
                         "--minority-exit applies only to a command or a Procfile. Leave it out");
    if (options->role && options->file)
        return error_set(error, -EINVAL,
                         "--role applies only to a command or a Procfile. Leave it out");
    if (options->without_count && !(options->file && wrap_names_experiment(options->file)))
        return error_set(error, -EINVAL, "--without applies only to a Compose file. Leave it out");
    if (options->file && (options->command_count || options->client))
        return error_set(error, -EINVAL,
                         "the example '%s' has its own command and client. Leave out %s",
                         options->file, options->client ? "--client" : "everything after --");
    return 0;
}

int cli_init(int argc, char **argv)
{
    struct wrap_options options = {0};
    char *files[EXPERIMENT_FILES_MAX] = {0};
    struct error error = {0};
    const struct init_client *client = NULL;
    int code = wrap_parse_options(&line, argc, argv, &options, &error);
    if (argc < 2)
        code = error_set(&error, -EINVAL,
                         "name an example or give a command; `sever init --help` shows all forms");
    if (code == 0)
        code = find_client(choose_client(&options), &client, &error);
    if (code == 0)
        code = check(&options, &error);
    const struct init_system *system = code == 0 && options.file ? find_system(options.file) : NULL;
    if (code == 0 && system)
        code = write_files(options.out, system->name, system->files, &error);
    else if (code == 0 && options.file && wrap_names_experiment(options.file))
        code = init_compose(&options, &error);
    else if (code == 0 && options.file)
        code = refuse_system(options.file, &error);
    else if (code == 0 && options.localhost)
        code = write_for_localhost(&options, client, &error);
    else if (code == 0)
        code = find_files(&options, files, &error);
    if (code == 0 && !options.file && !options.localhost)
        code = write_for_command(&options, client, &error);
    for (size_t i = 0; i < EXPERIMENT_FILES_MAX; i++)
        free(files[i]);
    return code ? command_stop(&line, code, &error) : (int)terminal_end_output(VERDICT_PASS);
}
