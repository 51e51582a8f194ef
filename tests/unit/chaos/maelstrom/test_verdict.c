/* These tests cover what each checker rejects and accepts, and that untested runs never pass. */
#include "tests/unit/chaos/maelstrom/nodes.h"

#define ERROR(code) "\"type\":\"error\",\"code\":" #code
#define SMALL " --node-count 2 --concurrency 2n --time-limit 5 --rate 100"
#define ALONE " --bin right --node-count 1 --time-limit 5 --rate 100"
#define NAME(row) maelstrom_##row.name

/* Silent nodes abort Maelstrom's kafka checker: github.com/jepsen-io/maelstrom/issues/79 */
static void no_workload_passes_without_answers_or_requests(void **state)
{
    (void)state;
    const char *names[] = {MAELSTROM_WORKLOAD_LIST(NAME)};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        expect(MAELSTROM_VALID, "", "-w %s --bin right" SMALL, names[i]);
        expect(MAELSTROM_UNKNOWN, "not tested", "-w %s --bin right --rate 0", names[i]);
        lie = (struct lie){"read", "", 0, SIZE_MAX};
        expect(MAELSTROM_INVALID, "and received no response", "-w %s --bin silent" SMALL, names[i]);
    }
}

static void registers_need_a_linearizable_store(void **state)
{
    (void)state;
    expect(MAELSTROM_INVALID, "not linearizable", "--bin wrong" SMALL);
    expect(MAELSTROM_INVALID, "not linearizable", "--bin seq-kv" SMALL);
    expect(MAELSTROM_INVALID, "not linearizable", "--bin lww-kv" SMALL);
    expect(MAELSTROM_VALID, "",
           "--bin right --node-count 3 --concurrency 10n --rate 100 --latency 20 --latency-dist "
           "exponential --nemesis pause");
    assert_int_equal(rig.test->results.warning_count, 0);
    expect(MAELSTROM_VALID, "", "--bin right");
    lie = (struct lie){"read", "\"value\":\"3\"", 50, 1};
    expect(MAELSTROM_INVALID, "not linearizable", "-w lin-kv" ALONE);
}

/* Maelstrom cannot draw this failure: github.com/jepsen-io/maelstrom/issues/92 */
static void a_lost_register_value_is_explained(void **state)
{
    (void)state;
    lie = (struct lie){"read", "\"value\":null", 50, 1};
    expect(MAELSTROM_INVALID, "\"value\":null",
           "--bin right --node-count 3 --concurrency 4n --rate 30 --time-limit 60 --nemesis "
           "partition");
    lie = (struct lie){"read", ERROR(20), 50, 1};
    expect(MAELSTROM_VALID, "warning: key 0 is not linearizable if errors", "-w lin-kv" ALONE);
}

static void the_error_code_decides_whether_a_failure_is_definite(void **state)
{
    (void)state;
    lie = (struct lie){"write", ERROR(11), 5, 2};
    expect(MAELSTROM_VALID, "", "-w lin-kv" ALONE);
    assert_int_equal(rig.test->results.by_function[1].failed, 2);
    lie = (struct lie){"write", ERROR(13), 5, 2};
    expect(MAELSTROM_VALID, "", "-w lin-kv" ALONE);
    assert_int_equal(rig.test->results.by_function[1].open, 2);
    lie = (struct lie){"cas", ERROR(22), 0, SIZE_MAX};
    expect(MAELSTROM_UNKNOWN, "not tested: no cas succeeded", "-w lin-kv" ALONE);
    lie = (struct lie){"cas", ERROR(10), 0, SIZE_MAX};
    expect(MAELSTROM_INVALID, "no cas succeeded", "-w lin-kv" ALONE);
    lie = (struct lie){"generate", ERROR(11), 0, 100};
    expect(MAELSTROM_VALID, "", "-w unique-ids --availability 0.7" ALONE);
    lie = (struct lie){"generate", ERROR(11), 0, 100};
    expect(MAELSTROM_INVALID, "requires 90 %", "-w unique-ids --availability 0.9" ALONE);
}

