/* Tests how a calibration finds the ports and the nodes that serve, and when it gives up. */
#include "tests/unit/chaos/calibration/fake_stores.h"

#include <errno.h>
#include <string.h>

static void serve_on_two_nodes(fake_server_fn *peers, fake_server_fn *first, fake_server_fn *second)
{
    const struct fake_server servers[] = {{.node = 0, .port = 6001, .serve = peers},
                                          {.node = 0, .port = 7001, .serve = first},
                                          {.node = 1, .port = 6002, .serve = peers},
                                          {.node = 1, .port = 7002, .serve = second}};
    memcpy(world.servers, servers, sizeof(servers));
}

static void a_fixed_port_becomes_the_client_port_of_each_node(void **)
{
    serve_on_two_nodes(fake_hang_up, fake_store, fake_refuse);
    world.client =
        "write: 'curl -d {value} localhost:7001/{key}', read: 'curl localhost:7001/{key}'";
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed),
                    "on n1:7001 n2:7002; a successful write returns 'HTTP 200 stored'");
    assert_int_equal(world.learned->readers, node_set_of(0));
    assert_int_equal(world.result.clientless, 0);
    assert_false(world.result.is_insert_only);
    assert_compare(world.elapsed_ns, <, 2 * NS_PER_S);
    assert_string_equal(text_get(&world.warnings), "");
}

static void a_node_without_a_client_port_gets_no_requests(void **)
{
    serve_on_two_nodes(fake_hang_up, fake_store, fake_stranger);
    assert_int_equal(fake_calibrate(), 0);
    assert_int_equal(world.result.clientless, node_set_of(1));
    assert_contains(text_get(&world.warnings), "n2 has no port that serves the client");
}

static struct fake_response elect_slowly(const struct fake_request *request)
{
    return world.elapsed_ns < 8 * NS_PER_S ? fake_refuse(request) : fake_store(request);
}

static void the_ports_for_peers_are_spared_during_an_election(void **)
{
    serve_on_two_nodes(fake_hang_up, elect_slowly, elect_slowly);
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed), "n2:7002 write 'HTTP 503 no leader'");
    assert_int_equal(world.servers[0].requests, 1);
    assert_compare(world.elapsed_ns, <, 10 * NS_PER_S);
}

/* Any other failure ends the calibration after 20 s. */
static void a_client_port_may_open_long_after_the_port_for_peers(void **)
{
    serve_on_two_nodes(fake_hang_up, fake_store, fake_store);
    world.servers[1].opens_ns = 30 * NS_PER_S;
    world.servers[3].opens_ns = 34 * NS_PER_S;
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed), "calibrated the client on n1:7001 n2:7002;");
    assert_compare(world.elapsed_ns, <, 36 * NS_PER_S);

    world.servers[1].opens_ns = world.servers[3].opens_ns = 100 * NS_PER_S;
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_contains(world.error.message, "name a client port that opens late with --node");
}

static void a_cluster_that_refuses_gets_more_time_only_while_it_starts(void **)
{
    serve_on_two_nodes(fake_hang_up, fake_refuse, fake_refuse);
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_contains(world.error.message, "check in their logs that they form a cluster");
    assert_in_range(world.elapsed_ns / NS_PER_S, 20, 24);

    world.starting_ns = 15 * NS_PER_S;
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_in_range(world.elapsed_ns / NS_PER_S, 35, 39);

    world.cluster = ", ready: {within: 4s}";
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_in_range(world.elapsed_ns / NS_PER_S, 4, 8);
}

static void an_interruption_ends_the_calibration_at_once(void **)
{
    serve_on_two_nodes(fake_hang_up, fake_refuse, fake_refuse);
    world.interrupted_ns = NS_PER_S;
    assert_int_equal(fake_calibrate(), -ECANCELED);
    assert_compare(world.elapsed_ns, <, 2 * NS_PER_S);
}

static struct fake_response crash(const struct fake_request *request)
{
    world.exited |= node_set_of(request->node);
    return fake_hang_up(request);
}

static void a_port_that_kills_its_node_is_avoided_by_the_next_cluster(void **)
{
    struct calibrate_memory memory = {0};
    serve_on_two_nodes(crash, fake_store, fake_store);
    assert_int_equal(fake_calibrate(), -ECHILD);
    assert_contains(world.error.message, "give the client 'avoid_ports: [6001, 6002]'");

    world.memory = &memory;
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_contains(text_get(&world.warnings), "sends no request to 6001, 6002");
    assert_int_equal(memory.avoided_count, 2);
}

