#include "chaos/cluster/responders.h"

#include <net/ethernet.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

enum { HEADERS_BYTES = 144, PACKETS_PER_POLL = 4096 };

struct connection {
    size_t node;
    uint16_t server_port, client_port;
    bool has_failed; /* Its latest HTTP response has an error status. */
};

struct responders {
    const struct real_cluster *cluster;
    int fds[EXPERIMENT_NODES_MAX];
    /* In a lab, these were accepted after the reset. Elsewhere, they existed before it. */
    struct connection *connections;
    size_t connection_count;
    bool is_resetting;
    node_set responded, closing;
};

static struct connection *find_connection(const struct responders *self, struct connection wanted)
{
    for (size_t i = 0; i < self->connection_count; i++)
        if (self->connections[i].node == wanted.node &&
            self->connections[i].server_port == wanted.server_port &&
            self->connections[i].client_port == wanted.client_port)
            return &self->connections[i];
    return NULL;
}

static bool is_server_port(const struct responders *self, size_t node, uint16_t port)
{
    const struct experiment_cluster *section = &self->cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++)
        if (experiment_port_of(section, node, i) == port)
            return true;
    return false;
}

/* ---- in a lab -------------------------------------------------------------------------------- */

/* This has a thread of its own, because the caller must stay in its network namespace. */
static void *open_sockets(void *context)
{
    struct responders *self = context;
    for (size_t i = 0; i < self->cluster->node_count; i++)
        if (cluster_go_to_node(self->cluster, i, NULL) == 0)
            self->fds[i] = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ALL));
    return NULL;
}

/* On localhost, the socket sees the packets of all nodes. */
static bool is_from_node(const struct responders *self, size_t node, bool is_ipv6,
                         const uint8_t headers[HEADERS_BYTES], uint16_t port)
{
    struct address source = address_from_bytes(headers + offsetof(struct iphdr, saddr), 4, port);
    return is_server_port(self, node, port) &&
           (is_ipv6 || address_same_host(&source, cluster_private_address(self->cluster, node)));
}

/* A check may have passed by turning to another node after an error. */
static bool is_success(struct connection *connection, const uint8_t *payload)
{
    if (connection && memcmp(payload, "HTTP/1.", strlen("HTTP/1.")) == 0)
        connection->has_failed = payload[strlen("HTTP/1.1 ")] >= '4';
    return connection && !connection->has_failed;
}

/* `length` is that of the whole IP packet. UDP has its ports in the same place as TCP. */
static void examine_packet(struct responders *self, size_t node, bool is_ipv6,
                           const uint8_t headers[HEADERS_BYTES], size_t length)
{
    size_t offset = is_ipv6 ? sizeof(struct ip6_hdr) : (size_t)(headers[0] & 0xf) * 4;
    uint8_t protocol =
        headers[is_ipv6 ? offsetof(struct ip6_hdr, ip6_nxt) : offsetof(struct iphdr, protocol)];
    struct tcphdr tcp;
    memcpy(&tcp, headers + offset, sizeof(tcp));
    struct connection connection = {node, ntohs(tcp.source), ntohs(tcp.dest), false};
    bool responds = protocol == IPPROTO_UDP && is_server_port(self, node, connection.server_port) &&
                    !is_server_port(self, node, connection.client_port);
    if (self->cluster->type->runs_in_project &&
        !is_from_node(self, node, is_ipv6, headers, connection.server_port))
        return;
    if (protocol == IPPROTO_TCP && tcp.syn && tcp.ack)
        ARRAY_APPEND(self->connections, self->connection_count, connection);
    else if (protocol == IPPROTO_TCP && length > offset + (size_t)tcp.doff * 4)
        responds =
            is_success(find_connection(self, connection), headers + offset + (size_t)tcp.doff * 4);
    node_set_put(&self->responded, node, responds);
}

static void read_packets(struct responders *self, size_t node)
{
    for (size_t i = 0; i < PACKETS_PER_POLL && !node_set_has(self->responded, node); i++) {
        uint8_t headers[HEADERS_BYTES] = {0};
        struct sockaddr_ll link = {0};
        ssize_t length =
            recvfrom(self->fds[node], headers, sizeof(headers), MSG_DONTWAIT | MSG_TRUNC,
                     (struct sockaddr *)&link, &(socklen_t){sizeof(link)});
        if (length < 0)
            return;
        bool is_ipv6 = link.sll_protocol == htons(ETH_P_IPV6);
        if (!self->is_resetting && link.sll_pkttype == PACKET_OUTGOING &&
            (is_ipv6 || link.sll_protocol == htons(ETH_P_IP)))
            examine_packet(self, node, is_ipv6, headers, (size_t)length);
    }
}

/* ---- without a lab --------------------------------------------------------------------------- */

static bool examine_socket(void *context, const struct sock_diag_socket *found)
{
    struct responders *self = context;
    bool is_server = is_server_port(self, 0, address_port(&found->local));
    const struct address *server = is_server ? &found->local : &found->remote;
    const struct address *client = is_server ? &found->remote : &found->local;
    for (size_t i = 0; i < self->cluster->node_count; i++) {
        struct connection connection = {i, address_port(server), address_port(client), false};
        if (!address_same_host(server, cluster_private_address(self->cluster, i)) ||
            !is_server_port(self, i, connection.server_port))
            continue;
        if (self->is_resetting)
            ARRAY_APPEND(self->connections, self->connection_count, connection);
        else if (!find_connection(self, connection))
            node_set_put(found->state == TCP_TIME_WAIT ? &self->responded : &self->closing, i,
                         true);
    }
    return true;
}

/* ---- the interface --------------------------------------------------------------------------- */

struct responders *responders_open(const struct real_cluster *cluster)
{
    struct responders *self = memory_allocate_zeroed(1, sizeof(*self));
    pthread_t thread;
    self->cluster = cluster;
    for (size_t i = 0; i < cluster->node_count; i++)
        self->fds[i] = -1;
    if (cluster->type->creates_namespaces && pthread_create(&thread, NULL, open_sockets, self) == 0)
        pthread_join(thread, NULL);
    return self;
}

void responders_reset(struct responders *responders)
{
    free(responders->connections);
    responders->connections = NULL;
    responders->connection_count = 0;
    responders->responded = 0;
    responders->is_resetting = true;
    responders_poll(responders);
    responders->is_resetting = false;
}

bool responders_poll(struct responders *responders)
{
    const struct real_cluster *cluster = responders->cluster;
    responders->closing = 0;
    if (cluster->type->creates_namespaces) {
        for (size_t i = 0; i < cluster->node_count; i++)
            read_packets(responders, i);
    } else {
        (void)sock_diag_list(~(1U << TCP_LISTEN), examine_socket, responders);
    }
    return !(responders->closing & ~responders->responded);
}

node_set responders_close(struct responders *responders)
{
    if (!responders)
        return 0;
    node_set responded = responders->responded;
    for (size_t i = 0; i < responders->cluster->node_count; i++)
        kernel_close(&responders->fds[i]);
    free(responders->connections);
    free(responders);
    return responded;
}
