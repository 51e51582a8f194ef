/* Represents a lab (proxy/lab) as plain values for severd, severctl and sever, and converts them to
 * and from the control API's JSON (proxy/doc/API.md). A zero-initialised value means no lab.
 *
 * Requests are decoded strictly: unknown keys and wrong types are rejected with a location such as
 * "nodes[2].kind". Unknown keys in responses are skipped, so that a client works with a newer
 * severd. Decoders leave *out unchanged on failure. Encoders return a new reference and abort when
 * memory runs out. */
#ifndef SEVER_WIRE_LAB_H
#define SEVER_WIRE_LAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

enum {
    WIRE_LAB_NODES_MAX = RULESET_NODES_MAX,
    WIRE_LAB_PORTS_MAX = 64,
    WIRE_LAB_ADDRESSES_MAX = 2,
    WIRE_LAB_ADDRESS_MAX = 64, /* the size of an address or subnet, including the NUL */
    WIRE_LAB_LISTEN_MAX = 128,
    WIRE_LAB_MAC_MAX = 18,
    WIRE_LAB_CONNECTIONS_MAX = 4096,
    WIRE_LAB_DIRECTORIES_MAX = 4096,
    WIRE_LAB_MTU_MIN = 576, /* without IPv6 */
    WIRE_LAB_MTU_MIN_IPV6 = 1280,
    WIRE_LAB_MTU_MAX = 65535,
};

#define WIRE_LAB_GATEWAY "gateway"

/* Describes a requested node. */
struct wire_lab_member {
    char name[RULESET_NAME_MAX];
    enum ruleset_node_kind kind;
    bool host; /* The node must be the host itself, as the client WIRE_LAB_GATEWAY. */
    char dns[RULESET_NAME_MAX]; /* the node to use as its name server, or "" */
    /* These may be "" too. The aliases are separated by spaces, and the address is IPv4. */
    char hostname[RULESET_NAME_MAX], aliases[17 * RULESET_NAME_MAX], address[16];
};

/* Holds the body of PUT /v1/lab. */
struct wire_lab_wanted {
    struct wire_lab_member nodes[WIRE_LAB_NODES_MAX];
    size_t node_count;
    /* An empty subnet6 disables IPv6. */
    char subnet[WIRE_LAB_ADDRESS_MAX], subnet6[WIRE_LAB_ADDRESS_MAX];
    bool maps_root;        /* An ordinary user is root in the lab, and has subordinate IDs. */
    bool shares_loopback;  /* See proxy/packet/loopback.h. */
    bool subnet6_optional; /* subnet6 was not given, so IPv6 is used only if it is available. */
    uint32_t mtu;
    uint64_t ring_bytes; /* the ring size per node, or 0 for the default */
    /* These are absolute paths, one per line. They name the directories that are private to each
     * node and start empty, and the paths in them that stay shared with the host. */
    char private_directories[WIRE_LAB_DIRECTORIES_MAX],
        shared_directories[WIRE_LAB_DIRECTORIES_MAX];
};
/* Sets the defaults, with no nodes. */
void wire_lab_wanted_init(struct wire_lab_wanted *wanted);

struct wire_lab_node {
    char name[RULESET_NAME_MAX];
    enum ruleset_node_kind kind;
    unsigned number;
    pid_t pid; /* the node's init process, through which it is entered (lab_entry.h) */
    char mac[WIRE_LAB_MAC_MAX];
    char addresses[WIRE_LAB_ADDRESSES_MAX][WIRE_LAB_ADDRESS_MAX];
    size_t address_count;
    bool running;  /* This is false once the node and all its processes have died. */
    uint64_t lost; /* packets from the node that overflowed severd's receive buffers */
    bool host;     /* The node is the host itself. */
    /* This explains why the host could not be the gateway under root, or is "". */
    char warning[ERROR_MESSAGE_MAX];
};

/* Describes a port that is forwarded from the host to a node, or from the gateway to a service. */
struct wire_lab_port {
    /* This is an address such as "127.0.0.1:12379". Port 0 requests any free port. */
    char listen[WIRE_LAB_LISTEN_MAX];
    char node[RULESET_NAME_MAX];
    uint16_t port;
    /* This is the service of an outbound port, whose `listen` is "gateway:PORT", or else "". */
    char out[WIRE_LAB_LISTEN_MAX];
    bool follow_upstream; /* This is only read from requests. See lab_add_port. */
};

/* Holds the response to GET /v1/lab. */
struct wire_lab {
    bool up;
    bool user_namespace;
    pid_t supervisor;
    /* subnet6 is empty if the lab has no IPv6. */
    char subnet[WIRE_LAB_ADDRESS_MAX], subnet6[WIRE_LAB_ADDRESS_MAX];
    uint32_t mtu;
    struct wire_lab_node nodes[WIRE_LAB_NODES_MAX];
    size_t node_count;
    struct wire_lab_port ports[WIRE_LAB_PORTS_MAX];
    size_t port_count;
};

/* Describes a TCP connection from the point of view of one node. */
enum wire_lab_cut { WIRE_LAB_CUT_NONE, WIRE_LAB_CUT_OUT, WIRE_LAB_CUT_IN, WIRE_LAB_CUT_BOTH };
struct wire_lab_connection {
    char node[RULESET_NAME_MAX];
    char local[WIRE_LAB_LISTEN_MAX], remote[WIRE_LAB_LISTEN_MAX];
    char to[RULESET_NAME_MAX]; /* the node that owns the remote address, or "" */
    const char *state;         /* a static string such as "established" or "syn-sent" */
    enum wire_lab_cut cut;     /* the directions that are cut between the two nodes */
    uint64_t retransmits;      /* the total number of retransmitted segments */
};

/* Returns the node with this name, which points into *lab, or NULL. */
const struct wire_lab_node *wire_lab_find_node(const struct wire_lab *lab, const char *name);

/* These convert requests. A node that is written as just its name is a member. */
[[nodiscard]]
int wire_decode_lab_wanted(json_t *json, struct wire_lab_wanted *out, struct error *error);
[[nodiscard]]
int wire_decode_lab_member(json_t *json, struct wire_lab_member *out, struct error *error);
[[nodiscard]]
int wire_decode_lab_port(json_t *json, struct wire_lab_port *out, struct error *error);
json_t *wire_encode_lab_wanted(const struct wire_lab_wanted *wanted);
json_t *wire_encode_lab_member(const struct wire_lab_member *member);
json_t *wire_encode_lab_port(const struct wire_lab_port *port);

/* These convert responses. */
[[nodiscard]]
int wire_decode_lab(json_t *json, struct wire_lab *out, struct error *error);
[[nodiscard]]
int wire_decode_lab_node(json_t *json, struct wire_lab_node *out, struct error *error);
json_t *wire_encode_lab(const struct wire_lab *lab);
json_t *wire_encode_lab_node(const struct wire_lab_node *node);
json_t *wire_encode_lab_connection(const struct wire_lab_connection *connection);

/* A cluster on localhost has a file whose path is that of severd's socket with this suffix. sever
 * locks it while it adds nodes, and severctl waits for the lock, so that no fault misses one of
 * them. */
#define WIRE_LAB_GATE_SUFFIX ".lock"
/* This variable is set for the launcher of a wrap. A client that has it makes the file one byte
 * long, so that sever stops waiting for the launcher, which is now waiting for sever. */
#define WIRE_LAB_LAUNCHER_VARIABLE "SEVER_LAUNCHER"

#endif
