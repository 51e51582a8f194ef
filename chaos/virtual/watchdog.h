/* Detects a guest that would never finish.
 *
 * Computation takes no virtual time. The kernel preempts a thread that spins, but an endless series
 * of short-lived threads can still stop the guest. The limit is in processor time, so that a busy
 * host cannot cause a false alarm.
 *
 * A command that waits forever does not stop virtual time. Its limits are therefore in that time,
 * and do not depend on the guest's speed. */
#ifndef SEVER_CHAOS_VIRTUAL_WATCHDOG_H
#define SEVER_CHAOS_VIRTUAL_WATCHDOG_H

#include <sys/types.h>

#include "chaos/virtual/kernel/status.h"
#include "proxy/base/error.h"

enum { WATCHDOG_INTERVAL_MS = 250, WATCHDOG_IDLE_S = 60 };
enum { WATCHDOG_SLOWDOWN_MAX = 1000, WATCHDOG_CRAWL_S = 20, WATCHDOG_SILENCES_MAX = 20 };

struct watchdog {
    uint64_t virtual_ns;   /* the guest's time at the last check */
    unsigned stalls;       /* the number of checks since that time changed */
    unsigned idle_checks;  /* the number of checks since the guest last used the processor */
    uint64_t first_cpu_ns; /* its processor time at the first of the stalls */
    uint64_t last_cpu_ns;
    uint64_t goal_ns;      /* The guest must reach this time within WATCHDOG_CRAWL_S. */
    uint64_t crawl_cpu_ns; /* its processor time at the first check before that goal, or 0 */
};

/* Call this every WATCHDOG_INTERVAL_MS on a zeroed watchdog. `cpu_ns` is needed only if the guest's
 * time is before watchdog->goal_ns. Returns -ETIMEDOUT if the guest is stuck. */
[[nodiscard]]
int watchdog_check(struct watchdog *watchdog, const struct sever_status *status, uint64_t cpu_ns,
                   struct error *error);
/* Returns -ETIMEDOUT if the command's last event is older than `silence_ns`, or if the command has
 * run for WATCHDOG_SILENCES_MAX times as long. All times are virtual. */
[[nodiscard]]
int watchdog_check_hang(uint64_t now_ns, uint64_t last_event_ns, uint64_t silence_ns,
                        struct error *error);
/* Returns the processor time of a kernel and of its living processes. */
uint64_t watchdog_measure_cpu_ns(pid_t kernel);
/* Sends SIGILL to the running thread, so that the guest can continue. Many runtimes then log a
 * stack trace, which shows where the thread was spinning. */
void watchdog_break_spin(pid_t kernel);

#endif
