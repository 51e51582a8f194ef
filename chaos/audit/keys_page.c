/* Recognizes a read without {key} that returns only one page of a list, whose other values would
 * seem to be lost. Whatever its order, a full page does not grow when more keys are written.
 *
 * 1. Before the faults, Sever writes enough keys to fill a page of a usual size, unless the
 *    client is slow.
 * 2. A list that grows or shrinks on any node is no full page, and neither is an empty one.
 *    Two new keys usually show that, and only a list that has ignored them gets more.
 * 3. One that keeps its length and shows a new key is full, because the key has displaced another.
 * 4. If it shows no new key, a fault may have broken the store instead. After the faults, it
 *    therefore counts as a page only if its length is a round number. */
#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

enum {
    FILLED_LENGTH = 130,
    FIRST_KEYS = 2,
    NEW_KEYS = 20,
    KEYS_PER_MOMENT = 10000000,
    READ_ATTEMPTS = 3
};

struct lists {
    uint64_t lengths[EXPERIMENT_NODES_MAX], longest; /* A failed read has the length 0. */
    bool have_key;
};

static struct lists read_lists(struct keys_search *search, unsigned key)
{
    struct lists lists = {0};
    for (node_set left = search->audit->running; left; left &= left - 1) {
        struct history_operation read = {0};
        for (int i = 0; i < READ_ATTEMPTS && !read.listed; i++)
            lists.have_key |= keys_read(search, node_set_first(left), key, &read);
        lists.lengths[node_set_first(left)] = read.listed;
        lists.longest = max_uint64(lists.longest, read.listed);
    }
    return lists;
}

/* It stops at a key that does not appear at once, so that it cannot flood a queue. */
static void fill_list(struct keys_search *search)
{
    uint64_t until_ns = audit_now_ns(search->audit) + TIMES_SERIES_NS;
    if (keys_count_affordable(search->audit, NEW_KEYS) < NEW_KEYS)
        return;
    for (int i = 0; i < FILLED_LENGTH && audit_now_ns(search->audit) < until_ns; i++) {
        unsigned key = keys_write_new_key(search);
        if (key && keys_find(search, key) != KEYS_FOUND)
            return;
    }
}

/* A page that is limited in bytes may vary by one value. */
static bool have_changed(const struct lists *before, const struct lists *now)
{
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++) {
        uint64_t first = before->lengths[node], second = now->lengths[node];
        if (first && second && max_uint64(first, second) - min_uint64(first, second) > 1)
            return true;
    }
    return now->longest == 0;
}

static bool is_round(uint64_t length)
{
    if (length < 50)
        return length == 10 || length == 20 || length == 25 || length == 30;
    return length % 50 == 0 || (length & (length - 1)) == 0;
}

/* Returns the last of the new keys, or 0 unless that many were acknowledged in time. */
static unsigned write_keys(struct keys_search *search, unsigned count, uint64_t limit_ns)
{
    uint64_t until_ns = audit_now_ns(search->audit) + limit_ns;
    for (unsigned refusals = 0; refusals < NEW_KEYS && audit_now_ns(search->audit) < until_ns;) {
        unsigned key = keys_write_new_key(search);
        if (!key)
            refusals++;
        else if (--count == 0)
            return key;
    }
    return 0;
}

/* After the faults, a page that goes unnoticed would be reported as a loss. */
static uint64_t find_writing_ns(const struct audit *audit, unsigned count, enum audit_moment moment)
{
    uint64_t usual_ns = count * audit->experiment->workload.latency_ns;
    return moment == AUDIT_BEFORE_FAULTS ? TIMES_SILENCE_NS + usual_ns
                                         : 3 * (TIMES_SILENCE_NS + usual_ns);
}

struct growth {
    struct keys_search *search;
    const struct lists *before;
    unsigned key; /* This is the last of the new keys. */
    uint64_t limit_ns;
    size_t page_size; /* It is 0 unless a list has shown that key without growing. */
};

static struct audit_look look_for_growth(struct audit *audit, void *context)
{
    struct growth *growth = context;
    const struct lists now = read_lists(growth->search, growth->key);
    (void)audit;
    if (have_changed(growth->before, &now))
        return audit_done();
    if (!now.have_key)
        return audit_pending(growth->limit_ns, "the read does not list the new values");
    growth->page_size = (size_t)now.longest;
    return audit_done();
}

static size_t measure_page(struct keys_search *search, enum audit_moment moment)
{
    struct audit *audit = search->audit;
    const struct lists before = read_lists(search, audit_take_key(audit));
    unsigned wanted = keys_count_affordable(audit, NEW_KEYS);
    uint64_t limit_ns = find_writing_ns(audit, wanted, moment);
    unsigned key = before.longest ? write_keys(search, FIRST_KEYS, limit_ns) : 0;
    if (!key)
        return 0;
    const struct lists early = read_lists(search, key);
    if (early.longest && have_changed(&before, &early))
        return 0;
    key = write_keys(search, wanted - FIRST_KEYS, limit_ns);
    if (!key)
        return 0;
    struct growth growth = {search, &before, key,
                            .limit_ns = audit_now_ns(audit) + TIMES_SILENCE_NS};
    search->is_spot_check = true; /* From here on, it only reads. */
    if (keys_await(search, look_for_growth, &growth) == AUDIT_ENDED)
        return growth.page_size;
    return moment == AUDIT_BEFORE_FAULTS || is_round(before.longest) ? (size_t)before.longest : 0;
}

size_t audit_find_page_size(const struct audit_setup *setup, enum audit_moment moment)
{
    struct check_audit unused = {0};
    struct audit audit = keys_prepare_audit(setup);
    struct keys_search search = {.audit = &audit, .effect.may_add = true};
    if (setup->experiment->workload.is_queue)
        return 0;
    audit.findings = &unused;
    audit.taken_keys = (1 + (unsigned)moment) * KEYS_PER_MOMENT;
    if (moment == AUDIT_BEFORE_FAULTS)
        fill_list(&search);
    size_t size = measure_page(&search, moment);
    keys_end(&search);
    return size;
}
