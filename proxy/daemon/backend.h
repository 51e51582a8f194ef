/* The backend is the daemon's side of the control API. It holds the active ruleset, applies changes
 * and reads the workers' counters. Only the control thread uses it.
 *
 * A change takes these steps:
 *
 * 1. A handler changes a copy of the active ruleset, and passes it to the daemon (api/api.h).
 * 2. The daemon validates it, compiles a plan, and opens new listeners. A failure up to this
 *    point changes nothing.
 * 3. Each worker switches to the plan between two callbacks, and waits for the others
 *    (worker.h).
 * 4. The daemon writes the clock pages, notifies event subscribers, and responds.
 *
 * Workers never block, so the control thread never waits for a peer. Separate threads resolve
 * names and change the lab. */
#ifndef SEVER_DAEMON_BACKEND_H
#define SEVER_DAEMON_BACKEND_H

#include "proxy/api/api.h"
#include "proxy/base/error.h"
#include "proxy/daemon/applied.h"
#include "proxy/fault/ruleset.h"

struct backend;

struct backend_options {
    unsigned workers;          /* 1..WORKERS_MAX */
    uint64_t pool_bytes;       /* the limit per worker, or 0 for the default */
    const char *directory;     /* the directory for clock pages (borrowed) */
    bool keep_pages;           /* Clock pages stay for the next backend, reset to true time. */
    const char *only_clock;    /* If this is set, no other node's clock can be shifted. */
    const char *clock_library; /* the preload library's path, or "" if unknown (borrowed) */
    const char *adopt_by;      /* "ebpf", "nftables", or NULL to choose automatically */
    bool cluster_member;       /* Other hosts adopt the nodes that are not adopted here. */
    /* Unless this is NULL, the eventfd is raised before a change begins. A client that resets it
     * before it reads the ruleset therefore has a current copy for as long as it stays zero. */
    const int *change_fd;
    struct applied_mechanisms mechanisms; /* Responses about faults report these abilities. */
};

/* Starts the workers with a copy of the initial ruleset, whose version becomes at least 1. */
[[nodiscard]]
int backend_create(const struct backend_options *options, const struct ruleset *initial,
                   struct backend **backend, struct error *error);
void backend_destroy(struct backend *backend); /* Accepts NULL. */

/* Returns the callbacks for the API. They are valid until the backend is destroyed. */
struct api_backend backend_api(struct backend *backend);

/* Returns how long the last change took from workers_publish until every worker confirmed it. */
uint64_t backend_publish_ns(const struct backend *backend);

#endif
