#include "chaos/process/access_log.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

enum { RECORDS_MAX = 8192 }; /* Each search looks up the records' paths. */

/* The seals keep a node from shrinking the table, which would crash those that map it. */
int access_source_create(struct access_source *source)
{
    void *table = MAP_FAILED;
    int fd = memfd_create("sever-accesses", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd < 0)
        return -errno;
    if (ftruncate(fd, sizeof(*source->table)) == 0 &&
        fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) == 0)
        table = mmap(NULL, sizeof(*source->table), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (table == MAP_FAILED) {
        int code = -errno;
        close(fd);
        return code;
    }
    *source = (struct access_source){fd, table};
    return 0;
}

void access_source_free(struct access_source *source)
{
    if (!source->table)
        return;
    munmap(source->table, sizeof(*source->table));
    close(source->fd);
    *source = (struct access_source){0};
}

/* The nodes can write anything to the table. */
bool access_source_take(const struct access_source *source, size_t *slot, struct access *access)
{
    struct access_table *table = source->table;
    while (table && *slot < ACCESS_SLOTS) {
        size_t i = (*slot)++;
        if (table->keys[i] <= ACCESS_KEY_CLAIMED)
            continue;
        *access = table->slots[i];
        table->keys[i] = ACCESS_KEY_FREE;
        access->path[ACCESS_PATH_MAX - 1] = '\0';
        return true;
    }
    return false;
}

static void keep_first(struct access_log *log, size_t count)
{
    while (log->count > count)
        free(log->records[--log->count].path);
    hash_table_free(&log->indexes);
    for (size_t i = 0; i < count; i++) {
        const struct access_record *record = &log->records[i];
        hash_table_at(&log->indexes,
                      (int64_t)access_hash(record->node, record->kinds, record->path), (int64_t)i);
    }
}

void access_log_watch(struct access_log *log, bool is_watched)
{
    log->is_watched = is_watched;
    if (is_watched)
        return;
    keep_first(log, 0);
    free(log->records);
    log->records = NULL;
}

static int compare_ages(const void *left, const void *right)
{
    const struct access_record *a = left, *b = right;
    return COMPARE(b->last_ns, a->last_ns);
}

void access_log_add(struct access_log *log, size_t node, const struct access *access,
                    uint64_t now_ns)
{
    if (!log->is_watched)
        return;
    if (log->count == RECORDS_MAX) { /* A node with many files must not hide what comes later. */
        qsort(log->records, log->count, sizeof(*log->records), compare_ages);
        keep_first(log, RECORDS_MAX / 2);
    }
    int64_t key = (int64_t)access_hash(node, access->kinds, access->path);
    size_t index = (size_t)*hash_table_at(&log->indexes, key, (int64_t)log->count);
    if (index == log->count)
        ARRAY_APPEND(log->records, log->count,
                     (struct access_record){.node = node,
                                            .kinds = access->kinds,
                                            .path = memory_copy_text(access->path),
                                            .first_ns = now_ns,
                                            .operation_ns = now_ns});
    struct access_record *record = &log->records[index];
    record->last_ns = now_ns;
    if (now_ns >= record->operation_ns + ACCESS_LOG_RESOLUTION_NS) {
        record->previous_ns = record->operation_ns;
        record->operation_ns = now_ns;
    }
}

struct access_log access_log_copy(const struct access_log *log)
{
    struct access_log copy = {0};
    for (size_t i = 0; i < log->count; i++) {
        ARRAY_APPEND(copy.records, copy.count, log->records[i]);
        copy.records[i].path = memory_copy_text(log->records[i].path);
    }
    return copy;
}
