#include "chaos/run/measurement.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

#define JITTER_NS (50 * NS_PER_MS)
#define WINDOW_NS (1500 * NS_PER_MS)
#define SHORT_WINDOW_NS (800 * NS_PER_MS)
#define LONG_WINDOW_NS (6 * NS_PER_S)
#define FIRST_COPY_NS (6 * NS_PER_S) /* Redis delays it by 5 s. */
#define USEFUL_INTERVAL_NS (500 * NS_PER_MS)
#define SLOW_WRITE_NS (150 * NS_PER_MS)
enum {
    REQUESTS_MIN = 3,
    WRITES_WANTED = 20,
    SAMPLE_WANTED = 100, /* A usual share of failures needs this many requests. */
    WINDOW_INTERVALS_MAX = 12,
    REPETITIONS_MAX = 6,
    OVERDUE_REPETITIONS = 2,
    SLOWDOWN_MAX = 8,
    FAILED_PERCENT_MIN = 10,
    TIMEOUT_LATENCIES = 3,
    PROCESSOR_PARTS = 4,
};

/* ---- one window ------------------------------------------------------------------------------ */

struct tally { /* It counts either the reads or the writes. */
    node_set serving;
    size_t requests[EXPERIMENT_NODES_MAX];
    const char *refusals[EXPERIMENT_NODES_MAX]; /* the latest one of each node, or NULL */
    size_t successes, failures; /* Failures count only after their node's first success. */
    uint64_t first_ns, last_ns; /* The successes were in flight between these times. */
    uint64_t fastest_ns, median_ns, high_ns, slowest_ns; /* The third is the 90th percentile. */
};

struct window {
    struct effect_scope scope;
    node_set asked;
    struct tally service, reads; /* The service consists of the writes, if there are any. */
    uint64_t interval_ns;        /* the time between two requests to a node */
};

static size_t find_node(const struct experiment_cluster *cluster,
                        const struct history_operation *operation)
{
    size_t node = 0;
    if (operation->asked_node)
        return operation->asked_node - 1U;
    while (node < cluster->node_count && strcmp(cluster->nodes[node], operation->node) != 0)
        node++;
    assert(node < cluster->node_count);
    return node;
}

static struct tally count_requests(const struct effect_scope *scope, bool reads)
{
    struct tally tally = {.first_ns = UINT64_MAX};
    uint64_t *times_ns = memory_allocate_zeroed(scope->history->count + 1, sizeof(*times_ns));
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *operation = &scope->history->operations[i];
        if (operation->invoke_ns < scope->begin_ns || operation->invoke_ns >= scope->end_ns ||
            history_reads(operation->function) != reads)
            continue;
        size_t node = find_node(scope->cluster, operation);
        /* Each further timeout would take as long, and show as little. */
        tally.requests[node] += operation->timed_out ? REQUESTS_MIN : 1;
        if (!history_is_answered(operation) && !operation->is_doubtful) {
            tally.failures += node_set_has(tally.serving, node);
            tally.refusals[node] = operation->reason;
            continue;
        }
        tally.serving |= node_set_of(node);
        tally.first_ns = min_uint64(tally.first_ns, operation->invoke_ns);
        tally.last_ns = max_uint64(tally.last_ns, operation->settled_ns);
        times_ns[tally.successes++] = max_uint64(1, operation->settled_ns - operation->invoke_ns);
    }
    qsort(times_ns, tally.successes, sizeof(*times_ns), sorted_compare_uint64);
    tally.fastest_ns = times_ns[0];
    tally.median_ns = times_ns[tally.successes / 2];
    tally.high_ns = times_ns[tally.successes * 9 / 10];
    tally.slowest_ns = times_ns[tally.successes ? tally.successes - 1 : 0];
    free(times_ns);
    return tally;
}

static node_set find_asked(const struct effect_scope *scope)
{
    node_set asked = 0;
    for (size_t i = 0; i < scope->history->count; i++)
        asked |= node_set_of(find_node(scope->cluster, &scope->history->operations[i]));
    return scope->selects_reads ? asked : asked & ~scope->cluster->clientless;
}

