/* Decides which nodes a step of the timeline acts on.
 *
 * The result depends only on the step, the state of the cluster, the earlier steps and a seeded
 * stream, so it is the same for real and simulated nodes. TIMELINE.md defines the words under
 * "Selecting nodes". */
#ifndef SEVER_CHAOS_NEMESIS_SELECT_H
#define SEVER_CHAOS_NEMESIS_SELECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/shape.h"
#include "proxy/base/error.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum { SELECT_NO_LEADER = -1 };

_Static_assert(RULESET_NODES_MAX <= 8 * sizeof(node_set), "a node_set has one bit for each node");

/* The cluster at the moment of a step. A node that is neither running nor paused is down. */
struct select_view {
    const char (*nodes)[RULESET_NAME_MAX];
    size_t count;
    node_set running, paused;
    int leader;                     /* an index, or SELECT_NO_LEADER */
    node_set outsiders;             /* nodes that are not voters in the committed membership */
    node_set non_voters, unqueried; /* as in struct experiment_cluster */
    node_set reserved;              /* nodes that words such as `all` have to skip */
};

/* What earlier steps selected. It is all zero at the start of a run. */
struct select_memory {
    node_set meant[EXPERIMENT_NODE_KINDS]; /* what each word last stood for */
    node_set rest;                         /* what `rest` alone would stand for */
};

struct selection {
    node_set groups[EXPERIMENT_NODES_MAX]; /* the nodes in each of the step's groups */
    struct shape shape;                    /* if the step has one */
    int leader;                            /* as in the view */
};

/* Returns true if the step can't be resolved without knowing the current leader. */
bool select_needs_leader(const struct experiment_step *step, const struct select_memory *memory);

/* Returns the random stream for the step with this index. */
struct random_stream select_stream(uint64_t seed, size_t index);

/* Resolves the step's groups and updates *memory. It fails with -ENOENT or -EINVAL if a word
 * selects no node, if too few nodes are left for it, or if a node would be in two groups. */
[[nodiscard]]
int select_step(const struct experiment_step *step, const struct select_view *view,
                struct select_memory *memory, struct random_stream *stream,
                struct selection *selection, struct error *error);

/* ---- using a selection (selection.c) --------------------------------------------------------- */

/* Adds the links that a split, isolate or cut cuts to the partition, without those of clients. */
void selection_add_cuts(const struct experiment_step *step, const struct selection *selection,
                        const struct select_view *view, struct ruleset_partition *partition);

/* Returns the links of a fault, and their number in *count. If the step goes both ways, each link
 * stands for both of its directions. The caller frees the array. */
struct ruleset_link *selection_links(const struct experiment_step *step,
                                     const struct selection *selection,
                                     const char (*nodes)[RULESET_NAME_MAX], size_t *count);
/* A step sets one fault on each of these links. The first has the step's name, and the others are
 * named "NAME/2", "NAME/3" and so on. `index` counts from 0. Returns `buffer`. */
const char *selection_fault_name(const char *name, size_t index,
                                 char buffer[RULESET_FAULT_NAME_MAX]);

/* Returns the name of the group's index-th member outside the cluster, or NULL after the last. */
const char *select_outside(const struct experiment_group *group, size_t index);

/* Appends the step's groups for people to read, such as "n1,n4 / n2,n3,n5" or "n2<->rest". */
void selection_describe(const struct experiment_step *step, const struct selection *selection,
                        const char (*nodes)[RULESET_NAME_MAX], struct text *out);

/* Returns a copy of the step that has the names of the selected nodes in place of every word, and
 * no text. It acts on the same nodes whatever the seed and the leader are. The caller frees it, and
 * what it owns with experiment_free_step. */
struct experiment_step *selection_name_step(const struct experiment_step *step,
                                            const struct selection *selection,
                                            const char (*nodes)[RULESET_NAME_MAX]);

#endif
