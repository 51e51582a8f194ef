/* Lists the devices through which packets leave a network namespace. It omits devices stacked on
 * them (bridges, VLANs, tunnels), whose packets also cross a listed device. A device without
 * Ethernet headers that is a way out by itself is listed, so that its node is refused. */
#ifndef SEVER_ADOPT_SURVEY_H
#define SEVER_ADOPT_SURVEY_H

#include <net/if.h>

#include "proxy/base/error.h"
#include "proxy/packet/cable.h"

struct nl_sock;

enum { SURVEY_DEVICES_MAX = 32, SURVEY_GATEWAYS_MAX = 2 };

/* Unused bytes are zero, so two devices can be compared with memcmp. */
struct survey_device {
    int index;
    /* `kind` is "veth", "tun" and so on, or "" for hardware. */
    char name[IF_NAMESIZE], kind[IF_NAMESIZE];
    unsigned char mac[FRAME_MAC];
    bool up, ethernet;
    int peer_space, peer_index; /* the namespace ID and the index of a veth's peer */
    struct packet_subnet addresses[PACKET_SUBNETS_MAX]; /* Any further addresses are ignored. */
    struct packet_key gateways[SURVEY_GATEWAYS_MAX];    /* the next hops of default routes */
    unsigned address_count, gateway_count;
};

struct survey {
    struct survey_device devices[SURVEY_DEVICES_MAX];
    size_t count;
};

/* Lists the devices through `route`, a NETLINK_ROUTE socket of the namespace `space`. Returns 0,
 * -E2BIG or -EIO. */
[[nodiscard]]
int survey_take(int space, struct nl_sock *route, struct survey *survey, struct error *error);
/* Lists the IP and Ethernet addresses of severd's own namespace and returns their number. The
 * caller frees them. */
size_t survey_host(struct packet_key **addresses);

#endif
