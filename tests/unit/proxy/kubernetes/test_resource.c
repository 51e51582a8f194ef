/* Tests how a Ruleset's spec is read, and how the hosts' reports are checked and merged. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/text.h"
#include "proxy/kubernetes/resource.h"

#define AT(seconds) (INT64_C(1000000000) * (seconds))
/* The resource is created at 100 s. */
#define RESOURCE(annotations, spec, hosts)                                                         \
    "{'metadata': {'generation': 7, 'creationTimestamp': '1970-01-01T00:01:40Z', 'annotations': "  \
    "{" annotations "}}, 'spec': {" spec "}, 'status': {'hosts': {" hosts "}}}"
#define ADOPTED(name) "'pods': [{'name': '" name "', 'uid': 'u', 'state': 'adopted'}]"
#define H1 "'h1': {'generation': 7, " ADOPTED("a") "}"

static json_t *resource, *pods;
static struct kube_spec spec;
static struct error error;

static json_t *parse(const char *quoted)
{
    char *text = memory_copy_text(quoted);
    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    json_t *json = json_loads(text, 0, NULL);
    free(text);
    assert_non_null(json);
    return json;
}

static void add_pod(const char *name, const char *host, const char *phase, bool host_network)
{
    json_t *pod =
        json_pack("{s:{s:s, s:s}, s:{s:s, s:b}, s:{s:s}}", "metadata", "name", name, "uid", "u",
                  "spec", "nodeName", host, "hostNetwork", host_network, "status", "phase", phase);
    json_array_append_new(pods, kube_pod_summary(pod, false));
    json_decref(pod);
}

static int set_up(void **state)
{
    (void)state;
    pods = json_array();
    add_pod("a", "h1", "Running", false);
    add_pod("b", "h2", "Running", false);
    add_pod("finished", "h3", "Succeeded", false);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    ruleset_free(&spec.ruleset);
    json_decref(resource);
    json_decref(pods);
    resource = NULL;
    return 0;
}

static json_t *use(const char *text)
{
    json_decref(resource);
    return resource = parse(text);
}

static int read_at(const char *text, int64_t now_ns)
{
    ruleset_free(&spec.ruleset);
    return kube_spec_read(use(text), pods, now_ns, &spec, &error);
}

static void nodes_are_the_pods_and_the_names_in_rules(void **state)
{
    (void)state;
    add_pod("on-host", "h1", "Running", true);
    assert_int_equal(read_at(RESOURCE("",
                                      "'partitions': [{'name': 'i', 'isolate': 'a'}, {'name': 'g', "
                                      "'groups': [['world'], ['c']]}], 'faults': [{'name': 'f', "
                                      "'type': 'latency', 'link': 'd->*', 'delay_ns': 1}]",
                                      ""),
                             0),
                     0);
    assert_int_equal(spec.ruleset.version, 7);
    assert_int_equal(spec.ruleset.node_count, 7);
    assert_null(ruleset_find_node(&spec.ruleset, "on-host"));
    assert_int_equal(spec.ruleset.partitions[0].link_count, 6); /* These lead to b, c and d. */
    assert_int_equal(spec.changes_at_ns, INT64_MAX);
    json_array_clear(pods);
    assert_int_equal(read_at(RESOURCE("", "'partitions': [{'name': 'i', 'isolate': 'a'}]", ""), 0),
                     0);
}

static void rules_expire_at_absolute_times(void **state)
{
    const char *text = RESOURCE(
        "",
        "'partitions': [{'name': 'p', 'links': ['a->b'], 'set_at_ns': 200000000000, 'for_ns': 3e10}"
        "], 'faults': [{'name': 'f', 'type': 'latency', 'link': 'a->b', 'delay_ns': 1, 'for_ns': "
        "1e9}]",
        "");
    (void)state;
    assert_int_equal(read_at(text, AT(100)), 0);
    assert_int_equal(spec.changes_at_ns, AT(101));
    assert_int_equal(read_at(text, AT(101)), 0);
    assert_int_equal(spec.ruleset.fault_count, 0);
    assert_int_equal(spec.ruleset.partition_count, 1);
    assert_int_equal(spec.changes_at_ns, AT(230));
    assert_int_equal(read_at(text, AT(230)), 0);
    assert_int_equal(spec.ruleset.partition_count, 0);
    assert_false(spec.expired);
}

