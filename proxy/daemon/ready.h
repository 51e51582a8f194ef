/* Tells the program that started severd that it is ready, and where it listens. */
#ifndef SEVER_DAEMON_READY_H
#define SEVER_DAEMON_READY_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/api/api.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"

/* Checks that `fd` is open for writing. Call this before severd opens anything, because one of its
 * own files could otherwise get that number. */
[[nodiscard]]
int ready_check(const char *option, int fd, struct error *error);

/* Writes one line of JSON with the control addresses and the routes of `ruleset`, and closes `fd`.
 * Standard error stays open for the log. Returns 0 or -errno. */
[[nodiscard]]
int ready_report(int fd, const struct address *bound, size_t count, const struct ruleset *ruleset,
                 const struct api_backend *backend, struct error *error);

/* Returns whether standard output is open, and is not the file of --ready-fd, which may be 0. Call
 * this before severd opens anything. */
bool ready_can_announce(int ready_fd);
/* Prints the line for which set-ups of Toxiproxy wait, unless standard output is full. */
void ready_announce(const struct address *bound);

#endif
