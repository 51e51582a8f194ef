/* Histories of transactions are read from each form, and refused with the line and the reason. */
#include <string.h>

#include "chaos/history/txn.h"
#include "tests/lib/histories.h"
#include "tests/lib/test.h"

static struct txn_history parse(const char *text)
{
    struct txn_history history;
    struct error error = {0};
    if (txn_parse(text, strlen(text), "f", &history, &error))
        fail_msg("%s: %s", error.place, error.message);
    return history;
}

static void expect_operation(const struct txn_history *history, uint32_t txn, uint32_t number,
                             const char *key, uint32_t length, int64_t value)
{
    const struct txn_operation *operation =
        &history->operations[history->txns[txn].operation + number];
    assert_compare(number, <, history->txns[txn].count);
    assert_string_equal(txn_key_name(history, operation->key), key);
    assert_int_equal(operation->length, length);
    if (length > 0 && length != TXN_WRITES && history->lists)
        assert_int_equal(history->elements[operation->first + length - 1], value);
    else if (length > 0)
        assert_int_equal(operation->value, value);
}

static void lists_are_read_from_edn_and_json(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "{:index 0 :type :invoke, :f :txn, :process 1, :value [[:append 3 1] [:r 3 nil]]} ; yes\n"
        "{:type :info :process :nemesis :f :kill}\n"
        "{:type :invoke :process 2 :f :txn :value [[:r :x nil]]}\n"
        "{:type :ok :f :txn :process 1 :value [[:append 3 1] [:r 3 [4 1]]]}\n"
        "{:type :info :f :txn :process 2 :value [[:r :x nil]]}",
        "[{\"type\":\"invoke\",\"f\":\"txn\",\"process\":1,\"value\":[[\"append\",3,1],[\"r\",3,"
        "null]]},\n"
        "{\"type\":\"info\",\"process\":\"nemesis\",\"value\":null},\n"
        "{\"type\":\"invoke\",\"process\":2,\"value\":[[\"r\",\"x\",null]]},\n"
        "{\"type\":\"ok\",\"process\":1,\"value\":[[\"append\",3,1],[\"r\",3,[4,1]]]},\n"
        "{\"type\":\"info\",\"process\":2}]\n"};
    for (size_t i = 0; i < 2; i++) {
        struct txn_history history = parse(texts[i]);
        assert_true(history.lists);
        assert_int_equal(history.count, 2);
        expect_operation(&history, 0, 0, "3", TXN_WRITES, 1);
        expect_operation(&history, 0, 1, "3", 2, 1);
        expect_operation(&history, 1, 0, "x", 0, 0);
        assert_int_equal(history.txns[0].outcome, HISTORY_OK);
        assert_int_equal(history.txns[0].invoke, 1);
        assert_int_equal(history.txns[0].end, 4);
        assert_int_equal(history.txns[1].outcome, HISTORY_UNKNOWN);
        assert_compare(history.txns[1].end, ==, HISTORY_NEVER);
        txn_history_free(&history);
    }
}

static void the_native_format_has_timestamps(void **state)
{
    (void)state;
    struct txn_history history = parse("{\"time_ns\":5,\"process\":0,\"type\":\"invoke\",\"f\":"
                                       "\"txn\",\"value\":[[\"w\",\"x\",7]]}\n"
                                       "{\"time_ns\":9,\"process\":0,\"type\":\"ok\",\"f\":\"txn\","
                                       "\"value\":[[\"w\",\"x\",7]]}\n");
    assert_true(history.timed && !history.lists);
    assert_int_equal(history.txns[0].invoke, 5);
    assert_int_equal(history.txns[0].end, 9);
    txn_history_free(&history);
}

