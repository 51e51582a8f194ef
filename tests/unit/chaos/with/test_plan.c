/* These tests cover the values of the options of `sever with`, and its placeholders. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/with/with.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

static struct with_plan plan;
static struct error error;

static int set_up(void **state)
{
    (void)state;
    plan = (struct with_plan){0};
    return with_plan_add_service(&plan, "db=5432:db.example:15432", &error) ||
           with_plan_add_service(&plan, "6379", &error);
}

static int tear_down(void **state)
{
    (void)state;
    with_plan_free(&plan);
    return 0;
}

static void expect_refusal(int code, const char *part)
{
    assert_int_equal(code, -EINVAL);
    if (!strstr(error.message, part))
        fail_msg("'%s' is missing from: %s", part, error.message);
}

static const struct with_fault *add(const char *verb, const char *text)
{
    if (with_plan_add_fault(&plan, verb, text, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    return &plan.faults[plan.fault_count - 1];
}

static void a_port_has_a_name_and_an_upstream(void **state)
{
    (void)state;
    assert_int_equal(with_plan_add_service(&plan, "80:[fd00::1]:8080", &error), 0);
    assert_string_equal(plan.services[0].name, "db");
    assert_string_equal(plan.services[0].host, "db.example");
    assert_int_equal(plan.services[0].port, 5432);
    assert_int_equal(plan.services[0].upstream_port, 15432);
    assert_string_equal(plan.services[1].name, "port-6379");
    assert_string_equal(plan.services[1].host, "localhost");
    assert_int_equal(plan.services[1].upstream_port, 6379);
    assert_string_equal(plan.services[2].host, "[fd00::1]");
}

static void a_service_may_use_udp_or_wait_for_its_port(void **state)
{
    static const char *const texts[] = {"6379/udp", "8125:stats.example:9125/udp", "later",
                                        "queue/tcp"};
    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_int_equal(with_plan_add_service(&plan, texts[i], &error), 0);
        assert_int_equal(plan.services[2 + i].is_udp, i < 2);
    }
    assert_string_equal(plan.services[2].name, "udp-6379");
    assert_int_equal(plan.services[3].upstream_port, 9125);
    assert_string_equal(plan.services[5].name, "queue");
    assert_int_equal(plan.services[5].port, 0);
    expect_refusal(with_plan_add_service(&plan, "1/sctp", &error), "port");
}

static void invalid_ports_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"0", "port"},           {"65536", "port"},
        {"=1", "not a valid"},   {"Db=1", "not a valid"},
        {"app=1", "reserved"},   {"db=1", "given twice"},
        {"6379", "given twice"}, {"1:db.example", "not a host and a port"},
        {"1:", "not a host"},    {"1:unix:/run/db", "not a host"}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        expect_refusal(with_plan_add_service(&plan, cases[i][0], &error), cases[i][1]);
    assert_int_equal(plan.service_count, 2);
}

static void a_fault_has_a_target_values_and_a_time(void **state)
{
    (void)state;
    const struct with_fault *fault = add("cut", "3s@2s");
    assert_true(!fault->body && !fault->service[0] && fault->direction == RULESET_BOTH);
    assert_true(fault->for_ns == 3 * NS_PER_S && fault->at_ns == 2 * NS_PER_S);
    fault = add("cut", "app->db,1s");
    assert_true(fault->for_ns == NS_PER_S && fault->at_ns == 0);
    assert_int_equal(fault->direction, RULESET_UPSTREAM);
    fault = add("flap", "db->app,2s,500ms,match=tcp port 5432,@1s");
    assert_string_equal(fault->service, "db");
    assert_int_equal(fault->direction, RULESET_DOWNSTREAM);
    assert_true(fault->for_ns == 0 && fault->at_ns == NS_PER_S);
    assert_int_equal(json_integer_value(json_object_get(fault->body, "down_ns")), 500 * NS_PER_MS);
    assert_string_equal(json_text_at(fault->body, "match"), "tcp port 5432");
    assert_string_equal(json_text_at(add("reset", "db")->body, "type"), "reset_peer");
}

static void a_clock_has_a_rule_and_a_time_of_its_own(void **state)
{
    (void)state;
    const struct with_fault *fault = add("clock", "-1h,drift=2x,except=sudo,3s@2s");
    assert_true(plan.has_clock && fault->for_ns == 3 * NS_PER_S && fault->at_ns == 2 * NS_PER_S);
    assert_int_equal(fault->clock.offset_ns, -3600 * (int64_t)NS_PER_S);
    assert_int_equal(fault->clock.drift_ppb, 1000000000);
    assert_string_equal(fault->except.names[0], "sudo");
    assert_int_equal(add("clock", "2038-01-19T03:14:07Z,@5s")->clock.date_s, INT32_MAX);
    add("clock", "freeze,1s@1s");
    expect_refusal(with_plan_add_fault(&plan, "clock", "+1s,1s@1h", &error),
                   "overlaps --clock 2038");
}

static void invalid_faults_are_refused(void **state)
{
    static const char *const cases[][3] = {{"cut", "", "empty"},
                                           {"cut", "0s@1s", "longer than 0s"},
                                           {"cut", "cache,1s", "not a service"},
                                           {"cut", "db->port-6379,1s", "not a link"},
                                           {"cut", "@9000h", "at most 8760h"},
                                           {"clock", "db,+1h", "only the command's clock"},
                                           {"clock", "@2s", "does not change the clock"},
                                           {"clock", "drift=1x", "does not change the clock"},
                                           {"clock", "color=red", "unexpected 'color'"},
                                           {"delay", "1s@2s", "usage: --delay"},
                                           {"delay", "1ms,color=red", "no parameter 'color'"}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_refusal(with_plan_add_fault(&plan, cases[i][0], cases[i][1], &error), cases[i][2]);
        assert_string_equal(error.place, plan.faults[i].text);
    }
}

static void only_the_placeholders_of_services_are_replaced(void **state)
{
    (void)state;
    char *word = with_expand(&plan, (const uint16_t[]){1, 2},
                             "{port.db}:{port.5432},{{port.6379}} ${port} {port.other} {");
    assert_string_equal(word, "1:1,{2} ${port} {port.other} {");
    free(word);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_port_has_a_name_and_an_upstream),
        TEST(a_service_may_use_udp_or_wait_for_its_port),
        TEST(invalid_ports_are_refused),
        TEST(a_fault_has_a_target_values_and_a_time),
        TEST(a_clock_has_a_rule_and_a_time_of_its_own),
        TEST(invalid_faults_are_refused),
        TEST(only_the_placeholders_of_services_are_replaced),
    };
    return cmocka_run_group_tests_name("with/plan", tests, NULL, NULL);
}
