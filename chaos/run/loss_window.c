#include "chaos/run/loss_window.h"

/* Returns when the first crash began that was not over at `from_ns`, or HISTORY_NEVER. */
static uint64_t find_next_crash_ns(const struct loss_window *window, uint64_t from_ns)
{
    uint64_t crash_ns = HISTORY_NEVER;
    for (size_t i = 0; i < window->record_count; i++) {
        const struct nemesis_record *record = &window->records[i];
        bool is_crash = step_can_lose_data(record->step) || step_starts_nodes(record->step->action);
        if (is_crash && record->done_ns >= from_ns && record->began_ns < crash_ns)
            crash_ns = record->began_ns;
    }
    for (size_t i = 0; i < window->exit_count; i++)
        if (window->exits[i].at_ns >= from_ns && window->exits[i].at_ns < crash_ns)
            crash_ns = window->exits[i].at_ns;
    return crash_ns;
}

static uint64_t measure_age_ns(const struct loss_window *window, const struct history *history,
                               const struct history_operation *write)
{
    uint64_t crash_ns = find_next_crash_ns(window, write->invoke_ns);
    uint64_t served_ns = write->return_ns;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *other = &history->operations[i];
        bool is_between = other->invoke_ns > served_ns && other->return_ns < crash_ns;
        if (is_between && history_is_acknowledged_write(history, other))
            served_ns = other->invoke_ns;
    }
    return served_ns - write->return_ns;
}

bool loss_window_covers(const struct loss_window *window, const struct history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *write = &history->operations[i];
        if (write->is_lost && measure_age_ns(window, history, write) >= window->length_ns)
            return false;
    }
    return true;
}
