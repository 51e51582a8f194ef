#include "tests/unit/chaos/check/oracle_sets.h"

struct set_read {
    uint64_t due_ns; /* The read reflects what was acknowledged before this time. */
    uint64_t invoke_ns, return_ns;
    unsigned counts[VALUES];
};

struct set_question { /* Can the read have found this, for one element? */
    const struct history *history;
    const struct set_read *read;
    int64_t element;
    bool present;
    bool must_be_added; /* An earlier read has shown that some addition happened. */
};

static size_t additions_begun(const struct history *history, int64_t element, uint64_t at_ns)
{
    size_t count = 0;
    foreach (add, history)
        count += is_possible(add, HISTORY_ADD) && add->value == element && add->invoke_ns <= at_ns;
    return count;
}

/* Real time orders operations. Except in a history of Jepsen, an acknowledged removal also follows
 * the only addition that it can have found. */
static bool precedes(const struct history *history, const struct history_operation *first,
                     const struct history_operation *second)
{
    return first->return_ns < second->invoke_ns ||
           (!history->counted && first->function == HISTORY_ADD &&
            is(second, HISTORY_REMOVE, HISTORY_OK) && first->invoke_ns <= second->return_ns &&
            additions_begun(history, first->value, second->return_ns) == 1);
}

/* Tries every order of the operations in `left` up to the read. */
static bool set_order_from(const struct set_question *question, unsigned left, bool present,
                           bool added)
{
    const struct history_operation *all = question->history->operations;
    size_t count = question->history->count;
    bool may_read = present == question->present && (added || !question->must_be_added);
    for (size_t i = 0; i < count; i++) {
        if (!(left >> i & 1))
            continue;
        bool adds = all[i].function == HISTORY_ADD;
        bool next = all[i].invoke_ns <= question->read->return_ns;
        may_read &= all[i].return_ns >= question->read->due_ns;
        for (size_t k = 0; k < count; k++)
            next &= !(left >> k & 1) || !precedes(question->history, &all[k], &all[i]);
        if (next && set_order_from(question, left & ~(1U << i), adds, added || adds))
            return true;
    }
    return may_read;
}

static bool set_may_read(const struct history *history, const struct set_read *read,
                         int64_t element, bool present, bool must_be_added)
{
    unsigned left = 0;
    foreach (change, history)
        if ((is_possible(change, HISTORY_ADD) || is_possible(change, HISTORY_REMOVE)) &&
            change->value == element)
            left |= 1U << (change - history->operations);
    return set_order_from(&(struct set_question){history, read, element, present, must_be_added},
                          left, false, false);
}

static size_t list_of(const unsigned *more, const unsigned *less, int64_t *list)
{
    size_t count = 0;
    for (int64_t value = 0; value < VALUES; value++)
        for (unsigned i = less ? less[value] : 0; i < more[value]; i++)
            list[count++] = value;
    return count;
}

static void draw_answer(struct trial *trial, const bool *state, unsigned *counts)
{
    for (size_t i = 0; i < VALUES; i++)
        counts[i] = chance(trial, 150) ? 2 : state[i] != chance(trial, 30);
}

/* Stores the answers, half of them as differences, and returns how many reads were answered. */
static size_t store_answers(struct trial *trial, unsigned answers[][VALUES], struct set_read *reads)
{
    const unsigned *previous[2] = {NULL, NULL}; /* by client */
    size_t count = 0;
    for (size_t i = 0; i < trial->history.count; i++) {
        struct history_operation *read = &trial->history.operations[i];
        int64_t added[2 * VALUES], removed[2 * VALUES];
        if (!is(read, HISTORY_LIST, HISTORY_OK))
            continue;
        const unsigned *now = answers[read->process - 1];
        const unsigned *base = chance(trial, 2) ? previous[read->client] : NULL;
        struct reads_response answer = {
            .whole = !base, .size = list_of(now, NULL, added), .added = added, .removed = removed};
        answer.added_count = list_of(now, base, added);
        answer.removed_count = base ? list_of(base, now, removed) : 0;
        read->expected = reads_store(&trial->history, &answer);
        previous[read->client] = now;
        reads[count] = (struct set_read){read->invoke_ns, read->invoke_ns, read->return_ns, {0}};
        memcpy(reads[count++].counts, now, sizeof(reads[0].counts));
    }
    return count;
}

