#include "chaos/sweep/traffic.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/sweep/subscriptions.h"

#define START_DUE_NS (11 * NS_PER_S) /* The final tests take about this long anyway. */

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

/* The name of a prepared statement may have a counter, which grows with each new connection. */
static bool is_renamed(const struct sweep_request *known, const struct sweep_request *seen)
{
    enum { HEADER_BYTES = 6, MORE_DIGITS_MAX = 3 };
    if (strncmp(known->preview, "B.", 2) != 0 || strncmp(seen->preview, "B.", 2) != 0 ||
        known->bytes < HEADER_BYTES || seen->bytes - known->bytes > MORE_DIGITS_MAX)
        return false;
    const char *name = known->preview + HEADER_BYTES;
    size_t length, end = strcspn(name, ".");
    if (!name[end]) /* Such a long name has a hash instead of a counter. */
        return false;
    while (end && name[end - 1] == '_')
        end--;
    for (length = end; length && isxdigit((unsigned char)name[length - 1]);)
        length--;
    return length < end && strncmp(name, seen->preview + HEADER_BYTES, length) == 0 &&
           strcspn(seen->preview + HEADER_BYTES, ".") - strcspn(name, ".") ==
               seen->bytes - known->bytes;
}

/* A task that restarts may take a new identifier, which changes neither its verb nor its size. */
static bool is_same_task(const struct sweep_request *known, const struct sweep_request *seen)
{
    enum { VERB_BYTES = 16 };
    return is_same_work(known, *seen) ||
           (known->bytes == seen->bytes && known->bytes > SWEEP_PREVIEW_BYTES &&
            strncmp(known->preview, seen->preview, VERB_BYTES) == 0);
}

/* A pool says goodbye when it closes an idle connection. */
static bool is_farewell(const struct sweep_request *request)
{
    return request->is_closed && !request->reply_bytes && request->number > 1;
}

/* A task whose request never repeats, as with a random identifier, is known by its size. */
static struct sweep_task *find_task(struct sweep_tasks *tasks, const struct sweep_request *request,
                                    uint64_t now_ns)
{
    struct sweep_task *similar = NULL;
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        if (is_same_task(&task->request, request))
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
        if (is_farewell(request) || sweep_request_is_greeting(request) ||
            (!is_idle && is_listed(listed, request)))
            continue;
        for (size_t k = 0; is_idle && k < tasks->count; k++)
            tasks->items[k].is_awaited &= !is_renamed(&tasks->items[k].request, request);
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
        task->varies = task->request.fingerprint != request->fingerprint;
        task->is_awaited = false;
    }
}

void sweep_tasks_keep_steady(struct sweep_tasks *tasks, uint64_t idle_ns, uint64_t loaded_ns)
{
    size_t kept = 0;
    for (const struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        const struct silence_link *sightings = &task->sightings;
        if (sightings->count > 2 && sightings->samples[0].at_ns < idle_ns &&
            (silence_find_pause_ns(sightings, idle_ns) ||
             silence_find_pause_ns(sightings, loaded_ns)))
            tasks->items[kept++] = *task;
        else
            free(sightings->samples);
    }
    tasks->count = kept;
    tasks->is_complete = true;
}

void sweep_tasks_keep_silent(struct sweep_tasks *tasks, const struct sweep_tasks *earlier)
{
    size_t kept = 0;
    for (const struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        bool was_silent = false;
        for (size_t i = 0; i < earlier->count; i++)
            was_silent |= earlier->items[i].is_awaited &&
                          is_same_task(&earlier->items[i].request, &task->request);
        if (was_silent)
            tasks->items[kept++] = *task;
        else
            free(task->sightings.samples);
    }
    tasks->count = kept;
}

void sweep_tasks_add_prepared(struct sweep_tasks *tasks, const struct sweep_tasks *earlier)
{
    for (const struct sweep_task *task = earlier->items; task < earlier->items + earlier->count;
         task++)
        if (task->is_awaited && sweep_request_prepares(&task->request) &&
            !find_task(tasks, &task->request, 0) && tasks->count < SWEEP_TASKS_MAX)
            tasks->items[tasks->count++] = (struct sweep_task){.request = task->request};
}

void sweep_tasks_free(struct sweep_tasks *tasks)
{
    for (size_t i = 0; i < tasks->count; i++)
        free(tasks->items[i].sightings.samples);
    *tasks = (struct sweep_tasks){0};
}

static bool should_recur(const struct sweep_task *task)
{
    return task->runs_when_idle || task->sightings.count > 1;
}

unsigned sweep_tasks_find_services(const struct sweep_tasks *tasks)
{
    unsigned services = 0;
    for (size_t i = 0; i < tasks->count; i++)
        if (should_recur(&tasks->items[i]))
            services |= 1U << tasks->items[i].request.service;
    return services;
}

