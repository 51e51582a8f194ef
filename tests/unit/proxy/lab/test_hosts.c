/* Tests the text of a lab's hosts file and nsswitch.conf. test_nodes.c checks that nodes see
 * them. */
#include "tests/lib/test.h"

#include "proxy/lab/hosts.h"

static void the_hosts_file_has_one_line_per_address(void **state)
{
    (void)state;
    struct text text = {0};
    struct address address;
    hosts_append_local(&text);
    assert_int_equal(address_parse_host("10.77.0.1", &address, NULL), 0);
    hosts_append(&text, &address, "n1");
    assert_int_equal(address_parse_host("fd77::1", &address, NULL), 0);
    hosts_append(&text, &address, "n1");
    assert_string_equal(text_get(&text), "127.0.0.1 localhost\n"
                                         "::1 localhost ip6-localhost ip6-loopback\n"
                                         "10.77.0.1 n1\n"
                                         "fd77::1 n1\n");
    text_free(&text);
}

static void nsswitch_is_rewritten_to_consult_files_first(void **state)
{
    (void)state;
    static const struct {
        const char *given, *fixed; /* `fixed` is NULL if no change is needed. */
    } cases[] = {
        {"passwd: files\nhosts: files dns\n", NULL},
        {"hosts:files", NULL},
        {"hosts:\t files\tdns\n", NULL},
        {"", NULL},
        {"passwd: sss\n#hosts: dns\n", NULL},
        {"passwd: files\nhosts: mymachines resolve [!UNAVAIL=return] files dns\nrpc: db\n",
         "passwd: files\nhosts: files dns\nrpc: db\n"},
        {"hosts: filesystem", "hosts: files dns"},
        {"hosts:\n", "hosts: files dns\n"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text fixed = {0};
        assert_int_equal(hosts_fix_switch(cases[i].given, &fixed), cases[i].fixed != NULL);
        assert_string_equal(text_get(&fixed), cases[i].fixed ? cases[i].fixed : "");
        text_free(&fixed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_hosts_file_has_one_line_per_address),
        cmocka_unit_test(nsswitch_is_rewritten_to_consult_files_first),
    };
    return cmocka_run_group_tests_name("hosts", tests, NULL, NULL);
}
