/* Manages the listening sockets of a plane's routes.
 *
 * All listeners stop accepting when the table is full or descriptors run out, and resume when a
 * connection ends. The kernel's backlog applies backpressure meanwhile. Some descriptors are
 * reserved for others, mainly the control API. An accepted descriptor has the lowest free number,
 * which shows how many are in use.
 *
 * A listener whose route refuses every connection is shut down. The kernel then refuses for it, and
 * the port stays reserved until it listens again. Those refusals cannot be counted. With
 * count_first, the listener therefore holds SYNs until it has counted one. It refuses that client
 * through a raw socket if it may, and otherwise the kernel refuses the retransmission. */
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include <linux/netlink.h>

#include "proxy/base/kernel.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/handover.h"
#include "proxy/io/socket.h"
#include "proxy/stream/internal.h"

#define ACCEPT_RETRY_NS (100 * NS_PER_MS)
#define ATTEMPT_POLL_NS (10 * NS_PER_MS)
#define ACCEPT_LOG_NS (10 * NS_PER_S)

static void listener_watch(struct stream_listener *listener);

static void set_accepting(struct stream_plane *plane, bool accepting)
{
    plane->accept_paused = !accepting;
    for (uint32_t i = 0; i < plane->listeners_end; i++) {
        struct stream_listener *listener = &plane->listeners[i];
        if (listener->watch.loop)
            loop_watch_modify(&listener->watch, accepting ? EPOLLIN : 0u);
        else if (accepting && listener->spec && !listener->refusing)
            listener_watch(listener);
    }
}

void stream_plane_resume_accept(struct stream_plane *plane)
{
    loop_timer_cancel(&plane->accept_timer);
    set_accepting(plane, true);
}

/* Ends held connections whose clients have left, which nothing else would notice before the heal.
 * They are harmless while there is room, and a half-closed client may still want a response. */
static void end_held_that_left(struct stream_plane *plane)
{
    struct stream_connection *next;
    for (struct stream_connection *connection = plane->live; connection; connection = next) {
        char byte;
        next = connection->next;
        int fd = connection->ends[STREAM_CLIENT].fd;
        if (connection->state == STREAM_HELD && fd >= 0 &&
            recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
            stream_connection_end(connection, false, "the client disconnected");
    }
}

void stream_plane_on_accept_timer(struct loop_timer *timer)
{
    struct stream_plane *plane = loop_container(timer, struct stream_plane, accept_timer);
    end_held_that_left(plane);
    stream_plane_resume_accept(plane);
}

/* Stops accepting until a connection ends. A timer also retries, because another worker may free
 * descriptors. */
static void pause_accepting(struct stream_plane *plane, const char *why)
{
    uint64_t now_ns = loop_now_ns(plane->loop);
    if (plane->accept_logged_ns == 0 || now_ns - plane->accept_logged_ns >= ACCEPT_LOG_NS) {
        log_warn("accept: %s; trying again when a connection ends", why);
        plane->accept_logged_ns = now_ns;
    }
    atomic_store_explicit(&plane->limit_reached, stream_plane_open(plane), memory_order_relaxed);
    set_accepting(plane, false);
    loop_timer_set(plane->loop, &plane->accept_timer, now_ns + ACCEPT_RETRY_NS);
}

/* Accepts a batch of connections. Returns whether more may be waiting. */
static bool listener_accept(struct stream_listener *listener)
{
    struct stream_plane *plane = listener->plane;
    for (int i = 0; i < STREAM_ACCEPTS; i++) {
        struct address peer = {0};
        if (!plane->free) {
            pause_accepting(plane, "the connection table is full");
            return false;
        }
        if (!descriptors_take(plane->descriptors, STREAM_ENDS)) {
            pause_accepting(plane, "out of file descriptors for connections");
            return false;
        }
        int server = -1;
        int fd = listener->spec->is_handover ? handover_accept(listener->watch.fd, &server)
                                             : socket_accept(listener->watch.fd, &peer);
        if (fd >= 0) {
            if (listener->spec->follow_upstream) /* A hold may have begun during the handshake. */
                (void)socket_set_silent(fd, false);
            stream_connection_begin(listener, fd, server, &peer);
            continue;
        }
        descriptors_give(plane->descriptors, STREAM_ENDS);
        if (fd == -EAGAIN)
            return false;
        if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS || fd == -ENOMEM) {
            pause_accepting(plane, strerror(-fd));
            return false;
        }
        /* Any other error means that the client left before it was accepted. */
    }
    return true;
}

