/* `sever check` as a command: which files it reads, its bounds and its exit codes. */
#include <ctype.h>
#include <sys/stat.h>

#include "tests/integration/lib/sever.h"

static void write_history(const char *name, const char *content)
{
    char path[256];
    FILE *file = fopen(path_of(path, sizeof(path), name, ""), "w");
    assert_non_null(file);
    fputs(content, file);
    assert_int_equal(fclose(file), 0);
}

/* Runs `sever check [option] NAME`, and checks the exit code and a part of the output. */
static void expect(const char *option, const char *name, int code, const char *reported)
{
    char path[256];
    struct text output = {0};
    const char *argv[5] = {sever, "check"};
    size_t count = 2;
    if (option)
        argv[count++] = option;
    argv[count] = path_of(path, sizeof(path), name, "");
    expect_code(child_run(argv, NULL, NULL, &output), code, &output);
    if (!strstr(text_get(&output), reported))
        fail_msg("not told: %s\n%s", reported, text_get(&output));
    text_free(&output);
}

#define OURS(time, process, type, f, value)                                                        \
    "{\"time_ns\":" #time ",\"process\":" #process ",\"type\":\"" type "\",\"f\":\"" f             \
    "\",\"key\":\"k\",\"value\":" value "}\n"

static void the_content_decides_the_format(void **state)
{
    (void)state;
    static const char jepsen[] = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n"
                                 "1\t:invoke\t:read\tnil\n1\t:ok\t:read\t1\n";
    static const char *const ours[] = {"history.jsonl", "ours.txt", "ours.edn", "ours.log"};
    write_history("history.txt", jepsen);
    expect(NULL, "history.txt", PASS, "history.txt: pass: 2 operations\n");
    write_history("history.edn", "{:process 0 :type :invoke :f :write :value 1}\n"
                                 "{:process 0 :type :ok :f :write :value 1}\n"
                                 "{:process 1 :type :invoke :f :read}\n"
                                 "{:process 1 :type :ok :f :read :value nil}\n");
    expect(NULL, "history.edn", FAIL, "history.edn: fail: 2 operations");
    expect(NULL, "history.edn", FAIL, " event 1 ");
    expect(NULL, "history.edn", FAIL, " event 4\n");
    /* The file name does not matter. */
    for (size_t i = 0; i < sizeof(ours) / sizeof(ours[0]); i++) {
        write_history(ours[i],
                      OURS(1, 0, "invoke", "write", "1") OURS(2, 0, "ok", "write", "1")
                          OURS(3, 1, "invoke", "read", "null") OURS(4, 1, "ok", "read", "1"));
        expect(NULL, ours[i], PASS, ": pass: 2 operations\n");
    }
    write_history("jepsen.jsonl", jepsen);
    expect(NULL, "jepsen.jsonl", PASS, "jepsen.jsonl: pass: 2 operations\n");
}

static void transactions_are_checked_against_a_model(void **state)
{
    (void)state;
    static const char *const reported[] = {
        "skew.edn: fail: 2 transactions, strict-serializable\n",
        "T1 precedes T2 because T1 read y without the 1 that T2 appended; but T2 precedes T1"};
    write_history("skew.edn",
                  "{:process 0 :type :invoke :f :txn :value [[:append :x 1] [:r :y nil]]}\n"
                  "{:process 1 :type :invoke :f :txn :value [[:append :y 1] [:r :x nil]]}\n"
                  "{:process 0 :type :ok :f :txn :value [[:append :x 1] [:r :y []]]}\n"
                  "{:process 1 :type :ok :f :txn :value [[:append :y 1] [:r :x []]]}\n");
    for (size_t i = 0; i < 2; i++)
        expect(NULL, "skew.edn", FAIL, reported[i]);
    expect("--model=snapshot-isolation", "skew.edn", UNKNOWN,
           ": unknown: 2 transactions, snapshot");
    expect("--model=snapshot", "skew.edn", CANNOT_RUN, "use one of read-uncommitted, ");
    write_history("sessions.txt", "w 0 1\n=====\nr 0 1\n");
    expect(NULL, "sessions.txt", PASS, "sessions.txt: pass: 2 transactions, strict-serializable\n");
}

