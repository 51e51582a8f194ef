/* This fixture runs client (node a) -> route "r" -> server (node b) in one thread, over IPv4 or
 * IPv6 loopback.
 *
 * A test opens the rig, changes rig.ruleset, calls rig_apply, and uses `await` to run the loop
 * until a condition holds. */
#ifndef SEVER_TESTS_DATAGRAM_RIG_H
#define SEVER_TESTS_DATAGRAM_RIG_H

#include "tests/unit/proxy/rig.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/datagram/datagram.h"
#include "proxy/io/socket.h"

struct rig {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct fault_states *states;
    struct resolver *resolver; /* NULL unless the upstream is a host name */
    struct datagram_plane *plane;
    struct ruleset ruleset;
    struct fault_plan *plan;
    struct match_set *matches;
    int listener, server, client;
    struct address route_address, server_address;
    struct route_spec spec;
    struct route_table table;
    void (*on_apply)(struct rig *rig); /* If set, this is called before the old plan is freed. */
    void *context;
};

struct rig_options {
    const char *host; /* the address of all sockets, or NULL for 127.0.0.1 */
    const char *any;  /* the route's wildcard address, or NULL to use `host` */
    uint32_t sessions_max;
    uint64_t idle_ns;
    bool named; /* The upstream is a host name. */
};

void rig_turn(struct rig *rig);
void rig_apply(struct rig *rig);
int rig_connect(const struct address *address);
void rig_open(struct rig *rig, struct rig_options options);
void rig_close(struct rig *rig);
struct fault_link_counters *rig_link(struct rig *rig, const char *from, const char *to);
uint64_t rig_dropped(struct rig *rig, const char *from, const char *to, enum fault_cause cause);
uint64_t rig_touched(struct rig *rig, const char *fault);
void rig_cut(struct rig *rig, bool up, bool down);
void rig_heal(struct rig *rig);

/* Adds a fault to the link a->b, or to b->a if `down` is set. */
void rig_add_fault_to(struct rig *rig, struct ruleset_fault fault, bool down);

void rig_add_fault(struct rig *rig, struct ruleset_fault fault);
void send_text(int fd, const char *text);
void send_text_to(int fd, const char *text, const struct address *to);

/* Receives one datagram and its sender's address. Returns false if none is waiting. */
bool take(int fd, char *buffer, size_t size, struct address *peer);

/* Opens a session with one datagram, and sets *session to the address to which the server
 * replies. */
void rig_greet(struct rig *rig, struct address *session);

#endif
