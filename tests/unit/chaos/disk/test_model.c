/* The rules of the disk model, one at a time. test_model_random.c combines them. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/disk/model.h"

static struct disk *disk;
static struct disk_effect effect;

static int tear_down(void **state)
{
    (void)state;
    disk_free(disk);
    disk = NULL;
    return 0;
}

static void begin(bool strict)
{
    disk_free(disk);
    disk = disk_create(&(struct disk_options){strict, DISK_MEMORY_DEFAULT, false}, NULL);
}

static struct disk_file *make(struct disk_file *directory, const char *name, uint32_t type)
{
    struct disk_file *file = NULL;
    assert_int_equal(disk_make(disk, directory, name, type, &file), 0);
    return file;
}

static int fill(struct disk_file *file, char letter, size_t length, uint64_t offset)
{
    static char bytes[4 * DISK_PAGE];
    memset(bytes, letter, length);
    return disk_write(disk, file, bytes, length, offset);
}

/* Creates a file in the root that has `length` durable bytes. */
static struct disk_file *make_synced(const char *name, size_t length)
{
    struct disk_file *file = make(disk->root, name, DISK_REGULAR);
    assert_int_equal(fill(file, 'a', length, 0), 0);
    assert_int_equal(disk_sync(disk, file), 0);
    assert_int_equal(disk_sync(disk, disk->root), 0);
    return file;
}

static char byte_at(const struct disk_file *file, uint64_t offset)
{
    char byte = 0;
    assert_int_equal(disk_read(disk, file, &byte, 1, offset), 1);
    return byte;
}

#define inject(...)                                                                                \
    assert_int_equal(disk_inject(disk, &(struct disk_fault){__VA_ARGS__}, &effect), 0)

static void assert_effect(enum disk_fault_kind kind, const char *expected)
{
    struct text text = {0};
    disk_effect_format(&effect, kind, &text);
    assert_string_equal(text_get(&text), expected);
    text_free(&text);
}

static void a_power_loss_reports_what_each_file_lost(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *data = make(disk->root, "data", DISK_DIRECTORY);
    struct disk_file *log = make(data, "wal", DISK_REGULAR), *meta = make_synced("meta", 20);
    fill(meta, 'b', 1, 3);
    fill(log, 'b', 5000, 0);
    fill(make(data, "new", DISK_REGULAR), 'b', 7, 0);
    inject(.kind = DISK_POWER_OFF);
    assert_effect(DISK_POWER_OFF, "lost 5000 bytes of data/wal, 7 bytes of data/new and 1 byte of "
                                  "meta; the power loss undid the changes to 1 name");
    assert_int_equal(log->size, 0);
    assert_null(disk_lookup(data, "new"));
    make_synced("safe", 9);
    inject(.kind = DISK_POWER_OFF);
    assert_effect(DISK_POWER_OFF, "lost no data after writing 9 bytes");

    for (char name[] = "1"; name[0] <= '9'; name[0]++)
        fill(make(disk->root, name, DISK_REGULAR), 'b', (size_t)name[0] - '0', 0);
    assert_int_equal(disk_sync(disk, disk->root), 0);
    inject(.kind = DISK_POWER_OFF);
    assert_effect(DISK_POWER_OFF,
                  "lost 9 bytes of 9, 8 bytes of 8, 7 bytes of 7, 6 bytes of 6, 5 bytes of 5, 4 "
                  "bytes of 4, 3 bytes of 3, 2 bytes of 2 and 1 byte of 1 other file");
}

static void replacing_a_file_without_fsync_is_safe_only_on_ext4(void **state)
{
    (void)state;
    for (int strict = 0; strict < 2; strict++) {
        begin(strict);
        make_synced("state", 5);
        fill(make(disk->root, "new", DISK_REGULAR), 'b', 8, 0);
        assert_int_equal(disk_rename(disk, disk->root, "new", disk->root, "state", false), 0);
        assert_int_equal(disk_sync(disk, disk->root), 0);
        inject(.kind = DISK_POWER_OFF);
        assert_int_equal(disk_lookup(disk->root, "state")->size, strict ? 0 : 8);
    }
}

static void any_sync_keeps_a_new_size_only_on_ext4(void **state)
{
    (void)state;
    for (int strict = 0; strict < 2; strict++) {
        begin(strict);
        struct disk_file *log = make_synced("log", 9), *table = make_synced("table", 1);
        disk_resize(disk, log, 4);
        disk_resize(disk, table, 100);
        assert_int_equal(disk_sync(disk, disk->root), 0);
        fill(log, 'b', 1, 4);
        assert_int_equal(disk_sync(disk, disk->root), 0);
        inject(.kind = DISK_POWER_OFF);
        assert_int_equal(log->size, strict ? 9 : 4);
        assert_int_equal(table->size, strict ? 1 : 100);
    }
}

