/* Tests what a calibration learns from the responses of a store that has the workload
 * `unique-keys`. */
#include "tests/unit/chaos/calibration/fake_stores.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/json_text.h"

#define WRITE "write: 'curl -d {value} localhost:{port}/{key}', "
#define READ "read: 'curl localhost:{port}/{key}'"

static int calibrate(fake_server_fn *serve)
{
    world.servers[0] = (struct fake_server){.port = 7001, .serve = serve};
    return fake_calibrate();
}

static bool is_overwrite(const struct fake_request *request)
{
    return strcmp(request->type, "write") == 0 && fake_has_key(request);
}

static struct fake_response reject_overwrites(const struct fake_request *request)
{
    return is_overwrite(request) ? fake_respond(409, "conflict") : fake_store(request);
}

static void a_store_that_rejects_overwrites_gets_each_key_once(void **)
{
    assert_int_equal(calibrate(reject_overwrites), 0);
    assert_true(world.result.is_insert_only);
    assert_contains(text_get(&world.warnings), "an overwrite returned 'HTTP 409 conflict'");
}

static struct fake_response ignore_overwrites(const struct fake_request *request)
{
    return is_overwrite(request) ? fake_respond(200, "stored") : fake_store(request);
}

static void ignored_overwrites_are_no_ambiguous_successes(void **)
{
    assert_int_equal(calibrate(ignore_overwrites), 0);
    assert_true(world.result.is_insert_only);
    assert_contains(text_get(&world.warnings), "keeps returning the old value");
    assert_null(strstr(text_get(&world.warnings), "ambiguous"));
}

static struct fake_response overwrite_too_late(const struct fake_request *request)
{
    bool is_late = is_overwrite(request);
    struct fake_response response = fake_store(request);
    return is_late ? fake_respond(504, "stored too late") : response;
}

static void an_overwrite_that_is_stored_in_spite_of_an_error_is_not_rejected(void **)
{
    assert_int_equal(calibrate(overwrite_too_late), 0);
    assert_false(world.result.is_insert_only);
    assert_string_equal(text_get(&world.warnings), "");
}

static struct fake_response add_up(const struct fake_request *request)
{
    json_int_t sum = json_integer_value(json_object_get(world.data, request->key)) +
                     strtoll(request->value, NULL, 10);
    json_object_set_new(world.data, request->key, json_integer(sum));
    return fake_respond(200, "%lld", sum);
}

static void a_counter_that_prints_its_sum_gets_each_key_written_once(void **)
{
    assert_int_equal(calibrate(add_up), 0);
    assert_true(world.result.is_insert_only);
    assert_contains(text_get(&world.warnings), "each key is written once");
}

static struct fake_response drop_writes(const struct fake_request *request)
{
    return fake_is_read(request) ? fake_store(request) : fake_respond(200, "stored");
}

static void a_follower_that_acknowledges_without_storing_makes_success_ambiguous(void **)
{
    world.servers[1] = (struct fake_server){.node = 1, .port = 7002, .serve = drop_writes};
    assert_int_equal(calibrate(fake_store), 0);
    assert_contains(text_get(&world.warnings), "success is ambiguous");
}

static struct fake_response respond_slowly(const struct fake_request *request)
{
    struct fake_response response = fake_store(request);
    response.latency_ns = 3 * NS_PER_S;
    return response;
}

static void a_slow_client_gets_longer_timeouts(void **)
{
    assert_int_equal(calibrate(respond_slowly), 0);
    assert_int_equal(world.result.latency_ns / NS_PER_S, 3);
}

static struct fake_response show_values_late(const struct fake_request *request)
{
    if (!fake_is_read(request)) {
        json_object_set_new(world.data, request->key,
                            json_pack("[s, I]", request->value,
                                      (json_int_t)world.elapsed_ns + 6 * (json_int_t)NS_PER_S));
        return fake_respond(202, "queued");
    }
    const json_t *entry = json_object_get(world.data, request->key);
    if (!entry || world.elapsed_ns < (uint64_t)json_integer_value(json_array_get(entry, 1)))
        return fake_respond(404, "no such key");
    return fake_respond(200, "%s", json_text(json_array_get(entry, 0)));
}

