/* A probe is recorded as a read without a value. Its key is the name of the probe. */
#include <stdio.h>

#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)client;
    (void)key_index;
    operation->function = HISTORY_READ;
    snprintf(operation->key, sizeof(operation->key), "%.*s", HISTORY_KEY_MAX - 1, workload->probe);
}

const struct workload_choice workload_choice_probes = {.choose = choose};
