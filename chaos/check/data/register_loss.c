#include "chaos/check/data/register_loss.h"

#include "chaos/experiment/type.h"
#include "proxy/base/hash_table.h"

bool register_loss_applies(const struct checker *checker)
{
    return checker->workload && workload_type_of(checker->workload->kind)->audits_latest_write;
}

static bool is_acknowledged_write(const struct history_operation *operation)
{
    return operation->outcome == HISTORY_OK && !history_reads(operation->function);
}

static size_t count_written_keys(const struct history *history)
{
    struct hash_table keys = {0};
    for (size_t i = 0; i < history->count; i++)
        if (is_acknowledged_write(&history->operations[i]))
            hash_table_add(&keys, history_key_number(history->operations[i].key), 1);
    size_t count = keys.count;
    hash_table_free(&keys);
    return count;
}

void register_loss_check(struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    size_t keys = count_written_keys(checker->history);
    if (!audit || !audit->read)
        checker_untested(checker, CAUSE_NO_SERVICE, "the keys were not read at the end");
    else if (!(audit->read & ~audit->lacking))
        checker_untested(checker, CAUSE_NO_SERVICE, "no node returned all data: %s",
                         audit->warning);
    else if (!checker->faults)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no fault was ever active");
    else if (keys == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "nothing was acknowledged");
    else
        checker_conclude(checker, CAUSE_NONE, "%zu key%s kept the latest acknowledged write", keys,
                         keys == 1 ? "" : "s");
}

/* The latest read decides between the last two states, because a replica may return its old copy
 * until it has learned of the loss. */
enum key_state {
    KEY_UNWRITTEN,
    KEY_WRITTEN,  /* A write was acknowledged before the restart. */
    KEY_EMPTY,    /* A read has found nothing since the restart. */
    KEY_SURVIVED, /* A read has found a value from before the restart. */
};

/* The operations are in the order of their invocation. */
static size_t count_emptied_keys(const struct history *history, uint64_t restart_ns,
                                 size_t *written)
{
    struct hash_table states = {0}, old_values = {0};
    size_t emptied = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        int64_t *state = hash_table_at(&states, history_key_number(operation->key), KEY_UNWRITTEN);
        bool reads = history_reads(operation->function);
        if (operation->invoke_ns < restart_ns) {
            if (!reads)
                hash_table_add(&old_values, operation->value, 1);
            if (is_acknowledged_write(operation))
                *state = KEY_WRITTEN;
        } else if (reads && operation->outcome == HISTORY_OK && *state != KEY_UNWRITTEN) {
            if (hash_table_count(&old_values, operation->value))
                *state = KEY_SURVIVED;
            else if (operation->value == HISTORY_NIL)
                *state = KEY_EMPTY;
        }
    }
    *written = 0;
    for (size_t i = 0; i < states.count; i++) {
        *written += states.entries[i].value != KEY_UNWRITTEN;
        emptied += states.entries[i].value == KEY_EMPTY;
    }
    hash_table_free(&states);
    hash_table_free(&old_values);
    return emptied;
}

/* Returns when the last read of an absent key began, or 0. */
static uint64_t find_last_empty_read(const struct history *history)
{
    for (size_t i = history->count; i-- > 0;) {
        const struct history_operation *read = &history->operations[i];
        if (read->function == HISTORY_READ && read->outcome == HISTORY_OK &&
            read->value == HISTORY_NIL)
            return read->invoke_ns;
    }
    return 0;
}

bool register_loss_describe_empty_keys(const struct history *history,
                                       const struct check_timeline *timeline, struct text *out)
{
    const struct check_period *periods = timeline->periods;
    uint64_t last_ns = find_last_empty_read(history);
    for (size_t i = 1; i < timeline->count && periods[i].begin_ns <= last_ns; i++) {
        if (!(periods[i].restarting & ~periods[i - 1].restarting))
            continue;
        size_t written;
        size_t emptied = count_emptied_keys(history, periods[i].begin_ns, &written);
        if (emptied == 0)
            continue;
        text_append(out,
                    "after the restart at %.2f s, %zu of %zu keys were empty, and no read returned "
                    "their data again: expect 'no acknowledged write lost' to test for a loss",
                    checker_seconds(periods[i].begin_ns - timeline->start_ns), emptied, written);
        return true;
    }
    return false;
}
