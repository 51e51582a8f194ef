/* Theory of operation. Sessions are in a fixed table, hashed by client address and route, and
 * listed by last use. The oldest is checked when it may have expired. A session stays in use while
 * it holds datagrams that will leave (under a delay longer than the expiry), but expires if they
 * never will (under a rate of 0).
 *
 * A route may hold at most one session more than remain free. n crowded routes therefore get
 * 1/(n+1) of the table each, and a flood of senders on one route leaves room for the others.
 *
 * A session sends from its own socket, so that replies can be matched to it. Replies leave from the
 * address to which the client sent. */
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/base/relaxed.h"
#include "proxy/datagram/internal.h"
#include "proxy/io/socket.h"

/* Extracts the bytes that identify a peer, without padding: family, port and host. */
static size_t peer_key(const struct address *peer, uint64_t key[4])
{
    key[0] = (uint64_t)peer->storage.ss_family << 16 | address_port(peer);
    if (peer->storage.ss_family == AF_INET) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)&peer->storage;
        key[1] = in->sin_addr.s_addr;
        return 2;
    }
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)(const void *)&peer->storage;
    memcpy(&key[1], &in6->sin6_addr, 16);
    key[3] = in6->sin6_scope_id;
    return 4;
}

static uint64_t peer_hash(const struct datagram_listener *listener, const struct address *peer)
{
    uint64_t key[4];
    size_t count = peer_key(peer, key);
    uint64_t hash = listener->spec->slot;
    for (size_t i = 0; i < count; i++)
        hash = random_key_fold(hash, key[i]);
    return hash;
}

static bool same_peer(const struct address *a, const struct address *b)
{
    uint64_t key_a[4], key_b[4];
    size_t count_a = peer_key(a, key_a), count_b = peer_key(b, key_b);
    return count_a == count_b && memcmp(key_a, key_b, count_a * sizeof(key_a[0])) == 0;
}

static struct datagram_session **bucket_of(struct datagram_plane *plane, uint64_t hash)
{
    return &plane->buckets[hash & plane->bucket_mask];
}

struct datagram_session *datagram_session_find(struct datagram_listener *listener,
                                               const struct address *peer)
{
    uint64_t hash = peer_hash(listener, peer);
    struct datagram_session *session = *bucket_of(listener->plane, hash);
    while (session && (session->hash != hash || session->listener != listener ||
                       !same_peer(&session->peer, peer)))
        session = session->next;
    return session;
}

static void age_remove(struct datagram_session *session)
{
    struct datagram_plane *plane = session->plane;
    if (session->newer)
        session->newer->older = session->older;
    else
        plane->newest = session->older;
    if (session->older)
        session->older->newer = session->newer;
    else
        plane->oldest = session->newer;
}

static void age_push(struct datagram_session *session)
{
    struct datagram_plane *plane = session->plane;
    session->newer = NULL;
    session->older = plane->newest;
    if (plane->newest)
        plane->newest->newer = session;
    else
        plane->oldest = session;
    plane->newest = session;
}

void datagram_session_touch(struct datagram_session *session)
{
    uint64_t now_ns = loop_now_ns(session->plane->loop);
    if (session->used_ns == now_ns)
        return;
    session->used_ns = now_ns;
    age_remove(session);
    age_push(session);
}

static uint16_t session_from(struct datagram_session *session)
{
    const struct route_table *table = session->plane->table;
    const struct route_spec *spec = session->listener->spec;
    if (!spec->from_peer)
        return spec->from;
    if (session->sources_serial != table->sources_serial) {
        session->sources_serial = table->sources_serial;
        session->node = route_find_source(table, &session->peer);
    }
    return session->node;
}

/* Logs the faults that affect each flow, if they have changed. */
static void report_flows(struct datagram_session *session)
{
    char faults[FAULT_SUMMARY_MAX];
    for (int i = 0; i < DATAGRAM_FLOWS; i++) {
        struct datagram_flow *flow = &session->flows[i];
        if (fault_pipeline_report(flow->pipeline_ready ? flow->pipeline : NULL, flow->cut,
                                  &flow->logged, faults))
            log_report(session->number, "%s is affected by %s",
                       flow->upstream ? "client to server" : "server to client", faults);
    }
}

