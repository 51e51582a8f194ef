/* Sets a point's fault in severd, ends it, and reads back the requests and whether it fired. */
#ifndef SEVER_CHAOS_SWEEP_INJECT_H
#define SEVER_CHAOS_SWEEP_INJECT_H

#include "chaos/sweep/point.h"
#include "chaos/with/daemon.h"

struct sweep_injection {
    const struct with_plan *plan;
    const struct sweep_listing *listed; /* A point with a number is one of these. */
    struct sweep_point point;           /* Its request is NULL in a control run. */
    enum sweep_aim aim;
    bool wants_previews, has_lab, has_server;
    uint64_t patience_ns; /* A late fault waits this long for the client to give up. */

    bool spares_first; /* A task gets its fault only after one request has passed. */
    bool has_fired, is_removed;
    bool has_broken_pool; /* That counts as a fault, even if no attempt to connect follows. */
    struct {
        uint64_t since_ns, until_ns; /* These are 0 until the fault holds something. */
        uint64_t connection, sent;   /* The client had sent this much when it began to wait. */
        uint64_t waited_ns; /* It had been held for this long when the command ended, or 0. */
    } hold;
    struct sweep_listing listing, latest;
};

static inline bool sweep_inject_had_effect(const struct sweep_injection *injection)
{
    return injection->has_fired || injection->has_broken_pool;
}

/* Returns whether the fault acts on packets, so that severd never lists the request that it hit. */
bool sweep_inject_hides_request(const struct sweep_injection *injection, enum sweep_fault fault);

/* These are the functions of a struct with_observer, whose context is a struct sweep_injection. */
[[nodiscard]]
int sweep_inject_prepare(void *context, struct with_daemon *daemon, struct error *error);
[[nodiscard]]
int sweep_inject_watch(void *context, struct with_daemon *daemon, bool has_ended,
                       struct error *error);
[[nodiscard]]
int sweep_inject_collect(void *context, struct with_daemon *daemon, struct error *error);

/* These take the place of the last one if the lab outlives the run. */

/* Updates `has_fired`. */
[[nodiscard]]
int sweep_inject_read(struct sweep_injection *injection, struct with_daemon *daemon,
                      struct error *error);
/* Lists the requests and ends the fault. A late reply waits up to `hold_ns` for another request. */
[[nodiscard]]
int sweep_inject_end(struct sweep_injection *injection, struct with_daemon *daemon,
                     uint64_t hold_ns, struct error *error);
/* These start a recording without a fault, and read it. `latest` then holds the requests, and also
 * what the services have sent of their own accord. */
[[nodiscard]]
int sweep_inject_record(struct sweep_injection *injection, struct with_daemon *daemon,
                        struct error *error);
[[nodiscard]]
int sweep_inject_read_recording(struct sweep_injection *injection, struct with_daemon *daemon,
                                struct error *error);
/* Resets the open connections to a service. */
[[nodiscard]]
int sweep_inject_reset(struct sweep_injection *injection, struct with_daemon *daemon,
                       size_t service, struct error *error);
[[nodiscard]]
int sweep_inject_count_connections(struct with_daemon *daemon, size_t *count, struct error *error);
/* Removes all faults that are left. */
[[nodiscard]]
int sweep_inject_clear(struct sweep_injection *injection, struct with_daemon *daemon,
                       struct error *error);

#endif
