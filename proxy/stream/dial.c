/* Dials the upstream of a connection.
 *
 * Theory of operation. A connection is HELD while its link is cut or its accept delay is not over.
 * It is then DIALLING. If the upstream is a name, it is resolved for each connection.
 *
 * Several addresses race as in RFC 8305, section 5. The next attempt starts when one fails, or
 * ATTEMPT_DELAY_NS after the previous one, which goes on meanwhile. The first upstream that answers
 * wins, and the other attempts are closed. An attempt uses the connection's server end if that is
 * free, so a first address that works costs no additional system call. Otherwise it uses an end of
 * the race, which becomes the server end if it wins. Races come from a fixed table.
 *
 * The last failure resets the client, or closes it if the route says so. (A reset can make the
 * client's connect fail, which breaks clients that connect to check that the route exists.) An
 * upstream that accepted the connection and then reset it has not failed: its reset is forwarded
 * like any other.
 *
 * A cut that comes meanwhile postpones the dial, unless the upstream has already answered, because
 * a retransmitted SYN, another attempt or the news of a failure would cross the cut. The connection
 * is HELD again, and it is dialled afresh when the link heals.
 *
 * An upstream on the same machine usually answers within the call of connect. Its connection then
 * opens at once, without a turn of the loop.
 *
 * A socket gets its filter before its SYN is sent, so that loss also applies to the SYN-ACK. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "proxy/io/socket.h"
#include "proxy/stream/internal.h"

#define ATTEMPT_DELAY_NS (250 * NS_PER_MS)

static void advance(struct stream_connection *connection);

static struct stream_end *server_of(struct stream_connection *connection)
{
    return &connection->ends[STREAM_SERVER];
}

static bool is_cut(const struct stream_connection *connection)
{
    return connection->flows[STREAM_UP].cut || connection->flows[STREAM_DOWN].cut;
}

static void give_up(struct stream_connection *connection, const char *reason)
{
    struct stream_listener *listener = connection->listener;
    const struct route_spec *spec = listener->spec;
    char place[FAULT_PLACE_MAX];
    fault_plan_place(connection->plane->plan, spec->slot, connection->node, spec->to, place);
    upstream_log_failure(&listener->failures, spec, place, reason,
                         loop_now_ns(connection->plane->loop));
    relaxed_add(&connection->flows[STREAM_UP].counters->refused, 1);
    stream_listener_note_unreached(listener);
    stream_connection_end(connection, !spec->close_unreached, "its upstream is unreachable");
}

/* --- attempts --- */

/* Closes a connection attempt. A parallel attempt also returns its descriptor to the budget,
 * because it is additional to the two that each connection reserves. */
static void attempt_close(struct stream_end *end)
{
    if (end->fd >= 0 && end != server_of(end->connection))
        descriptors_give(end->connection->plane->descriptors, 1);
    stream_end_close(end, false);
}

static void attempt_on_event(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    stream_end_dialled(loop_container(watch, struct stream_end, watch));
}

/* With the upstream's own port, both ends could have the same address. SO_REUSEADDR lets a listener
 * have the port too. It is set late, so that bind still skips the ports that are in use. */
[[nodiscard]]
static int connect_from_spare_port(struct stream_plane *plane, int fd,
                                   const struct address *address)
{
    static const uint8_t any[16];
    size_t host_size = address->storage.ss_family == AF_INET ? 4 : sizeof(any);
    for (unsigned i = 0; i < plane->spare_port_count; i++) {
        unsigned port =
            plane->first_spare_port + plane->next_spare_port++ % plane->spare_port_count;
        struct address source = address_from_bytes(any, host_size, (uint16_t)port);
        if (port == address_port(address) ||
            bind(fd, (const struct sockaddr *)&source.storage, source.length) < 0)
            continue;
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
        return socket_start_connect(fd, address);
    }
    plane->lacked_port = true;
    return -EADDRNOTAVAIL;
}

