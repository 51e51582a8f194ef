/* Tests which links a rule with groups covers, from the resource to the compiled plan. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "proxy/fault/plan.h"
#include "proxy/kubernetes/groups.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/kubernetes/service.h"
#include "proxy/wire/codec.h"

#define CUT(link) "'partitions': [{'name': 'p', 'links': ['" link "']}]"
#define DELAY(link)                                                                                \
    "'faults': [{'name': 'f', 'type': 'latency', 'delay_ns': 5, 'link': '" link "'}]"
#define SERVICE "'groups': [{'name': 'svc/s.x', 'addresses': ['10.96.0.5', '10.9.0.5']}], "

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

static int read_spec(const char *rules, struct kube_spec *spec)
{
    static const char *const rows[][7] = {
        {"a1", "h1", "east", "10.1.0.1", "api", "ReplicaSet", "api-7f"},
        {"a2", "h2", "west", "10.2.0.1", "api", "ReplicaSet", "api-7f"},
        {"c", "h2", "west", "10.2.0.2", "canary", "ReplicaSet", "api-canary-7f"},
        {"d", "h1", "east", "10.1.0.2", "db", "StatefulSet", "db"}};
    struct text text = {0};
    json_t *pods = json_array();
    for (size_t i = 0; i < 4; i++) {
        const char *const *row = rows[i];
        text_append(&text,
                    "{'name': '%s', 'host': '%s', 'zone': '%s', 'addresses': ['%s'], 'pod': "
                    "{'metadata': {'labels': {'x.io/app': '%s', 'pod-template-hash': '7f'}, "
                    "'ownerReferences': [{'kind': '%s', 'name': '%s'}]}}}",
                    row[0], row[1], row[2], row[3], row[4], row[5], row[6]);
        json_array_append_new(pods, parse(text_get(&text)));
        text_clear(&text);
    }
    text_append(&text, "{'metadata': {'creationTimestamp': '1970-01-01T00:01:40Z'}, 'spec': {%s}}",
                rules);
    json_t *resource = parse(text_get(&text));
    int code = kube_spec_read(resource, pods, 0, spec, &error);
    json_decref(resource);
    json_decref(pods);
    text_free(&text);
    return code;
}

static bool has_traffic(const struct ruleset *ruleset, const struct ruleset_node *node)
{
    const struct ruleset_members *group = ruleset_find_group(ruleset, node->name);
    return node->kind == RULESET_NODE_MEMBER || (group && group->ranges.count);
}

/* A link is listed as "a|b" if it is cut, and as "a>b" once for each of its faults. */
static void assert_links(const char *rules, const char *expected)
{
    struct kube_spec spec;
    struct ruleset sent, ruleset;
    struct fault_plan *plan;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    struct text found = {0};
    assert_int_equal(read_spec(rules, &spec), 0);
    json_t *json = wire_encode_ruleset(&spec.ruleset);
    assert_int_equal(wire_decode_ruleset(json, &sent, &error), 0);
    ruleset_copy(&ruleset, &sent);
    assert_int_equal(fault_plan_create(&ruleset, NULL, &plan, &error), 0);
    for (size_t i = 0; i < ruleset.node_count * ruleset.node_count; i++) {
        const struct ruleset_node *a = &ruleset.nodes[i / ruleset.node_count];
        const struct ruleset_node *b = &ruleset.nodes[i % ruleset.node_count];
        uint16_t from = fault_plan_node_slot(plan, a->name),
                 to = fault_plan_node_slot(plan, b->name);
        if (!has_traffic(&ruleset, a) || !has_traffic(&ruleset, b))
            continue;
        if (fault_plan_is_cut(plan, from, to))
            text_append(&found, " %s|%s", a->name, b->name);
        for (size_t n = fault_plan_chain(plan, from, to, FAULT_NO_ROUTE, RULESET_BOTH, entries); n;
             n--)
            text_append(&found, " %s>%s", a->name, b->name);
    }
    assert_string_equal(text_get(&found) + (found.length > 0), expected);
    fault_plan_destroy(plan);
    text_free(&found);
    json_decref(json);
    ruleset_free(&ruleset);
    ruleset_free(&sent);
    ruleset_free(&spec.ruleset);
}

