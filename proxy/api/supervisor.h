/* Connects the API with the supervisor, which is the program that has started severd and owns the
 * nodes' processes. severd knows nothing of steps, and never runs a command on request.
 *
 * Theory of operation
 *
 * The two exchange messages on a socket that severd inherits (proxy/wire/channel.h).
 *
 *  - severd passes on a request as {"id", "request", "body"}, and suspends it. The supervisor
 *    responds with {"id", "result"} or {"id", "error": {"errno", "place", "message"}}.
 *  - The supervisor sends {"run": STATE} whenever that changes, and severd serves it. Once STATE
 *    has "ended", severd passes on nothing more. Once it has a "verdict", severd sends
 *    {"seen": true} as soon as no page is waiting for that, so that the supervisor can exit.
 *  - The supervisor sends {"hosts"} if nodes share a process, as proxy/api/hosted.h describes.
 *  - severd reports each change of the ruleset that the supervisor has not made itself as
 *    {"change"}, with the times between which it took effect, the names of the partitions that were
 *    "healed", the faults that were "removed" with their counters, and the new "partitions",
 *    "faults" and "clocks". A difference stays true even if the supervisor reads it late.
 *
 * Until the run has ended, nobody else can end the partitions and faults of its experiment. */
#ifndef SEVER_API_SUPERVISOR_H
#define SEVER_API_SUPERVISOR_H

#include <stdint.h>

#include "proxy/api/wait.h"
#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"
#include "proxy/wire/channel.h"

struct api_call;

struct api_supervisor { /* It is zeroed if there is none. */
    struct wire_channel channel;
    bool exists, awaits_room, awaits_page;
    struct api_wait *waiting; /* These requests have been passed on. */
    json_int_t last_id;
    json_t *run, *hosts;
    uint64_t watched_ns; /* when a client last asked for `run` */
};

/* Takes over the socket. */
void api_supervisor_open(struct api *api, int fd);
void api_supervisor_run(struct api *api);
void api_supervisor_close(struct api *api);

/* Passes on a request and takes over `body`. Call it again when the handler is called again. It
 * returns what a handler returns. */
[[nodiscard]]
int api_supervisor_ask(struct api_call *call, const char *request, json_t *body,
                       struct error *error);
/* Passes on a request whose response nobody waits for. */
void api_supervisor_tell(struct api *api, const char *request, json_t *body);
/* Serves the last state that the supervisor has sent. */
[[nodiscard]]
int api_supervisor_show(struct api_call *call, struct error *error);

/* Returns whether the caller has to leave a partition or fault with this `set_by` alone. */
bool api_supervisor_guards(const struct api_call *call, const char *set_by);
/* Returns -EPERM if `next` lacks or changes one of those. */
[[nodiscard]]
int api_supervisor_check_change(const struct api_call *call, const struct ruleset *next,
                                struct error *error);
/* Describes a change while the counters of its faults still exist. Returns NULL if the supervisor
 * need not know of it. The second function takes that result once the change is active. */
json_t *api_supervisor_describe(struct api *api, const struct ruleset *before,
                                const struct ruleset *after, const char *by);
void api_supervisor_report(struct api *api, json_t *change);

#endif