static struct window open_window(const struct measurement *self,
                                 const struct measurement_view *view)
{
    const struct pace_limits *limits = &self->result.limits;
    node_set nodes = workload_nodes(self->workload, view->scope.cluster->node_count);
    struct window window = {.scope = view->scope, .asked = find_asked(&view->scope)};
    window.scope.begin_ns = self->window_ns;
    window.scope.timeout_ns = limits->timeout_ns;
    window.service = count_requests(&window.scope, window.scope.selects_reads);
    window.reads = count_requests(&window.scope, true);
    window.interval_ns = max_uint64(limits->cluster_interval_ns, limits->machine_interval_ns);
    window.interval_ns =
        max_uint64(window.interval_ns, pace_find_shortest_interval_ns(self->workload, nodes));
    return window;
}

static bool has_failures(const struct window *window)
{
    return window->service.failures > 0 || window->reads.failures >= REQUESTS_MIN;
}

/* Reads are the smaller part of the load, so they may take longer. */
static bool has_queue(const struct window *window)
{
    uint64_t latency_ns = max_uint64(window->service.median_ns, window->reads.median_ns / 2);
    return latency_ns > window->interval_ns * 3 / 2 + JITTER_NS;
}

static bool is_repeated(const struct measurement *self)
{
    return self->earlier.limits.timeout_ns != 0;
}

/* After a lucky series, the verdicts would take the usual failures for an outage. */
static uint64_t find_window_length_ns(const struct measurement *self, const struct window *window)
{
    size_t count = window->service.successes + window->service.failures;
    if (has_queue(window) && !self->trial.failed_percent && self->repetitions < REPETITIONS_MAX)
        return WINDOW_NS; /* The queue would only grow. */
    if (self->has_seen_failures)
        return count < SAMPLE_WANTED ? 2 * LONG_WINDOW_NS : LONG_WINDOW_NS;
    if (is_repeated(self))
        return SHORT_WINDOW_NS;
    /* A trend hides in the spread of slow writes for longer. */
    size_t wanted = window->service.median_ns < SLOW_WRITE_NS ? WRITES_WANTED : SAMPLE_WANTED;
    return count < wanted && !window->scope.selects_reads ? LONG_WINDOW_NS : WINDOW_NS;
}

/* A workload may send some nodes only one kind of request, so the wait for both has a limit. */
static bool is_complete(const struct measurement *self, const struct window *window)
{
    uint64_t end_ns = window->scope.begin_ns + find_window_length_ns(self, window);
    if (!window->service.successes || window->scope.end_ns < end_ns)
        return false;
    for (node_set left = window->asked; left; left &= left - 1) {
        size_t node = node_set_first(left);
        if (window->service.requests[node] < REQUESTS_MIN || !window->reads.requests[node])
            return window->scope.end_ns >= end_ns + WINDOW_INTERVALS_MAX * window->interval_ns;
    }
    return true;
}

/* ---- the limits ------------------------------------------------------------------------------ */

static uint64_t choose_timeout_ns(const struct measurement *self, uint64_t high_ns,
                                  uint64_t slowest_ns)
{
    if (self->workload->has_stated_timeout)
        return self->workload->timeout_ns;
    uint64_t needed_ns =
        max_uint64(TIMEOUT_LATENCIES * high_ns, slowest_ns * 3 / 2) + TIMES_JITTER_NS;
    return max_uint64(needed_ns,
                      self->earlier.limits.timeout_ns ?: EXPERIMENT_REHEARSED_TIMEOUT_NS);
}

/* A request that times out has no latency to measure, so the first measurement is generous. */
static uint64_t choose_trial_timeout_ns(const struct measurement *self, uint64_t latency_ns)
{
    uint64_t timeout_ns = choose_timeout_ns(self, latency_ns, latency_ns);
    if (self->workload->has_stated_timeout || is_repeated(self))
        return timeout_ns;
    return latency_ns ? TIMEOUT_LATENCIES * timeout_ns : TIMES_FIRST_SERVICE_NS;
}

struct measurement measurement_begin(const struct experiment_workload *workload,
                                     const struct measurement_result *earlier)
{
    struct measurement self = {.workload = workload,
                               .earlier = *earlier,
                               .has_seen_failures = earlier->has_failures,
                               .result.limits = earlier->limits,
                               .floor_ns = earlier->limits.cluster_interval_ns,
                               .slowdown.calibrated_ns = workload->latency_ns};
    self.result.limits.favours_writers = false;
    self.result.limits.timeout_ns = choose_trial_timeout_ns(&self, workload->latency_ns);
    return self;
}

