#include "chaos/with/gateway/queue.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>
#include <unistd.h>

#include <netlink/attr.h>
#include <netlink/msg.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink_queue.h>

#include "proxy/base/memory.h"
#include "proxy/io/socket.h"

enum { COPIED_BYTES = 128, PACKETS_MAX = 65536, BUFFER_BYTES = 16 << 20, MESSAGE_BYTES = 1024 };
enum { TRANSPORT_BYTES = 8 }; /* This covers the ports and the sequence number of TCP. */

static struct nl_msg *begin(int type)
{
    struct nfgenmsg head = {0};
    struct nl_msg *message =
        memory_must(nlmsg_alloc_simple(NFNL_SUBSYS_QUEUE << 8 | type, NLM_F_REQUEST));
    nlmsg_append(message, &head, sizeof(head), NLMSG_ALIGNTO);
    return message;
}

[[nodiscard]]
static int finish(int fd, struct nl_msg *message)
{
    int code = send(fd, nlmsg_hdr(message), nlmsg_hdr(message)->nlmsg_len, 0) < 0 ? -errno : 0;
    nlmsg_free(message);
    return code;
}

int with_queue_open(void)
{
    const struct nfqnl_msg_config_cmd command = {.command = NFQNL_CFG_CMD_BIND};
    const struct nfqnl_msg_config_params copy = {htonl(COPIED_BYTES), NFQNL_COPY_PACKET};
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } refusal;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_NETFILTER);
    if (fd < 0)
        return -errno;
    socket_set_receive_bytes(fd, BUFFER_BYTES);
    struct nl_msg *message = begin(NFQNL_MSG_CONFIG);
    nla_put(message, NFQA_CFG_CMD, sizeof(command), &command);
    nla_put(message, NFQA_CFG_PARAMS, sizeof(copy), &copy);
    nla_put_u32(message, NFQA_CFG_QUEUE_MAXLEN, htonl(PACKETS_MAX));
    int code = finish(fd, message);
    if (code == 0 && recv(fd, &refusal, sizeof(refusal), 0) == sizeof(refusal))
        code = refusal.body.error;
    if (code < 0)
        close(fd);
    return code < 0 ? code : fd;
}

void with_queue_parse_headers(const uint8_t *bytes, size_t size, struct with_packet *packet)
{
    struct conntrack_tuple *key = &packet->key;
    if (size < sizeof(struct ip))
        return;
    bool is_ipv4 = bytes[0] >> 4 == 4;
    size_t header_size = is_ipv4 ? (size_t)(bytes[0] & 15) * 4 : sizeof(struct ip6_hdr);
    if (header_size < sizeof(struct ip) || size < header_size + TRANSPORT_BYTES)
        return;
    uint8_t protocol =
        bytes[is_ipv4 ? offsetof(struct ip, ip_p) : offsetof(struct ip6_hdr, ip6_nxt)];
    const uint8_t *source =
        bytes + (is_ipv4 ? offsetof(struct ip, ip_src) : offsetof(struct ip6_hdr, ip6_src));
    const uint8_t *ports = bytes + header_size;
    key->protocol = protocol == IPPROTO_TCP || protocol == IPPROTO_UDP ? protocol : 0;
    key->address_size = is_ipv4 ? 4 : 16;
    size_t skipped = sizeof(key->source) - key->address_size;
    memcpy(key->source.bytes + skipped, source, key->address_size);
    memcpy(key->destination.bytes + skipped, source + key->address_size, key->address_size);
    memcpy(&key->source_port, ports, 2);
    memcpy(&key->destination_port, ports + 2, 2);
    if (protocol == IPPROTO_TCP)
        memcpy(&packet->sequence, ports + 4, 4);
}

bool with_queue_read(int fd, struct with_packet *packet)
{
    union {
        struct nlmsghdr header;
        char bytes[MESSAGE_BYTES];
    } message;
    for (ssize_t length; (length = recv(fd, &message, sizeof(message), 0)) > 0;) {
        struct nlattr *parts[NFQA_MAX + 1];
        if (!nlmsg_ok(&message.header, (int)length) || message.header.nlmsg_type == NLMSG_ERROR ||
            nlmsg_parse(&message.header, sizeof(struct nfgenmsg), parts, NFQA_MAX, NULL) < 0 ||
            !parts[NFQA_PACKET_HDR])
            continue;
        *packet = (struct with_packet){.id = nla_get_u32(parts[NFQA_PACKET_HDR])};
        const struct nlattr *payload = parts[NFQA_PAYLOAD];
        if (payload)
            with_queue_parse_headers(nla_data(payload), (size_t)nla_len(payload), packet);
        return true;
    }
    return false;
}

void with_queue_release(int fd, uint32_t id, uint32_t mark)
{
    const struct nfqnl_msg_verdict_hdr verdict = {htonl(NF_ACCEPT), id};
    struct nl_msg *message = begin(NFQNL_MSG_VERDICT);
    nla_put(message, NFQA_VERDICT_HDR, sizeof(verdict), &verdict);
    nla_put_u32(message, NFQA_MARK, htonl(mark));
    (void)finish(fd, message);
}
