/* Tests searches with scripted seeds, which can produce every outcome, a crash or a hang. */
#include "tests/lib/test.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/report/render.h"
#include "chaos/search/search.h"
#include "chaos/search/totals.h"
#include "proxy/base/monotonic.h"

enum { FIRST = 5 };

static struct run_context context;
static struct run_result found;
static const char *letters;

/* Each letter is a seed: it passes (.), fails expectation a or b, fails a slowly (A), is not tested
 * (n), stops serving (d), is unknown (u), can't run (c), is killed (k) or hangs (h). All further
 * seeds pass. */
static struct run_result describe(char letter, uint64_t seed)
{
    bool a = letter == 'a' || letter == 'A', b = letter == 'b', unknown = strchr("ndu", letter);
    const char *verdict = a || b ? "fail" : unknown ? "unknown" : "pass";
    json_t *result = json_pack(
        "{s:s, s:o, s:i, s:[{s:s, s:s, s:s}, {s:s, s:s, s:s}], s:{s:{s:i}, s:i}}", "verdict",
        letter == 'c' ? "cannot run" : verdict, "obstacle",
        letter == 'c'
            ? json_sprintf("n%d is not ready (its log: %c)", (int)seed, 'a' + (int)seed % 26)
            : json_null(),
        "operations", letter == 'c' ? 0 : 10, "expectations", "expectation", "a", "verdict",
        b ? "pass" : verdict, "summary", strchr("nd", letter) ? "not tested: no read" : "seen",
        "expectation", "b", "verdict", b ? "fail" : "pass", "summary", "seen", "details", "faults",
        "kill", 2, "leader_changes", 1);
    enum check_cause cause = letter == 'n'   ? CAUSE_DRAWN_FAULTS
                             : letter == 'd' ? CAUSE_NO_SERVICE
                                             : CAUSE_CHECKER_LIMIT;
    if (unknown)
        json_object_set_new(json_array_get(json_object_get(result, "expectations"), 0), "cause",
                            json_string(check_cause_name(cause)));
    if (letter == 'c')
        json_object_set_new(result, "obstacle_summary",
                            json_sprintf("n%d is not ready", (int)seed));
    struct run_result decoded = run_result_decode(result);
    json_decref(result);
    decoded.seed = seed;
    return decoded;
}

static struct run_result simulate(struct run_context *unused, uint64_t seed)
{
    (void)unused;
    const char *script = letters;
    char letter = seed - FIRST < strlen(script) ? script[seed - FIRST] : (char)'.';
    if (letter == 'k')
        raise(SIGKILL);
    if (letter == 'h') /* It has no signal handlers, so this does not return. */
        pause();
    if (letter == 'A') /* Higher seeds are likely to end first, which must not matter. */
        monotonic_sleep_until(monotonic_now_ns() + 50 * NS_PER_MS);
    return describe(letter, seed);
}

static enum verdict_outcome search(const char *script, struct run_options options)
{
    static struct experiment experiment = {.seed = FIRST};
    static char name[] = "scripted";
    letters = script;
    run_result_free(&found);
    report_free(&context.report);
    text_free(&context.search_summary);
    experiment.name = name;
    options.mode = CLUSTER_MODE_SIMULATED;
    options.quiet = true;
    context = (struct run_context){.options = options, .experiment = experiment};
    context.report = (struct report){.experiment = &context.experiment, .options.file = "f.yaml"};
    found = search_seeds(&context, simulate);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* No child is left. */
    return verdict_of_run(&found);
}

static void assert_summary_has(const char *words)
{
    if (!strstr(text_get(&found.notes), words))
        fail_msg("no '%s' in:\n%s", words, text_get(&found.notes));
}

