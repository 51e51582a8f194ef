/* Clients add small numbers to one counter, and read it. */
#include <stdio.h>

#include "chaos/workload/choice.h"

enum { DELTA_MAX = 5 };

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    bool adds = choice_pick(client, workload) == 0;
    uint64_t delta = 1 + random_below(random_next(&client->stream), DELTA_MAX);
    (void)key_index;
    operation->function = adds ? HISTORY_ADD : HISTORY_READ;
    snprintf(operation->key, sizeof(operation->key), "%s", HISTORY_COUNTER_KEY);
    if (adds)
        operation->value = workload->adds_one ? 1 : (int64_t)delta;
}

const struct workload_choice workload_choice_counter = {.choose = choose};
