/* Theory of operation. The gateway runs a stream plane (proxy/stream) with an empty ruleset. Faults
 * reach its connections on the lab's links, as they reach any packet. The listening and accepted
 * sockets belong to the host's network namespace, and the upstream sockets to the node's.
 *
 * The gateway is a child of the node init, so it ends with the node. That takes two forks, because
 * only the children of a process can enter a PID namespace. The intermediate process exits. */
#include "proxy/lab/gateway.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/datagram/datagram.h"
#include "proxy/io/loop.h"
#include "proxy/io/pool.h"
#include "proxy/io/socket.h"
#include "proxy/lab/message.h"
#include "proxy/lab/view.h"
#include "proxy/stream/stream.h"

enum { POOL_BYTES = 64 << 20, CONNECTIONS_MAX = 4096 };

/* A removed port keeps its route while it has connections, so there are more routes than ports. */
enum { ROUTES_MAX = 4 * GATEWAY_SLOTS };
_Static_assert((int)ROUTES_MAX <= ROUTE_SLOTS_MAX, "each route has a slot in its plane");

struct routes {
    struct route_table tables[2]; /* These are the active table and the next. */
    struct route_spec specs[2][ROUTES_MAX];
    uint16_t ports[ROUTES_MAX]; /* This maps a route's slot to the caller's slot of its port. */
    unsigned current;
};

struct gateway {
    int socket;
    struct loop *loop;
    struct loop_watch watch;
    struct pool *pool;
    struct descriptors descriptors;
    struct fault_counters *counters, *udp_counters;
    struct fault_plan *plan;
    struct stream_plane *plane;
    struct datagram_plane *datagrams; /* The first UDP port creates it. */
    uint64_t serials;
    struct routes tcp, udp;
};

static bool has_connections(const struct gateway *gateway, const struct route_spec *spec)
{
    const struct fault_route_counters *counters = &gateway->counters->routes[spec->slot];
    return counters->connections != counters->ended;
}

/* Activates a copy of the route table without the request's port, and with `added` unless that is
 * NULL. Returns false if there is no room for it. */
static bool change_table(struct gateway *gateway, const struct gateway_request *request,
                         const struct route_spec *added)
{
    struct routes *routes = request->is_udp ? &gateway->udp : &gateway->tcp;
    const struct route_table *old = &routes->tables[routes->current];
    unsigned next = !routes->current;
    struct route_spec *specs = routes->specs[next];
    bool is_used[ROUTES_MAX] = {0};
    size_t count = 0;
    int leaving = -1;
    for (size_t i = 0; i < old->route_count; i++) {
        struct route_spec spec = old->routes[i];
        if (spec.fd >= 0 && routes->ports[spec.slot] == request->slot) {
            leaving = spec.fd;
            spec.fd = -1;
            if (!request->keeps_connections)
                continue;
        }
        is_used[spec.slot] = spec.fd >= 0 || has_connections(gateway, &spec);
        if (is_used[spec.slot])
            specs[count++] = spec;
    }
    if (added) {
        uint16_t slot = 0;
        if (count == ROUTES_MAX)
            return false;
        while (is_used[slot])
            slot++;
        routes->ports[slot] = request->slot;
        specs[count] = *added;
        specs[count++].slot = slot;
    }
    routes->tables[next] = (struct route_table){.routes = specs, .route_count = count};
    if (request->is_udp)
        datagram_plane_apply(gateway->datagrams, gateway->plan, NULL, &routes->tables[next]);
    else
        stream_plane_apply(gateway->plane, gateway->plan, &routes->tables[next]);
    stream_plane_settle(gateway->plane);
    routes->current = next;
    kernel_close(&leaving);
    return true;
}

