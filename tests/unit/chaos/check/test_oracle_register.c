/* Compares the linearizability checker with a search through every order (lib_history.h), and
 * verifies that its counterexamples are minimal. */
#include "tests/unit/chaos/check/lib_oracle.h"

#include "chaos/check/register/register.h"
#include "tests/unit/chaos/check/lib_history.h"

/* Generates a few random operations, which are rarely linearizable. Their times often coincide. */
static void scatter(struct random_stream *random, struct history *history)
{
    size_t count = 1 + below(random, 7);
    for (size_t i = 0; i < count; i++) {
        enum history_function function = (enum history_function)below(random, 3);
        uint64_t invoke_ns = below(random, 14), return_ns = invoke_ns + below(random, 8);
        int64_t value = (int64_t)below(random, 3), expected = (int64_t)below(random, 3);
        uint64_t dice = below(random, 10);
        enum history_outcome outcome = dice == 0   ? HISTORY_FAIL
                                       : dice <= 2 ? HISTORY_UNKNOWN
                                                   : HISTORY_OK;
        if (function == HISTORY_READ && value == 0)
            value = HISTORY_NIL;
        if (function == HISTORY_CAS && dice >= 7)
            outcome = HISTORY_MISMATCH;
        if (expected == 0)
            expected = HISTORY_NIL;
        add(history, (uint32_t)i, function, outcome, expected, value, invoke_ns, return_ns);
    }
    history_sort(history);
}

/* Generates a small linearizable history, and may then corrupt one value. */
static void nearly_right(struct random_stream *random, uint64_t seed, struct history *history)
{
    struct generator generator = {.clients = 2 + (unsigned)below(random, 3),
                                  .operations = 3 + (unsigned)below(random, 6),
                                  .values = below(random, 3) ? 3 : 0, /* 0 makes them unique. */
                                  .unknown_percent = 25,
                                  .cas_percent = 30,
                                  .read_percent = 40,
                                  .length_ns = 8,
                                  .gap_ns = 3};
    generate(&generator, seed, history);
    if (below(random, 2)) {
        struct history_operation *operation = &history->operations[below(random, history->count)];
        operation->value = 1 + (int64_t)below(random, generator.values ? 3 : 9);
    }
}

/* Returns true if `change` may be the last change before `operation`, as shrink.c defines it. */
static bool may_depend(const struct history *history, size_t operation, size_t change)
{
    struct register_operation seen, made, other;
    if (operation == change ||
        !register_operation_of(&history->operations[operation], operation, &seen) ||
        !register_operation_of(&history->operations[change], change, &made) ||
        made.kind == REGISTER_READ || made.kind == REGISTER_MISMATCH ||
        made.invoke_ns > seen.return_ns || seen.kind == REGISTER_WRITE)
        return false;
    bool fits = seen.kind == REGISTER_READ  ? seen.value == made.value
                : seen.kind == REGISTER_CAS ? seen.expected == made.value
                                            : seen.expected != made.value;
    for (size_t i = 0; i < history->count && fits; i++)
        if (register_operation_of(&history->operations[i], i, &other) && !other.optional &&
            (other.kind == REGISTER_WRITE || other.kind == REGISTER_CAS) &&
            other.invoke_ns > made.return_ns && other.return_ns < seen.invoke_ns)
            fits = false;
    return fits;
}

/* Returns true if the observed value has writers and all are in `gone`, as in shrink.c. */
static bool is_orphan(const struct history *history, size_t operation, uint64_t gone)
{
    struct register_operation seen, made;
    bool any = false;
    if (!register_operation_of(&history->operations[operation], operation, &seen) ||
        (seen.kind != REGISTER_READ && seen.kind != REGISTER_CAS))
        return false;
    int64_t value = seen.kind == REGISTER_READ ? seen.value : seen.expected;
    for (size_t i = 0; i < history->count; i++) {
        if (i == operation || !register_operation_of(&history->operations[i], i, &made) ||
            (made.kind != REGISTER_WRITE && made.kind != REGISTER_CAS) || made.value != value ||
            made.invoke_ns > seen.return_ns)
            continue;
        if (!(gone >> i & 1))
            return false;
        any = true;
    }
    return any;
}

