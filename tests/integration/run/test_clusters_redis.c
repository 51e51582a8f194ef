/* Runs the Redis experiments of examples/ on real clusters. */
#include "tests/integration/lib/examples.h"

static void redis_loses_writes_and_min_replicas_limits_the_loss(void **state)
{
    (void)state;
    struct child unlimited, limited;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    start_example(&unlimited, "redis/sentinel.yaml", "unlimited", NULL);
    start_example(&limited, "redis/min-replicas.yaml", "min-replicas", NULL);
    finish_example(&unlimited, "unlimited", PASS);
    finish_example(&limited, "min-replicas", PASS);
}

/* This is short enough for sanitizers. The dead node's sentinel reports no master, and the others
 * report n2 or n3 by name. */
static void redis_is_read_though_its_master_stays_dead(void **state)
{
    (void)state;
    static const char sentinel[] = "port 26379\nprotected-mode no\ndir {dir}\n"
                                   "sentinel resolve-hostnames yes\n"
                                   "sentinel announce-hostnames yes\n"
                                   "sentinel announce-ip {name}\n"
                                   "sentinel monitor mymaster n1 6379 2\n"
                                   "sentinel down-after-milliseconds mymaster 1000\n"
                                   "sentinel failover-timeout mymaster 2000\n";
    static const char top[] =
        "name: dead\nduration: 14s\n"
        "cluster:\n"
        "  network: lab\n  system: redis\n  nodes: 3\n  files: [sentinel.conf]\n"
        "  command: [redis-server, --protected-mode, 'no', --dir, '{dir}', --save, '',\n"
        "            --replica-announce-ip, '{name}', --replicaof, n1 6379]\n"
        "  overrides: {n1: {command: [redis-server, --protected-mode, 'no', --dir, '{dir}',\n"
        "                             --save, '']}}\n"
        "  also: {sentinel: [redis-server, '{dir}/sentinel.conf', --sentinel]}\n"
        "  ports: {client: 6379, sentinel: 26379}\n"
        "  leader: 'role:master'\n  ready: {within: 60s}\n"
        "workload: {kind: set, clients: 3, sentinel: sentinel}\n"
        "timeline: [{at: 1s, kill: leader}]\n";
    struct text event_log = {0};
    become_ordinary();
    write_experiment("sentinel.conf", sentinel, "");
    write_experiment("dead.yaml", top, "expect: [new leader within 10s]\n");
    expect_code(run("dead.yaml", "dead", NULL, &event_log), PASS, &event_log);
    assert_non_null(strstr(text_get(&event_log), " elements read on n"));
    text_free(&event_log);
}

/* The replica serves the master's third of the keys once the master has stopped serving. */
static void redis_cluster_loses_the_writes_of_an_isolated_master(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("redis/cluster.yaml", "cluster", NULL, PASS);
}

/* Returns why a run with the wrong verdict may be repeated, or NULL if it may not. */
static const char *reason_to_repeat(int code)
{
    if (code == PASS)
        return "the power failed right after a sync, so no write could be lost";
    if (code == UNKNOWN)
        return "the run ended without a verdict, and gets more time for the restart";
    return NULL;
}

static void cut_power(const char *setting, int expected)
{
    enum { SECONDS_MAX = 32 };
    char duration[16], out[64];
    struct text output = {0};
    int code;
    for (int seconds = 2;; seconds *= 2) {
        struct child child;
        snprintf(duration, sizeof(duration), "%ds", seconds);
        snprintf(out, sizeof(out), "%s-%s", strchr(setting, '=') + 1, duration);
        start_example(&child, "redis/power-loss.yaml", out,
                      (const char *const[]){"--set", setting, "--duration", duration, NULL});
        code = child_finish(&child, &output);
        if (code == expected || !reason_to_repeat(code) || seconds == SECONDS_MAX)
            break;
        note_repetition("%s", reason_to_repeat(code));
    }
    expect_code(code, expected, &output);
    if (code == FAIL)
        expect_verdict(out, "no acknowledged write lost", "fail");
    text_free(&output);
}

static void a_power_loss_loses_writes_unless_redis_syncs_each_one(void **state)
{
    if (access("/dev/fuse", R_OK | W_OK) != 0)
        skip_because("this needs permission to open /dev/fuse");
    become_as_asked(state);
    cut_power("appendfsync=everysec", FAIL);
    cut_power("appendfsync=always", PASS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_power_loss_loses_writes_unless_redis_syncs_each_one),
        cmocka_unit_test(redis_loses_writes_and_min_replicas_limits_the_loss),
        cmocka_unit_test(redis_is_read_though_its_master_stays_dead),
        cmocka_unit_test(redis_cluster_loses_the_writes_of_an_isolated_master),
    };
    return cmocka_run_group_tests_name("clusters of redis", tests, sever_set_up_in_memory,
                                       sever_tear_down);
}
