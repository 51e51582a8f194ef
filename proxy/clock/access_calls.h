/* Finds the accesses (access_table.h) in the calls that the seccomp filter reports for static and
 * Go programs. Nothing here allocates memory, so the tracer can use it. */
#ifndef SEVER_CLOCK_ACCESS_CALLS_H
#define SEVER_CLOCK_ACCESS_CALLS_H

#include <linux/seccomp.h>

#include "proxy/clock/access_table.h"

enum { ACCESS_CALLS_MAX = 2 };

/* Returns how many accesses it has filled, without their tags. The call has not been made yet, so
 * they count even if it will fail. */
size_t access_calls_read(const struct seccomp_notif *call,
                         struct access accesses[ACCESS_CALLS_MAX]);

#endif
