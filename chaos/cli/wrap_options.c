/* Reads the command line of `sever wrap`. */
#include "chaos/cli/wrap_options.h"

#include <errno.h>

#include "chaos/cli/localhost_options.h"
#include "chaos/cli/request_options.h"
#include "chaos/experiment/experiment.h"
#include "chaos/localhost/procfile.h"
#include "chaos/process/reach.h"
#include "chaos/wrap/wrap.h"
#include "proxy/base/text.h"

#define AT(member) OPTION_FIELD(struct cluster_options, member)
#define LIST(member, counter)                                                                      \
    option_read_list, AT(member), .count = offsetof(struct cluster_options, counter)
const struct option_row wrap_shared_options[] = {
    {"--once", "COMMAND",
     "A shell command that forms the cluster. It runs on the first node until it succeeds.",
     option_read_nonempty, AT(once)},
    {"--nodes", "N|NAMES",
     "The number of nodes, or names such as a,b,c. On localhost, Sever finds them. Otherwise the "
     "default is 3.",
     option_read_nonempty, AT(nodes)},
    {"--node", "NAME=PORTS",
     "On localhost, make one node of the servers with these ports, such as db1=5432,8008. An entry "
     "such as daemon:worker.py adds a program without a port. Can be repeated.",
     LIST(node, node_count)},
    {"--data", "NODE=DIR",
     "On localhost, name a node's data directory, for power loss and disk faults. Can be repeated.",
     LIST(data, data_count)},
    {"--restarts", "script|server",
     "On localhost, what a restart repeats if the launcher calls a script for each node.",
     option_read_nonempty, AT(restarts)},
    {"--terminal", NULL, "On localhost, give the launcher a terminal, which tmux needs.",
     option_read_flag, AT(terminal)},
    {"--write", "COMMAND", "A shell command that stores {value} under {key} on the node at {port}.",
     option_read_nonempty, AT(checks.write)},
    {"--read", "COMMAND", "A shell command whose output contains the value of {key}.",
     option_read_nonempty, AT(checks.read)},
    {"--setup", "COMMAND", "A shell command that prepares the writes, as by creating a table.",
     option_read_nonempty, AT(setup)},
    {"--check", "COMMAND",
     "For a service that is no store, a shell command that succeeds while it works.",
     option_read_nonempty, AT(check)},
    {"--minority-exit", "STATUS",
     "A node without a quorum may exit with this status. Can be repeated.",
     LIST(minority_exits, minority_exit_count)},
    {"--allow", "SERVER",
     "Let the cluster reach a server that it has not started, given as HOST:PORT or as the path of "
     "a Unix socket. Can be repeated.",
     LIST(allowed, allowed_count)},
    {"--allow-real-data", NULL,
     "Let the cluster reach every server, and change real data. Under sever wrap --load, that "
     "includes your project's files.",
     option_read_flag, AT(allows_real_data)},
    {0}};
const struct option_row wrap_cluster_options[] = {
    {"--localhost", NULL,
     "Run COMMAND once, in this directory. Each server that it starts on localhost becomes a node.",
     option_read_flag, AT(localhost)},
    {"--port", "[NAME=]PORT",
     "A port that every node listens on. It is published on this host and is available as "
     "{port.NAME}. Can be repeated.",
     LIST(ports, port_count)},
    {"--peers", "ENTRY",
     "The format of each entry in {peers}, for example '{name}=http://{address}:2380'.",
     option_read_nonempty, AT(peers)},
    {"--file", "TEMPLATE",
     "A configuration file with variables. Each node gets its own expanded copy in {dir}. Can be "
     "repeated.",
     LIST(files, file_count)},
    {"--user", "NAME", "Run the commands as this user. Requires root.", option_read_nonempty,
     AT(user)},
    {"--private", "PATH",
     "Give each node its own empty copy of a directory, such as /run. Can be repeated.",
     LIST(private_directories, private_count)},
    {"--privileged", NULL,
     "Let the commands keep capabilities that reach beyond their node, such as mounting file "
     "systems.",
     option_read_flag, AT(privileged)},
    {"--one-by-one", NULL, "Wait until a node's ports are open before starting the next.",
     option_read_flag, AT(one_by_one)},
    {"--role", "REQUEST",
     "A URL or a shell command that returns a node's role as a word or in JSON, for example "
     "'http://{address}:8000/role'. The leader must return 'leader'. Faults can then select it.",
     option_read_nonempty, AT(role)},
    {0}};
static const struct option_row lab_options[] = {
    STORE_OPTION_ROW,
    SET_OPTION_ROW,
    {"--clients", "K",
     "The number of extra nodes without a command, for use with severctl lab exec. The default is "
     "1.",
     option_read_integer, AT(clients), .maximum = WRAP_CLIENTS_MAX},
    {"--subnet", "NETWORK",
     "The lab's subnets. The default is 10.77.0.0/24,fd77::/64. Write 10.77.0.0/24,none for IPv4 "
     "only.",
     option_read_nonempty, AT(subnet)},
    {"--disks", NULL,
     "Put each node's {dir} on a FUSE file system, for severctl power-off and severctl disk.",
     option_read_flag, AT(disks)},
    {"--load", NULL,
     "Send requests, and give a verdict at the end. They come from FILE, your commands or the "
     "client of a recognized store. Your files stay as they were.",
     option_read_flag, AT(load)},
    {"--until-exit", NULL,
     "On localhost, end when COMMAND ends, and return its exit status. Use it for a test suite "
     "that starts and stops its own servers.",
     option_read_flag, AT(until_exit)},
    {"--page", "PORT", "Serve a web UI for injecting faults on 127.0.0.1:PORT.",
     option_read_integer, AT(page_port), .minimum = 1, .maximum = UINT16_MAX},
    {"--out", "DIR",
     "A new or empty directory for logs and data. The default is a new directory, "
     "./sever-results/wrap-COMMAND.",
     option_read_nonempty, AT(out)},
    {"--json", NULL,
     "When the nodes have started, print severd's URL and their addresses as one line of JSON. All "
     "other output goes to standard error.",
     option_read_flag, AT(json)},
    {0}};

