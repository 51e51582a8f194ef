/* Clients write each key once and read whole groups of keys at once. Like Jepsen's long-fork, the
 * workload looks for two readers that see two writes in different orders.
 *
 * All clients visit the same groups and stay with each for some slots. They take turns as writers,
 * and a group's writers all write about halfway through, so concurrent readers may see only some
 * writes. A client that was delayed by a response or a retry skips the slots that it missed. */
#include "chaos/workload/choice.h"

enum { STAY = 12 /* the number of slots in which a client reads each group */ };

/* Returns the index of the first key that the client writes in this group. Its other keys follow at
 * a distance of `writers`. */
static unsigned first_own(const struct workload_client *client, unsigned writers, uint64_t group)
{
    uint64_t turn = group % writers; /* the writer of the first key */
    return (unsigned)((client->index + writers - turn) % writers);
}

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    unsigned keys = workload->keys, writers = workload->clients - workload->readers;
    unsigned most = (keys + writers - 1) / writers; /* the most keys that one client writes */
    uint64_t group = client->slot / (STAY + most), place = client->slot % (STAY + most);
    uint64_t own = first_own(client, writers, group) +
                   (place < STAY / 2 ? keys : (place - STAY / 2) * writers);
    unsigned first = (unsigned)group * keys + 1;
    (void)key_index;
    choice_begin_transaction(client, operation);
    if (own < keys && client->only == WORKLOAD_MIX) {
        choice_add_step(client, first + (unsigned)own, true, choice_next_value(client));
        return;
    }
    for (unsigned i = 0; i < keys; i++)
        choice_add_step(client, first + i, false, 0);
}

const struct workload_choice workload_choice_long_fork = {.choose = choose};
