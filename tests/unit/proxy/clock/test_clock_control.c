/* Tests the clock page's file and arithmetic, and that readers never see a partial change. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/clock/clock_control.h"

#define SECOND INT64_C(1000000000)

struct fixture {
    char directory[64];
    char path[96];
    struct clock_page_file *file;
    struct clock_page *page; /* a mapping like that of a node's process, but writable */
};

static struct clock_page *map_page(const char *path)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    void *page = mmap(NULL, CLOCK_PAGE_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    assert_true(page != MAP_FAILED);
    return page;
}

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/sever-clock-XXXXXX");
    if (!mkdtemp(fixture->directory))
        return -1;
    snprintf(fixture->path, sizeof(fixture->path), "%s/n1.clock", fixture->directory);
    *state = fixture;
    struct error error;
    if (clock_page_create(AT_FDCWD, fixture->path, &fixture->file, &error))
        return -1;
    fixture->page = map_page(fixture->path);
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    clock_page_destroy(fixture->file, AT_FDCWD, fixture->path);
    munmap(fixture->page, CLOCK_PAGE_SIZE);
    int result = rmdir(fixture->directory);
    free(fixture);
    return result;
}

static void set_clock(struct clock_page_file *file, int64_t offset_ns, int64_t drift_ppb,
                      int64_t now_ns)
{
    clock_page_set(file, &(struct clock_rule){.offset_ns = offset_ns, .drift_ppb = drift_ppb},
                   now_ns);
}

static int64_t shift_at(const struct clock_page *page, int64_t now_ns)
{
    struct clock_shift shift = clock_page_read(page);
    return clock_shift_at(&shift, now_ns);
}

static void test_a_new_clock_page_is_readable_and_has_no_skew(void **state)
{
    struct fixture *fixture = *state;
    struct stat status;
    assert_int_equal(stat(fixture->path, &status), 0);
    assert_int_equal(status.st_size, CLOCK_PAGE_SIZE);
    assert_int_equal(status.st_mode & 07777, 0644);
    assert_int_equal(fixture->page->magic, CLOCK_PAGE_MAGIC);
    assert_int_equal(shift_at(fixture->page, 0), 0);
    assert_int_equal(shift_at(fixture->page, INT64_MAX), 0);
}

static void test_the_page_is_readable_regardless_of_the_umask(void **state)
{
    struct fixture *fixture = *state;
    char path[128];
    snprintf(path, sizeof(path), "%s/n2.clock", fixture->directory);
    mode_t before = umask(0077);
    struct clock_page_file *file;
    struct error error;
    assert_int_equal(clock_page_create(AT_FDCWD, path, &file, &error), 0);
    umask(before);
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(status.st_mode & 07777, 0644);
    clock_page_destroy(file, AT_FDCWD, path);
    assert_int_equal(stat(path, &status), -1);
}

static void test_setting_an_offset_steps_the_clock(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    set_clock(file, 2000000, 0, 100);
    assert_int_equal(shift_at(page, 100), 2000000);
    assert_int_equal(shift_at(page, INT64_MAX), 2000000);
    set_clock(file, -SECOND, 0, 200);
    assert_int_equal(shift_at(page, 200), -SECOND);
}

static void test_drift_accumulates_over_time(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    set_clock(file, 0, 50000, 7 * SECOND); /* 50 ppm */
    assert_int_equal(shift_at(page, 7 * SECOND), 0);
    assert_int_equal(shift_at(page, 8 * SECOND), 50000);
    assert_int_equal(shift_at(page, 7 * SECOND + SECOND / 2), 25000);
    assert_int_equal(shift_at(page, 7 * SECOND + 86400 * SECOND), 86400 * INT64_C(50000));
    /* A reader may have read the real clock just before the change. */
    assert_int_equal(shift_at(page, 7 * SECOND - 1000000), -50);
}

static void test_a_change_of_drift_does_not_step_the_clock(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    set_clock(file, 2000000, 0, 0);
    set_clock(file, 2000000, 50000, 10 * SECOND);
    assert_int_equal(shift_at(page, 10 * SECOND), 2000000);
    set_clock(file, 2000000, 0, 110 * SECOND);
    assert_int_equal(shift_at(page, 110 * SECOND), 7000000);
    assert_int_equal(shift_at(page, 1000 * SECOND), 7000000);
    set_clock(file, 3000000, 0, 200 * SECOND);
    assert_int_equal(shift_at(page, 200 * SECOND), 8000000);
    set_clock(file, 3000000, -100000, 300 * SECOND);
    assert_int_equal(shift_at(page, 310 * SECOND), 7000000);
    set_clock(file, 0, 0, 400 * SECOND);
    assert_int_equal(shift_at(page, 400 * SECOND), 0);
    set_clock(file, 1000, 0, 500 * SECOND);
    assert_int_equal(shift_at(page, 500 * SECOND), 1000);
}

