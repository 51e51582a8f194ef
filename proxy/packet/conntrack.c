#include "proxy/packet/conntrack.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>

enum { ATTRIBUTE_HEADER = sizeof(struct nlattr) };

struct message {
    struct nlmsghdr header;
    struct nfgenmsg family; /* In an error message, the error code is here. */
    unsigned char attributes[2048];
};

struct span {
    const unsigned char *bytes;
    size_t length;
};

static size_t aligned(size_t length)
{
    return (length + 3) / 4 * 4;
}

/* Writes a netlink attribute, and returns the position for the next one. For a nested attribute,
 * `value` is NULL and `size` covers the attributes inside it. */
static unsigned char *put(unsigned char *at, int type, const void *value, size_t size)
{
    const struct nlattr attribute = {(uint16_t)(ATTRIBUTE_HEADER + size),
                                     (uint16_t)(value ? type : type | NLA_F_NESTED)};
    memcpy(at, &attribute, sizeof(attribute));
    if (value)
        memcpy(at + ATTRIBUTE_HEADER, value, size);
    return at + ATTRIBUTE_HEADER + (value ? aligned(size) : 0);
}

static void write_query(struct message *query, const struct conntrack_tuple *tuple)
{
    size_t size = tuple->address_size, skipped = sizeof(struct packet_key) - size;
    size_t addresses = 2 * (ATTRIBUTE_HEADER + size), ports = 3 * (ATTRIBUTE_HEADER + aligned(2));
    unsigned char *at = query->attributes;
    at = put(at, CTA_TUPLE_ORIG, NULL, ATTRIBUTE_HEADER + addresses + ATTRIBUTE_HEADER + ports);
    at = put(at, CTA_TUPLE_IP, NULL, addresses);
    at = put(at, size == 4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, tuple->source.bytes + skipped, size);
    at = put(at, size == 4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, tuple->destination.bytes + skipped,
             size);
    at = put(at, CTA_TUPLE_PROTO, NULL, ports);
    at = put(at, CTA_PROTO_NUM, &tuple->protocol, 1);
    at = put(at, CTA_PROTO_SRC_PORT, &tuple->source_port, 2);
    at = put(at, CTA_PROTO_DST_PORT, &tuple->destination_port, 2);
    size_t length = offsetof(struct message, attributes) + (size_t)(at - query->attributes);
    query->header = (struct nlmsghdr){.nlmsg_len = (uint32_t)length,
                                      .nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                      .nlmsg_flags = NLM_F_REQUEST};
    query->family.nfgen_family = size == 4 ? AF_INET : AF_INET6;
}

/* Returns the value of the attribute, which is empty if there is none. */
static struct span find(struct span list, int type)
{
    struct nlattr attribute;
    for (size_t at = 0; at + ATTRIBUTE_HEADER <= list.length; at += aligned(attribute.nla_len)) {
        memcpy(&attribute, list.bytes + at, sizeof(attribute));
        if (attribute.nla_len < ATTRIBUTE_HEADER || at + attribute.nla_len > list.length)
            break;
        if ((attribute.nla_type & NLA_TYPE_MASK) == type)
            return (struct span){list.bytes + at + ATTRIBUTE_HEADER,
                                 attribute.nla_len - (size_t)ATTRIBUTE_HEADER};
    }
    return (struct span){list.bytes, 0};
}

static bool get(struct span list, int type, void *value, size_t size)
{
    struct span found = find(list, type);
    if (found.length == size)
        memcpy(value, found.bytes, size);
    return found.length == size;
}

/* Reads the addresses and ports into *tuple, whose protocol and address size must be set
 * already. */
static bool read_tuple(struct span nested, struct conntrack_tuple *tuple)
{
    size_t size = tuple->address_size, skipped = sizeof(struct packet_key) - size;
    struct span ip = find(nested, CTA_TUPLE_IP), ports = find(nested, CTA_TUPLE_PROTO);
    return get(ip, size == 4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, tuple->source.bytes + skipped,
               size) &&
           get(ip, size == 4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, tuple->destination.bytes + skipped,
               size) &&
           get(ports, CTA_PROTO_SRC_PORT, &tuple->source_port, 2) &&
           get(ports, CTA_PROTO_DST_PORT, &tuple->destination_port, 2);
}

/* The kernel matches the tuple against both directions, and has replied when send returns. */
int conntrack_find(int fd, const struct conntrack_tuple *tuple, struct conntrack_entry *entry)
{
    struct message message = {0};
    write_query(&message, tuple);
    if (send(fd, &message, message.header.nlmsg_len, MSG_DONTWAIT) < 0)
        return -errno;
    ssize_t length = recv(fd, &message, sizeof(message), MSG_DONTWAIT);
    if (length < (ssize_t)offsetof(struct message, attributes))
        return length < 0 ? -errno : -EPROTO;
    if (message.header.nlmsg_type == NLMSG_ERROR) {
        int code;
        memcpy(&code, &message.family, sizeof(code));
        return code < 0 ? code : -EPROTO;
    }
    struct span all = {message.attributes, (size_t)length - offsetof(struct message, attributes)};
    struct conntrack_tuple original = *tuple, reply = *tuple;
    if (!read_tuple(find(all, CTA_TUPLE_ORIG), &original) ||
        !read_tuple(find(all, CTA_TUPLE_REPLY), &reply))
        return -EPROTO;
    entry->original = memcmp(&original, tuple, sizeof(original)) == 0;
    entry->opposite = entry->original ? reply : original;
    return 0;
}

void conntrack_remove(int fd, const struct conntrack_tuple *tuple)
{
    struct message message = {0};
    write_query(&message, tuple);
    message.header.nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE;
    send(fd, &message, message.header.nlmsg_len, MSG_DONTWAIT);
    recv(fd, &message, sizeof(message), MSG_DONTWAIT); /* This discards an error message. */
}
