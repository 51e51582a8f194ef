/* Lists the devices through which packets leave a network namespace. It omits devices stacked on
 * them (bridges, VLANs, tunnels), whose packets also cross a listed device. */
#ifndef SEVER_ADOPT_SURVEY_H
#define SEVER_ADOPT_SURVEY_H

#include <net/if.h>

#include "proxy/base/error.h"
#include "proxy/packet/cable.h"

struct nl_sock;

enum { SURVEY_DEVICES_MAX = 32, SURVEY_GATEWAYS_MAX = 2 };

/* Made of zeroed memory, so that two can be compared whole. */
struct survey_device {
    int index;
    char name[IF_NAMESIZE], kind[IF_NAMESIZE]; /* "veth", "tun", ...; "": hardware */
    unsigned char mac[FRAME_MAC];
    bool up, ethernet;
    int peer_space, peer_index; /* of a veth's other end, as this namespace counts them */
    struct packet_subnet addresses[PACKET_SUBNETS_MAX]; /* the first ones */
    struct packet_key gateways[SURVEY_GATEWAYS_MAX];    /* of default routes */
    unsigned address_count, gateway_count;
};

struct survey {
    struct survey_device devices[SURVEY_DEVICES_MAX];
    size_t count;
};

/* route: a NETLINK_ROUTE socket of the namespace. -E2BIG, -EIO. */
int survey_take(struct nl_sock *route, struct survey *survey, struct error *error);
/* The addresses of severd's own namespace; the caller frees them. Returns how many. */
size_t survey_host(struct packet_key **addresses);

#endif
