/* This is the simulator's transport. Real nodes use TCP, so a lost message either arrives later or
 * is lost together with all that follow it. The model has just enough of TCP for that:
 *
 *   - The sender keeps each message until it is acknowledged. It retransmits the oldest one after
 *     200 ms and doubles that timeout each time. Once that one gets through, each of the others
 *     that were in flight follows as soon as its predecessor is acknowledged.
 *   - The receiver takes each message once, in the order in which they were sent.
 *   - A handshake is one packet each way. A dead node refuses it, unless it has no power. A cut
 *     drops packets silently, including those in flight. Clients have no links, because no step can
 *     name one (session.c).
 *
 * As in both servers (common/net/peers.c), each node connects to each other node. It gives up a
 * connection and its queue after a second without progress, or a handshake after half a second, and
 * tries again after 10 to 200 ms. */
#include <stdlib.h>
#include <string.h>

#include "chaos/sim/network.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

#define RETRY_NS (200 * NS_PER_MS)
#define DIAL_TIMEOUT_NS (500 * NS_PER_MS)
#define STALL_TIMEOUT_NS NS_PER_S
#define REDIAL_FIRST_NS (10 * NS_PER_MS)
#define REDIAL_MAX_NS (200 * NS_PER_MS)

enum { SEGMENT_BYTES = 1448, HEADER_BYTES = 52 };

struct sim_message {
    struct sim_message *next;
    uint64_t number;
    const char *label;
    size_t length;
    bool arrived;
    char bytes[];
};

static uint64_t now_of(const struct sim_connection *connection)
{
    return connection->network->events->now_ns;
}

static struct sim_connection *connection_at(struct sim_network *network, size_t from, size_t to)
{
    return &network->connections[from * network->node_count + to];
}

static void drop_messages(struct sim_connection *connection, uint64_t before)
{
    while (connection->first && connection->first->number < before) {
        struct sim_message *message = connection->first;
        connection->first = message->next;
        free(message);
    }
    if (!connection->first)
        connection->end = &connection->first;
}

/* The `bytes` of the packet count only its payload. On a cut link it is lost before any fault. */
static void send_packet(struct sim_link *link, struct sim_packet *packet)
{
    packet->unit.segments = packet->bytes ? (packet->bytes - 1) / SEGMENT_BYTES + 1 : 1;
    packet->bytes += HEADER_BYTES;
    sim_link_send(link, packet, link->cut);
}

static void send_control(struct sim_connection *connection, enum sim_packet_kind kind, bool forward,
                         uint64_t number)
{
    size_t from = forward ? connection->from : connection->to;
    size_t to = forward ? connection->to : connection->from;
    send_packet(
        sim_link_at(connection->network, from, to),
        &(struct sim_packet){
            .kind = kind, .forward = forward, .epoch = connection->epoch, .number = number});
}

static void say_message(struct sim_connection *connection, const struct sim_message *message)
{
    send_packet(sim_link_at(connection->network, connection->from, connection->to),
                &(struct sim_packet){.kind = SIM_DATA,
                                     .forward = true,
                                     .bytes = (uint32_t)message->length,
                                     .epoch = connection->epoch,
                                     .number = message->number,
                                     .label = message->label});
}

/* ---- time ------------------------------------------------------------------------------------ */

static void close_connection(struct sim_connection *connection)
{
    bool open = connection->state == SIM_OPEN;
    drop_messages(connection, UINT64_MAX);
    connection->state = SIM_CLOSED;
    sim_timer_set(&connection->timer, SIM_NEVER);
    if (open)
        connection->network->hooks.changed(connection->network->hooks.context, connection->from);
}

static void redial(struct sim_connection *connection)
{
    uint64_t delay_ns = REDIAL_MAX_NS;
    if (connection->redials < 5 && REDIAL_FIRST_NS << connection->redials < delay_ns)
        delay_ns = REDIAL_FIRST_NS << connection->redials;
    connection->redials++;
    close_connection(connection);
    delay_ns -= random_below(random_next(&connection->network->redials), delay_ns / 2);
    sim_timer_set(&connection->timer, now_of(connection) + delay_ns);
}

static void dial(struct sim_connection *connection)
{
    connection->state = SIM_DIALLING;
    connection->broken = false;
    connection->epoch++;
    connection->progress_ns = now_of(connection);
    send_control(connection, SIM_DIAL, true, 0);
    sim_timer_set(&connection->timer, now_of(connection) + DIAL_TIMEOUT_NS);
}

static void set_next_try(struct sim_connection *connection)
{
    uint64_t end_ns = connection->progress_ns + STALL_TIMEOUT_NS;
    sim_timer_set(&connection->timer,
                  connection->retry_ns < end_ns ? connection->retry_ns : end_ns);
}

