/* Runs severd under a seccomp profile from before Linux 5.1, which fails every newer system call
 * with EPERM. The C library uses some of those, such as clone3 for threads. */
#include "tests/conformance/server.h"

#include "tests/lib/kernel.h"

/* These numbers are the same on every architecture. */
enum { FIRST_NEW_CALL = 424, LAST_NEW_CALL = 470 };

static void a_proxy_works_under_an_old_seccomp_profile(void **state)
{
    struct server server;
    struct response response = {0};
    char proxy[128];
    (void)state;
    for (unsigned call = FIRST_NEW_CALL; call <= LAST_NEW_CALL; call++)
        assert_int_equal(kernel_refuse_call(call, EPERM), 0);
    server_start(&server, NULL, NULL);
    snprintf(proxy, sizeof(proxy),
             "{\"name\":\"api\",\"listen\":\"127.0.0.1:0\",\"upstream\":\"localhost:%d\"}",
             server.port);
    server_request(&server, "POST", "/proxies", "", proxy, &response);
    assert_int_equal(response.status, 201);
    const char *listen = strstr(response.body, "127.0.0.1:");
    assert_non_null(listen);
    struct server front = {.port = (int)strtol(strchr(listen, ':') + 1, NULL, 10)};
    server_request(&front, "GET", "/version", "", NULL, &response);
    assert_int_equal(response.status, 200);
    text_free(&response.text);
    server_stop(&server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_proxy_works_under_an_old_seccomp_profile)};
    return cmocka_run_group_tests_name("conformance/old_profile", tests, NULL, NULL);
}
