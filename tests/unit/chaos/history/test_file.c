/* Tests that history_file_read returns a kind and counts, or an error with a line and a reason. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/history/file.h"

#define WRITE "0 :invoke :write 1\n0 :ok :write 1\n"
#define MAP(type, rest) "{:process 0 :type :" type " " rest "}\n"
#define CALL MAP("invoke", ":f :write :value 1")
#define DONE CALL MAP("ok", ":f :write :value 1")
#define OBJECT(rest) "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\"," rest "}\n"
#define LOGGED(event) "2026-01-01 10:00:00,000{GMT}\tINFO\t[worker 0] jepsen.print: " event "\n"
#define LOG LOGGED("0\t:invoke\t:write\t1")
#define OURS(process, type, f, key, value)                                                         \
    "{\"time_ns\":1,\"process\":" #process ",\"type\":\"" type "\",\"f\":\"" f "\",\"key\":\"" key \
    "\",\"value\":" value "}\n"
#define FINAL "{\"time_ns\":2,\"type\":\"final\",\"value\":[1]}\n"

static int read_all(const char *text, struct history_file *file, struct error *error)
{
    struct event_source source = {
        .name = "h", .text = text, .length = strlen(text), .error = error};
    int code = history_file_read(&source, HISTORY_KIND_ANY, file);
    while (code == 0 && history_file_has_part(file)) {
        struct history_part part;
        code = history_file_next_part(file, &part);
        history_part_free(&part);
    }
    return code;
}

static const struct {
    const char *text;
    unsigned line;
    const char *reason;
} refusals[] = {
    {"", 1, "no operations"},
    {"[]", 1, "no operations"},
    {"{:process :nemesis}", 1, "no operations"},
    {"hello\n", 1, "no other format"},
    /* The notation. */
    {"[" DONE "]\n[" DONE "]", 4, "more text after the list"},
    {"[" DONE, 2, "no closing ']'"},
    {DONE "]" DONE, 3, "not valid EDN"},
    {DONE "{:process 0", 3, "truncated"},
    {DONE "#_", 3, "truncated"},
    {DONE "7", 3, "expected an event"},
    {DONE "{:process}", 3, "this event is"},
    {MAP("invoke", ":f :write :value 1 :value 2"), 1, ":value appears twice"},
    {MAP("invoke", ":f :write :value 1 \"value\" 2"), 1, "appears twice"},
    {OBJECT("\"value\":1,\"value\":2"), 1, "appears twice"},
    {OBJECT("\"value\":,\"a\":,\"b\":1"), 1, "not valid JSON"},
    {OBJECT("\"value\":nil"), 1, "not valid JSON"},
    {OBJECT("\"value\":1") CALL, 2, "not valid JSON"},
    /* Lines. */
    {WRITE "garbage\n" WRITE, 3, "not an event"},
    {WRITE "0 :invoke :cas [1 2", 3, "not a complete event"},
    {WRITE "0 :invoke :read nil\n0 :ok :read", 4, "not a complete event"},
    {WRITE "0 :invoke :read nil\n0 :ok :read 1 2\n", 4, "text after the value"},
    {"0 :invoke :read nil\n0 :fail :read nil 1 :ok :read 7\n", 2, "text after the value"},
    {"0 :invoke :read nil\n0 :fail :read nil oops\n1 ok :read 7\n", 3, "no invocation"},
    {WRITE DONE, 3, "looks like an event"},
    {LOG LOGGED("0\t:ok\t:wri"), 2, "not a complete event"},
    {LOG LOGGED("0 okay write 1"), 2, "the type must be"},
    {LOG "INFO [worker 0] my.logger: 0\t:ok\t:write\t1\n", 2, "looks like an event"},
    {LOG LOGGED(":ok\t:write\t1"), 2, "looks like an event"},
    {WRITE ":nemesis :info :start nil\ngarbage\n", 4, "not an event"},
    /* Pairs of events. */
    {MAP("call", ":f :read"), 1, "the type must be"},
    {"{:process -1 :type :invoke :f :read}", 1, "the process must be"},
    {"{:type :invoke :f :read}", 1, "no process"},
    {"0 :ok :write 1\n", 1, "no invocation"},
    {WRITE "0 :ok :write 1\n", 3, "no invocation"},
    {CALL CALL, 2, "still in flight"},
    {CALL MAP("ok", ":f :read :value 1"), 2, "another :f"},
    {CALL MAP("ok", ":f :write :value 2"), 2, "another value"},
    {CALL MAP("info", ":f :write :value 2"), 2, "another value"},
    {CALL MAP("fail", ":f :write :value 2"), 2, "another value"},
    {CALL MAP("ok", ":f :write :value 1 :key 3"), 2, "another :key"},
    {DONE "{:process :nemesis :type :ok :f :read :value 7}", 3, "operation of a client"},
    {DONE MAP("invoke", ":f :read :table 2"), 3, "--ignore-field table"},
    {MAP("invoke", ":f :read") MAP("ok", ":f :read :result 7"), 2, "--ignore-field result"},
    {MAP("invoke", ":f :read :time 9") MAP("ok", ":f :read :time 8"), 2, ":time is earlier"},
    {MAP("invoke", ":f :read :time \"noon\""), 1, ":time must be a number"},
    {MAP("invoke", ":f :read :index 9") MAP("ok", ":f :read :index 8"), 2, ":index 8 follows 9"},
    {OBJECT("\"value\":1") OBJECT("\"time_ns\":1"), 2, "all events or none"},
    /* Their meaning. */
    {"0 :invoke :swap 1\n", 1, "the function :swap is unknown"},
    {MAP("invoke", ":value 1"), 1, "has no :f"},
    {MAP("invoke", ":f :write"), 1, "has no :value"},
    {"0 :invoke :cas [1 2 3]\n", 1, "[EXPECTED NEW]"},
    {"0 :invoke :append 1\n", 1, "must be a string"},
    {"0 :invoke :enqueue nil\n", 1, "nil cannot be enqueued"},
    {"0 :invoke :drain nil\n0 :ok :drain 7\n", 2, "must be a list"},
    {"0 :invoke :transfer 3\n", 1, "the value of a transfer"},
    {"0 :invoke :read nil\n0 :ok :read {0 1.5}\n", 2, "a balance must be"},
    {"0 :invoke :read nil\n0 :ok :read {0 1, 0 2}\n", 2, "account 0 appears twice"},
    {WRITE "0 :invoke :add 1\n", 3, "this add does not belong in a history of registers"},
    {WRITE "0 :invoke :txn [[:r 1 nil]]\n", 3, "does not belong"},
    {"0 :invoke :add :a\n1 :invoke :read nil\n1 :ok :read 1\n", 3, "in a history of a set"},
    {"0 :invoke :txn [[:r 1 nil 2]]\n", 1, "a micro-operation must be"},
    {"0 :invoke :txn [[:w 1 1]]\n0 :info :txn [[:w 1 2]]\n", 2, "other operations"},
    {"0 :invoke :txn [[:w 1 1]]\n0 :ok :txn [[:w 1 1] [:r 2 7]]\n", 2, "other operations"},
    {DONE MAP("invoke", ":f :read :key 1"), 3, "must have a :key"},
    {WRITE "0 :invoke :read [7 nil]\n", 3, "all values or none"},
    {"0 :invoke :write [7 1]\n1 :invoke :read nil\n", 2, "names no key"},
    {"0 :invoke :read [7 nil]\n0 :ok :read [8 1]\n", 2, "key of the invocation"},
    {"0 :invoke :add [7 1]\n1 :invoke :read nil\n1 :ok :read [7 #{1}]\n", 2, "names no key"},
    {"0 :invoke :acquire :a\n1 :invoke :release :b\n", 2, "to name an object"},
    /* Sever's own format. */
    {OURS(0, "invoke", "write", "k", "1") OURS(1, "invoke", "add", "k", "1"), 2, "does not belong"},
    {OURS(0, "invoke", "write", "k", "1") FINAL, 2, "\"final\" line does not belong"},
    {OURS(0, "invoke", "add", "a", "1") OURS(1, "invoke", "add", "b", "1") FINAL, 2, "one key"},
    {OURS(0, "invoke", "add", "set", "1") FINAL FINAL, 3, "final"},
};

