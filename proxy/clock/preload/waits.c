/* libc's functions that take a deadline, each with that converted (deadlines.c).
 *
 * The real functions are looked up with dlsym at the first wait, not at a clock read: should dlsym
 * allocate, the allocator may read the clock. */
#include "proxy/clock/preload/deadlines.h"

#include <dlfcn.h>
#include <mqueue.h>
#include <pthread.h>
#include <semaphore.h>
#include <stddef.h>
#include <string.h>
#include <sys/timerfd.h>
#include <threads.h>

#if defined(__x86_64__)
extern __typeof__(dlvsym) find_version __asm__("dlvsym") __attribute__((weak)); /* not in musl */

/* Before glibc 2.36, dlsym(RTLD_NEXT) finds the oldest version of a function. Those of these two
 * take another kind of object than programs have: a waiter would never be woken. What another
 * library has put in front of libc's is kept. */
static void *current_version(const char *name, void *found)
{
    const char *version = strcmp(name, "pthread_cond_timedwait") == 0 ? "GLIBC_2.3.2"
                          : strcmp(name, "timer_settime") == 0        ? "GLIBC_2.3.3"
                                                                      : NULL;
    return version && find_version && found == find_version(RTLD_NEXT, name, "GLIBC_2.2.5")
               ? find_version(RTLD_NEXT, name, version)
               : found;
}
#else /* aarch64 is younger than those versions */
#define current_version(name, found) (found)
#endif

/* The address of the next definition of `name` after this library's, kept in *slot. */
static uintptr_t find_next(_Atomic uintptr_t *slot, const char *name)
{
    uintptr_t address = atomic_load_explicit(slot, memory_order_acquire);
    if (!address) {
        address = (uintptr_t)current_version(name, dlsym(RTLD_NEXT, name));
        atomic_store_explicit(slot, address, memory_order_release);
    }
    return address;
}

extern const char *glibc_version(void) __asm__("gnu_get_libc_version") __attribute__((weak));

/* Where a thread waits for another, musl reads the clock itself and gives the kernel an interval.
 * With a replaced vDSO that is right as it is. */
static clockid_t thread_clock(clockid_t clock)
{
    return !glibc_version && preload_has_replaced_vdso() ? CLOCK_MONOTONIC : clock;
}

/* But not for a mutex that inherits priority, which its first word tells. */
static clockid_t mutex_clock(const void *mutex)
{
    enum { MUSL_INHERITS = 8 };
    bool inherits = !glibc_version && *(const int *)mutex & MUSL_INHERITS;
    return inherits ? CLOCK_REALTIME : thread_clock(CLOCK_REALTIME);
}

/* Defines FUNCTION, whose deadline is measured on CLOCK: the same call with the deadline converted.
 * libc's symbol is looked up once for each function, and lives in a slot of its own. */
