/* Describes the rows and their results to the scheduler (chaos/try/pool/scheduler.h).
 *
 * 1. A power loss needs another file system, and the scripts another kind of restart, so these rows
 *    get clusters of their own. So do the compound rows, the halfway rows, and heavy loss with its
 *    readers.
 * 2. The rows of --only stay together, unless the user has given --jobs.
 * 3. The isolations of replicas stay together, because only within one cluster does one of them hit
 *    the leader. A split joins them, and so learns how long a minority needs to react. If the split
 *    selects the leader by its role, they do not need each other.
 *    The pauses or the kills that hit a group in turn stay together for the same reason. They name
 *    the voters of the survey, so they get a cluster of their own if standbys can replace those.
 * 4. A row waits while rows under suspicion may yet make it unnecessary. A restart waits for `kill
 *    all` if that may excuse its failure (failed_restarts.c). */
#include <assert.h>

#include "chaos/try/internal.h"
#include "proxy/base/minmax.h"

_Static_assert(4 * EXPERIMENT_NODES_MAX + TRY_FAULTS + TRY_LIST_MAX + PLAN_HALFWAY_ROWS_MAX <=
                   SCHEDULER_ROWS_MAX,
               "every row has room");

/* A failover or a recovery that takes this long is an outage, which a restart that lacks the
 * processors can cause. */
#define OUTAGE_NS (5 * NS_PER_S)

enum kind {
    KIND_SIMPLE,
    KIND_POWER,
    KIND_POWER_NODE,
    KIND_SCRIPTS,
    KIND_COMPOUND,
    KIND_HALFWAY,
    KIND_POWER_HALFWAY,
    KIND_HEAVY_LOSS,
    KINDS /* A series that needs a cluster of its own has this kind plus its fault. */
};
_Static_assert(KINDS + (int)TRY_FAULTS <= 64, "the scheduler can tell all kinds apart");
enum {
    GROUP_OF_ISOLATIONS = 1,
    FIRST_GROUP_OF_SELECTED,
    FIRST_GROUP_OF_SERIES = FIRST_GROUP_OF_SELECTED + KINDS
};

static enum kind find_kind(enum try_fault fault)
{
    if (plan_find_schedule(fault))
        return KIND_COMPOUND;
    if (fault == TRY_HEAVY_LOSS)
        return KIND_HEAVY_LOSS;
    if (plan_find_halfway(fault))
        return plan_loses_power(fault) ? KIND_POWER_HALFWAY : KIND_HALFWAY;
    if (plan_loses_power(fault))
        return fault == TRY_POWER ? KIND_POWER : KIND_POWER_NODE;
    return fault == TRY_SCRIPTS ? KIND_SCRIPTS : KIND_SIMPLE;
}

/* The plan assumes a quick cluster, but the rows so far may have shown a slow failover. The
 * recovery then tends to take half as long again. */
static uint64_t estimate_ns(const struct trial *trial, const struct try_row *row)
{
    const struct plan_input input = table_plan_input(trial);
    const char *target = text_get(&row->target);
    uint64_t expected_ns = row->expected_ns;
    if (!plan_find_schedule(row->fault) && plan_expects_failover(&trial->facts, row->fault, target))
        expected_ns = trial->lessons.reactions.failover_ns * 3 / 2;
    return max_uint64(plan_estimate_ns(&input, row->fault, target), expected_ns);
}

struct scheduler_task tasks_describe(const struct trial *trial, const struct try_row *row)
{
    struct scheduler_task task = {
        .kind = find_kind(row->fault),
        .needs_audit = plan_checks_writes(&trial->facts) &&
                       !checks_find_load(&trial->facts)->checks_each_fault,
        .needs_luck = plan_find_schedule(row->fault) || plan_find_halfway(row->fault),
        .estimate_ns = estimate_ns(trial, row)};
    if (trial->options.only_count && !trial->options.jobs) {
        task.group = FIRST_GROUP_OF_SELECTED + task.kind;
    } else if (plan_leaves_minority(row->fault) &&
               plan_expects_failover(&trial->facts, row->fault, text_get(&row->target))) {
        task.group = plan_splits_off_leader(&trial->facts) ? 0 : GROUP_OF_ISOLATIONS;
    } else if (row->series) {
        task.group = FIRST_GROUP_OF_SERIES + row->series;
        task.kind = plan_has_standbys(&trial->facts) ? KINDS + (unsigned)row->fault : task.kind;
    }
    return task;
}

