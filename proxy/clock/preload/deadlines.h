/* Converts deadlines from the shifted clock to the kernel's clock. */
#ifndef SEVER_CLOCK_PRELOAD_DEADLINES_H
#define SEVER_CLOCK_PRELOAD_DEADLINES_H

#include "proxy/clock/preload/preload.h"

/* Computes the real time at which the shifted clock reaches *deadline, and returns `converted`.
 * Returns `deadline` itself if it is NULL, or if the clock is not a shifted wall clock. An invalid
 * deadline is also returned unchanged, so that the real function rejects it. */
const struct timespec *deadline_convert(clockid_t clock, const struct timespec *deadline,
                                        struct timespec *converted);

/* Converts the expiry of a timer, and leaves its interval. `flags` are those of timer_settime. */
const struct itimerspec *deadline_convert_timer(int flags, const struct itimerspec *time,
                                                struct itimerspec *converted);

/* Guesses the clock of a condition variable or timer from the value of its deadline. */
clockid_t deadline_guess_clock(const struct timespec *deadline);

/* Makes a system call, with its deadline converted if it has one. Returns as kernel_call. */
long deadline_call(long number, long a, long b, long c, long d, long e, long f);

#endif
