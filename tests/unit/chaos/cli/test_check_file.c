/* The verdicts of `sever check` on small histories of every kind, with and without options. */
#include "tests/unit/chaos/cli/lib_check.h"

#define BY(process, type, f, called, result)                                                       \
    #process " :invoke :" f " " called "\n" #process " :" type " :" f " " result "\n"
#define DO(f, value) BY(0, "ok", f, value, value)
#define OPEN(process, f, value) BY(process, "info", f, value, value)
#define GOT(f, result) BY(0, "ok", f, "nil", result)
#define READ(result) GOT("read", result)
#define READ_KEY(key, result) BY(0, "ok", "read", "[" key " nil]", "[" key " " result "]")
#define MOVE "{:from 0 :to 1 :amount 5}"
#define TXN(process, called, result) BY(process, "ok", "txn", called, result)
#define WRITES(process, value) TXN(process, value, value)
#define MAP(process, type, rest) "{:process " #process " :type :" type " " rest "}\n"
#define MAPS(process, called, result) MAP(process, "invoke", called) MAP(process, "ok", result)
#define WRITE_AT(from, to)                                                                         \
    MAPS(0, ":f :write :value 1 :time " #from, ":f :write :value 1 :time " #to)
#define READ_AT(from, to, value)                                                                   \
    MAPS(1, ":f :read :time " #from, ":f :read :value " value " :time " #to)

#define PASS VERDICT_PASS
#define FAIL VERDICT_FAIL
#define UNKNOWN VERDICT_UNKNOWN
#define REFUSED VERDICT_CANNOT_RUN

struct example {
    const char *text;
    enum verdict_outcome outcome;
    const char *output_part; /* A part of the output, or NULL. */
    struct check_options options;
};

static void check_examples(const struct example *examples, size_t count)
{
    size_t wrong = 0;
    for (const struct example *example = examples; example < examples + count; example++) {
        struct check_outcome outcome = check_text(example->text, example->options);
        struct check_result finding = outcome.finding;
        struct text output = {0};
        text_append(&output, "%s\n%s%s", finding.summary, text_get(&finding.explanation),
                    outcome.error.message);
        if (cli_check_exit_code(&outcome) != example->outcome ||
            (example->output_part && !strstr(text_get(&output), example->output_part))) {
            print_message("%sexpected %s, got %s: %s\n", example->text,
                          verdict_outcome_name(example->outcome),
                          verdict_outcome_name(cli_check_exit_code(&outcome)), text_get(&output));
            wrong++;
        }
        text_free(&output);
        check_result_free(&finding);
    }
    assert_int_equal(wrong, 0);
}
#define CHECK(examples) check_examples(examples, sizeof(examples) / sizeof((examples)[0]))

static void register_and_lock_histories_get_the_expected_verdicts(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {DO("write", "\"a\"") READ("\"a\""), PASS, NULL, {0}},
        {DO("write", "\"a\"") DO("write", ":b") READ("\"a\""), FAIL, "read \"a\"", {0}},
        {DO("write", "1") DO("write", "nil") READ("nil"), PASS, NULL, {0}},
        {DO("write", "1") DO("write", "nil") READ("1"), FAIL, NULL, {0}},
        {OPEN(0, "write", "1") DO("write", "2") READ("2") READ("1"), PASS, NULL, {0}},
        {DO("write", "1") BY(0, "fail", "write", "2", "2 :txn-conflict") READ("1"),
         PASS,
         NULL,
         {0}},
        {DO("write", "[1 5]") DO("write", "[\"1\" 6]") READ_KEY("1", "6"), FAIL, NULL, {0}},
        {MAPS(0, ":f :write :key :a :value 1", ":f :write")
             MAPS(0, ":f :write :key :b :value 2", ":f :write")
                 MAPS(0, ":f :read :key :a", ":f :read :value 2"),
         FAIL,
         "key :a",
         {0}},
        {MAPS(0, ":f :write :value 1", ":f :write") MAPS("1", ":f :read", ":f :read :value 7"),
         FAIL,
         NULL,
         {0}},
        {MAPS(0, ":f :write :value 1", ":f :write") MAPS("reader", ":f :read", ":f :read :value 7"),
         FAIL,
         NULL,
         {0}},
        {MAPS(0, ":f :write :value 1 :shard 1", ":f :write")
             MAPS(0, ":f :read", ":f :read :value 1"),
         PASS,
         NULL,
         {.ignored_fields = {"shard"}, .ignored_count = 1}},
        {DO("acquire", "nil") DO("release", "nil") DO("acquire", "nil"), PASS, "3 operations", {0}},
        {DO("acquire", "nil") DO("acquire", "nil"), FAIL, NULL, {0}},
        {DO("acquire", "[1 nil]") DO("acquire", "[2 nil]") DO("release", "[1 nil]"),
         PASS,
         NULL,
         {0}},
    };
    CHECK(examples);
}

static void a_verdict_must_hold_for_both_event_order_and_timestamps(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {WRITE_AT(10, 20) READ_AT(19, 30, "1"), PASS, NULL, {0}},
        {WRITE_AT(10, 20) READ_AT(19, 30, "7"), FAIL, NULL, {0}},
        {WRITE_AT(10, 20) READ_AT(1, 2, "1"), REFUSED, "pass by order, fail by :time", {0}},
        {READ_AT(30, 40, "nil") WRITE_AT(10, 20) READ_AT(50, 60, "1"),
         REFUSED,
         "pass by order",
         {0}},
        {WRITE_AT(10, 20) READ_AT(1, 2, "1"),
         PASS,
         NULL,
         {.ignored_fields = {"time"}, .ignored_count = 1}},
    };
    CHECK(examples);
}

