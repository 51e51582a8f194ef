/* Reads all data of one node, with the requests of the run's workload. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/experiment/type.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/array.h"

enum { KEYS_PER_TRANSACTION = 4, EMPTY_POLLS_MAX = 10 };

/* Sends a read. If it fails, the node's copy keeps the reason. A request that only ran into the
 * audit's deadline says less than an earlier failure. */
static bool send_read(struct audit *audit, size_t node, struct workload_request *request)
{
    struct audit_copy *copy = &audit->copies[node];
    if (audit_send(audit, node, request))
        return true;
    copy->is_garbage = request->operation.is_garbage;
    if (copy->is_garbage || !copy->reason[0] || audit_now_ns(audit) < audit->deadline_ns)
        memcpy(copy->reason, request->operation.reason, sizeof(copy->reason));
    return false;
}

/* Compares the values with the writes to their key. Returns false if one of them is garbage. */
static bool compare(struct audit *audit, size_t node, unsigned key,
                    const struct writes_values *values)
{
    struct audit_copy *copy = &audit->copies[node];
    const int64_t *foreign = writes_compare(&audit->writes, key, values, copy->presence);
    for (size_t i = 0; i < values->count; i++)
        copy->digest += random_key_fold(key, (uint64_t)values->items[i]);
    audit->findings->found_data |= writes_are_shown(audit->setup.history, values);
    copy->is_garbage = foreign != NULL;
    if (foreign)
        snprintf(copy->reason, sizeof(copy->reason), "unexpected value '%" PRId64 "'", *foreign);
    return !foreign;
}

/* Appends the elements that the final read returned to *elements, even if it failed later on. */
static bool read_elements(struct audit *audit, size_t node, struct writes_values *elements)
{
    struct workload_request request = {
        .operation = {.function = HISTORY_LIST, .key = HISTORY_SET_KEY}};
    bool is_read = send_read(audit, node, &request);
    audit->unanswered_dequeues += request.operation.outcome == HISTORY_UNKNOWN;
    for (size_t i = 0; i < request.count; i++)
        ARRAY_PUSH(elements->items, elements->count, elements->capacity, request.elements[i]);
    workload_request_free(&request);
    return is_read && compare(audit, node, 0, elements);
}

static struct workload_request request_for(const struct writes_entry *write, int64_t value)
{
    struct workload_request request = {.operation = {.function = write->read, .value = value}};
    memcpy(request.operation.key, write->operation->key, HISTORY_KEY_MAX);
    return request;
}

static bool read_key(struct audit *audit, size_t node, const struct writes_entry *write,
                     struct writes_values *values)
{
    struct workload_request request = request_for(write, HISTORY_NIL);
    bool is_read = send_read(audit, node, &request);
    writes_values_of_read(&request.operation, values);
    workload_request_free(&request);
    return is_read && compare(audit, node, write->key, values);
}

static bool lacks_messages(struct audit *audit, size_t node, unsigned key,
                           const struct writes_values *values)
{
    uint8_t *presence = audit->copies[node].presence;
    size_t first = writes_find_key(&audit->writes, key);
    writes_compare(&audit->writes, key, values, presence);
    return memchr(presence + first, WRITES_MISSING,
                  writes_find_key(&audit->writes, key + 1) - first) != NULL;
}

/* Reads one log by polling. A poll may end early or return nothing, so an empty one is repeated
 * while messages are missing. Reading stops once it has returned far more messages than were
 * sent. */
static bool read_log(struct audit *audit, size_t node, const struct writes_entry *write,
                     struct writes_values *values)
{
    bool is_read = true;
    values->count = 0;
    int64_t next = 0;
    unsigned empty_polls = 0;
    while (is_read && empty_polls < EMPTY_POLLS_MAX && values->count <= 2 * audit->writes.count) {
        int64_t from = next;
        struct workload_request request = request_for(write, from);
        is_read = send_read(audit, node, &request);
        for (size_t i = 0; i + 1 < request.count; i += 2) {
            ARRAY_PUSH(values->items, values->count, values->capacity, request.elements[i + 1]);
            next = request.elements[i] + (request.elements[i] < INT64_MAX);
        }
        workload_request_free(&request);
        empty_polls = next > from ? 0 : empty_polls + 1;
        if (empty_polls && !lacks_messages(audit, node, write->key, values))
            break;
    }
    return is_read && compare(audit, node, write->key, values);
}

void audit_plan_reads(struct txn_history *txns, unsigned first, unsigned last)
{
    txn_begin(txns, &(struct txn){0});
    for (unsigned k = first; k <= last; k++) {
        char name[HISTORY_KEY_MAX];
        snprintf(name, sizeof(name), "k%u", k);
        txn_add(txns, &(struct txn_operation){.key = txn_key(txns, name)});
    }
}

/* Reads some keys from *key on, and sets *key to the last of them. A bank is always read whole. */
static bool read_transaction(struct audit *audit, size_t node, unsigned *key,
                             struct writes_values *values)
{
    const struct txn_history *run = audit->setup.history->txns;
    struct txn_history txns = {.lists = run->lists, .balances = run->balances};
    struct workload_request request = {.operation = {.function = HISTORY_TXN}, .txns = &txns};
    unsigned first = run->balances ? 1 : *key,
             last = audit->writes.entries[audit->writes.count - 1].key;
    if (run->balances)
        last = audit->experiment->workload.keys;
    else if (last >= first + KEYS_PER_TRANSACTION)
        last = first + KEYS_PER_TRANSACTION - 1;
    audit_plan_reads(&txns, first, last);
    bool is_read = send_read(audit, node, &request);
    for (unsigned k = first; is_read && k <= last; k++) {
        writes_values_of_step(&txns, &txns.operations[k - first], values);
        is_read = compare(audit, node, k, values);
    }
    workload_request_free(&request);
    txn_history_free(&txns);
    *key = last;
    return is_read;
}

