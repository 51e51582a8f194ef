/* Real clusters, by the experiments of examples/ as they are: Debian's etcd (and Redis and
 * PostgreSQL: test_clusters_redis.c, test_clusters_postgres.c), in a lab of which they know
 * nothing.
 *
 *     test -> sever -> severd: a lab, all packets through it
 *                  `-> n1 n2 n3, and clients, each in namespaces of its own
 *
 * Each verdict is also turned over: without what keeps the cluster from harm, the same experiment
 * must fail. As an ordinary user where this test is root. */
#include "tests/integration/examples.h"

static void a_leader_of_etcd_is_isolated(void **state)
{
    (void)state;
    if (SHORT)
        skip();
    become_ordinary();
    run_example("etcd/leader-isolated.yaml", "isolated", NULL, PASS);
}

static void a_way_to_a_follower_of_etcd_is_cut(void **state)
{
    (void)state;
    static const char *const without[] = {"--", "--pre-vote=false", NULL};
    if (SHORT)
        skip();
    become_ordinary();
    run_example("etcd/one-way.yaml", "one-way", NULL, PASS);
    run_example("etcd/one-way.yaml", "storm", without, FAIL);
    expect_verdict("storm", "linearizable", "pass");
    expect_verdict("storm", "terms rise by at most 1 after faults", "fail");
}

static void transactions_on_etcd_fit_one_order(void **state)
{
    (void)state;
    if (SHORT)
        skip();
    become_ordinary();
    run_example("etcd/transactions.yaml", "transactions", NULL, PASS);
}

static void etcd_is_asked_by_requests(void **state)
{
    (void)state;
    if (SHORT)
        skip();
    child_needs("curl");
    become_ordinary();
    run_example("clients/requests.yaml", "requests", NULL, PASS);
}

/* The worst result would be a pass. */
static void without_faults_nothing_is_shown(void **state)
{
    (void)state;
    static const char calm[] =
        "name: calm\nduration: 2s\n"
        "cluster:\n"
        "  network: lab\n  system: redis\n  nodes: 1\n  ports: {client: 6379}\n"
        "  command: [redis-server, --bind, '{address}', --save, '', --protected-mode, 'no']\n"
        "  leader: 'role:master'\n  ready: {within: 30s}\n"
        "workload: {kind: set, clients: 2}\n"
        "expect: [no acknowledged write lost, new leader within 3s, writes wait within 1s]\n";
    struct text event_log = {0};
    become_ordinary();
    write_experiment("calm.yaml", calm, "");
    expect_code(run("calm.yaml", "calm", NULL, &event_log), UNKNOWN, &event_log);
    expect_verdict("calm", "no acknowledged write lost", "unknown");
    expect_verdict("calm", "new leader", "unknown");
    expect_verdict("calm", "writes wait", "unknown");
    text_free(&event_log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_faults_nothing_is_shown),
        cmocka_unit_test(a_leader_of_etcd_is_isolated),
        cmocka_unit_test(a_way_to_a_follower_of_etcd_is_cut),
        cmocka_unit_test(transactions_on_etcd_fit_one_order),
        cmocka_unit_test(etcd_is_asked_by_requests),
    };
    return cmocka_run_group_tests_name("clusters", tests, sever_set_up, sever_tear_down);
}