static void sessions_are_read_from_text(void **state)
{
    (void)state;
    struct txn_history history = parse("w 0 1\nr 1 0\n-----\nr 0 1\n=====\nr 0 0");
    assert_int_equal(history.count, 3);
    assert_int_equal(history.txns[1].process, 0);
    assert_int_equal(history.txns[2].process, 1);
    expect_operation(&history, 0, 1, "1", 1, 0);
    txn_history_free(&history);
    history = parse("w(0,1,1,1)\nr(5,0,1,1)\nw(0,2,1,-1)\nr(0,1,2,7)\n");
    assert_int_equal(history.count, 3);
    expect_operation(&history, 0, 1, "5", 0, 0); /* A 0 means that it was never written. */
    assert_int_equal(history.txns[1].outcome, HISTORY_FAIL);
    txn_history_free(&history);
}

#define DBCOP(events) "[[{\"events\":[" events "],\"committed\":true}]]"

static void dbcops_json_is_read(void **state)
{
    (void)state;
    struct txn_history history = parse(
        "{\"params\": {\"id\": 0}, \"info\": \"\", \"data\": [[],\n"
        "[{\"events\": [{\"Write\": {\"variable\": 4, \"version\": 0}},\n"
        "               {\"Read\": {\"variable\": 5, \"version\": null}}], \"committed\": true},\n"
        " {\"events\": [[\"w\", 5, 9]], \"committed\": false}],\n"
        "[{\"events\": [[\"r\", 4, 0], [\"r\", 5, 0], [\"r\", 5, 9]], \"committed\": true}]]}");
    assert_int_equal(history.count, 3);
    assert_int_equal(history.txns[0].outcome, HISTORY_OK);
    assert_int_equal(history.txns[1].outcome, HISTORY_FAIL);
    assert_int_equal(history.txns[1].process, 1);
    assert_int_equal(history.txns[2].process, 2);
    expect_operation(&history, 0, 0, "4", TXN_WRITES, 0);
    expect_operation(&history, 0, 1, "5", 0, 0);
    expect_operation(&history, 1, 0, "5", TXN_WRITES, 9);
    expect_operation(&history, 2, 0, "4", 1, 0); /* This 0 was written. */
    expect_operation(&history, 2, 1, "5", 0, 0); /* This 0 is the initial value. */
    expect_operation(&history, 2, 2, "5", 1, 9);
    txn_history_free(&history);
    history = parse("{\"type\":\"ok\",\"f\":\"txn\",\"value\":[[\"w\",\"events\",7]]}");
    expect_operation(&history, 0, 0, "events", TXN_WRITES, 7); /* The key does not select dbcop. */
    txn_history_free(&history);
}

