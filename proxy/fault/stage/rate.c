/* The rate fault is a token bucket in front of a queue, implemented as one virtual clock.
 *
 * Theory of operation. `filled_ns` is the time at which the bucket will be full if nothing else
 * arrives (the theoretical arrival time of the generic cell rate algorithm, ITU-T I.371). A unit of
 * b bytes moves it to max(filled, at) + b / rate. The unit may leave once the bucket holds b tokens
 * again, which is earlier by the time it takes to fill `burst_bytes`. Without a burst, it leaves
 * when its last byte has been sent. The division's remainder is kept, so n units take exactly as
 * long as their sum. Due times are rounded up, so the rate is never exceeded.
 *
 * When the rate changes, the backlog of the clock and of each held unit is converted to bytes at
 * the old rate, and back to time at the new rate.
 *
 * At a rate of 0 nothing leaves, but the order and size of the backlog must be known when the rate
 * is raised. The clock therefore stops at `stopped_ns`, and counts each thousandth of a byte as a
 * nanosecond (STOPPED_RATE). A unit held then is never due, and `order` stores its nominal due
 * time.
 *
 * A shared rate has one clock for all flows of a direction (states.h), but each flow has its own
 * queue. The first flow that sees a change converts the clock, and each flow converts its queue.
 * stage->clock records the rate that the queue assumes, and the shared clock records its own. */
#include <assert.h>

#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

#define NS_PER_S UINT64_C(1000000000)

enum {
    QUEUE_BYTES_MIN = 64 * 1024,
    STOPPED_RATE = 1000000,
    CHUNKS_PER_S = 100, /* Small chunks make a stream flow evenly. */
    STOPPED_CHUNK = 4096,
};

/* Returns the clock's rate in bytes per second, or STOPPED_RATE if it is stopped. */
static uint64_t speed(const struct fault_rate_clock *clock)
{
    return clock->bytes_per_s ? clock->bytes_per_s : STOPPED_RATE;
}

/* Returns the clock's reading at now_ns. */
static uint64_t position(const struct fault_rate_clock *clock, uint64_t now_ns)
{
    return clock->bytes_per_s ? now_ns : clock->stopped_ns;
}

static uint64_t ahead(uint64_t then_ns, uint64_t now_ns)
{
    return then_ns > now_ns ? then_ns - now_ns : 0;
}

/* Returns the time that an empty bucket takes to fill, rounded up. */
static uint64_t fill_time(const struct fault_rate_clock *clock)
{
    static_assert(RULESET_BURST_MAX < UINT64_MAX / NS_PER_S / 2, "burst times 1e9 fits in 64 bits");
    static_assert(RULESET_RATE_MAX < UINT64_MAX / 4, "a remainder fits beside bytes times 1e9");
    return (clock->burst_bytes * NS_PER_S + speed(clock) - 1) / speed(clock);
}

/* These two convert between a time and the data sent in it, in billionths of a byte. Times are
 * rounded up. */
static unsigned __int128 sent_in(uint64_t ns, uint64_t bytes_per_s)
{
    return (unsigned __int128)ns * bytes_per_s;
}

static uint64_t time_for(unsigned __int128 billionths, uint64_t bytes_per_s)
{
    unsigned __int128 ns = (billionths + bytes_per_s - 1) / bytes_per_s;
    return ns < FAULT_NEVER ? (uint64_t)ns : FAULT_NEVER;
}

/* Returns a clock whose bucket is full. */
static struct fault_rate_clock new_clock(const struct ruleset_fault *spec, uint64_t now_ns)
{
    return (struct fault_rate_clock){.bytes_per_s = spec->rate.bytes_per_s,
                                     .burst_bytes = spec->rate.burst_bytes,
                                     .stopped_ns = now_ns};
}

/* Returns the stage's own clock, or the shared one if the rate is shared. */
static struct fault_rate_clock *clock_of(struct fault_stage *stage,
                                         const struct fault_pipeline *pipeline,
                                         const struct ruleset_fault *spec, uint64_t now_ns)
{
    if (!spec->rate.shared || !pipeline->flow.states)
        return &stage->clock;
    struct fault_shared_rate *shared =
        &pipeline->flow.states->by_slot[stage->fault_slot].rates[stage->downstream];
    if (shared->generation != stage->generation)
        *shared = (struct fault_shared_rate){.generation = stage->generation,
                                             .clock = new_clock(spec, now_ns)};
    return &shared->clock;
}

static void begin(struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    stage->clock = new_clock(stage->spec, stage->met_ns);
    stage->clock = *clock_of(stage, pipeline, stage->spec, stage->met_ns);
}

/* Takes tokens for the bytes from the bucket at at_ns, and returns the time at which they may
 * leave. */
