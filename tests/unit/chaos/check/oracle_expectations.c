#include "tests/unit/chaos/check/oracle_expectations.h"

/* ---- stale reads ---- */

static bool may_have_written(const struct history_operation *write,
                             const struct history_operation *read)
{
    return is_possible(write, HISTORY_WRITE) && write->value == read->value &&
           write->invoke_ns <= read->return_ns;
}

static size_t count_sources(const struct history *history, const struct history_operation *read)
{
    size_t count = 0;
    foreach (write, history)
        count += may_have_written(write, read);
    return count;
}

/* A write is over once it is acknowledged, or a read returns what only it can have written. */
static bool is_over_before(const struct history *history, const struct history_operation *write,
                           uint64_t time_ns)
{
    bool over = write->return_ns < time_ns;
    foreach (read, history)
        over |= is(read, HISTORY_READ, HISTORY_OK) && read->return_ns < time_ns &&
                may_have_written(write, read) && count_sources(history, read) == 1;
    return over;
}

static enum check_verdict staleness_verdict(const struct history *history, uint64_t within_ns)
{
    bool wrong = false, tested = false;
    foreach (read, history) {
        if (!is(read, HISTORY_READ, HISTORY_OK))
            continue;
        wrong |= read->value != HISTORY_NIL && count_sources(history, read) == 0;
        foreach (later, history) {
            if (!is(later, HISTORY_WRITE, HISTORY_OK) ||
                later->return_ns + within_ns >= read->invoke_ns)
                continue;
            bool overwrites = true;
            foreach (write, history)
                overwrites &= !may_have_written(write, read) ||
                              is_over_before(history, write, later->invoke_ns);
            wrong |= overwrites;
            tested = true;
        }
    }
    return verdict_of(wrong, tested);
}

enum check_verdict run_behind(struct trial *trial)
{
    struct experiment_expectation expectation = {.kind = EXPECT_BEHIND,
                                                 .within_ns = (uint64_t)pick(trial, 3)};
    int64_t value = HISTORY_NIL, previous = HISTORY_NIL;
    for (int64_t left = 4 + pick(trial, OPERATIONS_MAX - 3); left > 0; left--) {
        if (chance(trial, 2)) {
            draw_operation(trial, HISTORY_READ, chance(trial, 2) ? previous : value);
            continue;
        }
        struct history_operation *write =
            draw_operation(trial, HISTORY_WRITE, 1 + pick(trial, VALUES));
        previous = value;
        value = takes_effect(trial, write) ? write->value : value;
    }
    history_sort(&trial->history);
    check_expectation(&expectation, &trial->history, &(struct check_timeline){0}, &trial->result);
    if (trial->result.verdict == CHECK_FAIL) /* A linearizable register has no stale reads. */
        assert_false(oracle(&trial->history, (UINT64_C(1) << trial->history.count) - 1));
    return staleness_verdict(&trial->history, expectation.within_ns);
}

/* ---- causal order ---- */

/* Counts from 1. Returns 0 for an element that the final read lacks. */
static size_t position_of(const struct history *history, int64_t element)
{
    for (size_t i = 0; i < history->final.count; i++)
        if (history->final.values[i] == element)
            return i + 1;
    return 0;
}

static const struct history_operation *first_addition(const struct history *history,
                                                      int64_t element)
{
    foreach (add, history)
        if (add->function == HISTORY_ADD && add->value == element)
            return add;
    return NULL;
}

static enum check_verdict ledger_verdict(const struct history *history)
{
    bool wrong = false, tested = false;
    foreach (add, history) {
        size_t position = position_of(history, add->value);
        if (add != first_addition(history, add->value) || position == 0)
            continue;
        for (const struct history_operation *earlier = history->operations; earlier < add;
             earlier++) {
            if (earlier->client != add->client || earlier->outcome != HISTORY_OK)
                continue;
            size_t count = 1;
            bool reads = earlier->function == HISTORY_LIST;
            const int64_t *known = reads ? history_list(history, earlier, &count) : &earlier->value;
            for (size_t i = 0; i < count; i++) {
                const struct history_operation *origin = first_addition(history, known[i]);
                wrong |= position_of(history, known[i]) > position;
                tested |= reads && position_of(history, known[i]) > 0 &&
                          (!origin || origin->client != add->client);
            }
        }
    }
    return verdict_of(wrong, tested);
}