static void parse_errors_name_the_line(void **state)
{
    (void)state;
    static const struct {
        const char *text, *place, *message;
    } wrong[] = {
        {"", "f:1", "no operations"},
        {"{:type :ok :value [[:w :x nil]]}", "f:1", "cannot write nil"},
        {"{:type :ok :value [[:append :x 1]]}\n{:type :invoke :value []}", "f:1", "no invocation"},
        {"{:type :invoke :value [[:r :x nil]]}\n\n{:type :invoke :value []}", "f:3", "in flight"},
        {"{:type :invoke :value [[:r :x nil]]}\n{:type :ok :value [[:r :y nil]]}", "f:2",
         "other operations"},
        {"{:type :ok :value [[:append :x 1] [:w :x 2]]}", "f:1", "lists and registers"},
        {"{:type :ok :value [[:cas :x 1]]}", "f:1", "must be [:append"},
        {"{:type :ok :f :txn :value 3}", "f:1", "must be a list"},
        {"{:type :what :value []}", "f:1", "must be :invoke"},
        {"{:type :ok :f :read :value []}", "f:1", "no invocation"},
        {"{:type :ok :value [[:r :x nil]]}\n{:type", "f:2", "truncated"},
        {"{\"type\":\"ok\",\"value\":[]}\n{\"type\"", "f:2", "truncated"},
        {"{\"type\":\"ok\",\"time_ns\":4,\"value\":[]}\n{\"type\":\"ok\",\"time_ns\":3,\"value\":[]"
         "}",
         "f:2", "time runs backwards"},
        {"w 0 1\nx 0 1", "f:2", "a line must be"},
        {"w 0 1\nw 0 y", "f:2", "expected an integer"},
        {"r(1,2,3,4)\nr(1,2,3,5)\nr(1,2,3,4)", "f:3", "not consecutive"},
        {"w(1,2,3,4)\nr(1,2,5,4)", "f:2", "in two sessions"},
        {"[[{\"events\":[],\"committed\":true,\"aborted\":true}]]", "f", "exactly two fields"},
        {DBCOP("{\"Read\":{\"variable\":1,\"version\":1,\"table\":2}}"), "f", "event 1 must be"},
        {"r(1,2,3)", "f:1", "expected ','"},
        {"[[{\"events\":\n[}]]", "f:2", "not valid JSON"},
        {"{\"data\":3}", "f:1", "a list of sessions as \"data\""},
        {"[[],{\"events\":[]}]", "f", "session 2 must be a list"},
        {"[[{\"events\":[]}]]", "f", "session 1, transaction 1 must have"},
        {DBCOP("[\"r\",1,1],[\"w\",1,null]"), "f", "transaction 1, event 2 must be"},
        {DBCOP("[\"x\",1,1]"), "f", "event 1 must be"},
        {DBCOP("[\"r\",1,1,1]"), "f", "event 1 must be"},
        {DBCOP("{\"Read\":{\"variable\":1,\"version\":\"1\"}}"), "f", "event 1 must be"},
        {DBCOP("{\"Read\":{\"version\":1}}"), "f", "event 1 must be"},
        {DBCOP("{\"Write\":{\"variable\":1,\"version\":1},\"Read\":{}}"), "f", "event 1 must be"},
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct txn_history history;
        struct error error = {0};
        if (txn_parse(wrong[i].text, strlen(wrong[i].text), "f", &history, &error) == 0)
            fail_msg("not refused: %s", wrong[i].text);
        assert_string_equal(error.place, wrong[i].place);
        if (!strstr(error.message, wrong[i].message))
            fail_msg("%s: '%s' isn't told: %s", wrong[i].text, wrong[i].message, error.message);
        assert_null(history.txns);
    }
}

static void transactions_survive_a_round_trip(void **state)
{
    (void)state;
    static const int64_t seen[] = {4, 1};
    struct history history = {.txns = memory_allocate_zeroed(1, sizeof(*history.txns))};
    struct txn_history *txns = history.txns, one = {.lists = true, .timed = true};
    struct history_operation operation = {
        .function = HISTORY_TXN, .invoke_ns = 5, .return_ns = 9, .settled_ns = 9, .node = "n1"};
    struct text text = {0};
    txn_begin(&one, &(struct txn){.invoke = 5, .end = 9});
    txn_add(&one,
            &(struct txn_operation){.key = txn_key(&one, "k2"), .length = TXN_WRITES, .value = 1});
    txn_add(&one, &(struct txn_operation){.key = txn_key(&one, "k2"),
                                          .length = 2,
                                          .first = txn_add_elements(&one, seen, 2)});
    txn_copy(txns, &one, 0);
    history_add(&history, &operation);
    history_write(&history, &text);
    assert_non_null(
        strstr(text_get(&text), "\"value\":[[\"append\",\"k2\",1],[\"r\",\"k2\",null]]"));
    struct txn_history back = parse(text_get(&text));
    assert_int_equal(back.count, 1);
    expect_operation(&back, 0, 0, "k2", TXN_WRITES, 1);
    expect_operation(&back, 0, 1, "k2", 2, 1);
    txn_history_free(&back);
    txn_history_free(&one);
    history_free(&history);
    text_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_read_from_edn_and_json),
        cmocka_unit_test(transactions_survive_a_round_trip),
        cmocka_unit_test(the_native_format_has_timestamps),
        cmocka_unit_test(sessions_are_read_from_text),
        cmocka_unit_test(dbcops_json_is_read),
        cmocka_unit_test(parse_errors_name_the_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