static void values_that_appear_late_are_awaited_and_their_delay_is_measured(void **)
{
    assert_int_equal(calibrate(show_values_late), 0);
    assert_in_range(world.result.delay_ns / NS_PER_MS, 5500, 6000);
    assert_string_equal(text_get(&world.warnings), "");
}

static struct fake_response keep_32_bits(const struct fake_request *request)
{
    return strtoll(request->value, NULL, 10) > INT32_MAX ? fake_respond(400, "out of range")
                                                         : fake_store(request);
}

static void a_server_that_refuses_long_values_gets_short_ones(void **)
{
    struct calibrate_memory memory = {0};
    world.memory = &memory;
    assert_int_equal(calibrate(keep_32_bits), 0);
    assert_contains(text_get(&world.warnings), "{value} has 9 and fits 32 bits");
    assert_int_equal(calibrate(keep_32_bits), 0);
    assert_compare(world.elapsed_ns, <, NS_PER_S);
}

/* ---- commands without a key ------------------------------------------------------------------ */

static json_t *append_or_get_list(const struct fake_request *request)
{
    if (!json_object_get(world.data, "list"))
        json_object_set_new(world.data, "list", json_array());
    json_t *list = json_object_get(world.data, "list");
    if (!fake_is_read(request))
        json_array_append_new(list, json_string(request->value));
    return list;
}

static struct fake_response serve_queue(const struct fake_request *request)
{
    json_t *list = append_or_get_list(request);
    if (!fake_is_read(request))
        return fake_respond(200, "queued");
    struct fake_response response = fake_respond(200, "%s", json_text(json_array_get(list, 0)));
    json_array_remove(list, 0);
    return response;
}

static struct fake_response serve_log(const struct fake_request *request)
{
    const json_t *list = append_or_get_list(request);
    struct fake_response response = fake_respond(200, "ok");
    if (fake_is_read(request))
        json_dumpb(list, response.text, sizeof(response.text) - 1, 0);
    return response;
}

static void a_read_without_a_key_may_consume_or_list(void **)
{
    world.client = "write: 'curl -d {value} localhost:{port}', read: 'curl localhost:{port}'";
    assert_int_equal(calibrate(serve_queue), 0);
    assert_true(world.result.is_queue && world.learned->returns_when_empty);
    assert_int_equal(calibrate(serve_log), 0);
    assert_false(world.result.is_queue);
    assert_true(world.result.is_insert_only);
}

static struct fake_response choose_ids(const struct fake_request *request)
{
    char id[ID_BYTES_MAX];
    if (fake_is_read(request))
        return fake_store(request);
    snprintf(id, sizeof(id), "%zu", json_object_size(world.data) + 1);
    json_object_set_new(world.data, id, json_string(request->value));
    return fake_respond(201, "{\"node\": 1, \"id\": %s}", id);
}

static struct fake_response hide_ids(const struct fake_request *request)
{
    struct fake_response response = choose_ids(request);
    return fake_is_read(request) ? response : fake_respond(201, "created");
}

static void the_read_uses_the_id_that_the_write_prints(void **)
{
    char id[ID_BYTES_MAX];
    world.client = "write: 'curl -d {value} localhost:{port}', " READ;
    assert_int_equal(calibrate(choose_ids), 0);
    assert_int_equal(world.learned->access, ACCESS_BY_ID);
    assert_true(id_place_extract(&world.learned->id_place, "{\"node\": 1, \"id\": 77}", id));
    assert_string_equal(id, "77");

    assert_int_equal(calibrate(hide_ids), -ETIMEDOUT);
    assert_contains(world.error.message, "prints no id that the read finds, so add {key}");
}

