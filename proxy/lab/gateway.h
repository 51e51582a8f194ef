/* The gateway is a process in a lab node that relays connections from the host's listening sockets
 * to other nodes. The outlet does the reverse: it runs on the host, and accepts on listening
 * sockets of the gateway's node. */
#ifndef SEVER_LAB_GATEWAY_H
#define SEVER_LAB_GATEWAY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/lab/lab.h"
#include "proxy/lab/node_init.h"

enum { GATEWAY_SLOTS = 512 };
_Static_assert(GATEWAY_SLOTS >= LAB_PORTS_MAX * LAB_NODE_ADDRESSES, "each port has its slots");

struct gateway_request {
    bool add;      /* true to add a port, false to remove it */
    uint16_t slot; /* The caller chooses this, below GATEWAY_SLOTS. */
    /* This is used to add a port. The message then also carries the listening socket. */
    struct address upstream;
    bool keeps_listener;    /* The TCP port exists, and only gets a new upstream address. */
    bool keeps_connections; /* The connections of the removed TCP port stay open. */
    bool lends_listener; /* The request only asks for a copy of the TCP port's listening socket. */
    bool is_udp;
    /* If this is set, the request only asks for a listening socket in the receiver's network. */
    struct address listen;
};

struct gateway_reply {
    int result;
    struct error error;
};

/* The gateway keeps these up to date in shared memory, so that reading them does not wake it. */
struct gateway_limits {
    atomic_uint full_connections; /* This many are open while no other fits. Otherwise it is 0. */
    atomic_bool lacked_source_port, dropped_datagrams;
};

struct gateway_options {
    const char *name;                            /* This becomes the name of the process. */
    uint32_t connections_max;                    /* The default is 4096. */
    uint16_t first_spare_port, spare_port_count; /* See struct stream_options. */
    struct gateway_limits *limits;               /* This may be NULL. */
};

/* Starts the gateway in a node init's namespaces. The caller must have one thread and ignore
 * SIGCHLD. On *socket, the gateway first reports whether it is ready (gateway_reply), and then
 * serves one request at a time. It exits when all other ends of that socket are closed. */
[[nodiscard]]
int gateway_spawn(const struct node_init *node_init, int *socket, struct error *error);
/* Runs a gateway in the calling process and its current namespaces. Requests arrive on `socket`. */
_Noreturn void gateway_main(const struct gateway_options *options, int socket);

#endif
