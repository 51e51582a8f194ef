/* Sends the requests with which the audit tests the service, and adds them to the account. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "chaos/audit/workloads.h"
#include "chaos/experiment/type.h"
#include "chaos/workload/unique_keys.h"

enum { DRAWS_MAX = 10000 };

/* Draws operations until one has the wanted function. A transaction also has to write. */
static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   const struct history_operation *model, struct history_operation *operation)
{
    const struct history drawn = {.txns = client->txns};
    unsigned key;
    for (unsigned i = 0; i < DRAWS_MAX; i++, client->slot++) {
        workload_choose(client, workload, operation, &key);
        if ((!model || operation->function == model->function) &&
            !history_only_reads(&drawn, operation))
            return;
    }
}

/* The audit sends the same kind of write as the first one that was acknowledged, which is known to
 * work. A compare-and-set or a dequeue is the last choice, because it can be answered without
 * writing. */
static const struct history_operation *find_model(const struct history *history)
{
    const struct history_operation *model = NULL;
    for (size_t i = 0; i < history->count; i++)
        if (history_is_acknowledged_write(history, &history->operations[i]) &&
            (!model || operation_takes(model->function, OPERATION_TAKES_PAIR) ||
             operation_returns(model->function, OPERATION_RETURNS_NUMBER)))
            model = &history->operations[i];
    return model;
}

static void begin_writing(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    struct workload_client *client = &audit->writer.client;
    audit->writer.model = find_model(audit->setup.history);
    workload_client_init(client, 0, experiment->seed, experiment->workload.keys);
    client->txns = audit->setup.history->txns ? &audit->writer.txns : NULL;
    client->slot = experiment->duration_ns / workload_slot_ns(&experiment->workload);
    for (size_t i = 0; i < audit->writes.count; i++) /* Its values must be new. */
        while ((int64_t)(client->values * experiment->workload.clients) <
                   audit->writes.entries[i].value &&
               audit->writes.entries[i].effect != HISTORY_REMOVES)
            client->values++;
}

/* A server may serve plain writes again, while each compare-and-set or delete hangs. */
const struct history_operation *audit_find_stuck_kind(const struct audit *audit)
{
    const struct history *history = audit->setup.history;
    bool has_unique_keys =
        workload_type_of(audit->experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
    enum history_function function = has_unique_keys ? HISTORY_REMOVE : HISTORY_CAS;
    const struct history_operation *earlier = NULL;
    bool was_sent = false;
    for (size_t i = 0; audit->faults_end_ns && i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->function != function)
            continue;
        bool is_later = operation->invoke_ns >= audit->faults_end_ns;
        if (is_later && history_is_answered(operation))
            return NULL;
        was_sent |= is_later;
        earlier = history_is_answered(operation) ? operation : earlier;
    }
    return was_sent && !audit->writer.has_served_stuck_kind ? earlier : NULL;
}

/* It deletes a value that the node has acknowledged, or replaces that value with itself. A write
 * may take effect late, so each further attempt uses the write of the previous one. */
static bool try_stuck_kind(struct audit *audit, size_t node, struct history_operation *write)
{
    const struct history_operation *stuck = audit_find_stuck_kind(audit);
    struct history_operation *previous = &audit->writer.previous[node];
    if (!stuck)
        return true;
    const struct history_operation *target = previous->key[0] ? previous : write;
    struct workload_request request = {.operation = {.function = stuck->function,
                                                     .value = target->value,
                                                     .expected = target->value}};
    memcpy(request.operation.key, target->key, sizeof(target->key));
    *previous = *write;
    audit->writer.has_served_stuck_kind = audit_send(audit, node, &request);
    *write = request.operation;
    workload_request_free(&request);
    return audit->writer.has_served_stuck_kind;
}

static bool try_write(struct audit *audit, size_t node, struct history_operation *outcome)
{
    struct audit_writer *writer = &audit->writer;
    const struct experiment_workload *workload = &audit->experiment->workload;
    struct workload_request request = {0};
    if (workload_type_of(workload->kind)->data == WORKLOAD_DATA_UNIQUE_KEYS) {
        unique_keys_set_write(workload, audit_take_key(audit), 0, &request.operation);
    } else {
        if (!writer->client.stride)
            begin_writing(audit);
        request.txns = writer->client.txns;
        choose(&writer->client, workload, writer->model, &request.operation);
    }
    bool is_served = audit_send(audit, node, &request);
    *outcome = request.operation;
    workload_request_free(&request);
    return is_served && try_stuck_kind(audit, node, outcome);
}

static bool try_probe(struct audit *audit, size_t probe, size_t node,
                      struct history_operation *outcome)
{
    struct workload_request request = {.operation = {.outcome = HISTORY_FAIL}};
    uint64_t deadline_ns =
        audit_request_deadline_ns(audit, &audit->experiment->probes[probe].workload);
    if (!audit->is_interrupted)
        audit->is_interrupted = audit->setup.operations->probe(audit->setup.context, probe, node,
                                                               &request, deadline_ns) == -ECANCELED;
    *outcome = request.operation;
    return outcome->outcome == HISTORY_OK;
}

/* The audit waits longer than the load does, because it has to connect first. On a node that has
 * been too slow for the load, however, a late response counts as a failure. */
bool audit_try_service(struct audit *audit, const struct audit_service *service, size_t node,
                       struct history_operation *outcome)
{
    uint64_t began_ns = audit_now_ns(audit),
             limit_ns = began_ns + (service->patience_ns[node] ?: service->workload->timeout_ns);
    const struct audit_workload *own = audit->workload;
    *outcome = (struct history_operation){0};
    audit->acts_as_client = true;
    bool is_answered = service->index >= AUDIT_PROBES
                           ? try_probe(audit, service->index - AUDIT_PROBES, node, outcome)
                       : service->index == AUDIT_READS ? audit_try_read(audit, node, outcome)
                       : own->try_change               ? own->try_change(audit, node, outcome)
                                                       : try_write(audit, node, outcome);
    audit->acts_as_client = false;
    uint64_t now_ns = audit_now_ns(audit);
    bool counts = is_answered && (now_ns <= limit_ns || !service->patience_ns[node]);
    struct history_operation record = {
        .function = service->index == AUDIT_WRITES ? HISTORY_WRITE : HISTORY_READ,
        .outcome = counts ? HISTORY_OK : HISTORY_FAIL,
        .invoke_ns = began_ns,
        .settled_ns = is_answered || now_ns < limit_ns ? now_ns : limit_ns,
        .timed_out = !counts && (outcome->timed_out || now_ns > limit_ns)};
    record.return_ns = record.settled_ns;
    snprintf(record.key, sizeof(record.key), "%s", service->workload->probe);
    snprintf(record.node, sizeof(record.node), "%s", audit_node_name(audit, node));
    history_add(&audit->findings->requests, &record);
    if (is_answered && !counts)
        snprintf(outcome->reason, sizeof(outcome->reason), "it answered too late");
    if (!is_answered && service->index == AUDIT_READS && keys_are_listed(audit->experiment) &&
        outcome->listed)
        snprintf(outcome->reason, sizeof(outcome->reason),
                 "it responds, but its list lacks an acknowledged write");
    return is_answered;
}