static void test_setting_the_same_rule_again_changes_nothing(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    set_clock(file, 5, 1000000, SECOND);
    struct clock_shift before = clock_page_read(page);
    uint32_t sequence = page->sequence;
    set_clock(file, 5, 1000000, 50 * SECOND);
    struct clock_shift after = clock_page_read(page);
    assert_int_equal(before.since_ns, after.since_ns);
    assert_int_equal(sequence, page->sequence);
}

static void test_extreme_shifts_saturate(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    set_clock(file, INT64_MAX, SECOND, 0);
    assert_int_equal(shift_at(page, INT64_MAX), INT64_MAX);
    set_clock(file, INT64_MAX, 0, INT64_MAX);
    set_clock(file, 0, 0, 0);
    assert_int_equal(shift_at(page, INT64_MAX), 0);
    set_clock(file, INT64_MIN, -SECOND, 0);
    assert_int_equal(shift_at(page, INT64_MAX), INT64_MIN);
}

/* Over random changes, the shifted clock jumps only by the requested change of the offset. */
static void test_only_offset_changes_step_the_clock(void **state)
{
    struct clock_page_file *file = ((struct fixture *)*state)->file;
    const struct clock_page *page = ((struct fixture *)*state)->page;
    uint64_t random = 88172645463325252u;
    int64_t requested = 0, now = 0;
    for (int i = 0; i < 20000; i++) {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        int64_t offset = 1 + (int64_t)(random % 7200000000000u) - 3600000000000;
        int64_t drift = (int64_t)((random >> 20) % 2000001) - 1000000;
        if (random % 3 == 0)
            offset = requested;
        now += (int64_t)(random % 5000000000u);
        int64_t before = shift_at(page, now);
        set_clock(file, offset, drift, now);
        if (offset == 0 && drift == 0)
            assert_int_equal(shift_at(page, now), 0);
        else
            assert_int_equal(shift_at(page, now) - before, offset - requested);
        requested = offset;
    }
}

static void test_real_interval_inverts_the_drift(void **state)
{
    (void)state;
    struct clock_shift shift = {0};
    assert_int_equal(clock_shift_real_interval(&shift, 12345), 12345);
    shift.rule.drift_ppb = SECOND; /* twice as fast */
    assert_int_equal(clock_shift_real_interval(&shift, 3 * SECOND), 3 * SECOND / 2);
    shift.rule.drift_ppb = -SECOND / 2;
    assert_int_equal(clock_shift_real_interval(&shift, 3 * SECOND), 6 * SECOND);
    shift.rule.drift_ppb = -SECOND; /* A frozen clock leaves the interval unchanged. */
    assert_int_equal(clock_shift_real_interval(&shift, 1), 1);
    shift.rule.drift_ppb = 1 - SECOND;
    assert_int_equal(clock_shift_real_interval(&shift, INT64_MAX), INT64_MAX);
    /* A wait never ends before the shifted clock has reached the deadline. */
    for (int64_t drift = -900000000; drift <= 1000000000; drift += 7654321) {
        shift.rule.drift_ppb = drift;
        int64_t real = clock_shift_real_interval(&shift, 3 * SECOND);
        int64_t reached = real + clock_shift_at(&shift, real);
        assert_in_range(reached, 3 * SECOND, 3 * SECOND + 2);
    }
}

static void test_a_page_left_behind_is_taken_over(void **state)
{
    struct fixture *fixture = *state;
    set_clock(fixture->file, SECOND, 1000, 0);
    /* Imitate a severd that was killed during a change: the sequence is odd and copy 0 is torn. */
    atomic_store(&fixture->page->sequence, fixture->page->sequence | 1);
    atomic_store(&fixture->page->copies[0].offset_ns, 42);
    assert_int_equal(clock_page_read(fixture->page).rule.offset_ns, SECOND);
    struct clock_page_file *again;
    struct error error;
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &again, &error), 0);
    assert_int_equal(shift_at(fixture->page, SECOND), 0);
    set_clock(again, 77, 0, 0);
    /* The old mapping sees the new writer's change. */
    assert_int_equal(shift_at(fixture->page, SECOND), 77);
    clock_page_destroy(again, AT_FDCWD, NULL);
}

enum { TORN_NS = 666 };

static struct samples {
    const struct clock_page *page; /* NULL while nothing is recorded */
    int64_t seen_ns[32];
    int count;
} samples;

