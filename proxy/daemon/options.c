/* Parses the command line of severd, which also accepts the options of toxiproxy-server. */
#include "proxy/daemon/options.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/address.h"
#include "proxy/base/option.h"
#include "proxy/base/units.h"
#include "proxy/base/version.h"
#include "proxy/daemon/worker.h"

/* This is the entry point of Toxiproxy's image. It implies --optional-token. */
#define IMAGE_PROGRAM "/toxiproxy"

void options_print_version(const struct options *options)
{
    if (options->is_toxiproxy)
        puts("toxiproxy-server version " TOXIPROXY_VERSION);
    else
        printf("severd %s\n", version_with_commit);
}

/* Holds what the options are read into. The host and port become one address afterwards. */
struct reading {
    struct options options;
    const char *host; /* NULL if it was not given */
    int port;         /* -1 if it was not given */
};

[[nodiscard]]
static int add_address(struct options *options, const char *text, struct error *error)
{
    if (options->listen_count == OPTIONS_LISTENS_MAX)
        return error_set_at(error, -EINVAL, "--listen", "at most %d addresses are allowed",
                            OPTIONS_LISTENS_MAX);
    options->listens[options->listen_count++] = text;
    return 0;
}

[[nodiscard]]
static int read_listen(const struct option_value *value)
{
    return add_address(&((struct reading *)value->target)->options, value->text, value->error);
}

[[nodiscard]]
static int read_method(const struct option_value *value)
{
    if (strcmp(value->text, "ebpf") != 0 && strcmp(value->text, "nftables") != 0)
        return error_set(value->error, -EINVAL, "expected ebpf or nftables");
    return option_read_text(value);
}

[[nodiscard]]
static int read_parent(const struct option_value *value)
{
    return value->text ? option_read_integer(value) : 0;
}

/* Toxiproxy's seed may be negative. */
[[nodiscard]]
static int read_seed(const struct option_value *value)
{
    if (value->text[0] != '-')
        return option_read_unsigned(value);
    return units_parse_integer(value->text, INT64_MIN, 0, "seed", value->field, value->error);
}

[[nodiscard]]
static int read_log_level(const struct option_value *value)
{
    if (log_parse_level(value->text, value->field) == 0)
        return 0;
    return error_set(value->error, -EINVAL, "'%s' is not one of error, warn, info, debug",
                     value->text);
}

static int read_action(const struct option_value *value)
{
    char letter = value->row->letter;
    *(enum options_action *)value->field = letter == 'h'   ? OPTIONS_HELP
                                           : letter == 'V' ? OPTIONS_VERSION
                                                           : OPTIONS_HEALTHCHECK;
    return 0;
}

