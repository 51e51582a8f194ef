#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "chaos/draft/first.h"
#include "chaos/draft/requests.h"
#include "chaos/draft/yaml.h"

#define CLUSTER                                                                                    \
    "name: x\nduration: 9s\nexpect: [no node crashes]\ncluster:\n  network: localhost\n  "         \
    "launcher: sh start.sh\n  nodes: {web: 5000, db: 6379}\n"
#define PLAIN CLUSTER "workload: {}\n"

static const struct recognition redis = {.stores = {{"redis", .nodes = 2}}, .store_count = 1};
static struct cluster_facts facts;

static int choose(const char *text, struct request_choice choice)
{
    struct experiment parsed;
    struct error error = {0};
    json_t *original = draft_yaml_parse(text);
    if (experiment_parse(text, strlen(text), "", &parsed, &error) < 0)
        fail_msg("%s", error.message);
    facts_free(&facts);
    choice.parsed = &parsed;
    choice.section = &parsed.cluster;
    choice.original = original;
    choice.facts = &facts;
    choice.cluster = json_deep_copy(json_object_get(original, "cluster"));
    facts.sections = json_pack("{s:o}", "cluster", choice.cluster);
    int code = draft_choose_requests(&choice, &error);
    text_free(&choice.warnings);
    experiment_free(&parsed);
    json_decref(original);
    return code;
}

static void check_key(const char *section, const char *key, const char *expected)
{
    struct text value = {0};
    if (facts_find_key(&facts, section, key))
        draft_yaml_append_value(facts_find_key(&facts, section, key), &value);
    assert_string_equal(text_get(&value), expected);
    text_free(&value);
}

static void commands_go_to_the_server_whose_client_they_use(void **state)
{
    (void)state;
    struct request_choice choice = {
        .options.checks = {.write = "put {port} {key} {value}", .read = "get {port} {key}"},
        .recognition = redis};
    assert_int_equal(choose(PLAIN, choice), 0);
    check_key("cluster", "system", "client");
    check_key("cluster", "without_clients", "{db: voting}");
    choice.options.checks.write = "redis-cli -p {port} set {key} {value}";
    assert_int_equal(choose(PLAIN, choice), 0);
    check_key("cluster", "without_clients", "{web: voting}");
    assert_string_equal(facts.store.sentence, "Found Redis in db.");
}

static void a_check_replaces_the_client_of_a_store(void **state)
{
    (void)state;
    struct request_choice choice = {.options.check = "curl localhost:5000/", .recognition = redis};
    assert_int_equal(choose(PLAIN, choice), 0);
    assert_non_null(facts_find_key(&facts, "probes", "check"));
    assert_false(facts.checks_writes);
    choice.options.check = "curl localhost:5001/";
    assert_compare(choose(PLAIN, choice), <, 0);
}

static void the_requests_of_a_file_come_before_a_store(void **state)
{
    (void)state;
    const struct request_choice choice = {.recognition = redis};
    assert_int_equal(
        choose(CLUSTER "  system: etcd\nworkload: {kind: register, clients: 2}", choice), 0);
    check_key("cluster", "system", "etcd");
    check_key("workload", "kind", "unique-keys");
    assert_int_equal(choose(CLUSTER "probes: {open: {connect: 5000}}", choice), 0);
    check_key("cluster", "system", "");
    check_key("probes", "open", "{connect: 5000}");
}

static void optional_requests_spare_a_store_that_refuses_writes(void **state)
{
    (void)state;
    struct request_choice choice = {.recognition = redis};
    choice.recognition.stores[0].obstacle = "is read-only";
    assert_int_equal(choose(PLAIN, choice), 0);
    check_key("cluster", "system", "redis");
    assert_true(facts.checks_writes);
    choice.is_optional = true;
    assert_int_equal(choose(PLAIN, choice), 0);
    check_key("workload", "kind", "");
    assert_compare(choose(PLAIN, (struct request_choice){0}), <, 0);
}

static void a_database_ranks_above_its_coordinator_and_its_cache(void **state)
{
    (void)state;
    const struct recognition found = {.stores = {{"etcd", .nodes = 1},
                                                 {"redis", .nodes = 2, .is_cache = true},
                                                 {"postgres", .nodes = 4}},
                                      .store_count = 3};
    assert_string_equal(draft_choose_store(&found, NULL)->system, "postgres");
    assert_string_equal(draft_choose_store(&found, "etcdctl get a")->system, "etcd");
    assert_null(draft_choose_store(&found, "curl localhost"));
}

static void a_first_file_sends_no_writes_to_real_data(void **state)
{
    (void)state;
    const struct first_localhost file = {.facts = &facts};
    struct text warning = {0};
    assert_int_equal(choose(PLAIN, (struct request_choice){.recognition = redis}), 0);
    first_choose_sections(&file, &warning);
    assert_true(first_has_requests(&file));
    facts_set_text(facts.outside, "/var/lib/redis");
    first_choose_sections(&file, &warning);
    assert_false(first_has_requests(&file));
    assert_non_null(strstr(text_get(&warning), "/var/lib/redis"));
    text_free(&warning);
}

static void only_voters_count_for_a_majority(void **state)
{
    (void)state;
    static const char text[] =
        "name: x\nduration: 9s\nexpect: [no node crashes]\nworkload: {}\ncluster:\n"
        "  {network: localhost, launcher: x, nodes: {a: 1, b: 2, c: 3, d: 4, e: 5}, non_voting: "
        "[b]}";
    static const char *const names[] = {"e", "a", "f"};
    struct request_choice choice = {
        .recognition = {.stores = {{"etcd", .nodes = 7, .non_voters = 12, .witnesses = 16}},
                        .store_count = 1}};
    assert_int_equal(choose(text, choice), 0);
    check_key("cluster", "non_voting", "[b, c]");
    check_key("cluster", "without_clients", "{d: non-voting, e: voting}");
    choice.options = (struct request_options){.non_voters = names, .non_voter_count = 1};
    assert_int_equal(choose(text, choice), 0);
    check_key("cluster", "without_clients", "{d: non-voting, e: non-voting}");
    choice.options.non_voter_count = 2;
    assert_int_equal(choose(text, choice), -EINVAL);
    choice.options.non_voter_count = 3;
    assert_int_equal(choose(text, choice), -ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_voters_count_for_a_majority),
        cmocka_unit_test(commands_go_to_the_server_whose_client_they_use),
        cmocka_unit_test(a_check_replaces_the_client_of_a_store),
        cmocka_unit_test(the_requests_of_a_file_come_before_a_store),
        cmocka_unit_test(optional_requests_spare_a_store_that_refuses_writes),
        cmocka_unit_test(a_database_ranks_above_its_coordinator_and_its_cache),
        cmocka_unit_test(a_first_file_sends_no_writes_to_real_data),
    };
    return cmocka_run_group_tests_name("draft/requests", tests, NULL, NULL);
}
