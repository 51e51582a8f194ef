/* Tests whether a store of keys serves, by writing new values and reading them back. */
#include <assert.h>
#include <errno.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

/* A service that takes each write once may ignore a missing key for good. It shows that the key's
 * shard is up by acknowledging the new value, or else a repeat of the old one. */
static bool remembers_missing_key(struct keys_search *search)
{
    const struct experiment_workload *workload = &search->audit->experiment->workload;
    return workload->repeats_writes && workload->is_insert_only &&
           (!search->has_refused || keys_write_on(search, search->writer, search->rewritten_key));
}

/* Returns when the next attempt is due. A write that may add gets time to appear. */
static uint64_t send_rewrite(struct keys_search *search, struct hot_key *rewrite)
{
    keys_write_version(search, rewrite);
    if (!search->effect.may_add)
        return 0;
    keys_renew_write(search, rewrite);
    return audit_now_ns(search->audit) + TIMES_PROMPT_NS;
}

struct rewrite {
    struct keys_search *search;
    struct keys_write *write;
    struct hot_key key;
    uint64_t write_ns; /* The next attempt is due then. */
};

static struct audit_look look_at_rewrite(struct audit *audit, void *context)
{
    struct rewrite *self = context;
    struct keys_search *search = self->search;
    if (keys_read_back(search, self->write) || search->has_read_rewrite)
        return audit_done();
    search->has_read_rewrite = search->effect.may_add && keys_shows_number(search, self->key.key);
    if (!search->has_read_rewrite && audit_now_ns(audit) >= self->write_ns) {
        self->write_ns = send_rewrite(search, &self->key);
        search->has_read_rewrite = remembers_missing_key(search);
    }
    if (search->has_read_rewrite)
        return audit_done();
    error_set(&search->outage, -EAGAIN,
              "a missing write could not be repeated and read on any node");
    struct audit_look seen = audit_pending(audit->deadline_ns, search->outage.message);
    seen.longest_pause_ns = KEYS_PAUSE_NS;
    return seen;
}

bool keys_rewrite(struct keys_search *search, struct keys_write *write)
{
    search->rewritten_key = history_key_number(write->operation->key);
    search->has_read_rewrite = false;
    unsigned version =
        unique_keys_is_paired(write->operation->value) ? UNIQUE_KEYS_PAIR_REWRITE : 1;
    struct rewrite rewrite = {.search = search,
                              .write = write,
                              .key = {.key = search->rewritten_key, .version = version}};
    return keys_await(search, look_at_rewrite, &rewrite) == AUDIT_ENDED;
}

struct canaries {
    struct keys_search *search;
    uint64_t changed_ns, patience_ns; /* The first is 0 until all have been tried. */
};

/* A canary is written again until it can be read, because a store may drop writes at random. It
 * keeps its key, even for the next test, so it cannot evade a shard that is down. */
static struct audit_look look_at_canaries(struct audit *audit, void *context)
{
    struct canaries *self = context;
    struct keys_search *search = self->search;
    unsigned *keys = search->canaries, left = 0;
    bool is_refused = false;
    error_set(&search->outage, -EAGAIN, "some new keys were written, but could not be read");
    for (unsigned i = 0; i < search->canary_count; i++) {
        if (!is_refused && self->changed_ns && keys_read_canary(search, keys[i]))
            continue;
        is_refused = is_refused || !keys_write_version(search, &(struct hot_key){.key = keys[i]});
        if (is_refused || !keys_read_canary(search, keys[i]))
            keys[left++] = keys[i];
    }
    if (left < search->canary_count || !self->changed_ns)
        self->changed_ns = audit_now_ns(audit);
    search->canary_count = left;
    return left ? keys_lack_service(search, self->changed_ns, self->patience_ns) : audit_done();
}

bool keys_try_canaries(struct keys_search *search, unsigned count, uint64_t limit_ns)
{
    count = (unsigned)min_uint64(count, keys_count_affordable(search->audit, KEYS_CANARIES));
    if (search->effect.may_add)
        return keys_try_added_canaries(search, count, limit_ns);
    assert(search->canary_count <= count && count <= KEYS_CANARIES);
    while (search->canary_count < count)
        search->canaries[search->canary_count++] = audit_take_key(search->audit);
    keys_await(search, look_at_canaries,
               &(struct canaries){.search = search, .patience_ns = limit_ns});
    return search->canary_count == 0;
}
