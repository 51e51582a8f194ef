/* Blocking waits for one file descriptor, for threads that have no event loop.
 *
 * Both functions return 0 when the descriptor is ready, -ECANCELED when `abort_fd` is readable,
 * -ETIMEDOUT at the monotonic deadline, or another -errno. `abort_fd` may be -1. */
#ifndef SEVER_BASE_WAIT_H
#define SEVER_BASE_WAIT_H

#include <stdint.h>

/* Waits for poll events. The deadline and `abort_fd` take precedence over a ready descriptor, so a
 * peer that keeps sending cannot prolong a loop of waits. */
[[nodiscard]]
int wait_ready(int fd, short events, int abort_fd, uint64_t deadline_ns);
/* Waits for input. If input has already arrived, it succeeds even after the deadline or an
 * abort. */
[[nodiscard]]
int wait_input(int fd, int abort_fd, uint64_t deadline_ns);

#endif
