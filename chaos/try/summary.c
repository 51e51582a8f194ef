/* Answers the usual questions about a whole try. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/try/words.h"

bool summary_is_possible(const struct trial *trial)
{
    return !trial->error.length || (trial->is_interrupted && rows_count_verdicts(trial));
}

static size_t count_gap(const struct trial *trial, enum row_gap gap)
{
    struct row_list rows = rows_list_gap(trial, gap);
    free(rows.items);
    return rows.count;
}

void summary_append_verdict(const struct trial *trial, struct text *out)
{
    text_append(out, "verdict: %s", verdict_outcome_name(rows_decide(trial)));
    if (trial->is_interrupted && trial->search.totals)
        text_append(out, " (interrupted after the table and %" PRIu64 " of the search's seeds)",
                    number_of(trial->search.totals, "seeds"));
    else if (trial->is_interrupted)
        text_append(out, " (interrupted after %zu of %zu rows)", rows_count_verdicts(trial),
                    trial->row_count);
    else if (trial->writes_checked)
        text_append(out, " (%" PRIu64 " %s checked)", trial->writes_checked,
                    checks_find_words(&trial->facts)->checked);
    bool is_first = true;
    for (enum row_gap gap = GAP_NONE + 1; gap < ROW_GAPS; gap++) {
        if (!count_gap(trial, gap))
            continue;
        if (is_first)
            text_append(out, "; of %zu row%s", trial->row_count, trial->row_count == 1 ? "" : "s");
        text_append(out, ", %zu %s", count_gap(trial, gap), words_name_gap(gap));
        is_first = false;
    }
}

/* ---- the answers ----------------------------------------------------------------------------- */

static void begin_sentence(struct text *out)
{
    text_append(out, "%s", out->length ? " " : "");
}

static void append_absence_of_findings(const struct trial *trial, struct text *out)
{
    size_t count = rows_count_verdicts(trial);
    if (rows_decide(trial) != VERDICT_FAIL && count)
        text_append(out, "No defect has shown under %zu fault%s.", count, count == 1 ? "" : "s");
}

static void append_outage(const struct trial *trial, struct text *out)
{
    for (size_t i = 0; !out->length && i < trial->row_count; i++)
        if (trial->rows[i].episode.was_played && row_was_tested(&trial->rows[i]))
            users_append_summary(trial, out);
}

static void append_failover(const struct trial *trial, struct text *out)
{
    if (!users_are_subject(trial))
        failovers_append_summary(trial, out);
}

static void append_minority(const struct trial *trial, struct text *out)
{
    if (!users_are_subject(trial))
        minority_append_summary(trial, out);
}

static void append_behaviour(const struct trial *trial, struct text *out)
{
    const char *advice = checks_of(&trial->facts).items[0]->observation_advice;
    [[gnu::cleanup(text_free)]] struct text counts = {};
    behaviour_append_counts(trial, &counts);
    if (counts.length)
        text_append(out, "%s. That is no finding.", text_get(&counts));
    if (behaviour_suggests_consensus(trial) && !users_are_subject(trial))
        text_append(out, " If your store promises what Raft does, add --consensus, which makes "
                         "that a failure.");
    if (advice && behaviour_has_observations(trial))
        text_append(out, " %s", advice);
}

static void append_gap(const struct trial *trial, enum row_gap gap, struct text *out)
{
    static const char *const beginnings[ROW_GAPS] = {[GAP_UNKNOWN] = "Sever could not judge",
                                                     [GAP_NOT_TESTED] = "Sever could not test",
                                                     [GAP_LEFT_OUT] = "Sever left out",
                                                     [GAP_NOT_REACHED] = "Sever did not reach"};
    struct row_list rows = rows_list_gap(trial, gap);
    if (rows.count)
        begin_sentence(out);
    if (rows.count && gap == GAP_UNCONFIRMED) {
        text_append(out, "Sever did not wait to confirm the suspected rows, as --only would.");
    } else if (rows.count) {
        text_append(out, "%s ", beginnings[gap]);
        words_append_names(trial, rows, out);
        text_append(out, ".");
    }
    free(rows.items);
}

