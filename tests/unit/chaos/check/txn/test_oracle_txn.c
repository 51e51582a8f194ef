/* Compares the verdicts for all models with a brute-force oracle on tiny random histories. The
 * environment variable SEVER_ORACLE_HISTORIES sets their number. */
#include "tests/lib/test.h"
#include "tests/lib/txns.h"
#include "tests/unit/chaos/check/txn/oracle.h"

enum { KEYS_MAX = 3, DEFAULT_HISTORIES = 2000 };

static uint32_t draw(struct random_stream *random, uint32_t bound)
{
    return (uint32_t)random_below(random_next(random), bound);
}

/* Draws operations on distinct keys: only reads, or one write after at most one read. Such
 * transactions tell read atomic, causal and prefix consistency apart. */
static void draw_plain_operations(struct random_stream *random, struct txn_history *history,
                                  int64_t *written)
{
    uint32_t keys = (uint32_t)history->key_count, key = draw(random, keys), kind = draw(random, 5);
    for (uint32_t i = 0; i < (kind < 2 ? keys : kind == 2); i++)
        txn_add(history, &(struct txn_operation){.key = (key + 1 + i) % keys});
    if (kind >= 2)
        txn_add(history,
                &(struct txn_operation){.key = key, .length = TXN_WRITES, .value = ++written[key]});
}

/* Draws the times, outcomes and operations of the transactions. The reads have no results yet. */
static void draw_transactions(struct random_stream *random, struct txn_history *history, bool plain)
{
    uint32_t count = draw(random, 25) ? 3 + draw(random, 3) : TXNS_MAX,
             keys = 1 + draw(random, KEYS_MAX);
    uint64_t now = 1, free_at[TXNS_MAX + 3] = {0};
    int64_t written[KEYS_MAX] = {0};
    bool repeats = draw(random, 10) == 0;
    if (plain) {
        count = count < 5 ? 5 : count;
        keys = keys < 2 ? 2 : keys;
    }
    for (uint32_t i = 0; i < keys; i++)
        txn_key(history, (char[]){(char)('x' + i), '\0'});
    for (uint32_t i = 0; i < count; i++) {
        uint32_t fate = draw(random, 12);
        struct txn txn = {.process = draw(random, 3), .reads_known = draw(random, 2)};
        txn.outcome = fate == 0 ? HISTORY_FAIL : fate < 3 ? HISTORY_UNKNOWN : HISTORY_OK;
        txn.invoke = now += draw(random, 3);
        txn.end = txn.outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : now + 1 + draw(random, 6);
        while (free_at[txn.process] > now)
            txn.process++;
        /* A process sometimes continues after an unknown outcome. */
        free_at[txn.process] = fate == 1 ? now + 1 : txn.end;
        txn_begin(history, &txn);
        if (plain)
            draw_plain_operations(random, history, written);
        for (uint32_t j = plain ? 0 : 1 + draw(random, OPERATIONS_MAX); j > 0; j--) {
            struct txn_operation operation = {.key = draw(random, keys)};
            if (draw(random, 2)) {
                operation.length = TXN_WRITES;
                operation.value = repeats && draw(random, 3) == 0 ? written[operation.key]
                                                                  : ++written[operation.key];
            }
            txn_add(history, &operation);
        }
    }
}

/* Damages the result of a read: it swaps, drops, replaces or adds a value. */
static void mutate(struct random_stream *random, struct values *values)
{
    uint32_t kind = values->count ? draw(random, 4) : 3,
             at = draw(random, values->count + !values->count);
    int64_t value = kind == 3 ? 0 : values->at[at];
    if (kind == 0) {
        values->at[at] = values->at[values->count - 1];
        values->at[values->count - 1] = value;
    } else if (kind == 1) {
        memmove(values->at + at, values->at + at + 1, (--values->count - at) * sizeof(value));
    } else {
        values->at[kind == 2 ? at : values->count++] = 1 + draw(random, 4);
    }
}

static void set_result(struct txn_history *history, struct txn_operation *read,
                       const struct values *values)
{
    if (history->lists) {
        read->length = values->count;
        read->first = txn_add_elements(history, values->at, values->count);
    } else {
        read->length = values->count > 0 || history->has_initial;
        read->value = values->count ? values->at[values->count - 1] : 0;
    }
}

/* Gives the reads of one transaction their results. The style is how much it may deviate from a
 * serial execution: not at all, by an old snapshot, by any set, or by a new set for each read. */
static void draw_reads(struct random_stream *random, struct txn_history *history,
                       const struct execution *execution, uint32_t txn, uint32_t style)
{
    uint32_t visible = (1U << (style ? draw(random, execution->count + 1) : execution->count)) - 1;
    visible = style == 2 ? draw(random, 1U << execution->count) : visible;
    for (uint32_t i = 0; i < history->txns[txn].count; i++) {
        struct txn_operation *read = &history->operations[history->txns[txn].operation + i];
        struct values values;
        if (read->length == TXN_WRITES)
            continue;
        if (history->txns[txn].outcome == HISTORY_UNKNOWN && !history->txns[txn].reads_known &&
            draw(random, 2))
            continue;
        visible = style == 3 ? (1U << draw(random, execution->count + 1)) - 1 : visible;
        find_state(execution, visible, read->key, &values);
        add_writes(history, txn, i, read->key, &values);
        if (draw(random, 25) == 0)
            mutate(random, &values);
        set_result(history, read, &values);
    }
}

