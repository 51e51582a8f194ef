/* Theory of operation. The kernel describes each object with the netlink message that would create
 * it, and the same message with the next type deletes it. `ip route save` and `ip route flush` rely
 * on this too. The errors of such messages are ignored, because an object may exist already, or may
 * have disappeared together with another one. */
#include "chaos/cluster/local/saved_network.h"

#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>

#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define CARRIER_NS (2 * NS_PER_S)
enum { DELETE = RTM_DELLINK - RTM_NEWLINK, GET = RTM_GETLINK - RTM_NEWLINK };

/* Returns NULL if the message describes something other than a device. */
static const struct ifinfomsg *device_of(const struct nlmsghdr *message)
{
    return message->nlmsg_type == RTM_NEWLINK ? nlmsg_data(message) : NULL;
}

/* The kernel maintains the other routes and neighbours by itself. */
static bool is_configuration(const struct nlmsghdr *message)
{
    const struct rtmsg *route = nlmsg_data(message);
    const struct ndmsg *neighbour = nlmsg_data(message);
    if (message->nlmsg_type == RTM_NEWROUTE)
        return route->rtm_protocol != RTPROT_KERNEL && !(route->rtm_flags & RTM_F_CLONED);
    return message->nlmsg_type != RTM_NEWNEIGH || (neighbour->ndm_state & NUD_PERMANENT);
}

static int keep_message(struct nl_msg *received, void *context)
{
    struct saved_network *list = context;
    struct nlmsghdr *message = nlmsg_hdr(received);
    if (message->nlmsg_type == RTM_NEWROUTE) /* The other flags describe the route's state. */
        ((struct rtmsg *)nlmsg_data(message))->rtm_flags &= RTNH_F_ONLINK | RTM_F_CLONED;
    if (is_configuration(message))
        ARRAY_APPEND(list->items, list->count, memory_copy(message, message->nlmsg_len, 1));
    return NL_OK;
}

/* Appends the objects of one type. A kernel may lack routing rules. */
[[nodiscard]]
static int list_type(struct saved_network *list, int type)
{
    struct ifinfomsg all = {0};
    size_t size = type == RTM_NEWLINK ? sizeof(all) : sizeof(struct rtgenmsg);
    nl_socket_modify_cb(list->socket, NL_CB_VALID, NL_CB_CUSTOM, keep_message, list);
    int code = nl_send_simple(list->socket, type + GET, NLM_F_DUMP, &all, size);
    code = code < 0 ? code : nl_recvmsgs_default(list->socket);
    return code >= 0 || code == -NLE_OPNOTSUPP || code == -NLE_DUMP_INTR ? 0 : -EIO;
}

[[nodiscard]]
static int list_all(struct saved_network *list)
{
    static const int types[] = {RTM_NEWLINK, RTM_NEWADDR, RTM_NEWNEIGH, RTM_NEWROUTE, RTM_NEWRULE};
    int code = 0;
    for (size_t i = 0; code == 0 && i < sizeof(types) / sizeof(types[0]); i++)
        code = list_type(list, types[i]);
    return code;
}

static void free_list(struct saved_network *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i]);
    free(list->items);
}

/* Finds a device by its index, and any other object by its whole description. */
static const struct nlmsghdr *find(const struct saved_network *list, const struct nlmsghdr *wanted)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct nlmsghdr *item = list->items[i];
        if (item->nlmsg_type != wanted->nlmsg_type)
            continue;
        if (device_of(item) ? device_of(item)->ifi_index == device_of(wanted)->ifi_index
                            : item->nlmsg_len == wanted->nlmsg_len &&
                                  memcmp(nlmsg_data(item), nlmsg_data(wanted),
                                         (size_t)nlmsg_datalen(item)) == 0)
            return item;
    }
    return NULL;
}

static void send_object(struct nl_sock *socket, const struct nlmsghdr *object, int type, int flags)
{
    size_t size = device_of(object) ? sizeof(struct ifinfomsg) : (size_t)nlmsg_datalen(object);
    if (nl_send_simple(socket, type, flags, nlmsg_data(object), size) >= 0)
        nl_wait_for_ack(socket);
}

