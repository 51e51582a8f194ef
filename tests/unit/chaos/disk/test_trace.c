/* What the trace says about each operation, compared with what a power loss really leaves. */
#include "tests/lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/disk/trace.h"
#include "proxy/base/random.h"

static struct disk *disk;
static struct disk_trace trace;

static int tear_down(void **state)
{
    (void)state;
    disk_free(disk);
    disk = NULL;
    return 0;
}

static void begin(struct disk_options options)
{
    disk_free(disk);
    options.memory_bytes = options.memory_bytes ?: DISK_MEMORY_DEFAULT;
    disk = disk_create(&options, NULL);
}

static struct disk_file *make(struct disk_file *directory, const char *name, uint32_t type)
{
    struct disk_file *file = NULL;
    assert_int_equal(disk_make(disk, directory, name, type, &file), 0);
    return file;
}

static void fill(struct disk_file *file, char letter, size_t length, uint64_t offset)
{
    static char bytes[512 << 10];
    memset(bytes, letter, length);
    assert_int_equal(disk_write(disk, file, bytes, length, offset), 0);
}

/* Starts the trace of a disk whose only file has `length` durable bytes. */
static struct disk_file *begin_with_file(struct disk_options options, size_t length)
{
    begin(options);
    struct disk_file *file = make(disk->root, "db", DISK_REGULAR);
    fill(file, 'a', length, 0);
    assert_int_equal(disk_sync(disk, NULL), 0);
    disk_trace_start(disk);
    return file;
}

/* The loss is torn unless the seed is 0. */
static void lose_power(uint64_t seed)
{
    struct disk_fault fault = {.kind = DISK_POWER_OFF, .torn = seed != 0, .seed = seed};
    struct disk_effect effect;
    assert_int_equal(disk_inject(disk, &fault, &effect), 0);
    disk_trace_read(disk, &trace);
}

static void assert_trace(const char *expected)
{
    struct text text = {0};
    for (size_t i = 0; i < trace.count; i++) {
        const struct disk_trace_entry *entry = &trace.entries[i];
        text_append(&text, "%s%s %s %s", i ? ", " : "", disk_fate_names[entry->fate],
                    disk_trace_kind_names[entry->kind], entry->path);
        if (entry->kind == TRACE_RENAME)
            text_append(&text, " %s", entry->new_path);
        if (entry->kind == TRACE_WRITE)
            text_append(&text, " %" PRIu64 "+%" PRIu64, entry->offset, entry->length);
    }
    assert_string_equal(text_get(&text), expected);
    text_free(&text);
}

static void a_rename_without_a_sync_is_lost(void **state)
{
    (void)state;
    begin_with_file((struct disk_options){0}, 1);
    struct disk_file *next = make(disk->root, "next", DISK_REGULAR);
    fill(next, 'b', 10, 0);
    assert_int_equal(disk_sync(disk, next), 0);
    disk_trace_sync(disk, next, FATE_COMPLETED);
    disk_trace_stamp(disk, 5);
    assert_int_equal(disk_rename(disk, disk->root, "next", disk->root, "db", false), 0);
    assert_true(disk_trace_needs_stamp(disk));
    disk_trace_stamp(disk, 7);
    lose_power(0);
    assert_trace("durable create next, durable write next 0+10, completed sync next, "
                 "lost rename next db");
    assert_int_equal(trace.entries[0].time_ns, 5);
    assert_int_equal(trace.entries[3].time_ns, 7);
}

static void a_file_without_a_durable_name_takes_its_synced_writes_with_it(void **state)
{
    (void)state;
    begin_with_file((struct disk_options){.strict_names = true}, 1);
    struct disk_file *directory = make(disk->root, "wal", DISK_DIRECTORY);
    struct disk_file *log = make(directory, "1", DISK_REGULAR);
    fill(log, 'b', 10, 0);
    assert_int_equal(disk_sync(disk, log), 0);
    assert_int_equal(disk_sync(disk, directory), 0);
    assert_int_equal(disk_unlink(disk, disk->root, "db"), 0);
    lose_power(0);
    assert_trace("lost create wal, lost create wal/1, lost write wal/1 0+10, lost remove db");
}

static void a_rename_is_torn_if_only_one_directory_was_synced(void **state)
{
    (void)state;
    begin_with_file((struct disk_options){.strict_names = true}, 1);
    struct disk_file *directory = make(disk->root, "old", DISK_DIRECTORY);
    assert_int_equal(disk_rename(disk, disk->root, "db", directory, "db", false), 0);
    assert_int_equal(disk_sync(disk, disk->root), 0);
    lose_power(0);
    assert_trace("durable create old, torn rename db old/db");
}

