/* What is set for a time: told with what is left, and taken back by the server itself. */
#include "tests/unit/proxy/api/fixture.h"

/* Until the server has seen that its clock is ahead (fixture.h), within 10 s. */
static void wait_until_gone(const char *path)
{
    uint64_t end_ns = monotonic_now_ns() + 10 * NS_PER_S;
    while (ask("GET", path, NULL) != -ENOENT)
        assert_compare(monotonic_now_ns(), <, end_ns);
}

static void set_both(void)
{
    assert_int_equal(
        ask("POST", "/v1/partitions", "{\"links\":[\"n1->n2\"],\"for_ns\":30000000000}"), 0);
    assert_has("\"for_ns\":30000000000,\"left_ns\":29");
    assert_int_equal(ask("POST", "/v1/faults",
                         "{\"type\":\"loss\",\"link\":\"n1->n2\",\"probability\":0.5,"
                         "\"for_ns\":60000000000}"),
                     0);
    assert_has("\"for_ns\":60000000000,\"left_ns\":59");
    assert_int_equal(ask("POST", "/v1/partitions", "{\"isolate\":\"n2\"}"), 0);
}

static void each_ends_in_its_time(void **state)
{
    (void)state;
    set_both();
    assert_int_equal(ask("GET", "/v1/status", NULL), 0);
    assert_has("\"ending\":[{\"kind\":\"partition\",\"name\":\"cut-1\",\"left_ns\":29");
    assert_has("{\"kind\":\"fault\",\"name\":\"loss-1\",\"left_ns\":59");
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    wait_until_gone("/v1/partitions/cut-1");
    assert_int_equal(ask("GET", "/v1/faults/loss-1", NULL), 0);
    assert_int_equal(ask("GET", "/v1/partitions/isolate-1", NULL), 0);
    atomic_store(&fixture->skew_ns, 61 * NS_PER_S);
    wait_until_gone("/v1/faults/loss-1");
    assert_int_equal(ask("GET", "/v1/partitions/isolate-1", NULL), 0);
    assert_int_equal(ask("GET", "/v1/status", NULL), 0);
    assert_has("\"ending\":[]");
}

/* A change of a fault leaves its end, unless it says for how long. */
static void a_patch_can_begin_anew(void **state)
{
    (void)state;
    set_both();
    uint64_t ends_ns = fixture->ruleset.faults[0].span.ends_ns;
    assert_int_equal(ask("PATCH", "/v1/faults/loss-1", "{\"probability\":0.4,\"for_ns\":null}"), 0);
    assert_int_equal(fixture->ruleset.faults[0].span.ends_ns, ends_ns);
    assert_int_equal(ask("PATCH", "/v1/faults/loss-1", "{\"for_ns\":60000000000}"), 0);
    assert_compare(fixture->ruleset.faults[0].span.ends_ns, >, ends_ns);
    assert_int_equal(ask("PATCH", "/v1/faults/loss-1", "{\"for_ns\":0}"), 0);
    assert_null(strstr(text_get(&text), "left_ns"));
    atomic_store(&fixture->skew_ns, 100 * NS_PER_S);
    wait_until_gone("/v1/partitions/cut-1");
    assert_int_equal(ask("GET", "/v1/faults/loss-1", NULL), 0);
}

/* It is tried again, and not without pause. */
static void what_cannot_be_taken_back_is_tried_again(void **state)
{
    (void)state;
    set_both();
    atomic_store(&fixture->fail_code, -ENOMEM);
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    while (atomic_load(&fixture->fail_code))
        assert_int_equal(ask("GET", "/v1/status", NULL), 0);
    assert_int_equal(ask("GET", "/v1/partitions/cut-1", NULL), 0);
    wait_until_gone("/v1/partitions/cut-1");
}

static void a_time_has_its_range(void **state)
{
    (void)state;
    assert_int_equal(
        ask("POST", "/v1/partitions", "{\"isolate\":\"n1\",\"for_ns\":31536000000000001}"),
        -EINVAL);
    assert_has("for_ns: for_ns must be at most one year");
    assert_int_equal(ask("POST", "/v1/partitions", "{\"isolate\":\"n1\",\"for_ns\":\"30s\"}"),
                     -EINVAL);
    assert_has("for_ns: expected an integer");
    assert_int_equal(fixture->ruleset.partition_count, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_ends_in_its_time),
        TEST(a_patch_can_begin_anew),
        TEST(what_cannot_be_taken_back_is_tried_again),
        TEST(a_time_has_its_range),
    };
    return cmocka_run_group_tests_name("proxy/api/ends", tests, NULL, NULL);
}
