/* Cleans up after a wrap that enters a private view.
 *
 * There is no way back from the view, and the wrap has no parent that belongs to Sever. A process
 * therefore stays outside. It removes the view's directory and the wrap's record when the wrap ends
 * or is killed. It is no descendant of the wrap, which kills all of those. */
#ifndef SEVER_CHAOS_WRAP_CLEANER_H
#define SEVER_CHAOS_WRAP_CLEANER_H

#include "chaos/run/context.h"
#include "proxy/wire/wrap_record.h"

/* The caller has one thread, and has not created its cluster yet. `had_directory` says that the
 * user has created the run's directory. */
[[nodiscard]]
int wrap_cleaner_start(const struct run_context *run, const struct wrap_record *record,
                       bool had_directory, int *fd, struct error *error);
/* Waits for the cleaner, and closes the descriptor. It can discard the run's directory too. */
void wrap_cleaner_finish(int fd, bool discards_directory);

#endif
