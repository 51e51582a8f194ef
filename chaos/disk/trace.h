/* Traces a disk's recent operations, and finds out what a power loss does to each of them.
 *
 * The trace has the latest DISK_TRACE_RECENT operations. Earlier ones stay while they are not
 * durable and there is room. The oldest of those are kept, because they show where the damage
 * begins. A disk has no trace until disk_trace_start is called. */
#ifndef SEVER_CHAOS_DISK_TRACE_H
#define SEVER_CHAOS_DISK_TRACE_H

#include "chaos/disk/model.h"

#define DISK_TRACE_FILE "power-losses.jsonl" /* A run keeps its traces in this file. */

enum { DISK_TRACE_RECENT = 32, DISK_TRACE_MAX = 128 };

enum disk_trace_kind {
    TRACE_WRITE,
    TRACE_RESIZE,
    TRACE_SYNC,
    TRACE_CREATE, /* This includes a new hard link. */
    TRACE_RENAME,
    TRACE_REMOVE,
    TRACE_KINDS
};
extern const char *const disk_trace_kind_names[TRACE_KINDS];

enum disk_fate {
    FATE_DURABLE, /* The change was on the disk before the power loss. */
    FATE_KEPT,    /* It was not durable, and has survived anyway. */
    FATE_TORN,    /* Only some of its sectors, or one of a rename's two names, have survived. */
    FATE_LOST,
    FATE_OBSOLETE,  /* The program itself has removed or truncated the unsynced data. */
    FATE_COMPLETED, /* Only a sync has this fate and the next two. */
    FATE_FAILED,
    FATE_INTERRUPTED,
    FATE_COUNT
};
extern const char *const disk_fate_names[FATE_COUNT];

struct disk_trace_entry {
    enum disk_trace_kind kind;
    enum disk_fate fate;
    int64_t time_ns;         /* See disk_trace_stamp. */
    uint64_t offset, length; /* A resize has only a length, which is the new size. */
    uint32_t write_count;    /* Adjacent unsynced writes of less than a page share one entry. */
    /* These count a torn write's sectors, except those whose contents it has not changed. */
    uint32_t kept_sectors, lost_sectors;
    int64_t dropped_ns;  /* A sync that failed at this time has dropped what is lost, or it is 0. */
    bool partly_durable; /* A torn write owes all its surviving sectors to an earlier write-back. */
    bool leaves_zeros;   /* The file is long enough for an append whose lost sectors are zeros. */
    bool overwrites;     /* The write begins within the file's durable contents. */
    char path[DISK_PATH_MAX]; /* This is "" for a sync of the whole file system. */
    char new_path[DISK_PATH_MAX];
};

/* It contains no pointers, so it can be sent as it is. */
struct disk_trace {
    size_t count;
    uint64_t omitted; /* There was no room for this many operations that were not yet durable. */
    struct disk_trace_entry entries[DISK_TRACE_MAX];
};

void disk_trace_start(struct disk *disk);
/* The model traces changes itself, but only the caller knows which syncs are the program's, and
 * which of them never ended. `file` is as for disk_sync. */
void disk_trace_sync(struct disk *disk, const struct disk_file *file, enum disk_fate fate);
/* The model reads no clock, so the caller gives the new entries their time. */
bool disk_trace_needs_stamp(const struct disk *disk);
void disk_trace_stamp(struct disk *disk, int64_t now_ns);
/* Copies the trace. Call this right after a power loss, which has decided the fates. */
void disk_trace_read(const struct disk *disk, struct disk_trace *trace);

#endif