static void invalid_histories_are_refused_with_line_and_reason(void **state)
{
    (void)state;
    size_t wrong = 0;
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        struct history_file file;
        struct error error = {0};
        char place[16];
        snprintf(place, sizeof(place), "h:%u", refusals[i].line);
        if (read_all(refusals[i].text, &file, &error) != -EINVAL ||
            strcmp(error.place, place) != 0 || !strstr(error.message, refusals[i].reason)) {
            print_message("%s\nexpected %s: %s\ngot %s: %s\n", refusals[i].text, place,
                          refusals[i].reason, error.place, error.message);
            wrong++;
        }
        history_file_free(&file);
    }
    assert_int_equal(wrong, 0);
}

static void annotations_and_log_messages_are_accepted(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum history_kind kind;
        struct history_counts counts;
    } files[] = {
        {DONE MAP("invoke", ":f :read :node \"n2\" :index 7 :debug {} :final? true") MAP(
             "info", ":f :read :error :txn-conflict :exception {:via [#object[A 0x1]]} :tries 2"),
         HISTORY_KIND_REGISTERS,
         {.total = 2, .checked = 1, .unanswered_reads = 1}},
        {"0\t:invoke\t:write\t1\n0\t:fail\t:write\t:timed-out\tan error {\n  of two lines\n"
         ":nemesis\t:info\t:transfer\t#object[\n" WRITE,
         HISTORY_KIND_REGISTERS,
         {.total = 3, .checked = 1, .failed = 1, .nemesis = 1}},
        {"INFO jepsen.util: Waiting\n" LOG "  {:process 0, :type :ok, :f :write, :value 1}\n",
         HISTORY_KIND_REGISTERS,
         {.total = 1, .checked = 1}},
        {"0 :invoke :transfer {:from 0 :to 1 :amount 3}\n0 :fail :transfer [:negative 0 -1]\n",
         HISTORY_KIND_BANK,
         {.total = 1, .failed = 1}},
        {"0 :invoke :read nil\n0 :ok :read #{}\n0 :invoke :add 1\n0 :ok :add 1\n",
         HISTORY_KIND_SET,
         {.total = 2, .checked = 1, .after_last_read = 1}},
        {"0 :invoke :put [1 2]\n", HISTORY_KIND_REGISTERS, {.total = 1, .checked = 1}},
        {"0 :invoke :put [1 \":txn\"]\n", HISTORY_KIND_STRINGS, {.total = 1, .checked = 1}},
        {OURS(0, "invoke", "add", "a", "1") OURS(1, "invoke", "add", "b", "1"),
         HISTORY_KIND_COUNTER,
         {.total = 2, .checked = 2}},
        {"w(0,1,1,1)\nw(0,2,1,-1)\n",
         HISTORY_KIND_TRANSACTIONS,
         {.total = 2, .checked = 1, .failed = 1}},
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct history_file file;
        struct error error = {0};
        if (read_all(files[i].text, &file, &error))
            fail_msg("%s\n%s: %s", files[i].text, error.place, error.message);
        assert_int_equal(file.kind, files[i].kind);
        assert_memory_equal(&file.counts, &files[i].counts, sizeof(file.counts));
        history_file_free(&file);
    }
}

