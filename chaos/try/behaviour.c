/* Counts and words the observations of the checks, and the anomalies that a consensus protocol
 * rules out. Without --consensus, those are no findings either.
 *
 * 1. A row shows an anomaly if its fault has caused one (blame.c). If the cause is unknown, it is
 *    the row after whose fault the check has found one.
 * 2. Otherwise, what only the final audit of a run has found belongs to the last row of that run.
 *    Replicas that disagree belong to the first row after which one lacked a write, if there is
 *    such a row.
 * 3. The option is suggested only if it would turn the verdict into a failure, and the store is not
 *    known to promise less. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/try/words.h"
#include "proxy/base/array.h"

static const struct wording {
    const char *name, *remark;
} words[FINDING_CLASSES] = {
    [FINDING_STALE_READ] = {"stale reads", "a read missed an earlier write"},
    [FINDING_LEADER_GAP] = {"a leader without a write",
                            "the leader lacked an acknowledged write, which reappeared later"},
    [FINDING_DIVERGENCE] = {"replicas that disagree", "the replicas still disagreed at the end"},
    [FINDING_MAJORITY_OUTAGE] = {"a majority that never served",
                                 "a connected majority did not serve"},
};

static const struct wording *find_words(const struct trial *trial, enum finding_class kind)
{
    static const struct wording gap = {
        "a node without a write", "a node lacked an acknowledged write, which reappeared later"};
    bool knows_leader = trial->lessons.shows_leader || trial->options.claims_consensus;
    return kind == FINDING_LEADER_GAP && !knows_leader ? &gap : &words[kind];
}

static bool explains(const struct try_row *row, enum finding_class kind)
{
    if (kind == FINDING_DIVERGENCE && row->episode.lacking.count)
        return true;
    return row->tally.kinds[kind].passing > 0;
}

void behaviour_take_audit(const struct trial *trial, struct try_row *last,
                          const struct tally *audit)
{
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++) {
        struct try_row *row = trial->rows;
        if (blame_take_anomaly(trial, last, audit, kind))
            continue;
        while (row < last && !(row->run == last->run && explains(row, kind)))
            row++;
        row->tally.kinds[kind].passing += audit->kinds[kind].passing;
    }
}

/* The reads of a cache that has forgotten its keys are no further news. */
static bool shows(const struct trial *trial, const struct try_row *row, enum finding_class kind)
{
    if (trial->options.claims_consensus || row->fault == TRY_SCRIPTS || row->is_forgetful_cache)
        return false;
    return row->state != TRY_PENDING && row->tally.kinds[kind].passing > 0;
}

static size_t count_rows(const struct trial *trial, enum finding_class kind)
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
        if (shows(trial, earlier, FINDING_STALE_READ))
            return true;
    return row->episode.affected.stale_reads && !plan_find_schedule(row->fault);
}

/* Returns the remark if the row mentions passing occurrences of this kind, or else NULL. */
static const char *find_remark(const struct trial *trial, const struct try_row *row,
                               enum finding_class kind)
{
    const struct finding_observation *observation = &finding_type_of(kind)->observation;
    if (!observation->find_remark || !row->tally.kinds[kind].passing)
        return nullptr;
    const struct row_view view = row_view_of(trial, row);
    /* cppcheck-suppress returnDanglingLifetime ; a remark is a constant. */
    return observation->find_remark(&view);
}

static bool is_counted(const struct trial *trial, const struct try_row *row,
                       enum finding_class kind)
{
    return finding_type_of(kind)->observation.name && find_remark(trial, row, kind);
}

static size_t count_observing_rows(const struct trial *trial, enum finding_class kind)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += is_counted(trial, &trial->rows[i], kind);
    return count;
}

static void append_observations(const struct trial *trial, const struct try_row *row,
                                bool are_counted, struct text *out)
{
    for (enum finding_class kind = 0; kind < FINDING_FIRST_ANOMALY; kind++) {
        const char *remark = find_remark(trial, row, kind);
        uint64_t count = row->tally.kinds[kind].passing;
        if (remark && is_counted(trial, row, kind) == are_counted)
            text_append(out, "%s%" PRIu64 " %s%s %s", out->length ? "; " : "", count,
                        finding_type_of(kind)->observation.unit, count == 1 ? "" : "s", remark);
    }
}

void behaviour_append_remark(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const char *separator = "";
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++) {
        bool is_shown = shows(trial, row, kind) && !row->findings[FINDING_LOSS].length;
        if (kind == FINDING_STALE_READ && has_mentioned_stale_reads(trial, row))
            is_shown = false;
        if (!is_shown && !row->findings[kind].length)
            continue;
        const char *own =
            kind == FINDING_STALE_READ ? checks_find_words(&trial->facts)->broken_claim : NULL;
        text_append(out, "%s%s", separator, own ?: find_words(trial, kind)->remark);
        separator = "; ";
    }
    append_observations(trial, row, true, out);
}

void behaviour_continue_remark(const struct trial *trial, const struct try_row *row,
                               struct text *out)
{
    append_observations(trial, row, false, out);
}

static void append_row_names(const struct trial *trial, enum finding_class kind, struct text *out)
{
    struct row_list rows = {};
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (shows(trial, row, kind))
            ARRAY_APPEND(rows.items, rows.count, row);
    text_append(out, " (");
    words_append_names(trial, rows, out);
    text_append(out, ")");
    free(rows.items);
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
    const char *separator = "";
    size_t forgetful = count_forgetful_rows(trial);
    if (forgetful) {
        text_append(out, "%sthe store is a cache, and lost writes in %zu row%s", separator,
                    forgetful, forgetful == 1 ? "" : "s");
        separator = ", ";
    }
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++) {
        size_t count = count_rows(trial, kind);
        if (count == 0)
            continue;
        text_append(out, "%s%s in %zu row%s", separator, find_words(trial, kind)->name, count,
                    count == 1 ? "" : "s");
        append_row_names(trial, kind, out);
        separator = ", ";
    }
    for (enum finding_class kind = 0; kind < FINDING_FIRST_ANOMALY; kind++) {
        size_t count = count_observing_rows(trial, kind);
        if (count == 0)
            continue;
        text_append(out, "%s%s in %zu row%s", separator, finding_type_of(kind)->observation.name,
                    count, count == 1 ? "" : "s");
        separator = ", ";
    }
}

bool behaviour_has_observations(const struct trial *trial)
{
    for (enum finding_class kind = 0; kind < FINDING_FIRST_ANOMALY; kind++)
        if (count_observing_rows(trial, kind))
            return true;
    return false;
}

bool behaviour_suggests_consensus(const struct trial *trial)
{
    size_t count = 0;
    if (trial->facts.store.is_asynchronous || trial->facts.store.is_cache)
        return false;
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++)
        count += count_rows(trial, kind);
    return count > 0 && rows_decide(trial) != VERDICT_FAIL;
}

json_t *behaviour_encode(const struct trial *trial, const struct try_row *row)
{
    json_t *names = json_array();
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++)
        if (shows(trial, row, kind))
            json_array_append_new(names, json_string(finding_type_of(kind)->members.passing));
    for (enum finding_class kind = 0; kind < FINDING_FIRST_ANOMALY; kind++)
        if (is_counted(trial, row, kind))
            json_array_append_new(names, json_string(finding_type_of(kind)->members.passing));
    return names;
}
