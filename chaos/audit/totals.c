/* Reads the total of a counter or a bank while no load runs (settling.h). */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "chaos/audit/settling.h"
#include "chaos/audit/workloads.h"
#include "chaos/experiment/type.h"

struct range {
    __int128 least, most;
    size_t acknowledged, unknown; /* These count the additions to a counter. */
};

static bool is_bank(const struct experiment *experiment)
{
    return workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_ACCOUNTS;
}

static bool expects_settling(const struct experiment *experiment)
{
    return experiment_expects(experiment, EXPECT_COUNTER_SETTLES) ||
           experiment_expects(experiment, EXPECT_BALANCES_SETTLE);
}

bool audit_needs_opening_total(const struct experiment *experiment)
{
    bool is_counter = workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_COUNTER;
    return experiment->cluster.client.calibrates && (is_counter || is_bank(experiment));
}

static bool replaces_replicas(const struct experiment *experiment)
{
    bool checks_reads = experiment_expects(experiment, EXPECT_ADDS_UP) ||
                        experiment_expects(experiment, EXPECT_BALANCES);
    return audit_needs_opening_total(experiment) || (expects_settling(experiment) && !checks_reads);
}

static node_set find_readers(const struct experiment_cluster *cluster)
{
    return node_set_all(cluster->node_count) & ~(cluster->unqueried | cluster->clientless);
}

static int64_t limit_sum(__int128 sum)
{
    return sum > INT64_MAX ? INT64_MAX : sum < -INT64_MAX ? -INT64_MAX : (int64_t)sum;
}

/* An absent counter or account counts as 0. `details` gets the balances, or why the read failed. */
static bool read_total(struct audit *audit, size_t node, int64_t *total, struct text *details)
{
    struct txn_history txns = {.balances = true};
    struct workload_request request = {
        .operation = {.function = HISTORY_READ, .key = HISTORY_COUNTER_KEY, .value = HISTORY_NIL}};
    if (is_bank(audit->experiment)) {
        request = (struct workload_request){.operation = {.function = HISTORY_TXN}, .txns = &txns};
        audit_plan_reads(&txns, 1, audit->experiment->workload.keys);
    }
    audit->acts_as_client = true;
    bool is_read = audit_send(audit, node, &request) && request.operation.outcome == HISTORY_OK;
    audit->acts_as_client = false;
    __int128 sum =
        request.txns || request.operation.value == HISTORY_NIL ? 0 : request.operation.value;
    for (size_t i = 0; is_read && i < txns.operation_count; i++) {
        const struct txn_operation *read = &txns.operations[i];
        sum += read->length == 1 ? read->value : 0;
        text_append(details, "%s", i ? ", " : "");
        text_append(details, read->length == 1 ? "%" PRId64 : "nothing", read->value);
    }
    if (!is_read)
        text_append(details, "the read on %s failed with '%s'", audit_reader_name(audit, node),
                    request.operation.reason);
    *total = limit_sum(sum);
    workload_request_free(&request);
    txn_history_free(&txns);
    return is_read;
}

static struct range find_range(const struct audit *audit)
{
    const struct experiment_workload *workload = &audit->experiment->workload;
    const struct history *history = audit->setup.history;
    bool has_usual_accounts = is_bank(audit->experiment) && !workload->has_opening_total;
    int64_t opening =
        has_usual_accounts ? (int64_t)workload->keys * TXN_BALANCE : workload->opening_total;
    struct range range = {.least = opening, .most = opening};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *add = &history->operations[i];
        bool is_certain = add->outcome == HISTORY_OK;
        if (operation_type_of(add->function)->effect != HISTORY_INSERTS ||
            add->outcome == HISTORY_FAIL)
            continue;
        range.least += is_certain || add->value < 0 ? add->value : 0;
        range.most += is_certain || add->value > 0 ? add->value : 0;
        range.acknowledged += is_certain;
        range.unknown += !is_certain;
    }
    return range;
}

static void append_counter(const struct audit *audit, size_t node, int64_t total,
                           struct range range, struct text *out)
{
    text_append(out, "%s returned %" PRId64 " for the counter, which must be %" PRId64,
                audit_reader_name(audit, node), total, limit_sum(range.least));
    if (range.most > range.least)
        text_append(out, " to %" PRId64, limit_sum(range.most));
    text_append(out, ": it began at %" PRId64 ", and got %zu acknowledged addition%s",
                audit->experiment->workload.opening_total, range.acknowledged,
                range.acknowledged == 1 ? "" : "s");
    if (range.unknown)
        text_append(out, " and %zu with an unknown outcome", range.unknown);
}