static void set_queue_and_counter_histories_get_the_expected_verdicts(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {DO("add", "2") DO("add", "2") READ("4"), PASS, NULL, {0}},
        {DO("add", "2") DO("add", "2") READ("2"), FAIL, NULL, {0}},
        {DO("add", "2"), UNKNOWN, "not tested", {0}},
        {DO("add", "3") DO("add", "-1") READ("2"), PASS, NULL, {0}},
        {DO("add", "[0 1]") DO("add", "[1 2]") READ_KEY("0", "1"), PASS, "on 2 keys", {0}},
        {DO("add", "[0 1]") DO("add", "[1 2]") READ_KEY("0", "1") READ_KEY("1", "3"),
         FAIL,
         "key 1",
         {0}},
        {READ("nil") DO("add", "1") DO("add", "2") READ("#{1 2}"), PASS, NULL, {0}},
        {DO("add", "1") DO("add", "2") READ("[1 2]") READ("[2]"), FAIL, NULL, {0}},
        {DO("add", "\"a\"") DO("add", "nil") READ("[\"a\"]"), FAIL, NULL, {0}},
        {DO("add", "1") "1 :invoke :read nil\n" DO("add", "2") "1 :ok :read [1]\n",
         PASS,
         NULL,
         {0}},
        {DO("add", "1") READ("[1 2]") DO("add", "2"), FAIL, "1 operations began after", {0}},
        {DO("add", "1") DO("add", "1") READ("#{1}"), PASS, NULL, {0}},
        {DO("add", "3") BY(0, "fail", "add", "3", "3") READ("#{3}"), PASS, NULL, {0}},
        {DO("add", "0") OPEN(1, "add", "1") READ("#{0 1}") READ("#{0}"), FAIL, NULL, {0}},
        {DO("add", "1") DO("remove", "1") READ("#{1}"), FAIL, NULL, {0}},
        {DO("add", "[7 1]") READ_KEY("7", "#{1}") DO("add", "[8 1]"), UNKNOWN, "key 8", {0}},
        {DO("enqueue", "1") DO("enqueue", "2") GOT("dequeue", "1") GOT("drain", "[2]"),
         PASS,
         NULL,
         {0}},
        {DO("enqueue", "1") GOT("drain", "[]"), FAIL, NULL, {0}},
        {DO("enqueue", "1") GOT("drain", "[]") "1 :invoke :drain nil\n", UNKNOWN, NULL, {0}},
        {DO("enqueue", "1") DO("enqueue", "1") GOT("dequeue", "99") GOT("drain", "[1]"),
         FAIL,
         NULL,
         {0}},
        {DO("enqueue", "1") GOT("dequeue", "99"), FAIL, NULL, {0}},
        {GOT("generate", "\"a\"") GOT("generate", "\"b\""), PASS, NULL, {0}},
        {GOT("generate", "\"a\"") GOT("generate", "\"a\""), FAIL, NULL, {0}},
    };
    CHECK(examples);
}

