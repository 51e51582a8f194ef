/* Defines and checks the options that only raftkv has. */
#include "examples/raftkv/node/options.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

static_assert(NODES_MAX == (int)RAFT_NODES_MAX, "the Raft core takes as many nodes");

[[nodiscard]]
static int read_bug(const struct option_value *value)
{
    uint32_t bit = raft_bug_by_name(value->text);
    *(uint32_t *)value->field |= bit;
    if (bit)
        return 0;
    if (strcmp(value->text, "list") == 0) {
        for (unsigned bug = 0; raft_bug_name(bug); bug++)
            puts(raft_bug_name(bug));
        return common_options_stop(value);
    }
    struct text known = {0};
    for (unsigned bug = 0; raft_bug_name(bug); bug++)
        text_append(&known, " %s", raft_bug_name(bug));
    error_set(value->error, -EINVAL, "'%s' is not known; the bugs are:%s", value->text,
              text_get(&known));
    text_free(&known);
    return -EINVAL;
}

[[nodiscard]]
static int read_minority(const struct option_value *value)
{
    bool *exits = value->field;
    *exits = strcmp(value->text, "exit") == 0;
    if (*exits || strcmp(value->text, "refuse") == 0)
        return 0;
    return error_set(value->error, -EINVAL, "'%s': write refuse or exit", value->text);
}

[[nodiscard]]
static int read_lease(const struct option_value *value)
{
    struct raftkv_options *options = value->target;
    int64_t ppb = 0;
    options->lease_reads = strcmp(value->text, "off") != 0;
    if (options->lease_reads && (units_parse_drift(value->text, &ppb, value->error) < 0 ||
                                 ppb < 0 || ppb > RAFT_DRIFT_PPB_MAX))
        return error_set(value->error, -EINVAL,
                         "'%s': write the maximum clock drift, from 0ppm to 90%%, or off",
                         value->text);
    options->drift_ppb = (uint32_t)ppb;
    return 0;
}

#define AT(member) OPTION_FIELD(struct raftkv_options, member)
static const struct option_row rows[] = {
    {"--join", NULL, "wait to be added to the cluster that the nodes in --peers founded",
     option_read_flag, AT(join)},
    {"--snapshot-bytes", "SIZE", "minimum growth of the log between two snapshots",
     option_read_size, AT(snapshot_bytes), .fallback = "4MiB"},
    {"--snapshot-chunk", "SIZE", "size of the pieces in which a snapshot is sent", option_read_size,
     AT(snapshot_chunk), .fallback = "256KiB"},
    {"--election-timeout", "TIME", "a follower starts an election after 1 to 2 times this",
     option_read_duration, AT(election_timeout_ns), .fallback = "300ms"},
    {"--heartbeat", "TIME", "heartbeat interval, at most half the timeout", option_read_duration,
     AT(heartbeat_ns), .fallback = "50ms"},
    {"--on-minority", "ACTION", "without a majority: refuse requests, or exit with 3",
     read_minority, AT(exit_on_minority), .fallback = "refuse"},
    {"--lease-reads", "DRIFT|off",
     "serve reads under a leader lease, which is safe if no wall clock drifts by more than DRIFT, "
     "e.g. 500ppm or 10%",
     read_lease, .fallback = "off"},
    {"--work", "TIME", "simulated service time of each read and write [0]", option_read_duration,
     AT(work_ns)},
    {"--bug", "NAME", "enable a planted bug (repeatable); 'list' prints them", read_bug, AT(bugs)},
    {0}};
static const struct server_program program = {
    "raftkv", "A small replicated key-value server that uses Raft and speaks the Redis protocol.",
    ", 3 no majority (--on-minority exit)", rows};

static int by_name(const void *a, const void *b)
{
    const struct node_option *left = a, *right = b;
    return strcmp(left->name, right->name);
}

[[nodiscard]]
static int find_self(struct raftkv_options *options, struct error *error)
{
    struct common_options *common = &options->common;
    bool listed = false;
    for (uint8_t i = 0; i < common->node_count; i++)
        listed = listed || strcmp(common->nodes[i].name, common->id) == 0;
    if (!listed && !options->join) {
        struct node_option self = {.address = common->peer_address};
        memcpy(self.name, common->id, sizeof(self.name));
        int code = nodes_add(&self, common->nodes, &common->node_count, error);
        if (code)
            return code;
    }
    qsort(common->nodes, common->node_count, sizeof(common->nodes[0]), by_name);
    options->self = common->node_count;
    for (uint8_t i = 0; i < common->node_count; i++)
        if (strcmp(common->nodes[i].name, common->id) == 0)
            options->self = i;
    return 0;
}

[[nodiscard]]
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
    if (options->snapshot_chunk < 16 || options->snapshot_chunk > 1 << 20)
        return error_set_at(error, -EINVAL, "--snapshot-chunk", "must be between 16B and 1MiB");
    if (options->join && options->common.node_count == 0)
        return error_set_at(error, -EINVAL, "--join",
                            "needs --peers: list the nodes that founded the cluster");
    return find_self(options, error);
}

int raftkv_options_parse(int argc, char **argv, struct raftkv_options *options,
                         enum options_action *action, struct error *error)
{
    *options = (struct raftkv_options){0};
    int code = common_options_parse(&program, argc, argv, &options->common, action, error);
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
