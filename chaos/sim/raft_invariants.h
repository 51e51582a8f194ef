/* Checks the invariants of Raft on the nodes of raftkv. The functions change nothing in a node. */
#ifndef SEVER_CHAOS_SIM_RAFT_INVARIANTS_H
#define SEVER_CHAOS_SIM_RAFT_INVARIANTS_H

#include "chaos/sim/invariants.h"
#include "chaos/sim/raft_disk.h"
#include "examples/raftkv/node/node.h"

/* What the monitor has seen of one process. The caller zeroes it and sets the first four fields. */
struct raft_monitor {
    struct sim_invariants *invariants;
    const struct node *node;
    const struct sim_raft_disk *disk;
    const size_t *places; /* This maps Raft's node numbers to those of the experiment. */

    struct raft_status before; /* The status after the previous step. */
    size_t messages;           /* The number of this turn's messages that have been checked. */
    uint64_t stored;           /* The length of the log on the disk after the previous turn. */
    uint64_t leader_heard_ns;  /* When it last heard the leader of its term, or 0. */
    /* These say what each peer has really sent: the last terms in which it granted a pre-vote and
     * a vote, and the highest index and the time of its responses to this leadership. */
    uint64_t pre_voted[RAFT_NODES_MAX], voted[RAFT_NODES_MAX];
    uint64_t acknowledged[RAFT_NODES_MAX], responded_ns[RAFT_NODES_MAX];
    uint64_t appended_ns[RAFT_NODES_MAX]; /* When it last sent AppendEntries to each peer. */
};

/* Call these when the node has loaded its disk, has received a message, and has synced its disk. */
void raft_monitor_start(struct raft_monitor *monitor);
void raft_monitor_receive(struct raft_monitor *monitor, const struct raft_message *message);
void raft_monitor_sync(struct raft_monitor *monitor);
/* Frees invariants->shared at the end of a run. */
void raft_monitor_finish(struct sim_invariants *invariants, void *const *disks, size_t count);

#endif