void datagram_session_apply(struct datagram_session *session)
{
    struct datagram_flow *up = &session->flows[DATAGRAM_UP], *down = &session->flows[DATAGRAM_DOWN];
    const struct fault_plan *plan = session->plane->plan;
    const struct route_spec *spec = session->listener->spec;
    struct fault_entry up_entries[FAULT_CHAIN_MAX], down_entries[FAULT_CHAIN_MAX];
    uint16_t from = session_from(session), to = spec->to;
    size_t up_count = fault_plan_chain(plan, from, to, spec->slot, RULESET_UPSTREAM, up_entries);
    size_t down_count =
        fault_plan_chain(plan, to, from, spec->slot, RULESET_DOWNSTREAM, down_entries);
    if (up_count + down_count > 0 && !up->pipeline_ready) {
        datagram_flow_start(up);
        datagram_flow_start(down);
    }
    datagram_flow_apply(up, from, to, up_entries, up_count);
    datagram_flow_apply(down, to, from, down_entries, down_count);
    if (log_shows(LOG_LEVEL_DEBUG))
        report_flows(session);
}

/* Reads one batch from the upstream, and returns its size. Consecutive datagrams from one port are
 * forwarded together. */
static unsigned session_read(void *context)
{
    struct datagram_session *session = context;
    struct datagram_plane *plane = session->plane;
    struct datagram_flow *flow = &session->flows[DATAGRAM_DOWN];
    uint32_t lost;
    unsigned count = datagram_receive(plane, session->watch.fd, &session->overflowed, &lost);
    relaxed_add(&flow->counters->dropped[FAULT_CAUSE_QUEUE], lost);
    if (count > 0 && session->trial.open)
        datagram_upstream_settle(session);
    datagram_count_received(plane, session->route_slot, DATAGRAM_DOWN, plane->views, count);
    for (unsigned begin = 0, end; begin < count; begin = end) {
        uint16_t port = address_port(&plane->peers[begin]);
        for (end = begin + 1; end < count && address_port(&plane->peers[end]) == port; end++)
            ;
        datagram_flow_take(flow, port == address_port(&session->upstream) ? 0 : port,
                           plane->views + begin, end - begin);
    }
    return count;
}

void datagram_session_on_event(struct loop_watch *watch, uint32_t events)
{
    struct datagram_session *session = loop_container(watch, struct datagram_session, watch);
    if ((events & EPOLLERR) && socket_take_error(watch->fd) == -ECONNREFUSED) {
        relaxed_add(&session->flows[DATAGRAM_UP].counters->refused, 1);
        datagram_upstream_refused(session);
    }
    if (!(events & EPOLLIN))
        return;
    session_read(session);
}

void datagram_session_drain(struct datagram_session *session, const struct datagram_change *change)
{
    uint16_t node = session_from(session), to = session->listener->spec->to;
    if (session->watch.loop && datagram_plane_heals(session->plane, change, to, node))
        datagram_plane_drain(session->watch.fd, session_read, session);
    if (session->relay_ports && datagram_plane_heals(session->plane, change, node, to))
        datagram_relay_ports_drain(session);
}

/* Numbers sessions separately for each source node, so that other nodes' traffic cannot change a
 * session's number. Workers that share a route also share its counters. */
static uint64_t next_ordinal(struct datagram_listener *listener, uint16_t node)
{
    uint16_t row = node < ROUTE_NODE_SLOTS ? node : ROUTE_NODE_SLOTS - 1;
    _Atomic uint32_t *shared = listener->spec->ordinals;
    return shared ? atomic_fetch_add_explicit(&shared[row], 1, memory_order_relaxed)
                  : listener->ordinals[row]++;
}

