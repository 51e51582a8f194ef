/* A stamp, which the manual calls a sender tag, has these limits:
 *
 * - It sets the TTL to a value from 144 to 216. Multicasts and packets with a TTL of 1 stay
 *   unchanged.
 * - Fragmented IPv4 datagrams to one address reuse an identification after 256 datagrams. Linux has
 *   discarded an incomplete one by then, but another system may lose the new one too.
 * - Pods may be 15 routers apart. The first packets to a named Service allow 7, and can meet a
 *   fault twice beyond that.
 *
 * A foreign packet looks stamped if it arrives with a TTL from 129 to 216, which no common system's
 * default produces, or comes from another Ruleset's pod through translation. It is mistaken for a
 * given pod's with a probability of 1 in 65,536, or 1 in 256 with an 8-bit hash. */
#include "proxy/packet/stamp.h"

#include "proxy/base/crc32c.h"
#include "proxy/base/internet_checksum.h"
#include "proxy/packet/bytes.h"

enum { IPV4_FLAGS = 6, IPV4_CHECKSUM = 10, DONT_FRAGMENT = 0x40, DEFAULT_TTL = 64 };
enum { FULL = 0xffff, HALF = 0xff00, GSO_SEGMENTS_MAX = 128 };
enum { LOW_TTL = 32, TRACEROUTE_TTL = 8, UNFRAGMENTED_BYTES = 576 };

/* Each kind of stamp has a range of TTLs that ends at the next kind's. An ordinary stamp that runs
 * out of its range after 16 hops keeps its mask for another 16. */
static const struct kind {
    uint8_t ttl, original_ttl;
    uint16_t mask;
    bool faulted, unrecognized;
} kinds[] = {{144, UINT8_MAX, HALF, false, false},           {160, DEFAULT_TTL, HALF, false, false},
             {176, UINT8_MAX, FULL, false, false},           {192, DEFAULT_TTL, FULL, false, false},
             {200, DEFAULT_TTL, FULL, true, false},          {208, DEFAULT_TTL, HALF, true, false},
             {STAMP_TTL_MAX, DEFAULT_TTL, FULL, false, true}};

/* Holds the offsets of an IP header's fields. */
struct layout {
    uint8_t hash, ttl, source, address_size;
};
static const struct layout ipv4 = {4, 8, 12, 4}, ipv6 = {2, 7, 8, 16};

static const struct layout *parse(const unsigned char *bytes, uint32_t length, struct frame *frame)
{
    frame_parse(bytes, length, frame);
    return frame->kind == FRAME_IPV4 ? &ipv4 : frame->kind == FRAME_IPV6 ? &ipv6 : NULL;
}

/* This is Fibonacci hashing. Addresses that differ only in their last 16 bits never collide. */
static uint16_t hash_of(const struct packet_key *address)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < sizeof(address->bytes); i += 2)
        hash = (hash + bytes_get16(address->bytes + i)) % 65536 * 40503;
    return (uint16_t)hash;
}

/* Updates the checksum incrementally (RFC 1624), so that a corrupted header stays invalid. */
static void set_byte(const struct layout *layout, unsigned char *ip, size_t at, unsigned value)
{
    const unsigned char *word = ip + at - at % 2;
    uint32_t sum = (bytes_get16(ip + IPV4_CHECKSUM) ^ 0xffffU) + (bytes_get16(word) ^ 0xffffU);
    ip[at] = (unsigned char)value;
    if (layout == &ipv4)
        bytes_put16(ip + IPV4_CHECKSUM, internet_checksum_fold(sum + bytes_get16(word)) ^ 0xffffU);
}

static const struct kind *kind_of(unsigned ttl)
{
    const struct kind *kind = kinds;
    if (ttl < STAMP_TTL_MIN || ttl > STAMP_TTL_MAX)
        return NULL;
    while (kind->ttl < ttl)
        kind++;
    return kind;
}

static struct stamp read_header(const struct layout *layout, const unsigned char *ip)
{
    if (!layout)
        return (struct stamp){0};
    unsigned ttl = ip[layout->ttl];
    const struct kind *kind = kind_of(ttl);
    struct stamp stamp = {.expected = ttl > TRACEROUTE_TTL,
                          .required = ttl > LOW_TTL && ttl <= STAMP_TTL_MAX};
    if (kind) {
        stamp.hash = bytes_get16(ip + layout->hash) & kind->mask;
        stamp.mask = kind->mask;
        stamp.faulted = kind->faulted;
        stamp.unrecognized = kind->unrecognized;
    }
    return stamp;
}

static bool may_stamp(const struct stamp_request *request, const struct packet_key *source,
                      unsigned ttl)
{
    if (ttl <= TRACEROUTE_TTL && (ttl <= 1 || !request->two_way))
        return false;
    if ((ttl <= LOW_TTL || ttl == UINT8_MAX) && !request->to_node)
        return false;
    for (size_t i = 0; i < request->cable->subnet_count; i++)
        if (packet_key_equals(&request->cable->subnets[i].address, source))
            return true;
    return false;
}

