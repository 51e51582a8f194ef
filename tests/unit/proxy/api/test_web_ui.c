/* Tests which clients may fetch the files of the web UI. */
#include "tests/unit/proxy/api/fixture.h"

#define AGENT "User-Agent: Mozilla/5.0\r\n"
#define BROWSER "Host: localhost\r\n" AGENT

static const struct {
    const char *line, *type;
} files[] = {
    {"GET /", "text/html"}, {"GET /page.js", "text/javascript"}, {"GET /page.css", "text/css"}};
enum { FILES = sizeof(files) / sizeof(files[0]) };

static void expect_all(const char *headers, int status)
{
    for (size_t i = 0; i < FILES; i++)
        assert_int_equal(raw(files[i].line, headers, NULL), status);
}

static void browsers_get_the_ui_with_a_strict_security_policy(void **state)
{
    (void)state;
    for (size_t i = 0; i < FILES; i++) {
        const char *wanted[] = {files[i].type, "default-src 'none'; script-src 'self';",
                                "frame-ancestors 'none'", "X-Frame-Options: DENY", "nosniff"};
        assert_int_equal(raw(files[i].line, BROWSER, NULL), 200);
        for (size_t k = 0; k < sizeof(wanted) / sizeof(wanted[0]); k++)
            assert_non_null(strstr(text_get(&text), wanted[k]));
    }
    assert_int_equal(raw("GET /?a=b", BROWSER, "a body that nobody reads"), 200);
    assert_non_null(strstr(text_get(&text), "</html>"));
}

static void non_browser_clients_get_404(void **state)
{
    (void)state;
    expect_all("Host: localhost\r\nUser-Agent: toxiproxy-cli\r\n", 404);
    assert_non_null(strstr(text_get(&text), "404 page not found"));
}

static void other_origins_and_hosts_are_refused(void **state)
{
    (void)state;
    expect_all(BROWSER "Origin: http://other.example\r\n", 403);
    expect_all(BROWSER "Sec-Fetch-Site: cross-site\r\n", 403);
    expect_all("Host: other.example\r\n" AGENT, 403);
}

static int set_up_with_token(void **state)
{
    (void)state;
    fixture = fixture_create("127.0.0.1:0");
    api_configure(fixture->api, &(struct api_options){.token = "s3cret"});
    return pthread_create(&fixture->thread, NULL, fixture_serve, fixture);
}

static void only_the_ui_files_are_served_without_the_token(void **state)
{
    (void)state;
    static const char *const lines[] = {"GET /v1/ruleset", "GET /proxies", "POST /",
                                        "GET /page.js/../v1/ruleset", "GET //"};
    expect_all(BROWSER, 200);
    expect_all("Host: localhost\r\n", 401);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
        assert_int_equal(raw(lines[i], BROWSER, NULL), 401);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(browsers_get_the_ui_with_a_strict_security_policy,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(non_browser_clients_get_404, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(other_origins_and_hosts_are_refused, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(only_the_ui_files_are_served_without_the_token,
                                        set_up_with_token, fixture_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
