/* Decides which acknowledged writes of the workload `unique-keys` are lost.
 *
 * Theory of operation
 *
 * To many clients, an absent key looks like an error, so a failed read proves nothing by itself.
 * The audit therefore writes and reads new keys, the canaries, to see whether the store serves.
 *
 * 1. It waits until the nodes agree, because a deposed leader returns writes that it will discard.
 * 2. It reads each write until some node returns it. For a healthy store, that is all.
 * 3. If writes are missing, twenty canaries in a row begin a quiet period. The search goes on, with
 *    further canaries. The period starts again if a write appears or a canary fails.
 * 4. Once that period has lasted for `settle`, it reads the missing writes again between two more
 *    sets of twenty canaries. It also writes and reads one missing key, because the canaries may
 *    all have avoided a shard that is down. The writes that were missed in the quiet period are
 *    then lost.
 * 5. If a node that took no part in the agreement has returned writes, it repeats these steps once
 *    for the writes that it has found.
 *
 * An overwrite is missing if the nodes return only the value before it (keys_overwrites.c). Nodes
 * that do not agree may have a split brain (keys_split.c), and canaries that are acknowledged but
 * never returned may be dropped writes (keys_dropped.c). A write that may add to its key is never
 * sent twice (keys_additions.c).
 *
 * A doubtful write is searched for too. If it is missing, it remains undecided, because its
 * response may have been a refusal. Any other ending leaves all missing writes undecided. The time
 * in which the store serves does not count towards the audit's time limit, so that a loss does not
 * look like an outage too. */
#include "chaos/audit/keys.h"

#include <errno.h>
#include <stdio.h>

#include "chaos/audit/anomalies.h"
#include "chaos/audit/patience.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/minmax.h"

enum { CANARIES_PER_ROUND = 3, WITNESSES = 4 };

enum ending : uint8_t {
    ENDING_ALL_RETURNED,
    ENDING_CONFIRMED,
    ENDING_DROPPED,
    ENDING_NO_SERVICE,
    ENDING_UNSETTLED
};

struct inquiry {
    struct keys_search search;
    uint64_t within_ns;  /* the time that the store gets to serve again */
    uint64_t quiet_ns;   /* the time that missing writes get to reappear */
    uint64_t served_ns;  /* All canaries have succeeded since this time, or it is HISTORY_NEVER. */
    unsigned witness;    /* This is the last canary with which the quiet period began. */
    bool has_dead_key;   /* A missing key could not be written and read in time. */
    bool has_early_loss; /* A loss was confirmed during the wait for a split brain. */
    enum ending ending;  /* how the latest search has ended */
    struct error reason;
};

static uint64_t find_canary_limit_ns(const struct audit *audit)
{
    return keys_allow_latency_ns(audit, TIMES_STALL_NS) + patience_find_delay_ns(audit);
}

static uint64_t quiet_since_ns(const struct inquiry *inquiry)
{
    return max_uint64(inquiry->served_ns, inquiry->search.found_ns);
}

static bool check_service(struct inquiry *inquiry, unsigned canaries)
{
    struct audit *audit = inquiry->search.audit;
    bool was_serving = inquiry->served_ns != HISTORY_NEVER;
    if (!keys_try_canaries(&inquiry->search, was_serving ? canaries : KEYS_CANARIES,
                           find_canary_limit_ns(audit))) {
        inquiry->served_ns = HISTORY_NEVER;
        return false;
    }
    if (was_serving) {
        audit->deadline_ns =
            max_uint64(audit->deadline_ns, audit_now_ns(audit) + inquiry->within_ns);
    } else {
        inquiry->served_ns = audit_now_ns(audit);
        inquiry->witness = UNIQUE_KEYS_LAST_KEY + audit->taken_keys;
    }
    return true;
}

/* Returns how long the quiet period must last, or 0 if no write has been missed in it. A slow
 * client gets some more time to try all missing writes. */
