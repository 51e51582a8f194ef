/* A hook makes the kernel divert a device's frames to severd instead of forwarding them.
 *
 * Theory of operation. Packet marks record the state of a frame. The hook marks each frame that it
 * diverts and shows it to packet sockets. Frames that these sockets send carry another mark and
 * pass. A hook lives as long as its descriptors, so it ends with severd. It diverts frames only for
 * HOOK_LEASE_NS after a renewal frame, so the kernel lets traffic pass if severd hangs.
 *
 * Outgoing frames between two known Ethernet addresses are not diverted, because the receiver's
 * hook does that (packet/cable.h). Neither are outgoing ARP and neighbour discovery. A restarted
 * container may announce a new Ethernet address before severd reads its frames, and its peers could
 * not reach it if that announcement were lost. */
#ifndef SEVER_PROXY_ADOPT_HOOK_H
#define SEVER_PROXY_ADOPT_HOOK_H

#include <string.h>
#include <sys/types.h>

#include "proxy/adopt/survey.h"
#include "proxy/base/monotonic.h"

#define HOOK_LEASE_NS (750 * NS_PER_MS)

enum hook_mark { HOOK_TAKEN, HOOK_PASSED, HOOK_RENEW, HOOK_END };
enum { HOOK_LOOPBACK = 1, HOOK_INDEX_BITS = 21, HOOK_MEANING = 7 << HOOK_INDEX_BITS };
/* Offsets in an untagged frame, and the ICMPv6 types of neighbour discovery. */
enum { HOOK_ETHERTYPE = 12, HOOK_IPV6_PROTOCOL = FRAME_HEADER + 6, HOOK_ICMPV6_TYPE = 54 };
enum { HOOK_SOLICITATION = 135, HOOK_ADVERTISEMENT = 136 };

/* index: of the device at which these frames are taken. */
static inline uint32_t hook_mark(int index, enum packet_direction direction, enum hook_mark kind)
{
    uint32_t meaning = (uint32_t)kind * PACKET_DIRECTIONS + direction;
    return 0x5e000000 | meaning << HOOK_INDEX_BITS | (uint32_t)index % (1 << HOOK_INDEX_BITS);
}

/* The source address that says the same as a mark, where frames are flagged. */
static inline void hook_mark_as_address(uint32_t mark, unsigned char mac[FRAME_MAC])
{
    mac[0] = mac[1] = PACKET_FLAG;
    memcpy(mac + 2, &mark, sizeof(mark));
}

struct hook_request {
    int space;
    struct nl_sock *route; /* of that namespace */
    pid_t pid;             /* in it, or 0 */
    const struct survey_device *device;
    bool at_once; /* the first lease may begin before it is asked for */
};

/* The first member of what a way has. */
struct hook {
    const struct hook_way *way;
    struct hook_place {
        int space;              /* It is valid as long as the request's and the hook. */
        int shown_on, taken_at; /* devices there */
    } places[PACKET_DIRECTIONS];
    /* Frames are taken where they arrive, so they are sent again from the opposite direction's
     * place. No mark survives that way: they have PACKET_FLAG. */
    bool flagged;
};

struct hook_way {
    const char *name;
    /* 0 when this machine lets us, else -errno. */
    int (*probe)(void);
    int (*create)(const struct hook_request *request, struct hook **hook, struct error *error);
    /* The addresses of these cables are the known ones. */
    void (*set_addresses)(struct hook *hook, const struct packet_cables *cables);
    /* Returns whether the device exists only because its hook holds a deleted namespace. This is
     * NULL for hooks that hold no other namespace. */
    bool (*is_orphan)(const struct hook_request *request);
    void (*destroy)(struct hook *hook);
};

extern const struct hook_way hook_by_ebpf, hook_by_nftables;
/* The one of that name; for NULL eBPF where it works. */
const struct hook_way *hook_choose_way(const char *name);
/* Returns the cable's Ethernet address, or zeros if that address does not identify a node. */
static inline const unsigned char *hook_known_mac(const struct packet_cables *cables, size_t index)
{
    static const unsigned char none[FRAME_MAC];
    return packet_cables_by_mac(cables, cables->list[index].mac) ? cables->list[index].mac : none;
}

#endif