/* Linux discards an incomplete datagram after 64 other fragments from its sender
 * (ipfrag_max_dist), which is before its number returns. */
static uint8_t number_datagram(struct stamp_numbers *numbers, const unsigned char *ip)
{
    struct stamp_path *path =
        &numbers->paths[crc32c(0, ip + ipv4.source, (size_t)2 * ipv4.address_size) % STAMP_PATHS];
    uint16_t original = bytes_get16(ip + ipv4.hash);
    for (unsigned age = 0; age < STAMP_RECENT; age++)
        if (path->originals[(path->last - age) % STAMP_RECENT] == original)
            return (uint8_t)(path->last - age);
    path->originals[++path->last % STAMP_RECENT] = original;
    return path->last;
}

struct stamp stamp_write(unsigned char *bytes, uint32_t length, const struct stamp_request *request)
{
    struct frame frame;
    const struct layout *layout = parse(bytes, length, &frame);
    unsigned char *ip = bytes + frame.network;
    if (!layout)
        return (struct stamp){0};
    struct packet_key source = packet_key_of(ip + layout->source, layout->address_size);
    if (!may_stamp(request, &source, ip[layout->ttl]))
        return (struct stamp){0};
    bool may_fragment = frame.fragment || (!(ip[IPV4_FLAGS] & DONT_FRAGMENT) &&
                                           frame.network_end - frame.network > UNFRAGMENTED_BYTES);
    bool half = layout == &ipv4 && (request->is_gso || may_fragment);
    bool is_max = ip[layout->ttl] == UINT8_MAX;
    bool unrecognized = request->unrecognized && !half && !is_max && !request->faulted;
    const struct kind *kind = kinds;
    while ((kind->mask == HALF) != half || (kind->original_ttl == UINT8_MAX) != is_max ||
           kind->faulted != (request->faulted && !is_max) || kind->unrecognized != unrecognized)
        kind++;
    unsigned hash = hash_of(&source), low = hash;
    if (half && request->is_gso)
        low = ip[layout->hash + 1] % GSO_SEGMENTS_MAX;
    else if (half)
        low = number_datagram(request->numbers, ip);
    set_byte(layout, ip, layout->hash, hash >> 8);
    set_byte(layout, ip, layout->hash + 1U, low);
    set_byte(layout, ip, layout->ttl, kind->ttl);
    return read_header(layout, ip);
}

struct stamp stamp_read(const unsigned char *bytes, uint32_t length)
{
    struct frame frame;
    const struct layout *layout = parse(bytes, length, &frame);
    return read_header(layout, bytes + frame.network);
}

struct stamp stamp_remove(unsigned char *bytes, uint32_t length)
{
    struct frame frame;
    const struct layout *layout = parse(bytes, length, &frame);
    unsigned char *ip = bytes + frame.network;
    struct stamp stamp = read_header(layout, ip);
    const struct kind *kind = layout ? kind_of(ip[layout->ttl]) : NULL;
    if (kind)
        set_byte(layout, ip, layout->ttl,
                 (unsigned)(kind->original_ttl - (kind->ttl - ip[layout->ttl])));
    return stamp;
}

struct stamp stamp_merge(struct stamp earlier, struct stamp later)
{
    bool agrees = later.mask && (earlier.hash & later.mask) == later.hash;
    return agrees && earlier.mask > later.mask ? earlier : later;
}

bool stamp_matches(struct stamp stamp, const struct packet_key *address)
{
    return stamp.mask && (hash_of(address) & stamp.mask) == stamp.hash;
}

/* A key's first byte is 0 for IPv4, and at least 0xfe for link-local and Ethernet addresses. */
static bool may_translate_to(const struct packet_key *address, const struct packet_key *seen)
{
    return address->bytes[0] < 0xfe && !address->bytes[0] == !seen->bytes[0];
}

const struct packet_owner *stamp_find_sender(const struct packet_cables *cables, struct stamp stamp,
                                             const struct packet_key *seen, bool *ambiguous)
{
    const struct packet_owner *found = NULL;
    *ambiguous = false;
    bool fits_seen = stamp_matches(stamp, seen);
    const struct packet_owner *known = fits_seen ? packet_cables_find_owner(cables, seen) : NULL;
    if (!stamp.mask || (known && !packet_cables_is_beyond(cables, known->node)))
        return NULL;
    for (size_t i = 0; i < cables->owner_count; i++) {
        const struct packet_owner *owner = &cables->owners[i];
        if (may_translate_to(&owner->key, seen) && stamp_matches(stamp, &owner->key) &&
            (owner->cable || packet_cables_is_on_other_host(cables, owner))) {
            *ambiguous |= fits_seen || (found && found->node != owner->node);
            found = owner;
        }
    }
    return *ambiguous ? NULL : found;
}
