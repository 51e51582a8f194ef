/* Clients enqueue unique messages in one queue and dequeue some of them. */
#include <stdio.h>

#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    snprintf(operation->key, sizeof(operation->key), "%s", HISTORY_QUEUE_KEY);
    operation->function = choice_pick(client, workload) == 0 ? HISTORY_ENQUEUE : HISTORY_DEQUEUE;
    if (operation->function == HISTORY_ENQUEUE)
        operation->value = choice_next_value(client);
}

const struct workload_choice workload_choice_queue = {.choose = choose};