static void an_expired_lease_or_duration_removes_all_rules(void **state)
{
#define RULES "'paused': ['a'], 'killed': ['b'], 'partitions': [{'name': 'p', 'isolate': 'a'}]"
    const char *const texts[] = {
        RESOURCE("'" KUBE_EXPIRES "': '1970-01-01T00:02:00Z'", RULES, ""),
        RESOURCE("", "'duration': '20s', " RULES, ""),
    };
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(read_at(texts[i], AT(120) - 1), 0);
        assert_true(spec.paused && spec.killed && spec.ruleset.partition_count && !spec.expired);
        assert_int_equal(spec.changes_at_ns, AT(120));
        assert_int_equal(read_at(texts[i], AT(120)), 0);
        assert_true(!spec.paused && !spec.killed && !spec.ruleset.partition_count && spec.expired);
    }
}

static void an_invalid_resource_is_refused_with_a_location(void **state)
{
    static const char *const cases[][2] = {
        {RESOURCE("", "'routes': []", ""), "spec.routes"},
        {RESOURCE("", "'duration': 'long'", ""), "spec.duration"},
        {RESOURCE("", "'partitions': {}", ""), "spec.partitions"},
        {RESOURCE("", "'paused': [1]", ""), "spec.paused"},
        {RESOURCE("", "'partitions': [{'name': 'p', 'links': ['a']}]", ""),
         "spec.partitions[0].links[0]"},
        {RESOURCE("",
                  "'faults': [{'name': 'f', 'type': 'timeout', 'link': 'a->b', 'timeout_ns': 1}]",
                  ""),
         "spec.faults[0]"},
        {RESOURCE("'" KUBE_EXPIRES "': 'soon'", "", ""), KUBE_EXPIRES},
    };
    static const char *const entries[] = {
        RESOURCE("", "'pods': []", ""),
        RESOURCE("", "'pods': [{'selector': ' '}]", ""),
        RESOURCE("", "'pods': [{'selector': 'a=b', 'name': 'c'}]", ""),
        RESOURCE("", "'pods': [{'name': 'c', 'namespace': 'other'}]", ""),
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(read_at(cases[i][0], 0), -EINVAL);
        assert_string_equal(error.place, cases[i][1]);
    }
    for (size_t i = 0; i < sizeof(entries) / sizeof(entries[0]); i++)
        assert_int_equal(kube_check_selectors(use(entries[i]), &error), -EINVAL);
    for (int i = 2; i < 126; i++) {
        char name[TEXT_DECIMAL_MAX];
        assert_int_equal(read_at(RESOURCE("", "", ""), 0), 0);
        text_format_decimal(i, name);
        add_pod(name, "h1", "Running", false);
    }
    assert_int_equal(read_at(RESOURCE("", "", ""), 0), -E2BIG);
}

static void expect_reports(const char *text, int code, const char *message)
{
    assert_int_equal(kube_check_reports(use(text), pods, 7, &error), code);
    if (code)
        assert_string_equal(error.message, message);
}

