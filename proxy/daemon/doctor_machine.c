/* Probes the machine's resource limits, memory and clocks. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"
#include "proxy/clock/clock_control.h"
#include "proxy/clock/clock_program.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/daemon/doctor_probes.h"
#include "proxy/io/descriptors.h"
#include "proxy/io/loop.h"
#include "proxy/io/route.h"

enum {
    /* A limit of 1024 files allows fewer connections than this, which is too few in practice. */
    CONNECTIONS_FEW = 260,
    TIMERS = 50,
    LATENESS_FINE_NS = 500000, /* the highest acceptable median */
    READINGS = 1000,
    READING_FINE_NS = 250, /* A system call takes longer than this. */
    MEBIBYTE = 1 << 20,
    MEMORY_LEAST_MIB = 64, /* the minimum per worker, whose pool grows with the data in flight */
};

bool doctor_open_files(const struct doctor *doctor, char *found)
{
    struct rlimit limit = {0};
    struct descriptors descriptors; /* the same descriptor budget that the workers use */
    getrlimit(RLIMIT_NOFILE, &limit);
    descriptors_open(&descriptors);
    uint64_t connections = (uint64_t)atomic_load(&descriptors.left) / 2;
    uint64_t most = (uint64_t)doctor->options->workers * ROUTE_CONNECTIONS_MAX;
    snprintf(found, API_CHECK_FOUND_MAX, "%" PRIu64 ": %" PRIu64 " connections of %" PRIu64,
             (uint64_t)limit.rlim_cur, connections < most ? connections : most, most);
    return connections >= CONNECTIONS_FEW;
}

/* Reads the first number after `key` in a file. An empty key selects the start of the file. Returns
 * false if there is no number. */
static bool read_number(const char *path, const char *key, uint64_t *value)
{
    char content[4096], *end;
    const char *place = strstr(kernel_file_read(path, content, sizeof(content)), key);
    if (!place)
        return false;
    place += strlen(key);
    *value = strtoull(place, &end, 10);
    return end != place;
}

/* Checks the memory that is available on the machine and within the cgroup's limit, if any. */
bool doctor_memory(const struct doctor *doctor, char *found)
{
    uint64_t available_kib = 0, policy = 0, most, used;
    uint64_t pools = doctor->options->workers * doctor->options->pool_bytes;
    read_number("/proc/meminfo", "MemAvailable:", &available_kib);
    read_number("/proc/sys/vm/overcommit_memory", "", &policy);
    uint64_t available = available_kib * 1024;
    if (read_number("/sys/fs/cgroup/memory.max", "", &most) &&
        read_number("/sys/fs/cgroup/memory.current", "", &used)) {
        uint64_t left = most > used ? most - used : 0;
        available = left < available ? left : available;
    }
    snprintf(found, API_CHECK_FOUND_MAX, "%" PRIu64 " MiB available, pools up to %" PRIu64 " MiB%s",
             available / MEBIBYTE, pools / MEBIBYTE,
             policy == 2 ? ", and the kernel never overcommits" : "");
    uint64_t least = doctor->options->workers * (uint64_t)MEMORY_LEAST_MIB * MEBIBYTE;
    return available >= (pools < least ? pools : least);
}

bool doctor_cores(const struct doctor *doctor, char *found)
{
    cpu_set_t set;
    unsigned cores = sched_getaffinity(0, sizeof(set), &set) ? 1 : (unsigned)CPU_COUNT(&set);
    unsigned workers = doctor->options->workers;
    snprintf(found, API_CHECK_FOUND_MAX, "%u core%s, %u worker%s", cores, cores == 1 ? "" : "s",
             workers, workers == 1 ? "" : "s");
    return workers <= cores;
}

bool doctor_epoll(const struct doctor *doctor, char *found)
{
    struct epoll_event event;
    struct timespec none = {0};
    int fd = epoll_create1(EPOLL_CLOEXEC);
    int result = epoll_pwait2(fd, &event, 1, &none, NULL) < 0 ? -errno : 0;
    (void)doctor;
    if (fd >= 0)
        close(fd);
    return doctor_report(found, result ? "refused" : "there", result);
}