static uint64_t take_tokens(struct fault_rate_clock *clock, uint64_t bytes, uint64_t at_ns)
{
    if (clock->filled_ns < at_ns) {
        clock->filled_ns = at_ns;
        clock->remainder = 0;
    }
    uint64_t work = bytes * NS_PER_S + clock->remainder;
    clock->remainder = work % speed(clock);
    clock->filled_ns = stage_time_add(clock->filled_ns, work / speed(clock));
    return ahead(stage_time_add(clock->filled_ns, clock->remainder != 0), fill_time(clock));
}

static uint64_t queue_limit(const struct ruleset_fault *spec)
{
    uint64_t limit = spec->rate.queue_bytes;
    if (limit == 0) {
        limit = spec->rate.bytes_per_s;
        limit = limit < QUEUE_BYTES_MIN ? QUEUE_BYTES_MIN : limit;
        limit = limit > RULESET_QUEUE_MAX ? RULESET_QUEUE_MAX : limit;
    }
    return limit;
}

/* Returns the queue limit for datagrams, where a limit in packets replaces the default. */
static uint64_t datagram_limit(const struct ruleset_fault *spec)
{
    bool in_packets = spec->rate.queue_packets > 0 && spec->rate.queue_bytes == 0;
    return in_packets ? RULESET_QUEUE_MAX : queue_limit(spec);
}

/* Returns the bytes that all flows have queued on this clock, rounded up. */
static uint64_t backlog(const struct fault_rate_clock *clock, uint64_t at_ns)
{
    unsigned __int128 missing =
        sent_in(ahead(clock->filled_ns, position(clock, at_ns)), speed(clock));
    unsigned __int128 full = (unsigned __int128)clock->burst_bytes * NS_PER_S;
    unsigned __int128 bytes = missing > full ? (missing - full + NS_PER_S - 1) / NS_PER_S : 0;
    return bytes < RULESET_QUEUE_MAX * 2 ? (uint64_t)bytes : RULESET_QUEUE_MAX * 2;
}

static bool is_full(const struct fault_stage *stage, const struct fault_rate_clock *clock,
                    const struct fault_unit *unit)
{
    uint64_t waiting = clock == &stage->clock ? stage->queue.bytes : backlog(clock, unit->at_ns);
    uint32_t packets = stage->spec->rate.queue_packets;
    return (packets > 0 && stage->queue.units >= packets) ||
           (waiting > 0 && waiting + unit->bytes > datagram_limit(stage->spec));
}

/* Sets the unit's due time, but not earlier than the tail's. A change of rate rounds up, so the
 * tail may be due slightly later than the clock implies. */
static void set_due_time(struct fault_stage *stage, const struct fault_rate_clock *clock,
                         struct fault_unit *unit, uint64_t due_ns)
{
    const struct fault_unit *tail = stage->queue.tail;
    bool stopped = clock->bytes_per_s == 0;
    uint64_t last_ns = !tail ? 0 : stopped ? tail->order : tail->due_ns;
    due_ns = due_ns < last_ns ? last_ns : due_ns;
    unit->order = due_ns;
    unit->due_ns = stopped ? FAULT_NEVER : due_ns;
}

/* Converts the due times of the queued units to the rate of `to`, as of now_ns. */
static void convert_queue(struct fault_stage *stage, const struct fault_rate_clock *to,
                          uint64_t now_ns)
{
    const struct fault_rate_clock from = stage->clock;
    stage->clock.bytes_per_s = to->bytes_per_s;
    stage->clock.burst_bytes = to->burst_bytes;
    stage->clock.stopped_ns = to->stopped_ns;
    if (from.bytes_per_s == to->bytes_per_s)
        return;
    for (struct fault_unit *unit = stage->queue.head; unit; unit = unit->next) {
        uint64_t then_ns = from.bytes_per_s ? unit->due_ns : unit->order;
        uint64_t left_ns = ahead(then_ns, position(&from, now_ns));
        left_ns = time_for(sent_in(left_ns, speed(&from)), speed(to));
        unit->order = stage_time_add(position(to, now_ns), left_ns);
        unit->due_ns = to->bytes_per_s ? unit->order : FAULT_NEVER;
    }
}

/* Converts the clock to a new rate and burst. Its deficit consists of the spent tokens and the
 * bytes that wait for tokens. Remaining tokens are kept, up to the size of the new bucket. */
