/* Tests the linearizability checker on recorded and large histories, and at its limits.
 * test_oracle_register.c compares it with a search through every order. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/check/check.h"
#include "chaos/check/register/register.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/histories.h"
#include "tests/unit/chaos/check/lib_history.h"

static enum check_verdict verdict_of(const struct history *history)
{
    struct check_linearizable result;
    check_linearizable(history, NULL, &result);
    enum check_verdict verdict = result.verdict;
    check_linearizable_free(&result);
    return verdict;
}

/* ---- recorded ----------------------------------------------------------------------------------
 */

static char *read_data(const char *name, size_t *length)
{
    const char *root = getenv("SEVER_SOURCE_DIR");
    char path[1024];
    snprintf(path, sizeof(path), "%s/tests/unit/chaos/check/data/%s", root ? root : ".", name);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    char *text = calloc(1, 1 << 20);
    *length = fread(text, 1, (1 << 20) - 1, file);
    fclose(file);
    return text;
}

static void recorded_histories_have_their_known_verdicts(void **state)
{
    (void)state;
    size_t length, count = 0, largest = 0;
    uint64_t all_ns = 0, worst_ns = 0;
    char *verdicts = read_data("verdicts.tsv", &length), *rest = verdicts;
    char name[64], word[16];
    for (int used; sscanf(rest, "%63s %15s%n", name, word, &used) == 2; rest += used, count++) {
        struct history history;
        struct error error = {0};
        struct check_linearizable result;
        char *text = read_data(name, &length);
        assert_int_equal(history_parse_jepsen(text, length, name, &history, &error), 0);
        uint64_t begin_ns = monotonic_now_ns();
        check_linearizable(&history, NULL, &result);
        uint64_t took_ns = monotonic_now_ns() - begin_ns;
        all_ns += took_ns;
        worst_ns = took_ns > worst_ns ? took_ns : worst_ns;
        if (strcmp(check_verdict_name(result.verdict), word) != 0)
            print_message("%s is %s\n", name, check_verdict_name(result.verdict));
        assert_string_equal(check_verdict_name(result.verdict), word);
        largest = result.counterexample_count > largest ? result.counterexample_count : largest;
        check_linearizable_free(&result);
        history_free(&history);
        free(text);
    }
    free(verdicts);
    assert_int_equal(count, 33);
    print_message("%zu logs in %.3f ms, worst %.3f ms, cores up to %zu operations\n", count,
                  (double)all_ns / 1e6, (double)worst_ns / 1e6, largest);
}

/* ---- large -------------------------------------------------------------------------------------
 */

static void generated(unsigned clients, unsigned operations, unsigned values, unsigned unknown,
                      uint64_t seed, uint64_t steps)
{
    struct generator generator = {.clients = clients,
                                  .operations = operations,
                                  .values = values,
                                  .unknown_percent = unknown,
                                  .cas_percent = 20,
                                  .read_percent = 50,
                                  .length_ns = 5000,
                                  .gap_ns = clients > 10 ? 500 : 5000};
    struct history history = {0};
    struct check_linearizable result;
    struct check_linearizable_limits limits = {.steps = steps};
    generate(&generator, seed, &history);
    uint64_t begin_ns = monotonic_now_ns();
    check_linearizable(&history, &limits, &result);
    print_message(
        "%u clients, %u operations, %u values, %u %% unknown: %s in %.1f ms, %llu steps\n", clients,
        operations, values, unknown, check_verdict_name(result.verdict),
        (double)(monotonic_now_ns() - begin_ns) / 1e6, (unsigned long long)result.steps);
    assert_int_equal(result.verdict, CHECK_PASS);
    assert_compare(result.checked, >, 0);
    assert_compare(result.checked, <=, history.count);
    check_linearizable_free(&result);

    /* A late read returns a value from the first half of the history that has since been
     * overwritten. */
    if (values == 0 && clients == 10) {
        size_t late = history.count - 1, early = history.count / 2;
        while (history.operations[late].function != HISTORY_READ)
            late--;
        while (history.operations[early].function != HISTORY_READ)
            early--;
        history.operations[late].value = history.operations[early].value;
        begin_ns = monotonic_now_ns();
        check_linearizable(&history, NULL, &result);
        print_message("  with one stale read: %s in %.1f ms, core of %zu\n",
                      check_verdict_name(result.verdict),
                      (double)(monotonic_now_ns() - begin_ns) / 1e6, result.counterexample_count);
        assert_int_equal(result.verdict, CHECK_FAIL);
        assert_compare(result.counterexample_count, >=, 2);
        assert_compare(result.counterexample_count, <=, 4);
        assert_true(result.smallest);
        check_linearizable_free(&result);
    }
    history_free(&history);
}

