/* The trace fault replays a list of opportunities to send 1500 bytes each, as mahimahi does
 * (Netravali et al., USENIX ATC 2015).
 *
 * Theory of operation. Opportunities are numbered from the start of the trace, across all
 * repetitions of the table. `next` is the current one, and `left` is its remaining capacity. A unit
 * uses that remainder and as many further opportunities as it needs, and leaves with the last.
 * Opportunities expire while the queue is empty, so the next unit looks up the first one that has
 * not passed. */

#include "proxy/base/sorted.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

#define NS_PER_MS UINT64_C(1000000)

enum { OPPORTUNITY_BYTES = 1500, QUEUE_BYTES_MIN = 64 * 1024, CHUNK_BYTES_MAX = 64 * 1024 };

static uint64_t period_ns(const struct ruleset_table *table)
{
    return (uint64_t)table->values[table->count - 1] * NS_PER_MS;
}

/* Returns the time of the opportunity with this number. */
static uint64_t time_of(const struct fault_stage *stage, uint64_t number)
{
    const struct ruleset_table *table = stage->table;
    unsigned __int128 ns = (unsigned __int128)(number / table->count) * period_ns(table) +
                           (uint64_t)table->values[number % table->count] * NS_PER_MS;
    return stage_time_add(stage->trace.origin_ns, ns < FAULT_NEVER ? (uint64_t)ns : FAULT_NEVER);
}

/* Returns the first opportunity at or after now_ns. A time on the boundary between two repetitions
 * of the trace belongs to the earlier one. */
static uint64_t find_from(const struct fault_stage *stage, uint64_t now_ns)
{
    const struct ruleset_table *table = stage->table;
    uint64_t origin_ns = stage->trace.origin_ns, period = period_ns(table);
    uint64_t elapsed_ns = now_ns > origin_ns ? now_ns - origin_ns : 0;
    uint64_t rounds = elapsed_ns > 0 ? (elapsed_ns - 1) / period : 0;
    uint64_t rest_ns = elapsed_ns - rounds * period;
    size_t low = SORTED_SEARCH(middle, 0, table->count - 1,
                               (uint64_t)table->values[middle] * NS_PER_MS < rest_ns);
    return rounds * table->count + low;
}

static void start(struct fault_stage *stage, uint64_t origin_ns)
{
    stage->trace.origin_ns = origin_ns;
    stage->trace.next = 0;
    stage->trace.left = OPPORTUNITY_BYTES;
}

static void begin(struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    (void)pipeline;
    start(stage, stage_acts_since(stage));
}

/* Consumes opportunities for a unit that arrives at at_ns, and returns the time at which it
 * leaves. */
static uint64_t carry(struct fault_stage *stage, const struct fault_unit *unit, uint64_t at_ns)
{
    uint64_t bytes = unit->end ? 0 : unit->bytes;
    if (time_of(stage, stage->trace.next) < at_ns) {
        stage->trace.next = find_from(stage, at_ns);
        stage->trace.left = OPPORTUNITY_BYTES;
    }
    if (bytes > stage->trace.left) {
        uint64_t rest = bytes - stage->trace.left;
        uint64_t more = (rest + OPPORTUNITY_BYTES - 1) / OPPORTUNITY_BYTES;
        stage->trace.next += more;
        stage->trace.left = (uint32_t)(more * OPPORTUNITY_BYTES - rest);
    } else {
        stage->trace.left -= (uint32_t)bytes;
    }
    return bytes == 0 ? at_ns : time_of(stage, stage->trace.next);
}

/* Returns the queue limit in bytes, which defaults to the capacity of the trace's busiest second. A
 * smaller queue would run empty during a burst, and a distant sender could not refill it in
 * time. */
static uint64_t queue_limit(const struct fault_stage *stage)
{
    uint64_t limit = stage->spec->trace.queue_bytes;
    if (limit == 0) {
        limit = stage->table ? fault_plan_best_second(stage->table) * OPPORTUNITY_BYTES : 0;
        limit = limit < QUEUE_BYTES_MIN ? QUEUE_BYTES_MIN : limit;
        limit = limit > RULESET_QUEUE_MAX ? RULESET_QUEUE_MAX : limit;
    }
    return limit;
}