static void a_later_sync_does_not_rescue_the_write_of_a_failed_one(void **state)
{
    (void)state;
    struct disk_file *file = begin_with_file((struct disk_options){0}, 2 * DISK_PAGE);
    fill(file, 'b', DISK_PAGE, 0);
    disk->fault.kind = DISK_FSYNC_ERROR;
    assert_compare(disk_sync(disk, file), <, 0);
    disk_trace_stamp(disk, 5);
    disk->fault.kind = DISK_HEALTHY;
    fill(file, 'b', DISK_PAGE, DISK_PAGE);
    assert_int_equal(disk_sync(disk, file), 0);
    lose_power(0);
    assert_trace("lost write db 0+4096, durable write db 4096+4096");
    assert_int_equal(trace.entries[0].dropped_ns, 5);
    assert_int_equal(trace.entries[1].dropped_ns, 0);
}

static void a_failed_sync_drops_only_the_pages_that_are_not_written_again(void **state)
{
    (void)state;
    struct disk_file *file = begin_with_file((struct disk_options){0}, 0);
    fill(file, 'b', DISK_PAGE + 10, 0);
    fill(file, 'b', 10, DISK_PAGE + 20);
    disk->fault.kind = DISK_FSYNC_ERROR;
    assert_compare(disk_sync(disk, file), <, 0);
    disk_trace_stamp(disk, 5);
    disk->fault.kind = DISK_HEALTHY;
    fill(file, 'b', 10, DISK_PAGE + 30);
    assert_int_equal(disk_sync(disk, file), 0);
    lose_power(0);
    assert_trace("torn write db 0+4106, durable write db 4116+10, durable write db 4126+10");
    assert_true(trace.entries[0].partly_durable && trace.entries[0].leaves_zeros);
    assert_int_equal(trace.entries[0].dropped_ns, 5);
    assert_int_equal(trace.entries[1].dropped_ns, 0);
}

static void a_lost_append_leaves_zeros_only_if_the_size_survives(void **state)
{
    (void)state;
    unsigned outcomes = 0;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct disk_file *file = begin_with_file((struct disk_options){.strict_names = true}, 0);
        fill(file, 'b', 696, 0);
        lose_power(seed);
        assert_false(trace.entries[0].partly_durable);
        if (trace.entries[0].fate != FATE_LOST)
            continue;
        assert_int_equal(trace.entries[0].leaves_zeros, file->size == 696);
        outcomes |= 1U << trace.entries[0].leaves_zeros;
    }
    assert_int_equal(outcomes, 3);

    struct disk_file *file = begin_with_file((struct disk_options){.strict_names = true}, 696);
    disk_resize(disk, file, 0);
    fill(file, 'b', 696, 0);
    lose_power(0);
    assert_trace("lost resize db, lost write db 0+696");
    assert_false(trace.entries[1].leaves_zeros);
}

static void what_the_program_has_discarded_or_not_changed_is_not_lost(void **state)
{
    (void)state;
    struct disk_file *file = begin_with_file((struct disk_options){0}, DISK_PAGE);
    fill(make(disk->root, "tmp", DISK_REGULAR), 'b', 10, 0);
    assert_int_equal(disk_unlink(disk, disk->root, "tmp"), 0);
    fill(file, 'b', 10, 2 * DISK_PAGE);
    disk_resize(disk, file, DISK_PAGE);
    assert_int_equal(disk_sync(disk, disk->root), 0);
    fill(file, 'a', DISK_PAGE, 0);
    disk_resize(disk, file, 3 * DISK_PAGE);
    lose_power(0);
    assert_trace("durable create tmp, obsolete write tmp 0+10, durable remove tmp, "
                 "obsolete write db 8192+10, durable resize db, durable write db 0+4096, "
                 "lost resize db");
}

static void damage_is_no_operation_of_the_program(void **state)
{
    (void)state;
    begin_with_file((struct disk_options){0}, DISK_PAGE);
    disk_inject(disk, &(struct disk_fault){.kind = DISK_CORRUPT}, &(struct disk_effect){0});
    lose_power(0);
    assert_trace("");
}

static void the_work_directory_of_overlayfs_is_hidden(void **state)
{
    (void)state;
    begin((struct disk_options){.is_layered = true});
    struct disk_file *layer = make(disk->root, "root", DISK_DIRECTORY);
    struct disk_file *files = make(layer, "files", DISK_DIRECTORY);
    struct disk_file *work = make(make(layer, "work", DISK_DIRECTORY), "work", DISK_DIRECTORY);
    assert_int_equal(disk_sync(disk, NULL), 0);
    disk_trace_start(disk);
    struct disk_file *copy = make(work, "#1", DISK_REGULAR), *whiteout = make(work, "#2", 0020000);
    fill(copy, 'a', 10, 0);
    assert_int_equal(disk_sync(disk, copy), 0);
    assert_int_equal(disk_rename(disk, work, "#1", files, "copied", false), 0);
    disk_commit_new_name(disk, files, "copied");
    assert_int_equal(disk_link(disk, files, "removed", whiteout), 0);
    lose_power(0);
    assert_trace("durable create copied, lost remove removed");
}

