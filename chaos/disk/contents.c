/* The contents of files: a page cache above the medium. */
#include "chaos/disk/internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "proxy/base/array.h"

/* This value of `dirty` marks a page that is durable, and that the next write-back may drop. */
enum { PAGE_SYNCED = 1 << DISK_PAGE / DISK_SECTOR };

struct disk_page {
    uint64_t offset;
    /* Each bit stands for a sector that must be written back. After a failed fsync there is none,
     * so the page stays readable but never reaches the medium, as on Linux. */
    unsigned dirty;
    char bytes[DISK_PAGE];
};

/* Reads the medium as if it had zeros from `limit` on. */
static int load(const struct disk *disk, const struct disk_file *file, char *bytes, size_t length,
                uint64_t offset, uint64_t limit)
{
    assert(limit <= file->durable_size);
    size_t stored = offset < limit ? MINIMUM(length, limit - offset) : 0;
    memset(bytes + stored, 0, length - stored);
    if (stored && disk->medium)
        return disk->medium->read(file->number, bytes, stored, offset);
    if (stored)
        memcpy(bytes, file->memory + offset, stored);
    return 0;
}

static int store_size(const struct disk *disk, struct disk_file *file, uint64_t size)
{
    if (size != file->durable_size && disk->medium) {
        int code = disk->medium->resize(file->number, size);
        if (code)
            return code;
    } else if (size > file->durable_size) {
        if (!file->durable_size || size > array_capacity_for(file->durable_size))
            file->memory = memory_resize(file->memory, array_capacity_for(size), 1);
        memset(file->memory + file->durable_size, 0, size - file->durable_size);
    }
    file->durable_size = file->valid_size = size;
    return 0;
}

/* Writes cached bytes to the medium, up to the end of the file. */
static int store(const struct disk *disk, struct disk_file *file, const char *bytes, size_t length,
                 uint64_t offset)
{
    assert(offset < file->size);
    uint64_t end = MINIMUM(offset + length, file->size);
    uint64_t size = end > file->durable_size ? end : file->durable_size;
    int code = disk->medium ? disk->medium->write(file->number, bytes, end - offset, offset)
                            : store_size(disk, file, size);
    if (!disk->medium)
        memcpy(file->memory + offset, bytes, end - offset);
    if (code)
        return code;
    file->durable_size = file->valid_size = size;
    disk_trace_store(disk, file, offset, end);
    return 0;
}

static struct disk_page *find_page(const struct disk_file *file, uint64_t offset)
{
    int64_t position = hash_table_get(&file->page_index, (int64_t)(offset / DISK_PAGE), -1);
    return position < 0 ? NULL : file->pages[position];
}

static void add_page(struct disk_file *file, struct disk_page *page)
{
    assert(page->offset % DISK_PAGE == 0 &&
           hash_table_get(&file->page_index, (int64_t)(page->offset / DISK_PAGE), -1) < 0);
    size_t count = file->page_index.count;
    hash_table_at(&file->page_index, (int64_t)(page->offset / DISK_PAGE), (int64_t)count);
    ARRAY_APPEND(file->pages, count, page);
}

static void list_cached(struct disk *disk, struct disk_file *file)
{
    if (!file->is_cached)
        ARRAY_APPEND(disk->cached, disk->cached_count, file->number);
    file->is_cached = true;
}

/* Drops the pages from `offset` on, and optionally the dirty ones before it. */
static void drop_pages(struct disk *disk, struct disk_file *file, uint64_t offset, bool dirty)
{
    struct disk_page **pages = file->pages;
    size_t count = file->page_index.count;
    file->pages = NULL;
    disk->spare_file = 0;
    hash_table_free(&file->page_index);
    for (size_t i = 0; i < count; i++) {
        if (pages[i]->offset < offset && !(dirty && pages[i]->dirty)) {
            add_page(file, pages[i]);
        } else {
            free(disk->spare_page);
            disk->spare_page = pages[i];
            assert(disk->cached_bytes >= DISK_PAGE);
            disk->cached_bytes -= DISK_PAGE;
        }
    }
    free(pages);
}

void disk_adopt(struct disk_file *file, uint64_t size)
{
    file->size = file->durable_size = file->valid_size = file->reserved_size = size;
}

