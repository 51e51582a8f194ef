/* Decides which duplicates and undone deletes of `unique-keys` count.
 *
 * Theory of operation
 *
 * A wrong read that later becomes right is only behaviour. If an expectation forbids it, the search
 * therefore reads the suspects again, until they are right or one has been wrong for long enough.
 * That is the audit's `settle` for a delete, or the time of a cache. A duplicate gets at most 30 s,
 * because it does not wait for a job, and none in a queue, which cannot take a delivery back.
 *
 * The notes keep the time since which each suspect has been wrong, so the final audit need not
 * repeat the wait of a spot check. Without a finding, it goes on until its `watch` is over. */
#include "chaos/audit/surplus.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

#define DUPLICATE_NS (30 * NS_PER_S)
#define SILENCE_NS (10 * NS_PER_S) /* A suspect gets this much longer for an answer. */
#define PASS_NS (20 * NS_PER_S)    /* If this is too short for all items, a sample is read. */
#define BRIEF_PASS_NS (2 * NS_PER_S)
#define WATCH_ROUND_NS (2 * NS_PER_S)
#define SUSPECT_ROUND_NS (NS_PER_S / 2)
#define USUAL_LAG_NS (2 * NS_PER_S) /* A delete may take this long without any fault. */

static bool is_forbidden(const struct audit *audit, enum check_surplus_kind kind)
{
    return experiment_expects(audit->experiment,
                              kind == SURPLUS_DUPLICATE ? EXPECT_APPEAR_ONCE : EXPECT_DELETES_LAST);
}

/* A try also counts duplicates as behaviour, unless each write replaces its key's value. The
 * driver counts those of a queue without any further read. */
static bool is_wanted(const struct audit *audit, enum check_surplus_kind kind)
{
    const struct experiment *experiment = audit->experiment;
    if (!experiment->cluster.client.calibrates || !audit->setup.notes)
        return false;
    if (kind == SURPLUS_UNDELETED)
        return experiment->workload.removes_keys;
    return is_forbidden(audit, kind) ||
           (!experiment->workload.is_queue &&
            (keys_are_listed(experiment) || keys_find_effect(audit).may_add));
}

static uint64_t find_patience_ns(const struct surplus_search *search)
{
    const struct experiment *experiment = search->audit->experiment;
    if (search->kind == SURPLUS_UNDELETED)
        return experiment->workload.has_cold_keys ? experiment_longest_staleness_ns(experiment)
                                                  : experiment->audit.settle_ns;
    return experiment->workload.is_queue ? 0
                                         : min_uint64(experiment->audit.settle_ns, DUPLICATE_NS);
}

static struct audit_surplus_notes *get_notes(const struct surplus_search *search)
{
    return &search->audit->setup.notes->surplus[search->kind];
}

static uint64_t find_due_ns(const struct surplus_search *search, const struct surplus_item *item)
{
    return (uint64_t)hash_table_get(&get_notes(search)->since_ns, item->operation->value, 0) +
           find_patience_ns(search);
}

static void read_items(struct surplus_search *search, bool reads_all)
{
    bool counts = is_forbidden(search->audit, search->kind);
    surplus_read(search, reads_all, reads_all && counts ? PASS_NS : BRIEF_PASS_NS);
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++) {
        if (item->state == SURPLUS_UNANSWERED)
            continue;
        bool may_be_pending = search->kind == SURPLUS_UNDELETED &&
                              item->read_ns < item->operation->return_ns + USUAL_LAG_NS;
        bool is_suspect = counts && item->state == SURPLUS_WRONG;
        item->was_answered = true;
        item->was_wrong |= item->state != SURPLUS_RIGHT && !may_be_pending;
        if (is_suspect != item->is_suspect)
            *hash_table_at(&get_notes(search)->since_ns, item->operation->value, 0) =
                is_suspect ? (int64_t)item->read_ns : 0;
        item->is_suspect = is_suspect;
    }
}

/* Returns the earliest item that has been wrong for long enough, or NULL. */
static const struct surplus_item *find_lasting(const struct surplus_search *search)
{
    const struct surplus_item *first = NULL;
    for (const struct surplus_item *item = search->items;
         item && item < search->items + search->count; item++) {
        bool lasts = item->is_suspect && item->state == SURPLUS_WRONG &&
                     item->read_ns >= find_due_ns(search, item);
        if (lasts && (!first || item->operation < first->operation))
            first = item;
    }
    return first;
}

