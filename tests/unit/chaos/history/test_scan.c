/* Tests that the fast scanner and the JSON parser agree on every line. scan_line rejects a line
 * with a trailing space, so adding one forces the JSON parser. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"
#include "chaos/history/scan.h"
#include "proxy/base/random.h"

enum { HISTORIES = 400, CHANGES = 50 };

struct reading {
    struct history history;
    struct error error;
    int code;
};

static struct reading read_text(const struct text *text)
{
    struct reading reading = {.code = 0};
    reading.code =
        history_parse(text_get(text), text->length, "h", &reading.history, &reading.error);
    return reading;
}

static struct text with_blanks(const struct text *text)
{
    struct text blanks = {0};
    for (size_t at = 0; at < text->length; at++) {
        if (text->data[at] == '\n')
            text_append_bytes(&blanks, " ", 1);
        text_append_bytes(&blanks, &text->data[at], 1);
    }
    text_append_bytes(&blanks, " ", 1);
    return blanks;
}

static bool same_operation(const struct history_operation *a, const struct history_operation *b)
{
    return a->process == b->process && a->client == b->client && a->function == b->function &&
           a->outcome == b->outcome && strcmp(a->key, b->key) == 0 &&
           strcmp(a->node, b->node) == 0 && a->value == b->value && a->expected == b->expected &&
           a->invoke_ns == b->invoke_ns && a->return_ns == b->return_ns &&
           a->settled_ns == b->settled_ns && strcmp(a->reason, b->reason) == 0;
}

/* Returns whether the text is valid. */
static bool check_both_ways(const struct text *text)
{
    struct text blanks = with_blanks(text);
    struct reading one = read_text(text), other = read_text(&blanks);
    bool same = one.code == other.code && strcmp(one.error.place, other.error.place) == 0 &&
                one.history.count == other.history.count;
    for (size_t i = 0; same && i < one.history.count; i++)
        same = same_operation(&one.history.operations[i], &other.history.operations[i]);
    if (!same)
        fail_msg("%s: \"%s\", by JSON %s: \"%s\", of:\n%s", one.error.place, one.error.message,
                 other.error.place, other.error.message, text_get(text));
    history_free(&one.history);
    history_free(&other.history);
    text_free(&blanks);
    return one.code == 0;
}

static size_t below(struct random_stream *random, size_t bound)
{
    return (size_t)random_below(random_next(random), bound);
}

/* ---- random histories ---- */

/* The numbers have any length, so some are too long for the fast path. */
static int64_t random_number(struct random_stream *random)
{
    return (int64_t)(random_next(random) >> below(random, 64)) * (below(random, 4) ? 1 : -1);
}

static int64_t random_number_or_nil(struct random_stream *random)
{
    return below(random, 4) ? random_number(random) : HISTORY_NIL;
}

static struct history_operation random_operation(struct random_stream *random, uint32_t process,
                                                 uint64_t begin_ns)
{
    static const char *const keys[] = {"k1", "k1", "k", "", "a\"b", "\xc3\xa9"};
    static const char *const reasons[] = {"", "timeout", "CLUSTERDOWN {1}", "a\\b", "\xc2\xb1 1"};
    struct history_operation operation = {.process = process,
                                          .client = below(random, 2) ? process : process % 3,
                                          .function = (enum history_function)below(random, 4),
                                          .outcome = (enum history_outcome)below(random, 4),
                                          .value = random_number(random),
                                          .invoke_ns = begin_ns,
                                          .settled_ns = begin_ns + below(random, 5)};
    if (operation.function == HISTORY_CAS)
        operation.expected = random_number_or_nil(random);
    else if (operation.outcome == HISTORY_MISMATCH)
        operation.outcome = HISTORY_OK;
    if (operation.function == HISTORY_READ)
        operation.value =
            operation.outcome == HISTORY_OK ? random_number_or_nil(random) : HISTORY_NIL;
    operation.return_ns =
        operation.outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : operation.settled_ns;
    snprintf(operation.key, sizeof(operation.key), "%s", keys[below(random, 6)]);
    snprintf(operation.node, sizeof(operation.node), "n%u", process);
    if (operation.outcome != HISTORY_MISMATCH)
        snprintf(operation.reason, sizeof(operation.reason), "%s", reasons[below(random, 5)]);
    return operation;
}

/* There are three clients, and each continues as a new process after an unknown outcome. */
static struct history random_history(struct random_stream *random)
{
    struct history history = {0};
    uint32_t process = 0;
    for (int client = 0; client < 3; client++, process++) {
        uint64_t now_ns = below(random, 5);
        for (int i = 0; i < 3; i++) {
            struct history_operation operation = random_operation(random, process, now_ns);
            history_add(&history, &operation);
            process += operation.outcome == HISTORY_UNKNOWN;
            now_ns = operation.settled_ns;
        }
    }
    history_sort(&history);
    return history;
}

