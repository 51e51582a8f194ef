/* The nodes of a generated system share this state. They run no protocol: majorities and leaders
 * follow directly from the simulated links and processes, after the delays that the case states. */
#ifndef SEVER_TESTS_MODEL_CLUSTER_H
#define SEVER_TESTS_MODEL_CLUSTER_H

#include "chaos/sim/world.h"
#include "tests/model/case.h"

enum { MODEL_VALUE_MAX = 24 };

struct member {
    double started_s, listens_s, serves_s; /* These are times of its current process. */
    double alone_s;                        /* It has run without a majority for this long. */
    unsigned group;                        /* It reaches these nodes, directly or not. */
    unsigned starts, exits;
    uint64_t term;
    bool leads, is_paused, has_lost_peer;
    bool has_joined;  /* Its current process has had a majority. */
    double drained_s; /* Unless this is 0, it is shutting down, and exits at this time. */
};

/* Its times are those of the simulator's clock, in seconds. */
struct model_cluster {
    const struct model_case *drawn;
    struct sim_world *world;
    struct member members[MODEL_NODES_MAX];
    size_t leader;
    uint64_t term;
    double leaderless_s;
    bool is_provoked; /* The guilty fault has begun. */
    bool has_handed_over;
    struct random_stream random;
    struct model_facts facts;
    double planned_s;            /* The last restart or promotion came at this time. */
    char value[MODEL_VALUE_MAX]; /* All nodes share one register, unless they are replicas. */
    char copies[MODEL_NODES_MAX][MODEL_VALUE_MAX];
};

extern const struct sim_system model_node; /* Its context is the cluster. */

/* This is the simulator's callback `watch.node`. */
void model_watch_node(void *context, const struct sim_node *node);
double model_now(const struct model_cluster *cluster);
double model_chance(struct model_cluster *cluster);
bool model_is_victim(const struct model_cluster *cluster, size_t node);
struct moment model_moment(const struct model_cluster *cluster, size_t node);
/* Returns whether the node claims to lead, rightly or not. */
bool model_claims(const struct model_cluster *cluster, size_t node);
/* Returns whether the node is a replica that does not get its leader's writes. */
bool model_is_detached(const struct model_cluster *cluster, size_t node);

#endif
