/* Tests which request a lock's client sends after each of etcd's responses, and when. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/driver/etcd_codec.h"
#include "chaos/workload/workload.h"
#include "proxy/base/monotonic.h"

#define HEADER "\"header\":{\"revision\":\"5\"}"
#define RENEWED "{\"result\":{" HEADER ",\"TTL\":\"3\"}}"

static void a_client_renews_and_releases_every_lock_that_it_may_hold(void **state)
{
    (void)state;
    static const struct {
        uint64_t at_ms;
        enum history_function function;
        int owner;
        long status;
        const char *response;
        uint64_t due_ms;
    } steps[] = {
        {0, HISTORY_ACQUIRE, 1, 200, "{" HEADER "}", 1000},
        {1000, HISTORY_RENEW, 1, 200, "{\"error\":{\"message\":\"no leader\"}}", 2000},
        {2000, HISTORY_RENEW, 1, 200, RENEWED, 2500},
        {2500, HISTORY_RELEASE, 1, 503, "{\"code\":14}", 0},
        {2600, HISTORY_RELEASE, 1, 404, "{\"code\":5}", 0},
        {2700, HISTORY_ACQUIRE, 3, 403, "{\"code\":7}", 0},
        {2800, HISTORY_ACQUIRE, 5, 503, "{\"code\":14}", 2800},
        {2800, HISTORY_RELEASE, 5, 200, "{}", 0},
        {3000, HISTORY_ACQUIRE, 7, 200, "{" HEADER "}", 4000},
        {4000, HISTORY_RENEW, 7, 200, "{\"result\":{" HEADER "}}", 4000},
        {4000, HISTORY_RELEASE, 7, 200, "{}", 0},
    };
    const struct experiment_workload workload = {.kind = EXPERIMENT_LOCK,
                                                 .clients = 1,
                                                 .keys = 1,
                                                 .hold_ms = 2500,
                                                 .lease_ms = 3000,
                                                 .renews = true};
    struct workload_client client;
    workload_client_init(&client, 0, 1, 1);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct history_operation operation = {0};
        unsigned key;
        workload_choose(&client, &workload, &operation, &key);
        assert_int_equal(operation.function, steps[i].function);
        assert_int_equal(operation.value, steps[i].owner);
        operation.invoke_ns = operation.settled_ns = steps[i].at_ms * NS_PER_MS;
        etcd_codec_interpret(&operation, steps[i].status, steps[i].response,
                             strlen(steps[i].response));
        assert_false(operation.is_garbage);
        workload_learn(&client, &workload, key, NULL, &operation);
        assert_int_equal(client.due_ns, steps[i].due_ms * NS_PER_MS);
    }
    assert_false(workload_end_hold(&client));
    workload_client_free(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_renews_and_releases_every_lock_that_it_may_hold),
    };
    return cmocka_run_group_tests_name("lock", tests, NULL, NULL);
}