/* This also counts the successes that have overtaken a request in flight. */
static bool follow_successes(struct measurement *self, const struct measurement_view *view)
{
    struct pace_limits *limits = &self->result.limits;
    struct effect_scope scope = view->scope;
    scope.begin_ns = self->window_ns;
    scope.end_ns = UINT64_MAX;
    const struct tally tally = count_requests(&scope, scope.selects_reads);
    uint64_t round_ns = view->cost_ns * node_set_count(find_asked(&scope));
    if (round_ns)
        limits->machine_interval_ns =
            max_uint64(round_ns, min_uint64(PROCESSOR_PARTS * round_ns, USEFUL_INTERVAL_NS));
    if (!tally.successes)
        return false;
    self->window_ns = tally.first_ns;
    limits->latency_ns = tally.median_ns;
    limits->cluster_interval_ns = max_uint64(self->floor_ns, tally.fastest_ns);
    limits->timeout_ns = choose_trial_timeout_ns(self, tally.high_ns);
    return true;
}

static void set_floor(struct measurement *self, uint64_t floor_ns)
{
    self->floor_ns = floor_ns;
    self->result.limits.cluster_interval_ns = floor_ns;
}

/* The next window begins once the queues have drained. */
static void slow_down(struct measurement *self, const struct window *window, uint64_t now_ns)
{
    const struct tally *service = &window->service;
    uint64_t length_ns = max_uint64(service->last_ns, window->scope.end_ns) - service->first_ns;
    uint64_t served_ns = length_ns * node_set_count(service->serving) / service->successes;
    uint64_t interval_ns = max_uint64(served_ns, window->interval_ns) * 3 / 2;
    set_floor(self, min_uint64(interval_ns, SLOWDOWN_MAX * window->interval_ns));
    self->window_ns = now_ns + 2 * service->slowest_ns + TIMES_JITTER_NS;
}

static bool has_changed(const struct window *window, uint64_t now_ns)
{
    struct effect_scope scope = window->scope;
    scope.end_ns = now_ns;
    for (node_set left = window->asked; left; left &= left - 1)
        if (effect_of_group(&scope, node_set_of(node_set_first(left))).phase_count > 1)
            return true;
    return false;
}

/* Applies rules 3 to 5, and returns whether they have chosen another window. */
static bool repeat_window(struct measurement *self, const struct window *window, uint64_t now_ns)
{
    const struct tally *service = &window->service;
    const struct measurement_trial trial = self->trial;
    size_t failed_percent = 100 * service->failures / (service->failures + service->successes);
    bool fails = service->failures >= REQUESTS_MIN && failed_percent >= FAILED_PERCENT_MIN;
    self->trial.failed_percent = 0;
    if (trial.failed_percent && failed_percent > trial.failed_percent / 3) {
        set_floor(self, trial.floor_ns);
        self->window_ns = trial.window_ns;
        self->repetitions = REPETITIONS_MAX;
        return true;
    }
    if (self->repetitions == REPETITIONS_MAX)
        return false;
    if (has_queue(window)) {
        slow_down(self, window, now_ns);
    } else if (fails && !is_repeated(self)) {
        self->trial = (struct measurement_trial){self->window_ns, self->floor_ns, failed_percent};
        slow_down(self, window, now_ns);
    } else if (!self->earlier.has_failures && has_changed(window, now_ns)) {
        self->window_ns = now_ns;
    } else {
        return false;
    }
    self->repetitions++;
    return true;
}

/* ---- writes that get slower ------------------------------------------------------------------ */

static void follow_slowdown(struct measurement *self, const struct measurement_view *view)
{
    if (!view->scope.selects_reads && !is_repeated(self))
        slowdown_follow(&self->slowdown, &view->scope, view->now_ns);
}

/* Rule 3 has no limit meanwhile, because slower writes need an ever lower rate. */
static void await_more_writes(struct measurement *self, const struct window *window,
                              uint64_t now_ns)
{
    if (has_queue(window))
        slow_down(self, window, now_ns);
    else
        self->window_ns = now_ns;
}

/* ---- the nodes ------------------------------------------------------------------------------- */

