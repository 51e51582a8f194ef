/* The loss fault drops packets. A GSO packet is lost if any of its segments is.
 *
 * Without correlation, one draw decides for all segments of a unit. Stateful models take one step
 * per segment, so a unit of k segments advances them as far as k single packets do. */
#include "proxy/base/random.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

/* Both stateful models use these states. A flow starts in GOOD. */
enum { GOOD, BAD, GOOD_IN_BURST, LOST_IN_BURST, LOST_ALONE };

/* The current state decides whether the segment is lost, and then the state changes. */
static bool step_gilbert_elliott(struct fault_stage *stage, uint64_t segment)
{
    const struct ruleset_fault *spec = stage->spec;
    bool bad = stage->loss.state == BAD;
    uint32_t lost_ppb = bad ? spec->loss.lost_in_bad_ppb : spec->loss.lost_in_good_ppb;
    uint32_t change_ppb = bad ? spec->loss.to_good_ppb : spec->loss.to_bad_ppb;
    if (random_hits(random_draw(stage->key, segment, STAGE_DRAW_DETAIL), change_ppb))
        stage->loss.state = bad ? GOOD : BAD;
    return random_hits(random_draw(stage->key, segment, STAGE_DRAW_CHOICE), lost_ppb);
}

/* The state changes first, and the new state decides whether the segment is lost. */
static bool step_markov(struct fault_stage *stage, uint64_t segment)
{
    const struct ruleset_fault *spec = stage->spec;
    uint64_t draw =
        random_below(random_draw(stage->key, segment, STAGE_DRAW_CHOICE), RANDOM_PPB_ONE);
    switch (stage->loss.state) {
    case GOOD_IN_BURST:
        if (draw < spec->loss.p23_ppb)
            stage->loss.state = LOST_IN_BURST;
        break;
    case LOST_IN_BURST:
        if (draw < spec->loss.p31_ppb)
            stage->loss.state = GOOD;
        else if (draw < (uint64_t)spec->loss.p31_ppb + spec->loss.p32_ppb)
            stage->loss.state = GOOD_IN_BURST;
        break;
    case LOST_ALONE:
        stage->loss.state = GOOD;
        break;
    default:
        if (draw < spec->loss.p13_ppb)
            stage->loss.state = LOST_IN_BURST;
        else if (draw < (uint64_t)spec->loss.p13_ppb + spec->loss.p14_ppb)
            stage->loss.state = LOST_ALONE;
    }
    return stage->loss.state == LOST_IN_BURST || stage->loss.state == LOST_ALONE;
}

static bool step_correlated(struct fault_stage *stage, uint64_t segment)
{
    return random_hits(stage_draw_choice(stage, segment, stage->spec->loss.correlation_ppb),
                       stage->spec->loss.probability_ppb);
}

/* Advances the model by all `count` segments from `first`, and returns whether any is lost. */
static bool step_all(struct fault_stage *stage, uint64_t first, uint64_t count,
                     bool (*step)(struct fault_stage *stage, uint64_t segment))
{
    bool lost = false;
    for (uint64_t i = 0; i < count; i++)
        lost |= step(stage, first + i);
    return lost;
}

static bool is_lost(struct fault_stage *stage, const struct fault_unit *unit)
{
    const struct ruleset_fault *spec = stage->spec;
    uint64_t count = unit->segments ? unit->segments : 1, first = stage->loss.segments;
    stage->loss.segments += count;
    switch (spec->loss.model) {
    case RULESET_LOSS_GILBERT_ELLIOTT:
        return step_all(stage, first, count, step_gilbert_elliott);
    case RULESET_LOSS_MARKOV:
        return step_all(stage, first, count, step_markov);
    case RULESET_LOSS_EVERY:
        return (first + count) / spec->loss.every > first / spec->loss.every;
    case RULESET_LOSS_RANDOM:
    case RULESET_LOSS_MODELS:
        break;
    }
    if (spec->loss.correlation_ppb)
        return step_all(stage, first, count, step_correlated);
    return random_hits(random_draw(stage->key, stage->sequence, STAGE_DRAW_CHOICE),
                       random_any_ppb(spec->loss.probability_ppb, unit->segments));
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)pipeline;
    if (!is_lost(stage, unit))
        return STAGE_PASS;
    outcome->cause = FAULT_CAUSE_LOSS;
    return STAGE_DROP;
}

