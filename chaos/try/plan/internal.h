/* Declares what the files of the planner share. */
#ifndef SEVER_CHAOS_TRY_PLAN_INTERNAL_H
#define SEVER_CHAOS_TRY_PLAN_INTERNAL_H

#include "chaos/try/plan/plan.h"

/* ---- fault.c --------------------------------------------------------------------------------- */

void plan_append_pattern(const char *pattern, const char *target, struct text *out);
/* Returns whether the fault keeps some of the nodes down or frozen. */
bool plan_is_outage(enum try_fault fault);

/* ---- nodes.c --------------------------------------------------------------------------------- */

bool plan_has_roles(const struct cluster_facts *facts);
node_set plan_find_voters(const struct cluster_facts *facts);
node_set plan_find_requested(const struct cluster_facts *facts);
node_set plan_find_group(const struct cluster_facts *facts, size_t node);
/* Returns the nodes of which one is the leader, or none if Sever does not know the roles. */
node_set plan_find_leading(const struct cluster_facts *facts);
/* Returns the node with this name, or else the group. */
node_set plan_find_name(const struct cluster_facts *facts, const char *name, size_t length);
/* Returns the nodes among which a word such as `follower` chooses, or none for any other word. */
node_set plan_find_selector(const struct cluster_facts *facts, const char *word, size_t length);
/* Returns the nodes that a target names, and those that it may hit. */
node_set plan_find_named(const struct cluster_facts *facts, const char *target);
node_set plan_find_candidates(const struct cluster_facts *facts, const char *target);
/* Returns whether the target stays down or frozen for long enough to let a lease expire. */
bool plan_needs_long_outage(const struct cluster_facts *facts, const char *target);
/* Returns why one of the nodes cannot get the fault, or "". */
const char *plan_find_obstacle(const struct cluster_facts *facts, node_set nodes,
                               enum try_fault fault);
/* Returns the nodes that may get the fault in spite of --spare. */
node_set plan_find_exposed(const struct cluster_facts *facts, enum try_fault fault);
/* Appends the largest minority of the voters that begins with the voter `first`. Returns its size,
 * which is 0 if there is no such voter. */
size_t plan_append_minority(const struct cluster_facts *facts, size_t first, struct text *out);

/* ---- halfway.c ------------------------------------------------------------------------------- */

/* In the target of a freeze, this separates the victim from the nodes whose replies are held. */
#define PLAN_AWAITING " awaiting "
#define PLAN_PEERS "peers" /* These are the other nodes of the victim's group. */

void plan_add_halfway_rows(const struct plan_input *input, struct plan *plan, enum try_fault fault);
/* Returns the nodes that a target may name in spite of --spare. It takes any fault. */
node_set plan_find_victims(const struct cluster_facts *facts, enum try_fault fault);
uint64_t plan_estimate_halfway_ns(const struct plan_input *input, enum try_fault fault);
void plan_add_halfway_steps(const struct plan_input *input, enum try_fault fault,
                            const char *target, struct try_timeline *timeline);

/* ---- rows.c and only.c ----------------------------------------------------------------------- */

enum { PLAN_TURNS_MAX = 3 }; /* A fault hits at most this many nodes of a group in turn. */

/* Returns the node that is most likely to lead. */
size_t plan_choose_next(const struct cluster_facts *facts, node_set nodes);
/* Both invalidate all pointers to rows. Unless the obstacle is "", the row is not played. */
struct plan_row *plan_insert(struct plan *plan, size_t index, enum try_fault fault,
                             const char *target, const char *obstacle);
void plan_remove(struct plan *plan, size_t index);

/* Adds the rows that --only names, and removes all others. */
[[nodiscard]]
int plan_select(const struct plan_input *input, struct plan *plan, struct error *error);

#endif
