#include <string.h>

#include "tests/lib/test.h"

#include "chaos/draft/recorded.h"
#include "proxy/base/monotonic.h"

static const char file[] =
    "name: x\nduration: 900s\nworkload: {}\nexpect: [no node crashes]\ncluster:\n  network: "
    "localhost\n  launcher: sh start.sh\n  nodes: {a: 8001, b: 8002, db: 6379}\ntimeline: [{at: "
    "500s, isolate: a, for: 2s}]\n";

static struct experiment experiment;
static struct check_period period;
static struct periods periods = {.items = &period, .count = 1};
static struct observations observed;
static struct recorded_session session;
static struct recorded_test test;
static struct text written;

static void begin(void)
{
    experiment_free(&experiment);
    recorded_free(&test);
    assert_int_equal(experiment_parse(file, strlen(file), "", &experiment, &(struct error){0}), 0);
    observed = (struct observations){.periods = &periods, .end_ns = 510 * NS_PER_S};
    period = (struct check_period){.alive = 7, .end_ns = observed.end_ns};
    session = (struct recorded_session){
        .experiment = &experiment, .written = &experiment, .observed = &observed};
}

static void add_get(node_set running, node_set contacted)
{
    struct recorded_get get = {.path = "/items", .accept = "", .host = "", .port = 8001};
    const struct recorded_gets gets = {.items = &get,
                                       .count = 1,
                                       .running = running,
                                       .contacted = contacted,
                                       .commands = {"web 8001", "web 8002", "redis-server"}};
    recorded_add_gets(&session, &gets, &test);
}

static void write_test(void)
{
    struct experiment replay = recorded_begin_replay(&session), parsed;
    struct text source = {0};
    struct error error = {0};
    text_append(&source, "%s", file);
    text_clear(&written);
    assert_int_equal(recorded_append_test(&session, &test, &source, &replay, &written, &error), 0);
    if (experiment_parse(written.data, written.length, "", &parsed, &error) < 0)
        fail_msg("%s in:\n%s", error.message, written.data);
    experiment_free(&parsed);
    text_free(&source);
}

static void a_get_goes_to_all_replicas_of_a_front_end(void **state)
{
    (void)state;
    begin();
    add_get(7, 1);
    assert_int_equal(recorded_find_unprobed(&session, &test), 4);
    write_test();
    assert_non_null(strstr(written.data, "nodes: [a,b]}"));
    assert_non_null(strstr(written.data, "strict: true"));
    assert_int_equal(experiment.steps->at_ns, 60 * NS_PER_S);
}

static void a_get_may_need_a_write_or_a_stopped_node(void **state)
{
    (void)state;
    begin();
    add_get(7, 5);
    assert_true(recorded_has_excused_probe(&test));
    begin();
    add_get(3, 1);
    assert_int_equal(test.probe_count, 0);
}

static void only_a_generated_file_expects_what_the_session_has_shown(void **state)
{
    (void)state;
    for (int is_own = 0; is_own < 2; is_own++) {
        begin();
        session.has_own_file = is_own;
        test.senders = period.restarting = 1;
        write_test();
        assert_int_equal(!strstr(written.data, "traffic resumes from a within 25s"), is_own);
        assert_int_equal(!strstr(written.data, "all nodes come back"), is_own);
    }
}

static void a_partition_outlasts_the_deadline_of_a_shutdown(void **state)
{
    (void)state;
    const struct nemesis_exit exit = {
        .at_ns = 501 * NS_PER_S, .since_loss_ns = NS_PER_S, .excused = true};
    begin();
    observed.exits = &exit;
    observed.exit_count = 1;
    recorded_add_generic_probe(&session, 8001, 0, 1, &test);
    write_test();
    assert_non_null(strstr(written.data, "if tested, minority shuts down within 6s"));
    assert_int_equal(experiment.steps->for_ns, 8 * NS_PER_S);
}

static void the_client_depends_on_the_end_of_the_session(void **state)
{
    (void)state;
    struct recognition found = {.stores = {{"etcd", .nodes = 7}}, .store_count = 1};
    struct session_end end = {.section = &experiment.cluster, .found = &found, .running = 1};
    begin();
    assert_int_equal(recorded_choose_client(&end), RECORDED_KEEPS_REQUESTS);
    end.running = 3;
    assert_int_equal(recorded_choose_client(&end), RECORDED_GETS_SURVEYED);
    found.stores[0].obstacle = "is read-only";
    assert_int_equal(recorded_choose_client(&end), RECORDED_STORE_REFUSES);
    end.has_write = true;
    assert_int_equal(recorded_choose_client(&end), RECORDED_GETS_SURVEYED);
    end.has_load = end.is_chosen_load = true;
    assert_int_equal(recorded_choose_client(&end), RECORDED_KEEPS_REQUESTS);
}

static void a_store_in_a_lab_must_be_plain(void **state)
{
    (void)state;
    const struct experiment_cluster lab = {.node_count = 1, .port_count = 1};
    const struct recognition found = {.stores = {{"redis", .nodes = 1}}, .store_count = 1};
    struct session_end end = {.section = &lab, .found = &found, .running = 1};
    assert_int_equal(recorded_choose_client(&end), RECORDED_GETS_SURVEYED);
    end.has_login = true;
    assert_int_equal(recorded_choose_client(&end), RECORDED_KEEPS_REQUESTS);
    end.has_login = false;
    end.has_refused = true;
    assert_int_equal(recorded_choose_client(&end), RECORDED_KEEPS_REQUESTS);
    end.has_refused = false;
    end.has_network_fault = true;
    assert_int_equal(recorded_choose_client(&end), RECORDED_KEEPS_REQUESTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_get_goes_to_all_replicas_of_a_front_end),
        cmocka_unit_test(a_get_may_need_a_write_or_a_stopped_node),
        cmocka_unit_test(only_a_generated_file_expects_what_the_session_has_shown),
        cmocka_unit_test(a_partition_outlasts_the_deadline_of_a_shutdown),
        cmocka_unit_test(the_client_depends_on_the_end_of_the_session),
        cmocka_unit_test(a_store_in_a_lab_must_be_plain),
    };
    return cmocka_run_group_tests_name("draft/recorded", tests, NULL, NULL);
}