bool audit_read_copy(struct audit *audit, size_t node)
{
    struct audit_copy *copy = &audit->copies[node];
    bool is_read = true;
    copy->digest = copy->elements.count = 0;
    if (workload_type_of(audit->experiment->workload.kind)->reads_final)
        return read_elements(audit, node, &copy->elements);
    for (size_t i = 0; is_read && i < audit->writes.count;) {
        const struct writes_entry *write = &audit->writes.entries[i];
        unsigned key = write->key;
        if (audit->setup.history->txns)
            is_read = read_transaction(audit, node, &key, &copy->elements);
        else
            is_read = (operation_returns(write->read, OPERATION_RETURNS_MESSAGES)
                           ? read_log
                           : read_key)(audit, node, write, &copy->elements);
        i = writes_find_key(&audit->writes, key + 1);
    }
    return is_read;
}

/* The read changes nothing, so a queue has none. */
bool audit_try_read(struct audit *audit, size_t node, struct history_operation *outcome)
{
    const struct experiment_workload *workload = &audit->experiment->workload;
    const struct workload_type *type = workload_type_of(workload->kind);
    struct txn_history txns = {.lists = type->data == WORKLOAD_DATA_LISTS,
                               .balances = type->data == WORKLOAD_DATA_ACCOUNTS};
    struct workload_request request = {.operation = {.function = HISTORY_TXN}};
    if (type->drains || !(type->reads_final || experiment_workload_has_reads(workload)))
        return false;
    if (type->transactions) {
        request.txns = &txns;
        audit_plan_reads(&txns, 1, txns.balances ? workload->keys : 1);
    } else if (type->data == WORKLOAD_DATA_UNIQUE_KEYS) {
        unsigned key = audit->readable_keys[node] ?: audit->readable_key;
        unique_keys_set_read(workload, key ?: 1, &request.operation);
    } else {
        struct workload_client client;
        workload_client_init(&client, 0, audit->experiment->seed, workload->keys);
        client.only = WORKLOAD_READS;
        workload_choose(&client, workload, &request.operation, &(unsigned){0});
        workload_client_free(&client);
    }
    bool is_served = audit_send(audit, node, &request);
    *outcome = request.operation;
    workload_request_free(&request);
    txn_history_free(&txns);
    return is_served;
}

void audit_set_final(struct audit *audit, size_t node, struct writes_values *elements)
{
    struct history_final *final = &audit->setup.history->final;
    if (!workload_type_of(audit->experiment->workload.kind)->reads_final || audit->is_interrupted)
        return;
    *final = (struct history_final){.read = true,
                                    .at_ns = audit_now_ns(audit),
                                    .values = elements->items,
                                    .count = elements->count,
                                    .unanswered = audit->unanswered_dequeues};
    snprintf(final->node, sizeof(final->node), "%s", audit_node_name(audit, node));
    *elements = (struct writes_values){0};
}

void audit_report_garbage(struct audit *audit, size_t node)
{
    audit->findings->found_garbage = true;
    audit->findings->violation_node = node;
    snprintf(audit->findings->violation, sizeof(audit->findings->violation),
             "at the end, %s returned something that no client wrote: %s",
             audit_node_name(audit, node), audit->copies[node].reason);
}

bool audit_find_leaders(struct audit *audit, node_set *leaders, struct error *error)
{
    *leaders = 0;
    if (!audit->experiment->cluster.leader_line)
        return true;
    int code =
        audit->setup.operations->find_leaders(audit->setup.context, audit->running, leaders, error);
    audit->is_interrupted |= code == -ECANCELED;
    if (node_set_count(*leaders) != 1)
        code = error_set(error, -EAGAIN, "%zu nodes report that they are the leader",
                         (size_t)node_set_count(*leaders));
    return code == 0;
}

struct drain {
    struct writes_values messages;
    struct error reason;
};

/* It is done once the queue is empty, or has returned garbage. */
static struct audit_look look_at_queue(struct audit *audit, void *context)
{
    struct drain *drain = context;
    node_set leaders;
    if (!audit_find_leaders(audit, &leaders, &drain->reason))
        return audit_pending(audit->deadline_ns, drain->reason.message);
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        if (!node_set_has(leaders ? leaders : audit->running, node))
            continue;
        if (read_elements(audit, node, &drain->messages)) {
            audit->findings->read = node_set_of(node);
        } else if (audit->copies[node].is_garbage) {
            audit_report_garbage(audit, node);
        } else {
            error_set(&drain->reason, -EAGAIN, "the queue could not be drained on %s: %s",
                      audit_node_name(audit, node), audit->copies[node].reason);
            continue;
        }
        audit_set_final(audit, node, &drain->messages);
        return audit_done();
    }
    return audit_pending(audit->deadline_ns, drain->reason.message);
}

void audit_drain_queue(struct audit *audit)
{
    struct drain drain = {0};
    if (audit_await(audit, look_at_queue, &drain) != AUDIT_ENDED)
        audit_report_outage(audit, drain.reason.message);
    free(drain.messages.items);
}
