/* Runs the unmodified etcd experiments of examples/ in a lab, as an ordinary user. Redis and
 * PostgreSQL have their own test files. The tests also check that an experiment does not pass
 * without the cluster's safeguard. */
#include "tests/integration/lib/examples.h"

static void a_leader_of_etcd_is_isolated(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("etcd/leader-isolated.yaml", "isolated", NULL, PASS);
}

static void a_link_to_an_etcd_follower_is_cut(void **state)
{
    (void)state;
    static const char *const without[] = {"--", "--pre-vote=false", NULL};
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("etcd/one-way.yaml", "one-way", NULL, PASS);
    run_example("etcd/one-way.yaml", "storm", without, FAIL);
    expect_verdict("storm", "linearizable", "pass");
    expect_verdict("storm", "terms rise by at most 1 after faults", "fail");
}

static void etcd_transactions_are_serializable(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("etcd/transactions.yaml", "transactions", NULL, PASS);
}

static void an_etcd_lock_has_two_holders_after_its_lease(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("etcd/lock-expires.yaml", "expires", NULL, FAIL);
    expect_verdict("expires", "mutual exclusion", "fail");
    expect_verdict("expires", "mutual exclusion within leases", "pass");
    expect_verdict("expires", "tokens rise", "pass");
}

static void the_http_client_works_with_etcd(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    child_needs("curl");
    become_ordinary();
    run_example("clients/requests.yaml", "requests", NULL, PASS);
}

static void a_run_without_faults_does_not_pass(void **state)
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
        cmocka_unit_test(a_run_without_faults_does_not_pass),
        cmocka_unit_test(a_leader_of_etcd_is_isolated),
        cmocka_unit_test(a_link_to_an_etcd_follower_is_cut),
        cmocka_unit_test(etcd_transactions_are_serializable),
        cmocka_unit_test(an_etcd_lock_has_two_holders_after_its_lease),
        cmocka_unit_test(the_http_client_works_with_etcd),
    };
    return cmocka_run_group_tests_name("clusters", tests, sever_set_up, sever_tear_down);
}
