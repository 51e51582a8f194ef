/* Transactions that read and write registers, each write with a value of its own. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    choice_read_or_write(client, workload, operation);
}

const struct workload_choice workload_choice_rw_register = {.choose = choose};
