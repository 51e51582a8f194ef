/* Compares the zone algorithm with the search on many small histories, valid and invalid, whose
 * values are mostly unique. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/check/check.h"
#include "chaos/check/register/register.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/unit/chaos/check/lib_history.h"

static size_t operations_of(const struct history *history, struct register_operation **operations)
{
    size_t count = 0;
    *operations = memory_allocate_zeroed(history->count + 1, sizeof(**operations));
    for (size_t i = 0; i < history->count; i++)
        count += register_operation_of(&history->operations[i], i, &(*operations)[count]);
    return count;
}

/* Generates a history with unique values, and sometimes corrupts one operation. */
static void draw(struct random_stream *random, uint64_t seed, struct history *history)
{
    struct generator generator = {.clients = 1 + (unsigned)below(random, 6),
                                  .operations = 1 + (unsigned)below(random, 14),
                                  .values = below(random, 8) ? 0 : 6,
                                  .unknown_percent = below(random, 2) ? 25 : 0,
                                  .cas_percent = (unsigned)below(random, 70),
                                  .read_percent = (unsigned)below(random, 40),
                                  .length_ns = 1 + (unsigned)below(random, 20),
                                  .gap_ns = (unsigned)below(random, 6)};
    generate(&generator, seed, history);
    for (uint64_t wrong = below(random, 4); wrong > 0; wrong--) {
        struct history_operation *one = &history->operations[below(random, history->count)];
        const struct history_operation *other = &history->operations[below(random, history->count)];
        if (one->function == HISTORY_READ)
            one->value = other->value;
        else if (one->function == HISTORY_CAS && below(random, 2))
            one->expected = other->value;
        else if (one->function == HISTORY_CAS && one->outcome != HISTORY_UNKNOWN)
            one->outcome = one->outcome == HISTORY_OK ? HISTORY_MISMATCH : HISTORY_OK;
    }
}

static void the_fast_path_agrees_with_the_full_search(void **state)
{
    (void)state;
    const char *wanted = getenv("TRIALS");
    uint64_t trials = wanted ? strtoull(wanted, NULL, 10) : 60000;
    struct random_stream random = {.key = 11};
    size_t seen[3][3] = {{0}};
    for (uint64_t seed = 0; seed < trials; seed++) {
        struct history history = {0};
        struct register_operation *operations;
        struct register_result searched;
        struct check_linearizable_limits limits = {.memory_bytes = 1 << 26, .steps = 10000000};
        draw(&random, seed, &history);
        size_t count = operations_of(&history, &operations);
        register_search(operations, count, &limits, (unsigned)seed % 5, &searched);
        struct register_result zoned;
        register_zones(operations, count, &limits, NULL, &zoned);
        enum check_verdict found = zoned.verdict;
        if (found != CHECK_UNKNOWN && found != searched.verdict) {
            struct text text = {0};
            history_write(&history, &text);
            print_message("seed %llu: %s\n%s", (unsigned long long)seed, check_verdict_name(found),
                          text_get(&text));
            text_free(&text);
            assert_int_equal(found, searched.verdict);
        }
        seen[searched.verdict][found]++;
        free(operations);
        history_free(&history);
    }
    for (enum check_verdict i = CHECK_PASS; i <= CHECK_FAIL; i++)
        print_message("%s: pass %zu, fail %zu, unknown %zu\n", check_verdict_name(i),
                      seen[i][CHECK_PASS], seen[i][CHECK_FAIL], seen[i][CHECK_UNKNOWN]);
}

/* ---- large -------------------------------------------------------------------------------------
 */

static void busy(uint64_t seed, unsigned unknown_percent, struct history *history)
{
    struct generator generator = {.clients = 100,
                                  .operations = 10000,
                                  .unknown_percent = unknown_percent,
                                  .cas_percent = 20,
                                  .read_percent = 50,
                                  .length_ns = 5000,
                                  .gap_ns = 500};
    generate(&generator, seed, history);
}

static void expect(const struct history *history, enum check_verdict verdict, size_t core)
{
    struct check_linearizable result;
    uint64_t begin_ns = monotonic_now_ns();
    check_linearizable(history, NULL, &result);
    print_message("%s in %.1f ms, core of %zu\n", check_verdict_name(result.verdict),
                  (double)(monotonic_now_ns() - begin_ns) / 1e6, result.counterexample_count);
    assert_int_equal(result.verdict, verdict);
    assert_compare(result.steps, <, 5 * history->count);
    assert_compare(result.counterexample_count, <=, core);
    assert_compare(result.smallest, ==, (verdict == CHECK_FAIL));
    check_linearizable_free(&result);
}

static struct history_operation *find(struct history *history, enum history_function function,
                                      enum history_outcome outcome, size_t from)
{
    while (history->operations[from].function != function ||
           history->operations[from].outcome != outcome)
        from--;
    return &history->operations[from];
}

static void a_hundred_clients_on_one_key_need_few_steps(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        struct history history = {0};
        busy(seed, seed % 2 ? 5 : 0, &history);
        expect(&history, CHECK_PASS, 0);
        struct history_operation *late =
            find(&history, HISTORY_READ, HISTORY_OK, history.count - 1);
        int64_t value = late->value;
        late->value = find(&history, HISTORY_READ, HISTORY_OK, history.count / 2)->value;
        expect(&history, CHECK_FAIL, 4);
        late->value = value;
        expect(&history, CHECK_PASS, 0);
        history_free(&history);
    }
}

/* After all other operations have ended, a cas fails although its expected value is present. */
static void a_wrongly_failed_cas_is_found_in_a_large_history(void **state)
{
    (void)state;
    struct history history = {0};
    busy(9, 0, &history);
    uint64_t last_ns = history.operations[history.count - 1].return_ns + 10000;
    add(&history, 200, HISTORY_WRITE, HISTORY_OK, 0, -5, last_ns, last_ns + 1);
    add(&history, 200, HISTORY_CAS, HISTORY_MISMATCH, -5, -6, last_ns + 2, last_ns + 3);
    expect(&history, CHECK_FAIL, 2);
    history.operations[history.count - 1].expected = -7;
    expect(&history, CHECK_PASS, 0);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_fast_path_agrees_with_the_full_search),
        cmocka_unit_test(a_hundred_clients_on_one_key_need_few_steps),
        cmocka_unit_test(a_wrongly_failed_cas_is_found_in_a_large_history),
    };
    return cmocka_run_group_tests_name("zones", tests, NULL, NULL);
}
