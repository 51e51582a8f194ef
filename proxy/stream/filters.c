/* Applies cuts and packet loss in the kernel, with filters on the plane's sockets.
 *
 * Theory of operation. A filter acts on a socket's input, which is the link client->server for the
 * client's socket, and server->client for the upstream's. Each direction therefore has one socket
 * whose filter drops all or some of it. A cut is also a stall (flow.c), which makes it exact, while
 * the filter keeps the kernel from replying, so that peers see silence. The listener's filter
 * handles new clients. It drops a SYN while the link is cut in either direction, and applies the
 * upstream direction's loss. If clients are identified by address, so are their SYNs, and a client
 * that is not a node suffers only the route's loss.
 *
 * If the process may not use filters, a route with handover or follow_upstream still makes its cuts
 * silent, with socket_set_silent.
 *
 * segments.c gives lossy links segments of an ordinary size.
 *
 * Applying a plan makes no system call. The filters follow in stream_plane_settle, once every
 * worker has the plan and before the control call returns. A later connection gets its filters when
 * it is accepted or dialled.
 *
 * Programs are cached by their effect, because a partition of many nodes needs only a few, each
 * attached to many sockets. An evicted program stays attached to its sockets.
 *
 * A socket loses its filter before it is closed. It may still have bytes to deliver, and nobody
 * could remove the filter afterwards, so its ACKs would be lost and the stream would end short.
 *
 * A peer that goes away sends one RST, which a filter may drop. After a heal, TCP therefore probes
 * whether the peer still exists. During the next cut, a timer stops the probes.
 *
 * The kernel counts a filter's drops per socket. The count is read when a filter is attached or
 * removed, and every COUNT_NS in between. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/filter.h"
#include "proxy/io/socket.h"
#include "proxy/stream/internal.h"

enum { PROGRAMS_MAX = 64, SOURCES_MAX = RULESET_NODES_MAX * RULESET_NODE_ADDRESSES_MAX };
/* The kernel's counts of drops are read at doubling intervals, so that even a short fault shows its
 * effect before it ends. */
#define COUNT_MIN_NS (25 * NS_PER_MS)
#define COUNT_MAX_NS (200 * NS_PER_MS)

/* A program is identified by a 128-bit hash of its effect. */
struct program_key {
    uint64_t words[2];
};

struct cached_program {
    struct program_key key;
    struct filter_program program;
    uint64_t used; /* the value of `uses` at its last use, or 0 in an empty slot */
};

struct stream_filters {
    struct cached_program programs[PROGRAMS_MAX];
    uint64_t uses, count_interval_ns;
    struct loop_timer timer;
    struct stream_plane *plane;
    struct filter_source sources[SOURCES_MAX]; /* scratch space */
    bool failed;                               /* A failure has already been logged. */
};

static void count_on_timer(struct loop_timer *timer);

struct stream_filters *stream_filters_create(struct stream_plane *plane)
{
    struct stream_filters *filters = calloc(1, sizeof(*filters));
    if (!filters)
        return NULL;
    filters->plane = plane;
    filters->timer.fn = count_on_timer;
    return filters;
}

void stream_filters_destroy(struct stream_filters *filters)
{
    if (!filters)
        return;
    loop_timer_cancel(&filters->timer);
    for (size_t i = 0; i < PROGRAMS_MAX; i++)
        if (filters->programs[i].used)
            filter_free(&filters->programs[i].program);
    free(filters);
}

static struct program_key fold(struct program_key key, uint64_t word)
{
    return (struct program_key){
        {random_key_fold(key.words[0], word), random_key_fold(key.words[1], ~word)}};
}

static bool same_key(struct program_key a, struct program_key b)
{
    return a.words[0] == b.words[0] && a.words[1] == b.words[1];
}

/* Returns the slot with this key, or else the least recently used one. */
static struct cached_program *find_slot(struct stream_filters *filters, struct program_key key)
{
    struct cached_program *oldest = &filters->programs[0];
    for (size_t i = 0; i < PROGRAMS_MAX; i++) {
        struct cached_program *slot = &filters->programs[i];
        if (slot->used && same_key(slot->key, key))
            return slot;
        if (slot->used < oldest->used)
            oldest = slot;
    }
    return oldest;
}

/* Returns the program for filters->sources, which applies loss_ppb to all other senders. Returns
 * NULL if it is too large. */
