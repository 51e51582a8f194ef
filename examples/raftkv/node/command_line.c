#include "examples/raftkv/node/command_line.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/units.h"

enum {
    OPTION_ID = 256,
    OPTION_DATA,
    OPTION_PEERS,
    OPTION_BIND,
    OPTION_PORT,
    OPTION_PEER_PORT,
    OPTION_LOG_LEVEL,
    OPTION_HELP,
    OPTION_VERSION
};

static const struct option common_table[] = {
    {"id", required_argument, NULL, OPTION_ID},
    {"data", required_argument, NULL, OPTION_DATA},
    {"peers", required_argument, NULL, OPTION_PEERS},
    {"bind", required_argument, NULL, OPTION_BIND},
    {"port", required_argument, NULL, OPTION_PORT},
    {"peer-port", required_argument, NULL, OPTION_PEER_PORT},
    {"log-level", required_argument, NULL, OPTION_LOG_LEVEL},
    {"help", no_argument, NULL, OPTION_HELP},
    {"version", no_argument, NULL, OPTION_VERSION},
};

enum { COMMON_COUNT = sizeof(common_table) / sizeof(common_table[0]) };

static int take_common(int code, const char *value, struct common_options *common,
                       struct error *error)
{
    switch (code) {
    case OPTION_ID:
        return nodes_parse_name(value, strlen(value), common->id, "--id", error);
    case OPTION_DATA:
        common->data_directory = value;
        return 0;
    case OPTION_PEERS:
        return nodes_parse(value, common->nodes, &common->node_count, error);
    case OPTION_BIND:
        return address_parse_host(value, &common->client_address, error);
    case OPTION_PORT:
    case 'p':
        return units_parse_integer(value, 0, 65535, "--port", &common->client_port, error);
    case OPTION_PEER_PORT:
        return units_parse_integer(value, 0, 65535, "--peer-port", &common->peer_port, error);
    default:
        if (log_parse_level(value, &common->log_level))
            return error_set_at(error, -EINVAL, "--log-level",
                                "'%s': write error, warn, info or debug", value);
        return 0;
    }
}

/* 0, -EINVAL, or 1 when something was printed. */
static int take_option(const struct command_line *line, int code, struct common_options *common,
                       struct error *error)
{
    if (code == OPTION_HELP || code == OPTION_VERSION) {
        fputs(code == OPTION_HELP ? line->usage : line->version, stdout);
        return 1;
    }
    return code >= OPTION_OWN ? line->take(code, optarg, common, error)
                              : take_common(code, optarg, common, error);
}

static void join_tables(const struct option *own, struct option *table)
{
    memcpy(table, common_table, sizeof(common_table));
    for (size_t i = 0; own[i].name; i++) {
        assert(i < OPTIONS_OWN_MAX);
        table[COMMON_COUNT + i] = own[i];
    }
}

static int check(const struct command_line *line, const struct common_options *common,
                 struct error *error)
{
    if (!common->id[0])
        return error_set_at(error, -EINVAL, "--id", "is required: give the name of this node");
    if (!common->data_directory || !*common->data_directory)
        return error_set_at(error, -EINVAL, "--data", "is required: give a directory for the %s",
                            line->kept);
    return 0;
}

static int parse_all(const struct command_line *line, int argc, char **argv,
                     struct common_options *common, enum options_action *action,
                     struct error *error)
{
    *common =
        (struct common_options){.client_port = 6379, .peer_port = -1, .log_level = LOG_LEVEL_INFO};
    *action = OPTIONS_RUN;
    struct option table[COMMON_COUNT + OPTIONS_OWN_MAX + 1] = {0};
    join_tables(line->own, table);
    int code = address_parse_host("127.0.0.1", &common->client_address, error);
    optind = 0;
    opterr = 0;
    while (!code) {
        int which = -1;
        int option = getopt_long(argc, argv, ":p:", table, &which);
        if (option == -1)
            break;
        if (option == '?' || option == ':')
            return error_set_at(error, -EINVAL, argv[optind - 1],
                                option == ':' ? "needs a value" : "is not an option; see --help");
        code = take_option(line, option, common, error);
        if (code < 0 && which >= 0 && error->place[0] == '\0')
            snprintf(error->place, sizeof(error->place), "--%s", table[which].name);
    }
    if (code > 0) {
        *action = OPTIONS_SHOWED;
        return 0;
    }
    if (!code && optind < argc)
        return error_set_at(error, -EINVAL, argv[optind], "is an unexpected argument; see --help");
    return code ? code : check(line, common, error);
}

/* getopt has one state for all threads, and simulations may run in several. */
int command_line_parse(const struct command_line *line, int argc, char **argv,
                       struct common_options *common, enum options_action *action,
                       struct error *error)
{
    static atomic_flag busy = ATOMIC_FLAG_INIT;
    while (atomic_flag_test_and_set(&busy))
        continue;
    int code = parse_all(line, argc, argv, common, action, error);
    atomic_flag_clear(&busy);
    return code;
}

int command_line_set_ports(struct common_options *common, struct error *error)
{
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

int command_line_complain(const char *program, const struct error *error, int exit_code)
{
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    fprintf(stderr, "%s: %s\n", program, error_text(error, text, sizeof(text)));
    return exit_code;
}
