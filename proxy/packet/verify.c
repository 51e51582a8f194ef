/* Stamps the packets of a cluster, and reports those whose link cannot be verified.
 *
 * Theory of operation. A sender leaves its packet faults to the receiver's severd, which needs the
 * stamp if the network hides the source address. The sender cannot see whether its stamps arrive,
 * so it judges by the packets that come back: they must have stamps too, and those say whether the
 * other end has recognized it. If nothing comes back on a masqueraded flow, and no other host's
 * stamp has ever reached the cable, the path is unverified and a timer reports it. */
#include <netinet/in.h>

#include "proxy/packet/bypass.h"
#include "proxy/packet/contacts.h"
#include "proxy/packet/far_end.h"

/* Hosts adopt their nodes at slightly different times, so stamps may be missing for this long. */
#define UNSTAMPED_NS (2 * NS_PER_S)

static void report(_Atomic uint32_t *to, uint32_t bypass)
{
    if (bypass && to && !relaxed_load(to))
        relaxed_store(to, bypass);
}

struct stamp verify_stamp(const struct packet_tap *tap, const struct packet_frame *frame,
                          const struct far_end *far)
{
    struct packet_plane *plane = tap->reader.plane;
    /* Another host may translate a flow that this host tracks, so only a reply shows its peer. */
    bool may_reach_node = far->peer.assumed || (!far->selected && !far->peer.has_received);
    struct stamp_request request = {
        .cable = tap->spec,
        .numbers = &plane->datagram_numbers,
        .is_gso = frame->header->gso_type != VIRTIO_NET_HDR_GSO_NONE,
        .to_node = far->selected,
        .two_way = far->peer.has_received,
        .unrecognized = far->peer.stamp.expected && !far->peer.stamp.mask && !far->selected &&
                        !far->peer.self.port,
        .faulted = may_reach_node && plane->cables->named[far->owner.node] &&
                   packet_link_at(plane, tap->spec->node, far->owner.node)->has_all_faults};
    return stamp_write(frame->bytes, frame->length, &request);
}

/* Clients wait for all hosts before they add a fault, so only a link that starts with one must
 * allow for a sender that is not adopted yet. */
void verify_open_link(struct packet_link *link)
{
    const struct packet_plane *plane = link->plane;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    if (link->stamps_due_ns)
        return;
    link->stamps_due_ns = loop_now_ns(plane->loop);
    if (packet_cables_chain(plane->cables, plane->plan, link->to, link->from, entries))
        link->stamps_due_ns += UNSTAMPED_NS;
}

/* Records a packet without a valid stamp, and returns whether the network must have erased it. A
 * sender whose stamps have arrived before may just have been released, so it gets more time. */
static bool is_erased(struct packet_link *link, struct stamp stamp, uint64_t now_ns)
{
    /* A valid stamp may have taken another path, so the series ends only with a pause too. */
    if (link->stamped_ns >= link->last_unstamped_ns &&
        now_ns > link->last_unstamped_ns + UNSTAMPED_NS)
        link->unstamped_ns = 0;
    link->last_unstamped_ns = now_ns;
    link->unstamped_ns = link->unstamped_ns ?: now_ns;
    return now_ns > link->unstamped_ns + UNSTAMPED_NS || (stamp.required && !link->stamped_ns);
}

void verify_arrival(const struct packet_tap *tap, struct far_end *far, struct stamp stamp)
{
    struct packet_plane *plane = tap->reader.plane;
    bool is_remote = packet_cables_is_on_other_host(plane->cables, &far->owner);
    /* Packets from a node of this host have a stamp only if a router has forwarded them. */
    bool is_routed = far->owner.cable && far->owner.node != tap->spec->node &&
                     (far->verified || packet_key_equals(&far->owner.key, &far->peer.seen));
    if (!is_remote && !is_routed)
        return;
    struct packet_link *link = packet_link_at(plane, far->owner.node, tap->spec->node);
    if (far->verified && is_remote) {
        tap->cable->has_seen_stamp = true;
        loop_timer_cancel(&tap->cable->doubt_timer);
    }
    if (far->verified)
        link->stamped_ns = plane->taken_ns;
    bool is_broken =
        far->verified ? stamp.unrecognized && far->peer.has_sent
                      : stamp.expected && far->peer.port && is_erased(link, stamp, plane->taken_ns);
    if (is_broken && plane->taken_ns >= link->stamps_due_ns &&
        far_end_count_faults(&tap->cable->taps[PACKET_OUT], far->owner.node, FAULT_NO_NODE))
        far->bypass = bypass_of(BYPASS_UNSTAMPED, 0);
}

