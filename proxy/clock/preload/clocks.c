/* Replaces the functions that read the time. The declarations match libc's, except that
 * gettimeofday accepts NULL, as glibc's code does. ftime is declared here as its header is gone. */
#include "proxy/clock/preload/preload.h"

#include <errno.h>
#include <string.h>

struct timezone;
struct timeb {
    time_t time;
    unsigned short millitm;
    short timezone;
    short dstflag;
};

PRELOAD_EXPORTED int clock_gettime(clockid_t clock, struct timespec *time);
PRELOAD_EXPORTED int gettimeofday(struct timeval *time, struct timezone *zone);
PRELOAD_EXPORTED time_t time(time_t *time);
PRELOAD_EXPORTED int timespec_get(struct timespec *time, int base);
PRELOAD_EXPORTED int ftime(struct timeb *time);

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int code = preload_shifted_time(clock, time);
    if (!code)
        return 0;
    errno = -code;
    return -1;
}

int gettimeofday(struct timeval *time, struct timezone *zone)
{
    if (zone)
        memset(zone, 0, 2 * sizeof(int)); /* The time zone is obsolete, and glibc zeroes it too. */
    if (!time)
        return 0;
    struct timespec now;
    int code = preload_shifted_time(CLOCK_REALTIME, &now);
    if (code) {
        errno = -code;
        return -1;
    }
    time->tv_sec = now.tv_sec;
    time->tv_usec = now.tv_nsec / 1000;
    return 0;
}

/* This uses the coarse clock, as libc's time() does, so both advance at the kernel's tick. */
time_t time(time_t *result)
{
    struct timespec now;
    if (preload_shifted_time(CLOCK_REALTIME_COARSE, &now))
        return (time_t)-1;
    if (result)
        *result = now.tv_sec;
    return now.tv_sec;
}

/* Only TIME_UTC is a wall clock. The C library decides which other time bases exist. */
int timespec_get(struct timespec *time, int base)
{
    static _Atomic uintptr_t slot;
    if (base == TIME_UTC)
        return preload_shifted_time(CLOCK_REALTIME, time) == 0 ? base : 0;
    __typeof__(&timespec_get) next = PRELOAD_NEXT(&slot, timespec_get);
    return next ? next(time, base) : 0;
}

int ftime(struct timeb *result)
{
    struct timespec now;
    if (preload_shifted_time(CLOCK_REALTIME, &now))
        return -1;
    *result =
        (struct timeb){.time = now.tv_sec, .millitm = (unsigned short)(now.tv_nsec / 1000000)};
    return 0;
}
