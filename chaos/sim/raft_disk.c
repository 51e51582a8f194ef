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

void sim_raft_disk_free(void *context)
{
    struct sim_raft_disk *disk = context;
    disk_free(disk->files.model);
    free(disk->stretches);
    free(disk);
}

static uint64_t last_term(const struct sim_raft_disk *disk)
{
    return disk->stretch_count ? disk->stretches[disk->stretch_count - 1].term : 0;
}

/* Replaces the record of the log from an index on. */
static void write_log(struct sim_raft_disk *disk, const struct raft *raft, uint64_t first)
{
    uint64_t base = raft_first_index(raft) - 1;
    if (first <= base)
        first = 1;
    while (disk->stretch_count && disk->stretches[disk->stretch_count - 1].first >= first)
        disk->stretch_count--;
    if (first < base)
        ARRAY_APPEND(disk->stretches, disk->stretch_count, (struct sim_stretch){0, 1});
    disk->last_index = raft_last_index(raft);
    for (uint64_t index = first > base ? first : base; index <= disk->last_index; index++) {
        struct sim_stretch stretch = {raft_term_at(raft, index), index};
        if (stretch.term != last_term(disk))
            ARRAY_APPEND(disk->stretches, disk->stretch_count, stretch);
    }
}

void sim_raft_disk_reset(struct sim_raft_disk *disk, const struct raft *raft)
{
    struct raft_status status = raft_get_status(raft, 0);
    const struct raft_actions all = {true, status.term, status.vote, .entries_first = 1};
    sim_raft_disk_write(disk, raft, &all);
    disk->attempted = (struct raft_status){0};
    disk->installing = 0;
}

void sim_raft_disk_write(struct sim_raft_disk *disk, const struct raft *raft,
                         const struct raft_actions *actions)
{
    if (actions->hard_state) {
        disk->term = actions->term;
        disk->vote = actions->vote;
    }
    if (actions->entries_first)
        write_log(disk, raft, actions->entries_first);
}

void sim_raft_disk_fail(struct sim_raft_disk *disk, const struct raft *raft,
                        const struct raft_actions *actions)
{
    disk->attempted = raft_get_status(raft, 0);
    disk->installing = actions->install ? raft_get_snapshot(raft)->index : 0;
}

const char *sim_raft_disk_compare(const struct sim_raft_disk *disk,
                                  const struct raft_status *status)
{
    if (status->term != disk->term)
        return "term";
    if (status->last_index != disk->last_index || status->last_term != last_term(disk))
        return "log";
    return status->vote != disk->vote ? "vote" : NULL;
}

/* An ordinary write is atomic. An installation stores the hard state, the snapshot and the entries
 * after it one by one. */
bool sim_raft_disk_attempted(const struct sim_raft_disk *disk, const struct raft_status *status)
{
    const struct raft_status *attempted = &disk->attempted;
    bool has_old_log =
        status->last_index == disk->last_index && status->last_term == last_term(disk);
    if (status->term != attempted->term || status->vote != attempted->vote)
        return false;
    if (disk->installing && (has_old_log || status->last_index == disk->installing))
        return true;
    return status->last_index == attempted->last_index && status->last_term == attempted->last_term;
}
