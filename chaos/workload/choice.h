/* Each workload has a pure generator, in NAME.c, that chooses its clients' operations. */
#ifndef SEVER_CHAOS_WORKLOAD_CHOICE_H
#define SEVER_CHAOS_WORKLOAD_CHOICE_H

#include "chaos/workload/workload.h"

struct workload_choice {
    /* Implements workload_choose. The key index is preset to 0, and the values to HISTORY_NIL. */
    void (*choose)(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index);
    /* Implements workload_learn. It is NULL if results do not affect later choices. */
    void (*learn)(struct workload_client *client, unsigned key_index, const struct history *history,
                  const struct history_operation *operation);
};

#define CHOICE(NAME, name) workload_choice_##name
extern const struct workload_choice EXPERIMENT_WORKLOAD_LIST(CHOICE), CHOICE(PROBES, probes);
#undef CHOICE

/* Returns a value that is unique in the run, and small enough to compare by eye. */
static inline int64_t choice_next_value(struct workload_client *client)
{
    return (int64_t)(client->values++ * client->stride + client->index + 1);
}

/* Draws a part of the mix according to the weights. */
static inline unsigned choice_pick(struct workload_client *client,
                                   const struct experiment_workload *workload)
{
    uint64_t total = 0, pick;
    unsigned part = 0;
    for (unsigned i = 0; i < EXPERIMENT_MIX_MAX; i++)
        total += workload->weights[i];
    pick = random_below(random_next(&client->stream), total ? total : 1);
    while (part + 1 < EXPERIMENT_MIX_MAX && pick >= workload->weights[part])
        pick -= workload->weights[part++];
    return part;
}

/* The first appends an empty transaction to client->txns, and the second adds a step to it. */
void choice_begin_transaction(struct workload_client *client, struct history_operation *operation);
void choice_add_step(struct workload_client *client, unsigned key, bool writes, int64_t value);
/* Chooses a transaction of random reads and writes. */
void choice_read_or_write(struct workload_client *client,
                          const struct experiment_workload *workload,
                          struct history_operation *operation);

/* In a workload that collides, all clients send at the same moment in these slots. */
enum { CHOICE_SLOTS_PER_COLLISION = 3 };
static inline bool choice_is_collision(uint64_t slot)
{
    return slot % CHOICE_SLOTS_PER_COLLISION == CHOICE_SLOTS_PER_COLLISION - 1;
}
/* This half of the clients goes on colliding when a slow pace makes the others take turns. */
static inline bool choice_is_contestant(const struct experiment_workload *workload, unsigned client)
{
    return workload->collides && 2 * client < workload->clients;
}

#endif
