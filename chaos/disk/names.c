/* The tree of names, and the lifetime of files. */
#include "chaos/disk/internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "proxy/base/array.h"

static struct disk_file *create_file(struct disk *disk, uint32_t mode)
{
    struct disk_file *file = memory_allocate(sizeof(*file));
    *file = (struct disk_file){.mode = mode, .number = disk->file_count};
    ARRAY_APPEND(disk->files, disk->file_count, file);
    return file;
}

static void free_file(struct disk *disk, struct disk_file *file)
{
    assert(disk->files[file->number] == file);
    disk_revert_contents(disk, file);
    for (size_t i = 0; i < file->entry_count; i++)
        free(file->entries[i].name);
    if (disk->medium)
        disk->medium->remove(file->number);
    disk->files[file->number] = NULL;
    free(file->entries);
    free(file->buckets);
    free(file->unsynced);
    free(file->target);
    free(file->name);
    free(file->memory);
    free(file);
}

struct disk *disk_create(const struct disk_options *options, const struct disk_medium *medium)
{
    struct disk *disk = memory_allocate(sizeof(*disk));
    *disk = (struct disk){.options = *options, .medium = medium};
    ARRAY_APPEND(disk->files, disk->file_count, NULL);
    disk->root = create_file(disk, DISK_DIRECTORY | 0755);
    disk->root->links = disk->root->durable_links = 1;
    return disk;
}

void disk_free(struct disk *disk)
{
    if (!disk)
        return;
    disk_trace_free(disk);
    for (size_t i = 0; i < disk->file_count; i++)
        if (disk->files[i])
            free_file(disk, disk->files[i]);
    assert(disk->cached_bytes == 0);
    free(disk->files);
    free(disk->changed);
    free(disk->cached);
    free(disk->groups);
    free(disk->spare_page);
    free(disk);
}

void disk_release(struct disk *disk, struct disk_file *file, uint64_t holds)
{
    file->holds -= holds;
    if (file->holds || file->links)
        return;
    disk_revert_contents(disk, file); /* The unsynced writes can no longer be read or synced. */
    if (file->durable_links)
        return;
    disk_commit_names(disk, file);
    free_file(disk, file);
}

const char *disk_path(const struct disk *disk, const struct disk_file *file,
                      char buffer[DISK_PATH_MAX])
{
    size_t at = DISK_PATH_MAX;
    for (char end = '\0'; file && file->name && strlen(file->name) < at; end = '/') {
        buffer[--at] = end;
        at -= strlen(file->name);
        memcpy(buffer + at, file->name, strlen(file->name));
        file = disk->files[file->parent];
    }
    const char *path = at < DISK_PATH_MAX ? buffer + at : ".";
    for (int i = 0; i < 2 && disk->options.is_layered && file == disk->root && strchr(path, '/');
         i++)
        path = strchr(path, '/') + 1;
    return path;
}

struct disk_file *disk_lookup(const struct disk_file *directory, const char *name)
{
    const struct disk_entry *entry = disk_find_entry(directory, name);
    return entry ? entry->file : NULL;
}

/* Frees an unused entry, or else updates its file's name and parent. */
static void update_entry(struct disk_file *directory, struct disk_entry *entry)
{
    if (entry->file) {
        free(entry->file->name);
        entry->file->name = memory_copy_text(entry->name);
        entry->file->parent = directory->number;
    } else if (!entry->durable && entry->name) {
        disk_remove_entry(directory, entry);
    }
}

void disk_list_change(struct disk *disk, struct disk_file *file)
{
    if (!file->is_listed)
        ARRAY_APPEND(disk->changed, disk->changed_count, file->number);
    file->is_listed = true;
}

/* Makes the name refer to `file`, which may be NULL. */
static void set_name(struct disk *disk, struct disk_file *directory, const char *name,
                     struct disk_file *file, size_t group)
{
    struct disk_entry *entry = disk_find_entry(directory, name);
    if (!entry)
        entry = disk_add_entry(directory, name);
    if (!entry->is_listed)
        ARRAY_APPEND(directory->unsynced, directory->unsynced_count,
                     (size_t)(entry - directory->entries));
    entry->is_listed = true;
    disk_list_change(disk, directory);
    disk_group_entry(disk, entry, group);
    struct disk_file *old = entry->file;
    disk_set_entry(directory, entry, file);
    update_entry(directory, entry);
    if (file)
        file->links++;
    if (old) {
        assert(old->links > 0);
        old->links--;
        disk_release(disk, old, 0);
    }
}

int disk_link(struct disk *disk, struct disk_file *directory, const char *name,
              struct disk_file *file)
{
    if (disk_lookup(directory, name))
        return -EEXIST;
    if (disk_affects(disk, DISK_READ_ONLY, file))
        return -EROFS;
    set_name(disk, directory, name, file, disk_begin_group(disk));
    disk_trace_names(disk, NULL, NULL, directory, name);
    return 0;
}

int disk_make(struct disk *disk, struct disk_file *directory, const char *name, uint32_t mode,
              struct disk_file **made)
{
    if (disk_lookup(directory, name))
        return -EEXIST;
    struct disk_file *file = create_file(disk, mode);
    set_name(disk, directory, name, file, disk_begin_group(disk));
    /* The pattern needs the new file's path. */
    int code = disk_affects(disk, DISK_FULL, file)        ? -ENOSPC
               : disk_affects(disk, DISK_READ_ONLY, file) ? -EROFS
                                                          : 0;
    if (code) {
        set_name(disk, directory, name, NULL, disk_begin_group(disk));
        return code;
    }
    disk_trace_names(disk, NULL, NULL, directory, name);
    *made = file;
    return 0;
}

