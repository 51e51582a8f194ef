#include "proxy/fault/stage/stage.h"
#include "proxy/base/random.h"

static const struct stage_operations nothing;

const struct stage_operations *stage_operations_of(enum ruleset_fault_type type)
{
    const struct stage_operations *operations = fault_type_of(type)->stage;
    return operations ? operations : &nothing;
}

/* A match expression applies to packets, so a fault that has one never acts on a stream. */
bool stage_acts(const struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    const struct stage_operations *operations = stage_operations_of(stage->type);
    return pipeline->flow.medium == FAULT_STREAM ? operations->on_streams && !stage->spec->match[0]
                                                 : operations->on_datagrams;
}

uint64_t stage_draw_choice(struct fault_stage *stage, uint64_t sequence, uint32_t correlation_ppb)
{
    bool repeats =
        stage->drawn && correlation_ppb > 0 &&
        random_hits(random_draw(stage->key, sequence, STAGE_DRAW_REPEAT), correlation_ppb);
    if (!repeats)
        stage->last_draw = random_draw(stage->key, sequence, STAGE_DRAW_CHOICE);
    stage->drawn = true;
    return stage->last_draw;
}

bool stage_draw_hits(struct fault_stage *stage, uint32_t probability_ppb, uint32_t correlation_ppb)
{
    return random_hits(stage_draw_choice(stage, stage->sequence, correlation_ppb), probability_ppb);
}

enum stage_verdict stage_silence(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                                 struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)stage;
    (void)pipeline;
    if (unit->end) {
        unit->due_ns = FAULT_NEVER;
        return STAGE_HOLD;
    }
    outcome->cause = FAULT_CAUSE_DISCARD;
    return STAGE_DROP;
}

void stage_note_since(struct fault_stage *stage, const struct fault_pipeline *pipeline)
{
    const struct fault_states *states = pipeline->flow.states;
    stage->since_ns = states ? atomic_load_explicit(&states->by_slot[stage->fault_slot].since_ns,
                                                    memory_order_relaxed)
                             : stage->met_ns;
}
