#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/draft/requests.h"
#include "chaos/draft/routes.h"
#include "chaos/draft/yaml.h"

#define BEGINNING "name: x\nduration: 9s\nexpect: [no node crashes]\nworkload: {}\ncluster:\n"
#define LOCALHOST                                                                                  \
    BEGINNING "  network: localhost\n  launcher: sh start.sh\n"                                    \
              "  nodes: {front: 7000, n1: [6001, 7001], n2: [6002, 7002]}\n"
#define LAB                                                                                        \
    BEGINNING "  network: lab\n  command: [db]\n  nodes: [front, n1, n2]\n  ports: {web: 80}\n"
#define PUBLISHED                                                                                  \
    "{published: [{node: front, listen: '127.0.0.1:7000', port: 80}, "                             \
    "{node: n1, listen: '127.0.0.1:7001', port: 80}]}"

static struct cluster_facts facts;

static void choose(const char *text, struct request_options options)
{
    static const char *const names[] = {"front", "n1", "n2"};
    struct experiment parsed;
    struct error error = {0};
    json_t *original = draft_yaml_parse(text);
    json_t *stack = strcmp(text, LAB) == 0 ? draft_yaml_parse(PUBLISHED) : NULL;
    for (size_t i = 0; i < json_array_size(json_object_get(stack, "published")); i++)
        json_object_set_new(json_array_get(json_object_get(stack, "published"), i), "port",
                            json_integer(80));
    if (experiment_parse(text, strlen(text), "", &parsed, &error) < 0)
        fail_msg("%s", error.message);
    facts_free(&facts);
    for (size_t i = 0; i < 3; i++) {
        snprintf(facts.nodes[i].name, RULESET_NAME_MAX, "%s", names[i]);
        snprintf(facts.nodes[i].group, RULESET_NAME_MAX, "%s", i ? "db" : "front");
        facts.nodes[i].votes = facts.nodes[i].gets_requests = true;
    }
    struct request_choice choice = {.options = options,
                                    .parsed = &parsed,
                                    .section = &parsed.cluster,
                                    .original = original,
                                    .stack = stack,
                                    .rehearses = true,
                                    .facts = &facts,
                                    .cluster =
                                        json_deep_copy(json_object_get(original, "cluster"))};
    facts.sections = json_pack("{s:o}", "cluster", choice.cluster);
    assert_int_equal(draft_choose_requests(&choice, &error), 0);
    facts.node_count = 3;
    text_free(&choice.warnings);
    experiment_free(&parsed);
    json_decref(original);
    json_decref(stack);
}

static void use(const char *text, const char *write, const char *read)
{
    choose(text, (struct request_options){.checks = {.write = write, .read = read}});
}

static void check_value(json_t *found, const char *expected)
{
    struct text value = {0};
    if (found && !json_is_string(found))
        draft_yaml_append_value(found, &value);
    assert_string_equal(json_string_value(found) ?: text_get(&value), expected);
    text_free(&value);
}

static void check_client(const char *key, const char *expected)
{
    check_value(json_object_get(facts_find_key(&facts, "cluster", "client"), key), expected);
}

static void check_clientless(const char *expected)
{
    check_value(facts_find_key(&facts, "cluster", "without_clients"), expected);
}

static void a_port_stands_for_the_group_of_its_owner(void **state)
{
    (void)state;
    use(LOCALHOST, "put 7002 {key} {value}", "get 7002 {key}");
    check_clientless("{front: voting}");
    check_client("keep_ports", "");
    assert_true(facts.routes.spread_from && !facts.routes.seeks_front);
    use(LOCALHOST, "put 7000 {key} {value}", "get 7000 {key}");
    check_clientless("{n1: voting, n2: voting}");
    assert_false(facts.routes.spread_from);
    use(LAB, "curl -d {value} localhost:7001/{key}", "curl localhost:7001/{key}");
    check_clientless("{front: voting}");
    check_client("read", "curl {address}:80/{key}");
}

static void different_ports_are_kept(void **state)
{
    (void)state;
    use(LOCALHOST, "put 7001 {key} {value}", "get 7002 {key}");
    check_clientless("{front: voting, n2: voting}");
    check_client("keep_ports", "true");
    use(LOCALHOST, "put 7001 {key} {value}", "get 6001 {key}");
    check_client("keep_ports", "true");
    use(LOCALHOST, "put 7000 {key} {value}", "get {port} {key}");
    check_clientless("{n1: voting, n2: voting}");
    check_client("keep_ports", "true");
    use(LAB, "redis-cli -p 7000 set {key} {value}", "get -h localhost -p 7001 {key}");
    check_client("write", "redis-cli -h {address.front} -p 80 set {key} {value}");
    check_client("read", "get -h {address.n1} -p 80 {key}");
}

static void a_list_of_servers_gives_each_of_them_clients(void **state)
{
    (void)state;
    use(LOCALHOST, "put 7001,7002 {key} {value}", "get 7001 {key}");
    check_clientless("{front: voting}");
    check_client("keep_ports", "");
}

static void the_clients_move_with_their_share_of_the_load(void **state)
{
    (void)state;
    use(LOCALHOST, "put {port} {key} {value}", "get {port} {key}");
    assert_true(facts.routes.seeks_front);
    for (int repetition = 0; repetition < 2; repetition++) {
        routes_move_clients(&facts, 1, 6);
        check_clientless("{n1: voting, n2: voting}");
        check_value(facts_find_key(&facts, "workload", "clients"), "4");
        check_value(facts_find_key(&facts, "workload", "rate"), "20");
    }
    routes_move_clients(&facts, 6, 0);
    check_clientless("{front: voting}");
    check_value(facts_find_key(&facts, "workload", "clients"), "8");
}

static void a_check_moves_to_the_ports_that_serve_it(void **state)
{
    (void)state;
    static const char ports[][TARGET_PORT_MAX] = {"", "{port.2}", "7002"};
    choose(LOCALHOST, (struct request_options){.check = "ping {port}"});
    for (int repetition = 0; repetition < 2; repetition++) {
        routes_move_check(&facts, 7, ports);
        const json_t *first = facts_find_key(&facts, "probes", "check");
        assert_int_equal(json_object_size(json_object_get(facts.sections, "probes")), 2);
        check_value(json_object_get(first, "shell"), "ping {port.2}");
        check_value(json_object_get(first, "nodes"), "[n1]");
        check_value(json_object_get(facts_find_key(&facts, "probes", "check-2"), "shell"),
                    "ping 7002");
        assert_false(facts.nodes[0].gets_requests);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_port_stands_for_the_group_of_its_owner),
        cmocka_unit_test(different_ports_are_kept),
        cmocka_unit_test(a_list_of_servers_gives_each_of_them_clients),
        cmocka_unit_test(the_clients_move_with_their_share_of_the_load),
        cmocka_unit_test(a_check_moves_to_the_ports_that_serve_it),
    };
    return cmocka_run_group_tests_name("draft/commands", tests, NULL, NULL);
}
