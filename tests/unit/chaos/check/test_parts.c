/* Tests that keys are checked independently, in any order, within a shared budget. */
#include "tests/lib/test.h"

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_history.h"

static void rename_key(struct history *history, size_t from, const char *key)
{
    for (size_t i = from; i < history->count; i++)
        snprintf(history->operations[i].key, HISTORY_KEY_MAX, "%s", key);
}

/* Checks the keys in reverse order, as can happen with several threads. */
static void backwards(void *context, size_t count, void (*piece)(void *argument, size_t i),
                      void *argument)
{
    ++*(unsigned *)context;
    while (count > 0)
        piece(argument, --count);
}

static void expect_same(const struct check_linearizable *one, const struct check_linearizable *two)
{
    assert_int_equal(one->verdict, two->verdict);
    assert_string_equal(one->key, two->key);
    assert_string_equal(one->reason, two->reason);
    assert_int_equal(one->checked, two->checked);
    assert_int_equal(one->tested, two->tested);
    assert_int_equal(one->steps, two->steps);
    assert_int_equal(one->counterexample_count, two->counterexample_count);
    for (size_t i = 0; i < one->counterexample_count; i++)
        assert_int_equal(one->counterexample[i], two->counterexample[i]);
}

static void parallel_and_sequential_checks_agree(void **state)
{
    (void)state;
    size_t verdicts[3] = {0};
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct random_stream random = {.key = seed};
        struct generator generator = {.clients = 6,
                                      .operations = 40,
                                      .values = seed % 3 ? 0 : 3,
                                      .unknown_percent = 5,
                                      .cas_percent = 20,
                                      .read_percent = 50,
                                      .length_ns = 50,
                                      .gap_ns = 10};
        struct history history = {0};
        struct check_linearizable one, two;
        unsigned rounds = 0;
        for (unsigned key = 0; key < 4; key++) {
            char name[] = {'k', (char)('9' - key), 0};
            size_t from = history.count;
            struct history part = {0};
            generate(&generator, 4 * seed + key, &part);
            if (below(&random, 4) == 0)
                part.operations[part.count / 2].value = 1;
            for (size_t i = 0; i < part.count; i++)
                history_add(&history, &part.operations[i]);
            rename_key(&history, from, name);
            history_free(&part);
        }
        history_sort(&history);
        struct check_linearizable_limits limits = {.steps = seed % 2 ? 0 : 1500};
        check_linearizable(&history, &limits, &one);
        limits.each = backwards;
        limits.each_context = &rounds;
        limits.threads = 2;
        check_linearizable(&history, &limits, &two);
        assert_compare(rounds, >, 0);
        expect_same(&one, &two);
        verdicts[one.verdict]++;
        check_linearizable_free(&one);
        check_linearizable_free(&two);
        history_free(&history);
    }
    print_message("%zu pass, %zu fail, %zu unknown\n", verdicts[CHECK_PASS], verdicts[CHECK_FAIL],
                  verdicts[CHECK_UNKNOWN]);
    assert_compare(verdicts[CHECK_PASS], >, 20);
    assert_compare(verdicts[CHECK_FAIL], >, 20);
}

/* Half of the memory is too little for the search of a key, all of it is enough. */
static void a_key_that_runs_out_of_memory_is_retried_alone(void **state)
{
    (void)state;
    struct generator generator = {.clients = 30,
                                  .operations = 1000,
                                  .values = 5,
                                  .cas_percent = 20,
                                  .read_percent = 50,
                                  .length_ns = 5000,
                                  .gap_ns = 500};
    struct history history = {0};
    struct check_linearizable result;
    unsigned rounds = 0;
    struct check_linearizable_limits limits = {.memory_bytes = 1 << 20};
    generate(&generator, 3, &history);
    for (bool enough = false; !enough;) {
        limits.memory_bytes += 1 << 18;
        check_linearizable(&history, &limits, &result);
        enough = result.verdict == CHECK_PASS;
        check_linearizable_free(&result);
    }
    add(&history, 1, HISTORY_WRITE, HISTORY_OK, 0, 1, 0, 1);
    rename_key(&history, history.count - 1, "k2");
    limits.memory_bytes += 1 << 10;
    limits.each = backwards;
    limits.each_context = &rounds;
    limits.threads = 2;
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_PASS);
    check_linearizable_free(&result);
    history_free(&history);
}

static void a_history_above_the_memory_limit_is_unknown(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_linearizable result;
    struct check_linearizable_limits limits = {.memory_bytes = 1 << 10};
    for (uint32_t i = 0; i < 100; i++)
        add(&history, i, HISTORY_WRITE, HISTORY_OK, 0, i, i, i + 1);
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_string_equal(result.reason, "100 operations don't fit into 1 MiB");
    check_linearizable_free(&result);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parallel_and_sequential_checks_agree),
        cmocka_unit_test(a_key_that_runs_out_of_memory_is_retried_alone),
        cmocka_unit_test(a_history_above_the_memory_limit_is_unknown),
    };
    return cmocka_run_group_tests_name("parts", tests, NULL, NULL);
}
