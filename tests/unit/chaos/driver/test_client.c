/* Tests the requests to client programs, and the interpretation of their responses. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/protocol.h"

static struct history_operation operation_of(enum history_function function)
{
    return (struct history_operation){
        .function = function, .key = "k3", .value = 17, .expected = 4};
}

/* Parses JSON that is written with single quotes. */
static json_t *read_quoted(const char *text)
{
    char *copy = memory_copy_text(text);
    for (char *at = copy; (at = strchr(at, '\'')); at++)
        *at = '"';
    json_t *json = json_loads(copy, 0, NULL);
    assert_non_null(json);
    free(copy);
    return json;
}

static void requests_follow_the_maelstrom_protocol(void **state)
{
    (void)state;
    static const char *const expected[] = {
        [HISTORY_READ] = "{\"key\":3,\"type\":\"read\"}",
        [HISTORY_WRITE] = "{\"key\":3,\"type\":\"write\",\"value\":17}",
        [HISTORY_CAS] = "{\"from\":4,\"key\":3,\"to\":17,\"type\":\"cas\"}",
        [HISTORY_ADD] = "{\"element\":17,\"type\":\"add\"}",
        [HISTORY_REMOVE] = "{\"element\":17,\"type\":\"remove\"}",
    };
    for (unsigned i = 0; i < sizeof(expected) / sizeof(expected[0]); i++) {
        if (!expected[i])
            continue;
        struct history_operation operation = operation_of((enum history_function)i);
        json_t *body = protocol_build_request(&operation);
        char *text = json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
        assert_string_equal(text, expected[i]);
        free(text);
        json_decref(body);
    }
}

static void counter_requests_have_no_key(void **state)
{
    (void)state;
    struct history_operation add = {
        .function = HISTORY_ADD, .key = HISTORY_COUNTER_KEY, .value = 3};
    struct history_operation read = {.function = HISTORY_READ, .key = HISTORY_COUNTER_KEY};
    json_t *body = protocol_build_request(&add),
           *answer = json_pack("{s:s, s:i}", "type", "read_ok", "value", 0);
    assert_int_equal(json_integer_value(json_object_get(body, "delta")), 3);
    protocol_interpret_response(&read, true, answer, "");
    assert_int_equal(read.outcome, HISTORY_OK);
    assert_int_equal(read.value, 0);
    json_decref(body);
    json_decref(answer);
}

static const struct {
    enum history_function function;
    const char *answer;
    enum history_outcome outcome;
    int64_t value;
    const char *reason;
} samples[] = {
    {HISTORY_READ, "{\"type\":\"read_ok\",\"value\":5}", HISTORY_OK, 5, ""},
    {HISTORY_READ, "{\"type\":\"read_ok\",\"value\":\"5\"}", HISTORY_OK, 5, ""},
    {HISTORY_READ, "{\"type\":\"read_ok\",\"value\":null}", HISTORY_OK, HISTORY_NIL, ""},
    {HISTORY_READ, "{\"type\":\"error\",\"code\":20}", HISTORY_OK, HISTORY_NIL, ""},
    {HISTORY_READ, "{\"type\":\"read_ok\",\"value\":\"x\"}", HISTORY_OK, HISTORY_GARBAGE,
     "unexpected answer \"x\""},
    {HISTORY_READ, "{\"type\":\"read_ok\"}", HISTORY_OK, HISTORY_GARBAGE,
     "unexpected answer {\"type\":\"read_ok\"}"},
    {HISTORY_READ, "{\"type\":\"error\",\"code\":0}", HISTORY_FAIL, 17, "error 0"},
    {HISTORY_WRITE, "{\"type\":\"write_ok\"}", HISTORY_OK, 17, ""},
    {HISTORY_WRITE, "{\"type\":\"error\",\"code\":11}", HISTORY_FAIL, 17,
     "temporarily-unavailable"},
    {HISTORY_WRITE, "{\"type\":\"error\",\"code\":11,\"text\":\"no quorum\"}", HISTORY_FAIL, 17,
     "no quorum"},
    {HISTORY_WRITE, "{\"type\":\"error\",\"code\":13}", HISTORY_UNKNOWN, 17, "error 13"},
    {HISTORY_WRITE, "{\"type\":\"error\",\"code\":1001}", HISTORY_UNKNOWN, 17, "error 1001"},
    {HISTORY_WRITE, "{\"type\":\"read_ok\",\"value\":1}", HISTORY_UNKNOWN, 17,
     "unexpected answer {\"type\":\"read_ok\",\"value\":1}"},
    {HISTORY_CAS, "{\"type\":\"cas_ok\"}", HISTORY_OK, 17, ""},
    {HISTORY_CAS, "{\"type\":\"cas_ok\",\"swapped\":false}", HISTORY_MISMATCH, 17, ""},
    {HISTORY_CAS, "{\"type\":\"error\",\"code\":22}", HISTORY_FAIL, 17, "precondition-failed"},
    {HISTORY_ADD, "{\"type\":\"add_ok\"}", HISTORY_OK, 17, ""},
    {HISTORY_REMOVE, "{\"type\":\"remove_ok\"}", HISTORY_OK, 17, ""},
    {HISTORY_REMOVE, "{\"type\":\"error\",\"code\":20}", HISTORY_MISMATCH, 17, ""},
    {HISTORY_REMOVE, "{\"type\":\"error\",\"code\":13,\"text\":\"?\"}", HISTORY_UNKNOWN, 17, "?"},
};