#define AT(member) OPTION_FIELD(struct reading, options.member)
#define GIVEN(member) .given = offsetof(struct reading, options.member)
static const struct option_row own_rows[] = {
    {"--listen", "ADDRESS",
     "serve the control API on host:port or unix:/path; can be repeated; port 0 selects a free "
     "port [127.0.0.1:8474]",
     read_listen, GIVEN(listen_given), .letter = 'l'},
    {"--token-file", "FILE",
     "require this token in requests over TCP [SEVER_TOKEN or TOXIPROXY_AUTH_TOKEN; otherwise a "
     "random one is logged if an address is not loopback]",
     option_read_text, AT(token_file)},
    {"--optional-token", NULL,
     "require a token if one is set, and otherwise serve everybody, as Toxiproxy does",
     option_read_flag, AT(optional_token)},
    {"--no-token", NULL,
     "never require a token, even if one is set; use this only in a private network",
     option_read_flag, AT(no_token)},
    {"--trust-user", NULL,
     "let this user's and root's local programs use Toxiproxy's API without the token",
     option_read_flag, AT(trust_user)},
    {"--tcp-read-only", NULL, "accept changes only on Unix sockets", option_read_flag,
     AT(tcp_read_only)},
    {"--only-clock", "NODE", "refuse to shift the clock of any other node, or of all nodes with -",
     option_read_text, AT(only_clock)},
    {"--ruleset", "FILE", "load a ruleset that `severctl save` has written", option_read_text,
     AT(ruleset), .letter = 'r'},
    {"--workers", "N", "use N worker threads [one per core]", option_read_integer, AT(workers),
     .minimum = 1, .maximum = WORKERS_MAX, .letter = 'w'},
    {"--memory", "SIZE", "limit each worker's memory for data in flight [1GiB]", option_read_size,
     AT(memory_bytes), .minimum = 8 << 20, .maximum = INT64_C(1) << 40, .letter = 'm'},
    {"--stall-only", NULL,
     "do not use socket filters: on a TCP route, a partition only stalls connections and packet "
     "loss has no effect",
     option_read_flag, AT(stall_only)},
    {"--adopt-by", "METHOD", "adopt containers with ebpf or nftables [whichever works]",
     read_method, AT(adopt_by)},
    {"--cluster-member", NULL, "assume that other hosts adopt the nodes that are not adopted here",
     option_read_flag, AT(cluster_member)},
    {"--kubernetes", "NODE",
     "apply the Rulesets of a Kubernetes cluster to the pods on this Node, and serve no API",
     option_read_text, AT(node)},
    {"--seed", "N", "seed all random decisions [the ruleset's seed, or a random one]", read_seed,
     AT(seed), GIVEN(seed_given), .letter = 's'},
    {"--run-dir", "DIRECTORY", "keep the nodes' clock files there [a temporary directory]",
     option_read_text, AT(run_directory), .letter = 'd'},
    {"--die-with-parent", "PID", "exit when the parent process (PID) exits", read_parent,
     AT(parent), GIVEN(die_with_parent), .minimum = 1, .optional = true},
    {"--ready-fd", "N",
     "when ready, write the chosen addresses as one line of JSON to file descriptor N",
     option_read_integer, AT(ready_fd), .minimum = 1, .maximum = INT32_MAX},
    {"--change-fd", "N", "add 1 to the eventfd N before each change of the ruleset",
     option_read_integer, AT(change_fd), GIVEN(has_change_fd), .maximum = INT32_MAX},
    {"--supervisor-fd", "N", "pass steps on to the sever at the other end of the socket N",
     option_read_integer, AT(supervisor_fd), GIVEN(has_supervisor_fd), .maximum = INT32_MAX},
    {"--log-level", "LEVEL", "log at the level error, warn, info or debug [info]", read_log_level,
     AT(log_level), GIVEN(log_level_given)},
    {"--healthcheck", NULL, "exit with status 0 if a severd responds at ADDRESS", read_action,
     AT(action)},
    {"--help", NULL, "print this help", read_action, AT(action), .letter = 'h'},
    {"--version", NULL, "print the version", read_action, AT(action), .letter = 'V'},
    {0}};
static const struct option_row toxiproxy_rows[] = {
    {"--host", "HOST", "serve the control API on this host [localhost]", option_read_text,
     OPTION_FIELD(struct reading, host)},
    {"--port", "PORT", "serve the control API on this port [8474]", option_read_integer,
     OPTION_FIELD(struct reading, port), .maximum = 65535},
    {"--config", "FILE", "load proxies and their toxics from a JSON file", option_read_text,
     AT(config)},
    {"--proxy-metrics", "BOOL", "add toxiproxy_proxy_* to /metrics", option_read_boolean,
     AT(proxy_metrics), .optional = true},
    {"--runtime-metrics", "BOOL", "add process_* to /metrics", option_read_boolean,
     AT(runtime_metrics), .optional = true},
    {0}};

void options_print_help(void)
{
    struct text own = {0}, toxiproxy = {0};
    option_append_help(own_rows, 27, &own);
    option_append_help(toxiproxy_rows, 27, &toxiproxy);
    printf("usage: severd [OPTION]...\n"
           "Sever's fault-injection proxy. It relays traffic between the nodes of a cluster and "
           "injects\n"
           "network partitions, latency, packet loss and other faults. Control it with severctl, "
           "through\n"
           "its HTTP API, or with a ruleset file. Defaults are in brackets.\n\n%s\n"
           "Options of toxiproxy-server (with one dash or two):\n%s\n"
           "On SIGINT, SIGTERM or SIGHUP, severd ends open connections and exits.\n",
           text_get(&own), text_get(&toxiproxy));
    text_free(&own);
    text_free(&toxiproxy);
}

