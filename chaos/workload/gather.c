/* This file stores results in each client's history, and merges those histories into one. */
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/history/reads.h"
#include "chaos/workload/workload.h"
#include "proxy/base/array.h"

/* Copies the recorded transactions in the order of the history, and sets their outcomes. */
static void gather_txns(const struct history *const *histories, struct history *history)
{
    history->txns = memory_allocate_zeroed(1, sizeof(*history->txns));
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *operation = &history->operations[i];
        txn_copy(history->txns, histories[operation->client]->txns, (size_t)operation->value);
        operation->value = (int64_t)i;
        struct txn *txn = &history->txns->txns[i];
        txn->invoke = operation->invoke_ns;
        txn->end = operation->return_ns;
        txn->process = operation->process;
        txn->outcome = operation->outcome == HISTORY_MISMATCH ? HISTORY_FAIL : operation->outcome;
    }
}

/* The client never chose the operations that it missed, so a stand-in draws them from its mix. */
static void gather_missed(const struct experiment_workload *workload, const struct history *own,
                          struct history *history)
{
    struct workload_client client;
    struct txn_history txns = {0};
    const struct history drawn = {.txns = own->txns ? &txns : NULL};
    if (own->missed_count == 0)
        return;
    workload_client_init(&client, own->missed[0].client, 0, workload->keys);
    client.txns = drawn.txns;
    for (size_t i = 0; i < own->missed_count; i++) {
        struct history_missed missed = own->missed[i];
        struct history_operation operation = {0};
        unsigned key;
        workload_choose(&client, workload, &operation, &key);
        missed.writes = !history_only_reads(&drawn, &operation);
        if (workload->probes_in_flight)
            memcpy(missed.probe, operation.key, sizeof(missed.probe));
        history_add_missed(history, &missed);
    }
    workload_client_free(&client);
    txn_history_free(&txns);
}

void workload_gather(const struct experiment_workload *workload,
                     const struct history *const *histories, size_t count, struct history *history)
{
    size_t total = history->count;
    for (size_t i = 0; i < count; i++)
        total += histories[i]->count;
    ARRAY_RESERVE(history->operations, history->capacity, total);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < histories[i]->count; k++)
            history_copy(history, histories[i], k);
        gather_missed(workload, histories[i], history);
    }
    history_sort(history);
    if (workload_type_of(workload->kind)->transactions)
        gather_txns(histories, history);
}

void workload_store_list(struct history *history, struct history_operation *operation,
                         const int64_t *elements, size_t count)
{
    if (operation->outcome != HISTORY_OK)
        return;
    if (operation_returns(operation->function, OPERATION_RETURNS_ELEMENTS))
        reads_record(history, operation, elements, count);
    else if (operation_returns(operation->function, OPERATION_RETURNS_MESSAGES))
        operation->list_index = history_add_list(history, elements, count);
}
