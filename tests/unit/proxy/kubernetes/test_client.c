/* Runs requests and watches against tests/lib/kubernetes_mock.py. */
#include "tests/unit/proxy/kubernetes/mock.h"

#include "proxy/kubernetes/internal.h"

#define PODS "/api/v1/namespaces/shop/pods"

static struct kube_watch *watch;
static size_t earlier_requests;

static void add_pod(const char *name, const char *app)
{
    char text[256];
    snprintf(
        text, sizeof(text),
        "{\"metadata\": {\"name\": \"%s\", \"labels\": {\"app\": \"%s\"}, \"managedFields\": 1}}",
        name, app);
    post(PODS, text);
}

/* Counts the requests of the running test that contain the text. */
static size_t count_requests(const char *text)
{
    json_t *response = NULL;
    size_t count = 0;
    assert_int_equal(kube_request(client, "GET", "/mock/requests", NULL, &response, &error), 0);
    json_t *requests = kube_at(response, "requests");
    for (size_t i = earlier_requests; i < json_array_size(requests); i++)
        count += strstr(json_string_value(json_array_get(requests, i)), text) != NULL;
    json_decref(response);
    return count;
}

static bool has(const char *key)
{
    return json_object_get(kube_watch_objects(watch), key) != NULL;
}

static int end_test(void **state)
{
    (void)state;
    /* A request that is still on its way would be counted for the next test. */
    AWAIT(!watch || !watch->call || watch->call->status);
    kube_watch_free(watch);
    watch = NULL;
    earlier_requests += count_requests("");
    return 0;
}

static void a_refusal_has_a_code_and_the_servers_message(void **state)
{
    (void)state;
    assert_int_equal(send_json("GET", PODS "/none", NULL), -ENOENT);
    assert_non_null(strstr(error.message, "status 404: pods \"none\" not found"));
    post("/mock/fail", "{\"match\": \"none\", \"status\": 403}");
    assert_int_equal(send_json("GET", PODS "/none", NULL), -EACCES);
    assert_non_null(strstr(error.message, "administrator"));
    post("/mock/fail", "{\"match\": \"none\", \"status\": 500, \"body\": \"no route\"}");
    assert_int_equal(send_json("GET", PODS "/none", NULL), -ECONNREFUSED);
    assert_non_null(strstr(error.message, "no route"));
    post("/mock/fail", "{\"match\": \"none\", \"status\": 0, \"times\": 2}");
    assert_int_equal(send_json("GET", PODS "/none", NULL), -ECONNREFUSED);
}

static void a_request_is_repeated_after_retry_after_unless_that_is_too_late(void **state)
{
    (void)state;
    post("/mock/fail", "{\"match\": \"pods\", \"status\": 429, \"headers\": {\"Retry-After\": 1}}");
    uint64_t start_ns = monotonic_now_ns();
    add_pod("patient", "other");
    assert_compare(monotonic_now_ns() - start_ns, >=, NS_PER_S);
    assert_int_equal(count_requests("POST"), 2);
    post("/mock/fail",
         "{\"match\": \"pods\", \"status\": 429, \"headers\": {\"Retry-After\": 60}}");
    watch = kube_watch_start(client, PODS);
    AWAIT(kube_watch_problem(watch));
    assert_compare(watch->due_ns, >, start_ns + 60 * NS_PER_S);
}

static void a_watch_lists_all_pages_and_follows_changes(void **state)
{
    (void)state;
    post("/mock/settings", "{\"page\": 1}");
    add_pod("a", "paged");
    add_pod("b", "paged");
    add_pod("c", "paged");
    post("/mock/fail", "{\"match\": \"/2\", \"status\": 410}"); /* This is the third page. */
    watch = kube_watch_start(client, PODS "?labelSelector=app%3Dpaged");
    AWAIT(kube_watch_objects(watch));
    assert_int_equal(json_object_size(kube_watch_objects(watch)), 3);
    assert_int_equal(count_requests("limit="), 6);
    assert_null(kube_at(kube_watch_objects(watch), "shop/a.metadata.managedFields"));
    uint64_t changes = kube_client_changes(client);
    assert_int_equal(send_json("DELETE", PODS "/a", NULL), 0);
    assert_int_equal(send_json("PATCH", PODS "/b", "{\"spec\": {\"nodeName\": \"h1\"}}"), 0);
    add_pod("d", "paged");
    AWAIT(has("shop/d"));
    assert_false(has("shop/a"));
    assert_string_equal(kube_text(kube_watch_objects(watch), "shop/b.spec.nodeName"), "h1");
    assert_int_equal(kube_client_changes(client), changes + 3);
}

static void a_broken_stream_resumes_from_the_last_bookmark(void **state)
{
    char listed[32], resumed[64];
    (void)state;
    watch = kube_watch_start(client, PODS "?labelSelector=app%3Dmarked");
    AWAIT(kube_watch_objects(watch));
    snprintf(listed, sizeof(listed), "%s", text_get(&watch->version));
    post("/mock/bookmark", "{}");
    AWAIT(strcmp(listed, text_get(&watch->version)) != 0);
    snprintf(resumed, sizeof(resumed), "resourceVersion=%s", text_get(&watch->version));
    post("/mock/drop", "{}");
    add_pod("e", "marked");
    AWAIT(has("shop/e"));
    assert_int_equal(count_requests(resumed), 1);
    assert_int_equal(count_requests("limit="), 1);
    assert_null(kube_watch_problem(watch));
}

