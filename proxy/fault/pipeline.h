/* A pipeline is the chain of fault stages on one direction of one flow (a TCP connection, a UDP
 * session or a lab link). It is pure: it uses no clock or socket and allocates nothing. The caller
 * supplies the time as `now_ns`, the key for randomness, and the memory.
 *
 * Theory of operation. A unit (a stream chunk, datagram or packet) is pushed with its arrival time.
 * Each stage passes it on, holds it until it is due, changes it, or drops it. A held unit carries
 * its *logical* time (`at_ns`), which is when the previous stage was due to release it, not when
 * the loop did so. Late timers therefore never accumulate over stages or units, and latency never
 * limits bandwidth. Stages see arrivals and departures in logical order, however late run is
 * called. Units leave in order unless a stage is configured to reorder them.
 *
 * The caller embeds struct fault_unit in its own buffer, and gets each unit back exactly once,
 * through deliver or through drop.
 *
 * A stage is idle on a flow that its fault spares (toxicity, first_connections, open_now). A unit
 * bypasses a stage, and is not part of its sequence, if it arrives before after_ns, does not match,
 * or is of a medium that the fault ignores. The end of a stream can only be delayed. On a link that
 * carries packets, these restrictions, reset_peer and idle_timeout apply to each packet's
 * connection instead (pipeline_packets.c).
 *
 * The stages treat a unit that arrives at time t as follows.
 *
 * latency  The unit is due at max(t + D, due time of the previous unit). D = max(0, delay + jitter
 *          * X), where X is drawn for each unit. With U uniform in (0, 1):
 *              uniform       X in [-1, 1], with every nanosecond equally likely
 *              normal        X = N(U), the standard normal quantile, within [-4, 4]
 *              pareto        X = P(U) = min(4, (4/3) * ((1 - U)^(-1/3) - 3/2))
 *              paretonormal  X = (N(U) + 3 P(U)) / 4
 *          These are netem's (iproute2 netem/normal.c, pareto.c, paretonormal.c, from NIST Net).
 *          Both heavy tails end at 4 * jitter, as netem's 16-bit tables do, so 1.1 % of pareto
 *          draws equal that bound, and the mean of X is -0.03. N and P are tables of 1024 intervals
 *          with linear interpolation, and the draw uses integer arithmetic. Datagrams also keep
 *          their order, so dense traffic queues behind a late unit.
 * loss     random loses a datagram of k segments with probability 1 - (1 - p)^k. gilbert-elliott
 *          loses it with probability lost_in_good or lost_in_bad, depending on the state, and then
 *          changes state with to_bad or to_good (Gilbert 1960, Elliott 1963). markov is netem's
 *          `loss state` (Salsano, Ludovici, Ordine 2009). It changes state first, and loses a
 *          datagram in state 3 or 4. Both models start in the good state and take one step per
 *          segment. every loses segments n, 2n, and so on. Stream chunks pass untouched, because
 *          losing one would corrupt the stream. fault_pipeline_loss_ppb gives the loss that a plane
 *          can have the kernel apply instead.
 * rate     A token bucket of burst_bytes fills at the rate, and feeds a queue. A unit leaves in
 *          order when its last byte has been sent, and rounding loses nothing. A datagram is
 *          dropped if it would take the queue above queue_bytes (by default 1 s of the rate, at
 *          least 64 KiB, at most RULESET_QUEUE_MAX), or if queue_packets others are waiting. An
 *          empty queue accepts any unit. Streams are never dropped; the caller applies
 *          backpressure. A rate of 0 holds all units, and they leave in order once it is raised.
 *          With a shared rate, all the fault's flows in one direction share the bucket and the
 *          queue limit.
 * trace    Each millisecond in the table is an opportunity to send 1500 bytes, as in mahimahi. A
 *          unit uses as many as it needs and leaves with the last. Unused opportunities are lost.
 *          The trace starts when the fault first applies to the flow, and restarts when it ends or
 *          the table changes. A full queue drops datagrams, as for rate.
 * flap     From the time the fault is set, the link alternates between `up` and `down`. Each change
 *          except the first comes up to `jitter` early or late, by the same draw on all flows.
 *          While the link is down, datagrams are dropped as `cut` and streams are held.
 * corrupt  One uniformly chosen bit is flipped in a selected datagram, or in a selected 1460-byte
 *          block of a stream. In a stream, the block and the bit depend only on the position, not
 *          on the chunking. With `repair`, datagrams are marked for repair.
 *
 * With a correlation c, a unit (or segment or block) repeats the previous draw with probability c.
 * This is the first-order autoregressive process DAR(1) (Jacobs, Lewis 1978). The draws keep the
 * requested distribution for any c, and units that are k apart have correlation c^k. netem's
 * formula, the mean of two draws weighted by c, has the same correlation but narrows the
 * distribution, so that a loss of 1 % loses far less than 1 %.
 *
 * These stages act only on datagrams:
 *
 * latency with reorder  Each datagram is due at t + D, regardless of earlier datagrams.
 * duplicate  A selected datagram is followed immediately by a copy.
 * reorder  A selected datagram is held for `delay` while others pass.
 * truncate A selected datagram is shortened to `bytes`. With `repair`, it is marked for repair.
 * ntp      The timestamps in a time server's response are shifted.
 * dns      A name server's response for a matching name is replaced, or dropped as `loss`.
 * reject   A selected datagram is dropped as `reject`. For streams, see admission.h.
 *
 * These stages act only on streams:
 *
 * slicer   The stream is split into pieces of average +- variation bytes, uniformly distributed and
 *          marked `alone`. Each piece leaves at least `delay` after the previous one.
 * slow_close  The end of the stream is delayed, and all data passes.
 * timeout, reset_peer  Data is dropped as `discard` and the end is held, from the moment the fault
 *          applies (it is set, the connection starts, or after_ns is over). `timeout` later, the
 *          connection is closed or reset, even if no data came. A timeout of 0 never closes, and
 *          resets at once. When timeout stops applying, the connection ends at once; when
 *          reset_peer does, it ends if its stream has a gap. The stages' files explain `idle` and
 *          `wait_for_data`.
 * limit_data  Bytes pass up to the limit. The unit that reaches it is truncated and marked `last`,
 *          and later data is dropped as `discard`. If the limit is 0, or is lowered below what has
 *          passed, the next unit of data ends the connection. */
