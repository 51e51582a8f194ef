/* Chooses the link of a packet from its addresses, the host's translation and its stamp. */
#include "proxy/packet/far_end.h"

#include "proxy/packet/bypass.h"

/* --- comparing the faults of links --- */

struct chain {
    struct fault_entry entries[FAULT_CHAIN_MAX];
    size_t count;
};

static void list_faults(const struct packet_plane *plane, uint16_t from, uint16_t to,
                        struct chain *chain)
{
    chain->count = packet_cables_chain(plane->cables, plane->plan, from, to, chain->entries);
}

static void list_faults_at(const struct packet_tap *tap, uint16_t far, struct chain *chain)
{
    bool out = tap->direction == PACKET_OUT;
    uint16_t near = tap->spec->node;
    list_faults(tap->reader.plane, out ? near : far, out ? far : near, chain);
}

/* Removes the faults that `other` has too, and returns how many remain. */
static size_t subtract(struct chain *chain, const struct chain *other)
{
    for (size_t k = 0; k < other->count; k++)
        for (size_t i = 0; i < chain->count; i++)
            if (chain->entries[i].slot == other->entries[k].slot)
                chain->entries[i] = chain->entries[--chain->count];
    return chain->count;
}

size_t far_end_count_faults(const struct packet_tap *tap, uint16_t far, uint16_t other)
{
    struct chain chain, others;
    list_faults_at(tap, far, &chain);
    list_faults_at(tap, other, &others);
    return subtract(&chain, &others);
}

static bool is_selected(const struct packet_cables *cables, uint16_t node)
{
    return cables->adopted[node] || (cables->remote[node] && !cables->named[node]);
}

bool far_end_has_all_faults(const struct packet_link *link)
{
    const struct packet_plane *plane = link->plane;
    struct chain own, chain;
    list_faults(plane, link->from, link->to, &own);
    /* A fault that follows connections must see their first packets at the receiver too. */
    for (size_t i = 0; i < own.count; i++)
        if (link->pipeline->stages[i].per_connection)
            return false;
    for (uint16_t node = 0; own.count && node < (uint16_t)RULESET_NODES_MAX; node++) {
        if (!is_selected(plane->cables, node))
            continue;
        list_faults(plane, link->from, node, &chain);
        if (subtract(&chain, &own))
            return false;
    }
    return own.count > 0 && !link->cut;
}

static bool is_cut_at(const struct packet_tap *tap, uint16_t far)
{
    bool out = tap->direction == PACKET_OUT;
    uint16_t near = tap->spec->node;
    return fault_plan_is_cut(tap->reader.plane->plan, out ? near : far, out ? far : near);
}

/* Returns whether a packet would miss a rule of `node` if it used the link with `used`. */
static bool has_more_rules(const struct packet_tap *tap, uint16_t node, uint16_t used)
{
    return !is_cut_at(tap, used) && (is_cut_at(tap, node) || far_end_count_faults(tap, node, used));
}

struct packet_gaps far_end_find_gaps(struct packet_cable *cable, uint16_t far)
{
    const struct packet_tap *out = &cable->taps[PACKET_OUT], *in = &cable->taps[PACKET_IN];
    const struct packet_cables *cables = out->reader.plane->cables;
    struct packet_gaps *gaps = &cable->gaps[far];
    if (gaps->is_known)
        return *gaps;
    bool has_addresses[RULESET_NODES_MAX] = {0};
    for (size_t i = 0; i < cables->range_count; i++)
        has_addresses[cables->ranges[i].node] = true;
    for (uint16_t node = 0; node < (uint16_t)RULESET_NODES_MAX; node++) {
        bool *gap = has_addresses[node] ? &gaps->of_addresses : &gaps->of_nodes;
        bool may_hide =
            is_selected(cables, node) && !is_selected(cables, far) && node != out->spec->node;
        if (!*gap && (has_addresses[node] || may_hide))
            *gap = has_more_rules(out, node, far) || has_more_rules(in, node, far);
    }
    gaps->is_known = true;
    return *gaps;
}

/* --- choosing the link --- */

static uint16_t find_publisher(const struct packet_cables *cables, const struct nat_peer *peer)
{
    static const struct packet_key any;
    for (size_t i = 0; i < cables->published_count; i++) {
        const struct packet_published *published = &cables->published[i];
        if (published->port == peer->port && published->protocol == peer->protocol &&
            (packet_key_equals(&published->address, &any) ||
             packet_key_equals(&published->address, &peer->seen)))
            return published->node;
    }
    return cables->beyond[BEYOND_HOST];
}

static void set_owner(struct far_end *far, struct packet_owner owner, bool assumed)
{
    far->owner = owner;
    far->publisher = owner.node;
    far->assumed = assumed;
}

/* Treats a group's NodePort like its ClusterIP. Any unknown address outside the node's subnets may
 * be a host's. A port outside the default range, such as 443, can have other uses there, so it is
 * only reported. */
