/* Tests where the login of a system is found. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/node_settings.h"
#include "chaos/driver/driver.h"

static void assert_login_after(size_t refusals, const char *system, const char *keys,
                               const char *expected)
{
    struct text text = {0}, found = {0};
    struct experiment experiment;
    struct error error = {0};
    text_append(&text,
                "nemesis: random\ncluster:\n  nodes: [app, db]\n  image: x\n"
                "  system: {from: %s, nodes: [db]}\n  overrides:\n"
                "    app: {environment: {POSTGRES_USER: other, REDIS_PASSWORD: other}}\n"
                "    db: {%s}\n",
                system, keys);
    if (experiment_parse(text.data, text.length, "t.yaml", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    for (size_t i = 0; i <= refusals; i++)
        assert_true(node_settings_log_in(&experiment, "/nonexistent", i));
    text_append(&found, "%s/%s/%s", driver_user() ?: "", driver_password() ?: "",
                driver_database() ?: "");
    assert_string_equal(text_get(&found), expected);
    experiment_free(&experiment);
    text_free(&found);
    text_free(&text);
}

static void assert_login(const char *system, const char *keys, const char *expected)
{
    assert_login_after(0, system, keys, expected);
}

static void a_secret_is_tried_as_the_password_of_each_login(void **state)
{
    (void)state;
    const char *keys = "environment: {POSTGRES_USER: u, POSTGRES_DB: d, MYSQL_USER: u, "
                       "MYSQL_DATABASE: d}, "
                       "image: {name: x, volumes: [{path: /run/secrets/key, content: $p}]}";
    assert_login_after(4, "postgres", keys, "postgres/$p/d");
    assert_login_after(5, "postgres", keys, "u/$p/d");
    assert_login_after(1, "mysql", keys, "root/$p/");
    assert_login_after(3, "mysql", keys, "u/$p/d");
}

static void the_first_complete_login_of_the_systems_own_nodes_is_used(void **state)
{
    (void)state;
    assert_login("postgres", "environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: 'a{{b}}'}",
                 "shop/a{b}/shop");
    assert_login("postgres", "environment: {POSTGRES_USER: '', POSTGRES_PASSWORD: p}",
                 "postgres/p/");
    assert_login("postgres", "environment: {POSTGRES_USER: shop}", "shop//shop");
    assert_login("postgres", "environment: {POSTGRES_USER: shop, BITNAMI_APP_NAME: x}", "shop//");
    assert_login("postgres",
                 "environment: {POSTGRESQL_PASSWORD: p, POSTGRESQL_DATABASE: d, "
                 "BITNAMI_APP_NAME: x}",
                 "postgres/p/d");
    assert_login("postgres", "environment: {POSTGRES_PASSWORD: p, POSTGRES_DB: orders}",
                 "postgres/p/orders");
    assert_login("postgres",
                 "environment: {POSTGRESQL_USERNAME: u, POSTGRESQL_PASSWORD: p, "
                 "POSTGRESQL_DATABASE: d, BITNAMI_APP_NAME: x}",
                 "u/p/d");
    assert_login("postgres", "environment: {POSTGRESQL_PASSWORD: unused}", "//");
    assert_login("mysql",
                 "environment: {MYSQL_ROOT_PASSWORD: unused, MYSQL_RANDOM_ROOT_PASSWORD: 1, "
                 "MYSQL_USER: u, MYSQL_PASSWORD: p, MYSQL_DATABASE: d}",
                 "u/p/d");
}

static void a_variable_may_be_in_a_mounted_file(void **state)
{
    (void)state;
    assert_login("postgres",
                 "environment: {POSTGRES_PASSWORD_FILE: /run/secrets/key}, image: {name: x, "
                 "volumes: [{path: /run/secrets/k, content: no}, "
                 "{path: /run/secrets/key, content: \"two words\\n\"}]}",
                 "postgres/two words/");
    assert_login("redis",
                 "command: [sh, -c, 'P=$(cat /key); redis-server --requirepass \"$P\"'], "
                 "image: {name: x, volumes: [{path: /key, content: p}]}",
                 "/p/");
    assert_login("minio",
                 "environment: {MINIO_ROOT_USER_FILE: user, MINIO_ROOT_PASSWORD_FILE: key}, "
                 "image: {name: x, volumes: [{path: /run/secrets/user, content: u}, "
                 "{path: /run/secrets/key, content: p}]}",
                 "u/p/");
}

static void an_option_may_be_in_a_command_a_script_a_variable_or_a_file(void **state)
{
    (void)state;
    assert_login("redis", "command: [redis-server, --requirepass, 'a b']", "/a b/");
    assert_login("redis", "command: [--requirepass=a]", "/a/");
    assert_login("redis", "command: [redis-server, --requirepass, '', --port, 1]", "//");
    assert_login("redis", "command: [redis-server, --requirepass-file, a]", "//");
    assert_login("redis", "command: [sh, -c, \"redis-server --requirepass 'a b'; true\"]", "/a b/");
    assert_login("redis",
                 "command: [sh, -c, 'redis-server --requirepass \"${KEY:?}\"'], "
                 "environment: {KEY: a}",
                 "/a/");
    assert_login("redis",
                 "command: redis-server /b.conf, image: {name: x, volumes: [{path: /a.conf, "
                 "content: requirepass a}, {path: /b.conf, content: requirepass b}]}",
                 "/b/");
    assert_login("redis", "environment: {REDIS_ARGS: --save 1 1 --requirepass a}", "/a/");
    assert_login("redis",
                 "image: {name: x, volumes: [{path: /etc/r.conf, content: "
                 "\"requirepass old\\r\\n  requirepass a\\r\\n# requirepass no\\n\"}]}",
                 "/a/");
}

static void the_bundled_systems_know_the_logins_of_their_images(void **state)
{
    (void)state;
    const char *random_root = "environment: {MYSQL_RANDOM_ROOT_PASSWORD: 1, MYSQL_USER: u, "
                              "MYSQL_PASSWORD: p, MYSQL_DATABASE: d}";
    assert_login("mysql", random_root, "u/p/d");
    assert_login("mariadb", random_root, "u/p/d");
    assert_login("galera", "environment: {MARIADB_ROOT_PASSWORD: r, MARIADB_USER: u}", "root/r/");
    assert_login("mongodb", "command: mongod", "//");
    assert_login("rabbitmq", "environment: {RABBITMQ_DEFAULT_VHOST: v}", "guest/guest/v");
    assert_login("minio", "environment: {MINIO_ROOT_USER_FILE: absent}", "minioadmin/minioadmin/");
    assert_login("clickhouse", "environment: {CLICKHOUSE_PASSWORD: p}", "default/p/");
}

static void a_scheme_finds_only_an_argument_of_the_command(void **state)
{
    (void)state;
    const char *text = "nemesis: random\ncluster:\n  nodes: [a, b]\n  image: x\n  system: minio\n"
                       "  command: [server, /data]\n  environment: {CONSOLE: 'http://localhost'}\n"
                       "  overrides: {a: {command: [server, 'http://m{1...4}/data']}}\n";
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse(text, strlen(text), "t.yaml", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    char *url =
        node_settings_find(&(struct node_settings){&experiment.cluster, 0, "/", NULL}, "http://");
    assert_string_equal(url, "http://m{1...4}/data");
    assert_null(
        node_settings_find(&(struct node_settings){&experiment.cluster, 1, "/", NULL}, "http://"));
    free(url);
    experiment_free(&experiment);
}

static void the_environment_of_sever_takes_precedence(void **state)
{
    (void)state;
    const char *keys = "environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: p}";
    setenv("SEVER_PASSWORD", "given", 1);
    driver_take_login();
    assert_login("postgres", keys, "shop/given/shop");
    setenv("SEVER_USER", "me", 1);
    setenv("SEVER_DATABASE", "mine", 1);
    driver_take_login();
    assert_login("postgres", keys, "me//mine");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_secret_is_tried_as_the_password_of_each_login),
        cmocka_unit_test(the_first_complete_login_of_the_systems_own_nodes_is_used),
        cmocka_unit_test(a_variable_may_be_in_a_mounted_file),
        cmocka_unit_test(an_option_may_be_in_a_command_a_script_a_variable_or_a_file),
        cmocka_unit_test(the_bundled_systems_know_the_logins_of_their_images),
        cmocka_unit_test(a_scheme_finds_only_an_argument_of_the_command),
        cmocka_unit_test(the_environment_of_sever_takes_precedence),
    };
    return cmocka_run_group_tests_name("node settings", tests, NULL, NULL);
}
