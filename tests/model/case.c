/* Turns a seed into a case. */
#include "tests/model/case.h"

#include <assert.h>
#include <string.h>

#include "proxy/base/random.h"

enum { ATTEMPTS_MAX = 100000 };

const struct family *case_family_of(uint64_t seed)
{
    static const struct family *const families[MODEL_FAMILIES_MAX] = {
        &family_recovers,  &family_serves_again, &family_several_faults, &family_dead_nodes,
        &family_come_back, &family_supervisors,  &family_availability,   &family_latency,
        &family_minority,  &family_leaders,      &family_random,         &family_reports,
        &family_planned,   &family_pairs,        &family_replicas,       &family_held_out};
    return families[seed % MODEL_FAMILIES_MAX];
}

static uint64_t draw_bits(uint64_t seed, const char *name, uint64_t attempt)
{
    return random_draw(random_key_fold_text(random_mix(seed), name), attempt, 0);
}

/* With rendezvous hashing, a new behaviour takes its share of the seeds and changes no others. */
const struct behaviour *case_behaviour_of(uint64_t seed)
{
    const struct behaviour *best = case_family_of(seed)->behaviours;
    for (const struct behaviour *row = best; row->name; row++)
        if (!(row->traits & case_family_of(seed)->omitted) &&
            draw_bits(~seed, row->name, 0) > draw_bits(~seed, best->name, 0))
            best = row;
    return best;
}

void case_draw(uint64_t seed, uint64_t attempt, struct model_case *drawn)
{
    const struct behaviour *behaviour = case_behaviour_of(seed);
    do {
        assert(attempt < ATTEMPTS_MAX); /* Otherwise no case suits the behaviour. */
        *drawn = (struct model_case){seed, attempt++, case_family_of(seed), behaviour,
                                     .must_pass = !(behaviour->traits & DEFECT)};
    } while (!drawn->family->draw(drawn));
}

double case_pick(struct model_case *drawn, const char *name, const double *values, size_t count)
{
    uint64_t bits = draw_bits(drawn->seed, name, drawn->attempt);
    for (size_t i = 0; i < drawn->parameter_count; i++)
        if (strcmp(drawn->parameters[i].name, name) == 0)
            bits = random_mix(bits); /* Each fault of a case draws the same names again. */
    double value = values[random_below(bits, count)];
    assert(drawn->parameter_count < MODEL_PARAMETERS_MAX);
    drawn->parameters[drawn->parameter_count++] = (struct parameter){name, value};
    return value;
}

bool case_one_in(struct model_case *drawn, const char *name, size_t count)
{
    static const double values[8] = {1};
    assert(count <= sizeof(values) / sizeof(values[0]));
    return case_pick(drawn, name, values, count) > 0;
}
