/* Identifies the far end of a cable (cable.h). */
#include <stdlib.h>
#include <string.h>

#include "proxy/base/sorted.h"
#include "proxy/base/text.h"
#include "proxy/packet/cable.h"

enum { ETHERNET = 0xff };                   /* the first byte of an Ethernet address's key */
enum { IPV4_SOURCE = 12, IPV6_SOURCE = 8 }; /* The destination follows the source. */

struct packet_key packet_key_of(const void *address, size_t size)
{
    struct packet_key key = {{[0] = size == FRAME_MAC ? ETHERNET : 0, [10] = 0xff, [11] = 0xff}};
    memcpy(key.bytes + sizeof(key.bytes) - size, address, size);
    return key;
}

/* Returns whether the key is present, and sets *at to its index or insertion point. */
static bool search(const struct packet_cables *cables, const struct packet_key *key, size_t *at)
{
    size_t low = SORTED_SEARCH(middle, 0, cables->owner_count,
                               memcmp(&cables->owners[middle].key, key, sizeof(*key)) < 0);
    *at = low;
    return low < cables->owner_count && memcmp(&cables->owners[low].key, key, sizeof(*key)) == 0;
}

void packet_cables_add_owner(struct packet_cables *cables, const struct packet_owner *owner)
{
    size_t at;
    if (search(cables, &owner->key, &at)) {
        if (owner->key.bytes[0] == ETHERNET && cables->owners[at].node != owner->node)
            cables->owners[at].cable = NULL;
        return;
    }
    cables->owners = memory_resize(cables->owners, cables->owner_count + 1, sizeof(*owner));
    memmove(&cables->owners[at + 1], &cables->owners[at],
            (cables->owner_count++ - at) * sizeof(*owner));
    cables->owners[at] = *owner;
}

void packet_cables_add_group(struct packet_cables *cables, const struct ruleset_members *group,
                             uint16_t slot)
{
    cables->named[slot] = cables->remote[slot];
    for (size_t i = 0; cables->named[slot] && i < group->ranges.count; i++) {
        struct packet_range range = {.node = slot};
        size_t at = cables->range_count++;
        (void)address_parse_range(group->ranges.items[i].text, &range.addresses, NULL);
        cables->ranges = memory_resize(cables->ranges, cables->range_count, sizeof(range));
        for (; at > 0 && cables->ranges[at - 1].addresses.bits < range.addresses.bits; at--)
            cables->ranges[at] = cables->ranges[at - 1];
        cables->ranges[at] = range;
    }
}

/* Returns the index of the narrowest range that contains the address, or else range_count. */
static size_t find_range(const struct packet_cables *cables, const struct packet_key *key)
{
    struct address_range address = {.bits = 8 * sizeof(key->bytes)};
    size_t at = 0;
    memcpy(address.bytes, key->bytes, sizeof(key->bytes));
    while (at < cables->range_count &&
           !address_range_contains(&cables->ranges[at].addresses, &address))
        at++;
    return at;
}

/* A port has no prefix, so all ports are at the end of the ranges. */
uint16_t packet_cables_find_port(const struct packet_cables *cables, uint16_t port)
{
    for (size_t at = cables->range_count; port && at-- > 0 && !cables->ranges[at].addresses.bits;)
        if (cables->ranges[at].addresses.port == port)
            return cables->ranges[at].node;
    return FAULT_NO_NODE;
}

void packet_cables_free(struct packet_cables *cables)
{
    if (!cables)
        return;
    free(cables->owners);
    free(cables->ranges);
    free(cables->published);
    free(cables);
}

const struct packet_cable_spec *packet_cables_by_mac(const struct packet_cables *cables,
                                                     const unsigned char *mac)
{
    size_t at;
    struct packet_key key = packet_key_of(mac, FRAME_MAC);
    return search(cables, &key, &at) ? cables->owners[at].cable : NULL;
}

const struct packet_owner *packet_cables_find_owner(const struct packet_cables *cables,
                                                    const struct packet_key *key)
{
    size_t at;
    return search(cables, key, &at) ? &cables->owners[at] : NULL;
}

static bool is_within(const struct packet_subnet *subnet, const struct packet_key *key)
{
    unsigned whole = subnet->bits / 8, rest = subnet->bits % 8;
    return memcmp(subnet->address.bytes, key->bytes, whole) == 0 &&
           (rest == 0 || (subnet->address.bytes[whole] ^ key->bytes[whole]) >> (8 - rest) == 0);
}

struct packet_owner packet_cables_owner(const struct packet_cables *cables,
                                        const struct packet_cable_spec *cable,
                                        const struct packet_key *key)
{
    size_t at;
    if (key->bytes[0] != ETHERNET && search(cables, key, &at))
        return cables->owners[at];
    at = find_range(cables, key);
    if (at < cables->range_count)
        return (struct packet_owner){.node = cables->ranges[at].node};
    for (size_t i = 0; i < cable->subnet_count; i++)
        if (is_within(&cable->subnets[i], key))
            return (struct packet_owner){.node = cables->beyond[BEYOND_PEERS]};
    return (struct packet_owner){.node = cables->beyond[BEYOND_WORLD]};
}

struct packet_owner packet_cables_far_end(const struct packet_cables *cables,
                                          const struct packet_cable_spec *cable,
                                          enum packet_direction direction,
                                          const unsigned char *bytes, uint32_t length)
{
    struct frame frame;
    bool out = direction == PACKET_OUT;
    const struct packet_cable_spec *far =
        packet_cables_by_mac(cables, out ? bytes : frame_source(bytes));
    /* Devices without ARP use one address for both ends, whatever the destination. */
    if (far && memcmp(bytes, frame_source(bytes), FRAME_MAC) != 0)
        return (struct packet_owner){.node = far->node, .cable = far};
    frame_parse(bytes, length, &frame);
    if (!frame_is_ip(&frame))
        return (struct packet_owner){.node = cables->beyond[BEYOND_PEERS]};
    size_t size = frame.kind == FRAME_IPV4 ? 4 : 16;
    size_t source = frame.network + (frame.kind == FRAME_IPV4 ? IPV4_SOURCE : IPV6_SOURCE);
    struct packet_key key = packet_key_of(bytes + source + (out ? size : 0), size);
    return packet_cables_owner(cables, cable, &key);
}

size_t packet_cables_chain(const struct packet_cables *cables, const struct fault_plan *plan,
                           uint16_t from, uint16_t to, struct fault_entry *entries)
{
    size_t count = fault_plan_chain(plan, from, to, FAULT_NO_ROUTE, RULESET_BOTH, entries);
    if (!cables || !cables->clustered)
        return count;
    uint16_t end = packet_cables_is_beyond(cables, from) ? from : to;
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (!packet_cables_is_beyond(cables, end) ||
            fault_plan_node_slot(plan, entries[i].spec->link.from) == end ||
            fault_plan_node_slot(plan, entries[i].spec->link.to) == end)
            entries[kept++] = entries[i];
    return kept;
}