static void the_lowest_failure_is_reported_for_any_number_of_jobs(void **state)
{
    (void)state;
    for (unsigned jobs = 1; jobs <= 7; jobs += 3) {
        struct run_options options = {.search = 1000000, .jobs = jobs};
        assert_int_equal(search(".u.Abh", options), VERDICT_FAIL);
        assert_int_equal(found.seed, FIRST + 3);
        assert_int_equal(json_integer_value(json_object_get(found.searched, "seeds")), 4);
        assert_string_equal(
            text_get(&found.notes),
            "seeds:   4 tried, starting at 5: this is the first that fails\n"
            "covered: 4 seeds (2 pass, 1 fail, 1 unknown), 40 operations, 4 leader changes\n"
            "faults:  8 kill\n"
            "cause:   fail in 1 seed (8): a\n           seed 8: seen\n"
            "cause:   unknown in 1 seed (6): a\n           seed 6: seen\n");
    }
}

static void a_search_that_keeps_going_groups_the_causes(void **state)
{
    (void)state;
    search("cabacaa.c", (struct run_options){.search = 10, .jobs = 3, .keep_going = true});
    assert_int_equal(found.seed, FIRST + 1);
    assert_int_equal(json_integer_value(json_object_get(found.searched, "seeds")), 10);
    assert_summary_has("fail in 4 seeds (6, 8, 10, ...): a\n");
    assert_summary_has("fail in 1 seed (7): b\n");
    assert_summary_has("cannot run in 3 seeds (5, 9, 13): n5 is not ready\n");
    struct text junit = {0};
    render_junit(&found, &junit);
    assert_non_null(strstr(text_get(&junit), "tests=\"4\" failures=\"2\" errors=\"1\""));
    assert_non_null(strstr(text_get(&junit), "name=\"seed 7: b\""));
    text_free(&junit);
}

static void a_crash_or_a_hang_is_reported_and_the_search_goes_on(void **state)
{
    (void)state;
    assert_int_equal(search(".k", (struct run_options){.search = 4}), VERDICT_CANNOT_RUN);
    assert_int_equal(found.seed, FIRST + 1);
    assert_string_equal(text_get(&found.run_error),
                        "the run crashed (Killed), probably because the system ran out of memory");
    assert_summary_has("4 seeds (3 pass, 1 cannot run)");
    assert_int_equal(search("ka", (struct run_options){.search = 4}), VERDICT_FAIL);
    assert_int_equal(found.seed, FIRST + 1);
    struct run_options limited = {.search = 2, .jobs = 1, .timeout_ns = 10 * NS_PER_MS};
    assert_int_equal(search("hh", limited), VERDICT_CANNOT_RUN);
    assert_summary_has("2 seeds (5, 6): the run did not end within 10ms, and was stopped\n");
}

static void the_time_or_a_failure_or_a_broken_setup_ends_a_search(void **state)
{
    (void)state;
    struct run_options hour = {.time_ns = 3600 * NS_PER_S};
    search("", (struct run_options){.time_ns = 1, .jobs = 1});
    assert_int_equal(json_integer_value(json_object_get(found.searched, "seeds")), 1);
    search("..a", hour);
    assert_int_equal(json_integer_value(json_object_get(found.searched, "seeds")), 3);
    search("cccccccccc", hour);
    assert_int_equal(json_integer_value(json_object_get(found.searched, "seeds")), 5);
    assert_summary_has("none could be run, so the search stopped");
    char breaks_later[112] = ".cccccc.";
    memset(breaks_later + 8, 'c', 102);
    breaks_later[110] = 'a';
    assert_int_equal(search(breaks_later, hour), VERDICT_CANNOT_RUN);
    assert_summary_has("108 seeds (2 pass, 106 cannot run)");
    search("cccccccccca", (struct run_options){.search = 20});
    assert_int_equal(found.seed, FIRST + 10);
}

static bool add(struct totals *totals, struct run_result result)
{
    bool is_example = totals_add(totals, &result);
    run_result_free(&result);
    return is_example;
}

static void assert_choice(const struct totals *totals, enum verdict_outcome outcome, uint64_t seed)
{
    struct run_result chosen = totals_choose(totals);
    assert_int_equal(verdict_of_run(&chosen), outcome);
    assert_int_equal(chosen.seed, seed);
    run_result_free(&chosen);
}

