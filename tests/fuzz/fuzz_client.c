/* Fuzzes a client's connection to a raftkv node that leads a cluster of one. Every command must be
 * answered in bounded time, including the RAFT commands, whose new members never respond. */
#include <stdlib.h>

#include "examples/raftkv/node/client.h"
#include "proxy/base/monotonic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct node node;

static int persist(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error)
{
    (void)context, (void)raft, (void)actions, (void)error;
    return 0;
}

static bool send_message(void *context, const struct raft_message *message)
{
    (void)context, (void)message;
    return false;
}

static enum node_link get_link(void *context, uint8_t other)
{
    (void)context, (void)other;
    return NODE_LINK_DOWN;
}

static uint64_t get_clock(void *context)
{
    (void)context;
    return node.now_ns;
}

static int64_t get_wall(void *context)
{
    return (int64_t)get_clock(context);
}

static void write_log(void *context, enum log_level level, const char *line)
{
    (void)context, (void)level, (void)line;
}

static void turn(void)
{
    node_set_time(&node, node.now_ns + 20 * NS_PER_S);
    node_turn(&node);
    if (node.ended)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct raftkv_options options = {
        .common = {.id = "n1", .nodes = {{.name = "n1"}}, .node_count = 1},
        .election_timeout_ns = 10 * NS_PER_S,
        .heartbeat_ns = NS_PER_S};
    const struct node_setup setup = {.options = &options,
                                     .outlet = {.persist = persist,
                                                .send = send_message,
                                                .link = get_link,
                                                .clock_ns = get_clock,
                                                .wall_ns = get_wall,
                                                .log = write_log}};
    struct client client = {0};
    if (node_open(&node, &setup, 0, NULL))
        abort();
    node_start(&node, 0);
    turn();
    turn();
    client_open(&client, &node);
    if (size)
        bytes_append(&client.session.in, data, size);
    client_take(&client);
    for (size_t turns = 0; client.first; turns++) {
        if (turns > 20 * size)
            abort();
        turn();
        client_advance(&client);
        bytes_free(&client.session.out);
    }
    client_close(&client);
    node_close(&node);
    return 0;
}