static void session_init(struct datagram_session *session, struct datagram_listener *listener,
                         const struct address *peer, const struct address *local)
{
    struct datagram_plane *plane = listener->plane;
    size_t index = (size_t)(session - plane->sessions);
    *session = (struct datagram_session){
        .plane = plane, .listener = listener, .peer = *peer, .local = *local};
    session->waiting_end = &session->waiting;
    session->route_slot = listener->spec->slot;
    session->serial = listener->serial;
    session->hash = peer_hash(listener, peer);
    session->begun_version = fault_plan_version(plane->plan);
    session->begun_ns = session->used_ns = loop_now_ns(plane->loop);
    session->sources_serial = plane->table->sources_serial;
    session->node =
        listener->spec->from_peer ? route_find_source(plane->table, peer) : listener->spec->from;
    session->ordinal = next_ordinal(listener, session->node);
    session->number = log_number();
    for (int i = 0; i < DATAGRAM_FLOWS; i++)
        datagram_flow_init(&session->flows[i], session, i == DATAGRAM_UP,
                           &plane->pipelines[2 * index + (size_t)i]);
    session->flows[DATAGRAM_UP].healed_ns = listener->healed_ns;
}

static void report_arrival(const struct datagram_session *session)
{
    const struct route_spec *spec = session->listener->spec;
    char peer[ADDRESS_TEXT_MAX], place[FAULT_PLACE_MAX];
    log_report(session->number, "started from %s on %s", address_format(&session->peer, peer),
               fault_plan_place(session->plane->plan, spec->slot, session->node, spec->to, place));
}

static void session_free(struct datagram_session *session)
{
    struct datagram_plane *plane = session->plane;
    assert(!session->waiting && !session->relay_ports && session->listener->session_count > 0);
    descriptors_give(plane->descriptors, 1);
    session->listener->session_count--;
    plane->free_count++;
    session->listener = NULL;
    session->next = plane->free;
    plane->free = session;
}

struct datagram_session *datagram_session_begin(struct datagram_listener *listener,
                                                const struct address *peer,
                                                const struct address *local)
{
    struct datagram_plane *plane = listener->plane;
    struct datagram_session *session = plane->free;
    if (!session || listener->session_count > plane->free_count ||
        !descriptors_take(plane->descriptors, 1)) {
        plane->lacked_session = true;
        return NULL;
    }
    plane->free = session->next;
    plane->free_count--;
    if (!plane->free && plane->free_count > 0)
        plane->free = &plane->sessions[plane->listed++];
    listener->session_count++;
    session_init(session, listener, peer, local);
    if (!datagram_upstream_begin(session)) {
        session_free(session);
        return NULL;
    }
    struct datagram_session **bucket = bucket_of(plane, session->hash);
    session->next = *bucket;
    *bucket = session;
    age_push(session);
    if (log_shows(LOG_LEVEL_DEBUG))
        report_arrival(session);
    datagram_session_apply(session);
    relaxed_add(&session->flows[DATAGRAM_UP].counters->connections, 1);
    relaxed_add(&plane->counters->routes[session->route_slot].connections, 1);
    relaxed_add(&plane->open_count, 1);
    relaxed_add(&plane->total_count, 1);
    if (!plane->idle_timer.loop)
        loop_timer_set(plane->loop, &plane->idle_timer, session->used_ns + plane->idle_ns);
    return session;
}

void datagram_session_end(struct datagram_session *session, const char *why)
{
    struct datagram_plane *plane = session->plane;
    struct datagram_session **link = bucket_of(plane, session->hash);
    assert(session->listener != NULL);
    log_report(session->number, "ended after %.3f s: %s",
               (double)(loop_now_ns(plane->loop) - session->begun_ns) / NS_PER_S, why);
    datagram_upstream_end(session);
    for (int i = 0; i < DATAGRAM_FLOWS; i++)
        datagram_flow_discard(&session->flows[i]);
    datagram_relay_ports_end(session);
    while (*link != session)
        link = &(*link)->next;
    *link = session->next;
    age_remove(session);
    relaxed_add(&plane->counters->routes[session->route_slot].ended, 1);
    session_free(session);
    relaxed_add(&plane->open_count, (uint64_t)-1);
}
