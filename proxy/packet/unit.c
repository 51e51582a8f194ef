/* Theory of operation. A held packet is a unit in a pool block, followed by its bytes. The segments
 * of a GSO packet are held separately, but they all refer to one block with its bytes. Splitting
 * therefore copies nothing, and neither does merging adjacent segments (leave.c). A segment is
 * written out only when a fault inspects or changes it. */
#include <assert.h>
#include <string.h>

#include "proxy/packet/internal.h"
#include "proxy/packet/repair.h"

enum { POOL_SHARE = 8 }; /* A link may hold 1/POOL_SHARE of the free memory. */

static_assert(sizeof(struct packet_bytes) == sizeof(struct virtio_net_hdr),
              "a held frame directly follows its header");
static_assert(sizeof(struct packet_unit) + sizeof(struct packet_bytes) + PACKET_BYTES_MAX <=
                      POOL_BLOCK_MAX &&
                  sizeof(struct packet_gso) + PACKET_BYTES_MAX <= POOL_BLOCK_MAX,
              "any frame fits into a block");

/* Allocates a block and charges it to the link. Returns NULL if the link has reached its limit or
 * the pool is empty. */
static void *block_take(struct packet_link *link, size_t size)
{
    struct packet_plane *plane = link->plane;
    uint64_t share = (pool_limit_bytes(plane->pool) - pool_used_bytes(plane->pool)) / POOL_SHARE;
    if (link->charge >= share || link->charge >= plane->link_bytes_max)
        return NULL;
    void *block = pool_take(plane->pool, size);
    if (block)
        link->charge += pool_bytes_of(plane->pool, block);
    return block;
}

static void block_give(struct packet_link *link, void *block)
{
    struct pool *pool = link->plane->pool;
    assert(link->charge >= pool_bytes_of(pool, block));
    link->charge -= pool_bytes_of(pool, block);
    pool_give(pool, block);
}

/* Returns the storage that follows the unit in its block. */
static struct packet_bytes *inline_bytes(struct packet_unit *unit)
{
    return (struct packet_bytes *)(void *)(unit + 1);
}

static struct packet_unit *unit_take(struct packet_link *link, uint32_t bytes)
{
    return block_take(link, sizeof(struct packet_unit) + sizeof(struct packet_bytes) + bytes);
}

struct packet_unit *packet_unit_hold(struct packet_link *link, const struct packet_view *view)
{
    struct packet_unit *unit = unit_take(link, view->length);
    uint32_t bytes = view->length - view->network;
    if (!unit)
        return NULL;
    *unit = (struct packet_unit){.unit = {.bytes = bytes ? bytes : 1, .segments = view->segments},
                                 .arrived_ns = link->plane->arrived_ns,
                                 .length = view->length,
                                 .wire_bytes = view->wire_bytes,
                                 .network = view->network,
                                 .own = inline_bytes(unit),
                                 .flooded = view->flooded,
                                 .tap = view->tap};
    memcpy(unit->own, view->header, sizeof(*unit->own) + view->length);
    return unit;
}

struct packet_gso *packet_gso_hold(struct packet_link *link, const struct packet_view *view)
{
    struct packet_gso *gso = block_take(link, sizeof(*gso) + view->length);
    if (!gso)
        return NULL;
    gso->references = 0;
    gso->flooded = view->flooded;
    gso->tap = view->tap;
    memcpy(&gso->bytes, view->header, sizeof(gso->bytes) + view->length);
    segment_begin(&gso->segmenter, &gso->bytes.header, gso->bytes.frame, view->length);
    return gso;
}

