/* The one loop in which the audit waits.
 *
 * Theory of operation
 *
 * A stage supplies a *look*, which asks the nodes once and says what it has seen. The loop repeats
 * it while the responses change, and decides once they have been stable for long enough. The look
 * names the times that apply (chaos/experiment/times.h), because they depend on what it has seen.
 * A look may itself wait for something smaller, such as a new key that it has written.
 *
 * Between the looks of the final audit, the loop notices nodes that exit, and ends a wait whose
 * outcome cannot matter (outlook.c). */
#ifndef SEVER_CHAOS_AUDIT_WAITING_H
#define SEVER_CHAOS_AUDIT_WAITING_H

#include "chaos/audit/internal.h"

enum audit_look_state : uint8_t {
    AUDIT_DONE,    /* No further look is needed, and the other members do not matter. */
    AUDIT_PENDING, /* Something has yet to happen, such as a response or the end of a watch. */
    AUDIT_WRONG,   /* The responses are wrong, which is a finding if they stay so. */
};

struct audit_look {
    enum audit_look_state state;
    enum experiment_expectation_kind finding; /* Wrong responses would fail this expectation. */
    /* Unless both are 0, the wait ends once the responses, which have last changed at the first
     * time, have been stable for the second. */
    uint64_t changed_ns, patience_ns;
    uint64_t seen_ns;  /* The responses are from this time. With 0, they are from the present. */
    uint64_t limit_ns; /* Unless this is 0, the wait ends then, even if they keep changing. */
    /* If this is set, it tests stable responses once more. The wait goes on if it returns false. */
    bool (*confirm)(struct audit *audit, void *context);
    /* Without a fixed interval, the pauses grow from 50 ms to the longest, or else to a second. */
    uint64_t interval_ns, longest_pause_ns;
    const char *reason; /* This tells the user what is awaited. It must last until the next look. */
    bool explains_time; /* The loop does not append how long the audit may take. */
};
typedef struct audit_look audit_look_fn(struct audit *audit, void *context);

enum audit_ending : uint8_t {
    AUDIT_ENDED,   /* A look was done. */
    AUDIT_STABLE,  /* The responses have been stable for long enough. */
    AUDIT_EXPIRED, /* The limit has passed. */
    AUDIT_STOPPED, /* The run was interrupted, or no further wait can matter. */
};

/* Looks at least once. A look that names no time takes samples until it is done, and only an
 * interruption stops it. */
enum audit_ending audit_await(struct audit *audit, audit_look_fn *look, void *context);

static inline struct audit_look audit_done(void)
{
    return (struct audit_look){.state = AUDIT_DONE};
}

static inline struct audit_look audit_pending(uint64_t limit_ns, const char *reason)
{
    return (struct audit_look){.state = AUDIT_PENDING, .limit_ns = limit_ns, .reason = reason};
}

#endif
