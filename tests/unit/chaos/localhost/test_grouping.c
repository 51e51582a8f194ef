/* Each test plays its events in every order, names the groups after each event as a wrap does, and
 * expects the same groups at the end. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/localhost/grouping.h"

enum { ROOM = 10, TOP = GROUPING_NONE };

struct event { /* A program opens a port. */
    int program;
    uint16_t port;
    enum port_tie tie;
    int node;
    bool is_udp, is_new;
    bool is_closed;  /* It closes the port again, before the other events begin. */
    bool ends_later; /* It closes the port after all other events. */
};

struct scenario {
    struct grouping_program programs[ROOM];
    struct event events[ROOM];
    bool expects_several_nodes;
    /* Each program has one character: a digit for that node, '-' for none, or a letter that it
     * shares with exactly the other programs of its node. */
    const char *expected;
};

/* The programs are listed in the order in which they were seen, like their ports. */
struct world {
    struct grouping_program programs[ROOM];
    struct grouping_port ports[ROOM];
    struct grouping_place places[ROOM];
    int index_of[ROOM], program_of[ROOM];
    int program_count, port_count, next_node;
    unsigned played, ending;
};

static void group(const struct scenario *scenario, struct world *world)
{
    for (int i = 0; i < world->program_count; i++) {
        struct grouping_program program = scenario->programs[world->program_of[i]];
        while (program.parent != TOP && world->index_of[program.parent] < 0)
            program.parent = scenario->programs[program.parent].parent;
        if (program.parent != TOP)
            program.parent = world->index_of[program.parent];
        world->programs[i] = program;
    }
    const struct grouping_facts facts = {world->programs, world->ports, world->program_count,
                                         world->port_count, scenario->expects_several_nodes};
    grouping_compute(&facts, world->places);
}

static void name_new_groups(struct world *world)
{
    for (int i = 0; i < world->program_count; i++)
        if (world->places[i].group == i && world->places[i].node == GROUPING_NONE)
            world->places[i].node = world->next_node++;
    for (int i = 0; i < world->port_count; i++) {
        struct grouping_port *port = &world->ports[i];
        int top = world->places[port->program].group;
        if (port->tie > PORT_KNOWN || !port->lasts)
            continue;
        port->tie = top == GROUPING_NONE ? PORT_FREE : PORT_KNOWN;
        port->node = top == GROUPING_NONE ? GROUPING_NONE : world->places[top].node;
    }
}

static void open_port(struct world *world, const struct event *event)
{
    if (world->index_of[event->program] < 0) {
        world->program_of[world->program_count] = event->program;
        world->index_of[event->program] = world->program_count++;
    }
    world->ending |= (unsigned)event->ends_later << world->port_count;
    world->ports[world->port_count] =
        (struct grouping_port){.program = world->index_of[event->program],
                               .port = {.address = address_from_bytes("\177\0\0\1", 4, event->port),
                                        .is_udp = event->is_udp},
                               .opened_ns = event->is_closed ? 1 : 10 + (uint64_t)world->port_count,
                               .closed_ns = event->is_closed ? 2 : 0,
                               .lasts = !event->is_new,
                               .tie = event->tie,
                               .node = event->node};
    world->port_count++;
}

static void check(const struct scenario *scenario, struct world *world)
{
    const char *expected = scenario->expected;
    for (int i = 0; i < world->port_count; i++)
        if (world->ending >> i & 1)
            world->ports[i].closed_ns = 100;
    group(scenario, world);
    assert_int_equal(world->program_count, strlen(expected));
    for (int i = 0; expected[i]; i++) {
        int node = world->places[world->index_of[i]].node;
        assert_int_equal(node == GROUPING_NONE, expected[i] == '-');
        if (expected[i] >= '0' && expected[i] <= '9')
            assert_int_equal(node, expected[i] - '0');
        for (int k = 0; k < i; k++)
            assert_int_equal(node == world->places[world->index_of[k]].node,
                             expected[i] == expected[k]);
    }
}

static void play_rest(const struct scenario *scenario, struct world *world)
{
    if (!scenario->events[world->port_count].port)
        check(scenario, world);
    for (int i = 0; scenario->events[i].port; i++) {
        if (world->played >> i & 1)
            continue;
        struct world next = *world;
        next.played |= 1U << i;
        open_port(&next, &scenario->events[i]);
        group(scenario, &next);
        name_new_groups(&next);
        play_rest(scenario, &next);
    }
}

static void play_every_order(const struct scenario *scenario)
{
    struct world world = {.next_node = ROOM};
    memset(world.index_of, -1, sizeof(world.index_of));
    play_rest(scenario, &world);
}

#define OPENS(who, ...) {.program = who, .port = __VA_ARGS__}
#define EXPECT(groups, ...) play_every_order(&(struct scenario){__VA_ARGS__, .expected = groups})

