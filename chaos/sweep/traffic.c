#include "chaos/sweep/traffic.h"

#include <stdlib.h>

static size_t count_requests(const struct sweep_listing *listing, size_t service)
{
    size_t count = 0;
    for (size_t i = 0; i < listing->count; i++)
        count += listing->requests[i].service == service && listing->requests[i].bytes;
    return count;
}

/* The service does not matter, because the work may have moved to another node. */
static bool is_same_work(const struct sweep_request *known, struct sweep_request seen)
{
    seen.service = known->bytes ? known->service : seen.service;
    return sweep_requests_look_alike(known, &seen);
}

unsigned sweep_traffic_find_missing(const struct sweep_listing *listed,
                                    const struct sweep_listing *seen,
                                    const struct sweep_tasks *tasks)
{
    unsigned missing = 0;
    for (size_t i = 0; i < listed->count; i++) {
        size_t service = listed->requests[i].service, balance = 0;
        for (size_t k = 0; k < seen->count; k++)
            balance += is_same_work(&listed->requests[i], seen->requests[k]);
        for (size_t k = 0; balance && k < i; k++)
            balance -= is_same_work(&listed->requests[i], listed->requests[k]);
        for (size_t k = 0; tasks && k < tasks->count; k++)
            balance += is_same_work(&tasks->items[k].request, listed->requests[i]);
        if (!balance && count_requests(seen, service) < count_requests(listed, service))
            missing |= 1U << service;
    }
    return missing;
}

static bool is_listed(const struct sweep_listing *listed, const struct sweep_request *request)
{
    for (size_t i = 0; i < listed->count; i++)
        if (is_same_work(&listed->requests[i], *request))
            return true;
    return false;
}

static bool shares_connection(const struct sweep_listing *listed, const struct sweep_listing *seen,
                              const struct sweep_request *request)
{
    for (const struct sweep_request *other = seen->requests; other < seen->requests + seen->count;
         other++)
        if (other->service == request->service && other->connection == request->connection &&
            is_listed(listed, other))
            return true;
    return false;
}

/* A task whose request never repeats, as with a random identifier, is known by its size. */
static struct sweep_task *find_task(struct sweep_tasks *tasks, const struct sweep_request *request,
                                    uint64_t now_ns)
{
    struct sweep_task *similar = NULL;
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        if (is_same_work(&task->request, *request))
            return task;
        if (task->sightings.count == 1 && task->sightings.samples[0].at_ns < now_ns &&
            task->request.service == request->service && task->request.bytes == request->bytes)
            similar = task;
    }
    if (similar)
        similar->request.fingerprint = 0;
    return similar;
}

void sweep_tasks_note(struct sweep_tasks *tasks, const struct sweep_listing *listed,
                      const struct sweep_listing *seen, bool is_idle, uint64_t now_ns)
{
    for (size_t i = 0; i < seen->count; i++) {
        const struct sweep_request *request = &seen->requests[i];
        if (!is_idle && is_listed(listed, request))
            continue;
        struct sweep_task *task = find_task(tasks, request, now_ns);
        if (!task) {
            if (tasks->is_complete || tasks->count == SWEEP_TASKS_MAX ||
                (!is_idle && shares_connection(listed, seen, request)))
                continue;
            task = &tasks->items[tasks->count++];
            *task = (struct sweep_task){.request = *request};
            task->request.number = 0;
        }
        silence_note(&task->sightings, now_ns, now_ns); /* It counts once in each listing. */
        task->runs_when_idle |= is_idle && request->bytes;
        task->is_awaited = false;
    }
}

void sweep_tasks_keep_steady(struct sweep_tasks *tasks, uint64_t idle_ns, uint64_t loaded_ns)
{
    size_t kept = 0;
    for (const struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        const struct silence_link *sightings = &task->sightings;
        if (sightings->samples[0].at_ns < idle_ns && (silence_find_pause_ns(sightings, idle_ns) ||
                                                      silence_find_pause_ns(sightings, loaded_ns)))
            tasks->items[kept++] = *task;
        else
            free(sightings->samples);
    }
    tasks->count = kept;
    tasks->is_complete = true;
}

void sweep_tasks_free(struct sweep_tasks *tasks)
{
    for (size_t i = 0; i < tasks->count; i++)
        free(tasks->items[i].sightings.samples);
    *tasks = (struct sweep_tasks){0};
}

uint64_t sweep_tasks_await(struct sweep_tasks *tasks)
{
    uint64_t longest_ns = 0;
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        const struct silence_link *sightings = &task->sightings;
        uint64_t pause_ns =
            silence_find_pause_ns(sightings, sightings->samples[sightings->count - 1].at_ns)
                ?: 2 * SWEEP_IDLE_NS;
        task->is_awaited = task->runs_when_idle || sightings->count > 1;
        longest_ns = task->is_awaited && pause_ns > longest_ns ? pause_ns : longest_ns;
    }
    return longest_ns;
}

unsigned sweep_tasks_find_silent(const struct sweep_tasks *tasks)
{
    unsigned silent = 0;
    for (size_t i = 0; i < tasks->count; i++)
        silent |= (unsigned)tasks->items[i].is_awaited << tasks->items[i].request.service;
    return silent;
}
