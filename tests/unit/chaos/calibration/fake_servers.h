/* Calibrates a client against servers that are functions, in simulated time. A command goes to the
 * port that follows "localhost:" in it, and its server's response is treated like that of curl. */
#ifndef SEVER_TESTS_FAKE_SERVERS_H
#define SEVER_TESTS_FAKE_SERVERS_H

#include "tests/lib/test.h"

#include "chaos/calibration/calibrate.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/contains.h"

enum { FAKE_SERVERS_MAX = 8, FAKE_TEXT_MAX = 1024 };

struct fake_request {
    size_t node;
    const char *type;
    const char *key, *value; /* Each is "" if the request lacks it. */
    const json_t *body;
};

struct fake_response {
    int http_status; /* If this is 0, curl fails with the exit status. */
    int exit_status;
    uint64_t latency_ns; /* It is added to the usual latency of 2 ms. */
    char text[FAKE_TEXT_MAX];
};

typedef struct fake_response fake_server_fn(const struct fake_request *request);

struct fake_server {
    size_t node;
    uint16_t port;
    fake_server_fn *serve;
    uint64_t opens_ns; /* Unless this is 0, the port opens late, and the experiment lacks it. */
    unsigned requests; /* It has got this many. */
};

struct fake_world {
    /* The test sets these. Its nodes are called n1, n2 and so on. */
    struct fake_server servers[FAKE_SERVERS_MAX];
    const char *client;   /* the members of the client, in YAML; it has a usual write and read */
    const char *workload; /* the members of the workload, which is `unique-keys` by default */
    const char *cluster;  /* further members of the cluster, each after a comma */
    struct calibrate_memory *memory;
    node_set calls[EXPERIMENT_NODES_MAX];
    uint64_t starting_ns;    /* The cluster shows signs of its start for this long. */
    uint64_t interrupted_ns; /* Unless this is 0, the user interrupts the run at this time. */
    bool repeats_writes;

    /* The servers may use these. */
    uint64_t elapsed_ns;
    node_set exited;
    json_t *data; /* an object that begins empty */

    /* These are the results. */
    struct calibrate_result result;
    struct calibrated *learned;
    struct error error;
    struct text printed, warnings;
    struct experiment experiment;
    struct programs *programs;
};

extern struct fake_world world;

/* Returns the code of calibrate_client. Each call has a new cluster with the same servers. */
int fake_calibrate(void);
/* This teardown function frees the world, and zeroes it. */
int fake_forget(void **state);

struct fake_response fake_respond(int http_status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* This server closes each connection without a response, as a port for peers does. */
fake_server_fn fake_hang_up;
/* This one refuses every request, as a follower does that knows no leader. */
fake_server_fn fake_refuse;

#endif
