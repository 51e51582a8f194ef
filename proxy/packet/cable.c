/* cable.h explains the design. A held packet remembers the tap through which it must leave, so a
 * node's links are reset when one of its cables is removed.
 *
 * A flow's first packet skips the link of its address if the peer that nat.h assumes is wrong. A
 * TCP port that has only refused connections has no known peer, so its resets use that link. */
#include <assert.h>
#include <string.h>

#include "proxy/packet/contacts.h"
#include "proxy/packet/far_end.h"
#include "proxy/packet/neighbour.h"
#include "proxy/packet/respond.h"

enum { DRAIN_BATCHES = 256 }; /* This is enough to empty a full port. */

/* Collects the frames of one tap that pass here without faults. */
struct passing {
    struct packet_parts parts[PACKET_BATCH];
    unsigned count;
};

static void pass(struct passing *passing, const struct packet_frame *frame)
{
    passing->parts[passing->count++] =
        (struct packet_parts){.header = frame->header, .length = frame->length};
}

static void reinject(const struct packet_reader *tap, const struct passing *passing)
{
    for (unsigned sent = 0; sent < passing->count; sent++) {
        sent += packet_port_send(tap->port, passing->parts + sent, passing->count - sent);
        if (sent < passing->count)
            packet_port_lose(tap->port);
    }
}

/* Returns whether a first SYN may cross a partition from the node "world". Its destination may be a
 * ClusterIP, which looks external until the host translates it. If it really is external, the reply
 * is dropped, so no application notices. */
static bool may_try_service(const struct packet_plane *plane, uint16_t near,
                            const struct far_end *far)
{
    uint16_t world = plane->cables->beyond[BEYOND_WORLD];
    return plane->cables->clustered && far->peer.connects &&
           (far->owner.node == world || plane->cables->named[far->owner.node]) &&
           fault_plan_is_cut(plane->plan, near, world) &&
           fault_plan_is_cut(plane->plan, world, near);
}

/* Applies the link's faults to the frame, or returns false if the frame is exempt from them. If the
 * frame may be the first of a flow, *predicted receives the node that it seems to go to. */
static bool apply_faults(const struct packet_tap *tap, const struct packet_frame *frame,
                         uint16_t *predicted)
{
    struct packet_plane *plane = tap->reader.plane;
    bool out = tap->direction == PACKET_OUT;
    /* The kernel's own traffic is exempt, because its drops would wrongly suggest that a partition
     * had affected the application. */
    if ((out && frame_is_group(frame->bytes)) ||
        neighbour_is_resolution(frame->bytes, frame->length) ||
        neighbour_is_control_traffic(frame->bytes, frame->length))
        return false;
    /* A bridge floods frames for unknown addresses to all of its ports. */
    bool flooded = !out && !frame_is_group(frame->bytes) &&
                   memcmp(frame->bytes, tap->spec->mac, FRAME_MAC) != 0;
    const struct packet_cable_spec *addressee =
        flooded ? packet_cables_by_mac(plane->cables, frame->bytes) : NULL;
    if (addressee && addressee->node != tap->spec->node)
        return false;
    bool stamps = plane->cables->clustered && !frame_is_group(frame->bytes);
    struct stamp stamp =
        stamps && !out ? stamp_remove(frame->bytes, frame->length) : (struct stamp){0};
    bool own_reply =
        stamps && !out && !stamp.mask && respond_is_marked(frame->bytes, frame->length);
    stamp.expected &= !own_reply;
    struct far_end far = far_end_find(tap, frame, stamp, plane->taken_ns);
    if (stamps && out)
        stamp = verify_stamp(tap, frame, &far);
    else if (stamps && !own_reply)
        verify_arrival(tap, &far, stamp);
    if (stamps && far.is_in_group)
        contacts_add(&plane->cables->contacts[CONTACT_MATCHED], &far.peer.seen, plane->taken_ns);
    uint16_t near = tap->spec->node, other = far.owner.node;
    uint16_t from = out ? near : far.publisher, to = out ? far.publisher : near;
    if (may_try_service(plane, near, &far)) {
        *predicted = other;
        return false;
    }
    /* The receiver applies the faults. A cut also applies at the sender, because the receiver may
     * be unable to tell who sent the packet. */
    bool elsewhere =
        out && (far.owner.cable || packet_cables_is_on_other_host(plane->cables, &far.owner));
    bool cut = (elsewhere || far.publisher != other) && !far.assumed && from != to &&
               fault_plan_is_cut(plane->plan, from, to);
    if (far.assumed || !fault_plan_is_cut(plane->plan, from, to)) {
        if (own_reply || (!out && stamp.faulted && far.selected && far.verified))
            return false;
        verify_passage(tap, &far, stamp);
        if (out && far.has_flow && far.peer.assumed)
            *predicted = other;
    }
    if (other == near || (elsewhere && !cut))
        return false;
    struct packet_view view = packet_view_of(frame);
    view.tap = tap;
    view.flooded = flooded;
    if (cut)
        packet_drop(plane, from, to, &view, FAULT_CAUSE_CUT);
    else
        packet_link_take(packet_link_at(plane, out ? near : other, out ? other : near), &view);
    return true;
}

