/* Finds the descriptor of an action. */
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