static void each_kind_of_group_finds_its_pods(void **state)
{
    (void)state;
    assert_links(CUT("deployment/api->sts/db"), "a1|d a2|d");
    assert_links(CUT("deploy/api-canary<->pod/d"), "c|d d|c");
    assert_links(CUT("daemonset/db->c"), "");
    assert_links(CUT("host/h1->c"), "a1|c d|c");
    assert_links(CUT("d->zone/west"), "d|a2 d|c");
    assert_links(CUT("x.io/app==db->x.io/app!=api,missing!=1"), "d|c");
    assert_links(CUT("x.io/app=ap->d"), "");
    assert_links(CUT("x.io/app in (ap, canary ,api)->x.io/app in(db)"), "a1|d a2|d c|d");
    assert_links(CUT("x.io/app notin (api),missing notin (1),x.io/app!=db->d"), "c|d");
    assert_links(CUT("missing in ()->d"), "");
    assert_links(CUT("group/undefined->d"), "");
    assert_links("'groups': [{'name': 'front', 'selector': 'x.io/app=api'}], " CUT("front->d"),
                 "a1|d a2|d");
}

static void an_isolated_group_stays_connected(void **state)
{
    (void)state;
    assert_links("'partitions': [{'name': 'p', 'isolate': 'zone/east'}]",
                 "a1|a2 a1|c a2|a1 a2|d c|a1 c|d d|a2 d|c");
}

static void overlapping_ends_cover_each_link_once(void **state)
{
    (void)state;
    assert_links(DELAY("deploy/api<->deploy/api"), "a1>a2 a2>a1");
    assert_links(CUT("deploy/api<->deploy/api"), "a1|a2 a2|a1");
    assert_links(DELAY("deploy/api<->host/h1"), "a1>a2 a1>d a2>a1 a2>d d>a1 d>a2");
    assert_links(DELAY("*->deploy/api"), "a1>a2 a2>a1 c>a1 c>a2 d>a1 d>a2");
}

static void an_address_has_the_rules_of_all_groups_that_contain_it(void **state)
{
    (void)state;
    assert_links(CUT("d->10.2.0.0/15"), "d|a2 d|c d|10.2.0.0/15");
    assert_links(CUT("d->::/0"), "d|::/0");
    assert_links(SERVICE CUT("d->world") "," DELAY("d->*"), "d>a1 d>a2 d>c d|svc/s.x");
    assert_links(SERVICE CUT("c->svc/s.x") "," DELAY("d->10.9.0.0/16"),
                 "c|svc/s.x c|overlap_1 d>10.9.0.0/16 d>overlap_1");
}

static void a_node_port_is_in_no_cidr(void **state)
{
    (void)state;
    assert_links("'groups': [{'name': 'svc/s.x', 'addresses': ['fd00::5', ':30080']}], " CUT(
                     "c->svc/s.x") "," DELAY("d->::/0"),
                 "c|svc/s.x c|overlap_1 d>svc/s.x d>::/0");
}

static void a_local_service_without_a_selector_has_the_pods_of_its_endpoints(void **state)
{
    (void)state;
    assert_links("'groups': [{'name': 'svc/s', 'addresses': ['10.1.0.2']}], " CUT("c->svc/s"),
                 "c|d c|svc/s");
    assert_links("'groups': [{'name': 'svc/s.x', 'addresses': ['10.1.0.2']}], " CUT("c->svc/s.x"),
                 "c|svc/s.x");
}

static void invalid_groups_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {CUT("d->service/s.x"), "do not look up Services"},
        {CUT("d->10.0.0.0/33"), "nor a CIDR"},
        {CUT("d->10.0.0.256"), "nor a CIDR"},
        {CUT("d->job/x"), "each end of a link"},
        {"'groups': [{'name': 'world'}]", "is taken"},
        {"'groups': [{'name': '../x'}]", "a node name must"},
        {"'groups': [{'name': 'g', 'selector': 'app'}]", "expected pods"},
        {"'groups': [{'name': 'g', 'addresses': [7]}]", "nor a CIDR"}};
    struct kube_spec spec;
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(read_spec(rows[i][0], &spec), -EINVAL);
        assert_non_null(strstr(error.message, rows[i][1]));
    }
    assert_int_equal(read_spec(CUT("sts/db->deploy/apj"), &spec), 0);
    assert_string_equal(kube_groups_find_empty(&spec.ruleset), "deploy/apj");
    ruleset_free(&spec.ruleset);
}

static int get_headless(void *context, const char *path, json_t **response, struct error *why)
{
    (void)context;
    if (strstr(path, "/namespaces/secret/"))
        return error_set(why, -EACCES, "forbidden");
    *response = parse(strstr(path, "/services/db")
                          ? "{'spec': {'clusterIPs': ['None'], 'selector': {'app': 'db'}}}"
                          : "{'items': [{'endpoints': [{'addresses': ['10.9.0.5']}]}]}");
    return 0;
}

