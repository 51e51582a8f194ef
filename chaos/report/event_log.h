/* The event log prints events as they happen, each with the time since the workload started. */
#ifndef SEVER_CHAOS_REPORT_EVENT_LOG_H
#define SEVER_CHAOS_REPORT_EVENT_LOG_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "proxy/base/text.h"

enum event_log_kind {
    EVENT_LOG_PLAIN,
    EVENT_LOG_FAULT,
    EVENT_LOG_HEAL,
    EVENT_LOG_ROLE,
    EVENT_LOG_GOOD,
    EVENT_LOG_BAD,
    EVENT_LOG_PROGRESS, /* It is of little interest once the next event has happened. */
};

struct event_log {
    pthread_mutex_t lock;
    FILE *out; /* the stream to print to, or NULL */
    bool colour;
    bool is_brief;          /* Lines are wrapped, and progress appears only in the status line. */
    bool keeps_progress;    /* The brief form prints progress like any other event. */
    bool has_random_faults; /* Faults and roles then count as progress, because they are many. */
    uint64_t origin_ns;     /* While this is 0, lines have no timestamp. */
    struct text lines;      /* all lines so far, without colour */
};

/* Borrows `out`. Colour is used only on a terminal, and only if NO_COLOR is not set. */
void event_log_init(struct event_log *event_log, FILE *out);
void event_log_free(struct event_log *event_log);
/* Logs an event at a monotonic time. Any thread may call this. */
void event_log_print(struct event_log *event_log, uint64_t at_ns, enum event_log_kind kind,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Logs a line that another event log has printed, with or without colour. */
void event_log_relay(struct event_log *event_log, const char *printed);
void event_log_set_origin(struct event_log *event_log, uint64_t origin_ns);
/* Does the same, and drops the lines so far. */
void event_log_restart(struct event_log *event_log, uint64_t origin_ns);

#endif
