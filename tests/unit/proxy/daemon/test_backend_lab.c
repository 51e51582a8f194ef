/* Tests that the lab and the ruleset change together or not at all. The tests use real namespaces,
 * and are skipped with a message if a lab cannot be created. */
#include "tests/lib/test.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/daemon/backend.h"
#include "proxy/daemon/lab_memory.h"
#include "proxy/daemon/lab_state_internal.h"
#include "proxy/lab/lab.h"
#include "proxy/packet/ring.h"
#include "tests/lib/namespaces.h"

enum { TIMEOUT_MS = 20000 };

static struct {
    struct backend *backend;
    struct api_backend api;
    struct ruleset next; /* the copy that the test edits and submits */
    struct wire_lab lab;
    char directory[64];
} rig;

static const struct ruleset *current(void)
{
    return rig.api.current(rig.backend);
}

static int open_rig(void **state)
{
    struct ruleset empty = {.seed = 7};
    struct error error = {0};
    (void)state;
    memset(&rig, 0, sizeof(rig));
    snprintf(rig.directory, sizeof(rig.directory), "/tmp/sever-test-XXXXXX");
    assert_non_null(mkdtemp(rig.directory));
    struct backend_options options = {
        .workers = 2, .pool_bytes = 16 << 20, .directory = rig.directory, .clock_library = ""};
    if (backend_create(&options, &empty, &rig.backend, &error))
        fail_msg("%s", error.message);
    rig.api = backend_api(rig.backend);
    ruleset_copy(&rig.next, current());
    return 0;
}

static int close_rig(void **state)
{
    (void)state;
    backend_destroy(rig.backend);
    ruleset_free(&rig.next);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* The supervisor has been reaped. */
    assert_int_equal(rmdir(rig.directory), 0);
    return 0;
}

static int change(struct error *error)
{
    int result = rig.api.change(rig.backend, &rig.next, "tester", error);
    ruleset_free(&rig.next);
    ruleset_copy(&rig.next, current());
    return result;
}

static void must_change(void)
{
    struct error error = {0};
    if (change(&error))
        fail_msg("%s: %s", error.place, error.message);
}

static void expect_refused(const char *wanted)
{
    struct error error = {0};
    uint64_t version = current()->version;
    assert_int_equal(change(&error), -EINVAL);
    if (!strstr(error.message, wanted))
        fail_msg("not '%s' but '%s'", wanted, error.message);
    assert_int_equal(current()->version, version);
}

/* Runs steps until the next event. Returns API_LAB_NOTHING on a timeout. */
static enum api_lab_event await_event(char news[API_NEWS_MAX])
{
    struct pollfd polled = {.fd = rig.api.lab.poll_fd(rig.backend), .events = POLLIN};
    enum api_lab_event event = API_LAB_STEP;
    while (event == API_LAB_STEP || event == API_LAB_NOTHING) {
        if (poll(&polled, 1, TIMEOUT_MS) != 1)
            return API_LAB_NOTHING;
        event = rig.api.lab.step(rig.backend, news);
    }
    return event;
}

/* Starts the change and waits for it to finish, ignoring notifications. */
static int do_change(struct api_lab_change *change, struct error *error)
{
    char news[API_NEWS_MAX];
    enum api_lab_event event;
    snprintf(change->by, sizeof(change->by), "tester");
    struct error *reported = error ? error : &change->error;
    int result = rig.api.lab.begin(rig.backend, change, reported);
    if (!result) {
        while ((event = await_event(news)) != API_LAB_ENDED)
            assert_int_equal(event, API_LAB_NEWS);
        *change = *rig.api.lab.ended(rig.backend);
        result = change->result;
        *reported = change->error;
    }
    ruleset_free(&rig.next);
    ruleset_copy(&rig.next, current());
    return result;
}

static int try_up(const char *const *names, struct error *error)
{
    struct api_lab_change *change = calloc(1, sizeof(*change));
    struct wire_lab_wanted *wanted = &change->wanted;
    wire_lab_wanted_init(wanted);
    wanted->ring_bytes = 4 << 20;
    for (; *names; names++)
        snprintf(wanted->nodes[wanted->node_count++].name, RULESET_NAME_MAX, "%s", *names);
    int result = do_change(change, error);
    free(change);
    return result;
}

#define UP(...) up((const char *const[]){__VA_ARGS__, NULL})
static void up(const char *const *names)
{
    struct error error = {0};
    if (try_up(names, &error))
        fail_msg("%s: %s", error.place, error.message);
}

static void down(void)
{
    struct api_lab_change change = {.verb = API_LAB_DOWN};
    assert_int_equal(do_change(&change, NULL), 0);
}

