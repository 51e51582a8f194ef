/* Decides what is left of a failure on a saturated machine after its row has run again alone.
 *
 * 1. No load causes a segmentation fault or an abort, so the row fails. The repetition only shows
 *    what else is wrong, and how easily the crash recurs.
 * 2. Any other crash may come from a watchdog or from a lack of memory, but also from a rare race.
 *    The row is then unknown.
 * 3. Any other failure gets a warning. */
#include <stdio.h>

#include "chaos/try/internal.h"

enum try_state doubts_find_best_state(const struct run_result *result)
{
    if (result->has_segfault || result->has_abort)
        return TRY_FAIL;
    return result->worst_crash.length ? TRY_UNKNOWN : TRY_PENDING;
}

void doubts_take_run(const struct trial *trial, struct try_row *row, unsigned run,
                     const struct run_result *result)
{
    const struct result_expectation *failure =
        rows_find_failure(checks_of(&trial->facts), result, FINDING_CRASH)
            ?: run_result_find_failure(result, NULL);
    enum try_state best_state = doubts_find_best_state(result);
    if ((!failure && best_state == TRY_PENDING) || best_state < row->doubt.best_state)
        return;
    row->doubt.run = run;
    row->doubt.best_state = best_state;
    if (failure && best_state == TRY_FAIL)
        rows_describe_crash(trial, failure, &row->doubt.crash);
    text_clear(&row->doubt.summary);
    text_append(&row->doubt.summary, "%s",
                text_get(best_state == TRY_PENDING ? &failure->summary : &result->worst_crash));
}

static void append_crash(const struct trial *trial, const struct try_row *row, struct text *out)
{
    text_append(out, "%s. That was on a busy machine, and %s; see %s/run-%u/report.html",
                text_get(&row->doubt.summary),
                row->episode.was_played ? "did not recur when the row ran alone"
                                        : "the row has not run again",
                trial->directory, row->doubt.run);
}

static void fail_row(const struct trial *trial, struct try_row *row)
{
    char name[32];
    struct text path = {0};
    append_crash(trial, row, &row->findings[FINDING_CRASH]);
    rows_free_crash(&row->crash);
    row->crash = row->doubt.crash;
    row->doubt.crash = (struct try_crash){};
    if (row->again.length)
        return;
    snprintf(name, sizeof(name), "run-%u", row->doubt.run);
    try_read_story(trial, name, row);
    text_append(&path, "%s/%s.yaml", trial->directory, name);
    text_append(&row->again, "sever run ");
    report_append_shell_word(&row->again, text_get(&path));
    text_free(&path);
}

void doubts_count_crash(const struct trial *trial, struct try_row *row)
{
    enum try_state state = row->doubt.best_state;
    bool shows_crash = row->doubt.has_decided || row->findings[FINDING_CRASH].length;
    if (state == TRY_PENDING || row->state > state || (row->state == state && shows_crash))
        return;
    text_clear(&row->reason);
    text_clear(&row->findings[FINDING_CRASH]);
    if (state == TRY_FAIL)
        fail_row(trial, row);
    else
        append_crash(trial, row, &row->reason);
    row->state = state;
    row->doubt.has_decided = true;
    row->is_left_out = row->needs_operator = false;
    row->is_outdated = row->is_printed;
}

void doubts_conclude(struct trial *trial)
{
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        struct text warning = {0};
        doubts_count_crash(trial, row);
        if (!row->doubt.run || row->doubt.has_decided || row->state == TRY_FAIL)
            continue;
        text_append(&warning,
                    "'%s' failed while the machine was saturated, %s, so that does not count; see "
                    "%s/run-%u/report.html. The failure was: %s",
                    text_get(&row->name),
                    row->state == TRY_PENDING ? "and has not run again"
                                              : "but not when it ran alone",
                    trial->directory, row->doubt.run, text_get(&row->doubt.summary));
        json_object_set_new_nocheck(trial->warnings, text_get(&warning), json_true());
        text_free(&warning);
    }
}