static void a_moved_directory_survives_in_one_place(void **state)
{
    (void)state;
    begin(true);
    struct disk_file *outer = make(disk->root, "outer", DISK_DIRECTORY);
    struct disk_file *inner = make(outer, "inner", DISK_DIRECTORY);
    assert_int_equal(disk_sync(disk, NULL), 0);
    assert_int_equal(disk_rename(disk, outer, "inner", disk->root, "inner", false), 0);
    assert_int_equal(disk_rename(disk, disk->root, "outer", inner, "outer", false), 0);
    assert_int_equal(disk_sync(disk, inner),
                     0); /* Each of the two is now durable inside the other. */
    inject(.kind = DISK_POWER_OFF);
    assert_ptr_equal(disk_lookup(disk_lookup(disk->root, "outer"), "inner"), inner);
    assert_null(disk_lookup(inner, "outer"));
}

static void an_open_file_survives_being_unlinked(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *file = make(disk->root, "temporary", DISK_REGULAR);
    uint64_t number = file->number;
    file->holds++;
    fill(file, 'a', 1, 0);
    assert_int_equal(disk_unlink(disk, disk->root, "temporary"), 0);
    assert_int_equal(byte_at(file, 0), 'a');
    disk_release(disk, file, 1);
    assert_null(disk->files[number]);
    assert_int_equal(disk->cached_bytes, 0);
}

static void a_removed_directory_frees_the_files_that_were_durable_in_it(void **state)
{
    (void)state;
    begin(true);
    struct disk_file *directory = make(disk->root, "old", DISK_DIRECTORY);
    uint64_t number = make(directory, "file", DISK_REGULAR)->number;
    assert_int_equal(disk_sync(disk, NULL), 0);
    assert_int_equal(disk_unlink(disk, directory, "file"), 0);
    assert_int_equal(disk_unlink(disk, disk->root, "old"), 0);
    assert_non_null(disk->files[number]);
    assert_int_equal(disk_sync(disk, disk->root), 0);
    assert_null(disk->files[number]);
}

static void a_full_disk_refuses_only_what_needs_space(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *file = make_synced("log", 10), *other = NULL;
    assert_int_equal(disk_reserve(disk, file, 20), 0);
    disk_resize(disk, file, 100);
    inject(.kind = DISK_FULL);
    assert_int_equal(fill(file, 'b', 20, 0), 0);
    assert_int_equal(fill(file, 'b', 1, 20), -ENOSPC);
    assert_int_equal(disk_make(disk, disk->root, "new", DISK_REGULAR, &other), -ENOSPC);
    assert_null(disk_lookup(disk->root, "new"));
    assert_int_equal(disk->counters.affected, 2);
    inject(.kind = DISK_HEALTHY);
    assert_int_equal(fill(file, 'b', 1, 20), 0);
}

static void the_seed_chooses_a_share_of_the_operations(void **state)
{
    (void)state;
    enum { WRITES = 1000 };
    int results[3][WRITES];
    begin(false);
    struct disk_file *file = make_synced("log", 1);
    for (unsigned round = 0; round < 3; round++) {
        inject(.kind = DISK_WRITE_ERROR, .probability_ppb = 200000000, .seed = 1 + round / 2);
        for (size_t i = 0; i < WRITES; i++)
            results[round][i] = fill(file, 'b', 1, 0);
        assert_in_range(disk->counters.affected, 160, 240);
    }
    assert_memory_equal(results[0], results[1], sizeof(results[0]));
    assert_memory_not_equal(results[0], results[2], sizeof(results[0]));
}

static void a_fault_affects_only_files_that_match_its_pattern(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *log = make_synced("1.wal", 1), *other = make_synced("db", 1);
    inject(.kind = DISK_WRITE_ERROR, .path = "*.wal");
    assert_int_equal(fill(log, 'b', 1, 0), -EIO);
    assert_int_equal(fill(other, 'b', 1, 0), 0);
    inject(.kind = DISK_HEALTHY);
    fill(log, 'b', 1, 0);
    inject(.kind = DISK_POWER_OFF, .path = "*.wal");
    assert_int_equal(byte_at(log, 0), 'a');
    assert_int_equal(byte_at(other, 0), 'b');
    assert_false(effect.missed);
    fill(log, 'b', 1, 0);
    inject(.kind = DISK_POWER_OFF, .path = "*.misspelled");
    assert_true(effect.missed);
    assert_effect(DISK_POWER_OFF, "wrote to no file that matches the path");
}

