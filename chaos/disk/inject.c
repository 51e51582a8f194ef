/* Applies faults to the model, and describes their effects.
 *
 * A byte counts as lost if it is in an unsynced page and is missing or different after the power
 * loss. A file that loses its last name loses all its bytes. Corruption and truncation first make
 * the file's contents durable, and are durable themselves.
 *
 * The model differs from ext4 in these ways. Torn writes and the memory bound can keep a file's new
 * size and still lose earlier changes of names, which POSIX allows. A full disk accepts writes into
 * a hole that lies before written data, or that is older than the last power loss. */
#include "chaos/disk/internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { ZEROS_SKIPPED_MAX = 256 << 20 };

static bool selects(const struct disk *disk, const struct disk_fault *fault,
                    const struct disk_file *file)
{
    char path[DISK_PATH_MAX];
    return !fault->path[0] || disk_fault_matches(fault, disk_path(disk, file, path));
}

bool disk_affects(struct disk *disk, enum disk_fault_kind kind, const struct disk_file *file)
{
    bool affects = disk->fault.kind == kind && selects(disk, &disk->fault, file);
    if (affects && disk->fault.probability_ppb)
        affects = random_below(random_draw(disk->fault.seed, disk->draws++, 0), RANDOM_PPB_ONE) <
                  disk->fault.probability_ppb;
    disk->counters.affected += affects;
    disk->exposed |= 1U << kind;
    return affects;
}

static void add_loss(const struct disk *disk, const struct disk_file *file, uint64_t bytes,
                     struct disk_effect *effect)
{
    struct disk_loss loss = {.bytes = bytes};
    char path[DISK_PATH_MAX];
    snprintf(loss.path, sizeof(loss.path), "%s", disk_path(disk, file, path));
    effect->bytes += bytes;
    effect->file_count++;
    for (size_t i = 0; i < DISK_LOSSES_MAX; i++) {
        struct disk_loss smaller = effect->files[i];
        if (smaller.bytes < loss.bytes) {
            effect->files[i] = loss;
            loss = smaller;
        }
    }
}

static int lose_contents(struct disk *disk, struct disk_file *file, const struct disk_fault *fault,
                         struct disk_effect *effect)
{
    if (!selects(disk, fault, file))
        return disk_write_back(disk, file);
    effect->missed &= !file->was_written;
    int64_t lost = file->links ? (int64_t)file->size : 0, torn = 0;
    if (file->durable_links && fault->torn)
        torn = disk_tear(disk, file, random_key_fold(fault->seed, file->number));
    if (file->durable_links)
        lost = torn < 0 ? torn : disk_count_unsynced(disk, file);
    if (lost > 0)
        add_loss(disk, file, (uint64_t)lost, effect);
    effect->torn_sectors += (uint64_t)torn;
    return lost < 0 ? (int)lost : 0;
}

/* ext4 commits its journal every few seconds, so it may have done so just before the power loss. */
static int tear_metadata(struct disk *disk, uint64_t seed, struct disk_effect *effect)
{
    bool has_journal = !disk->options.strict_names;
    if (has_journal && random_draw(seed, 0, 0) & 1)
        return 0;
    int code = has_journal ? disk_commit_sizes(disk) : 0;
    effect->kept_names = disk_keep_names(disk, seed);
    return code;
}

static int power_off(struct disk *disk, const struct disk_fault *fault, struct disk_effect *effect)
{
    disk_trace_begin_loss(disk);
    effect->missed = fault->path[0];
    if (fault->path[0])
        disk_commit_names(disk, NULL);
    int code = fault->torn ? tear_metadata(disk, random_mix(fault->seed), effect) : 0;
    disk_mark_survivors(disk);
    for (size_t i = 0; i < disk->file_count; i++) {
        if (disk->files[i] && !code)
            code = lose_contents(disk, disk->files[i], fault, effect);
        if (disk->files[i])
            disk_revert_contents(disk, disk->files[i]);
    }
    disk_trace_end_loss(disk);
    effect->names = disk_revert_names(disk);
    disk->counters = (struct disk_counters){.affected = disk->counters.affected};
    return code;
}

/* Returns where the data ends, because damage to the zeros of a preallocated log tests nothing. */
static uint64_t used_size(struct disk *disk, const struct disk_file *file)
{
    char page[DISK_PAGE];
    for (uint64_t end = file->size; end > 0 && file->size - end < ZEROS_SKIPPED_MAX;) {
        uint64_t start = (end - 1) / DISK_PAGE * DISK_PAGE;
        for (int64_t count = disk_read(disk, file, page, end - start, start); count > 0; count--)
            if (page[count - 1])
                return start + (uint64_t)count;
        end = start;
    }
    return file->size;
}