static void send_again(struct sim_connection *connection)
{
    connection->wait_ns *= 2;
    connection->retry_ns = now_of(connection) + connection->wait_ns;
    connection->repeated = connection->made;
    say_message(connection, connection->first);
}

static void on_timer(void *object)
{
    struct sim_connection *connection = object;
    uint64_t now_ns = now_of(connection);
    if (connection->state == SIM_CLOSED) {
        dial(connection);
    } else if (connection->state == SIM_DIALLING) {
        redial(connection);
    } else if (connection->first) {
        if (now_ns >= connection->progress_ns + STALL_TIMEOUT_NS) {
            redial(connection);
            return;
        }
        if (now_ns >= connection->retry_ns)
            send_again(connection);
        set_next_try(connection);
    }
}

/* The timeouts start again after an acknowledgement, and when a message enters an empty queue. */
static void note_progress(struct sim_connection *connection)
{
    connection->progress_ns = now_of(connection);
    connection->wait_ns = RETRY_NS;
    connection->retry_ns = connection->progress_ns + RETRY_NS;
}

/* ---- packets --------------------------------------------------------------------------------- */

static void open_connection(struct sim_connection *connection)
{
    if (connection->state != SIM_DIALLING)
        return;
    connection->state = SIM_OPEN;
    connection->unread = false;
    sim_timer_set(&connection->timer, SIM_NEVER);
    connection->made = connection->acknowledged = connection->taken = connection->repeated = 0;
    connection->network->hooks.changed(connection->network->hooks.context, connection->from);
}

static void mark_arrived(struct sim_connection *connection, uint64_t number)
{
    struct sim_message *at = connection->first;
    while (at && at->number != number)
        at = at->next;
    if (at)
        at->arrived = true;
}

/* Delivers the messages that have arrived without a gap. */
static void take_data(struct sim_connection *connection, uint64_t number)
{
    const struct sim_network_hooks *hooks = &connection->network->hooks;
    mark_arrived(connection, number);
    for (struct sim_message *at = connection->first; at; at = at->next) {
        if (at->number < connection->taken)
            continue;
        if (!at->arrived)
            break;
        connection->taken++;
        connection->unread =
            !hooks->take(hooks->context, connection->to, connection->from, at->bytes, at->length);
    }
    if (!connection->unread)
        send_control(connection, SIM_ACKNOWLEDGE, false, connection->taken);
}

static void take_acknowledgement(struct sim_connection *connection, uint64_t number)
{
    if (number <= connection->acknowledged)
        return;
    connection->acknowledged = number;
    connection->redials = 0;
    drop_messages(connection, number);
    note_progress(connection);
    if (connection->first && number < connection->repeated)
        say_message(connection, connection->first);
}

static void take_packet(struct sim_network *network, const struct sim_packet *packet)
{
    const struct sim_link *link = packet->link;
    struct sim_connection *connection = packet->forward
                                            ? connection_at(network, link->from, link->to)
                                            : connection_at(network, link->to, link->from);
    if (packet->epoch != connection->epoch || connection->state == SIM_CLOSED)
        return;                /* The connection has been given up. */
    if (packet->unit.resets) { /* A fault has put a reset in its place. */
        redial(connection);
        return;
    }
    if (packet->forward &&
        (connection->broken || !network->hooks.listens(network->hooks.context, link->to))) {
        send_control(connection, SIM_RESET, false, 0);
        return;
    }
    switch (packet->kind) {
    case SIM_DIAL:
        send_control(connection, SIM_ACCEPT, false, 0);
        break;
    case SIM_ACCEPT:
        open_connection(connection);
        break;
    case SIM_DATA:
        take_data(connection, packet->number);
        break;
    case SIM_ACKNOWLEDGE:
        take_acknowledgement(connection, packet->number);
        break;
    case SIM_RESET:
        redial(connection);
        break;
    }
}

static void report_fate(const struct sim_packet *packet, enum sim_fate fate)
{
    const struct sim_network_hooks *hooks = &packet->link->network->hooks;
    packet->link->cut_packets += fate == SIM_CUT;
    if (!hooks->fate)
        return;
    bool refused = fate == SIM_ARRIVED && !hooks->listens(hooks->context, packet->link->to);
    hooks->fate(hooks->fate_context, packet, refused ? SIM_REFUSED : fate);
}

static uint64_t depart(const struct sim_packet *packet)
{
    struct sim_link *link = packet->link;
    if (!link->cut)
        return sim_wire_ns(random_draw(link->key, link->sent++, 0));
    report_fate(packet, SIM_CUT);
    return SIM_NEVER;
}

