/* If a pod has a cut or fault, severd reports a bypass in these cases:
 *
 * - The pod connects to a port of its own host other than 53 and those in `host_ports`.
 * - A packet without a stamp comes through masquerading between hosts, a hostPort, or a NodePort
 *   that the pod has connected to. A port from 30000 to 32767 counts as a NodePort only if the host
 *   masquerades the connection.
 * - The pod sends UDP on such a path, and 2 s later it has still never received a stamp from
 *   another host.
 * - The link to another pod has a packet fault, and that pod's packets arrive without its stamp, or
 *   their stamps say that it cannot recognize the replies. severd waits 2 s if stamps have arrived
 *   before, or if the fault is as old as the adoption.
 * - A stamp fits several senders. IPv4 fragments and GSO packets have only 8 bits of the hash,
 *   which matters if severd does not remember a smaller packet of their flow.
 * - A packet misses a rule on one address of a Service.
 * - The network plugin delivers packets without passing severd's nftables hook.
 * - A client uses `kubectl port-forward`, which severd looks for twice a second. */
#include "proxy/packet/bypass.h"

#include <stdio.h>

/* This is Kubernetes' default range of NodePorts, which ends below the ephemeral ports. */
enum { NODE_PORT_FIRST = 30000, NODE_PORT_LAST = 32767, DNS_PORT = 53 };

bool bypass_is_node_port(uint16_t port)
{
    return port >= NODE_PORT_FIRST && port <= NODE_PORT_LAST;
}

uint32_t bypass_unless_listed(const struct ruleset_ports *ports, enum bypass_kind kind,
                              uint16_t port)
{
    for (size_t i = 0; i < ports->count; i++)
        if (ports->list[i] == port)
            return 0;
    return bypass_of(kind, port);
}

uint32_t bypass_find(const struct packet_cables *cables, const struct packet_cable_spec *cable,
                     const struct nat_peer *peer, bool stamped)
{
    const struct nat_self *self = &peer->self;
    struct packet_owner real = packet_cables_owner(cables, cable, &peer->real);
    uint16_t host = cables->beyond[BEYOND_HOST], world = cables->beyond[BEYOND_WORLD];
    if (cables->named[real.node])
        real.node = world;
    if (!stamped && packet_cables_is_on_other_host(cables, &real) && self->hidden)
        return bypass_of(BYPASS_MASQUERADED, self->opened ? peer->port : self->port);
    /* If this host has translated a flow, as for the API server, its real destination is known. */
    if (self->opened && packet_key_equals(&peer->seen, &peer->real)) {
        /* The host may still translate a flow that it has not seen. If it does not track a flow to
         * a NodePort, only the reply shows where that leads. */
        bool known =
            self->port || !peer->assumed || (peer->was_sent && !bypass_is_node_port(peer->port));
        if (real.node == host && known && peer->port != DNS_PORT && !peer->stamp.mask)
            return bypass_unless_listed(&cables->host_ports, BYPASS_HOST_RELAY, peer->port);
        /* Traffic to a pod's own port is not masqueraded. If that to a NodePort is not either,
         * the NodePort's host knows the sender. */
        if (!stamped && self->hidden && real.node == world && bypass_is_node_port(peer->port))
            return bypass_unless_listed(&cables->host_ports, BYPASS_NODE_PORT, peer->port);
    }
    /* If a node uses a NodePort, its own host reports that, so incoming NodePort flows are
     * ignored. */
    if (!stamped && !self->opened && self->hidden && real.node == world &&
        !bypass_is_node_port(self->port) &&
        packet_cables_owner(cables, cable, &self->address).node == host)
        return bypass_unless_listed(&cables->host_ports, BYPASS_HOST_PORT, self->port);
    return 0;
}

const char *bypass_describe(uint32_t bypass, char text[BYPASS_TEXT_MAX])
{
    static const char *const reasons[] = {
        [BYPASS_MASQUERADED] = "is masqueraded between hosts, so its receiver cannot tell the "
                               "sender: use pod addresses, or a ClusterIP without masquerading",
        [BYPASS_NODE_PORT] =
            "may reach another pod through a NodePort: use pod addresses or a "
            "ClusterIP, or add the port to host_ports if it leads to no selected pod",
        [BYPASS_HOST_RELAY] = "goes to its host, which may relay it to another pod: if it does "
                              "not, add the port to host_ports, in an experiment's "
                              "cluster.kubernetes, a Ruleset's spec or adopt --host-port",
        [BYPASS_HOST_PORT] = "of its host is forwarded to it from an unknown client, which may be "
                             "another pod: use pod addresses or a ClusterIP, or add the port to "
                             "host_ports if no selected pod uses it",
        [BYPASS_FORWARDED] = "comes from a program of the host inside the pod, as with kubectl "
                             "port-forward: run the client in a pod",
        [BYPASS_UNSTAMPED] =
            "the sender of packets between pods cannot be verified: check that severd runs on "
            "both hosts, and that no proxy or firewall replaces their IP headers",
        [BYPASS_AMBIGUOUS] = "the sender of a translated packet may be one of several pods: use "
                             "pod addresses, or replace the pods to give them other addresses",
        [BYPASS_UNHOOKED] = "the network plugin delivers packets without passing nftables: use "
                            "eBPF, which needs Linux 6.6",
        [BYPASS_TWO_LINKS] = "cannot meet both the faults of a Service's address and those of its "
                             "endpoint: name the Service or its pods instead of the address",
        [BYPASS_ENDPOINT] = "of a Service has sent a datagram past the rules of its endpoint: name "
                            "the Service, and select all or none of its pods"};
    if (!(bypass & UINT16_MAX))
        return reasons[bypass >> 16];
    snprintf(text, BYPASS_TEXT_MAX, "a connection to port %u %s", bypass & UINT16_MAX,
             reasons[bypass >> 16]);
    return text;
}