/* Starts connecting to the address. Returns 0, or closes the socket and returns -errno. */
[[nodiscard]]
static int attempt_start(struct stream_connection *connection, struct stream_end *end,
                         const struct address *address)
{
    struct stream_plane *plane = connection->plane;
    bool is_server = end == server_of(connection);
    int fd = socket_open_stream(address->storage.ss_family, NULL);
    if (fd < 0 && !is_server)
        descriptors_give(plane->descriptors, 1);
    if (fd < 0)
        return fd;
    *end = (struct stream_end){.fd = fd,
                               .in = &connection->flows[STREAM_DOWN],
                               .out = &connection->flows[STREAM_UP],
                               .connection = connection,
                               .tcp = address->storage.ss_family != AF_UNIX};
    if (end->tcp)
        socket_mark_relayed(fd);
    stream_end_announce(end);
    stream_end_filter(end);
    int code = socket_start_connect(fd, address);
    if (code == -EADDRNOTAVAIL && plane->spare_port_count)
        code = connect_from_spare_port(plane, fd, address);
    if (code == 0 && !is_server)
        code = loop_watch_add(plane->loop, &end->watch, fd, EPOLLOUT, attempt_on_event);
    if (code < 0)
        attempt_close(end);
    return code;
}

/* Returns whether the socket of any attempt satisfies `test`. NULL accepts every socket. */
static bool has_attempt(struct stream_connection *connection, bool (*test)(int fd))
{
    const struct stream_race *race = connection->race;
    for (size_t i = 0; race && i < race->started; i++)
        if (race->ends[i].fd >= 0 && (!test || test(race->ends[i].fd)))
            return true;
    int fd = server_of(connection)->fd;
    return fd >= 0 && (!test || test(fd));
}

/* Notes why an attempt failed. The first failure is the one that the warning reports, because it
 * belongs to the preferred address. */
static void note_failure(struct stream_connection *connection, int code)
{
    stream_report(connection, "cannot connect to its upstream: %s", strerror(-code));
    if (connection->dial_error == 0)
        connection->dial_error = code;
}

/* --- the race --- */

static void race_on_timer(struct loop_timer *timer)
{
    advance(loop_container(timer, struct stream_race, timer)->connection);
}

static void race_begin(struct stream_connection *connection, const struct address *addresses,
                       size_t count)
{
    struct stream_plane *plane = connection->plane;
    struct stream_race *race = plane->free_races;
    if (race)
        plane->free_races = race->next;
    else
        race = &plane->races[plane->races_used++];
    assert(plane->races_used <= plane->connections_max);
    race->connection = connection;
    race->timer = (struct loop_timer){.fn = race_on_timer};
    race->count = count;
    race->started = 0;
    memcpy(race->addresses, addresses, count * sizeof(*addresses));
    connection->race = race;
}

void stream_connection_stop_dialling(struct stream_connection *connection)
{
    struct stream_race *race = connection->race;
    resolver_cancel(&connection->waiter);
    if (!race)
        return;
    for (size_t i = 0; i < race->started; i++)
        attempt_close(&race->ends[i]);
    loop_timer_cancel(&race->timer);
    race->next = connection->plane->free_races;
    connection->plane->free_races = race;
    connection->race = NULL;
}

/* Tries addresses until an attempt is under way or none is left. If there is no descriptor for a
 * parallel attempt, the address is left for the next call. */
static void race_start_next(struct stream_race *race)
{
    struct stream_connection *connection = race->connection;
    const struct route_spec *spec = connection->listener->spec;
    while (race->started < race->count) {
        struct address *address = &race->addresses[race->started];
        struct stream_end *end = &race->ends[race->started];
        end->fd = -1;
        end->connection = connection;
        address_set_port(address, spec->upstream_port);
        if (race->started > 0 && upstream_is_own_listener(spec, address)) {
            race->started++;
            continue;
        }
        if (server_of(connection)->fd < 0)
            end = server_of(connection);
        else if (!descriptors_take(connection->plane->descriptors, 1))
            return;
        race->started++;
        int code = attempt_start(connection, end, address);
        if (code == 0)
            return;
        note_failure(connection, code);
    }
}

/* Opens the connection. An error means that the upstream has reset it after accepting it. */
static void finish(struct stream_connection *connection, int error)
{
    struct stream_end *server = server_of(connection);
    stream_connection_stop_dialling(connection);
    connection->lacks_server = false;
    stream_connection_enter(connection, STREAM_OPEN);
    stream_end_filter(server); /* The segment size is known now. */
    /* Most clients have sent their request by now. */
    if (error ? stream_end_broken(server) : stream_flow_read(&connection->flows[STREAM_UP]))
        stream_connection_update(connection);
}