static void report_doubt(struct loop_timer *timer)
{
    const struct packet_cable *cable = loop_container(timer, struct packet_cable, doubt_timer);
    report(cable->doubt_to, cable->doubt);
}

/* TCP is exempt, because it delivers no data before a reply has arrived. */
static void doubt_datagram(const struct packet_tap *tap, const struct far_end *far)
{
    struct packet_plane *plane = tap->reader.plane;
    struct packet_cable *cable = tap->cable;
    if (cable->has_seen_stamp || cable->doubt_timer.loop || far->verified ||
        far->peer.protocol != IPPROTO_UDP)
        return;
    cable->doubt = bypass_find(plane->cables, tap->spec, &far->peer, false);
    if (!cable->doubt)
        return;
    cable->doubt_to = tap->spec->bypass; /* The fault may end before the timer expires. */
    cable->doubt_timer.fn = report_doubt;
    loop_timer_set(plane->loop, &cable->doubt_timer, plane->taken_ns + UNSTAMPED_NS);
}

/* An outgoing packet counts only for UDP, and only once the host has had its chance to translate
 * it. TCP delivers no data before a reply has arrived. */
static void add_contact(const struct packet_tap *tap, const struct far_end *far,
                        struct packet_gaps gaps)
{
    const struct packet_plane *plane = tap->reader.plane;
    const struct nat_peer *peer = &far->peer;
    struct contacts *contacts = plane->cables->contacts;
    bool out = tap->direction == PACKET_OUT;
    if (!peer->port || far->owner.node == plane->cables->beyond[BEYOND_HOST] ||
        !packet_key_equals(&peer->seen, &peer->real) ||
        (out && (peer->protocol != IPPROTO_UDP || (peer->assumed && !peer->was_sent))))
        return;
    /* The host has deleted the entry of a refused connection before the refusal arrives. */
    bool is_untracked = !peer->self.port && !far->selected && (out || !peer->assumed);
    if (gaps.of_addresses)
        contacts_add(&contacts[CONTACT_DIRECT], &peer->seen, plane->taken_ns);
    if (gaps.of_addresses && is_untracked)
        contacts_add(&contacts[CONTACT_UNTRACKED], &peer->seen, plane->taken_ns);
    if (gaps.of_nodes && is_untracked && !out)
        contacts_add(&contacts[CONTACT_UNVERIFIED], &peer->seen, plane->taken_ns);
}

void verify_passage(const struct packet_tap *tap, const struct far_end *far, struct stamp stamp)
{
    bool out = tap->direction == PACKET_OUT;
    uint32_t bypass = far->bypass;
    if (!tap->spec->bypass)
        return;
    struct packet_gaps gaps = far_end_find_gaps(tap->cable, far->owner.node);
    bool may_bypass = far->has_flow && (!far->is_node_port || gaps.of_nodes);
    add_contact(tap, far, gaps);
    if (!bypass && may_bypass)
        bypass = bypass_find(tap->reader.plane->cables, tap->spec, &far->peer,
                             out ? stamp.mask != 0 : far->verified);
    report(tap->spec->bypass, bypass);
    if (!bypass && out && may_bypass)
        doubt_datagram(tap, far);
}

/* Returns whether a datagram has reached a group's address without meeting that group's rules. */
static bool has_missed_group(const struct packet_tap *tap, const struct far_end *far,
                             uint16_t predicted)
{
    const struct packet_plane *plane = tap->reader.plane;
    const struct packet_cables *cables = plane->cables;
    uint16_t group = far->owner.node;
    if (far->peer.protocol != IPPROTO_UDP || far->peer.assumed || !cables->named[group])
        return false;
    bool applied = cables->named[predicted] || packet_cables_is_beyond(cables, predicted);
    return fault_plan_is_cut(plane->plan, tap->spec->node, group) ||
           far_end_count_faults(tap, group, applied ? predicted : FAULT_NO_NODE);
}

void verify_opened(const struct packet_tap *tap, const struct packet_frame *frame,
                   uint16_t predicted)
{
    const struct packet_plane *plane = tap->reader.plane;
    struct far_end far =
        far_end_find(tap, frame, (struct stamp){0}, plane->taken_ns + NAT_ASSUMED_NS);
    if (packet_cables_is_beyond(plane->cables, far.owner.node) &&
        fault_plan_is_cut(plane->plan, tap->spec->node, far.owner.node))
        return;
    if (has_missed_group(tap, &far, predicted))
        far.bypass = bypass_of(BYPASS_ENDPOINT, far.peer.port);
    far.peer.was_sent = true;
    verify_passage(tap, &far, stamp_read(frame->bytes, frame->length));
}