static int try_join(const char *name, struct error *error)
{
    struct api_lab_change change = {.verb = API_LAB_ADD_NODE};
    snprintf(change.member.name, sizeof(change.member.name), "%s", name);
    return do_change(&change, error);
}

static void remove_node(const char *name)
{
    struct api_lab_change change = {.verb = API_LAB_REMOVE_NODE};
    snprintf(change.name, sizeof(change.name), "%s", name);
    assert_int_equal(do_change(&change, NULL), 0);
}

static int try_port(struct wire_lab_port *port, struct error *error)
{
    struct api_lab_change change = {.verb = API_LAB_ADD_PORT, .port = *port};
    int result = do_change(&change, error);
    *port = change.port;
    return result;
}

static int try_remove_port(const char *listen)
{
    struct api_lab_change change = {.verb = API_LAB_REMOVE_PORT};
    snprintf(change.port.listen, sizeof(change.port.listen), "%s", listen);
    return do_change(&change, NULL);
}

static void add_node(const char *name, const char *address)
{
    struct ruleset_node node = {.address_count = 1};
    snprintf(node.name, sizeof(node.name), "%s", name);
    snprintf(node.addresses[0], sizeof(node.addresses[0]), "%s", address);
    ruleset_add_node(&rig.next, &node);
}

static bool has_address(const char *name, const char *address)
{
    const struct ruleset_node *node = ruleset_find_node(current(), name);
    for (size_t i = 0; node && i < node->address_count; i++)
        if (strcmp(node->addresses[i], address) == 0)
            return true;
    return false;
}

static const struct wire_lab *get_lab(void)
{
    rig.api.lab.get(rig.backend, &rig.lab);
    return &rig.lab;
}

static void nodes_of_the_lab_are_nodes_of_the_ruleset(void **state)
{
    (void)state;
    uint64_t version = current()->version;
    UP("n1", "n2");
    assert_int_equal(current()->version, version + 1); /* Both nodes join in one change. */
    assert_int_equal(current()->node_count, 2);
    assert_true(has_address("n2", "10.77.0.2") && has_address("n2", "fd77::2"));
    assert_true(get_lab()->up);
    assert_compare(rig.lab.node_count, ==, 2);
    assert_true(rig.lab.nodes[0].running);
    assert_int_equal(kill(rig.lab.nodes[0].pid, 0), 0);
    down();
    assert_int_equal(current()->node_count, 0);
    assert_false(get_lab()->up);
}

static void a_second_lab_is_refused(void **state)
{
    struct error error = {0};
    (void)state;
    UP("n1");
    assert_int_equal(try_up((const char *const[]){"x", NULL}, &error), -EEXIST);
    assert_int_equal(get_lab()->node_count, 1);
}

/* If another node has an address that the lab needs, nothing of the lab remains. */
static void a_failed_lab_start_is_rolled_back(void **state)
{
    struct error error = {0};
    (void)state;
    add_node("other", "10.77.0.2");
    must_change();
    uint64_t version = current()->version;
    assert_compare(try_up((const char *const[]){"n1", "n2", NULL}, &error), <, 0);
    assert_non_null(strstr(error.message, "address"));
    assert_int_equal(current()->version, version);
    assert_false(get_lab()->up);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    assert_int_equal(try_up((const char *const[]){"n1", "n1", NULL}, &error), -EINVAL);
    assert_string_equal(error.place, "nodes[1]");
    assert_int_equal(try_up((const char *const[]){"no name", NULL}, &error), -EINVAL);
    assert_false(get_lab()->up);
    UP("n1"); /* 10.77.0.1 is free */
    assert_compare(try_join("n2", &error), <, 0);
    assert_int_equal(get_lab()->node_count, 1);
    assert_int_equal(current()->version, version + 1);
}

static void an_existing_node_gains_and_loses_only_the_lab_addresses(void **state)
{
    (void)state;
    add_node("n1", "127.0.9.1");
    must_change();
    UP("n1", "n2");
    assert_true(has_address("n1", "127.0.9.1") && has_address("n1", "10.77.0.1"));
    remove_node("n1");
    assert_true(has_address("n1", "127.0.9.1") && !has_address("n1", "10.77.0.1"));
    assert_false(has_address("n1", "fd77::1"));
    down();
    assert_int_equal(current()->node_count, 1);
}

