/* Tests the node commands, workloads and expectations of systems other than raftkv. */
#include "tests/unit/chaos/experiment/refusals.h"

#include "proxy/base/monotonic.h"

static const char good[] =
    "name: test\n"
    "duration: 20s\n"
    "cluster:\n"
    "  network: lab\n"
    "  system: redis\n"
    "  nodes: 3\n"
    "  files: [replica.conf, etc/sentinel.conf]\n"
    "  init: [prepare, \"{dir}\"]\n"
    "  command: [redis-server, \"{dir}/replica.conf\"]\n"
    "  also: {sentinel: [redis-server, \"{dir}/sentinel.conf\", --sentinel]}\n"
    "  overrides:\n"
    "    n1: {files: [master.conf], command: [redis-server, \"{dir}/master.conf\"], init: []}\n"
    "  first: n2\n"
    "  user: nobody\n"
    "  ports: {client: 6379, sentinel: 26379}\n"
    "  leader: \"role:master\"\n"
    "workload:\n"
    "  kind: set\n"
    "  clients: 6\n"
    "  sentinel: sentinel\n"
    "  final: n3\n"
    "expect:\n"
    "  - no acknowledged write lost\n"
    "  - acknowledged writes lost at least 5\n"
    "  - leader steps down within 3s\n"
    "  - new leader within 2s\n"
    "  - writes wait within 1s\n"
    "  - 99.5% of writes of majority within 50ms during faults\n";

static void nodes_differ_where_they_are_overridden(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(good, &experiment, &error), 0);
    const struct experiment_cluster *cluster = &experiment.cluster;
    assert_int_equal(cluster->system, EXPERIMENT_REDIS);
    assert_int_equal(cluster->order.after[0][AFTER_HEALTHY], node_set_of(1));
    assert_string_equal(cluster->user, "nobody");
    const struct experiment_launch *own = &cluster->launches[0], *common = &cluster->launches[2];
    assert_string_equal(own->command.items[1], "{dir}/master.conf");
    assert_string_equal(common->command.items[1], "{dir}/replica.conf");
    assert_int_equal(own->files.count, 1);
    assert_string_equal(own->files.items[0], "master.conf");
    assert_string_equal(common->files.items[1], "etc/sentinel.conf");
    assert_int_equal(own->init.count, 0);
    assert_int_equal(common->init.count, 2);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(cluster->launches[i].also_count, 1);
        assert_string_equal(cluster->launches[i].also[0].name, "sentinel");
        assert_int_equal(cluster->launches[i].also[0].command.count, 3);
    }
    assert_int_equal(experiment.workload.kind, EXPERIMENT_SET);
    assert_string_equal(experiment.workload.sentinel, "sentinel");
    assert_string_equal(experiment.workload.final, "n3");
    experiment_free(&experiment);
}

static void set_and_leader_expectations_are_parsed(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(good, &experiment, &error), 0);
    const struct experiment_expectation *expectations = experiment.expectations;
    assert_int_equal(expectations[0].kind, EXPECT_LOST);
    assert_true(expectations[0].at_most);
    assert_int_equal(expectations[0].count, 0);
    assert_int_equal(expectations[1].kind, EXPECT_LOST);
    assert_false(expectations[1].at_most);
    assert_int_equal(expectations[1].count, 5);
    assert_int_equal(expectations[2].kind, EXPECT_STEPS_DOWN);
    assert_int_equal(expectations[2].within_ns, 3 * NS_PER_S);
    assert_int_equal(expectations[3].kind, EXPECT_NEW_LEADER);
    assert_int_equal(expectations[4].kind, EXPECT_WRITES_WAIT);
    assert_int_equal(expectations[5].kind, EXPECT_LATENCY);
    assert_int_equal(expectations[5].share_ppb, 995000000);
    assert_int_equal(expectations[5].part, EXPERIMENT_PART_WRITES);
    assert_int_equal(expectations[5].side, EXPERIMENT_SIDE_MAJORITY);
    assert_int_equal(expectations[5].within_ns, 50 * NS_PER_MS);
    assert_int_equal(expectations[5].phase, EXPERIMENT_PHASE_DURING);
    experiment_free(&experiment);
}

