/* Tests the JSON codec for labs, which decodes requests strictly and responses leniently. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/wire/codec.h"
#include "proxy/wire/lab.h"

static struct wire_lab_wanted wanted;
static struct wire_lab lab;

static json_t *parse(const char *text)
{
    json_t *json = json_loads(text, JSON_DECODE_ANY, NULL);
    if (!json)
        fail_msg("the test's JSON is invalid: %s", text);
    return json;
}

/* Decodes a request. Returns "" on success, or "location: message". */
static const char *decode_wanted(const char *text)
{
    static char response[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    struct error error = {0};
    json_t *json = parse(text);
    response[0] = '\0';
    if (wire_decode_lab_wanted(json, &wanted, &error))
        error_text(&error, response, sizeof(response));
    json_decref(json);
    return response;
}

static void expect_text(json_t *json, const char *text)
{
    char *dump = json_dumps(json, JSON_COMPACT);
    assert_string_equal(dump, text);
    free(dump);
    json_decref(json);
}

static void a_lab_request_is_decoded_with_defaults(void **state)
{
    (void)state;
    assert_string_equal(decode_wanted("{\"nodes\":[\"n1\",{\"name\":\"c1\",\"kind\":\"client\"}]}"),
                        "");
    assert_int_equal(wanted.node_count, 2);
    assert_string_equal(wanted.nodes[0].name, "n1");
    assert_int_equal(wanted.nodes[0].kind, RULESET_NODE_MEMBER);
    assert_int_equal(wanted.nodes[1].kind, RULESET_NODE_CLIENT);
    assert_string_equal(wanted.subnet, "10.77.0.0/24");
    assert_string_equal(wanted.subnet6, "fd77::/64");
    assert_int_equal(wanted.mtu, 1500);
    assert_int_equal(wanted.ring_bytes, 0);
    assert_string_equal(decode_wanted("{\"nodes\":[\"a\"],\"subnet\":\"10.1.0.0/16\",\"subnet6\":"
                                      "\"\",\"mtu\":9000,\"ring_bytes\":1e6}"),
                        "");
    assert_string_equal(wanted.subnet, "10.1.0.0/16");
    assert_string_equal(wanted.subnet6, "");
    assert_int_equal(wanted.mtu, 9000);
    assert_int_equal(wanted.ring_bytes, 1000000);
    assert_string_equal(
        decode_wanted("{\"nodes\":[\"a\"],\"private\":[\"/run\",\"/tmp\"],\"shared\":"
                      "[\"/tmp/x\"]}"),
        "");
    assert_string_equal(wanted.private_directories, "/run\n/tmp");
    assert_string_equal(wanted.shared_directories, "/tmp/x");
}

static void invalid_lab_requests_are_rejected_with_their_location(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"{}", "nodes: a lab needs at least one node"},
        {"{\"nodes\":[]}", "nodes: a lab needs at least one node"},
        {"{\"nodes\":3}", "nodes: expected an array, not a number"},
        {"{\"nodes\":[\"n1\",3]}", "nodes[1]: expected an object, not a number"},
        {"{\"nodes\":[{\"kind\":\"member\"}]}", "nodes[0].name: 'name' is missing"},
        {"{\"nodes\":[{\"name\":\"n1\",\"pid\":1}]}",
         "nodes[0].pid: unknown key 'pid'; the allowed keys are name, kind, host, dns, hostname, "
         "aliases, address"},
        {"{\"nodes\":[\"n1\"],\"mtu\":-1}", "mtu: expected a number of at least 0, not -1"},
        {"{\"nodes\":[\"n1\"],\"mtu\":5000000000}",
         "mtu: expected a number of at most 4294967295, not 5000000000"},
        {"{\"nodes\":[\"n1\"],\"subnets\":[]}",
         "subnets: unknown key 'subnets'; the allowed keys are nodes, subnet, subnet6, mtu, "
         "ring_bytes, private, shared, map_root, loopback"},
        {"{\"nodes\":[\"n1\"],\"private\":[\"/run\",\"a\\nb\"]}", "private[1]: expected a path"},
        {"{\"nodes\":[\"n1\"],\"private\":\"/run\"}", "private: expected an array, not a string"},
    };
    memset(&wanted, 0x5a, sizeof(wanted));
    struct wire_lab_wanted before = wanted;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_string_equal(decode_wanted(cases[i][0]), cases[i][1]);
    assert_memory_equal(&before, &wanted, sizeof(wanted));
}

static void a_request_can_have_at_most_128_nodes(void **state)
{
    (void)state;
    json_t *nodes = json_array(), *json = json_pack("{s:o}", "nodes", nodes);
    struct error error = {0};
    for (int i = 0; i <= WIRE_LAB_NODES_MAX; i++)
        json_array_append_new(nodes, json_sprintf("n%d", i));
    assert_int_equal(wire_decode_lab_wanted(json, &wanted, &error), -EINVAL);
    assert_string_equal(error.message, "a lab can have at most 128 nodes");
    json_array_remove(nodes, 0);
    assert_int_equal(wire_decode_lab_wanted(json, &wanted, &error), 0);
    assert_int_equal(wanted.node_count, WIRE_LAB_NODES_MAX);
    json_decref(json);
}

