/* Who a step of the timeline means: pure. */
#ifndef SEVER_CHAOS_NEMESIS_SELECT_H
#define SEVER_CHAOS_NEMESIS_SELECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/error.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum { SELECT_NO_GROUP = -1, SELECT_NO_LEADER = -1 };

struct select_view { /* the cluster at the moment of the step */
    const char (*nodes)[RULESET_NAME_MAX];
    size_t count;
    const bool *usable; /* neither down nor paused */
    int leader;         /* index, or SELECT_NO_LEADER */
};

/* Whether some selector of the step is of this kind. */
bool select_uses(const struct experiment_step *step, enum experiment_selector_kind kind);
/* Whether the step can't be resolved without knowing who leads. Not so for resume and restart: they
 * mean whom an earlier step hit. */
bool select_needs_leader(const struct experiment_step *step);

/* The randomness of step number `index` of an experiment run with this seed. */
struct random_stream select_stream(uint64_t seed, size_t index);

/* A named node, the leader, or by seed one usable node that does not lead. taken (may be NULL):
 * nodes that can't be chosen as follower any more. -ENOENT when there is none. */
int select_node(const struct experiment_selector *selector, const struct select_view *view,
                const bool *taken, struct random_stream *stream, size_t *node, struct error *error);

/* Whom the words `leader` and `follower` meant in the last step that used them. */
struct select_last {
    int leader, follower; /* SELECT_NO_LEADER: none yet */
};

/* The node of a step that has one. Resume and restart of `leader` or `follower` mean whom the same
 * word meant before. */
int select_step_node(const struct experiment_step *step, const struct select_view *view,
                     struct select_last *last, struct random_stream *stream, size_t *node,
                     struct error *error);
/* Chooses the two ends of a fault's link, which can't be the same node. The end `rest` keeps that
 * name, for select_expand_link. */
int select_link(const struct experiment_step *step, const struct select_view *view,
                struct random_stream *stream, struct ruleset_link *link, struct error *error);
/* A link to or from `rest` stands for one link to or from each other node of the cluster. Fills
 * links[] with the links that `link` stands for, and returns their number. */
size_t select_expand_link(const struct experiment_cluster *cluster, const struct ruleset_link *link,
                          struct ruleset_link links[EXPERIMENT_NODES_MAX]);
/* A step sets one fault on each of these links. The first has the step's name, and the others are
 * named "NAME/2", "NAME/3" and so on. `index` counts from 0. Returns `buffer`. */
const char *select_fault_name(const char *name, size_t index, char buffer[RULESET_FAULT_NAME_MAX]);

/* The groups of a split or cut: group_of[i] is node i's group or SELECT_NO_GROUP. Named nodes and
 * leaders are placed first, then followers, then each +K in order, then the rest. -EINVAL when a
 * node is in two groups, when +K asks for more than there are, or when a group stays empty. */
int select_groups(const struct experiment_group *groups, size_t group_count,
                  const struct select_view *view, struct random_stream *stream, int *group_of,
                  struct error *error);

/* The members of a group that are outside of the cluster, from 0; NULL: no more. */
const char *select_outside(const struct experiment_group *group, size_t index);

/* "n1,n4 / n2,n3,n5", with " / " between them. */
void select_format_groups(const struct select_view *view, const int *group_of,
                          const struct experiment_group *groups, size_t group_count,
                          const char *between, struct text *out);

#endif