static bool awaits_suspect(const struct surplus_search *search)
{
    uint64_t now_ns = audit_now_ns(search->audit);
    for (size_t i = 0; i < search->count; i++)
        if (search->items[i].is_suspect &&
            now_ns < find_due_ns(search, &search->items[i]) + SILENCE_NS)
            return true;
    return false;
}

/* Returns false if the audit has to end. A spot check has no findings. */
static bool pause_until(struct audit *audit, uint64_t until_ns, const char *reason)
{
    if (audit->findings)
        while (audit_pause(audit, until_ns, 0, reason))
            continue;
    else if (!audit->is_interrupted)
        audit->is_interrupted =
            audit->setup.operations->wait(audit->setup.context, until_ns, reason) < 0;
    return !audit->is_interrupted && !audit->has_given_up;
}

static void await_suspects(struct surplus_search *search)
{
    struct audit *audit = search->audit;
    struct text reason = {0};
    text_append(&reason, "%s, and get %g s to go away",
                search->kind == SURPLUS_DUPLICATE ? "values appear more than once"
                                                  : "deleted keys are still there",
                (double)find_patience_ns(search) / (double)NS_PER_S);
    while (!find_lasting(search) && awaits_suspect(search) &&
           pause_until(audit, audit_now_ns(audit) + SUSPECT_ROUND_NS, reason.data))
        read_items(search, false);
    text_free(&reason);
}

static uint64_t find_interruption(const struct surplus_search *search,
                                  const struct surplus_item *item)
{
    const struct audit_setup *setup = &search->audit->setup;
    return origins_find_interruption(setup->periods, setup->period_count, item->operation);
}

/* A fault that replays old requests also repeats those that earlier faults have met. The oldest
 * wrong item has then met none. */
static bool shows_replay(const struct surplus_search *search)
{
    const struct surplus_item *oldest = NULL;
    for (const struct surplus_item *item = search->items;
         item && item < search->items + search->count; item++)
        if (item->was_wrong && (!oldest || item->operation < oldest->operation))
            oldest = item;
    return oldest && !find_interruption(search, oldest);
}

/* Once one suspect has lasted, all others that are still wrong count with it. */
static struct check_surplus count_items(const struct surplus_search *search)
{
    struct check_surplus found = {0};
    const struct audit_setup *setup = &search->audit->setup;
    bool has_finding = find_lasting(search) != NULL, is_replay = shows_replay(search);
    for (const struct surplus_item *item = search->items;
         item && item < search->items + search->count; item++) {
        bool lasts = has_finding && item->is_suspect && item->state == SURPLUS_WRONG;
        found.checked += item->was_answered && (item->is_recent || item->was_wrong);
        struct check_origins *origins = NULL;
        if (lasts) {
            found.lasting++;
            origins = &found.lasting_origins;
        } else if (item->is_suspect) {
            found.open++;
        } else if (item->was_wrong &&
                   hash_table_add(&get_notes(search)->counted, item->operation->value, 1) == 1) {
            found.passing++;
            origins = &found.passing_origins;
        }
        uint64_t fault_ns = origins && !is_replay ? find_interruption(search, item) : 0;
        if (fault_ns)
            origins_add(origins, setup->periods, setup->period_count, fault_ns);
    }
    return found;
}

static void describe_duplicate(const struct surplus_search *search, const struct surplus_item *item,
                               struct text *out)
{
    const struct audit *audit = search->audit;
    text_append(out,
                "values appeared more than once: the read returned %" PRId64 " (key %s) %zu times",
                item->operation->value, item->operation->key, item->copies);
    if (search->usual_copies > 1)
        text_append(out, " instead of %zu", search->usual_copies);
    text_append(out, "; it was sent to %s at %.2f s", item->operation->node,
                audit_time_s(audit, item->written_ns));
    if (item->attempts > 1)
        text_append(out, ", and repeated after a failure");
    else
        text_append(out, ", and never again");
}

static void describe_delete(const struct surplus_search *search, const struct surplus_item *item,
                            struct text *out)
{
    const struct audit *audit = search->audit;
    text_append(out,
                "acknowledged deletes were undone: %s deleted %s at %.2f s, but %s still returned "
                "its value %" PRId64 " after a wait of %g s",
                item->operation->node, item->operation->key,
                audit_time_s(audit, item->operation->return_ns),
                audit_reader_name(audit, item->node), item->operation->value,
                (double)find_patience_ns(search) / (double)NS_PER_S);
}