static void a_lab_request_is_encoded(void **state)
{
    (void)state;
    assert_string_equal(decode_wanted("{\"nodes\":[\"n1\"],\"mtu\":1280}"), "");
    expect_text(wire_encode_lab_wanted(&wanted),
                "{\"nodes\":[{\"name\":\"n1\",\"kind\":\"member\"}],\"subnet\":\"10.77.0.0/24\","
                "\"mtu\":1280,\"ring_bytes\":0,\"private\":[],\"shared\":[]}");
    assert_string_equal(decode_wanted("{\"nodes\":[\"n1\"],\"private\":[\"/run\",\"/tmp\"]}"), "");
    expect_text(wire_encode_lab_wanted(&wanted),
                "{\"nodes\":[{\"name\":\"n1\",\"kind\":\"member\"}],\"subnet\":\"10.77.0.0/24\","
                "\"mtu\":1500,\"ring_bytes\":0,\"private\":[\"/run\",\"/tmp\"],\"shared\":[]}");
}

/* Without subnet6, IPv6 is used if it is available. null disables it, and a subnet requires it. */
static void subnet6_makes_ipv6_optional_required_or_disabled(void **state)
{
    (void)state;
    static const struct {
        const char *text, *subnet6, *again;
        bool optional;
    } cases[] = {
        {"", "fd77::/64", "", true},
        {",\"subnet6\":null", "", "\"subnet6\":null,", false},
        {",\"subnet6\":\"\"", "", "\"subnet6\":null,", false},
        {",\"subnet6\":\"fd77::/64\"", "fd77::/64", "\"subnet6\":\"fd77::/64\",", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[160];
        snprintf(text, sizeof(text), "{\"nodes\":[\"n1\"]%s}", cases[i].text);
        assert_string_equal(decode_wanted(text), "");
        assert_string_equal(wanted.subnet6, cases[i].subnet6);
        assert_int_equal(wanted.subnet6_optional, cases[i].optional);
        snprintf(text, sizeof(text),
                 "{\"nodes\":[{\"name\":\"n1\",\"kind\":\"member\"}],\"subnet\":"
                 "\"10.77.0.0/24\",%s\"mtu\":1500,\"ring_bytes\":0,\"private\":[],\"shared\":[]}",
                 cases[i].again);
        expect_text(wire_encode_lab_wanted(&wanted), text);
    }
}

static void a_forwarded_port_requires_a_node_and_a_port_number(void **state)
{
    (void)state;
    static const char *const wrong[] = {"{\"node\":\"n1\"}", "{\"port\":1}",
                                        "{\"node\":\"n1\",\"port\":0}",
                                        "{\"node\":\"n1\",\"port\":65536}"};
    struct wire_lab_port port;
    json_t *json = parse("{\"node\":\"n1\",\"port\":2379}");
    assert_int_equal(wire_decode_lab_port(json, &port, NULL), 0);
    json_decref(json);
    expect_text(wire_encode_lab_port(&port),
                "{\"listen\":\"127.0.0.1:0\",\"node\":\"n1\",\"port\":2379}");
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        json = parse(wrong[i]);
        assert_int_equal(wire_decode_lab_port(json, &port, NULL), -EINVAL);
        json_decref(json);
    }
}

static const char response[] =
    "{\"up\":true,\"user_namespace\":true,\"keeper\":41,\"subnet\":\"10.77.0.0/24\",\"subnet6\":"
    "\"fd77::/64\",\"mtu\":1500,\"nodes\":[{\"name\":\"n1\",\"kind\":\"client\",\"number\":1,"
    "\"pid\":42,\"mac\":\"02:5e:00:00:00:01\",\"addresses\":[\"10.77.0.1\",\"fd77::1\"],"
    "\"running\":false,\"lost\":7}],\"ports\":[{\"listen\":\"127.0.0.1:12379\",\"node\":\"n1\","
    "\"port\":2379}]}";

static void a_response_survives_the_round_trip(void **state)
{
    (void)state;
    json_t *json = parse(response);
    assert_int_equal(wire_decode_lab(json, &lab, NULL), 0);
    json_decref(json);
    const struct wire_lab_node *node = wire_lab_find_node(&lab, "n1");
    assert_non_null(node);
    assert_null(wire_lab_find_node(&lab, "n2"));
    assert_int_equal(node->pid, 42);
    assert_false(node->running);
    expect_text(wire_encode_lab(&lab), response);
    expect_text(wire_encode_lab_node(&lab.nodes[0]),
                "{\"name\":\"n1\",\"kind\":\"client\",\"number\":1,\"pid\":42,\"mac\":"
                "\"02:5e:00:00:00:01\",\"addresses\":[\"10.77.0.1\",\"fd77::1\"],\"running\":false,"
                "\"lost\":7}");
}

