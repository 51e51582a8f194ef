/* Chooses the unsynced name changes that survive a torn power loss with `names: posix`.
 *
 * A file system may commit such changes in any order, but it keeps a rename atomic and the tree
 * connected. Changes that depend on each other therefore form a group, which survives completely
 * or not at all. The groups are a union-find forest in disk->groups, and are numbered from 1. */
#include "chaos/disk/internal.h"

#include "proxy/base/array.h"

size_t disk_find_group(struct disk *disk, size_t group)
{
    size_t *parents = disk->groups;
    while (parents[group - 1] != group) {
        parents[group - 1] = parents[parents[group - 1] - 1];
        group = parents[group - 1];
    }
    return group;
}

static void join(struct disk *disk, const struct disk_entry *entry, size_t group)
{
    if (entry && entry->group)
        disk->groups[disk_find_group(disk, entry->group) - 1] = group;
}

size_t disk_begin_group(struct disk *disk)
{
    ARRAY_APPEND(disk->groups, disk->group_count, disk->group_count + 1);
    return disk->group_count;
}

void disk_group_entry(struct disk *disk, struct disk_entry *entry, size_t group)
{
    const struct disk_file *old = entry->file;
    join(disk, entry, group);
    entry->group = group;
    /* A directory can be removed only after the changes that have emptied it. */
    for (size_t i = 0; old && !old->name_count && i < old->unsynced_count; i++)
        join(disk, &old->entries[old->unsynced[i]], group);
}

void disk_group_ancestors(struct disk *disk, const struct disk_file *directory, size_t group)
{
    for (; disk->files[directory->parent]; directory = disk->files[directory->parent])
        join(disk, disk_find_entry(disk->files[directory->parent], directory->name), group);
}

/* A group's number is no part of its draw, because it would be different in a real replay. */
uint64_t disk_keep_names(struct disk *disk, uint64_t seed)
{
    struct hash_table survives = {0};
    uint64_t kept = 0;
    for (size_t i = 0; i < disk->changed_count; i++) {
        struct disk_file *directory = disk->files[disk->changed[i]];
        for (size_t k = 0; directory && k < directory->unsynced_count; k++) {
            struct disk_entry *entry = &directory->entries[directory->unsynced[k]];
            if (entry->durable == entry->file)
                continue;
            bool lucky = !disk->options.strict_names || random_draw(seed, survives.count, 0) & 1;
            if (*hash_table_at(&survives, (int64_t)disk_find_group(disk, entry->group), lucky)) {
                entry->durable = entry->file;
                disk_trace_store_group(disk, entry->group);
                kept++;
            }
        }
    }
    if (!disk->options.strict_names) /* This includes the changes that cancel each other. */
        disk_trace_store_names(disk, NULL);
    hash_table_free(&survives);
    return kept;
}
