#include "tests/lib/test.h"

#include "chaos/wrap/secrets.h"

static void check(const char *commands, const char *suspects, const char *variables)
{
    struct wrap_secrets found = {0};
    wrap_secrets_find(commands, &found);
    assert_string_equal(text_get(&found.suspects), suspects);
    assert_string_equal(text_get(&found.variables), variables);
    wrap_secrets_free(&found);
}

static void the_places_of_secrets_are_named_once(void **state)
{
    (void)state;
    check("export API_TOKEN=a\nAPI_TOKEN='$b' PGPASSWORD=\"c d\" N=1 psql", "API_TOKEN, PGPASSWORD",
          "N");
    check("server --requirepass a --api-key=b &", "--requirepass, --api-key", "");
    check("curl -H 'Authorization: Bearer a' -d '{\"secret\": \"b\"}'", "Authorization, secret",
          "");
    check("DB=postgres://me:a@localhost/db", "the credentials in a URL", "DB");
    check("redis-cli -p 1 -a b\nmysql -pc", "redis-cli -a, mysql -p", "");
    check("psql -c \"create user me password 'a'\"", "password", "");
    check("true\n export OTHER=a", "a command that you began with a space", "OTHER");
}

static void references_and_flags_are_no_secrets(void **state)
{
    (void)state;
    check("TOKEN=$(cat file) KEY=\"$KEY\" PASSWORD= server --password $P &", "", "");
    check("    server --no-auth --port=1 http://me:$P@localhost:1/ --keyless &", "", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_places_of_secrets_are_named_once),
        cmocka_unit_test(references_and_flags_are_no_secrets),
    };
    return cmocka_run_group_tests_name("wrap_secrets", tests, NULL, NULL);
}
