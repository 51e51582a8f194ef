/* Large answers to reads of a set are stored and written as differences. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/history/reads.h"
#include "proxy/base/random.h"

enum { VALUES = 400, READS = 300 };

static void record(struct history *history, const char *node, const int64_t *elements, size_t count)
{
    struct history_operation read = {.function = HISTORY_LIST,
                                     .key = HISTORY_SET_KEY,
                                     .value = HISTORY_NIL,
                                     .invoke_ns = 2 * history->count,
                                     .return_ns = 2 * history->count + 1,
                                     .settled_ns = 2 * history->count + 1};
    snprintf(read.node, sizeof(read.node), "%s", node);
    reads_record(history, &read, elements, count);
    history_add(history, &read);
}

/* Inserts, repeats, deletes and swaps a few elements. Returns the new count. */
static size_t change(struct random_stream *random, int64_t *list, size_t count)
{
    for (uint64_t edits = random_below(random_next(random), 12); edits > 0; edits--) {
        size_t at = random_below(random_next(random), count + 1);
        uint64_t kind = random_below(random_next(random), 5);
        if (kind < 3 && count < VALUES) {
            memmove(list + at + 1, list + at, (count++ - at) * sizeof(*list));
            list[at] = (int64_t)random_below(random_next(random), VALUES);
        } else if (kind == 3 && at < count) {
            memmove(list + at, list + at + 1, (--count - at) * sizeof(*list));
        } else if (at < count) {
            int64_t first = list[0];
            list[0] = list[at];
            list[at] = first;
        }
    }
    return count;
}

/* Applies the changes that the walk reports, and compares the result with each original answer. */
static void expect_answers(const struct history *history, int64_t answers[READS][VALUES],
                           const size_t sizes[READS])
{
    struct reads_walk walk;
    bool has[VALUES] = {0};
    size_t visited = 0;
    for (reads_walk_open(&walk, history); reads_walk_next(&walk); visited++) {
        bool wanted[VALUES] = {0};
        size_t duplicates = 0;
        if (walk.starts_run)
            memset(has, 0, sizeof(has));
        for (size_t i = 0; i < walk.entered.count; i++)
            has[walk.entered.items[i]] = true;
        for (size_t i = 0; i < walk.left.count; i++)
            has[walk.left.items[i]] = false;
        for (size_t i = 0; i < sizes[walk.index]; i++) {
            duplicates += wanted[answers[walk.index][i]];
            wanted[answers[walk.index][i]] = true;
        }
        assert_false(walk.broken);
        assert_memory_equal(has, wanted, sizeof(has));
        assert_int_equal(walk.duplicates, duplicates);
    }
    reads_walk_close(&walk);
    assert_int_equal(visited, READS);
}

static void set_reads_survive_a_round_trip(void **state)
{
    (void)state;
    static int64_t answers[READS][VALUES];
    size_t sizes[READS] = {0}, differences = 0;
    struct random_stream random = {.key = 3};
    struct history history = {0}, copy = {0}, parsed;
    struct text text = {0}, again = {0};
    for (size_t i = 0; i < READS; i++) {
        if (i >= 2)
            memcpy(answers[i], answers[i - 2], sizeof(answers[i]));
        sizes[i] = change(&random, answers[i], i >= 2 ? sizes[i - 2] : 0);
        record(&history, i % 2 ? "n2" : "n1", answers[i], sizes[i]);
        history_copy(&copy, &history, i);
        bool whole = reads_response_of(&history, &history.operations[i]).whole;
        assert_int_equal(whole, sizes[i] <= READS_WHOLE_MAX);
        differences += !whole;
    }
    assert_compare(differences, >, READS / 2);
    history_write(&copy, &text);
    assert_int_equal(history_parse(text_get(&text), text.length, "file", &parsed, NULL), 0);
    expect_answers(&parsed, answers, sizes);
    history_write(&parsed, &again);
    assert_string_equal(text_get(&again), text_get(&text));
    text_free(&text);
    text_free(&again);
    history_free(&history);
    history_free(&copy);
    history_free(&parsed);
}

