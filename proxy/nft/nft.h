/* Runs netlink transactions on one nftables table. libnftables would open its own socket, but this
 * socket may have to belong to another namespace and own the table. */
#ifndef SEVER_NFT_NFT_H
#define SEVER_NFT_NFT_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/text.h"

/* The caller sets the table and its family, and leaves the rest zero. */
struct nft {
    const char *table;
    uint8_t family; /* an NFPROTO_ constant */
    struct text batch;
    struct nl_msg *message; /* the message that is being built */
    struct nlattr *list;    /* that message's open list of expressions or elements */
};

/* Applies the batch atomically through the NETLINK_NETFILTER socket `fd`, and frees it. Returns 0
 * or -errno. */
[[nodiscard]]
int nft_commit(struct nft *nft, int fd);

/* Both functions add a table. The kernel removes the first one's table when the socket closes, and
 * the second one's when the namespace is destroyed. */
void nft_add_table(struct nft *nft);
void nft_add_lasting_table(struct nft *nft);
void nft_remove_table(struct nft *nft);
/* Adds a chain of an IP family. Its type is "filter" or "nat". */
void nft_add_ip_chain(struct nft *nft, const char *name, const char *type, uint32_t hook,
                      int priority);
void nft_add_chain(struct nft *nft, const char *name, uint32_t hook, const char *device,
                   int priority);
/* Adds a set of devices or Ethernet addresses. Rules fill a set that has a timeout. */
void nft_add_set(struct nft *nft, const char *name, uint32_t key_bytes, uint64_t timeout_ms);
/* Empties the set. The following calls of nft_element fill it again. */
void nft_refill_set(struct nft *nft, const char *name);
void nft_element(struct nft *nft, const void *key, size_t size);
/* Returns 0 if the set has this key, -ENOENT if it does not, or another -errno. This is not part of
 * a transaction, so the batch must be empty. */
[[nodiscard]]
int nft_find_element(struct nft *nft, int fd, const char *set, const void *key, size_t size);

/* Starts a rule. The functions below append its expressions, which share one register. */
void nft_add_rule(struct nft *nft, const char *chain);
void nft_load_meta(struct nft *nft, uint32_t key); /* `key` is an NFT_META_ constant. */
void nft_load_frame(struct nft *nft, uint32_t offset, uint32_t size);
/* Loads from the network or transport header, as `base` (NFT_PAYLOAD_) says. */
void nft_load_header(struct nft *nft, uint32_t base, uint32_t offset, uint32_t size);
void nft_store_frame(struct nft *nft, uint32_t offset, uint32_t size);
void nft_keep_bits(struct nft *nft, const void *mask, uint32_t size); /* `size` is at most 4. */
void nft_if_equal(struct nft *nft, const void *value, uint32_t size);
void nft_if_mark(struct nft *nft, uint32_t mark, uint32_t ignored_bits);
void nft_if_in(struct nft *nft, const char *set);
/* `operation` is an NFT_DYNSET_OP_ constant. */
void nft_change_set(struct nft *nft, const char *set, uint32_t operation);
void nft_set_mark(struct nft *nft, uint32_t mark);
void nft_forward(struct nft *nft, int device_index);
/* Forwards a packet of this family (NFPROTO_) to the neighbour whose IPv4 address is the packet's
 * mark, or for IPv6 to the multicast group that ends with the mark. Other packets go to the next
 * rule. */
void nft_forward_to_mark(struct nft *nft, uint8_t family, int device_index);
/* Makes the device accept the packet, whatever its Ethernet destination is. */
void nft_claim_packet(struct nft *nft);
/* Translates the source or destination (NFT_NAT_). A port of 0 keeps the packet's port. */
void nft_translate(struct nft *nft, uint32_t type, const void *host, size_t size, uint16_t port);
/* Both functions pass the packet to queue 0 of nfnetlink_queue. The second uses the target of
 * iptables, for kernels that lack the expression of nftables. */
void nft_queue(struct nft *nft);
void nft_queue_compatibly(struct nft *nft);
/* Drops the packet and notifies its sender. `type` is an NFT_REJECT_ constant. */
void nft_reject(struct nft *nft, uint32_t type, uint8_t icmp_code);
void nft_verdict(struct nft *nft, uint32_t verdict); /* for example NF_ACCEPT or NF_DROP */

#endif
