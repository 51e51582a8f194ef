/* Theory of operation. Each entry knows which of its parts the medium still lacks: the sectors of
 * a write, the directories of a name change, or a size. The model reports whatever becomes durable,
 * by a sync or for any other reason. A part that does so during the power loss counts as kept, and
 * one that is still missing afterwards as lost. The trace thus repeats no rule of the model. */
#include "chaos/disk/trace.h"

#include <stdio.h>
#include <string.h>

#include "chaos/disk/internal.h"
#include "proxy/base/array.h"

enum { WRITE_MAX = 256 << 10 }; /* A longer write gets several entries. */
enum { SECTORS_MAX = WRITE_MAX / DISK_SECTOR + 1, TYPE_CHARACTER_DEVICE = 0020000 };

const char *const disk_trace_kind_names[TRACE_KINDS] = {
    [TRACE_WRITE] = "write",   [TRACE_RESIZE] = "resize", [TRACE_SYNC] = "sync",
    [TRACE_CREATE] = "create", [TRACE_RENAME] = "rename", [TRACE_REMOVE] = "remove"};
const char *const disk_fate_names[FATE_COUNT] = {
    [FATE_DURABLE] = "durable",   [FATE_KEPT] = "kept",
    [FATE_TORN] = "torn",         [FATE_LOST] = "lost",
    [FATE_OBSOLETE] = "obsolete", [FATE_COMPLETED] = "completed",
    [FATE_FAILED] = "failed",     [FATE_INTERRUPTED] = "interrupted"};

struct operation {
    /* These are the numbers of the file of a write or a resize, or those of the old and the new
     * directory of a name. Numbers that do not apply are 0. */
    uint64_t file, directories[2];
    size_t group; /* See reorder.c. */
    bool shrinks, is_dropped;
    unsigned missing_count, stored_count;
    uint8_t is_missing[(SECTORS_MAX + 7) / 8]; /* Each part has one bit. */
    struct disk_trace_entry entry;
};

struct disk_tracer {
    struct operation *list[DISK_TRACE_MAX]; /* The oldest comes first. */
    size_t count;
    uint64_t omitted;
    bool needs_stamp, is_paused, is_losing_power;
};

static size_t count_of(const struct disk *disk)
{
    return disk->tracer ? disk->tracer->count : 0;
}

void disk_trace_start(struct disk *disk)
{
    disk->tracer = memory_allocate_zeroed(1, sizeof(*disk->tracer));
}

void disk_trace_free(struct disk *disk)
{
    for (size_t i = 0; i < count_of(disk); i++)
        free(disk->tracer->list[i]);
    free(disk->tracer);
    disk->tracer = NULL;
}

void disk_trace_pause(struct disk *disk, bool is_paused)
{
    if (disk->tracer)
        disk->tracer->is_paused = is_paused;
}

/* ---- the parts of an operation --------------------------------------------------------------- */

static bool is_missing(const struct operation *operation, uint64_t part)
{
    return operation->is_missing[part / 8] >> part % 8 & 1;
}

static void add_part(struct operation *operation, uint64_t part)
{
    operation->missing_count += !is_missing(operation, part);
    operation->is_missing[part / 8] |= (uint8_t)(1U << part % 8);
}

/* Returns whether the part was missing. */
static bool remove_part(struct operation *operation, uint64_t part)
{
    bool was_missing = is_missing(operation, part);
    operation->missing_count -= was_missing;
    operation->is_missing[part / 8] &= (uint8_t)~(1U << part % 8);
    return was_missing;
}

static void store_part(const struct disk *disk, struct operation *operation, uint64_t part)
{
    if (!remove_part(operation, part))
        return;
    operation->stored_count++;
    operation->entry.fate = disk->tracer->is_losing_power ? FATE_KEPT : FATE_DURABLE;
}

static uint64_t sector_part(const struct operation *operation, uint64_t offset)
{
    return offset / DISK_SECTOR - operation->entry.offset / DISK_SECTOR;
}

static uint64_t end_of(const struct operation *operation)
{
    return operation->entry.offset + operation->entry.length;
}

static bool is_unsynced(const struct operation *operation, enum disk_trace_kind kind,
                        const struct disk_file *file)
{
    return operation->missing_count && operation->file == file->number &&
           operation->entry.kind == kind;
}