/* Returns whether the datagram would overflow the queue. A limit in packets replaces the default
 * limit in bytes. */
static bool is_full(const struct fault_stage *stage, const struct fault_unit *unit)
{
    uint32_t packets = stage->spec->trace.queue_packets;
    bool in_packets = packets > 0 && stage->spec->trace.queue_bytes == 0;
    uint64_t limit = in_packets ? RULESET_QUEUE_MAX : queue_limit(stage);
    return (packets > 0 && stage->queue.units >= packets) ||
           (stage->queue.units > 0 && stage->queue.bytes + unit->bytes > limit);
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    if (!stage->table)
        return STAGE_PASS;
    if (pipeline->flow.medium == FAULT_DATAGRAM && is_full(stage, unit)) {
        outcome->cause = FAULT_CAUSE_QUEUE;
        return STAGE_DROP;
    }
    unit->due_ns = carry(stage, unit, unit->at_ns);
    if (stage->queue.tail && unit->due_ns < stage->queue.tail->due_ns)
        unit->due_ns = stage->queue.tail->due_ns;
    return unit->due_ns > unit->at_ns ? STAGE_HOLD : STAGE_PASS;
}

/* A changed table restarts the trace now, and the held units are rescheduled. */
static void change(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns)
{
    uint64_t last_ns = now_ns;
    (void)pipeline;
    if (after->table_edition == stage->table_edition || !after->table)
        return;
    stage->table = after->table;
    start(stage, now_ns > stage->from_ns ? now_ns : stage->from_ns);
    for (struct fault_unit *unit = stage->queue.head; unit; unit = unit->next) {
        uint64_t due_ns = carry(stage, unit, now_ns);
        last_ns = due_ns > last_ns ? due_ns : last_ns;
        unit->due_ns = last_ns;
    }
}

/* Returns how many more bytes would leave at the same time as the last queued unit, but at least
 * 1500. Reading them at once is as accurate as reading 1500 bytes at a time. */
static uint64_t chunk(const struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    (void)pipeline;
    if (!stage->table || stage->queue.units == 0)
        return OPPORTUNITY_BYTES;
    const struct ruleset_table *table = stage->table;
    size_t last = (stage->trace.next + (stage->trace.left == 0)) % table->count;
    uint64_t bytes = stage->trace.left ? stage->trace.left : OPPORTUNITY_BYTES;
    for (size_t i = last + 1; i < table->count && table->values[i] == table->values[last]; i++) {
        bytes += OPPORTUNITY_BYTES;
        if (bytes >= CHUNK_BYTES_MAX)
            break;
    }
    return bytes < OPPORTUNITY_BYTES ? OPPORTUNITY_BYTES : bytes;
}

static const struct stage_operations stage = {.on_streams = true,
                                              .on_datagrams = true,
                                              .push = push,
                                              .begin = begin,
                                              .change = change,
                                              .chunk = chunk,
                                              .queue_limit = queue_limit};

static const struct ruleset_parameter parameters[] = {
    {"table", RULESET_PARAMETER_TABLE, AT(trace.table), 0, 0, true, 0,
     "a trace must refer to a table of the ruleset"},
    QUEUE(trace.queue_bytes),
    QUEUE_PACKETS(trace.queue_packets),
};

const struct fault_type fault_type_trace = {
    .name = "trace",
    .on_streams = true,
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb = {.word = "trace",
             .arguments = "LINK FILE",
             .summary = "replay the bandwidth of a recorded link",
             .details = "FILE is a mahimahi trace: each line is a millisecond at which 1500 bytes "
                        "may pass. The trace repeats when it ends. To use a table that severctl "
                        "tables lists, write table=NAME instead of FILE.",
             .example = "severctl trace 'n1->n2' lte.up",
             .required = 1,
             .values = {{.key = "table"}}},
    .stage = &stage,
};
