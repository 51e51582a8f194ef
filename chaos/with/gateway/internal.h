/* Declares what the files of the gateway share. Only its thread uses this once it has started. */
#ifndef SEVER_CHAOS_WITH_GATEWAY_INTERNAL_H
#define SEVER_CHAOS_WITH_GATEWAY_INTERNAL_H

#include <net/if.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "chaos/with/gateway/gateway.h"
#include "chaos/with/gateway/nat.h"
#include "chaos/with/gateway/queue.h"
#include "proxy/base/hash_table.h"
#include "proxy/io/resolver.h"
#include "proxy/io/unreachable.h"
#include "proxy/wire/lab.h"

/* Describes the lab node of the command or of a service. */
struct gateway_node {
    LIST_ENTRY(gateway_node) link;
    struct with_gateway *gateway;
    struct wire_lab_node lab;
    struct address addresses[WIRE_LAB_ADDRESSES_MAX]; /* IPv4 comes first, and IPv6 is optional. */
    uint32_t mark; /* A packet of the command with this mark goes to the node. */
    struct loop_watch queue;
    struct unreachable icmp;
};

/* Receives connections or datagrams, either from the command or on a published port. */
struct gateway_listener {
    LIST_ENTRY(gateway_listener) link;
    struct with_gateway *gateway;
    struct gateway_node *node; /* This is NULL for a published port, which is on the host. */
    struct loop_watch watch;   /* It is not added while the port cannot be published. */
    uint8_t protocol;
    struct address address;
    bool ipv6_only;
    char device[IFNAMSIZ];       /* The socket is bound to this device, unless it is "". */
    bool is_current, has_warned; /* Only publish.c uses these. */
};

struct gateway_service {
    LIST_ENTRY(gateway_service) link;
    struct ruleset_route route;
    bool exists;   /* Its route is still in the ruleset. */
    uint16_t port; /* The command reaches it at this port of any local address, unless it is 0. */
    char host[ADDRESS_NAME_MAX]; /* the upstream's name, or "" if `upstream` has its address */
    struct address upstream;
    uint16_t upstream_port;
    struct address *known; /* These are all addresses that the upstream has had. */
    size_t known_count;
    int handover_fd;                /* This is connected to its route, or -1. */
    json_int_t repeated_rejections; /* See decide.c. */
    struct resolver_waiter waiter;
};

struct gateway_held {
    const struct gateway_node *node;
    uint32_t id;
};

/* A flow can end in any state, and otherwise moves only along these arrows:
 *
 *     DECIDING -> STAYING
 *     DECIDING -> CROSSING -> DIALING -> CONNECTED     TCP to a service that may be live
 *     DECIDING -------------> DIALING -> CONNECTED     any other TCP
 *     DECIDING -> RELAYING -> REFUSED                  UDP */
enum flow_state {
    FLOW_DECIDING,  /* Its packets are held while its service and its server are looked up. */
    FLOW_STAYING,   /* Its server is in the lab, so its packets pass unchanged. */
    FLOW_CROSSING,  /* Its SYN is on the way through the switch, where a fault may stop it. */
    FLOW_DIALING,   /* Its SYN is held while the server's addresses are tried in turn. */
    FLOW_CONNECTED, /* The server has accepted, and the client's handshake may now complete. */
    FLOW_RELAYING,  /* The session has a socket to its server. */
    FLOW_REFUSED,   /* The server's port was closed, so the next datagram needs a new decision. */
};

/* A flow is a UDP session, or a TCP connection until both of its handshakes are complete. */
struct gateway_flow {
    struct conntrack_tuple key; /* This must be first. It has the addresses before translation. */
    LIST_ENTRY(gateway_flow) link;
    struct with_gateway *gateway;
    enum flow_state state; /* Only gateway_move_flow changes it. */
    struct address client, destination;
    uint32_t sequence; /* the client's initial sequence number */
    bool is_inbound;   /* It came through a published port. */
    uint64_t active_ns;
    size_t traffic; /* the index of its counters plus 1, or 0 */

    struct gateway_service *service; /* While names are resolved, this is the one being tried. */
    struct gateway_node *node;       /* the node whose listener receives the flow */
    uint32_t mark;                   /* This is 0 until its packets may leave. */
    struct gateway_held *held;       /* These packets wait for a verdict. */
    size_t held_count;

    struct resolver_waiter waiter;
    struct address *targets; /* the server's addresses, in the order in which to try them */
    size_t target_count, tried;
    struct loop_timer timer;  /* It gives up an address that does not respond. */
    struct loop_watch server; /* Its fd is -1 while there is no socket. */

    struct gateway_listener *listener; /* A session's replies leave through this socket. */
    struct address peer;               /* It is the client as the listener sees it. */
    uint64_t sent, arrived;            /* These count its datagrams before and after the switch. */
};

struct with_gateway {
    const struct with_plan *plan;
    struct wire_client *client;
    struct address api;
    struct loop *loop;
    struct resolver *resolver;
    struct gateway_node *app;
    int netfilter, sockets, routing; /* These netlink sockets are in the command's node. */
    int host_sockets, host_changes;  /* These are on the host. */
    int sockstat[2];                 /* the node's socket counts for IPv4 and IPv6, or -1 */
    struct gateway_address *addresses;
    size_t address_count;
    int change_fd;       /* See struct with_daemon. */
    bool knows_services; /* The list has been read since that eventfd was last reset. */
    LIST_HEAD(gateway_node_list, gateway_node) nodes;
    LIST_HEAD(gateway_listener_list, gateway_listener) listeners, published;
    LIST_HEAD(gateway_service_list, gateway_service) services;
    LIST_HEAD(gateway_flow_list, gateway_flow) flows;
    void *flow_tree;
    struct loop_timer scan_timer, sweep_timer;
    bool is_published; /* No packet has been read since the last call of gateway_publish. */
    bool has_warned;

