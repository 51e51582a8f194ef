/* Controls the processes (proxy/lab/gateway.h) that relay one direction between a cluster on
 * localhost and the host.
 *
 * A connection takes two descriptors in a relay, but only one in its server. Under a low hard limit
 * of open files, a relay therefore has spare processes. Each of them gets the listening sockets
 * when the previous one is full, and sleeps until then. */
#ifndef SEVER_CHAOS_LOCALHOST_RELAY_H
#define SEVER_CHAOS_LOCALHOST_RELAY_H

#include "chaos/localhost/host.h"
#include "proxy/lab/gateway.h"

enum { RELAY_PROCESSES_MAX = 3 };
enum relay_direction { RELAY_INWARD, RELAY_OUTWARD };

struct relay_slot {
    struct host_port port;   /* Its address is unset if the slot is free. */
    struct host_port server; /* A wildcard address takes several slots. */
};

struct relay {
    enum relay_direction direction;
    int sockets[RELAY_PROCESSES_MAX];
    struct gateway_limits *limits; /* Each process shares one of these with us. */
    unsigned process_count, active_count;
    struct relay_slot slots[GATEWAY_SLOTS];
    unsigned next_evicted;
    bool has_evicted_udp;
    unsigned reported; /* This has one bit for each limit. */
};

/* Starts a zeroed relay, whose processes connect from the caller's network. The caller has one
 * thread. Without `has_clients`, the relay only opens listeners for the other direction. */
[[nodiscard]]
int relay_start(struct relay *relay, enum relay_direction direction, bool has_clients);
/* Lets the processes exit. The relay may be zeroed, or may have failed to start. */
void relay_stop(struct relay *relay);

/* Relays a port, which `other` opens in its network. If all slots are used, the outward relay
 * reuses one, because it opens ports on demand. The inward one returns -ENOSPC. */
[[nodiscard]]
int relay_add(struct relay *relay, const struct relay *other, struct relay_slot slot);
/* Closes a slot's port, if it has one. Its TCP connections stay open. */
void relay_remove(struct relay *relay, unsigned slot);
/* Puts a spare process to work if necessary, and adds a line for each newly reached limit. */
void relay_update(struct relay *relay, struct text *notices);

#endif