static void convert_clock(struct fault_rate_clock *clock, const struct ruleset_fault *after,
                          uint64_t now_ns)
{
    struct fault_rate_clock from = *clock, to = new_clock(after, now_ns);
    if (from.bytes_per_s == to.bytes_per_s && from.burst_bytes == to.burst_bytes)
        return;
    if (from.bytes_per_s == 0 && to.bytes_per_s == 0) /* Held units refer to the old stop time. */
        to.stopped_ns = from.stopped_ns;
    unsigned __int128 missing =
        sent_in(ahead(from.filled_ns, position(&from, now_ns)), speed(&from));
    unsigned __int128 old_full = (unsigned __int128)from.burst_bytes * NS_PER_S;
    unsigned __int128 new_full = (unsigned __int128)to.burst_bytes * NS_PER_S;
    unsigned __int128 tokens = missing < old_full ? old_full - missing : 0;
    unsigned __int128 waiting = missing > old_full ? missing - old_full : 0;
    tokens = tokens > new_full ? new_full : tokens;
    to.filled_ns =
        stage_time_add(position(&to, now_ns), time_for(new_full - tokens + waiting, speed(&to)));
    *clock = to;
}

/* Reschedules all held units after the flow has switched between its own and the shared clock. */
static void requeue(struct fault_stage *stage, struct fault_rate_clock *clock, uint64_t now_ns)
{
    uint64_t at_ns = position(clock, now_ns), last_ns = at_ns;
    for (struct fault_unit *unit = stage->queue.head; unit; unit = unit->next) {
        uint64_t due_ns = take_tokens(clock, unit->end ? 0 : unit->bytes, at_ns);
        last_ns = due_ns > last_ns ? due_ns : last_ns;
        unit->order = last_ns;
        unit->due_ns = clock->bytes_per_s ? last_ns : FAULT_NEVER;
    }
}

static void change(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns)
{
    const struct ruleset_fault *spec = after->spec;
    struct fault_rate_clock *clock = clock_of(stage, pipeline, spec, now_ns);
    if (spec->rate.shared != stage->spec->rate.shared) {
        stage->clock = new_clock(spec, now_ns);
        convert_clock(clock, spec, now_ns);
        requeue(stage, clock, now_ns);
        return;
    }
    if (clock == &stage->clock) {
        struct fault_rate_clock own = *clock;
        convert_clock(&own, spec, now_ns);
        convert_queue(stage, &own, now_ns);
        stage->clock = own;
        return;
    }
    convert_clock(clock, spec, now_ns);
    convert_queue(stage, clock, now_ns);
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    struct fault_rate_clock *clock = clock_of(stage, pipeline, stage->spec, unit->at_ns);
    if (clock->bytes_per_s != stage->clock.bytes_per_s)
        convert_queue(stage, clock, unit->at_ns);
    if (pipeline->flow.medium == FAULT_DATAGRAM && is_full(stage, clock, unit)) {
        outcome->cause = FAULT_CAUSE_QUEUE;
        return STAGE_DROP;
    }
    uint64_t due_ns = take_tokens(clock, unit->end ? 0 : unit->bytes, position(clock, unit->at_ns));
    set_due_time(stage, clock, unit, due_ns);
    return unit->due_ns > unit->at_ns ? STAGE_HOLD : STAGE_PASS;
}

static uint64_t chunk(const struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    (void)pipeline;
    uint64_t rate = stage->spec->rate.bytes_per_s;
    return rate ? rate / CHUNKS_PER_S : STOPPED_CHUNK;
}

static uint64_t stream_queue_limit(const struct fault_stage *stage)
{
    return queue_limit(stage->spec);
}

static const struct stage_operations stage = {.on_streams = true,
                                              .on_datagrams = true,
                                              .push = push,
                                              .begin = begin,
                                              .change = change,
                                              .chunk = chunk,
                                              .queue_limit = stream_queue_limit};

static const struct ruleset_parameter parameters[] = {
    {"bytes_per_s", RULESET_PARAMETER_RATE, AT(rate.bytes_per_s), 0, RULESET_RATE_MAX, true, 0,
     "a rate must be between 0 (nothing passes) and 10^12 bytes per second"},
    {"burst_bytes", RULESET_PARAMETER_BYTES, AT(rate.burst_bytes), 0, RULESET_BURST_MAX, false, 0,
     "a burst must be at most 1 GiB"},
    QUEUE(rate.queue_bytes),
    QUEUE_PACKETS(rate.queue_packets),
    FLAG("shared", rate.shared),
};

const struct fault_type fault_type_rate = {
    .name = "rate",
    .on_streams = true,
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb =
        {.word = "rate",
         .arguments = "LINK RATE",
         .summary = "limit the bandwidth of a link",
         .details =
             "RATE is a bandwidth such as 10mbit, 64kbit or 1MB/s, and 0 lets nothing pass. The "
             "limit applies to each connection separately. With --route and --shared, all "
             "connections of the route share it. --queue limits the queue, in bytes or packets.",
         .example = "severctl rate 'n1->n2' 10mbit --burst 64KiB",
         .required = 1,
         .values = {{.key = "bytes_per_s", .usual = "64kbit"}}},
    .stage = &stage,
};
