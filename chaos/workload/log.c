/* Clients send messages to logs and poll each log from their last offset. Occasionally they poll
 * from the beginning, as a new consumer would. */
#include <stdio.h>

#include "chaos/workload/choice.h"

enum { REWIND_EVERY = 16 /* One in this many polls starts from the beginning. */ };

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    uint64_t bits = random_next(&client->stream);
    unsigned key = (unsigned)random_below(bits, workload->keys);
    int64_t next = client->last_seen[key];
    snprintf(operation->key, sizeof(operation->key), "k%u", key + 1);
    operation->function = choice_pick(client, workload) == 0 ? HISTORY_SEND : HISTORY_POLL;
    if (operation->function == HISTORY_SEND)
        operation->value = choice_next_value(client);
    else
        operation->value = next == HISTORY_NIL || bits % REWIND_EVERY == 0 ? 0 : next;
    *key_index = key;
}

static void learn(struct workload_client *client, unsigned key_index, const struct history *history,
                  const struct history_operation *operation)
{
    size_t count;
    if (operation->function != HISTORY_POLL || operation->outcome != HISTORY_OK)
        return;
    const int64_t *list = history_list(history, operation, &count);
    if (count > 0 && list[count - 2] < INT64_MAX)
        client->last_seen[key_index] = list[count - 2] + 1;
}

const struct workload_choice workload_choice_log = {.choose = choose, .learn = learn};
