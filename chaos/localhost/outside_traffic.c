#include "chaos/localhost/outside_traffic.h"

#include <errno.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <linux/filter.h>
#include <linux/if_packet.h>

#include "chaos/localhost/dns_answers.h"
#include "chaos/process/reach.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"
#include "proxy/packet/loopback.h"

enum { DNS_PORT = 53, LOOPBACK_DEVICE = 1 };
enum { HEADERS_BYTES = 160, RESPONSE_BYTES = 4096, FRAMES_PER_READ = 1024 };

struct filter {
    struct sock_filter *code;
    size_t count;
};

/* This part drops the TCP segments without a SYN or data, such as those that end an idle
 * connection. It then loads the port that lies at this offset of the TCP or UDP header. */
static struct filter begin_filter(unsigned port_at)
{
    const struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct ether_header, ether_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETHERTYPE_IPV6, 0, 3),
        BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + offsetof(struct ip6_hdr, ip6_nxt)),
        BPF_STMT(BPF_JMP | BPF_JA, 2),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, ETH_HLEN),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + offsetof(struct ip, ip_p)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, ETH_HLEN + offsetof(struct tcphdr, th_flags)),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN | TH_PUSH, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, ETH_HLEN + port_at)};
    struct filter filter = {0};
    for (size_t i = 0; i < sizeof(code) / sizeof(code[0]); i++)
        ARRAY_APPEND(filter.code, filter.count, code[i]);
    return filter;
}

static void accept_port(struct filter *filter, uint16_t port, unsigned bytes)
{
    const struct sock_filter comparison = BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, port, 0, 1);
    const struct sock_filter acceptance = BPF_STMT(BPF_RET | BPF_K, bytes);
    ARRAY_APPEND(filter->code, filter->count, comparison);
    ARRAY_APPEND(filter->code, filter->count, acceptance);
}

/* This frees the filter. */
[[nodiscard]]
static int open_socket(struct filter *filter, int *fd)
{
    const struct sock_filter refusal = BPF_STMT(BPF_RET | BPF_K, 0);
    const struct sockaddr_ll device = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = LOOPBACK_DEVICE};
    ARRAY_APPEND(filter->code, filter->count, refusal);
    const struct sock_fprog program = {(unsigned short)filter->count, filter->code};
    *fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_open = *fd >= 0 &&
                   setsockopt(*fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) == 0 &&
                   bind(*fd, (const struct sockaddr *)&device, sizeof(device)) == 0;
    int code = is_open ? 0 : -errno;
    free(filter->code);
    return code;
}

int outside_traffic_open(struct outside_traffic *traffic)
{
    if (!reach_is_closed())
        return 0;
    struct filter responses = begin_filter(offsetof(struct udphdr, uh_sport));
    accept_port(&responses, DNS_PORT, RESPONSE_BYTES);
    int code = open_socket(&responses, &traffic->lookups);
    if (code < 0 || !reach_allowed_at(0))
        return code;
    struct filter requests = begin_filter(offsetof(struct udphdr, uh_dport));
    const struct address *allowed;
    for (size_t i = 0; (allowed = reach_allowed_at(i)); i++)
        accept_port(&requests, address_port(allowed), HEADERS_BYTES);
    return open_socket(&requests, &traffic->uses);
}

/* The rest of the machine is reachable only over IPv4, but a name server on it may use IPv6. */
static void note_response(const unsigned char *frame, size_t length)
{
    struct loopback_flow flow = {0};
    struct dns_answers answers = {0};
    if (!loopback_read_flow(frame, (uint32_t)length, &flow) || flow.protocol != IPPROTO_UDP)
        return;
    bool is_ipv6 = frame[ETH_HLEN] >> 4 != IPVERSION;
    size_t ip_bytes =
        is_ipv6 ? sizeof(struct ip6_hdr) : (frame[ETH_HLEN] & 0xfU) * sizeof(uint32_t);
    size_t start = ETH_HLEN + ip_bytes + sizeof(struct udphdr);
    if (start < length)
        dns_answers_parse(frame + start, length - start, &answers);
    for (size_t i = 0; i < answers.count; i++)
        reach_note_name(answers.name, &answers.addresses[i]);
}

static void note_request(const unsigned char *frame, size_t length)
{
    struct loopback_flow flow = {0};
    if (loopback_read_flow(frame, (uint32_t)length, &flow))
        reach_note_traffic(&flow.destination);
}

/* Without a function, the frames are discarded. */
static void read_frames(int fd, void (*note)(const unsigned char *frame, size_t length))
{
    unsigned char frame[RESPONSE_BYTES];
    for (int i = 0; fd >= 0 && i < FRAMES_PER_READ; i++) {
        ssize_t length = recv(fd, frame, sizeof(frame), 0);
        if (length < 0)
            return;
        if (note)
            note(frame, (size_t)length);
    }
}

static void note_open_sockets(void)
{
    struct text table = {0};
    (void)text_file_read("/proc/thread-self/net/unix", SIZE_MAX / 2, &table, NULL);
    reach_note_open_sockets(text_get(&table));
    text_free(&table);
}

void outside_traffic_read(struct outside_traffic *traffic)
{
    read_frames(traffic->lookups, note_response);
    read_frames(traffic->uses, traffic->has_started ? note_request : NULL);
    if (!traffic->has_started && reach_is_closed() && reach_has_started()) {
        traffic->has_started = true;
        note_open_sockets();
    }
    if (traffic->uses >= 0 && traffic->has_started && reach_is_using_allowed())
        kernel_close(&traffic->uses);
}

void outside_traffic_close(struct outside_traffic *traffic)
{
    kernel_close(&traffic->lookups);
    kernel_close(&traffic->uses);
}