static void responses_determine_outcome_value_and_reason(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
        struct history_operation operation = operation_of(samples[i].function);
        json_t *answer = json_loads(samples[i].answer, 0, NULL);
        protocol_interpret_response(&operation, true, answer, "");
        assert_int_equal(operation.outcome, samples[i].outcome);
        assert_int_equal(operation.value, samples[i].value);
        assert_string_equal(operation.reason, samples[i].reason);
        json_decref(answer);
    }
}

static void without_an_answer_a_write_that_was_sent_is_unknown(void **state)
{
    (void)state;
    struct history_operation operation = operation_of(HISTORY_WRITE);
    protocol_interpret_response(&operation, true, NULL, "timed out");
    assert_int_equal(operation.outcome, HISTORY_UNKNOWN);
    protocol_interpret_response(&operation, false, NULL, "its program ended");
    assert_int_equal(operation.outcome, HISTORY_FAIL);
    assert_string_equal(operation.reason, "its program ended");
}

static void transactions_follow_the_maelstrom_protocol(void **state)
{
    (void)state;
    struct txn_history txns = {.lists = true};
    struct history_operation operation = operation_of(HISTORY_TXN);
    txn_begin(&txns, &(struct txn){0});
    txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, "k2")});
    txn_add(&txns,
            &(struct txn_operation){.key = txn_key(&txns, "k3"), .length = TXN_WRITES, .value = 7});
    json_t *body = protocol_build_txn(&txns, 0);
    char *text = json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(text, "{\"txn\":[[\"r\",2,null],[\"append\",3,7]],\"type\":\"txn\"}");
    json_t *answer =
        json_loads("{\"type\":\"txn_ok\",\"txn\":[[\"r\",2,[5,6]],[\"append\",3,7]]}", 0, NULL);
    protocol_interpret_txn(&operation, true, answer, "", &txns);
    assert_int_equal(operation.outcome, HISTORY_OK);
    assert_int_equal(txns.operations[0].length, 2);
    assert_int_equal(txns.elements[txns.operations[0].first + 1], 6);
    json_t *wrong = json_loads("{\"type\":\"txn_ok\",\"txn\":[]}", 0, NULL);
    protocol_interpret_txn(&operation, true, wrong, "", &txns);
    assert_int_equal(operation.outcome, HISTORY_UNKNOWN);
    free(text);
    json_decref(body);
    json_decref(answer);
    json_decref(wrong);
    txn_history_free(&txns);
}

/* The transaction reads k1 and k2. A value that no client wrote must be recorded, and not
 * skipped. */
static void malformed_transaction_reads_are_recorded_as_garbage(void **state)
{
    (void)state;
    static const struct {
        const char *answer;
        bool bank;
        enum history_outcome outcome;
        uint32_t length;
        int64_t value; /* the result of the second read */
    } cases[] = {
        {"{'type':'txn_ok','txn':[['r',1,null],['r',2,'x']]}", false, HISTORY_OK, 1, -1},
        {"{'type':'txn_ok','txn':[['r',1,null],['r',2]]}", false, HISTORY_OK, 1, -1},
        {"{'type':'txn_ok','txn':[['r',1,null]]}", false, HISTORY_UNKNOWN, 0, 0},
        {"{'type':'read_ok','value':[100,90]}", true, HISTORY_OK, 1, 90},
        {"{'type':'read_ok','value':[100,'x']}", true, HISTORY_OK, 1, -1},
        {"{'type':'read_ok','value':[100]}", true, HISTORY_OK, 0, 0},
        {"{'type':'read_ok','value':[100,100,100]}", true, HISTORY_UNKNOWN, 0, 0},
        {"{'type':'error','code':11}", true, HISTORY_FAIL, 0, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct txn_history txns = {.balances = cases[i].bank};
        struct history_operation operation = operation_of(HISTORY_TXN);
        txn_begin(&txns, &(struct txn){0});
        txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, "k1")});
        txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, "k2")});
        json_t *answer = read_quoted(cases[i].answer);
        protocol_interpret_txn(&operation, true, answer, "", &txns);
        assert_int_equal(operation.outcome, cases[i].outcome);
        assert_int_equal(txns.operations[1].length, cases[i].length);
        assert_int_equal(txns.operations[1].value, cases[i].value);
        json_decref(answer);
        txn_history_free(&txns);
    }
}