static enum check_settling_state look(struct audit *audit, size_t node, uint64_t *digest,
                                      struct text *reason)
{
    struct range range = find_range(audit);
    struct text details = {0};
    int64_t total;
    bool is_read = read_total(audit, node, &total, &details);
    bool is_wrong = is_read && (total < range.least || total > range.most);
    if (!is_read)
        text_append(reason, "%s", text_get(&details));
    else if (is_wrong && is_bank(audit->experiment))
        text_append(reason, "the balances on %s added up to %" PRId64 " instead of %" PRId64 ": %s",
                    audit_reader_name(audit, node), total, limit_sum(range.least),
                    text_get(&details));
    else if (is_wrong)
        append_counter(audit, node, total, range, reason);
    text_free(&details);
    if (is_wrong && !*digest) /* Another wrong node may come and go. */
        *digest = random_key_fold(1, (uint64_t)total);
    return !is_read ? SETTLING_UNREADABLE : is_wrong ? SETTLING_WRONG : SETTLING_RIGHT;
}

static bool applies(const struct experiment *experiment)
{
    return expects_settling(experiment) || audit_needs_opening_total(experiment);
}

static struct settling_question ask(const struct experiment *experiment)
{
    return (struct settling_question){
        .look = look,
        .finding = is_bank(experiment) ? EXPECT_BALANCES_SETTLE : EXPECT_COUNTER_SETTLES,
        .activity = is_bank(experiment) ? "waiting for the balances to add up"
                                        : "waiting for the counter to add up",
        .nodes = find_readers(&experiment->cluster)};
}

static void report(struct audit *audit, const struct check_settling *totals)
{
    struct check_audit *findings = audit->findings;
    findings->totals = *totals;
    findings->read = totals->right | totals->wrong;
    findings->found_data |= totals->right || audit->experiment->workload.has_opening_total;
}

const struct settling_stage settling_totals = {.applies = applies,
                                               .ask = ask,
                                               .place = SETTLING_BEFORE_WRITES,
                                               .report = report,
                                               .replaces_replicas = replaces_replicas};

/* Returns whether some node has answered, and all that have agree. */
[[nodiscard]]
static bool read_agreed_total(struct audit *audit, int64_t *agreed, struct error *error)
{
    node_set read = 0;
    bool differs = false;
    for (node_set left = find_readers(&audit->experiment->cluster); left && !differs;
         left &= left - 1) {
        size_t node = node_set_first(left);
        struct text details = {0};
        int64_t total;
        bool is_read = read_total(audit, node, &total, &details);
        differs = is_read && read && total != *agreed;
        if (differs)
            error_set(error, -EAGAIN, "%s returned a total of %" PRId64 ", but %s of %" PRId64,
                      audit_reader_name(audit, node_set_first(read)), *agreed,
                      audit_reader_name(audit, node), total);
        else if (is_read)
            *agreed = total;
        else
            error_set(error, -EAGAIN, "%s", text_get(&details));
        node_set_put(&read, node, is_read);
        text_free(&details);
    }
    return read && !differs;
}

struct opening {
    int64_t total;
    uint64_t changed_ns; /* The nodes have agreed on that total since then, unless this is 0. */
    struct error reason;
};

static struct audit_look look_at_opening_total(struct audit *audit, void *context)
{
    struct opening *opening = context;
    struct audit_look seen =
        audit_pending(audit->deadline_ns, "Sever is reading the opening total");
    int64_t latest = 0;
    seen.seen_ns = audit_now_ns(audit);
    if (!read_agreed_total(audit, &latest, &opening->reason)) {
        opening->changed_ns = 0;
        return seen;
    }
    if (!opening->changed_ns || latest != opening->total) {
        error_set(&opening->reason, -EAGAIN, "the total kept changing");
        opening->changed_ns = audit_now_ns(audit);
        opening->total = latest;
    }
    seen.changed_ns = opening->changed_ns;
    seen.patience_ns = TIMES_JITTER_NS;
    return seen;
}

[[nodiscard]]
static int read_opening_total(const struct audit_setup *setup, int64_t *total, struct error *error)
{
    struct check_audit unused = {0};
    struct audit audit = {.setup = *setup, .experiment = setup->experiment, .findings = &unused};
    struct opening opening = {0};
    audit.deadline_ns = audit_now_ns(&audit) + TIMES_SETTLE_NS;
    if (audit_await(&audit, look_at_opening_total, &opening) == AUDIT_STABLE) {
        *total = opening.total;
        return 0;
    }
    if (audit.is_interrupted)
        return error_set(error, -ECANCELED, "interrupted");
    return error_set(error, -EINVAL,
                     "Sever could not tell the total before the load, because %s: make every node "
                     "return the same total while nothing else changes it",
                     opening.reason.message);
}

const struct audit_workload audit_workload_totals = {.stage = &settling_totals,
                                                     .read_opening_total = read_opening_total};
