/* This header holds the state that the parts of a test share.
 *
 * An address is a number. The nodes come first, then the services, then the clients c0, c1, ... The
 * first clients set up one node each, and the others run the workload. */
#ifndef SEVER_CHAOS_MAELSTROM_WORLD_H
#define SEVER_CHAOS_MAELSTROM_WORLD_H

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/maelstrom/services.h"
#include "chaos/maelstrom/workload.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/sim/network.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

enum {
    MAELSTROM_RECORDS_MAX = 500000,
    MAELSTROM_EXCERPT_BYTES = 100,
    MAELSTROM_BLAMED_MAX = 6,
    MAELSTROM_WARNINGS_MAX = 32, /* more than there are kinds */
    MAELSTROM_QUANTILES = 5,
};

typedef void maelstrom_take_fn(struct maelstrom *test, size_t address, struct raw body,
                               size_t message);

struct maelstrom_record {         /* of a message */
    uint64_t sent_ns, arrived_ns; /* SIM_NEVER: it didn't */
    size_t from, to;
    const char *lost; /* to what; NULL: it wasn't */
    char body[MAELSTROM_EXCERPT_BYTES];
};

struct maelstrom_nemesis { /* The state and the totals of one fault of --nemesis. */
    struct maelstrom *test;
    const struct maelstrom_fault *fault;
    struct random_stream random;
    struct sim_timer timer;
    bool on;
    char name[RULESET_NAME_MAX]; /* The name of its latest step. */
    const char *node;            /* The node that it has last killed, paused or skewed, or NULL. */
    uint64_t since_ns, total_ns;
    size_t times, touched;
};

struct maelstrom_change { /* a fault began or ended */
    uint64_t at_ns;
    char *what;
};

struct maelstrom_node {
    struct maelstrom *test;
    enum { MAELSTROM_DOWN, MAELSTROM_AT_INIT, MAELSTROM_AT_TOPOLOGY, MAELSTROM_UP } state;
    struct maelstrom_nemesis *killer, *pauser; /* until it is up again; while it is paused */
    struct maelstrom_nemesis *shifter;         /* while its clock is wrong */
    int64_t msg_id;                            /* of the request that sets it up */
    struct sim_timer timeout;
    size_t init; /* the number of that message */
    size_t lines;
    uint64_t restarted_ns, resumed_ns; /* the last time; 0: never */
};

struct maelstrom_traffic {
    size_t sent, received;
};

struct maelstrom_tally {
    size_t count, ok, failed, open;
};

struct maelstrom_results {
    enum check_verdict verdict;
    bool crashed;
    size_t crashed_node;
    struct text sentence, explanation;
    size_t blamed[MAELSTROM_BLAMED_MAX], blamed_count;
    struct maelstrom_warning {
        const char *format; /* tells its kind */
        struct text first;
        size_t count;
        enum check_verdict verdict; /* in a strict test */
    } warnings[MAELSTROM_WARNINGS_MAX];
    size_t warning_count;
    struct maelstrom_tally all, by_function[MAELSTROM_FUNCTIONS_MAX];
    size_t operations; /* as Maelstrom counts them */
    uint64_t response_ns[MAELSTROM_QUANTILES], stable_ns[MAELSTROM_QUANTILES];
    size_t stable, stale, lost; /* elements of a set */
    struct history history;
};

struct maelstrom {
    const struct maelstrom_options *options;
    const struct maelstrom_workload *workload;
    struct maelstrom_hooks hooks;
    struct sim_events events;
    enum {
        MAELSTROM_SETUP,
        MAELSTROM_LOAD,
        MAELSTROM_DRAIN,
        MAELSTROM_RECOVERY,
        MAELSTROM_RECOVERED,
        MAELSTROM_LAST,
        MAELSTROM_OVER
    } phase;
    uint64_t phase_ns; /* since when */
    struct maelstrom_node nodes[MAELSTROM_NODES_MAX];
    size_t node_count;

