#include "examples/apkv/core/options.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"
#include "proxy/base/version.h"

static const char usage[] =
    "usage: apkv --id NAME --data DIR [--peers NAME=HOST:PORT,...] [options]\n"
    "\n"
    "A small replicated key-value server that speaks the Redis protocol. It stays available\n"
    "during a network partition and is eventually consistent.\n"
    "\n"
    "  --id NAME                 name of this node (required)\n"
    "  --data DIR                data directory, created if it is missing (required)\n"
    "  --peers NAME=HOST:PORT,.. the nodes of the cluster and their peer addresses;\n"
    "                            the list may include this node\n"
    "  --bind ADDRESS            address to listen on, and to connect to peers from (127.0.0.1)\n"
    "  -p, --port PORT           port for clients (6379; 0 selects a free port)\n"
    "  --peer-port PORT          port for peers (client port + 10000)\n"
    "  --gossip TIME             interval between anti-entropy rounds with a peer (500ms)\n"
    "  --clock hybrid|wall|vector  the clock that orders writes: a hybrid logical clock,\n"
    "                            the wall clock or a vector clock (hybrid)\n"
    "  --log-level LEVEL         error, warn, info or debug (info)\n"
    "  --help, --version\n"
    "\n"
    "exit status: 0 stopped by a signal, 1 failed, 2 usage error\n";

static_assert(NODES_MAX == REPLICA_PEERS_MAX + 1, "a replica has as many peers");

enum { OPTION_GOSSIP = OPTION_OWN, OPTION_CLOCK };

static const struct option own[] = {
    {"gossip", required_argument, NULL, OPTION_GOSSIP},
    {"clock", required_argument, NULL, OPTION_CLOCK},
    {NULL, 0, NULL, 0},
};

static int parse_clock(const char *value, struct apkv_options *options, struct error *error)
{
    static const char *const names[] = {[REPLICA_CLOCK_HYBRID] = "hybrid",
                                        [REPLICA_CLOCK_WALL] = "wall",
                                        [REPLICA_CLOCK_VECTOR] = "vector"};
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        options->clock = (enum replica_clock)i;
        if (strcmp(value, names[i]) == 0)
            return 0;
    }
    return error_set_at(error, -EINVAL, "--clock", "'%s': write hybrid, wall or vector", value);
}

static int take(int code, const char *value, struct common_options *common, struct error *error)
{
    struct apkv_options *options = (struct apkv_options *)(void *)common; /* first in it */
    return code == OPTION_CLOCK ? parse_clock(value, options, error)
                                : units_parse_duration(value, &options->gossip_ns, error);
}

static int take_peers(struct apkv_options *options, struct error *error)
{
    for (uint8_t i = 0; i < options->common.node_count; i++) {
        const struct node_option *peer = &options->common.nodes[i];
        if (strcmp(peer->name, options->common.id) == 0)
            continue;
        if (options->peer_count == REPLICA_PEERS_MAX)
            return error_set_at(error, -EINVAL, "--peers", "a cluster can have at most %d nodes",
                                NODES_MAX);
        options->peers[options->peer_count++] = *peer;
    }
    return 0;
}

int apkv_options_parse(int argc, char **argv, struct apkv_options *options,
                       enum options_action *action, struct error *error)
{
    static const struct command_line line = {usage, "apkv " SEVER_VERSION "\n", "data", own, take};
    *options = (struct apkv_options){.gossip_ns = 500 * NS_PER_MS};
    int code = command_line_parse(&line, argc, argv, &options->common, action, error);
    if (code || *action == OPTIONS_SHOWED)
        return code;
    if (options->gossip_ns < 10 * NS_PER_MS || options->gossip_ns > 600 * NS_PER_S)
        return error_set_at(error, -EINVAL, "--gossip", "must be between 10ms and 600s");
    code = command_line_set_ports(&options->common, error);
    return code ? code : take_peers(options, error);
}
