/* Tracks the connections on links that carry packets, for faults that act per connection.
 *
 * A route knows its connections, but a lab sees only packets. This table remembers when a
 * connection began and which number a fault gave it. It has one entry for each pair of a connection
 * and a fault, and only faults that act per connection use it. All workers share it, so both
 * directions of a connection find the same entry. It needs no lock and allocates nothing.
 *
 * The table is set-associative. A new entry replaces an ended connection of its set if there is
 * one, and otherwise the one that has been silent for longest. If both ends of a session send their
 * first datagram at the same instant, the session may be counted twice. */
#ifndef SEVER_FAULT_CONNECTIONS_H
#define SEVER_FAULT_CONNECTIONS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "proxy/fault/states.h"

enum { FAULT_CONNECTION_SETS = 16384, FAULT_CONNECTION_WAYS = 8 };

/* A session ends after this long without a packet, as it does on a UDP route. */
#define FAULT_SESSION_IDLE_NS UINT64_C(60000000000)

enum fault_packet_kind {
    FAULT_PACKET_SESSION, /* a UDP datagram, or an ICMP echo request or reply */
    FAULT_PACKET_SYN,     /* with or without ACK */
    FAULT_PACKET_ACK,     /* an ACK without data */
    FAULT_PACKET_DATA,
    FAULT_PACKET_FIN,
    FAULT_PACKET_RST,
};

/* Describes a packet for connection tracking. */
struct fault_packet {
    enum fault_packet_kind kind;
    uint64_t connection;   /* a hash that is the same in both directions */
    uint32_t handshake;    /* for a SYN, the client's initial sequence number */
    bool refuses;          /* It is the RST that answers a SYN. */
    bool accepts;          /* It is a SYN-ACK. */
    bool has_data;         /* It is a TCP segment with data, and neither a SYN nor a RST. */
    uint8_t side;          /* This is 0 in one direction of the connection, and 1 in the other. */
    uint32_t data_end;     /* the sequence number that follows the segment's SYN or data */
    uint32_t acknowledged; /* the segment's acknowledgement number */
    const unsigned char *data; /* This much of a segment's data is at hand. */
    uint32_t data_bytes;
};

enum fault_role { FAULT_ROLE_UNKNOWN, FAULT_ROLE_CLIENT, FAULT_ROLE_SERVER };

/* Describes what one end of a connection has sent. Only pipeline_point.c uses it. */
struct fault_sender {
    _Atomic uint32_t role;     /* an enum fault_role */
    _Atomic uint32_t requests; /* the requests that it has sent or answered, or its datagrams */
    _Atomic uint32_t data_end, acknowledged; /* from its latest segment with new data */
};

struct fault_connection {
    _Atomic uint64_t key; /* 0 if the entry is free */
    _Atomic uint64_t begun_ns;
    _Atomic uint64_t seen_ns;   /* 0 after a FIN or RST */
    _Atomic uint64_t active_ns; /* It starts as 0, and belongs to the fault's stage. */
    _Atomic uint32_t handshake;
    _Atomic uint32_t number;
    _Atomic uint64_t reached_ns;    /* when it reached the fault's point, or UINT64_MAX */
    struct fault_sender senders[2]; /* indexed by fault_packet.side */
};

/* Zeroed memory is an empty table. */
struct fault_connections {
    struct fault_connection sets[FAULT_CONNECTION_SETS][FAULT_CONNECTION_WAYS];
};

/* Returns the entry of the packet's connection for the fault that `fault` identifies. A SYN or the
 * first packet of a session creates it. Returns NULL for a TCP connection whose start the table has
 * not seen, or has forgotten. */
struct fault_connection *fault_connections_track(struct fault_connections *table, uint64_t fault,
                                                 const struct fault_packet *packet,
                                                 uint64_t now_ns);

/* Creates the entry of a TCP connection for which fault_connections_track returned NULL. It gets no
 * number, and counts as begun at begun_ns. Returns NULL if other workers win every race for an
 * entry. */
struct fault_connection *fault_connections_add_older(struct fault_connections *table,
                                                     uint64_t fault,
                                                     const struct fault_packet *packet,
                                                     uint64_t begun_ns);

/* A FIN takes a sequence number, so its acknowledgement looks like that of one more byte. The first
 * function remembers a FIN, and the second recognizes it from the opposite direction. */
void fault_connections_note_fin(struct fault_connections *table, const struct fault_packet *packet,
                                uint64_t now_ns);
bool fault_connections_acknowledges_fin(struct fault_connections *table,
                                        const struct fault_packet *packet);

/* Stores the connection's number among those that the fault has seen. The first call allocates it
 * from `state`. Returns false while another worker is allocating it. */
bool fault_connection_number(struct fault_connection *connection, struct fault_state *state,
                             uint32_t *number);

#endif