static void bank_histories_get_the_expected_verdicts(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {READ("{0 10, 1 0}") DO("transfer", MOVE) READ("{0 5, 1 5}"), PASS, NULL, {0}},
        {READ("[10 0]") DO("transfer", MOVE) READ("[5 0]"), FAIL, NULL, {0}},
        {READ("{0 50, 1 50}") DO("transfer", MOVE) READ("{0 45}"), FAIL, NULL, {0}},
        {READ("{0 100}") DO("transfer", MOVE) READ("{0 95, 1 10}"), FAIL, NULL, {0}},
        {READ("{0 2, 1 8}") DO("transfer", MOVE) READ("{0 -3, 1 13}"), FAIL, NULL, {0}},
        {READ("{0 2, 1 8}") DO("transfer", MOVE) READ("{0 -3, 1 13}"),
         PASS,
         NULL,
         {.negative_balances = true}},
        {DO("transfer", MOVE) READ("{0 5, 1 15}"),
         FAIL,
         NULL,
         {.has_initial = true, .initial = 20}},
    };
    CHECK(examples);
}

#define FRACTURED                                                                                  \
    WRITES(0, "[[:append :x 1] [:append :y 1]]")                                                   \
    WRITES(1, "[[:append :y 2]]")                                                                  \
    TXN(2, "[[:r :x nil] [:r :y nil]]", "[[:r :x nil] [:r :y [1 2]]]")

static void transaction_histories_get_the_expected_verdicts(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {WRITES(0, "[[:append 1 \"a\"]]") TXN(0, "[[:r 1 nil]]", "[[:r 1 [\"a\"]]]"),
         PASS,
         NULL,
         {0}},
        {WRITES(0, "[[:w 1 5]]") TXN(0, "[[:r \"1\" nil]]", "[[:r \"1\" 5]]"), FAIL, NULL, {0}},
        {WRITES(0, "[7 [[:w 1 5]]]") TXN(0, "[8 [[:r 1 nil]]]", "[8 [[:r 1 5]]]"),
         FAIL,
         "key 8",
         {0}},
        {BY(1, "info", "txn", "[[:r :x nil] [:w :y 1]]", "[[:r :x 9] [:w :y 1]]")
             TXN(0, "[[:r :y nil]]", "[[:r :y 1]]"),
         FAIL,
         NULL,
         {0}},
        {WRITES(0, "[[:append :x 1] [:append :x 2]]") WRITES(0, "[[:append :x 3]]")
             TXN(0, "[[:r :x nil]]", "[[:r :x [2 1 3]]]"),
         FAIL,
         NULL,
         {0}},
        {FRACTURED, FAIL, NULL, {.model_name = "read-atomic"}},
        {FRACTURED, FAIL, NULL, {.model_name = "causal"}},
        {WRITES(0, "[[:w :x 1]]")
             TXN(1, "[[:w :x 2] [:r :x nil] [:r :x nil]]", "[[:w :x 2] [:r :x 1] [:r :x 2]]"),
         FAIL,
         "internal",
         {.model_name = "read-committed"}},
        {"{:process 0 :type :ok :f :write :value [[:w 1 1]]}\n"
         "{:process 1 :type :ok :f :write :value [[:w 2 1]]}\n"
         "{:process 2 :type :ok :f :read :value [[:r 1 1] [:r 2 nil]]}\n"
         "{:process 3 :type :ok :f :read :value [[:r 1 nil] [:r 2 1]]}\n",
         FAIL,
         "G-nonadjacent",
         {0}},
    };
    CHECK(examples);
}

#define TWO_FROM_NIL OPEN(1, "cas", "[nil 1]") DO("cas", "[nil 2]") READ("1")
#define FROM_ZERO                                                                                  \
    TXN(0, "[[:r :x nil] [:w :x 1]]", "[[:r :x 0] [:w :x 1]]")                                     \
    TXN(0, "[[:r :x nil]]", "[[:r :x 1]]")
#define STALE DO("write", "1") DO("write", "2") READ("1")

