/* The cases share one list of secrets, so each has its own values. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/secret.h"

/* If `expected` is NULL, the text must stay. */
static void check(const char *text, const char *expected)
{
    char *masked = secret_copy_masked(text, strlen(text));
    assert_string_equal(masked, expected ?: text);
    free(masked);
}

static void check_hidden(const char *spelling)
{
    char *masked = secret_copy_masked(spelling, strlen(spelling));
    assert_int_equal(strspn(masked, "*"), strlen(spelling));
    free(masked);
}

static void a_distinctive_value_is_masked_in_each_spelling(void **state)
{
    (void)state;
    secret_add("q<\"&' \\\xc3\xa9z", "");
    check_hidden("q<\"&' \\\xc3\xa9z");
    check_hidden("q\\u003c\\\"\\u0026' \\\\\\u00E9z");
    check_hidden("q<\\\\\\\"&' \\\\\\\\\xc3\xa9z");
    check_hidden("q&lt;&quot;&amp;&#39; \\&#xe9;z");
    check_hidden("q%3C%22%26%27+%5c%C3%A9z");
    check_hidden("q<\"&'\\'' \\\xc3\xa9z");
}

static void a_value_that_was_cut_off_is_masked_but_a_name_stays(void **state)
{
    (void)state;
    secret_add("tk9f3Qx7Lm2Vb8", "");
    secret_add("orders-db-secret", "");
    check("'tk9f3Qx7L' tk9f3Qx7... tk9f3Qx7Lm", "'*********' ********... **********");
    check("\"orders-db\" orders-db-secret", "\"orders-db\" ****************");
}

static void an_ordinary_value_is_masked_only_as_a_password(void **state)
{
    (void)state;
    secret_add("postgres", "PGPASSWORD");
    secret_add("1", "-a");
    check("postgres://postgres:postgres@postgres/postgres",
          "postgres://postgres:********@postgres/postgres");
    check("PGPASSWORD=postgres postgres -a 1 -p 1", "PGPASSWORD=******** postgres -a * -p 1");
    check("{\"password\": \"1\", \"key\": \"1\"}", "{\"password\": \"*\", \"key\": \"1\"}");
    check("1 of 11 writes on node-a 1, -a 12, postgres is down", NULL);
}

static void files_keep_their_syntax(void **state)
{
    (void)state;
    secret_add("100000000000", "");
    secret_add("end_ns", "");
    secret_add("7", "");
    secret_add("\"w0rd-x\\", "");
    check("{\"end_ns\": 100000000000, \"at\": [\n 1100000000000\n], \"password\":7}", NULL);
    check("[\"pin 100000000000\", \"\\\"w0rd-x\\\\\"]",
          "[\"pin ************\", \"\\\"******\\\\\"]");
}

static void spared_and_published_values_stay(void **state)
{
    (void)state;
    secret_add("shop_db", "");
    secret_spare("shop_db-1 mail_queue");
    secret_add("mail_queue", "");
    secret_publish("dev-pass-1");
    secret_add("dev-pass-1", "");
    check("shop_db-1 mail_queue password=dev-pass-1", NULL);
    check("password=shop_db", "password=*******");
}

static void a_parent_knows_the_secrets_of_its_fork(void **state)
{
    (void)state;
    secret_open_list();
    pid_t child = fork();
    if (child == 0) {
        secret_add("from-a-fork", "");
        secret_define("NAME", "from-a-fork");
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    check_hidden("from-a-fork");
    assert_string_equal(secret_find_value("NAME"), "from-a-fork");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_distinctive_value_is_masked_in_each_spelling),
        cmocka_unit_test(a_value_that_was_cut_off_is_masked_but_a_name_stays),
        cmocka_unit_test(an_ordinary_value_is_masked_only_as_a_password),
        cmocka_unit_test(files_keep_their_syntax),
        cmocka_unit_test(spared_and_published_values_stay),
        cmocka_unit_test(a_parent_knows_the_secrets_of_its_fork),
    };
    return cmocka_run_group_tests_name("secret", tests, NULL, NULL);
}