const struct command_line wrap_command_line = {
    .usage =
        "usage: sever wrap [OPTION]... -- COMMAND...\n"
        "       sever wrap [OPTION]... --localhost [-- COMMAND...]\n"
        "       sever wrap [OPTION]... Procfile\n"
        "       sever wrap FILE [--clients K] [--subnet NETWORK] [--page PORT] [--out DIR]\n"
        "                  [--role REQUEST] [--disks] [--load] [--json] [-- ARGUMENT...]\n\n"
        "Runs COMMAND once in each node of a lab. Each node has its own network namespace,\n"
        "and all traffic between nodes passes through severd. From another terminal, use\n"
        "severctl to cut links, add latency, or kill and pause nodes. Ctrl-C stops everything,\n"
        "and leaves a report and an experiment that repeats your faults.\n"
        "\n"
        "With --localhost or a Procfile, a cluster starts as it does without Sever, and keeps\n"
        "its ports. --localhost without a COMMAND opens a shell in which you start the servers.\n"
        "\n"
        "Examples:\n"
        "  sever wrap --localhost --page 8080 --load -- ./start-cluster.sh\n"
        "  sever wrap --localhost --role 'http://localhost:{port}/role' -- ./start-cluster.sh\n"
        "  sever wrap --nodes 3 --port 6379 -- redis-server --protected-mode no --dir {dir}\n",
    .options = {wrap_cluster_options, wrap_shared_options, lab_options},
    .notes = "FILE is a Compose file, or an experiment whose own faults are not played.\n"
             "The ARGUMENTs are appended to the cluster's command.\n\n"
             "Variables in COMMAND:\n"
             "  {name}, {id}        The node's name and number.\n"
             "  {address}           The node's address. {address.n1} is the address of n1.\n"
             "  {dir}               The node's own data directory.\n"
             "  {experiment_dir}    The directory of the cluster's file, or the current one.\n"
             "  {peers}             The list of all nodes.\n"
             "\n"
             "If a node exits, the others keep running. severctl status shows why, and\n"
             "severctl restart NODE starts it again. sever wrap ends when the last node exits\n"
             "by itself, unless a partition is active at that time.\n"
             "\n"
             "Exit status (that of sever run with --load, and that of COMMAND with --until-exit):\n"
             "  0  It was stopped by a signal, or every command exited with status 0.\n"
             "  1  All commands have ended, and at least one of them failed.\n"
             "  2  The cluster could not be run.\n",
    .maximum = 1,
    .has_rest = true,
};

[[nodiscard]]
static int check(const struct cluster_options *options, struct error *error)
{
    if (!options->file && options->command_count == 0 && !options->localhost)
        return error_set(error, -EINVAL,
                         "the command is missing: write sever wrap --nodes 3 -- COMMAND, or sever "
                         "wrap FILE");
    bool describes_cluster = options->nodes || options->port_count || options->peers ||
                             options->file_count || options->private_count || options->user ||
                             options->privileged || options->once || options->one_by_one;
    if (!options->file || !describes_cluster)
        return 0;
    if (!options_name_experiment(options->file))
        return options_refuse_missing_dashes(options->file, error);
    return error_set(error, -EINVAL,
                     "--nodes, --port, --peers, --file, --user, --private, --privileged, "
                     "--one-by-one and --once can't be combined with an experiment file: "
                     "set them in its cluster section");
}

int wrap_accept_allowed(const struct cluster_options *options, struct error *error)
{
    for (size_t i = 0; i < options->allowed_count; i++) {
        if (experiment_check_allowed(options->allowed[i], error) < 0) {
            error_prefix_place(error, "--allow");
            return error->code;
        }
    }
    reach_advise_option();
    return 0;
}

int wrap_parse_options(const struct command_line *line, int argc, char **argv,
                       struct cluster_options *options, struct error *error)
{
    struct option_words words;
    *options = (struct cluster_options){.clients = 1};
    int code = command_parse(line, argc, argv, options, &words, error);
    options->file = words.operand_count ? words.operands[0] : NULL;
    options->command = words.rest;
    options->command_count = words.rest_count;
    if (code < 0 && line == &wrap_command_line && options->file &&
        !options_name_experiment(options->file) && !procfile_is_named(options->file))
        return options_refuse_missing_dashes(options->file, error);
    if (code == 0 && (options->store || options->assignment_count) && !options->load)
        return error_set(error, -EINVAL, "--store and --set choose the load's client: add --load");
    bool allows = options->allowed_count || options->allows_real_data;
    if (code == 0 && line == &wrap_command_line && allows && !options->load)
        return error_set_at(error, -EINVAL,
                            options->allowed_count ? "--allow" : "--allow-real-data",
                            "without --load, a wrap blocks nothing and uses your real files: add "
                            "--load, or omit this option");
    code = code ?: wrap_accept_allowed(options, error) ?: request_options_check(options, error);
    return code ?: localhost_check_options(options, error) ?: check(options, error);
}

int cli_wrap(int argc, char **argv)
{
    struct cluster_options options;
    struct error error = {0};
    int code = wrap_parse_options(&wrap_command_line, argc, argv, &options, &error);
    return code ? command_stop(&wrap_command_line, code, &error) : wrap_run(&options);
}