    pthread_t thread;
    bool is_running;
    atomic_bool is_stopping, is_flushing;
    pthread_mutex_t lock; /* It protects the counters below. */
    struct with_traffic *traffic;
    size_t traffic_count;
    struct hash_table traffic_index;
};

/* gateway.c */

enum gateway_event { GATEWAY_ATTEMPT, GATEWAY_CONNECTION, GATEWAY_REFUSAL };
/* Counts an event. Other events count only after the flow's attempt. */
void gateway_count(struct gateway_flow *flow, enum gateway_event event);
/* Reports the first connection that fails because of the gateway itself. */
void gateway_warn(struct with_gateway *gateway, const char *reason);

/* nodes.c */

/* Returns a node, which it prepares on the first call, or NULL. The command's must be the first. */
[[nodiscard]]
struct gateway_node *gateway_get_node(struct with_gateway *gateway, const char *name,
                                      struct error *error);
/* Opens a non-blocking socket in a node, or on the host for NULL. Returns it or -errno. */
[[nodiscard]]
int gateway_open_socket(const struct gateway_node *node, int family, uint8_t protocol);
/* Binds and watches the socket of a listener whose other members are set. Returns 0 or -errno. */
[[nodiscard]]
int gateway_open_listener(struct gateway_listener *listener);
/* Makes sure that the node receives the flows to this destination. Returns 0 or -errno. */
[[nodiscard]]
int gateway_listen(struct gateway_node *node, uint8_t protocol, const struct address *destination);
void gateway_close_listener(struct gateway_listener *listener);
void gateway_close_nodes(struct with_gateway *gateway);

/* addresses.c */

/* Gives the command's node the host's addresses, if they have changed or `force` is set. */
void gateway_copy_addresses(struct with_gateway *gateway, bool force);
/* Returns whether the address belongs to this machine. */
bool gateway_is_local(const struct with_gateway *gateway, const struct address *address);
/* Returns true for the lab's own addresses, and for multicast, broadcast and link-local ones. */
bool gateway_stays_in_lab(const struct with_gateway *gateway, const struct address *address);

/* services.c */

/* Reads the services from severd if the ruleset has changed, which the command may cause at any
 * time. Returns false if the request failed. */
bool gateway_read_services(struct with_gateway *gateway);
/* Passes copies of both sockets to the service's route. Returns false if that fails. */
bool gateway_hand_over(struct gateway_flow *flow, int client);
/* Sets the flow's service and targets, and then calls gateway_route_flow, possibly later. */
void gateway_find_service(struct gateway_flow *flow);
struct gateway_service *gateway_service_named(const struct with_gateway *gateway, const char *name);
void gateway_free_services(struct with_gateway *gateway);

/* flows.c */

struct conntrack_tuple gateway_make_key(uint8_t protocol, const struct address *source,
                                        const struct address *destination);
struct gateway_flow *gateway_find_flow(struct with_gateway *gateway,
                                       const struct conntrack_tuple *key);
/* Finds the flow of a packet whose addresses have been translated. */
struct gateway_flow *gateway_find_translated(struct with_gateway *gateway,
                                             const struct conntrack_tuple *key);
struct gateway_flow *gateway_add_flow(struct with_gateway *gateway,
                                      const struct conntrack_tuple *key);
/* Asserts that the transition is allowed, and makes it. */
void gateway_move_flow(struct gateway_flow *flow, enum flow_state state);
/* Lets the flow's packets go on, including those that it holds. */
void gateway_release_flow(struct gateway_flow *flow);
/* Ends a flow, so that its client gets the error -code. */
void gateway_refuse_flow(struct gateway_flow *flow, int code);
void gateway_end_flow(struct gateway_flow *flow);
/* Ends the flows whose clients are gone. */
void gateway_sweep_flows(struct with_gateway *gateway);

/* decide.c */

/* Handles a batch of the node's queued packets. Returns whether there were any. */
bool gateway_read_queue(struct gateway_node *node);
void gateway_route_flow(struct gateway_flow *flow);
/* Returns whether the command itself has a server for the flow at this address. */
bool gateway_is_own_server(const struct gateway_flow *flow, const struct address *address);

/* connections.c */

/* Opens a socket to the flow's server, and starts to connect it. Returns it or -errno. */
[[nodiscard]]
int gateway_connect(const struct gateway_flow *flow, const struct address *target);
/* Connects to the flow's next target, and then releases or refuses the flow. */
void gateway_dial(struct gateway_flow *flow);
void gateway_accept(struct loop_watch *watch, uint32_t events);

/* datagrams.c */

/* Opens the socket to a session's server. Returns 0 or -errno. */
[[nodiscard]]
int gateway_open_session(struct gateway_flow *flow, const struct address *target);
void gateway_receive(struct loop_watch *watch, uint32_t events);

/* publish.c */

/* Makes the published ports match the command's servers. */
void gateway_publish(struct with_gateway *gateway);

#endif