void disk_revert_contents(struct disk *disk, struct disk_file *file)
{
    drop_pages(disk, file, 0, true);
    disk_adopt(file, file->durable_size);
    file->resized_size = 0;
    file->rewrite = DISK_NOT_EMPTIED;
}

/* Writes the dirty page at *position to the medium, together with the dirty pages that follow it
 * both in the list and in the file. Leaves *position at the last of them. */
static int store_adjacent(const struct disk *disk, struct disk_file *file, size_t *position)
{
    char bytes[16 * DISK_PAGE];
    uint64_t offset = file->pages[*position]->offset;
    size_t length = 0;
    for (size_t i = *position; i < file->page_index.count && length < sizeof(bytes); i++) {
        if (!file->pages[i]->dirty || file->pages[i]->offset != offset + length)
            break;
        memcpy(bytes + length, file->pages[i]->bytes, DISK_PAGE);
        length += DISK_PAGE;
        *position = i;
    }
    return store(disk, file, bytes, length, offset);
}

int disk_write_back(struct disk *disk, struct disk_file *file)
{
    assert(file->valid_size <= file->size && file->valid_size <= file->durable_size);
    int code = store_size(disk, file, file->valid_size);
    uint64_t cached_bytes = disk->cached_bytes;
    for (size_t i = 0; !code && i < file->page_index.count; i++)
        if (file->pages[i]->dirty)
            code = disk->medium ? store_adjacent(disk, file, &i)
                                : store(disk, file, file->pages[i]->bytes, DISK_PAGE,
                                        file->pages[i]->offset);
    if (!code && !(code = store_size(disk, file, file->size)))
        drop_pages(disk, file, UINT64_MAX, true);
    if (!code)
        disk_trace_store_size(disk, file, true);
    if (disk->cached_bytes < cached_bytes)
        disk->spare_file = file->number;
    file->resized_size = 0;
    file->rewrite = DISK_NOT_EMPTIED;
    return code;
}

/* Under memory pressure, Linux also evicts the pages that a failed fsync has left behind. */
static int write_all_back(struct disk *disk, bool evict)
{
    int code = 0;
    size_t kept = 0;
    for (size_t i = 0; i < disk->cached_count; i++) {
        struct disk_file *file = disk->files[disk->cached[i]];
        if (!file)
            continue;
        if (!code && !(code = disk_write_back(disk, file)) && evict)
            drop_pages(disk, file, 0, true);
        file->is_cached = code || file->page_index.count;
        if (file->is_cached)
            disk->cached[kept++] = file->number;
    }
    disk->cached_count = kept;
    return code;
}

int64_t disk_read(struct disk *disk, const struct disk_file *file, void *bytes, size_t length,
                  uint64_t offset)
{
    length = offset < file->size ? MINIMUM(length, file->size - offset) : 0;
    int code = length ? load(disk, file, bytes, length, offset, file->valid_size) : 0;
    for (size_t done = 0, part; done < length; done += part) {
        size_t start = (offset + done) % DISK_PAGE;
        const struct disk_page *page = find_page(file, offset + done);
        part = MINIMUM(length - done, DISK_PAGE - start);
        if (page)
            memcpy((char *)bytes + done, page->bytes + start, part);
    }
    return code ? code : (int64_t)length;
}

static int write_page(struct disk *disk, struct disk_file *file, const char *bytes, size_t length,
                      uint64_t offset)
{
    assert(length > 0 && offset % DISK_PAGE + length <= DISK_PAGE);
    size_t start = offset % DISK_PAGE;
    struct disk_page *page = find_page(file, offset);
    if (!page) {
        page = disk->spare_page ? disk->spare_page : memory_allocate(sizeof(*page));
        bool is_loaded = disk->spare_file == file->number && page->offset == offset - start;
        disk->spare_page = NULL;
        disk->spare_file = 0;
        page->offset = offset - start;
        page->dirty = 0;
        uint64_t needed = length < DISK_PAGE ? file->valid_size : 0;
        int code = is_loaded ? 0 : load(disk, file, page->bytes, DISK_PAGE, page->offset, needed);
        if (code) {
            free(page);
            return code;
        }
        add_page(file, page);
        list_cached(disk, file);
        disk->cached_bytes += DISK_PAGE;
    }
    if (bytes)
        memcpy(page->bytes + start, bytes, length);
    else
        memset(page->bytes + start, 0, length);
    page->dirty |= (2U << (start + length - 1) / DISK_SECTOR) - (1U << start / DISK_SECTOR);
    if (offset + length > file->size)
        file->size = offset + length;
    if (disk->cached_bytes <= disk->options.memory_bytes)
        return 0;
    disk->counters.written_back_bytes += disk->cached_bytes;
    return write_all_back(disk, true);
}