/* Joins --host and --port into one address. An empty host means every address of the machine. */
[[nodiscard]]
static int add_host_port(struct options *options, const struct reading *given, struct error *error)
{
    const char *host = !given->host     ? "localhost"
                       : given->host[0] ? given->host
                                        : address_everywhere();
    bool bare_v6 = strchr(host, ':') && host[0] != '[';
    int length =
        snprintf(options->host_port, sizeof(options->host_port), "%s%s%s:%d", bare_v6 ? "[" : "",
                 host, bare_v6 ? "]" : "", given->port < 0 ? 8474 : given->port);
    if (length >= OPTIONS_ADDRESS_MAX)
        return error_set_at(error, -EINVAL, "--host", "a host name can have at most 255 bytes");
    return add_address(options, options->host_port, error);
}

bool options_take_log_level(struct options *options, const char *text)
{
    static const struct {
        const char *name;
        enum log_level level;
    } levels[] = {{"panic", LOG_LEVEL_ERROR}, {"fatal", LOG_LEVEL_ERROR},
                  {"error", LOG_LEVEL_ERROR}, {"disabled", LOG_LEVEL_ERROR},
                  {"warn", LOG_LEVEL_WARN},   {"info", LOG_LEVEL_INFO},
                  {"debug", LOG_LEVEL_DEBUG}, {"trace", LOG_LEVEL_DEBUG}};
    if (!text || !text[0])
        return true;
    for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
        if (strcasecmp(text, levels[i].name) != 0)
            continue;
        if (!options->log_level_given)
            options->log_level = levels[i].level;
        return true;
    }
    return false;
}

static bool is_toxiproxy(const char *program)
{
    const char *slash = strrchr(program, '/');
    return strcmp(slash ? slash + 1 : program, "toxiproxy-server") == 0 ||
           strcmp(program, IMAGE_PROGRAM) == 0;
}

bool options_name_this_program(const char *path)
{
    const char *slash = strrchr(path, '/');
    return strcmp(slash ? slash + 1 : path, "severd") == 0 || is_toxiproxy(path);
}

int options_parse(int argc, char **argv, unsigned cores, struct options *options,
                  struct error *error)
{
    static const struct option_syntax syntax = {{own_rows, toxiproxy_rows},
                                                "see severd --help",
                                                OPTION_STYLE_PREFIXES | OPTION_STYLE_ONE_DASH};
    struct reading reading = {.options = {.workers = cores < WORKERS_MAX ? cores : WORKERS_MAX,
                                          .log_level = LOG_LEVEL_INFO,
                                          .is_toxiproxy = argc > 0 && is_toxiproxy(argv[0])},
                              .port = -1};
    struct option_words words = {0};
    /* The image's entry point has this option first. */
    bool takes_words =
        reading.options.is_toxiproxy || (argc > 1 && strcmp(argv[1], "--optional-token") == 0);
    int result = option_parse(&syntax, argc, argv, &reading, takes_words ? &words : NULL, error);
    *options = reading.options;
    options->optional_token |= argc > 0 && strcmp(argv[0], IMAGE_PROGRAM) == 0;
    options->is_lenient = options->is_toxiproxy || options->optional_token;
    options->ignored = words.operands;
    options->ignored_count = words.operand_count;
    if (result)
        return result;
    if (options->no_token && options->token_file)
        return error_set_at(error, -EINVAL, "--no-token",
                            "this option cannot be combined with --token-file");
    if ((reading.host || reading.port >= 0) && (result = add_host_port(options, &reading, error)))
        return result;
    if (options->node && (options->listen_count || options->ruleset || options->config))
        return error_set_at(
            error, -EINVAL, "--kubernetes",
            "this option cannot be combined with an address, --ruleset or --config");
    if (options->listen_count == 0)
        options->listens[options->listen_count++] = "127.0.0.1:8474";
    return 0;
}
