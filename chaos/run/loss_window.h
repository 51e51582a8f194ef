/* Decides whether a store has lost only writes that its settings permit it to lose.
 *
 * The age of a write is the time for which the store went on acknowledging writes before it next
 * crashed. A store that is paused or blocked cannot save its data, so the time of the crash itself
 * would overstate that age. */
#ifndef SEVER_CHAOS_RUN_LOSS_WINDOW_H
#define SEVER_CHAOS_RUN_LOSS_WINDOW_H

#include "chaos/history/history.h"
#include "chaos/nemesis/record.h"

struct loss_window {
    uint64_t length_ns;
    const struct nemesis_record *records;
    const struct nemesis_exit *exits;
    size_t record_count, exit_count;
};

/* Returns whether every write that the audit has marked as lost was younger than `length_ns`. */
bool loss_window_covers(const struct loss_window *window, const struct history *history);

#endif
