/* A model of a file system that knows which data and which names would survive a power loss.
 *
 * Durable file contents are on a medium, and unsynced writes are in a page cache above it. The
 * model does no I/O and reads no clock, so the FUSE server and the simulator share it. It checks
 * neither permissions nor file types, because the kernel has done that before the server is asked.
 * Functions that can fail return 0 or -errno. chaos/doc/DISKS.md states the rules. */
#ifndef SEVER_CHAOS_DISK_MODEL_H
#define SEVER_CHAOS_DISK_MODEL_H

#include "chaos/disk/fault.h"
#include "proxy/base/hash_table.h"

enum { DISK_PAGE = 4096, DISK_SECTOR = 512, DISK_PATH_MAX = 256, DISK_LOSSES_MAX = 8 };
/* These are the file types of st_mode, which a pure module cannot include. */
enum { DISK_TYPE = 0170000, DISK_DIRECTORY = 0040000, DISK_REGULAR = 0100000 };

/* A directory entry refers to one file now, and to another after a power loss. Both may be NULL. */
struct disk_entry {
    char *name;
    struct disk_file *file, *durable;
    size_t next;    /* See directory.c. */
    size_t group;   /* This is 0 unless the entry has an unsynced change. See reorder.c. */
    bool is_listed; /* It is listed in its directory's `unsynced`. */
};

/* An inode. Callers may read every member, and may change those of the first group. */
struct disk_file {
    uint32_t mode, uid, gid, device;
    int64_t accessed_ns, modified_ns, changed_ns;
    char *target;   /* A symbolic link has a target, which the disk frees. */
    uint64_t holds; /* The file outlives its names while this is not 0. See disk_release. */
    uint64_t marks; /* See control.h. */
    bool is_opaque; /* For overlayfs, this directory hides that of the lower layer. */
    bool is_stale;  /* The kernel may have cached other contents. */

    uint64_t number; /* The root is 1. Numbers are never used again. */
    uint64_t size;
    uint64_t durable_size;
    uint64_t valid_size;    /* The medium's bytes from here on were truncated, and read as zeros. */
    uint64_t reserved_size; /* Writes below this offset succeed on a full disk. */
    bool was_written;       /* The program has written to it since the last power loss. */
    uint64_t resized_size;  /* the size after the latest unsynced resize, or 0 */
    /* ext4 writes a file back if it is truncated to nothing and later closed (auto_da_alloc). */
    enum { DISK_NOT_EMPTIED, DISK_EMPTIED, DISK_REWRITTEN } rewrite;
    uint32_t links, durable_links;
    uint64_t parent; /* The number of the directory in which the file got its latest name. */
    char *name;
    struct disk_entry *entries; /* An entry keeps its position for as long as it exists. */
    size_t entry_count, name_count, subdirectory_count;
    size_t *buckets, bucket_count, first_unused; /* See directory.c. */
    size_t *unsynced, unsynced_count; /* the positions of the entries that may have changed */
    bool is_cached;                   /* It is listed in disk->cached. */
    bool is_listed;                   /* It is listed in disk->changed. */
    struct hash_table page_index;     /* It maps a page's number to its position in `pages`. */
    struct disk_page **pages;
    char *memory; /* It holds the durable contents if the disk has no medium. */
};

struct disk;

/* The storage for durable contents. A new file is empty, and reads stay within `durable_size`. */
struct disk_medium {
    int (*read)(uint64_t number, void *bytes, size_t length, uint64_t offset);
    int (*write)(uint64_t number, const void *bytes, size_t length, uint64_t offset);
    int (*resize)(uint64_t number, uint64_t size);
    void (*remove)(uint64_t number);
    /* A medium that also stores names has these two. The first follows a change of entry->durable,
     * except in a power loss or disk_commit_new_name. The second ends each successful sync. */
    void (*note_name)(const struct disk_file *directory, const struct disk_entry *entry);
    int (*commit)(const struct disk *disk);
};

struct disk_counters {
    uint64_t written_bytes, syncs;
    uint64_t written_back_bytes; /* These became durable because of the memory bound. */
    uint64_t affected; /* the number of operations that the active fault delayed or failed */
};

struct disk {
    struct disk_options options;
    const struct disk_medium *medium;
    struct disk_fault fault; /* This is the active lasting fault. */
    uint64_t draws;          /* the number of operations that its probability has decided */
    struct disk_counters counters;
    unsigned exposed; /* disk_affects sets the bit of its kind here. Callers may clear it. */
    struct disk_file *root;
    struct disk_file **files; /* files[n] has the number n, or is NULL. */
    size_t file_count;
    uint64_t *changed; /* These are the numbers of the files with unsynced names or resizes. */
    size_t changed_count;
    uint64_t *cached; /* These are the numbers of the files that may have pages or a new size. */
    size_t cached_count;
    size_t *groups, group_count; /* See reorder.c. */
    uint64_t cached_bytes;
    /* A log that syncs every write reuses one page, without allocating it or reading it again. */
    struct disk_page *spare_page;
    uint64_t spare_file; /* The page has the durable contents of this file, unless it is 0. */
    struct disk_tracer *tracer; /* See trace.h. This may be NULL. */
};

