/* Tests symbol lookup in the kernel's vDSO and in libc. The preload library has no archive to link
 * against, so its source file is included here. */
#include "tests/lib/test.h"

#include <dlfcn.h>
#include <string.h>
#include <sys/auxv.h>
#include <time.h>

#include "proxy/clock/preload/vdso.c" // NOLINT(bugprone-suspicious-include)

static int64_t to_ns(const struct timespec *time)
{
    return time->tv_sec * CLOCK_NS_PER_S + time->tv_nsec;
}

static void test_clock_gettime_is_found_in_the_vdso(void **state)
{
    (void)state;
    preload_clock_fn read = (preload_clock_fn)preload_find_symbol(
        getauxval(AT_SYSINFO_EHDR), PRELOAD_VDSO_PREFIX "clock_gettime");
    struct timespec before, now, after;
    if (!read) {
        fail_msg("no clock_gettime in this kernel's vDSO: each read would be a system call");
        return;
    }
    static const clockid_t clocks[] = {CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_TAI};
    for (size_t i = 0; i < sizeof(clocks) / sizeof(clocks[0]); i++) {
        clock_gettime(clocks[i], &before);
        assert_int_equal(read(clocks[i], &now), 0);
        clock_gettime(clocks[i], &after);
        assert_in_range(to_ns(&now), to_ns(&before), to_ns(&after));
    }
    assert_compare(read(12345, &now), <, 0); /* It returns -errno instead of setting errno. */
}

static void test_both_hash_tables_find_the_same_symbol(void **state)
{
    (void)state;
    static const char name[] = PRELOAD_VDSO_PREFIX "clock_gettime";
    struct image image = {0};
    const ElfW(Dyn) * dynamic;
    if (!read_headers(getauxval(AT_SYSINFO_EHDR), &image, &dynamic)) {
        fail_msg("this kernel maps no vDSO that can be read");
        return;
    }
    read_dynamic(dynamic, false, &image);
    uintptr_t address = find_function(&image, name);
    assert_int_not_equal(address, 0);
    if (image.hash)
        image.gnu_hash = NULL;
    assert_int_equal(find_function(&image, name), address);
    assert_int_equal(find_function(&image, PRELOAD_VDSO_PREFIX "clock"), 0);
}

/* On x86-64, the first two also have outdated versions, which take other kinds of objects. */
static void test_lookup_finds_the_current_version_of_a_symbol(void **state)
{
    (void)state;
    static const char *const names[] = {"pthread_cond_timedwait", "timer_settime", "execve",
                                        "no_such_function"};
    struct link_map *map = NULL;
    void *libc = dlopen("libc.so.6", RTLD_NOW);
    assert_int_equal(dlinfo(libc, RTLD_DI_LINKMAP, (void *)&map), 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        assert_int_equal(preload_find_in_library(map->l_addr, (uintptr_t)map->l_ld, names[i]),
                         (uintptr_t)dlsym(libc, names[i]));
    dlclose(libc);
}

static const struct timespec fixed = {1800000000, 999999999};

static int read_fixed_clock(clockid_t clock, struct timespec *time)
{
    (void)clock;
    *time = fixed;
    return 0;
}

static void test_the_fast_path_agrees_with_the_clock_rule(void **state)
{
    (void)state;
    for (int64_t drift_ppb = CLOCK_FROZEN_PPB; drift_ppb; drift_ppb /= -7) {
        for (int64_t age_ns = to_ns(&fixed); age_ns; age_ns /= -11) {
            struct clock_page page = {.copies = {{.offset_ns = -2500000001,
                                                  .drift_ppb = drift_ppb,
                                                  .since_ns = to_ns(&fixed) - age_ns,
                                                  .carried_ns = 77}}};
            struct clock_shift shift = clock_page_read(&page);
            struct timespec time;
            assert_int_equal(preload_read(read_fixed_clock, &page, CLOCK_REALTIME, &time), 0);
            assert_int_equal(to_ns(&time) - to_ns(&fixed), clock_shift_at(&shift, to_ns(&fixed)));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_fast_path_agrees_with_the_clock_rule),
        cmocka_unit_test(test_clock_gettime_is_found_in_the_vdso),
        cmocka_unit_test(test_both_hash_tables_find_the_same_symbol),
        cmocka_unit_test(test_lookup_finds_the_current_version_of_a_symbol),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
