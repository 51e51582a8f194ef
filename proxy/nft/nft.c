/* The buffer always has room for the longest message, so adding an attribute cannot fail. */
#include "proxy/nft/nft.h"

#include <endian.h>
#include <errno.h>

#include <netlink/attr.h>
#include <netlink/msg.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>

enum { MESSAGE_BYTES = 16384, TABLE_ATTRIBUTE = 1 /* the same in every kind of message */ };
enum { TYPE_ETHERNET = 9, TYPE_DEVICE = 20 }; /* nft(8) uses these types to display keys. */

static void end_message(struct nft *nft)
{
    if (nft->list)
        nla_nest_end(nft->message, nft->list);
    const struct nlmsghdr *header = nlmsg_hdr(nft->message);
    text_append_bytes(&nft->batch, header, header->nlmsg_len);
    nlmsg_free(nft->message);
    nft->message = NULL;
    nft->list = NULL;
}

static void begin_message(struct nft *nft, int type, int flags)
{
    struct nfgenmsg head = {.nfgen_family = nft->family, .res_id = htobe16(NFNL_SUBSYS_NFTABLES)};
    if (nft->message)
        end_message(nft);
    nft->message = memory_must(nlmsg_alloc_size(MESSAGE_BYTES));
    nlmsg_put(nft->message, 0, 0, type, 0, NLM_F_REQUEST | flags);
    nlmsg_append(nft->message, &head, sizeof(head), NLMSG_ALIGNTO);
}

static void begin(struct nft *nft, int type, int flags)
{
    if (!nft->message)
        begin_message(nft, NFNL_MSG_BATCH_BEGIN, 0);
    begin_message(nft, NFNL_SUBSYS_NFTABLES << 8 | type, flags);
    nla_put_string(nft->message, TABLE_ATTRIBUTE, nft->table);
}

/* The kernel has handled the messages when the call returns. Returns the first error, or 0. */
[[nodiscard]]
static int send_messages(struct nft *nft, int fd)
{
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } response;
    end_message(nft);
    int result = send(fd, nft->batch.data, nft->batch.length, 0) < 0 ? -errno : 0;
    text_free(&nft->batch);
    while (recv(fd, &response, sizeof(response), MSG_DONTWAIT) == sizeof(response))
        if (result == 0 && response.header.nlmsg_type == NLMSG_ERROR)
            result = response.body.error;
    return result;
}

int nft_commit(struct nft *nft, int fd)
{
    begin_message(nft, NFNL_MSG_BATCH_END, 0);
    return send_messages(nft, fd);
}

static void put_number(struct nft *nft, int type, uint32_t value)
{
    nla_put_u32(nft->message, type, htobe32(value));
}

static struct nlattr *nest(struct nft *nft, int type)
{
    return nla_nest_start(nft->message, NLA_F_NESTED | type);
}

static void put_data(struct nft *nft, int type, const void *value, size_t size)
{
    struct nlattr *data = nest(nft, type);
    nla_put(nft->message, NFTA_DATA_VALUE, (int)size, value);
    nla_nest_end(nft->message, data);
}

void nft_add_lasting_table(struct nft *nft)
{
    begin(nft, NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL);
}

void nft_add_table(struct nft *nft)
{
    nft_add_lasting_table(nft);
    put_number(nft, NFTA_TABLE_FLAGS, NFT_TABLE_F_OWNER);
}

void nft_remove_table(struct nft *nft)
{
    begin(nft, NFT_MSG_DELTABLE, 0);
}

