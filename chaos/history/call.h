/* Pairs events into calls of any function. This is the second step in reading a Jepsen history.
 *
 * A call is a client's invocation together with its completion. Every event either becomes a part
 * of a call, or is counted as the nemesis's, or causes the file to be refused. */
#ifndef SEVER_CHAOS_HISTORY_CALL_H
#define SEVER_CHAOS_HISTORY_CALL_H

#include "chaos/history/event.h"
#include "chaos/history/history.h"

#define CALL_NO_PROCESS UINT32_MAX /* Events that name no process belong to this one. */

struct call {
    struct edn name, key;        /* :f and :key */
    struct edn argument, result; /* The values of the invocation and of the completion. */
    struct edn error;
    /* The positions of the two events, or their "time_ns". Without an invocation, `invoke` is 0.
     * Without a completion, `end` is HISTORY_NEVER. */
    uint64_t invoke, end;
    double invoke_time, end_time; /* Their :time, or NAN. */
    size_t line, end_line;        /* Without a completion, end_line is 0. */
    size_t number;                /* Its place among the calls of the file. */
    uint32_t process;
    enum history_outcome outcome; /* HISTORY_OK, HISTORY_FAIL or HISTORY_UNKNOWN */
    /* These are set in the next step, by jepsen_classify. */
    const struct jepsen_function *function;
    size_t part;
};

struct call_origin {
    struct edn node, client;
};

struct calls {
    struct call *items; /* These are in the order of their invocations. */
    /* These are indexed by a call's number, and NULL unless `timed` is set. */
    struct call_origin *origins;
    size_t count, capacity;
    size_t nemesis_events;
    bool lines;           /* Positions are numbers of lines. */
    bool timed;           /* Positions are "time_ns". */
    bool uninvoked;       /* There are only completions, as in histories that people write. */
    size_t conflict_line; /* The first event whose :time contradicts the order of events, or 0. */
};

/* Returns 0 or -EINVAL. The caller frees the items and origins in either case. */
[[nodiscard]]
int calls_read(const struct event_source *source, struct calls *calls);
/* Applies only the rule about unknown fields, for Sever's own format. Returns 0 or -EINVAL. */
[[nodiscard]]
int calls_check_fields(const struct event_source *source);
/* Renumbers the positions so that they follow :time instead of the order of the events. */
void calls_renumber_by_time(struct calls *calls);
/* Sorts by part, and then by invocation. */
void calls_sort(struct calls *calls);

#endif