#define PRELOAD_WAIT(type, function, clock, parameters, arguments)                                 \
    PRELOAD_EXPORTED type function parameters                                                      \
    {                                                                                              \
        static _Atomic uintptr_t slot;                                                             \
        struct timespec converted;                                                                 \
        const struct timespec *until = deadline_convert(clock, deadline, &converted);              \
        __typeof__(&(function)) next = (__typeof__(&(function)))find_next(&slot, #function);       \
        return next arguments;                                                                     \
    }

PRELOAD_WAIT(int, clock_nanosleep, flags &TIMER_ABSTIME ? clock : CLOCK_MONOTONIC,
             (clockid_t clock, int flags, const struct timespec *deadline,
              struct timespec *remaining),
             (clock, flags, until, remaining))

PRELOAD_WAIT(int, pthread_cond_timedwait, thread_clock(deadline_guess_clock(deadline)),
             (pthread_cond_t * condition, pthread_mutex_t *mutex, const struct timespec *deadline),
             (condition, mutex, until))
PRELOAD_WAIT(int, pthread_cond_clockwait, clock,
             (pthread_cond_t * condition, pthread_mutex_t *mutex, clockid_t clock,
              const struct timespec *deadline),
             (condition, mutex, clock, until))
PRELOAD_WAIT(int, cnd_timedwait, thread_clock(CLOCK_REALTIME),
             (cnd_t * condition, mtx_t *mutex, const struct timespec *deadline),
             (condition, mutex, until))

PRELOAD_WAIT(int, pthread_mutex_timedlock, mutex_clock(mutex),
             (pthread_mutex_t * mutex, const struct timespec *deadline), (mutex, until))
PRELOAD_WAIT(int, pthread_mutex_clocklock, clock,
             (pthread_mutex_t * mutex, clockid_t clock, const struct timespec *deadline),
             (mutex, clock, until))
PRELOAD_WAIT(int, mtx_timedlock, thread_clock(CLOCK_REALTIME),
             (mtx_t * mutex, const struct timespec *deadline), (mutex, until))

PRELOAD_WAIT(int, pthread_rwlock_timedrdlock, thread_clock(CLOCK_REALTIME),
             (pthread_rwlock_t * lock, const struct timespec *deadline), (lock, until))
PRELOAD_WAIT(int, pthread_rwlock_timedwrlock, thread_clock(CLOCK_REALTIME),
             (pthread_rwlock_t * lock, const struct timespec *deadline), (lock, until))
PRELOAD_WAIT(int, pthread_rwlock_clockrdlock, clock,
             (pthread_rwlock_t * lock, clockid_t clock, const struct timespec *deadline),
             (lock, clock, until))
PRELOAD_WAIT(int, pthread_rwlock_clockwrlock, clock,
             (pthread_rwlock_t * lock, clockid_t clock, const struct timespec *deadline),
             (lock, clock, until))

PRELOAD_WAIT(int, pthread_timedjoin_np, thread_clock(CLOCK_REALTIME),
             (pthread_t thread, void **result, const struct timespec *deadline),
             (thread, result, until))
PRELOAD_WAIT(int, pthread_clockjoin_np, clock,
             (pthread_t thread, void **result, clockid_t clock, const struct timespec *deadline),
             (thread, result, clock, until))

PRELOAD_WAIT(int, sem_timedwait, thread_clock(CLOCK_REALTIME),
             (sem_t * semaphore, const struct timespec *deadline), (semaphore, until))
PRELOAD_WAIT(int, sem_clockwait, clock,
             (sem_t * semaphore, clockid_t clock, const struct timespec *deadline),
             (semaphore, clock, until))

PRELOAD_WAIT(int, mq_timedsend, CLOCK_REALTIME,
             (mqd_t queue, const char *message, size_t size, unsigned priority,
              const struct timespec *deadline),
             (queue, message, size, priority, until))
PRELOAD_WAIT(ssize_t, mq_timedreceive, CLOCK_REALTIME,
             (mqd_t queue, char *message, size_t size, unsigned *priority,
              const struct timespec *deadline),
             (queue, message, size, priority, until))

/* Setting a timer is safe in signal handlers, which dlsym is not: these two are looked up when the
 * library starts. */
static _Atomic uintptr_t next_timer, next_descriptor;

static void __attribute__((constructor)) find_early(void)
{
    find_next(&next_timer, "timer_settime");
    find_next(&next_descriptor, "timerfd_settime");
}

PRELOAD_EXPORTED int timer_settime(timer_t timer, int flags, const struct itimerspec *time,
                                   struct itimerspec *before)
{
    struct itimerspec converted;
    __typeof__(&timer_settime) next =
        (__typeof__(&timer_settime))find_next(&next_timer, "timer_settime");
    return next(timer, flags, deadline_convert_timer(flags, time, &converted), before);
}

PRELOAD_EXPORTED int timerfd_settime(int fd, int flags, const struct itimerspec *time,
                                     struct itimerspec *before)
{
    struct itimerspec converted;
    __typeof__(&timerfd_settime) next =
        (__typeof__(&timerfd_settime))find_next(&next_descriptor, "timerfd_settime");
    return next(fd, flags, deadline_convert_timer(flags, time, &converted), before);
}
