/* Tests the lease and gateway_set, which severctl does not use. The test plays the only host. */
#include "tests/unit/proxy/kubernetes/mock.h"

#include "proxy/kubernetes/gateway/gateway.h"
#include "proxy/wire/client.h"

#define RULESETS "/apis/" KUBE_API_VERSION "/namespaces/shop/rulesets"

static struct gateway *start(uint64_t lease_ns, uint64_t timeout_ns)
{
    const struct gateway_options options = {.socket = mock_socket,
                                            .namespace = "shop",
                                            .name = "run",
                                            .lease_ns = lease_ns,
                                            .timeout_ns = timeout_ns};
    struct gateway *gateway = NULL;
    assert_int_equal(gateway_start(&options, &gateway, &error), 0);
    return gateway;
}

static json_t *resource_of(const struct kube_watch *watch)
{
    return json_object_get(kube_watch_objects(watch), "shop/run");
}

static int create_resource(void **state)
{
    int code = start_mock(state);
    post(RULESETS,
         "{\"metadata\": {\"name\": \"run\"}, \"spec\": {\"pods\": [{\"name\": \"a\"}]}}");
    post("/api/v1/namespaces/shop/pods",
         "{\"metadata\": {\"name\": \"a\"}, \"spec\": {\"nodeName\": \"h1\"}}");
    return code;
}

static void a_lease_is_renewed_without_a_new_generation(void **state)
{
    char first[32];
    struct kube_watch *watch = kube_watch_start(client, RULESETS);
    struct gateway *gateway = start(600 * NS_PER_MS, 0);
    (void)state;
    AWAIT(kube_annotation(resource_of(watch), KUBE_EXPIRES)[0]);
    int64_t generation = kube_number(resource_of(watch), "metadata.generation");
    snprintf(first, sizeof(first), "%s", kube_annotation(resource_of(watch), KUBE_EXPIRES));
    AWAIT(strcmp(kube_annotation(resource_of(watch), KUBE_EXPIRES), first) > 0);
    assert_int_equal(kube_number(resource_of(watch), "metadata.generation"), generation);
    gateway_stop(gateway);
    kube_watch_free(watch);
}

static void a_pause_succeeds_only_when_the_host_has_reported_it(void **state)
{
    struct gateway *gateway = start(0, 200 * NS_PER_MS);
    (void)state;
    assert_int_equal(gateway_set(gateway, "paused", json_pack("[s]", "a"), &error), -ETIMEDOUT);
    gateway_stop(gateway);
    gateway = start(0, 30 * NS_PER_S);
    assert_int_equal(send_json("PATCH", RULESETS "/run/status",
                               "{\"status\": {\"hosts\": {\"h1\": {\"generation\": 2}}}}"),
                     0);
    assert_int_equal(gateway_set(gateway, "paused", json_pack("[s]", "a"), &error), 0);
    assert_int_equal(gateway_set(gateway, "paused", json_true(), &error), -EIO);
    assert_string_equal(error.place, "spec.paused");
    gateway_stop(gateway);
}

static int64_t count_lapses(const struct gateway *gateway)
{
    struct wire_client *api = NULL;
    json_t *adopted = NULL;
    assert_int_equal(wire_client_create(gateway_url(gateway), "test", &api, &error), 0);
    assert_int_equal(wire_client_request(api, "GET", "/v1/adopted", NULL, &adopted, &error), 0);
    int64_t lapses = kube_number(adopted, "lapses");
    json_decref(adopted);
    wire_client_destroy(api);
    return lapses;
}

static void a_change_by_another_client_is_reported_during_a_lease(void **state)
{
    (void)state;
    assert_int_equal(send_json("PATCH", RULESETS "/run", "{\"spec\": {\"paused\": null}}"), 0);
    assert_int_equal(send_json("PATCH", RULESETS "/run/status",
                               "{\"status\": {\"hosts\": {\"h1\": {\"generation\": 99}}}}"),
                     0);
    struct gateway *gateway = start(600 * NS_PER_S, 30 * NS_PER_S);
    assert_int_equal(gateway_set(gateway, "paused", json_pack("[s]", "a"), &error), 0);
    assert_int_equal(gateway_set(gateway, "killed", json_array(), &error), 0);
    assert_int_equal(count_lapses(gateway), 0);
    assert_int_equal(send_json("PATCH", RULESETS "/run", "{\"spec\": {\"paused\": []}}"), 0);
    assert_int_equal(gateway_set(gateway, "killed", json_pack("[s]", "a"), &error), 0);
    assert_int_equal(count_lapses(gateway), 1);
    gateway_stop(gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pause_succeeds_only_when_the_host_has_reported_it),
        cmocka_unit_test(a_lease_is_renewed_without_a_new_generation),
        cmocka_unit_test(a_change_by_another_client_is_reported_during_a_lease),
    };
    return cmocka_run_group_tests_name("kubernetes gateway", tests, create_resource, stop_mock);
}