static void add_objects(const struct saved_network *saved)
{
    for (size_t i = 0; i < saved->count; i++)
        if (!device_of(saved->items[i]))
            send_object(saved->socket, saved->items[i], saved->items[i]->nlmsg_type,
                        NLM_F_CREATE | NLM_F_EXCL);
}

/* Not every virtual device accepts its own attributes, so each is tried separately. */
static void restore_attribute(struct nl_sock *socket, struct nlmsghdr *device, int type)
{
    struct ifinfomsg change = {.ifi_index = device_of(device)->ifi_index};
    const struct nlattr *value = nlmsg_find_attr(device, sizeof(change), type);
    if (!value)
        return;
    struct nl_msg *request = memory_must(nlmsg_alloc_simple(RTM_SETLINK, 0));
    nlmsg_append(request, &change, sizeof(change), NLMSG_ALIGNTO);
    nla_put(request, type, nla_len(value), nla_data(value));
    nl_send_sync(socket, request);
}

[[nodiscard]]
static int switch_devices(const struct saved_network *saved, bool up)
{
    for (size_t i = 0; i < saved->count && device_of(saved->items[i]); i++) {
        struct ifinfomsg change = *device_of(saved->items[i]);
        change.ifi_change = IFF_UP;
        if (!up && !(change.ifi_flags & IFF_LOOPBACK))
            change.ifi_flags = 0;
        int code = nl_send_simple(saved->socket, RTM_SETLINK, 0, &change, sizeof(change));
        code = code < 0 ? code : nl_wait_for_ack(saved->socket);
        if (code < 0 && code != -NLE_NODEV)
            return -EIO;
    }
    return 0;
}

/* A device drops outgoing packets until a kernel thread has reported its carrier. */
static bool lacks_carrier(const struct saved_network *saved)
{
    struct saved_network now = {.socket = saved->socket};
    bool lacks = false;
    (void)list_type(&now, RTM_NEWLINK);
    for (size_t i = 0; i < now.count; i++) {
        const struct nlmsghdr *old = find(saved, now.items[i]);
        const struct ifinfomsg *before = old ? nlmsg_data(old) : NULL,
                               *device = nlmsg_data(now.items[i]);
        lacks |= before && (before->ifi_flags & ~device->ifi_flags & IFF_RUNNING);
    }
    free_list(&now);
    return lacks;
}

int saved_network_read(struct saved_network *saved)
{
    saved->socket = memory_must(nl_socket_alloc());
    return nl_connect(saved->socket, NETLINK_ROUTE) < 0 ? -EIO : list_all(saved);
}

int saved_network_take_down(const struct saved_network *saved)
{
    return switch_devices(saved, false);
}

int saved_network_restore(const struct saved_network *saved)
{
    struct saved_network now = {.socket = saved->socket};
    int code = list_all(&now);
    for (size_t i = now.count; i-- > 0;)
        if (!find(saved, now.items[i]))
            send_object(saved->socket, now.items[i], now.items[i]->nlmsg_type + DELETE, 0);
    free_list(&now);
    for (size_t i = 0; i < saved->count && device_of(saved->items[i]); i++) {
        restore_attribute(saved->socket, saved->items[i], IFLA_MTU);
        restore_attribute(saved->socket, saved->items[i], IFLA_ADDRESS);
    }
    add_objects(saved);
    return code;
}

int saved_network_bring_up(const struct saved_network *saved)
{
    uint64_t until_ns = monotonic_now_ns() + CARRIER_NS;
    int code = switch_devices(saved, true);
    while (code == 0 && lacks_carrier(saved) && monotonic_now_ns() < until_ns)
        poll(NULL, 0, 1);
    add_objects(saved);
    add_objects(saved); /* A route can precede the route to its gateway. */
    return code;
}

void saved_network_free(struct saved_network *saved)
{
    free_list(saved);
    nl_socket_free(saved->socket);
}
