/* This event queue is the only thing that advances virtual time. Events of the same instant run in
 * the order of their creation. An event can't be cancelled, so its handler must check whether it
 * still applies. */
#ifndef SEVER_CHAOS_SIM_EVENTS_H
#define SEVER_CHAOS_SIM_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef void sim_event_fn(void *object, uint64_t number);

struct sim_event {
    uint64_t at_ns, order;
    sim_event_fn *run;
    void *object; /* It must stay valid until the event runs. */
    uint64_t number;
};

enum { SIM_EVENTS_SOON = 32 };

struct sim_events {
    uint64_t now_ns, made;
    struct sim_event *late; /* a heap */
    size_t late_count, late_capacity, soon_count;
    struct sim_event soon[SIM_EVENTS_SOON]; /* the next one is last */
};

/* Schedules an event. A time in the past is treated as now. */
void sim_events_add(struct sim_events *events, uint64_t at_ns, sim_event_fn *run, void *object,
                    uint64_t number);
/* Runs the next event due by until_ns. If there is none, advances to that time and returns
 * false. */
bool sim_events_step(struct sim_events *events, uint64_t until_ns);
/* Returns the next event without running it, or NULL. */
const struct sim_event *sim_events_first(const struct sim_events *events);
void sim_events_free(struct sim_events *events);

/* A one-shot timer that can be rescheduled. It needs a new event only when moved earlier. */
struct sim_timer {
    struct sim_events *events;
    uint64_t due_ns, armed_ns; /* its deadline and its next event's time, or SIM_NEVER */
    void (*run)(void *object);
    void *object;
};
#define SIM_NEVER UINT64_MAX

void sim_timer_init(struct sim_timer *timer, struct sim_events *events, void (*run)(void *object),
                    void *object);
void sim_timer_set(struct sim_timer *timer, uint64_t at_ns);

#endif