static void a_ruleset_change_cannot_remove_a_lab_node(void **state)
{
    (void)state;
    UP("n1", "n2");
    ruleset_remove_node(&rig.next, "n2");
    expect_refused("severctl lab remove n2");
    ruleset_find_node(&rig.next, "n2")->address_count = 1;
    expect_refused("fd77::2");
    struct ruleset_node *node = ruleset_find_node(&rig.next, "n2");
    /* This is the same address in another notation. */
    snprintf(node->addresses[1], RULESET_ADDRESS_MAX, "fd77:0:0::2");
    must_change();
    add_node("n3", "127.0.9.3");
    must_change();
}

static void removing_a_node_removes_its_faults_partitions_and_clock(void **state)
{
    struct ruleset_fault fault = {.name = "slow", .latency = {.delay_ns = 1}};
    struct ruleset_fault other = {.name = "slow too", .latency = {.delay_ns = 1}};
    struct ruleset_partition one = {.name = "one"}, both = {.name = "both"};
    struct ruleset_clock clock = {.node = "n3", .rule.offset_ns = 5};
    (void)state;
    UP("n1", "n2", "n3");
    assert_int_equal(ruleset_parse_link("n1->n3", &fault.link, &fault.both_ways, NULL), 0);
    assert_int_equal(ruleset_parse_link("*->n2", &other.link, &other.both_ways, NULL), 0);
    ruleset_partition_add_link(&one, "n3", "n1");
    ruleset_partition_add_link(&both, "n2", "n3");
    ruleset_partition_add_link(&both, "n2", "n1");
    ruleset_add_fault(&rig.next, &fault);
    ruleset_add_fault(&rig.next, &other);
    ruleset_add_partition(&rig.next, &one);
    ruleset_add_partition(&rig.next, &both);
    ruleset_set_clock(&rig.next, &clock);
    must_change();
    ruleset_partition_free(&one);
    ruleset_partition_free(&both);
    remove_node("n3");
    assert_null(ruleset_find_fault(current(), "slow"));
    assert_non_null(ruleset_find_fault(current(), "slow too"));
    assert_null(ruleset_find_partition(current(), "one"));
    assert_int_equal(ruleset_find_partition(current(), "both")->link_count, 1);
    assert_int_equal(current()->clock_count, 0);
    assert_null(ruleset_find_node(current(), "n3"));
}

static void a_node_that_a_route_names_stays_in_the_ruleset(void **state)
{
    struct ruleset_route route = {.name = "r",
                                  .listen = "127.0.0.1:0",
                                  .upstream = "127.0.0.1:9",
                                  .to = "n2",
                                  .enabled = true};
    (void)state;
    UP("n1", "n2");
    ruleset_add_route(&rig.next, &route);
    must_change();
    down();
    assert_null(ruleset_find_node(current(), "n1"));
    assert_int_equal(ruleset_find_node(current(), "n2")->address_count, 0);
}

static void await_news(char text[API_NEWS_MAX])
{
    assert_int_equal(await_event(text), API_LAB_NEWS);
}

static void a_killed_node_is_reported_and_can_be_removed(void **state)
{
    char text[API_NEWS_MAX];
    struct error error = {0};
    (void)state;
    UP("n1", "n2");
    assert_false(rig.api.lab.waits(rig.backend));
    assert_int_equal(kill(wire_lab_find_node(get_lab(), "n2")->pid, SIGKILL), 0);
    await_news(text);
    assert_non_null(strstr(text, "lab node n2 has exited"));
    assert_false(wire_lab_find_node(get_lab(), "n2")->running);
    assert_true(wire_lab_find_node(get_lab(), "n1")->running);
    /* The node keeps its address until it is removed. */
    assert_true(has_address("n2", "10.77.0.2"));
    assert_int_equal(try_join("n2", &error), -EEXIST);
    assert_non_null(strstr(error.message, "severctl lab remove"));
    assert_int_equal(try_join("n3", &error), 0);
    assert_true(has_address("n3", "10.77.0.3"));
    remove_node("n2");
    assert_int_equal(try_join("n2", &error), 0);
    assert_true(has_address("n2", "10.77.0.2")); /* It gets its previous address. */
    assert_int_equal(get_lab()->node_count, 3);
}

static void killing_the_supervisor_ends_every_node(void **state)
{
    char text[API_NEWS_MAX];
    struct error error = {0};
    (void)state;
    UP("n1", "n2");
    assert_int_equal(kill(get_lab()->supervisor, SIGKILL), 0);
    do
        await_news(text);
    while (!strstr(text, "supervisor"));
    assert_true(get_lab()->up);
    for (size_t i = 0; i < rig.lab.node_count; i++)
        assert_false(rig.lab.nodes[i].running);
    assert_int_equal(try_up((const char *const[]){"x", NULL}, &error), -EEXIST);
    assert_non_null(strstr(error.message, "lab down"));
    down();
    UP("n1");
}

