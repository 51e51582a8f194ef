/* Reads the command line of `sever init`. chaos/init writes the files. */
#include <errno.h>
#include <strings.h>

#include "chaos/cli/wrap_options.h"
#include "chaos/init/init.h"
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

#define AT(member) OPTION_FIELD(struct cluster_options, member)
static const struct option_row rows[] = {
    {"--client", "TYPE", "The client to start from.", option_read_text, AT(client)},
    {"--out", "DIR",
     "Write the files to this new or empty directory. It does not apply on localhost.",
     option_read_nonempty, AT(out)},
    {"--without", "SERVICE", "Leave this service of a Compose file out. Can be repeated.",
     option_read_list, AT(without), .count = offsetof(struct cluster_options, without_count)},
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

[[nodiscard]]
static int find_client(const char *type, const struct init_client **client, struct error *error)
{
    for (*client = init_clients; *client < init_clients + init_client_count; ++*client)
        if (!type || strcasecmp((*client)->name, type) == 0)
            return 0;
    return error_set(error, -EINVAL, "--client takes program, shell or http, not '%s'", type);
}

/* The form of --role shows how the nodes are reached. */
static const char *choose_client(const struct cluster_options *options)
{
    if (options->client || !options->role)
        return options->client;
    return options_is_url(options->role) ? "http" : "shell";
}

/* Refuses options that would have no effect on the files that are written. */
[[nodiscard]]
static int check(const struct cluster_options *options, struct error *error)
{
    if (options->clients != 1 || options->subnet || options->page_port)
        return error_set(error, -EINVAL,
                         "--clients, --subnet and --page apply only to sever wrap. Leave them out, "
                         "and edit the experiment instead");
    if (options->role && options->client && strcasecmp(options->client, "program") == 0)
        return error_set(error, -EINVAL,
                         "a client program reports the roles itself. Leave out --role, or choose "
                         "--client http or --client shell");
    if (options_have_requests(options) && !options->localhost)
        return error_set(error, -EINVAL,
                         "here, --write, --read and --check need --localhost or a Procfile. For a "
                         "Compose file, pass them to sever try --save DIR");
    if (options_have_requests(options) && options->client)
        return error_set(error, -EINVAL, "your commands take the place of --client. Leave it out");
    if (options->minority_exit_count && options->file)
        return error_set(error, -EINVAL,
                         "--minority-exit applies only to a command or a Procfile. Leave it out");
    if ((options->allowed_count || options->allows_real_data) && options->file)
        return error_set(error, -EINVAL,
                         "--allow and --allow-real-data apply only to a command or a Procfile. "
                         "Leave them out");
    if (options->role && options->file)
        return error_set(error, -EINVAL,
                         "--role applies only to a command or a Procfile. Leave it out");
    if (options->without_count && !(options->file && options_name_experiment(options->file)))
        return error_set(error, -EINVAL, "--without applies only to a Compose file. Leave it out");
    if (options->file && (options->command_count || options->client))
        return error_set(error, -EINVAL,
                         "the example '%s' has its own command and client. Leave out %s",
                         options->file, options->client ? "--client" : "everything after --");
    return 0;
}

int cli_init(int argc, char **argv)
{
    struct cluster_options options = {0};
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
    if (code == 0)
        code = init_write(&options, client, &error);
    return code ? command_stop(&line, code, &error) : (int)terminal_end_output(VERDICT_PASS);
}