static void take_frames(struct packet_reader *reader, unsigned count)
{
    const struct packet_tap *tap = loop_container(reader, struct packet_tap, reader);
    uint16_t predicted[PACKET_BATCH];
    struct passing passing;
    passing.count = 0;
    for (unsigned i = 0; i < count; i++) {
        predicted[i] = FAULT_NO_NODE;
        if (reader->plane->frames[i].is_partial) {
            packet_port_lose(reader->port);
            continue;
        }
        const struct packet_frame *frame = packet_reader_frame(reader, i);
        if (frame && !apply_faults(tap, frame, &predicted[i]))
            pass(&passing, frame);
    }
    reinject(reader, &passing);
    /* This check cannot wait for a flow's second packet, because there may be none. */
    for (unsigned i = 0; i < count && reader->plane->cables->clustered; i++)
        if (predicted[i] != FAULT_NO_NODE) {
            packet_leave_flush(reader->plane);
            verify_opened(tap, &reader->plane->frames[i], predicted[i]);
        }
}

/* Replies go directly into an adopted sender, because the reverse link would reject them too. In a
 * cluster, the network must translate them, so they cross it with a mark that exempts them. */
const struct packet_port *packet_tap_reply_port(const struct packet_tap *tap, unsigned char *answer,
                                                uint32_t length)
{
    if (tap->direction == PACKET_OUT)
        return tap->spec->ports[PACKET_IN];
    if (tap->reader.plane->cables->clustered) {
        respond_mark(answer, length);
        return tap->spec->ports[PACKET_OUT];
    }
    unsigned char direct[RESPONSE_BYTES_MAX];
    assert(length <= sizeof(direct));
    memcpy(direct, answer, length);
    nat_translate_response(tap->spec->nat, direct, length);
    struct packet_owner to =
        packet_cables_far_end(tap->reader.plane->cables, tap->spec, PACKET_OUT, direct, length);
    if (!to.cable)
        return tap->spec->ports[PACKET_OUT];
    memcpy(answer, direct, length);
    memcpy(answer, to.cable->mac, FRAME_MAC);
    return to.cable->ports[PACKET_IN];
}

/* --- opening and closing cables --- */

static bool is_mine(const struct packet_plane *plane, uint16_t slot)
{
    return slot % plane->cables->workers == plane->worker;
}

/* Reinjects the frames that were diverted but not processed yet. */
static void drain(struct packet_reader *tap)
{
    struct packet_frame *frames = tap->plane->frames;
    unsigned count = 1;
    for (int batch = 0; batch < DRAIN_BATCHES && count > 0; batch++) {
        struct passing passing = {.count = 0};
        count = packet_port_take(tap->port, frames, PACKET_BATCH);
        for (unsigned i = 0; i < count; i++)
            if (!frames[i].is_partial)
                pass(&passing, &frames[i]);
        reinject(tap, &passing);
        packet_port_release(tap->port);
    }
}

