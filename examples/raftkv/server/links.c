/* Decides which nodes the server dials, and at which address.
 *
 * A member keeps a connection to every other member. Raft also sends messages to nodes outside the
 * membership: it responds to a leader or a candidate that it has not heard of yet (thesis 4.1), and
 * tells a removed node about its removal. Such a node is dialled when there is a message for it,
 * and its connection is closed after some election timeouts without one.
 *
 * A founder is dialled at its address in --peers, and any other node at the address that RAFT ADD
 * gave it. That node also announces the address in its handshake. A follower or a candidate prefers
 * the announced address, because its own membership may be out of date. The leader's never is. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "examples/raftkv/server/server.h"

static_assert(PEERS_MAX == (int)RAFT_NUMBERS_MAX, "there is a dialer for each node number");

enum { IDLE_TIMEOUTS = 4 };

/* Returns false if the node's address is unknown. */
static bool find_address(const struct server *server, uint8_t node, struct address *address)
{
    const struct common_options *common = &server->options->common;
    const char *added = raft_node_address(server->node.raft, node);
    *address = node < common->node_count ? common->nodes[node].address : (struct address){0};
    if (*added && address_parse(added, address, NULL))
        return false;
    if (server->node.status.role == RAFT_LEADER && address->length)
        return true;
    for (const struct incoming *each = server->peers.first; each; each = each->next)
        if (each->node == node && each->greeting.address.length && links_is_current(each))
            *address = each->greeting.address;
    return address->length > 0;
}

static bool is_wanted(const struct server *server, uint8_t node)
{
    const struct raft_membership *membership = raft_get_membership(server->node.raft);
    bool belongs = server->node.status.standing != RAFT_OUTSIDER;
    for (uint8_t i = 0; belongs && i < membership->count; i++)
        if (membership->members[i].node == node)
            return true;
    uint64_t idle_ns = IDLE_TIMEOUTS * server->options->election_timeout_ns;
    uint64_t used_ns = server->used_ns[node];
    return used_ns && server->node.now_ns - used_ns < idle_ns;
}

static void hang_up(struct server *server, uint8_t node)
{
    dialer_close(&server->peers.dialers[node], false);
    server->dialled[node].name[0] = '\0';
}

/* Opens, redirects or closes the connection to one node. */
static void update(struct server *server, uint8_t node)
{
    struct node_option *dialled = &server->dialled[node];
    const char *name = raft_node_name(server->node.raft, node);
    struct address address;
    struct error error;
    if (node == server->options->self || !is_wanted(server, node) ||
        !find_address(server, node, &address)) {
        hang_up(server, node);
        return;
    }
    if (strcmp(dialled->name, name) == 0 && address.length == dialled->address.length &&
        memcmp(&address.storage, &dialled->address.storage, address.length) == 0)
        return;
    hang_up(server, node);
    snprintf(dialled->name, sizeof(dialled->name), "%s", name);
    dialled->address = address;
    dialer_open(&server->peers, node);
    if (peers_listen(&server->peers, &error)) /* A cluster of one has not listened so far. */
        log_error("%s can't accept connections from %s: %s. Restart it with another --peer-port",
                  server->options->common.id, name, error.message);
}

static void update_all(struct loop_timer *timer)
{
    struct server *server = loop_container(timer, struct server, links_timer);
    const char *own = raft_node_address(server->node.raft, server->options->self);
    bool moved = strcmp(server->peers.address, own) != 0;
    snprintf(server->peers.address, sizeof(server->peers.address), "%s", own);
    for (uint8_t node = 0; node < (uint8_t)PEERS_MAX; node++) {
        if (moved) /* A new handshake announces the new address. */
            hang_up(server, node);
        update(server, node);
    }
    loop_timer_set(server->loop, timer, loop_now_ns(server->loop) + server->options->heartbeat_ns);
}

int links_open(struct server *server, uint64_t seed, struct error *error)
{
    const struct raftkv_options *options = server->options;
    server->peers = (struct peers){.handler = &peers_handler,
                                   .context = server,
                                   .loop = server->loop,
                                   .options = &options->common,
                                   .cluster = server->node.cluster,
                                   .nodes = server->dialled,
                                   .timeout_ns = options->election_timeout_ns,
                                   .random.key = seed};
    bool alone = !options->join && raft_get_membership(server->node.raft)->count == 1 &&
                 server->node.status.standing == RAFT_VOTER;
    int code = alone ? 0 : peers_listen(&server->peers, error);
    server->links_timer.fn = update_all;
    if (!code)
        update_all(&server->links_timer);
    return code;
}

bool links_use(struct server *server, uint8_t node)
{
    const struct dialer *dialer = &server->peers.dialers[node];
    server->used_ns[node] = server->node.now_ns;
    if (strcmp(server->dialled[node].name, raft_node_name(server->node.raft, node)) != 0)
        update(server, node);
    return dialer->state == NODE_LINK_UP;
}

bool links_is_current(const struct incoming *incoming)
{
    const struct server *server = incoming->peers->context;
    return strcmp(incoming->greeting.name, raft_node_name(server->node.raft, incoming->node)) == 0;
}
