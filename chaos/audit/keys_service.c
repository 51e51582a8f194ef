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
    return audit_now_ns(search->audit) + NS_PER_S;
}

bool keys_rewrite(struct keys_search *search, struct keys_write *write)
{
    search->rewritten_key = history_key_number(write->operation->key);
    search->has_read_rewrite = false;
    struct hot_key rewrite = {
        .key = search->rewritten_key,
        .version = unique_keys_is_paired(write->operation->value) ? UNIQUE_KEYS_PAIR_REWRITE : 1};
    uint64_t write_ns = 0;
    do {
        if (keys_read_back(search, write) || search->has_read_rewrite)
            return true;
        if (search->effect.may_add && keys_shows_number(search, rewrite.key))
            return search->has_read_rewrite = true;
        if (audit_now_ns(search->audit) >= write_ns) {
            write_ns = send_rewrite(search, &rewrite);
            if (remembers_missing_key(search))
                return search->has_read_rewrite = true;
        }
        error_set(&search->outage, -EAGAIN, "the key %s could not be written and read on any node",
                  write->operation->key);
    } while (keys_retry_soon(search, search->audit->deadline_ns));
    return false;
}

/* A canary is written again until it can be read, because a store may drop writes at random. It
 * keeps its key, even for the next call, so it cannot evade a shard that is down. */
bool keys_try_canaries(struct keys_search *search, unsigned count, uint64_t limit_ns)
{
    unsigned *keys = search->canaries;
    uint64_t until_ns = 0;
    count = (unsigned)min_uint64(count, keys_count_affordable(search->audit, KEYS_CANARIES));
    if (search->effect.may_add)
        return keys_try_added_canaries(search, count, limit_ns);
    assert(search->canary_count <= count && count <= KEYS_CANARIES);
    for (unsigned i = search->canary_count; i < count; i++)
        keys[i] = audit_take_key(search->audit);
    do {
        unsigned left = 0;
        bool is_refused = false;
        error_set(&search->outage, -EAGAIN, "some new keys were written, but could not be read");
        for (unsigned i = 0; i < count; i++) {
            if (!is_refused && until_ns && keys_read_canary(search, keys[i]))
                continue;
            is_refused =
                is_refused || !keys_write_version(search, &(struct hot_key){.key = keys[i]});
            if (is_refused || !keys_read_canary(search, keys[i]))
                keys[left++] = keys[i];
        }
        if (left < count || !until_ns)
            until_ns = audit_now_ns(search->audit) + limit_ns;
        count = left;
    } while (count && keys_retry_soon(search, until_ns));
    search->canary_count = count;
    return count == 0;
}