/* Returns a new descriptor of a TCP port's listening socket, or -errno. */
[[nodiscard]]
static int copy_listener(const struct gateway *gateway, uint16_t port)
{
    const struct route_table *table = &gateway->tcp.tables[gateway->tcp.current];
    for (size_t i = 0; i < table->route_count; i++) {
        const struct route_spec *spec = &table->routes[i];
        if (spec->fd < 0 || gateway->tcp.ports[spec->slot] != port)
            continue;
        int fd = fcntl(spec->fd, F_DUPFD_CLOEXEC, 0);
        return fd < 0 ? -errno : fd;
    }
    return -ENOENT;
}

static void serve(struct gateway *gateway, const struct gateway_request *request, int fd,
                  struct gateway_reply *reply)
{
    assert(request->slot < GATEWAY_SLOTS);
    struct datagram_options options = {.loop = gateway->loop,
                                       .pool = gateway->pool,
                                       .counters = gateway->udp_counters,
                                       .descriptors = &gateway->descriptors};
    if (request->is_udp && !gateway->datagrams &&
        (reply->result = datagram_plane_create(&options, &gateway->datagrams, &reply->error))) {
        kernel_close(&fd);
        return;
    }
    if (!request->add) {
        change_table(gateway, request, NULL);
        return;
    }
    if (request->keeps_listener)
        fd = copy_listener(gateway, request->slot);
    if (fd < 0) {
        reply->result = error_set(&reply->error, -EMFILE, "the gateway is out of file descriptors");
        return;
    }
    struct route_spec spec = {.serial = ++gateway->serials,
                              .fd = fd,
                              .upstream = request->upstream,
                              .from = ROUTE_NO_NODE,
                              .to = ROUTE_NO_NODE};
    if (!change_table(gateway, request, &spec)) {
        reply->result = error_set(&reply->error, -ENOSPC, "the gateway has too many ports");
        close(fd);
    }
}

[[nodiscard]]
static int provide_listener(const struct gateway *gateway, const struct gateway_request *request,
                            struct gateway_reply *reply)
{
    int fd;
    if (request->lends_listener)
        fd = copy_listener(gateway, request->slot);
    else if (request->is_udp)
        fd = socket_bind_datagram(&request->listen, false, NULL, &reply->error);
    else
        fd = socket_listen(&request->listen, false, NULL, &reply->error);
    reply->result = fd < 0 ? fd : 0;
    return fd;
}

static void on_request(struct loop_watch *watch, uint32_t events)
{
    struct gateway *gateway = loop_container(watch, struct gateway, watch);
    struct gateway_request request;
    struct gateway_reply reply = {0};
    int fd, listener = -1;
    (void)events;
    int result = message_receive(gateway->socket, &request, sizeof(request), &fd, 1, 0);
    if (result == -ETIMEDOUT)
        return;
    if (result == -EMFILE)
        reply.result = error_set(&reply.error, result, "the gateway is out of file descriptors");
    else if (result == 0 && (request.listen.length || request.lends_listener))
        listener = provide_listener(gateway, &request, &reply);
    else if (result == 0)
        serve(gateway, &request, fd, &reply);
    else
        _exit(EXIT_SUCCESS); /* severd has exited or has removed the gateway. */
    if (message_send(gateway->socket, &reply, sizeof(reply), &listener, listener >= 0))
        _exit(EXIT_FAILURE);
    kernel_close(&listener);
}

[[nodiscard]]
static int gateway_open(struct gateway *gateway, const struct gateway_options *wanted)
{
    struct ruleset ruleset = {0};
    gateway->counters = calloc(1, sizeof(*gateway->counters));
    gateway->udp_counters = calloc(1, sizeof(*gateway->udp_counters));
    if (!gateway->counters || !gateway->udp_counters)
        return -ENOMEM;
    descriptors_open(&gateway->descriptors);
    int result = loop_create(&gateway->loop, NULL);
    if (result == 0)
        result = pool_create(POOL_BYTES, &gateway->pool, NULL);
    if (result == 0)
        result = fault_plan_create(&ruleset, NULL, &gateway->plan, NULL);
    struct stream_options options = {.connections_max = wanted->connections_max ?: CONNECTIONS_MAX,
                                     .first_spare_port = wanted->first_spare_port,
                                     .spare_port_count = wanted->spare_port_count,
                                     .loop = gateway->loop,
                                     .pool = gateway->pool,
                                     .counters = gateway->counters,
                                     .descriptors = &gateway->descriptors};
    if (result == 0)
        result = stream_plane_create(&options, &gateway->plane, NULL);
    if (result)
        return result;
    stream_plane_apply(gateway->plane, gateway->plan, &gateway->tcp.tables[0]);
    return loop_watch_add(gateway->loop, &gateway->watch, gateway->socket, EPOLLIN, on_request);
}

