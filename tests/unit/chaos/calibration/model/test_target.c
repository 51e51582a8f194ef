#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/calibration/model/target.h"

static void check(bool has_addresses, const char *template, const char *expected)
{
    static const uint16_t ports[] = {7001, 7002};
    char *adapted =
        target_adapt(template, &(struct target_cluster){has_addresses, ports, 2, false});
    assert_string_equal(adapted, expected ?: template);
    free(adapted);
}

static void the_port_of_one_node_stands_for_each_node(void **state)
{
    (void)state;
    check(false, "curl -m 5 localhost:7001/v7001/{key}", "curl -m 5 localhost:{port}/v7001/{key}");
    check(false, "redis-cli -p 7002 get {key}", "redis-cli -p {port} get {key}");
}

static void other_ports_are_kept(void **state)
{
    (void)state;
    check(false, "client localhost:7001,localhost:7002", NULL);
    check(false, "curl localhost:8080", NULL);
    check(false, "client -p {port} --timeout 7001", NULL);
}

static void a_client_may_keep_its_ports(void **state)
{
    (void)state;
    static const uint16_t ports[] = {7001};
    char *adapted =
        target_adapt("curl localhost:7001/{key}", &(struct target_cluster){true, ports, 1, true});
    assert_string_equal(adapted, "curl {address}:7001/{key}");
    free(adapted);
}

static void localhost_becomes_the_address_of_a_container(void **state)
{
    (void)state;
    check(true, "curl http://localhost:8081/{key}", "curl http://{address}:{port}/{key}");
    check(true, "client -h 127.0.0.1 -p {port}", "client -h {address} -p {port}");
    check(true, "curl http://[::1]:8081/{key}", "curl http://{address}:{port}/{key}");
    check(true, "client --config localhost-test", NULL);
    check(true, "curl -H 'Host: localhost' {address}:7001", NULL);
}

static void a_setup_may_use_another_port_of_the_same_node(void **state)
{
    static const uint16_t ports[] = {7777, 7778};
    const char *write = "curl -d {value} localhost:7777";
    (void)state;
    assert_true(target_use_different_ports("curl localhost:7778/token", write, ports, 2));
    assert_false(target_use_different_ports("curl localhost:7777/token", write, ports, 2));
    assert_false(target_use_different_ports("curl localhost:8777/token", write, ports, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_port_of_one_node_stands_for_each_node),
        cmocka_unit_test(other_ports_are_kept),
        cmocka_unit_test(a_setup_may_use_another_port_of_the_same_node),
        cmocka_unit_test(a_client_may_keep_its_ports),
        cmocka_unit_test(localhost_becomes_the_address_of_a_container),
    };
    return cmocka_run_group_tests_name("target", tests, NULL, NULL);
}
