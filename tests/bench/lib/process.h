/* Reads the resource use of a process and its descendants, such as nginx's workers, from /proc. The
 * functions return 0 for pid 0, and exit if the process has ended. */
#ifndef SEVER_TESTS_BENCH_PROCESS_H
#define SEVER_TESTS_BENCH_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

double process_cpu_seconds(pid_t pid);     /* user and system time of the running processes */
uint64_t process_private_bytes(pid_t pid); /* user memory: Pss, so that shared pages count once */
uint64_t process_peak_bytes(pid_t pid);    /* the highest resident memory so far: VmHWM */

#endif
