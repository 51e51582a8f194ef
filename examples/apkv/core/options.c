/* Defines and checks the options that only apkv has. */
#include "examples/apkv/core/options.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "proxy/base/monotonic.h"

static_assert(NODES_MAX == REPLICA_PEERS_MAX + 1, "a replica has as many peers");

static const char *const clocks[] = {[REPLICA_CLOCK_HYBRID] = "hybrid",
                                     [REPLICA_CLOCK_WALL] = "wall",
                                     [REPLICA_CLOCK_VECTOR] = "vector",
                                     NULL};

#define AT(member) OPTION_FIELD(struct apkv_options, member)
static const struct option_row rows[] = {
    {"--gossip", "TIME", "interval between anti-entropy rounds with a peer", option_read_duration,
     AT(gossip_ns), .fallback = "500ms"},
    {"--clock", "hybrid|wall|vector",
     "the clock that orders writes: a hybrid logical clock, the wall clock or a vector clock",
     option_read_choice, AT(clock), .fallback = "hybrid", .choices = clocks},
    {0}};
static const struct server_program program = {
    "apkv",
    "A small replicated key-value server that speaks the Redis protocol. It stays available\n"
    "during a network partition and is eventually consistent.",
    "", rows};

[[nodiscard]]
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
    *options = (struct apkv_options){0};
    int code = common_options_parse(&program, argc, argv, &options->common, action, error);
    if (code || *action == OPTIONS_SHOWED)
        return code;
    if (options->gossip_ns < 10 * NS_PER_MS || options->gossip_ns > 600 * NS_PER_S)
        return error_set_at(error, -EINVAL, "--gossip", "must be between 10ms and 600s");
    return take_peers(options, error);
}
