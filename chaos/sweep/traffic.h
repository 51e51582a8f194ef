/* Finds the requests that a server no longer sends. It reads no clock. A set of services has one
 * bit for each. */
#ifndef SEVER_CHAOS_SWEEP_TRAFFIC_H
#define SEVER_CHAOS_SWEEP_TRAFFIC_H

#include "chaos/check/liveness/silence.h"
#include "chaos/sweep/point.h"

#define SWEEP_IDLE_NS (2100 * NS_PER_MS) /* A sweep watches the idle server for this long. */
#define SWEEP_SLOWEST_NS (30 * NS_PER_S + SWEEP_IDLE_NS) /* A sign of a task extends that. */
enum { SWEEP_TASKS_MAX = 64 };

/* A background task, such as a poller, is known by a request that the command has not caused. A
 * request without bytes stands for the messages that a subscriber receives. */
struct sweep_task {
    struct sweep_request request;
    struct silence_link sightings;
    bool runs_when_idle, is_awaited;
    bool varies;     /* Its latest request had the same size, but another content. */
    uint64_t due_ns; /* A stray request is no task unless it has recurred by then. */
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
/* Keeps only the tasks that an earlier server has failed to resume. */
void sweep_tasks_keep_silent(struct sweep_tasks *tasks, const struct sweep_tasks *earlier);
/* Adds those of them that prepare a statement, which a server without faults does only once. They
 * have no sighting, and count only if their fault fires. */
void sweep_tasks_add_prepared(struct sweep_tasks *tasks, const struct sweep_tasks *earlier);
void sweep_tasks_free(struct sweep_tasks *tasks);
/* Requires another sighting of each task, and returns how long that would usually take at most. */
uint64_t sweep_tasks_await(struct sweep_tasks *tasks, uint64_t period_ns);
/* Returns the services of the tasks that have not been seen since then. */
unsigned sweep_tasks_find_silent(const struct sweep_tasks *tasks);
/* Stops awaiting the tasks whose request the command causes too. Only an idle server shows them. */
void sweep_tasks_excuse_listed(struct sweep_tasks *tasks, const struct sweep_listing *listed);
/* Returns the services of the tasks that sweep_tasks_await would require. */
unsigned sweep_tasks_find_services(const struct sweep_tasks *tasks);

/* A slow task may not show while a sweep watches the idle server. A stray request, which the
 * command does not usually cause, is a sign of one. */
struct sweep_strays {
    struct sweep_tasks tasks;
    uint64_t started_ns; /* when the server was ready */
    size_t workers;      /* Each of them may run a copy of a task. */
};

/* Notes the stray requests of a recording, in which the server may have had load and faults. */
void sweep_strays_note(struct sweep_strays *strays, const struct sweep_listing *listed,
                       const struct sweep_listing *seen, uint64_t now_ns);
/* Requires another sighting of each. Call it once for each server. Most requests of the server's
 * `start` never recur, so they get little time, unless they have left a connection of their own.
 * That includes a broker's subscriber, whose heartbeats or messages may show meanwhile. */
void sweep_strays_await(struct sweep_strays *strays, const struct sweep_listing *listed,
                        const struct sweep_listing *start, size_t workers);
/* Gives more time to those that have prepared a statement, and returns whether there are any. */
bool sweep_strays_await_prepared(struct sweep_strays *strays, uint64_t now_ns);
/* Returns when the last one that has not recurred since then is overdue, or 0. */
uint64_t sweep_strays_find_end_ns(const struct sweep_strays *strays);
/* Returns the longest period of those that have recurred, with a margin, or 0. */
uint64_t sweep_strays_find_period_ns(const struct sweep_strays *strays);
/* A request that first showed while they were awaited has no known period, so it is no task. */
void sweep_tasks_forget_new(struct sweep_tasks *tasks, struct sweep_strays *strays,
                            uint64_t since_ns);

/* Under TLS or in an unknown protocol, any last request on a connection of the server's own may be
 * a subscription. Sets is_renewed[i] if `seen` repeats such a request i of the start, and returns
 * the services at which none has been repeated yet. With `accepts_any`, its size may differ.
 * `seen` may be NULL. */
unsigned sweep_traffic_find_abandoned(const struct sweep_listing *listed,
                                      const struct sweep_listing *start,
                                      const struct sweep_listing *seen, bool accepts_any,
                                      bool *is_renewed);

#endif