void nft_add_ip_chain(struct nft *nft, const char *name, const char *type, uint32_t hook,
                      int priority)
{
    begin(nft, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
    nla_put_string(nft->message, NFTA_CHAIN_NAME, name);
    nla_put_string(nft->message, NFTA_CHAIN_TYPE, type);
    nft->list = nest(nft, NFTA_CHAIN_HOOK);
    put_number(nft, NFTA_HOOK_HOOKNUM, hook);
    put_number(nft, NFTA_HOOK_PRIORITY, (uint32_t)priority);
}

void nft_add_chain(struct nft *nft, const char *name, uint32_t hook, const char *device,
                   int priority)
{
    nft_add_ip_chain(nft, name, "filter", hook, priority);
    nla_put_string(nft->message, NFTA_HOOK_DEV, device);
}

void nft_add_set(struct nft *nft, const char *name, uint32_t key_bytes, uint64_t timeout_ms)
{
    begin(nft, NFT_MSG_NEWSET, NLM_F_CREATE);
    nla_put_string(nft->message, NFTA_SET_NAME, name);
    /* The ID only has to be unique within the batch. */
    put_number(nft, NFTA_SET_ID, (uint32_t)nft->batch.length);
    put_number(nft, NFTA_SET_KEY_TYPE, key_bytes == sizeof(uint32_t) ? TYPE_DEVICE : TYPE_ETHERNET);
    put_number(nft, NFTA_SET_KEY_LEN, key_bytes);
    if (timeout_ms) {
        put_number(nft, NFTA_SET_FLAGS, NFT_SET_TIMEOUT | NFT_SET_EVAL);
        nla_put_u64(nft->message, NFTA_SET_TIMEOUT, htobe64(timeout_ms));
    }
}

void nft_refill_set(struct nft *nft, const char *name)
{
    begin(nft, NFT_MSG_DELSETELEM, 0);
    nla_put_string(nft->message, NFTA_SET_ELEM_LIST_SET, name);
    begin(nft, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
    nla_put_string(nft->message, NFTA_SET_ELEM_LIST_SET, name);
    nft->list = nest(nft, NFTA_SET_ELEM_LIST_ELEMENTS);
}

void nft_element(struct nft *nft, const void *key, size_t size)
{
    struct nlattr *element = nest(nft, NFTA_LIST_ELEM);
    put_data(nft, NFTA_SET_ELEM_KEY, key, size);
    nla_nest_end(nft->message, element);
}

int nft_find_element(struct nft *nft, int fd, const char *set, const void *key, size_t size)
{
    begin_message(nft, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, 0);
    nla_put_string(nft->message, TABLE_ATTRIBUTE, nft->table);
    nla_put_string(nft->message, NFTA_SET_ELEM_LIST_SET, set);
    nft->list = nest(nft, NFTA_SET_ELEM_LIST_ELEMENTS);
    nft_element(nft, key, size);
    return send_messages(nft, fd);
}

/* --- rules --- */

struct expression {
    struct nlattr *whole, *data;
};

/* Starts an expression. `register_type` is the attribute that selects its register, `which`. */
static struct expression open_expression(struct nft *nft, const char *name, int register_type,
                                         uint32_t which)
{
    struct expression expression = {.whole = nest(nft, NFTA_LIST_ELEM)};
    nla_put_string(nft->message, NFTA_EXPR_NAME, name);
    expression.data = nest(nft, NFTA_EXPR_DATA);
    put_number(nft, register_type, which);
    return expression;
}

static void close_expression(struct nft *nft, struct expression expression)
{
    nla_nest_end(nft->message, expression.data);
    nla_nest_end(nft->message, expression.whole);
}

void nft_add_rule(struct nft *nft, const char *chain)
{
    begin(nft, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND);
    nla_put_string(nft->message, NFTA_RULE_CHAIN, chain);
    nft->list = nest(nft, NFTA_RULE_EXPRESSIONS);
}

static void load_bytes(struct nft *nft, uint32_t which, const void *value, size_t size)
{
    struct expression load = open_expression(nft, "immediate", NFTA_IMMEDIATE_DREG, which);
    put_data(nft, NFTA_IMMEDIATE_DATA, value, size);
    close_expression(nft, load);
}

static void load_value(struct nft *nft, uint32_t value)
{
    load_bytes(nft, NFT_REG_1, &value, sizeof(value));
}

static void move_payload(struct nft *nft, uint32_t base, uint32_t offset, uint32_t size,
                         int register_type)
{
    struct expression payload = open_expression(nft, "payload", register_type, NFT_REG_1);
    put_number(nft, NFTA_PAYLOAD_BASE, base);
    put_number(nft, NFTA_PAYLOAD_OFFSET, offset);
    put_number(nft, NFTA_PAYLOAD_LEN, size);
    close_expression(nft, payload);
}

void nft_load_frame(struct nft *nft, uint32_t offset, uint32_t size)
{
    move_payload(nft, NFT_PAYLOAD_LL_HEADER, offset, size, NFTA_PAYLOAD_DREG);
}

void nft_load_header(struct nft *nft, uint32_t base, uint32_t offset, uint32_t size)
{
    move_payload(nft, base, offset, size, NFTA_PAYLOAD_DREG);
}

void nft_store_frame(struct nft *nft, uint32_t offset, uint32_t size)
{
    move_payload(nft, NFT_PAYLOAD_LL_HEADER, offset, size, NFTA_PAYLOAD_SREG);
}

static void move_meta(struct nft *nft, uint32_t key, int register_type)
{
    struct expression meta = open_expression(nft, "meta", register_type, NFT_REG_1);
    put_number(nft, NFTA_META_KEY, key);
    close_expression(nft, meta);
}

void nft_load_meta(struct nft *nft, uint32_t key)
{
    move_meta(nft, key, NFTA_META_DREG);
}

void nft_keep_bits(struct nft *nft, const void *mask, uint32_t size)
{
    const uint32_t none = 0;
    struct expression bits = open_expression(nft, "bitwise", NFTA_BITWISE_SREG, NFT_REG_1);
    put_number(nft, NFTA_BITWISE_DREG, NFT_REG_1);
    put_number(nft, NFTA_BITWISE_LEN, size);
    put_data(nft, NFTA_BITWISE_MASK, mask, size);
    put_data(nft, NFTA_BITWISE_XOR, &none, size);
    close_expression(nft, bits);
}

void nft_if_equal(struct nft *nft, const void *value, uint32_t size)
{
    struct expression equal = open_expression(nft, "cmp", NFTA_CMP_SREG, NFT_REG_1);
    put_number(nft, NFTA_CMP_OP, NFT_CMP_EQ);
    put_data(nft, NFTA_CMP_DATA, value, size);
    close_expression(nft, equal);
}

void nft_if_mark(struct nft *nft, uint32_t mark, uint32_t ignored_bits)
{
    const uint32_t mask = ~ignored_bits, wanted = mark & mask;
    nft_load_meta(nft, NFT_META_MARK);
    if (ignored_bits)
        nft_keep_bits(nft, &mask, sizeof(mask));
    nft_if_equal(nft, &wanted, sizeof(wanted));
}

void nft_if_in(struct nft *nft, const char *set)
{
    struct expression lookup = open_expression(nft, "lookup", NFTA_LOOKUP_SREG, NFT_REG_1);
    nla_put_string(nft->message, NFTA_LOOKUP_SET, set);
    close_expression(nft, lookup);
}

void nft_change_set(struct nft *nft, const char *set, uint32_t operation)
{
    struct expression change = open_expression(nft, "dynset", NFTA_DYNSET_SREG_KEY, NFT_REG_1);
    nla_put_string(nft->message, NFTA_DYNSET_SET_NAME, set);
    put_number(nft, NFTA_DYNSET_OP, operation);
    close_expression(nft, change);
}

void nft_set_mark(struct nft *nft, uint32_t mark)
{
    load_value(nft, mark);
    move_meta(nft, NFT_META_MARK, NFTA_META_SREG);
}

void nft_forward(struct nft *nft, int device_index)
{
    load_value(nft, (uint32_t)device_index);
    close_expression(nft, open_expression(nft, "fwd", NFTA_FWD_SREG_DEV, NFT_REG_1));
}

void nft_forward_to_mark(struct nft *nft, uint8_t family, int device_index)
{
    static const uint8_t group[16] = {0xff, 0x02};
    load_value(nft, (uint32_t)device_index);
    load_bytes(nft, NFT_REG_2, group, sizeof(group));
    struct expression mark = open_expression(nft, "meta", NFTA_META_DREG,
                                             family == NFPROTO_IPV4 ? NFT_REG_2 : NFT_REG32_07);
    put_number(nft, NFTA_META_KEY, NFT_META_MARK);
    close_expression(nft, mark);
    struct expression forward = open_expression(nft, "fwd", NFTA_FWD_SREG_DEV, NFT_REG_1);
    put_number(nft, NFTA_FWD_SREG_ADDR, NFT_REG_2);
    put_number(nft, NFTA_FWD_NFPROTO, family);
    close_expression(nft, forward);
}

void nft_claim_packet(struct nft *nft)
{
    load_value(nft, 0); /* PACKET_HOST */
    move_meta(nft, NFT_META_PKTTYPE, NFTA_META_SREG);
}

void nft_translate(struct nft *nft, uint32_t type, const void *host, size_t size, uint16_t port)
{
    const uint16_t port_bytes = htobe16(port);
    load_bytes(nft, NFT_REG_1, host, size);
    load_bytes(nft, NFT_REG_2, &port_bytes, sizeof(port_bytes));
    struct expression nat = open_expression(nft, "nat", NFTA_NAT_REG_ADDR_MIN, NFT_REG_1);
    put_number(nft, NFTA_NAT_TYPE, type);
    put_number(nft, NFTA_NAT_FAMILY, nft->family);
    if (port)
        put_number(nft, NFTA_NAT_REG_PROTO_MIN, NFT_REG_2);
    close_expression(nft, nat);
}

void nft_queue(struct nft *nft)
{
    load_value(nft, 0);
    close_expression(nft, open_expression(nft, "queue", NFTA_QUEUE_SREG_QNUM, NFT_REG_1));
}

void nft_queue_compatibly(struct nft *nft)
{
    const uint64_t number = 0; /* This is a struct xt_NFQ_info with its padding. */
    struct expression target = open_expression(nft, "target", NFTA_TARGET_REV, 0);
    nla_put_string(nft->message, NFTA_TARGET_NAME, "NFQUEUE");
    nla_put(nft->message, NFTA_TARGET_INFO, sizeof(number), &number);
    close_expression(nft, target);
}

void nft_reject(struct nft *nft, uint32_t type, uint8_t icmp_code)
{
    struct expression reject = open_expression(nft, "reject", NFTA_REJECT_TYPE, type);
    nla_put_u8(nft->message, NFTA_REJECT_ICMP_CODE, icmp_code);
    close_expression(nft, reject);
}

void nft_verdict(struct nft *nft, uint32_t verdict)
{
    struct expression end = open_expression(nft, "immediate", NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    struct nlattr *data = nest(nft, NFTA_IMMEDIATE_DATA), *code = nest(nft, NFTA_DATA_VERDICT);
    put_number(nft, NFTA_VERDICT_CODE, verdict);
    nla_nest_end(nft->message, code);
    nla_nest_end(nft->message, data);
    close_expression(nft, end);
}
