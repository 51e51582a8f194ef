#include "proxy/lab/overlap.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include <netlink/netlink.h>
#include <netlink/route/route.h>
#include <netlink/socket.h>

#include "proxy/base/monotonic.h"

#define LOCK_NS (5 * NS_PER_S)
enum { NETWORK_MAX = 64 };

struct routing {
    struct nl_cache *routes;
    int own; /* the index of the device whose routes don't count */
};

/* These private subnets are suggested to the user. Each candidate consists of a prefix, a number
 * from a range, and a suffix. */
static const struct offer {
    int family;
    const char *prefix, *suffix;
    unsigned first, last;
} offers[] = {
    {AF_INET, "10.", ".0.0/24", 78, 255},    {AF_INET, "172.30.", ".0/24", 77, 255},
    {AF_INET, "192.168.", ".0/24", 77, 255}, {AF_INET6, "fd", "::/64", 78, 99},
    {AF_INET6, "fd78:", "::/64", 1, 999},
};

static int device_of(struct rtnl_route *route)
{
    struct rtnl_nexthop *hop = rtnl_route_nexthop_n(route, 0);
    return hop ? rtnl_route_nh_get_ifindex(hop) : 0;
}

/* Sets *found to a route that overlaps the subnet, or to NULL. Returns false if libnl fails. */
static bool find_overlap(const struct routing *routing, const char *text, struct rtnl_route **found)
{
    struct nl_addr *network;
    *found = NULL;
    if (nl_addr_parse(text, strchr(text, ':') ? AF_INET6 : AF_INET, &network))
        return false;
    for (struct nl_object *at = nl_cache_get_first(routing->routes); at && !*found;
         at = nl_cache_get_next(at)) {
        struct rtnl_route *route = (struct rtnl_route *)(void *)at;
        struct nl_addr *to = rtnl_route_get_dst(route);
        if (to && nl_addr_get_prefixlen(to) > 0 && device_of(route) != routing->own &&
            nl_addr_cmp_prefix(network, to) == 0)
            *found = route;
    }
    nl_addr_put(network);
    return true;
}

static bool find_free(const struct routing *routing, int family, char network[NETWORK_MAX])
{
    struct rtnl_route *route;
    for (size_t i = 0; i < sizeof(offers) / sizeof(offers[0]); i++) {
        for (unsigned k = offers[i].first; offers[i].family == family && k <= offers[i].last; k++) {
            snprintf(network, NETWORK_MAX, "%s%u%s", offers[i].prefix, k, offers[i].suffix);
            if (find_overlap(routing, network, &route) && !route)
                return true;
        }
    }
    return false;
}

static void advise(const struct routing *routing, bool ipv6, char *advice, size_t size)
{
    char subnet[NETWORK_MAX], subnet6[NETWORK_MAX];
    if (!find_free(routing, AF_INET, subnet))
        snprintf(advice, size, "a --subnet that 'ip route' does not list");
    else if (ipv6 && find_free(routing, AF_INET6, subnet6))
        snprintf(advice, size, "free addresses: --subnet %s,%s", subnet, subnet6);
    else
        snprintf(advice, size, "free addresses: --subnet %s --subnet6 none", subnet);
}

[[nodiscard]]
static int refuse(const struct routing *routing, struct rtnl_route *route, bool ipv6,
                  struct error *error)
{
    char to[NETWORK_MAX], device[IF_NAMESIZE], advice[3 * NETWORK_MAX];
    bool named = if_indextoname((unsigned)device_of(route), device) != NULL;
    advise(routing, ipv6, advice, sizeof(advice));
    return error_set(
        error, -EADDRINUSE,
        "the host already has a route to the lab's addresses (%s%s%s): create the lab with %s",
        nl_addr2str(rtnl_route_get_dst(route), to, sizeof(to)), named ? " on " : "",
        named ? device : "", advice);
}

[[nodiscard]]
static int check_networks(const struct routing *routing, const struct device_spec *spec,
                          struct error *error)
{
    for (size_t a = 0; a < spec->address_count; a++) {
        char host[ADDRESS_HOST_MAX], network[NETWORK_MAX];
        struct rtnl_route *route;
        snprintf(network, sizeof(network), "%s/%u", address_format_host(&spec->addresses[a], host),
                 spec->prefixes[a]);
        if (!find_overlap(routing, network, &route))
            return error_set(error, -EIO, "out of memory while checking the host's routes");
        if (route)
            return refuse(routing, route, spec->address_count > 1, error);
    }
    return 0;
}

int overlap_check(const struct device_spec *spec, int index, struct error *error)
{
    struct routing routing = {.own = index};
    struct nl_sock *socket = nl_socket_alloc();
    int result = socket ? nl_connect(socket, NETLINK_ROUTE) : -NLE_NOMEM;
    if (result == 0)
        result = rtnl_route_alloc_cache(socket, AF_UNSPEC, 0, &routing.routes);
    nl_socket_free(socket);
    if (result)
        return error_set(error, -EIO, "cannot read the host's routes: %s", nl_geterror(result));
    result = check_networks(&routing, spec, error);
    nl_cache_free(routing.routes);
    return result;
}

/* The lock is an abstract socket name. Like routes, it is local to a network namespace, and it is
 * released when its process exits. */
int overlap_lock(void)
{
    static const struct sockaddr_un name = {.sun_family = AF_UNIX,
                                            .sun_path = "\0sever-lab-routes"};
    uint64_t end_ns = monotonic_now_ns() + LOCK_NS;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    while (fd >= 0 && bind(fd, (const struct sockaddr *)&name, sizeof(name))) {
        if (errno != EADDRINUSE || monotonic_now_ns() > end_ns) {
            close(fd);
            return -1;
        }
        poll(NULL, 0, 2);
    }
    return fd;
}