/* A change of model resets the state, because each model has its own states. */
static void change(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns)
{
    (void)pipeline;
    (void)now_ns;
    if (after->spec->loss.model != stage->spec->loss.model)
        stage->loss.state = GOOD;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push, .change = change};

#define MODEL(name) (1u << RULESET_LOSS_##name)

static const struct ruleset_parameter parameters[] = {
    {"model", RULESET_PARAMETER_LOSS_MODEL, AT(loss.model), 0, RULESET_LOSS_MODELS - 1, false, 0,
     "the loss model must be random, gilbert-elliott, markov or every"},
    PROBABILITY_OF(MODEL(RANDOM), "probability", loss.probability_ppb, true),
    CORRELATION_OF(MODEL(RANDOM), loss.correlation_ppb),
    PROBABILITY_OF(MODEL(GILBERT_ELLIOTT), "to_bad", loss.to_bad_ppb, true),
    PROBABILITY_OF(MODEL(GILBERT_ELLIOTT), "to_good", loss.to_good_ppb, true),
    PROBABILITY_OF(MODEL(GILBERT_ELLIOTT), "lost_in_bad", loss.lost_in_bad_ppb, true),
    PROBABILITY_OF(MODEL(GILBERT_ELLIOTT), "lost_in_good", loss.lost_in_good_ppb, false),
    PROBABILITY_OF(MODEL(MARKOV), "p13", loss.p13_ppb, true),
    PROBABILITY_OF(MODEL(MARKOV), "p31", loss.p31_ppb, true),
    PROBABILITY_OF(MODEL(MARKOV), "p32", loss.p32_ppb, false),
    PROBABILITY_OF(MODEL(MARKOV), "p23", loss.p23_ppb, false),
    PROBABILITY_OF(MODEL(MARKOV), "p14", loss.p14_ppb, false),
    {"every", RULESET_PARAMETER_COUNT, AT(loss.every), 1, UINT32_MAX, true, MODEL(EVERY),
     "every must be between 1 and 4294967295"},
};

/* The probabilities of leaving one state of the Markov model must add up to at most 1. */
static const char *check(const struct ruleset_fault *fault, const char **key)
{
    if (fault->loss.model != RULESET_LOSS_MARKOV)
        return NULL;
    *key = "p14";
    if ((uint64_t)fault->loss.p13_ppb + fault->loss.p14_ppb > RULESET_PROBABILITY_MAX)
        return "p13 and p14 must add up to at most 1";
    *key = "p32";
    if ((uint64_t)fault->loss.p31_ppb + fault->loss.p32_ppb > RULESET_PROBABILITY_MAX)
        return "p31 and p32 must add up to at most 1";
    return NULL;
}

const struct fault_type fault_type_loss = {
    .name = "loss",
    .on_streams = true,
    .on_datagrams = true,
    .check = check,
    PARAMETERS(parameters),
    .verb = {.word = "loss",
             .arguments = "LINK PERCENT | LINK MODEL [KEY=VALUE...]",
             .summary = "add packet loss to a link",
             .details = "PERCENT is a probability such as 5% or 0.1%. MODEL is gilbert-elliott "
                        "(to_bad, to_good, lost_in_bad, lost_in_good), markov (p13, p31, p32, p23, "
                        "p14), or every N, which drops every N-th packet.",
             .example =
                 "severctl loss n1 n2 gilbert-elliott to_bad=1% to_good=20% lost_in_bad=100%",
             .required = 1,
             .values = {{.key = "probability", .usual = "20%"}}},
    .stage = &stage,
};