static struct fake_response reject_method(const struct fake_request *)
{
    return fake_respond(501, "unsupported method");
}

static void a_wrong_method_is_reported_early_with_the_responses(void **)
{
    serve_on_two_nodes(fake_hang_up, reject_method, reject_method);
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_contains(world.error.message, "check the URL and the method");
    assert_contains(world.error.message, "n1:7001, n2:7002 write 'HTTP 501 unsupported method'");
    assert_compare(world.elapsed_ns, <, 6 * NS_PER_S);
}

static void a_command_that_sends_nothing_is_quoted_in_full(void **)
{
    struct text client = {0}, numbers = {0};
    for (unsigned i = 1; i <= 200; i++)
        text_append(&numbers, " %u", i);
    text_append(&client,
                "write: 'fail%s {key} {value} {port}', read: 'curl localhost:{port}/{key}'",
                numbers.data);
    world.client = client.data;
    serve_on_two_nodes(fake_hang_up, fake_store, fake_store);
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_contains(world.error.message, "fails before it sends anything");
    assert_null(strstr(world.error.message, "ready.within"));
    assert_contains(strstr(text_get(&world.warnings), "the whole response of n1") ?: "",
                    numbers.data);
    assert_compare(world.elapsed_ns, <, 6 * NS_PER_S);
    text_free(&client);
    text_free(&numbers);
}

static struct fake_response store_nothing(const struct fake_request *request)
{
    return fake_respond(200, fake_is_read(request) ? "absent" : "stored");
}

static void a_placeholder_from_a_readme_is_named_as_the_cause(void **)
{
    serve_on_two_nodes(fake_hang_up, store_nothing, store_nothing);
    world.client =
        "write: 'curl -d {value} localhost:{port}/<key>', read: 'curl localhost:{port}/{key}'";
    assert_int_equal(fake_calibrate(), -ETIMEDOUT);
    assert_contains(world.error.message, "the write has <key>");
}

static void a_later_cluster_reuses_the_ports_and_the_responses(void **)
{
    struct calibrate_memory memory = {0};
    world.memory = &memory;
    serve_on_two_nodes(fake_hang_up, fake_store, fake_store);
    assert_int_equal(fake_calibrate(), 0);
    assert_compare(world.servers[1].requests, >, 8);
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed), "reused the calibration of the client on n1:7001");
    assert_int_equal(world.servers[0].requests, 0);
    assert_int_equal(world.servers[1].requests, 2);

    world.servers[1].port = 7101;
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed), "calibrated the client on n1:7101");
}

/* ---- which nodes get the clients ------------------------------------------------------------- */

enum { FRONT = 1 << 0, BACKS = 1 << 1 | 1 << 2 };

/* n1 calls the two others, which form a group. */
static void put_in_front(fake_server_fn *front, fake_server_fn *back,
                         struct calibrate_memory *memory)
{
    const struct fake_server servers[] = {
        {.node = 0, .port = 6000, .serve = fake_hang_up}, {.node = 0, .port = 7000, .serve = front},
        {.node = 1, .port = 6001, .serve = fake_hang_up}, {.node = 1, .port = 7001, .serve = back},
        {.node = 2, .port = 6002, .serve = fake_hang_up}, {.node = 2, .port = 7002, .serve = back}};
    memcpy(world.servers, servers, sizeof(servers));
    *memory = (struct calibrate_memory){.groups = {FRONT, BACKS, BACKS}, .seeks_front = true};
    world.memory = memory;
    world.calls[0] = BACKS;
}

static void a_router_gets_the_requests(void **)
{
    struct calibrate_memory memory;
    put_in_front(fake_store, fake_stranger, &memory);
    world.cluster = ", without_clients: {n1: non-voting}";
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_int_equal(memory.front, FRONT);
    assert_compare(world.elapsed_ns, <, 3 * NS_PER_S);
}

static void the_replicas_of_a_primary_with_its_own_program_keep_their_clients(void **)
{
    struct calibrate_memory memory;
    put_in_front(fake_store, fake_replica, &memory);
    world.cluster = ", without_clients: {n1: non-voting}";
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_string_equal(memory.primary, "n1");
    assert_int_equal(memory.front, 0);
}

static void the_group_that_calls_the_others_gets_the_requests(void **)
{
    struct calibrate_memory memory;
    put_in_front(fake_store, fake_store, &memory);
    world.cluster = ", without_clients: {n1: non-voting}";
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_int_equal(memory.front, FRONT);
    assert_int_equal(memory.behind, BACKS);
}

