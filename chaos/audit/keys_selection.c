/* Selects the writes that a search looks for, and counts their states. */
#include <stdlib.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"
#include "proxy/base/sorted.h"

enum { SERIES_MIN = 4, OLDER_SAMPLE = 20, SAMPLE_MIN = 8 };

static int compare_values(const void *left, const void *right)
{
    const struct keys_write *a = left, *b = right;
    return COMPARE(b->is_suspect, a->is_suspect)
               ?: COMPARE(a->operation->value, b->operation->value);
}

/* The newest hot keys are those that were used last. */
static void note_hot_key(struct keys_search *search, const struct history_operation *operation)
{
    unsigned key = history_key_number(operation->key);
    for (struct hot_key *hot = search->hot; hot < search->hot + UNIQUE_KEYS_HOT; hot++) {
        if (!hot->key)
            *hot = (struct hot_key){.key = key, .version = UNIQUE_KEYS_LAST_VERSION};
        if (hot->key == key)
            return;
    }
}

/* Reduces the writes, of which the newest comes first, to a sample, and returns its size. One half
 * is spread evenly. The other has the last writes of each period, which a fault endangers most. */
static size_t take_sample(const struct audit_setup *setup, struct keys_write *writes, size_t count,
                          size_t wanted)
{
    size_t half = wanted / 2, stride = count / half + 1;
    size_t per_period = half / setup->period_count ?: 1;
    size_t period = setup->period_count - 1, in_period = 0, size = 0;
    for (size_t i = 0; i < count; i++) {
        while (period > 0 && writes[i].operation->invoke_ns < setup->periods[period].begin_ns) {
            period--;
            in_period = 0;
        }
        if (in_period++ < per_period || i % stride == 0 || writes[i].is_suspect)
            writes[size++] = writes[i];
    }
    return size;
}

size_t keys_limit_reads(const struct audit_setup *setup, size_t wanted)
{
    uint64_t latency_ns = setup->experiment->workload.read_latency_ns;
    if (!latency_ns || keys_are_listed(setup->experiment))
        return wanted;
    return (size_t)min_uint64(wanted, max_uint64(SAMPLE_MIN, TIMES_PASS_NS / latency_ns));
}

static size_t find_sample_size(const struct audit_setup *setup)
{
    return setup->has_read_writes ? keys_limit_reads(setup, SIZE_MAX) : SIZE_MAX;
}

struct audit keys_prepare_audit(const struct audit_setup *setup)
{
    const struct check_period *last = &setup->periods[setup->period_count - 1];
    struct audit audit = {.setup = *setup, .experiment = setup->experiment};
    audit.running = (last->alive | last->restarting) & ~setup->experiment->cluster.unqueried;
    return audit;
}

unsigned keys_count_affordable(const struct audit *audit, unsigned wanted)
{
    uint64_t latency_ns = audit->experiment->workload.latency_ns;
    if (wanted * latency_ns <= TIMES_SERIES_NS)
        return wanted;
    return (unsigned)max_uint64(SERIES_MIN, TIMES_SERIES_NS / latency_ns);
}

void keys_note_suspect(const struct keys_search *search, const struct history_operation *write)
{
    if (search->audit->setup.notes)
        hash_table_add(&search->audit->setup.notes->suspects, write->value, 1);
}

/* A calibrated write is known to replace if overwrites appear, and the reads never get longer. */
struct keys_effect keys_find_effect(const struct audit *audit)
{
    const struct history *history = audit->setup.history;
    uint32_t fewest = UINT32_MAX, most = 0;
    bool has_overwrite = false;
    if (!audit->experiment->cluster.client.calibrates)
        return (struct keys_effect){.may_add = audit->experiment->workload.is_queue};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        if (!history_reads(read->function) || read->outcome != HISTORY_OK)
            continue;
        fewest = read->listed < fewest ? read->listed : fewest;
        most = read->listed > most ? read->listed : most;
        has_overwrite |= unique_keys_version(read->value) > 0;
    }
    bool replaces = !audit->experiment->workload.is_insert_only && has_overwrite && fewest == most;
    replaces &= !audit->experiment->audit.has_background; /* Each write may add a job. */
    return (struct keys_effect){.may_add = !replaces, .listed = most ? fewest : 1};
}

/* Finds the hot keys and all writes, with the newest first. Returns the number of writes. */
static size_t collect_writes(struct keys_search *search)
{
    const struct audit *audit = search->audit;
    const struct audit_notes *notes = audit->setup.notes;
    struct history *history = audit->setup.history;
    struct hash_table overwrites = {0};
    size_t count = 0;
    keys_select_overwrites(audit, &overwrites);
    bool is_insert_only = audit->experiment->workload.is_insert_only;
    for (size_t i = history->count; i-- > 0;) {
        struct history_operation *operation = &history->operations[i];
        if (operation->is_removable)
            continue;
        if (is_insert_only && history_reads(operation->function) &&
            operation->outcome == HISTORY_OK)
            note_hot_key(search, operation);
        if (!history_is_acknowledged_write(history, operation) && !operation->is_doubtful)
            continue;
        struct keys_write write = {.operation = operation};
        write.overwrite =
            (enum keys_overwrite)hash_table_get(&overwrites, operation->value, KEYS_NO_OVERWRITE);
        write.is_suspect = notes && hash_table_get(&notes->suspects, operation->value, 0);
        /* A pair whose overwrite cannot be checked must still have one of its values. */
        unsigned version = unique_keys_version(operation->value);
        bool is_unpaired = version == UNIQUE_KEYS_PAIR_FIRST &&
                           !hash_table_get(&overwrites, operation->value + 1, KEYS_NO_OVERWRITE);
        if (version == 0 || is_unpaired || write.overwrite)
            search->writes[count++] = write;
        else if (!is_insert_only && !unique_keys_is_paired(operation->value))
            note_hot_key(search, operation);
    }
    hash_table_free(&overwrites);
    return count;
}

/* Overwrites are rare, so the older ones have a sample of their own. */
struct keys_search keys_begin(struct audit *audit, uint64_t from_ns)
{
    struct keys_write *writes =
        memory_allocate_zeroed(audit->setup.history->count + 1, sizeof(*writes));
    struct keys_search search = {
        .audit = audit, .writes = writes, .effect = keys_find_effect(audit)};
    size_t count = collect_writes(&search);
    unsigned inserts = keys_count_affordable(audit, OLDER_SAMPLE), overwrites = inserts / 4;
    if (count)
        search.newest_key = history_key_number(writes[0].operation->key);
    size_t wanted = find_sample_size(&audit->setup);
    if (count > wanted) {
        size_t size = take_sample(&audit->setup, writes, count, wanted);
        if (audit->findings)
            audit->findings->keys.unsampled = count - size;
        count = size;
    }
    qsort(writes, count, sizeof(*writes), compare_values);
    for (size_t i = 0; i < count; i++) {
        unsigned *room = writes[i].overwrite ? &overwrites : &inserts;
        bool is_older = writes[i].operation->settled_ns < from_ns && !writes[i].is_suspect;
        if (is_older && *room == 0)
            continue;
        *room -= is_older;
        writes[search.count++] = writes[i];
    }
    return search;
}

void keys_end(struct keys_search *search)
{
    keys_forget_listings(search);
    free(search->writes);
}

size_t keys_count(const struct keys_search *search, enum keys_state state)
{
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++)
        count += search->writes[i].state == state;
    return count;
}

size_t keys_count_pending(const struct keys_search *search)
{
    return keys_count(search, KEYS_UNREAD) + keys_count(search, KEYS_MISSING) +
           keys_count(search, KEYS_UNANSWERED);
}