#ifndef SEVER_FAULT_PIPELINE_H
#define SEVER_FAULT_PIPELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/fault/connections.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"

#define FAULT_NEVER UINT64_MAX
enum { FAULT_GROWTH_MAX = 28 }; /* A stage can add this many bytes to a datagram. */

struct fault_unit {
    struct fault_unit *next, *child; /* the stage's queue; not the caller's to touch while inside */
    uint64_t at_ns;                  /* logical time: arrival, then when each stage releases it */
    uint64_t due_ns, order;          /* stage-private */
    uint32_t bytes;    /* > 0 at push; less, and possibly 0, when a stage cut it short */
    uint32_t segments; /* packets that this unit stands for (loss weighs by it); >= 1 */
    bool end;   /* set by the caller: the end of a stream; is only ever delayed, carries no bytes */
    bool alone; /* set by the slicer: to be written by itself */
    bool last;  /* set by limit_data: the stream is closed behind it */
    /* Set by ntp, and by corrupt or truncate with `repair`, on what they change: whoever delivers
     * packets makes the checksums right before it leaves, and the length fields of one cut short
     * (packet/repair.h). Who delivers payloads (a UDP route) has nothing to do. */
    bool repair;
    /* A stage sets this on a TCP segment. Whoever delivers it resets its connection instead. */
    bool resets;
    uint16_t reset_by; /* the slot of that fault */
};

enum fault_medium {
    FAULT_STREAM,   /* bytes must all arrive, in order: a stage may only delay */
    FAULT_DATAGRAM, /* a stage may drop */
};

