#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/wire/token.h"

static void the_token_comes_from_the_environment_or_a_file(void **state)
{
    (void)state;
    char token[WIRE_TOKEN_MAX], path[] = "/tmp/sever-token-XXXXXX";
    struct error error = {0};
    int fd = mkstemp(path);
    assert_int_equal(write(fd, "in-a-file\nmore\n", 15), 15);
    close(fd);
    unsetenv("SEVER_TOKEN");
    unsetenv("SEVER_TOKEN_FILE");
    assert_int_equal(wire_token_find(token, &error), 0);
    assert_string_equal(token, "");
    setenv("SEVER_TOKEN_FILE", path, 1);
    assert_int_equal(wire_token_find(token, &error), 0);
    assert_string_equal(token, "in-a-file");
    setenv("SEVER_TOKEN", "itself\n", 1);
    assert_int_equal(wire_token_find(token, &error), 0);
    assert_string_equal(token, "itself");
    setenv("SEVER_TOKEN", "itself\r\nX-Sever-By: me", 1);
    assert_int_equal(wire_token_find(token, &error), -EINVAL);
    assert_string_equal(error.place, "SEVER_TOKEN");
    unsetenv("SEVER_TOKEN");
    assert_int_equal(unlink(path), 0);
    assert_int_equal(wire_token_find(token, &error), -ENOENT);
    assert_string_equal(error.place, path);
    unsetenv("SEVER_TOKEN_FILE");
}

static void the_token_in_a_url_is_masked(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"http://x:s3cret@host:8474", "http://x:xxxxxx@host:8474"},
        {"http://:a@b@[::1]:8474/", "http://:xxx@[::1]:8474/"},
        {"http://host:8474", "http://host:8474"},
        {"http://x@host:8474", "http://x@host:8474"},
        {"unix:/a:b@c", "unix:/a:b@c"},
        {"", ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char url[64];
        snprintf(url, sizeof(url), "%s", cases[i][0]);
        wire_token_hide(url);
        assert_string_equal(url, cases[i][1]);
    }
}

/* The original strings are erased too, because /proc shows them. */
static void the_token_is_erased_from_the_environment(void **state)
{
    (void)state;
    char token[] = "SEVER_TOKEN=s3cret", url[] = "SEVER_URL=http://x:s3cret@host:8474/";
    assert_int_equal(putenv(token), 0);
    assert_int_equal(putenv(url), 0);
    setenv("SEVER_TOKEN_FILE", "/run/token", 1);
    wire_token_forget();
    assert_null(getenv("SEVER_TOKEN"));
    assert_null(getenv("SEVER_TOKEN_FILE"));
    assert_string_equal(getenv("SEVER_URL"), "http://host:8474/");
    assert_null(memmem(token, sizeof(token), "s3cret", 6));
    assert_null(memmem(url, sizeof(url), "s3cret", 6));
    wire_token_forget();
    assert_string_equal(getenv("SEVER_URL"), "http://host:8474/");
    unsetenv("SEVER_URL");
}

static void toxiproxys_variable_is_erased_only_if_it_has_our_token(void **state)
{
    (void)state;
    char token[WIRE_TOKEN_MAX];
    setenv("TOXIPROXY_AUTH_TOKEN", "theirs", 1);
    setenv("SEVER_TOKEN", "ours", 1);
    assert_int_equal(wire_token_find_any(token, NULL), 0);
    assert_string_equal(token, "ours");
    wire_token_forget_any();
    wire_token_forget();
    assert_int_equal(wire_token_find(token, NULL), 0);
    assert_string_equal(token, "");
    assert_int_equal(wire_token_find_any(token, NULL), 0);
    assert_string_equal(token, "theirs");
    wire_token_forget_any();
    assert_null(getenv("TOXIPROXY_AUTH_TOKEN"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_token_comes_from_the_environment_or_a_file),
        cmocka_unit_test(the_token_in_a_url_is_masked),
        cmocka_unit_test(the_token_is_erased_from_the_environment),
        cmocka_unit_test(toxiproxys_variable_is_erased_only_if_it_has_our_token),
    };
    return cmocka_run_group_tests_name("proxy/wire token", tests, NULL, NULL);
}
