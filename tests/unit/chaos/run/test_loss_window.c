/* Tests which losses the settings of a store permit. */
#include "tests/lib/test.h"

#include "chaos/run/loss_window.h"
#include "proxy/base/monotonic.h"

enum { EVENTS_MAX = 32 };
#define WINDOW_NS (3 * NS_PER_S)

/* Each character is one second: a write that is kept (w), lost (L) or refused (-), or a kill (K),
 * a restart (R), a pause (P) or an exit (X). */
static bool covers(uint64_t length_ns, const char *events)
{
    static const struct experiment_step kill_step = {.action = EXPERIMENT_KILL};
    static const struct experiment_step restart_step = {.action = EXPERIMENT_RESTART};
    static const struct experiment_step pause_step = {.action = EXPERIMENT_PAUSE};
    static const struct experiment_step *const steps[UINT8_MAX] = {
        ['K'] = &kill_step, ['R'] = &restart_step, ['P'] = &pause_step};
    static struct nemesis_record records[EVENTS_MAX];
    static struct nemesis_exit exits[EVENTS_MAX];
    struct loss_window window = {.length_ns = length_ns, .records = records, .exits = exits};
    struct history history = {0};
    for (size_t i = 0; events[i]; i++) {
        uint64_t at_ns = (i + 1) * NS_PER_S;
        const struct experiment_step *step = steps[(uint8_t)events[i]];
        const struct history_operation write = {.function = HISTORY_WRITE,
                                                .value = 1,
                                                .outcome =
                                                    events[i] == '-' ? HISTORY_FAIL : HISTORY_OK,
                                                .is_lost = events[i] == 'L',
                                                .invoke_ns = at_ns,
                                                .return_ns = at_ns};
        if (step)
            records[window.record_count++] =
                (struct nemesis_record){.step = step, .began_ns = at_ns, .done_ns = at_ns};
        else if (events[i] == 'X')
            exits[window.exit_count++].at_ns = at_ns;
        else
            history_add(&history, &write);
    }
    bool is_covered = loss_window_covers(&window, &history);
    history_free(&history);
    return is_covered;
}

static void the_last_writes_before_each_crash_may_be_lost(void **state)
{
    (void)state;
    assert_true(covers(WINDOW_NS, "wwLLLK--Rwwww"));
    assert_true(covers(WINDOW_NS, "wwLLLXwwww"));
    assert_true(covers(WINDOW_NS, "LLRLLRwwwwLLRwwww"));
}

static void older_writes_must_be_kept(void **state)
{
    (void)state;
    assert_false(covers(WINDOW_NS, "LLLLRwwww"));
    assert_false(covers(WINDOW_NS, "wLwwwRwwww"));
    assert_false(covers(WINDOW_NS, "wLRwLXLLLLRw"));
    assert_false(covers(WINDOW_NS, "LLPLLRw"));
}

static void writes_do_not_age_while_the_store_is_stuck(void **state)
{
    (void)state;
    assert_true(covers(WINDOW_NS, "wwLLP------KRwwww"));
}

static void a_window_can_cover_no_write_or_every_write(void **state)
{
    (void)state;
    assert_false(covers(0, "wwLRww"));
    assert_true(covers(UINT64_MAX, "LLLLLLwwwwRLwwww"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_writes_before_each_crash_may_be_lost),
        cmocka_unit_test(older_writes_must_be_kept),
        cmocka_unit_test(writes_do_not_age_while_the_store_is_stuck),
        cmocka_unit_test(a_window_can_cover_no_write_or_every_write),
    };
    return cmocka_run_group_tests_name("run/loss_window", tests, NULL, NULL);
}