static void a_service_selects_pods_only_in_its_own_namespace(void **state)
{
    const struct kube_lookup lookup = {.get = get_headless, .namespace = "shop"};
    json_t *definition;
    (void)state;
    for (int local = 0; local < 2; local++) {
        assert_int_equal(kube_service_resolve(&lookup, local ? "svc/db" : "svc/db.data",
                                              &definition, NULL, &error),
                         0);
        assert_string_equal(kube_text(definition, "selector"), local ? "app=db" : "");
        assert_int_equal(json_array_size(kube_at(definition, "addresses")), 1);
        assert_int_equal(kube_service_follows_pods(definition), local);
        assert_int_equal(kube_service_verify(&lookup, definition, NULL, NULL, &error), 0);
        json_array_clear(kube_at(definition, "addresses"));
        assert_int_equal(kube_service_verify(&lookup, definition, NULL, NULL, &error), -EREMOTE);
        json_decref(definition);
    }
    assert_int_equal(kube_service_resolve(&lookup, "svc/db.secret", &definition, NULL, &error),
                     -EIO);
    assert_string_equal(error.message, "cannot look up svc/db.secret: forbidden");
}

static json_t *watch_events(void *events, const char *path)
{
    assert_non_null(strstr(path, "resourceVersion=7"));
    return json_incref(events);
}

static void an_endpoint_that_has_come_and_gone_is_noticed(void **state)
{
    static const struct {
        const char *events, *message;
        bool has_changed;
    } rows[] = {
        {"[{'object': {'endpoints': [{'addresses': ['10.9.0.6']}]}}]", "address 10.9.0.6", false},
        {"[{'object': {'endpoints': [{'addresses': ['10.9.0.5']}]}}]", NULL, true},
        {"[{'type': 'ERROR'}]", "have changed", true},
        {NULL, "have changed", true},
        {NULL, NULL, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_t *events = rows[i].events ? parse(rows[i].events) : NULL, *definition, *slices;
        const struct kube_lookup lookup = {get_headless, watch_events, events, "shop"};
        assert_int_equal(kube_service_resolve(&lookup, "svc/db.data", &definition, &slices, &error),
                         0);
        json_object_set_new(slices, "metadata", parse("{'resourceVersion': '7'}"));
        if (rows[i].has_changed)
            json_array_clear(kube_at(slices, "items"));
        assert_int_equal(kube_service_verify(&lookup, definition, NULL, slices, &error),
                         rows[i].message ? -EREMOTE : 0);
        assert_non_null(strstr(error.message, rows[i].message ?: ""));
        json_decref(events);
        json_decref(definition);
        json_decref(slices);
    }
}

/* The Service db of the namespace data has the ClusterIP 10.96.0.5 and the endpoint 10.9.0.5. */
static int get_with_cluster_ip(void *context, const char *path, json_t **response,
                               struct error *why)
{
    (void)context;
    if (!strstr(path, "/namespaces/data/"))
        return error_set(why, -EACCES, "forbidden");
    *response =
        parse(strstr(path, "/services/db")
                  ? "{'spec': {'clusterIPs': ['10.96.0.5'], 'ports': [{'nodePort': 30080}]}}"
                  : "{'items': [{'endpoints': [{'addresses': ['10.9.0.5']}], 'metadata': "
                    "{'namespace': 'data', 'labels': {'kubernetes.io/service-name': 'db'}}}]}");
    return 0;
}

#define CONTACT(kind, address) "'contacts': {'" kind "': ['" address "']}"
#define SELECTED "'nodes': [{'addresses': ['10.9.0.5']}], "

static void a_later_endpoint_behind_a_cluster_ip_matters_if_it_is_used_directly(void **state)
{
    static const char *const rows[][3] = {
        {"['10.96.0.5', ':30080']", "{" CONTACT("direct", "10.9.0.6") "}", NULL},
        {"['10.96.0.5', ':30080']", "{" CONTACT("direct", "10.9.0.5") "}", "address 10.9.0.5"},
        {"['10.96.0.5', '10.9.0.5']", "{}", "address :30080"},
        {"['10.96.0.5', ':30080']", "{" CONTACT("direct", "*") "}", "address 10.9.0.5"}};
    const struct kube_lookup lookup = {.get = get_with_cluster_ip, .namespace = "shop"};
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_t *definition, *reports = parse(rows[i][1]);
        assert_int_equal(kube_service_resolve(&lookup, "svc/db.data", &definition, NULL, &error),
                         0);
        assert_int_equal(kube_service_verify(&lookup, definition, reports, NULL, &error), 0);
        json_object_set_new(definition, "addresses", parse(rows[i][0]));
        assert_int_equal(kube_service_verify(&lookup, definition, reports, NULL, &error),
                         rows[i][2] ? -EREMOTE : 0);
        assert_non_null(strstr(error.message, rows[i][2] ?: ""));
        json_decref(definition);
        json_decref(reports);
    }
}