/* Returns the number of answered reads. `state` is the set at the end. */
static size_t draw_set(struct trial *trial, struct set_read *reads, bool *state)
{
    unsigned answers[OPERATIONS_MAX][VALUES];
    trial->history.counted = chance(trial, 2) ? "event" : NULL;
    uint64_t values = 1 + (uint64_t)pick(trial, VALUES);
    for (int64_t i = 0, count = 4 + pick(trial, OPERATIONS_MAX - 3); i < count; i++) {
        int64_t kind = i == 0 && chance(trial, 2) ? 0 : pick(trial, 5), value = pick(trial, values);
        enum history_function function = kind < 2   ? HISTORY_ADD
                                         : kind < 4 ? HISTORY_LIST
                                                    : HISTORY_REMOVE;
        struct history_operation *operation = draw_operation(trial, function, value);
        if (is(operation, HISTORY_REMOVE, HISTORY_OK) && !state[value] && !chance(trial, 4))
            operation->outcome = HISTORY_MISMATCH;
        if (function == HISTORY_LIST)
            draw_answer(trial, state, answers[i]);
        else if (takes_effect(trial, operation))
            state[value] = function == HISTORY_ADD;
    }
    history_sort(&trial->history);
    return store_answers(trial, answers, reads);
}

static bool is_impossible(const struct history *history, const struct set_read *read)
{
    for (int64_t value = 0; value < VALUES; value++)
        if (read->counts[value] > (additions_begun(history, value, read->return_ns) > 0))
            return true;
    return false;
}

/* The final read is absent, a line of its own, or the last read, as in a history of Jepsen. */
static bool draw_final(struct trial *trial, const struct set_read *reads, size_t count,
                       const bool *state, struct set_read *final)
{
    *final = (struct set_read){END_NS, END_NS, END_NS, {0}};
    draw_answer(trial, state, final->counts);
    if (chance(trial, 10))
        return false;
    if (count > 0 && chance(trial, 2))
        *final = reads[count - 1];
    for (size_t i = 0; i < count; i++) /* Any read that ended at that time may be meant. */
        if (reads[i].return_ns == final->return_ns && reads[i].due_ns < final->due_ns)
            final->due_ns = reads[i].due_ns;
    int64_t *values = memory_allocate_zeroed(2 * VALUES, sizeof(*values));
    trial->history.final = (struct history_final){.read = true,
                                                  .at_ns = final->return_ns,
                                                  .values = values,
                                                  .count = list_of(final->counts, NULL, values)};
    return true;
}

enum check_verdict run_set(struct trial *trial)
{
    const struct history *history = &trial->history;
    struct set_read reads[OPERATIONS_MAX], final;
    bool state[VALUES] = {0}, wrong = false, tested = false;
    size_t count = draw_set(trial, reads, state);
    bool has_final = draw_final(trial, reads, count, state, &final);
    check_set_history(history, &trial->result);
    for (size_t i = 0; i < count; i++)
        wrong |= is_impossible(history, &reads[i]);
    for (int64_t value = 0; value < VALUES && has_final; value++) {
        bool seen = false;
        for (size_t i = 0; i < count; i++)
            seen |= reads[i].counts[value] > 0 && reads[i].return_ns < final.due_ns;
        wrong |= final.counts[value] > 1 ||
                 !set_may_read(history, &final, value, final.counts[value] > 0, seen);
        tested |= additions_begun(history, value, final.return_ns) > 0 &&
                  set_may_read(history, &final, value, true, false) !=
                      set_may_read(history, &final, value, false, false);
    }
    return verdict_of(wrong, tested);
}

enum check_verdict run_seen(struct trial *trial)
{
    const struct history *history = &trial->history;
    struct set_read reads[OPERATIONS_MAX];
    bool state[VALUES] = {0}, wrong = false, tested = false;
    size_t count = draw_set(trial, reads, state);
    uint64_t within_ns = (uint64_t)pick(trial, 4);
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_SEEN, .within_ns = within_ns},
                      history, &(struct check_timeline){0}, &trial->result);
    for (struct set_read *read = reads; read < reads + count; read++) {
        uint64_t earlier_ns = within_ns ? within_ns - 1 : 0;
        read->due_ns = read->invoke_ns > earlier_ns ? read->invoke_ns - earlier_ns : 0;
        wrong |= is_impossible(history, read);
        for (int64_t value = 0; value < VALUES; value++) {
            wrong |= !set_may_read(history, read, value, read->counts[value] > 0, false);
            tested |= !set_may_read(history, read, value, false, false);
            /* A removal tests a read only if the element is never added again. */
            struct set_read endless = {.due_ns = read->due_ns, .return_ns = END_NS};
            tested |= additions_begun(history, value, END_NS) > 0 &&
                      !set_may_read(history, &endless, value, true, false);
        }
    }
    return verdict_of(wrong, tested);
}
