/* The periods of a run tell the checks which faults were active at which time. */
#ifndef SEVER_CHAOS_NEMESIS_PERIODS_H
#define SEVER_CHAOS_NEMESIS_PERIODS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/check.h"

struct periods_state {
    size_t count;                                    /* of nodes */
    bool cut[RULESET_NODES_MAX * RULESET_NODES_MAX]; /* [from * count + to] */
    node_set alive;                                  /* running, answering, not paused */
    node_set restarting;                             /* started again, does not answer yet */
    node_set shifted;                                /* its clock is off */
    node_set quit;                                   /* see periods_state_sides */
    uint8_t exit[RULESET_NODES_MAX];                 /* as in struct check_period */
    uint8_t membership[RULESET_NODES_MAX];           /* as in struct check_period */
    unsigned faults;                                 /* delays, losses, rates in force */
    bool changing;                                   /* as in struct check_period */
};

/* The sides of this state, per node. A node that ended by itself on a side without majority
 * (`quit`) has left its service the hard way, which is one of the right things to do there: it
 * stays on that side until the cuts end, and what clients ask it counts as asked of the minority.
 * Other nodes that are not alive, or not certainly members, are on no side. All zero when no link
 * is cut. */
void periods_state_sides(const struct periods_state *state, uint8_t *side);

/* Records that a node has exited by itself while it was on `side`. */
void periods_state_exit(struct periods_state *state, size_t node, uint8_t side, bool excused);

struct periods_cuts { /* which links were cut from a moment on */
    uint64_t at_ns;
    bool *cut; /* as in the state; owned */
};

struct periods {
    struct check_period *items;
    size_t count;
    struct periods_cuts *cuts; /* each change, which need not be one of sides */
    size_t cut_count;
    struct check_stall *stalls;
    size_t stall_count;
    struct check_fault *faults; /* See spans.h. */
    size_t fault_count;
    uint64_t stalled_ns; /* for how long, in total, the machine did not let the nemesis run */
};

/* Ends the current period at at_ns and begins one with this state. A state that looks the same to
 * the checks goes on with the current period; a period of no length is replaced. Times must not
 * run backwards: an earlier one is taken as the current period's beginning. */
void periods_change(struct periods *periods, uint64_t at_ns, const struct periods_state *state);
/* Ends the last period. */
void periods_end(struct periods *periods, uint64_t at_ns);
void periods_free(struct periods *periods);

#endif
