/* In the set workload, each client adds elements that no other client adds. It may also read the
 * whole set, and remove an element that it has added or read. */
#include <stdio.h>

#include "chaos/history/reads.h"
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    static const enum history_function parts[] = {HISTORY_ADD, HISTORY_LIST, HISTORY_REMOVE};
    bool adds_only = workload->weights[1] == 0 && workload->weights[2] == 0;
    operation->function = parts[adds_only ? 0 : choice_pick(client, workload)];
    if (operation->function == HISTORY_REMOVE && client->last_seen[0] == HISTORY_NIL)
        operation->function = client->cannot_read ? HISTORY_ADD : HISTORY_LIST;
    snprintf(operation->key, sizeof(operation->key), "%s", HISTORY_SET_KEY);
    if (operation->function == HISTORY_ADD)
        operation->value = choice_next_value(client);
    if (operation->function == HISTORY_REMOVE)
        operation->value = client->last_seen[0];
}

/* Picks the element to remove next: the one that was just added, or one that was just read. */
static void learn(struct workload_client *client, unsigned key_index, const struct history *history,
                  const struct history_operation *operation)
{
    int64_t *next = &client->last_seen[key_index];
    size_t count;
    if (operation->function == HISTORY_REMOVE &&
        (operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH))
        *next = HISTORY_NIL; /* After any other outcome the removal is tried again. */
    if (operation->outcome != HISTORY_OK || operation->function == HISTORY_REMOVE)
        return;
    if (operation->function == HISTORY_ADD) {
        *next = operation->value;
        return;
    }
    const int64_t *elements = reads_latest(history, operation->node, &count);
    *next = count ? elements[client->values % count] : HISTORY_NIL;
}

const struct workload_choice workload_choice_set = {.choose = choose, .learn = learn};
