/* The keeper, and what severd says to it.
 *
 * severd's side (lab.c) decides: names, numbers, addresses. The keeper does what it is told, one
 * request at a time, and answers each. Of a node that ends by itself it tells on the second socket,
 * so that an answer is always that of the last request. */
#ifndef SEVER_PROXY_LAB_SUPERVISOR_H
#define SEVER_PROXY_LAB_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/error.h"
#include "proxy/lab/devices.h"
#include "proxy/lab/directories.h"
#include "proxy/lab/lab.h"

/* How the keeper's process knows itself (argv[0]), and where its sockets are. */
#define SUPERVISOR_PROGRAM "severd-lab-keeper"
enum { SUPERVISOR_CONTROL_FD = 3, SUPERVISOR_NOTES_FD = 4 };

enum supervisor_verb {
    SUPERVISOR_START, /* goes into its namespaces, for nodes with these folders; the first request */
    SUPERVISOR_ADD,   /* a node: name, serial, device, ring_bytes */
    SUPERVISOR_REMOVE,  /* a node: name; no effect when it is gone */
    SUPERVISOR_GATEWAY, /* starts the gateway's process in the node of that name */
    SUPERVISOR_LISTEN,  /* on an address of a node: name, listen */
    SUPERVISOR_OUTLET, /* in place of START: it is no keeper, but a gateway's process where it is */
};

struct supervisor_request {
    enum supervisor_verb verb;
    char name[LAB_NAME_MAX];
    uint64_t serial;
    struct device_spec device;
    uint64_t ring_bytes;
    bool on_host; /* ADD: in the host's own network */
    struct address listen;
    struct directories directories;
};

/* Descriptors with the answer to SUPERVISOR_ADD: the port's sockets, then the diagnosis socket; to
 * SUPERVISOR_GATEWAY: the socket to the gateway (gateway.h); to SUPERVISOR_LISTEN: the socket. */
enum { SUPERVISOR_NODE_FDS = PACKET_RINGS + 1, SUPERVISOR_GATEWAY_FDS = 1 };

struct supervisor_reply {
    int result; /* 0 or -errno, with error */
    struct error error;
    pid_t pid;           /* ADD: the holder */
    bool user_namespace; /* START, and whether nodes can have IPv6 addresses */
    bool ipv6;
};

struct supervisor_note { /* a node has ended unasked */
    char name[LAB_NAME_MAX];
    uint64_t serial;
};

#endif
