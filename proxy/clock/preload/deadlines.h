/* Converts deadlines from the shifted clock to the kernel's clock. */
#ifndef SEVER_CLOCK_PRELOAD_DEADLINES_H
#define SEVER_CLOCK_PRELOAD_DEADLINES_H

#include "proxy/clock/preload/preload.h"

/* The moment of the real clock at which the shifted one reads *deadline: in *converted, or deadline
 * itself when there is nothing to convert: NULL, another clock, true time, or a malformed time,
 * which is left to be refused. */
const struct timespec *deadline_convert(clockid_t clock, const struct timespec *deadline,
                                        struct timespec *converted);

/* Converts the expiry of a timer, and leaves its interval. `flags` are those of timer_settime. */
const struct itimerspec *deadline_convert_timer(int flags, const struct itimerspec *time,
                                                struct itimerspec *converted);

/* The clock of a condition variable or a timer, by the look of its deadline. */
clockid_t deadline_guess_clock(const struct timespec *deadline);

/* Makes a system call, with its deadline converted if it has one. Returns as kernel_call. */
long deadline_call(long number, long a, long b, long c, long d, long e, long f);

#endif