/* The responses may name their keys, which differ only in digits. */
static bool are_alike(const char *one, const char *other)
{
    static const char digits[] = "0123456789";
    for (;; one++, other++) {
        one += strspn(one, digits);
        other += strspn(other, digits);
        if (!*one || !*other || *one != *other)
            return *one == *other;
    }
}

/* A follower that refuses reads and writes in the same words is not waiting for data. */
static bool has_empty_replica(const struct window *window)
{
    for (node_set left = window->asked & ~window->reads.serving; left; left &= left - 1) {
        const char *read = window->reads.refusals[node_set_first(left)];
        const char *write = window->service.refusals[node_set_first(left)];
        if (read && (!write || !are_alike(read, write)))
            return true;
    }
    return false;
}

static bool awaits_nodes(const struct measurement *self, const struct window *window,
                         const struct measurement_view *view)
{
    const struct experiment_cluster *cluster = view->scope.cluster;
    uint64_t elapsed_ns = view->now_ns - view->scope.begin_ns;
    node_set active = window->service.serving | window->reads.serving;
    /* A built-in driver has asked the replicas themselves whether they are ready. */
    bool may_hide_replica = system_type_of(cluster->system)->answers_by_program &&
                            !view->scope.selects_reads &&
                            (view->possible_replicas & ~window->asked);
    if (may_hide_replica && elapsed_ns < FIRST_COPY_NS)
        return true;
    if (is_repeated(self)) {
        bool has_fewer = node_set_count(active) < self->earlier.active_count ||
                         node_set_count(window->reads.serving) < self->earlier.reader_count;
        return has_fewer &&
               (view->is_starting || elapsed_ns < self->earlier.length_ns + FIRST_COPY_NS);
    }
    if (view->is_starting && (window->asked & ~active))
        return true;
    return has_empty_replica(window) && elapsed_ns < FIRST_COPY_NS;
}

static void conclude(struct measurement *self, const struct window *window,
                     const struct measurement_view *view)
{
    const struct tally *service = &window->service, *reads = &window->reads;
    struct measurement_result *result = &self->result;
    result->limits.timeout_ns =
        choose_timeout_ns(self, max_uint64(service->high_ns, reads->high_ns),
                          max_uint64(service->slowest_ns, reads->slowest_ns));
    result->limits.latency_ns = max_uint64(service->median_ns, reads->median_ns);
    result->limits.favours_writers = true;
    result->read_latency_ns = reads->median_ns;
    result->length_ns = view->now_ns - view->scope.begin_ns;
    result->active_count = node_set_count(service->serving | reads->serving);
    result->reader_count = node_set_count(reads->serving);
    result->has_failures = has_failures(window);
    assert(result->limits.latency_ns > 0 && self->repetitions <= REPETITIONS_MAX);
}

static enum measurement_state examine(struct measurement *self, const struct measurement_view *view)
{
    follow_slowdown(self, view);
    if (self->slowdown.state == SLOWDOWN_CONFIRMED)
        return MEASUREMENT_SLOWS;
    if (view->now_ns < self->window_ns)
        return MEASUREMENT_AWAITS_REQUESTS;
    if (!follow_successes(self, view))
        return MEASUREMENT_AWAITS_SUCCESS;
    const struct window window = open_window(self, view);
    if (!is_complete(self, &window))
        return MEASUREMENT_AWAITS_REQUESTS;
    self->has_seen_failures |= has_failures(&window);
    /* A slow client has long windows, and so gets fewer. */
    bool is_overdue = view->now_ns >= view->scope.begin_ns + TIMES_PASS_NS;
    if (is_overdue && self->repetitions >= OVERDUE_REPETITIONS)
        self->repetitions = REPETITIONS_MAX;
    if (repeat_window(self, &window, view->now_ns) || !is_complete(self, &window))
        return MEASUREMENT_AWAITS_REQUESTS;
    if (self->slowdown.state == SLOWDOWN_SUSPECTED) {
        await_more_writes(self, &window, view->now_ns);
        return MEASUREMENT_AWAITS_REQUESTS;
    }
    if (awaits_nodes(self, &window, view))
        return MEASUREMENT_AWAITS_NODES;
    conclude(self, &window, view);
    return MEASUREMENT_DONE;
}

void measurement_advance(struct measurement *measurement, const struct measurement_view *view)
{
    assert(measurement->state < MEASUREMENT_DONE);
    measurement->state = examine(measurement, view);
}