/* Replaces libc's pwrite, to record what a reader sees after each step of a change. */
ssize_t pwrite(int fd, const void *bytes, size_t size, off_t place)
{
    ssize_t written = syscall(SYS_pwrite64, fd, bytes, size, place);
    if (samples.page && samples.count < 32)
        samples.seen_ns[samples.count++] = clock_page_read(samples.page).rule.offset_ns;
    return written;
}

/* A severd that is killed during a change leaves one copy torn. Its successor must not direct
 * readers to that copy, or to the one that it is writing. */
static void expect_no_torn_copy(struct fixture *fixture, int torn)
{
    struct clock_page_file *again;
    struct error error;
    set_clock(fixture->file, 0, 0, 0);
    set_clock(fixture->file, SECOND, 0, 0);
    atomic_store(&fixture->page->sequence, fixture->page->sequence | (torn == 0));
    atomic_store(&fixture->page->copies[torn].offset_ns, TORN_NS);
    samples = (struct samples){.page = fixture->page};
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &again, &error), 0);
    set_clock(again, 2 * SECOND, 0, 0);
    samples.page = NULL;
    assert_in_range(samples.count, 8, 31);
    const int64_t expected[] = {SECOND, 0, 2 * SECOND};
    int step = 0;
    for (int i = 0; i < samples.count; i++) {
        if (samples.seen_ns[i] != expected[step])
            step++;
        assert_true(step < 3 && samples.seen_ns[i] == expected[step]);
    }
    assert_int_equal(step, 2);
    clock_page_destroy(again, AT_FDCWD, NULL);
}

static void test_a_torn_copy_is_never_read(void **state)
{
    expect_no_torn_copy(*state, 0);
    expect_no_torn_copy(*state, 1);
}

static void test_a_truncated_page_is_restored(void **state)
{
    struct fixture *fixture = *state;
    struct stat status;
    set_clock(fixture->file, SECOND, 0, 0);
    assert_int_equal(truncate(fixture->path, 0), 0);
    set_clock(fixture->file, SECOND, 0, 0);
    assert_int_equal(stat(fixture->path, &status), 0);
    assert_int_equal(status.st_size, CLOCK_PAGE_SIZE);
    assert_int_equal(shift_at(fixture->page, 0), SECOND);
    assert_int_equal(fixture->page->magic, CLOCK_PAGE_MAGIC);
    assert_int_equal(truncate(fixture->path, 0), 0);
    set_clock(fixture->file, 2 * SECOND, 0, 0);
    assert_int_equal(shift_at(fixture->page, 0), 2 * SECOND);
}

static void test_another_users_page_is_refused(void **state)
{
    struct fixture *fixture = *state;
    struct clock_page_file *file = NULL;
    struct error error = {0};
    char path[128];
    if (geteuid() != 0)
        skip_because("this needs root");
    assert_int_equal(chown(fixture->path, 65534, 65534), 0);
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &file, &error), -EEXIST);
    assert_non_null(strstr(error.message, "belongs to another user"));
    assert_int_equal(chown(fixture->path, 0, 0), 0);
    snprintf(path, sizeof(path), "%s/linked", fixture->directory);
    assert_int_equal(link(fixture->path, path), 0);
    assert_int_equal(clock_page_create(AT_FDCWD, path, &file, &error), -EEXIST);
    assert_int_equal(unlink(path), 0);
    assert_null(file);
}

static void test_readers_of_a_reused_page_see_the_next_writer(void **state)
{
    struct fixture *fixture = *state;
    struct error error;
    set_clock(fixture->file, SECOND, 0, 0);
    clock_page_destroy(fixture->file, AT_FDCWD, NULL);
    assert_int_equal(shift_at(fixture->page, 0), 0); /* The reader returns to true time. */
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &fixture->file, &error), 0);
    set_clock(fixture->file, 77, 0, 0);
    assert_int_equal(shift_at(fixture->page, 0), 77); /* It then follows the next writer. */
}

static void test_a_page_in_the_previous_format_is_replaced(void **state)
{
    struct fixture *fixture = *state;
    clock_page_destroy(fixture->file, AT_FDCWD, NULL);
    fixture->page->magic = UINT64_C(0x31304b4c43565321);
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &fixture->file, NULL), 0);
    set_clock(fixture->file, 77, 0, 0);
    assert_int_equal(shift_at(fixture->page, 0), 0); /* Readers of the old page are unaffected. */
    munmap(fixture->page, CLOCK_PAGE_SIZE);
    fixture->page = map_page(fixture->path);
    assert_int_equal(shift_at(fixture->page, 0), 77);
}

