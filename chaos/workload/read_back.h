/* After a fault that can lose data, clients read each key before they overwrite it. Otherwise the
 * next write would hide the loss.
 *
 * A key may be overwritten again once any node has returned it since the fault. A client of a node
 * that the fault has hit needs that response from its own node. Until then, the client sends a read
 * in place of the write. Keys that were never written have nothing to lose.
 *
 * A write through another node would also repair a replica that has come back without its data. All
 * clients therefore leave the odd keys alone until that replica has returned them, or for at most
 * two seconds. The even keys keep the cluster under load while it recovers.
 *
 * If an experiment allows stale reads of a register, one read cannot show a loss. A node's clients
 * then leave a key alone for as long as that node's reads lack an acknowledged write. A node that
 * only lags catches up, whereas a loss remains until the audit finds it.
 *
 * All clients of a workload share one struct read_back. Threads must hold a lock to use it. */
#ifndef SEVER_CHAOS_WORKLOAD_READ_BACK_H
#define SEVER_CHAOS_WORKLOAD_READ_BACK_H

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/node_set.h"
#include "chaos/history/txn.h"

/* Which reads keep a key from being overwritten. */
enum read_back_hold { READ_BACK_HOLDS_NONE, READ_BACK_HOLDS_EMPTY, READ_BACK_HOLDS_STALE };

/* A zeroed struct is ready for use. */
struct read_back {
    /* These nodes are cut off from the majority. Their clients keep writing, because their reads
     * cannot succeed, and the run has to show whether their writes do. */
    node_set minority;
    node_set served;                             /* the nodes that have answered a client */
    node_set restarted;                          /* the nodes whose last fault was a restart */
    uint64_t fault_ns[EXPERIMENT_NODES_MAX + 1]; /* the last fault of each node, and then of any */
    struct hash_table written_ns;                /* when each key was first written */
    struct hash_table read_ns; /* when the latest successful read of a key on a node began */
    enum read_back_hold hold;  /* The caller may set this. The next members exist only for it. */
    struct hash_table acknowledged_ns; /* when the write of each value returned */
    struct hash_table replaced_ns;     /* when the latest acknowledged write of each key began */
    struct hash_table is_held;         /* whether a node's latest read of a key holds it */
};
enum read_back_hold read_back_choose_hold(const struct experiment *experiment);
void read_back_free(struct read_back *state);

/* Returns whether the clients of this experiment read their keys back after this step. */
bool read_back_follows(const struct experiment *experiment, const struct experiment_step *step);
void read_back_note_fault(struct read_back *state, node_set nodes, bool is_restart,
                          uint64_t now_ns);
/* Turns the operation that a client of `node` has chosen into a read if it could hide a loss at its
 * `invoke_ns`. A transaction is the last one of `txns`, which is NULL in other workloads. */
void read_back_apply(const struct read_back *state, size_t node,
                     struct history_operation *operation, struct txn_history *txns);
void read_back_note_response(struct read_back *state, size_t node,
                             const struct history_operation *operation,
                             const struct txn_history *txns);

#endif
