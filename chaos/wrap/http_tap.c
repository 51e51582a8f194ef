#include "chaos/wrap/http_tap.h"

#include <ifaddrs.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/filter.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/lab_entry.h"

enum { PACKETS_PER_POLL = 512, BUFFER_BYTES = 4 << 20, ALL_DEVICES = 0 };

struct tap_socket {
    int fd;
    bool sees_servers;
};

struct http_tap {
    struct real_cluster *cluster;
    const struct experiment_cluster *section;
    bool has_load;
    struct wire_lab_node gateway; /* Its name is empty if the lab has none. */
    struct tap_socket *sockets;
    size_t socket_count;
    struct http_log log;
};

/* libpcap's language cannot address the payload of TCP over IPv6, so this is written by hand. */
static int attach_filter(int fd)
{
    enum { GET = 0x47455420, HTTP = 0x48545450 };
    enum { POST = 0x504f5354, PUT = 0x50555420, PATCH = 0x50415443, DELETE = 0x44454c45 };
    enum { IPV6_BIT = 0x20, DATA_OFFSET_AT = 12 };
    struct sock_filter code[] = {
        /* X becomes the length of the IP header. */
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, IPV6_BIT, 0, 1),
        BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
        /* The length of the TCP header is added. */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, DATA_OFFSET_AT),
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 4),
        BPF_STMT(BPF_ALU | BPF_MUL | BPF_K, 4),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
        BPF_STMT(BPF_MISC | BPF_TAX, 0),
        /* The first four bytes of the payload decide. */
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, POST, 7, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PUT, 6, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PATCH, 5, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, DELETE, 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, GET, 3, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, HTTP, 2, 0),
        /* Many libraries send a body of JSON in a segment of its own. */
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 24),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, '{', 0, 1),
        BPF_STMT(BPF_RET | BPF_K, HTTP_LOG_PACKET_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = {.len = sizeof(code) / sizeof(code[0]), .filter = code};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static void add_socket(struct http_tap *tap, unsigned device, bool sees_servers)
{
    const struct sockaddr_ll link = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = (int)device};
    struct tap_socket added = {socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0), sees_servers};
    if (added.fd < 0)
        return;
    setsockopt(added.fd, SOL_SOCKET, SO_RCVBUF, &(int){BUFFER_BYTES}, sizeof(int));
    if (attach_filter(added.fd) == 0 &&
        bind(added.fd, (const struct sockaddr *)&link, sizeof(link)) == 0)
        ARRAY_APPEND(tap->sockets, tap->socket_count, added);
    else
        close(added.fd);
}

/* If the gateway is the host itself, only its device in the lab may be watched. */
static void watch_host(struct http_tap *tap)
{
    struct ifaddrs *all;
    struct address wanted;
    if (address_parse_host(tap->gateway.addresses[0], &wanted, NULL) < 0 || getifaddrs(&all) < 0)
        return;
    for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next) {
        struct address own = {.length = sizeof(struct sockaddr_in)};
        if (!entry->ifa_addr || entry->ifa_addr->sa_family != AF_INET)
            continue;
        memcpy(&own.storage, entry->ifa_addr, own.length);
        unsigned device = if_nametoindex(entry->ifa_name);
        if (device && address_same_host(&own, &wanted))
            add_socket(tap, device, false);
    }
    freeifaddrs(all);
}

/* This has a thread of its own, because the caller must stay in its network namespace. */
static void *open_sockets(void *context)
{
    struct http_tap *tap = context;
    const struct real_cluster *cluster = tap->cluster;
    const struct experiment_localhost *localhost = tap->section->localhost;
    bool is_in_gateway = tap->gateway.name[0] && lab_entry_use_network(tap->gateway.pid, NULL) == 0;
    if (tap->gateway.host)
        watch_host(tap);
    else if (is_in_gateway)
        add_socket(tap, ALL_DEVICES, false);
    if (tap->has_load)
        return NULL;
    for (unsigned i = 0; i < cluster_client_node_count(cluster); i++)
        if (cluster_go_to_client(cluster, i, NULL) == 0)
            add_socket(tap, ALL_DEVICES, false);
    if (localhost && localhost->is_shell && cluster_go_to_node(cluster, 0, NULL) == 0)
        add_socket(tap, ALL_DEVICES, true);
    return NULL;
}

static void find_gateway(struct http_tap *tap)
{
    struct wire_lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    json_t *response = NULL;
    if (wire_client_request(cluster_client(tap->cluster), "GET", "/v1/lab", NULL, &response,
                            NULL) == 0 &&
        wire_decode_lab(response, lab, &(struct error){0}) == 0) {
        const struct wire_lab_node *node = wire_lab_find_node(lab, WIRE_LAB_GATEWAY);
        if (node && node->kind == RULESET_NODE_CLIENT)
            tap->gateway = *node;
    }
    json_decref(response);
    free(lab);
}

struct http_tap *http_tap_open(struct real_cluster *cluster,
                               const struct experiment_cluster *section, bool has_load)
{
    struct http_tap *tap = memory_allocate_zeroed(1, sizeof(*tap));
    pthread_t thread;
    tap->cluster = cluster;
    tap->section = section;
    tap->has_load = has_load;
    if (!cluster_type_of(section->network)->creates_namespaces)
        return tap;
    find_gateway(tap);
    if (pthread_create(&thread, NULL, open_sockets, tap) == 0)
        pthread_join(thread, NULL);
    return tap;
}

bool http_tap_is_watching(const struct http_tap *tap)
{
    return tap->socket_count > 0;
}

static void read_packets(struct http_log *log, const struct tap_socket *source)
{
    uint8_t bytes[HTTP_LOG_PACKET_MAX];
    for (size_t i = 0; i < PACKETS_PER_POLL; i++) {
        struct sockaddr_ll link = {0};
        ssize_t length = recvfrom(source->fd, bytes, sizeof(bytes), MSG_DONTWAIT,
                                  (struct sockaddr *)&link, &(socklen_t){sizeof(link)});
        if (length < 0)
            return;
        http_log_note(log, &(struct http_packet){.bytes = bytes,
                                                 .length = (size_t)length,
                                                 .at_ns = monotonic_now_ns(),
                                                 .is_outgoing = link.sll_pkttype == PACKET_OUTGOING,
                                                 .may_be_from_server = source->sees_servers});
    }
}

const struct http_log *http_tap_poll(struct http_tap *tap)
{
    for (size_t i = 0; i < tap->socket_count; i++)
        read_packets(&tap->log, &tap->sockets[i]);
    return &tap->log;
}

void http_tap_close(struct http_tap *tap)
{
    if (!tap)
        return;
    for (size_t i = 0; i < tap->socket_count; i++)
        close(tap->sockets[i].fd);
    free(tap->sockets);
    free(tap);
}
