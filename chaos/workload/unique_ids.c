/* Clients request unique identifiers. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)client;
    (void)workload;
    (void)key_index;
    operation->function = HISTORY_GENERATE;
}

const struct workload_choice workload_choice_unique_ids = {.choose = choose};