static void a_growing_set_needs_linear_space(void **state)
{
    (void)state;
    enum { COUNT = 2000 };
    static int64_t elements[COUNT];
    struct history history = {0};
    for (size_t i = 0; i < COUNT; i++) {
        elements[i] = (int64_t)i;
        record(&history, "n1", elements, i + 1);
    }
    assert_compare(history.element_count, <, READS_WHOLE_MAX * READS_WHOLE_MAX + 4 * COUNT);
    history_free(&history);
}

#define LINE(type, rest)                                                                           \
    "{\"time_ns\":1,\"process\":0,\"type\":\"" type "\",\"f\":\"read\",\"key\":\"set\"," rest "}"  \
    "\n"
#define READ(answer) LINE("invoke", "\"value\":null") LINE("ok", answer)
#define WHOLE READ("\"value\":[1,2]")
#define DIFFERENCE(size, added, removed)                                                           \
    "\"difference\":{\"size\":" #size ",\"added\":" added ",\"removed\":" removed "}"

static void a_difference_must_match_the_previous_read(void **state)
{
    (void)state;
    static const struct {
        const char *text, *place, *message;
    } cases[] = {
        {WHOLE READ(DIFFERENCE(2, "[3]", "[1]")), "", ""},
        {READ(DIFFERENCE(1, "[3]", "[]")), "file:2", "does not fit the previous read"},
        {WHOLE READ(DIFFERENCE(4, "[3]", "[]")), "file:4", "does not fit the previous read"},
        {WHOLE READ(DIFFERENCE(2, "[3]", "[3]")), "file:4", "does not fit the previous read"},
        {WHOLE READ(DIFFERENCE(0, "[]", "[1,1]")), "file:4", "does not fit the previous read"},
        {WHOLE READ(DIFFERENCE(-1, "[]", "[]")), "file:4", "must have a \"size\""},
        {WHOLE READ(DIFFERENCE(3, "[\"a\"]", "[]")), "file:4", "must have a \"size\""},
        {WHOLE READ("\"value\":[]," DIFFERENCE(2, "[]", "[]")), "file:4", "without a \"value\""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history history;
        struct error error = {0};
        int code = history_parse(cases[i].text, strlen(cases[i].text), "file", &history, &error);
        assert_int_equal(code < 0, cases[i].place[0] != '\0');
        assert_string_equal(error.place, cases[i].place);
        assert_non_null(strstr(error.message, cases[i].message));
        history_free(&history);
    }
}

/* Earlier releases wrote every answer in full. */
static void a_large_set_read_stored_in_full_is_parsed(void **state)
{
    (void)state;
    struct text text = {0};
    struct history history;
    for (int read = 0; read < 2; read++) {
        text_append(&text, "%s", LINE("invoke", "\"value\":null"));
        text_append(&text, "%s", "{\"time_ns\":1,\"process\":0,\"type\":\"ok\",\"f\":\"read\",");
        text_append(&text, "%s", "\"key\":\"set\",\"value\":[0");
        for (int i = 1; i < VALUES; i++)
            text_append(&text, ",%d", i);
        text_append(&text, "]}\n");
    }
    assert_int_equal(history_parse(text_get(&text), text.length, "file", &history, NULL), 0);
    struct reads_response answer = reads_response_of(&history, &history.operations[1]);
    assert_true(answer.whole);
    assert_int_equal(answer.size, VALUES);
    assert_int_equal(answer.added[VALUES - 1], VALUES - 1);
    text_free(&text);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(set_reads_survive_a_round_trip),
        cmocka_unit_test(a_growing_set_needs_linear_space),
        cmocka_unit_test(a_difference_must_match_the_previous_read),
        cmocka_unit_test(a_large_set_read_stored_in_full_is_parsed),
    };
    return cmocka_run_group_tests_name("reads", tests, NULL, NULL);
}