static uint64_t find_quiet_period_ns(const struct inquiry *inquiry)
{
    const struct keys_search *search = &inquiry->search;
    size_t missed = 0;
    for (size_t i = 0; i < search->count; i++)
        missed += search->writes[i].missed_ns >= quiet_since_ns(inquiry);
    uint64_t extra_ns =
        missed == keys_count_pending(search) ? 0 : min_uint64(inquiry->quiet_ns, TIMES_SETTLE_NS);
    return missed ? patience_find_rest_ns(search, inquiry->quiet_ns, TIMES_STALL_NS) + extra_ns : 0;
}

/* The new value destroys the evidence about this write, in case its shard has just returned. */
static bool check_missing_key(struct inquiry *inquiry, struct keys_write *write)
{
    struct keys_search *search = &inquiry->search;
    if (search->has_read_rewrite)
        return true;
    keys_note_answers(search, history_key_number(write->operation->key));
    uint64_t found_ns = search->found_ns, began_ns = audit_now_ns(search->audit);
    inquiry->has_dead_key = !keys_rewrite(search, write);
    if (!search->has_read_rewrite)
        return false;
    bool was_prompt = audit_now_ns(search->audit) < began_ns + find_canary_limit_ns(search->audit);
    keys_read_pending(search, KEYS_ROUND_NS);
    if (was_prompt && search->found_ns == found_ns)
        return true;
    *write = (struct keys_write){.operation = write->operation, .state = KEYS_REWRITTEN};
    search->has_read_rewrite = false;
    return false;
}

static bool confirm_loss(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    uint64_t found_ns = search->found_ns, began_ns = audit_now_ns(search->audit);
    if (!check_service(inquiry, KEYS_CANARIES))
        return false;
    search->next = 0;
    keys_read_pending(search, TIMES_SERIES_NS);
    if (search->found_ns != found_ns || !check_service(inquiry, KEYS_CANARIES))
        return false;
    for (size_t i = 0; i < search->count; i++)
        if (search->writes[i].missed_ns >= began_ns)
            return check_missing_key(inquiry, &search->writes[i]);
    return false;
}

/* Only an expectation about lost writes is worth the wait for a split brain or dropped writes. */
static bool counts_losses(const struct audit *audit)
{
    return experiment_expects(audit->experiment, EXPECT_LOST);
}

/* A time limit that the experiment states also applies to writes that become visible late. */
static bool confirm_dropping(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    const struct experiment_audit *limits = &search->audit->experiment->audit;
    uint64_t began_ns = audit_now_ns(search->audit);
    uint64_t quiet_ns = max_uint64(limits->settle_ns, limits->catch_up_ns);
    if (limits->states_limit)
        quiet_ns = max_uint64(quiet_ns, limits->within_ns);
    if (search->has_refused || !counts_losses(search->audit) ||
        !keys_are_dropped(search, patience_find_rest_ns(search, quiet_ns, TIMES_SETTLE_NS)))
        return false;
    uint64_t reappeared = search->reappeared;
    keys_read_pending(search, TIMES_SERIES_NS);
    if (search->reappeared != reappeared)
        return false;
    inquiry->served_ns = search->found_ns = began_ns;
    inquiry->quiet_ns = quiet_ns;
    return true;
}

/* The search may exceed the audit's time limit, because the quiet period may start again. */
static uint64_t find_search_end_ns(const struct inquiry *inquiry)
{
    return inquiry->search.advanced_ns + inquiry->within_ns +
           times_unsettled_ns(max_uint64(inquiry->quiet_ns, TIMES_SETTLE_NS));
}

/* A key that cannot be written again ends the search too, as an outage. */
static bool conclude_search(struct audit *audit, void *context)
{
    struct inquiry *inquiry = context;
    (void)audit;
    if (confirm_loss(inquiry))
        inquiry->ending = ENDING_CONFIRMED;
    else if (inquiry->has_dead_key)
        inquiry->ending = ENDING_NO_SERVICE;
    return inquiry->ending != ENDING_UNSETTLED;
}

