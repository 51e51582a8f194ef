/* The stall detector reports the running program if 20 seconds of processor time advance virtual
 * time by less than 20 ms. A run's event log may be silent for the duration, plus four times the
 * experiment's timeouts, plus five minutes. The whole run may take 20 times as long.
 *
 * Sever aborts a run that does not respond to a signal after 5 seconds, or after 15 if it is
 * already saving its results, or at a second signal. It kills the guest at most 10 seconds
 * later. */
#include "chaos/virtual/watchdog.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

/* A loop that makes only a rare system call needs hours for each second of virtual time. */
[[nodiscard]]
static int check_speed(struct watchdog *watchdog, const struct sever_status *status,
                       uint64_t cpu_ns, struct error *error)
{
    if (status->now_ns >= watchdog->goal_ns) {
        watchdog->goal_ns = status->now_ns + WATCHDOG_CRAWL_S * NS_PER_S / WATCHDOG_SLOWDOWN_MAX;
        watchdog->crawl_cpu_ns = 0;
        return 0;
    }
    watchdog->crawl_cpu_ns = watchdog->crawl_cpu_ns ?: cpu_ns;
    if (!status->is_in_user_code || cpu_ns < watchdog->crawl_cpu_ns + WATCHDOG_CRAWL_S * NS_PER_S)
        return 0;
    return error_set(error, -ETIMEDOUT,
                     "the program %.16s (thread %.16s) has computed for %d s with so few system "
                     "calls that virtual time has almost stopped: make its loop sleep, or run "
                     "without --virtual",
                     status->program, status->thread, WATCHDOG_CRAWL_S);
}

int watchdog_check(struct watchdog *watchdog, const struct sever_status *status, uint64_t cpu_ns,
                   struct error *error)
{
    if (status->now_ns != watchdog->virtual_ns) {
        watchdog->virtual_ns = status->now_ns;
        watchdog->stalls = watchdog->idle_checks = 0;
        return check_speed(watchdog, status, cpu_ns, error);
    }
    if (watchdog->stalls++ == 0)
        watchdog->first_cpu_ns = cpu_ns;
    watchdog->idle_checks = cpu_ns == watchdog->last_cpu_ns ? watchdog->idle_checks + 1 : 0;
    watchdog->last_cpu_ns = cpu_ns;
    if (watchdog->idle_checks * WATCHDOG_INTERVAL_MS >= WATCHDOG_IDLE_S * 1000 ||
        cpu_ns >= watchdog->first_cpu_ns + WATCHDOG_IDLE_S * NS_PER_S)
        return error_set(error, -ETIMEDOUT, "the guest's kernel has made no progress for %d s",
                         WATCHDOG_IDLE_S);
    return 0;
}

int watchdog_check_hang(uint64_t now_ns, uint64_t last_event_ns, uint64_t silence_ns,
                        struct error *error)
{
    bool is_silent = now_ns > last_event_ns + silence_ns;
    if (!is_silent && now_ns / WATCHDOG_SILENCES_MAX <= silence_ns)
        return 0;
    return error_set(error, -ETIMEDOUT,
                     "the run hangs: it has %s %" PRIu64 " s of virtual time, which is more than "
                     "its duration and timeouts allow; the last events and the nodes' logs show "
                     "how far it got",
                     is_silent ? "reported nothing for" : "not ended after",
                     silence_ns / NS_PER_S * (is_silent ? 1 : WATCHDOG_SILENCES_MAX));
}

static uint64_t read_cpu_ticks(pid_t pid)
{
    enum { FIELDS_BEFORE_UTIME = 11 }; /* These follow the program's name. */
    char path[32], text[512];
    snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    char *at = strrchr(kernel_file_read(path, text, sizeof(text)), ')');
    for (int i = 0; at && i <= FIELDS_BEFORE_UTIME; i++)
        at = strchr(at + 1, ' ');
    if (!at)
        return 0;
    uint64_t user = strtoull(at, &at, 10);
    return user + strtoull(at, NULL, 10);
}

uint64_t watchdog_measure_cpu_ns(pid_t kernel)
{
    struct proc_tree tree = {0};
    uint64_t ticks = read_cpu_ticks(kernel);
    proc_read_tree(&kernel, 1, &tree);
    for (size_t i = 0; i < tree.count; i++)
        ticks += read_cpu_ticks(tree.items[i].stat.pid);
    proc_tree_free(&tree);
    return ticks * (NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK));
}

/* Each address space of the guest is a child process of the kernel, and only one of them runs. */
void watchdog_break_spin(pid_t kernel)
{
    struct proc_tree tree = {0};
    proc_read_tree(&kernel, 1, &tree);
    for (size_t i = 0; i < tree.count; i++)
        if (tree.items[i].stat.state == 'R')
            kill(tree.items[i].stat.pid, SIGILL);
    proc_tree_free(&tree);
}
