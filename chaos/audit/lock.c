/* Checks that a lock can be acquired again after the faults. The audit takes the lock that has gone
 * longest without a new owner, because that one is stuck if any is. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/audit/workloads.h"
#include "chaos/check/data/lock.h"
#include "proxy/base/array.h"
#include "proxy/base/hash_table.h"

struct attempts {
    struct history_operation acquire; /* Its value is the highest owner so far. */
    struct writes_values owners;      /* These owners may still have the lock. */
    bool was_busy;
    bool
        can_release; /* Some release has succeeded, so the client is not to blame for a stuck lock. */
    struct error reason;
};

/* Returns the oldest among the last acquisitions of each lock, or NULL. */
static const struct history_operation *find_oldest_grant(const struct history *history)
{
    const struct history_operation *oldest = NULL;
    struct hash_table seen = {0};
    for (size_t i = history->count; i-- > 0;)
        if (lock_is_acquired(&history->operations[i]) &&
            hash_table_add(&seen, history_key_number(history->operations[i].key), 1) == 1)
            oldest = &history->operations[i];
    hash_table_free(&seen);
    return oldest;
}

static void add_owner(struct attempts *attempts, int64_t owner)
{
    ARRAY_PUSH(attempts->owners.items, attempts->owners.count, attempts->owners.capacity, owner);
}

/* An acquisition with an unknown outcome may have taken effect after its release. The system must
 * not be blamed for that, so such an owner is released again. */
static void collect_owners(const struct history *history, struct attempts *attempts)
{
    struct hash_table released = {0};
    for (size_t i = history->count; i-- > 0;) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->value > attempts->acquire.value)
            attempts->acquire.value = operation->value;
        attempts->can_release |=
            operation->function == HISTORY_RELEASE && operation->outcome == HISTORY_OK;
        if (strcmp(operation->key, attempts->acquire.key) != 0)
            continue;
        if (operation->function == HISTORY_RELEASE && history_is_answered(operation))
            hash_table_add(&released, operation->value, 1);
        if ((operation->function == HISTORY_ACQUIRE && operation->outcome == HISTORY_UNKNOWN) ||
            (lock_is_acquired(operation) && !hash_table_count(&released, operation->value)))
            add_owner(attempts, operation->value);
    }
    hash_table_free(&released);
}

static bool release(struct audit *audit, size_t node, struct attempts *attempts, int64_t owner)
{
    struct workload_request request = {.operation = {.function = HISTORY_RELEASE, .value = owner}};
    memcpy(request.operation.key, attempts->acquire.key, HISTORY_KEY_MAX);
    bool is_answered = audit_send(audit, node, &request);
    attempts->can_release |= request.operation.outcome == HISTORY_OK;
    return is_answered;
}

static bool try_acquire(struct audit *audit, size_t node, struct attempts *attempts)
{
    struct writes_values *owners = &attempts->owners;
    attempts->acquire.value++;
    struct workload_request request = {.operation = attempts->acquire};
    bool is_answered = audit_send(audit, node, &request);
    if (request.operation.outcome == HISTORY_OK) {
        release(audit, node, attempts, attempts->acquire.value);
        return true;
    }
    attempts->was_busy |= is_answered;
    error_set(&attempts->reason, -EAGAIN, "lock %s could not be acquired on %s: %s",
              attempts->acquire.key, audit_node_name(audit, node),
              !is_answered            ? request.operation.reason
              : attempts->can_release ? "it was still held"
                                      : "it was still held, and no 'release' had ever succeeded");
    if (request.operation.outcome == HISTORY_UNKNOWN)
        add_owner(attempts, attempts->acquire.value);
    while (owners->count && release(audit, node, attempts, owners->items[owners->count - 1]))
        owners->count--;
    return false;
}

/* A lock that is still held also gets the time of its lease, or the user's `settle`. */
static struct audit_look look_at_lock(struct audit *audit, void *context)
{
    const struct experiment *experiment = audit->experiment;
    struct attempts *attempts = context;
    for (size_t node = 0; node < experiment->cluster.node_count; node++)
        if (node_set_has(audit->running, node) && try_acquire(audit, node, attempts))
            return audit_done();
    if (!attempts->was_busy)
        return audit_pending(audit->deadline_ns, attempts->reason.message);
    uint64_t expiry_ns = audit->deadline_ns + experiment->workload.lease_ms * NS_PER_MS;
    uint64_t settled_ns = audit->findings->began_ns + times_settle_or_ns(&experiment->audit, 0);
    return audit_pending(max_uint64(expiry_ns, settled_ns), attempts->reason.message);
}

/* Any response shows that the node serves, even that the lock is busy. */
static bool try_lock(struct audit *audit, size_t node, struct history_operation *outcome)
{
    struct attempts attempts = {.acquire = {.function = HISTORY_ACQUIRE,
                                            .key = "k1",
                                            .lease_ms = audit->experiment->workload.lease_ms}};
    collect_owners(audit->setup.history, &attempts);
    bool is_served = try_acquire(audit, node, &attempts) || attempts.was_busy;
    snprintf(outcome->reason, sizeof(outcome->reason), "%s", attempts.reason.message);
    free(attempts.owners.items);
    return is_served;
}

/* Reports an outage if no lock can be acquired in time. */
static void await_lock(struct audit *audit)
{
    const struct history_operation *oldest = find_oldest_grant(audit->setup.history);
    uint32_t lease_ms = audit->experiment->workload.lease_ms;
    struct attempts attempts = {
        .acquire = {.function = HISTORY_ACQUIRE, .key = "k1", .lease_ms = lease_ms}};
    if (oldest && audit_is_recent(audit, oldest))
        return;
    if (oldest)
        memcpy(attempts.acquire.key, oldest->key, HISTORY_KEY_MAX);

    collect_owners(audit->setup.history, &attempts);
    if (audit_await(audit, look_at_lock, &attempts) != AUDIT_ENDED) {
        audit->has_served = oldest && (attempts.can_release || !attempts.was_busy);
        audit_report_outage(audit, attempts.reason.message);
    }
    free(attempts.owners.items);
}

const struct audit_workload audit_workload_locks = {
    .finish_history = lock_excuse_waiting, .try_change = try_lock, .await_change = await_lock};
