/* Chooses how many clusters run at once, from what one of them needs. */
#ifndef SEVER_CHAOS_TRY_POOL_SIZE_H
#define SEVER_CHAOS_TRY_POOL_SIZE_H

#include <stdint.h>

enum { POOL_CLUSTERS_MAX = 16 };
/* A busy machine still gets this many, because one long wait would hold up all other rows. */
enum { POOL_PLAYERS_MIN = 2 };

struct pool_size {     /* In the first two members, 0 means 1. */
    unsigned clusters; /* This many may run at once. */
    unsigned starts;   /* This many of them may be starting. */
    unsigned auditors; /* This many of the places are only for clusters whose load has stopped. */
    /* The clusters neither disturb each other nor take orders, as guests in virtual time do not.
     * All admitted rows are then divided at once, for `clusters` places, and the caller limits how
     * many run. The next round begins when they have all ended, so no choice depends on a race. */
    bool works_in_rounds;
};

struct pool_resources { /* A millicore is a thousandth of a processor. */
    uint64_t millicores, memory_bytes;
};

/* `usual` is what a cluster and its clients need under the load. */
struct pool_size pool_choose_size(struct pool_resources machine, struct pool_resources usual,
                                  uint64_t start_millicores);

struct pool_load {
    unsigned percent; /* of all processors, at present */
    uint64_t machine_millicores, cluster_millicores, start_millicores;
};
/* Allows only as many clusters to play as the load has room for, beside the `players` that have
 * completed their start. The first cluster may have been measured in a quiet moment. The starts
 * must fit into the idle time too, or else they would slow down the restart of a player's node. */
struct pool_size pool_limit_size(struct pool_size size, unsigned players, struct pool_load load);

#endif
