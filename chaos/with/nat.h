/* Sets up address translation in the calling thread's network namespace, which is a lab node's.
 * All of it disappears with the namespace. */
#ifndef SEVER_CHAOS_WITH_NAT_H
#define SEVER_CHAOS_WITH_NAT_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"

struct with_nat_rule {
    uint8_t protocol;    /* IPPROTO_TCP or IPPROTO_UDP */
    struct address from; /* the destination that the program asks for */
    unsigned prefix;     /* This many bytes of its address must match. A port of 0 matches all. */
    struct address to;   /* the new destination; if it is unset, the packet is left alone */
};

/* Applies the first rule that matches each new connection. `own` is the node's address, which
 * becomes the source of connections to other nodes. Rules of another IP version are skipped.
 * Returns 0 or -errno. */
int with_nat_install(const struct address *own, const struct with_nat_rule *rules, size_t count);
/* Drops the IPv6 multicast reports that a new node sends. A fault would count them as traffic. */
int with_nat_silence_node(void);
/* Keeps the command's multicast and broadcast packets inside its node, for the same reason. */
int with_nat_keep_groups_inside(void);

#endif
