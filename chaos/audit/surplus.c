/* Decides which wrong items of a search count.
 *
 * Theory of operation
 *
 * A wrong read that later becomes right is only behaviour. If an expectation forbids it, the search
 * therefore reads the suspects again, until they are right or one has been wrong for long enough.
 * The type says how long that is.
 *
 * The notes keep the time since which each suspect has been wrong, so the final audit need not
 * repeat the wait of a spot check. Without a finding, it goes on until its `watch` is over. */
#include "chaos/audit/surplus.h"

#include <errno.h>
#include <stdio.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

constexpr uint64_t ROUND_NS = 2 * NS_PER_S; /* The watch pauses, and a round reads, this long. */
constexpr uint64_t SUSPECT_INTERVAL_NS = 500 * NS_PER_MS;

static bool is_forbidden(const struct surplus_search *search)
{
    return experiment_expects(search->audit->experiment, search->type->expectation);
}

/* Returns NULL unless the audit can search for this kind. */
static const struct surplus_type *find_type(const struct audit *audit, enum check_surplus_kind kind)
{
    bool can_search = audit->experiment->cluster.client.calibrates && audit->setup.notes;
    return can_search ? audit->setup.stages.surplus[kind] : nullptr;
}

static struct audit_surplus_notes *get_notes(const struct surplus_search *search)
{
    return &search->audit->setup.notes->surplus[search->type->kind];
}

/* Returns since when the suspect has been wrong. */
static uint64_t find_since_ns(const struct surplus_search *search, const struct surplus_item *item)
{
    return (uint64_t)hash_table_get(&get_notes(search)->since_ns, item->operation->value, 0);
}

static void read_items(struct surplus_search *search, bool reads_all)
{
    bool counts = is_forbidden(search);
    surplus_read(search, reads_all, reads_all && counts ? TIMES_PASS_NS : ROUND_NS);
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++) {
        if (item->state == SURPLUS_UNANSWERED)
            continue;
        bool may_be_pending = search->type->lag_ns &&
                              item->read_ns < item->operation->return_ns + search->type->lag_ns;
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
        bool lasts = search->has_lasted && item->is_suspect && item->state == SURPLUS_WRONG &&
                     item->read_ns >= find_since_ns(search, item) + search->lasted_ns;
        if (lasts && (!first || item->operation < first->operation))
            first = item;
    }
    return first;
}

struct suspects {
    struct surplus_search *search;
    bool may_wait, has_looked;
    uint64_t wrong_ns; /* A suspect has been seen to be wrong for this long. */
    struct error reason;
};

/* The first look uses the reads that have found the suspects. The one that has been wrong for
 * longest decides, and one that gets no answer has some more time for that. */
static struct audit_look look_at_suspects(struct audit *audit, void *context)
{
    struct suspects *self = context;
    struct surplus_search *search = self->search;
    struct audit_look seen = {
        .interval_ns = SUSPECT_INTERVAL_NS, .reason = self->reason.message, .explains_time = true};
    uint64_t patience_ns = search->type->find_patience_ns(search->audit->experiment);
    if (self->has_looked)
        read_items(search, false);
    self->has_looked = true;
    self->wrong_ns = 0;
    for (size_t i = 0; i < search->count; i++) {
        const struct surplus_item *item = &search->items[i];
        if (!item->is_suspect)
            continue;
        uint64_t since_ns = find_since_ns(search, item);
        seen.limit_ns = max_uint64(seen.limit_ns, since_ns + patience_ns + TIMES_SILENCE_NS);
        seen.state = seen.state == AUDIT_DONE ? AUDIT_PENDING : seen.state;
        if (item->state != SURPLUS_WRONG || item->read_ns - since_ns < self->wrong_ns)
            continue;
        self->wrong_ns = item->read_ns - since_ns;
        seen.state = AUDIT_WRONG;
        seen.finding = search->type->expectation;
        seen.changed_ns = since_ns;
        seen.patience_ns = patience_ns;
        seen.seen_ns = item->read_ns;
    }
    if (!self->may_wait)
        seen.limit_ns = audit_now_ns(audit);
    return seen;
}

