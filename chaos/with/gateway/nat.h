/* Sets up the nftables rules of the lab's nodes. All of them disappear with their namespaces. The
 * functions return 0 or -errno, and act on the calling thread's namespace unless they take
 * a socket. */
#ifndef SEVER_CHAOS_WITH_GATEWAY_NAT_H
#define SEVER_CHAOS_WITH_GATEWAY_NAT_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/address.h"

/* The mark of a packet decides what happens to it after the queue. */
enum with_mark {
    WITH_MARK_PASS = 0x53560000, /* The gateway's own sockets have this mark, and skip the queue. */
    WITH_MARK_DROP,
    WITH_MARK_REFUSED,
    WITH_MARK_NO_HOST,
    WITH_MARK_NO_NETWORK,
    WITH_MARK_NODES, /* Each node's mark is this plus its number. */
};

/* Queues the SYNs and datagrams that the command's node sends, or else the SYNs that a service's
 * node receives. */
[[nodiscard]]
int with_nat_install(int family, bool is_app);
/* Sends the command's flows with this mark to an address, whose port 0 keeps their port. `source`
 * becomes their source, unless it is NULL. `fd` is a netfilter socket of the command's node. */
[[nodiscard]]
int with_nat_divert(int fd, uint32_t mark, const struct address *to, const struct address *source);
/* Drops the IPv6 multicast reports that a new node sends. A fault would count them as traffic. */
[[nodiscard]]
int with_nat_silence_node(void);
/* Keeps the command's multicast and broadcast packets inside its node, for the same reason. */
[[nodiscard]]
int with_nat_keep_groups_inside(void);

#endif