uint64_t sweep_tasks_await(struct sweep_tasks *tasks, uint64_t period_ns)
{
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++)
        task->is_awaited = should_recur(task);
    return sweep_tasks_find_silent(tasks) ? 2 * period_ns : 0;
}

void sweep_tasks_excuse_listed(struct sweep_tasks *tasks, const struct sweep_listing *listed)
{
    for (size_t i = 0; i < tasks->count; i++)
        if (is_listed(listed, &tasks->items[i].request))
            tasks->items[i].is_awaited = false;
}

unsigned sweep_tasks_find_silent(const struct sweep_tasks *tasks)
{
    unsigned silent = 0;
    for (size_t i = 0; i < tasks->count; i++)
        silent |= (unsigned)tasks->items[i].is_awaited << tasks->items[i].request.service;
    return silent;
}

/* ---- slow tasks ------------------------------------------------------------------------------ */

/* The listing cannot identify a request of the command whose content and size both vary. */
static bool may_be_listed(const struct sweep_listing *listed, const struct sweep_listing *seen,
                          const struct sweep_request *request)
{
    bool varies = false;
    for (size_t i = 0; i < listed->count; i++)
        varies |=
            listed->requests[i].service == request->service && !listed->requests[i].fingerprint;
    return is_listed(listed, request) || (varies && count_requests(seen, request->service) ==
                                                        count_requests(listed, request->service));
}

/* One request stands for all that a connection has sent beside the command's, except for those that
 * prepare a statement. */
static bool is_last_unlisted(const struct sweep_listing *listed, const struct sweep_listing *seen,
                             const struct sweep_request *request)
{
    const struct sweep_request *later = request;
    if (!request->bytes || is_farewell(request) || may_be_listed(listed, seen, request))
        return false;
    while (!sweep_request_prepares(request) && (later = sweep_listing_find_next(seen, later)))
        if (!is_farewell(later) && !is_listed(listed, later))
            return false;
    return true;
}

/* A cold worker may inspect its database on a new connection, and then begin the command's work.
 * An ordinary handshake needs no exception, because it recurs so often that it is soon overdue. */
static bool is_inspection(const struct sweep_listing *listed, const struct sweep_listing *seen,
                          const struct sweep_request *request)
{
    const struct sweep_request *next = sweep_listing_find_next(seen, request);
    bool is_new = false, has_worked = false;
    for (; request; request = sweep_listing_find_previous(seen, request)) {
        is_new |= request->number == 1;
        has_worked |= is_listed(listed, request);
    }
    for (size_t i = 0; is_new && has_worked && next && i < listed->count; i++)
        if (listed->requests[i].is_first && is_same_work(&listed->requests[i], *next))
            return true;
    return false;
}

static struct sweep_task *add_stray(struct sweep_tasks *tasks, const struct sweep_request *request)
{
    /* A migration may prepare many statements, which must leave room for a poller. */
    if (tasks->count >= (sweep_request_prepares(request) ? SWEEP_TASKS_MAX / 2 : SWEEP_TASKS_MAX))
        return NULL;
    tasks->items[tasks->count] = (struct sweep_task){.request = *request};
    return &tasks->items[tasks->count++];
}

void sweep_strays_note(struct sweep_strays *strays, const struct sweep_listing *listed,
                       const struct sweep_listing *seen, uint64_t now_ns)
{
    for (size_t i = 0; i < seen->count; i++) {
        const struct sweep_request *request = &seen->requests[i];
        struct sweep_task *task = find_task(&strays->tasks, request, 0);
        if (is_last_unlisted(listed, seen, request) && !is_inspection(listed, seen, request))
            task = find_task(&strays->tasks, request, now_ns) ?: add_stray(&strays->tasks, request);
        else if (task && !task->is_awaited)
            continue;
        if (!task)
            continue;
        silence_note(&task->sightings, now_ns, now_ns);
        task->runs_when_idle |= task->is_awaited;
        task->is_awaited = false;
    }
}

/* Returns the longest pause before the latest sighting of any worker's copy. */
static uint64_t find_gap_ns(const struct sweep_strays *strays, const struct silence_link *sightings)
{
    uint64_t longest_ns = 0;
    for (size_t i = sightings->count; i-- > 0 && i + strays->workers >= sightings->count;) {
        uint64_t gap_ns = sightings->samples[i].at_ns -
                          (i ? sightings->samples[i - 1].at_ns : strays->started_ns);
        longest_ns = gap_ns > longest_ns ? gap_ns : longest_ns;
    }
    return longest_ns;
}