static void equal_servers_keep_their_workers(void **state)
{
    (void)state;
    EXPECT("aaabbbc",
           .programs = {{TOP, "server"},
                        {0, "worker"},
                        {0, "worker"},
                        {TOP, "server"},
                        {3, "worker"},
                        {3, "worker"},
                        {TOP, "registry"}},
           .events = {OPENS(0, 7010), OPENS(1, 7011), OPENS(2, 7012), OPENS(3, 7020),
                      OPENS(4, 7021), OPENS(5, 7022), OPENS(6, 2379)});
}

static void a_supervisor_that_listens_is_no_node(void **state)
{
    (void)state;
    EXPECT("-abc", .programs = {{TOP, "boss"}, {0, "db"}, {0, "db"}, {0, "web"}},
           .events = {OPENS(0, 9001), OPENS(1, 7001), OPENS(2, 7002), OPENS(3, 8000)});
    EXPECT(
        "-aabb",
        .programs =
            {{TOP, "boss"}, {0, "patroni"}, {1, "postgres"}, {0, "patroni"}, {3, "postgres"}},
        .events = {OPENS(0, 9001), OPENS(1, 8008), OPENS(2, 5432), OPENS(3, 8009), OPENS(4, 5433)});
    EXPECT("--ab", .programs = {{TOP, "suite"}, {0, "boss"}, {1, "db"}, {1, "db"}},
           .events = {OPENS(0, 9000), OPENS(1, 9001), OPENS(2, 7001), OPENS(3, 7002)});
}

static void an_exit_changes_no_group(void **state)
{
    (void)state;
    EXPECT("aaabbb",
           .programs = {{TOP, "server"},
                        {0, "worker"},
                        {0, "worker"},
                        {TOP, "server"},
                        {3, "worker"},
                        {3, "worker"}},
           .events = {OPENS(0, 7010), OPENS(1, 7011), OPENS(2, 7012),
                      OPENS(3, 7020, .ends_later = true), OPENS(4, 7021, .ends_later = true),
                      OPENS(5, 7022, .ends_later = true)});
    EXPECT("-ab", .programs = {{TOP, "boss"}, {0, "db"}, {0, "db"}},
           .events = {OPENS(0, 9001), OPENS(1, 7001, .ends_later = true), OPENS(2, 7002)});
}

static void workers_that_share_a_port_are_one_node(void **state)
{
    (void)state;
    EXPECT(
        "aab", .programs = {{TOP, "web"}, {TOP, "web"}, {TOP, "web"}},
        .events = {OPENS(0, 8000), OPENS(0, 9100), OPENS(1, 8000), OPENS(1, 9101), OPENS(2, 8001)});
    EXPECT("aaa", .programs = {{TOP, "master"}, {0, "web"}, {0, "web"}},
           .events = {OPENS(0, 9000), OPENS(1, 8000), OPENS(2, 8000)});
}

static void a_replaced_worker_is_not_a_second_server(void **state)
{
    (void)state;
    EXPECT("aaa", .programs = {{TOP, "nanny"}, {0, "worker"}, {0, "worker"}},
           .events = {OPENS(0, 9000), OPENS(1, 41001, .is_closed = true), OPENS(2, 41002)});
}

static void a_reload_stays_in_its_node(void **state)
{
    (void)state;
    EXPECT("333", .programs = {{TOP, "haproxy"}, {0, "haproxy"}, {1, "haproxy"}},
           .events = {OPENS(0, 8000, .is_closed = true, .tie = PORT_DECLARED, .node = 3),
                      OPENS(1, 8000, .ends_later = true, .tie = PORT_DECLARED, .node = 3),
                      OPENS(2, 8000, .tie = PORT_DECLARED, .node = 3), OPENS(2, 8001)});
}

static void a_restart_with_other_arguments_is_known_by_its_port(void **state)
{
    (void)state;
    EXPECT("11a", .programs = {{TOP, "db"}, {TOP, "db-v2"}, {TOP, "db"}},
           .events = {OPENS(0, 7001, .is_closed = true, .tie = PORT_KNOWN, .node = 1),
                      OPENS(0, 9101, .is_closed = true, .tie = PORT_KNOWN, .node = 1),
                      OPENS(1, 7001, .tie = PORT_KNOWN, .node = 1), OPENS(1, 9102),
                      OPENS(2, 7002)});
}

static void a_restarted_child_is_no_peer_of_its_launcher(void **state)
{
    (void)state;
    EXPECT("-010", .programs = {{TOP, "app"}, {0, "app"}, {0, "app"}, {TOP, "app"}},
           .events = {OPENS(0, 9001),
                      OPENS(1, 7001, .ends_later = true, .tie = PORT_PINNED, .node = 0),
                      OPENS(2, 7002, .tie = PORT_PINNED, .node = 1),
                      OPENS(3, 7001, .tie = PORT_PINNED, .node = 0)});
}

static void a_discovery_port_joins_no_servers(void **state)
{
    (void)state;
    EXPECT("ab", .programs = {{TOP, "db"}, {TOP, "db"}},
           .events = {OPENS(0, 5353, .is_udp = true), OPENS(0, 7001),
                      OPENS(1, 5353, .is_udp = true), OPENS(1, 7002)});
    EXPECT("aa", .programs = {{TOP, "dns"}, {TOP, "dns"}},
           .events = {OPENS(0, 53, .is_udp = true), OPENS(1, 53, .is_udp = true)});
}

