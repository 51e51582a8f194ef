/* Follow these steps to add an expectation.
 *
 * 1. Add the name to the list in chaos/experiment/expect/expectation.h. The build then fails until
 *    steps 2 to 4 are done.
 * 2. Define `expectation_type_NAME` in data.c, liveness.c or nodes.c beside it. type.h explains
 *    each property.
 * 3. Write `checker_NAME` in `chaos/check/data` or `chaos/check/liveness`, following waits.c. Give
 *    each conclusion its cause from chaos/check/result.h. Use `CAUSE_DRAWN_FAULTS` only if other
 *    faults could have tested the expectation, because a search excuses it.
 * 4. Add a row of coverage conditions to chaos/check/coverage/coverage.c.
 * 5. Describe both in chaos/doc/EXPECTATIONS.md, and add the example to the schema. Then run `make
 *    check ONLY='test_expectation_type experiment/test_reference'`, which finds a forgotten
 *    property or example. */
#include "chaos/experiment/expect/type.h"

#include "chaos/experiment/expect/optional.h"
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
