/* Transactions that read lists, and append to them what nobody else appends: who can see which
 * shows in each list (Elle's list-append).
 *
 * A list that grows without end makes each read longer than the last one. So every client goes on
 * to other keys after some transactions, all of them at about the same time. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    client->txns->lists = true;
    choice_read_or_write(client, workload, operation);
}

const struct workload_choice workload_choice_list_append = {.choose = choose};
