/* Finds the row that has caused a finding or a behaviour, which a later check may have revealed.
 *
 * 1. A row owns the time from just before its first step until the next row of its run. The last
 *    row owns it until the cluster has recovered, unless it has ended badly.
 * 2. Wrong data belongs to the row that owns the time of its violation (chaos/check/violation.h).
 *    If the run has failed in any other way too, all its findings stay together in its last row.
 * 3. A loss also stays in a last row that allows the store to forget its data.
 * 4. A tally may say which fault has caused an occurrence (chaos/check/origins.h), which then
 *    belongs to the row of that fault. */
#include "chaos/experiment/times.h"
#include "chaos/try/words.h"

/* Returns the row of the same run as `last` that owns this time, or NULL if it precedes all. A
 * fault also meets the requests that are in flight. */
static struct try_row *find_owner(const struct trial *trial, const struct try_row *last,
                                  int64_t time_ns)
{
    const struct try_row *row = last->episode.was_played ? last : row_find_previous(trial, last);
    while (row && time_ns + (int64_t)(TIMES_JITTER_NS / 2) < (int64_t)row->episode.first_step_ns)
        row = row_find_previous(trial, row);
    return row ? &trial->rows[row - trial->rows] : NULL;
}

static bool has_recovered_by(const struct try_row *row, int64_t time_ns)
{
    const struct episode_record *episode = &row->episode;
    uint64_t end_ns = episode->begin_ns + episode->length_ns + episode->back_after_ns;
    return episode->has_ended_well && time_ns > (int64_t)(end_ns + TIMES_STALL_NS);
}

/* The time at which replicas were found to disagree says nothing about the cause. */
static bool is_about_data(const struct run_result *result, const struct result_expectation *failure)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        if (finding_type_of(i)->expectation && !finding_type_of(i)->is_certain &&
            failure == run_result_find_failure(result, finding_type_of(i)->expectation))
            return false;
    return failure->violation.time_ns != 0;
}

struct try_row *blame_find_row(const struct trial *trial, const struct try_row *last,
                               const struct run_result *result)
{
    struct try_row *guilty = NULL;
    if (!result->is_complete || result->run_error.length || row_may_forget(trial, last))
        return NULL;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *failure = &result->expectations[i];
        if (failure->verdict != CHECK_FAIL)
            continue;
        struct try_row *row = find_owner(trial, last, failure->violation.time_ns);
        if (!is_about_data(result, failure) || !row || row->state != TRY_PASS ||
            (row == last && has_recovered_by(row, failure->violation.time_ns)))
            return NULL;
        if (!guilty || row->episode.first_step_ns < guilty->episode.first_step_ns)
            guilty = row;
    }
    return guilty;
}

/* Returns whether the node that has crashed in `row` was restarted by the earlier row instead. */
static bool has_restarted_victim(const struct try_row *earlier, const struct try_row *row)
{
    const struct episode_exit *exit = row_find_exit(row);
    if (!exit || exit->is_excused || !plan_restarts_nodes(earlier->fault))
        return false;
    return node_names_have(&earlier->episode.affected.nodes, exit->node) &&
           !node_names_have(&row->episode.affected.nodes, exit->node);
}

/* Returns the row's first finding that names no request, or FINDING_CLASSES. */
static enum finding_class find_undated(const struct try_row *row)
{
    enum finding_class kind = 0;
    while (kind < FINDING_CLASSES &&
           !(row->findings[kind].length && finding_type_of(kind)->names_no_request))
        kind++;
    return kind;
}

/* Returns for how long after its end the earlier row may cause the finding of `row`.
 *
 * If a finding names no request, any row that has interrupted a node may have caused it. Behind
 * a balancer, Sever cannot see when a replaced leader has rejoined, and the next row may begin
 * while that node still takes writes that it will lose. Nor can it tell a follower that refuses
 * requests from a node whose restart is about to fail. */
static uint64_t find_aftermath_ns(const struct try_row *earlier, const struct try_row *row)
{
    if (find_undated(row) < FINDING_CLASSES)
        return plan_stops_nodes(earlier->fault) ? TIMES_LEASE_NS : 0;
    if (row->findings[FINDING_CRASH].length && has_restarted_victim(earlier, row))
        return TIMES_FIRST_SERVICE_NS;
    bool was_replaced_unseen = earlier->episode.others.after_ns &&
                               earlier->episode.affected.service == EFFECT_NO_REQUESTS &&
                               !earlier->episode.new_leader;
    return row->findings[FINDING_LOSS].length && was_replaced_unseen ? TIMES_FIRST_SERVICE_NS : 0;
}

/* Returns the earliest row before this one that may have caused its finding, or NULL. */
static const struct try_row *find_earlier_suspect(const struct trial *trial,
                                                  const struct try_row *row)
{
    const struct try_row *suspect = NULL, *earlier = row;
    uint64_t begin_ns = row->episode.first_step_ns;
    if (!row->episode.was_played)
        return NULL;
    while ((earlier = row_find_previous(trial, earlier))) {
        uint64_t aftermath_ns = find_aftermath_ns(earlier, row);
        if (aftermath_ns &&
            earlier->episode.begin_ns + earlier->episode.length_ns + aftermath_ns > begin_ns)
            suspect = earlier;
    }
    return suspect;
}

