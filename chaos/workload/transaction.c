/* The workloads whose clients run short transactions share this code. */
#include <stdio.h>

#include "chaos/workload/choice.h"

enum { STEPS_MAX = 4, SLOTS_PER_KEY_GROUP = 32 /* Clients change keys after this many slots. */ };

void choice_begin_transaction(struct workload_client *client, struct history_operation *operation)
{
    operation->function = HISTORY_TXN;
    operation->value = (int64_t)client->txns->count;
    txn_begin(client->txns, &(struct txn){.outcome = HISTORY_UNKNOWN});
    client->txns->timed = true;
}

void choice_add_step(struct workload_client *client, unsigned key, bool writes, int64_t value)
{
    char name[HISTORY_KEY_MAX];
    snprintf(name, sizeof(name), "k%u", key);
    txn_add(client->txns, &(struct txn_operation){.key = txn_key(client->txns, name),
                                                  .length = writes ? TXN_WRITES : 0,
                                                  .value = value});
}

void choice_read_or_write(struct workload_client *client,
                          const struct experiment_workload *workload,
                          struct history_operation *operation)
{
    unsigned count = 1 + (unsigned)random_below(random_next(&client->stream), STEPS_MAX);
    unsigned first = (unsigned)(client->slot / SLOTS_PER_KEY_GROUP) * workload->keys;
    choice_begin_transaction(client, operation);
    for (unsigned i = 0; i < count; i++) {
        uint64_t bits = random_next(&client->stream);
        unsigned key = first + 1 + (unsigned)random_below(bits, workload->keys);
        bool writes = client->only == WORKLOAD_MIX ? bits & 1 : client->only == WORKLOAD_WRITES;
        choice_add_step(client, key, writes, writes ? choice_next_value(client) : 0);
    }
}
