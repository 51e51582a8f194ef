/* The run observes and steers the load with these functions, while the clients' threads work. */
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/threads_internal.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

struct pace threads_copy_pace(struct threads *workload)
{
    pthread_mutex_lock(&workload->lock);
    struct pace pace = workload->pace;
    pthread_mutex_unlock(&workload->lock);
    return pace;
}

void threads_read_counts(struct threads *workload, struct workload_counts *counts)
{
    pthread_mutex_lock(&workload->lock);
    memcpy(counts, workload->counts, workload->setup.node_count * sizeof(*counts));
    pthread_mutex_unlock(&workload->lock);
}

void threads_copy_operations(struct threads *workload, struct history *copy)
{
    pthread_mutex_lock(&workload->lock);
    for (size_t i = 0; i < workload->count; i++) {
        const struct history *own = &workload->clients[i].history;
        for (size_t k = 0; k < own->count; k++) {
            struct history_operation operation = own->operations[k];
            operation.string = NULL;
            history_add(copy, &operation);
        }
    }
    pthread_mutex_unlock(&workload->lock);
}

void threads_report_writes(struct threads *workload, threads_write_fn *report, void *context)
{
    pthread_mutex_lock(&workload->lock);
    for (size_t i = 0; i < workload->count; i++) {
        struct client_thread *client = &workload->clients[i];
        while (client->reported < client->history.count) {
            const struct history_operation *operation =
                &client->history.operations[client->reported++];
            if (operation->outcome == HISTORY_OK && !history_reads(operation->function))
                report(context, operation);
        }
    }
    pthread_mutex_unlock(&workload->lock);
}

void threads_want_writes(struct threads *workload, unsigned count)
{
    atomic_store(&workload->wanted_writes, count);
}

void threads_set_pace(struct threads *workload, const struct pace_limits *limits)
{
    pthread_mutex_lock(&workload->lock);
    workload->pace.limits = *limits;
    pthread_mutex_unlock(&workload->lock);
}

void threads_set_steady(struct threads *workload, node_set nodes)
{
    pthread_mutex_lock(&workload->lock);
    workload->pace.steady = nodes;
    pthread_mutex_unlock(&workload->lock);
}

uint64_t threads_find_cost_ns(struct threads *workload)
{
    pthread_mutex_lock(&workload->lock);
    uint64_t cost_ns = workload->cpu_ns / (workload->operation_count ?: 1);
    pthread_mutex_unlock(&workload->lock);
    return cost_ns;
}

void threads_explain_cost(struct threads *workload, struct text *out)
{
    pthread_mutex_lock(&workload->lock);
    if (*workload->shell_cause)
        text_append(out, "; %s", workload->shell_cause);
    if (*workload->read_shell_cause)
        text_append(out, "; %s", workload->read_shell_cause);
    pthread_mutex_unlock(&workload->lock);
}

void threads_find_overdue(struct threads *workload, uint64_t *sent_ns)
{
    uint64_t slow_ns = NS_PER_S / 2 + 2 * threads_copy_pace(workload).limits.latency_ns;
    memset(sent_ns, 0, workload->setup.node_count * sizeof(*sent_ns));
    for (size_t i = 0; i < workload->count; i++) {
        size_t node = workload->clients[i].node;
        uint64_t own_ns = workload->clients[i].sent_ns;
        if (own_ns + slow_ns < monotonic_now_ns())
            sent_ns[node] = max_uint64(sent_ns[node], own_ns);
    }
}

uint64_t threads_find_settled_ns(const struct threads *workload)
{
    uint64_t oldest_ns = monotonic_now_ns();
    for (size_t i = 0; i < workload->count; i++) {
        uint64_t sent_ns = workload->clients[i].sent_ns;
        if (sent_ns)
            oldest_ns = min_uint64(oldest_ns, sent_ns);
    }
    return oldest_ns;
}

void threads_quote_failure(struct threads *workload, size_t node, struct text *request,
                           struct text *response)
{
    pthread_mutex_lock(&workload->lock);
    text_append(request, "%s", text_get(&workload->failures[node].request));
    text_append(response, "%s", text_get(&workload->failures[node].response));
    pthread_mutex_unlock(&workload->lock);
}

void threads_set_quiet(struct threads *workload, bool is_quiet)
{
    atomic_store(&workload->is_quiet, is_quiet);
    pthread_mutex_lock(&workload->lock);
    workload->hot_keys.is_quiet = is_quiet;
    pthread_mutex_unlock(&workload->lock);
}

void threads_set_paused(struct threads *workload, bool is_paused)
{
    atomic_store(&workload->is_paused, is_paused);
}

bool threads_are_idle(const struct threads *workload, bool awaits_releases)
{
    for (size_t i = 0; i < workload->count; i++)
        if (workload->clients[i].is_active || (awaits_releases && workload->clients[i].holds_lock))
            return false;
    return true;
}

void threads_copy_history(struct threads *workload, struct history *copy)
{
    const struct history **histories =
        memory_allocate_zeroed(workload->count + 1, sizeof(*histories));
    for (size_t i = 0; i < workload->count; i++)
        histories[i] = &workload->clients[i].history;
    pthread_mutex_lock(&workload->lock);
    workload_gather(&workload->parameters, histories, workload->count, copy);
    pthread_mutex_unlock(&workload->lock);
    free(histories);
}

bool threads_have_repeats(struct threads *workload)
{
    bool are_pending = false;
    pthread_mutex_lock(&workload->lock);
    for (size_t node = 0; node < workload->setup.node_count; node++)
        are_pending |= repeats_are_pending(&workload->repeats[node]);
    pthread_mutex_unlock(&workload->lock);
    return are_pending;
}

void threads_set_minority(struct threads *workload, node_set nodes)
{
    pthread_mutex_lock(&workload->lock);
    workload->read_back.minority = nodes;
    pthread_mutex_unlock(&workload->lock);
}

void threads_hold_keys(struct threads *workload, const struct experiment *experiment)
{
    pthread_mutex_lock(&workload->lock);
    workload->read_back.hold = read_back_choose_hold(experiment);
    pthread_mutex_unlock(&workload->lock);
}

void threads_read_back(struct threads *workload, node_set nodes, bool is_restart)
{
    pthread_mutex_lock(&workload->lock);
    read_back_note_fault(&workload->read_back, nodes, is_restart, monotonic_now_ns());
    pthread_mutex_unlock(&workload->lock);
}

void threads_wake(struct threads *workload)
{
    atomic_fetch_add(&workload->wakeups, 1);
}

void threads_note_outage(struct threads *workload)
{
    atomic_store(&workload->outage_ns, monotonic_now_ns());
}
