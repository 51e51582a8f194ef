/* Defines the shared options, and prints the help text of a server. */
#include "examples/common/options.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/version.h"

[[nodiscard]]
static int read_id(const struct option_value *value)
{
    return nodes_parse_name(value->text, strlen(value->text), value->field, "--id", value->error);
}

[[nodiscard]]
static int read_peers(const struct option_value *value)
{
    struct common_options *common = value->target;
    return nodes_parse(value->text, common->nodes, &common->node_count, value->error);
}

[[nodiscard]]
static int read_host(const struct option_value *value)
{
    return address_parse_host(value->text, value->field, value->error);
}

[[nodiscard]]
static int read_level(const struct option_value *value)
{
    if (log_parse_level(value->text, value->field) == 0)
        return 0;
    return error_set(value->error, -EINVAL, "'%s': write error, warn, info or debug", value->text);
}

[[nodiscard]]
static int read_help(const struct option_value *value);

[[nodiscard]]
static int read_version(const struct option_value *value)
{
    printf("%s %s\n", ((struct common_options *)value->target)->program->name, version_with_commit);
    return common_options_stop(value);
}

#define AT(member) OPTION_FIELD(struct common_options, member)
static const struct option_row first_rows[] = {
    {"--id", "NAME", "name of this node (required)", read_id, AT(id)},
    {"--data", "DIR", "data directory, created if it is missing (required)", option_read_text,
     AT(data_directory)},
    {"--peers", "NAME=HOST:PORT,...",
     "the nodes of the cluster and their peer addresses; the list may include this node",
     .read = read_peers},
    {"--bind", "ADDRESS", "address to listen on, and to connect to peers from", read_host,
     AT(client_address), .fallback = "127.0.0.1"},
    {"--port", "PORT", "port for clients; 0 selects a free port", option_read_integer,
     AT(client_port), .fallback = "6379", .maximum = 65535, .letter = 'p'},
    {"--peer-port", "PORT", "port for peers [client port + 10000]", option_read_integer,
     AT(peer_port), .maximum = 65535},
    {0}};
static const struct option_row last_rows[] = {
    {"--log-level", "LEVEL", "error, warn, info or debug", read_level, AT(log_level),
     .fallback = "info"},
    {"--help", NULL, "print this help", .read = read_help},
    {"--version", NULL, "print the version", .read = read_version},
    {0}};

static int read_help(const struct option_value *value)
{
    enum { COLUMN = 30 };
    const struct server_program *program = ((struct common_options *)value->target)->program;
    struct text rows = {0};
    option_append_help(first_rows, COLUMN, &rows);
    option_append_help(program->rows, COLUMN, &rows);
    option_append_help(last_rows, COLUMN, &rows);
    printf("usage: %s --id NAME --data DIR [--peers NAME=HOST:PORT,...] [options]\n\n%s\n\n%s\n"
           "exit status: 0 stopped by a signal, 1 failed, 2 usage error%s\n",
           program->name, program->description, text_get(&rows), program->exit_statuses);
    text_free(&rows);
    return common_options_stop(value);
}

int common_options_stop(const struct option_value *value)
{
    ((struct common_options *)value->target)->showed = true;
    return -ECANCELED;
}

int common_options_parse(const struct server_program *program, int argc, char **argv,
                         struct common_options *common, enum options_action *action,
                         struct error *error)
{
    const struct option_syntax syntax = {
        {first_rows, program->rows, last_rows}, "see --help", OPTION_STYLE_PREFIXES};
    *common = (struct common_options){.program = program, .peer_port = -1};
    int code = option_parse(&syntax, argc, argv, common, NULL, error);
    *action = common->showed ? OPTIONS_SHOWED : OPTIONS_RUN;
    if (common->showed || code)
        return common->showed ? 0 : code;
    if (!common->id[0])
        return error_set_at(error, -EINVAL, "--id", "is required: give the name of this node");
    if (!common->data_directory || !*common->data_directory)
        return error_set_at(error, -EINVAL, "--data", "is required: give a data directory");
    int64_t client_port = common->client_port, peer_port = common->peer_port;
    if (peer_port < 0)
        peer_port = client_port ? client_port + 10000 : 0;
    if (peer_port > 65535)
        return error_set_at(error, -EINVAL, "--peer-port",
                            "is required, because the client port + 10000 is above 65535");
    common->peer_address = common->client_address;
    address_set_port(&common->client_address, (uint16_t)client_port);
    address_set_port(&common->peer_address, (uint16_t)peer_port);
    return 0;
}

int common_options_complain(const char *program, const struct error *error, int exit_code)
{
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    fprintf(stderr, "%s: %s\n", program, error_text(error, text, sizeof(text)));
    return exit_code;
}
