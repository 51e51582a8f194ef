/* Follows the findings that the runs are still confirming.
 *
 * Wrong data may become right, so its confirmation can take minutes. The user learns of it long
 * before that. Once one row has confirmed a kind of finding, the exit status is certain, and the
 * other rows leave that kind unconfirmed. They are unknown, because a longer wait might have
 * cleared them. */
#include <string.h>

#include "chaos/experiment/times.h"
#include "chaos/try/internal.h"

/* Returns the row that has confirmed this kind, or NULL. */
static const struct try_row *find_confirmation(const struct trial *trial,
                                               enum finding_class finding)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->state == TRY_FAIL && !row_is_open(row) && row->findings[finding].length)
            return row;
    return nullptr;
}

/* Returns FINDING_CLASSES if the failure of the expectation would be no finding in this row. */
static enum finding_class classify(const struct trial *trial, const struct try_row *row,
                                   const char *expectation)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const char *own = checks_find_expectation(checks_of(&trial->facts), i);
        bool is_normal = finding_type_of(i)->may_be_forgetting && row_may_forget(trial, row);
        if (own && strcmp(own, expectation) == 0 && !is_normal)
            return i;
    }
    return FINDING_CLASSES;
}

/* Saved tests and a search need every finding, and --only asks about the row itself. */
static bool needs_each_finding(const struct try_options *options)
{
    return options->save || options->search_ns || options->only_count;
}

/* If the row has ended well, or only a final audit checks the data, other rows need the verdict. */
static bool may_stay_unconfirmed(const struct trial *trial, const struct try_row *row)
{
    enum finding_class finding = row->suspicion.finding;
    if (needs_each_finding(&trial->options) || row->episode.has_ended_well)
        return false;
    return checks_find_load(&trial->facts)->checks_each_fault &&
           finding_type_of(finding)->is_certain && find_confirmation(trial, finding);
}

bool suspicions_follow(const struct trial *trial, struct try_row *row,
                       const struct run_status *status, uint64_t now_ns)
{
    struct try_suspicion *suspicion = &row->suspicion;
    enum finding_class finding = classify(trial, row, status->suspected);
    suspicion->is_news = false;
    if (finding == FINDING_CLASSES || status->stage < RUN_PLAYS) {
        if (row->episode.has_ended_well) /* Otherwise the final audit goes on with it. */
            suspicion->since_ns = 0;
        return false;
    }
    if (!suspicion->since_ns || suspicion->finding != finding)
        *suspicion = (struct try_suspicion){.finding = finding, .since_ns = now_ns};
    suspicion->is_news =
        now_ns >= suspicion->since_ns + TIMES_LAG_NS && !find_confirmation(trial, finding);
    return now_ns >= suspicion->since_ns + TIMES_STALL_NS && may_stay_unconfirmed(trial, row);
}

void suspicions_leave_unconfirmed(const struct trial *trial, struct try_row *row)
{
    enum finding_class finding = row->suspicion.finding;
    row->suspicion.is_unconfirmed = true;
    row->state = TRY_UNKNOWN;
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
        row->tally.kinds[i].is_counted = false;
    text_clear(&row->reason);
    text_append(&row->reason, "'%s' seems to fail here too",
                checks_find_expectation(checks_of(&trial->facts), finding));
}