static const struct refusal bad[] = {
    {"system: redis", "system: postgress",
     "5:11: unknown system 'postgress': did you mean postgres?"},
    {"system: redis", "system: etcd",
     "18:9: the workload set is not supported for etcd: write register, list-append, rw-register, "
     "bank, kv, long-fork, lock or unique-keys"},
    {"kind: set", "kind: register",
     "18:9: the workload register is not supported for redis: write set, list-append, counter, "
     "rw-register, bank, kv, long-fork or unique-keys"},
    {"system: redis", "system: postgres", "20:13: 'sentinel' applies only to redis: remove it"},
    {"sentinel: sentinel", "sentinel: nothing",
     "20:13: the cluster has no port 'nothing': write sentinel: with one of client, sentinel"},
    {"final: n3", "final: n4", "21:10: unknown node 'n4': write one of n1, n2, n3"},
    {"final: n3", "keys: 3", "21:9: 'keys' does not apply to the workload set: remove it"},
    {"first: n2", "first: n4", "13:10: unknown node 'n4': write one of n1, n2, n3"},
    {"    n1: {", "    n4: {", "12:5: unknown node 'n4': write one of n1, n2, n3"},
    {"n1: {files", "n1: {file", "12:10: unknown key 'file' in an override: did you mean 'files'?"},
    {"etc/sentinel.conf", "etc/replica.conf",
     "7:25: two files are named replica.conf, and both would be copied to {dir}/replica.conf"},
    {"etc/sentinel.conf", "etc/", "7:25: 'etc/' does not end in a file name"},
    {"{sentinel: [redis-server", "{data: [redis-server",
     "10:10: 'data' is not a valid process name: use letters, digits, '_' and '-' (the name data "
     "is reserved)"},
    {"also: {sentinel: [redis-server, \"{dir}/sentinel.conf\", --sentinel]}", "also: []",
     "10:9: also must be a map {name: [command]} of 1 to 16 additional processes"},
    {"[prepare, \"{dir}\"]", "[prepare, \"{dri}\"]",
     "8:19: unknown variable {dri}: did you mean {dir}?"},
    {"- no acknowledged write lost", "- linearizable",
     "23:5: 'linearizable' applies only to the workloads register and kv: write 'no acknowledged "
     "write lost'"},
    {"- no acknowledged write lost", "- additions stand in order",
     "23:5: redis returns the elements of a set in no particular order: remove this expectation, "
     "or write 'no acknowledged write lost'"},
    {"- no acknowledged write lost", "- no write lost",
     "23:5: 'write' in 'no write lost' is not understood: write 'no acknowledged write lost' "
     "there"},
    {"- no acknowledged write lost", "- logs never match \"a(b\"",
     "23:5: 'a(b' is not a valid extended regular expression: Unmatched ( or \\("},
    {"- no acknowledged write lost", "- logs never match \"code \\d+\"",
     "23:5: an extended regular expression has no '\\d': write a class such as [0-9] or "
     "[[:space:]]"},
    {"- no acknowledged write lost", "- logs never match panic",
     "23:5: 'panic' in 'logs never match panic' is not understood: write 'never match' and a "
     "regular expression in quotes there"},
    {"- no acknowledged write lost", "- logs never match \"a\" twice",
     "23:5: 'logs never match \"a\" twice' must end with a regular expression between two quotes"},
    {"- no acknowledged write lost", "- no outage longer than 3s",
     "23:5: unknown expectation 'no outage longer than 3s': did you mean 'availability during "
     "faults at least 80%'?"},
    {"- no acknowledged write lost", "- no nodes crash",
     "23:5: 'nodes' in 'no nodes crash' is not understood: write 'node crashes' there"},
    {"at least 5", "at least five",
     "24:5: 'five' is not a valid number: write a whole number from 0 to 9223372036854775807"},
    {"at least 5", "at 5",
     "24:5: '5' in 'acknowledged writes lost at 5' is not understood: write 'least' or 'most' "
     "there"},
    {"  leader: \"role:master\"\n", "",
     "24:5: 'leader steps down within 3s' needs 'leader' in the cluster, such as \"role:leader\""},
    {"99.5% of writes", "99.5% of rites",
     "28:5: 'rites' in '99.5% of rites of majority within 50ms during faults' is not understood: "
     "write 'of reads', 'of writes' or 'of operations' there"},
    {"- writes wait within 1s", "- terms rise by at most 1",
     "27:5: redis does not report election terms: remove this expectation"},
};

static void system_errors_give_a_position_and_advice(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_refused(good, &bad[i]);
}

static void a_bound_on_terms_is_parsed(void **state)
{
    (void)state;
    static const char etcd[] =
        "name: test\nduration: 20s\ncluster:\n  system: etcd\n  nodes: 3\n  command: [etcd]\n"
        "  ports: {client: 2379}\n  leader: \"role:leader\"\n"
        "workload: {kind: register, clients: 3}\n"
        "expect: [terms rise by at most 2 after faults]\n";
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(etcd, &experiment, &error), 0);
    assert_int_equal(experiment.expectations[0].kind, EXPECT_TERMS);
    assert_int_equal(experiment.expectations[0].count, 2);
    assert_int_equal(experiment.expectations[0].phase, EXPERIMENT_PHASE_AFTER);
    experiment_free(&experiment);
    assert_refused(etcd,
                   &(struct refusal){"terms rise by at most 2 after faults", "one leader per term",
                                     "10:10: a new leader of etcd reports its old term until it "
                                     "has applied an entry: remove this expectation"});
}

static void jepsen_and_maelstrom_workload_aliases_are_accepted(void **state)
{
    (void)state;
    static const struct {
        const char *workload;
        enum experiment_workload_kind kind;
        unsigned weights[3];
    } cases[] = {{"cas-register", EXPERIMENT_REGISTER, {50, 30, 20}},
                 {"broadcast", EXPERIMENT_SET, {50, 50, 0}},
                 {"broadcast, mix: {add: 9, read: 1}", EXPERIMENT_SET, {9, 1, 0}}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment;
        struct error error = {0};
        char text[300];
        snprintf(text, sizeof(text),
                 "name: test\nduration: 20s\n"
                 "cluster: {nodes: 3, command: [raftkv], ports: {client: 6379}}\n"
                 "workload: {clients: 3, kind: %s}\nexpect: [availability at least 1%%]\n",
                 cases[i].workload);
        assert_int_equal(parse(text, &experiment, &error), 0);
        assert_int_equal(experiment.workload.kind, cases[i].kind);
        assert_memory_equal(experiment.workload.weights, cases[i].weights,
                            sizeof(cases[i].weights));
        experiment_free(&experiment);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_differ_where_they_are_overridden),
        cmocka_unit_test(set_and_leader_expectations_are_parsed),
        cmocka_unit_test(system_errors_give_a_position_and_advice),
        cmocka_unit_test(a_bound_on_terms_is_parsed),
        cmocka_unit_test(jepsen_and_maelstrom_workload_aliases_are_accepted),
    };
    return cmocka_run_group_tests_name("system", tests, NULL, NULL);
}
