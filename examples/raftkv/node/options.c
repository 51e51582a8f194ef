#include "examples/raftkv/node/options.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"
#include "proxy/base/version.h"

static const char usage[] =
    "usage: raftkv --id NAME --data DIR [--peers NAME=HOST:PORT,...] [options]\n"
    "\n"
    "A small replicated key-value server that uses Raft and speaks the Redis protocol.\n"
    "\n"
    "  --id NAME                 name of this node (required)\n"
    "  --data DIR                data directory, created if it is missing (required)\n"
    "  --peers NAME=HOST:PORT,.. the nodes of the cluster and their peer addresses;\n"
    "                            the list may include this node\n"
    "  --bind ADDRESS            address to listen on, and to connect to peers from (127.0.0.1)\n"
    "  -p, --port PORT           port for clients (6379; 0 selects a free port)\n"
    "  --peer-port PORT          port for peers (client port + 10000)\n"
    "  --election-timeout TIME   a follower starts an election after 1 to 2 times this (300ms)\n"
    "  --heartbeat TIME          heartbeat interval, at most half the timeout (50ms)\n"
    "  --on-minority ACTION      without a majority: refuse requests, or exit with 3 (refuse)\n"
    "  --lease-reads DRIFT|off   serve reads under a leader lease, which is safe if no\n"
    "                            wall clock drifts by more than DRIFT, e.g. 500ppm or 10% (off)\n"
    "  --work TIME               simulated service time of each read and write (0)\n"
    "  --bug NAME                enable a planted bug (repeatable); 'list' prints them\n"
    "  --log-level LEVEL         error, warn, info or debug (info)\n"
    "  --help, --version\n"
    "\n"
    "exit status: 0 stopped by a signal, 1 failed, 2 usage error, 3 no majority (--on-minority "
    "exit)\n";

static_assert(NODES_MAX == (int)RAFT_NODES_MAX, "the Raft core takes as many nodes");

static int parse_bug(const char *name, struct raftkv_options *options, struct error *error)
{
    struct text known = {0};
    uint32_t bit = raft_bug_by_name(name);
    options->bugs |= bit;
    if (bit)
        return 0;
    for (unsigned bug = 0; raft_bug_name(bug); bug++)
        text_append(&known, " %s", raft_bug_name(bug));
    error_set_at(error, -EINVAL, "--bug", "'%s' is not known; the bugs are:%s", name,
                 text_get(&known));
    text_free(&known);
    return -EINVAL;
}

static int list_bugs(void)
{
    for (unsigned bug = 0; raft_bug_name(bug); bug++)
        puts(raft_bug_name(bug));
    return 1;
}

enum {
    OPTION_ELECTION_TIMEOUT = OPTION_OWN,
    OPTION_HEARTBEAT,
    OPTION_ON_MINORITY,
    OPTION_LEASE_READS,
    OPTION_WORK,
    OPTION_BUG
};

static const struct option own[] = {
    {"election-timeout", required_argument, NULL, OPTION_ELECTION_TIMEOUT},
    {"heartbeat", required_argument, NULL, OPTION_HEARTBEAT},
    {"on-minority", required_argument, NULL, OPTION_ON_MINORITY},
    {"lease-reads", required_argument, NULL, OPTION_LEASE_READS},
    {"work", required_argument, NULL, OPTION_WORK},
    {"bug", required_argument, NULL, OPTION_BUG},
    {NULL, 0, NULL, 0},
};

static int parse_minority(const char *value, struct raftkv_options *options, struct error *error)
{
    options->exit_on_minority = strcmp(value, "exit") == 0;
    if (options->exit_on_minority || strcmp(value, "refuse") == 0)
        return 0;
    return error_set_at(error, -EINVAL, "--on-minority", "'%s': write refuse or exit", value);
}

