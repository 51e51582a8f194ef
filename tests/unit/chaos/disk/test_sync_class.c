#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/disk/sync_class.h"
#include "proxy/base/random.h"

static void a_class_omits_numbers_and_random_words(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"member/wal/0000000a-000000ff.wal", "wal/#-#.wal"},
        {"member/snap/db", "wal/#-#.wal > snap/db"},
        {"metadata2", "snap/db > metadata#"},
        {"tmpx_k3abcd", "metadata# > tmp#"},
        {"state.qZx7Lp", "tmp# > state.#"},
        {"x > \"[y]*{", "state.# > x_____y___"},
        {".", "x_____y___ > ."},
    };
    char sync_class[DISK_PATTERN_MAX] = "", long_name[256] = "";
    struct disk_aim aim = {.during = DISK_SYNC};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        sync_class_advance(sync_class, cases[i][0]);
        assert_string_equal(sync_class, cases[i][1]);
        assert_int_equal(disk_aim_set_class(&aim, sync_class, NULL), 0);
        assert_true(sync_class_matches(aim.sync_class, sync_class));
    }
    memset(long_name, 'x', 200);
    long_name[140] = '/'; /* The shortened name must not look like an absolute path. */
    for (int i = 0; i < 2; i++)
        sync_class_advance(sync_class, long_name);
    assert_int_equal(disk_aim_set_class(&aim, sync_class, NULL), 0);
}

static void a_pattern_may_leave_out_the_previous_sync(void **state)
{
    (void)state;
    assert_true(sync_class_matches("*/db", "log > snap/db"));
    assert_false(sync_class_matches("log*", "log > snap/db"));
    assert_false(sync_class_matches("snap/db > snap/db", "log > snap/db"));
}

static unsigned count_choices(struct sync_counts *counts, const char *sync_class)
{
    const struct sync_count *count = sync_class_find(counts, sync_class);
    unsigned chosen = 0;
    for (uint64_t i = 0; i < 1000; i++)
        chosen += sync_class_is_chosen(counts, count, random_draw(1, i, 0));
    return chosen;
}

static void rare_classes_are_chosen_until_they_have_been_hit(void **state)
{
    (void)state;
    struct sync_counts counts = {0};
    sync_class_find(&counts, "log")->seen = 500;
    sync_class_find(&counts, "manifest")->seen = 10;
    for (int i = 0; i < 2 * SYNC_CLASSES_MAX; i++) {
        char name[16];
        snprintf(name, sizeof(name), "%d", i);
        sync_class_find(&counts, name)->seen++;
    }
    assert_int_equal(count_choices(&counts, "log"), 0);
    assert_in_range(count_choices(&counts, "manifest"), 400, 600);
    sync_class_find(&counts, "manifest")->hits++;
    assert_in_range(count_choices(&counts, "manifest"), 50, 300);
}

static void the_list_of_classes_has_each_once_and_is_bounded(void **state)
{
    (void)state;
    char list[DISK_PASSED_MAX] = "";
    sync_class_list(list, "log > db");
    sync_class_list(list, "db");
    sync_class_list(list, "log > db");
    assert_string_equal(list, "'log > db', 'db'");
    for (int i = 0; i < DISK_PASSED_MAX; i++) {
        char name[16];
        snprintf(name, sizeof(name), "%d", i);
        sync_class_list(list, name);
    }
    assert_string_equal(strrchr(list, '\''), "', ...");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_class_omits_numbers_and_random_words),
        cmocka_unit_test(a_pattern_may_leave_out_the_previous_sync),
        cmocka_unit_test(rare_classes_are_chosen_until_they_have_been_hit),
        cmocka_unit_test(the_list_of_classes_has_each_once_and_is_bounded),
    };
    return cmocka_run_group_tests_name("classes of syncs", tests, NULL, NULL);
}