/* A stopped supervisor does not block other changes, and the request to it times out. */
static void a_request_to_a_stopped_supervisor_times_out(void **state)
{
    struct api_lab_change change = {.verb = API_LAB_ADD_NODE, .member = {.name = "n2"}};
    char text[API_NEWS_MAX];
    struct error error = {0};
    (void)state;
    UP("n1");
    pid_t supervisor = get_lab()->supervisor;
    assert_int_equal(kill(supervisor, SIGSTOP), 0);
    uint64_t begin_ns = monotonic_now_ns();
    assert_int_equal(rig.api.lab.begin(rig.backend, &change, &error), 0);
    add_node("other", "127.0.9.1");
    must_change();
    assert_compare(monotonic_now_ns() - begin_ns, <, 4 * NS_PER_S); /* The timeout is 5 s. */
    assert_int_equal(get_lab()->node_count, 1);
    assert_int_equal(await_event(text), API_LAB_ENDED);
    change = *rig.api.lab.ended(rig.backend);
    assert_int_equal(change.result, -ETIMEDOUT);
    assert_non_null(strstr(change.error.message, "does not respond"));
    await_news(text);
    assert_non_null(strstr(text, "supervisor has exited"));
    down();
    assert_int_equal(kill(supervisor, 0), -1);
    UP("n1");
}

/* ring_bytes is given per node, but the limit applies to the total. */
static void the_total_ring_memory_of_a_lab_is_limited(void **state)
{
    struct api_lab_change *change = calloc(1, sizeof(*change));
    struct error error = {0};
    uint64_t all = lab_memory_bytes();
    (void)state;
    wire_lab_wanted_init(&change->wanted);
    change->wanted.node_count = 1;
    snprintf(change->wanted.nodes[0].name, RULESET_NAME_MAX, "n1");
    const uint64_t wrong[] = {all / 2 + 1, all, UINT64_MAX};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        change->wanted.ring_bytes = wrong[i];
        assert_int_equal(do_change(change, &error), -EINVAL);
        assert_string_equal(error.place, "ring_bytes");
    }
    free(change);
    assert_false(get_lab()->up);
    assert_int_equal(lab_memory_check(all / 8, 8, &error), 0);
    assert_int_equal(lab_memory_check(all / 8, 9, &error), -EINVAL);
    assert_int_equal(lab_memory_check(PACKET_RING_BYTES, LAB_NODES_MAX, &error), 0);
}

/* Memory is reserved for the gateway, which the first forwarded port creates. */
static void the_ring_memory_limit_includes_the_gateway(void **state)
{
    (void)state;
    struct lab_entry n1 = {.node.name = "n1"}, other = {.node.name = "n2"};
    struct lab_state *lab = calloc(1, sizeof(*lab));
    struct error error;
    lab->up = true;
    lab->count = 2;
    lab->entries[0] = &n1;
    lab->entries[1] = &other;
    lab->options.ring_bytes = lab_memory_bytes() / 4;
    /* Three nodes and the gateway fit. */
    assert_int_equal(lab_state_may_join(lab, "n3", &error), 0);
    lab->options.ring_bytes = lab_memory_bytes() / 3;
    assert_int_equal(lab_state_may_join(lab, "n3", &error), -EINVAL);
    snprintf(other.node.name, sizeof(other.node.name), LAB_GATEWAY);
    assert_int_equal(lab_state_may_join(lab, "n3", &error), 0);
    free(lab);
}

/* This is what happens when SIGTERM arrives in the middle of a change. */
static void severd_can_shut_down_while_a_lab_starts(void **state)
{
    struct api_lab_change *change = calloc(1, sizeof(*change));
    struct error error = {0};
    (void)state;
    wire_lab_wanted_init(&change->wanted);
    change->wanted.ring_bytes = 4 << 20;
    for (change->wanted.node_count = 0; change->wanted.node_count < 64; change->wanted.node_count++)
        snprintf(change->wanted.nodes[change->wanted.node_count].name, RULESET_NAME_MAX, "n%zu",
                 change->wanted.node_count + 1);
    assert_int_equal(rig.api.lab.begin(rig.backend, change, &error), 0);
    free(change);
    assert_false(get_lab()->up); /* The lab is still starting when close_rig destroys it. */
}

