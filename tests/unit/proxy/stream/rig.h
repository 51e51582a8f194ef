/* This fixture runs a stream plane with one route: client (node a) -> route "r" -> upstream (node
 * b).
 *
 * Everything runs in one thread. The test's sockets are non-blocking, and every wait runs the
 * plane's loop. */
#ifndef SEVER_TESTS_STREAM_RIG_H
#define SEVER_TESTS_STREAM_RIG_H

#include "tests/unit/proxy/rig.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/io/socket.h"
#include "proxy/stream/stream.h"

struct rig {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct fault_states *states;
    struct stream_plane *plane;
    struct resolver *resolver;
    struct ruleset ruleset;
    struct fault_plan *plan;
    int listener; /* the route's listening socket */
    int upstream; /* the upstream's listening socket */
    struct address route_address, upstream_address;
    struct route_spec spec;
    struct route_table table;
    unsigned turns; /* the number of loop iterations so far */
};

struct rig_options {
    const char *listen, *upstream; /* NULL selects a free port of 127.0.0.1. */
    uint32_t connections_max;
    uint64_t pool_bytes;
    uint64_t flow_bytes_max; /* 0 selects the default. */
    bool filters;            /* Use socket filters, which requires filter_allowed(). */
    bool names;              /* The upstream may be a host name. */
};

/* Runs one loop iteration, which waits at most a millisecond. Tests check promptness by counting
 * iterations, because that count does not grow on a busy machine. */
void rig_turn(struct rig *rig);

/* Compiles rig->ruleset and applies it to the plane. */
void rig_apply(struct rig *rig);

void rig_add_node(struct rig *rig, const char *name, const char *address);
int rig_listen(const char *where, struct address *bound);
void rig_open_with(struct rig *rig, const struct rig_options *given);
void rig_open(struct rig *rig, uint32_t connections_max, uint64_t pool_bytes);
const struct fault_route_counters *rig_route(const struct rig *rig);

/* Returns the bytes that the route has received but neither sent nor dropped. */
uint64_t rig_held(const struct rig *rig, int way);

/* Makes the upstream refuse connections. Its port stays reserved by a socket that is bound but not
 * listening. */
void rig_refuse(struct rig *rig);

/* Frees the rig, and checks that every byte, pool block and connection is accounted for. */
void rig_close(struct rig *rig);

/* Closes the two sockets and then the rig. */
void rig_close_ends(struct rig *rig, int client, int server);

int rig_connect(struct rig *rig);
bool rig_try_accept(struct rig *rig, int *fd);

/* Opens a connection through the route, and returns the client's and the server's socket. */
void rig_pair(struct rig *rig, int *client, int *server);

/* Returns the plane's socket that is connected to `fd`, or -1. */
int rig_other_end(int fd);

void rig_cut(struct rig *rig, const char *name, bool up, bool down);
void rig_heal(struct rig *rig, const char *name);
void rig_latency(struct rig *rig, const char *name, uint64_t delay_ns);
void rig_rate(struct rig *rig, const char *name, uint64_t bytes_per_s);
void rig_remove_fault(struct rig *rig, const char *name);

/* Returns a fault for both directions of the route, which the test can adjust and pass to
 * rig_set_fault. */
struct ruleset_fault rig_fault(const char *name, enum ruleset_fault_type type);

/* Applies the fault, replacing any with the same name. */
void rig_set_fault(struct rig *rig, const struct ruleset_fault *fault);

uint64_t rig_touched(const struct rig *rig, const char *fault);
struct fault_link_counters *rig_link(struct rig *rig, const char *from, const char *to);

/* Returns byte k of a stream's test pattern. */
unsigned char rig_byte(uint64_t stream, uint64_t k);

/* One direction of a test stream. */
struct rig_stream {
    uint64_t id, total; /* bytes to send */
    int from, to;
    uint64_t sent, received;
    bool shut;     /* FIN has been sent. */
    bool finished; /* FIN has arrived after exactly `total` correct bytes. */
    size_t write_max, read_max;
};

/* Writes and reads one piece of random size without blocking. Sends FIN once everything is
 * written. */
void rig_stream_step(struct rig_stream *stream, uint64_t *seed, bool reading);

/* Returns whether the socket has no data, FIN or error to read. */
bool rig_is_silent(int fd);

bool rig_has_reset(int fd);

/* Returns whether FIN has arrived and all data has been read. */
bool rig_has_end(int fd);

bool rig_has_bytes(int fd, size_t count);

#endif
