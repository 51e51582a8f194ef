/* Tests the parsing of histories of strings. test_file.c covers the errors. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/kv.h"
#include "tests/lib/histories.h"

static void assert_value(const struct kv_history *history, size_t operation, const char *expected)
{
    const struct kv_string *value = &history->operations[operation].value;
    assert_int_equal(value->length, strlen(expected));
    assert_memory_equal(text_get(&history->bytes) + value->at, expected, value->length);
}

static void every_kind_of_outcome_is_parsed(void **state)
{
    (void)state;
    static const char text[] =
        "[{:process :nemesis, :type :info, :f :start}\n"
        "{:process 0, :type :invoke, :f :append, :key \"0\", :value \"a\\\"\\n\"}\n"
        "{:process 1, :type :invoke, :f :get, :key 7, :value nil}\n"
        "{:process 0, :type :ok, :f :append, :key \"0\", :value \"a\\\"\\n\"}\n"
        "{:process 1, :type :ok, :f :get, :key 7, :value \"\xc3\xa4\"}\n"
        "{:process 0, :type :invoke, :f :put, :key \"0\", :value \"b\"}\n"
        "{:process 0, :type :fail, :f :put, :key \"0\"}\n"
        "{:process 0, :type :invoke, :f :put, :key \"0\", :value \"c\"}\n"
        "{:process 0, :type :info, :f :put, :key \"0\"}\n"
        "{:process 1, :type :invoke, :f :get, :key \"0\"}]\n";
    static const enum history_outcome outcomes[] = {HISTORY_OK, HISTORY_OK, HISTORY_FAIL,
                                                    HISTORY_UNKNOWN, HISTORY_UNKNOWN};
    struct kv_history history;
    struct error error = {0};
    assert_int_equal(kv_parse(text, strlen(text), "h", &history, &error), 0);
    assert_int_equal(history.count, 5);
    for (size_t i = 0; i < 5; i++)
        assert_int_equal(history.operations[i].outcome, outcomes[i]);
    assert_value(&history, 0, "a\"\n");
    assert_value(&history, 1, "\xc3\xa4");
    assert_string_equal(history.operations[1].key, "7");
    assert_int_equal(history.operations[0].invoke_line, 2);
    assert_int_equal(history.operations[0].end_line, 4);
    assert_compare(history.operations[3].end, ==, HISTORY_NEVER);
    assert_compare(history.operations[3].end_line, ==, 9);
    assert_int_equal(history.operations[4].end_line, 0);
    kv_history_free(&history);
}

/* Newer versions of Jepsen write tagged maps. A get of a missing key returns nil there. */
static void reads_tagged_maps(void **state)
{
    (void)state;
    static const char text[] =
        "#jepsen.history.Op{:process 0, :type :invoke, :f :append, :key 3, :value \"b\"}\n"
        "#jepsen.history.Op{:process 0, :type :ok, :f :append, :key 3, :value \"\\b\"}\n";
    static const char nothing[] =
        "#jepsen.history.Op{:process 0, :type :invoke, :f :get, :key 3, :value nil}\n"
        "#jepsen.history.Op{:process 0, :type :ok, :f :get, :key 3, :value nil}\n";
    struct kv_history history;
    struct error error = {0};
    assert_int_equal(kv_parse(text, strlen(text), "h", &history, &error), -EINVAL);
    assert_string_equal(error.message,
                        "the completion has another value than its invocation on line 1");
    assert_int_equal(kv_parse(nothing, strlen(nothing), "h", &history, &error), 0);
    assert_int_equal(history.operations[0].outcome, HISTORY_OK);
    assert_value(&history, 0, "");
    kv_history_free(&history);
}

/* Parses the output of history_write. Operations that share an instant are concurrent. */
static void reads_the_history_of_a_run(void **state)
{
    (void)state;
    struct history run = {0};
    struct history_operation operation = {.function = HISTORY_APPEND,
                                          .key = "k1",
                                          .node = "n2",
                                          .value = 12,
                                          .invoke_ns = 5,
                                          .return_ns = 9,
                                          .settled_ns = 9};
    struct text text = {0};
    struct kv_history history;
    struct error error = {0};
    history_add(&run, &operation);
    operation.process = operation.client = 1;
    operation.function = HISTORY_GET;
    operation.string = memory_copy_text("12,\"\xc3\xa4\xff");
    operation.invoke_ns = 9;
    operation.return_ns = operation.settled_ns = 11;
    history_add(&run, &operation);
    operation.string = NULL;
    operation.process = 2;
    operation.function = HISTORY_PUT;
    operation.outcome = HISTORY_UNKNOWN;
    operation.return_ns = HISTORY_NEVER;
    history_add(&run, &operation);
    history_write(&run, &text);
    assert_int_equal(kv_parse(text_get(&text), text.length, "h", &history, &error), 0);
    assert_int_equal(history.count, 3);
    assert_value(&history, 0, "12,");
    assert_value(&history, 1, "12,\"???");
    assert_compare(history.operations[0].end, ==, 9);
    assert_compare(history.operations[1].invoke, ==, 9);
    assert_int_equal(history.operations[1].end_line, 5);
    assert_int_equal(history.operations[2].outcome, HISTORY_UNKNOWN);
    assert_compare(history.operations[2].end, ==, HISTORY_NEVER);
    kv_history_free(&history);
    history_free(&run);
    text_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_outcome_is_parsed),
        cmocka_unit_test(reads_tagged_maps),
        cmocka_unit_test(reads_the_history_of_a_run),
    };
    return cmocka_run_group_tests_name("history/kv", tests, NULL, NULL);
}