/* The failure is found, but no budget is left to shrink the counterexample. */
static void a_failure_stands_when_shrinking_reaches_its_limit(void **state)
{
    (void)state;
    struct generator generator = {
        .clients = 10, .operations = 2000, .read_percent = 50, .length_ns = 100, .gap_ns = 100};
    struct history history = {0};
    struct check_linearizable result;
    struct text text = {0};
    generate(&generator, 1, &history);
    add(&history, 10, HISTORY_READ, HISTORY_OK, 0, HISTORY_NIL, HISTORY_NEVER - 2,
        HISTORY_NEVER - 1);
    check_linearizable(&history, NULL, &result);
    struct check_linearizable_limits limits = {.steps = result.steps + 1};
    check_linearizable_free(&result);

    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_compare(result.counterexample_count, >, 1000);
    assert_true(!result.smallest);
    check_linearizable_explain(&history, &result, 0, 80, &text);
    assert_non_null(
        strstr(text_get(&text), "the search for a smaller counterexample reached its limit"));
    check_linearizable_free(&result);

    atomic_bool over = true;
    uint64_t steps = UINT64_MAX;
    limits =
        (struct check_linearizable_limits){.memory_bytes = 64 << 20, .steps = steps, .stop = &over};
    struct register_operation *operations =
        memory_allocate_zeroed(history.count, sizeof(*operations));
    for (size_t i = 0; i < history.count; i++)
        assert_true(register_operation_of(&history.operations[i], i, &operations[i]));
    assert_int_equal(register_shrink(operations, history.count, &limits, &steps), history.count);
    assert_int_equal(steps, 0);
    free(operations);
    text_free(&text);
    history_free(&history);
}

static void large_histories_are_checked_in_bounded_time(void **state)
{
    (void)state;
    generated(10, 20000, 0, 1, 1, 400 * 20000);
    generated(10, 20000, 5, 1, 2, 400 * 20000);
    generated(10, 20000, 0, 0, 3, 40 * 20000);
    generated(10, 100000, 0, 0, 4, 40 * 100000);
    generated(10, 100000, 0, 5, 5, 400 * 100000);
    generated(30, 10000, 0, 0, 6, 400 * 10000);
    generated(30, 10000, 0, 5, 7, 400 * 10000);
    generated(30, 5000, 5, 0, 8, 1000 * 5000);
    generated(60, 5000, 5, 0, 9, 1000 * 5000);
}