static const struct filter_program *get_program(struct stream_filters *filters,
                                                struct program_key key, uint32_t loss_ppb,
                                                uint32_t segment_bytes, size_t source_count)
{
    struct cached_program *slot = find_slot(filters, key);
    bool cached = slot->used && same_key(slot->key, key);
    if (!cached && slot->used)
        filter_free(&slot->program);
    if (!cached) {
        struct filter_spec spec = {.loss_ppb = loss_ppb, .segment_bytes = segment_bytes};
        slot->used = 0;
        if (source_count == 0)
            filter_compile(&spec, &slot->program);
        else if (filter_compile_sources(filters->sources, source_count, loss_ppb, &slot->program))
            return NULL;
        (void)filter_load(&slot->program); /* If this fails, attaching is merely slower. */
        slot->key = key;
    }
    slot->used = ++filters->uses;
    return &slot->program;
}

static void fail(struct stream_filters *filters, int code)
{
    if (!filters->failed)
        log_warn("cannot attach a socket filter (%s): on such sockets, a partition only stalls and "
                 "packet loss has no effect",
                 strerror(-code));
    filters->failed = true;
}

/* Attaches the program for this key. It removes the old filter if there is nothing to drop, and
 * also if attaching fails, because a filter must not outlive its cut. */
[[nodiscard]]
static int set_filter(struct stream_filters *filters, int fd, struct program_key key,
                      uint32_t loss_ppb, uint32_t segment_bytes, size_t source_count)
{
    if (loss_ppb == 0 && source_count == 0)
        return filter_detach(fd);
    const struct filter_program *program =
        get_program(filters, key, loss_ppb, segment_bytes, source_count);
    int result = program ? filter_attach(fd, program) : -E2BIG;
    if (result == -ENOMEM && filter_detach(fd) == 0) /* There may be room for only one filter. */
        result = filter_attach(fd, program);
    if (result) {
        fail(filters, result);
        (void)filter_detach(fd);
    }
    return result;
}

/* Reports a route whose sockets do not all have the filter that they should. */
static void note_refused(struct stream_listener *listener, bool *refused, bool now)
{
    struct fault_counters *counters = listener->plane->counters;
    if (*refused == now)
        return;
    uint64_t more = now ? 1 : (uint64_t)-1;
    relaxed_add(&counters->routes[listener - listener->plane->listeners].unfiltered, more);
    relaxed_add(&counters->unfiltered, more);
    *refused = now;
}

static struct program_key key_of_loss(uint32_t loss_ppb, uint32_t segment_bytes)
{
    return fold(fold((struct program_key){{1, 2}}, loss_ppb), segment_bytes);
}

/* --- probing --- */

/* Enables keep-alive probes, because the cut may have dropped a RST, which is never
 * retransmitted. */
static void start_probing(struct stream_end *end)
{
    if (!end->probing_prepared)
        socket_prepare_probing(end->fd);
    if (!end->probing)
        socket_set_probing(end->fd, true);
    end->probing_prepared = end->probing = true;
}

/* Probes must stop during a cut, because the peer cannot answer them. This function runs long
 * before the first probe is due. */
void stream_end_stop_probing(struct stream_end *end)
{
    if (end->probing)
        socket_set_probing(end->fd, false);
    end->probing = false;
}

/* --- counting --- */

/* Returns whether the filter has dropped more segments. */
static bool count_more(struct stream_plane *plane, int fd, int64_t *seen,
                       struct fault_link_counters *link, bool cut, uint16_t loss_slot)
{
    int64_t dropped = filter_dropped(fd);
    if (dropped <= *seen)
        return false;
    uint64_t more = (uint64_t)(dropped - *seen);
    *seen = dropped;
    relaxed_add(&link->dropped[cut ? FAULT_CAUSE_CUT : FAULT_CAUSE_LOSS], more);
    if (!cut && loss_slot < RULESET_FAULTS_MAX)
        relaxed_add(&plane->counters->touched[loss_slot], more);
    return true;
}

static void count_significant(struct stream_plane *plane, struct fault_link_counters *link,
                              bool cut, uint16_t loss_slot)
{
    relaxed_add(&link->significant, 1);
    if (!cut && loss_slot < RULESET_FAULTS_MAX)
        relaxed_add(&plane->counters->significant[loss_slot], 1);
}

/* A filter does not report what it has dropped. Data that it dropped is still in the peer's send
 * queue, unless a retransmission has just got through. A remote peer's queue is unknown. */
