/* Checks that rules with a duration report their remaining time and expire automatically. */
#include "tests/unit/proxy/api/fixture.h"

/* Waits up to 10 s for the server to notice that its clock has advanced and remove the rule. */
static void wait_until_gone(const char *path)
{
    uint64_t end_ns = monotonic_now_ns() + 10 * NS_PER_S;
    while (call_api("GET", path, NULL) != -ENOENT)
        assert_compare(monotonic_now_ns(), <, end_ns);
}

static uint64_t begin_ns; /* The rules were set after this time. */

/* Checks the remaining time that follows `prefix` in the response. */
static void assert_time_left(const char *prefix, uint64_t for_ns)
{
    assert_has(prefix);
    uint64_t left_ns = strtoull(strstr(text_get(&text), prefix) + strlen(prefix), NULL, 10);
    assert_in_range(left_ns, for_ns - (monotonic_now_ns() - begin_ns), for_ns - 1);
}

static void set_both(void)
{
    begin_ns = monotonic_now_ns();
    assert_int_equal(
        call_api("POST", "/v1/partitions", "{\"links\":[\"n1->n2\"],\"for_ns\":30000000000}"), 0);
    assert_time_left("\"for_ns\":30000000000,\"left_ns\":", 30 * NS_PER_S);
    assert_int_equal(call_api("POST", "/v1/faults",
                              "{\"type\":\"loss\",\"link\":\"n1->n2\",\"probability\":0.5,"
                              "\"for_ns\":60000000000}"),
                     0);
    assert_time_left("\"for_ns\":60000000000,\"left_ns\":", 60 * NS_PER_S);
    assert_int_equal(call_api("POST", "/v1/partitions", "{\"isolate\":\"n2\"}"), 0);
}

static void each_rule_expires_after_its_duration(void **state)
{
    (void)state;
    set_both();
    assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
    assert_time_left("\"ending\":[{\"kind\":\"partition\",\"name\":\"cut-1\",\"left_ns\":",
                     30 * NS_PER_S);
    assert_time_left("{\"kind\":\"fault\",\"name\":\"loss-1\",\"left_ns\":", 60 * NS_PER_S);
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    wait_until_gone("/v1/partitions/cut-1");
    assert_int_equal(call_api("GET", "/v1/faults/loss-1", NULL), 0);
    assert_int_equal(call_api("GET", "/v1/partitions/isolate-1", NULL), 0);
    atomic_store(&fixture->skew_ns, 61 * NS_PER_S);
    wait_until_gone("/v1/faults/loss-1");
    assert_int_equal(call_api("GET", "/v1/partitions/isolate-1", NULL), 0);
    assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
    assert_has("\"ending\":[]");
}

static void only_a_patch_with_a_duration_restarts_the_countdown(void **state)
{
    (void)state;
    set_both();
    uint64_t ends_ns = fixture->ruleset.faults[0].span.ends_ns;
    assert_int_equal(
        call_api("PATCH", "/v1/faults/loss-1", "{\"probability\":0.4,\"for_ns\":null}"), 0);
    assert_int_equal(fixture->ruleset.faults[0].span.ends_ns, ends_ns);
    assert_int_equal(call_api("PATCH", "/v1/faults/loss-1", "{\"for_ns\":60000000000}"), 0);
    assert_compare(fixture->ruleset.faults[0].span.ends_ns, >, ends_ns);
    assert_int_equal(call_api("PATCH", "/v1/faults/loss-1", "{\"for_ns\":0}"), 0);
    assert_null(strstr(text_get(&text), "left_ns"));
    atomic_store(&fixture->skew_ns, 100 * NS_PER_S);
    wait_until_gone("/v1/partitions/cut-1");
    assert_int_equal(call_api("GET", "/v1/faults/loss-1", NULL), 0);
}

static void a_failed_expiry_is_retried_after_a_pause(void **state)
{
    (void)state;
    set_both();
    atomic_store(&fixture->stopped_ns, monotonic_now_ns()); /* The pause cannot end yet. */
    atomic_store(&fixture->fail_code, -ENOMEM);
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    while (atomic_load(&fixture->fail_code))
        assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
    assert_int_equal(call_api("GET", "/v1/partitions/cut-1", NULL), 0);
    atomic_store(&fixture->stopped_ns, 0);
    wait_until_gone("/v1/partitions/cut-1");
}

static void invalid_durations_are_refused(void **state)
{
    (void)state;
    assert_int_equal(
        call_api("POST", "/v1/partitions", "{\"isolate\":\"n1\",\"for_ns\":31536000000000001}"),
        -EINVAL);
    assert_has("for_ns: for_ns must be at most one year");
    assert_int_equal(call_api("POST", "/v1/partitions", "{\"isolate\":\"n1\",\"for_ns\":\"30s\"}"),
                     -EINVAL);
    assert_has("for_ns: expected an integer");
    assert_int_equal(fixture->ruleset.partition_count, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_rule_expires_after_its_duration),
        TEST(only_a_patch_with_a_duration_restarts_the_countdown),
        TEST(a_failed_expiry_is_retried_after_a_pause),
        TEST(invalid_durations_are_refused),
    };
    return cmocka_run_group_tests_name("proxy/api/expiry", tests, NULL, NULL);
}