static void every_host_with_a_selected_pod_must_report(void **state)
{
    (void)state;
    add_pod("unscheduled", "", "Pending", false);
    expect_reports(RESOURCE("", "", ""), -EINPROGRESS, "hosts h1, h2 have not reported");
    expect_reports(RESOURCE("", "", H1 ", 'h2': {'generation': 6, " ADOPTED("b") "}"), -EINPROGRESS,
                   "host h2 has not reported");
    expect_reports(RESOURCE("", "", H1 ", 'h2': {'generation': 8, " ADOPTED("b") "}, 'h3': {}"), 0,
                   "");
    expect_reports(RESOURCE("'" KUBE_REFRESH "': 'x'", "",
                            H1 ", 'h2': {'generation': 7, 'refresh': 'x', " ADOPTED("b") "}"),
                   -EINPROGRESS, "host h1 has not reported");
    expect_reports(RESOURCE("", "", "'h2': {'generation': 7, 'problem': 'severd has stopped'}"),
                   -EIO, "host h2 reports: severd has stopped");
    expect_reports(RESOURCE("", "",
                            H1 ", 'h2': {'generation': 7, 'pods': [{'name': 'b', 'uid': 'old', "
                               "'state': 'adopted'}]}"),
                   -EINPROGRESS, "host h2 has not adopted pod b yet");
    expect_reports(RESOURCE("", "",
                            H1 ", 'h2': {'generation': 7, 'pods': [{'name': 'b', 'uid': 'u', "
                               "'state': 'failed', 'problem': 'it is taken'}]}"),
                   -EIO, "host h2 cannot adopt pod b: it is taken");
}

static void counters_are_summed_over_all_hosts(void **state)
{
#define COUNTERS                                                                                   \
    "'lapses': 1, 'links': [{'link': 'a.x->b', 'units': 2, 'dropped': {'cut': 3}}], "              \
    "'faults': [{'name': 'f', 'touched': 9223372036854775807}]"
    (void)state;
    use(RESOURCE("", "",
                 "'h1': {'generation': 7, " COUNTERS
                 ", " ADOPTED("a") "}, 'former': {'notes': ['It restarted.'], " COUNTERS "}"));
    json_t *merged = kube_merge_reports(resource, pods);
    json_t *link = json_object_get(kube_at(merged, "links"), "a.x->b");
    assert_int_equal(kube_number(merged, "lapses"), 2);
    assert_int_equal(kube_number(link, "units"), 4);
    assert_int_equal(kube_number(link, "dropped.cut"), 6);
    assert_int_equal(kube_number(merged, "faults.f.touched"), INT64_MAX);
    assert_string_equal(json_string_value(json_array_get(kube_at(merged, "notes"), 0)),
                        "former: It restarted.");
    assert_string_equal(kube_text(kube_named(kube_at(merged, "nodes"), "a"), "state"), "adopted");
    assert_string_equal(kube_text(kube_named(kube_at(merged, "nodes"), "b"), "state"), "joining");
    assert_int_equal(json_array_size(kube_at(merged, "hosts")), 2);
    assert_string_equal(kube_text(kube_named(kube_at(merged, "hosts"), "h1"), "problem"), "");
    assert_string_not_equal(kube_text(kube_named(kube_at(merged, "hosts"), "h2"), "problem"), "");
    json_decref(merged);
}

static void a_host_that_lists_no_contacts_may_have_had_any(void **state)
{
    static const char *const texts[] = {
        RESOURCE("", "", "'h1': {'contacts': {}, " ADOPTED("a") "}, 'former': {}"),
        RESOURCE("", "", "'h1': {" ADOPTED("a") "}")};
    (void)state;
    for (int is_old = 0; is_old < 2; is_old++) {
        json_t *merged = kube_merge_reports(use(texts[is_old]), pods);
        assert_int_equal(kube_has_contact(merged, "direct", "10.9.0.5"), is_old);
        json_decref(merged);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(nodes_are_the_pods_and_the_names_in_rules),
        TEST(rules_expire_at_absolute_times),
        TEST(an_expired_lease_or_duration_removes_all_rules),
        TEST(an_invalid_resource_is_refused_with_a_location),
        TEST(every_host_with_a_selected_pod_must_report),
        TEST(counters_are_summed_over_all_hosts),
        TEST(a_host_that_lists_no_contacts_may_have_had_any),
    };
    return cmocka_run_group_tests_name("kubernetes resource", tests, NULL, NULL);
}
