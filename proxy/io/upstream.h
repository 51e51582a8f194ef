/* Declares what TCP and UDP routes share for connecting to their upstream. */
#ifndef SEVER_IO_UPSTREAM_H
#define SEVER_IO_UPSTREAM_H

#include "proxy/io/route.h"

/* Limits how often one worker logs the failures of one route. It must be zero-initialised. */
struct upstream_log {
    uint64_t serial;  /* This identifies the route. Another route starts afresh. */
    uint64_t next_ns; /* No line is written before this time. */
    uint64_t omitted; /* This many failures have occurred since the last line. */
};

/* Logs a warning that the route cannot reach its upstream, at most once a minute. `place` names the
 * route. A line also counts the failures that were omitted before it. */
void upstream_log_failure(struct upstream_log *log, const struct route_spec *spec,
                          const char *place, const char *reason, uint64_t now_ns);

/* Returns whether the route itself listens on this address. A route from [::1]:80 to localhost:80
 * must not fall back to itself when nothing listens on 127.0.0.1:80. */
bool upstream_is_own_listener(const struct route_spec *spec, const struct address *address);

#endif
