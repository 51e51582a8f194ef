#include "tests/lib/test.h"

#include <string.h>

#include "chaos/verdict/signature.h"

static void compare(const char *first, const char *second, bool must_match)
{
    static char names[][RULESET_NAME_MAX] = {"alpha", "db-west", "n1"};
    static const struct experiment_cluster cluster = {.nodes = names, .node_count = 3};
    struct text a = signature_of(first, &cluster), b = signature_of(second, &cluster);
    if ((strcmp(text_get(&a), text_get(&b)) == 0) != must_match)
        fail_msg("the signatures are '%s' and '%s'", text_get(&a), text_get(&b));
    text_free(&a);
    text_free(&b);
}

static void one_bug_has_one_signature(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"panic: index out of range [5] with length 3",
         "panic: index out of range [-1] with length 1024"},
        {"alpha lost its log", "db-west lost its log"},
        {"peer n1 is ahead", "peer alpha is ahead"},
        {"cannot reach 10.0.0.5:4123", "cannot reach 10.0.12.17:40001"},
        {"bad peer fe80::a:1", "bad peer fe80::2:ff"},
        {"free(): invalid pointer 0x7f3a9c1b2e50", "free(): invalid pointer 0xdeadbeef"},
        {"member 8e9e05c52164694d is unknown", "member abcdefabcdefabcd is unknown"},
        {"job 3f2a1b4c-abcd-4e1f-9a0b-1c2d3e4f5a6b is gone",
         "job c0ffee00-1234-4fff-bbbb-000000000001 is gone"},
        {"block 01HXYZ3K9QW is short", "block 7GQ2MZA0TTB is short"},
        {"bad header 00 ff 1a", "bad header 12 0c de ad"},
        {"2030-01-05T10:59:59.998Z FATAL torn", "2031-11-15T11:00:03.01+02:00 FATAL torn"},
        {"7:M 31 Dec 2030 23:59:59.1 # Bad file", "812:M 01 Jan 2031 00:00:00.25 # Bad file"},
        {"Mon Jan  5 10:00:00 gave up after 7ms", "Tue Feb 15 10:00:00 gave up after 1.5s"},
        {"[    1.5] [conn7] torn", "[12345.25] [conn112] torn"},
        {"missing [1, 2, 3]", "missing [17]"},
        {"open /a/seed-1/n1/data/000012.log: EIO",
         "open /home/me/b/seed-22/alpha/data/000007.log: EIO"},
        {"cannot lock '/out/n1'", "cannot lock '/out/db-west'"},
        {"cannot rename /tmp/tmpab_x", "cannot rename /tmp/tmpqq_x"},
        {"Assertion at /build/a/wal.c:12 failed", "Assertion at ../src/wal.c:12 failed"},
        {"cannot parse line 57 of the journal", "cannot parse line 3 of the journal"},
        {"{\"ts\":1.7e9,\"msg\":\"torn\",\"index\":5}",
         "{\"ts\":1700000000.25,\"msg\":\"torn\",\"index\":123}"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        compare(pairs[i][0], pairs[i][1], true);
}

static void two_bugs_have_two_signatures(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"", "7"},
        {"assertion failed: page checksum", "assertion failed: page size"},
        {"assertion failed: a < b", "assertion failed: a <= b"},
        {"assertion failed: a", "assertion failed: b"},
        {"assertion failed: fd", "assertion failed: db"},
        {"Check failed: 3 == 4", "Check failed: 3 > 4"},
        {"db: wal.c:12: f: Assertion `n > 0' failed.",
         "db: wal.c:19: f: Assertion `n > 1' failed."},
        {"panicked at src/log.rs:12:5: unwrap on None",
         "panicked at src/log.rs:90:5: unwrap on None"},
        {"AssertionError: 1 at File \"/a/s.py\", line 8, in f",
         "AssertionError: 1 at File \"/a/s.py\", line 9, in f"},
        {"Assertion triggered in file \"/src/a.cpp\" on line 8: x",
         "Assertion triggered in file \"/src/a.cpp\" on line 9: x"},
        {"cannot read /data/n1/MANIFEST-000005", "cannot read /data/n1/CURRENT"},
        {"000012.log is corrupt", "000012.sst is corrupt"},
        {"alphabet is wrong", "n1 is wrong"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        compare(pairs[i][0], pairs[i][1], false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_bug_has_one_signature),
        cmocka_unit_test(two_bugs_have_two_signatures),
    };
    return cmocka_run_group_tests_name("signature", tests, NULL, NULL);
}
