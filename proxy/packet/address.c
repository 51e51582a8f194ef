/* Theory of operation. severd knows the nodes' own IP addresses and answers queries for them
 * (neighbour.h). However, an address can move to a macvlan or bridge in its node, or to another
 * node that takes over, and back. The new owner announces the move, also through each of its own
 * queries, but nothing announces the return. After a move, the possible owners therefore answer for
 * themselves. severd answers only across a cut, with what the querying node would have learned from
 * all nodes except those behind the cut. It never answers for a node whose device is down. */
#include <assert.h>
#include <string.h>

#include "proxy/base/relaxed.h"
#include "proxy/packet/internal.h"
#include "proxy/packet/neighbour.h"

/* Returns the index of this address among the node's, PACKET_ADDRESSES_MAX for its link-local
 * address, or -1. */
static int find_address(const struct packet_port_spec *spec, const unsigned char *address,
                        uint32_t size)
{
    unsigned char own[16];
    for (size_t i = 0; i < spec->address_count; i++) {
        const struct address *its = &spec->addresses[i];
        bool known = size == 4 ? address_get_ipv4(its, own) : address_get_ipv6(its, own);
        if (known && memcmp(own, address, size) == 0)
            return (int)i;
    }
    neighbour_link_local(spec->mac, own);
    return size == sizeof(own) && memcmp(own, address, size) == 0 ? PACKET_ADDRESSES_MAX : -1;
}

/* Returns the claims on this address and sets *owner. Returns NULL if no node has it. */
static struct learned_claims *find_claims(const struct packet_plane *plane,
                                          const unsigned char *address, uint32_t size,
                                          const struct packet_port_spec **owner)
{
    static_assert((int)LEARNED_ADDRESSES > (int)PACKET_ADDRESSES_MAX,
                  "the link-local address needs an extra entry");
    for (unsigned i = 0; i < plane->present_count; i++) {
        *owner = plane->nodes[plane->present[i]].spec;
        int found = find_address(*owner, address, size);
        if (found >= 0)
            return &packet_port_learned((*owner)->port)->claims[found];
    }
    return NULL;
}

static void take_claim(struct packet_node *node, const struct packet_frame *frame)
{
    const struct packet_port_spec *owner;
    struct neighbour_claim claim;
    if (!neighbour_read_claim(frame->bytes, frame->length, &claim))
        return;
    struct learned_claims *claims = find_claims(node->plane, claim.address, claim.size, &owner);
    if (!claims)
        return;
    uint64_t now_ns = loop_now_ns(node->plane->loop);
    if (memcmp(claim.mac, owner->mac, FRAME_MAC) == 0) {
        relaxed_store(&claims->own_ns, now_ns);
    } else {
        relaxed_store(&claims->other, learned_number(claim.mac));
        relaxed_store(&claims->other_ns, now_ns);
    }
}

struct query {
    struct packet_node *node; /* the querying node */
    unsigned char *mac;       /* This has room for the result. */
};

/* Returns whether the querying node would believe the other node instead of the address's owner,
 * because it has heard that node last, given the cuts. */
static bool prefers_other(const struct packet_plane *plane, const struct learned_claims *claims,
                          const struct packet_node *other, const struct packet_port_spec *owner,
                          const struct packet_node *querier)
{
    bool other_cut = fault_plan_is_cut(plane->plan, other->slot, querier->slot);
    bool owner_cut = fault_plan_is_cut(plane->plan, owner->node, querier->slot);
    if (other_cut != owner_cut)
        return owner_cut;
    return relaxed_load(&claims->other_ns) > relaxed_load(&claims->own_ns);
}

static bool are_partitioned(const struct packet_plane *plane, uint16_t a, uint16_t b)
{
    return fault_plan_is_cut(plane->plan, a, b) || fault_plan_is_cut(plane->plan, b, a);
}

/* Returns the Ethernet address with which to answer a neighbour query, or NULL. An address behind
 * the querying node's own port gets no answer, because its owner receives the query directly. */
static const unsigned char *look_up(const void *context, const unsigned char *address,
                                    uint32_t size)
{
    const struct query *query = context;
    struct packet_plane *plane = query->node->plane;
    const struct packet_port_spec *owner;
    const struct learned_claims *claims = find_claims(plane, address, size, &owner);
    if (!claims)
        return NULL;
    uint64_t number = relaxed_load(&claims->other);
    for (int i = 0; i < FRAME_MAC; i++)
        query->mac[i] = (unsigned char)(number >> 8 * i);
    const struct packet_node *other =
        number ? packet_node_find(plane, query->mac, query->node) : NULL;
    if (other && !are_partitioned(plane, other->slot, query->node->slot) &&
        !are_partitioned(plane, owner->node, query->node->slot))
        return NULL;
    if (other && prefers_other(plane, claims, other, owner, query->node))
        return other != query->node ? query->mac : NULL;
    return owner->node != query->node->slot ? owner->mac : NULL;
}

bool packet_respond_neighbour(struct packet_node *node, const struct packet_frame *frame)
{
    struct {
        struct virtio_net_hdr header;
        unsigned char bytes[NEIGHBOUR_RESPONSE_MAX];
    } answer = {.header = {0}};
    struct packet_plane *plane = node->plane;
    unsigned char mac[FRAME_MAC];
    if (!neighbour_is_concerned(frame->bytes, frame->length))
        return false;
    take_claim(node, frame);
    struct query query = {node, mac};
    uint32_t length =
        neighbour_response(frame->bytes, frame->length, look_up, &query, answer.bytes);
    if (!length)
        return false;
    const struct packet_node *other = packet_node_find(plane, frame_source(answer.bytes), node);
    if (other && packet_port_is_down(other->spec->port))
        return false;
    struct packet_fate fate = {.from = node->slot,
                               .to = other ? other->slot : FAULT_NO_NODE,
                               .arrived_ns = plane->arrived_ns,
                               .what = CAPTURE_ANSWERED,
                               .fault_slot = UINT16_MAX};
    struct packet_view view = {.header = frame->header,
                               .bytes = frame->bytes,
                               .length = frame->length,
                               .network = FRAME_HEADER};
    packet_trace(plane, &view, &fate);
    view.header = &answer.header;
    view.bytes = answer.bytes;
    view.length = length;
    packet_send_reply(plane, node->spec->port, fate.to, node->slot, &view, UINT16_MAX);
    return true;
}