static void the_worst_seed_decides_the_outcome(void **state)
{
    (void)state;
    static const struct {
        const char *script;
        enum verdict_outcome outcome;
        uint64_t seed;
    } cases[] = {
        {"...", VERDICT_PASS, 0},    {".ucb", VERDICT_FAIL, 3}, {".uc", VERDICT_CANNOT_RUN, 2},
        {".u", VERDICT_UNKNOWN, 1},  {"n.n", VERDICT_PASS, 1},  {"nn", VERDICT_UNKNOWN, 0},
        {".nu", VERDICT_UNKNOWN, 2},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct totals totals = {0};
        for (size_t seed = 0; cases[i].script[seed]; seed++)
            add(&totals, describe(cases[i].script[seed], seed));
        assert_choice(&totals, cases[i].outcome, cases[i].seed);
        totals_free(&totals);
    }
}

static void many_reasons_for_not_running_do_not_hide_a_failure(void **state)
{
    (void)state;
    struct totals totals = {0};
    struct text summary = {0};
    for (uint64_t seed = 0; seed < 26; seed++) {
        struct run_result result = describe(seed < 25 ? '.' : 'b', seed);
        text_append(&result.run_error, "reason %c", 'a' + (int)seed);
        bool is_example = add(&totals, result);
        assert_int_equal(is_example, seed < TOTALS_CAUSES_MAX + TOTALS_EXAMPLES || seed == 25);
    }
    totals_append_summary(&totals, &summary);
    assert_non_null(strstr(text_get(&summary), "in 5 seeds (20, 21, 22, ...): other reasons\n"));
    assert_non_null(strstr(text_get(&summary), "fail in 1 seed (25): b\n"));
    text_free(&summary);
    totals_free(&totals);
}

static void a_seed_whose_cluster_stops_serving_prevents_a_pass(void **state)
{
    (void)state;
    static const char script[] = ".nnnnd";
    struct totals totals = {0};
    struct text summary = {0};
    for (uint64_t seed = 0; script[seed]; seed++) {
        assert_int_equal(add(&totals, describe(script[seed], seed)), seed != 0 && seed != 4);
        assert_choice(&totals, seed == 5 ? VERDICT_UNKNOWN : VERDICT_PASS, seed == 5 ? 5 : 0);
    }
    json_t *json = totals_json(&totals);
    totals_append_summary(&totals, &summary);
    assert_int_equal(json_integer_value(json_object_get(json, "excused")), 4);
    assert_non_null(strstr(text_get(&summary), "excused: 4 seeds"));
    json_decref(json);
    text_free(&summary);
    totals_free(&totals);
}

static void a_seed_without_one_kind_of_fault_is_excused_by_a_pass(void **state)
{
    (void)state;
    struct totals totals = {0};
    for (uint64_t seed = 0; seed < 3; seed++) {
        struct run_result result = describe(seed == 1 ? '.' : 'c', seed);
        if (seed == 0)
            result.run_error_cause = CAUSE_DRAWN_FAULTS;
        add(&totals, result);
        assert_choice(&totals, seed == 1 ? VERDICT_PASS : VERDICT_CANNOT_RUN, seed);
    }
    totals_free(&totals);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_seed_without_one_kind_of_fault_is_excused_by_a_pass),
        cmocka_unit_test(the_lowest_failure_is_reported_for_any_number_of_jobs),
        cmocka_unit_test(a_search_that_keeps_going_groups_the_causes),
        cmocka_unit_test(a_crash_or_a_hang_is_reported_and_the_search_goes_on),
        cmocka_unit_test(the_time_or_a_failure_or_a_broken_setup_ends_a_search),
        cmocka_unit_test(the_worst_seed_decides_the_outcome),
        cmocka_unit_test(many_reasons_for_not_running_do_not_hide_a_failure),
        cmocka_unit_test(a_seed_whose_cluster_stops_serving_prevents_a_pass),
    };
    return cmocka_run_group_tests_name("search", tests, NULL, NULL);
}
