/* Tests the calibration of the workloads that cannot read each operation back. The second node is a
 * follower that refuses everything, and each response has a request number that rises. */
#include "tests/unit/chaos/calibration/fake_servers.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"

#define COMMAND(name, path) name ": 'curl localhost:{port}/" path "'"
#define LOCK COMMAND("acquire", "{key}/{owner}") ", " COMMAND("release", "{key}/{owner}")

static int calibrate(const char *workload, const char *client, fake_server_fn *serve)
{
    world.servers[0] = (struct fake_server){.port = 7001, .serve = serve};
    world.servers[1] = (struct fake_server){.node = 1, .port = 7002, .serve = fake_refuse};
    world.workload = workload;
    world.client = client;
    return fake_calibrate();
}

static bool has_type(const struct fake_request *request, const char *type)
{
    return strcmp(request->type, type) == 0;
}

static json_int_t add_to(const char *name, json_int_t amount)
{
    json_int_t sum = json_integer_value(json_object_get(world.data, name)) + amount;
    json_object_set_new(world.data, name, json_integer(sum));
    return sum;
}

static struct fake_response respond_with_number(int status, const char *name, json_int_t number)
{
    return fake_respond(status, "{\"request\": %u, \"%s\": %lld}", world.servers[0].requests, name,
                        number);
}

/* ---- locks ----------------------------------------------------------------------------------- */

static struct fake_response serve_locks(const struct fake_request *request)
{
    const char *owner = json_text_at(request->body, "owner");
    const char *holder = json_text_at(world.data, request->key);
    if (has_type(request, "acquire") && *holder)
        return fake_respond(200, "{\"busy\": true}");
    if (has_type(request, "acquire")) {
        json_object_set_new(world.data, request->key, json_string(owner));
        return respond_with_number(200, "token", add_to("tokens", 1));
    }
    if (strcmp(owner, holder) != 0)
        return fake_respond(409, "not yours");
    json_object_del(world.data, request->key);
    return fake_respond(200, "released");
}

static void a_lock_has_a_fencing_token(void **)
{
    assert_int_equal(calibrate("kind: lock", LOCK, serve_locks), 0);
    assert_contains(text_get(&world.printed), "which has a fencing token");
    assert_false(world.result.knowledge->acquire_waits);
    assert_int_equal(json_object_size(world.data), 1); /* No lock is left behind. */
}

static struct fake_response wait_for_locks(const struct fake_request *request)
{
    if (has_type(request, "acquire") && json_object_get(world.data, request->key))
        return (struct fake_response){.latency_ns = 3600 * NS_PER_S};
    return serve_locks(request);
}

static void an_acquire_may_wait(void **)
{
    assert_int_equal(calibrate("kind: lock", LOCK, wait_for_locks), 0);
    assert_true(world.result.knowledge->acquire_waits);
    assert_contains(text_get(&world.printed), "it waits while the lock is busy");
}

static struct fake_response hide_grants(const struct fake_request *request)
{
    return respond_with_number(serve_locks(request).http_status, "node", 1);
}

static void a_busy_lock_that_looks_like_a_grant_stops_the_run(void **)
{
    assert_int_equal(calibrate("kind: lock", LOCK, hide_grants), -ETIMEDOUT);
    assert_contains(world.error.message, "cannot tell a successful acquire");
    assert_contains(world.error.message, "from that of a busy lock");
}

static struct fake_response release_for_anyone(const struct fake_request *request)
{
    if (has_type(request, "acquire"))
        return serve_locks(request);
    json_object_del(world.data, request->key);
    return fake_respond(200, "released");
}

static void a_release_that_ignores_the_owner_gets_a_warning(void **)
{
    assert_int_equal(calibrate("kind: lock", LOCK, release_for_anyone), 0);
    assert_contains(text_get(&world.warnings), "the release must check {owner} or {token}");
}

/* ---- ids and counters ------------------------------------------------------------------------ */

static struct fake_response generate_one_id(const struct fake_request *)
{
    return fake_respond(200, "{\"id\": 17}");
}

static struct fake_response generate_ids(const struct fake_request *)
{
    return respond_with_number(200, "id", add_to("ids", 7));
}

static void an_id_must_change(void **)
{
    const char *client = COMMAND("generate", "id");
    assert_int_equal(calibrate("kind: unique-ids", client, generate_ids), 0);
    assert_int_equal(calibrate("kind: unique-ids", client, generate_one_id), -ETIMEDOUT);
    assert_contains(world.error.message, "prints no id that changes");
}