static bool may_have_dropped_data(const struct stream_end *end)
{
    const struct stream_connection *connection = end->connection;
    struct address own = {.length = sizeof(own.storage)}, peer = own;
    struct sock_diag_socket found;
    if (connection->is_handed_over && end == &connection->ends[STREAM_CLIENT])
        return false; /* The lab's switch has counted the client's packets. */
    if (end->filtered_ppb < RANDOM_PPB_ONE &&
        connection->active_ns + COUNT_MAX_NS >= loop_now_ns(connection->plane->loop))
        return true;
    if (getsockname(end->fd, (struct sockaddr *)&own.storage, &own.length) < 0 ||
        getpeername(end->fd, (struct sockaddr *)&peer.storage, &peer.length) < 0)
        return connection->state != STREAM_OPEN;
    /* A server whose socket is gone has reset the connection, as it does when keep-alives fail. */
    if (!sock_diag_find(&peer, &own, &found) || found.state == TCP_LISTEN)
        return end == &connection->ends[STREAM_SERVER] || !address_is_loopback(&peer) ||
               !sock_diag_find(&own, &peer, &found);
    bool has_fin = found.state != TCP_ESTABLISHED && found.state != TCP_CLOSE_WAIT;
    return found.unacknowledged > has_fin;
}

void stream_end_count_dropped(struct stream_end *end)
{
    struct stream_plane *plane = end->connection->plane;
    if (plane->filters && end->fd >= 0 && end->filtered_ppb > 0 &&
        count_more(plane, end->fd, &end->dropped_seen, end->in->counters, end->filtered_cut,
                   end->in->loss_slot) &&
        !end->connection->lacks_server && may_have_dropped_data(end))
        count_significant(plane, end->in->counters, end->filtered_cut, end->in->loss_slot);
}

/* If a listener has several sources, the sender of a dropped SYN is unknown. */
static void listener_count_dropped(struct stream_listener *listener)
{
    struct stream_plane *plane = listener->plane;
    const struct route_spec *spec = listener->spec;
    uint16_t from = spec->from_peer ? ROUTE_NO_NODE : spec->from;
    struct fault_link_counters *link = fault_counters_link(plane->counters, from, spec->to);
    if (listener->hold.is_active ||
        !count_more(plane, spec->fd, &listener->dropped_seen, link, listener->filtered_cut,
                    listener->loss_slot) ||
        stream_listener_lacks_server(listener))
        return;
    count_significant(plane, link, listener->filtered_cut, listener->loss_slot);
    /* If only the responses are cut, the dropped SYN stands for its SYN-ACK. */
    if (listener->filtered_cut && !fault_plan_is_cut(plane->plan, from, spec->to))
        relaxed_add(&fault_counters_link(plane->counters, spec->to, from)->significant, 1);
}

static void count_on_timer(struct loop_timer *timer)
{
    struct stream_filters *filters = loop_container(timer, struct stream_filters, timer);
    struct stream_plane *plane = filters->plane;
    bool any = false;
    for (struct stream_connection *connection = plane->live; connection;
         connection = connection->next)
        for (int i = 0; i < STREAM_ENDS; i++) {
            struct stream_end *end = &connection->ends[i];
            any |= end->filtered_ppb > 0;
            stream_end_count_dropped(end);
            if (end->filtered_cut)
                stream_end_stop_probing(end);
        }
    for (uint32_t i = 0; i < plane->listeners_end; i++)
        if (plane->listeners[i].spec && plane->listeners[i].filtered) {
            any = true;
            listener_count_dropped(&plane->listeners[i]);
        }
    if (filters->count_interval_ns < COUNT_MAX_NS)
        filters->count_interval_ns *= 2;
    if (any)
        loop_timer_set(plane->loop, timer, loop_now_ns(plane->loop) + filters->count_interval_ns);
}

static void count_from_now_on(struct stream_filters *filters)
{
    struct loop *loop = filters->plane->loop;
    if (filters->timer.loop)
        return;
    filters->count_interval_ns = COUNT_MIN_NS;
    loop_timer_set(loop, &filters->timer, loop_now_ns(loop) + COUNT_MIN_NS);
}

/* --- connections --- */

/* Returns the probability with which the socket should drop incoming segments. */
static uint32_t wanted_ppb(const struct stream_end *end)
{
    if (!end->connection->plane->may_filter)
        return end->in->cut && end->connection->has_silent_cuts ? RANDOM_PPB_ONE : 0;
    return end->in->cut ? RANDOM_PPB_ONE : end->in->loss_ppb;
}

