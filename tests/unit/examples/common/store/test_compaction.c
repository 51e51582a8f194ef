/* Tests the two log files, checkpoints and the migration, in a real directory. The power losses are
 * in tests/sim/examples/raftkv/test_snapshot_crashes.c. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "examples/common/store/store.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"

static struct fixture {
    char directory[32];
    struct store *store;
    struct store_report report;
    struct error error;
    uint64_t incarnation;
    char loaded[256]; /* It lists what the visitor has received. */
} fixture;

#define NOTE(...)                                                                                  \
    snprintf(strchr(fixture.loaded, 0), sizeof(fixture.loaded) - strlen(fixture.loaded),           \
             __VA_ARGS__)

static int take_hard_state(void *context, uint64_t term, uint8_t vote)
{
    (void)context;
    NOTE("term %d vote %d:", (int)term, vote);
    return 0;
}

static int take_entry(void *context, uint64_t index, const struct store_entry *entry)
{
    (void)context;
    NOTE(" %d/%d%s", (int)index, (int)entry->term, entry->is_membership ? "m" : "");
    return 0;
}

static int take_snapshot(void *context, const uint8_t *bytes, size_t size,
                         struct store_position *position, struct error *error)
{
    (void)context;
    (void)error;
    assert_int_equal(size, sizeof(*position));
    memcpy(position, bytes, size);
    NOTE("snapshot %d ", (int)position->index);
    return 0;
}

static const char *path_of(const char *name)
{
    static char path[64];
    snprintf(path, sizeof(path), "%s/%s", fixture.directory, name);
    return path;
}

static int reopen(void)
{
    const struct store_visitor visitor = {.hard_state = take_hard_state,
                                          .entry = take_entry,
                                          .snapshot = take_snapshot,
                                          .incarnation = fixture.incarnation};
    store_close(fixture.store);
    fixture.store = NULL;
    fixture.loaded[0] = '\0';
    fixture.error = (struct error){0};
    return store_open(fixture.directory, "n1", "n1,n2", &visitor, &fixture.store, &fixture.report,
                      &fixture.error);
}

#define EXPECT_LOADED(text)                                                                        \
    do {                                                                                           \
        assert_int_equal(reopen(), 0);                                                             \
        assert_string_equal(fixture.loaded, text);                                                 \
    } while (0)
#define EXPECT_REFUSED(code, text)                                                                 \
    do {                                                                                           \
        assert_int_equal(reopen(), code);                                                          \
        assert_non_null(strstr(fixture.error.message, text));                                      \
    } while (0)

static void put(const char *name, const char *mode, long offset, const void *bytes, size_t length)
{
    FILE *file = fopen(path_of(name), mode);
    assert_non_null(file);
    assert_int_equal(fseek(file, offset, offset < 0 ? SEEK_END : SEEK_SET), 0);
    assert_int_equal(fwrite(bytes, 1, length, file), length);
    assert_int_equal(fclose(file), 0);
}

static void put_snapshot(uint64_t index, uint64_t term)
{
    const struct store_position position = {index, term};
    put("snapshot", "w", 0, &position, sizeof(position));
}

static long size_of(const char *name)
{
    struct stat status;
    return stat(path_of(name), &status) ? -1 : status.st_size;
}

/* Stores one batch that replaces the log from `first` on. */
static void store(uint64_t first, uint64_t last, uint64_t term)
{
    store_add_truncation(fixture.store, first);
    for (uint64_t index = first; index <= last; index++)
        store_add_entry(fixture.store, index, &(struct store_entry){.term = term});
    assert_int_equal(store_sync(fixture.store, &fixture.error), 0);
}

static void rotate(void)
{
    assert_int_equal(store_rotate(fixture.store, &fixture.error), 0);
}

/* Returns whether the older file could be emptied. */
static bool compact(uint64_t index, uint64_t term, uint64_t last_index)
{
    struct store_job job;
    put_snapshot(index, term);
    assert_int_equal(store_checkpoint(fixture.store, index, last_index, &fixture.error), 0);
    if (!store_begin_recycling(fixture.store, &job))
        return false;
    while (!store_job_step(&job))
        continue;
    assert_int_equal(job.code, 0);
    store_end_recycling(fixture.store);
    return true;
}

