/* Finds the system calls that SIGSTOP and SIGCONT interrupt. Linux restarts most calls, but those
 * that signal(7) lists fail with EINTR, even in a program without signal handlers. A real shortage
 * of CPU time has no such effect, so the report of a crash has to mention it. */
#ifndef SEVER_CHAOS_PROCESS_INTERRUPTION_H
#define SEVER_CHAOS_PROCESS_INTERRUPTION_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/text.h"

struct interruption {
    uint64_t at_ns;   /* This monotonic time is 0 if there has been no interruption. */
    const char *call; /* This is NULL if the kernel does not show us the process's calls. */
};

/* Examines a stopped process that is about to be continued, and updates *latest if one of its calls
 * may fail. Returns whether it has found such a call. */
bool interruption_find(pid_t pid, struct interruption *latest);
/* Adds a remark to the description of an exit that has just happened, if the interruption by this
 * fault was recent. */
void interruption_explain(struct interruption latest, const char *fault, struct text *out);

#endif