static void a_declined_transfer_is_answered(void **state)
{
    (void)state;
    struct txn_history txns = {.balances = true};
    struct history_operation operation = operation_of(HISTORY_TXN);
    json_t *declined = read_quoted("{'type':'error','code':22,'text':'too little'}"),
           *refused = read_quoted("{'type':'error','code':11}");
    txn_begin(&txns, &(struct txn){0});
    for (int i = 0; i < 2; i++)
        txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, i ? "k2" : "k1"),
                                               .length = TXN_WRITES,
                                               .value = i ? 5 : -5});
    protocol_interpret_txn(&operation, true, declined, "", &txns);
    assert_int_equal(operation.outcome, HISTORY_MISMATCH);
    protocol_interpret_txn(&operation, true, refused, "", &txns);
    assert_int_equal(operation.outcome, HISTORY_FAIL);
    json_decref(declined);
    json_decref(refused);
    txn_history_free(&txns);
}

/* The operation polls k3 from offset 17. */
static void a_poll_returns_only_the_requested_log(void **state)
{
    (void)state;
    static const struct {
        const char *answer;
        enum history_outcome outcome;
        size_t count;
    } cases[] = {
        {"{'type':'poll_ok','msgs':{'3':[[17,5],[18,6]]}}", HISTORY_OK, 4},
        {"{'type':'poll_ok','msgs':{'2':[[1,1]],'3':[[17,5]]}}", HISTORY_OK, 2},
        {"{'type':'poll_ok','msgs':{'2':[[1,1]]}}", HISTORY_OK, 0},
        {"{'type':'poll_ok','msgs':{}}", HISTORY_OK, 0},
        {"{'type':'error','code':20}", HISTORY_OK, 0},
        /* A shell client responds like this. */
        {"{'type':'poll_ok','value':[17,5]}", HISTORY_OK, 2},
        {"{'type':'poll_ok'}", HISTORY_OK, 2},
        {"{'type':'poll_ok','msgs':{'3':[[17,-9223372036854775808]]}}", HISTORY_OK, 2},
        {"{'type':'error','code':11}", HISTORY_FAIL, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history_operation poll = operation_of(HISTORY_POLL);
        int64_t *elements;
        size_t count;
        json_t *answer = read_quoted(cases[i].answer);
        protocol_interpret_list(&poll, answer, "", &elements, &count);
        assert_int_equal(poll.outcome, cases[i].outcome);
        assert_int_equal(poll.value, 17);
        assert_int_equal(poll.is_garbage, count > 0 && elements[1] == HISTORY_GARBAGE);
        if (poll.outcome == HISTORY_OK)
            assert_int_equal(count, cases[i].count);
        free(elements);
        json_decref(answer);
    }
}

static void elements_are_a_list_of_numbers(void **state)
{
    (void)state;
    int64_t *values;
    size_t count;
    json_t *good = json_loads("{\"value\":[3,\"1\"]}", 0, NULL);
    json_t *bad = json_loads("{\"value\":[3,\"x\"]}", 0, NULL);
    struct error error = {0};
    assert_int_equal(protocol_read_elements(good, &values, &count, &error), 0);
    assert_int_equal(count, 2);
    assert_int_equal(values[1], 1);
    free(values);
    assert_int_equal(protocol_read_elements(bad, &values, &count, &error), -EBADMSG);
    assert_string_equal(error.message, "unexpected answer \"x\"");
    assert_int_equal(values[1], HISTORY_GARBAGE);
    free(values);
    json_decref(good);
    json_decref(bad);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_follow_the_maelstrom_protocol),
        cmocka_unit_test(responses_determine_outcome_value_and_reason),
        cmocka_unit_test(without_an_answer_a_write_that_was_sent_is_unknown),
        cmocka_unit_test(counter_requests_have_no_key),
        cmocka_unit_test(transactions_follow_the_maelstrom_protocol),
        cmocka_unit_test(malformed_transaction_reads_are_recorded_as_garbage),
        cmocka_unit_test(a_declined_transfer_is_answered),
        cmocka_unit_test(a_poll_returns_only_the_requested_log),
        cmocka_unit_test(elements_are_a_list_of_numbers),
    };
    return cmocka_run_group_tests_name("client", tests, NULL, NULL);
}