static void a_malformed_response_is_not_a_success(void **state)
{
    (void)state;
    lie = (struct lie){"broadcast", "\"message\":1", 0, SIZE_MAX};
    expect(MAELSTROM_INVALID, "response to broadcast must not have \"message\"",
           "-w broadcast" ALONE);
    lie = (struct lie){"read", "\"value\":1.5", 0, 1};
    expect(MAELSTROM_VALID, "must have an integer as \"value\"", "-w g-counter" ALONE);
    lie = (struct lie){"init", ERROR(10), 0, 1};
    expect(MAELSTROM_CRASHED, "n0's response to init is not of type \"init_ok\"", "-w echo" ALONE);
    lie = (struct lie){"init", "", 0, 1};
    expect(MAELSTROM_CRASHED, "flush standard output", "-w echo" ALONE);
    lie = (struct lie){"topology", "", 0, 1};
    expect(MAELSTROM_CRASHED, "n0 did not respond to topology within 10 s", "-w broadcast" ALONE);
}

static void only_final_set_reads_must_be_complete(void **state)
{
    (void)state;
    lie = (struct lie){"read", "\"value\":null", 50, 1};
    expect(MAELSTROM_VALID, "", "-w g-set" ALONE);
    assert_compare(rig.test->results.stale, >, 20u);
    lie = (struct lie){"read", "\"value\":[200]", 5, 1};
    expect(MAELSTROM_INVALID, "read 200, which no client had sent", "-w g-set" ALONE);
    lie = (struct lie){"add", "\"msg_id\":1", 7, 1};
    expect(MAELSTROM_INVALID, "the final read on n0 lacks 7,", "-w g-set" ALONE);
    lie = (struct lie){"add", ERROR(13), 7, 1};
    expect(MAELSTROM_VALID, "", "-w g-set" ALONE);
    lie = (struct lie){"read", ERROR(11), 50, SIZE_MAX};
    expect(MAELSTROM_UNKNOWN, "no final read on n0", "-w g-set" ALONE);
    expect(MAELSTROM_INVALID, "n0 lacks",
           "-w g-set --bin wrong --nemesis loss:100%%:link=n1->n0" SMALL);
}

/* Compares the checker with a search of all subsets. */
static void a_counter_may_include_any_indeterminate_additions(void **state)
{
    (void)state;
    for (int64_t offset = -12; offset <= 12; offset++) {
        char members[32];
        int64_t open[3] = {0}, sum = 0;
        bool possible = false;
        lie = (struct lie){"add", ERROR(11), 3, 3};
        expect(MAELSTROM_VALID, "", "-w pn-counter --bin right --node-count 1 --time-limit 5");
        for (size_t i = 0, count = 0; i < rig.test->operation_count; i++)
            *(rig.test->operations[i].outcome == HISTORY_OK ? &sum : &open[count++]) +=
                maelstrom_request_integer(&rig.test->operations[i], "delta");
        for (int i = 0; i < 8; i++)
            possible |= offset == (i & 1) * open[0] + (i >> 1 & 1) * open[1] + (i >> 2) * open[2];
        snprintf(members, sizeof(members), "%" PRId64, sum + offset);
        rig.test->operations[rig.test->operation_count - 1].result = raw_of(members);
        maelstrom_pn_counter.check(rig.test);
        assert_int_equal(rig.test->results.verdict, possible ? CHECK_PASS : CHECK_FAIL);
    }
}

static void polls_may_be_short_but_must_continue_from_their_offset(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "though one had been committed",
           "-w kafka --bin trickles --max-writes-per-key 3" SMALL);
    expect(MAELSTROM_VALID, "", "-w kafka --bin trickles --latency 100 --nemesis partition" SMALL);
    expect(MAELSTROM_INVALID, "goes back to 0", "-w kafka --bin rewinds" SMALL);
    expect(MAELSTROM_INVALID, "skipped", "-w kafka --bin skips" SMALL);
    lie = (struct lie){"poll", "\"msgs\":{}", 50, SIZE_MAX};
    expect(MAELSTROM_INVALID, "no poll found message", "-w kafka" ALONE);
    lie = (struct lie){"poll", "", 50, SIZE_MAX};
    expect(MAELSTROM_UNKNOWN, "did not reach the end of the log", "-w kafka" ALONE);
    assert_shown("the final polls on n0 miss the end of log");
    lie = (struct lie){"list_committed_offsets", "\"offsets\":{\"0\":999}", 0, SIZE_MAX};
    expect(MAELSTROM_VALID, "no client had reached", "-w kafka --max-writes-per-key 500" ALONE);
    assert_null(strstr(rig.screen.data, "miss the end"));
    lie = (struct lie){"send", "\"offset\":-1", 9, 1};
    expect(MAELSTROM_INVALID, "before that client's earlier message",
           "-w kafka --key-count 1" ALONE);
    lie = (struct lie){"poll", "\"msgs\":{\"x\":[[0,1]]}", 9, 1};
    expect(MAELSTROM_INVALID, "never sent", "-w kafka" ALONE);
}