static void values_are_compared_by_their_meaning(void **state)
{
    (void)state;
    static const struct {
        const char *text; /* Two values. */
        bool equal;
    } pairs[] = {{"#{1 2} #{2 1}", true},
                 {"{:a 1 :b 2} {:b 2, :a 1}", true},
                 {"[1 2] (1 2N)", true},
                 {"\"\\u00e4\" \"\xc3\xa4\"", true},
                 {"[1 2] [2 1]", false},
                 {"\"\\ud83d\\ude00\" \"\xf0\x9f\x98\x80\"", true},
                 {"1 \"1\"", false},
                 {":a \":a\"", false},
                 {"\"\xfe\" \"\xff\"", false},
                 {"{[1] 2} {[2] 2}", false},
                 {"[\"a b\"] [\"a\" \"b\"]", false},
                 {"\"a\" -9100000000000000000", false}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        struct edn_reader reader = {.at = pairs[i].text, .end = strchr(pairs[i].text, '\0')};
        struct names names = {0};
        struct edn a, b;
        assert_true(edn_read(&reader, &a));
        assert_true(edn_read(&reader, &b));
        assert_int_equal(edn_equal(a, b), pairs[i].equal);
        assert_int_equal(names_number(&names, a) == names_number(&names, b), pairs[i].equal);
        names_free(&names);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invalid_histories_are_refused_with_line_and_reason),
        cmocka_unit_test(annotations_and_log_messages_are_accepted),
        cmocka_unit_test(values_are_compared_by_their_meaning),
    };
    return cmocka_run_group_tests_name("history/file", tests, NULL, NULL);
}