int disk_write(struct disk *disk, struct disk_file *file, const void *bytes, size_t length,
               uint64_t offset)
{
    int code = disk_affects(disk, DISK_WRITE_ERROR, file) ? -EIO
               : disk_affects(disk, DISK_READ_ONLY, file)
                   ? -EROFS
                   : disk_reserve(disk, file, offset + length);
    bool overwrites = offset < file->valid_size;
    size_t done = 0, stored = 0;
    for (size_t part; !code && done < length; done += part) {
        part = MINIMUM(length - done, DISK_PAGE - (offset + done) % DISK_PAGE);
        code =
            write_page(disk, file, bytes ? (const char *)bytes + done : NULL, part, offset + done);
        disk->counters.written_bytes += part;
        file->was_written = true;
        stored = file->page_index.count ? stored : done + part; /* The memory bound was reached. */
    }
    disk_trace_write(disk, file, offset, done, overwrites);
    if (stored)
        disk_trace_store(disk, file, offset, offset + stored);
    return code;
}

int disk_reserve(struct disk *disk, struct disk_file *file, uint64_t size)
{
    if (size <= file->reserved_size)
        return 0;
    if (disk_affects(disk, DISK_FULL, file))
        return -ENOSPC;
    file->reserved_size = size;
    return 0;
}

void disk_resize(struct disk *disk, struct disk_file *file, uint64_t size)
{
    if (size == file->size)
        return;
    disk_trace_resize(disk, file, size);
    list_cached(disk, file);
    file->resized_size = size;
    if (!disk->options.strict_names)
        disk_list_change(disk, file);
    if (!disk->options.strict_names && !size)
        file->rewrite = DISK_EMPTIED;
    if (size < file->size) {
        drop_pages(disk, file, size, false);
        struct disk_page *page = find_page(file, size);
        if (page)
            memset(page->bytes + size % DISK_PAGE, 0, DISK_PAGE - size % DISK_PAGE);
        file->valid_size = MINIMUM(file->valid_size, size);
    }
    if (size < file->size) /* A larger size only makes a hole, which takes no space. */
        file->reserved_size = size;
    file->size = size;
}

void disk_close(struct disk *disk, struct disk_file *file)
{
    if (file->rewrite != DISK_EMPTIED)
        return;
    file->rewrite = DISK_REWRITTEN;
    disk_list_change(disk, file);
}

/* Makes a truncation durable, and then extends the file with zeros if it is shorter than `size`. */
static int commit_size(const struct disk *disk, struct disk_file *file, uint64_t size)
{
    int code = store_size(disk, file, file->valid_size);
    if (!code && size > file->durable_size)
        code = store_size(disk, file, size);
    if (!code)
        disk_trace_store_size(disk, file, file->durable_size >= file->resized_size);
    return code;
}

int disk_commit_sizes(struct disk *disk)
{
    int code = 0;
    for (size_t i = 0; !code && i < disk->changed_count; i++) {
        struct disk_file *file = disk->files[disk->changed[i]];
        if (file && file->rewrite == DISK_REWRITTEN)
            code = disk_write_back(disk, file);
        else if (file)
            code = commit_size(disk, file, file->resized_size);
    }
    return code;
}

/* Makes the metadata durable that a sync of this file includes. */
static int commit_metadata(struct disk *disk, struct disk_file *file)
{
    int code = disk->options.strict_names ? 0 : disk_commit_sizes(disk);
    if (!code)
        disk_commit_names(disk, disk->options.strict_names ? file : NULL);
    if (!code && disk->medium && disk->medium->commit)
        code = disk->medium->commit(disk);
    return code;
}

