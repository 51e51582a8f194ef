/* Tests the audit's loop with scripted looks in simulated time. */
#include "tests/lib/test.h"

#include <errno.h>

#include "chaos/audit/waiting.h"

#define S(seconds) ((uint64_t)(seconds) * NS_PER_S)
constexpr uint64_t START_NS = S(100);
enum { N1 = 1, N2 = 2 };

struct script { /* Its times count from the start, and 0 means never. */
    uint64_t patience_ns, limit_ns, interval_ns, longest_pause_ns;
    uint64_t changes_until_ns, right_ns, interrupted_ns, exit_ns;
    uint64_t look_ns;  /* Each look takes this long, and shows what was true at its beginning. */
    unsigned refusals; /* The confirmation fails this often. */
    bool has_given_up;
    /* The wait sets the remaining members. */
    uint64_t elapsed_ns, changed_ns, longest_wait_ns;
    unsigned looks, confirmations;
    node_set down;
};

static bool has_reached(const struct script *script, uint64_t at_ns)
{
    return at_ns && script->elapsed_ns >= at_ns;
}

static uint64_t now_ns(void *context)
{
    return START_NS + ((const struct script *)context)->elapsed_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    struct script *script = context;
    assert_string_equal(reason, "wrong");
    script->longest_wait_ns = max_uint64(script->longest_wait_ns, until_ns - now_ns(script));
    script->elapsed_ns = until_ns - START_NS;
    return has_reached(script, script->interrupted_ns) ? -ECANCELED : 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    const struct script *script = context;
    *crashed = 0;
    return has_reached(script, script->exit_ns) ? N2 : 0;
}

static bool confirm(struct audit *, void *context)
{
    struct script *script = context;
    return ++script->confirmations > script->refusals;
}

static struct audit_look look(struct audit *audit, void *context)
{
    struct script *script = context;
    uint64_t began_ns = now_ns(script);
    script->looks++;
    script->down = audit->down;
    if (has_reached(script, script->right_ns))
        return audit_done();
    if (script->patience_ns && script->elapsed_ns <= script->changes_until_ns)
        script->changed_ns = began_ns;
    script->elapsed_ns += script->look_ns;
    return (struct audit_look){.state = AUDIT_WRONG,
                               .changed_ns = script->changed_ns,
                               .patience_ns = script->patience_ns,
                               .seen_ns = began_ns,
                               .limit_ns = script->limit_ns ? START_NS + script->limit_ns : 0,
                               .confirm = confirm,
                               .interval_ns = script->interval_ns,
                               .longest_pause_ns = script->longest_pause_ns,
                               .reason = "wrong"};
}

static enum audit_ending play(struct script *script)
{
    static const struct audit_operations operations = {
        .now_ns = now_ns, .wait = wait_until, .find_exits = find_exits};
    static const struct experiment experiment;
    static struct check_audit findings;
    struct audit audit = {.setup = {.operations = &operations, .context = script},
                          .experiment = &experiment,
                          .findings = &findings,
                          .up = N1 | N2,
                          .is_final = true,
                          .has_given_up = script->has_given_up};
    return audit_await(&audit, look, script);
}

static void a_wait_ends_at_the_time_that_applies(void **)
{
    static const struct {
        struct script script;
        enum audit_ending ending;
        uint64_t elapsed_ns;
    } cases[] = {
        {{.patience_ns = S(30)}, AUDIT_STABLE, S(30)},
        {{.patience_ns = S(30), .interval_ns = S(7)}, AUDIT_STABLE, S(30)},
        {{.patience_ns = S(30), .interval_ns = S(1), .right_ns = S(30)}, AUDIT_ENDED, S(30)},
        {{.patience_ns = S(30), .interval_ns = S(1), .changes_until_ns = S(50)},
         AUDIT_STABLE,
         S(80)},
        {{.patience_ns = S(30), .changes_until_ns = S(999), .limit_ns = S(120)},
         AUDIT_EXPIRED,
         S(120)},
        {{.patience_ns = S(30), .limit_ns = S(30)}, AUDIT_STABLE, S(30)},
        {{.limit_ns = S(10)}, AUDIT_EXPIRED, S(10)},
        {{.patience_ns = S(30), .interval_ns = S(1), .refusals = 2}, AUDIT_STABLE, S(32)},
        {{.patience_ns = S(30), .interval_ns = S(9), .interrupted_ns = S(3)}, AUDIT_STOPPED, S(3)},
        {{.patience_ns = S(30), .has_given_up = true}, AUDIT_STOPPED, 0},
        {{.interval_ns = S(1), .right_ns = S(5), .has_given_up = true}, AUDIT_ENDED, S(5)},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct script script = cases[i].script;
        enum audit_ending ending = play(&script);
        if (ending != cases[i].ending || script.elapsed_ns != cases[i].elapsed_ns)
            fail_msg("case %zu has the ending %d after %.2f s", i, (int)ending,
                     checker_seconds(script.elapsed_ns));
    }
}

static void a_slow_look_that_began_too_early_is_repeated_at_once(void **)
{
    struct script script = {.patience_ns = S(5), .look_ns = S(20), .interval_ns = S(2)};
    assert_int_equal(play(&script), AUDIT_STABLE);
    assert_int_equal(script.looks, 2);
    assert_int_equal(script.elapsed_ns, S(40));
}

static void the_pauses_grow_up_to_their_limit(void **)
{
    struct script brief = {.right_ns = 1};
    play(&brief);
    assert_int_equal(brief.elapsed_ns, 50 * NS_PER_MS);
    struct script lasting = {.limit_ns = S(60)};
    play(&lasting);
    assert_in_range(lasting.looks, 60, 75);
    struct script limited = {.limit_ns = S(60), .longest_pause_ns = S(1) / 5};
    play(&limited);
    assert_int_equal(limited.longest_wait_ns, S(1) / 5);
}

static void an_exit_is_noticed_during_a_long_pause(void **)
{
    struct script script = {.limit_ns = S(70), .interval_ns = S(70), .exit_ns = S(9)};
    assert_int_equal(play(&script), AUDIT_EXPIRED);
    assert_int_equal(script.looks, 2);
    assert_int_equal(script.down, N2);
    assert_int_equal(script.longest_wait_ns, S(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wait_ends_at_the_time_that_applies),
        cmocka_unit_test(a_slow_look_that_began_too_early_is_repeated_at_once),
        cmocka_unit_test(the_pauses_grow_up_to_their_limit),
        cmocka_unit_test(an_exit_is_noticed_during_a_long_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