/* Watches a new attempt of the server end. Returns whether the connection is still dialling. */
static bool await_answer(struct stream_end *server)
{
    bool has_answer = socket_is_connected(server->fd);
    if (stream_end_watch(server, has_answer ? EPOLLIN : EPOLLOUT) < 0) {
        stream_connection_end(server->connection, true, "its socket cannot be watched");
        return false;
    }
    if (has_answer)
        finish(server->connection, 0);
    return !has_answer;
}

/* Starts the next attempt if there is one, and gives up when all have failed. */
static void advance(struct stream_connection *connection)
{
    struct loop *loop = connection->plane->loop;
    struct stream_race *race = connection->race;
    struct stream_end *server = server_of(connection);
    if (race && !is_cut(connection))
        race_start_next(race);
    if (!has_attempt(connection, NULL)) {
        give_up(connection, strerror(-connection->dial_error));
        return;
    }
    if (server->fd >= 0 && !server->watch.loop && !await_answer(server))
        return;
    if (race && race->started < race->count)
        loop_timer_set(loop, &race->timer, loop_now_ns(loop) + ATTEMPT_DELAY_NS);
    stream_connection_update(connection);
}

static void on_resolved(struct resolver_waiter *waiter, const struct address *addresses,
                        size_t count, int code)
{
    struct stream_connection *connection = loop_container(waiter, struct stream_connection, waiter);
    if (count == 0) {
        stream_report(connection, "cannot resolve its upstream: %s", resolver_explain(code));
        give_up(connection, resolver_explain(code));
        return;
    }
    race_begin(connection, addresses, count);
    advance(connection);
}

/* --- the connection --- */

bool stream_connection_postpone(struct stream_connection *connection)
{
    assert(connection->state == STREAM_DIALLING);
    if (!is_cut(connection) || has_attempt(connection, socket_is_connected))
        return false;
    stream_connection_stop_dialling(connection);
    attempt_close(server_of(connection));
    connection->dial_error = 0;
    stream_connection_enter(connection, STREAM_HELD);
    return true;
}

static void open_handed_over(struct stream_connection *connection)
{
    connection->lacks_server = false;
    stream_connection_enter(connection, STREAM_OPEN);
    if (stream_end_watch(server_of(connection), EPOLLIN) < 0)
        stream_connection_end(connection, true, "its socket cannot be watched");
    else
        stream_connection_update(connection);
}

void stream_connection_dial(struct stream_connection *connection)
{
    struct loop *loop = connection->plane->loop;
    const struct route_spec *spec = connection->listener->spec;
    if (connection->state != STREAM_HELD || is_cut(connection))
        return;
    if (!connection->admitted && !stream_connection_admit(connection)) {
        stream_connection_end(connection, true, "a fault rejected it");
        return;
    }
    if (loop_now_ns(loop) < connection->dial_ns) {
        loop_timer_set(loop, &connection->timer, connection->dial_ns);
        return;
    }
    loop_timer_cancel(&connection->timer);
    stream_connection_enter(connection, STREAM_DIALLING);
    if (connection->is_handed_over) {
        open_handed_over(connection);
        return;
    }
    if (spec->upstream.length == 0) {
        resolver_wait(connection->plane->resolver, &connection->waiter, spec->upstream_name,
                      on_resolved);
        return;
    }
    int code = attempt_start(connection, server_of(connection), &spec->upstream);
    if (code < 0)
        note_failure(connection, code);
    advance(connection);
}

/* Makes the winning parallel attempt the connection's server socket. Returns 0 or -errno. */
[[nodiscard]]
static int promote(struct stream_end *end)
{
    struct stream_end *server = server_of(end->connection);
    attempt_close(server);
    descriptors_give(end->connection->plane->descriptors, 1);
    loop_watch_remove(&end->watch);
    *server = *end;
    end->fd = -1;
    return stream_end_watch(server, EPOLLOUT);
}

void stream_end_dialled(struct stream_end *end)
{
    struct stream_connection *connection = end->connection;
    struct stream_end *server = server_of(connection);
    assert(connection->state == STREAM_DIALLING);
    int error = socket_take_error(end->fd);
    if (error < 0 && error != -ECONNRESET) {
        attempt_close(end);
        if (stream_connection_postpone(connection))
            return;
        note_failure(connection, error);
        advance(connection);
        return;
    }
    if (end != server && promote(end) < 0) {
        stream_connection_end(connection, true, "its socket cannot be watched");
        return;
    }
    finish(connection, error);
}
