/* Chooses the address of a session's upstream.
 *
 * Theory of operation. If the upstream is a name, the session has no socket until the name is
 * resolved. After a failed lookup, the next datagram retries.
 *
 * UDP has no handshake, and a server need not reply, so silence says nothing about an address. A
 * session therefore uses the first address that it has a route to, and leaves it only when it is
 * refused (ICMP port unreachable) before the upstream has ever replied. The name is then resolved
 * again, so that a session stores no list, and the next address is chosen.
 *
 * A client may send just one datagram. So the session keeps copies of its first datagrams for
 * TRIAL_NS (flow.c), and sends them again to the next address. When every address has refused, the
 * copies are dropped, and the session is back at the address where it began. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/datagram/internal.h"
#include "proxy/io/socket.h"

#define TRIAL_NS NS_PER_S

static void log_failure(struct datagram_session *session, const char *reason)
{
    struct datagram_listener *listener = session->listener;
    const struct route_spec *spec = listener->spec;
    char place[FAULT_PLACE_MAX];
    fault_plan_place(session->plane->plan, spec->slot, session->node, spec->to, place);
    upstream_log_failure(&listener->failures, spec, place, reason,
                         loop_now_ns(session->plane->loop));
}

static void close_socket(struct datagram_session *session)
{
    int fd = session->watch.fd;
    if (!session->watch.loop)
        return;
    loop_watch_remove(&session->watch);
    close(fd);
    session->watch.fd = -1;
}

/* Gives the session a socket that is connected to port 0 of the host, so that it receives from all
 * ports. Returns 0 or -errno. If no such socket can be made, the session keeps the one that it
 * has. */
[[nodiscard]]
static int connect_to(struct datagram_session *session, const struct address *upstream)
{
    struct address host = *upstream;
    address_set_port(&host, 0);
    int fd = socket_connect_datagram(&host, NULL);
    session->plane->lacked_session |= fd == -EAGAIN || fd == -EMFILE;
    if (fd < 0)
        return fd;
    datagram_socket_prepare(fd, NULL);
    close_socket(session);
    int code = loop_watch_add(session->plane->loop, &session->watch, fd, EPOLLIN,
                              datagram_session_on_event);
    if (code < 0) {
        close(fd);
        session->watch.fd = -1;
        return code;
    }
    session->upstream = *upstream;
    session->overflowed = 0;
    return 0;
}

static void end_trial(struct datagram_session *session)
{
    loop_timer_cancel(&session->trial.timer);
    datagram_flow_release_copies(&session->flows[DATAGRAM_UP]);
    session->trial.refusals = 0;
    session->trial.keeps = session->trial.refused = false;
}

static void on_first_addresses(struct resolver_waiter *waiter, const struct address *addresses,
                               size_t count, int code)
{
    struct datagram_session *session = loop_container(waiter, struct datagram_session, waiter);
    struct datagram_flow *flow = &session->flows[DATAGRAM_UP];
    const struct route_spec *spec = session->listener->spec;
    for (size_t i = 0; i < count && !session->watch.loop; i++) {
        struct address upstream = addresses[i];
        address_set_port(&upstream, spec->upstream_port);
        if (i == 0 || !upstream_is_own_listener(spec, &upstream))
            code = connect_to(session, &upstream);
    }
    if (session->watch.loop) {
        session->trial.open = session->trial.keeps = count > 1;
        datagram_flow_resume(flow);
        return;
    }
    log_failure(session, resolver_explain(code));
    relaxed_add(&flow->counters->refused, 1);
    datagram_flow_drop_waiting(flow, FAULT_CAUSE_QUEUE);
}

static int compare_hosts(const struct address *a, const struct address *b)
{
    uint8_t first[16] = {0}, second[16] = {0};
    address_get_ipv6(a, first);
    address_get_ipv6(b, second);
    return memcmp(first, second, sizeof(first));
}

/* Returns the address that follows `current` in numeric order, and wraps around. This visits every
 * address even if the name server rotates its answers. */
static const struct address *successor(const struct address *addresses, size_t count,
                                       const struct address *current)
{
    const struct address *lowest = addresses, *next = NULL;
    /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): There is an address. */
    for (const struct address *address = addresses; address < addresses + count; address++) {
        if (compare_hosts(address, lowest) < 0)
            lowest = address;
        if (compare_hosts(address, current) > 0 && (!next || compare_hosts(address, next) < 0))
            next = address;
    }
    return next ? next : lowest;
}

static void on_other_addresses(struct resolver_waiter *waiter, const struct address *addresses,
                               size_t count, int code)
{
    struct datagram_session *session = loop_container(waiter, struct datagram_session, waiter);
    const struct route_spec *spec = session->listener->spec;
    struct address upstream = session->upstream;
    for (size_t i = 0; i < count; i++) {
        upstream = *successor(addresses, count, &upstream);
        address_set_port(&upstream, spec->upstream_port);
        session->trial.refusals++;
        if (!upstream_is_own_listener(spec, &upstream) && connect_to(session, &upstream) == 0)
            break;
    }
    if (session->trial.refusals >= count || !session->watch.loop) {
        log_failure(session, count ? strerror(ECONNREFUSED) : resolver_explain(code));
        datagram_flow_report_refusal(&session->flows[DATAGRAM_UP]);
        end_trial(session);
    }
    session->trial.keeps = true;
    session->trial.refused = false;
    datagram_flow_send_copies(&session->flows[DATAGRAM_UP]);
}

static void on_trial_timer(struct loop_timer *timer)
{
    struct datagram_session *session = loop_container(timer, struct datagram_session, trial.timer);
    if (!session->trial.refused)
        end_trial(session);
    else if (!session->waiter.lookup)
        resolver_wait(session->plane->resolver, &session->waiter,
                      session->listener->spec->upstream_name, on_other_addresses);
}

bool datagram_upstream_begin(struct datagram_session *session)
{
    const struct route_spec *spec = session->listener->spec;
    session->trial.timer.fn = on_trial_timer;
    int code = spec->upstream.length > 0 ? connect_to(session, &spec->upstream) : 0;
    if (code < 0)
        log_failure(session, strerror(-code));
    return code == 0;
}

void datagram_upstream_resolve(struct datagram_session *session)
{
    if (!session->waiter.lookup)
        resolver_wait(session->plane->resolver, &session->waiter,
                      session->listener->spec->upstream_name, on_first_addresses);
}

void datagram_upstream_await_refusal(struct datagram_session *session)
{
    struct loop *loop = session->plane->loop;
    if (!session->trial.timer.loop && !session->trial.refused)
        loop_timer_set(loop, &session->trial.timer, loop_now_ns(loop) + TRIAL_NS);
}

/* A timer replaces the upstream socket later, because the caller may still be using it. */
void datagram_upstream_refused(struct datagram_session *session)
{
    struct loop *loop = session->plane->loop;
    if (!session->trial.open) {
        log_failure(session, strerror(ECONNREFUSED));
        datagram_flow_report_refusal(&session->flows[DATAGRAM_UP]);
        return;
    }
    session->trial.refused = true;
    loop_timer_set(loop, &session->trial.timer, loop_now_ns(loop));
}

void datagram_upstream_settle(struct datagram_session *session)
{
    resolver_cancel(&session->waiter);
    end_trial(session);
    session->trial.open = false;
}

void datagram_upstream_end(struct datagram_session *session)
{
    datagram_upstream_settle(session);
    close_socket(session);
}
