/* Clients read and write registers, and compare-and-set them against the last value they saw. */
#include "chaos/workload/choice.h"
#include "chaos/workload/outcome.h"
#include "proxy/base/text.h"

/* The values of the three functions are also their positions in the mix. */
static enum history_function choose_function(const struct experiment_workload *workload,
                                             uint64_t bits)
{
    const unsigned *weights = workload->weights;
    uint64_t written = (uint64_t)weights[HISTORY_READ] + weights[HISTORY_WRITE];
    uint64_t total = written + weights[HISTORY_CAS];
    uint64_t pick = random_below(bits, total ? total : 1);
    if (pick < weights[HISTORY_READ])
        return HISTORY_READ;
    return pick < written ? HISTORY_WRITE : HISTORY_CAS;
}

/* The contestants read the first key before a collision. They then compare with the same value at
 * once, and only one of them may succeed. */
static unsigned join_contest(const struct workload_client *client, enum history_function *function)
{
    if (choice_is_collision(client->slot + 1))
        *function = HISTORY_READ;
    else if (choice_is_collision(client->slot))
        *function = client->last_seen[0] == HISTORY_NIL ? HISTORY_WRITE : HISTORY_CAS;
    return 0;
}

/* The other clients visit the remaining keys in turn, so most of their comparisons match. A fault
 * then meets one between its comparison and its update. They overwrite no value, because that
 * would hide such an update if it came late. */
static unsigned continue_chain(const struct workload_client *client,
                               const struct experiment_workload *workload,
                               enum history_function *function)
{
    enum { OPERATIONS_PER_VISIT = 6 };
    int64_t visit = client->session.sequence / OPERATIONS_PER_VISIT;
    if (client->session.sequence % OPERATIONS_PER_VISIT == 0)
        *function = HISTORY_READ;
    else
        *function = client->has_found_nothing ? HISTORY_WRITE : HISTORY_CAS;
    return 1 + (unsigned)((client->index + visit) % (workload->keys - 1));
}

static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   struct history_operation *operation, unsigned *key_index)
{
    uint64_t function_bits = random_next(&client->stream);
    uint64_t key_bits = random_next(&client->stream);
    unsigned key = (unsigned)random_below(key_bits, workload->keys);
    operation->function = choose_function(workload, function_bits);
    if (workload->collides && workload->weights[HISTORY_READ] && workload->weights[HISTORY_CAS])
        key = workload->keys == 1 || choice_is_contestant(workload, client->index)
                  ? join_contest(client, &operation->function)
                  : continue_chain(client, workload, &operation->function);
    if (operation->function == HISTORY_CAS && client->last_seen[key] == HISTORY_NIL)
        operation->function = client->cannot_read ? HISTORY_WRITE : HISTORY_READ;
    operation->key[0] = 'k';
    text_format_decimal(key + 1, operation->key + 1);
    if (operation->function != HISTORY_READ)
        operation->value = choice_next_value(client);
    if (operation->function == HISTORY_CAS)
        operation->expected = client->last_seen[key];
    *key_index = key;
}

static void learn(struct workload_client *client, unsigned key_index, const struct history *history,
                  const struct history_operation *operation)
{
    (void)history;
    bool known = operation->value != HISTORY_GARBAGE;
    client->has_found_nothing = operation->outcome == HISTORY_OK && operation->value == HISTORY_NIL;
    if (operation->outcome == HISTORY_OK)
        client->last_seen[key_index] = known ? operation->value : HISTORY_NIL;
    else if (operation->outcome == HISTORY_MISMATCH || operation->outcome == HISTORY_UNKNOWN)
        client->last_seen[key_index] = HISTORY_NIL;
}

const struct workload_choice workload_choice_register = {.choose = choose, .learn = learn};
