#include "tests/lib/test.h"

#include "chaos/experiment/curl_script.h"

static void one_curl_may_have_options_redirections_and_a_wrapper(void **state)
{
    (void)state;
    static const char *const scripts[] = {
        "curl localhost:{port}",
        "\n/usr/bin/curl -s -w '%{http_code}' 'h/?a&b' h/?c\\&d >/dev/null 2>&1;\n",
        "curl -s \\\n  h # a; b",
        "A=b timeout 1 curl h",
        "curl -H \"Token: $(cat t | head -1)\" h/$(date; true)",
    };
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++)
        if (!curl_script_is_one_curl(scripts[i]))
            fail_msg("%s", scripts[i]);
}

static void any_other_script_is_more_than_one_curl(void **state)
{
    (void)state;
    static const char *const scripts[] = {
        "",
        "sh check.sh",
        "curl h | grep -q x",
        "curl h && curl g",
        "curl h || true",
        "curl h; true",
        "curl h # a\ntrue",
        "! curl -f h",
        "test $(curl -w %{http_code} h) -lt 500",
        "[ \"$(curl h)\" = x ]",
        "test `curl h` = x",
        "sh -c 'true; curl h'",
        "if curl h; then true; fi",
    };
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++)
        if (curl_script_is_one_curl(scripts[i]))
            fail_msg("%s", scripts[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_curl_may_have_options_redirections_and_a_wrapper),
        cmocka_unit_test(any_other_script_is_more_than_one_curl),
    };
    return cmocka_run_group_tests_name("experiment/curl_script", tests, NULL, NULL);
}