    /* The services and the clients follow the nodes here, with empty names. */
    char node_names[MAELSTROM_NODES_MAX + MAELSTROM_SERVICES + 1][RULESET_NAME_MAX];
    struct sim_network network;
    maelstrom_take_fn *to_client;
    uint64_t latency_key;
    struct text line;
    struct maelstrom_services *services;
    struct maelstrom_traffic of_clients, of_servers;
    size_t between_nodes;
    struct maelstrom_record *records; /* by the number of the message */
    size_t record_count;

    struct experiment experiment; /* It has only the nodes, for the nemesis. */
    struct nemesis *nemesis;
    struct maelstrom_nemesis nemeses[MAELSTROM_FAULTS_MAX], *playing;
    struct maelstrom_change *changes;
    size_t change_count;

    struct maelstrom_client *clients;
    size_t busy;  /* clients that wait; after the recovery, that are not done */
    bool overdue; /* a request waits for a free client */
    bool answered_after_restart;
    struct sim_timer next_request;
    uint64_t due_ns; /* of that request */
    uint64_t requests;
    uint32_t processes;
    struct random_stream random; /* of this request */
    struct maelstrom_operation *operations;
    size_t operation_count, operation_bytes;
    struct maelstrom_key {
        size_t name, writes;
    } * keys;
    size_t names; /* of keys or elements that were given out */
    void *state;  /* the workload's */

    struct maelstrom_results results;
};

static inline double maelstrom_seconds(uint64_t time_ns)
{
    return (double)time_ns / 1e9;
}

static inline const char *maelstrom_node_name(const struct maelstrom *test, size_t node)
{
    return test->options->ruleset.nodes[node].name;
}

static inline const char (*maelstrom_node_names(const struct maelstrom *test))[RULESET_NAME_MAX]
{
    return test->node_names;
}

static inline size_t maelstrom_first_client(const struct maelstrom *test)
{
    return test->node_count + MAELSTROM_SERVICES;
}

/* findings.c */
void maelstrom_log(struct maelstrom *test, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* names.c */
/* Who has or had this address, or will; NULL: it sets a node up. */
struct maelstrom_client *maelstrom_client_at(const struct maelstrom *test, size_t address);
/* Both return the buffer, or a text that lives longer. */
const char *maelstrom_name(const struct maelstrom *test, size_t address,
                           char buffer[RULESET_NAME_MAX]);
const char *maelstrom_excerpt(struct raw text, char buffer[MAELSTROM_EXCERPT_BYTES]);

/* network.c */
void maelstrom_network_create(struct maelstrom *test, maelstrom_take_fn *to_client);
size_t maelstrom_send(struct maelstrom *test, size_t from, size_t to, struct raw body); /* number */

/* setup.c */
void maelstrom_nodes_begin(struct maelstrom *test);
void maelstrom_node_start(struct maelstrom *test, size_t index);
void maelstrom_setup_take(struct maelstrom *test, size_t index, struct raw body);

/* clients.c */
void maelstrom_clients_create(struct maelstrom *test);
void maelstrom_clients_destroy(struct maelstrom *test);
void maelstrom_clients_begin(struct maelstrom *test);
void maelstrom_clients_begin_last(struct maelstrom *test);
void maelstrom_clients_hinder(struct maelstrom *test, size_t node); /* it was killed or paused */
void maelstrom_client_take(struct maelstrom *test, size_t address, struct raw body, size_t message);

/* answer.c: whether it is a good answer to that; if not, appends why. */
bool maelstrom_response_fits(const struct maelstrom_function *function, struct raw body,
                             struct text *why);

/* cluster.c: the context of these operations is a struct maelstrom. */
extern const struct cluster_operations maelstrom_cluster_operations;

/* generator.c */
void maelstrom_nemesis_begin(struct maelstrom *test);
void maelstrom_nemesis_heal(struct maelstrom *test);
/* Adds the time and the messages of an active fault to its totals. */
void maelstrom_nemesis_count(struct maelstrom_nemesis *self);

/* verdict.c: least, median, 95 %, 99 % and most of the values, which it sorts. */
void maelstrom_quantiles(uint64_t *values, size_t count, uint64_t quantiles[MAELSTROM_QUANTILES]);

/* diagram.c: the messages around the operations that are blamed. */
void maelstrom_write_diagram(const struct maelstrom *test, struct text *out);

#endif