/* Returns what the options have not asked about the data, or NULL. */
static const char *find_unasked(const struct trial *trial)
{
    const struct check_list checks = checks_of(&trial->facts);
    bool checks_data = false;
    for (size_t i = 0; i < checks.count; i++)
        checks_data |= checks.items[i]->column != nullptr;
    return checks_data ? nullptr : "Sever checked no data, but only whether the requests succeed.";
}

static void append_untested(const struct trial *trial, struct text *out)
{
    bool has_passed = rows_decide(trial) == VERDICT_PASS;
    for (enum row_gap gap = GAP_NONE + 1; gap < ROW_GAPS; gap++)
        append_gap(trial, gap, out);
    if (trial->options.only_count) {
        begin_sentence(out);
        text_append(out, "Sever played only the faults that --only selects.");
    }
    if (!out->length)
        text_append(out, "No row was skipped.");
    if (find_unasked(trial))
        text_append(out, " %s", find_unasked(trial));
    if (has_passed && trial->writes_checked && trial->writes_checked < TRY_WRITES_MIN)
        text_append(out, " So few %s can miss a rare %s.",
                    checks_find_words(&trial->facts)->checked,
                    checks_find_load(&trial->facts)->words ? "mistake" : "loss");
    if (has_passed && !trial->search.totals)
        text_append(out,
                    " A clean table is no proof, because a few fixed faults rarely hit a race.");
}

void summary_append(const struct trial *trial, definition_fn append, struct text *out)
{
    static const struct {
        const char *topic;
        void (*append)(const struct trial *trial, struct text *out);
    } questions[] = {{"found", append_absence_of_findings}, {"outage", append_outage},
                     {"failover", append_failover},         {"minority", append_minority},
                     {"behaviour", append_behaviour},       {"not tested", append_untested}};
    for (size_t i = 0; i < sizeof(questions) / sizeof(questions[0]); i++) {
        [[gnu::cleanup(text_free)]] struct text answer = {};
        questions[i].append(trial, &answer);
        if (answer.length)
            append(questions[i].topic, text_get(&answer), out);
    }
}

/* ---- the next step --------------------------------------------------------------------------- */

static bool needs_settings(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row_find_gap(row) == GAP_UNKNOWN || row->state == TRY_CANNOT_RUN)
            return true;
    return false;
}

/* A longer wait does not help if another finding or an error explains an outage. */
static bool may_need_time(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->findings[FINDING_OUTAGE].length && !row->story.has_errors &&
            symptoms_find_lead(row, FINDING_OUTAGE) == FINDING_OUTAGE)
            return true;
    return false;
}

/* The messages of a run suggest keys of an experiment, but the user may have written none. */
static void append_own_experiment(const struct trial *trial, struct text *command)
{
    [[gnu::cleanup(text_free)]] struct text path = {};
    text_append(&path, "%s/run-1.yaml", trial->directory);
    text_append(command, "sever try ");
    report_append_shell_word(command, text_get(&path));
}

void summary_append_next_step(const struct trial *trial, struct text *advice, struct text *command)
{
    enum verdict_outcome outcome = rows_decide(trial);
    if (may_need_time(trial)) {
        text_append(advice, "If the cluster only needs more time, set 'audit: {within: DURATION}' "
                            "in the experiment that Sever wrote, and try that:");
        append_own_experiment(trial, command);
    } else if (outcome != VERDICT_FAIL && needs_settings(trial)) {
        text_append(advice, "The rows without a verdict give their reasons. To set a key of "
                            "'audit' or 'cluster', edit the experiment that Sever wrote, and try "
                            "that:");
        append_own_experiment(trial, command);
    } else if (trial->has_saved) {
        text_append(command, "sever test ");
        report_append_shell_word(command, trial->options.save);
    } else if (outcome == VERDICT_FAIL) {
        text_append(advice, "After a fix, try again, and compare:");
        text_append(command, "sever diff ");
        report_append_shell_word(command, trial->directory);
        text_append(command, " NEW-DIRECTORY");
    } else if (trial->options.save) {
        text_append(advice, "No test was saved, because no fault has had a verdict.");
    } else if (outcome == VERDICT_PASS) {
        text_append(advice, "To keep these faults as tests for CI, add --save DIRECTORY.");
    }
}
