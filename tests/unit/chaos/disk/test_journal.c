#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/disk/journal.h"

static void add(struct text *out, enum journal_kind kind, uint64_t number, const char *name)
{
    journal_append(
        out, (struct journal_record){.kind = kind, .directory = JOURNAL_ROOT, .number = number},
        name);
}

static struct text journal_with(const char *name, uint64_t number)
{
    struct text bytes = {0};
    add(&bytes, JOURNAL_FILE, JOURNAL_ROOT, "");
    add(&bytes, JOURNAL_FILE, 2, "");
    add(&bytes, JOURNAL_NAME, number, name);
    add(&bytes, JOURNAL_COMMIT, 0, "");
    return bytes;
}

static void a_rename_is_atomic_wherever_the_journal_ends(void **state)
{
    (void)state;
    struct text bytes = journal_with("old", 2);
    size_t committed = bytes.length;
    add(&bytes, JOURNAL_NAME, 0, "old");
    add(&bytes, JOURNAL_NAME, 2, "new");
    add(&bytes, JOURNAL_COMMIT, 0, "");
    for (size_t length = committed; length <= bytes.length; length++) {
        struct journal journal;
        assert_int_equal(journal_parse(bytes.data, length, &journal), 0);
        struct journal_range names = journal_list(&journal, JOURNAL_NAME, JOURNAL_ROOT);
        assert_int_equal(names.count, 1);
        assert_string_equal(names.first->text, length == bytes.length ? "new" : "old");
        free(journal.entries);
    }
    text_free(&bytes);
}

static void assert_refused(struct text bytes)
{
    struct journal journal;
    assert_int_equal(journal_parse(bytes.data, bytes.length, &journal), -EINVAL);
    free(journal.entries);
    text_free(&bytes);
}

static void a_damaged_journal_is_refused(void **state)
{
    (void)state;
    struct text other_format = journal_with("name", 2);
    other_format.data[0]++;
    assert_refused(other_format);
    assert_refused((struct text){0});
    assert_refused(journal_with("..", 2));
    assert_refused(journal_with("a/b", 2));
    assert_refused(journal_with("name of an unknown file", 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rename_is_atomic_wherever_the_journal_ends),
        cmocka_unit_test(a_damaged_journal_is_refused),
    };
    return cmocka_run_group_tests_name("the journal of a disk", tests, NULL, NULL);
}