static void a_second_fsync_does_not_save_what_the_first_one_lost(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *file = make_synced("log", 10);
    fill(file, 'b', 10, 0);
    inject(.kind = DISK_FSYNC_ERROR);
    assert_int_equal(disk_sync(disk, file), -EIO);
    inject(.kind = DISK_HEALTHY);
    assert_int_equal(disk_sync(disk, file), 0);
    assert_int_equal(byte_at(file, 0), 'b');
    inject(.kind = DISK_POWER_OFF);
    assert_int_equal(byte_at(file, 0), 'a');
    assert_int_equal(effect.bytes, 10);
}

/* Overwrites four sectors and appends four. Returns a bit for each one that survives. */
static unsigned tear(bool strict, uint64_t seed)
{
    begin(strict);
    struct disk_file *file = make_synced("log", DISK_PAGE / 2);
    fill(file, 'b', DISK_PAGE, 0);
    inject(.kind = DISK_POWER_OFF, .torn = true, .seed = seed);
    unsigned survivors = 0;
    for (uint64_t offset = 0; offset < file->size; offset += DISK_SECTOR) {
        assert_int_equal(byte_at(file, offset), byte_at(file, offset + DISK_SECTOR - 1));
        survivors |= (unsigned)(byte_at(file, offset) == 'b') << offset / DISK_SECTOR;
    }
    assert_int_equal(effect.torn_sectors, __builtin_popcount(survivors));
    assert_int_equal(effect.bytes, DISK_PAGE - effect.torn_sectors * DISK_SECTOR);
    return survivors;
}

static void the_seed_chooses_the_torn_sectors(void **state)
{
    (void)state;
    unsigned overwrites = 0, appends[2] = {0}; /* Each has a bit for every pattern of survivors. */
    for (uint64_t seed = 0; seed < 600; seed++) {
        assert_int_equal(tear(false, seed), tear(false, seed));
        overwrites |= 1U << (tear(false, seed) & 15);
        for (int strict = 0; strict < 2; strict++)
            appends[strict] |= 1U << (tear(strict, seed) >> 4);
    }
    assert_int_equal(overwrites, 0xffff);
    assert_int_equal(appends[0], 1 << 0 | 1 << 1 | 1 << 3 | 1 << 7 | 1 << 15); /* only prefixes */
    assert_int_equal(appends[1], 0xffff);
}

static void damage_is_durable_and_hits_the_data_of_a_preallocated_file(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *file = make_synced("wal", 1000), *other = make_synced("db", 1000);
    disk_resize(disk, file, 1 << 20);
    inject(.kind = DISK_WRITE_ERROR);
    inject(.kind = DISK_CORRUPT, .path = "wal", .bytes = 2, .seed = 1);
    uint64_t offset = effect.files[0].offset;
    assert_compare(offset, <, 1000);
    inject(.kind = DISK_TRUNCATE, .path = "db", .bytes = 100);
    assert_effect(DISK_TRUNCATE, "lost 100 bytes of db from offset 900");
    inject(.kind = DISK_CORRUPT, .path = "missing");
    assert_effect(DISK_CORRUPT, "has no matching file that contains data");
    assert_int_equal(disk->counters.affected, 0);
    inject(.kind = DISK_POWER_OFF);
    assert_int_equal(other->size, 900);
    for (uint64_t i = 0; i < 3000; i++)
        assert_int_equal(byte_at(file, i),
                         (char)((i < 1000 ? 'a' : 0) ^ (i - offset < 2 ? -1 : 0)));
    disk_resize(disk, other, 5000);
    inject(.kind = DISK_TRUNCATE, .path = "db", .bytes = 3);
    assert_effect(DISK_TRUNCATE, "lost 4103 bytes of db from offset 897");
    disk_resize(disk, other, 899);
    inject(.kind = DISK_TRUNCATE, .path = "db", .bytes = 3);
    assert_effect(DISK_TRUNCATE, "lost 3 bytes of db from offset 896");
}

static void a_rewritten_file_is_written_back_only_after_it_is_closed(void **state)
{
    (void)state;
    for (int closes = 0; closes < 2; closes++) {
        begin(false);
        struct disk_file *file = make_synced("state", 5);
        disk_resize(disk, file, 0);
        fill(file, 'b', 8, 0);
        if (closes)
            disk_close(disk, file);
        assert_int_equal(disk_sync(disk, disk->root), 0);
        inject(.kind = DISK_POWER_OFF);
        assert_int_equal(file->size, closes ? 8 : 0);
    }
}

static void a_synchronous_write_keeps_only_its_own_pages(void **state)
{
    (void)state;
    begin(false);
    struct disk_file *file = make_synced("db", 1);
    fill(file, 'b', 3 * DISK_PAGE, 0);
    assert_int_equal(disk_sync_range(disk, file, DISK_PAGE + 1, DISK_PAGE + 2), 0);
    inject(.kind = DISK_POWER_OFF);
    assert_int_equal(byte_at(file, 0), 'a');
    assert_int_equal(byte_at(file, DISK_PAGE), 'b');
    assert_int_equal(file->size, 2 * DISK_PAGE);
}

