/* Wraps the libc functions that take a deadline, and converts that deadline (deadlines.c).
 *
 * The real functions are looked up at the first wait. An older C library may lack one of them. A
 * program that probes for it at run time then finds this library's, which fails with ENOSYS. */
#include "proxy/clock/preload/deadlines.h"

#include <errno.h>
#include <mqueue.h>
#include <pthread.h>
#include <semaphore.h>
#include <stddef.h>
#include <sys/timerfd.h>
#include <threads.h>

extern const char *glibc_version(void) __asm__("gnu_get_libc_version") __attribute__((weak));

/* When a thread waits for another, musl reads the clock itself and passes the kernel an interval.
 * Under the replacement vDSO, that needs no conversion. */
static clockid_t thread_clock(clockid_t clock)
{
    return !glibc_version && preload_has_replaced_vdso() ? CLOCK_MONOTONIC : clock;
}

/* A priority-inheriting mutex, which its first word identifies, is an exception. */
static clockid_t mutex_clock(const void *mutex)
{
    enum { MUSL_INHERITS = 8 };
    bool inherits = !glibc_version && *(const int *)mutex & MUSL_INHERITS;
    return inherits ? CLOCK_REALTIME : thread_clock(CLOCK_REALTIME);
}

static int fail_as_missing(void)
{
    errno = ENOSYS;
    return -1;
}

/* Defines FUNCTION, whose deadline is measured on CLOCK: the same call with the deadline converted.
 * It returns MISSING if the C library has no such function. */
#define PRELOAD_WAIT(type, function, missing, clock, parameters, arguments)                        \
    PRELOAD_EXPORTED type function parameters                                                      \
    {                                                                                              \
        static _Atomic uintptr_t slot;                                                             \
        struct timespec converted;                                                                 \
        const struct timespec *until = deadline_convert(clock, deadline, &converted);              \
        __typeof__(&(function)) next = PRELOAD_NEXT(&slot, function);                              \
        return next ? next arguments : (missing);                                                  \
    }

PRELOAD_WAIT(int, clock_nanosleep, ENOSYS, flags &TIMER_ABSTIME ? clock : CLOCK_MONOTONIC,
             (clockid_t clock, int flags, const struct timespec *deadline,
              struct timespec *remaining),
             (clock, flags, until, remaining))

PRELOAD_WAIT(int, pthread_cond_timedwait, ENOSYS, thread_clock(deadline_guess_clock(deadline)),
             (pthread_cond_t * condition, pthread_mutex_t *mutex, const struct timespec *deadline),
             (condition, mutex, until))
PRELOAD_WAIT(int, pthread_cond_clockwait, ENOSYS, clock,
             (pthread_cond_t * condition, pthread_mutex_t *mutex, clockid_t clock,
              const struct timespec *deadline),
             (condition, mutex, clock, until))
PRELOAD_WAIT(int, cnd_timedwait, thrd_error, thread_clock(CLOCK_REALTIME),
             (cnd_t * condition, mtx_t *mutex, const struct timespec *deadline),
             (condition, mutex, until))

PRELOAD_WAIT(int, pthread_mutex_timedlock, ENOSYS, mutex_clock(mutex),
             (pthread_mutex_t * mutex, const struct timespec *deadline), (mutex, until))
PRELOAD_WAIT(int, pthread_mutex_clocklock, ENOSYS, clock,
             (pthread_mutex_t * mutex, clockid_t clock, const struct timespec *deadline),
             (mutex, clock, until))
PRELOAD_WAIT(int, mtx_timedlock, thrd_error, thread_clock(CLOCK_REALTIME),
             (mtx_t * mutex, const struct timespec *deadline), (mutex, until))

PRELOAD_WAIT(int, pthread_rwlock_timedrdlock, ENOSYS, thread_clock(CLOCK_REALTIME),
             (pthread_rwlock_t * lock, const struct timespec *deadline), (lock, until))
PRELOAD_WAIT(int, pthread_rwlock_timedwrlock, ENOSYS, thread_clock(CLOCK_REALTIME),
             (pthread_rwlock_t * lock, const struct timespec *deadline), (lock, until))
PRELOAD_WAIT(int, pthread_rwlock_clockrdlock, ENOSYS, clock,
             (pthread_rwlock_t * lock, clockid_t clock, const struct timespec *deadline),
             (lock, clock, until))
PRELOAD_WAIT(int, pthread_rwlock_clockwrlock, ENOSYS, clock,
             (pthread_rwlock_t * lock, clockid_t clock, const struct timespec *deadline),
             (lock, clock, until))

PRELOAD_WAIT(int, pthread_timedjoin_np, ENOSYS, thread_clock(CLOCK_REALTIME),
             (pthread_t thread, void **result, const struct timespec *deadline),
             (thread, result, until))
PRELOAD_WAIT(int, pthread_clockjoin_np, ENOSYS, clock,
             (pthread_t thread, void **result, clockid_t clock, const struct timespec *deadline),
             (thread, result, clock, until))

PRELOAD_WAIT(int, sem_timedwait, fail_as_missing(), thread_clock(CLOCK_REALTIME),
             (sem_t * semaphore, const struct timespec *deadline), (semaphore, until))
PRELOAD_WAIT(int, sem_clockwait, fail_as_missing(), clock,
             (sem_t * semaphore, clockid_t clock, const struct timespec *deadline),
             (semaphore, clock, until))

PRELOAD_WAIT(int, mq_timedsend, fail_as_missing(), CLOCK_REALTIME,
             (mqd_t queue, const char *message, size_t size, unsigned priority,
              const struct timespec *deadline),
             (queue, message, size, priority, until))
PRELOAD_WAIT(ssize_t, mq_timedreceive, fail_as_missing(), CLOCK_REALTIME,
             (mqd_t queue, char *message, size_t size, unsigned *priority,
              const struct timespec *deadline),
             (queue, message, size, priority, until))

/* Setting a timer is safe in signal handlers, which a lookup is not: these two are looked up when
 * the library starts. */
static _Atomic uintptr_t next_timer, next_descriptor;

static void __attribute__((constructor)) find_early(void)
{
    preload_find_next(&next_timer, "timer_settime");
    preload_find_next(&next_descriptor, "timerfd_settime");
}

PRELOAD_EXPORTED int timer_settime(timer_t timer, int flags, const struct itimerspec *time,
                                   struct itimerspec *before)
{
    struct itimerspec converted;
    __typeof__(&timer_settime) next = PRELOAD_NEXT(&next_timer, timer_settime);
    return next ? next(timer, flags, deadline_convert_timer(flags, time, &converted), before)
                : fail_as_missing();
}

PRELOAD_EXPORTED int timerfd_settime(int fd, int flags, const struct itimerspec *time,
                                     struct itimerspec *before)
{
    struct itimerspec converted;
    __typeof__(&timerfd_settime) next = PRELOAD_NEXT(&next_descriptor, timerfd_settime);
    return next ? next(fd, flags, deadline_convert_timer(flags, time, &converted), before)
                : fail_as_missing();
}