/* One byte is changed, removed or doubled. */
static struct text changed(const struct text *text, struct random_stream *random)
{
    static const char likely[] = "\"\\,:{}[]0123456789-. \n\tenr";
    struct text result = {0};
    size_t at = below(random, text->length);
    char byte =
        below(random, 8) ? likely[below(random, sizeof(likely) - 1)] : (char)below(random, 256);
    text_append_bytes(&result, text->data, at);
    switch (below(random, 4)) {
    case 0:
        break;
    case 1:
        text_append_bytes(&result, &text->data[at], 1);
        text_append_bytes(&result, &text->data[at], 1);
        break;
    default:
        text_append_bytes(&result, &byte, 1);
    }
    text_append_bytes(&result, text->data + at + 1, text->length - at - 1);
    return result;
}

static void scanner_and_json_parser_agree_on_random_lines(void **state)
{
    (void)state;
    struct random_stream random = {.key = 5};
    size_t taken = 0;
    for (int i = 0; i < HISTORIES; i++) {
        struct text text = {0};
        struct history history = random_history(&random);
        history_write(&history, &text);
        assert_true(check_both_ways(&text));
        for (int j = 0; j < CHANGES; j++) {
            struct text other = changed(&text, &random);
            taken += check_both_ways(&other);
            text_free(&other);
        }
        text_free(&text);
        history_free(&history);
    }
    /* If nearly all inputs were refused, or nearly none, the comparison would prove little. */
    assert_compare(taken, >, (size_t)HISTORIES * CHANGES / 10);
    assert_compare(taken, <, (size_t)HISTORIES * CHANGES * 9 / 10);
}

/* ---- single lines ---- */

#define HEAD "{\"time_ns\":1,\"process\":2,"
#define WRITE(value) HEAD "\"type\":\"invoke\",\"f\":\"write\",\"key\":\"k\",\"value\":" value
#define NODE ",\"node\":\"n1\""
#define TEN "abcdefghij"

struct line {
    const char *text;
    bool fast, right;
};

static void check_line(const struct line *line)
{
    struct text text = {0};
    struct scan_line scanned;
    text_append(&text, "%s", line->text);
    if (scan_line(line->text, strlen(line->text), &scanned) != line->fast)
        fail_msg("%s the fast way: %s", line->fast ? "goes not" : "goes", line->text);
    if (check_both_ways(&text) != line->right)
        fail_msg("%s: %s", line->right ? "refused" : "taken", line->text);
    text_free(&text);
}

static void check_lines(const struct line *lines, size_t count)
{
    for (size_t i = 0; i < count; i++)
        check_line(&lines[i]);
}
#define CHECK_LINES(lines) check_lines(lines, sizeof(lines) / sizeof((lines)[0]))

static void written_lines_take_the_fast_path(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {WRITE("7") NODE "}", true, true},
        {WRITE("-7") NODE ",\"client\":9}", true, true},
        {HEAD "\"type\":\"invoke\",\"f\":\"add\",\"key\":\"set\",\"value\":7" NODE "}", true, true},
        {HEAD "\"type\":\"invoke\",\"f\":\"read\",\"key\":\"\",\"value\":null" NODE "}", true,
         true},
        {HEAD "\"type\":\"invoke\",\"f\":\"cas\",\"key\":\"k\",\"value\":[null,4]" NODE "}", true,
         true},
    };
    CHECK_LINES(lines);
}

static void unusual_fields_fall_back_to_the_json_parser(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {WRITE("7") NODE NODE "}", false, false}, /* a duplicate field */
        {WRITE("7") ",\"value\":7" NODE "}", false, false},
        {HEAD HEAD "}", false, false},
        {WRITE("7") NODE ",\"client\":9,\"client\":9}", false, false},
        {WRITE("7") NODE ",\"error\":\"e\",\"error\":\"e\"}", false, false},
        {WRITE("7") NODE ",\"index\":7}", false, true}, /* an unknown field */
        {WRITE("7") ",\"index\":7" NODE "}", false, true},
        {"{\"index\":7,\"time_ns\":1,\"process\":2,\"type\":\"invoke\",\"f\":\"read\",\"key\":"
         "\"k\",\"value\":null" NODE "}",
         false, true},
        {WRITE("7") "}", false, true}, /* without a node */
        {"{\"process\":2,\"time_ns\":1,\"type\":\"invoke\",\"f\":\"read\",\"key\":\"k\",\"value\":"
         "null" NODE "}",
         false, true}, /* in another order */
        {WRITE("7") NODE "} ", false, true},
        {WRITE("7") NODE "}}", false, false},
        {WRITE("7") NODE, false, false},
        {"", false, true},
    };
    CHECK_LINES(lines);
}

