/* Derives the rows of a try from the map of its cluster: their faults, targets, lengths and waits.
 * It treats stores and applications alike, and does no I/O.
 *
 * Theory of operation
 *
 * Every table has the *basic* rows, whose names scripts rely on. They isolate each node, and give
 * each other fault to one node or to all. The planner then *adds* rows until each group of the map
 * has been down and frozen. For example, the basic rows of a web server, Redis and a worker may
 * pause and kill only Redis, so the other two get four added rows.
 *
 * A try plans twice. Its first cluster needs rows before anything has been measured. After the
 * rehearsal, the map is more exact. The scheduler then decides how many added rows fit.
 *
 * row_types.c describes each type of row, rows.c lists the rows, and only.c applies --only. nodes.c
 * answers the questions about the map, and steps.c writes the timeline of a row. halfway.c adds the
 * rows that interrupt work halfway.
 *
 * A *target* selects nodes as a step does, such as "n1,n2" or "leader". It is "" for all nodes. */
#ifndef SEVER_CHAOS_TRY_PLAN_PLAN_H
#define SEVER_CHAOS_TRY_PLAN_PLAN_H

#include "chaos/draft/saved.h"
#include "chaos/try/plan/fault.h"
#include "proxy/base/error.h"
#include "proxy/base/monotonic.h"

#define TRY_BASELINE_NS (500 * NS_PER_MS) /* This follows the rehearsal. */
#define TRY_GAP_NS (200 * NS_PER_MS)

enum { PLAN_HALFWAY_ROWS_MAX = 96 }; /* The steps of this many fit into one experiment. */

struct plan_input {
    const struct cluster_facts *facts;
    uint64_t for_ns;         /* This is --for, or 0. */
    const char *const *only; /* These are the values of --only. */
    size_t only_count;
    bool claims_consensus;
};

enum plan_stage : uint8_t { PLAN_BEFORE_REHEARSAL, PLAN_AFTER_REHEARSAL };

struct plan_row {
    enum try_fault fault;
    struct text target;
    struct text reason; /* Unless this is empty, it says why the row is not played. */
    bool is_left_out;   /* That reason is its length. */
    bool is_added;
    bool is_selected; /* --only has chosen it. */
    /* The added rows with the lowest ranks get the time first. Those with 0 continue the series of
     * a basic row, and are always played. */
    unsigned rank;
    /* Unless this is 0, the rows with this number hit the nodes of one group in turn. They share a
     * cluster, so that one of them meets the leader. */
    unsigned series;
};

struct plan {
    struct plan_row *rows;
    size_t row_count;
};

/* Before the rehearsal, a whole table has only those added rows that must share a cluster with a
 * basic one. It fails if --only selects nothing. The caller frees the plan in any case. */
[[nodiscard]]
int plan_make(const struct plan_input *input, enum plan_stage stage, struct plan *plan,
              struct error *error);
void plan_free(struct plan *plan);
/* Sets `is_spared` for a node or a group. */
[[nodiscard]]
int plan_spare(struct cluster_facts *facts, const char *name, struct error *error);

/* ---- the map --------------------------------------------------------------------------------- */

/* Returns whether the first check has an expectation about the data. */
bool plan_checks_writes(const struct cluster_facts *facts);
/* Returns whether the user has asked about more than lost writes and outages. Such a table gets all
 * added rows, however long they take. */
bool plan_is_thorough(const struct cluster_facts *facts);
/* Returns whether checks test a stack whose nodes have different jobs. */
bool plan_is_application(const struct cluster_facts *facts);
/* Returns whether the others are still a majority if one voter is isolated. */
bool plan_has_majority(const struct cluster_facts *facts);
/* Returns whether a group of voters has further nodes, which a failover may make the voters. */
bool plan_has_standbys(const struct cluster_facts *facts);
/* Returns whether the row `split` cuts off the leader, which it selects by its role. */
bool plan_splits_off_leader(const struct cluster_facts *facts);
/* Returns the voters that compound faults hit. */
node_set plan_find_cast(const struct cluster_facts *facts);
node_set plan_find_spared(const struct cluster_facts *facts);
/* Returns the nodes whose outages are so long that another process may give up. */
node_set plan_find_dependencies(const struct cluster_facts *facts);
bool plan_have_own_disks(const struct cluster_facts *facts, node_set nodes);
/* Appends the names with commas between them. */
void plan_append_nodes(const struct cluster_facts *facts, node_set nodes, struct text *out);

/* Returns whether another node seems to have the same job as one that the target hits. */
bool plan_has_replica(const struct cluster_facts *facts, const char *target);
/* Returns whether the target is part of a group that keeps data among its own nodes. Only a
 * partition of such a group shows anything about minorities. */
bool plan_hits_store(const struct cluster_facts *facts, const char *target);
bool plan_has_replicated_store(const struct cluster_facts *facts);
/* Returns whether the fault takes away a node that has a replica. */
bool plan_expects_failover(const struct cluster_facts *facts, enum try_fault fault,
                           const char *target);
/* Returns how long a failover is worth waiting for. It is 0 if the map rules one out. */
uint64_t plan_find_wait_ns(const struct cluster_facts *facts, const char *target);
/* Returns why the cluster cannot get this compound fault, or "". */
const char *plan_find_schedule_obstacle(const struct cluster_facts *facts, enum try_fault fault);

/* ---- the steps ------------------------------------------------------------------------------- */

/* Returns about how long such a row takes on a quick cluster. */
uint64_t plan_estimate_ns(const struct plan_input *input, enum try_fault fault, const char *target);
/* Appends the steps as items of a timeline, and frees what they own. */
void plan_append_steps(struct experiment_step *steps, size_t count, struct text *out);
/* These two take no compound faults. The second adds the fault for each replica in turn, if
 * another one could lead in another run. */
void plan_add_step(const struct plan_input *input, enum try_fault fault, const char *target,
                   struct try_timeline *timeline);
void plan_add_steps_for_any_leader(const struct plan_input *input, enum try_fault fault,
                                   const char *target, struct try_timeline *timeline);

#endif
