/* Tests how the peer of an adopted node's packet is identified. */
#include "tests/unit/proxy/packet/packets.h"

#include "proxy/base/text.h"
#include "proxy/packet/cable.h"

enum { HOST = 10, PEERS, WORLD };

static struct packet_cables *cables;
static struct packet packet;

static struct packet_key key_of(const char *text)
{
    unsigned char address[16];
    bool six = strchr(text, ':');
    assert_int_equal(inet_pton(six ? AF_INET6 : AF_INET, text, address), 1);
    return packet_key_of(address, six ? 16 : 4);
}

static void own(struct packet_key key, uint16_t node)
{
    cables->list[node].node = node;
    packet_cables_add_owner(
        cables, &(struct packet_owner){key, node, node == HOST ? NULL : &cables->list[node]});
}

static int set_up(void **state)
{
    (void)state;
    cables = memory_allocate_zeroed(1, sizeof(*cables));
    memcpy(cables->beyond, (uint16_t[]){HOST, PEERS, WORLD}, sizeof(cables->beyond));
    cables->list[0] = (struct packet_cable_spec){.subnets = {{key_of("10.1.17.5"), 96 + 20},
                                                             {key_of("fd01::5"), 64},
                                                             {key_of("fd02::"), 128}},
                                                 .subnet_count = 3};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    packet_cables_free(cables);
    return 0;
}

static uint16_t owner_of(struct packet_key key)
{
    return packet_cables_owner(cables, cables->list, &key).node;
}

static struct packet_owner far_end(enum packet_direction direction)
{
    return packet_cables_far_end(cables, cables->list, direction, packet.bytes, packet.length);
}

static void the_subnet_boundary_separates_peers_from_world(void **state)
{
    (void)state;
    assert_int_equal(owner_of(key_of("10.1.15.255")), WORLD);
    assert_int_equal(owner_of(key_of("10.1.16.0")), PEERS);
    assert_int_equal(owner_of(key_of("10.1.31.255")), PEERS);
    assert_int_equal(owner_of(key_of("10.1.32.0")), WORLD);
    assert_int_equal(owner_of(key_of("::10.1.16.0")), WORLD);
    assert_int_equal(owner_of(key_of("fd01::ffff:0:0:1")), PEERS);
    assert_int_equal(owner_of(key_of("fd01:0:0:1::5")), WORLD);
    assert_int_equal(owner_of(key_of("fd02::1")), WORLD);
    own(key_of("10.1.16.0"), HOST);
    assert_int_equal(owner_of(key_of("10.1.16.0")), HOST);
}

static void an_address_stays_with_its_first_owner(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 200; i++)
        own(packet_key_of((uint8_t[]){10, 9, 0, (uint8_t)(i * 37 % 100)}, 4), (uint16_t)i);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(owner_of(packet_key_of((uint8_t[]){10, 9, 0, (uint8_t)(i * 37 % 100)}, 4)),
                         i);
    assert_int_equal(owner_of(key_of("10.9.0.100")), WORLD);
}

static void ethernet_and_ip_keys_do_not_collide(void **state)
{
    (void)state;
    own(packet_key_of((uint8_t[]){0xff, 0xff, 10, 9, 0, 1}, FRAME_MAC), 1);
    assert_int_equal(owner_of(key_of("10.9.0.1")), WORLD);
}

static void make_datagram(int version, bool tagged)
{
    packet_start(&packet);
    if (tagged)
        packet_tag(&packet, ETH_P_8021Q, 7);
    if (version == 4)
        packet_ipv4(&packet, IPPROTO_UDP, 0);
    else
        packet_ipv6(&packet, IPPROTO_UDP);
    packet_udp(&packet);
    packet_lengths(&packet);
}

static void a_node_behind_a_router_is_identified_by_ip_address(void **state)
{
    (void)state;
    own(key_of("10.77.0.1"), HOST);
    own(key_of("fd77::1"), HOST);
    own(key_of("10.77.0.2"), 2);
    own(key_of("fd77::2"), 2);
    for (int i = 0; i < 4; i++) {
        make_datagram(i % 2 ? 6 : 4, i >= 2);
        assert_int_equal(far_end(PACKET_IN).node, HOST);
        assert_null(far_end(PACKET_IN).cable);
        assert_int_equal(far_end(PACKET_OUT).node, 2);
        assert_ptr_equal(far_end(PACKET_OUT).cable, &cables->list[2]);
    }
}

static void a_neighbour_is_identified_by_ethernet_address(void **state)
{
    (void)state;
    make_datagram(4, false);
    own(packet_key_of(packet.bytes + FRAME_MAC, FRAME_MAC), 1);
    assert_int_equal(far_end(PACKET_IN).node, 1);
    assert_int_equal(far_end(PACKET_OUT).node, WORLD);
    packet_start(&packet);
    packet_type(&packet, ETH_P_LLDP);
    assert_int_equal(far_end(PACKET_IN).node, 1);
    assert_int_equal(far_end(PACKET_OUT).node, PEERS);
}

static void a_shared_ethernet_address_is_ignored(void **state)
{
    (void)state;
    make_datagram(4, false);
    own(key_of("10.77.0.2"), 2);
    for (uint16_t node = 1; node <= 3; node++) {
        own(packet_key_of(packet.bytes, FRAME_MAC), node);
        assert_int_equal(far_end(PACKET_OUT).node, node == 1 ? 1 : 2);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_subnet_boundary_separates_peers_from_world),
        TEST(an_address_stays_with_its_first_owner),
        TEST(ethernet_and_ip_keys_do_not_collide),
        TEST(a_node_behind_a_router_is_identified_by_ip_address),
        TEST(a_neighbour_is_identified_by_ethernet_address),
        TEST(a_shared_ethernet_address_is_ignored),
    };
    return cmocka_run_group_tests_name("proxy/packet/owners", tests, NULL, NULL);
}