static void both_parsers_agree_on_extreme_numbers(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {WRITE("999999999999999999") NODE "}", true, true},
        {WRITE("-999999999999999999") NODE "}", true, true},
        {WRITE("1000000000000000000") NODE "}", false, true},
        {WRITE("9223372036854775807") NODE "}", false, true},
        {WRITE("9223372036854775808") NODE "}", false, false},
        {WRITE("-9223372036854775807") NODE "}", false, true},
        {WRITE("-9223372036854775808") NODE "}", false, false}, /* nil */
        {WRITE("0") NODE "}", true, true},
        {WRITE("-0") NODE "}", true, true},
        {WRITE("07") NODE "}", false, false},
        {WRITE("-") NODE "}", false, false},
        {WRITE("+7") NODE "}", false, false},
        {WRITE("7.0") NODE "}", false, false},
        {WRITE("7e0") NODE "}", false, false},
        {WRITE("") NODE "}", false, false},
        {WRITE("7") NODE ",\"client\":4294967295}", true, true},
        {WRITE("7") NODE ",\"client\":4294967296}", false, false},
        {"{\"time_ns\":9223372036854775807,\"process\":4294967295,\"type\":\"invoke\",\"f\":"
         "\"read\",\"key\":\"k\",\"value\":null" NODE "}",
         false, true},
        {"{\"time_ns\":9223372036854775808,\"process\":2,\"type\":\"invoke\",\"f\":\"read\","
         "\"key\":\"k\",\"value\":null" NODE "}",
         false, false},
    };
    CHECK_LINES(lines);
}

#define READ(key, node)                                                                            \
    HEAD "\"type\":\"invoke\",\"f\":\"read\",\"key\":\"" key "\",\"value\":null,\"node\":\"" node  \
         "\"}"

static void both_parsers_agree_on_long_and_escaped_strings(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {READ(TEN TEN TEN TEN "1234567", "n"), true, true},
        {READ(TEN TEN TEN TEN "12345678", "n"), true, false},
        {READ("k", TEN TEN TEN TEN TEN TEN "123"), true, true},
        {READ("k", TEN TEN TEN TEN TEN TEN "1234"), true, false},
        {READ("k ~", ""), true, true},
        {READ("\\u006b", "n"), false, true},
        {READ("\\\"", "n"), false, true},
        {READ("\\", "n"), false, false},
        {READ("\\u0000", "n"), false, false},
        {READ("\t", "n"), false, false},
        {READ("\xc3\xa9", "n"), false, true},
        {READ("\xc3", "n"), false, false},
        {READ("\x7f", "n"), false, true},
    };
    CHECK_LINES(lines);
}

/* ---- Lines that depend on earlier ones ------------------------------------------------------ */

static void check_pair(const char *second, bool right)
{
    struct text text = {0};
    text_append(&text, "%s\n%s", WRITE("7") NODE "}", second);
    if (check_both_ways(&text) != right)
        fail_msg("%s: %s", right ? "refused" : "taken", text_get(&text));
    text_free(&text);
}

#define END(time, type, f, key, value)                                                             \
    "{\"time_ns\":" time ",\"process\":2,\"type\":\"" type "\",\"f\":\"" f "\",\"key\":\"" key     \
    "\",\"value\":" value NODE

static void a_completion_must_match_its_invocation(void **state)
{
    (void)state;
    check_pair(END("1", "ok", "write", "k", "7") "}", true);
    check_pair(END("1", "ok", "write", "k", "8") "}", false);
    check_pair(END("1", "ok", "write", "k", "null") "}", false);
    check_pair(END("1", "ok", "write", "", "7") "}", false);
    check_pair(END("1", "ok", "write", "kk", "7") "}", false);
    check_pair(END("1", "ok", "write", TEN TEN TEN TEN TEN TEN TEN, "7") "}", false);
    check_pair(END("1", "ok", "add", "k", "7") "}", false);
    check_pair(END("0", "ok", "write", "k", "7") "}", false);
    check_pair(END("1", "info", "write", "k", "8") "}", false);
    check_pair(END("1", "info", "write", "k", "null") "}", true);
    check_pair("{\"time_ns\":1,\"type\":\"final\",\"key\":\"other\",\"value\":[]}", false);
    check_pair(END("1", "fail", "write", "k", "7") ",\"error\":\"" TEN TEN TEN TEN TEN "\"}", true);
    check_pair(END("1", "fail", "write", "k",
                   "7") ",\"error\":\"" TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN "\"}",
               true); /* The reason is truncated. */
    check_pair(WRITE("7") NODE "}", false);
}

static void a_retired_process_cannot_continue(void **state)
{
    (void)state;
    check_pair(END("1", "info", "write", "k", "7") "}\n" WRITE("7") NODE "}", false);
    check_pair(END("1", "info", "write", "k", "7") "}\n" END("1", "ok", "write", "k", "7") "}",
               false);
    check_pair(END("1", "ok", "write", "k", "7") "}\n" END("1", "ok", "write", "k", "7") "}",
               false);
    check_pair(END("1", "ok", "write", "k", "7") "}\n" WRITE("7") NODE "}", true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scanner_and_json_parser_agree_on_random_lines),
        cmocka_unit_test(written_lines_take_the_fast_path),
        cmocka_unit_test(unusual_fields_fall_back_to_the_json_parser),
        cmocka_unit_test(both_parsers_agree_on_extreme_numbers),
        cmocka_unit_test(both_parsers_agree_on_long_and_escaped_strings),
        cmocka_unit_test(a_completion_must_match_its_invocation),
        cmocka_unit_test(a_retired_process_cannot_continue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
