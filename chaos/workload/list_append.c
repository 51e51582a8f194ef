/* Transactions read lists and append unique elements, so each list shows which transactions a
 * reader has seen. This is Elle's list-append workload.
 *
 * A list that grew forever would make each read longer than the last. All clients therefore move on
 * to other keys after some transactions, at about the same time. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    client->txns->lists = true;
    choice_read_or_write(client, workload, operation);
}

const struct workload_choice workload_choice_list_append = {.choose = choose};