static void judge_suspects(struct surplus_search *search, bool may_wait)
{
    struct suspects suspects = {.search = search, .may_wait = may_wait};
    uint64_t patience_ns = search->type->find_patience_ns(search->audit->experiment);
    error_set(&suspects.reason, -EAGAIN, "%s, and get %g s to go away", search->type->activity,
              (double)patience_ns / (double)NS_PER_S);
    search->has_lasted = audit_await(search->audit, look_at_suspects, &suspects) == AUDIT_STABLE;
    search->lasted_ns = min_uint64(suspects.wrong_ns, patience_ns);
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

static void report(const struct surplus_search *search, struct check_surplus *found)
{
    const struct surplus_item *first = find_lasting(search);
    struct text summary = {0};
    *found = count_items(search);
    if (!first)
        return;
    found->node = first->node;
    found->copies = first->copies;
    found->read_ns = first->read_ns;
    found->sent = first->sent;
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++)
        if (item->is_suspect && item->state == SURPLUS_WRONG && item->operation >= first->operation)
            search->type->mark(item->operation);
    text_append(&summary, "%zu of %zu ", found->lasting, found->checked);
    search->type->describe(search, first, &summary);
    snprintf(found->summary, sizeof(found->summary), "%s", summary.data);
    text_free(&summary);
}

static void read_and_judge(struct surplus_search *searches, bool may_wait)
{
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        if (searches[kind].count)
            read_items(&searches[kind], true);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        if (searches[kind].count)
            judge_suspects(&searches[kind], may_wait);
}

static bool needs_watch(const struct audit *audit, const struct surplus_search *searches)
{
    bool is_needed = false;
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        if (find_lasting(&searches[kind]))
            return false;
        is_needed |= searches[kind].count && is_forbidden(&searches[kind]);
    }
    return is_needed && !audit->findings->keys.lost && !audit->findings->outage[0];
}

struct watch {
    struct surplus_search searches[SURPLUS_KINDS];
    struct error reason;
};

/* A read with {key} takes a request for each item, so it is repeated only at the end. */
static struct audit_look look_for_surplus(struct audit *audit, void *context)
{
    struct watch *watch = context;
    uint64_t end_ns = audit_find_watch_end_ns(audit);
    read_and_judge(watch->searches, true);
    uint64_t now_ns = audit_now_ns(audit);
    if (now_ns >= end_ns || !needs_watch(audit, watch->searches))
        return audit_done();
    error_set(&watch->reason, -EAGAIN,
              "an interrupted job may still run again, up to %g s after the fault",
              (double)audit->experiment->audit.watch_ns / (double)NS_PER_S);
    return (struct audit_look){.state = AUDIT_PENDING,
                               .limit_ns = end_ns,
                               .interval_ns =
                                   keys_are_listed(audit->experiment) ? ROUND_NS : end_ns - now_ns,
                               .reason = watch->reason.message,
                               .explains_time = true};
}

static void begin_searches(struct audit *audit, uint64_t from_ns, struct surplus_search *searches)
{
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        const struct surplus_type *type = find_type(audit, kind);
        searches[kind] = type && type->is_wanted(audit) ? surplus_begin(audit, type, from_ns)
                                                        : (struct surplus_search){.audit = audit};
    }
}

void audit_surplus(struct audit *audit)
{
    struct watch watch = {0};
    uint64_t began_ns = audit_now_ns(audit);
    begin_searches(audit, 0, watch.searches);
    audit_await(audit, look_for_surplus, &watch);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++) {
        report(&watch.searches[kind], &audit->findings->keys.surplus[kind]);
        free(watch.searches[kind].items);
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
    read_and_judge(searches, !result->missing);
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++) {
        result->surplus[kind] = count_items(&searches[kind]);
        free(searches[kind].items);
    }
    return audit.is_interrupted ? -ECANCELED : 0;
}

void audit_prepare_surplus(const struct audit_setup *setup)
{
    struct audit audit = keys_prepare_audit(setup);
    for (enum check_surplus_kind kind = 0; kind < SURPLUS_KINDS; kind++) {
        const struct surplus_type *type = find_type(&audit, kind);
        if (type && type->prepare)
            type->prepare(&audit, type);
    }
}
