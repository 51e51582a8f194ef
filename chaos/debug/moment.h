/* Finds a run's failure in its journal, and the process that crashed among the kernel's reports.
 * This code is pure. Its times are those of the guest's monotonic clock. */
#ifndef SEVER_CHAOS_DEBUG_MOMENT_H
#define SEVER_CHAOS_DEBUG_MOMENT_H

#include "chaos/verdict/result.h"
#include "chaos/virtual/kernel/debug.h"

struct moment_failure { /* The strings are borrowed. */
    uint64_t origin_ns; /* The event log calls this time 0. */
    /* This is the violation at which the report opens. The name is NULL if it has no time. */
    const char *expectation, *node;
    uint64_t violation_ns;
    /* Sever noticed the first crash at this time. The node is NULL if there is none. */
    const char *crashed_node;
    uint64_t crash_ns;
    uint64_t earlier_exit_ns; /* It noticed that node's previous exit then, unless this is 0. */
};

struct moment_crash {
    uint32_t number; /* among the abnormal exits, from 1; it is 0 while none has been found */
    struct sever_position position;
    struct sever_exit exit;
};

struct moment_failure moment_find_failure(const struct run_result *result, const json_t *journal);
/* Replaces *best if this abnormal exit is a better explanation of the failure's crash. */
void moment_consider_exit(const struct moment_failure *failure, const char *host_name,
                          const struct moment_crash *candidate, struct moment_crash *best);

#endif
