/* Clients write to keys, each of which is written once, and read all keys of a group at once. Do
 * two of them see two writes in different order? Jepsen's long-fork asks that, too.
 *
 * Every client goes through the same groups, and stays with one for some slots. The writers of a
 * group are those whose turn it is, and they write halfway, at about the same time: who reads next
 * to it can see some of them. Who had to wait for an answer, or to try again, leaves out what the
 * others did meanwhile. */
#include "chaos/workload/choice.h"

enum { STAY = 12 /* slots, without those in which a client writes */ };

/* The first key of the group that is this client's, from 0; each `clients`-th behind it is, too. */
static unsigned first_own(const struct workload_client *client, unsigned writers, uint64_t group)
{
    uint64_t turn = group % writers; /* who has the first */
    return (unsigned)((client->index + writers - turn) % writers);
}

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    unsigned keys = workload->keys, writers = workload->clients - workload->readers;
    unsigned most = (keys + writers - 1) / writers; /* keys of one client */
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
