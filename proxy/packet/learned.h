/* Learns a node's additional Ethernet addresses from the frames that it sends, as a bridge does.
 * They belong to a macvlan, a virtual router (VRRP) or hosts behind a bridge in the node.
 *
 * Each port has a table, which evicts the least recently seen addresses. Only the thread that reads
 * the port writes to it, but any thread may read it. An address that has moved is in the tables of
 * two ports, and the newer entry wins. */
#ifndef SEVER_PACKET_LEARNED_H
#define SEVER_PACKET_LEARNED_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/monotonic.h"

enum {
    LEARNED_MAX = 256, /* entries per port; a power of two */
    LEARNED_ADDRESSES = 8,
};
/* An address expires this long after it was last seen, as in a bridge. */
#define LEARNED_AGE_NS (300 * NS_PER_S)

/* Records which nodes have claimed the IP address of a port. Any thread may write it. */
struct learned_claims {
    _Atomic uint64_t own_ns;          /* The port itself last claimed it then. */
    _Atomic uint64_t other, other_ns; /* Another claimant has this Ethernet address. */
};

struct learned {
    _Atomic uint64_t seen_ns; /* the time at which any address was last seen, or 0 */
    struct {
        _Atomic uint64_t address; /* This is 0 in an unused entry. */
        _Atomic uint64_t seen_ns;
    } entries[LEARNED_MAX];
    struct learned_claims claims[LEARNED_ADDRESSES];
};

/* Packs a 6-byte Ethernet address into an integer, which is nonzero for any host. */
static inline uint64_t learned_number(const unsigned char *mac)
{
    uint64_t number = 0;
    for (int i = 0; i < 6; i++)
        number |= (uint64_t)mac[i] << 8 * i;
    return number;
}

/* Returns whether any address has ever been learned. */
static inline bool learned_any(const struct learned *learned)
{
    return atomic_load_explicit(&learned->seen_ns, memory_order_relaxed) != 0;
}

/* Records that the address was just seen. Only the port's thread may call this. */
void learned_note(struct learned *learned, uint64_t address, uint64_t now_ns);
/* Returns when the address was last seen, or 0 if it is unknown or has expired. */
uint64_t learned_find(const struct learned *learned, uint64_t address, uint64_t now_ns);

#endif
