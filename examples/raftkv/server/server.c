/* Runs a node in an event loop, with real sockets and a real disk.
 *
 * During a turn, messages and commands go to the node as they arrive. Then the node ends its
 * turn (node.c) with one fdatasync for all changes (group commit), and the responses are sent.
 * The fdatasync blocks the loop. Meanwhile the next batch collects in the sockets, so batches
 * grow with the load. */
#include "examples/raftkv/server/server.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"

/* ----------------------------------------------------------------------- the node's outlet --- */

[[nodiscard]]
static int persist(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error)
{
    return storage_persist(&((struct server *)context)->storage, raft, actions, error);
}

static bool send_message(void *context, const struct raft_message *message)
{
    return peers_send(context, message);
}

static enum node_link get_link(void *context, uint8_t node)
{
    return ((struct server *)context)->peers.dialers[node].state;
}

static size_t get_room(void *context, uint8_t node)
{
    return peers_room(context, node);
}

static uint64_t get_clock(void *context)
{
    (void)context;
    return monotonic_now_ns();
}

static int64_t get_wall(void *context)
{
    (void)context;
    return wall_now_ns();
}

static void write_log(void *context, enum log_level level, const char *line)
{
    (void)context;
    log_write(level, "%s", line);
}

/* --------------------------------------------------------------------------------- opening --- */

[[nodiscard]]
static int open_store(struct server *server, struct error *error)
{
    struct store_files files;
    int code = store_files_open(&files, server->options->common.data_directory, error);
    return code ? code : storage_open(&server->storage, &server->node, &files, error);
}

static void begin_turn(void *context)
{
    struct server *server = context;
    node_set_time(&server->node, loop_now_ns(server->loop));
}

[[nodiscard]]
static int open_loop(struct server *server, struct error *error)
{
    int code = loop_create(&server->loop, error);
    if (code)
        return code;
    loop_set_turn_start(server->loop, begin_turn, server);
    begin_turn(server);
    return 0;
}

[[nodiscard]]
static int open_node(struct server *server, uint64_t origin, uint64_t seed, struct error *error)
{
    const struct node_setup setup = {
        .options = server->options,
        .outlet = {server, persist, send_message, get_link, get_room, get_clock, get_wall,
                   write_log},
        .origin = origin,
        .seed = seed,
        .commit_delay_ns = NS_PER_MS,
        .process_id = (int)getpid(),
    };
    return node_open(&server->node, &setup, monotonic_now_ns(), error);
}

int server_open(struct server *server, const struct raftkv_options *options, struct error *error)
{
    memset(server, 0, sizeof(*server));
    server->options = options;
    uint64_t random[2];
    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random))
        return error_set(error, -errno, "can't get random numbers: %s", strerror(errno));
    server->clients =
        (struct connection_list){.handler = &clients_handler, .context = &server->node};
    int code = connections_set_limit(&server->clients, DESCRIPTORS_RESERVED, CLIENTS_MAX, error);
    if (!code)
        code = open_node(server, random[0], random[1], error);
    if (!code)
        code = open_loop(server, error);
    if (!code)
        code = open_store(server, error);
    if (!code)
        code = writer_open(&server->writer, server->loop, error);
    if (!code) {
        node_start(&server->node, monotonic_now_ns());
        code = links_open(server, random[1], error);
    }
    if (!code)
        code = connections_listen(&server->clients, server->loop, &options->common.client_address,
                                  error);
    if (code)
        server_close(server);
    return code;
}

void server_close(struct server *server)
{
    connections_close(&server->clients);
    loop_timer_cancel(&server->links_timer);
    peers_close(&server->peers);
    writer_close(&server->writer);
    node_close(&server->node);
    store_close(server->storage.store);
    if (server->loop)
        loop_destroy(server->loop);
    memset(server, 0, sizeof(*server));
}

/* --------------------------------------------------------------------------------- running --- */

/* Returns true if there is more to do at once. */
static bool finish_turn(struct server *server)
{
    if (server->stop)
        node_begin_stop(&server->node);
    writer_collect(&server->writer, &server->node);
    if (!server->node.ended)
        node_turn(&server->node);
    writer_start(&server->writer, &server->node);
    return server->node.exit_code == 0 && (clients_flush(server) || node_has_work(&server->node));
}

int server_run(struct server *server)
{
    struct node *node = &server->node;
    bool again = true; /* The first turn does not wait for an event. */
    while (server->stop < 2 && !node->ended) {
        int code = loop_turn(server->loop, again ? 0 : node_next_due_ns(node));
        if (code)
            node_fail(node, strerror(-code));
        else
            again = finish_turn(server);
    }
    return node->exit_code;
}