static void listener_on_event(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    listener_accept(loop_container(watch, struct stream_listener, watch));
}

static void listener_watch(struct stream_listener *listener)
{
    struct stream_plane *plane = listener->plane;
    if (listener->spec->fd < 0)
        return;
    int result = loop_watch_add(plane->loop, &listener->watch, listener->spec->fd,
                                plane->accept_paused ? 0u : EPOLLIN, listener_on_event);
    if (result) {
        log_warn("cannot watch the listener of route slot %u: %s; trying again",
                 listener->spec->slot, strerror(-result));
        loop_timer_set(plane->loop, &plane->accept_timer,
                       loop_now_ns(plane->loop) + ACCEPT_RETRY_NS);
    }
}

static void listener_open(struct stream_plane *plane, const struct route_spec *spec)
{
    struct stream_listener *listener = &plane->listeners[spec->slot];
    memset(listener, 0, sizeof(*listener));
    listener->plane = plane;
    listener->spec = spec;
    listener->serial = spec->serial;
    listener->seen = true;
    listener->loss_slot = FAULT_NO_ROUTE;
    listener->tcp = socket_is_tcp(spec->fd);
    if ((spec->is_handover || spec->follow_upstream) && !plane->filters)
        plane->filters = stream_filters_create(plane);
    if (spec->slot >= plane->listeners_end)
        plane->listeners_end = spec->slot + 1u;
    listener_watch(listener);
}

static void listener_refuse(struct stream_listener *listener)
{
    int result = socket_refuse(listener->spec->fd);
    if (result)
        return;                          /* Each connection will be accepted and reset instead. */
    loop_watch_remove(&listener->watch); /* epoll would keep reporting a hang-up. */
    listener->refusing = true;
    /* The kernel resets the MSS, so stream_plane_settle must set it again. */
    listener->small_segments = false;
    relaxed_add(&listener->plane->counters->routes[listener->spec->slot].refusing, 1);
}

static void listener_revive(struct stream_listener *listener)
{
    int result = socket_listen_again(listener->spec->fd);
    if (result) {
        log_error("route slot %u cannot listen again: %s; retrying at the next change",
                  listener->spec->slot, strerror(-result));
        return;
    }
    listener->refusing = false;
    relaxed_add(&listener->plane->counters->routes[listener->spec->slot].refusing, (uint64_t)-1);
    listener_watch(listener);
}

/* A container engine may translate a port of 127.0.0.1 on which no socket listens. */
bool stream_listener_lacks_server(const struct stream_listener *listener)
{
    const struct route_spec *spec = listener->spec;
    const struct address localhost = address_from_bytes((const uint8_t[]){127, 0, 0, 1}, 4, 0);
    if (spec->is_handover || spec->upstream.storage.ss_family != AF_INET ||
        !address_is_loopback(&spec->upstream) || address_same_host(&spec->upstream, &localhost))
        return false;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    bool is_closed =
        fd >= 0 && sock_diag_is_open(fd, 0, IPPROTO_TCP, &spec->upstream, &spec->upstream) == 0;
    kernel_close(&fd);
    return is_closed;
}

static void poll_attempt(struct loop_timer *timer)
{
    struct stream_listener *listener = loop_container(timer, struct stream_listener, attempt_timer);
    struct stream_plane *plane = listener->plane;
    if (!syn_hold_poll(&listener->hold)) {
        loop_timer_set(plane->loop, timer, loop_now_ns(plane->loop) + ATTEMPT_POLL_NS);
        return;
    }
    relaxed_add(&plane->counters->touched[listener->reject_slot], 1);
    bool is_live = !stream_listener_lacks_server(listener);
    relaxed_add(&plane->counters->significant[listener->reject_slot], is_live);
    struct fault_link_counters *link =
        fault_counters_link(plane->counters, listener->spec->from, listener->spec->to);
    relaxed_add(&link->dropped[FAULT_CAUSE_REJECT], 1);
    relaxed_add(&link->significant, is_live);
    listener_refuse(listener);
    if (listener->hold.raw >= 0) {
        struct syn_hold_clients clients;
        syn_hold_list(&listener->hold, &clients);
        syn_hold_refuse(&listener->hold, &clients);
    }
    stream_listener_end_hold(listener);
}

static void await_attempt(struct stream_listener *listener, uint16_t reject_slot)
{
    listener->reject_slot = reject_slot;
    listener->attempt_timer.fn = poll_attempt;
    syn_hold_begin(&listener->hold, listener->spec->fd);
    poll_attempt(&listener->attempt_timer);
}

