/* Transactions read and write registers, and every write has a unique value. */
#include "chaos/workload/choice.h"

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    (void)key_index;
    choice_read_or_write(client, workload, operation);
}

const struct workload_choice workload_choice_rw_register = {.choose = choose};