/* The counter begins at 40, and a read lags until no addition has arrived for 300 ms. */
static struct fake_response count_with_lag(const struct fake_request *request)
{
    json_int_t now_ms = (json_int_t)(world.elapsed_ns / NS_PER_MS);
    if (has_type(request, "add")) {
        add_to("pending", 1);
        json_object_set_new(world.data, "due_ms", json_integer(now_ms + 300));
        return fake_respond(200, "added");
    }
    if (now_ms >= add_to("due_ms", 0)) {
        add_to("count", add_to("pending", 0));
        json_object_del(world.data, "pending");
    }
    return respond_with_number(200, "count", 40 + add_to("count", 0));
}

static struct fake_response count_nothing(const struct fake_request *)
{
    return respond_with_number(200, "count", 40);
}

static void a_counter_may_lag_but_must_rise(void **)
{
    const char *client = COMMAND("add", "add") ", " COMMAND("read", "count");
    assert_int_equal(calibrate("kind: counter", client, count_with_lag), 0);
    assert_int_equal(calibrate("kind: counter", client, count_nothing), -ETIMEDOUT);
    assert_contains(world.error.message, "no number in the read rose");
}

/* ---- banks and registers --------------------------------------------------------------------- */

static struct fake_response serve_bank(const struct fake_request *request)
{
    const char *from = json_text_at(request->body, "from"), *to = json_text_at(request->body, "to");
    json_int_t amount = strtoll(request->value, NULL, 10);
    if (!json_object_size(world.data))
        json_object_update_new(world.data,
                               json_pack("{s:i, s:i, s:i}", "alice", 100, "bob", 30, "carol", 0));
    if (has_type(request, "read"))
        return fake_respond(200, "{\"alice\": %lld, \"bob\": %lld, \"carol\": %lld}",
                            add_to("alice", 0), add_to("bob", 0), add_to("carol", 0));
    if (!json_object_get(world.data, from) || !json_object_get(world.data, to) ||
        add_to(from, 0) < amount)
        return fake_respond(422, "declined");
    add_to(from, -amount);
    add_to(to, amount);
    return fake_respond(200, "done");
}

static void accounts_are_found_by_their_names(void **)
{
    const char *client = COMMAND("transfer", "{from}/{to}/{value}") ", " COMMAND("read", "all");
    assert_int_equal(calibrate("kind: bank", client, serve_bank), 0);
    assert_contains(text_get(&world.printed), "the bank has 3 accounts, from 'alice' to 'carol'");
    assert_true(world.result.knowledge->forbids_overdrafts);
}

static struct fake_response serve_registers(const struct fake_request *request)
{
    const char *value = json_text_at(world.data, request->key);
    if (has_type(request, "read"))
        return *value ? fake_respond(200, "{\"value\": %s}", value) : fake_respond(404, "{}");
    bool is_write = has_type(request, "write");
    bool stores = is_write || strcmp(value, json_text_at(request->body, "from")) == 0;
    if (stores)
        json_object_set_new(world.data, request->key,
                            json_string(json_text_at(request->body, is_write ? "value" : "to")));
    return respond_with_number(200, "stored", stores);
}

static struct fake_response hide_mismatches(const struct fake_request *request)
{
    struct fake_response response = serve_registers(request);
    return has_type(request, "cas") ? fake_respond(200, "ok") : response;
}

static void a_mismatch_must_differ_from_a_swap_in_one_digit_at_least(void **)
{
    const char *client = COMMAND("write", "{key}/{value}") ", " COMMAND(
        "read", "{key}") ", " COMMAND("cas", "{key}/{from}/{to}");
    assert_int_equal(calibrate("kind: register", client, serve_registers), 0);
    assert_int_equal(calibrate("kind: register", client, hide_mismatches), -ETIMEDOUT);
    assert_contains(world.error.message, "cannot tell a successful cas");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_lock_has_a_fencing_token, fake_forget),
        cmocka_unit_test_teardown(an_acquire_may_wait, fake_forget),
        cmocka_unit_test_teardown(a_busy_lock_that_looks_like_a_grant_stops_the_run, fake_forget),
        cmocka_unit_test_teardown(a_release_that_ignores_the_owner_gets_a_warning, fake_forget),
        cmocka_unit_test_teardown(an_id_must_change, fake_forget),
        cmocka_unit_test_teardown(a_counter_may_lag_but_must_rise, fake_forget),
        cmocka_unit_test_teardown(accounts_are_found_by_their_names, fake_forget),
        cmocka_unit_test_teardown(a_mismatch_must_differ_from_a_swap_in_one_digit_at_least,
                                  fake_forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
