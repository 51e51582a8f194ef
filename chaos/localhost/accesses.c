/* Records which files and Unix sockets the nodes use, however briefly.
 *
 * The preload library reports them in a shared table (proxy/clock/access_table.h), which each tick
 * empties. Static and Go programs make their own system calls, which the seccomp filter reports
 * (calls.c). This file only collects the paths, because a lookup on a stalled disk would block the
 * census, and with it all nodes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define REPETITION_NS (250 * NS_PER_MS) /* Closer accesses may be parts of one operation. */
enum { RECORDS_MAX = 8192 };            /* Each search looks up every record's path. */

/* The seals keep a node from shrinking the table, which would crash those that map it. */
int accesses_create(struct accesses *accesses)
{
    accesses->fd = memfd_create("sever-accesses", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (accesses->fd < 0 || ftruncate(accesses->fd, sizeof(*accesses->table)) < 0 ||
        fcntl(accesses->fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) < 0)
        return -errno;
    void *table =
        mmap(NULL, sizeof(*accesses->table), PROT_READ | PROT_WRITE, MAP_SHARED, accesses->fd, 0);
    if (table == MAP_FAILED)
        return -errno;
    accesses->table = table;
    return 0;
}

static void forget_records(struct accesses *accesses)
{
    while (accesses->record_count > 0)
        free(accesses->records[--accesses->record_count].path);
    hash_table_free(&accesses->indexes);
}

void accesses_free(struct accesses *accesses)
{
    forget_records(accesses);
    free(accesses->records);
    if (accesses->table)
        munmap(accesses->table, sizeof(*accesses->table));
    kernel_close(&accesses->fd);
}

void accesses_note(struct accesses *accesses, int node, unsigned kinds, const char *path)
{
    if (node == NODE_NONE || !accesses->is_watched)
        return;
    uint64_t now_ns = monotonic_now_ns();
    int64_t key = (int64_t)access_hash((uint64_t)node, kinds, path);
    int64_t index = hash_table_get(&accesses->indexes, key, -1);
    if (index < 0 && accesses->record_count == RECORDS_MAX)
        return;
    if (index < 0) {
        index = *hash_table_at(&accesses->indexes, key, (int64_t)accesses->record_count);
        ARRAY_APPEND(accesses->records, accesses->record_count,
                     (struct census_access){.node = (size_t)node,
                                            .reads = kinds & ACCESS_READS,
                                            .writes = kinds & ACCESS_WRITES,
                                            .is_socket = kinds & ACCESS_CALLS,
                                            .path = memory_copy_text(path)});
    }
    struct census_access *record = &accesses->records[index];
    if (record->is_socket || !record->latest_ns || now_ns >= record->latest_ns + REPETITION_NS) {
        record->previous_ns = record->latest_ns;
        record->latest_ns = now_ns;
    }
}

/* The nodes can write anything to the table. */
static void empty_table(struct census *census)
{
    struct access_table *table = census->accesses.table;
    for (size_t i = 0; i < ACCESS_SLOTS; i++) {
        if (table->keys[i] <= ACCESS_KEY_CLAIMED)
            continue;
        struct access access = table->slots[i];
        table->keys[i] = ACCESS_KEY_FREE;
        access.path[ACCESS_PATH_MAX - 1] = '\0';
        accesses_note(&census->accesses, program_node(program_with_tag(census, access.tag)),
                      access.kinds, access.path);
    }
}

void accesses_update(struct census *census)
{
    if (census->accesses.is_watched)
        empty_table(census);
}

void census_watch_accesses(struct census *census, bool is_watched)
{
    pthread_mutex_lock(&census->lock);
    empty_table(census);
    census->accesses.table->is_watched = census->accesses.is_watched = is_watched;
    if (!is_watched)
        forget_records(&census->accesses);
    pthread_mutex_unlock(&census->lock);
}

size_t census_list_accesses(struct census *census, struct census_access **list)
{
    size_t count = 0;
    *list = NULL;
    pthread_mutex_lock(&census->lock);
    accesses_update(census);
    for (size_t i = 0; i < census->accesses.record_count; i++) {
        struct census_access copy = census->accesses.records[i];
        copy.path = memory_copy_text(copy.path);
        ARRAY_APPEND(*list, count, copy);
    }
    pthread_mutex_unlock(&census->lock);
    return count;
}