/* Sets this thread's timer slack as the loop does, and restores it. */
bool doctor_timer_slack(const struct doctor *doctor, char *found)
{
    int before = prctl(PR_GET_TIMERSLACK);
    prctl(PR_SET_TIMERSLACK, 1UL);
    int slack_ns = prctl(PR_GET_TIMERSLACK);
    (void)doctor;
    if (before > 0)
        prctl(PR_SET_TIMERSLACK, (unsigned long)before);
    snprintf(found, API_CHECK_FOUND_MAX, "%d ns", slack_ns);
    return slack_ns <= 1; /* A real-time thread has a slack of 0. */
}

static void ignore_timer(struct loop_timer *timer)
{
    (void)timer;
}

/* Measures the lateness of precise 1 ms timers. The first half of them only calibrates how early
 * the loop wakes. */
bool doctor_timer_lateness(const struct doctor *doctor, char *found)
{
    uint64_t late_ns[TIMERS];
    struct loop_timer timer = {.fn = ignore_timer, .precise = true};
    struct loop *loop;
    (void)doctor;
    int result = loop_create(&loop, NULL);
    if (result)
        return doctor_report(found, "cannot create an event loop", result);
    for (int i = 0; i < 2 * TIMERS; i++) {
        uint64_t due_ns = monotonic_now_ns() + NS_PER_MS;
        loop_timer_set(loop, &timer, due_ns);
        while (timer.loop && result == 0)
            result = loop_turn(loop, UINT64_MAX);
        late_ns[i % TIMERS] = loop_now_ns(loop) > due_ns ? loop_now_ns(loop) - due_ns : 0;
    }
    loop_destroy(loop);
    qsort(late_ns, TIMERS, sizeof(late_ns[0]), sorted_compare_uint64);
    snprintf(found, API_CHECK_FOUND_MAX, "p50 %" PRIu64 " us, p99 %" PRIu64 " us of %d",
             late_ns[TIMERS / 2] / NS_PER_US, late_ns[TIMERS * 99 / 100] / NS_PER_US, TIMERS);
    return result == 0 && late_ns[TIMERS / 2] <= LATENESS_FINE_NS;
}

bool doctor_clock_library(const struct doctor *doctor, char *found)
{
    const char *library = doctor->options->clock_library;
    const char *problem = library[0] ? clock_program_check_library(library) : "not found";
    if (problem)
        return doctor_report(found, problem, 0) && false;
    return doctor_report(found, library, access(library, R_OK) ? -errno : 0);
}

/* Creates a trial clock page. Its name has a space, so it cannot collide with a node's page. */
bool doctor_clock_page(const struct doctor *doctor, char *found)
{
    char path[API_CHECK_FOUND_MAX * 8];
    struct clock_page_file *page;
    snprintf(path, sizeof(path), "%s/doctor %d.clock", doctor->options->directory, (int)getpid());
    int result = clock_page_create(AT_FDCWD, path, &page, NULL);
    if (result == 0)
        clock_page_destroy(page, AT_FDCWD, path);
    return doctor_report(found, doctor->options->directory, result);
}

static void read_word(const char *path, char *word, size_t size)
{
    if (!*kernel_file_read(path, word, size))
        snprintf(word, size, "unknown");
    word[strcspn(word, "\n")] = '\0';
}

bool doctor_vdso(const struct doctor *doctor, char *found)
{
    struct error error = {0};
    char scope[8] = "";
    (void)doctor;
    if (clock_tracer_try(&error))
        return doctor_report(found, error.message, 0) && false;
    read_word("/proc/sys/kernel/yama/ptrace_scope", scope, sizeof(scope));
    return doctor_report(found,
                         scope[0] == '1' && geteuid() != 0
                             ? "in labs; elsewhere Yama blocks it for a command's children"
                             : "ptrace and seccomp are allowed",
                         0);
}

bool doctor_clock_reading(const struct doctor *doctor, char *found)
{
    char source[32];
    bool vdso = getauxval(AT_SYSINFO_EHDR) != 0;
    uint64_t begin_ns = monotonic_now_ns();
    (void)doctor;
    for (int i = 1; i < READINGS; i++)
        monotonic_now_ns();
    uint64_t each_ns = (monotonic_now_ns() - begin_ns) / READINGS;
    read_word("/sys/devices/system/clocksource/clocksource0/current_clocksource", source,
              sizeof(source));
    snprintf(found, API_CHECK_FOUND_MAX, "%" PRIu64 " ns, %s vDSO, clock source %s", each_ns,
             vdso ? "by" : "no", source);
    return vdso && each_ns <= READING_FINE_NS;
}
