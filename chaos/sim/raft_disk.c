/* This file records the state that a simulated Raft node has stored. */
#include "chaos/sim/raft_disk.h"

#include <stdlib.h>

#include "proxy/base/array.h"
#include "proxy/base/text.h"

void *sim_raft_disk_create(void)
{
    struct sim_raft_disk *disk = memory_allocate_zeroed(1, sizeof(*disk));
    disk->vote = RAFT_NONE;
    disk->files.model =
        disk_create(&(struct disk_options){.memory_bytes = DISK_MEMORY_DEFAULT}, NULL);
    return disk;
}

struct sim_disk *sim_raft_disk_files(void *context)
{
    return &((struct sim_raft_disk *)context)->files;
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
    disk_free(disk->files.model);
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

void sim_raft_disk_reset(struct sim_raft_disk *disk, const struct raft *raft)
{
    struct raft_status status = raft_get_status(raft, 0);
    const struct raft_actions all = {true, status.term, status.vote, .entries_first = 1};
    sim_raft_disk_write(disk, raft, &all);
    disk->attempted = (struct raft_status){0};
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