static void end_filter(struct stream_end *end)
{
    struct stream_filters *filters = end->connection->plane->filters;
    uint32_t ppb = wanted_ppb(end);
    if (!filters || end->fd < 0 || !end->tcp)
        return;
    uint32_t segment_bytes = ppb > 0 && ppb < RANDOM_PPB_ONE ? stream_end_segment_bytes(end) : 0;
    if (ppb == end->filtered_ppb && segment_bytes == end->filtered_segment &&
        end->in->cut == end->filtered_cut && !end->inherited && !end->refused)
        return;
    stream_end_count_dropped(end);
    int result =
        filters->plane->may_filter
            ? set_filter(filters, end->fd, key_of_loss(ppb, segment_bytes), ppb, segment_bytes, 0)
            : socket_set_silent(end->fd, ppb > 0);
    note_refused(end->connection->listener, &end->refused, result != 0);
    if (result)
        ppb = 0;
    bool cut = ppb > 0 && end->in->cut;
    if (end->filtered_cut && !cut)
        start_probing(end);
    end->filtered_ppb = ppb;
    end->filtered_segment = segment_bytes;
    end->filtered_cut = cut;
    end->inherited = false;
    if (ppb > 0) {
        end->dropped_seen = filter_dropped(end->fd);
        count_from_now_on(filters);
    }
}

/* Parallel connection attempts get the same filter as the server socket. */
void stream_end_filter(struct stream_end *end)
{
    struct stream_race *race = end->connection->race;
    end_filter(end);
    if (race && end == &end->connection->ends[STREAM_SERVER])
        for (size_t i = 0; i < race->started; i++)
            if (race->ends[i].fd >= 0)
                end_filter(&race->ends[i]);
}

void stream_end_unfilter(struct stream_end *end)
{
    if (end->filtered_ppb > 0 && !end->connection->plane->may_filter)
        (void)socket_set_silent(end->fd, false);
    else if (end->filtered_ppb > 0 || end->inherited)
        (void)filter_detach(end->fd);
    note_refused(end->connection->listener, &end->refused, false);
    end->filtered_ppb = 0;
}

/* --- listeners --- */

/* Returns the mean loss rate of the faults that apply unconditionally to SYNs from `from`. */
static uint32_t syn_loss_ppb(const struct stream_listener *listener, uint16_t from, uint16_t *slot)
{
    const struct route_spec *spec = listener->spec;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    uint32_t ppb = 0;
    size_t count = fault_plan_chain(listener->plane->plan, from, spec->to, spec->slot,
                                    RULESET_UPSTREAM, entries);
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_fault *fault = entries[i].spec;
        if (fault->type != RULESET_LOSS || fault->spared_ppb || fault->first_connections ||
            fault->connection || fault->after_ns || fault->open_now ||
            ruleset_fault_needs_packets(fault))
            continue;
        if (ppb == 0)
            *slot = entries[i].slot;
        ppb = fault_loss_either_ppb(ppb, fault_loss_mean_ppb(fault));
    }
    return ppb;
}

/* Returns the probability with which SYNs from this node are dropped. */
static uint32_t syn_ppb(struct stream_listener *listener, uint16_t from, bool *cut, bool losses)
{
    const struct fault_plan *plan = listener->plane->plan;
    uint16_t to = listener->spec->to;
    *cut = fault_plan_is_cut(plan, from, to) || fault_plan_is_cut(plan, to, from);
    if (*cut)
        return RANDOM_PPB_ONE;
    return losses ? syn_loss_ppb(listener, from, &listener->loss_slot) : 0;
}

/* Fills filters->sources with the sources whose loss differs from others_ppb, and returns their
 * number. */
static size_t list_sources(struct stream_listener *listener, uint32_t others_ppb,
                           struct program_key *key)
{
    struct stream_filters *filters = listener->plane->filters;
    const struct route_table *table = listener->plane->table;
    size_t count = 0;
    *key = fold((struct program_key){{3, 4}}, others_ppb);
    for (size_t i = 0; i < table->source_count && count < SOURCES_MAX; i++) {
        const struct route_source *source = &table->sources[i];
        bool cut;
        uint32_t ppb = syn_ppb(listener, source->node, &cut, true);
        listener->filtered_cut |= cut;
        if (ppb == others_ppb)
            continue;
        filters->sources[count++] = (struct filter_source){.host = source->host, .loss_ppb = ppb};
        /* The table's serial and the source's index identify the host. */
        *key = fold(fold(*key, ppb), table->sources_serial << 20 ^ i);
    }
    return count;
}

