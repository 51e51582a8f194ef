/* Finds the descriptor of an action.
 *
 * Follow these steps to add a step.
 *
 * The parser, the scheduler, replays, shrinking and reports learn about a step from its `struct
 * step_type`. `make lint` rejects a comparison with an action outside the files that
 * tests/lint/kinds.txt lists. If general code needs to know more about a step, add a property to
 * the descriptor.
 *
 * 1. Append the name to chaos/experiment/step/type_list.h.
 * 2. Define `step_type_NAME` in its family's file in `chaos/experiment/step`. type.h explains each
 *    property, and command.c is a complete example. A parameter that no other step has also needs a
 *    member in step.h and a comparison in `step_equal`.
 * 3. Define `step_player_NAME` in the file of the same name in `chaos/nemesis/step`.
 * 4. If the step needs something new from the nodes, implement it in the clusters that can support
 *    it (see chaos/nemesis/cluster.h), and make the others refuse it.
 * 5. Add it to chaos/doc/STEPS.md and chaos/experiment/experiment.schema.json. Then run `make check
 *    ONLY='test_step_type unit/chaos/experiment'`, which reports a missing property.
 *
 * A new field that holds a command, a script or a URL, in a step or anywhere else in an experiment,
 * also needs a row in chaos/experiment/field.c. A field without a row is treated as plain text. */
#include "chaos/experiment/step/type.h"

#include <assert.h>
#include <string.h>

#define ADDRESS(NAME, name) &step_type_##name
static const struct step_type *const types[] = {STEP_TYPE_LIST(ADDRESS)};

const struct step_type *step_type_of(enum experiment_action action)
{
    assert(action < EXPERIMENT_ACTIONS);
    return types[action];
}

const struct step_type *step_type_find(const char *key)
{
    for (size_t i = 0; i < EXPERIMENT_ACTIONS; i++)
        if (strcmp(types[i]->key, key) == 0)
            return types[i];
    return NULL;
}
