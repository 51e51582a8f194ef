#include "chaos/cli/localhost_options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/request_options.h"
#include "chaos/experiment/experiment.h"
#include "chaos/localhost/procfile.h"

static bool are_assignments(const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        json_t *text = json_string(words[i]);
        bool is_valid = text && *words[i] != '=' && (strchr(words[i], '=') ?: "=")[1];
        json_decref(text);
        if (!is_valid)
            return false;
    }
    return true;
}

static int check_launcher_options(const struct wrap_options *options, struct error *error)
{
    bool has_command = options->localhost && options->command_count;
    if (!has_command && (options->until_exit || options->terminal))
        return error_set(error, -EINVAL, "%s needs --localhost, and a command after --",
                         options->until_exit ? "--until-exit" : "--terminal");
    if (options->until_exit && (options->once || options->json))
        return error_set(error, -EINVAL,
                         "with --until-exit, the command sets up and uses the cluster itself: "
                         "leave out %s",
                         options->once ? "--once" : "--json");
    if (options->until_exit && (options->load || request_options_are_given(options)))
        return error_set(error, -EINVAL,
                         "with --until-exit, the command sends the requests itself: leave out "
                         "--load, --write, --read and --check");
    bool opens_shell = options->localhost && !options->procfile && !options->file && !has_command;
    if (opens_shell && options->load)
        return error_set_at(error, -EINVAL, "--load",
                            "Sever has to start the servers itself: put their commands into a "
                            "script, and name it after --");
    return 0;
}

static int check_restarts(const struct wrap_options *options, struct error *error)
{
    if (!options->restarts)
        return 0;
    if (!options->localhost || options->procfile)
        return error_set_at(error, -EINVAL, "--restarts",
                            "this needs a launcher on localhost: leave it out, or set the key "
                            "'restarts' in the cluster of your experiment");
    if (strcmp(options->restarts, "script") != 0 && strcmp(options->restarts, "server") != 0)
        return error_set_at(error, -EINVAL, "--restarts", "write script or server");
    return 0;
}

int localhost_check_options(struct wrap_options *options, struct error *error)
{
    struct procfile file = {0};
    if (options->file && procfile_is_named(options->file)) {
        options->procfile = options->file;
        options->file = NULL;
        options->localhost = true;
    }
    if (check_launcher_options(options, error) < 0 || check_restarts(options, error) < 0)
        return -EINVAL;
    options->disks |= options->data_count > 0;
    if (!options->localhost)
        return options->node_count || options->data_count
                   ? error_set(error, -EINVAL, "--node and --data need --localhost or a Procfile")
                   : 0;
    if (options->file)
        return wrap_names_experiment(options->file)
                   ? error_set(error, -EINVAL,
                               "write 'network: localhost' in the file instead of --localhost")
                   : wrap_refuse_missing_dashes(options->file, error);
    if (options->port_count || options->peers || options->file_count || options->private_count ||
        options->user || options->one_by_one || options->subnet)
        return error_set(error, -EINVAL,
                         "--port, --peers, --file, --private, --user, --one-by-one and --subnet do "
                         "not apply on localhost, where Sever finds the servers and their ports");
    if (options->procfile && (options->command_count || options->nodes))
        return error_set(error, -EINVAL, "a Procfile has all nodes and commands: leave out %s",
                         options->nodes ? "--nodes" : "everything after --");
    if (options->once && !options->procfile && !options->command_count)
        return error_set(error, -EINVAL, "type the command of --once into the shell instead");
    if (!are_assignments(options->node, options->node_count))
        return error_set_at(error, -EINVAL, "--node", "write NAME=PORTS, such as db1=5432,8008");
    if (!are_assignments(options->data, options->data_count))
        return error_set_at(error, -EINVAL, "--data", "write NODE=DIRECTORY, such as n1=data/1");
    int code =
        options->procfile ? procfile_read(options->procfile, PROCFILE_COMMANDS, &file, error) : 0;
    procfile_free(&file);
    return code;
}

static void add_node(json_t *nodes, const char *name, size_t length)
{
    if (!json_object_getn(nodes, name, length))
        json_object_setn_new(nodes, name, length, json_array());
}

static void add_numbered_nodes(json_t *nodes, long count)
{
    char name[TEXT_DECIMAL_MAX + 1] = "n";
    for (long i = 1; i <= count && i <= EXPERIMENT_NODES_MAX + 1; i++)
        add_node(nodes, name, 1 + text_format_decimal(i, name + 1));
}

static json_t *encode_nodes(const struct wrap_options *options, const json_t *listed)
{
    json_t *nodes = json_object();
    struct procfile file = {0};
    bool has_lines =
        options->procfile && procfile_read(options->procfile, PROCFILE_COMMANDS, &file, NULL) == 0;
    for (size_t i = 0; has_lines && i < file.count; i++)
        add_node(nodes, file.lines[i].node, strlen(file.lines[i].node));
    procfile_free(&file);
    add_numbered_nodes(nodes, (long)json_integer_value(listed));
    for (size_t i = 0; i < json_array_size(listed); i++)
        add_node(nodes, json_string_value(json_array_get(listed, i)),
                 json_string_length(json_array_get(listed, i)));
    for (size_t i = 0; i < options->node_count; i++) {
        const char *name = options->node[i];
        size_t length = strcspn(name, "=");
        add_node(nodes, name, length);
        for (const char *at = name + length; *at++; at += strcspn(at, ",")) {
            at += *at == ':';
            json_array_append_new(json_object_getn(nodes, name, length),
                                  json_stringn(at, strcspn(at, ",")));
        }
    }
    for (size_t i = 0; !options->procfile && i < options->data_count; i++)
        add_numbered_nodes(nodes,
                           *options->data[i] == 'n' ? strtol(options->data[i] + 1, NULL, 10) : 0);
    add_numbered_nodes(nodes, json_object_size(nodes) == 0);
    return nodes;
}

void localhost_encode_options(const struct wrap_options *options, json_t *cluster)
{
    json_t *command = json_object_get(cluster, "command"), *data = json_object();
    json_object_set_new(cluster, "network", json_string("localhost"));
    json_object_set_new(
        cluster, "nodes",
        encode_nodes(options, options->nodes ? json_object_get(cluster, "nodes") : NULL));
    if (options->procfile)
        json_object_set_new(cluster, "procfile", json_string(options->procfile));
    else
        json_object_set_new(cluster, "launcher",
                            options->command_count ? json_incref(command) : json_string("bash"));
    if (options->restarts)
        json_object_set_new(cluster, "restarts", json_string(options->restarts));
    /* With --json, the terminal belongs to the program that has started Sever. */
    bool is_in_terminal = isatty(STDIN_FILENO) && !options->json;
    if (options->terminal || (is_in_terminal && !options->procfile))
        json_object_set_new(cluster, "terminal", json_true());
    json_object_del(cluster, "command");
    for (size_t i = 0; i < options->data_count; i++)
        json_object_setn_new(data, options->data[i], strcspn(options->data[i], "="),
                             json_string(strchr(options->data[i], '=') + 1));
    if (options->data_count)
        json_object_set(cluster, "data", data);
    json_decref(data);
}