/* The message names the quiet period only during its first run, and then the end of the search. */
static struct audit_look describe_search(struct inquiry *inquiry)
{
    const struct audit *audit = inquiry->search.audit;
    struct audit_look seen = audit_pending(find_search_end_ns(inquiry), KEYS_MISSING_WRITES
                                           ", but their loss is not certain yet");
    seen.patience_ns = find_quiet_period_ns(inquiry);
    if (seen.patience_ns) {
        seen.state = audit->setup.only_warns ? AUDIT_PENDING : AUDIT_WRONG;
        seen.finding = EXPECT_LOST;
        seen.changed_ns = quiet_since_ns(inquiry);
        seen.confirm = conclude_search;
    }
    seen.explains_time = audit->setup.only_warns ||
                         audit_now_ns(audit) < inquiry->search.advanced_ns + inquiry->quiet_ns;
    inquiry->reason = keys_describe_wait(KEYS_MISSING_WRITES, "reappear", inquiry->quiet_ns);
    if (seen.explains_time)
        seen.reason = audit->setup.only_warns ? KEYS_MISSING_WRITES : inquiry->reason.message;
    return seen;
}

static struct audit_look end_search(struct inquiry *inquiry, enum ending ending)
{
    inquiry->ending = ending;
    return audit_done();
}

/* Reads until a write is missed or none is left. Returns when the last round began. */
static uint64_t read_until_miss(struct keys_search *search)
{
    struct audit *audit = search->audit;
    for (;;) {
        uint64_t round_ns = audit_now_ns(audit);
        keys_read_pending(search, KEYS_ROUND_NS);
        if (keys_count_pending(search) > keys_count(search, KEYS_UNREAD))
            return round_ns;
        audit->deadline_ns += audit_now_ns(audit) - round_ns;
        if (!keys_count_pending(search) || keys_must_stop(search))
            return round_ns;
    }
}

static struct audit_look look_for_writes(struct audit *audit, void *context)
{
    struct inquiry *inquiry = context;
    struct keys_search *search = &inquiry->search;
    if (keys_must_stop(search))
        return audit_done();
    uint64_t round_ns = read_until_miss(search);
    if (!keys_count_pending(search))
        return end_search(inquiry, ENDING_ALL_RETURNED);
    if (keys_count_pending(search) == keys_count(search, KEYS_UNREAD))
        return audit_done();
    if (!audit->setup.only_warns)
        inquiry->quiet_ns = patience_find_ns(search);
    bool serves = check_service(inquiry, CANARIES_PER_ROUND);
    if (!serves && confirm_dropping(inquiry))
        return end_search(inquiry, ENDING_DROPPED);
    patience_allow_backlog(search);
    if (inquiry->has_dead_key || (!serves && audit_now_ns(audit) >= audit->deadline_ns))
        return end_search(inquiry, ENDING_NO_SERVICE);
    struct audit_look seen = describe_search(inquiry);
    uint64_t took_ns = audit_now_ns(audit) - round_ns; /* A long round needs hardly any pause. */
    seen.longest_pause_ns = KEYS_ROUND_NS - min_uint64(took_ns, KEYS_ROUND_NS - NS_PER_MS);
    return seen;
}

static enum ending search_writes(struct inquiry *inquiry)
{
    inquiry->search.advanced_ns = audit_now_ns(inquiry->search.audit);
    inquiry->ending = ENDING_UNSETTLED;
    keys_await(&inquiry->search, look_for_writes, inquiry);
    return inquiry->ending;
}

static void search_early(void *context)
{
    struct inquiry *inquiry = context;
    struct audit *audit = inquiry->search.audit;
    uint64_t deadline_ns = audit->deadline_ns;
    inquiry->has_early_loss = search_writes(inquiry) == ENDING_CONFIRMED;
    if (audit->deadline_ns > deadline_ns) /* The caller adds the whole wait. */
        audit->deadline_ns = deadline_ns;
    inquiry->has_dead_key = false;
}

/* Nodes that stay apart will never agree, so the early search stands unless a write appears. */
static bool keeps_early_loss(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    uint64_t found_ns = search->found_ns;
    if (!inquiry->has_early_loss || !search->audit->findings->keys.split_off)
        return false;
    keys_read_pending(search, TIMES_SERIES_NS);
    return search->found_ns == found_ns;
}