static void the_first_forwarded_port_creates_the_gateway(void **state)
{
    struct wire_lab_port port = {.listen = "127.0.0.1:0", .node = "n1", .port = 9};
    struct wire_lab_port wrong = {.listen = "127.0.0.1", .node = "n1", .port = 9};
    struct error error = {0};
    (void)state;
    UP("n1");
    assert_compare(try_port(&wrong, &error), <, 0);
    assert_string_equal(error.place, "listen");
    assert_int_equal(current()->node_count, 1); /* The gateway has been removed again. */
    assert_int_equal(try_port(&port, &error), 0);
    assert_int_equal(ruleset_find_node(current(), "gateway")->kind, RULESET_NODE_CLIENT);
    assert_int_equal(get_lab()->port_count, 1);
    assert_string_equal(rig.lab.ports[0].listen, port.listen);
    assert_int_equal(try_remove_port("127.0.0.1:1"), -ENOENT);
    assert_int_equal(try_remove_port(port.listen), 0);
    assert_int_equal(try_port(&port, &error), 0); /* The address is free again. */
    remove_node("n1");
    assert_int_equal(get_lab()->port_count, 0);
}

static void forwarded_ports_close_when_their_node_exits(void **state)
{
    struct wire_lab_port ended = {.listen = "127.0.0.1:0", .node = "n1", .port = 9};
    struct wire_lab_port other = {.listen = "127.0.0.1:0", .node = "n2", .port = 9};
    char text[API_NEWS_MAX];
    struct error error = {0};
    (void)state;
    UP("n1", "n2");
    assert_int_equal(try_port(&ended, &error), 0);
    assert_int_equal(try_port(&other, &error), 0);
    assert_int_equal(kill(wire_lab_find_node(get_lab(), "n1")->pid, SIGKILL), 0);
    await_news(text);
    assert_int_equal(get_lab()->port_count, 1);
    assert_string_equal(rig.lab.ports[0].node, "n2");
    assert_int_equal(try_port(&ended, &error), -EINVAL); /* The target node has exited. */
    snprintf(ended.node, sizeof(ended.node), "n2");
    assert_int_equal(try_port(&ended, &error), 0); /* The listening address is free again. */
}

static void a_killed_gateway_is_reported_and_recreated(void **state)
{
    struct wire_lab_port port = {.listen = "127.0.0.1:0", .node = "n1", .port = 9};
    char text[API_NEWS_MAX];
    struct error error = {0};
    (void)state;
    UP("n1");
    assert_int_equal(try_port(&port, &error), 0);
    pid_t pid = wire_lab_find_node(get_lab(), LAB_GATEWAY)->pid;
    assert_int_equal(kill(pid, SIGKILL), 0);
    await_news(text);
    assert_non_null(strstr(text, "lab node gateway has exited"));
    assert_false(wire_lab_find_node(get_lab(), LAB_GATEWAY)->running);
    assert_int_equal(rig.lab.port_count, 0);
    assert_int_equal(try_port(&port, &error), 0);
    assert_true(wire_lab_find_node(get_lab(), LAB_GATEWAY)->running);
    assert_int_equal(rig.lab.port_count, 1);
}

/* The setup of the other tests starts a lab, so this one reports the skip for them. */
static void all_tests(void **state)
{
    (void)state;
    namespaces_require();
}

int main(int argc, char **argv)
{
    lab_supervisor_main(argc, argv);
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_rig, close_rig)
    const struct CMUnitTest tests[] = {
        TEST(nodes_of_the_lab_are_nodes_of_the_ruleset),
        TEST(a_second_lab_is_refused),
        TEST(a_failed_lab_start_is_rolled_back),
        TEST(an_existing_node_gains_and_loses_only_the_lab_addresses),
        TEST(a_ruleset_change_cannot_remove_a_lab_node),
        TEST(removing_a_node_removes_its_faults_partitions_and_clock),
        TEST(a_node_that_a_route_names_stays_in_the_ruleset),
        TEST(a_killed_node_is_reported_and_can_be_removed),
        TEST(killing_the_supervisor_ends_every_node),
        TEST(a_request_to_a_stopped_supervisor_times_out),
        TEST(the_total_ring_memory_of_a_lab_is_limited),
        cmocka_unit_test(the_ring_memory_limit_includes_the_gateway),
        TEST(severd_can_shut_down_while_a_lab_starts),
        TEST(the_first_forwarded_port_creates_the_gateway),
        TEST(forwarded_ports_close_when_their_node_exits),
        TEST(a_killed_gateway_is_reported_and_recreated),
    };
    const struct CMUnitTest skipped[] = {cmocka_unit_test(all_tests)};
    if (!namespaces_are_allowed())
        return cmocka_run_group_tests(skipped, NULL, NULL);
    return cmocka_run_group_tests_name("proxy/daemon/backend_lab", tests, NULL, NULL);
}