/* Draws an execution, which may commit a failed transaction, and records what its clients saw. */
static struct txn_history draw_history(uint64_t seed, bool lists)
{
    struct random_stream random = {.key = seed};
    struct txn_history history = {.lists = lists, .has_initial = !lists && draw(&random, 4) == 0};
    struct execution execution = {.history = &history};
    uint32_t order[TXNS_MAX] = {0}, style = draw(&random, 4), shuffles = draw(&random, 3);
    bool plain = draw(&random, 3) == 0;
    draw_transactions(&random, &history, plain);
    for (uint32_t i = 0; i < history.count; i++) {
        uint32_t other = draw(&random, 2) < shuffles ? draw(&random, i + 1) : i;
        order[i] = order[other];
        order[other] = i;
    }
    for (uint32_t i = 0; i < history.count; i++) {
        enum history_outcome outcome = history.txns[order[i]].outcome;
        draw_reads(&random, &history, &execution, order[i],
                   plain              ? 2
                   : draw(&random, 3) ? style
                                      : 0);
        if (outcome == HISTORY_OK || draw(&random, 8) < (outcome == HISTORY_FAIL ? 1 : 6))
            execution.order[execution.count++] = order[i];
    }
    return history;
}

static void print_history(const struct txn_history *history)
{
    struct text text = {0};
    for (size_t i = 0; i < history->count; i++) {
        const struct txn *txn = &history->txns[i];
        text_append(
            &text, "process %u, time %lld to %lld, outcome %d, reads known %d: ", txn->process,
            (long long)txn->invoke, (long long)txn->end, (int)txn->outcome, txn->reads_known);
        txn_write(history, i, false, &text);
        text_append(&text, "\n");
    }
    print_message("%s", text_get(&text));
    text_free(&text);
}

/* A verdict may be unknown only for a reason that lies in the history, never because of a
 * search. */
static void assert_explained(const struct txn_history *history, const struct txn_result *result)
{
    struct text text = {0};
    txn_explain(history, result, &text);
    assert_int_equal(text.length > 0, result->verdict == CHECK_FAIL);
    assert_null(strstr(text_get(&text), "ran out"));
    for (size_t i = 0; i < result->cycle_count; i++)
        assert_int_equal(result->cycle[i].to, result->cycle[(i + 1) % result->cycle_count].from);
    if (result->verdict == CHECK_UNKNOWN)
        assert_true(strstr(result->reason, "not tested") ||
                    strstr(result->reason, "more than once") || strstr(result->reason, "aborted"));
    text_free(&text);
}

static void compare_with_oracle(bool lists)
{
    const char *setting = getenv("SEVER_ORACLE_HISTORIES");
    uint64_t histories = setting ? strtoull(setting, NULL, 10) : DEFAULT_HISTORIES;
    size_t counts[TXN_MODEL_COUNT][CHECK_FAIL + 1] = {{0}}, untested = 0;
    for (uint64_t seed = 0, done = 0; done < histories; seed++) {
        struct txn_history history = draw_history(seed, lists);
        struct txn_result result;
        txn_check(&history, (enum txn_model)(seed % TXN_MODEL_COUNT), NULL, &result);
        assert_explained(&history, &result);
        bool counted = !strstr(result.reason, "not tested");
        done += counted;
        untested += !counted;
        for (enum txn_model model = 0; model < TXN_MODEL_COUNT; model++) {
            enum check_verdict verdict = result.models[model];
            counts[model][verdict] += counted;
            if (verdict == CHECK_UNKNOWN ||
                (verdict == CHECK_PASS) == oracle_holds(&history, model))
                continue;
            print_history(&history);
            fail_msg("seed %llu, %s: the oracle contradicts the verdict %s",
                     (unsigned long long)seed, txn_model_name(model), check_verdict_name(verdict));
        }
        txn_result_free(&result);
        txn_history_free(&history);
    }
    for (enum txn_model model = 0; model < TXN_MODEL_COUNT; model++) {
        if (setting)
            print_message("%-34s %7zu pass %7zu fail %6zu unknown\n", txn_model_name(model),
                          counts[model][CHECK_PASS], counts[model][CHECK_FAIL],
                          counts[model][CHECK_UNKNOWN]);
        assert_compare(counts[model][CHECK_PASS], >, histories / 8);
        assert_compare(counts[model][CHECK_FAIL], >, histories / (model ? 8 : 25));
        assert_compare(counts[model][CHECK_UNKNOWN], <, histories / 8);
    }
    if (setting)
        print_message("In another %zu histories no transaction read another's write.\n", untested);
}

static void verdicts_on_lists_agree_with_the_definitions(void **state)
{
    (void)state;
    compare_with_oracle(true);
}

static void verdicts_on_registers_agree_with_the_definitions(void **state)
{
    (void)state;
    compare_with_oracle(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts_on_lists_agree_with_the_definitions),
        cmocka_unit_test(verdicts_on_registers_agree_with_the_definitions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