enum fault_cause {
    FAULT_CAUSE_CUT,
    FAULT_CAUSE_LOSS,
    FAULT_CAUSE_QUEUE,
    FAULT_CAUSE_REJECT,
    FAULT_CAUSE_DISCARD, /* what a stream loses on purpose: timeout, reset_peer, limit_data */
    FAULT_CAUSES
};
/* "cut", "loss", "queue", "reject", "discard" */
const char *fault_cause_name(enum fault_cause cause);

/* How a fault ends a connection. */
enum fault_end { FAULT_END_CLOSE, FAULT_END_RESET };

/* Says which rules apply to a packet that is too large for a path. */
enum fault_ip { FAULT_IP_OTHER, FAULT_IPV4_DONT_FRAGMENT, FAULT_IPV6 };

/* Where units go. Called from push, run, apply and clear, with the unit's at_ns set; ownership
 * returns to the caller. touched: a fault affected a unit (delayed, changed or dropped it), once
 * per unit and fault, before deliver or drop, or its time has come to end the connection; may be
 * NULL. A callback must not call into the pipeline. */
struct fault_sink {
    void (*deliver)(void *context, struct fault_unit *unit);
    void (*drop)(void *context, struct fault_unit *unit, enum fault_cause cause,
                 uint16_t fault_slot);
    void (*touched)(void *context, uint16_t fault_slot);
    /* The rest may be NULL where no fault needs it: then that fault does nothing. */

    /* corrupt: flips this bit of the unit's bytes, 0 .. 8 * bytes - 1. (An empty datagram, which
     * counts as one byte here, has none to flip.) False: the bytes are out of reach. */
    bool (*flip)(void *context, struct fault_unit *unit, uint64_t bit);
    /* Returns the payload of a UDP datagram for a change in place, or NULL for any other unit. */
    unsigned char *(*payload)(void *context, struct fault_unit *unit, uint32_t *length);
    /* Changes the length of the payload that `payload` has just returned, and returns it again. It
     * can grow by FAULT_GROWTH_MAX bytes. Without room, it returns NULL and changes nothing. */
    unsigned char *(*resize)(void *context, struct fault_unit *unit, uint32_t length);
    /* duplicate: a unit with the same bytes, the stage's from now on; NULL when there is no memory
     * (the caller counts that). Datagrams only. */
    struct fault_unit *(*copy)(void *context, const struct fault_unit *unit);
    /* Whether the unit is one that spec->match, which is not empty, means. Datagrams only. */
    bool (*matches)(void *context, const struct fault_unit *unit, const struct ruleset_fault *spec,
                    uint16_t fault_slot);
    /* Finds the unit's connection, or returns false if it has none. Required with a table of
     * connections. */
    bool (*identify)(void *context, const struct fault_unit *unit, struct fault_packet *packet);
    /* Reads the IP header of a packet, for the mtu fault. */
    enum fault_ip (*classify)(void *context, const struct fault_unit *unit);
    /* A stream's connection is to end now, both its directions; from push, run or apply, and at
     * most once in a pipeline's life. Streams only. */
    void (*end)(void *context, enum fault_end how, uint16_t fault_slot);
    void *context;
};

struct fault_queue { /* queue.h */
    struct fault_unit *head, *tail, *root;
    uint64_t bytes, inserted;
    uint32_t units;
};

/* Which flows a fault acts on (reach.h). */
struct fault_reach {
    uint32_t toxicity_draw; /* 0 .. RANDOM_PPB_ONE - 1 */
    uint32_t number;        /* of the connection, among those that have met the fault */
    bool is_later;          /* The connection began after the fault was set. */
};

