#include "chaos/workload/read_back.h"

#include "chaos/experiment/format.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define REPLICA_NS (2 * NS_PER_S)
enum { ANY_NODE = EXPERIMENT_NODES_MAX };

void read_back_free(struct read_back *state)
{
    hash_table_free(&state->written_ns);
    hash_table_free(&state->read_ns);
    hash_table_free(&state->acknowledged_ns);
    hash_table_free(&state->replaced_ns);
    hash_table_free(&state->is_held);
}

enum read_back_hold read_back_choose_hold(const struct experiment *experiment)
{
    if (!workload_type_of(experiment->workload.kind)->audits_latest_write)
        return READ_BACK_HOLDS_NONE;
    if (experiment_expects(experiment, EXPECT_LOST))
        return READ_BACK_HOLDS_STALE;
    if (experiment_expects(experiment, EXPECT_BEHIND))
        return READ_BACK_HOLDS_EMPTY;
    return READ_BACK_HOLDS_NONE;
}

bool read_back_follows(const struct experiment *experiment, const struct experiment_step *step)
{
    return step_can_lose_data(step) && workload_type_of(experiment->workload.kind)->overwrites &&
           experiment_workload_has_reads(&experiment->workload);
}

void read_back_note_fault(struct read_back *state, node_set nodes, bool is_restart, uint64_t now_ns)
{
    state->restarted = is_restart ? state->restarted | nodes : state->restarted & ~nodes;
    for (size_t node = 0; node <= ANY_NODE; node++)
        if (node == ANY_NODE || node_set_has(nodes, node))
            state->fault_ns[node] = now_ns;
}

static int64_t place_of(unsigned key, size_t node)
{
    return (int64_t)key * (ANY_NODE + 1) + (int64_t)node;
}

static bool is_unread_on(const struct read_back *state, unsigned key, size_t node)
{
    int64_t fault_ns = (int64_t)state->fault_ns[node];
    return hash_table_get(&state->written_ns, key, INT64_MAX) < fault_ns &&
           hash_table_get(&state->read_ns, place_of(key, node), 0) < fault_ns;
}

static bool is_unread(const struct read_back *state, const char *name, size_t node, uint64_t now_ns)
{
    unsigned key = history_key_number(name);
    if (node_set_has(state->minority, node))
        return false;
    if (hash_table_get(&state->is_held, place_of(key, node), false))
        return true;
    node_set replicas = key % 2 ? state->restarted & state->served & ~state->minority : 0;
    for (; replicas; replicas &= replicas - 1) {
        size_t replica = node_set_first(replicas);
        if (now_ns < state->fault_ns[replica] + REPLICA_NS && is_unread_on(state, key, replica))
            return true;
    }
    return is_unread_on(state, key, ANY_NODE) || is_unread_on(state, key, node);
}

void read_back_apply(const struct read_back *state, size_t node,
                     struct history_operation *operation, struct txn_history *txns)
{
    const struct operation_type *write = operation_type_of(operation->function);
    for (uint32_t i = 0; txns && i < txns->txns[txns->count - 1].count; i++) {
        struct txn_operation *step = &txns->operations[txns->txns[txns->count - 1].operation + i];
        if (step->length != TXN_WRITES ||
            !is_unread(state, txn_key_name(txns, step->key), node, operation->invoke_ns))
            continue;
        *step = (struct txn_operation){.key = step->key};
        operation->replaces_write = true;
    }
    if (write->effect != HISTORY_REPLACES ||
        !is_unread(state, operation->key, node, operation->invoke_ns))
        return;
    operation->function = write->read;
    operation->value = operation->expected = HISTORY_NIL;
    operation->replaces_write = true;
}

static void note_access(struct read_back *state, size_t node, const char *name, bool reads,
                        int64_t at_ns)
{
    unsigned key = history_key_number(name);
    if (!reads)
        hash_table_at(&state->written_ns, key, at_ns);
    for (unsigned i = 0; reads && i < 2; i++) {
        int64_t *read_ns = hash_table_at(&state->read_ns, place_of(key, i ? ANY_NODE : node), 0);
        *read_ns = at_ns > *read_ns ? at_ns : *read_ns;
    }
}

static void update_hold(struct read_back *state, size_t node,
                        const struct history_operation *operation)
{
    unsigned key = history_key_number(operation->key);
    int64_t *replaced_ns = hash_table_at(&state->replaced_ns, key, 0);
    if (!history_reads(operation->function)) {
        hash_table_at(&state->acknowledged_ns, operation->value, (int64_t)operation->return_ns);
        if ((int64_t)operation->invoke_ns > *replaced_ns)
            *replaced_ns = (int64_t)operation->invoke_ns;
        return;
    }
    bool is_emptied = operation->value == HISTORY_NIL && *replaced_ns > 0;
    bool is_stale =
        hash_table_get(&state->acknowledged_ns, operation->value, INT64_MAX) < *replaced_ns;
    *hash_table_at(&state->is_held, place_of(key, node), false) =
        is_emptied || (is_stale && state->hold == READ_BACK_HOLDS_STALE);
}

void read_back_note_response(struct read_back *state, size_t node,
                             const struct history_operation *operation,
                             const struct txn_history *txns)
{
    int64_t at_ns = (int64_t)operation->invoke_ns;
    if (operation->outcome != HISTORY_OK)
        return;
    state->served |= node_set_of(node);
    if (state->hold != READ_BACK_HOLDS_NONE)
        update_hold(state, node, operation);
    if (!txns)
        note_access(state, node, operation->key, history_reads(operation->function), at_ns);
    for (uint32_t i = 0; txns && i < txns->txns[operation->value].count; i++) {
        const struct txn_operation *step =
            &txns->operations[txns->txns[operation->value].operation + i];
        note_access(state, node, txn_key_name(txns, step->key), step->length != TXN_WRITES, at_ns);
    }
}