static void publish_limits(const struct gateway *gateway, struct gateway_limits *limits)
{
    uint64_t limit = stream_plane_limit_reached(gateway->plane);
    bool is_full = stream_plane_open(gateway->plane) == limit;
    atomic_store_explicit(&limits->full_connections, is_full ? (unsigned)limit : 0,
                          memory_order_relaxed);
    if (stream_plane_lacked_port(gateway->plane))
        atomic_store(&limits->lacked_source_port, true);
    if (gateway->datagrams && datagram_plane_lacked_session(gateway->datagrams))
        atomic_store(&limits->dropped_datagrams, true);
}

_Noreturn void gateway_main(const struct gateway_options *options, int socket)
{
    struct gateway *gateway = calloc(1, sizeof(*gateway));
    prctl(PR_SET_NAME, options->name);
    /* Of the supervisor's descriptors, only standard error and the socket stay open. */
    if (!gateway || dup2(socket, STDERR_FILENO + 1) < 0 || kernel_close_from(STDERR_FILENO + 2))
        _exit(EXIT_FAILURE);
    gateway->socket = STDERR_FILENO + 1;
    struct gateway_reply ready = {.result = gateway_open(gateway, options)};
    if (ready.result == 0)
        ready.result = view_drop_capabilities();
    if (ready.result)
        error_set(&ready.error, ready.result, "cannot set up the gateway: %s",
                  strerror(-ready.result));
    if (message_send(gateway->socket, &ready, sizeof(ready), NULL, 0) || ready.result)
        _exit(EXIT_FAILURE);
    while (loop_turn(gateway->loop, UINT64_MAX) == 0)
        if (options->limits)
            publish_limits(gateway, options->limits);
    _exit(EXIT_FAILURE);
}

/* Runs the intermediate process. The gateway's first message reports the result, not this exit. */
static _Noreturn void enter_and_clone(const struct node_init *node_init, int socket)
{
    struct gateway_reply refused = {0};
    unshare(CLONE_FS); /* Entering a mount namespace requires unshared file system attributes. */
    if (setns(node_init->pidfd,
              CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC))
        refused.result = error_set(&refused.error, -errno,
                                   "cannot access the gateway's namespaces: %s", strerror(errno));
    long pid = refused.result ? 1 : syscall(SYS_clone, CLONE_PARENT | SIGCHLD, NULL, NULL, NULL, 0);
    if (pid == 0)
        gateway_main(&(struct gateway_options){.name = "lab-gateway"}, socket);
    if (pid < 0)
        refused.result = error_set(&refused.error, -errno, "cannot start the gateway's process: %s",
                                   strerror(errno));
    if (refused.result)
        (void)message_send(socket, &refused, sizeof(refused), NULL, 0);
    _exit(EXIT_SUCCESS);
}

int gateway_spawn(const struct node_init *node_init, int *socket, struct error *error)
{
    int pair[2];
    int result = message_pair(pair);
    if (result)
        return error_set(error, result, "socket: %s", strerror(-result));
    pid_t pid = fork();
    if (pid == 0)
        enter_and_clone(node_init, pair[1]);
    close(pair[1]);
    *socket = pair[0];
    if (pid > 0)
        return 0;
    result = error_set(error, -errno, "cannot start the gateway's process: %s", strerror(errno));
    close(pair[0]);
    return result;
}