enum check_verdict run_order(struct trial *trial)
{
    int64_t *ledger = memory_allocate_zeroed(OPERATIONS_MAX, sizeof(*ledger));
    size_t count = 0;
    for (int64_t left = OPERATIONS_MAX - pick(trial, 3); left > 0; left--) {
        if (chance(trial, 2)) {
            size_t seen = count - (count > 0 && chance(trial, 4));
            int64_t list = history_add_list(&trial->history, ledger, seen);
            draw_operation(trial, HISTORY_LIST, HISTORY_NIL)->expected = list;
            continue;
        }
        int64_t element = chance(trial, 8) ? 1 : left;
        if (takes_effect(trial, draw_operation(trial, HISTORY_ADD, element)))
            ledger[count++] = element;
    }
    if (count > 1 && chance(trial, 2)) {
        int64_t *pair = ledger + pick(trial, count - 1), first = pair[0];
        pair[0] = pair[1];
        pair[1] = first;
    }
    bool read = !chance(trial, 20);
    count -= count > 0 && chance(trial, 8);
    trial->history.final = (struct history_final){
        .read = read, .at_ns = END_NS, .values = ledger, .count = read ? count : 0};
    history_sort(&trial->history);
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_ORDER}, &trial->history,
                      &(struct check_timeline){0}, &trial->result);
    return ledger_verdict(&trial->history);
}

/* ---- writes that wait ---- */

enum { WAIT_PERIODS = 6 };

/* cut_for[t] is the number of consecutive instants up to t during which a link was cut. */
static enum check_verdict waiting_verdict(const struct history *history, const uint64_t *cut_for,
                                          uint64_t within_ns)
{
    bool wrong = false, tested = false;
    foreach (write, history) {
        if (!is(write, HISTORY_WRITE, HISTORY_OK))
            continue;
        wrong |= cut_for[write->return_ns] > within_ns + 1;
        for (uint64_t heal = write->invoke_ns + 1; heal <= write->return_ns; heal++)
            tested |= !cut_for[heal] && cut_for[heal - 1] &&
                      write->return_ns > heal - cut_for[heal - 1] + within_ns;
    }
    return verdict_of(wrong, tested);
}

enum check_verdict run_waits(struct trial *trial)
{
    struct experiment_expectation expectation = {.kind = EXPECT_WRITES_WAIT,
                                                 .within_ns = (uint64_t)pick(trial, 3)};
    struct check_period periods[WAIT_PERIODS];
    uint64_t cut_for[END_NS] = {0}, now_ns = 1;
    for (size_t i = 0; i < WAIT_PERIODS; i++) {
        bool last = i + 1 == WAIT_PERIODS, cut = !last && chance(trial, 2);
        uint64_t end_ns = last ? END_NS : now_ns + 1 + (uint64_t)pick(trial, 5);
        periods[i] = (struct check_period){
            .begin_ns = now_ns, .end_ns = end_ns, .faulty = cut, .partitioned = cut};
        for (; now_ns < end_ns; now_ns++)
            cut_for[now_ns] = cut ? cut_for[now_ns - 1] + 1 : 0;
    }
    for (int64_t left = 3 + pick(trial, OPERATIONS_MAX - 2); left > 0; left--) {
        struct history_operation *operation =
            draw_operation(trial, chance(trial, 4) ? HISTORY_READ : HISTORY_WRITE, 1);
        bool waits = operation->outcome == HISTORY_OK && !chance(trial, 3);
        while (waits && cut_for[operation->return_ns])
            operation->settled_ns = ++operation->return_ns;
    }
    history_sort(&trial->history);
    check_expectation(&expectation, &trial->history,
                      &(struct check_timeline){.periods = periods, .count = WAIT_PERIODS},
                      &trial->result);
    return waiting_verdict(&trial->history, cut_for, expectation.within_ns);
}