/* One fault on one flow. Internal to proxy/fault but for type, fault_slot and idle. */
struct fault_stage {
    uint64_t key, fault_key; /* the entry's, the first with the flow's ordinal folded in */
    uint64_t sequence;       /* Numbers the next unit, and counts all processed units. */
    enum ruleset_fault_type type;
    uint16_t fault_slot;
    bool idle; /* this flow is spared, or not among the first: units pass untouched */
    bool acts; /* faults of this kind do, on a flow of this medium */
    uint32_t generation;
    bool downstream;                  /* the direction of the flow on its route */
    bool drawn;                       /* last_draw is there */
    bool per_connection;              /* it decides for each packet's connection */
    uint64_t tracked_ns;              /* since when it has done so */
    const struct ruleset_fault *spec; /* owned by the plan last applied, like the table */
    const struct ruleset_table *table;
    uint64_t table_edition;
    struct fault_queue queue;
    struct fault_reach reach;
    uint64_t met_ns;      /* since when it has been on the flow, and not idle */
    uint64_t from_ns;     /* units that come before this pass untouched (after_ns) */
    uint64_t alarm_ns;    /* when the connection is to end by it; FAULT_NEVER */
    uint64_t last_due_ns; /* what keeps order */
    uint64_t last_draw;   /* what a correlated unit repeats */
    union {
        struct fault_rate_clock clock; /* rate: its own, or in which terms its queue is */
        struct {
            uint64_t origin_ns, next; /* opportunity number */
            uint32_t left;            /* bytes that it still carries */
        } trace;
        struct {
            uint64_t segments; /* so far */
            uint8_t state;     /* of the model */
        } loss;
        uint64_t since_ns;      /* flap, ntp: when it was set; timeout, reset_peer: see those */
        uint64_t position;      /* corrupt: in the stream */
        uint64_t pushed_before; /* slicer: the pipeline's pushed when it began */
        uint64_t own[5]; /* for any other type, which names the indexes in its file; starts as 0 */
    };
};

/* Describes a flow to its pipeline. */
struct fault_flow {
    enum fault_medium medium;
    uint64_t ordinal;       /* of this flow on its link and direction, so that the k-th unit of the
                               j-th flow draws the same whatever else happens */
    uint64_t begun_ns;      /* after_ns counts from here */
    uint64_t begun_version; /* of the plan under which the connection began: first_connections are
                               those that began under the plan that set the fault, or a later one */
    struct fault_states *states; /* borrowed; NULL: no fault counts connections or shares a rate,
                                    and a flap begins when it meets the flow */
    /* The pipeline of the connection's other direction, so that the two count as one connection;
     * initialised before either is first applied. NULL: there is none. */
    const struct fault_pipeline *opposite;
    /* Borrowed, for a link that carries the packets of many connections; it needs `states`. If it
     * is NULL, the flow is one connection. */
    struct fault_connections *connections;
};

/* Returns whether the flow's connection began after the entry's fault was set. */
bool fault_flow_is_later(const struct fault_flow *flow, const struct fault_entry *entry);

struct fault_pipeline {
    struct fault_stage stages[FAULT_CHAIN_MAX];
    size_t stage_count;
    uint64_t pushed;        /* units so far */
    uint64_t latest_ns;     /* of all times that came in: none goes back behind it */
    bool ended;             /* sink.end was called */
    struct fault_flow flow; /* its ordinal is folded into each stage's key */
    struct fault_sink sink;
};

void fault_pipeline_init(struct fault_pipeline *pipeline, const struct fault_flow *flow,
                         const struct fault_sink *sink);

/* Releases what is due at now_ns, and then activates the chain of a plan. A stage whose fault
 * remains (same slot and generation) keeps its queue, sequence and virtual clock, and uses the new
 * parameters for later units. They also apply to held units in a rate (the remaining bytes use the
 * new rate), a slow_close (the new delay counts from the end's arrival) and a slicer (the new delay
 * separates the pieces). A removed stage releases its units in order into the following stages, and
 * a new one starts empty. If a new ruleset reorders the remaining faults, those that moved up
 * release their units too. No pointer into the previous plan is kept, so it may be freed after this
 * returns. */
void fault_pipeline_apply(struct fault_pipeline *pipeline, const struct fault_entry *entries,
                          size_t count, uint64_t now_ns);