/* Fills filters->sources with the addresses of these nodes, and returns their number. */
static size_t list_nodes(struct stream_filters *filters, const uint64_t nodes[FAULT_NODE_WORDS])
{
    const struct route_table *table = filters->plane->table;
    size_t count = 0;
    for (size_t i = 0; i < table->source_count && count < SOURCES_MAX; i++) {
        const struct route_source *source = &table->sources[i];
        if (nodes[source->node / 64] >> (source->node % 64) & 1)
            filters->sources[count++] =
                (struct filter_source){.host = source->host, .loss_ppb = RANDOM_PPB_ONE};
    }
    return count;
}

/* Works like list_sources in the common case of cuts without loss. The cache key is computed from
 * the unreachable nodes, so their addresses are listed only if the program is not cached. */
static size_t list_cut_sources(struct stream_listener *listener, struct program_key *key)
{
    struct stream_filters *filters = listener->plane->filters;
    uint64_t nodes[FAULT_NODE_WORDS], any = 0;
    fault_plan_cut_with(listener->plane->plan, listener->spec->to, nodes);
    *key = fold((struct program_key){{5, 6}}, listener->plane->table->sources_serial);
    for (size_t i = 0; i < FAULT_NODE_WORDS; i++) {
        *key = fold(*key, nodes[i]);
        any |= nodes[i];
    }
    if (!any)
        return 0;
    const struct cached_program *slot = find_slot(filters, *key);
    size_t count = slot->used && same_key(slot->key, *key) ? 1 : list_nodes(filters, nodes);
    listener->filtered_cut = count > 0;
    return count;
}

static void listener_filter(struct stream_listener *listener, bool losses)
{
    struct stream_filters *filters = listener->plane->filters;
    const struct route_spec *spec = listener->spec;
    struct program_key key;
    bool was_filtered = listener->filtered, cut = false;
    if (was_filtered)
        listener_count_dropped(listener);
    listener->filtered_cut = false;
    listener->loss_slot = FAULT_NO_ROUTE;
    uint32_t ppb = syn_ppb(listener, spec->from_peer ? ROUTE_NO_NODE : spec->from, &cut, losses);
    size_t sources = !spec->from_peer ? 0
                     : losses         ? list_sources(listener, ppb, &key)
                                      : list_cut_sources(listener, &key);
    if (sources == 0)
        key = key_of_loss(ppb, 0);
    listener->filtered_cut |= cut;
    bool filtered = sources > 0 || ppb > 0;
    if (!filtered && !was_filtered) {
        note_refused(listener, &listener->refused, false);
        return;
    }
    if (filtered && was_filtered && key.words[0] == listener->filter_key[0] &&
        key.words[1] == listener->filter_key[1])
        return;
    int result = set_filter(filters, spec->fd, key, ppb, 0, sources);
    note_refused(listener, &listener->refused, result != 0);
    listener->filtered = filtered && result == 0;
    memcpy(listener->filter_key, key.words, sizeof(listener->filter_key));
    if (listener->filtered) {
        listener->dropped_seen = filter_dropped(spec->fd);
        count_from_now_on(filters);
    }
}

void stream_listener_unfilter(struct stream_listener *listener)
{
    note_refused(listener, &listener->refused, false);
    if (!listener->filtered)
        return;
    listener_count_dropped(listener);
    (void)filter_detach(listener->spec->fd);
    listener->filtered = false;
}

void stream_plane_settle(struct stream_plane *plane)
{
    if (!plane->filters)
        return;
    bool losses = fault_plan_has_type(plane->plan, RULESET_LOSS);
    for (size_t i = 0; i < plane->table->route_count; i++) {
        struct stream_listener *listener = &plane->listeners[plane->table->routes[i].slot];
        if (!listener->tcp || !plane->may_filter)
            continue;
        stream_listener_announce(listener, losses);
        listener_filter(listener, losses);
    }
    for (struct stream_connection *connection = plane->live; connection;
         connection = connection->next)
        for (int i = 0; i < STREAM_ENDS; i++)
            stream_end_filter(&connection->ends[i]);
}
