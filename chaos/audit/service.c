/* Waits until writes and probes succeed again. A success just before the end of the load is proof
 * enough, so a healthy run usually sends nothing here. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/internal.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

#define RECENT_NS (500 * NS_PER_MS)
#define WARNING_NS (2 * NS_PER_S) /* the time to wait if the result is only a warning */
enum { DRAWS_MAX = 10000 };

bool audit_is_recent(const struct audit *audit, const struct history_operation *operation)
{
    return operation->invoke_ns >= audit->faults_end_ns &&
           operation->invoke_ns + RECENT_NS >= audit->findings->began_ns;
}

bool audit_may_serve_in_part(const struct audit *audit)
{
    return !fault_policy_of(audit->experiment)->demands_full_recovery &&
           !audit->findings->service_is_expected &&
           !(audit->experiment->expectation_count &&
             audit->experiment->expectations->has_default_deadline &&
             expectation_type_of(audit->experiment->expectations->kind)->demand == DEMAND_RECOVERY);
}

/* Pauses before another attempt. If the time is over, it reports the failure and returns false. */
static bool retry(struct audit *audit, bool is_optional, uint64_t began_ns, const char *reason)
{
    struct check_audit *findings = audit->findings;
    if (audit_retry(audit, is_optional ? began_ns + WARNING_NS : audit->deadline_ns, reason))
        return true;
    if (!is_optional)
        audit_report_outage(audit, reason);
    else if (!findings->warning[0])
        snprintf(findings->warning, sizeof(findings->warning),
                 "at the end, %.300s; to make this a failure, expect 'serves again'", reason);
    return false;
}

/* Draws operations until one has the wanted function. A transaction also has to write. */
static void choose(struct workload_client *client, const struct experiment_workload *workload,
                   const struct history_operation *model, struct history_operation *operation)
{
    const struct history drawn = {.txns = client->txns};
    unsigned key;
    for (unsigned i = 0; i < DRAWS_MAX; i++, client->slot++) {
        workload_choose(client, workload, operation, &key);
        if (!model ||
            (operation->function == model->function && !history_only_reads(&drawn, operation)))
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

bool audit_try_write(struct audit *audit, size_t node, struct history_operation *outcome)
{
    struct audit_writer *writer = &audit->writer;
    if (!writer->client.stride)
        begin_writing(audit);
    struct workload_request request = {.txns = writer->client.txns};
    choose(&writer->client, &audit->experiment->workload, writer->model, &request.operation);
    bool is_served = audit_send(audit, node, &request);
    *outcome = request.operation;
    workload_request_free(&request);
    return is_served;
}

/* Reports each different error, because that of a read-only replica does not explain an outage. */
static bool try_write(struct audit *audit, struct error *reason)
{
    bool is_served = false;
    struct text errors = {0};
    struct history_operation outcome, previous = {0};
    for (size_t node = 0; !is_served && node < audit->experiment->cluster.node_count; node++) {
        if (!node_set_has(audit->running, node))
            continue;
        is_served = audit_try_write(audit, node, &outcome);
        if (!errors.length || strcmp(previous.reason, outcome.reason) != 0)
            text_append(&errors, "; on %s it failed with '%s'", audit_node_name(audit, node),
                        outcome.reason);
        previous = outcome;
        error_set(reason, -EAGAIN, "no node accepted the operation '%s'%s",
                  history_function_name(outcome.function), text_get(&errors));
    }
    text_free(&errors);
    return is_served;
}

void audit_writes(struct audit *audit, bool has_read_data)
{
    const struct history *history = audit->setup.history;
    struct error reason = {0};
    if (audit->findings->service != CHECK_SERVICE_RESUMED)
        return;
    for (size_t i = history->count; i-- > 0;)
        if (history_is_acknowledged_write(history, &history->operations[i]) &&
            audit_is_recent(audit, &history->operations[i]))
            return;
    bool is_optional = has_read_data && audit_may_serve_in_part(audit);
    if (is_optional && (audit->down || !find_model(history)))
        return;
    uint64_t began_ns = audit_now_ns(audit);
    while (!try_write(audit, &reason) && retry(audit, is_optional, began_ns, reason.message))
        continue;
}

bool audit_try_probe(struct audit *audit, size_t probe, size_t node,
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

static bool try_probe(struct audit *audit, size_t probe, struct error *reason)
{
    const struct experiment_workload *workload = &audit->experiment->probes[probe].workload;
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        struct history_operation outcome;
        if (!node_set_has(audit->up & ~workload->skipped_nodes, node))
            continue;
        if (audit_try_probe(audit, probe, node, &outcome))
            return true;
        error_set(reason, -EAGAIN, "the probe %s still failed on %s with '%s'", workload->probe,
                  audit_node_name(audit, node), outcome.reason);
    }
    return false;
}

static bool has_recent_answer(const struct audit *audit, const struct history *history)
{
    for (size_t i = 0; i < history->count; i++)
        if (history_is_answered(&history->operations[i]) &&
            audit_is_recent(audit, &history->operations[i]))
            return true;
    return false;
}

/* A probe that has never succeeded is a broken test, which is reported elsewhere. A probe of chosen
 * nodes may ask for something that a failover has moved, while the cluster still serves. */
void audit_probe(struct audit *audit, size_t probe)
{
    const struct history *history = audit->setup.probes;
    const struct history_operation *success = NULL;
    struct error reason = {.message = "no node of a probe was running"};
    for (size_t i = 0; i < history->count; i++)
        if (history->operations[i].outcome == HISTORY_OK &&
            strcmp(history->operations[i].key, audit->experiment->probes[probe].workload.probe) ==
                0)
            success = &history->operations[i];
    if (success ? audit_is_recent(audit, success) : !audit->findings->baseline.probes[probe])
        return;
    bool is_optional = audit_may_serve_in_part(audit) &&
                       audit->experiment->probes[probe].workload.skipped_nodes !=
                           audit->experiment->cluster.clientless &&
                       (audit->findings->read || has_recent_answer(audit, history));
    uint64_t began_ns = audit_now_ns(audit);
    while (audit->findings->service == CHECK_SERVICE_RESUMED && !try_probe(audit, probe, &reason) &&
           retry(audit, is_optional, began_ns, reason.message))
        continue;
}
