/* Implements the table of connections that all workers share.
 *
 * Theory of operation. A worker takes an entry by swapping its key for KEY_BUSY, fills it in, and
 * then publishes the new key. Every field is atomic, so a worker that still uses an entry while it
 * is replaced mishandles at most the one packet that it is processing. */
#include "proxy/fault/connections.h"

#include <stddef.h>

#include "proxy/base/random.h"
#include "proxy/fault/reach.h"

enum { KEY_BUSY = 1, KEY_USED = 2 /* This bit is set in every real key. */ };

/* Both markers are greater than any real connection number. */
#define NUMBER_NONE (FAULT_REACH_UNCOUNTED - 1)
#define NUMBER_BUSY (FAULT_REACH_UNCOUNTED - 2)

#define LOAD(field) atomic_load_explicit(&(field), memory_order_relaxed)
#define STORE(field, value) atomic_store_explicit(&(field), value, memory_order_relaxed)

static struct fault_connection *find(struct fault_connection *set, uint64_t key)
{
    for (size_t i = 0; i < FAULT_CONNECTION_WAYS; i++)
        if (atomic_load_explicit(&set[i].key, memory_order_acquire) == key)
            return &set[i];
    return NULL;
}

/* Returns a free entry, or else an ended one, or else the one that has been silent for longest. */
static struct fault_connection *find_oldest(struct fault_connection *set)
{
    struct fault_connection *oldest = set;
    uint64_t oldest_ns = UINT64_MAX;
    for (size_t i = 0; i < FAULT_CONNECTION_WAYS; i++) {
        uint64_t key = LOAD(set[i].key), seen_ns = LOAD(set[i].seen_ns);
        if (key == 0)
            return &set[i];
        if (key != KEY_BUSY && seen_ns < oldest_ns) {
            oldest = &set[i];
            oldest_ns = seen_ns;
        }
    }
    return oldest;
}

/* Returns whether the packet begins a new connection with the same ports. A retransmitted SYN and a
 * SYN-ACK do not, because they belong to the same handshake. */
static bool begins_anew(struct fault_connection *entry, const struct fault_packet *packet,
                        uint64_t now_ns)
{
    if (packet->kind == FAULT_PACKET_SESSION)
        return now_ns > LOAD(entry->seen_ns) + FAULT_SESSION_IDLE_NS;
    return packet->kind == FAULT_PACKET_SYN && packet->handshake != LOAD(entry->handshake);
}

static bool is_start(const struct fault_packet *packet)
{
    return packet->kind == FAULT_PACKET_SYN || packet->kind == FAULT_PACKET_SESSION;
}

/* Claims the entry for a connection. Returns false if another worker claimed it first. */
static bool claim_entry(struct fault_connection *entry, uint64_t key,
                        const struct fault_packet *packet, uint64_t now_ns)
{
    uint64_t old = LOAD(entry->key);
    if (old == KEY_BUSY || !atomic_compare_exchange_strong(&entry->key, &old, KEY_BUSY))
        return false;
    STORE(entry->begun_ns, now_ns);
    STORE(entry->seen_ns, now_ns);
    STORE(entry->handshake, packet->handshake);
    STORE(entry->active_ns, 0);
    STORE(entry->reached_ns, UINT64_MAX);
    for (size_t side = 0; side < 2; side++) {
        STORE(entry->senders[side].role, FAULT_ROLE_UNKNOWN);
        STORE(entry->senders[side].requests, 0);
    }
    STORE(entry->number, is_start(packet) ? NUMBER_NONE : FAULT_REACH_UNCOUNTED);
    atomic_store_explicit(&entry->key, key, memory_order_release);
    return true;
}

static void note_packet(struct fault_connection *entry, const struct fault_packet *packet,
                        uint64_t now_ns)
{
    bool ends = packet->kind == FAULT_PACKET_FIN || packet->kind == FAULT_PACKET_RST;
    if (ends || packet->kind != FAULT_PACKET_ACK || LOAD(entry->seen_ns))
        STORE(entry->seen_ns, ends ? 0 : now_ns); /* The last ACK does not revive a connection. */
}

static struct fault_connection *track(struct fault_connections *table, uint64_t fault,
                                      const struct fault_packet *packet, bool may_add,
                                      uint64_t now_ns)
{
    uint64_t key = random_key_fold(fault, packet->connection) | KEY_USED;
    struct fault_connection *set = table->sets[random_below(key, FAULT_CONNECTION_SETS)];
    for (size_t attempt = 0; attempt < FAULT_CONNECTION_WAYS; attempt++) {
        struct fault_connection *entry = find(set, key);
        if (entry && !begins_anew(entry, packet, now_ns)) {
            note_packet(entry, packet, now_ns);
            return entry;
        }
        if (!may_add)
            return NULL;
        if (!entry)
            entry = find_oldest(set);
        if (claim_entry(entry, key, packet, now_ns))
            return entry;
    }
    return NULL;
}

struct fault_connection *fault_connections_track(struct fault_connections *table, uint64_t fault,
                                                 const struct fault_packet *packet, uint64_t now_ns)
{
    return track(table, fault, packet, is_start(packet), now_ns);
}

struct fault_connection *fault_connections_add_older(struct fault_connections *table,
                                                     uint64_t fault,
                                                     const struct fault_packet *packet,
                                                     uint64_t begun_ns)
{
    return track(table, fault, packet, true, begun_ns);
}

/* A FIN has an entry of its own. This takes the place of the fault in its key. */
static uint64_t fin_identity(uint32_t acknowledged)
{
    return UINT64_C(1) << 63 | acknowledged;
}

void fault_connections_note_fin(struct fault_connections *table, const struct fault_packet *packet,
                                uint64_t now_ns)
{
    struct fault_connection *entry =
        track(table, fin_identity(packet->data_end + 1), packet, true, now_ns);
    if (entry)
        note_packet(entry, packet, now_ns); /* It is replaced before any open connection. */
}

bool fault_connections_acknowledges_fin(struct fault_connections *table,
                                        const struct fault_packet *packet)
{
    struct fault_packet fin = {.kind = FAULT_PACKET_FIN, .connection = packet->connection};
    return track(table, fin_identity(packet->acknowledged), &fin, false, 0) != NULL;
}

bool fault_connection_number(struct fault_connection *connection, struct fault_state *state,
                             uint32_t *number)
{
    *number = LOAD(connection->number);
    if (*number == NUMBER_NONE &&
        atomic_compare_exchange_strong(&connection->number, number, NUMBER_BUSY)) {
        /* If the entry is replaced in the meantime, the exchange below fails. */
        uint32_t busy = NUMBER_BUSY;
        *number = fault_reach_take_number(state);
        atomic_compare_exchange_strong(&connection->number, &busy, *number);
    }
    return *number != NUMBER_BUSY;
}
