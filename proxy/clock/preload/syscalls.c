/* Theory of operation. Programs use syscall() where libc has no wrapper or they avoid it, mainly
 * for futex waits (C++ futures, Abseil, gRPC). Calls that read or take a wall-clock time are
 * treated like their libc counterparts, and all others go to the kernel unchanged.
 *
 * libc's syscall is variadic, and passes six registers on without looking at them. On the
 * architectures that kernel.h supports, a function of seven longs does the same and can replace it.
 * io_uring's timeouts cannot be converted, because the kernel reads them directly from memory. */
#include "proxy/clock/preload/deadlines.h"
#include "proxy/clock/preload/kernel.h"

#if KERNEL_CALLS_OURSELVES

/* Handles the calls that read the time. The kernel runs first, and rejects invalid arguments. */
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

/* Retries an interrupted exec, for the reason given in exec.c. */
static long execute(long number, long a, long b, long c, long d, long e)
{
    long result;
    do
        result = kernel_call(number, a, b, c, d, e, 0);
    while (result == -EINTR);
    return result;
}

static long to_libc_result(long result)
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
        return to_libc_result(report_time(number, a, b));
    case SYS_execve:
    case SYS_execveat:
        return to_libc_result(execute(number, a, b, c, d, e));
    default:
        return to_libc_result(deadline_call(number, a, b, c, d, e, f));
    }
}

#endif
