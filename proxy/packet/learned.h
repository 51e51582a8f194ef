/* Learns a node's additional Ethernet addresses from the frames that it sends, as a bridge does.
 * They belong to a macvlan, a virtual router (VRRP) or hosts behind a bridge in the node.
 *
 * Each port has a table. Only the thread that reads the port writes to it, but any thread may read
 * it. An address that has moved is in the tables of two ports, and the newer entry wins. */
#ifndef SEVER_PACKET_LEARNED_H
#define SEVER_PACKET_LEARNED_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/monotonic.h"

enum {
    LEARNED_MAX =
        256, /* of one port; a power of two. Then the one that was seen least lately goes */
    LEARNED_ADDRESSES = 8,
};
/* So long after it was seen last an address is where it was: as bridges have it. */
#define LEARNED_AGE_NS (300 * NS_PER_S)

/* Records which nodes have claimed the IP address of a port. Any thread may write it. */
struct learned_claims {
    _Atomic uint64_t own_ns;          /* The port itself last claimed it then. */
    _Atomic uint64_t other, other_ns; /* Another claimant has this Ethernet address. */
};

struct learned {
    _Atomic uint64_t seen_ns; /* any of them, the last time; 0: there was none */
    struct {
        _Atomic uint64_t address; /* 0: not in use */
        _Atomic uint64_t seen_ns;
    } entries[LEARNED_MAX];
    struct learned_claims claims[LEARNED_ADDRESSES];
};

/* mac: 6 bytes, in a number that is not 0 for those of hosts. */
static inline uint64_t learned_number(const unsigned char *mac)
{
    uint64_t number = 0;
    for (int i = 0; i < 6; i++)
        number |= (uint64_t)mac[i] << 8 * i;
    return number;
}

/* Whether there ever was one. */
static inline bool learned_any(const struct learned *learned)
{
    return atomic_load_explicit(&learned->seen_ns, memory_order_relaxed) != 0;
}

/* It was seen now. For the port's thread. */
void learned_note(struct learned *learned, uint64_t address, uint64_t now_ns);
/* When it was seen last; 0: never, or too long ago. */
uint64_t learned_find(const struct learned *learned, uint64_t address, uint64_t now_ns);

#endif