/* Two sessions with a transaction each: one writes 5 to key 7, the other reads it. */
static void write_bincode(bool committed, off_t lacking)
{
    const struct {
        uint64_t number;
        size_t bytes;
    } fields[] = {{1, 8},         {2, 8}, {1, 8}, {1, 8}, {1, 8}, {1, 8}, {'x', 1}, {0, 8},
                  {0, 8},         {2, 8}, {1, 8}, {1, 8}, {1, 1}, {7, 8}, {5, 8},   {1, 1},
                  {committed, 1}, {1, 8}, {1, 8}, {0, 1}, {7, 8}, {5, 8}, {1, 1},   {1, 1}};
    char path[256];
    FILE *file = fopen(path_of(path, sizeof(path), "history.bincode", ""), "w");
    assert_non_null(file);
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        for (size_t byte = 0; byte < fields[i].bytes; byte++)
            fputc((int)(fields[i].number >> 8 * byte & 0xff), file);
    off_t length = ftello(file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(truncate(path, length - lacking), 0);
}

static void bincode_is_read(void **state)
{
    (void)state;
    write_bincode(true, 0);
    expect(NULL, "history.bincode", PASS, "pass: 2 transactions");
    write_bincode(false, 0);
    expect(NULL, "history.bincode", FAIL, "G1a");
    write_bincode(true, 3);
    expect(NULL, "history.bincode", CANNOT_RUN, "is truncated");
}

static void dbcop_json_is_checked(void **state)
{
    (void)state;
    write_history(
        "dbcop.json",
        "[[{\"events\":[[\"w\",0,1],[\"r\",1,0]],\"committed\":true}],\n"
        " [{\"events\":[[\"w\",1,1],[\"r\",0,0]],\"committed\":true},\n"
        "  {\"events\":[{\"Read\":{\"variable\":0,\"version\":1}}],\"committed\":true}]]");
    expect("--model=serializable", "dbcop.json", FAIL, "G2-item");
    expect("--model=snapshot-isolation", "dbcop.json", PASS, "pass: 3 transactions");
}

/* Writes capital letters unchanged, and each decimal or lowercase hexadecimal number as 8 bytes. */
static void write_cobra(const char *name, const char *records)
{
    char path[256], *end;
    FILE *file = fopen(path_of(path, sizeof(path), name, ""), "w");
    assert_non_null(file);
    for (const char *at = records; *at; at++) {
        if (isupper((unsigned char)*at))
            fputc(*at, file);
        if (!isdigit((unsigned char)*at))
            continue;
        uint64_t number = strtoull(at, &end, 0);
        for (int shift = 56; shift >= 0; shift -= 8)
            fputc((int)(number >> shift & 0xff), file);
        at = end - 1;
    }
    assert_int_equal(fclose(file), 0);
}

static void a_cobra_directory_is_one_history(void **state)
{
    (void)state;
    static const struct {
        const char *records;
        int code;
        const char *reported;
    } seconds[] = {
        {"S 3 R 1 11 7 99 C 3 S 4 R 2 12 7 99 C 4", PASS, "cobra: pass: 4 transactions"},
        {"S 3 R 2 12 7 99 C 3 S 4 R 1 11 7 99 C 4", FAIL, "cobra: fail: 4 transactions"},
        {"S 3 R 0xbebeebee 0xbebeebee 7 5 R 0xdeadbeef 0xdeadbeef 8 0 C 3 S 4 R 1 11 7 99 C 4",
         PASS, "pass: 4"},
        {"S 3 R 1 11 7 99 R 9 19 8 99 C 3", FAIL, "19"},
        {"S 3 R 1 11 7 99 C 3 S 4 R 9 19 8 99", PASS, "pass: 4"}, /* never committed */
        {"S 3 X", CANNOT_RUN, "cobra/T2.log: Cobra's record at byte 9 must begin with S, W"},
        {"S 3 W 13 7", CANNOT_RUN, "at byte 9 is truncated"},
        {"S 3 C 3 W 13 7 99", CANNOT_RUN, "at byte 18 is outside of a transaction"},
        {"S 3 C 4", CANNOT_RUN, "at byte 9 commits a transaction that is not"},
    };
    char path[256];
    assert_int_equal(mkdir(path_of(path, sizeof(path), "cobra", ""), 0700), 0);
    write_history("cobra/T1.debug", "not a log\n");
    expect(NULL, "cobra", CANNOT_RUN, "cobra: this directory has no history.jsonl");
    write_cobra("cobra/T0.log", "");
    expect(NULL, "cobra", CANNOT_RUN, "cobra: the logs contain no operations");
    write_cobra("cobra/T1.log", "S 1 W 11 7 99 C 1 S 2 W 12 7 99 C 2"); /* one value, twice */
    expect(NULL, "cobra/T1.log", CANNOT_RUN, "name the directory");
    for (size_t i = 0; i < sizeof(seconds) / sizeof(seconds[0]); i++) {
        write_cobra("cobra/T2.log", seconds[i].records);
        expect(NULL, "cobra", seconds[i].code, seconds[i].reported);
    }
}

static void string_append_histories_are_checked(void **state)
{
    (void)state;
    write_history("kv.txt", "{:process 0, :type :invoke, :f :append, :key \"a\", :value \"x\"}\n"
                            "{:process 0, :type :ok, :f :append, :key \"a\", :value \"x\"}\n"
                            "{:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n"
                            "{:process 1, :type :ok, :f :get, :key \"a\", :value \"\"}\n");
    expect(NULL, "kv.txt", FAIL, "kv.txt: fail: 2 operations, key a\n");
    expect(NULL, "kv.txt", FAIL, "line 4 read the string without \"x\", whose append had returned");
}

static void json_output_has_one_object_per_line(void **state)
{
    (void)state;
    static const struct {
        const char *name, *content, *expected;
        int code;
    } files[] = {
        {"good.txt", "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n",
         "{\"verdict\":\"pass\",\"operations\":2,\"model\":\"linearizable\"}", PASS},
        {"bad.jsonl",
         OURS(1, 0, "invoke", "write", "1") OURS(2, 0, "ok", "write", "1")
             OURS(3, 1, "invoke", "read", "null") OURS(4, 1, "ok", "read", "7"),
         "{\"verdict\":\"fail\",\"operations\":2,\"model\":\"linearizable\",\"key\":\"k\","
         "\"reason\":\"c1 read 7, and nobody ever wrote 7.\"}",
         FAIL},
        {"txns.txt", "w 0 1\n=====\nr 0 1\n",
         "{\"verdict\":\"pass\",\"transactions\":2,\"model\":\"strict-serializable\"}", PASS},
        {"none.txt", "0 :invoke :write 1\n",
         "{\"verdict\":\"unknown\",\"operations\":1,\"model\":\"linearizable\","
         "\"reason\":\"not tested: no read or cas could have seen an acknowledged change\"}",
         UNKNOWN},
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[256], printed[512];
        struct text output = {0};
        write_history(files[i].name, files[i].content);
        path_of(path, sizeof(path), files[i].name, "");
        const char *argv[] = {sever, "check", "--json", path, NULL};
        expect_code(child_run(argv, NULL, NULL, &output), files[i].code, &output);
        size_t total = files[i].code == UNKNOWN ? 1 : 2;
        snprintf(printed, sizeof(printed),
                 "{\"file\":\"%s\",%.*s,\"counts\":{\"total\":%zu,\"checked\":%zu,"
                 "\"excluded\":{\"nemesis\":0,\"failed\":0,\"unanswered_reads\":0,\"after_last_"
                 "read\":0}}}\n",
                 path, (int)strlen(files[i].expected) - 2, files[i].expected + 1, total, total);
        assert_string_equal(text_get(&output), printed);
        text_free(&output);
    }
    write_history("broken.jsonl", "{\n");
    expect("--json", "broken.jsonl", CANNOT_RUN, "\"verdict\":\"cannot run\",\"reason\":\"");
}

static void a_counter_without_additions_is_not_a_register(void **state)
{
    (void)state;
    write_history("zero.txt", "0 :invoke :read nil\n0 :ok :read 0\n");
    expect(NULL, "zero.txt", UNKNOWN, "not tested");
    expect("--model=linearizable", "zero.txt", FAIL, "nobody ever wrote 0");
    write_history("five.txt", "0 :invoke :read nil\n0 :ok :read 5\n");
    expect("--json", "five.txt", FAIL, "counter");
    expect("--initial=5", "five.txt", UNKNOWN, "not tested");
}

/* This corresponds to Jepsen's (cas-register 0). */
static void registers_may_begin_with_a_value(void **state)
{
    (void)state;
    write_history("begun.txt", "0 :invoke :read nil\n0 :ok :read 0\n0 :invoke :cas [0 3]\n"
                               "0 :ok :cas [0 3]\n0 :invoke :read nil\n0 :ok :read 3\n");
    expect(NULL, "begun.txt", FAIL, "start with this value, use --initial 0.\n");
    expect("--initial=0", "begun.txt", PASS, "pass: 3 operations");
    expect("--initial=3", "begun.txt", FAIL, "read 0, and nobody ever wrote 0.\n");
    expect("--initial=:empty", "begun.txt", FAIL, "read 0, and nobody ever wrote 0.\n");
    expect("--initial=x", "begun.txt", CANNOT_RUN,
           "--initial: the value must be an integer, not 'x'");
    write_history("stale.txt", "0 :invoke :write 3\n0 :ok :write 3\n"
                               "1 :invoke :read nil\n1 :ok :read 0\n");
    expect("--initial=0", "stale.txt", FAIL, "c1 read 0 after c0's write of 3 had returned, as if");
}

/* Writes a history with too many orders to search: 100 long writes of 8 values, and 60 sequential
 * reads. */
static void write_hard(void)
{
    enum { WRITES = 100, VALUES = 8, READS = 60, OPEN = 300 };
    int begin[WRITES], end[WRITES], value[WRITES];
    uint32_t state = 7; /* A fixed seed makes the history reproducible. */
    struct text text = {0};
    for (int i = 0; i < WRITES; i++) {
        begin[i] = (int)((state = state * 1664525 + 1013904223) >> 16) % (OPEN + 10 * READS) - OPEN;
        end[i] = begin[i] + OPEN / 2 +
                 (int)((state = state * 1664525 + 1013904223) >> 16) % (OPEN * 3 / 2);
        value[i] = (int)((state = state * 1664525 + 1013904223) >> 16) % VALUES;
    }
    for (int now = -OPEN; now < 10 * READS + 2 * OPEN; now++) {
        for (int i = 0; i < WRITES; i++) {
            if (begin[i] == now)
                text_append(&text, "%d :invoke :write %d\n", i, value[i]);
            if (end[i] == now)
                text_append(&text, "%d :ok :write %d\n", i, value[i]);
        }
        if (now >= 0 && now < 10 * READS && now % 10 == 0)
            text_append(&text, "200 :invoke :read nil\n200 :ok :read %d\n",
                        (int)((state = state * 1664525 + 1013904223) >> 16) % VALUES);
    }
    write_history("hard.txt", text_get(&text));
    text_free(&text);
}

static void resource_limits_stop_the_check(void **state)
{
    (void)state;
    write_hard();
    expect("--time=50ms", "hard.txt", UNKNOWN, "ran out of time after ");
    expect("--time=50ms", "hard.txt", UNKNOWN, "ran out of time after ");
    expect("--memory=1MiB", "hard.txt", UNKNOWN, "ran out of 1 MiB ");
    expect("--time=soon", "hard.txt", CANNOT_RUN, "'soon' is not a duration");
    expect("--time=", "hard.txt", CANNOT_RUN, "'' is not a duration");
    expect("--time=0", "hard.txt", CANNOT_RUN, "--time: the value must be more");
    expect("--memory=0", "hard.txt", CANNOT_RUN, "--memory: the value must be more");
    expect("--steps", "hard.txt", CANNOT_RUN, "unknown option --steps");
}

static void a_directory_stands_for_its_history(void **state)
{
    (void)state;
    char path[256];
    assert_int_equal(mkdir(path_of(path, sizeof(path), "run", ""), 0700), 0);
    write_history("run/history.jsonl",
                  OURS(1, 0, "invoke", "write", "1") OURS(2, 0, "ok", "write", "1")
                      OURS(3, 1, "invoke", "read", "null") OURS(4, 1, "ok", "read", "1"));
    expect("--model=linearizable", "run", PASS, "run: pass: 2 operations\n");
}

/* Runs a shell script in which $0 is sever, $1 is a file that exceeds a bound, and $2 passes. */
static void expect_unknown_then_pass(const char *script, const char *name, const char *reason)
{
    char first[256], second[256];
    struct text output = {0};
    write_history("small.txt",
                  "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1\n");
    const char *argv[] = {"sh",
                          "-c",
                          script,
                          sever,
                          path_of(first, sizeof(first), name, ""),
                          path_of(second, sizeof(second), "small.txt", ""),
                          NULL};
    expect_code(child_run(argv, NULL, NULL, &output), UNKNOWN, &output);
    if (!strstr(text_get(&output), reason) || !strstr(text_get(&output), "\"verdict\":\"pass\""))
        fail_msg("expected %s and then a pass:\n%s", reason, text_get(&output));
    text_free(&output);
}

static void resource_limits_also_cover_reading_the_file(void **state)
{
    (void)state;
    char path[256];
    /* Nobody opens the pipe for writing, so reading it never ends. */
    assert_int_equal(mkfifo(path_of(path, sizeof(path), "pipe", ""), 0600), 0);
    expect("--time=20ms", "pipe", UNKNOWN, "unknown: ran out of time after 20ms while reading");
    write_history("huge", "");
    assert_int_equal(truncate(path_of(path, sizeof(path), "huge", ""), 1 << 30), 0);
    expect_unknown_then_pass(
        "exec \"$0\" check --json --memory 32MiB \"$1\" \"$2\"", "huge",
        "\"verdict\":\"unknown\",\"reason\":\"ran out of 32 MiB of memory while reading");
/* Sanitizers reserve too much memory. */
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    expect_unknown_then_pass(
        "ulimit -v 200000; exec \"$0\" check --json \"$1\" \"$2\"", "huge",
        "\"verdict\":\"unknown\",\"reason\":\"ran out of memory while reading");
#endif
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_content_decides_the_format),
        cmocka_unit_test(transactions_are_checked_against_a_model),
        cmocka_unit_test(bincode_is_read),
        cmocka_unit_test(dbcop_json_is_checked),
        cmocka_unit_test(a_cobra_directory_is_one_history),
        cmocka_unit_test(string_append_histories_are_checked),
        cmocka_unit_test(json_output_has_one_object_per_line),
        cmocka_unit_test(registers_may_begin_with_a_value),
        cmocka_unit_test(a_counter_without_additions_is_not_a_register),
        cmocka_unit_test(resource_limits_stop_the_check),
        cmocka_unit_test(resource_limits_also_cover_reading_the_file),
        cmocka_unit_test(a_directory_stands_for_its_history),
    };
    return cmocka_run_group_tests_name("integration/check", tests, sever_set_up, sever_tear_down);
}