int disk_sync(struct disk *disk, struct disk_file *file)
{
    if (file && disk_affects(disk, DISK_FSYNC_ERROR, file)) {
        for (size_t i = 0; i < file->page_index.count; i++)
            file->pages[i]->dirty = 0;
        disk_trace_drop(disk, file, 0, UINT64_MAX);
        return -EIO;
    }
    disk->counters.syncs++;
    int code = file ? disk_write_back(disk, file) : write_all_back(disk, false);
    return code ? code : commit_metadata(disk, file);
}

int disk_sync_range(struct disk *disk, struct disk_file *file, uint64_t offset, uint64_t end)
{
    size_t covered = 0;
    offset -= offset % DISK_PAGE;
    for (uint64_t at = offset; at < end; at += DISK_PAGE)
        covered += find_page(file, at) != NULL;
    if (covered == file->page_index.count)
        return disk_sync(disk, file);
    bool fails = disk_affects(disk, DISK_FSYNC_ERROR, file);
    int code = fails ? -EIO : commit_size(disk, file, file->resized_size);
    disk->counters.syncs += !fails;
    for (uint64_t at = offset; at < end; at += DISK_PAGE) {
        struct disk_page *page = find_page(file, at);
        if (!page || !page->dirty)
            continue;
        code = code ? code : store(disk, file, page->bytes, DISK_PAGE, at);
        page->dirty = code ? 0 : PAGE_SYNCED;
        if (code)
            disk_trace_drop(disk, file, at, at + DISK_PAGE);
    }
    return code ? code : commit_metadata(disk, file);
}

int64_t disk_tear(struct disk *disk, struct disk_file *file, uint64_t seed)
{
    /* POSIX allows a new size to reach the disk before the data does. */
    bool keeps_size = disk->options.strict_names && random_draw(seed, 0, 1) & 1;
    if (!file->page_index.count && !keeps_size)
        return 0;
    /* ext4 extends a file only over data that it has written, so an append survives as a prefix. */
    uint64_t old_end = file->valid_size, survivors = 0;
    uint64_t end = old_end + random_below(random_mix(seed), file->size - old_end + DISK_SECTOR);
    end -= end % DISK_SECTOR;
    int code = commit_size(disk, file, keeps_size ? file->size : old_end);
    for (size_t i = 0; !code && i < file->page_index.count; i++) {
        const struct disk_page *page = file->pages[i];
        for (size_t start = 0; !code && start < DISK_PAGE; start += DISK_SECTOR) {
            uint64_t offset = page->offset + start;
            bool lucky = random_draw(seed, offset, 0) & 1;
            if (MINIMUM(offset + DISK_SECTOR, file->size) > old_end)
                lucky = offset < end && (lucky || !disk->options.strict_names);
            if (lucky && offset < file->size && page->dirty >> start / DISK_SECTOR & 1) {
                code = store(disk, file, page->bytes + start, DISK_SECTOR, offset);
                survivors++;
            }
        }
    }
    return code ? code : (int64_t)survivors;
}

int64_t disk_count_unsynced(struct disk *disk, struct disk_file *file)
{
    int64_t count = 0;
    for (size_t i = 0; i < file->page_index.count; i++) {
        const struct disk_page *page = file->pages[i];
        char stored[DISK_PAGE];
        int code = load(disk, file, stored, DISK_PAGE, page->offset, file->durable_size);
        if (code)
            return code;
        for (size_t k = 0; k < DISK_PAGE && page->offset + k < file->size; k++)
            count += page->offset + k >= file->durable_size || stored[k] != page->bytes[k];
    }
    return count;
}

unsigned disk_find_unchanged(const struct disk *disk, const struct disk_file *file, uint64_t offset)
{
    const struct disk_page *page = find_page(file, offset);
    char stored[DISK_PAGE];
    unsigned unchanged = 0;
    if (!page || load(disk, file, stored, DISK_PAGE, offset, file->valid_size))
        return 0;
    for (size_t start = 0; start < DISK_PAGE; start += DISK_SECTOR)
        if (MINIMUM(offset + start + DISK_SECTOR, file->size) <= file->valid_size &&
            memcmp(stored + start, page->bytes + start, DISK_SECTOR) == 0)
            unchanged |= 1U << start / DISK_SECTOR;
    return unchanged;
}
