/* The kernel discards a signal for PID 1 that would end any other process. Docker then waits for
 * its timeout. Sever finds that out beforehand, and ends the process at once. */
#ifndef SEVER_CHAOS_PROCESS_STOP_SIGNAL_H
#define SEVER_CHAOS_PROCESS_STOP_SIGNAL_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns whether the signal ends a process by default, and this process does not catch, ignore or
 * wait for it. It may pause the process for a moment, and allocates no memory. */
bool stop_signal_is_fatal(pid_t pid, int number);

#endif