static void a_response_may_have_unknown_or_missing_keys(void **state)
{
    (void)state;
    json_t *json = parse("{\"up\":false,\"moon\":\"full\"}");
    assert_int_equal(wire_decode_lab(json, &lab, NULL), 0);
    json_decref(json);
    assert_false(lab.up);
    expect_text(wire_encode_lab(&lab), "{\"up\":false}");
    json = parse("{\"up\":true,\"nodes\":[{\"name\":\"n1\",\"pid\":4,\"colour\":1}]}");
    assert_int_equal(wire_decode_lab(json, &lab, NULL), 0);
    json_decref(json);
    assert_true(lab.nodes[0].running);
}

static void an_invalid_response_leaves_the_output_unchanged(void **state)
{
    (void)state;
    static const char *const wrong[] = {
        "{\"up\":1}",       "{\"nodes\":[{\"name\":\"n1\"}]}", "{\"nodes\":[3]}",
        "{\"ports\":[{}]}", "{\"keeper\":99999999999}",        "[]"};
    memset(&lab, 0x5a, sizeof(lab));
    struct wire_lab *before = malloc(sizeof(*before));
    *before = lab;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        json_t *json = parse(wrong[i]);
        struct error error = {0};
        assert_int_equal(wire_decode_lab(json, &lab, &error), -EINVAL);
        assert_int_not_equal(error.message[0], '\0');
        json_decref(json);
    }
    assert_memory_equal(before, &lab, sizeof(lab));
    free(before);
}

static void a_connection_is_encoded_with_its_remote_node(void **state)
{
    (void)state;
    struct wire_lab_connection connection = {.node = "n1",
                                             .local = "10.77.0.1:41000",
                                             .remote = "10.77.0.2:2379",
                                             .to = "n2",
                                             .state = "established",
                                             .cut = WIRE_LAB_CUT_BOTH,
                                             .retransmits = 4};
    expect_text(wire_encode_lab_connection(&connection),
                "{\"node\":\"n1\",\"local\":\"10.77.0.1:41000\",\"remote\":\"10.77.0.2:2379\","
                "\"to\":\"n2\",\"state\":\"established\",\"cut\":\"both\",\"retransmits\":4}");
    connection.to[0] = '\0';
    connection.cut = WIRE_LAB_CUT_NONE;
    expect_text(wire_encode_lab_connection(&connection),
                "{\"node\":\"n1\",\"local\":\"10.77.0.1:41000\",\"remote\":\"10.77.0.2:2379\","
                "\"to\":null,\"state\":\"established\",\"cut\":\"none\",\"retransmits\":4}");
}

static void the_host_joins_as_a_client_named_gateway(void **state)
{
    (void)state;
    assert_string_equal(decode_wanted("{\"nodes\":[{\"host\":true}]}"), "");
    expect_text(wire_encode_lab_member(&wanted.nodes[0]),
                "{\"name\":\"gateway\",\"kind\":\"client\",\"host\":true}");
    assert_string_equal(decode_wanted("{\"nodes\":[{\"host\":true,\"name\":\"h\"}]}"),
                        "nodes[0].name: the only allowed value is \"gateway\": omit the key");
    assert_string_equal(decode_wanted("{\"nodes\":[{\"host\":true,\"kind\":\"member\"}]}"),
                        "nodes[0].kind: the host is always a client: omit the key");
}

static void an_outbound_port_belongs_to_the_gateway(void **state)
{
    struct wire_lab_port port;
    struct error error = {0};
    json_t *json = parse("{\"port\":80,\"out\":\"[::1]:81\"}");
    (void)state;
    assert_int_equal(wire_decode_lab_port(json, &port, &error), 0);
    expect_text(
        wire_encode_lab_port(&port),
        "{\"listen\":\"gateway:80\",\"node\":\"gateway\",\"port\":80,\"out\":\"[::1]:81\"}");
    json_object_set_new(json, "node", json_string("n1"));
    assert_int_equal(wire_decode_lab_port(json, &port, &error), -EINVAL);
    assert_string_equal(error.place, "node");
    json_decref(json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lab_request_is_decoded_with_defaults),
        cmocka_unit_test(invalid_lab_requests_are_rejected_with_their_location),
        cmocka_unit_test(a_request_can_have_at_most_128_nodes),
        cmocka_unit_test(a_lab_request_is_encoded),
        cmocka_unit_test(subnet6_makes_ipv6_optional_required_or_disabled),
        cmocka_unit_test(a_forwarded_port_requires_a_node_and_a_port_number),
        cmocka_unit_test(the_host_joins_as_a_client_named_gateway),
        cmocka_unit_test(an_outbound_port_belongs_to_the_gateway),
        cmocka_unit_test(a_response_survives_the_round_trip),
        cmocka_unit_test(a_response_may_have_unknown_or_missing_keys),
        cmocka_unit_test(an_invalid_response_leaves_the_output_unchanged),
        cmocka_unit_test(a_connection_is_encoded_with_its_remote_node),
    };
    return cmocka_run_group_tests_name("proxy/wire/lab", tests, NULL, NULL);
}
