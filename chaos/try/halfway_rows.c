/* Admits the rows that interrupt work halfway (chaos/try/plan/halfway.c).
 *
 * Such a row ends in a simple fault, and the table usually has a row with the same fault for the
 * same nodes. If that *counterpart* has failed, the halfway row would only show the same defect
 * again. It is still played if --only selects it, or if it has failed on a saturated machine. */
#include "chaos/try/internal.h"

static const struct try_row *find_counterpart(const struct trial *trial, const struct try_row *row)
{
    const char *target = text_get(&row->target);
    size_t length = strcspn(target, " "); /* The nodes that a victim awaits make no difference. */
    if (!plan_find_halfway(row->fault) || trial->options.only_count || row->doubt.run)
        return NULL;
    for (const struct try_row *other = trial->rows; other < row; other++)
        if (other->fault == plan_find_counterpart(row->fault) && other->target.length == length &&
            strncmp(text_get(&other->target), target, length) == 0)
            return other;
    return NULL;
}

/* Only a restart of all nodes fails so often that the wait is worth its time. */
bool halfway_rows_must_wait(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *simple = find_counterpart(trial, row);
    if (!simple || !row_is_open(simple) || simple->episode.has_ended_well)
        return false;
    return plan_hits_all_nodes(row->fault) || simple->episode.was_played;
}

void halfway_rows_decide(struct trial *trial)
{
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        const struct try_row *simple = find_counterpart(trial, row);
        if (!simple || row_is_open(simple) || row->state != TRY_PENDING ||
            row->stage != SCHEDULER_WAITING)
            continue;
        bool is_untested =
            simple->state == TRY_SKIPPED && !simple->is_left_out && plan_restarts_nodes(row->fault);
        if (!is_untested && simple->state != TRY_FAIL && !simple->is_forgetful_cache)
            continue;
        row->state = TRY_SKIPPED;
        row->is_left_out = true;
        text_append(&row->reason, "'%s' was not clean; --only '%s' plays this row",
                    text_get(&simple->name), text_get(&row->name));
    }
}
