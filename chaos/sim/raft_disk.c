/* This file stores a simulated Raft node's durable state and loads it after a restart. */
#include "chaos/sim/raft_disk.h"

#include <stdlib.h>

#include "proxy/base/array.h"
#include "proxy/base/text.h"

void *sim_raft_disk_create(void)
{
    struct sim_raft_disk *disk = memory_allocate_zeroed(1, sizeof(*disk));
    disk->vote = RAFT_NONE;
    return disk;
}

static void truncate_log(struct sim_raft_disk *disk, uint64_t first)
{
    while (disk->count >= first)
        raft_payload_release(disk->entries[--disk->count].payload);
    while (disk->stretch_count && disk->stretches[disk->stretch_count - 1].first >= first)
        disk->stretch_count--;
}

void sim_raft_disk_free(void *context)
{
    struct sim_raft_disk *disk = context;
    truncate_log(disk, 1);
    free(disk->entries);
    free(disk->stretches);
    free(disk);
}

static void append_entry(struct sim_raft_disk *disk, const struct raft_entry *entry)
{
    ARRAY_RESERVE(disk->entries, disk->capacity, disk->count + 1);
    if (disk->count == 0 || disk->entries[disk->count - 1].term != entry->term) {
        ARRAY_APPEND(disk->stretches, disk->stretch_count,
                     (struct sim_stretch){entry->term, disk->count + 1});
    }
    disk->entries[disk->count] = *entry;
    raft_payload_hold(disk->entries[disk->count++].payload);
}

int sim_raft_disk_load(const struct sim_raft_disk *disk, struct raft *raft)
{
    raft_load_hard_state(raft, disk->term, disk->vote);
    int code = 0;
    for (size_t i = 0; i < disk->count && !code; i++)
        code = raft_load_entry(raft, i + 1, &disk->entries[i]);
    return code;
}

void sim_raft_disk_write(struct sim_raft_disk *disk, const struct raft *raft,
                         const struct raft_actions *actions)
{
    if (actions->hard_state) {
        disk->term = actions->term;
        disk->vote = actions->vote;
    }
    if (actions->entries_first) {
        truncate_log(disk, actions->entries_first);
        while (disk->count < raft_last_index(raft))
            append_entry(disk, raft_get_entry(raft, disk->count + 1));
    }
}

void sim_raft_disk_view(const struct sim_raft_disk *disk, struct sim_view *view)
{
    view->last_index = disk->count;
    view->stretches = disk->stretches;
    view->stretch_count = disk->stretch_count;
}