/* Returns the fault of the stage with this slot, which must exist. A sink may call this from drop,
 * to learn how to answer the sender. */
const struct ruleset_fault *fault_pipeline_fault(const struct fault_pipeline *pipeline,
                                                 uint16_t fault_slot);

/* Returns the path MTU that an mtu fault imposes. IPv6 never goes below 1280 bytes (RFC 8200,
 * 5). */
static inline uint32_t fault_path_mtu(const struct ruleset_fault *spec, bool is_ipv6)
{
    return is_ipv6 && spec->mtu.bytes < 1280 ? 1280 : (uint32_t)spec->mtu.bytes;
}

/* False when every stage is idle and will stay so: units may pass by the pipeline. */
bool fault_pipeline_is_needed(const struct fault_pipeline *pipeline);

/* Describes a flow's faults for the log, as in "a partition, lag, loss-1".
 * `pipeline` may be NULL. Returns false if *reported, initially 0, already stands for that text. */
enum { FAULT_MEETS_MAX = 256 };
bool fault_pipeline_report(const struct fault_pipeline *pipeline, bool cut, uint64_t *reported,
                           char meets[FAULT_MEETS_MAX]);

/* The caller sets unit->bytes and ->segments, and this sets at_ns to now_ns. It may call the sink.
 * now_ns may be later than the turn's time that run and apply get, because a unit that was read
 * late in a turn has arrived late. */
void fault_pipeline_push(struct fault_pipeline *pipeline, struct fault_unit *unit, uint64_t now_ns);

/* When run wants to be called next; FAULT_NEVER when nothing is held. */
uint64_t fault_pipeline_next_due(const struct fault_pipeline *pipeline);

/* Releases what is due at now_ns. */
void fault_pipeline_run(struct fault_pipeline *pipeline, uint64_t now_ns);

/* Hands every held unit to drop with `cause` (the flow is going away), with the slot of the fault
 * that held it; nothing counts as touched by it. Stages stay. */
void fault_pipeline_clear(struct fault_pipeline *pipeline, enum fault_cause cause);

uint64_t fault_pipeline_held_bytes(const struct fault_pipeline *pipeline);

/* How many bytes a stream should push as its next chunk: at most `limit`, at least 1; about 10 ms
 * of the lowest rate in the chain, so that it flows evenly, and no more than the slicer's next
 * piece. A chunk may be shorter (there are no more bytes yet). */
uint32_t fault_pipeline_next_chunk(const struct fault_pipeline *pipeline, uint32_t limit);

/* Loss where the kernel loses segments for a stream, at random and without a memory (a socket
 * filter): the part of all units that a loss fault takes in the long run; the probability that one
 * of two independent losses happens; and that of all loss faults that act on this flow at now_ns
 * together, with the slot of the first (FAULT_NO_ROUTE: none), and when that will be another one,
 * because an after_ns is over (FAULT_NEVER). */
uint32_t fault_loss_mean_ppb(const struct ruleset_fault *spec);
uint32_t fault_loss_either_ppb(uint32_t a_ppb, uint32_t b_ppb);
uint32_t fault_pipeline_loss_ppb(const struct fault_pipeline *pipeline, uint64_t now_ns,
                                 uint16_t *slot, uint64_t *change_ns);

/* Applies the idle timeouts of a stream whose connection last carried traffic at active_ns. Returns
 * whether one of them has forgotten the connection, so that the caller must let nothing pass. One
 * that resets calls sink.end instead. *next_ns is lowered to the time of the next check. */
bool fault_pipeline_check_idle(struct fault_pipeline *pipeline, uint64_t active_ns, uint64_t now_ns,
                               uint64_t *next_ns);

/* Whether a shaping stage holds as much as its queue may (queue_bytes, or the same default as for
 * datagrams). A stream should not push before some of it has left, so that its sender feels the
 * rate; a unit that is pushed all the same is held like any other. */
bool fault_pipeline_is_full(const struct fault_pipeline *pipeline);

#endif
