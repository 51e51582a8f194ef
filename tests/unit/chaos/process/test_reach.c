#include "tests/lib/test.h"

#include "chaos/process/reach.h"

static void a_proxy_without_a_port_gets_each_usual_one(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"http://me:secret@proxy:3128/", "proxy:3128\n"},
                                           {"[::1]:3128", "[::1]:3128\n"},
                                           {"proxy", "proxy:80\nproxy:1080\n"},
                                           {"HTTP://me:secret@proxy:/", "proxy:80\nproxy:1080\n"},
                                           {"http://[::1]", "[::1]:80\n[::1]:1080\n"},
                                           {"https://proxy", "proxy:443\n"},
                                           {"socks5h://proxy", "proxy:1080\n"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text servers = {0};
        reach_parse_proxy(cases[i][0], &servers);
        assert_string_equal(text_get(&servers), cases[i][1]);
        text_free(&servers);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_proxy_without_a_port_gets_each_usual_one),
    };
    return cmocka_run_group_tests_name("process/reach", tests, NULL, NULL);
}
