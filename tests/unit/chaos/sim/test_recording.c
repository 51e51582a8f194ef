/* Tests the JSON that a recording provides to the web UI. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include <jansson.h>

#include "chaos/sim/recording.h"

#define CUT(node) "timeline: [{at: 1s, isolate: " node ", name: c}, {at: 4s, heal: c}]\n"
#define ANY "expect: [availability at least 1%]\n"

static struct experiment experiment;
static struct recording recording;
static struct text output;
static json_t *answers; /* The teardown frees these. */

static void record(const char *text, char *argument)
{
    struct error error = {0};
    struct sim_setup setup = {.experiment = &experiment,
                              .seed = 1,
                              .arguments = &argument,
                              .argument_count = argument != NULL};
    answers = json_array();
    if (experiment_parse(text, strlen(text), "t.yaml", &experiment, &error) < 0 ||
        recording_make(&recording, &setup, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

static int tear_down(void **state)
{
    (void)state;
    recording_free(&recording);
    experiment_free(&experiment);
    json_decref(answers);
    return 0;
}

static uint64_t at(uint64_t ms)
{
    return recording.result.start_ns + ms * NS_PER_MS;
}

static json_t *take_response(void)
{
    json_t *answer = json_loads(text_get(&output), 0, NULL);
    assert_non_null(answer);
    json_array_append_new(answers, answer);
    text_free(&output);
    return answer;
}

static json_t *part_at(uint64_t ms, const char *list, size_t index)
{
    recording_write_state(&recording, at(ms), &output);
    return json_array_get(json_object_get(take_response(), list), index);
}

static json_t *finding_at(uint64_t ms, size_t index)
{
    recording_write_verdict(&recording, at(ms), &output);
    return json_array_get(take_response(), index);
}

static const char *word(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static int64_t number(const json_t *object, const char *name)
{
    assert_true(json_is_number(json_object_get(object, name)));
    return (int64_t)json_number_value(json_object_get(object, name));
}

static int64_t value_at(uint64_t ms, size_t node, const char *key)
{
    return number(json_object_get(part_at(ms, "nodes", node), "values"), key);
}

static void an_isolated_leader_refuses_requests_and_later_catches_up(void **state)
{
    (void)state;
    record(RAFTKV REGISTER CUT("leader") ANY, NULL);
    size_t old = (size_t)number(part_at(999, "nodes", 0), "leader"), other = (old + 1) % 3;
    assert_string_equal(word(part_at(999, "nodes", old), "role"), "leader");
    assert_null(part_at(999, "faults", 0));
    assert_int_equal(json_array_size(json_object_get(part_at(1000, "faults", 0), "links")), 4);
    json_t *alone = part_at(3900, "nodes", old);
    assert_true(json_is_false(json_object_get(alone, "serves")));
    assert_int_equal(number(alone, "hears"), 1);
    assert_int_equal(number(alone, "needs"), 2);
    assert_compare(number(alone, "commit"), <, number(part_at(3900, "nodes", other), "commit"));
    json_t *log = json_object_get(part_at(5900, "nodes", old), "log");
    json_t *right = json_object_get(part_at(3900, "nodes", other), "log");
    assert_int_equal(json_array_size(log), 2);
    assert_true(json_equal(json_array_get(log, 0), json_array_get(right, 0)));
}

static void messages_are_recorded_as_arrived_cut_or_lost(void **state)
{
    (void)state;
    static const char *const fates[] = {"arrived", "cut",
                                        "lost"}; /* for messages from n1, by receiver */
    record(APKV REGISTER ANY
           "timeline: [{at: 1s, cut: n1->n2}, {at: 1s, loss: {link: n1->n3, by: 100%}},\n"
           "  {at: 1s, delay: {link: n2->n3, by: 80ms}}]\n",
           NULL);
    recording_write_messages(&recording, at(1010), at(1500), &output);
    json_t *messages = take_response(), *message;
    size_t i, counts[3] = {0};
    json_array_foreach(messages, i, message)
    {
        int64_t from = number(message, "from"), to = number(message, "to");
        bool slow = from == 1 && to == 2;
        assert_string_equal(word(message, "fate"), fates[from == 0 ? to : 0]);
        assert_int_equal(number(message, "ended") - number(message, "sent") >= 80, slow);
        counts[from == 0 ? to : 0] += from == 0 || slow;
    }
    for (i = 0; i < 3; i++)
        assert_compare(counts[i], >, 0);
}

static void a_split_brain_is_caught_when_it_shows_and_stays_caught(void **state)
{
    (void)state;
    record(RAFTKV REGISTER CUT("leader") "expect: [linearizable, recovers within 3s]\n",
           (char[]){"--bug=half-quorum"});
    assert_string_equal(word(finding_at(0, 0), "verdict"), "open");
    assert_string_equal(word(finding_at(3900, 1), "verdict"), "open");
    json_t *found = finding_at(3900, 0);
    assert_string_equal(word(found, "verdict"), "fail");
    assert_in_range(json_array_size(json_object_get(found, "evidence")), 2, 6);
    assert_compare(strlen(word(found, "why")), >, 20);
    assert_string_equal(word(finding_at(9000, 0), "verdict"), "fail");
}

static void no_prefix_of_a_correct_run_fails(void **state)
{
    static const char *const texts[] = {
        RAFTKV REGISTER CUT("leader") "expect: [linearizable, minority stops within 2s]\n",
        RAFTKV
        "workload: {kind: bank, clients: 3, keys: 3}\n" CUT("n1") "expect: [balances add up]\n",
        APKV "workload: {kind: counter, clients: 3}\n" CUT(
            "n1") "expect: [counter adds up within 1s after faults]\n",
        APKV "workload: {kind: set, clients: 3, rate: 40, mix: {add: 2, read: 1, remove: 1}}\n" CUT(
            "n1") "expect: [elements seen within 1s after faults, no acknowledged write lost]\n",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        record(texts[i], NULL);
        const struct history *history = &recording.result.history;
        /* Check just before operation k completes. */
        for (size_t k = 0; k < history->count; k += 17) {
            recording_write_verdict(&recording, history->operations[k].settled_ns - 1, &output);
            assert_null(strstr(text_get(&output), "\"verdict\":\"fail\""));
            take_response();
        }
        assert_string_equal(word(finding_at(60000, 0), "verdict"), "pass");
        recording_write_operations(&recording, 0, recording.end_ns, &output);
        assert_int_equal(json_array_size(take_response()), history->count);
        tear_down(state);
    }
}

static void a_set_is_shown_by_its_size(void **state)
{
    static const char *const texts[] = {RAFTKV "workload: {kind: set, clients: 1, rate: 2}\n" ANY,
                                        APKV "workload: {kind: set, clients: 1, rate: 2}\n" ANY};
    for (size_t i = 0; i < 2; i++) {
        record(texts[i], NULL);
        assert_int_equal(value_at(0, 0, "set"), 0);
        assert_int_equal(value_at(60000, 0, "set"), recording.result.history.final.count);
        tear_down(state);
    }
}

/* The only client uses n1, so n2 receives additions without having to sync them. */
static void a_crash_loses_what_was_not_synced(void **state)
{
    (void)state;
    record(APKV
           "workload: {kind: counter, clients: 1}\n" ANY
           "timeline: [{at: 1500ms, isolate: n2}, {at: 1600ms, kill: n2}, {at: 2s, restart: n2}]\n",
           NULL);
    assert_string_equal(word(part_at(1700, "nodes", 1), "state"), "down");
    assert_in_range(value_at(2100, 1, "counter"), 1, value_at(1599, 1, "counter") - 1);
}

static void a_recording_is_checked_by_all_checkers(void **state)
{
    (void)state;
    record(RAFTKV REGISTER CUT("leader") "expect: [transactions fit causal, logs never match "
                                         "'leader', logs never match 'panic']\n",
           NULL);
    assert_non_null(strstr(word(finding_at(9000, 0), "summary"), "transactions satisfy"));
    assert_string_equal(word(finding_at(9000, 1), "verdict"), "fail");
    assert_string_equal(word(finding_at(9000, 2), "verdict"), "pass");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_isolated_leader_refuses_requests_and_later_catches_up,
                                  tear_down),
        cmocka_unit_test_teardown(messages_are_recorded_as_arrived_cut_or_lost, tear_down),
        cmocka_unit_test_teardown(a_split_brain_is_caught_when_it_shows_and_stays_caught,
                                  tear_down),
        cmocka_unit_test(no_prefix_of_a_correct_run_fails),
        cmocka_unit_test(a_set_is_shown_by_its_size),
        cmocka_unit_test_teardown(a_crash_loses_what_was_not_synced, tear_down),
        cmocka_unit_test_teardown(a_recording_is_checked_by_all_checkers, tear_down),
    };
    return cmocka_run_group_tests_name("chaos/sim/recording", tests, NULL, NULL);
}
