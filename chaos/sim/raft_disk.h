/* The disk of a simulated Raft node. Beside the files, it keeps a record of the state that the node
 * has reported as stored. The invariants compare that with what the node finds after a crash. */
#ifndef SEVER_CHAOS_SIM_RAFT_DISK_H
#define SEVER_CHAOS_SIM_RAFT_DISK_H

#include "chaos/sim/disk.h"
#include "chaos/sim/system.h"
#include "examples/raftkv/core/raft.h"

struct sim_raft_disk {
    struct sim_disk files;
    uint64_t term, last_index;
    uint8_t vote;
    struct sim_stretch *stretches; /* They summarize the terms of the entries. */
    size_t stretch_count;
    struct raft_status attempted; /* A write of this state failed, but may have survived. */
    uint64_t installing;          /* That write would have installed a snapshot up to here. */
};

/* These are for the system's row (system.h). */
void *sim_raft_disk_create(void);
void sim_raft_disk_free(void *context);
struct sim_disk *sim_raft_disk_files(void *context);

/* Replaces the record with the state that a core has loaded. */
void sim_raft_disk_reset(struct sim_raft_disk *disk, const struct raft *raft);
/* Records what the actions have made durable, or what they have failed to make durable. */
void sim_raft_disk_write(struct sim_raft_disk *disk, const struct raft *raft,
                         const struct raft_actions *actions);
void sim_raft_disk_fail(struct sim_raft_disk *disk, const struct raft *raft,
                        const struct raft_actions *actions);
/* Returns "term", "vote" or "log" if that differs from the record, and otherwise NULL. */
const char *sim_raft_disk_compare(const struct sim_raft_disk *disk,
                                  const struct raft_status *status);
/* Returns whether the write that failed can have left this state behind. */
bool sim_raft_disk_attempted(const struct sim_raft_disk *disk, const struct raft_status *status);

#endif
