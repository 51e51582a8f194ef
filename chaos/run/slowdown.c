#include "chaos/run/slowdown.h"

#include <stdlib.h>

#include "chaos/experiment/times.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

#define NOTABLE_WRITE_NS (300 * NS_PER_MS)
enum { GROUP_SIZE = 9, TOTAL_FACTOR = 4, LATE_FACTOR = 3, READ_FACTOR = 2 };

struct sample {
    uint64_t latency_ns;
    uint64_t added_ns; /* No earlier request of its kind was in flight for this part of that. */
};

struct series {
    struct sample *samples;
    size_t count;
};

struct group {                  /* It is zeroed if it has no requests. */
    uint64_t low_ns, median_ns; /* The former is the lower quartile. */
    uint64_t added_ns;          /* the mean */
};

/* With `takes_timeouts`, one that follows the first success counts as a slow request. */
static struct series collect(const struct effect_scope *scope, bool reads, bool takes_timeouts)
{
    struct series series = {0};
    uint64_t busy_until_ns = 0;
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *operation = &scope->history->operations[i];
        bool has_time = history_is_answered(operation) || operation->is_doubtful ||
                        (takes_timeouts && operation->timed_out && series.count > 0);
        if (!has_time || history_reads(operation->function) != reads ||
            operation->invoke_ns < scope->begin_ns)
            continue;
        uint64_t end_ns = operation->settled_ns;
        uint64_t alone_ns = max_uint64(busy_until_ns, operation->invoke_ns);
        busy_until_ns = max_uint64(alone_ns, end_ns);
        struct sample sample = {end_ns - operation->invoke_ns, busy_until_ns - alone_ns};
        ARRAY_APPEND(series.samples, series.count, sample);
    }
    return series;
}

static struct group summarize(const struct series *series, size_t first, size_t count)
{
    if (count == 0)
        return (struct group){0};
    uint64_t *times_ns = memory_allocate_zeroed(count, sizeof(*times_ns)), added_ns = 0;
    for (size_t i = 0; i < count; i++) {
        times_ns[i] = series->samples[first + i].latency_ns;
        added_ns += series->samples[first + i].added_ns;
    }
    qsort(times_ns, count, sizeof(*times_ns), sorted_compare_uint64);
    const struct group group = {times_ns[count / 4], times_ns[count / 2], added_ns / count};
    free(times_ns);
    return group;
}

static size_t find_group_size(const struct series *series)
{
    return (size_t)min_uint64(GROUP_SIZE, series->count / 2);
}

static struct group summarize_first(const struct series *series)
{
    return summarize(series, 0, find_group_size(series));
}

static struct group summarize_latest(const struct series *series)
{
    size_t size = find_group_size(series);
    return summarize(series, series->count - size, size);
}

/* The first writes may queue up, or meet a cold cluster, so a later group may be quicker. */
static uint64_t find_early_time_ns(const struct slowdown *self, const struct series *writes)
{
    uint64_t early_ns = max_uint64(self->calibrated_ns, summarize_first(writes).low_ns);
    for (size_t i = 0; i + GROUP_SIZE <= writes->count; i += GROUP_SIZE)
        early_ns = min_uint64(early_ns, summarize(writes, i, GROUP_SIZE).median_ns);
    return early_ns;
}

static bool has_doubled_since(const struct series *writes, size_t first)
{
    return writes->count >= first + GROUP_SIZE &&
           summarize_latest(writes).median_ns >= 2 * summarize(writes, first, GROUP_SIZE).median_ns;
}

static bool grows_faster_than_list(const struct series *writes)
{
    const struct group middle = summarize(writes, writes->count / 3, writes->count / 3);
    const struct group latest = summarize_latest(writes);
    return latest.median_ns >= LATE_FACTOR * middle.median_ns &&
           latest.added_ns >= LATE_FACTOR * middle.added_ns;
}

static bool outgrows_reads(const struct slowdown *self, const struct series *reads)
{
    const struct group first = summarize_first(reads), latest = summarize_latest(reads);
    return (double)self->latest_ns * (double)first.low_ns >=
           READ_FACTOR * (double)self->first_ns * (double)latest.median_ns;
}

static enum slowdown_state judge(const struct slowdown *self, const struct series *writes,
                                 uint64_t lasted_ns)
{
    if (lasted_ns >= TIMES_SETTLE_NS && self->latest_ns >= TIMES_PROMPT_NS &&
        summarize_latest(writes).low_ns >= TOTAL_FACTOR * self->first_ns &&
        has_doubled_since(writes, self->earlier_writes) && grows_faster_than_list(writes))
        return SLOWDOWN_CONFIRMED;
    return lasted_ns < 2 * TIMES_SETTLE_NS ? SLOWDOWN_SUSPECTED : SLOWDOWN_UNPROVEN;
}

/* Takes the figures, and returns whether they raise a suspicion. */
static bool compare(struct slowdown *self, const struct series *writes, const struct series *reads)
{
    self->first_ns = find_early_time_ns(self, writes);
    self->latest_ns = summarize_latest(writes).median_ns;
    self->writes = writes->count;
    return self->latest_ns >= max_uint64(NOTABLE_WRITE_NS, self->first_ns * 3 / 2) &&
           outgrows_reads(self, reads);
}

void slowdown_follow(struct slowdown *slowdown, const struct effect_scope *scope, uint64_t now_ns)
{
    struct series writes = collect(scope, false, true), reads = collect(scope, true, true);
    if (!compare(slowdown, &writes, &reads)) {
        slowdown->state = SLOWDOWN_ABSENT;
    } else if (slowdown->state == SLOWDOWN_ABSENT) {
        slowdown->state = SLOWDOWN_SUSPECTED;
        slowdown->suspected_at_ns = now_ns;
        slowdown->earlier_writes = writes.count;
    } else {
        slowdown->state = judge(slowdown, &writes, now_ns - slowdown->suspected_at_ns);
    }
    free(writes.samples);
    free(reads.samples);
}

bool slowdown_review(struct slowdown *slowdown, const struct effect_scope *scope)
{
    struct series writes = collect(scope, false, false), reads = collect(scope, true, false);
    bool is_slower = compare(slowdown, &writes, &reads);
    free(writes.samples);
    free(reads.samples);
    return is_slower;
}
