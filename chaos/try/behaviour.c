/* Counts and words what a consensus protocol rules out. Without --consensus, it is no finding.
 *
 * 1. A row shows an anomaly if its fault has caused one (blame.c). If the cause is unknown, it is
 *    the row after whose fault the check has found one.
 * 2. Otherwise, what only the final audit of a run has found belongs to the last row of that run.
 *    Replicas that disagree belong to the first row after which one lacked a write, if there is
 *    such a row.
 * 3. The option is suggested only if it would turn the verdict into a failure, and the store is not
 *    known to promise less. */
#include <inttypes.h>

#include "chaos/try/internal.h"

static const struct wording {
    const char *name, *remark;
} words[ANOMALY_KINDS] = {
    [ANOMALY_STALE_READ] = {"stale reads", "a read missed an earlier write"},
    [ANOMALY_LEADER_GAP] = {"a leader without a write",
                            "the leader lacked an acknowledged write, which reappeared later"},
    [ANOMALY_DIVERGENCE] = {"replicas that disagree", "the replicas still disagreed at the end"},
    [ANOMALY_MAJORITY_OUTAGE] = {"a majority that never served",
                                 "a connected majority did not serve"},
};

static const struct wording *find_words(const struct trial *trial, enum check_anomaly_kind kind)
{
    static const struct wording gap = {
        "a node without a write", "a node lacked an acknowledged write, which reappeared later"};
    bool knows_leader = trial->lessons.shows_leader || trial->options.claims_consensus;
    return kind == ANOMALY_LEADER_GAP && !knows_leader ? &gap : &words[kind];
}

void behaviour_take(struct try_row *row, const json_t *audit)
{
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        row->anomalies[kind] |= number_of(audit, check_anomaly_name(kind)) > 0;
}

static bool explains(const struct try_row *row, enum check_anomaly_kind kind)
{
    if (kind == ANOMALY_DIVERGENCE && json_array_size(row->episode.lacking))
        return true;
    return row->anomalies[kind];
}

void behaviour_take_audit(const struct trial *trial, struct try_row *last, const json_t *audit)
{
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++) {
        struct try_row *row = trial->rows;
        if (blame_take_anomaly(trial, last, audit, kind))
            continue;
        while (row < last && !(row->run == last->run && explains(row, kind)))
            row++;
        row->anomalies[kind] |= number_of(audit, check_anomaly_name(kind)) > 0;
    }
}

/* The reads of a cache that has forgotten its keys are no further news. */
static bool shows(const struct trial *trial, const struct try_row *row,
                  enum check_anomaly_kind kind)
{
    if (trial->options.claims_consensus || row->fault == TRY_SCRIPTS || row->is_forgetful_cache)
        return false;
    return row->state != TRY_PENDING && row->anomalies[kind];
}

static size_t count_rows(const struct trial *trial, enum check_anomaly_kind kind)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += shows(trial, &trial->rows[i], kind);
    return count;
}

/* An asynchronous replica has stale reads in every row, so one mention is enough. Only the cells of
 * a simple row show them. */
static bool has_mentioned_stale_reads(const struct trial *trial, const struct try_row *row)
{
    for (const struct try_row *earlier = trial->rows; earlier < row; earlier++)
        if (shows(trial, earlier, ANOMALY_STALE_READ))
            return true;
    return row->episode.affected.stale_reads && !plan_find_schedule(row->fault);
}

/* With --consensus, a wrong read is a finding, and so is an overlap within a known lease. */
static uint64_t count_wrong_reads(const struct trial *trial, const struct try_row *row)
{
    bool has_settled = row->state != TRY_PENDING && row->episode.total == SETTLING_RIGHT;
    return has_settled && !trial->options.claims_consensus ? row->episode.wrong_reads : 0;
}

static uint64_t count_overlaps(const struct trial *trial, const struct try_row *row)
{
    (void)trial;
    return row->state == TRY_PASS ? row->episode.overlaps : 0;
}

