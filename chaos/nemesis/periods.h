/* The periods of a run tell the checks which faults were active at which time. */
#ifndef SEVER_CHAOS_NEMESIS_PERIODS_H
#define SEVER_CHAOS_NEMESIS_PERIODS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/check.h"

struct periods_state {
    size_t count;                                    /* the number of nodes */
    bool cut[RULESET_NODES_MAX * RULESET_NODES_MAX]; /* [from * count + to] */
    node_set alive;                                  /* nodes that run and respond */
    node_set restarting;                             /* restarted nodes that do not respond yet */
    node_set joining;                                /* new members that count as restarting */
    node_set incomplete;                             /* as in struct check_period */
    node_set shifted;                                /* nodes with a skewed clock */
    node_set quit;                                   /* see periods_state_sides */
    node_set stopped;                                /* A step has stopped these nodes cleanly. */
    node_set lossy[RULESET_NODES_MAX];     /* Only a total loss cuts each node's links to these. */
    node_set unreachable;                  /* as in struct check_period */
    uint8_t exit[RULESET_NODES_MAX];       /* as in struct check_period */
    uint8_t membership[RULESET_NODES_MAX]; /* as in struct check_period */
    unsigned faults;                       /* the number of active faults, such as delays */
    unsigned initial_faults; /* those of them that are link faults and began at time 0 */
    unsigned delays;         /* those that only delay traffic, by at most `delay_ns` in all */
    uint64_t delay_ns;
    bool has_only_losses; /* Every cut comes from a total loss, which `faults` counts. */
    bool changing;        /* as in struct check_period */
};

/* Computes each node's side of the partition, or all zeros if no link is cut. A node may exit when
 * it loses the majority (`quit`). It then stays on the minority side until the cuts end, and
 * requests to it count for that side. Other nodes that are not alive, or whose membership is not
 * certain, are on no side. */
void periods_state_sides(const struct periods_state *state, uint8_t *side);

/* Returns the voters that cannot reach a majority if only they and the nodes in `running` run. This
 * is the definition of a quorum. Without a partition, the survivor of a pair has a quorum, because
 * such clusters have an outside arbiter. */
node_set periods_find_minority(const struct periods_state *state, node_set running);

/* Records that a node has exited by itself while it was on `side`. */
void periods_state_exit(struct periods_state *state, size_t node, uint8_t side, bool excused);

struct periods_cuts { /* the links that are cut from a given time on */
    uint64_t at_ns;
    bool *cut;    /* an owned copy of periods_state.cut */
    size_t count; /* The cluster had this many nodes. A wrap on localhost may find more later. */
};

struct periods {
    struct check_period *items;
    size_t count;
    struct check_period *marked; /* as in struct check_timeline */
    size_t marked_count;
    node_set leaders;             /* These nodes have led at some time during the load. */
    struct check_period *startup; /* the periods before the workload, with the key `startup` */
    size_t startup_count;
    struct periods_cuts *cuts; /* every change of the cuts, even if the sides stay the same */
    size_t cut_count;
    struct check_stall *stalls;
    size_t stall_count;
    struct check_skew *skews;
    size_t skew_count;
    struct check_fault *faults; /* See spans.h. */
    size_t fault_count;
    uint64_t late_response_ns; /* as in struct check_timeline */
    unsigned idle_kinds;       /* These default kinds of random faults had nothing to act on. */
    uint64_t stalled_ns;       /* for how long, in total, the machine did not let the nemesis run */
    uint64_t halted_ns;        /* for how long, in total, the timeline waited for new leaders */
};

/* Ends the current period at at_ns and begins one with this state. If the checkers would see no
 * difference, the current period continues. An empty period is replaced. A time before the current
 * period is clamped to its start. */
void periods_change(struct periods *periods, uint64_t at_ns, const struct periods_state *state);
/* Ends the last period. */
void periods_end(struct periods *periods, uint64_t at_ns);
void periods_free(struct periods *periods);

#endif
