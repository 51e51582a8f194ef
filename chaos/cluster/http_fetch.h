/* One GET request whose whole response must arrive. Unlike http_request.h, this blocks, and is only
 * for a port that is known to speak HTTP. */
#ifndef SEVER_CHAOS_CLUSTER_HTTP_FETCH_H
#define SEVER_CHAOS_CLUSTER_HTTP_FETCH_H

#include "chaos/cluster/http_request.h"

/* Connects from the calling thread's network namespace. Returns the final status, or a negative
 * errno: -EBADMSG if the body is cut short, -EINPROGRESS if a successful response of unknown length
 * has not ended by the deadline, and -ECANCELED once `abort_fd` is readable. */
[[nodiscard]]
int http_fetch(const struct address *target, const char *path, const struct http_headers *headers,
               uint64_t deadline_ns, int abort_fd);

#endif
