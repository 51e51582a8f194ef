/* Starts and stops the private severd of `sever with`. It has a free port and a random token, and
 * it exits when this process does. */
#ifndef SEVER_CHAOS_WITH_DAEMON_H
#define SEVER_CHAOS_WITH_DAEMON_H

#include <stdint.h>
#include <sys/types.h>

#include "chaos/cluster/severd.h"
#include "chaos/with/plan.h"
#include "proxy/wire/client.h"

struct with_daemon {
    struct severd severd;
    struct wire_client *client;
    int change_fd; /* This non-blocking eventfd is raised before each change of the ruleset. */
    bool has_named_limit;
};

/* Sets SEVER_URL and SEVER_TOKEN in the environment. Call with_daemon_stop even after a failure. */
[[nodiscard]]
int with_daemon_start(struct with_daemon *daemon, const struct with_plan *plan,
                      struct error *error);
/* Returns -ECHILD, with the end of its log, if severd has exited. */
[[nodiscard]]
int with_daemon_check(struct with_daemon *daemon, struct error *error);
/* Warns once if severd has run out of room for connections, which would look like a fault. */
void with_daemon_name_limit(struct with_daemon *daemon);
/* Returns when severd and its lab are gone. */
void with_daemon_stop(struct with_daemon *daemon);

/* Works like wire_client_request, and releases the body. */
[[nodiscard]]
int with_daemon_send(struct with_daemon *daemon, const char *method, const char *path, json_t *body,
                     json_t **response, struct error *error);

#endif