/* A node that has started anew may lack the hot keys, and is then not even stale. If the keys are
 * listed, a search costs little, so it can share its wait with that for a split brain. */
static void await_agreement(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    const struct audit *audit = search->audit;
    uint64_t until_ns = audit_now_ns(audit) + times_agreement_ns(&audit->experiment->audit);
    keys_await_agreement(search, TIMES_STALL_NS);
    node_set apart = search->stale | (search->compared & ~search->updated);
    if (audit->experiment->workload.is_insert_only)
        apart |= audit->findings->baseline.writes & ~search->updated;
    if (audit->findings->keys.split_off ||
        (apart && counts_losses(audit) &&
         keys_find_split_brain(search, keys_are_listed(audit->experiment) ? search_early : NULL,
                               inquiry)))
        return;
    uint64_t now_ns = audit_now_ns(audit);
    if (search->stale)
        keys_await_agreement(search, max_uint64(until_ns, now_ns + TIMES_STALL_NS) - now_ns);
}

static enum ending search_after_agreement(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    struct audit *audit = search->audit;
    uint64_t began_ns = audit_now_ns(audit);
    await_agreement(inquiry);
    keys_await_replicas(search);
    if (search->compared)
        audit->deadline_ns += audit_now_ns(audit) - began_ns;
    if (keeps_early_loss(inquiry))
        return ENDING_CONFIRMED;
    inquiry->has_early_loss = false;
    for (size_t i = 0; i < search->count; i++)
        if (search->writes[i].state == KEYS_FOUND || search->writes[i].state == KEYS_DISPUTED)
            search->writes[i].state = KEYS_UNREAD;
    return search_writes(inquiry);
}

/* A shard may return its old keys, and still refuse new ones. */
static bool await_service(struct keys_search *search)
{
    uint64_t now_ns = audit_now_ns(search->audit);
    uint64_t until_ns =
        max_uint64(search->audit->deadline_ns, now_ns + find_canary_limit_ns(search->audit));
    return keys_try_canaries(search, KEYS_CANARIES, until_ns - now_ns);
}

/* ---- The findings ---------------------------------------------------------------------------- */

static bool may_have_copy_down(const struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    return (audit->down & ~experiment->cluster.unqueried) && !experiment->audit.is_replicated;
}

static bool may_have_been_consumed(const struct keys_search *search)
{
    return search->taken_unseen && keys_count(search, KEYS_MISSING) <= search->taken_unseen;
}

static bool is_loss(enum ending ending)
{
    return ending == ENDING_CONFIRMED || ending == ENDING_DROPPED;
}

static const char *explain_undecided(const struct inquiry *inquiry, enum ending ending)
{
    const struct keys_search *search = &inquiry->search;
    if (ending == ENDING_NO_SERVICE)
        return search->audit->running ? search->outage.message : "no node was running";
    if (keys_count(search, KEYS_REWRITTEN))
        return "a shard returned while Sever was overwriting one of its keys";
    if (ending == ENDING_ALL_RETURNED)
        return "the nodes did not agree, and only stale nodes returned them";
    if (may_have_copy_down(search->audit))
        return "a node that is down may have them";
    if (may_have_been_consumed(search))
        return "a read that failed or timed out may have taken them from the queue; if the read "
               "waits for a message, make it return at once";
    if (keys_count(search, KEYS_UNANSWERED))
        return "their reads got no response";
    if (is_loss(ending))
        return "the search ended when the loss was certain";
    return "the store had not settled; 'audit: {within: DURATION}' sets the time limit";
}