/* ---- new entries ----------------------------------------------------------------------------- */

/* overlayfs prepares files in LAYER/work, which the program never sees. */
static bool is_hidden(const struct disk *disk, const struct disk_file *file)
{
    for (; disk->options.is_layered && file; file = disk->files[file->parent]) {
        const struct disk_file *layer = disk->files[file->parent];
        if (layer && layer->parent == disk->root->number)
            return strcmp(file->name, "work") == 0;
    }
    return false;
}

static bool records(const struct disk *disk, const struct disk_file *file)
{
    return disk->tracer && !disk->tracer->is_paused && !is_hidden(disk, file);
}

static bool is_at_risk(const struct disk *disk, const struct operation *operation)
{
    return operation->missing_count && (!operation->file || disk->files[operation->file]);
}

static void make_room(const struct disk *disk)
{
    struct disk_tracer *tracer = disk->tracer;
    size_t kept = 0;
    for (size_t i = 0; i < tracer->count; i++) {
        bool is_old = i + DISK_TRACE_RECENT <= tracer->count;
        if (!is_old ||
            (kept < DISK_TRACE_MAX - DISK_TRACE_RECENT && is_at_risk(disk, tracer->list[i]))) {
            tracer->list[kept++] = tracer->list[i];
        } else {
            tracer->omitted += is_at_risk(disk, tracer->list[i]);
            free(tracer->list[i]);
        }
    }
    tracer->count = kept;
}

static void copy_path(const struct disk *disk, const struct disk_file *file,
                      char path[DISK_PATH_MAX])
{
    const char *found = file ? disk_path(disk, file, path) : "";
    memmove(path, found, strlen(found) + 1);
}

static struct operation *add(struct disk *disk, enum disk_trace_kind kind,
                             const struct disk_file *file)
{
    struct operation *operation = memory_allocate_zeroed(1, sizeof(*operation));
    operation->entry.kind = kind;
    copy_path(disk, file, operation->entry.path);
    make_room(disk);
    disk->tracer->needs_stamp = true;
    return disk->tracer->list[disk->tracer->count++] = operation;
}

/* A log that is never synced would otherwise fill the trace with its lines. */
static struct operation *find_continued(const struct disk *disk, const struct disk_file *file,
                                        uint64_t offset, uint64_t length)
{
    for (size_t i = disk->tracer->count; length < DISK_PAGE && i-- > 0;) {
        struct operation *last = disk->tracer->list[i];
        if (last->file != file->number)
            continue;
        bool fits =
            end_of(last) == offset && last->entry.length + length <= WRITE_MAX && !last->is_dropped;
        return fits && is_unsynced(last, TRACE_WRITE, file) && !last->stored_count ? last : NULL;
    }
    return NULL;
}

void disk_trace_write(struct disk *disk, const struct disk_file *file, uint64_t offset,
                      uint64_t length, bool overwrites)
{
    for (uint64_t part; length && records(disk, file); offset += part, length -= part) {
        part = MINIMUM(length, WRITE_MAX);
        struct operation *operation = find_continued(disk, file, offset, part);
        if (!operation) {
            operation = add(disk, TRACE_WRITE, file);
            operation->file = file->number;
            operation->entry.offset = offset;
            operation->entry.overwrites = overwrites;
        }
        operation->entry.length += part;
        operation->entry.write_count++;
        for (uint64_t k = sector_part(operation, offset);
             k <= sector_part(operation, offset + part - 1); k++)
            add_part(operation, k);
    }
}

/* Nothing is left to lose of the sectors that lie wholly beyond the new size. */
static void cut_write(struct operation *operation, uint64_t size)
{
    for (uint64_t at = operation->entry.offset; at < end_of(operation);
         at += DISK_SECTOR - at % DISK_SECTOR)
        if (at >= size)
            remove_part(operation, sector_part(operation, at));
    if (!operation->missing_count && !operation->stored_count)
        operation->entry.fate = FATE_OBSOLETE;
}

void disk_trace_resize(struct disk *disk, const struct disk_file *file, uint64_t size)
{
    for (size_t i = 0; size < file->size && i < count_of(disk); i++)
        if (is_unsynced(disk->tracer->list[i], TRACE_WRITE, file))
            cut_write(disk->tracer->list[i], size);
    if (!records(disk, file))
        return;
    struct operation *operation = add(disk, TRACE_RESIZE, file);
    operation->file = file->number;
    operation->shrinks = size < file->size;
    operation->entry.length = size;
    add_part(operation, 0);
}

