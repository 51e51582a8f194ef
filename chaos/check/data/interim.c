#include "chaos/check/data/interim.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/data/lock.h"
#include "chaos/check/finding.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

/* The final check has more time, and decides what this one cannot. */
#define SEARCH_STEPS (CHECK_STEPS / 20)

enum bank_read { NO_WHOLE_READ, RIGHT_TOTAL, WRONG_TOTAL };

static enum bank_read judge_total(const struct experiment_workload *workload,
                                  const struct txn_history *txns, const struct txn *txn)
{
    __int128 total = workload->has_opening_total ? workload->opening_total
                                                 : (int64_t)workload->keys * TXN_BALANCE;
    const struct txn_operation *steps = txns->operations + txn->operation;
    bool is_read = txn->outcome == HISTORY_OK && txn->count == workload->keys;
    __int128 sum = 0;
    for (uint32_t i = 0; i < txn->count; i++) {
        is_read &= steps[i].length != TXN_WRITES;
        sum += steps[i].length == 1 ? steps[i].value : 0;
    }
    return !is_read ? NO_WHOLE_READ : sum == total ? RIGHT_TOTAL : WRONG_TOTAL;
}

static size_t count_wrong_totals(const struct experiment_workload *workload,
                                 const struct txn_history *txns, uint64_t from_ns)
{
    size_t count = 0;
    for (const struct txn *txn = txns->txns; txn && txn < txns->txns + txns->count; txn++)
        count += txn->end >= from_ns && judge_total(workload, txns, txn) == WRONG_TOTAL;
    return count;
}

static size_t skip_right_totals(const struct experiment_workload *workload,
                                const struct txn_history *txns)
{
    size_t index = txns->count;
    while (index > 0 && judge_total(workload, txns, &txns->txns[index - 1]) != RIGHT_TOTAL)
        index--;
    return index;
}

const struct history_operation *
interim_find_lasting_error(const struct experiment_workload *workload,
                           const struct history *history)
{
    size_t index = history->txns ? skip_right_totals(workload, history->txns)
                                 : check_skip_right_reads(history, workload->opening_total);
    for (; index < history->count; index++) {
        const struct history_operation *read = &history->operations[index];
        if (history_only_reads(history, read) && read->outcome == HISTORY_OK)
            return read;
    }
    return NULL;
}

static size_t count_overlaps(const struct history *history, uint64_t from_ns)
{
    struct lock_holds holds = lock_find_holds(history, true);
    const struct lock_hold *longest = NULL; /* No earlier hold of the same lock ends later. */
    size_t count = 0;
    for (size_t i = 0; i < holds.count; i++) {
        const struct lock_hold *hold = &holds.items[i];
        if (longest && strcmp(longest->grant->key, hold->grant->key) != 0)
            longest = NULL;
        if (hold->end_ns <= hold->begin_ns)
            continue;
        count += longest && hold->begin_ns >= from_ns && hold->begin_ns < longest->end_ns &&
                 hold->grant->value != longest->grant->value;
        if (!longest || hold->end_ns > longest->end_ns)
            longest = hold;
    }
    free(holds.items);
    return count;
}

struct interim_counts interim_count(const struct experiment_workload *workload,
                                    const struct history *history, uint64_t from_ns)
{
    enum workload_data data = workload_type_of(workload->kind)->data;
    struct interim_counts counts = {0};
    for (size_t i = 0; i < history->count; i++)
        counts.answered += history_is_answered(&history->operations[i]) &&
                           history->operations[i].settled_ns >= from_ns;
    if (data == WORKLOAD_DATA_COUNTER)
        counts.wrong_reads = check_count_wrong_reads(history, workload->opening_total, from_ns);
    else if (data == WORKLOAD_DATA_ACCOUNTS && history->txns && history->txns->count)
        counts.wrong_reads = count_wrong_totals(workload, history->txns, from_ns);
    else if (data == WORKLOAD_DATA_LOCKS)
        counts.overlaps = count_overlaps(history, from_ns);
    return counts;
}

bool interim_has_failed(const struct experiment_expectation *expectation,
                        const struct experiment_workload *workload, const struct history *history,
                        const struct check_timeline *timeline)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    const struct check_run run = {workload, history, timeline};
    const struct check_settings settings = {.limits.steps = SEARCH_STEPS};
    struct check_result result;
    if (type->input != INPUT_VALUES || check_needs_periods(expectation))
        return false;
    check_evaluate(expectation, &run, CHECK_RUN_ONGOING, &settings, &result);
    bool has_failed = result.verdict == CHECK_FAIL;
    check_result_free(&result);
    return has_failed;
}