void blame_note_doubt(const struct trial *trial, struct try_row *row)
{
    const struct try_row *suspect = find_earlier_suspect(trial, row);
    if (!suspect)
        return;
    struct text *finding = &row->findings[FINDING_LOSS];
    if (find_undated(row) < FINDING_CLASSES)
        finding = &row->findings[find_undated(row)];
    else if (row->findings[FINDING_CRASH].length && has_restarted_victim(suspect, row))
        finding = &row->findings[FINDING_CRASH];
    text_append(finding, "; damage can come late, so the cause may also be a row from '");
    words_append_name(trial, suspect, finding);
    text_append(finding, "' on");
}

static void add_rows(const struct trial *trial, const struct try_row *first,
                     const struct try_row *last, struct try_timeline *timeline)
{
    const struct try_row *previous = row_find_previous(trial, last);
    if (last == first || !previous) {
        table_add_repetition(trial, first, timeline);
        return;
    }
    add_rows(trial, first, previous, timeline);
    table_add_step(trial, last, timeline);
}

void blame_add_repetition(const struct trial *trial, const struct try_row *row,
                          const struct try_row *last, struct try_timeline *timeline)
{
    uint64_t end_ns = row->episode.begin_ns + row->episode.length_ns;
    bool has_outlived = row->story.last_seen_ns > end_ns;
    add_rows(trial, find_earlier_suspect(trial, row) ?: row, has_outlived ? last : row, timeline);
}

static struct try_row *find_cause(const struct trial *trial, const struct try_row *last,
                                  const struct check_origin *origin)
{
    return find_owner(trial, last, (int64_t)origin->fault_ns);
}

bool blame_take_anomaly(const struct trial *trial, const struct try_row *last,
                        const struct tally *tally, enum finding_class anomaly)
{
    const struct check_origins *origins = &tally->kinds[anomaly].passing_origins;
    bool has_row = false;
    for (size_t i = 0; i < origins->count; i++) {
        struct try_row *row = find_cause(trial, last, &origins->items[i]);
        if (row) /* The origins of an anomaly cover the whole run so far. */
            row->tally.kinds[anomaly].passing = origins->items[i].count;
        has_row |= row != nullptr;
    }
    return has_row;
}

/* `holder` has been given all counts of the tally, which was made after `last`. */
static void move_passing(const struct trial *trial, struct try_row *holder,
                         const struct try_row *last, const struct tally *tally)
{
    for (enum finding_class kind = 0; kind < FINDING_FIRST_ANOMALY; kind++) {
        const struct check_origins *origins = &tally->kinds[kind].passing_origins;
        for (size_t i = 0; i < origins->count; i++) {
            struct try_row *row = find_cause(trial, last, &origins->items[i]);
            if (!row || row == holder)
                continue;
            holder->tally.kinds[kind].passing -= origins->items[i].count;
            row->tally.kinds[kind].passing += origins->items[i].count;
            row->is_outdated = row->is_printed;
        }
    }
}

/* Several rows of one run may each have interrupted a job that ran again much later. */
static void share_finding(const struct trial *trial, struct try_row *guilty,
                          const struct try_row *last, const struct tally *audit,
                          enum finding_class kind)
{
    const struct check_origins *origins = &audit->kinds[kind].lasting_origins;
    for (size_t i = 0; guilty->findings[kind].length && i < origins->count; i++) {
        struct try_row *row = find_cause(trial, last, &origins->items[i]);
        if (!row || row == guilty || row->state < TRY_PASS)
            continue;
        guilty->tally.kinds[kind].lasting -= origins->items[i].count;
        row->tally.kinds[kind].lasting += origins->items[i].count;
        row->state = TRY_FAIL;
        row->is_outdated = row->is_printed;
        if (row->findings[kind].length)
            continue;
        text_append(&row->findings[kind], "%s; '", finding_type_of(kind)->shared_summary);
        words_append_name(trial, guilty, &row->findings[kind]);
        text_append(&row->findings[kind], "' shows an example");
    }
}

void blame_take_audit(const struct trial *trial, struct try_row *holder, struct try_row *last,
                      const struct tally *audit)
{
    move_passing(trial, holder, last, audit);
    for (enum finding_class kind = 0; kind < FINDING_CLASSES; kind++) {
        if (holder != last)
            last->tally.kinds[kind].lasting = 0;
        share_finding(trial, holder, last, audit, kind);
    }
}

void blame_take_episode(const struct trial *trial, struct try_row *row)
{
    const struct tally *found = &row->episode.tally;
    for (enum finding_class kind = FINDING_FIRST_ANOMALY; kind < FINDING_CLASSES; kind++) {
        row->tally.kinds[kind].passing = 0;
        if (!blame_take_anomaly(trial, row, found, kind))
            row->tally.kinds[kind].passing = found->kinds[kind].passing;
    }
    move_passing(trial, row, row, found);
}
