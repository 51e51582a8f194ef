/* Compares the checkers of sets, queues, counters, banks, ids, logs and echoes, and those of
 * oracle_expectations.h, with oracles that try every order, subset or assignment. */
#include "tests/unit/chaos/check/lib_oracle.h"

#include <stdio.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/history/txn.h"
#include "tests/unit/chaos/check/oracle_expectations.h"
#include "tests/unit/chaos/check/oracle_sets.h"
#include "tests/unit/chaos/check/oracle_streams.h"

/* `run` draws a history, has it checked into trial->result, and returns the oracle's verdict. */
static void compare(const char *name, enum check_verdict (*run)(struct trial *trial))
{
    struct oracle_tally tally = {.name = name};
    for (uint64_t seed = 0; seed < oracle_histories(); seed++) {
        struct trial trial = {.random = {.key = random_mix(seed + 1)}};
        enum check_verdict expected = run(&trial);
        if (!oracle_agrees(&tally, seed, expected, trial.result.verdict))
            oracle_fail_with(&trial.history, trial.result.summary);
        history_free(&trial.history);
    }
    oracle_finish(&tally);
}

/* ---- counters ---- */

/* Tries every subset of the additions. Returns whether the read is between the sums of two. */
static bool counter_may_read(const struct history *history, int64_t initial,
                             const struct history_operation *read)
{
    int64_t value = read->value == HISTORY_NIL ? 0 : read->value;
    bool at_least = false, at_most = false;
    for (unsigned subset = 0; subset < 1U << history->count; subset++) {
        int64_t sum = initial;
        bool allowed = true;
        for (size_t i = 0; i < history->count && allowed; i++) {
            const struct history_operation *add = &history->operations[i];
            bool in = subset >> i & 1;
            allowed = in ? is_possible(add, HISTORY_ADD) && add->invoke_ns <= read->return_ns
                         : !is(add, HISTORY_ADD, HISTORY_OK) || add->return_ns >= read->invoke_ns;
            sum += in && allowed ? add->value : 0;
        }
        at_least |= allowed && value >= sum;
        at_most |= allowed && value <= sum;
    }
    return at_least && at_most;
}

static enum check_verdict run_counter(struct trial *trial)
{
    int64_t initial = chance(trial, 2) ? 0 : pick(trial, 7) - 3, sum = initial;
    bool wrong = false, tested = false;
    for (int64_t left = 2 + pick(trial, 6); left > 0; left--) {
        if (chance(trial, 2)) {
            int64_t value = sum + (chance(trial, 6) ? pick(trial, 5) - 2 : 0);
            draw_operation(trial, HISTORY_READ, value || chance(trial, 2) ? value : HISTORY_NIL);
        } else {
            const struct history_operation *add =
                draw_operation(trial, HISTORY_ADD, pick(trial, 7) - 3);
            sum += takes_effect(trial, add) ? add->value : 0;
        }
    }
    history_sort(&trial->history);
    check_counter_history(&trial->history, initial, &trial->result);
    foreach (read, &trial->history) {
        if (!is(read, HISTORY_READ, HISTORY_OK))
            continue;
        wrong |= !counter_may_read(&trial->history, initial, read);
        foreach (add, &trial->history)
            tested |= is(add, HISTORY_ADD, HISTORY_OK) && add->invoke_ns <= read->return_ns;
    }
    return verdict_of(wrong, tested);
}

/* ---- banks ---- */

enum { ACCOUNTS = 3, BALANCE = 2, ABSENT = 1000, NIL = 1001 };

struct bank_operation {
    const struct history_operation *operation;
    bool transfers;
    int64_t values[ACCOUNTS]; /* amounts or balances; ABSENT or NIL */
};

