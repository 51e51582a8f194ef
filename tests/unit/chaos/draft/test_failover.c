#include "tests/lib/test.h"

#include "chaos/draft/failover.h"
#include "chaos/draft/yaml.h"

static void the_system_file_and_the_other_programs_decide(void **state)
{
    static const struct {
        struct recognized_store store;
        size_t node_count;
        const char *programs;
        enum failover_chance chance;
    } cases[] = {
        {{"redis", .nodes = 3}, 2, "[redis-server, redis-server]", FAILOVER_IMPOSSIBLE},
        {{"valkey", .nodes = 3}, 2, "[valkey-server]", FAILOVER_IMPOSSIBLE},
        {{"postgres", .nodes = 3}, 2, "[postgres]", FAILOVER_IMPOSSIBLE},
        {{"mariadb", .nodes = 3}, 2, "[mariadbd]", FAILOVER_IMPOSSIBLE},
        {{"redis", .nodes = 3}, 3, "[redis-server, python3]", FAILOVER_UNLIKELY},
        {{"redis", .nodes = 3}, 3, NULL, FAILOVER_UNLIKELY},
        {{"postgres", .nodes = 3}, 2, NULL, FAILOVER_UNLIKELY},
        {{"postgres", .nodes = 3}, 3, NULL, FAILOVER_LIKELY},
        {{"postgres", .nodes = 3}, 2, "[postgres, repmgrd]", FAILOVER_LIKELY},
        {{"redis", .nodes = 3, .witnesses = 4}, 3, "[redis-server]", FAILOVER_LIKELY},
        {{"redis", .nodes = 7, .is_sharded = true}, 3, "[redis-server]", FAILOVER_LIKELY},
        {{"galera", .nodes = 7}, 3, "[mariadbd]", FAILOVER_LIKELY},
        {{"patroni", .nodes = 3}, 2, NULL, FAILOVER_LIKELY},
        {{"mysql", .nodes = 7}, 3, "[mysqld]", FAILOVER_LIKELY},
        {{"etcd", .nodes = 7}, 3, "[etcd]", FAILOVER_LIKELY},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *programs = cases[i].programs ? draft_yaml_parse(cases[i].programs) : NULL;
        if (failover_estimate(&cases[i].store, cases[i].node_count, programs) != cases[i].chance)
            fail_msg("case %zu, with %s, has another result", i, cases[i].store.system);
        json_decref(programs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_system_file_and_the_other_programs_decide),
    };
    return cmocka_run_group_tests_name("draft/failover", tests, NULL, NULL);
}