/* What a fault did. It contains no pointers, so it can be sent as it is. */
struct disk_effect {
    struct disk_counters counters; /* the counters before the fault */
    bool missed; /* A power loss's pattern matched no file written since the previous power loss. */
    uint64_t bytes, file_count; /* These are the totals of what was lost or damaged. */
    uint64_t names;             /* the number of name changes that a power loss undid */
    uint64_t kept_names;        /* the number of unsynced name changes that survived */
    uint64_t damaged;           /* This is the number of the damaged file, or 0. */
    uint64_t torn_sectors;      /* the number of unsynced sectors that survived */
    struct disk_loss {
        char path[DISK_PATH_MAX];
        uint64_t bytes, offset; /* Only a corruption or a truncation has an offset. */
    } files[DISK_LOSSES_MAX];   /* These are the files that lost most, in descending order. */
};

/* Creates an empty disk. If `medium` is NULL, durable contents are kept in memory too. */
struct disk *disk_create(const struct disk_options *options, const struct disk_medium *medium);
void disk_free(struct disk *disk);

/* Returns NULL if the directory has no such name. */
struct disk_file *disk_lookup(const struct disk_file *directory, const char *name);
/* Returns the file's path, which is in `buffer`. A path that is too long loses its beginning. */
const char *disk_path(const struct disk *disk, const struct disk_file *file,
                      char buffer[DISK_PATH_MAX]);
/* Creates an empty file of the type in `mode`. */
[[nodiscard]]
int disk_make(struct disk *disk, struct disk_file *directory, const char *name, uint32_t mode,
              struct disk_file **made);
/* Declares that the medium already holds `size` durable bytes of a file that was just made. */
void disk_adopt(struct disk_file *file, uint64_t size);
[[nodiscard]]
int disk_link(struct disk *disk, struct disk_file *directory, const char *name,
              struct disk_file *file);
/* Removes the name of a file or of an empty directory. */
[[nodiscard]]
int disk_unlink(struct disk *disk, struct disk_file *directory, const char *name);
/* Replaces the new name if it exists, or swaps the two files if `exchange` is true. */
[[nodiscard]]
int disk_rename(struct disk *disk, struct disk_file *from, const char *old_name,
                struct disk_file *to, const char *new_name, bool exchange);
/* Creates an empty file at the name that disk_rename has just freed. A power loss undoes both
 * changes or neither. */
void disk_leave_whiteout(struct disk *disk, struct disk_file *directory, const char *name,
                         uint32_t mode);
/* Makes the name durable that disk_rename has just created, and no other. */
void disk_commit_new_name(struct disk *disk, struct disk_file *directory, const char *name);
/* Subtracts from file->holds, and frees the file if nothing refers to it any more. */
void disk_release(struct disk *disk, struct disk_file *file, uint64_t holds);

/* Returns the number of bytes read, which is less than `length` only at the end of the file. */
int64_t disk_read(struct disk *disk, const struct disk_file *file, void *bytes, size_t length,
                  uint64_t offset);
/* Writes zeros if `bytes` is NULL. */
[[nodiscard]]
int disk_write(struct disk *disk, struct disk_file *file, const void *bytes, size_t length,
               uint64_t offset);
void disk_resize(struct disk *disk, struct disk_file *file, uint64_t size);
/* Reserves space for the first `size` bytes, without changing the file's size. */
[[nodiscard]]
int disk_reserve(struct disk *disk, struct disk_file *file, uint64_t size);
/* Does what fsync does for a file or a directory, or what syncfs does if `file` is NULL. */
[[nodiscard]]
int disk_sync(struct disk *disk, struct disk_file *file);
/* Completes a write with O_SYNC or O_DSYNC, which syncs only the pages that it has touched. */
[[nodiscard]]
int disk_sync_range(struct disk *disk, struct disk_file *file, uint64_t offset, uint64_t end);
/* Notes that the program has closed the file. */
void disk_close(struct disk *disk, struct disk_file *file);

/* Returns whether the active fault is of this kind and applies to the file, and counts the
 * operation if so. The model applies errors itself. For the slow kinds, the caller asks first, and
 * postpones the operation by disk->fault.delay_ns. */
bool disk_affects(struct disk *disk, enum disk_fault_kind kind, const struct disk_file *file);
/* Applies a fault of any kind. A lasting one replaces the active fault. A power loss resets the
 * counters of writes and syncs, ends all holds, and may free any file but the root. A corruption
 * or a truncation that finds no file leaves effect->file_count at 0. */
int disk_inject(struct disk *disk, const struct disk_fault *fault, struct disk_effect *effect);
/* Appends a sentence without its subject, such as "lost 512 bytes of wal and 20 bytes of meta". */
void disk_effect_format(const struct disk_effect *effect, enum disk_fault_kind kind,
                        struct text *out);

#endif