static void the_trace_is_bounded_and_keeps_the_oldest_unsynced_operations(void **state)
{
    (void)state;
    struct disk_file *file = begin_with_file((struct disk_options){0}, 0);
    struct disk_file *log = make(disk->root, "log", DISK_REGULAR);
    for (uint64_t i = 0; i < 1000; i++) {
        fill(log, 'b', 10, 10 * i);
        fill(file, 'b', 10, 10 * i);
        assert_int_equal(disk_sync(disk, file), 0);
    }
    for (uint64_t i = 0; i < 200; i++)
        fill(file, 'c', DISK_PAGE, i * DISK_PAGE);
    lose_power(0);
    assert_int_equal(trace.count, DISK_TRACE_MAX);
    assert_int_equal(trace.omitted, 201 - DISK_TRACE_MAX);
    assert_string_equal(trace.entries[0].path, "log");
    assert_int_equal(trace.entries[0].write_count, 1000);
    assert_int_equal(trace.entries[0].length, 10000);
    assert_int_equal(trace.entries[1].offset, 0);
    assert_int_equal(trace.entries[DISK_TRACE_MAX - 1].offset, 199 * DISK_PAGE);
}

static void check_write(const struct disk_file *file, const struct disk_trace_entry *entry)
{
    unsigned counts[2] = {0};
    for (uint64_t at = entry->offset; at < entry->offset + entry->length;
         at += DISK_SECTOR - at % DISK_SECTOR) {
        char byte = 0;
        disk_read(disk, file, &byte, 1, at);
        counts[byte == 'b']++;
    }
    assert_int_equal(entry->fate == FATE_LOST, !counts[true]);
    assert_int_equal(entry->fate == FATE_TORN, counts[false] && counts[true]);
    assert_int_equal(entry->lost_sectors, entry->fate == FATE_TORN ? counts[false] : 0);
    assert_int_equal(entry->kept_sectors, entry->fate == FATE_TORN ? counts[true] : 0);
}

/* No two operations touch the same bytes or names, so the disk shows what became of each. */
static void do_random_operations(struct disk_file *file, struct random_stream *stream)
{
    uint64_t offset = 0;
    for (int i = 0; i < 12; i++) {
        size_t length = 1 + random_below(random_next(stream), i % 4 ? 5000 : 300000);
        char name[16];
        snprintf(name, sizeof(name), "%d", i);
        make(disk->root, name, DISK_REGULAR);
        fill(file, 'b', length, offset);
        uint64_t choice = random_below(random_next(stream), 16);
        if (choice < 2)
            assert_int_equal(disk_sync(disk, choice ? file : disk->root), 0);
        else if (choice < 4)
            assert_int_equal(disk_sync_range(disk, file, offset, offset + length), 0);
        offset += length + 1;
    }
}

static void every_fate_agrees_with_the_disk(void **state)
{
    (void)state;
    unsigned fates = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct disk_options options = {.strict_names = seed % 2,
                                       .memory_bytes = seed % 3 ? 0 : 100000};
        struct disk_file *file = begin_with_file(options, 400000);
        do_random_operations(file, &(struct random_stream){.key = seed});
        lose_power(seed % 5 ? seed : 0);
        for (const struct disk_trace_entry *entry = trace.entries;
             entry < trace.entries + trace.count; entry++) {
            fates |= 1U << entry->fate;
            if (entry->kind == TRACE_WRITE)
                check_write(file, entry);
            else
                assert_int_equal(entry->fate == FATE_LOST, !disk_lookup(disk->root, entry->path));
        }
    }
    assert_int_equal(fates, 1 << FATE_DURABLE | 1 << FATE_KEPT | 1 << FATE_TORN | 1 << FATE_LOST);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_rename_without_a_sync_is_lost),
        TEST(a_file_without_a_durable_name_takes_its_synced_writes_with_it),
        TEST(a_rename_is_torn_if_only_one_directory_was_synced),
        TEST(a_later_sync_does_not_rescue_the_write_of_a_failed_one),
        TEST(a_failed_sync_drops_only_the_pages_that_are_not_written_again),
        TEST(a_lost_append_leaves_zeros_only_if_the_size_survives),
        TEST(what_the_program_has_discarded_or_not_changed_is_not_lost),
        TEST(damage_is_no_operation_of_the_program),
        TEST(the_work_directory_of_overlayfs_is_hidden),
        TEST(the_trace_is_bounded_and_keeps_the_oldest_unsynced_operations),
        TEST(every_fate_agrees_with_the_disk),
    };
    return cmocka_run_group_tests_name("trace of a disk", tests, NULL, NULL);
}
