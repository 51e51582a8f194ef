/* Tests what this machine allows severd to do, for `severctl doctor`. severd runs the tests itself,
 * because its own privileges, limits and network namespace are the ones that matter. */
#ifndef SEVER_DAEMON_DOCTOR_H
#define SEVER_DAEMON_DOCTOR_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/api/api.h"

struct doctor_options {
    unsigned workers;
    uint64_t pool_bytes;       /* of each worker */
    const char *directory;     /* of the clock pages */
    const char *clock_library; /* "" when not known */
    const char *adopt_by;      /* NULL: not said */
};

/* Tries everything, which takes some tenths of a second: 50 timers of a millisecond, and some
 * namespaces made and dropped. Writes at most API_CHECKS_MAX checks and returns how many. Nothing
 * stays behind; a kernel with modules may have loaded that for veth. Any one thread at a
 * time; it must not be one that serves traffic or the API. */
size_t doctor_examine(const struct doctor_options *options, struct api_check checks[]);

#endif
