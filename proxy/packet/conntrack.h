/* Queries the kernel's connection tracking table over ctnetlink. */
#ifndef SEVER_PACKET_CONNTRACK_H
#define SEVER_PACKET_CONNTRACK_H

#include "proxy/packet/cable.h"

/* One direction of a TCP or UDP flow. It has no padding, so memcmp can compare two of them. */
struct conntrack_tuple {
    struct packet_key source, destination;
    uint16_t source_port, destination_port; /* in network byte order */
    uint8_t protocol;
    uint8_t address_size; /* 4 or 16 */
};

struct conntrack_entry {
    struct conntrack_tuple opposite; /* the tuple that the other end sends, before translation */
    bool original;                   /* The tuple that was looked up opened the flow. */
};

/* Looks up the flow of a tuple, which is given as its sender sends it. fd is a NETLINK_NETFILTER
 * socket. The call does not block. Returns 0, -ENOENT if the flow is not tracked, or another
 * -errno if the table cannot be read. */
[[nodiscard]]
int conntrack_find(int fd, const struct conntrack_tuple *tuple, struct conntrack_entry *entry);
/* Makes the kernel forget the flow of a tuple, if there is one. */
void conntrack_remove(int fd, const struct conntrack_tuple *tuple);

#endif