static void test_destroying_a_page_restores_true_time(void **state)
{
    struct fixture *fixture = *state;
    struct error error;
    set_clock(fixture->file, SECOND, 0, 0);
    assert_int_equal(shift_at(fixture->page, 0), SECOND);
    clock_page_destroy(fixture->file, AT_FDCWD, fixture->path);
    assert_int_equal(shift_at(fixture->page, 0), 0);
    assert_int_equal(access(fixture->path, F_OK), -1);
    clock_page_destroy(NULL, AT_FDCWD, fixture->path);
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->path, &fixture->file, &error), 0);
}

static void write_file(const char *path, size_t size, char fill)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    for (size_t i = 0; i < size; i++)
        fputc(fill, file);
    assert_int_equal(fclose(file), 0);
}

static void test_files_other_than_clock_pages_are_rejected(void **state)
{
    struct fixture *fixture = *state;
    struct clock_page_file *page = NULL;
    struct error error = {0};
    char path[128];
    snprintf(path, sizeof(path), "%s/none/n1.clock", fixture->directory);
    assert_int_equal(clock_page_create(AT_FDCWD, path, &page, &error), -ENOENT);
    assert_string_equal(error.place, path);
    assert_int_equal(clock_page_create(AT_FDCWD, fixture->directory, &page, &error), -EISDIR);

    snprintf(path, sizeof(path), "%s/file", fixture->directory);
    write_file(path, 10, 'x');
    assert_int_equal(clock_page_create(AT_FDCWD, path, &page, &error), -EEXIST);
    write_file(path, CLOCK_PAGE_SIZE, 'x');
    assert_int_equal(clock_page_create(AT_FDCWD, path, &page, &error), -EEXIST);
    assert_non_null(strstr(error.message, "another version"));
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(status.st_size, CLOCK_PAGE_SIZE); /* The file is untouched. */
    unlink(path);

    assert_int_equal(symlink(fixture->path, path), 0);
    assert_int_equal(clock_page_create(AT_FDCWD, path, &page, &error), -ELOOP);
    unlink(path);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(clock_page_create(AT_FDCWD, path, &page, &error), -EEXIST);
    unlink(path);
    assert_null(page);
}

/* A writer sets the offset, drift and start time to the same increasing value as fast as it can.
 * Readers check that the drift and start time always match and never decrease. */
enum { HAMMER_WRITES = 50000, HAMMER_READERS = 3 };

struct hammer {
    struct clock_page *page;
    _Atomic bool done;
    _Atomic uint64_t torn, backwards, distinct;
};

static void *hammer_read(void *context)
{
    struct hammer *hammer = context;
    int64_t last = 0;
    while (!hammer->done) {
        struct clock_shift shift = clock_page_read(hammer->page);
        if (shift.since_ns != shift.rule.drift_ppb)
            hammer->torn++;
        if (shift.since_ns < last)
            hammer->backwards++;
        hammer->distinct += shift.since_ns != last;
        last = shift.since_ns;
    }
    return NULL;
}

static void test_no_torn_read_under_a_hammering_writer(void **state)
{
    struct fixture *fixture = *state;
    struct hammer hammer = {.page = fixture->page};
    pthread_t readers[HAMMER_READERS];
    for (int i = 0; i < HAMMER_READERS; i++)
        assert_int_equal(pthread_create(&readers[i], NULL, hammer_read, &hammer), 0);
    /* Every write changes both values, so a torn read would see them differ. */
    for (uint64_t i = 1; i <= HAMMER_WRITES || hammer.distinct == 0; i++)
        set_clock(fixture->file, (int64_t)i, (int64_t)i, (int64_t)i);
    hammer.done = true;
    for (int i = 0; i < HAMMER_READERS; i++)
        pthread_join(readers[i], NULL);
    assert_int_equal(hammer.torn, 0);
    assert_int_equal(hammer.backwards, 0);
    assert_compare(hammer.distinct, >, 0);
    print_message("[          ] %llu distinct values seen by %d readers over %d writes\n",
                  (unsigned long long)hammer.distinct, HAMMER_READERS, HAMMER_WRITES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_new_clock_page_is_readable_and_has_no_skew, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_page_is_readable_regardless_of_the_umask, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_setting_an_offset_steps_the_clock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_drift_accumulates_over_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_change_of_drift_does_not_step_the_clock, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_setting_the_same_rule_again_changes_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_extreme_shifts_saturate, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_offset_changes_step_the_clock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_page_in_the_previous_format_is_replaced, set_up,
                                        tear_down),
        cmocka_unit_test(test_real_interval_inverts_the_drift),
        cmocka_unit_test_setup_teardown(test_a_page_left_behind_is_taken_over, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_torn_copy_is_never_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_truncated_page_is_restored, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_another_users_page_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_readers_of_a_reused_page_see_the_next_writer, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_destroying_a_page_restores_true_time, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_files_other_than_clock_pages_are_rejected, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_no_torn_read_under_a_hammering_writer, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
