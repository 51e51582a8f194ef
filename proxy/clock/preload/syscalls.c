/* Theory of operation: what libc has no function for, or what wants none of libc, calls syscall():
 * waits on futexes foremost (C++ futures, Abseil, gRPC). Those that tell or take the wall's time
 * are answered as libc's functions are; all others go to the kernel as they came.
 *
 * libc's syscall is variadic and looks at no argument: it hands six registers on, whatever is in
 * them. A function of seven longs does the same on the machines that kernel.h knows, and is the one
 * that callers of the variadic one reach. io_uring's timeouts lie in memory that the kernel reads
 * by itself: they are out of reach. */
#include "proxy/clock/preload/deadlines.h"
#include "proxy/clock/preload/kernel.h"

#if KERNEL_CALLS_OURSELVES

/* Those that tell the time. The kernel answers first, and refuses what has to be refused. */
static long report_time(long number, long a, long b)
{
    long result = kernel_call(number, a, b, 0, 0, 0, 0);
    if (result < 0)
        return result;
    if (number == SYS_clock_gettime)
        return preload_shifted_time((clockid_t)a, (struct timespec *)b);
    struct timespec now;
    preload_shifted_time(CLOCK_REALTIME, &now);
#ifdef SYS_time
    if (number == SYS_time) {
        if (a)
            *(time_t *)a = now.tv_sec;
        return now.tv_sec;
    }
#endif
    if (a)
        *(struct timeval *)a =
            (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
    return result;
}

/* See exec.c. */
static long execute(long number, long a, long b, long c, long d, long e)
{
    long result;
    do
        result = kernel_call(number, a, b, c, d, e, 0);
    while (result == -EINTR);
    return result;
}

static long answer(long result)
{
    if (result >= 0 || result <= -4096)
        return result;
    errno = (int)-result;
    return -1;
}

PRELOAD_EXPORTED long preload_syscall(long number, long a, long b, long c, long d, long e,
                                      long f) __asm__("syscall");

long preload_syscall(long number, long a, long b, long c, long d, long e, long f)
{
    switch (number) {
    case SYS_clock_gettime:
    case SYS_gettimeofday:
#ifdef SYS_time
    case SYS_time:
#endif
        return answer(report_time(number, a, b));
    case SYS_execve:
    case SYS_execveat:
        return answer(execute(number, a, b, c, d, e));
    default:
        return answer(deadline_call(number, a, b, c, d, e, f));
    }
}

#endif
