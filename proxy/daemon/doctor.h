/* Tests what this machine allows severd to do, for `severctl doctor`. severd runs the tests itself,
 * because its own privileges, limits and network namespace are the ones that matter. */
#ifndef SEVER_DAEMON_DOCTOR_H
#define SEVER_DAEMON_DOCTOR_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/api/api.h"

struct doctor_options {
    unsigned workers;
    uint64_t pool_bytes;       /* the memory limit of each worker */
    const char *directory;     /* the directory for clock pages */
    const char *clock_library; /* the preload library's path, or "" if unknown */
    const char *adopt_by;      /* the argument of --adopt-by, or NULL */
};

/* Runs all probes, writes at most API_CHECKS_MAX results, and returns their number. This takes a
 * few tenths of a second, because it measures timers and creates namespaces. It leaves nothing
 * behind, except that the kernel may load the veth module. Call it from one thread at a time, and
 * not from one that serves traffic or the API. */
size_t doctor_examine(const struct doctor_options *options, struct api_check checks[]);

#endif
