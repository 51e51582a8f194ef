/* Finds the requests that a server no longer sends. It reads no clock. A set of services has one
 * bit for each. */
#ifndef SEVER_CHAOS_SWEEP_TRAFFIC_H
#define SEVER_CHAOS_SWEEP_TRAFFIC_H

#include "chaos/check/liveness/silence.h"
#include "chaos/sweep/point.h"

#define SWEEP_IDLE_NS (2100 * NS_PER_MS) /* A sweep watches the idle server for this long. */
enum { SWEEP_TASKS_MAX = 64 };

/* A background task, such as a poller, is known by a request that the command has not caused. A
 * request without bytes stands for the messages that a subscriber receives. */
struct sweep_task {
    struct sweep_request request;
    struct silence_link sightings;
    bool runs_when_idle, is_awaited;
};

struct sweep_tasks {
    struct sweep_task items[SWEEP_TASKS_MAX];
    size_t count;
    bool is_complete; /* No further task is added. */
};

/* Returns the services that got fewer requests than listed, unless another service got the rest.
 * A poller's request may have been listed by chance, so those of `tasks` do not count, if given. */
unsigned sweep_traffic_find_missing(const struct sweep_listing *listed,
                                    const struct sweep_listing *seen,
                                    const struct sweep_tasks *tasks);
/* Notes the requests of one run without faults, or of a time in which the server was idle. */
void sweep_tasks_note(struct sweep_tasks *tasks, const struct sweep_listing *listed,
                      const struct sweep_listing *seen, bool is_idle, uint64_t now_ns);
/* Keeps only the tasks that were steadily busy at the end of an idle time or of a load. */
void sweep_tasks_keep_steady(struct sweep_tasks *tasks, uint64_t idle_ns, uint64_t loaded_ns);
void sweep_tasks_free(struct sweep_tasks *tasks);
/* Requires another sighting of each task, and returns how long that would usually take at most. */
uint64_t sweep_tasks_await(struct sweep_tasks *tasks);
/* Returns the services of the tasks that have not been seen since then. */
unsigned sweep_tasks_find_silent(const struct sweep_tasks *tasks);

#endif
