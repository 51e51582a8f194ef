/* Tests how long requests are said to have failed. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/check/liveness/failing.h"
#include "proxy/base/monotonic.h"

constexpr uint64_t STEP_NS = 200 * NS_PER_MS;
static char names[][RULESET_NAME_MAX] = {"a", "b"};
static const struct experiment_cluster cluster = {.node_count = 2, .nodes = names};

/* Each character is a write that succeeds (.), fails (x), is abandoned (~), or is queued until the
 * end (q). The first one precedes the fault. */
static void add_writes(struct history *history, const char *node, const char *outcomes)
{
    for (size_t i = 0; outcomes[i]; i++) {
        struct history_operation write = {
            .function = HISTORY_WRITE,
            .outcome = strchr(".q", outcomes[i]) ? HISTORY_OK : HISTORY_FAIL,
            .timed_out = outcomes[i] == '~',
            .invoke_ns = i * STEP_NS,
            .settled_ns = (outcomes[i] == 'q' ? strlen(outcomes) - 1 : i) * STEP_NS + 1};
        snprintf(write.node, sizeof(write.node), "%s", node);
        history_add(history, &write);
    }
}

static void outages_have_their_lengths(void **)
{
    static const struct {
        const char *a, *b;
        uint64_t of_cluster, of_node; /* in steps */
        size_t failed, sent;
        bool has_ended;
    } cases[] = {
        {"......", "......", 0, 0, 0, 0, false},     {".xxxxx..", "", 5, 5, 5, 5, true},
        {".x.x.x.x.x..", "", 9, 9, 5, 8, true},      {".xx.......xxx.", "", 3, 3, 3, 3, true},
        {".xxxxx", "", 4, 4, 5, 5, false},           {".~~~..", "", 3, 3, 0, 0, true},
        {"..qq~~~.", "", 5, 5, 0, 0, true},          {".xxxxx..", "........", 0, 5, 0, 0, false},
        {"........", "xxxxxxxx", 0, 0, 0, 0, false}, {"..xxxxxx", "xxxxx...", 3, 5, 7, 7, true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct history history = {};
        add_writes(&history, "a", cases[i].a);
        add_writes(&history, "b", cases[i].b);
        history_sort(&history);
        const struct effect_scope scope = {.history = &history,
                                           .cluster = &cluster,
                                           .begin_ns = STEP_NS,
                                           .end_ns = 100 * STEP_NS,
                                           .timeout_ns = 2 * NS_PER_S};
        const struct failing whole = failing_of_cluster(&scope);
        assert_int_equal(whole.length_ns / STEP_NS, cases[i].of_cluster);
        assert_int_equal(failing_of_worst_node(&scope).length_ns / STEP_NS, cases[i].of_node);
        assert_int_equal(whole.failed, cases[i].failed);
        assert_int_equal(whole.sent, cases[i].sent);
        assert_int_equal(whole.has_ended, cases[i].has_ended);
        history_free(&history);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(outages_have_their_lengths)};
    return cmocka_run_group_tests_name("check/failing", tests, NULL, NULL);
}
