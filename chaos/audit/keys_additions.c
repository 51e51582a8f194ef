/* Tests the service of a store whose writes may add to a counter, a list or a queue.
 *
 * The audit usually repeats a write until it can read it. Here, that would produce sums that no
 * read recognizes, or even one that has the digits of a missing value. Each canary is therefore
 * written once, and the canaries must succeed in a series instead:
 *
 * 1. One that is acknowledged is read until it or a later one appears. It may have been dropped,
 *    so each round adds another.
 * 2. A refusal starts the series again, because a new key would evade a shard that is down. The
 *    series also gets longer, so that many attempts do not succeed by chance. */
#include <errno.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

bool keys_shows_number(struct keys_search *search, unsigned key)
{
    const struct experiment_client *client = &search->audit->experiment->cluster.client;
    if (!client->calibrates || !client->reads_key)
        return false;
    for (node_set left = search->audit->running & ~search->stale; left; left &= left - 1) {
        struct history_operation read;
        if (!keys_read(search, node_set_first(left), key, &read) &&
            read.listed >= search->effect.listed)
            return true;
    }
    return false;
}

struct series {
    unsigned wanted, acknowledged, found;
};

static void read_canaries(struct keys_search *search, struct series *series)
{
    unsigned left = 0;
    for (unsigned i = 0; i < search->canary_count; i++) {
        search->canaries[left++] = search->canaries[i];
        if (keys_read_canary(search, search->canaries[i])) {
            series->found++;
            left = 0;
        }
    }
    search->canary_count = left;
}

static void start_again(struct keys_search *search, struct series *series)
{
    *series = (struct series){.wanted = series->wanted + (series->acknowledged > 0)};
    search->canary_count = 0;
}

/* Returns whether the next canary should follow at once. */
static bool write_canary(struct keys_search *search, struct series *series)
{
    enum { PENDING_MAX = sizeof(search->canaries) / sizeof(search->canaries[0]) };
    size_t writer = search->writer;
    unsigned key = keys_write_new_key(search);
    bool was_refused = !key || search->writer != writer;
    if (was_refused && series->acknowledged) {
        start_again(search, series);
        return false;
    }
    if (!key)
        return false;
    series->acknowledged++;
    if (!keys_are_listed(search->audit->experiment) && keys_read_canary(search, key)) {
        series->found++;
        search->canary_count = 0;
        return true;
    }
    if (search->canary_count < PENDING_MAX)
        search->canary_count++;
    search->canaries[search->canary_count - 1] = key;
    return series->found + search->canary_count < series->wanted;
}

struct attempts {
    struct keys_search *search;
    struct series series;
    unsigned most_found;
    uint64_t changed_ns, patience_ns; /* The first is when a series has last set a record. */
};

static struct audit_look look_at_series(struct audit *audit, void *context)
{
    struct attempts *self = context;
    struct keys_search *search = self->search;
    struct series *series = &self->series;
    error_set(&search->outage, -EAGAIN, "some new keys could not be written and read");
    read_canaries(search, series);
    while (series->found < series->wanted && write_canary(search, series))
        continue;
    if (keys_are_listed(audit->experiment)) /* One read serves all of them. */
        read_canaries(search, series);
    if (series->found >= series->wanted) {
        search->canary_count = 0;
        return audit_done();
    }
    if (series->found > self->most_found || !self->changed_ns)
        self->changed_ns = audit_now_ns(audit);
    self->most_found = (unsigned)max_uint64(self->most_found, series->found);
    return keys_lack_service(search, self->changed_ns, self->patience_ns);
}

bool keys_try_added_canaries(struct keys_search *search, unsigned count, uint64_t limit_ns)
{
    struct attempts attempts = {.search = search, .series.wanted = count, .patience_ns = limit_ns};
    keys_await(search, look_at_series, &attempts);
    return attempts.series.found >= attempts.series.wanted;
}