static void transactions_are_checked_against_every_requested_model(void **state)
{
    (void)state;
    expect(MAELSTROM_INVALID, "not strict-serializable", "-w txn-list-append --bin alone" SMALL);
    expect(MAELSTROM_INVALID, "not serializable",
           "-w txn-rw-register --bin alone --consistency-models read-committed,serializable" SMALL);
    expect(MAELSTROM_INVALID, "not strict-serializable",
           "-w txn-list-append --bin wrong --node-count 1 --concurrency 10n --rate 1000 "
           "--time-limit 1");
    expect(MAELSTROM_VALID, "was read as 0, which no client writes",
           "-w txn-rw-register --bin zeroes" SMALL);
    expect(MAELSTROM_UNKNOWN, "not tested",
           "-w txn-rw-register --bin forgets --consistency-models read-uncommitted" SMALL);
    lie = (struct lie){"txn", "\"txn\":[]", 9, 1};
    expect(MAELSTROM_INVALID, "did not return the operations", "-w txn-list-append" ALONE);
}

static void a_fault_that_missed_all_messages_tested_nothing(void **state)
{
    (void)state;
    const char *line = "{\"src\":\"c2\",\"dest\":\"n1\",\"body\":{\"in_reply_to\":1}}";
    rig_begin("-w echo --bin right --nemesis partition" SMALL);
    maelstrom_take_line(rig.test, 0, line, strlen(line));
    assert_int_equal(rig_finish(), MAELSTROM_UNKNOWN);
    assert_shown("n0 sent a message to n1 as \"c2\"");
    expect(MAELSTROM_UNKNOWN, "loss:0.0001% affected no message",
           "-w g-set --bin wrong --nemesis loss:0.0001%%" SMALL);
}

static void a_fault_excuses_only_the_timeouts_that_it_caused(void **state)
{
    (void)state;
    for (int seed = 0; seed < 10; seed++) {
        expect(MAELSTROM_VALID, "", "-w echo --bin right --nemesis pause,kill --seed %d", seed);
        lie = (struct lie){"echo", "", 1, SIZE_MAX};
        expect(MAELSTROM_INVALID, "did not echo",
               "-w echo --nemesis kill --seed %d" ALONE " --time-limit 20", seed);
        lie = (struct lie){"echo", "", 1, SIZE_MAX};
        expect(MAELSTROM_INVALID, "did not echo",
               "-w echo --nemesis pause --seed %d" ALONE " --node-count 3", seed);
    }
    lie = (struct lie){"generate", "", 2, SIZE_MAX};
    expect(MAELSTROM_UNKNOWN, "n0 responded to no request after",
           "-w unique-ids --nemesis pause" ALONE);
    lie = (struct lie){"generate", "", 2, SIZE_MAX};
    expect(MAELSTROM_VALID, "warning: n0 responded to no request after", "-w unique-ids" ALONE);
}

static void a_store_must_keep_its_data_after_a_kill(void **state)
{
    (void)state;
    for (int seed = 0; seed < 20; seed++) {
        expect(MAELSTROM_VALID, "", "--seed %d --nemesis kill" ALONE, seed);
        expect(MAELSTROM_VALID, "", "--seed %d --nemesis pause" ALONE " --bin alone", seed);
        expect(MAELSTROM_INVALID, "not linearizable",
               "--seed %d --nemesis kill" ALONE " --bin alone", seed);
    }
    expect(MAELSTROM_UNKNOWN, "after its restart", "-w unique-ids --nemesis kill" ALONE);
}

