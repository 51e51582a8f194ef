/* tests/integration/kubernetes_agent.py covers the plan on two hosts. This covers many. */
#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/agent/plan.h"

/* Returns whether the plan asks its child for the counters. The child responds at once. */
static bool samples(struct plan *plan, uint64_t now_ms)
{
    json_t *request = plan_request(plan, PLAN_COUNTERS, now_ms * NS_PER_MS);
    if (request)
        plan_respond(plan, PLAN_COUNTERS, NULL, &(struct error){0}, now_ms * NS_PER_MS);
    json_decref(request);
    return request != NULL;
}

static void many_hosts_sample_less_often_but_answer_a_refresh_at_once(void **state)
{
    (void)state;
    static const struct {
        unsigned hosts, interval_ms;
    } rows[] = {{1, 1000}, {5, 1000}, {6, 1200}, {100, 20000}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct plan plan = {.host = "h0",
                            .child = PLAN_CHILD_RUNNING,
                            .listed = true,
                            .changes_at_ns = INT64_MAX,
                            .resource = json_pack("{s:{s:i}}", "metadata", "generation", 1),
                            .peers = json_object(),
                            .ruleset = json_object()};
        plan.applied = json_incref(plan.ruleset);
        plan_continue_report(&plan, NULL);
        for (unsigned host = 1; host < rows[i].hosts; host++) {
            char name[TEXT_DECIMAL_MAX];
            text_format_decimal(host, name);
            json_object_set_new(plan.peers, name, json_true());
        }
        assert_true(samples(&plan, 0));
        assert_false(samples(&plan, rows[i].interval_ms - 1));
        assert_true(samples(&plan, rows[i].interval_ms));
        json_object_set_new(kube_at(plan.resource, "metadata"), "annotations",
                            json_pack("{s:s}", KUBE_REFRESH, "now"));
        assert_true(samples(&plan, rows[i].interval_ms + 1));
        assert_false(samples(&plan, rows[i].interval_ms + 2));
        plan_free(&plan);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_hosts_sample_less_often_but_answer_a_refresh_at_once),
    };
    return cmocka_run_group_tests_name("proxy/kubernetes/agent/plan", tests, NULL, NULL);
}