[[nodiscard]]
static int invert(struct disk *disk, struct disk_file *file, uint64_t offset, uint64_t end)
{
    int code = 0;
    for (char bytes[DISK_PAGE]; !code && offset < end; offset += sizeof(bytes)) {
        int64_t count = disk_read(disk, file, bytes, MINIMUM(sizeof(bytes), end - offset), offset);
        for (int64_t i = 0; i < count; i++)
            bytes[i] = (char)~bytes[i];
        code = count < 0 ? (int)count : disk_write(disk, file, bytes, (size_t)count, offset);
    }
    return code;
}

[[nodiscard]]
static int damage(struct disk *disk, const struct disk_fault *fault, struct disk_effect *effect)
{
    struct random_stream random = {.key = random_mix(fault->seed)};
    struct disk_file *file = NULL;
    for (size_t i = 0, candidates = 0; i < disk->file_count; i++) {
        struct disk_file *other = disk->files[i];
        if (other && other->links && other->size && selects(disk, fault, other) &&
            !random_below(random_next(&random), ++candidates))
            file = other;
    }
    if (!file)
        return 0;
    uint64_t used = used_size(disk, file), offset = random_below(random_next(&random), used);
    uint64_t bytes = MINIMUM(fault->bytes, file->size);
    int code = 0;
    disk_trace_pause(disk, true);
    if (fault->kind == DISK_TRUNCATE) {
        uint64_t end = file->size - bytes < used ? file->size : used;
        offset = bytes ? end - MINIMUM(bytes, end) : offset;
        bytes = file->size - offset;
        disk_resize(disk, file, offset);
    } else {
        bytes = bytes ? bytes : 1 + random_below(random_next(&random), MINIMUM(used, 16));
        offset = MINIMUM(offset, file->size - bytes);
        enum disk_fault_kind active = disk->fault.kind;
        bool was_written = file->was_written;
        disk->fault.kind = DISK_HEALTHY; /* This write is not the program's. */
        code = invert(disk, file, offset, offset + bytes);
        disk->fault.kind = active;
        disk->counters = effect->counters;
        file->was_written = was_written;
    }
    disk_trace_pause(disk, false);
    add_loss(disk, file, bytes, effect);
    effect->files[0].offset = offset;
    effect->damaged = file->number;
    return code ? code : disk_write_back(disk, file);
}

int disk_inject(struct disk *disk, const struct disk_fault *fault, struct disk_effect *effect)
{
    *effect = (struct disk_effect){.counters = disk->counters};
    if (!disk_fault_lasts(fault->kind))
        return (fault->kind == DISK_POWER_OFF ? power_off : damage)(disk, fault, effect);
    disk->fault = *fault;
    disk->counters.affected = disk->draws = 0;
    return 0;
}

static void append_count(struct text *out, const char *before, uint64_t count, const char *noun)
{
    text_append(out, "%s%" PRIu64 " %s%s", before, count, noun, count == 1 ? "" : "s");
}

void disk_effect_format(const struct disk_effect *effect, enum disk_fault_kind kind,
                        struct text *out)
{
    const char *before = kind == DISK_CORRUPT ? "had " : "lost ";
    uint64_t rest = effect->bytes;
    for (size_t i = 0; i < MINIMUM(effect->file_count, DISK_LOSSES_MAX); i++) {
        append_count(out, before, effect->files[i].bytes, "byte");
        text_append(out, " of %s", effect->files[i].path);
        rest -= effect->files[i].bytes;
        before = i + 2 == effect->file_count || i + 1 == DISK_LOSSES_MAX ? " and " : ", ";
    }
    if (rest) {
        append_count(out, before, rest, "byte");
        append_count(out, " of ", effect->file_count - DISK_LOSSES_MAX, "other file");
    }
    if (kind != DISK_POWER_OFF && effect->file_count)
        text_append(out, "%s offset %" PRIu64, kind == DISK_CORRUPT ? " inverted at" : " from",
                    effect->files[0].offset);
    else if (kind != DISK_POWER_OFF)
        text_append(out, "has no matching file that contains data");
    else if (effect->missed)
        text_append(out, "wrote to no file that matches the path");
    else if (!effect->file_count)
        append_count(out, "lost no data after writing ", effect->counters.written_bytes, "byte");
    if (effect->names)
        append_count(out, "; the power loss undid the changes to ", effect->names, "name");
    if (effect->kept_names) {
        append_count(out, "; ", effect->kept_names, "unsynced name change");
        text_append(out, " survived");
    }
    if (effect->torn_sectors) {
        append_count(out, "; ", effect->torn_sectors, "unsynced sector");
        text_append(out, " survived");
    }
    if (kind == DISK_POWER_OFF && effect->counters.written_back_bytes)
        append_count(out, "; the memory bound had forced the write-back of ",
                     effect->counters.written_back_bytes, "byte");
}
