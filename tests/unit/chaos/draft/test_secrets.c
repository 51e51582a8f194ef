#include "tests/lib/test.h"

#include <string.h>

#include "chaos/draft/secrets.h"
#include "chaos/experiment/write.h"

static void assert_list(const struct experiment_words *words, const char *expected)
{
    struct text list = {0};
    for (size_t i = 0; i < words->count; i++)
        text_append(&list, "%s%s", i ? ", " : "", words->items[i]);
    assert_string_equal(text_get(&list), expected);
    text_free(&list);
}

static const char *define(const char *label, const char *value)
{
    (void)label;
    return strcmp(value, "committed") == 0 ? NULL : "NEW";
}

static struct draft_secrets run_check(struct text *file, bool may_replace)
{
    static char entries[][40] = {"COPY=t0ken-1",
                                 "API_TOKEN=t0ken-1",
                                 "PGPASSWORD=postgres",
                                 "X=opaque1",
                                 "USER=someone",
                                 "PORT=7001",
                                 "PWD=/home/a",
                                 "KEY_FILE=tls/a.pem",
                                 "SHLVL=1",
                                 "ODD_SECRET=a $b;c",
                                 "DB=redis://:pw@localhost/0"};
    enum { COUNT = sizeof(entries) / sizeof(entries[0]) };
    char *environment[COUNT + 1] = {0};
    struct draft_secrets found = {0};
    for (size_t i = 0; i < COUNT; i++)
        environment[i] = entries[i];
    draft_secrets_check(file, &(struct draft_variables){environment, may_replace ? define : NULL},
                        &found);
    return found;
}

/* If `saved` is NULL, the file must not change. */
static void check_file(const char *text, bool may_replace, const char *saved, const char *remaining)
{
    struct text file = {0};
    text_append(&file, "%s", text);
    struct draft_secrets found = run_check(&file, may_replace);
    assert_string_equal(file.data, saved ?: text);
    assert_list(&found.remaining, remaining);
    draft_secrets_free(&found);
    text_free(&file);
}

static void check_script(const char *script, const char *saved, const char *remaining,
                         const char *assigned)
{
    struct text file = {0}, expected = {0};
    text_append(&file, "cluster:\n  launcher: [sh, -c, ");
    experiment_write_string(&file, script);
    text_append(&file, "]");
    experiment_write_string(&expected, saved ?: script);
    text_append(&expected, "]");
    struct draft_secrets found = run_check(&file, true);
    assert_string_equal(strstr(file.data, "-c, ") + strlen("-c, "), expected.data);
    assert_int_equal(found.replaced.count > 0, saved != NULL);
    assert_list(&found.remaining, remaining);
    assert_list(&found.assigned, assigned);
    draft_secrets_free(&found);
    text_free(&file);
    text_free(&expected);
}

static void check_replaced(const char *script, const char *saved)
{
    check_script(script, saved, "", "");
    check_script(saved, NULL, "", "");
}

static void check_warned(const char *script, const char *remaining)
{
    check_script(script, NULL, remaining, "");
}

static void exported_secrets_become_references(void **state)
{
    (void)state;
    check_replaced("put t0ken-1 /t0ken-1/a", "put {env.API_TOKEN} /{env.API_TOKEN}/a");
    check_replaced("-H 'Authorization: Bearer opaque1'", "-H 'Authorization: Bearer {env.X}'");
    check_replaced("-H 'Cookie: id=opaque1'", "-H 'Cookie: id={env.X}'");
    check_replaced("curl -u someone:opaque1", "curl -u someone:{env.X}");
    check_replaced("mysql -popaque1", "mysql -p{env.X}");
    check_replaced("redis-cli -u redis://:pw@localhost/0", "redis-cli -u {env.DB}");
    check_replaced("put 'a $b;c'", "put '{env.ODD_SECRET}'");
    check_replaced("psql postgres://postgres:postgres@db/postgres",
                   "psql postgres://postgres:{env.PGPASSWORD}@db/postgres");
}

static void harmless_values_references_and_flags_stay(void **state)
{
    (void)state;
    check_warned("postgres -U someone -p 7001 -D /home/a --key-file tls/a.pem opaque1", "");
    check_warned("TOKEN=$(cat file) KEY=\"$KEY\" PASSWORD= server --password $P &", "");
    check_warned("    server --no-auth --port=1 http://me:$P@localhost:1/ --keyless &", "");
    check_warned("curl -d '{\"key\": \"k{key}\"}' -H \"Authorization: Bearer $T\" /?key={key}", "");
    check_warned("etcd --initial-cluster-token c-1 --auth none --keys 10 --tls-key node1-key.pem",
                 "");
    check_warned("curl -H 'Idempotency-Key: order-1234567-{key}' -d '{\"token\": 1}' | sort -u a:b",
                 "");
    check_warned("mysql -p shop; psql postgres://me@db --no-password shop --password committed",
                 "");
}

