/* Clients send a value and expect the same value back. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)workload;
    (void)key_index;
    operation->function = HISTORY_ECHO;
    operation->value = choice_next_value(client);
}

const struct workload_choice workload_choice_echo = {.choose = choose};
