/* Records which files and Unix sockets the nodes use, however briefly. The processes report them in
 * a shared table (proxy/clock/access_table.h). A log only collects the paths, because a lookup may
 * block on a stalled disk. */
#ifndef SEVER_CHAOS_PROCESS_ACCESS_LOG_H
#define SEVER_CHAOS_PROCESS_ACCESS_LOG_H

#include "proxy/base/hash_table.h"
#include "proxy/base/monotonic.h"
#include "proxy/clock/access_table.h"

/* Closer accesses may be parts of one operation, and their order is unknown. */
#define ACCESS_LOG_RESOLUTION_NS (250 * NS_PER_MS)

struct access_source { /* This is unused while `table` is NULL. */
    int fd;            /* the memory of the table */
    struct access_table *table;
};

struct access_record {
    size_t node;
    unsigned kinds;
    char *path; /* This is absolute, or is an abstract name that begins with @. */
    uint64_t first_ns, last_ns;
    /* The latest two operations began at these times. The second is 0 until there are two. */
    uint64_t operation_ns, previous_ns;
};

struct access_log { /* Initialize this with zeros. */
    bool is_watched;
    struct access_record *records;
    size_t count;
    struct hash_table indexes; /* It leads from the hash of a record to its index. */
};

[[nodiscard]]
int access_source_create(struct access_source *source);
void access_source_free(struct access_source *source);
/* Removes the next access at or after *slot, which starts at 0. Returns false if there is none. */
bool access_source_take(const struct access_source *source, size_t *slot, struct access *access);

/* Starts to record accesses, or stops and forgets them. Stopping frees all memory. */
void access_log_watch(struct access_log *log, bool is_watched);
void access_log_add(struct access_log *log, size_t node, const struct access *access,
                    uint64_t now_ns);
/* Returns a log with the same records, to which nothing may be added. */
struct access_log access_log_copy(const struct access_log *log);

#endif
