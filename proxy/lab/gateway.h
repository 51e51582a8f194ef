/* The gateway: a process in a node of the lab, which relays what comes to listening sockets of the
 * host to other nodes. The outlet is the same the other way round: it runs on the host, with
 * listening sockets of that node. */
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

/* Starts it in the namespaces of a holder, from a process with one thread that ignores SIGCHLD.
 * *socket: where it says first whether it is ready (gateway_reply), then takes requests, one at a
 * time, and answers; it ends when all other ends of that are closed. */
int gateway_start(const struct node_init *node_init, int *socket, struct error *error);
/* The calling process becomes one where it is, by that name, with the other end of such a
 * socket. */
_Noreturn void gateway_main(const char *name, int socket);

#endif
