/* Measures what this machine offers to the process, within its affinity and the limits of its
 * cgroups, and what a tree of processes uses. */
#ifndef SEVER_CHAOS_PROCESS_MACHINE_H
#define SEVER_CHAOS_PROCESS_MACHINE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { MACHINE_SATURATED_PERCENT = 90 };

struct machine_state {
    uint64_t millicores;      /* A millicore is a thousandth of a processor. */
    uint64_t available_bytes; /* This memory is free, or only holds caches. */

    uint64_t processors;   /* This many are allowed, whatever the quota. */
    uint64_t queue_length; /* On average, this many threads want each processor now. */
    bool has_low_priority; /* Our own work is among that of the nice ticks. */

    /* These counters grow. Processes with a low priority have used the nice ticks. */
    uint64_t ticks, idle_ticks, nice_ticks;
    uint64_t periods, throttled_periods,
        used_ns;    /* These describe the cgroup with the lowest quota. */
    uint64_t kills; /* This many processes of our cgroup were killed for a lack of memory. */
};

/* `root` is "", unless a test has its own copies of /proc and /sys in that directory. */
struct machine_state machine_read(const char *root);
/* Returns how busy the processors were between two states, or how much of its quota the cgroup has
 * used if that is more. A cgroup that was mostly throttled has a load of 100. */
unsigned machine_find_load_percent(const struct machine_state *before,
                                   const struct machine_state *after);
/* Returns whether the processors had hardly any time to spare between two states. */
bool machine_was_saturated(const struct machine_state *before, const struct machine_state *after);

struct machine_usage {
    uint64_t processor_ns; /* This includes the processes that have ended. */
    uint64_t resident_bytes;
    bool has_low_priority; /* Some process has a positive nice value. */
};
struct machine_usage machine_read_descendants(pid_t root);

#endif
