/* Clients read, replace and append to strings. Every piece that they write is unique. */
#include <stdio.h>

#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    static const enum history_function functions[] = {HISTORY_GET, HISTORY_PUT, HISTORY_APPEND};
    uint64_t key = random_below(random_next(&client->stream), workload->keys);
    (void)key_index;
    snprintf(operation->key, sizeof(operation->key), "k%u", (unsigned)key + 1);
    operation->function = functions[choice_pick(client, workload)];
    if (operation->function != HISTORY_GET)
        operation->value = choice_next_value(client);
}

const struct workload_choice workload_choice_kv = {.choose = choose};