static void an_expired_version_causes_a_new_list(void **state)
{
    (void)state;
    watch = kube_watch_start(client, PODS "?labelSelector=app%3Dgone");
    add_pod("f", "gone");
    AWAIT(has("shop/f") && watch->call->status == 200);
    post("/mock/drop", "{\"compact\": true}"); /* The next stream has an ERROR event. */
    assert_int_equal(send_json("DELETE", PODS "/f", NULL), 0);
    AWAIT(!has("shop/f") && watch->call->status == 200);
    assert_int_equal(count_requests("limit="), 2);
    post("/mock/fail", "{\"match\": \"watch=\", \"status\": 410}");
    post("/mock/drop", "{}");
    add_pod("g", "gone");
    AWAIT(has("shop/g"));
    assert_int_equal(count_requests("limit="), 3);
}

static void a_silent_stream_is_replaced_after_its_timeout(void **state)
{
    (void)state;
    watch = kube_watch_start(client, PODS "?labelSelector=app%3Dsilent");
    AWAIT(kube_watch_objects(watch) && watch->call->status == 200);
    assert_in_range((watch->call->deadline_ns - watch->started_ns) / NS_PER_S, 70, 130);
    watch->call->deadline_ns = client->due_ns = 0;
    AWAIT(kube_watch_problem(watch));
    assert_int_equal(kube_watch_problem(watch)->code, -ECONNREFUSED);
    AWAIT(!kube_watch_problem(watch));
    assert_int_equal(count_requests("watch="), 2);
}

static void failures_back_off_exponentially_up_to_a_limit(void **state)
{
    (void)state;
    post("/mock/fail", "{\"match\": \"failing\", \"status\": 500, \"times\": 9}");
    watch = kube_watch_start(client, PODS "?labelSelector=app%3Dfailing");
    for (unsigned failures = 0; failures < 9; failures++) {
        uint64_t longest_ns = 100 * NS_PER_MS << (failures < 6 ? failures : 6);
        AWAIT(watch->failures > failures);
        assert_compare(watch->due_ns, >=, watch->started_ns + longest_ns / 2);
        assert_compare(watch->due_ns, <=, monotonic_now_ns() + longest_ns);
        assert_null(kube_watch_objects(watch));
        watch->due_ns = client->due_ns = 0;
    }
    AWAIT(kube_watch_objects(watch) && !kube_watch_problem(watch));
}

static void the_clock_is_corrected_only_if_it_differs_from_server_time(void **state)
{
    (void)state;
    assert_int_equal(client->clock_offset_ns, 0);
    post("/mock/settings", "{\"skew\": 3600}");
    assert_in_range((uint64_t)(kube_now_ns(client) - wall_now_ns()) / NS_PER_S, 3590, 3601);
    post("/mock/settings", "{\"skew\": 0}");
    assert_compare(llabs(client->clock_offset_ns), <, 10 * (int64_t)NS_PER_S);
}

static void a_selection_merges_its_entries_in_order_of_name(void **state)
{
    struct kube_selection selection = {0};
    json_t *pods = NULL;
    json_t *resource = json_pack("{s:{s:s}, s:{s:[{s:s}, {s:s, s:b}, {s:s, s:b}]}}", "metadata",
                                 "namespace", "shop", "spec", "pods", "selector", "app=db", "name",
                                 "cli", "client", 1, "name", "db-0", "client", 1);
    (void)state;
    add_pod("db-0", "db");
    add_pod("cli", "other");
    post("/api/v1/namespaces/elsewhere/pods", "{\"metadata\": {\"name\": \"cli\"}}");
    AWAIT(kube_selection_pods(&selection, client, resource, &pods, &error) == 0);
    assert_int_equal(json_array_size(pods), 2);
    assert_string_equal(kube_text(json_array_get(pods, 0), "pod.metadata.namespace"), "shop");
    assert_true(json_is_true(kube_at(json_array_get(pods, 0), "client")));
    assert_true(json_is_false(kube_at(json_array_get(pods, 1), "client")));
    json_decref(pods);
    json_decref(resource);
    kube_selection_free(&selection);
}

static void one_strange_value_does_not_make_a_response_unreadable(void **state)
{
    struct text text = {0};
    (void)state;
    text_append(&text, "{\"big\": 10000000000000000000, \"a\\u0000\": \"\\\"[\\\\\", \"deep\": ");
    for (int i = 0; i < 6000; i++)
        text_append(&text, i < 3000 ? "[\"]\"," : i == 3000 ? "1]" : "]");
    text_append(&text, ", \"exact\": 9223372036854775807}");
    json_t *json = kube_parse(text.data);
    assert_true(json_real_value(kube_at(json, "big")) > 9.9e18);
    assert_int_equal(kube_number(json, "exact"), INT64_MAX);
    json_decref(json);
    text_free(&text);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end_test)
    const struct CMUnitTest tests[] = {
        TEST(a_refusal_has_a_code_and_the_servers_message),
        TEST(a_request_is_repeated_after_retry_after_unless_that_is_too_late),
        TEST(a_watch_lists_all_pages_and_follows_changes),
        TEST(a_broken_stream_resumes_from_the_last_bookmark),
        TEST(an_expired_version_causes_a_new_list),
        TEST(a_silent_stream_is_replaced_after_its_timeout),
        TEST(failures_back_off_exponentially_up_to_a_limit),
        TEST(the_clock_is_corrected_only_if_it_differs_from_server_time),
        TEST(a_selection_merges_its_entries_in_order_of_name),
        TEST(one_strange_value_does_not_make_a_response_unreadable),
    };
    return cmocka_run_group_tests_name("kubernetes client", tests, start_mock, stop_mock);
}