static struct fake_response reject_request(const struct fake_request *)
{
    return fake_respond(400, "bad request");
}

static void a_dependency_that_rejects_the_requests_gets_none_but_a_standby_does(void **)
{
    struct calibrate_memory memory;
    put_in_front(fake_store, reject_request, &memory);
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_int_equal(memory.front, FRONT);
    assert_int_equal(memory.behind, 0);

    put_in_front(fake_store, fake_refuse, &memory);
    assert_int_equal(fake_calibrate(), 0);
}

static struct fake_response keep_to_itself(const struct fake_request *request)
{
    struct fake_request own = *request;
    struct text key = {0};
    text_append(&key, "%zu/%s", request->node, request->key);
    own.key = key.data;
    struct fake_response response = fake_store(&own);
    text_free(&key);
    return response;
}

static void a_named_port_is_spread_only_over_nodes_that_share_their_writes(void **)
{
    struct calibrate_memory memory;
    put_in_front(keep_to_itself, keep_to_itself, &memory);
    memory = (struct calibrate_memory){.spread_from = FRONT};
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_contains(world.error.message, "n2 keeps its writes to itself");
    assert_int_equal(memory.front, FRONT);

    put_in_front(fake_store, fake_store, &memory);
    memory = (struct calibrate_memory){.spread_from = FRONT};
    assert_int_equal(fake_calibrate(), 0);
}

static struct fake_response coordinate(const struct fake_request *request)
{
    return fake_is_read(request) ? fake_stranger(request) : fake_store(request);
}

static void a_write_keeps_its_port_while_the_read_finds_its_own(void **)
{
    struct calibrate_memory memory;
    put_in_front(coordinate, fake_replica, &memory);
    world.client = "keep_ports: true, write: 'curl -d {value} localhost:7000/{key}', "
                   "read: 'curl localhost:{port}/{key}'";
    world.cluster = ", without_clients: {n2: non-voting, n3: non-voting}";
    assert_int_equal(fake_calibrate(), -ERESTART);
    assert_int_equal(memory.front, BACKS);

    world.cluster = ", without_clients: {n1: non-voting}";
    assert_int_equal(fake_calibrate(), 0);
    assert_contains(text_get(&world.printed), "on n2:7001 n3:7002;");
    assert_contains(world.learned->targets[CALIBRATED_WRITE], "localhost:7000/");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_fixed_port_becomes_the_client_port_of_each_node, fake_forget),
        cmocka_unit_test_teardown(a_node_without_a_client_port_gets_no_requests, fake_forget),
        cmocka_unit_test_teardown(the_ports_for_peers_are_spared_during_an_election, fake_forget),
        cmocka_unit_test_teardown(a_client_port_may_open_long_after_the_port_for_peers,
                                  fake_forget),
        cmocka_unit_test_teardown(a_cluster_that_refuses_gets_more_time_only_while_it_starts,
                                  fake_forget),
        cmocka_unit_test_teardown(an_interruption_ends_the_calibration_at_once, fake_forget),
        cmocka_unit_test_teardown(a_port_that_kills_its_node_is_avoided_by_the_next_cluster,
                                  fake_forget),
        cmocka_unit_test_teardown(a_wrong_method_is_reported_early_with_the_responses, fake_forget),
        cmocka_unit_test_teardown(a_command_that_sends_nothing_is_quoted_in_full, fake_forget),
        cmocka_unit_test_teardown(a_placeholder_from_a_readme_is_named_as_the_cause, fake_forget),
        cmocka_unit_test_teardown(a_later_cluster_reuses_the_ports_and_the_responses, fake_forget),
        cmocka_unit_test_teardown(a_router_gets_the_requests, fake_forget),
        cmocka_unit_test_teardown(the_replicas_of_a_primary_with_its_own_program_keep_their_clients,
                                  fake_forget),
        cmocka_unit_test_teardown(the_group_that_calls_the_others_gets_the_requests, fake_forget),
        cmocka_unit_test_teardown(
            a_dependency_that_rejects_the_requests_gets_none_but_a_standby_does, fake_forget),
        cmocka_unit_test_teardown(a_named_port_is_spread_only_over_nodes_that_share_their_writes,
                                  fake_forget),
        cmocka_unit_test_teardown(a_write_keeps_its_port_while_the_read_finds_its_own, fake_forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
