/* A stage is what a fault type (type.h) does to each unit. This is internal to proxy/fault.
 *
 * The pipeline runs the queue, and decides whether the fault applies to a flow and a unit. A stage
 * only decides what happens to the units to which it applies. */
#ifndef SEVER_FAULT_STAGE_H
#define SEVER_FAULT_STAGE_H

#include "proxy/fault/pipeline.h"
#include "proxy/fault/type.h"

enum stage_verdict {
    STAGE_PASS,  /* The unit leaves at once, unchanged. */
    STAGE_TOUCH, /* The unit was changed, and leaves at once. */
    /* The unit leaves in order at due_ns (> at_ns). With FAULT_NEVER, it stays until the fault is
     * changed or removed. */
    STAGE_HOLD,
    STAGE_HOLD_LOOSE, /* The datagram leaves at due_ns, and may overtake others. */
    STAGE_COPY,       /* The unit leaves at once, followed by outcome->copy. */
    STAGE_DROP,       /* The unit is dropped for the reason in outcome->cause. */
    STAGE_END,        /* The unit is dropped as FAULT_CAUSE_DISCARD, and the connection ends. */
};

/* Holds the details of STAGE_DROP and STAGE_COPY. */
struct stage_outcome {
    enum fault_cause cause;
    struct fault_unit *copy;
    bool is_significant; /* The event is significant (pipeline.h) even without data. */
};

/* Describes a TCP segment on a link that carries packets. */
struct stage_segment {
    enum fault_packet_kind kind;
    uint64_t from_ns;                    /* The fault has applied to its connection since then. */
    struct fault_connection *connection; /* NULL if the table has no entry for it */
};

/* Operations that a stage does not need are NULL. */
struct stage_operations {
    bool on_streams, on_datagrams; /* On any other medium, units pass without a call to push. */
    /* Processes the unit that arrives at unit->at_ns, whose sequence number is stage->sequence.
     * Units come in arrival order, and everything due by then has left the queue. */
    enum stage_verdict (*push)(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome);
    /* Processes a TCP segment. It replaces push for fault types that set on_segments. */
    enum stage_verdict (*push_segment)(const struct fault_stage *stage, struct fault_unit *unit,
                                       const struct stage_segment *segment,
                                       struct stage_outcome *outcome);
    /* Sees the data of both directions of a stream, after pipeline->progress has counted it. */
    void (*observe)(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                    const struct fault_read *read);
    void (*observe_end)(const struct fault_stage *stage, const struct fault_pipeline *pipeline);
    bool tracks_all; /* It needs an entry even for a connection whose SYN was not seen. */
    /* Initialises a new stage, whose spec, table, key and met_ns are already set. */
    void (*begin)(struct fault_stage *stage, const struct fault_pipeline *pipeline);
    /* Handles a change of parameters from stage->spec to `after` at now_ns. It may change the due
     * times in the queue's list, but must keep their order. */
    void (*change)(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns);
    /* Returns the time at which the fault ends the connection, based on met_ns, from_ns and
     * spec. */
    uint64_t (*alarm)(const struct fault_stage *stage);
    /* Is called when the fault is removed or begins to spare the flow. Returns whether the
     * connection must end because its stream has a gap. */
    bool (*leaves_gap)(const struct fault_stage *stage);
    enum fault_end end; /* how this fault ends a connection */
    /* Returns the maximum size of a stream's next unit. 0 is treated as 1. */
    uint64_t (*chunk)(const struct fault_stage *stage, const struct fault_pipeline *pipeline);
    /* Returns the number of queued bytes at which a stream should stop pushing. */
    uint64_t (*queue_limit)(const struct fault_stage *stage);
};

/* Returns the fault type's operations. The result is never NULL, even for a type without a
 * stage. */
const struct stage_operations *stage_operations_of(enum ruleset_fault_type type);
/* Returns whether the stage's fault can act on this flow's medium, even if the stage is idle. */
bool stage_acts(const struct fault_stage *stage, const struct fault_pipeline *pipeline);

/* These values of random_draw's `draw` argument keep the draws for one unit independent. */
enum stage_draw {
    STAGE_DRAW_CHOICE,
    STAGE_DRAW_REPEAT,
    STAGE_DRAW_DETAIL,
    STAGE_DRAW_TOXICITY,
};

/* Returns 64 random bits for unit `sequence`, which repeat the previous draw with probability
 * correlation_ppb. This is the DAR(1) process of Jacobs and Lewis (1978). Each draw keeps its
 * distribution, and two that are k apart have correlation^k. */
uint64_t stage_draw_choice(struct fault_stage *stage, uint64_t sequence, uint32_t correlation_ppb);
/* Draws, by the current unit's sequence number, whether that unit is selected. */
bool stage_draw_hits(struct fault_stage *stage, uint32_t probability_ppb, uint32_t correlation_ppb);

/* This push function drops all data and holds the end of the stream, which would otherwise suggest
 * to the peer that the stream was complete. */
enum stage_verdict stage_silence(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                                 struct fault_unit *unit, struct stage_outcome *outcome);

/* Returns a + b, saturated just below FAULT_NEVER. */
static inline uint64_t stage_time_add(uint64_t a, uint64_t b)
{
    return a < FAULT_NEVER - 1 - b && b < FAULT_NEVER - 1 ? a + b : FAULT_NEVER - 1;
}

/* Returns the time at which the fault began to act on this flow. */
static inline uint64_t stage_acts_since(const struct fault_stage *stage)
{
    return stage->met_ns > stage->from_ns ? stage->met_ns : stage->from_ns;
}

/* This `begin` function stores the time at which the fault was set in stage->since_ns. */
void stage_note_since(struct fault_stage *stage, const struct fault_pipeline *pipeline);

#endif