static void options_apply_or_are_refused(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {TWO_FROM_NIL, FAIL, NULL, {.model_name = "strict-serializable"}},
        {TWO_FROM_NIL, FAIL, NULL, {.model_name = "serializable"}},
        {STALE, FAIL, NULL, {.model_name = "strict-serializable"}},
        {STALE, PASS, NULL, {.model_name = "serializable"}},
        {DO("write", "1") DO("write", "nil") READ("nil"), PASS, NULL, {.model_name = "causal"}},
        {DO("write", "nil") STALE, UNKNOWN, "only for linearizability", {.model_name = "causal"}},
        {READ("0") STALE, PASS, NULL, {.model_name = "serializable", .has_initial = true}},
        {READ("nil") STALE, FAIL, NULL, {.model_name = "serializable", .has_initial = true}},
        {FROM_ZERO, FAIL, NULL, {0}},
        {FROM_ZERO, PASS, NULL, {.has_initial = true}},
        {DO("add", "1") READ("11"), PASS, NULL, {.has_initial = true, .initial = 10}},
        {DO("add", "1") READ("1"), FAIL, NULL, {.has_initial = true, .initial = 10}},
        {DO("add", "1") READ("1"), REFUSED, "--model causal does not", {.model_name = "causal"}},
        {DO("add", "1") READ("#{1}"), REFUSED, "history of a set", {.has_initial = true}},
        {DO("put", "\"a\""), REFUSED, "history of strings", {.has_initial = true}},
        {DO("acquire", "nil"), REFUSED, "history of a lock", {.model_name = "causal"}},
        {FRACTURED, REFUSED, "transactions on lists", {.has_initial = true}},
        {"w(0,1,1,1)\n", REFUSED, "in this format", {.has_initial = true, .initial = 5}},
        {STALE, REFUSED, "--negative-balances does not", {.negative_balances = true}},
    };
    CHECK(examples);
}

#define EVENT(process, type, rest) #process " :" type " :" rest "\n"
#define OWN(time, type, f, value, rest)                                                            \
    "{\"time_ns\":" #time ",\"process\":0,\"type\":\"" type "\",\"f\":\"" f                        \
    "\",\"key\":\"k\",\"value\":" value rest "}\n"
#define OWN_TABLES(first, second)                                                                  \
    OWN(1, "invoke", "write", "1", ",\"table\":" #first)                                           \
    OWN(2, "ok", "write", "1", "")                                                                 \
    OWN(3, "invoke", "read", "null", ",\"table\":" #second) OWN(4, "ok", "read", "1", "")
#define ANNOTATED(first, second)                                                                   \
    MAPS(0, ":f :write :value 1", ":f :write " first)                                              \
    MAPS(0, ":f :read", ":f :read :value 1 " second)
#define GOOD DO("write", "1") READ("1")
#define GOOD_LOG                                                                                   \
    "INFO jepsen.print: 0 :invoke :write 1\nINFO jepsen.print: 0 :ok :write 1\n"                   \
    "INFO jepsen.print: 0 :invoke :read nil\nINFO jepsen.print: 0 :ok :read 1\n"
#define AFTER_ERROR GOOD BY(2, "fail", "read", "nil", "nil :refused")

static void input_that_may_affect_the_verdict_is_not_ignored(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {OWN_TABLES(1, 2), REFUSED, ":table differs", {0}},
        {OWN_TABLES(1, 1), PASS, NULL, {0}},
        {OWN_TABLES(1, 2), PASS, NULL, {.ignored_fields = {"table"}, .ignored_count = 1}},
        {OWN_TABLES(1, 1), REFUSED, "cannot be", {.ignored_fields = {"key"}, .ignored_count = 1}},
        {ANNOTATED(":register :a", ":register :b"), REFUSED, ":register differs", {0}},
        {ANNOTATED("", ":result 7"), REFUSED, ":result differs", {0}},
        {ANNOTATED(":commit-ts 4", ":commit-ts 5"), PASS, NULL, {0}},
        {DO("add", "1") BY(nemesis, "ok", "remove", "1", "1") READ("#{1}"),
         REFUSED,
         "nemesis",
         {0}},
        {GOOD EVENT(chaos, "info", "start nil"), PASS, NULL, {0}},
        {GOOD EVENT(-1, "info", "start nil"), PASS, NULL, {0}},
        {GOOD EVENT(chaos, "info", "write 2"), REFUSED, "no invocation", {0}},
        {WRITE_AT(1700000000000000030, 1700000000000000040)
             READ_AT(1700000000000000001, 1700000000000000002, "1"),
         REFUSED,
         "fail by :time",
         {0}},
        {AFTER_ERROR "c1 invoke read nil\nc1 ok read 7\n", REFUSED, "looks like an event", {0}},
        {AFTER_ERROR "[" MAP(1, "invoke", ":f :read"), REFUSED, "looks like an event", {0}},
        {GOOD_LOG "INFO my.logger: \"a\" :invoke :read nil\n", REFUSED, "looks like an event", {0}},
        {GOOD_LOG "INFO jepsen.print: :a :call :read nil\n", REFUSED, "the type must be", {0}},
        {DO("write", "12") "0 :invoke :read nil\n0 :ok :read 1", FAIL, "was truncated", {0}},
    };
    CHECK(examples);
}

static void a_pass_needs_a_final_read_of_everything(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {DO("add", "1") DO("add", "2") EVENT(1, "invoke", "read nil") READ("#{1 2}")
             EVENT(1, "ok", "read #{1}"),
         FAIL,
         "1 of 2",
         {0}},
        {DO("add", "1") EVENT(1, "invoke", "read nil") DO("add", "2") READ("#{1 2}")
             EVENT(1, "ok", "read #{1}"),
         PASS,
         NULL,
         {0}},
        {DO("add", "1") READ("#{1}") DO("add", "2") OPEN(1, "read", "nil"),
         UNKNOWN,
         "no read succeeded",
         {0}},
        {DO("enqueue", "1") GOT("drain", "[1]") DO("enqueue", "2"),
         UNKNOWN,
         "no drain succeeded",
         {0}},
        {DO("enqueue", "1") GOT("drain", "[1]") DO("enqueue", "2") GOT("dequeue", "nil"),
         UNKNOWN,
         NULL,
         {0}},
        {DO("enqueue", "1") GOT("drain", "[1]") DO("enqueue", "2") GOT("dequeue", "2"),
         PASS,
         NULL,
         {0}},
        {DO("enqueue", "1") GOT("drain", "[1]") DO("enqueue", "2") GOT("drain", "[2]"),
         PASS,
         NULL,
         {0}},
        {DO("enqueue", "1") GOT("drain", "[1 2]") DO("enqueue", "2") GOT("drain", "[]"),
         FAIL,
         NULL,
         {0}},
        {DO("enqueue", "1") BY(1, "info", "drain", "nil", "[1 99]"), FAIL, "unexpected", {0}},
        {READ("{7 5, 8 5}") DO("transfer", MOVE) READ("{7 5, 8 5}"), UNKNOWN, "account 0", {0}},
        {READ("{}") DO("transfer", MOVE) READ("{}"), UNKNOWN, "account 0", {0}},
    };
    CHECK(examples);
}

