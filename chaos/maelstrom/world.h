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
    MAELSTROM_WARNINGS_MAX = 32, /* exceeds the number of kinds of warning */
    MAELSTROM_QUANTILES = 5,
};

typedef void maelstrom_take_fn(struct maelstrom *test, size_t address, struct raw body,
                               size_t message);

struct maelstrom_record {         /* the record of one message */
    uint64_t sent_ns, arrived_ns; /* arrived_ns is SIM_NEVER if it did not arrive. */
    size_t from, to;
    const char *lost; /* the cause of its loss, or NULL */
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

struct maelstrom_change { /* the start or end of a fault */
    uint64_t at_ns;
    char *what;
};

struct maelstrom_node {
    struct maelstrom *test;
    enum { MAELSTROM_DOWN, MAELSTROM_AT_INIT, MAELSTROM_AT_TOPOLOGY, MAELSTROM_UP } state;
    struct maelstrom_nemesis *killer, *pauser; /* the faults that have killed or paused the node */
    struct maelstrom_nemesis *shifter;         /* the fault that skews its clock, or NULL */
    int64_t msg_id;                            /* the ID of its setup request */
    struct sim_timer timeout;
    size_t init; /* the message number of its init request */
    size_t lines;
    uint64_t restarted_ns, resumed_ns; /* the latest restart and resume, or 0 */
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
        const char *format; /* identifies the kind of warning */
        struct text first;
        size_t count;
        enum check_verdict verdict; /* the verdict that it causes in a strict test */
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
    uint64_t phase_ns; /* when the phase began */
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
    struct maelstrom_record *records; /* indexed by message number */
    size_t record_count;

    struct experiment experiment; /* It has only the nodes, for the nemesis. */
    struct nemesis *nemesis;
    struct maelstrom_nemesis nemeses[MAELSTROM_FAULTS_MAX], *playing;
    struct maelstrom_change *changes;
    size_t change_count;

    struct maelstrom_client *clients;
    size_t busy;  /* the number of waiting clients or, after the recovery, of unfinished ones */
    bool overdue; /* a request waits for a free client */
    bool answered_after_restart;
    struct sim_timer next_request;
    uint64_t due_ns; /* when the next request is due */
    uint64_t requests;
    uint32_t processes;
    struct random_stream random; /* the current request's random stream */
    struct maelstrom_operation *operations;
    size_t operation_count, operation_bytes;
    struct maelstrom_key {
        size_t name, writes;
    } *keys;
    size_t names; /* the number of keys or elements allocated */
    void *state;  /* the workload's private state */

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

static inline const char (*maelstrom_node_names(const struct maelstrom *test))
    [RULESET_NAME_MAX] { return test->node_names; }

static inline size_t maelstrom_first_client(const struct maelstrom *test)
{
    return test->node_count + MAELSTROM_SERVICES;
}

/* findings.c */
void maelstrom_log(struct maelstrom *test, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* names.c */
/* Returns the past, present or future owner of an address, or NULL for a setup client. */
struct maelstrom_client *maelstrom_client_at(const struct maelstrom *test, size_t address);
/* Both functions return `buffer` or a string that outlives it. */
const char *maelstrom_name(const struct maelstrom *test, size_t address,
                           char buffer[RULESET_NAME_MAX]);
const char *maelstrom_excerpt(struct raw text, char buffer[MAELSTROM_EXCERPT_BYTES]);

/* network.c */
void maelstrom_network_create(struct maelstrom *test, maelstrom_take_fn *to_client);
/* Returns the message's number. */
size_t maelstrom_send(struct maelstrom *test, size_t from, size_t to, struct raw body);

/* setup.c */
void maelstrom_nodes_begin(struct maelstrom *test);
void maelstrom_node_start(struct maelstrom *test, size_t index);
void maelstrom_setup_take(struct maelstrom *test, size_t index, struct raw body);

/* clients.c */
void maelstrom_clients_create(struct maelstrom *test);
void maelstrom_clients_destroy(struct maelstrom *test);
void maelstrom_clients_begin(struct maelstrom *test);
void maelstrom_clients_begin_last(struct maelstrom *test);
/* Notes in the pending operations that their node was killed or paused. */
void maelstrom_clients_interrupt(struct maelstrom *test, size_t node);
void maelstrom_client_take(struct maelstrom *test, size_t address, struct raw body, size_t message);

/* response.c: Returns whether the response is valid for the function, or appends why it is not. */
bool maelstrom_response_fits(const struct maelstrom_function *function, struct raw body,
                             struct text *why);

/* cluster.c: the context of these operations is a struct maelstrom. */
extern const struct cluster_operations maelstrom_cluster_operations;

/* generator.c */
void maelstrom_nemesis_begin(struct maelstrom *test);
void maelstrom_nemesis_heal(struct maelstrom *test);
/* Adds the time and the messages of an active fault to its totals. */
void maelstrom_nemesis_count(struct maelstrom_nemesis *self);

/* verdict.c: Sorts the values, and computes their minimum, median, p95, p99 and maximum. */
void maelstrom_quantiles(uint64_t *values, size_t count, uint64_t quantiles[MAELSTROM_QUANTILES]);

/* diagram.c: Draws the messages around the blamed operations. */
void maelstrom_write_diagram(const struct maelstrom *test, struct text *out);

#endif
