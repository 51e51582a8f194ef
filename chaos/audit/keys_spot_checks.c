/* Reads the writes of `unique-keys` back during the load: before the first fault, and after each
 * one. These checks write nothing, so they cannot confirm a loss as keys.c does. */
#include <errno.h>
#include <stdlib.h>

#include "chaos/audit/anomalies.h"
#include "chaos/audit/patience.h"
#include "chaos/experiment/type.h"
#include "proxy/base/sorted.h"

struct spot_wait {
    struct keys_search *search;
    uint64_t limit_ns;
    size_t looks;
    struct error reason;
};

static struct audit_look look_for_primaries(struct audit *audit, void *context)
{
    struct spot_wait *wait = context;
    node_set leaders;
    wait->looks++;
    if (audit_find_leaders(audit, &leaders, &wait->reason) || node_set_count(leaders) < 2)
        return audit_done();
    return audit_pending(wait->limit_ns, wait->reason.message);
}

/* A deposed primary keeps its doomed writes until it has been demoted, and has copied the data of
 * its successor. That takes Redis about 15 s. Returns whether there were several primaries. */
static bool await_demotion(struct keys_search *search)
{
    const struct audit *audit = search->audit;
    struct spot_wait wait = {.limit_ns = audit_now_ns(audit) + TIMES_SETTLE_NS};
    if (system_type_of(audit->experiment->cluster.system)->has_standbys)
        keys_await(search, look_for_primaries, &wait);
    return wait.looks > 1;
}

static void count_new_anomalies(const struct keys_search *search, struct audit_spot_check *result)
{
    size_t *counts = result->anomalies;
    struct audit_notes *notes = search->audit->setup.notes;
    struct check_anomaly anomalies[ANOMALY_KINDS] = {0};
    anomalies_find(search, anomalies);
    for (size_t i = 0; notes && i < ANOMALY_KINDS; i++) {
        if (anomalies[i].count > notes->reported[i])
            counts[i] = anomalies[i].count - notes->reported[i];
        notes->reported[i] += counts[i];
        result->origins[i] = anomalies[i].origins;
    }
}

static struct audit_look look_for_recent_writes(struct audit *audit, void *context)
{
    struct spot_wait *wait = context;
    struct keys_search *search = wait->search;
    do
        keys_read_pending(search, KEYS_ROUND_NS / 2);
    while (keys_count_pending(search) == keys_count(search, KEYS_UNREAD) &&
           keys_count_pending(search) && !keys_must_stop(search));
    if (!keys_count_pending(search))
        return audit_done();
    uint64_t patience_ns = patience_find_ns(search);
    bool is_patient = audit->setup.awaits_settling || patience_is_needed(search);
    if (!is_patient)
        patience_ns = min_uint64(patience_ns, TIMES_STALL_NS);
    wait->reason = keys_describe_wait(KEYS_MISSING_WRITES, "reappear", patience_ns);
    struct audit_look seen = {.state = AUDIT_WRONG,
                              .finding = EXPECT_LOST,
                              .changed_ns = search->found_ns,
                              .patience_ns = keys_allow_latency_ns(audit, patience_ns),
                              .reason = is_patient ? wait->reason.message
                                                   : KEYS_MISSING_WRITES ", and may be lost"};
    if (!keys_count(search, KEYS_MISSING)) {
        seen.state = AUDIT_PENDING;
        seen.reason = "Sever is reading the writes back";
    }
    /* A long wait must not keep the processors busy. */
    if (patience_is_needed(search) && audit_now_ns(audit) > search->found_ns + TIMES_STALL_NS)
        seen.interval_ns = KEYS_ROUND_NS;
    return seen;
}

static void read_recent_writes(struct keys_search *search)
{
    uint64_t began_ns = audit_now_ns(search->audit);
    keys_await(search, look_for_recent_writes, &(struct spot_wait){.search = search});
    patience_note_wait(search, began_ns);
}