static void warnings_affect_the_verdict_under_faults_that_maelstrom_lacks(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "warning: partition never began", "--nemesis partition" ALONE);
    expect(MAELSTROM_UNKNOWN, "one-way never began", "--nemesis one-way" ALONE);
    expect(MAELSTROM_VALID, "only 1 of 5 nodes", "--bin alone --concurrency 1");
    expect(MAELSTROM_UNKNOWN, "only 1 of 5 nodes", "--bin alone --concurrency 1 --nemesis loss");
    expect(MAELSTROM_UNKNOWN, "had been committed", "-w kafka --nemesis pause" ALONE);
    lie = (struct lie){"read", "\"value\":[0,0]", 50, 1};
    expect(MAELSTROM_INVALID, "contains 0 twice", "-w g-set --nemesis duplicate" ALONE);
    lie = (struct lie){"list_committed_offsets", ERROR(10), 0, SIZE_MAX};
    expect(MAELSTROM_VALID, "warning: no list_committed_offsets succeeded", "-w kafka" ALONE);
    lie = (struct lie){"list_committed_offsets", ERROR(10), 0, SIZE_MAX};
    expect(MAELSTROM_INVALID, "no list_committed_offsets succeeded",
           "-w kafka --nemesis pause" ALONE);
    lie = (struct lie){"echo", "", 2, 1};
    expect(MAELSTROM_VALID, "warning: n0 did not echo", "-w echo" ALONE " --time-limit 20");
    lie = (struct lie){"echo", "", 2, 1};
    expect(MAELSTROM_INVALID, "n0 did not echo", "-w echo --nemesis loss" ALONE);
    lie = (struct lie){"echo", ERROR(11), 2, 1};
    expect(MAELSTROM_INVALID, "n0 did not echo", "-w echo" ALONE);
}

static void partial_models_are_checked_as_in_maelstrom(void **state)
{
    (void)state;
    for (size_t i = 0; i < MAELSTROM_PARTIAL_MODELS; i++) {
        const char *name = maelstrom_partial_models[i].name;
        expect(MAELSTROM_VALID, name, "-w txn-list-append --consistency-models %s" ALONE, name);
        assert_int_equal(rig.test->results.warning_count, 0);
    }
    const char *apart = "-w txn-rw-register --bin alone" SMALL " --consistency-models";
    expect(MAELSTROM_VALID, "", "%s monotonic-atomic-view", apart);
    expect(MAELSTROM_INVALID, "not cursor-stability: lost-update",
           "%s PL-CS --node-count 9 --rate 300", apart);
    expect(MAELSTROM_INVALID, "not update-atomic: lost-update",
           "%s update-atomic --node-count 9 --rate 300", apart);
    expect(MAELSTROM_VALID, "checked only in part", "%s monotonic-view", apart);
    expect(MAELSTROM_UNKNOWN, "checked only in part", "%s monotonic-view --nemesis pause", apart);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_workload_passes_without_answers_or_requests),
        cmocka_unit_test(registers_need_a_linearizable_store),
        cmocka_unit_test(a_lost_register_value_is_explained),
        cmocka_unit_test(the_error_code_decides_whether_a_failure_is_definite),
        cmocka_unit_test(a_malformed_response_is_not_a_success),
        cmocka_unit_test(only_final_set_reads_must_be_complete),
        cmocka_unit_test(a_counter_may_include_any_indeterminate_additions),
        cmocka_unit_test(polls_may_be_short_but_must_continue_from_their_offset),
        cmocka_unit_test(transactions_are_checked_against_every_requested_model),
        cmocka_unit_test(a_fault_that_missed_all_messages_tested_nothing),
        cmocka_unit_test(a_fault_excuses_only_the_timeouts_that_it_caused),
        cmocka_unit_test(a_store_must_keep_its_data_after_a_kill),
        cmocka_unit_test(warnings_affect_the_verdict_under_faults_that_maelstrom_lacks),
        cmocka_unit_test(partial_models_are_checked_as_in_maelstrom),
    };
    return cmocka_run_group_tests(tests, NULL, rig_end);
}