int disk_unlink(struct disk *disk, struct disk_file *directory, const char *name)
{
    const struct disk_file *file = disk_lookup(directory, name);
    if (!file || file->name_count)
        return file ? -ENOTEMPTY : -ENOENT;
    if (disk_affects(disk, DISK_READ_ONLY, file))
        return -EROFS;
    set_name(disk, directory, name, NULL, disk_begin_group(disk));
    disk_trace_names(disk, directory, name, NULL, NULL);
    return 0;
}

int disk_rename(struct disk *disk, struct disk_file *from, const char *old_name,
                struct disk_file *to, const char *new_name, bool exchange)
{
    struct disk_file *file = disk_lookup(from, old_name), *other = disk_lookup(to, new_name);
    if (!file || file == other)
        return file ? 0 : -ENOENT;
    if (other && !exchange && other->name_count)
        return -ENOTEMPTY;
    if (disk_affects(disk, DISK_READ_ONLY, file) ||
        (other && disk->fault.path[0] && disk_affects(disk, DISK_READ_ONLY, other)))
        return -EROFS;
    /* ext4 writes a file's data before it commits a rename over another file (auto_da_alloc). */
    int code = other && !disk->options.strict_names ? disk_write_back(disk, file) : 0;
    if (code)
        return code;
    size_t group = disk_begin_group(disk);
    if (from != to)
        disk_group_ancestors(disk, to, group);
    if (from != to && exchange)
        disk_group_ancestors(disk, from, group);
    file->holds++;
    set_name(disk, from, old_name, exchange ? other : NULL, group);
    set_name(disk, to, new_name, file, group);
    file->holds--;
    disk_trace_names(disk, from, old_name, to, new_name);
    return 0;
}

void disk_leave_whiteout(struct disk *disk, struct disk_file *directory, const char *name,
                         uint32_t mode)
{
    set_name(disk, directory, name, create_file(disk, mode), disk->group_count);
}

void disk_commit_names(struct disk *disk, struct disk_file *directory)
{
    if (directory ? directory->unsynced_count : disk->changed_count)
        disk_trace_store_names(disk, directory);
    while (!directory && disk->changed_count) {
        struct disk_file *changed = disk->files[disk->changed[--disk->changed_count]];
        if (changed) {
            changed->is_listed = false;
            changed->holds++;
            disk_commit_names(disk, changed);
            disk_release(disk, changed, 1);
        }
    }
    if (!directory)
        disk->group_count = 0;
    while (directory && directory->unsynced_count) {
        struct disk_entry *entry =
            &directory->entries[directory->unsynced[--directory->unsynced_count]];
        struct disk_file *old = entry->durable;
        entry->is_listed = false;
        entry->group = 0;
        if (old == entry->file)
            continue;
        entry->durable = entry->file;
        if (disk->medium && disk->medium->note_name)
            disk->medium->note_name(directory, entry);
        if (entry->file)
            entry->file->durable_links++;
        else
            update_entry(directory, entry);
        if (old) {
            old->durable_links--;
            disk_release(disk, old, 0);
        }
    }
}

void disk_commit_new_name(struct disk *disk, struct disk_file *directory, const char *name)
{
    struct disk_entry *entry = disk_find_entry(directory, name);
    if (entry->durable)
        return;
    entry->durable = entry->file;
    entry->file->durable_links++;
    disk_trace_store_group(disk, disk->group_count);
}

static void mark_tree(struct disk_file *file)
{
    file->durable_links++;
    for (size_t i = 0; i < file->entry_count; i++) {
        struct disk_file *child = file->entries[i].durable;
        /* With strict names, a moved directory can be durable in two places. It keeps one. */
        if (child && child->durable_links && (child->mode & DISK_TYPE) == DISK_DIRECTORY)
            file->entries[i].durable = NULL;
        else if (child)
            mark_tree(child);
    }
}

void disk_mark_survivors(struct disk *disk)
{
    for (size_t i = 0; i < disk->file_count; i++)
        if (disk->files[i])
            disk->files[i]->durable_links = 0;
    mark_tree(disk->root);
}

uint64_t disk_revert_names(struct disk *disk)
{
    uint64_t undone = 0;
    for (size_t i = 0; i < disk->file_count; i++) {
        struct disk_file *file = disk->files[i];
        if (!file || !file->durable_links)
            continue;
        file->links = file->durable_links;
        file->holds = 0;
        file->was_written = false;
        for (size_t k = 0; k < file->entry_count; k++) {
            undone += file->entries[k].file != file->entries[k].durable;
            disk_set_entry(file, &file->entries[k], file->entries[k].durable);
            update_entry(file, &file->entries[k]);
        }
    }
    for (size_t i = 0; i < disk->file_count; i++)
        if (disk->files[i] && !disk->files[i]->durable_links)
            free_file(disk, disk->files[i]);
    disk_commit_names(disk, NULL); /* This only empties the list of changes. */
    assert(disk->changed_count == 0);
    return undone;
}
