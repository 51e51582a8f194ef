/* Gives a program and all its descendants the replacement vDSO (vdso/image.c).
 *
 *     tracer = clock_tracer_start(page);     outside of the node
 *     ... fork, enter the node ...
 *     clock_tracer_join(tracer, insist);     before capabilities are dropped
 *     execve(...);
 *
 * If any step fails, the program can still run, with only the preload library. */
#ifndef SEVER_CLOCK_TRACER_H
#define SEVER_CLOCK_TRACER_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* If this variable is "library", no tracer is started. If it is "vdso", every join behaves as with
 * `insist`, and even programs that cannot load the library are shifted. */
#define CLOCK_MEANS_ENVIRONMENT "SEVER_CLOCK"

/* Returns whether SEVER_CLOCK is "vdso". */
bool clock_tracer_is_forced(void);

/* Starts a tracer for the clock page at this absolute path. Returns a descriptor for one join,
 * which the caller closes, or -errno. The tracer exits when no process uses it or can still join
 * it.
 *
 * It is not a child of the caller, unless the caller is a subreaper or PID 1. For PID 1, it is a
 * child that wait() ignores. */
[[nodiscard]]
int clock_tracer_start(const char *page);

/* With Yama's ptrace_scope 1, an ordinary user outside a lab can trace only descendants. A launcher
 * that outlives all of them can therefore be their tracer, once in its life. It opens a channel,
 * forks a process that joins with one end, and then hands the other end to a thread. That thread
 * uses the page in SEVER_CLOCK_PAGE. If it cannot start, the join fails.
 *
 * The launcher must have one thread until then. Afterwards SIGCHLD stays blocked, and the launcher
 * may wait for its children only by their PIDs. */
[[nodiscard]]
int clock_tracer_open_channel(int ends[2]);
void clock_tracer_start_thread(int channel);

/* Puts the calling thread under the tracer from its next exec on. Without CAP_SYS_ADMIN that needs
 * no_new_privs, which disables set-ID programs and is set only with `insist`. Allocates nothing.
 * Returns 0 or -errno, and returns a negative `tracer` unchanged. */
[[nodiscard]]
int clock_tracer_join(int tracer, bool insist);

/* These work like the two functions above, but the tracer has further duties, and `page` may be
 * NULL. Unless `disk` is NULL, it carries out sync and syncfs for the disk that is mounted there
 * (sync_trap.h). Unless `table` is 0, it serves that descriptor of an access_table.h.
 *
 * `duties` has CLOCK_FILTER_SYNC for the first, and CLOCK_FILTER_ACCESSES for the second. If there
 * are any, the join fails only if those calls can't be intercepted. */
[[nodiscard]]
int clock_tracer_start_for_node(const char *page, const char *disk, int table);
[[nodiscard]]
int clock_tracer_join_for_node(int tracer, unsigned duties, bool insist);

/* These work like the last two, but another process reads the filter, which has all its parts. That
 * watcher first receives an int with the filter's descriptor on the other end of its socket. It
 * passes on the calls that the tracer has to answer (clock_worker.h), and ends the tracer by
 * closing the socket. */
[[nodiscard]]
int clock_tracer_start_watched(int watcher);
/* `more_parts` has further flags of clock_filter.h. */
[[nodiscard]]
int clock_tracer_join_watched(int tracer, unsigned more_parts);

/* Tests whether a join with `insist` can work on this machine. Returns 0 or -errno. */
[[nodiscard]]
int clock_tracer_try(struct error *error);

#endif
