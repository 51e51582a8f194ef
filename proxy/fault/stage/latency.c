/* The latency fault delays each unit from its arrival. A unit never overtakes the previous one
 * unless the fault is configured to reorder. */
#include "proxy/fault/stage/distribution.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static uint64_t draw_delay_ns(struct fault_stage *stage)
{
    const struct ruleset_fault *spec = stage->spec;
    uint64_t delay_ns = spec->latency.delay_ns, jitter_ns = spec->latency.jitter_ns;
    if (jitter_ns == 0)
        return delay_ns;
    uint64_t bits = stage_draw_choice(stage, stage->sequence, spec->latency.correlation_ppb);
    int64_t drawn_ns =
        (int64_t)delay_ns + (stage->table
                                 ? distribution_draw_table(stage->table, bits, jitter_ns)
                                 : distribution_draw(spec->latency.distribution, bits, jitter_ns));
    return drawn_ns > 0 ? (uint64_t)drawn_ns : 0;
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)outcome;
    unit->due_ns = stage_time_add(unit->at_ns, draw_delay_ns(stage));
    if (stage->spec->latency.reorder && pipeline->flow.medium == FAULT_DATAGRAM)
        return unit->due_ns > unit->at_ns ? STAGE_HOLD_LOOSE : STAGE_PASS;
    if (unit->due_ns < stage->last_due_ns)
        unit->due_ns = stage->last_due_ns;
    stage->last_due_ns = unit->due_ns;
    return unit->due_ns > unit->at_ns ? STAGE_HOLD : STAGE_PASS;
}

static const struct stage_operations stage = {
    .on_streams = true, .on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    DURATION("delay_ns", latency.delay_ns, true, "a delay"),
    DURATION("jitter_ns", latency.jitter_ns, false, "jitter"),
    {"distribution", RULESET_PARAMETER_DISTRIBUTION, AT(latency.distribution), 0,
     RULESET_DISTRIBUTIONS - 1, false, 0,
     "the distribution must be uniform, normal, pareto, paretonormal or table"},
    {"table", RULESET_PARAMETER_TABLE, AT(latency.table), 0, 0, false, 0,
     "a table must be given if and only if the distribution is table"},
    CORRELATION(latency.correlation_ppb),
    FLAG("reorder", latency.reorder),
};

static bool keeps_order(const struct ruleset_fault *fault)
{
    return !fault->latency.reorder;
}

const struct fault_type fault_type_latency = {
    .name = "latency",
    .on_streams = true,
    .on_datagrams = true,
    .takes_whole = keeps_order,
    PARAMETERS(parameters),
    .verb = {.word = "delay",
             .arguments = "LINK DURATION[±JITTER]",
             .summary = "add latency to a link",
             .details =
                 "DURATION and JITTER are times such as 250us, 80ms or 1.5s. You can write +- for "
                 "±. --table FILE draws the jitter from a distribution in netem's .dist format.",
             .example = "severctl delay 'n1->n2' 80ms±20ms --distribution normal",
             .required = 1,
             .values = {{.key = "delay_ns", .spread = "jitter_ns", .usual = "200ms"}}},
    .stage = &stage,
};
