/* Defines the protocol between severd and the lab's supervisor.
 *
 * severd (lab.c) chooses names, numbers and addresses. The supervisor executes one request at a
 * time and responds to each. It reports a node that exits unexpectedly on a second socket, so that
 * a response always belongs to the last request. */
#ifndef SEVER_PROXY_LAB_SUPERVISOR_H
#define SEVER_PROXY_LAB_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/error.h"
#include "proxy/lab/devices.h"
#include "proxy/lab/directories.h"
#include "proxy/lab/lab.h"

/* The supervisor recognizes itself by this argv[0], and finds its sockets at these descriptors. */
#define SUPERVISOR_PROGRAM "severd-lab-keeper"
enum { SUPERVISOR_CONTROL_FD = 3, SUPERVISOR_NOTES_FD = 4 };

enum supervisor_verb {
    SUPERVISOR_START,   /* This first request sets the directories and enters the namespaces. */
    SUPERVISOR_ADD,     /* Adds a node from name, serial, device and ring_bytes. */
    SUPERVISOR_REMOVE,  /* Removes the named node, if it still exists. */
    SUPERVISOR_MOVE,    /* Gives the named node the addresses in `device`. */
    SUPERVISOR_GATEWAY, /* Starts the gateway's process in the named node. */
    SUPERVISOR_LISTEN,  /* Opens a socket that listens on `listen` in the named node. */
    SUPERVISOR_OUTLET,  /* This is sent instead of START, and makes the process an outlet. */
};

struct supervisor_request {
    enum supervisor_verb verb;
    char name[LAB_NAME_MAX];
    uint64_t serial;
    struct device_spec device;
    uint64_t ring_bytes;
    bool on_host; /* ADD puts the node into the host's network namespace. */
    struct address listen;
    struct address name_server; /* ADD may set this. */
    char hostname[LAB_NAME_MAX], aliases[LAB_ALIASES_MAX];
    struct directories directories;
    bool maps_root, shares_loopback; /* START may set these. */
};

/* A response to SUPERVISOR_ADD carries the port's sockets and then the sock_diag sockets. One to
 * SUPERVISOR_GATEWAY carries the gateway's socket (gateway.h), and one to SUPERVISOR_LISTEN the
 * listening socket. */
enum { SUPERVISOR_NODE_FDS = PACKET_RINGS + DEVICE_DIAG_FDS, SUPERVISOR_GATEWAY_FDS = 1 };

struct supervisor_reply {
    int result; /* 0, or -errno with details in `error` */
    struct error error;
    pid_t pid;           /* For ADD, this is the node init. */
    int interface;       /* For ADD, this is the index of the node's device. */
    bool user_namespace; /* START sets this and `ipv6`. */
    bool ipv6;
};

struct supervisor_note { /* This reports that a node has exited unexpectedly. */
    char name[LAB_NAME_MAX];
    uint64_t serial;
};

#endif