/* Marks the lost writes, and describes the time in which they were acknowledged. */
static void mark_lost(const struct inquiry *inquiry, enum ending ending, struct text *description)
{
    const struct keys_search *search = &inquiry->search;
    const struct audit *audit = search->audit;
    const struct history_operation *first = NULL;
    uint64_t last_ns = 0;
    size_t undone = 0;
    for (size_t i = 0; i < search->count; i++) {
        struct history_operation *write = search->writes[i].operation;
        if (write->is_doubtful || search->writes[i].missed_ns < quiet_since_ns(inquiry))
            continue;
        write->is_lost = true;
        audit->findings->keys.lost++;
        undone += search->writes[i].is_undone && search->writes[i].overwrite != KEYS_MUST_APPEAR;
        last_ns = max_uint64(last_ns, write->return_ns);
        if (!first || write->return_ns < first->return_ns)
            first = write;
    }
    if (!first)
        return;
    audit->findings->lacking = search->serving;
    audit->findings->violation_node = search->reader;
    audit->findings->lost_invoke_ns = first->invoke_ns;
    audit->findings->lost_return_ns = first->return_ns;
    text_append(description, ": no node returned them for %g s, while ",
                (double)inquiry->quiet_ns / (double)NS_PER_S);
    if (ending == ENDING_DROPPED)
        text_append(description,
                    "%s returned old keys, and acknowledged and dropped each new write",
                    audit_node_name(audit, search->writer));
    else
        text_append(description, "new keys could be written and read");
    text_append(description, "; they were acknowledged from %.2f s to %.2f s",
                audit_time_s(audit, first->return_ns), audit_time_s(audit, last_ns));
    if (undone)
        text_append(description, "; %zu %s undone, so that the older value came back", undone,
                    undone == 1 ? "overwrite was" : "overwrites were");
    patience_describe_stale_keys(search, description);
}

/* Counts and describes the doubtful writes that were not found. */
static size_t count_doubtful(const struct keys_search *search, struct text *description)
{
    const char *response = NULL;
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++) {
        const struct keys_write *write = &search->writes[i];
        if (write->operation->is_doubtful && write->state != KEYS_FOUND && count++ == 0)
            response = write->operation->reason;
    }
    if (count)
        text_append(description,
                    "%zu unconfirmed %s missing, with a response that may be a refusal: '%s'; "
                    "make all successes print the same, and refusals something else, as with 'curl "
                    "-f -o /dev/null'",
                    count, count == 1 ? "write is" : "writes are", response);
    return count;
}

static void count_writes(const struct inquiry *inquiry, enum ending ending)
{
    const struct keys_search *search = &inquiry->search;
    struct check_keys *keys = &search->audit->findings->keys;
    struct text loss = {0}, doubt = {0}, summary = {0};
    if (is_loss(ending) && !may_have_copy_down(search->audit) && !may_have_been_consumed(search))
        mark_lost(inquiry, ending, &loss);
    keys->is_audited = true;
    keys->doubtful = count_doubtful(search, &doubt);
    keys->acknowledged = search->count - keys->doubtful;
    keys->checked = keys_count(search, KEYS_FOUND) + keys->lost;
    size_t undecided = keys->acknowledged - keys->checked;
    if (keys->unsampled)
        text_append(&summary, "in a sample from %zu writes, ",
                    keys->acknowledged + keys->unsampled);
    if (keys->lost || !undecided)
        text_append(&summary, "%zu of %zu acknowledged writes were lost%s%s", keys->lost,
                    keys->checked, text_get(&loss), undecided ? "; " : "");
    if (undecided)
        text_append(&summary, "%zu of %zu acknowledged writes could not be checked, because %s",
                    undecided, keys->acknowledged, explain_undecided(inquiry, ending));
    bool has_only_doubts = keys->doubtful && !keys->lost && !undecided;
    snprintf(keys->summary, sizeof(keys->summary), "%s",
             text_get(has_only_doubts ? &doubt : &summary));
    text_free(&doubt);
    text_free(&loss);
    text_free(&summary);
}

static bool has_lost_oldest(const struct keys_search *search)
{
    const struct history_operation *oldest = search->writes->operation;
    for (size_t i = 1; i < search->count; i++)
        if (search->writes[i].operation->invoke_ns < oldest->invoke_ns)
            oldest = search->writes[i].operation;
    return oldest->is_lost;
}