static void an_untracked_service_that_leads_around_a_rule_is_noticed(void **state)
{
    static const char *const rows[][3] = {
        {"[{'name': '10.9.0.0/16'}]", "{" CONTACT("untracked", "10.96.0.5") "}",
         "service/db.data may have reached 10.9.0.5 without the rules of 10.9.0.0/16"},
        {"[{'name': 'svc/all', 'headless': true, 'addresses': ['10.9.0.5']}]",
         "{" CONTACT("untracked", "10.96.0.5") "}", "without the rules of svc/all"},
        {"[{'name': '10.9.0.0/16'}]", "{" CONTACT("untracked", "10.96.0.10") "}", NULL},
        {"[{'name': '10.8.0.0/16'}]", "{" CONTACT("untracked", "10.96.0.5") "}", NULL},
        {"[{'name': '10.0.0.0/8'}]", "{" CONTACT("untracked", "10.96.0.5") "}", NULL},
        {"[{'name': '10.0.0.0/8'}]", "{" CONTACT("untracked", "*") "}", NULL},
        {"[{'name': '10.9.0.0/16'}]", "{" SELECTED CONTACT("untracked", "10.96.0.5") "}", NULL},
        {"[{'name': '10.96.0.5'}]", "{" CONTACT("direct", "10.9.0.5") "}", "name service/db.data"},
        {"[{'name': '10.96.0.6'}]", "{" CONTACT("direct", "10.9.0.5") "}", NULL},
        {"[{'name': '10.96.0.0/16'}]",
         "{'contacts': {'direct': ['10.9.0.5'], 'matched': ['10.96.0.10']}}", NULL},
        {"[{'name': '10.96.0.6'}]",
         "{'contacts': {'direct': ['10.7.0.1'], 'untracked': ['10.7.0.1']}}",
         "no packet has had an address in 10.96.0.6"},
        {"[]", "{" SELECTED CONTACT("unverified", "10.96.0.5") "}", "hides which pod replies"},
        {"[]", "{" SELECTED CONTACT("unverified", "10.96.0.10") "}", NULL},
        {"[]", "{" SELECTED CONTACT("unlisted", "h1") "}", "severd on host h1 is too old"},
        {"[]", "{" CONTACT("unlisted", "h1") "}", NULL},
        {"[]", "{" CONTACT("unverified", "10.96.0.5") "}", NULL}};
    const struct kube_lookup lookup = {.get = get_with_cluster_ip, .namespace = "data"};
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_t *groups = parse(rows[i][0]), *reports = parse(rows[i][1]);
        assert_int_equal(kube_check_detours(&lookup, groups, reports, &error),
                         rows[i][2] ? -EREMOTE : 0);
        assert_non_null(strstr(error.message, rows[i][2] ?: ""));
        json_decref(groups);
        json_decref(reports);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_group_finds_its_pods),
        cmocka_unit_test(an_isolated_group_stays_connected),
        cmocka_unit_test(overlapping_ends_cover_each_link_once),
        cmocka_unit_test(an_address_has_the_rules_of_all_groups_that_contain_it),
        cmocka_unit_test(a_node_port_is_in_no_cidr),
        cmocka_unit_test(a_local_service_without_a_selector_has_the_pods_of_its_endpoints),
        cmocka_unit_test(invalid_groups_are_refused),
        cmocka_unit_test(a_service_selects_pods_only_in_its_own_namespace),
        cmocka_unit_test(an_endpoint_that_has_come_and_gone_is_noticed),
        cmocka_unit_test(a_later_endpoint_behind_a_cluster_ip_matters_if_it_is_used_directly),
        cmocka_unit_test(an_untracked_service_that_leads_around_a_rule_is_noticed),
    };
    return cmocka_run_group_tests_name("kubernetes groups", tests, NULL, NULL);
}
