#include "proxy/packet/bypass.h"

#include <stdio.h>

/* This is Kubernetes' default range of NodePorts, which ends below the ephemeral ports. */
enum { NODE_PORT_FIRST = 30000, NODE_PORT_LAST = 32767, DNS_PORT = 53 };

static bool is_node_port(uint16_t port)
{
    return port >= NODE_PORT_FIRST && port <= NODE_PORT_LAST;
}

uint32_t bypass_find(const struct packet_cables *cables, const struct packet_cable_spec *cable,
                     const struct nat_peer *peer)
{
    const struct nat_self *self = &peer->self;
    struct packet_owner real = packet_cables_owner(cables, cable, &peer->real);
    uint16_t host = cables->beyond[BEYOND_HOST], world = cables->beyond[BEYOND_WORLD];
    if (packet_cables_is_on_other_host(cables, &real) && self->hidden)
        return bypass_of(BYPASS_MASQUERADED, self->opened ? peer->port : self->port);
    /* If this host has translated a flow, as for the API server, its real destination is known. */
    if (self->opened && packet_key_equals(&peer->seen, &peer->real)) {
        if (real.node == host && peer->port != DNS_PORT)
            return bypass_of(BYPASS_HOST_RELAY, peer->port);
        if (real.node == world && is_node_port(peer->port))
            return bypass_of(BYPASS_NODE_PORT, peer->port);
    }
    /* If a node uses a NodePort, its own host reports that, so incoming NodePort flows are
     * ignored. */
    if (!self->opened && self->hidden && real.node == world && !is_node_port(self->port) &&
        packet_cables_owner(cables, cable, &self->address).node == host)
        return bypass_of(BYPASS_HOST_PORT, self->port);
    return 0;
}

const char *bypass_describe(uint32_t bypass, char text[BYPASS_TEXT_MAX])
{
    static const char *const reasons[] = {
        [BYPASS_MASQUERADED] = "is masqueraded between hosts, so its receiver cannot tell the "
                               "sender: use pod addresses, or a ClusterIP without masquerading",
        [BYPASS_NODE_PORT] = "may reach another pod through a NodePort: use pod addresses or a "
                             "ClusterIP",
        [BYPASS_HOST_RELAY] = "goes to its host, which may relay it to another pod: avoid that "
                              "port, or cut the link to host too",
        [BYPASS_HOST_PORT] = "of its host is forwarded to it from an unknown client, which may be "
                             "another pod: use pod addresses or a ClusterIP",
        [BYPASS_FORWARDED] = "comes from a program of the host inside the pod, as with kubectl "
                             "port-forward: run the client in a pod"};
    snprintf(text, BYPASS_TEXT_MAX, "a connection to port %u %s", bypass & UINT16_MAX,
             reasons[bypass >> 16]);
    return text;
}
