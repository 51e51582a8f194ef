/* Theory of operation. This library is preloaded into a node's processes and replaces the libc
 * functions that read the time. Each call reads the real clock through the vDSO and adds the shift
 * from the clock page (clock_page.h), without a system call. Under the replacement vDSO (../vdso)
 * it adds nothing, and takes the page and the real clock from that vDSO to convert waits.
 *
 * The constructor, or an earlier first call, finds the vDSO and maps the page. The only state is
 * three pointers, each set once by an atomic store, so racing threads all do the work and one
 * result is kept. A process without a usable page gets one that shows true time, so that the fast
 * path has no special case.
 *
 * The state survives fork, because the mapping is shared and no table is involved, and exec,
 * because the environment names the library and the page. A page that appears after startup is not
 * seen. */
#include "proxy/clock/preload/preload.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proxy/clock/preload/kernel.h"

static struct clock_page true_time;
static _Atomic(const struct clock_page *) current_page;
static _Atomic(preload_clock_fn) real_clock, shifted_clock;

static int call_kernel(clockid_t clock, struct timespec *time)
{
    return (int)kernel_call(SYS_clock_gettime, clock, (long)time, 0, 0, 0, 0);
}

static uintptr_t find_in_vdso(const char *name)
{
    return preload_find_symbol((uintptr_t)getauxval(AT_SYSINFO_EHDR), name);
}

static int shift_here(clockid_t clock, struct timespec *time)
{
    return preload_read(real_clock, preload_page(), clock, time);
}

static void __attribute__((cold)) find_clocks(void)
{
    preload_clock_fn vdso = (preload_clock_fn)find_in_vdso(PRELOAD_VDSO_PREFIX "clock_gettime");
    preload_clock_fn beneath = (preload_clock_fn)find_in_vdso(PRELOAD_REAL_TIME_SYMBOL);
    real_clock = beneath ? beneath : vdso ? vdso : call_kernel;
    shifted_clock = beneath ? vdso : shift_here;
}

int preload_real_time(clockid_t clock, struct timespec *time)
{
    if (!real_clock)
        find_clocks();
    preload_clock_fn read = real_clock;
    return read(clock, time);
}

int preload_shifted_time(clockid_t clock, struct timespec *time)
{
    if (!shifted_clock)
        find_clocks();
    preload_clock_fn read = shifted_clock;
    return read(clock, time);
}

bool preload_has_replaced_vdso(void)
{
    if (!shifted_clock)
        find_clocks();
    return shifted_clock != shift_here;
}

static void explain(const char *path, const char *reason)
{
    if (!getenv(CLOCK_DEBUG_ENVIRONMENT))
        return;
    char line[512] = "libsever-clock: true time: ";
    const char *parts[] = {reason, path ? ": " : "", path ? path : "", "\n"};
    size_t used = strlen(line);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        for (const char *p = parts[i]; *p && used < sizeof(line); p++)
            line[used++] = *p;
    line[used - 1] = '\n';
    kernel_call(SYS_write, STDERR_FILENO, (long)line, (long)used, 0, 0, 0);
}

static const struct clock_page *start(void)
{
    uintptr_t image_page = find_in_vdso(PRELOAD_PAGE_SYMBOL);
    if (image_page) {
        atomic_store(&current_page, ((__typeof__(&preload_page))image_page)());
        return atomic_load(&current_page);
    }
    if (!environ)
        return &true_time; /* libc is not initialized yet, so the next call tries again. */
    int saved = errno;
    /* See choose_page in ../vdso/image.c for when the variable is trusted. */
    bool trusted = !preload_is_lent() && !getauxval(AT_SECURE);
    const char *reason = trusted
                             ? "SEVER_CLOCK_PAGE is not set"
                             : "SEVER_CLOCK_PAGE is ignored unless LD_PRELOAD names the library";
    const char *path = trusted ? getenv(CLOCK_PAGE_ENVIRONMENT) : NULL;
    const struct clock_page *mapped = path ? preload_map_page(path, NULL, &reason) : NULL;
    const struct clock_page *expected = NULL;
    const struct clock_page *found = mapped ? mapped : &true_time;
    if (atomic_compare_exchange_strong(&current_page, &expected, found)) {
        if (!mapped)
            explain(path, reason);
    } else {
        if (mapped)
            munmap((void *)(uintptr_t)mapped, CLOCK_PAGE_SIZE);
        found = expected;
    }
    errno = saved;
    return found;
}

const struct clock_page *preload_page(void)
{
    const struct clock_page *page = atomic_load_explicit(&current_page, memory_order_acquire);
    return __builtin_expect(page != NULL, 1) ? page : start();
}

static void __attribute__((constructor)) start_early(void)
{
    struct timespec ignored;
    preload_real_time(CLOCK_MONOTONIC, &ignored);
    preload_page();
    preload_restore_environment();
}
