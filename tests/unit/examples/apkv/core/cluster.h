/* Runs several replicas in virtual time. Messages arrive at the next step unless `cut` is set. */
#ifndef SEVER_TESTS_APKV_CLUSTER_H
#define SEVER_TESTS_APKV_CLUSTER_H

#include "tests/unit/examples/apkv/core/run_line.h"

#include <stdbool.h>

#define CLUSTER_GOSSIP_NS UINT64_C(100000000)
#define CLUSTER_WALL_NS UINT64_C(1700000000000000000)

enum { CLUSTER_MAX = 3 };

struct cluster {
    unsigned count;
    struct replica *replicas[CLUSTER_MAX];
    struct replica_output outputs[CLUSTER_MAX];
    int64_t skew_ns[CLUSTER_MAX]; /* the offsets of the wall clocks */
    bool cut;                     /* whether all messages are dropped */
    uint64_t now_ns;
    uint64_t bytes, messages; /* These count the delivered traffic. */
    size_t largest;
};

void cluster_start(struct cluster *cluster, unsigned count, enum replica_clock clock);
void cluster_end(struct cluster *cluster);
const char *cluster_run(struct cluster *cluster, unsigned i, const char *line);

/* Ends each replica's turn and delivers its messages. Returns true if any were delivered. */
bool cluster_turn(struct cluster *cluster);

/* Runs four gossip rounds, each until no messages are left. */
void cluster_settle(struct cluster *cluster);

#endif