static void close_cable(struct packet_plane *plane, struct packet_cable *cable, bool released)
{
    uint16_t slot = cable->taps[0].reader.slot;
    for (uint16_t other = 0; other < (uint16_t)RULESET_NODES_MAX; other++) {
        packet_link_end(packet_link_at(plane, other, slot));
        if (packet_cables_is_outside(plane->cables, other))
            packet_link_end(packet_link_at(plane, slot, other));
    }
    for (int i = 0; i < PACKET_DIRECTIONS; i++) {
        if (released)
            drain(&cable->taps[i].reader);
        else
            packet_reader_drop_unread(&cable->taps[i].reader);
        packet_reader_close(&cable->taps[i].reader);
    }
    loop_timer_cancel(&cable->doubt_timer);
    cable->has_seen_stamp = false;
    cable->serial = 0;
}

static bool has_cable(const struct packet_cables *cables, uint64_t serial)
{
    for (size_t i = 0; cables && i < cables->count; i++)
        if (cables->list[i].serial == serial)
            return true;
    return false;
}

void packet_cables_close(struct packet_plane *plane, const struct packet_cables *next)
{
    if (!plane->cables)
        return;
    for (size_t i = 0; i < PACKET_CABLES_MAX; i++) {
        struct packet_cable *cable = &plane->open_cables[i];
        if (cable->serial && !has_cable(next, cable->serial))
            close_cable(plane, cable, !next || !next->adopted[cable->taps[0].reader.slot]);
    }
    for (uint16_t slot = 0; slot < (uint16_t)RULESET_NODES_MAX; slot++)
        if ((plane->cables->adopted[slot] && !(next && next->adopted[slot])) ||
            (plane->cables->remote[slot] && !(next && next->remote[slot])))
            packet_links_end(plane, slot);
}

static struct packet_cable *find_cable(struct packet_plane *plane, uint64_t serial)
{
    for (size_t i = 0; i < PACKET_CABLES_MAX; i++)
        if (plane->open_cables[i].serial == serial)
            return &plane->open_cables[i];
    return NULL;
}

static void open_cable(struct packet_plane *plane, const struct packet_cable_spec *spec)
{
    struct packet_cable *old = find_cable(plane, spec->serial);
    struct packet_cable *cable = old ? old : find_cable(plane, 0);
    assert(cable);
    cable->serial = spec->serial;
    memset(cable->gaps, 0, sizeof(cable->gaps));
    for (int i = 0; i < PACKET_DIRECTIONS; i++) {
        cable->taps[i].spec = spec;
        cable->taps[i].cable = cable;
        cable->taps[i].direction = (enum packet_direction)i;
        if (!old)
            packet_reader_open(&cable->taps[i].reader, plane, spec->ports[i], spec->node,
                               take_frames);
    }
}

static void open_links(struct packet_plane *plane, uint16_t slot)
{
    for (uint16_t other = 0; other < (uint16_t)RULESET_NODES_MAX; other++) {
        bool outside = packet_cables_is_outside(plane->cables, other);
        if (outside || (plane->cables->adopted[other] && other != slot)) {
            packet_link_open(plane, other, slot);
            if (plane->cables->clustered)
                verify_open_link(packet_link_at(plane, other, slot));
        }
        if (outside)
            packet_link_open(plane, slot, other);
        if (plane->cables->named[other]) {
            struct packet_link *link = packet_link_at(plane, slot, other);
            link->has_all_faults = far_end_has_all_faults(link);
        }
    }
}

void packet_cables_open(struct packet_plane *plane, const struct packet_cables *cables)
{
    plane->cables = cables;
    if (!cables)
        return;
    for (size_t i = 0; i < cables->count; i++)
        if (is_mine(plane, cables->list[i].node))
            open_cable(plane, &cables->list[i]);
    for (uint16_t slot = 0; slot < (uint16_t)RULESET_NODES_MAX; slot++)
        if (cables->adopted[slot] && is_mine(plane, slot))
            open_links(plane, slot);
}