static void follow_node_port(const struct packet_tap *tap, struct far_end *far)
{
    const struct packet_cables *cables = tap->reader.plane->cables;
    const struct nat_peer *peer = &far->peer;
    uint16_t seen = far->owner.node, group = packet_cables_find_port(cables, peer->port);
    if (group == FAULT_NO_NODE || is_selected(cables, seen) ||
        (peer->self.port && !peer->self.opened))
        return;
    bool is_certain = seen == cables->beyond[BEYOND_HOST] ||
                      (seen != cables->beyond[BEYOND_PEERS] && bypass_is_node_port(peer->port));
    far->is_node_port = is_certain && !has_more_rules(tap, seen, group);
    if (far->is_node_port)
        set_owner(far, (struct packet_owner){.node = group}, false);
    else if (has_more_rules(tap, group, seen))
        far->bypass = bypass_unless_listed(&cables->host_ports, BYPASS_NODE_PORT, peer->port);
}

static void follow_translation(const struct packet_tap *tap, struct far_end *far)
{
    const struct packet_cables *cables = tap->reader.plane->cables;
    const struct nat_peer *peer = &far->peer;
    struct packet_owner real = packet_cables_owner(cables, tap->spec, &peer->real);
    /* A mere prediction of a group's address is ignored, because a drop would prevent its
     * correction. */
    if (cables->named[real.node] && peer->assumed)
        return;
    /* Masquerading makes a NodePort's external client look like the node "host", but a partition
     * from the node "world" must still block it. */
    bool external_client = cables->clustered && peer->self.hidden && !peer->self.opened;
    if (external_client || !packet_cables_is_beyond(cables, real.node))
        set_owner(far, real, peer->assumed && real.node != far->owner.node);
    else if (far->owner.node == cables->beyond[BEYOND_HOST])
        far->publisher = find_publisher(cables, peer);
}

/* Corrects the far end if the flow's stamp contradicts it. For an outgoing packet, that is only a
 * prediction, because the network may choose another peer at any time. */
static void follow_stamp(const struct packet_tap *tap, struct far_end *far)
{
    bool ambiguous, out = tap->direction == PACKET_OUT;
    const struct packet_owner *sender =
        stamp_find_sender(tap->reader.plane->cables, far->peer.stamp, &far->peer.real, &ambiguous);
    far->verified = sender || stamp_matches(far->peer.stamp, &far->peer.real);
    if (sender)
        set_owner(far, *sender, out);
    if (ambiguous && !out)
        far->bypass = bypass_of(BYPASS_AMBIGUOUS, 0);
}

/* A group's address, such as a ClusterIP, has led to another node, so the packet belongs to two
 * links. It can cross only one of them here, and takes the group's if that has faults of its own.
 * It is a bypass if a fault would then be skipped, or be repeated at the receiver. */
static void weigh_group(const struct packet_tap *tap, struct packet_owner group,
                        struct far_end *far)
{
    struct chain own, real, world;
    if (far->owner.node == tap->spec->node || (!far->assumed && is_cut_at(tap, far->owner.node)))
        return;
    list_faults_at(tap, group.node, &own);
    list_faults_at(tap, far->owner.node, &real);
    size_t count = own.count;
    if (!subtract(&own, &real))
        return;
    /* Each group's addresses belong to "world", whose rules must spare the selected nodes. */
    list_faults_at(tap, tap->reader.plane->cables->beyond[BEYOND_WORLD], &world);
    if (!subtract(&own, &world))
        return;
    bool exact = far->selected
                     ? own.count == count && (tap->direction == PACKET_OUT || real.count == 0)
                     : own.count + real.count == count;
    if (exact && !is_cut_at(tap, group.node))
        set_owner(far, group, false);
    else
        far->bypass = bypass_of(BYPASS_TWO_LINKS, far->peer.port);
}

struct far_end far_end_find(const struct packet_tap *tap, const struct packet_frame *frame,
                            struct stamp stamp, uint64_t now_ns)
{
    const struct packet_cables *cables = tap->reader.plane->cables;
    struct packet_owner seen =
        packet_cables_far_end(cables, tap->spec, tap->direction, frame->bytes, frame->length);
    struct far_end far = {.owner = seen, .publisher = seen.node, .selected = seen.cable != NULL};
    if (frame_is_group(frame->bytes) || (seen.cable && !cables->clustered))
        return far;
    bool has_flow = nat_find_peer(tap->spec->nat, tap->direction, frame->bytes, frame->length,
                                  stamp, now_ns, &far.peer);
    if (seen.cable) {
        /* Untranslated packets within a bridge skip the sender's severd, so they have no stamp. */
        bool by_address = packet_key_equals(&seen.key, &far.peer.seen);
        far.verified = (by_address || far.peer.self.hidden) && stamp_matches(stamp, &far.peer.real);
        /* A bridge keeps the Ethernet address of a reply that it translates. */
        if (packet_key_equals(&far.peer.seen, &far.peer.real))
            return far;
        seen = packet_cables_owner(cables, tap->spec, &far.peer.seen);
        if (!cables->named[seen.node])
            return far;
        set_owner(&far, seen, false);
    }
    far.has_flow = has_flow;
    far.is_in_group = cables->named[seen.node];
    if (has_flow)
        follow_node_port(tap, &far);
    seen = far.owner;
    /* A cut from a named ClusterIP holds wherever that leads. */
    if (cables->named[seen.node] && is_cut_at(tap, seen.node) &&
        !is_cut_at(tap, cables->beyond[BEYOND_WORLD]))
        return far;
    if (has_flow)
        follow_translation(tap, &far);
    follow_stamp(tap, &far);
    far.selected = is_selected(cables, far.owner.node);
    if (has_flow && cables->named[seen.node] && seen.node != far.owner.node)
        weigh_group(tap, seen, &far);
    return far;
}
