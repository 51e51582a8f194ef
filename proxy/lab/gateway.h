/* The gateway is a process in a lab node that relays connections from the host's listening sockets
 * to other nodes. The outlet does the reverse: it runs on the host, and accepts on listening
 * sockets of the gateway's node. */
#ifndef SEVER_LAB_GATEWAY_H
#define SEVER_LAB_GATEWAY_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/lab/lab.h"
#include "proxy/lab/node_init.h"

enum { GATEWAY_SLOTS = LAB_PORTS_MAX * LAB_NODE_ADDRESSES };

struct gateway_request {
    bool add;                /* else: remove */
    uint16_t slot;           /* below GATEWAY_SLOTS, the caller's choice */
    struct address upstream; /* add; with it comes the listening socket */
};

struct gateway_reply {
    int result;
    struct error error;
};

/* Starts the gateway in a node init's namespaces. The caller must have one thread and ignore
 * SIGCHLD. On *socket, the gateway first reports whether it is ready (gateway_reply), and then
 * serves one request at a time. It exits when all other ends of that socket are closed. */
int gateway_start(const struct node_init *node_init, int *socket, struct error *error);
/* The calling process becomes one where it is, by that name, with the other end of such a
 * socket. */
_Noreturn void gateway_main(const char *name, int socket);

#endif
