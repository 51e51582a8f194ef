/* Watches the HTTP requests that the user sends to a wrapped cluster.
 *
 * Theory of operation. The gateway and each idle client have a packet socket, whose filter passes
 * only segments that begin like a request, a response or JSON. The wrap reads a bounded number of
 * them at each tick. The kernel drops the copies that do not fit, so no traffic waits for it. */
#ifndef SEVER_CHAOS_WRAP_HTTP_TAP_H
#define SEVER_CHAOS_WRAP_HTTP_TAP_H

#include "chaos/cluster/cluster.h"
#include "chaos/wrap/http_log.h"

struct http_tap;

/* With a load, the clients are Sever's own, so only the gateway is watched. */
struct http_tap *http_tap_open(struct real_cluster *cluster,
                               const struct experiment_cluster *section, bool has_load);
/* Returns false if the tap has no socket, as on a machine that allows no lab. */
bool http_tap_is_watching(const struct http_tap *tap);
/* Reads the waiting packets, and returns the log, which the tap owns. */
const struct http_log *http_tap_poll(struct http_tap *tap);
void http_tap_close(struct http_tap *tap); /* This accepts NULL. */

#endif