void disk_trace_sync(struct disk *disk, const struct disk_file *file, enum disk_fate fate)
{
    if (records(disk, file))
        add(disk, TRACE_SYNC, file)->entry.fate = fate;
}

static struct disk_file place_of(const struct disk_file *directory, const char *name)
{
    return (struct disk_file){.parent = directory->number, .name = (char *)(uintptr_t)name};
}

void disk_trace_names(struct disk *disk, const struct disk_file *from, const char *old_name,
                      const struct disk_file *to, const char *new_name)
{
    from = from && records(disk, from) ? from : NULL;
    to = to && records(disk, to) ? to : NULL;
    if (!from && !to)
        return;
    /* overlayfs removes a file of the image by giving its name to a whiteout. */
    bool is_whiteout = to && disk->options.is_layered &&
                       (disk_lookup(to, new_name)->mode & DISK_TYPE) == TYPE_CHARACTER_DEVICE;
    struct disk_file place = from ? place_of(from, old_name) : place_of(to, new_name);
    enum disk_trace_kind kind = from && to            ? TRACE_RENAME
                                : from || is_whiteout ? TRACE_REMOVE
                                                      : TRACE_CREATE;
    struct operation *operation = add(disk, kind, &place);
    operation->group = disk->group_count;
    operation->directories[0] = (from ?: to)->number;
    add_part(operation, 0);
    if (kind != TRACE_RENAME)
        return;
    place = place_of(to, new_name);
    copy_path(disk, &place, operation->entry.new_path);
    operation->directories[1] = to->number;
    add_part(operation, 1);
}

bool disk_trace_needs_stamp(const struct disk *disk)
{
    return disk->tracer && disk->tracer->needs_stamp;
}

void disk_trace_stamp(struct disk *disk, int64_t now_ns)
{
    for (size_t i = count_of(disk); i-- > 0 && !disk->tracer->list[i]->entry.time_ns;)
        disk->tracer->list[i]->entry.time_ns = now_ns;
    for (size_t i = 0; disk_trace_needs_stamp(disk) && i < count_of(disk); i++)
        if (disk->tracer->list[i]->is_dropped && !disk->tracer->list[i]->entry.dropped_ns)
            disk->tracer->list[i]->entry.dropped_ns = now_ns;
    if (disk->tracer)
        disk->tracer->needs_stamp = false;
}

/* ---- what reaches the medium ----------------------------------------------------------------- */

void disk_trace_store(const struct disk *disk, const struct disk_file *file, uint64_t offset,
                      uint64_t end)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        if (!is_unsynced(operation, TRACE_WRITE, file))
            continue;
        for (uint64_t at = offset > operation->entry.offset ? offset : operation->entry.offset;
             at < MINIMUM(end, end_of(operation)); at += DISK_SECTOR - at % DISK_SECTOR)
            store_part(disk, operation, sector_part(operation, at));
    }
}

void disk_trace_drop(const struct disk *disk, const struct disk_file *file, uint64_t offset,
                     uint64_t end)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        if (is_unsynced(operation, TRACE_WRITE, file) && operation->entry.offset < end &&
            end_of(operation) > offset)
            operation->is_dropped = disk->tracer->needs_stamp = true;
    }
}

void disk_trace_store_size(const struct disk *disk, const struct disk_file *file, bool is_latest)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        if (is_unsynced(operation, TRACE_RESIZE, file) && (is_latest || operation->shrinks))
            store_part(disk, operation, 0);
    }
}

void disk_trace_store_names(const struct disk *disk, const struct disk_file *directory)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        for (size_t k = 0; operation->missing_count && k < 2; k++)
            if (operation->directories[k] &&
                (!directory || operation->directories[k] == directory->number))
                store_part(disk, operation, k);
    }
}

void disk_trace_store_group(struct disk *disk, size_t group)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        if (!operation->missing_count || !operation->group ||
            disk_find_group(disk, operation->group) != disk_find_group(disk, group))
            continue;
        store_part(disk, operation, 0);
        store_part(disk, operation, 1);
    }
}

