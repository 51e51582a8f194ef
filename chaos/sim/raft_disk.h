/* This in-memory disk holds what a Raft core has synced and will find again after a crash. */
#ifndef SEVER_CHAOS_SIM_RAFT_DISK_H
#define SEVER_CHAOS_SIM_RAFT_DISK_H

#include "chaos/sim/system.h"
#include "examples/raftkv/core/raft.h"

struct sim_raft_disk {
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

/* Into a core that was just created. -EINVAL: the log makes no sense. */
int sim_raft_disk_load(const struct sim_raft_disk *disk, struct raft *raft);
/* Writes and syncs what the actions want to be durable. */
void sim_raft_disk_write(struct sim_raft_disk *disk, const struct raft *raft,
                         const struct raft_actions *actions);
/* Sets what a view says of the log. */
void sim_raft_disk_view(const struct sim_raft_disk *disk, struct sim_view *view);

#endif
