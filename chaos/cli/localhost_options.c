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

[[nodiscard]]
static int check_launcher_options(const struct cluster_options *options, struct error *error)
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
    if (options->until_exit && (options->load || options_have_requests(options)))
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

[[nodiscard]]
static int check_restarts(const struct cluster_options *options, struct error *error)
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

/* The names that a try gives to servers exist only once it has found them by itself. */
[[nodiscard]]
static int check_data_names(const struct cluster_options *options, struct error *error)
{
    if (options->procfile || options->nodes || options->node_count)
        return 0;
    for (size_t i = 0; i < options->data_count; i++) {
        const char *name = options->data[i];
        int length = (int)strcspn(name, "=");
        if (*name != 'n' || (int)strspn(name + 1, "0123456789") != length - 1)
            return error_set_at(error, -EINVAL, "--data",
                                "'%.*s' is not a node yet: add --node %.*s=PORTS, and name the "
                                "other nodes in the same way",
                                length, name, length, name);
    }
    return 0;
}

int localhost_check_options(struct cluster_options *options, struct error *error)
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
        return options_name_experiment(options->file)
                   ? error_set(error, -EINVAL,
                               "write 'network: localhost' in the file instead of --localhost")
                   : options_refuse_missing_dashes(options->file, error);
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
    if (check_data_names(options, error) < 0)
        return -EINVAL;
    int code =
        options->procfile ? procfile_read(options->procfile, PROCFILE_COMMANDS, &file, error) : 0;
    procfile_free(&file);
    return code;
}