static void report(const struct surplus_search *search)
{
    struct check_surplus *found = &search->audit->findings->keys.surplus[search->kind];
    const struct surplus_item *first = find_lasting(search);
    bool are_duplicates = search->kind == SURPLUS_DUPLICATE;
    struct text summary = {0};
    *found = count_items(search);
    if (!first)
        return;
    found->node = first->node;
    found->copies = first->copies;
    found->read_ns = first->read_ns;
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++)
        if (item->is_suspect && item->state == SURPLUS_WRONG && item->operation >= first->operation)
            *(are_duplicates ? &item->operation->is_duplicated : &item->operation->is_undone) =
                true;
    text_append(&summary, "%zu of %zu ", found->lasting, found->checked);
    (are_duplicates ? describe_duplicate : describe_delete)(search, first, &summary);
    snprintf(found->summary, sizeof(found->summary), "%s", summary.data);
    text_free(&summary);
}

static void read_and_await(struct surplus_search *searches)
{
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        if (searches[kind].count)
            read_items(&searches[kind], true);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        await_suspects(&searches[kind]);
}

static bool needs_watch(const struct audit *audit, const struct surplus_search *searches)
{
    bool is_needed = false;
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        if (find_lasting(&searches[kind]))
            return false;
        is_needed |= searches[kind].count && is_forbidden(audit, kind);
    }
    return is_needed && !audit->findings->keys.lost && !audit->findings->outage[0];
}

/* A read with {key} takes a request for each item, so it is sent only at the end. */
static void watch(struct audit *audit, struct surplus_search *searches)
{
    uint64_t end_ns = audit_find_watch_end_ns(audit);
    struct text reason = {0};
    text_append(&reason, "an interrupted job may still run again, up to %g s after the fault",
                (double)audit->experiment->audit.watch_ns / (double)NS_PER_S);
    while (audit_now_ns(audit) < end_ns && needs_watch(audit, searches)) {
        uint64_t until_ns = end_ns;
        if (keys_are_listed(audit->experiment))
            until_ns = min_uint64(end_ns, audit_now_ns(audit) + WATCH_ROUND_NS);
        if (!pause_until(audit, until_ns, reason.data))
            break;
        read_and_await(searches);
    }
    text_free(&reason);
}

static void begin_searches(struct audit *audit, uint64_t from_ns, struct surplus_search *searches)
{
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++)
        searches[kind] = is_wanted(audit, kind)
                             ? surplus_begin(audit, kind, from_ns)
                             : (struct surplus_search){.audit = audit, .kind = kind};
}

void audit_surplus(struct audit *audit)
{
    struct surplus_search searches[SURPLUS_KINDS];
    uint64_t began_ns = audit_now_ns(audit);
    begin_searches(audit, 0, searches);
    read_and_await(searches);
    watch(audit, searches);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++) {
        report(&searches[kind]);
        free(searches[kind].items);
    }
    audit->deadline_ns += audit_now_ns(audit) - began_ns;
}

/* If writes are missing, the final audit follows at once, and its waits serve for both. */
int audit_spot_check_surplus(const struct audit_setup *setup, uint64_t from_ns,
                             struct audit_spot_check *result)
{
    struct audit audit = keys_prepare_audit(setup);
    struct surplus_search searches[SURPLUS_KINDS];
    begin_searches(&audit, from_ns, searches);
    for (size_t kind = 0; result->missing && kind < SURPLUS_KINDS; kind++)
        if (searches[kind].count)
            read_items(&searches[kind], true);
    if (!result->missing)
        read_and_await(searches);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++) {
        result->surplus[kind] = count_items(&searches[kind]);
        free(searches[kind].items);
    }
    return audit.is_interrupted ? -ECANCELED : 0;
}

size_t audit_count_usual_copies(const struct audit_setup *setup)
{
    struct audit audit = keys_prepare_audit(setup);
    size_t most = 0;
    if (audit.experiment->workload.is_queue)
        return 1;
    if (!is_wanted(&audit, SURPLUS_DUPLICATE))
        return 0;
    struct surplus_search search = surplus_begin(&audit, SURPLUS_DUPLICATE, 0);
    surplus_read(&search, true, BRIEF_PASS_NS / 2);
    for (size_t i = 0; i < search.count; i++)
        if (!search.items[i].is_troubled)
            most = max_uint64(most, search.items[i].copies);
    free(search.items);
    return most;
}