static const struct oddity { /* The inspection after a fault counts these. */
    uint64_t (*count)(const struct trial *trial, const struct try_row *row);
    const char *key, *name, *unit, *remark;
} oddities[] = {
    {count_wrong_reads, "wrong_reads", "wrong totals for a while", "read",
     "had a wrong total, which later became right"},
    {count_overlaps, "overlaps", "locks with two owners", "grant",
     "came while another owner held the lock"},
};
enum { ODDITIES = sizeof(oddities) / sizeof(oddities[0]) };

static size_t count_odd_rows(const struct trial *trial, const struct oddity *oddity)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += oddity->count(trial, &trial->rows[i]) > 0;
    return count;
}

void behaviour_append_remark(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const char *separator = "";
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++) {
        bool is_shown = shows(trial, row, kind) && !row->findings[FINDING_LOSS].length;
        if (kind == ANOMALY_STALE_READ && has_mentioned_stale_reads(trial, row))
            is_shown = false;
        if (!is_shown && !row->findings[FINDING_FIRST_ANOMALY + (int)kind].length)
            continue;
        const char *own =
            kind == ANOMALY_STALE_READ ? checks_find_words(&trial->facts)->broken_claim : NULL;
        text_append(out, "%s%s", separator, own ?: find_words(trial, kind)->remark);
        separator = "; ";
    }
    for (const struct oddity *oddity = oddities; oddity < oddities + ODDITIES; oddity++) {
        uint64_t count = oddity->count(trial, row);
        if (count)
            text_append(out, "%s%" PRIu64 " %s%s %s", separator, count, oddity->unit,
                        count == 1 ? "" : "s", oddity->remark);
    }
}

static void append_row_names(const struct trial *trial, enum check_anomaly_kind kind,
                             struct text *out)
{
    enum { NAMED_MAX = 5 };
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        if (!shows(trial, &trial->rows[i], kind) || count++ >= NAMED_MAX)
            continue;
        text_append(out, count == 1 ? " ('" : "', '");
        words_append_name(trial, &trial->rows[i], out);
    }
    if (count > NAMED_MAX)
        text_append(out, "' and %zu more)", count - NAMED_MAX);
    else
        text_append(out, "')");
}

static size_t count_forgetful_rows(const struct trial *trial)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += trial->rows[i].state != TRY_PENDING && trial->rows[i].is_forgetful_cache;
    return count;
}

void behaviour_append_counts(const struct trial *trial, struct text *out)
{
    const char *separator = "; behaviour: ";
    size_t forgetful = count_forgetful_rows(trial);
    if (forgetful) {
        text_append(out, "%sthe store is a cache, and lost writes in %zu row%s", separator,
                    forgetful, forgetful == 1 ? "" : "s");
        separator = ", ";
    }
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++) {
        size_t count = count_rows(trial, kind);
        if (count == 0)
            continue;
        text_append(out, "%s%s in %zu row%s", separator, find_words(trial, kind)->name, count,
                    count == 1 ? "" : "s");
        append_row_names(trial, kind, out);
        separator = ", ";
    }
    for (const struct oddity *oddity = oddities; oddity < oddities + ODDITIES; oddity++) {
        size_t count = count_odd_rows(trial, oddity);
        if (count)
            text_append(out, "%s%s in %zu row%s", separator, oddity->name, count,
                        count == 1 ? "" : "s");
    }
}

bool behaviour_suggests_consensus(const struct trial *trial)
{
    size_t count = 0;
    if (trial->facts.store.is_asynchronous || trial->facts.store.is_cache)
        return false;
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        count += count_rows(trial, kind);
    return count > 0 && rows_decide(trial) != VERDICT_FAIL;
}

json_t *behaviour_encode(const struct trial *trial, const struct try_row *row)
{
    json_t *names = json_array();
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        if (shows(trial, row, kind))
            json_array_append_new(names, json_string(check_anomaly_name(kind)));
    for (const struct oddity *oddity = oddities; oddity < oddities + ODDITIES; oddity++)
        if (oddity->count(trial, row))
            json_array_append_new(names, json_string(oddity->key));
    return names;
}
