/* Adds the clients of a recognized store to a running wrap whose load has only a stack's probes.
 *
 * Theory of operation
 *
 * The clients have an experiment, a history and an audit of their own, so the run's readiness,
 * probes and expectations do not depend on them. A thread prepares the store and starts them. Each
 * client runs in its node's network namespace, where it also reaches a node that is cut off.
 *
 * Their audit follows that of the run. If it decides whether the store has kept its writes, the run
 * gets the expectation `no acknowledged write lost`. Any other finding is a warning. */
#ifndef SEVER_CHAOS_RUN_STORE_LOAD_H
#define SEVER_CHAOS_RUN_STORE_LOAD_H

#include "chaos/draft/loss.h"
#include "chaos/run/context.h"
#include "chaos/workload/workload.h"

struct store_plan {
    struct experiment experiment; /* It has the run's nodes, and the workload `unique-keys`. */
    uint16_t ports[EXPERIMENT_NODES_MAX];
    enum loss_rule loss;
    bool may_evict;          /* The store may delete any key when its memory is full. */
    uint64_t loss_window_ns; /* A loss within this window only warns (loss_window.h). */
};

struct store_load;

/* Call this at most once, while the wrap accepts steps. It never waits. The run owns the result,
 * which takes over the plan's experiment. Returns NULL after an error. */
[[nodiscard]]
struct store_load *store_load_start(struct run_context *context, const struct store_plan *plan,
                                    struct error *error);

/* All further functions accept NULL. */

/* Returns the prefix of the keys once the clients have joined the load, and otherwise NULL. */
const char *store_load_prefix(const struct store_load *self);
/* Call this at each tick with the probes' counts. Once the clients have joined, it returns true,
 * and the counts of the store's nodes grow only by the clients' requests. */
bool store_load_tick(struct store_load *self, struct workload_counts *counts);
/* Returns how many operations the clients have been due to send. */
uint64_t store_load_count_due(const struct store_load *self);
/* Abandons the requests in flight. Call it before the cluster is destroyed. */
void store_load_stop(struct store_load *self);
/* Returns whether the stopped clients have sent many writes, none of which was acknowledged. */
bool store_load_was_refused(const struct store_load *self);
/* Reads a sample of the writes back, and adds the findings to the run. A signal only ends this
 * audit, so that the run keeps the verdict of its probes. */
void store_load_audit(struct store_load *self);
/* Returns whether the store is known to have served correctly after the last fault. Lost writes do
 * not count. Call it after the audit. */
bool store_load_has_recovered(const struct store_load *self);
/* Returns the store's nodes if the audit has read writes back. */
node_set store_load_find_audited(const struct store_load *self);
void store_load_destroy(struct store_load *self);

#endif