static void stop_polling(struct stream_listener *listener)
{
    loop_timer_cancel(&listener->attempt_timer);
    loop_timer_cancel(&listener->follow_timer);
}

static bool listener_is_cut(const struct stream_listener *listener)
{
    const struct fault_plan *plan = listener->plane->plan;
    const struct route_spec *spec = listener->spec;
    uint16_t from = spec->from_peer ? ROUTE_NO_NODE : spec->from;
    return fault_plan_is_cut(plan, from, spec->to) || fault_plan_is_cut(plan, spec->to, from);
}

/* Returns whether a reject fault certainly applies to all connections of the route. It must be on
 * the route itself, or on its only link. A cut route is silent and refuses nothing. */
static bool listener_must_refuse(const struct stream_listener *listener, struct fault_entry *reject)
{
    const struct fault_plan *plan = listener->plane->plan;
    const struct route_spec *spec = listener->spec;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    uint16_t from = spec->from_peer ? ROUTE_NO_NODE : spec->from;
    if (listener_is_cut(listener))
        return false;
    size_t count = fault_plan_chain(plan, from, spec->to, spec->slot, RULESET_UPSTREAM, entries);
    for (size_t i = 0; i < count; i++)
        if (stream_fault_refuses_all(entries[i].spec)) {
            *reject = entries[i];
            return true;
        }
    return false;
}

/* Applies the active plan to the listening socket. */
static void listener_apply(struct stream_listener *listener)
{
    struct fault_entry reject = {0};
    bool refuse = listener_must_refuse(listener, &reject);
    stop_polling(listener);
    if (refuse && !listener->refusing && listener->tcp && reject.spec->reject.count_first) {
        await_attempt(listener, reject.slot);
        return;
    }
    if (refuse && !listener->refusing)
        listener_refuse(listener);
    else if (!refuse && listener->refusing)
        listener_revive(listener);
    if (refuse || listener_is_cut(listener) || !stream_listener_follow(listener))
        stream_listener_end_hold(listener);
}

/* Restores the socket's original state, because another route may reuse it. */
static void listener_leave(struct stream_listener *listener)
{
    if (listener->refusing)
        listener_revive(listener);
    stop_polling(listener);
    stream_listener_end_hold(listener);
    stream_listener_unfilter(listener);
    stream_listener_unannounce(listener);
    loop_watch_remove(&listener->watch);
    listener->spec = NULL;
}

/* Removed and changed listeners close before new ones open, because a new one may have the same
 * descriptor. */
static void apply_table(struct stream_plane *plane, const struct route_table *table)
{
    for (uint32_t i = 0; i < plane->listeners_end; i++)
        plane->listeners[i].seen = false;
    for (size_t i = 0; i < table->route_count; i++) {
        const struct route_spec *spec = &table->routes[i];
        struct stream_listener *listener = &plane->listeners[spec->slot];
        assert(spec->slot < ROUTE_SLOTS_MAX);
        if (listener->spec && listener->serial == spec->serial) {
            listener->seen = true;
            listener->spec = spec;
            if (spec->fd < 0)
                loop_watch_remove(&listener->watch);
        }
    }
    for (uint32_t i = 0; i < plane->listeners_end; i++)
        if (plane->listeners[i].spec && !plane->listeners[i].seen)
            listener_leave(&plane->listeners[i]);
    for (size_t i = 0; i < table->route_count; i++)
        if (!plane->listeners[table->routes[i].slot].spec)
            listener_open(plane, &table->routes[i]);
}

/* A client that waits to be accepted believes that it is connected under the active plan. When a
 * timeout fault is removed, its connection must therefore be closed too. A connection that
 * was handed over is already open at both ends, so it always begins under the active plan. */
static void accept_waiting(struct stream_plane *plane, bool all)
{
    for (uint32_t i = 0; i < plane->listeners_end && !plane->accept_paused; i++)
        while (plane->listeners[i].watch.loop && (all || plane->listeners[i].spec->is_handover) &&
               listener_accept(&plane->listeners[i]))
            ;
}

void stream_listeners_leave_plan(struct stream_plane *plane)
{
    if (plane->plan)
        accept_waiting(plane, fault_plan_has_type(plane->plan, RULESET_TIMEOUT));
}

void stream_listeners_apply(struct stream_plane *plane)
{
    apply_table(plane, plane->table);
    for (size_t i = 0; i < plane->table->route_count; i++)
        listener_apply(&plane->listeners[plane->table->routes[i].slot]);
}