static void draw_bank_operation(struct trial *trial, int64_t *balances, bool lazy,
                                struct bank_operation *drawn)
{
    const struct history_operation *operation =
        draw_operation(trial, HISTORY_TXN, (int64_t)trial->history.count);
    int64_t from = pick(trial, ACCOUNTS), to = (from + 1 + pick(trial, 2)) % ACCOUNTS;
    int64_t amount = 1 + pick(trial, 2);
    bool moves = takes_effect(trial, operation);
    *drawn = (struct bank_operation){operation, chance(trial, 2), {ABSENT, ABSENT, ABSENT}};
    txn_begin(trial->history.txns, &(struct txn){.invoke = operation->invoke_ns,
                                                 .end = operation->return_ns,
                                                 .outcome = operation->outcome});
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        int64_t *value = &drawn->values[i];
        if (drawn->transfers && (i == from || i == to)) {
            *value = i == from ? -amount : amount;
            balances[i] += moves && !chance(trial, 20) ? *value : 0;
        } else if (!drawn->transfers && !chance(trial, 40) && !(lazy && balances[i] == 0)) {
            *value = chance(trial, 60) ? NIL : balances[i];
        }
        if (*value != ABSENT)
            txn_add(trial->history.txns,
                    &(struct txn_operation){.key = i,
                                            .length = drawn->transfers ? TXN_WRITES : *value != NIL,
                                            .value = *value});
    }
}

/* Returns whether some subset of the transfers moves this amount into or out of the account. */
static bool transfers_explain(const struct bank_operation *all, size_t count, size_t account,
                              int64_t balance)
{
    bool named = false, enough = false;
    for (unsigned subset = 0; subset < 1U << count; subset++) {
        int64_t sum = 0;
        for (size_t i = 0; i < count; i++) {
            bool touches = all[i].transfers && all[i].values[account] != ABSENT;
            named |= touches;
            if (touches && subset >> i & 1 && all[i].operation->outcome != HISTORY_FAIL)
                sum += all[i].values[account];
        }
        enough |= llabs(sum) >= llabs(balance);
    }
    return named && enough;
}

static bool is_bank_read(const struct bank_operation *drawn)
{
    return !drawn->transfers && drawn->operation->outcome == HISTORY_OK;
}

static int64_t total_of(const struct bank_operation *read)
{
    int64_t total = 0;
    for (size_t k = 0; k < ACCOUNTS; k++)
        total += read->values[k] < ABSENT ? read->values[k] : 0;
    return total;
}

/* Returns whether no read has the account, although one began after its balance had changed. */
static bool is_unread(const struct bank_operation *all, size_t count, size_t account)
{
    bool due = false;
    int64_t change = 0;
    for (const struct bank_operation *one = all; one < all + count; one++) {
        if (one->values[account] == ABSENT)
            continue;
        if (is_bank_read(one))
            return false;
        if (!one->transfers || one->operation->outcome == HISTORY_FAIL)
            continue;
        change += one->values[account];
        for (const struct bank_operation *read = all; read < all + count; read++)
            due |= is_bank_read(read) && read->operation->invoke_ns > one->operation->return_ns;
    }
    return due && change != 0;
}

static enum check_verdict bank_verdict(const struct bank_operation *all, size_t count,
                                       const struct check_bank_rules *rules)
{
    bool wrong = false, seen = false, compared = rules->balance_known;
    for (const struct bank_operation *read = all; read < all + count; read++) {
        if (!is_bank_read(read))
            continue;
        wrong |= rules->balance_known && total_of(read) != ACCOUNTS * BALANCE;
        for (size_t k = 0; k < ACCOUNTS; k++)
            wrong |= read->values[k] == NIL || (read->values[k] < 0 && !rules->negative_allowed);
        for (const struct bank_operation *other = all; other < all + count; other++) {
            seen |= other->transfers && other->operation->outcome == HISTORY_OK &&
                    other->operation->invoke_ns <= read->operation->return_ns;
            if (!is_bank_read(other) || other == read)
                continue;
            compared = true;
            wrong |= total_of(other) != total_of(read);
            for (size_t k = 0; k < ACCOUNTS; k++)
                wrong |= other->values[k] == ABSENT && read->values[k] < ABSENT &&
                         !transfers_explain(all, count, k, read->values[k]);
        }
    }
    for (size_t k = 0; k < ACCOUNTS; k++)
        compared &= !is_unread(all, count, k);
    return verdict_of(wrong, seen && compared);
}

static enum check_verdict run_bank(struct trial *trial)
{
    struct bank_operation all[OPERATIONS_MAX];
    struct check_bank_rules rules = {.balance = BALANCE};
    int64_t balances[ACCOUNTS] = {BALANCE, BALANCE, BALANCE};
    size_t count = 2 + (size_t)pick(trial, 6);
    bool lazy = chance(trial, 2);
    rules.balance_known = chance(trial, 2);
    rules.negative_allowed = chance(trial, 2);
    trial->history.txns = memory_allocate_zeroed(1, sizeof(*trial->history.txns));
    trial->history.txns->balances = true;
    for (size_t i = 0; i < ACCOUNTS; i++)
        txn_key(trial->history.txns, (const char[]){(char)('a' + i), '\0'});
    for (size_t i = 0; i < count; i++)
        draw_bank_operation(trial, balances, lazy, &all[i]);
    for (size_t i = 0; i < count; i++)
        all[i].operation = &trial->history.operations[i];
    check_bank(trial->history.txns, &rules, &trial->result);
    return bank_verdict(all, count, &rules);
}

