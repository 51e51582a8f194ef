/* Finds a store that acknowledges writes and drops them. Its canaries fail, as in an outage.
 * The writes are dropped if all of this holds after the heal, for the whole quiet period:
 *
 * 1. A node acknowledges one new key after another, so no single shard is to blame.
 * 2. That node returns an old key, so its reads work.
 * 3. No node returns any of the new keys, and no missing write appears, as in a backlog. */
#include <errno.h>

#include "chaos/audit/keys.h"

constexpr uint64_t INTERVAL_NS = NS_PER_S;
enum { CONTROLS = 8 };

static bool returns_old_key(struct keys_search *search, size_t node)
{
    struct history_operation read;
    for (size_t i = 0, tried = 0; i < search->count && tried < CONTROLS; i++) {
        if (search->writes[i].state != KEYS_FOUND)
            continue;
        if (keys_read(search, node, history_key_number(search->writes[i].operation->key), &read))
            return true;
        tried++;
    }
    return false;
}

/* Returns the key that was dropped, or 0. */
static unsigned drop_key(struct keys_search *search)
{
    unsigned key = keys_write_new_key(search);
    if (!key || keys_find(search, key) != KEYS_MISSING)
        return 0;
    return returns_old_key(search, search->writer) ? key : 0;
}

struct drops {
    struct keys_search *search;
    unsigned first, last; /* These keys, and all between them, were dropped. */
    uint64_t began_ns, patience_ns, reappeared;
    struct error reason;
};

static struct audit_look look_for_dropped_keys(struct audit *audit, void *context)
{
    struct drops *self = context;
    struct keys_search *search = self->search;
    (void)audit;
    keys_read_pending(search, TIMES_GLANCE_NS);
    if (search->reappeared != self->reappeared || keys_find(search, self->first) != KEYS_MISSING ||
        keys_find(search, self->last) != KEYS_MISSING)
        return audit_done();
    self->last = drop_key(search);
    if (!self->last)
        return audit_done();
    return (struct audit_look){.state = AUDIT_WRONG,
                               .finding = EXPECT_LOST,
                               .changed_ns = self->began_ns,
                               .patience_ns = self->patience_ns,
                               .interval_ns = INTERVAL_NS,
                               .reason = self->reason.message,
                               .explains_time = true};
}

bool keys_are_dropped(struct keys_search *search, uint64_t quiet_ns)
{
    const struct audit *audit = search->audit;
    struct drops drops = {.search = search, .patience_ns = quiet_ns};
    drops.first = drops.last = keys_is_healed(audit) ? drop_key(search) : 0;
    drops.began_ns = audit_now_ns(audit);
    drops.reappeared = search->reappeared;
    error_set(&drops.reason, -EAGAIN,
              "new writes are acknowledged, and get %.0f s to appear on a node",
              (double)quiet_ns / (double)NS_PER_S);
    if (!drops.first || keys_await(search, look_for_dropped_keys, &drops) != AUDIT_STABLE)
        return false;
    for (unsigned key = drops.last; key >= drops.first; key--)
        if (keys_find(search, key) != KEYS_MISSING)
            return false;
    return !audit->down && returns_old_key(search, search->writer);
}
