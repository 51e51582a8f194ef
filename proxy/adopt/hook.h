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

/* Computes a packet mark. `index` is the device at which the frames are diverted. */
static inline uint32_t hook_mark(int index, enum packet_direction direction, enum hook_mark kind)
{
    uint32_t meaning = (uint32_t)kind * PACKET_DIRECTIONS + direction;
    return 0x5e000000 | meaning << HOOK_INDEX_BITS | (uint32_t)index % (1 << HOOK_INDEX_BITS);
}

/* Encodes a mark as a source MAC address, for hooks that flag frames instead of marking them. */
static inline void hook_mark_as_address(uint32_t mark, unsigned char mac[FRAME_MAC])
{
    mac[0] = mac[1] = PACKET_FLAG;
    memcpy(mac + 2, &mark, sizeof(mark));
}

struct hook_request {
    int space;
    struct nl_sock *route; /* a NETLINK_ROUTE socket of that namespace */
    pid_t pid;             /* a process in that namespace, or 0 */
    const struct survey_device *device;
    bool at_once;   /* The first lease may start as soon as the hook exists. */
    bool clustered; /* The node is a pod, so a network plugin may skip the host's hooks. */
};

/* Each method's own hook structure begins with this member. */
struct hook {
    const struct hook_method *method;
    struct hook_place {
        /* This namespace is valid as long as the hook and the request's namespace are. */
        int space;
        int shown_on, taken_at; /* the devices at which frames are read and diverted */
    } places[PACKET_DIRECTIONS];
    struct hook_place senders[PACKET_DIRECTIONS]; /* the places at which frames are reinjected */
};

/* Frames that are diverted on ingress are reinjected at the other end of the veth pair. Marks do
 * not survive that crossing, so such frames carry PACKET_FLAG instead. */
static inline bool hook_is_flagged(const struct hook *hook, enum packet_direction direction)
{
    return hook->senders[direction].space != hook->places[direction].space;
}

/* Lease renewals need to cross the pair only if the hook cannot use the egress at all. */
static inline bool hook_flags_renewals(const struct hook *hook)
{
    return hook_is_flagged(hook, PACKET_OUT);
}

struct hook_method {
    const char *name;
    /* Returns 0 if the method works on this machine, or -errno. */
    int (*probe)(void);
    int (*create)(const struct hook_request *request, struct hook **hook, struct error *error);
    /* Replaces the known Ethernet addresses with those of these cables. `own` is the device's
     * address, which is known only as a source, because a router may have the same one. */
    void (*set_addresses)(struct hook *hook, const struct packet_cables *cables,
                          const unsigned char *own);
    /* Returns whether the device exists only because its hook holds a deleted namespace. This is
     * NULL for hooks that hold no other namespace. */
    bool (*is_orphan)(const struct hook_request *request);
    /* Returns whether outgoing frames have no lease. This is NULL if no renewal is flagged. */
    bool (*lacks_lease)(const struct hook *hook);
    void (*destroy)(struct hook *hook);
};

extern const struct hook_method hook_by_ebpf, hook_by_nftables;
/* Returns the named method. If `name` is NULL, returns eBPF if it works, and nftables otherwise. */
const struct hook_method *hook_choose_method(const char *name);
/* Returns the cable's Ethernet address, or zeros if that address does not identify a node. */
static inline const unsigned char *hook_known_mac(const struct packet_cables *cables, size_t index)
{
    static const unsigned char none[FRAME_MAC];
    return packet_cables_by_mac(cables, cables->list[index].mac) ? cables->list[index].mac : none;
}

#endif