int audit_spot_check(const struct audit_setup *setup, uint64_t from_ns,
                     struct audit_spot_check *result)
{
    struct audit audit = keys_prepare_audit(setup);
    struct keys_search search = keys_begin(&audit, from_ns);
    search.is_spot_check = true;
    search.count = keys_limit_reads(setup, search.count); /* They are shuffled. */
    keys_await_agreement(&search, await_demotion(&search) ? TIMES_SETTLE_NS : TIMES_SETTLE_NS / 2);
    search.found_ns = audit_now_ns(&audit);
    read_recent_writes(&search);
    size_t unread = keys_count(&search, KEYS_UNREAD);
    *result = (struct audit_spot_check){.checked = search.count - unread,
                                        .missing = keys_count_pending(&search) - unread,
                                        .lagging = search.stale};
    count_new_anomalies(&search, result);
    bool compares = audit.experiment->cluster.client.calibrates ||
                    experiment_expects(audit.experiment, EXPECT_AGREEMENT);
    if (!keys_count_pending(&search) && compares) {
        struct keys_copies copies = keys_compare_copies(
            &search, (struct keys_sample){KEYS_BRIEF_SAMPLE, from_ns, TIMES_SILENCE_NS});
        result->has_converged = copies.are_complete;
        result->lacking = copies.gap ? node_set_of(copies.node) : 0;
        if (copies.gap)
            keys_note_suspect(&search, copies.gap);
    }
    keys_end(&search);
    return audit.is_interrupted ? -ECANCELED : 0;
}

static int compare_ages(const void *left, const void *right)
{
    const struct keys_write *a = left, *b = right;
    return COMPARE(b->operation->invoke_ns, a->operation->invoke_ns);
}

/* Keeps the oldest writes that were certainly acknowledged, and puts the very oldest last. */
static void select_first_writes(struct keys_search *search)
{
    enum { FIRST_WRITES = 50 };
    size_t wanted = keys_count_affordable(search->audit, FIRST_WRITES), count = 0;
    qsort(search->writes, search->count, sizeof(*search->writes), compare_ages);
    for (size_t i = 0; i < search->count; i++)
        if (i + wanted >= search->count && !search->writes[i].operation->is_doubtful &&
            search->writes[i].overwrite != KEYS_MUST_APPEAR)
            search->writes[count++] = search->writes[i];
    search->count = count;
}

/* A single failed read shows no delay, so the first round does not count. */
static void note_delay(const struct keys_search *search)
{
    struct audit_notes *notes = search->audit->setup.notes;
    for (size_t i = 0; notes && i < search->count; i++) {
        const struct keys_write *write = &search->writes[i];
        if (write->state == KEYS_MISSING && write->missed_ns > write->operation->return_ns)
            notes->delay_ns =
                max_uint64(notes->delay_ns, write->missed_ns - write->operation->return_ns);
    }
}

static struct audit_look look_for_first_writes(struct audit *audit, void *context)
{
    struct spot_wait *wait = context;
    struct keys_search *search = wait->search;
    keys_read_pending(search, TIMES_SERIES_NS);
    if (wait->looks++)
        note_delay(search);
    if (!keys_count(search, KEYS_MISSING))
        return audit_done();
    uint64_t settle_ns = audit->experiment->audit.settle_ns;
    wait->reason = keys_describe_wait("writes are missing before any fault", "appear", settle_ns);
    return (struct audit_look){.state = AUDIT_PENDING,
                               .changed_ns = search->found_ns,
                               .patience_ns = settle_ns,
                               .reason = wait->reason.message};
}

bool audit_misses_first_writes(const struct audit_setup *setup)
{
    struct audit audit = keys_prepare_audit(setup);
    struct keys_search search = keys_begin(&audit, 0);
    search.is_spot_check = true;
    search.found_ns = audit_now_ns(&audit);
    select_first_writes(&search);
    keys_await(&search, look_for_first_writes, &(struct spot_wait){.search = &search});
    bool misses = keys_count(&search, KEYS_MISSING) > 0;
    keys_end(&search);
    return misses;
}
