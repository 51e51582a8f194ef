/* Declares the functions that the disk model's files share. */
#ifndef SEVER_CHAOS_DISK_INTERNAL_H
#define SEVER_CHAOS_DISK_INTERNAL_H

#include "chaos/disk/model.h"

#define MINIMUM(a, b) ((a) < (b) ? (a) : (b))

/* Adds the file to disk->changed, unless it is there. */
void disk_list_change(struct disk *disk, struct disk_file *file);
/* Makes the names of one directory durable, or those of all if `directory` is NULL. */
void disk_commit_names(struct disk *disk, struct disk_file *directory);
/* Recounts durable_links. It becomes 0 for the files that a power loss makes unreachable. */
void disk_mark_survivors(struct disk *disk);
/* Frees those files and restores the durable names. Returns how many names have changed. */
uint64_t disk_revert_names(struct disk *disk);
/* Returns the file's path, which is in `buffer`. A path that is too long loses its beginning. */
const char *disk_path(const struct disk *disk, const struct disk_file *file,
                      char buffer[DISK_PATH_MAX]);

/* Makes the file's size and contents durable. */
int disk_write_back(struct disk *disk, struct disk_file *file);
/* Makes a random part of the unsynced sectors durable. Returns their number, or -errno. */
int64_t disk_tear(struct disk *disk, struct disk_file *file, uint64_t seed);
/* Returns how many bytes in the file's cached pages the medium lacks, or -errno. */
int64_t disk_count_unsynced(struct disk *disk, struct disk_file *file);
/* Discards the unsynced changes to the file's size and contents. */
void disk_revert_contents(struct disk *disk, struct disk_file *file);

#endif
