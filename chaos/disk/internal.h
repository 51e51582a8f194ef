/* Declares the functions that the disk model's files share. */
#ifndef SEVER_CHAOS_DISK_INTERNAL_H
#define SEVER_CHAOS_DISK_INTERNAL_H

#include "chaos/disk/model.h"

#define MINIMUM(a, b) ((a) < (b) ? (a) : (b))

/* Returns NULL if the name exists neither now nor after a power loss. */
struct disk_entry *disk_find_entry(const struct disk_file *directory, const char *name);
/* Adds an entry without a file, which invalidates pointers to the directory's other entries. */
struct disk_entry *disk_add_entry(struct disk_file *directory, const char *name);
void disk_remove_entry(struct disk_file *directory, struct disk_entry *entry);
/* Sets entry->file, and updates the directory's counts. */
void disk_set_entry(struct disk_file *directory, struct disk_entry *entry, struct disk_file *file);

/* Returns a new group for the name changes of one system call. */
size_t disk_begin_group(struct disk *disk);
/* Returns the same number for all groups that survive together. */
size_t disk_find_group(struct disk *disk, size_t group);
/* Adds an entry that is about to change to the newest group. */
void disk_group_entry(struct disk *disk, struct disk_entry *entry, size_t group);
/* Adds the unsynced names on the path to a directory to the newest group. */
void disk_group_ancestors(struct disk *disk, const struct disk_file *directory, size_t group);
/* Lets unsynced name changes survive, and returns their number. With strict names, the seed chooses
 * them, and otherwise all survive. disk_mark_survivors must follow. */
uint64_t disk_keep_names(struct disk *disk, uint64_t seed);

/* Adds the file to disk->changed, unless it is there. */
void disk_list_change(struct disk *disk, struct disk_file *file);
/* Makes the names of one directory durable, or those of all if `directory` is NULL. */
void disk_commit_names(struct disk *disk, struct disk_file *directory);
/* Recounts durable_links. It becomes 0 for the files that a power loss makes unreachable. */
void disk_mark_survivors(struct disk *disk);
/* Frees those files and restores the durable names. Returns how many names have changed. */
uint64_t disk_revert_names(struct disk *disk);

/* Makes the file's size and contents durable. */
int disk_write_back(struct disk *disk, struct disk_file *file);
/* Makes the resizes of all files durable, as ext4 does when it commits its journal. */
int disk_commit_sizes(struct disk *disk);
/* Makes a random part of the unsynced sectors durable. Returns their number, or -errno. */
int64_t disk_tear(struct disk *disk, struct disk_file *file, uint64_t seed);
/* Returns how many bytes in the file's cached pages the medium lacks, or -errno. */
int64_t disk_count_unsynced(struct disk *disk, struct disk_file *file);
/* Discards the unsynced changes to the file's size and contents. */
void disk_revert_contents(struct disk *disk, struct disk_file *file);
/* Returns one bit for each sector of a cached page whose contents the medium has already. */
unsigned disk_find_unchanged(const struct disk *disk, const struct disk_file *file,
                             uint64_t offset);

/* The following functions inform the trace (trace.h), and do nothing if the disk has none. */
void disk_trace_free(struct disk *disk);
/* A paused trace gets no new entries. */
void disk_trace_pause(struct disk *disk, bool is_paused);
void disk_trace_write(struct disk *disk, const struct disk_file *file, uint64_t offset,
                      uint64_t length, bool overwrites);
/* The file must still have its old size. */
void disk_trace_resize(struct disk *disk, const struct disk_file *file, uint64_t size);
/* Follows a change of names in the newest group. `from` is NULL for a new name, and `to` for a
 * removal. */
void disk_trace_names(struct disk *disk, const struct disk_file *from, const char *old_name,
                      const struct disk_file *to, const char *new_name);
/* The medium has got these bytes. */
void disk_trace_store(const struct disk *disk, const struct disk_file *file, uint64_t offset,
                      uint64_t end);
/* A failed sync has marked the pages of this range as clean. */
void disk_trace_drop(const struct disk *disk, const struct disk_file *file, uint64_t offset,
                     uint64_t end);
/* The medium has got the file's truncations, and possibly its latest size. */
void disk_trace_store_size(const struct disk *disk, const struct disk_file *file, bool is_latest);
/* The names of this directory are durable, or those of all if it is NULL. */
void disk_trace_store_names(const struct disk *disk, const struct disk_file *directory);
void disk_trace_store_group(struct disk *disk, size_t group);
void disk_trace_begin_loss(struct disk *disk);
/* This comes after disk_mark_survivors, and before disk_revert_names. */
void disk_trace_end_loss(struct disk *disk);

#endif
