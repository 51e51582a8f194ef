/* The disk of a simulated Raft node. Beside the files, it keeps a record of the state that the node
 * has reported as stored. The invariants compare that with what the node finds after a crash. */
#ifndef SEVER_CHAOS_SIM_RAFT_DISK_H
#define SEVER_CHAOS_SIM_RAFT_DISK_H

#include "chaos/sim/disk.h"
#include "chaos/sim/system.h"
#include "examples/raftkv/core/raft.h"

struct sim_raft_disk {
    struct sim_disk files;
    struct raft_status attempted; /* A write of this state failed, but may have survived. */
    uint64_t term;
    uint8_t vote;
    struct raft_entry *entries; /* entries[i] has the index i + 1. */
    size_t count, capacity;
    struct sim_stretch *stretches; /* They summarize the terms of the entries. */
    size_t stretch_count;
};

/* For the row of a system (system.h). */
void *sim_raft_disk_create(void);
void sim_raft_disk_free(void *context);
struct sim_disk *sim_raft_disk_files(void *context);

/* Replaces the record with the state that a core has loaded. */
void sim_raft_disk_reset(struct sim_raft_disk *disk, const struct raft *raft);
/* Records what the actions want to be durable. */
void sim_raft_disk_write(struct sim_raft_disk *disk, const struct raft *raft,
                         const struct raft_actions *actions);
/* Sets what a view says of the log. */
void sim_raft_disk_view(const struct sim_raft_disk *disk, struct sim_view *view);

#endif