static void declared_ports_decide(void **state)
{
    (void)state;
    EXPECT("000", .programs = {{TOP, "boss"}, {0, "db"}, {0, "db"}},
           .events = {OPENS(0, 9001, .tie = PORT_DECLARED, .node = 0), OPENS(1, 7001),
                      OPENS(2, 7002)});
    EXPECT("001", .programs = {{TOP, "db"}, {TOP, "db"}, {TOP, "db"}},
           .events = {OPENS(0, 7001, .tie = PORT_DECLARED, .node = 0),
                      OPENS(1, 7002, .tie = PORT_DECLARED, .node = 0),
                      OPENS(2, 7003, .tie = PORT_DECLARED, .node = 1)});
    EXPECT("22", .programs = {{TOP, "patroni"}, {0, "postgres"}},
           .events = {OPENS(0, 8008), OPENS(1, 5432, .tie = PORT_DECLARED, .node = 2)});
}

static void a_launcher_may_reserve_or_test_a_port(void **state)
{
    (void)state;
    EXPECT("-01", .programs = {{TOP, "boss"}, {0, "db"}, {0, "db"}},
           .events = {OPENS(0, 7001, .is_closed = true, .tie = PORT_DECLARED, .node = 0),
                      OPENS(0, 7002, .is_closed = true, .tie = PORT_DECLARED, .node = 1),
                      OPENS(1, 7001, .tie = PORT_DECLARED, .node = 0),
                      OPENS(2, 7002, .tie = PORT_DECLARED, .node = 1)});
    EXPECT("-0", .programs = {{TOP, "boss"}, {0, "db"}},
           .events = {OPENS(0, 7001, .is_new = true, .tie = PORT_PINNED, .node = 0),
                      OPENS(1, 7001, .is_closed = true, .tie = PORT_PINNED, .node = 0)});
}

static void a_new_process_gets_the_faults_of_its_port_at_once(void **state)
{
    (void)state;
    EXPECT("4-", .programs = {{TOP, "db"}, {TOP, "db"}},
           .events = {OPENS(0, 7001, .is_new = true, .tie = PORT_KNOWN, .node = 4),
                      OPENS(1, 7002, .is_new = true)});
}

static void a_fault_keeps_the_ports_in_their_nodes(void **state)
{
    (void)state;
    EXPECT("a01bbb",
           .programs = {{TOP, "server"},
                        {0, "worker"},
                        {0, "worker"},
                        {TOP, "server"},
                        {3, "worker"},
                        {3, "worker"}},
           .events = {OPENS(0, 7010), OPENS(1, 7011, .tie = PORT_PINNED, .node = 0),
                      OPENS(2, 7012, .tie = PORT_PINNED, .node = 1), OPENS(3, 7020), OPENS(4, 7021),
                      OPENS(5, 7022)});
    EXPECT("00a", .programs = {{TOP, "boss"}, {0, "db"}, {0, "db"}},
           .events = {OPENS(0, 9001, .tie = PORT_PINNED, .node = 0),
                      OPENS(1, 7001, .tie = PORT_PINNED, .node = 0), OPENS(2, 7002)});
}

static void a_counted_node_may_have_different_components(void **state)
{
    (void)state;
    EXPECT("aaab", .programs = {{TOP, "app"}, {0, "cache"}, {0, "queue"}, {TOP, "db"}},
           .events = {OPENS(0, 8000), OPENS(1, 8001), OPENS(2, 8002), OPENS(3, 5432)},
           .expects_several_nodes = true);
    EXPECT("-abc", .programs = {{TOP, "app"}, {0, "cache"}, {0, "queue"}, {TOP, "db"}},
           .events = {OPENS(0, 8000), OPENS(1, 8001), OPENS(2, 8002), OPENS(3, 5432)});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_servers_keep_their_workers),
        cmocka_unit_test(a_supervisor_that_listens_is_no_node),
        cmocka_unit_test(an_exit_changes_no_group),
        cmocka_unit_test(workers_that_share_a_port_are_one_node),
        cmocka_unit_test(a_replaced_worker_is_not_a_second_server),
        cmocka_unit_test(a_reload_stays_in_its_node),
        cmocka_unit_test(a_restart_with_other_arguments_is_known_by_its_port),
        cmocka_unit_test(a_restarted_child_is_no_peer_of_its_launcher),
        cmocka_unit_test(a_discovery_port_joins_no_servers),
        cmocka_unit_test(declared_ports_decide),
        cmocka_unit_test(a_launcher_may_reserve_or_test_a_port),
        cmocka_unit_test(a_new_process_gets_the_faults_of_its_port_at_once),
        cmocka_unit_test(a_fault_keeps_the_ports_in_their_nodes),
        cmocka_unit_test(a_counted_node_may_have_different_components),
    };
    return cmocka_run_group_tests_name("localhost/grouping", tests, NULL, NULL);
}