/* Asserts that the counterexample has no valid order, includes its dependencies, and is minimal. */
static void check_counterexample(const struct history *history,
                                 const struct check_linearizable *result)
{
    uint64_t core = 0;
    assert_compare(result->counterexample_count, >, 0);
    for (size_t i = 0; i < result->counterexample_count; i++) {
        assert_compare(result->counterexample[i], <, history->count);
        assert_true(i == 0 || history->operations[result->counterexample[i - 1]].invoke_ns <=
                                  history->operations[result->counterexample[i]].invoke_ns);
        core |= UINT64_C(1) << result->counterexample[i];
    }
    assert_false(oracle(history, core));
    for (size_t i = 0; i < result->counterexample_count; i++)
        assert_false(is_orphan(history, result->counterexample[i], ~core));
    struct history piece = {0};
    for (size_t i = 0; i < result->counterexample_count; i++)
        history_add(&piece, &history->operations[result->counterexample[i]]);
    for (size_t i = 0; i < piece.count; i++) {
        uint64_t gone = UINT64_C(1) << i;
        for (bool more = true; more;) { /* Remove its transitive dependents too. */
            more = false;
            for (size_t j = 0; j < piece.count; j++)
                for (size_t k = 0; k < piece.count; k++)
                    if (gone >> k & 1 && !(gone >> j & 1) &&
                        (may_depend(&piece, j, k) || is_orphan(&piece, j, gone))) {
                        gone |= UINT64_C(1) << j;
                        more = true;
                    }
        }
        assert_true(oracle(&piece, ((UINT64_C(1) << piece.count) - 1) & ~gone));
    }
    history_free(&piece);
}

/* Returns whether another operation could have observed an acknowledged change. */
static bool puts_to_the_test(const struct history *history)
{
    for (size_t i = 0; i < history->count; i++)
        for (size_t j = 0; j < history->count; j++) {
            struct register_operation change, look;
            if (i != j && register_operation_of(&history->operations[i], i, &change) &&
                register_operation_of(&history->operations[j], j, &look) && !change.optional &&
                !look.optional && (change.kind == REGISTER_WRITE || change.kind == REGISTER_CAS) &&
                look.kind != REGISTER_WRITE && look.return_ns >= change.invoke_ns)
                return true;
        }
    return false;
}

static void verdicts_agree_with_brute_force(void **state)
{
    (void)state;
    struct oracle_tally tally = {.name = "register"};
    for (uint64_t seed = 0; seed < oracle_histories(); seed++) {
        struct random_stream random = {.key = random_mix(seed + 1)};
        struct history history = {0};
        struct check_linearizable result;
        if (seed % 2)
            scatter(&random, &history);
        else
            nearly_right(&random, seed, &history);
        if (below(&random, 4) == 0)
            history_begin_with(&history, 1);
        bool right = oracle(&history, (UINT64_C(1) << history.count) - 1);
        bool tested = puts_to_the_test(&history);
        enum check_verdict expected = !right ? CHECK_FAIL : tested ? CHECK_PASS : CHECK_UNKNOWN;
        check_linearizable(&history, NULL, &result);
        if (!oracle_agrees(&tally, seed, expected, result.verdict))
            oracle_fail_with(&history, result.reason);
        assert_true(!right || result.tested == tested);
        if (!right)
            check_counterexample(&history, &result);
        check_linearizable_free(&result);
        history_free(&history);
    }
    oracle_finish(&tally);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts_agree_with_brute_force)};
    return cmocka_run_group_tests_name("oracle_register", tests, NULL, NULL);
}