static bool is_blocked(const struct trial *trial, const struct try_row *row)
{
    return row_may_be_repeat(trial, row) || failed_restarts_awaits_all(trial, row) ||
           halfway_rows_must_wait(trial, row);
}

static void revise_row(const struct trial *trial, struct try_row *row, struct scheduler *scheduler)
{
    bool waits = row->stage == SCHEDULER_WAITING;
    struct scheduler_event event = {.kind = EVENT_ROW_REVISED,
                                    .clock = scheduler->clock,
                                    .row = row->task - 1,
                                    .is_blocked = waits && is_blocked(trial, row),
                                    .estimate_ns = estimate_ns(trial, row)};
    scheduler_step(scheduler, &event);
    if (!waits || row->state == TRY_PENDING)
        return;
    event.kind = EVENT_LEFT_OUT;
    scheduler_step(scheduler, &event);
    row->stage = SCHEDULER_DONE;
}

void tasks_update(struct trial *trial, struct scheduler *scheduler)
{
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        if (!row->task)
            continue;
        row->stage = scheduler->rows[row->task - 1].state;
        if (row->stage == SCHEDULER_WAITING && row->run)
            table_reset_row(row);
        if (row->stage == SCHEDULER_DONE)
            doubts_count_crash(trial, row);
    }
    rows_leave_out_repeats(trial);
    compound_rows_decide(trial);
    halfway_rows_decide(trial);
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        if (!row->task && row->state == TRY_PENDING && row->fault != TRY_COMPOUND)
            row->task = scheduler_add_row(scheduler, tasks_describe(trial, row)) + 1;
        if (row->task)
            revise_row(trial, row, scheduler);
    }
}

struct try_row *tasks_find_row(const struct trial *trial, size_t task)
{
    size_t index = 0;
    while (trial->rows[index].task != task + 1) {
        index++;
        assert(index < trial->row_count);
    }
    return &trial->rows[index];
}

/* ---- results --------------------------------------------------------------------------------- */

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
    uint64_t failover_ns =
        episode->stage_count ? compound_rows_find_slowest_ns(episode) : episode->others.after_ns;
    if (plan_find_halfway(row->fault)) /* Its own stages keep interrupting the service. */
        failover_ns = 0;
    bool is_slow = max_uint64(episode->back_after_ns, failover_ns) >= OUTAGE_NS;
    return !episode->has_ended_well || row->state == TRY_SKIPPED || is_slow ||
           compound_rows_have_wrong_leader(episode) ||
           episode->anomalies[ANOMALY_MAJORITY_OUTAGE] || (awaits_failover && others_fail);
}

enum scheduler_result tasks_judge(const struct trial *trial, const struct try_row *row,
                                  const struct run_result *result)
{
    for (enum finding_class i = 0; result && i < FINDING_CLASSES; i++)
        if (finding_types[i].is_certain && rows_find_failure(checks_of(&trial->facts), result, i))
            return RESULT_CERTAIN;
    if (!has_doubtful_cell(trial, row) && !(result && row_is_needed_for(result)))
        return RESULT_CLEAN;
    /* Nothing counts the failure of these rows, so it is not worth a second cluster. */
    bool is_excused = row->fault == TRY_SCRIPTS || failed_restarts_need_operator(trial, row);
    return is_excused && row->episode.was_played ? RESULT_CERTAIN : RESULT_DOUBTFUL;
}