/* A store whose keys expire or are evicted loses its oldest write. It also loses the first
 * canaries, which no fault has met, once it has taken as many new keys as it had kept. */
static bool loses_without_fault(struct inquiry *inquiry)
{
    struct keys_search *search = &inquiry->search;
    struct audit *audit = search->audit;
    uint64_t until_ns = audit_now_ns(audit) + TIMES_SERIES_NS;
    if (!audit->findings->keys.lost || !has_lost_oldest(search))
        return false;
    for (size_t left = keys_count(search, KEYS_FOUND); left && audit_now_ns(audit) < until_ns;
         left--)
        keys_write_new_key(search);
    for (unsigned i = 0; i < WITNESSES; i++)
        if (keys_find(search, inquiry->witness - i) != KEYS_MISSING)
            return false;
    if (!check_service(inquiry, CANARIES_PER_ROUND))
        return false;
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++) /* Only a new key shows service. */
        audit->readable_keys[node] = audit->readable_key;
    return true;
}

static void warn_of_reverted(const struct keys_search *search)
{
    struct check_audit *findings = search->audit->findings;
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++)
        count += search->writes[i].is_undone && search->writes[i].overwrite == KEYS_MAY_REVERT;
    if (count && !findings->warning[0])
        snprintf(findings->warning, sizeof(findings->warning),
                 "an older value won against %zu of the overwrites around a clock offset, as it "
                 "does in a store that orders writes by their timestamps",
                 count);
}

/* A loss fails an expectation about staleness only if no other one counts the losses. */
static void report_other_findings(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    struct check_audit *findings = audit->findings;
    const struct check_keys *keys = &findings->keys;
    keys_report_replicas(search);
    warn_of_reverted(search);
    if (experiment_expects(audit->experiment, EXPECT_LOST) || findings->found_garbage)
        return;
    if (keys->lost && expectation_any_examines(audit->experiment, INPUT_VALUES))
        snprintf(findings->violation, sizeof(findings->violation), "%s", keys->summary);
    else if (keys->lost || keys->doubtful || keys->checked < keys->acknowledged)
        snprintf(findings->warning, sizeof(findings->warning),
                 "%.360s; to make a loss a failure, expect 'no acknowledged write lost'",
                 keys->summary);
}

void audit_keys(struct audit *audit)
{
    const struct experiment_audit *options = &audit->experiment->audit;
    struct check_audit *findings = audit->findings;
    struct inquiry inquiry = {.search = keys_begin(audit, 0),
                              .within_ns = audit->deadline_ns - findings->began_ns,
                              .quiet_ns =
                                  audit->setup.only_warns ? TIMES_EFFECT_NS : options->settle_ns,
                              .served_ns = HISTORY_NEVER};
    struct keys_search *search = &inquiry.search;
    enum ending ending = search_after_agreement(&inquiry);
    bool is_decided = ending == ENDING_ALL_RETURNED || ending == ENDING_CONFIRMED;
    if (is_decided && !inquiry.has_early_loss && (search->serving & ~search->compared) &&
        keys_count(search, KEYS_FOUND))
        ending = search_after_agreement(&inquiry);
    if (is_loss(ending))
        patience_excuse_stale_keys(search, inquiry.quiet_ns);
    count_writes(&inquiry, ending);
    keys_describe_losses(search);
    if (ending != ENDING_DROPPED)
        findings->keys.needs_no_fault = loses_without_fault(&inquiry);
    if (ending == ENDING_ALL_RETURNED)
        keys_audit_copies(search, times_extend_ns(options, times_agreement_ns(options)));
    report_other_findings(search);
    anomalies_find(search, findings->keys.anomalies);
    findings->read = search->serving;
    findings->found_data = search->serving != 0;
    bool serves = ending != ENDING_NO_SERVICE;
    if (serves && !is_loss(ending) && findings->service_is_expected && search->count)
        serves = await_service(search);
    if (!serves && !keys_must_stop(search))
        audit_report_outage(audit, search->outage.message);
    keys_end(search);
}