static struct fake_response read_nothing(const struct fake_request *request)
{
    return fake_is_read(request) ? fake_respond(200, "absent") : fake_respond(201, "created");
}

static void the_number_of_a_node_is_not_taken_for_an_id(void **)
{
    world.client = "write: 'curl -d {value} localhost:{port}', read: 'curl localhost:{port}/{id}'";
    assert_int_equal(calibrate(read_nothing), -ETIMEDOUT);
    assert_contains(world.error.message, "{id} is the node's number");
}

static struct fake_response keep_last_value(const struct fake_request *request)
{
    struct fake_request only = *request;
    only.key = "only";
    return fake_store(&only);
}

static void a_write_that_replaces_the_last_needs_a_key(void **)
{
    world.client = "write: 'curl -d {value} localhost:{port}', read: 'curl localhost:{port}'";
    assert_int_equal(calibrate(keep_last_value), -ETIMEDOUT);
    assert_contains(world.error.message, "each one replaces the last, so add {key}");
}

/* ---- repeats and deletes --------------------------------------------------------------------- */

static struct fake_response ignore_removals(const struct fake_request *request)
{
    return strcmp(request->type, "remove") == 0 ? fake_respond(200, "removed")
                                                : fake_store(request);
}

static void a_delete_must_have_an_effect(void **)
{
    world.client = WRITE READ ", remove: 'curl -X DELETE localhost:{port}/{key}'";
    assert_int_equal(calibrate(fake_store), 0);
    assert_int_equal(world.learned->key_responses.removal.count, 1);
    assert_int_equal(calibrate(ignore_removals), -EINVAL);
    assert_contains(world.error.message, "the delete has no effect");
}

static struct fake_response fail_repeats(const struct fake_request *request)
{
    return is_overwrite(request) ? fake_respond(500, "internal error") : fake_store(request);
}

static void a_repeat_whose_response_looks_like_an_outage_gets_a_warning(void **)
{
    world.repeats_writes = true;
    assert_int_equal(calibrate(reject_overwrites), 0);
    assert_null(strstr(text_get(&world.warnings), "a repeated write"));
    assert_int_equal(calibrate(fail_repeats), 0);
    assert_contains(text_get(&world.warnings), "a repeated write got the response 'HTTP 500");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_store_that_rejects_overwrites_gets_each_key_once, fake_forget),
        cmocka_unit_test_teardown(ignored_overwrites_are_no_ambiguous_successes, fake_forget),
        cmocka_unit_test_teardown(an_overwrite_that_is_stored_in_spite_of_an_error_is_not_rejected,
                                  fake_forget),
        cmocka_unit_test_teardown(a_counter_that_prints_its_sum_gets_each_key_written_once,
                                  fake_forget),
        cmocka_unit_test_teardown(
            a_follower_that_acknowledges_without_storing_makes_success_ambiguous, fake_forget),
        cmocka_unit_test_teardown(a_slow_client_gets_longer_timeouts, fake_forget),
        cmocka_unit_test_teardown(values_that_appear_late_are_awaited_and_their_delay_is_measured,
                                  fake_forget),
        cmocka_unit_test_teardown(a_server_that_refuses_long_values_gets_short_ones, fake_forget),
        cmocka_unit_test_teardown(a_read_without_a_key_may_consume_or_list, fake_forget),
        cmocka_unit_test_teardown(the_read_uses_the_id_that_the_write_prints, fake_forget),
        cmocka_unit_test_teardown(the_number_of_a_node_is_not_taken_for_an_id, fake_forget),
        cmocka_unit_test_teardown(a_write_that_replaces_the_last_needs_a_key, fake_forget),
        cmocka_unit_test_teardown(a_delete_must_have_an_effect, fake_forget),
        cmocka_unit_test_teardown(a_repeat_whose_response_looks_like_an_outage_gets_a_warning,
                                  fake_forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
