/* `sever init`: a first experiment, in a folder of its own. For a system that there is an example
 * of it is that; for any other command an experiment around it, with a client to change. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/run/commands.h"
#include "chaos/run/folder.h"
#include "chaos/run/init_files.h"
#include "chaos/run/options.h"
#include "chaos/run/wrap_options.h"
#include "proxy/base/text.h"

static void print_usage(FILE *out)
{
    fprintf(out, "usage: sever init SYSTEM [--out DIR]\n"
                 "       sever init [OPTION...] [--out DIR] -- COMMAND...\n\n"
                 "Writes a first experiment into a new folder, ./SYSTEM or ./COMMAND.\n\n"
                 "SYSTEM is one of\n");
    for (size_t i = 0; i < init_system_count; i++)
        fprintf(out, "  %-10s %s\n", init_systems[i].name, init_systems[i].what);
    fprintf(out,
            "\nCOMMAND is what starts a node of any other; it and the OPTIONs (--nodes, --port,\n"
            "--peers, --file, --private, --user, ...) are as in `sever wrap`. Beside the\n"
            "experiment is then driver.py, a client to change; CLIENTS.md tells how, and how to\n"
            "do without.\n"
            "exit: 0, or 2 when nothing could be written\n");
}

/* name: of the folder, when --out names none. */
static int write_files(const char *out, const char *name, const struct init_file *files,
                       struct error *error)
{
    char *told = NULL, *absolute = NULL;
    int folder = folder_make(out ? out : name, name, &told, &absolute, error);
    int code = folder < 0 ? folder : 0;
    for (size_t i = 0; code == 0 && i < INIT_FILES_MAX && files[i].name; i++) {
        code = init_write_file(folder, &files[i], error);
        if (code == 0)
            command_print_line(stdout, "%s/%s", told, files[i].name);
    }
    if (code == 0)
        command_print_line(stdout, "play it: sever run %s/%s", told, files[0].name);
    if (folder >= 0)
        close(folder);
    free(told);
    free(absolute);
    return code;
}

static const struct init_system *find_system(const char *name)
{
    for (size_t i = 0; i < init_system_count; i++)
        if (strcmp(init_systems[i].name, name) == 0)
            return &init_systems[i];
    return NULL;
}

/* Needs no quotes. */
static bool is_plain(const char *word)
{
    return !word[strspn(word, "abcdefghijklmnopqrstuvwxyz ")];
}

/* Each value in one line: JSON is YAML, too. */
static void append_cluster(const struct wrap_options *options, struct text *out)
{
    json_t *cluster = wrap_encode_cluster(options), *ports = json_object_get(cluster, "ports"),
           *value;
    const char *key;
    json_object_foreach(cluster, key, value)
    {
        char *text = memory_must(json_dumps(value, JSON_ENCODE_ANY));
        const char *word = json_string_value(value);
        text_append(out, "  %s: %s\n", key, word && is_plain(word) ? word : text);
        free(text);
    }
    const char *port = json_object_iter_key(json_object_iter(ports));
    text_append(out,
                "  system: client\n"
                "  client:\n"
                "    command: [./driver.py, \"{address}\"%s%s%s]   # change it for your system\n"
                "  ready: {within: 60s}\n",
                port ? ", \"{port." : "", port ? port : "", port ? "}\"" : "");
    json_decref(cluster);
}

/* Names in an experiment are meant from its folder, those of a command line from here. */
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

static int write_for_command(const struct wrap_options *options, struct error *error)
{
    struct text experiment = {0}, name = {0};
    struct experiment parsed = {0};
    struct error cause = {0};
    const char *program = options->command[0], *slash = strrchr(program, '/');
    run_append_slug(slash ? slash + 1 : program, &name);
    text_append(
        &experiment,
        "# A first experiment: one node is cut off, and comes back. sever(1) has the format,\n"
        "# CLIENTS.md (beside it, or in chaos/doc) how a client answers.\n"
        "name: %s\n"
        "duration: 25s\n"
        "cluster:\n",
        text_get(&name));
    append_cluster(options, &experiment);
    text_append(&experiment,
                "workload:\n"
                "  kind: register   # read, write and cas; or set: add, and all read at the end\n"
                "  clients: 6\n"
                "  rate: 50\n"
                "timeline:\n"
                "  - {at: 5s, isolate: %s}\n"
                "  - {at: 12s, heal: all}\n"
                "expect:\n"
                "  - linearizable\n"
                "  - minority stops within 2s\n"
                "  - recovers within 10s\n",
                "n1");
    const struct init_file files[INIT_FILES_MAX] = {
        {"experiment.yaml", text_get(&experiment), false}, init_driver};
    int code = experiment_parse(text_get(&experiment), experiment.length, "", &parsed, &cause);
    if (code < 0) /* of what the command line says: there is no file yet */
        error_set(error, code, "%s", cause.message);
    if (code == 0)
        code = write_files(options->out, text_get(&name), files, error);
    experiment_free(&parsed);
    text_free(&experiment);
    text_free(&name);
    return code;
}

static int refuse_system(const char *name, struct error *error)
{
    struct text list = {0};
    for (size_t i = 0; i < init_system_count; i++)
        text_append(&list, "%s%s", i ? ", " : "", init_systems[i].name);
    error_set(
        error, -EINVAL,
        "there is no example for %s: write one of %s; or, for any other system, what starts a "
        "node of it: sever init -- COMMAND...",
        name, text_get(&list));
    text_free(&list);
    return -EINVAL;
}

/* What `sever wrap` takes, but can't be in what is written. */
static int check(const struct wrap_options *options, struct error *error)
{
    if (options->clients != 1 || options->subnet)
        return error_set(
            error, -EINVAL,
            "--clients and --subnet are for sever wrap: leave them out, and change the "
            "experiment instead");
    if (options->file && options->command_count)
        return error_set(error, -EINVAL, "%s has its own command: leave out what stands behind --",
                         options->file);
    return 0;
}

int init_command(int argc, char **argv)
{
    struct wrap_options options = {0};
    char *files[EXPERIMENT_FILES_MAX] = {0};
    struct error error = {0};
    int code = argc < 2 ? error_set(&error, -EINVAL, "of what? `sever init --help` lists it")
                        : wrap_parse_options(argc, argv, &options, &error);
    if (code == 0 && options.help) {
        print_usage(stdout);
        return (int)command_end_output(REPORT_PASS);
    }
    if (code == 0)
        code = check(&options, &error);
    const struct init_system *system = code == 0 && options.file ? find_system(options.file) : NULL;
    if (code == 0 && system)
        code = write_files(options.out, system->name, system->files, &error);
    else if (code == 0 && options.file)
        code = refuse_system(options.file, &error);
    else if (code == 0)
        code = find_files(&options, files, &error);
    if (code == 0 && !options.file)
        code = write_for_command(&options, &error);
    for (size_t i = 0; i < EXPERIMENT_FILES_MAX; i++)
        free(files[i]);
    if (code < 0) {
        command_print_error(&error);
        return REPORT_CANNOT_RUN;
    }
    return (int)command_end_output(REPORT_PASS);
}