/* A damaged packet is lost even with `repair`, because the frame inside has its own checksum. */
static void arrive(const struct sim_packet *packet)
{
    const struct sim_link *link = packet->link;
    const struct sim_network_hooks *hooks = &link->network->hooks;
    const struct sim_datagram *datagram = packet->datagram;
    bool is_lost = packet->damaged || node_set_has(link->network->unpowered, link->to);
    enum sim_fate fate = link->cut ? SIM_CUT : is_lost ? SIM_LOST : SIM_ARRIVED;
    if (fate == SIM_ARRIVED && datagram)
        hooks->take(hooks->context, link->to, link->from, datagram->bytes, datagram->length);
    else if (fate == SIM_ARRIVED)
        take_packet(link->network, packet);
    report_fate(packet, fate == SIM_ARRIVED && packet->unit.resets ? SIM_LOST : fate);
}

/* The sender of a rejected packet gets a reset, unless the way back is cut. */
static void drop(const struct sim_packet *packet, enum fault_cause cause)
{
    struct sim_link *back =
        sim_link_at(packet->link->network, packet->link->to, packet->link->from);
    struct sim_packet reset = {
        .kind = SIM_RESET, .forward = !packet->forward, .epoch = packet->epoch};
    if (cause == FAULT_CAUSE_REJECT && packet->kind != SIM_RESET && !back->cut)
        sim_link_send(back, &reset, true);
    report_fate(packet, cause == FAULT_CAUSE_CUT ? SIM_CUT : SIM_LOST);
}

/* ---- for nodes ------------------------------------------------------------------------------- */

void sim_send(struct sim_network *network, size_t from, size_t to, const char *label,
              const void *bytes, size_t length)
{
    struct sim_connection *connection = connection_at(network, from, to);
    if (network->datagrams)
        send_packet(sim_link_at(network, from, to),
                    &(struct sim_packet){.kind = SIM_DATA,
                                         .bytes = (uint32_t)length,
                                         .label = label,
                                         .datagram = sim_datagram_create(from, to, bytes, length)});
    if (connection->state != SIM_OPEN)
        return; /* Nothing is queued while there is no connection. */
    struct sim_message *message = memory_allocate(sizeof(*message) + length);
    *message = (struct sim_message){.number = connection->made++, .label = label, .length = length};
    memcpy(message->bytes, bytes, length);
    if (!connection->first)
        note_progress(connection);
    *connection->end = message;
    connection->end = &message->next;
    say_message(connection, message);
    set_next_try(connection);
}

bool sim_reaches(const struct sim_network *network, size_t from, size_t to)
{
    return network->datagrams ||
           network->connections[from * network->node_count + to].state == SIM_OPEN;
}

void sim_connect_all(struct sim_network *network, size_t node)
{
    for (size_t i = 0; i < network->node_count; i++) {
        connection_at(network, node, i)->redials = 0;
        if (i != node && !network->datagrams)
            dial(connection_at(network, node, i));
    }
}

void sim_disconnect_all(struct sim_network *network, size_t node)
{
    for (size_t i = 0; i < network->node_count; i++) {
        struct sim_connection *incoming = connection_at(network, i, node);
        if (i == node)
            continue;
        close_connection(connection_at(network, node, i));
        incoming->broken = true;
        if (incoming->state != SIM_CLOSED && !node_set_has(network->unpowered, node))
            send_control(incoming, SIM_RESET, false, 0);
    }
}

void sim_acknowledge_all(struct sim_network *network, size_t node)
{
    for (size_t i = 0; i < network->node_count; i++) {
        struct sim_connection *incoming = connection_at(network, i, node);
        incoming->unread = false;
        if (incoming->state == SIM_OPEN && !incoming->broken)
            send_control(incoming, SIM_ACKNOWLEDGE, false, incoming->taken);
    }
}

void sim_connections_create(struct sim_network *network)
{
    static const struct sim_transport transport = {depart, arrive, drop};
    size_t count = network->node_count;
    network->transport = &transport;
    network->connections = memory_allocate_zeroed(count * count, sizeof(*network->connections));
    for (size_t i = 0; i < count * count; i++) {
        struct sim_connection *connection = &network->connections[i];
        *connection =
            (struct sim_connection){.network = network, .from = i / count, .to = i % count};
        sim_timer_init(&connection->timer, network->events, on_timer, connection);
        connection->end = &connection->first;
    }
}

void sim_connections_free(struct sim_network *network)
{
    for (size_t i = 0; i < network->node_count * network->node_count; i++)
        drop_messages(&network->connections[i], UINT64_MAX);
    free(network->connections);
}
