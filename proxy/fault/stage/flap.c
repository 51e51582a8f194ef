/* The flap fault takes a link up and down in turn. While it is down, datagrams are dropped and
 * streams are held.
 *
 * Theory of operation. Edges are numbered from the time the fault was set. The link goes up at even
 * edges, and each odd edge follows `up` later. With jitter, each edge but the first is shifted by
 * its own draw, keyed only by the seed, the fault's name and the edge's number. The state is
 * therefore a function of time alone: all the fault's flows, directions and links flap together on
 * every worker, and the shifts never accumulate. Validation limits the jitter to half the shorter
 * of `up` and `down`, so edges keep their order. */
#include "proxy/base/random.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static uint64_t cycle_ns(const struct ruleset_fault *spec)
{
    return spec->flap.up_ns + spec->flap.down_ns;
}

/* Returns the time of an edge, counted from when the fault was set. */
static unsigned __int128 edge_ns(const struct ruleset_fault *spec, uint64_t key, uint64_t edge)
{
    uint64_t jitter_ns = spec->flap.jitter_ns;
    unsigned __int128 at_ns = (unsigned __int128)(edge / 2) * cycle_ns(spec);
    at_ns += edge % 2 ? spec->flap.up_ns : 0;
    if (edge == 0 || jitter_ns == 0)
        return at_ns;
    uint64_t draw = random_draw(key, edge, STAGE_DRAW_CHOICE);
    return at_ns - jitter_ns + random_below(draw, 2 * jitter_ns + 1);
}

/* Returns the time at which the link comes back up, or 0 if it is up at now_ns. The search starts
 * at the last edge of the previous cycle, which has passed whatever its jitter. */
static uint64_t down_until(const struct fault_stage *stage, const struct ruleset_fault *spec,
                           uint64_t key, uint64_t now_ns)
{
    uint64_t since_ns = stage->since_ns;
    uint64_t elapsed_ns = now_ns > since_ns ? now_ns - since_ns : 0;
    uint64_t cycle = elapsed_ns / cycle_ns(spec), last = cycle ? 2 * cycle - 1 : 0;
    while (edge_ns(spec, key, last + 1) <= elapsed_ns)
        last++;
    if (last % 2 == 0)
        return 0;
    unsigned __int128 until_ns = since_ns + edge_ns(spec, key, last + 1);
    return until_ns < FAULT_NEVER ? (uint64_t)until_ns : FAULT_NEVER - 1;
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct fault_unit *tail = stage->queue.tail;
    uint64_t until_ns = down_until(stage, stage->spec, stage->fault_key, unit->at_ns);
    if (pipeline->flow.medium == FAULT_DATAGRAM) {
        outcome->cause = FAULT_CAUSE_CUT;
        return until_ns ? STAGE_DROP : STAGE_PASS;
    }
    unit->due_ns = tail && tail->due_ns > until_ns ? tail->due_ns : until_ns;
    return unit->due_ns > unit->at_ns ? STAGE_HOLD : STAGE_PASS;
}

/* Reschedules the held units for the time at which the link is next up under the new parameters. */
static void change(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns)
{
    uint64_t until_ns = down_until(stage, after->spec, after->fault_key, now_ns);
    (void)pipeline;
    for (struct fault_unit *unit = stage->queue.head; unit; unit = unit->next)
        unit->due_ns = until_ns > now_ns ? until_ns : now_ns;
}

/* A link that is down holds one chunk, and then applies backpressure to the sender. */
static uint64_t queue_limit(const struct fault_stage *stage)
{
    (void)stage;
    return 1;
}

static const struct stage_operations stage = {.on_streams = true,
                                              .on_datagrams = true,
                                              .push = push,
                                              .begin = stage_note_since,
                                              .change = change,
                                              .queue_limit = queue_limit};

static const struct ruleset_parameter parameters[] = {
    {"up_ns", RULESET_PARAMETER_NS, AT(flap.up_ns), 1, RULESET_DELAY_NS_MAX, true, 0,
     "the up time must be above 0 and at most one hour"},
    {"down_ns", RULESET_PARAMETER_NS, AT(flap.down_ns), 1, RULESET_DELAY_NS_MAX, true, 0,
     "the down time must be above 0 and at most one hour"},
    DURATION("jitter_ns", flap.jitter_ns, false, "jitter"),
};

static const char *check(const struct ruleset_fault *fault, const char **key)
{
    const uint64_t jitter_ns = fault->flap.jitter_ns;
    *key = "jitter_ns";
    return jitter_ns <= fault->flap.up_ns / 2 && jitter_ns <= fault->flap.down_ns / 2
               ? NULL
               : "a flap's jitter must be at most half of the shorter of up and down";
}

static uint64_t up_at_first_ns(const struct ruleset_fault *fault)
{
    return fault->flap.up_ns - fault->flap.jitter_ns;
}

const struct fault_type fault_type_flap = {
    .name = "flap",
    .on_streams = true,
    .on_datagrams = true,
    .takes_whole = fault_type_always /* All segments of a GSO packet see the same state. */,
    .check = check,
    .quiet_ns = up_at_first_ns,
    .stream_note = "on tcp routes the data is held while the link is down",
    PARAMETERS(parameters),
    .verb = {.word = "flap",
             .arguments = "LINK UP DOWN",
             .summary = "take a link up and down repeatedly",
             .details = "The link is up for UP, then down for DOWN, and the cycle repeats. All "
                        "links of the fault change together. While a link is down, packets and "
                        "datagrams are dropped and streams stall. jitter=DURATION moves each "
                        "change earlier or later by up to that time.",
             .example = "severctl flap n1 n2 2s 500ms jitter=100ms",
             .required = 2,
             .values = {{.key = "up_ns", .usual = "500ms"}, {.key = "down_ns", .usual = "500ms"}}},
    .stage = &stage,
};