/* ---- ids and echoes ---- */

static enum check_verdict run_ids(struct trial *trial)
{
    bool wrong = false, tested = false;
    for (int64_t left = 1 + pick(trial, 6); left > 0; left--)
        draw_operation(trial, HISTORY_GENERATE, chance(trial, 40) ? HISTORY_NIL : pick(trial, 9));
    history_sort(&trial->history);
    check_unique(&trial->history, &trial->result);
    foreach (one, &trial->history) {
        wrong |= one->outcome == HISTORY_OK && one->value == HISTORY_NIL;
        foreach (other, &trial->history) {
            bool pair = one != other && one->outcome == HISTORY_OK && other->outcome == HISTORY_OK;
            tested |= pair;
            wrong |= pair && one->value == other->value;
        }
    }
    return verdict_of(wrong, tested);
}

static enum check_verdict run_echo(struct trial *trial)
{
    bool wrong = false, tested = false;
    for (int64_t left = pick(trial, 5); left > 0; left--) {
        struct history_operation *echo = draw_operation(trial, HISTORY_ECHO, pick(trial, VALUES));
        tested |= echo->outcome == HISTORY_OK;
        if (echo->outcome == HISTORY_OK && chance(trial, 4)) {
            echo->outcome = HISTORY_MISMATCH;
            wrong = true;
        }
    }
    history_sort(&trial->history);
    check_echoes(&trial->history, &trial->result);
    return verdict_of(wrong, tested);
}

#define AGREES(name)                                                                               \
    static void name##_agrees_with_its_oracle(void **state)                                        \
    {                                                                                              \
        (void)state;                                                                               \
        compare(#name, run_##name);                                                                \
    }
AGREES(set)
AGREES(seen)
AGREES(queue)
AGREES(log)
AGREES(counter)
AGREES(bank)
AGREES(ids)
AGREES(echo)
AGREES(behind)
AGREES(order)
AGREES(waits)

/* A history must not pass if it contains an operation that its checker does not understand. */
static void an_operation_of_another_data_type_prevents_a_pass(void **state)
{
    (void)state;
    static const struct {
        enum check_verdict (*run)(struct trial *trial);
        void (*check)(const struct history *history, struct check_result *result);
    } checkers[] = {{run_set, check_set_history}, {run_queue, check_queue_history},
                    {run_log, check_offsets},     {run_counter, NULL},
                    {run_ids, check_unique},      {run_echo, check_echoes}};
    for (size_t i = 0; i < sizeof(checkers) / sizeof(checkers[0]); i++) {
        struct trial trial = {.random = {.key = i}};
        struct check_result result = {0};
        checkers[i].run(&trial);
        draw_operation(&trial, HISTORY_WRITE, 1);
        if (checkers[i].check)
            checkers[i].check(&trial.history, &result);
        else
            check_counter_history(&trial.history, 0, &result);
        assert_int_equal(result.verdict, CHECK_UNKNOWN);
        assert_non_null(strstr(result.summary, "('write') does not belong to"));
        history_free(&trial.history);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(set_agrees_with_its_oracle),
        cmocka_unit_test(seen_agrees_with_its_oracle),
        cmocka_unit_test(queue_agrees_with_its_oracle),
        cmocka_unit_test(log_agrees_with_its_oracle),
        cmocka_unit_test(counter_agrees_with_its_oracle),
        cmocka_unit_test(bank_agrees_with_its_oracle),
        cmocka_unit_test(ids_agrees_with_its_oracle),
        cmocka_unit_test(echo_agrees_with_its_oracle),
        cmocka_unit_test(behind_agrees_with_its_oracle),
        cmocka_unit_test(order_agrees_with_its_oracle),
        cmocka_unit_test(waits_agrees_with_its_oracle),
        cmocka_unit_test(an_operation_of_another_data_type_prevents_a_pass),
    };
    return cmocka_run_group_tests_name("oracle_collections", tests, NULL, NULL);
}