/* ---- the power loss -------------------------------------------------------------------------- */

/* A program may rewrite a whole block to change a few bytes. The rest cannot be lost. */
static void ignore_unchanged_sectors(struct disk *disk, struct operation *operation)
{
    const struct disk_file *file = disk->files[operation->file];
    unsigned unchanged = 0;
    for (uint64_t at = operation->entry.offset; at < end_of(operation);
         at += DISK_SECTOR - at % DISK_SECTOR) {
        if (at == operation->entry.offset || at % DISK_PAGE == 0)
            unchanged = disk_find_unchanged(disk, file, at - at % DISK_PAGE);
        if (unchanged >> at % DISK_PAGE / DISK_SECTOR & 1)
            remove_part(operation, sector_part(operation, at));
    }
}

void disk_trace_begin_loss(struct disk *disk)
{
    for (size_t i = 0; i < count_of(disk); i++)
        if (disk->tracer->list[i]->entry.overwrites && is_at_risk(disk, disk->tracer->list[i]))
            ignore_unchanged_sectors(disk, disk->tracer->list[i]);
    if (disk->tracer)
        disk->tracer->is_losing_power = true;
}

static bool survives(const struct disk *disk, uint64_t number)
{
    return disk->files[number] && disk->files[number]->durable_links;
}

/* A file that loses its last name takes even its synced changes with it. */
static bool vanishes(const struct disk *disk, uint64_t number)
{
    return disk->files[number] && disk->files[number]->links && !survives(disk, number);
}

static enum disk_fate find_fate(const struct disk *disk, const struct operation *operation)
{
    if (operation->entry.fate != FATE_OBSOLETE &&
        vanishes(disk, operation->file ?: operation->directories[1] ?: operation->directories[0]))
        return FATE_LOST;
    if (!operation->missing_count)
        return operation->entry.fate;
    if (operation->file && !survives(disk, operation->file))
        return FATE_OBSOLETE;
    return operation->stored_count ? FATE_TORN : FATE_LOST;
}

/* A truncation that was undone leaves older data instead, so the file has to be read. */
static bool leaves_zeros(struct disk *disk, const struct operation *operation)
{
    static const char zeros[DISK_SECTOR];
    const struct disk_file *file = disk->files[operation->file];
    if (operation->entry.overwrites || end_of(operation) > file->size)
        return false;
    for (uint64_t at = operation->entry.offset, length; at < end_of(operation); at += length) {
        char bytes[DISK_SECTOR];
        length = MINIMUM(DISK_SECTOR - at % DISK_SECTOR, end_of(operation) - at);
        if (is_missing(operation, sector_part(operation, at)) &&
            (disk_read(disk, file, bytes, length, at) < 0 || memcmp(bytes, zeros, length) != 0))
            return false;
    }
    return true;
}

void disk_trace_end_loss(struct disk *disk)
{
    for (size_t i = 0; i < count_of(disk); i++) {
        struct operation *operation = disk->tracer->list[i];
        struct disk_trace_entry *entry = &operation->entry;
        bool lacks_sectors = entry->kind == TRACE_WRITE && operation->missing_count &&
                             survives(disk, operation->file);
        entry->partly_durable =
            lacks_sectors && operation->stored_count && entry->fate == FATE_DURABLE;
        entry->leaves_zeros = lacks_sectors && leaves_zeros(disk, operation);
        operation->is_dropped &= lacks_sectors;
        entry->dropped_ns = operation->is_dropped ? entry->dropped_ns : 0;
        entry->fate = find_fate(disk, operation);
        if (entry->kind == TRACE_WRITE && entry->fate == FATE_TORN) {
            entry->kept_sectors = operation->stored_count;
            entry->lost_sectors = operation->missing_count;
        }
        memset(operation->is_missing, 0, sizeof(operation->is_missing));
        operation->missing_count = 0;
    }
    if (disk->tracer)
        disk->tracer->is_losing_power = false;
}

void disk_trace_read(const struct disk *disk, struct disk_trace *trace)
{
    trace->count = count_of(disk);
    trace->omitted = disk->tracer ? disk->tracer->omitted : 0;
    for (size_t i = 0; i < trace->count; i++)
        trace->entries[i] = disk->tracer->list[i]->entry;
}