static void remove_files(void)
{
    static const char *const names[] = {"identity", "log", "log.2", "snapshot"};
    for (size_t i = 0; i < 4; i++)
        unlink(path_of(names[i]));
}

/* Each test begins with the entries 1 to 4 of term 1, in format 1. */
static int set_up(void **state)
{
    (void)state;
    fixture = (struct fixture){.directory = "/tmp/store-XXXXXX"};
    assert_non_null(files_begin(fixture.directory));
    assert_int_equal(reopen(), 0);
    store_add_hard_state(fixture.store, 7, 1);
    store(1, 2, 1);
    store(3, 4, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    store_close(fixture.store);
    if (files_are_kept())
        return 0;
    remove_files();
    return rmdir(fixture.directory);
}

static void the_first_membership_entry_migrates_the_directory(void **state)
{
    (void)state;
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1");
    assert_int_equal(size_of("log.2"), -1);
    assert_int_equal(size_of("identity"), strlen("raftkv 1\nnode n1\ncluster n1,n2\n"));
    store_add_entry(fixture.store, 5, &(struct store_entry){2, (const uint8_t *)"x", 1, true});
    store(6, 6, 2);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2m 6/2");
    assert_int_equal(unlink(path_of("log.2")), 0);
    EXPECT_REFUSED(-ENOENT, "log.2 is missing");
    put("identity", "r+", 7, "3", 1);
    EXPECT_REFUSED(-EPERM, "has format 3, which needs a newer version");
}

static void only_a_new_directory_records_the_given_incarnation(void **state)
{
    (void)state;
    fixture.incarnation = UINT64_MAX;
    assert_int_equal(reopen(), 0);
    assert_int_equal(fixture.report.incarnation, 0);
    remove_files();
    EXPECT_LOADED("");
    assert_true(fixture.report.incarnation == UINT64_MAX);
    fixture.incarnation = 5;
    EXPECT_LOADED("");
    assert_true(fixture.report.incarnation == UINT64_MAX);
}

static void compaction_alternates_between_the_two_log_files(void **state)
{
    (void)state;
    uint64_t needed;
    rotate();
    store(5, 6, 2);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2 6/2");
    assert_true(store_is_rotated(fixture.store, &needed));
    assert_int_equal(needed, 4);
    assert_false(compact(3, 1, 6));
    assert_true(compact(5, 2, 6));
    assert_int_equal(size_of("log"), 20);
    EXPECT_LOADED("snapshot 5 term 7 vote 1: 6/2");
    rotate();
    store(7, 8, 2);
    EXPECT_LOADED("snapshot 5 term 7 vote 1: 6/2 7/2 8/2");
    assert_true(compact(8, 2, 8));
    assert_int_equal(size_of("log.2"), 20);
    assert_int_equal(store_log_bytes(fixture.store), size_of("log") + 20);
    EXPECT_LOADED("snapshot 8 term 7 vote 1:");
}

static void a_truncation_can_reach_into_the_older_file(void **state)
{
    (void)state;
    rotate();
    store(5, 6, 1);
    store(2, 2, 3);
    assert_true(compact(2, 3, 2));
    store(3, 3, 3);
    EXPECT_LOADED("snapshot 2 term 7 vote 1: 3/3");
}

static void a_snapshot_without_its_checkpoint_keeps_only_a_matching_log(void **state)
{
    (void)state;
    rotate();
    put_snapshot(2, 1);
    EXPECT_LOADED("snapshot 2 term 7 vote 1: 3/1 4/1");
    put_snapshot(3, 2);
    EXPECT_LOADED("snapshot 3 term 7 vote 1:");
    store(4, 4, 2);
    EXPECT_LOADED("snapshot 3 term 7 vote 1: 4/2");
    put_snapshot(9, 2);
    EXPECT_LOADED("snapshot 9 term 7 vote 1:");
    store(10, 10, 2);
    EXPECT_LOADED("snapshot 9 term 7 vote 1: 10/2");
}

static void a_lost_or_outdated_snapshot_is_refused(void **state)
{
    (void)state;
    rotate();
    assert_true(compact(4, 1, 4));
    put_snapshot(3, 1);
    EXPECT_REFUSED(-EBADMSG, "snapshot is missing or outdated");
    assert_int_equal(unlink(path_of("snapshot")), 0);
    EXPECT_REFUSED(-EBADMSG, "needs the snapshot at index 4");
    put_snapshot(4, 1);
    assert_int_equal(unlink(path_of("identity")), 0);
    EXPECT_REFUSED(-EPERM, "identity is missing");
}

static void the_older_file_cannot_have_a_torn_tail(void **state)
{
    (void)state;
    rotate();
    store(5, 5, 1);
    long size = size_of("log");
    put("log", "r+", -1, "x", 1);
    EXPECT_REFUSED(-EBADMSG, "a valid one follows at offset 20 of the other log file");
    assert_int_equal(size_of("log"), size);
    assert_int_equal(truncate(path_of("log"), 20), 0);
    EXPECT_REFUSED(-EBADMSG, "the beginning of the log is damaged or missing");
}

static void the_only_copy_of_the_hard_state_is_never_cut_off(void **state)
{
    (void)state;
    rotate();
    assert_true(compact(4, 1, 4));
    put("log.2", "r+", -1, "x", 1);
    EXPECT_REFUSED(-EBADMSG, "the beginning of the log is damaged or missing");
}

static void the_first_batch_of_the_newer_file_can_be_torn(void **state)
{
    (void)state;
    rotate();
    store(5, 5, 1);
    put("log.2", "r+", -1, "x", 1);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1");
    assert_int_equal(fixture.report.torn_at, 20);
    store(5, 5, 2);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2");
}

/* Fills the log beyond the size from which it is padded, and returns the size of its data. */
static long grow_and_pad(void)
{
    store(5, 500, 1);
    store(5, 5, 2);
    assert_compare(size_of("log"), >, 1000 + (long)store_log_bytes(fixture.store));
    return (long)store_log_bytes(fixture.store);
}

static void padding_is_not_reported_as_a_torn_write(void **state)
{
    (void)state;
    long end = grow_and_pad(), padded = size_of("log");
    store_close(fixture.store);
    fixture.store = NULL;
    assert_int_equal(size_of("log"), end);
    assert_int_equal(truncate(path_of("log"), padded), 0); /* A crash would have left this. */
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2");
    assert_int_equal(fixture.report.torn_at, 0);
    assert_int_equal(size_of("log"), end);

    store(6, 6, 2);
    long size = size_of("log");
    end = (long)store_log_bytes(fixture.store);
    store(7, 7, 2);
    assert_int_equal(size_of("log"), size);
    put("log", "r+", end, "\0\0\0\0", 4);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2 6/2");
    assert_int_equal(fixture.report.torn_at, end);
}

static void the_older_file_has_no_padding(void **state)
{
    (void)state;
    long end = grow_and_pad();
    rotate();
    assert_int_equal(size_of("log"), end);
    store(6, 6, 2);
    EXPECT_LOADED("term 7 vote 1: 1/1 2/1 3/1 4/1 5/2 6/2");
}

#define STORE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(the_first_membership_entry_migrates_the_directory),
        STORE_TEST(only_a_new_directory_records_the_given_incarnation),
        STORE_TEST(compaction_alternates_between_the_two_log_files),
        STORE_TEST(a_truncation_can_reach_into_the_older_file),
        STORE_TEST(a_snapshot_without_its_checkpoint_keeps_only_a_matching_log),
        STORE_TEST(a_lost_or_outdated_snapshot_is_refused),
        STORE_TEST(the_older_file_cannot_have_a_torn_tail),
        STORE_TEST(the_only_copy_of_the_hard_state_is_never_cut_off),
        STORE_TEST(the_first_batch_of_the_newer_file_can_be_torn),
        STORE_TEST(padding_is_not_reported_as_a_torn_write),
        STORE_TEST(the_older_file_has_no_padding),
    };
    return cmocka_run_group_tests_name("examples/common/store/compaction", tests, NULL, NULL);
}