/* One read of a valid history is changed to a value that had certainly been overwritten. */
static void one_wrong_read_is_found(void **state)
{
    (void)state;
    struct generator generator = {.clients = 5,
                                  .operations = 60,
                                  .unknown_percent = 5,
                                  .cas_percent = 20,
                                  .read_percent = 50,
                                  .length_ns = 20,
                                  .gap_ns = 20};
    size_t mutated = 0;
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct history history = {0};
        generate(&generator, seed, &history);
        assert_int_equal(verdict_of(&history), CHECK_PASS);
        struct random_stream random = {.key = seed};
        struct history_operation *read = &history.operations[below(&random, history.count)];
        /* Take an earlier read's value, if a write lies entirely between the two reads. Values are
         * unique, so that value cannot come back. */
        for (size_t i = 0; i < history.count && read->function == HISTORY_READ; i++) {
            const struct history_operation *early = &history.operations[i];
            bool gone = false;
            for (size_t j = 0; j < history.count; j++)
                gone = gone || (history.operations[j].function == HISTORY_WRITE &&
                                history.operations[j].outcome == HISTORY_OK &&
                                history.operations[j].invoke_ns > early->return_ns &&
                                history.operations[j].return_ns < read->invoke_ns);
            if (early->function != HISTORY_READ || !gone || early->value == read->value)
                continue;
            read->value = early->value;
            assert_int_equal(verdict_of(&history), CHECK_FAIL);
            mutated++;
            break;
        }
        history_free(&history);
    }
    assert_compare(mutated, >, 300);
}

/* ---- limits, keys, what is left out ------------------------------------------------------------
 */

/* Adds many concurrent writes, and reads that no order allows. One value is written twice, which
 * forces a search. */
static void hard(struct history *history)
{
    for (uint32_t i = 0; i < 3; i++)
        add(history, 60 + i, i < 2 ? HISTORY_WRITE : HISTORY_READ, HISTORY_OK, 0, 21, 0, 100);
    for (uint32_t i = 0; i < 20; i++)
        add(history, i, HISTORY_WRITE, HISTORY_OK, 0, i + 1, 0, 100);
    for (uint32_t i = 0; i < 20; i++)
        add(history, 20 + i, HISTORY_READ, HISTORY_OK, 0, i + 1, 0, 100);
    add(history, 40, HISTORY_READ, HISTORY_OK, 0, 1, 101, 110);
    add(history, 41, HISTORY_READ, HISTORY_OK, 0, 2, 111, 120);
}