/* An idle connection of a pool has sent nothing that the command's connections have not sent. */
static bool leaves_own_connection(const struct sweep_listing *listed,
                                  const struct sweep_listing *start,
                                  const struct sweep_request *request)
{
    if (request->is_closed || sweep_listing_find_next(start, request))
        return false;
    for (const struct sweep_request *other = start->requests;
         other < start->requests + start->count; other++)
        if (other->service == request->service &&
            (other->fingerprint == request->fingerprint ||
             (other->bytes == request->bytes && other->number == request->number &&
              !is_listed(listed, other))) &&
            shares_connection(listed, start, other))
            return false;
    return true;
}

unsigned sweep_traffic_find_abandoned(const struct sweep_listing *listed,
                                      const struct sweep_listing *start,
                                      const struct sweep_listing *seen, bool accepts_any,
                                      bool *is_renewed)
{
    unsigned services = 0, renewed = 0;
    for (size_t i = 0; i < start->count; i++) {
        const struct sweep_request *request = &start->requests[i];
        if (sweep_request_is_understood(request) || !is_last_unlisted(listed, start, request) ||
            !leaves_own_connection(listed, start, request) ||
            sweep_subscriptions_count_open(start, request->service))
            continue;
        for (size_t k = 0; seen && k < seen->count; k++)
            is_renewed[i] |= seen->requests[k].service == request->service &&
                             (accepts_any || seen->requests[k].bytes == request->bytes) &&
                             !shares_connection(listed, seen, &seen->requests[k]);
        services |= 1U << request->service;
        renewed |= (unsigned)is_renewed[i] << request->service;
    }
    return services & ~renewed;
}

static uint64_t limit_wait_ns(uint64_t time_ns)
{
    return time_ns < SWEEP_SLOWEST_NS ? time_ns : SWEEP_SLOWEST_NS;
}

void sweep_strays_await(struct sweep_strays *strays, const struct sweep_listing *listed,
                        const struct sweep_listing *start, size_t workers)
{
    struct sweep_tasks *tasks = &strays->tasks;
    strays->workers = workers;
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        const struct silence_link *sightings = &task->sightings;
        task->is_awaited = true;
        task->due_ns = sightings->samples[sightings->count - 1].at_ns +
                       limit_wait_ns(2 * find_gap_ns(strays, sightings));
    }
    for (const struct sweep_request *request = start->requests;
         request < start->requests + start->count; request++) {
        if (!is_last_unlisted(listed, start, request) ||
            (!request->broker && sweep_subscriptions_is_open(start, request)) ||
            find_task(tasks, request, 0))
            continue;
        struct sweep_task *task = add_stray(tasks, request);
        if (!task)
            continue;
        task->is_awaited = true;
        task->due_ns =
            strays->started_ns +
            (leaves_own_connection(listed, start, request) ? SWEEP_SLOWEST_NS : START_DUE_NS);
    }
}

bool sweep_strays_await_prepared(struct sweep_strays *strays, uint64_t now_ns)
{
    bool has_any = false;
    for (size_t i = 0; i < strays->tasks.count; i++) {
        struct sweep_task *task = &strays->tasks.items[i];
        if (!sweep_request_prepares(&task->request))
            continue;
        has_any = task->is_awaited = true;
        task->due_ns =
            now_ns + (task->sightings.count
                          ? limit_wait_ns(find_gap_ns(strays, &task->sightings) + SWEEP_IDLE_NS)
                          : START_DUE_NS);
    }
    return has_any;
}

uint64_t sweep_strays_find_end_ns(const struct sweep_strays *strays)
{
    uint64_t end_ns = 0;
    for (size_t i = 0; i < strays->tasks.count; i++)
        if (strays->tasks.items[i].is_awaited && strays->tasks.items[i].due_ns > end_ns)
            end_ns = strays->tasks.items[i].due_ns;
    return end_ns;
}

uint64_t sweep_strays_find_period_ns(const struct sweep_strays *strays)
{
    uint64_t longest_ns = 0;
    for (size_t i = 0; i < strays->tasks.count; i++) {
        const struct sweep_task *task = &strays->tasks.items[i];
        uint64_t gap_ns = task->runs_when_idle ? find_gap_ns(strays, &task->sightings) : 0;
        longest_ns = gap_ns > longest_ns ? gap_ns : longest_ns;
    }
    return longest_ns ? limit_wait_ns(longest_ns + SWEEP_IDLE_NS / 2) : 0;
}

void sweep_tasks_forget_new(struct sweep_tasks *tasks, struct sweep_strays *strays,
                            uint64_t since_ns)
{
    for (struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        const struct sweep_task *stray = find_task(&strays->tasks, &task->request, 0);
        if (task->sightings.count == 1 && task->sightings.samples[0].at_ns > since_ns)
            task->runs_when_idle = stray && stray->runs_when_idle;
    }
}
