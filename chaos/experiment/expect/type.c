#include "chaos/experiment/expect/type.h"

#include "chaos/experiment/experiment.h"

#define ROW(NAME, name) [EXPECT_##NAME] = &expectation_type_##name
static const struct expectation_type *const types[] = {EXPERIMENT_EXPECTATION_LIST(ROW)};

const struct expectation_type *expectation_type_of(enum experiment_expectation_kind kind)
{
    return types[kind];
}

bool expectation_any_examines(const struct experiment *experiment, enum expectation_input input)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (types[experiment->expectations[i].kind]->input == input)
            return true;
    return false;
}

bool expectation_any_demands(const struct experiment *experiment, enum expectation_demand demand)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (types[experiment->expectations[i].kind]->demand == demand)
            return true;
    return false;
}

bool expectation_concerns_final_data(const struct experiment_expectation *expectation)
{
    return expectation_type_of(expectation->kind)->concerns_data == EXPECTATION_YES &&
           (expectation->phase == EXPERIMENT_PHASE_ALL ||
            expectation->phase == EXPERIMENT_PHASE_AFTER);
}
