/* This file decides when a watchdog is active and which operation it sends. */
#include "chaos/workload/watchdog.h"

#include "chaos/experiment/type.h"

#define STUCK_NS (500 * NS_PER_MS)
/* How long a watchdog reads between two writes: */
#define WRITABLE_NS (250 * NS_PER_MS) /* if its last write was answered */
#define FAILING_NS NS_PER_S           /* if reads fail, too */
#define READABLE_NS (3 * NS_PER_S)    /* if the node answers reads, which may be stale */
#define PATIENT_INTERVAL_NS NS_PER_S
#define TIMEOUT_MIN_NS NS_PER_S
#define EAGER_NS (5 * NS_PER_S)
#define EAGER_TIMEOUT_NS (200 * NS_PER_MS)
enum { TIMEOUT_LATENCIES = 4 }; /* A slow system gets this multiple of its usual latency. */

unsigned watchdog_count(const struct experiment_workload *workload, size_t node_count)
{
    size_t room = EXPERIMENT_CLIENTS_MAX - workload->clients;
    if (!experiment_workload_has_clients(workload) || !experiment_workload_has_reads(workload) ||
        workload->clients < node_count || room < node_count)
        return 0;
    bool patient = workload->timeout_ns > TIMEOUT_MIN_NS && room >= 2 * node_count;
    return (unsigned)node_count * (patient ? 2 : 1);
}

struct watchdog watchdog_begin(const struct experiment_workload *workload, size_t node_count,
                               unsigned client)
{
    return (struct watchdog){.patient = client >= workload->clients + node_count};
}

unsigned watchdog_watched(const struct experiment_workload *workload, size_t node)
{
    unsigned writers = workload->clients - workload->readers;
    return node < writers ? writers : workload->clients;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void watchdog_view_add(struct watchdog_view *view, uint64_t busy_since_ns, uint64_t latency_ns)
{
    view->any_idle |= busy_since_ns == 0;
    view->stuck_since_ns = larger(view->stuck_since_ns, busy_since_ns);
    view->latency_ns = larger(view->latency_ns, latency_ns);
}

static uint64_t write_due_ns(const struct watchdog *watchdog, const struct watchdog_view *view)
{
    if (watchdog->write_answered && watchdog->wrote_ns > view->stuck_since_ns)
        return watchdog->wrote_ns + WRITABLE_NS;
    if (watchdog->read_failed_ns > view->stuck_since_ns)
        return watchdog->wrote_ns + FAILING_NS;
    return larger(watchdog->wrote_ns, view->stuck_since_ns) + READABLE_NS;
}

uint64_t watchdog_plan(struct watchdog *watchdog, const struct watchdog_view *view,
                       const struct experiment_workload *workload, uint64_t start_ns,
                       uint64_t now_ns, struct workload_client *client)
{
    if (view->any_idle || now_ns < view->stuck_since_ns + STUCK_NS + 2 * view->usual_ns ||
        (watchdog->patient && now_ns < watchdog->began_ns + PATIENT_INTERVAL_NS))
        return 0;
    if (!watchdog->began_ns || now_ns > watchdog->began_ns + workload->timeout_ns)
        watchdog->eager_until_ns = now_ns + EAGER_NS;
    watchdog->began_ns = now_ns;
    uint64_t needed_ns = TIMEOUT_LATENCIES * larger(view->latency_ns, view->usual_ns);
    bool is_eager = view->usual_ns && TIMEOUT_LATENCIES * view->usual_ns < TIMEOUT_MIN_NS &&
                    now_ns < watchdog->eager_until_ns;
    uint64_t due_ns =
        is_eager ? watchdog->wrote_ns + 2 * WATCHDOG_INTERVAL_NS : write_due_ns(watchdog, view);
    bool writes =
        !watchdog->patient && experiment_workload_has_writes(workload) && now_ns >= due_ns;
    client->only = writes ? WORKLOAD_WRITES : WORKLOAD_READS;
    client->slot = (now_ns - start_ns) / workload_slot_ns(workload); /* It selects the keys. */
    uint64_t timeout_ns = larger(is_eager ? EAGER_TIMEOUT_NS : TIMEOUT_MIN_NS, needed_ns);
    return !watchdog->patient && timeout_ns < workload->timeout_ns ? timeout_ns
                                                                   : workload->timeout_ns;
}

void watchdog_note(struct watchdog *watchdog, const struct workload_client *client, bool answered,
                   uint64_t now_ns)
{
    if (client->only == WORKLOAD_WRITES) {
        watchdog->wrote_ns = now_ns;
        watchdog->write_answered = answered;
        if (answered)
            watchdog->eager_until_ns = 0;
    } else if (!answered) {
        watchdog->read_failed_ns = now_ns;
    }
}
