/* Tests that a real kernel acts on the ICMP errors of the reject and mtu faults. */
#include "tests/unit/proxy/packet/traffic.h"

enum { PORT = 7001, LINK_MTU = 1500, PATH_MTU = 1300 };

static const struct rig_options two_workers = {.nodes = 2, .workers = 2};

static int get_option(int fd, int level, int name)
{
    int value = 0;
    socklen_t size = sizeof(value);
    assert_int_equal(getsockopt(fd, level, name, &value, &size), 0);
    return value;
}

static int path_mtu(int fd, int family)
{
    return family == AF_INET ? get_option(fd, IPPROTO_IP, IP_MTU)
                             : get_option(fd, IPPROTO_IPV6, IPV6_MTU);
}

static void connect_fails_with_the_chosen_error(void **state)
{
    (void)state;
    struct rig rig;
    struct ruleset_fault fault = {
        .name = "f", .type = RULESET_REJECT, .reject.probability_ppb = RULESET_PROBABILITY_MAX};
    rig_open(&rig, two_workers);
    rig_add_fault(&rig, 0, 1, fault);
    for (size_t i = 0; i < 4; i++) {
        struct sockaddr_storage address;
        socklen_t length = network_address(1, families[i % 2], PORT, &address);
        int client = network_socket(&rig.network, 0, families[i % 2], SOCK_STREAM), code = 0;
        ruleset_find_fault(&rig.ruleset, "f")->reject.with =
            i < 2 ? RULESET_REPLY_HOST_UNREACHABLE : RULESET_REPLY_NETWORK_UNREACHABLE;
        rig_apply(&rig);
        assert_int_equal(connect(client, (const struct sockaddr *)&address, length), -1);
        await(&rig, (code = get_option(client, SOL_SOCKET, SO_ERROR)) != 0);
        assert_int_equal(code, i < 2 ? EHOSTUNREACH : ENETUNREACH);
        close(client);
    }
    assert_compare(rig_touched(&rig, "f"), >=, 4);
    rig_close(&rig);
}

static void the_sender_lowers_its_path_mtu_and_the_transfer_completes(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, two_workers);
    rig_add_fault(&rig, 0, 1,
                  (struct ruleset_fault){.name = "f", .type = RULESET_MTU, .mtu.bytes = PATH_MTU});
    for (size_t i = 0; i < 2; i++) {
        struct connection connection = connect_nodes(&rig, 0, 1, families[i]);
        assert_int_equal(path_mtu(connection.client, families[i]), LINK_MTU);
        pump(&rig, &connection, 200000, NULL);
        assert_int_equal(path_mtu(connection.client, families[i]), PATH_MTU);
        disconnect(&connection);
    }
    assert_compare(rig_touched(&rig, "f"), >=, 2);
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_REJECT), rig_touched(&rig, "f"));
    rig_close(&rig);
}

static void an_mtu_black_hole_drops_large_packets_silently(void **state)
{
    (void)state;
    static char bytes[PATH_MTU];
    struct rig rig;
    rig_open(&rig, two_workers);
    rig_add_fault(
        &rig, 0, 1,
        (struct ruleset_fault){.name = "f", .type = RULESET_MTU, .mtu = {PATH_MTU, true}});
    for (size_t i = 0; i < 2; i++) {
        struct connection connection = connect_nodes(&rig, 0, 1, families[i]);
        uint64_t before = rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS);
        assert_int_equal(send(connection.client, bytes, sizeof(bytes), 0), sizeof(bytes));
        await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS) > before);
        ping(&rig, 0, 1, families[i]);
        assert_int_equal(recv(connection.server, bytes, sizeof(bytes), 0), -1);
        assert_int_equal(path_mtu(connection.client, families[i]), LINK_MTU);
        disconnect(&connection);
    }
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connect_fails_with_the_chosen_error),
        cmocka_unit_test(the_sender_lowers_its_path_mtu_and_the_transfer_completes),
        cmocka_unit_test(an_mtu_black_hole_drops_large_packets_silently),
    };
    return cmocka_run_group_tests_name("proxy/packet/icmp", tests, NULL, NULL);
}