struct packet_unit *packet_unit_hold_segment(struct packet_link *link, struct packet_gso *gso,
                                             uint32_t index)
{
    const struct frame *frame = &gso->segmenter.frame;
    struct packet_unit *unit = block_take(link, sizeof(*unit));
    uint32_t payload;
    if (!unit)
        return NULL;
    segment_payload(&gso->segmenter, index, 1, &payload);
    uint32_t length = frame->payload + payload, bytes = length - frame->network;
    *unit = (struct packet_unit){.unit = {.bytes = bytes, .segments = 1},
                                 .arrived_ns = link->plane->arrived_ns,
                                 .length = length,
                                 .wire_bytes = bytes,
                                 .network = frame->network,
                                 .index = index,
                                 .gso = gso,
                                 .flooded = gso->flooded,
                                 .tap = gso->tap};
    gso->references++;
    return unit;
}

struct packet_unit *packet_unit_copy(struct packet_link *link, const struct packet_unit *unit)
{
    struct packet_unit *copy =
        unit->gso ? block_take(link, sizeof(*copy)) : unit_take(link, unit->length);
    if (!copy)
        return NULL;
    *copy = *unit;
    copy->unit.next = NULL;
    if (unit->gso) {
        unit->gso->references++;
    } else {
        copy->own = inline_bytes(copy);
        memcpy(copy->own, unit->own, sizeof(*copy->own) + unit->length);
    }
    return copy;
}

uint32_t packet_unit_bytes(const struct packet_unit *unit)
{
    uint32_t bytes = unit->length - unit->network;
    return unit->unit.bytes < bytes ? unit->unit.bytes : bytes;
}

static void write_segment(const struct packet_unit *unit, struct virtio_net_hdr *header,
                          unsigned char *frame)
{
    const struct segmenter *segmenter = &unit->gso->segmenter;
    uint32_t payload;
    const unsigned char *from = segment_payload(segmenter, unit->index, 1, &payload);
    segment_headers(segmenter, unit->index, 1, header, frame);
    memcpy(frame + segmenter->frame.payload, from, payload);
}

struct packet_view packet_unit_view(struct packet_plane *plane, const struct packet_unit *unit)
{
    uint32_t bytes = packet_unit_bytes(unit);
    bool is_whole = bytes == unit->length - unit->network;
    struct packet_view view = {.length = unit->network + bytes,
                               .network = unit->network,
                               .segments = unit->unit.segments,
                               .wire_bytes = is_whole ? unit->wire_bytes : bytes};
    if (unit->gso) {
        write_segment(unit, &plane->scratch.header, plane->scratch.frame);
        view.header = &plane->scratch.header;
        view.bytes = plane->scratch.frame;
    } else {
        view.header = &unit->own->header;
        view.bytes = unit->own->frame;
    }
    return view;
}

bool packet_unit_own(struct packet_link *link, struct packet_unit *unit)
{
    if (!unit->gso)
        return true;
    struct packet_bytes *own = block_take(link, sizeof(*own) + unit->length);
    if (!own)
        return false;
    write_segment(unit, &own->header, own->frame);
    packet_gso_release(link, unit->gso);
    unit->gso = NULL;
    unit->own = own;
    return true;
}

unsigned char *packet_unit_resize(struct packet_link *link, struct packet_unit *unit,
                                  uint32_t payload_bytes)
{
    struct frame frame;
    frame_parse(unit->own->frame, unit->length, &frame);
    uint32_t length = frame.payload + payload_bytes;
    struct packet_bytes *own = block_take(link, sizeof(*own) + length);
    if (!own)
        return NULL;
    memcpy(own, unit->own, sizeof(*own) + (length < unit->length ? length : unit->length));
    if (unit->own != inline_bytes(unit))
        block_give(link, unit->own);
    unit->own = own;
    unit->length = length;
    unit->wire_bytes = unit->unit.bytes = length - unit->network;
    repair_datagram_length(own->frame, &frame, length);
    return own->frame + frame.payload;
}

void packet_unit_release(struct packet_link *link, struct packet_unit *unit)
{
    if (unit->gso)
        packet_gso_release(link, unit->gso);
    else if (unit->own != inline_bytes(unit))
        block_give(link, unit->own);
    block_give(link, unit);
}

void packet_gso_release(struct packet_link *link, struct packet_gso *gso)
{
    if (gso->references > 1)
        gso->references--;
    else
        block_give(link, gso);
}