#define INITIAL(kind, text)                                                                        \
    {                                                                                              \
        .has_initial = true, .initial_value = { text, sizeof(text) - 1, kind, false }              \
    }
#define OPEN_READER(called)                                                                        \
    WRITES(0, "[[:append :y 1] [:append :z 1]]")                                                   \
    BY(1, "info", "txn", "[[:r :y " called "] [:r :z nil] [:r :z nil] [:append :x 1]]",            \
       "[[:r :y []] [:r :z [1]] [:r :z nil] [:append :x 1]]")                                      \
    TXN(2, "[[:r :x nil]]", "[[:r :x [1]]]")

static void values_need_not_be_integers(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {READ("\"a\"") DO("write", "\"b\"") READ("\"b\""), PASS, NULL,
         INITIAL(EDN_STRING, "\"a\"")},
        {GOT("get", "\"a\"") DO("put", "\"b\"") GOT("get", "\"a\""), FAIL, NULL,
         INITIAL(EDN_STRING, "\"a\"")},
        {TXN(0, "[[:r :x nil] [:w :x :b]]", "[[:r :x :a] [:w :x :b]]")
             TXN(0, "[[:r :x nil]]", "[[:r :x :b]]"),
         PASS, NULL, INITIAL(EDN_WORD, ":a")},
        {DO("add", "1") READ("1"), REFUSED, "not an integer", INITIAL(EDN_WORD, ":a")},
        {WRITES(0, "[[:a 2] [[:w 1 5]]]") TXN(0, "[[:a 2] [[:r 1 nil]]]", "[[:a 2] [[:r 1 5]]]"),
         PASS,
         NULL,
         {0}},
        {OPEN_READER("nil"), FAIL, NULL, {.model_name = "read-atomic"}},
        {OPEN_READER("[]"), PASS, NULL, {.model_name = "read-atomic"}},
    };
    CHECK(examples);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(register_and_lock_histories_get_the_expected_verdicts),
        cmocka_unit_test(a_verdict_must_hold_for_both_event_order_and_timestamps),
        cmocka_unit_test(set_queue_and_counter_histories_get_the_expected_verdicts),
        cmocka_unit_test(bank_histories_get_the_expected_verdicts),
        cmocka_unit_test(transaction_histories_get_the_expected_verdicts),
        cmocka_unit_test(options_apply_or_are_refused),
        cmocka_unit_test(input_that_may_affect_the_verdict_is_not_ignored),
        cmocka_unit_test(a_pass_needs_a_final_read_of_everything),
        cmocka_unit_test(values_need_not_be_integers),
    };
    return cmocka_run_group_tests_name("run/check_file", tests, NULL, NULL);
}
