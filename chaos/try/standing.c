/* Sums up for the scheduler what a row has shown (chaos/try/pool/task.h). */
#include "chaos/experiment/times.h"
#include "chaos/try/internal.h"
#include "proxy/base/minmax.h"

/* Without a replica, the others merely serve again when the fault ends. The stages of a halfway row
 * keep interrupting them. Neither is a failover. */
static uint64_t find_failover_ns(const struct trial *trial, const struct try_row *row)
{
    if (row->episode.stage_count)
        return compound_rows_find_slowest_ns(&row->episode);
    const char *target = text_get(&row->target);
    if (plan_find_halfway(row->fault) || (*target && !plan_has_replica(&trial->facts, target)))
        return 0;
    return row->episode.others.after_ns;
}

/* A slow machine could cause each of these, or hide the effect of a fault. */
static bool has_doubtful_cell(const struct trial *trial, const struct try_row *row)
{
    const struct episode_record *episode = &row->episode;
    const char *target = text_get(&row->target);
    bool awaits_failover = !plan_find_schedule(row->fault) &&
                           plan_expects_failover(&trial->facts, row->fault, target) &&
                           plan_find_wait_ns(&trial->facts, target);
    bool others_fail =
        episode->others.service != EFFECT_SERVES && episode->others.service != EFFECT_NO_REQUESTS;
    uint64_t failover_ns = find_failover_ns(trial, row);
    bool is_slow = max_uint64(episode->back_after_ns, failover_ns) >= TIMES_STALL_NS;
    return !episode->has_ended_well || row->state == TRY_SKIPPED || is_slow ||
           compound_rows_have_wrong_leader(episode) ||
           episode->tally.kinds[FINDING_MAJORITY_OUTAGE].passing ||
           (awaits_failover && others_fail);
}

enum scheduler_result standing_judge(const struct trial *trial, const struct try_row *row,
                                     const struct run_result *result)
{
    for (enum finding_class i = 0; result && i < FINDING_CLASSES; i++)
        if (finding_type_of(i)->is_certain &&
            rows_find_failure(checks_of(&trial->facts), result, i))
            return RESULT_CERTAIN;
    if (!has_doubtful_cell(trial, row) && !(result && row_is_needed_for(result)))
        return RESULT_CLEAN;
    /* Nothing counts the failure of these rows, so it is not worth a second cluster. */
    bool is_excused = row->fault == TRY_SCRIPTS || failed_restarts_need_operator(trial, row);
    return is_excused && row->episode.was_played ? RESULT_CERTAIN : RESULT_DOUBTFUL;
}

/* A node that merely stays behind is no finding. */
static bool is_under_suspicion(const struct try_row *row)
{
    if (row->stage != SCHEDULER_AUDITING || row->episode.has_ended_well)
        return false;
    return tally_is_suspect(&row->episode.tally) || !row->episode.is_back || row_find_exit(row);
}

static enum task_standing find_standing(const struct try_row *row)
{
    if (row_is_open(row) && !row->episode.was_played)
        return STANDING_UNPLAYED;
    if (row_is_open(row) && row->episode.has_ended_well)
        return STANDING_PROMISING;
    if (row_is_open(row))
        return row->episode.tally.kinds[FINDING_LOSS].lasting ? STANDING_SPOILED
                                                              : STANDING_TROUBLED;
    if (row->state == TRY_FAIL || row->is_forgetful_cache || row->suspicion.is_unconfirmed)
        return STANDING_FAILED;
    if (row->state == TRY_SKIPPED && !row->is_left_out)
        return STANDING_UNTESTED;
    return row->state == TRY_PASS ? STANDING_CLEAN : STANDING_INCONCLUSIVE;
}

/* No final audit changes who has served during a clean row. One that has missed writes counts at
 * once too, because its verdict takes long. */
static enum task_takeover find_takeover(const struct trial *trial, const struct try_row *row)
{
    const char *target = text_get(&row->target);
    bool hits_store = plan_hits_store(&trial->facts, target);
    bool has_replica = plan_expects_failover(&trial->facts, row->fault, target);
    bool hits_leader = row->fault == TRY_SPLIT && plan_splits_off_leader(&trial->facts);
    if (!hits_leader && (row->fault != TRY_ISOLATE || !(hits_store || has_replica)))
        return TAKEOVER_NONE;
    bool is_clean = row->state != TRY_PENDING && standing_judge(trial, row, NULL) == RESULT_CLEAN;
    if (row_is_open(row) && !is_clean && !row->episode.tally.kinds[FINDING_LOSS].lasting)
        return hits_leader ? TAKEOVER_EXPECTED : TAKEOVER_POSSIBLE;
    if (row->state <= TRY_SKIPPED)
        return TAKEOVER_NONE;
    if (row->episode.others.service != EFFECT_SERVES)
        return has_replica ? TAKEOVER_MISSED : TAKEOVER_NONE;
    if (!hits_store)
        return TAKEOVER_NONE;
    return row->episode.new_leader && row->episode.has_ended_well ? TAKEOVER_SEEN : TAKEOVER_SERVED;
}

struct task_report standing_report(const struct trial *trial, const struct try_row *row)
{
    struct task_report report = {.standing = find_standing(row),
                                 .takeover = find_takeover(trial, row),
                                 .is_suspect = is_under_suspicion(row),
                                 .has_doubted_failure = row->doubt.run != 0};
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        report.findings |= (uint64_t)(row->findings[i].length > 0) << i;
    if (row->suspicion.is_unconfirmed)
        report.findings |= UINT64_C(1) << row->suspicion.finding;
    return report;
}