static int parse_lease(const char *value, struct raftkv_options *options, struct error *error)
{
    int64_t ppb = 0;
    options->lease_reads = strcmp(value, "off") != 0;
    if (options->lease_reads &&
        (units_parse_drift(value, &ppb, error) < 0 || ppb < 0 || ppb > RAFT_DRIFT_PPB_MAX))
        return error_set_at(error, -EINVAL, "--lease-reads",
                            "'%s': write the maximum clock drift, from 0ppm to 90%%, or off",
                            value);
    options->drift_ppb = (uint32_t)ppb;
    return 0;
}

static int take(int code, const char *value, struct common_options *common, struct error *error)
{
    struct raftkv_options *options = (struct raftkv_options *)common; /* its first member */
    switch (code) {
    case OPTION_ELECTION_TIMEOUT:
        return units_parse_duration(value, &options->election_timeout_ns, error);
    case OPTION_HEARTBEAT:
        return units_parse_duration(value, &options->heartbeat_ns, error);
    case OPTION_ON_MINORITY:
        return parse_minority(value, options, error);
    case OPTION_LEASE_READS:
        return parse_lease(value, options, error);
    case OPTION_WORK:
        return units_parse_duration(value, &options->work_ns, error);
    default:
        return strcmp(value, "list") == 0 ? list_bugs() : parse_bug(value, options, error);
    }
}

static int by_name(const void *a, const void *b)
{
    const struct node_option *left = a, *right = b;
    return strcmp(left->name, right->name);
}

static int find_self(struct raftkv_options *options, struct error *error)
{
    struct common_options *common = &options->common;
    bool listed = false;
    for (uint8_t i = 0; i < common->node_count; i++)
        listed = listed || strcmp(common->nodes[i].name, common->id) == 0;
    if (!listed) {
        struct node_option self = {.address = common->peer_address};
        memcpy(self.name, common->id, sizeof(self.name));
        int code = nodes_add(&self, common->nodes, &common->node_count, error);
        if (code)
            return code;
    }
    qsort(common->nodes, common->node_count, sizeof(common->nodes[0]), by_name);
    for (uint8_t i = 0; i < common->node_count; i++)
        if (strcmp(common->nodes[i].name, common->id) == 0)
            options->self = i;
    return 0;
}

static int check(struct raftkv_options *options, struct error *error)
{
    if (options->election_timeout_ns < 10 * NS_PER_MS ||
        options->election_timeout_ns > 600 * NS_PER_S)
        return error_set_at(error, -EINVAL, "--election-timeout", "must be between 10ms and 600s");
    if (options->heartbeat_ns < NS_PER_MS ||
        options->heartbeat_ns > options->election_timeout_ns / 2)
        return error_set_at(error, -EINVAL, "--heartbeat",
                            "must be between 1ms and half of the election timeout");
    if (options->work_ns > 60 * NS_PER_S)
        return error_set_at(error, -EINVAL, "--work", "must be at most 60s");
    int code = command_line_set_ports(&options->common, error);
    return code ? code : find_self(options, error);
}

int raftkv_options_parse(int argc, char **argv, struct raftkv_options *options,
                         enum options_action *action, struct error *error)
{
    static const struct command_line line = {usage, "raftkv " SEVER_VERSION "\n", "log", own, take};
    *options = (struct raftkv_options){.election_timeout_ns = 300 * NS_PER_MS,
                                       .heartbeat_ns = 50 * NS_PER_MS};
    int code = command_line_parse(&line, argc, argv, &options->common, action, error);
    return code || *action == OPTIONS_SHOWED ? code : check(options, error);
}

const char *options_cluster_text(const struct raftkv_options *options, char *buffer)
{
    size_t used = 0;
    buffer[0] = '\0';
    for (uint8_t i = 0; i < options->common.node_count; i++)
        used += (size_t)snprintf(buffer + used, CLUSTER_TEXT_MAX - used, "%s%s", i ? "," : "",
                                 options->common.nodes[i].name);
    return buffer;
}