static void an_exceeded_limit_gives_an_unknown_verdict(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_linearizable result;
    hard(&history);
    struct check_linearizable_limits limits = {.steps = 10000};
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_string_equal(result.key, "k1");
    assert_non_null(strstr(result.reason, "ran out of steps"));
    assert_non_null(strstr(result.reason, "of 45 operations"));
    assert_compare(result.steps, <, 11000);
    assert_int_equal(result.counterexample_count, 0);
    check_linearizable_free(&result);

    limits = (struct check_linearizable_limits){.memory_bytes = 1 << 20};
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_non_null(strstr(result.reason, "ran out of 1 MiB"));
    check_linearizable_free(&result);

    atomic_bool over = true;
    limits = (struct check_linearizable_limits){.stop = &over};
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_non_null(strstr(result.reason, "ran out of time"));
    check_linearizable_free(&result);
    over = false;

    /* A failure of another key outranks it. */
    limits = (struct check_linearizable_limits){.memory_bytes = 1 << 20};
    add(&history, 50, HISTORY_READ, HISTORY_OK, 0, 99, 0, 1);
    snprintf(history.operations[history.count - 1].key, HISTORY_KEY_MAX, "z");
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_string_equal(result.key, "z");
    assert_int_equal(result.counterexample_count, 1);
    assert_int_equal(result.counterexample[0], history.count - 1);
    check_linearizable_free(&result);

    limits = (struct check_linearizable_limits){.steps = 10000};
    check_linearizable(&history, &limits, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_string_equal(result.key, "z");
    assert_compare(result.steps, <, 11000);
    check_linearizable_free(&result);
    history_free(&history);
}

static void keys_are_checked_independently(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_linearizable result;
    add(&history, 1, HISTORY_WRITE, HISTORY_OK, 0, 1, 0, 1);
    add(&history, 2, HISTORY_READ, HISTORY_OK, 0, HISTORY_NIL, 2, 3);
    assert_int_equal(verdict_of(&history), CHECK_FAIL);
    snprintf(history.operations[1].key, HISTORY_KEY_MAX, "k2");
    add(&history, 3, HISTORY_READ, HISTORY_OK, 0, 1, 2, 3);
    check_linearizable(&history, NULL, &result);
    assert_int_equal(result.verdict, CHECK_PASS);
    assert_int_equal(result.checked, 3);
    assert_string_equal(result.key, "");
    check_linearizable_free(&result);
    history_free(&history);
}

static void expect_untested(const struct history *history, const char *reason)
{
    struct check_linearizable result;
    check_linearizable(history, NULL, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_false(result.tested);
    assert_string_equal(result.reason, reason);
    assert_string_equal(result.key, "");
    check_linearizable_free(&result);
}

static void a_history_without_observable_writes_is_unknown(void **state)
{
    (void)state;
    static const char nothing[] = "not tested: no operation was acknowledged";
    static const char unseen[] =
        "not tested: no read or cas could have seen an acknowledged change";
    struct history history = {0};
    expect_untested(&history, nothing);
    add(&history, 1, HISTORY_WRITE, HISTORY_FAIL, 0, 1, 0, 10);
    expect_untested(&history, nothing);
    add(&history, 2, HISTORY_WRITE, HISTORY_UNKNOWN, 0, 2, 0, 10);
    expect_untested(&history, unseen);
    add(&history, 3, HISTORY_READ, HISTORY_FAIL, 0, HISTORY_NIL, 0, 10);
    expect_untested(&history, unseen);
    add(&history, 4, HISTORY_READ, HISTORY_OK, 0, HISTORY_NIL, 15, 20);
    expect_untested(&history, unseen);
    add(&history, 5, HISTORY_WRITE, HISTORY_OK, 0, 3, 21, 30); /* after the read had ended */
    expect_untested(&history, unseen);
    add(&history, 6, HISTORY_READ, HISTORY_OK, 0, 3, 40, 50);
    snprintf(history.operations[history.count - 1].key, HISTORY_KEY_MAX, "k2");
    history.operations[history.count - 1].value = HISTORY_NIL;
    expect_untested(&history, unseen);
    history.operations[history.count - 3].return_ns = 21; /* The read now overlaps the write. */
    assert_int_equal(verdict_of(&history), CHECK_PASS);
    history_free(&history);
    /* It cannot observe itself. */
    add(&history, 1, HISTORY_CAS, HISTORY_OK, HISTORY_NIL, 3, 0, 10);
    expect_untested(&history, unseen);
    add(&history, 1, HISTORY_CAS, HISTORY_OK, 3, 4, 20, 30);
    assert_int_equal(verdict_of(&history), CHECK_PASS);
    history_free(&history);
}

static void failed_operations_and_unanswered_reads_are_ignored(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_linearizable result;
    add(&history, 1, HISTORY_WRITE, HISTORY_FAIL, 0, 1, 0, 1);
    add(&history, 2, HISTORY_READ, HISTORY_UNKNOWN, 0, HISTORY_NIL, 0, 1);
    add(&history, 3, HISTORY_READ, HISTORY_FAIL, 0, 5, 0, 1);
    check_linearizable(&history, NULL, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_int_equal(result.checked, 0);
    check_linearizable_free(&result);
    history_free(&history);
}

/* A write with an unknown outcome cannot be dropped just because no read returned its value. */
static void an_unacknowledged_write_can_explain_a_failed_cas(void **state)
{
    (void)state;
    struct history history = {0};
    add(&history, 1, HISTORY_WRITE, HISTORY_OK, 0, 1, 0, 1);
    add(&history, 2, HISTORY_CAS, HISTORY_MISMATCH, 1, 3, 10, 11);
    assert_int_equal(verdict_of(&history), CHECK_FAIL);
    add(&history, 3, HISTORY_WRITE, HISTORY_UNKNOWN, 0, 9, 5, 6);
    assert_int_equal(verdict_of(&history), CHECK_PASS);
    history.operations[2].invoke_ns = 12; /* too late for it */
    assert_int_equal(verdict_of(&history), CHECK_FAIL);
    history_free(&history);
}

/* Each of 200 timed-out requests may take effect at any time. The search must not try all
 * subsets. */
static void many_unknown_outcomes_are_checked_quickly(void **state)
{
    (void)state;
    struct history history = {0};
    for (uint32_t i = 0; i < 200; i++)
        add(&history, i, HISTORY_WRITE, HISTORY_UNKNOWN, 0, 1000 + i, 1, 2);
    for (uint32_t i = 0; i < 2000; i++)
        add(&history, 300, i % 2 ? HISTORY_READ : HISTORY_WRITE, HISTORY_OK, 0, 1 + i / 2,
            10 + 2 * i, 11 + 2 * i);
    add(&history, 300, HISTORY_CAS, HISTORY_MISMATCH, 1000, 7, 9000, 9001);
    assert_int_equal(verdict_of(&history), CHECK_PASS);
    history.operations[history.count - 1].expected = 1000;
    history.operations[history.count - 1].outcome = HISTORY_OK;
    assert_int_equal(verdict_of(&history), CHECK_PASS); /* Client 300 wrote 1000 last. */
    history.operations[history.count - 1].expected = 5;
    assert_int_equal(verdict_of(&history),
                     CHECK_FAIL); /* 5 was overwritten; none of 200 wrote it */
    history_free(&history);
}

static void fail_outranks_unknown_and_unknown_outranks_pass(void **state)
{
    (void)state;
    assert_int_equal(check_worse(CHECK_PASS, CHECK_PASS), CHECK_PASS);
    assert_int_equal(check_worse(CHECK_PASS, CHECK_UNKNOWN), CHECK_UNKNOWN);
    assert_int_equal(check_worse(CHECK_FAIL, CHECK_UNKNOWN), CHECK_FAIL);
    assert_int_equal(check_worse(CHECK_UNKNOWN, CHECK_FAIL), CHECK_FAIL);
    assert_string_equal(check_verdict_name(CHECK_UNKNOWN), "unknown");
}

static void operations_on_other_data_types_are_ignored(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_linearizable result;
    add(&history, 1, HISTORY_WRITE, HISTORY_OK, 0, 12, 0, 10);
    for (unsigned f = HISTORY_ADD; f < HISTORY_FUNCTIONS; f++)
        add(&history, 1, (enum history_function)f, HISTORY_OK, 0, 13, 20, 30);
    add(&history, 1, HISTORY_READ, HISTORY_OK, 0, 12, 40, 50);
    check_linearizable(&history, NULL, &result);
    assert_int_equal(result.verdict, CHECK_PASS);
    assert_int_equal(result.checked, 2);
    check_linearizable_free(&result);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recorded_histories_have_their_known_verdicts),
        cmocka_unit_test(large_histories_are_checked_in_bounded_time),
        cmocka_unit_test(a_failure_stands_when_shrinking_reaches_its_limit),
        cmocka_unit_test(one_wrong_read_is_found),
        cmocka_unit_test(an_exceeded_limit_gives_an_unknown_verdict),
        cmocka_unit_test(keys_are_checked_independently),
        cmocka_unit_test(a_history_without_observable_writes_is_unknown),
        cmocka_unit_test(failed_operations_and_unanswered_reads_are_ignored),
        cmocka_unit_test(an_unacknowledged_write_can_explain_a_failed_cas),
        cmocka_unit_test(many_unknown_outcomes_are_checked_quickly),
        cmocka_unit_test(fail_outranks_unknown_and_unknown_outranks_pass),
        cmocka_unit_test(operations_on_other_data_types_are_ignored),
    };
    return cmocka_run_group_tests_name("linearizable", tests, NULL, NULL);
}
