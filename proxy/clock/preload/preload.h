/* Declares what the files of the preload library share. They may run in a signal handler or before
 * any constructor, so they use only libc and clock_page.h, and never allocate or lock. deadlines.c,
 * page.c and vdso.c are also part of the replacement vDSO, and must not call libc. */
#ifndef SEVER_CLOCK_PRELOAD_H
#define SEVER_CLOCK_PRELOAD_H

#include <stdbool.h>
#include <time.h>

#include "proxy/clock/clock_page.h"

/* The library is compiled with -fvisibility=hidden, and exports only its replacements for libc. */
#define PRELOAD_EXPORTED __attribute__((visibility("default")))

#define PRELOAD_VARIABLE "LD_PRELOAD="

typedef int (*preload_clock_fn)(clockid_t clock, struct timespec *time);

#if defined(__aarch64__) || defined(__powerpc__) || defined(__s390__)
#define PRELOAD_VDSO_PREFIX "__kernel_"
#else
#define PRELOAD_VDSO_PREFIX "__vdso_"
#endif
/* Only the replacement vDSO exports these symbols, for preload_real_time and preload_page. */
#define PRELOAD_REAL_TIME_SYMBOL "__sever_real_time"
#define PRELOAD_PAGE_SYMBOL "__sever_page"

/* Returns the address of a function in the vDSO at `base`, or 0 if either is missing. This avoids
 * dlsym, which may allocate memory, because allocators read the clock. */
uintptr_t preload_find_symbol(uintptr_t base, const char *name);

/* Finds the current version of a function in a loaded library, given the address of its dynamic
 * section. Returns 0 if the library does not define it. */
uintptr_t preload_find_in_library(uintptr_t load_offset, uintptr_t dynamic, const char *name);

/* Returns the next definition of a function after this library's, or 0 if there is none, and caches
 * it in *slot. Until it is cached, this takes the dynamic linker's lock, so it is not safe in a
 * signal handler or after vfork. */
uintptr_t preload_find_next(_Atomic uintptr_t *slot, const char *name);
#define PRELOAD_NEXT(slot, function) ((__typeof__(&(function)))preload_find_next(slot, #function))

/* Returns whether the environment has an LD_PRELOAD that the replacement vDSO lent. */
bool preload_is_lent(void);
/* Removes that variable from the environment, if it is there. */
void preload_restore_environment(void);

/* Maps a clock page at `address`, or anywhere if that is NULL. On failure, returns NULL and sets
 * *reason. */
const struct clock_page *preload_map_page(const char *path, const void *address,
                                          const char **reason);

/* Reads the real clock through the vDSO or a system call. Returns 0 or -errno. */
int preload_real_time(clockid_t clock, struct timespec *time);

/* Reads the clock as this process should see it. Returns 0 or -errno. */
int preload_shifted_time(clockid_t clock, struct timespec *time);

/* Returns whether the replacement vDSO is active, which also shifts libc's internal clock reads. */
bool preload_has_replaced_vdso(void);

/* Returns this process's clock page, or a page that shows true time. It never returns NULL. */
const struct clock_page *preload_page(void);

static inline bool preload_is_wall_clock(clockid_t clock)
{
    return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI ||
           clock == CLOCK_REALTIME_ALARM;
}

/* Adds shift_ns to *time and normalizes it. guess_ns is an estimate that is available earlier and
 * is usually within a second of shift_ns. Dividing the estimate keeps the division off the critical
 * path. */
static inline void preload_add_ns(struct timespec *time, int64_t shift_ns, int64_t guess_ns)
{
    int64_t seconds = guess_ns / CLOCK_NS_PER_S;
    int64_t ns = clock_add(shift_ns, time->tv_nsec - seconds * CLOCK_NS_PER_S);
    if (ns < -CLOCK_NS_PER_S || ns >= 2 * CLOCK_NS_PER_S) {
        seconds += ns / CLOCK_NS_PER_S;
        ns %= CLOCK_NS_PER_S;
    }
    if (ns >= CLOCK_NS_PER_S) {
        ns -= CLOCK_NS_PER_S;
        seconds++;
    } else if (ns < 0) {
        ns += CLOCK_NS_PER_S;
        seconds--;
    }
    *time = (struct timespec){.tv_sec = (time_t)(time->tv_sec + seconds), .tv_nsec = (long)ns};
}

/* Reads the real clock, and adds the page's shift if it is a wall clock. */
static inline __attribute__((always_inline)) int preload_read(preload_clock_fn real,
                                                              const struct clock_page *page,
                                                              clockid_t clock,
                                                              struct timespec *time)
{
    if (!preload_is_wall_clock(clock))
        return real(clock, time);
    struct timespec utc, *wall = clock == CLOCK_TAI ? &utc : time;
    int code = real(clock, time);
    if (code || (wall != time && (code = real(CLOCK_REALTIME, wall))))
        return code;
    struct clock_shift shift = clock_page_read(page);
    const struct clock_rule *rule = &shift.rule;
    int64_t whole_ns = wall->tv_sec * CLOCK_NS_PER_S, product;
    /* This fast path handles the common rule that has only an offset and a drift. */
    if (__builtin_expect(!(rule->every_ns | rule->step_ns | rule->slew_ppb) &&
                             !__builtin_mul_overflow(whole_ns + (wall->tv_nsec - shift.since_ns),
                                                     rule->drift_ppb, &product),
                         1))
        preload_add_ns(time, rule->offset_ns + shift.carried_ns + product / CLOCK_NS_PER_S,
                       rule->offset_ns);
    else
        preload_add_ns(time, clock_shift_at(&shift, whole_ns + wall->tv_nsec), rule->offset_ns);
    return 0;
}

/* Returns the rest of `text` after `prefix`, or NULL if it does not begin with `prefix`. */
static inline const char *preload_after(const char *text, const char *prefix)
{
    for (; *prefix; text++, prefix++)
        if (*text != *prefix)
            return NULL;
    return text;
}

#endif