static void other_secrets_get_a_new_variable(void **state)
{
    (void)state;
    check_script("PGPASSWORD=\"c d\" N=1 psql", "PGPASSWORD=\"{env.NEW}\" N=1 psql", "", "N");
    check_replaced("psql postgres://a:a@a/a", "psql postgres://a:{env.NEW}@a/a");
    check_replaced("server --api-key=1 -n 1 &", "server --api-key={env.NEW} -n 1 &");
    check_replaced("put k3y-k3y; curl -H 'X-Api-Key: k3y-k3y'",
                   "put {env.NEW}; curl -H 'X-Api-Key: {env.NEW}'");
    check_replaced(
        "-H 'Authorization: Basic YTpi==' -d \"{\\\"secret\\\": \\\"b\\\"}\"",
        "-H 'Authorization: Basic {env.NEW}' -d \"{\\\"secret\\\": \\\"{env.NEW}\\\"}\"");
    check_replaced("curl -H 'Cookie: sid=a' -u 'me:b c' -u k:",
                   "curl -H 'Cookie: sid={env.NEW}' -u 'me:{env.NEW}' -u {env.NEW}:");
    check_replaced("redis-cli -p 1 -a b\nmysql -pc",
                   "redis-cli -p 1 -a {env.NEW}\nmysql -p{env.NEW}");
    check_replaced("psql -c \"create user me password 'a'\"",
                   "psql -c \"create user me password '{env.NEW}'\"");
    check_replaced("wget --post-data=token=a /sk_aB3aB3aB3aB3aB3aB3aB3",
                   "wget --post-data=token={env.NEW} /{env.NEW}");
    check_replaced("curl 'h/?sig=b7Qx91Lm4Zr82k&X-Amz-Signature=c7Qx91Lm4Zr82k'",
                   "curl 'h/?sig={env.NEW}&X-Amz-Signature={env.NEW}'");
    check_replaced("put --password opaque1-more", "put --password {env.NEW}");
}

static void requests_arguments_and_the_environment_get_references(void **state)
{
    (void)state;
    check_file("cluster: {environment: {DB_PASSWORD: \"a b\"}}\narguments: [t0ken-1]\n"
               "probes: {a: {get: \"/?token=c&d\", headers: {Authorization: Bearer e}}}",
               true,
               "cluster: {secrets: [NEW, API_TOKEN], environment: {DB_PASSWORD: \"{env.NEW}\"}}\n"
               "arguments: [\"{env.API_TOKEN}\"]\nprobes: {a: {get: \"/?token={env.NEW}&d\", "
               "headers: {Authorization: \"Bearer {env.NEW}\"}}}",
               "");
}

static void a_value_stays_if_a_reference_would_mean_something_else(void **state)
{
    (void)state;
    check_warned("put \"a $b;c\"", "ODD_SECRET");
    check_warned("sh -c 'put a $b;c'", "ODD_SECRET");
    check_warned("put $t0ken-1", "API_TOKEN");
    check_warned("put --password a$b", "--password");
}

static void the_cluster_lists_the_variables_and_the_layout_stays(void **state)
{
    (void)state;
    check_file("cluster:\n  command: [db, \"é\", --password, opaque1] # Comment\n", true,
               "cluster:\n  secrets: [X]\n"
               "  command: [db, \"é\", --password, \"{env.X}\"] # Comment\n",
               "");
    check_file("cluster: {nodes: 1}\nprobes: {a: {shell: get t0ken-1}}", true,
               "cluster: {secrets: [API_TOKEN], nodes: 1}\n"
               "probes: {a: {shell: \"get {env.API_TOKEN}\"}}",
               "");
    check_file("cluster: {once: [a, \"t0ken-1\"], secrets: [B]}", true,
               "cluster: {once: [a, \"{env.API_TOKEN}\"], secrets: [API_TOKEN, B]}", "");
}

static void what_may_not_be_replaced_is_reported(void **state)
{
    (void)state;
    check_file("cluster: {once: [a, t0ken-1]}", false, NULL, "API_TOKEN");
    check_file("cluster: {nodes: 1}\nname: t0ken-1", true, NULL, "API_TOKEN");
    check_script(" export OTHER=a", NULL, "a command that you began with a space", "OTHER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exported_secrets_become_references),
        cmocka_unit_test(harmless_values_references_and_flags_stay),
        cmocka_unit_test(other_secrets_get_a_new_variable),
        cmocka_unit_test(requests_arguments_and_the_environment_get_references),
        cmocka_unit_test(a_value_stays_if_a_reference_would_mean_something_else),
        cmocka_unit_test(the_cluster_lists_the_variables_and_the_layout_stays),
        cmocka_unit_test(what_may_not_be_replaced_is_reported),
    };
    return cmocka_run_group_tests_name("secrets", tests, NULL, NULL);
}