static void only_strict_names_survive_out_of_order(void **state)
{
    (void)state;
    enum { NEITHER = 1, OLD = 2, NEW = 4, BOTH = 8 };
    static const unsigned expected[] = {OLD | NEW, NEITHER | OLD | NEW | BOTH};
    for (unsigned rules = 0; rules < 2; rules++) {
        unsigned seen = 0;
        for (uint64_t seed = 0; seed < 50; seed++) {
            begin(rules);
            make_synced("old", 1);
            make(disk->root, "new", DISK_REGULAR);
            assert_int_equal(disk_unlink(disk, disk->root, "old"), 0);
            inject(.kind = DISK_POWER_OFF, .torn = true, .seed = seed);
            seen |= 1U << (!!disk_lookup(disk->root, "old") + 2 * !!disk_lookup(disk->root, "new"));
        }
        assert_int_equal(seen, expected[rules]);
    }
}

static void a_large_directory_can_be_synced_after_every_change(void **state)
{
    (void)state;
    enum { FILES = 100000 }; /* At a quadratic cost, this would exceed the test's time limit. */
    char name[16];
    begin(true);
    for (int i = 0; i < FILES; i++) {
        snprintf(name, sizeof(name), "%d", i);
        make_synced(name, 1);
        snprintf(name, sizeof(name), "%d", i / 2);
        if (i % 2)
            assert_int_equal(disk_unlink(disk, disk->root, name), 0);
        assert_int_equal(disk_sync(disk, NULL), 0);
    }
    inject(.kind = DISK_POWER_OFF);
    assert_int_equal(disk->root->name_count, FILES / 2);
    assert_int_equal(disk->root->entry_count, FILES / 2 + 1);
    for (int i = 0; i < FILES; i++) {
        snprintf(name, sizeof(name), "%d", i);
        assert_int_equal(disk_lookup(disk->root, name) != NULL, i >= FILES / 2);
    }
}

static unsigned medium_reads;

static int count_read(uint64_t number, void *bytes, size_t length, uint64_t offset)
{
    (void)number, (void)offset;
    memset(bytes, 'm', length);
    medium_reads++;
    return 0;
}

static int ignore_write(uint64_t number, const void *bytes, size_t length, uint64_t offset)
{
    (void)number, (void)bytes, (void)length, (void)offset;
    return 0;
}

static void ignore_removal(uint64_t number)
{
    (void)number;
}

static void a_log_that_syncs_every_write_reads_each_page_once(void **state)
{
    (void)state;
    static const struct disk_medium medium = {
        .read = count_read, .write = ignore_write, .remove = ignore_removal};
    disk = disk_create(&(struct disk_options){false, DISK_MEMORY_DEFAULT, false}, &medium);
    struct disk_file *log = make(disk->root, "log", DISK_REGULAR);
    struct disk_file *other = make(disk->root, "other", DISK_REGULAR);
    disk_adopt(log, 2 * DISK_PAGE);
    disk_adopt(other, 2 * DISK_PAGE);
    assert_int_equal(disk_sync(disk, NULL), 0);
    for (uint64_t offset = 0; offset < 2 * DISK_PAGE; offset += 64) {
        assert_int_equal(fill(log, 'a', 64, offset), 0);
        assert_int_equal(disk_sync(disk, log), 0);
    }
    assert_int_equal(medium_reads, 2);
    assert_int_equal(fill(other, 'b', 1, DISK_PAGE), 0);
    assert_int_equal(byte_at(other, DISK_PAGE + 1), 'm');
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_power_loss_reports_what_each_file_lost),
        TEST(replacing_a_file_without_fsync_is_safe_only_on_ext4),
        TEST(any_sync_keeps_a_new_size_only_on_ext4),
        TEST(a_moved_directory_survives_in_one_place),
        TEST(an_open_file_survives_being_unlinked),
        TEST(a_removed_directory_frees_the_files_that_were_durable_in_it),
        TEST(a_full_disk_refuses_only_what_needs_space),
        TEST(the_seed_chooses_a_share_of_the_operations),
        TEST(a_fault_affects_only_files_that_match_its_pattern),
        TEST(a_second_fsync_does_not_save_what_the_first_one_lost),
        TEST(the_seed_chooses_the_torn_sectors),
        TEST(damage_is_durable_and_hits_the_data_of_a_preallocated_file),
        TEST(a_rewritten_file_is_written_back_only_after_it_is_closed),
        TEST(a_synchronous_write_keeps_only_its_own_pages),
        TEST(only_strict_names_survive_out_of_order),
        TEST(a_large_directory_can_be_synced_after_every_change),
        TEST(a_log_that_syncs_every_write_reads_each_page_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
