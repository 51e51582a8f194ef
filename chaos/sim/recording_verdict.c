/* Theory of operation
 *
 * The verdict of a moment is that of the history up to it, in which what is not yet answered is
 * unknown. Only what nothing later can make good is judged so: a share, a recovery or the last read
 * of a set stays open until the end. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/coverage.h"
#include "chaos/history/txn.h"
#include "chaos/nemesis/verdict.h"
#include "chaos/sim/json.h"
#include "chaos/sim/recording.h"

/* A page must go on drawing: a longer search is unknown. */
static const struct check_linearizable_limits limits = {.memory_bytes = 128 << 20,
                                                        .steps = 20000000};

static const bool judged_early[EXPERIMENT_EXPECTATIONS] = {
    [EXPECT_LINEARIZABLE] = true, [EXPECT_MINORITY_STOPS] = true, [EXPECT_ADDS_UP] = true,
    [EXPECT_BALANCES] = true,     [EXPECT_SEEN] = true,           [EXPECT_BEHIND] = true,
    [EXPECT_SHUTS_DOWN] = true,
};

enum { SUMMARY_MAX = 512 };

struct moment {
    const struct recording *recording;
    uint64_t at_ns;
    bool over;
    struct history history;  /* its operations are its own, all else is the recording's */
    struct txn_history txns; /* likewise */
    struct check_timeline timeline;
};

static void forget_later(struct moment *moment, uint64_t at_ns)
{
    struct history *history = &moment->history;
    while (history->count && history->operations[history->count - 1].invoke_ns > at_ns)
        history->count--;
    history->operations =
        memory_copy(history->operations, history->count, sizeof(*history->operations));
    history->final.read &= moment->over;
    if (history->txns) {
        moment->txns = *history->txns;
        moment->txns.count = history->count;
        moment->txns.txns = memory_copy(moment->txns.txns, history->count, sizeof(struct txn));
        history->txns = &moment->txns;
    }
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *operation = &history->operations[i];
        if (operation->settled_ns <= at_ns)
            continue;
        operation->outcome = history_reads(operation->function) ? HISTORY_FAIL : HISTORY_UNKNOWN;
        operation->return_ns = operation->outcome == HISTORY_FAIL ? at_ns : HISTORY_NEVER;
        operation->settled_ns = at_ns;
        if (history->txns)
            moment->txns.txns[i].outcome = HISTORY_UNKNOWN;
    }
}

struct finding {
    const char *verdict, *summary, *why;
    const size_t *evidence;
    size_t evidence_count;
};

static void report_finding(const struct moment *moment, struct finding finding, struct text *out)
{
    sim_json_string(out, "verdict", finding.verdict);
    sim_json_string(out, "summary", finding.summary);
    sim_json_string(out, "why", finding.why ? finding.why : "");
    sim_json_open(out, "evidence", '[');
    for (size_t i = 0; i < finding.evidence_count; i++)
        recording_write_operation(moment->recording, finding.evidence[i], out);
    sim_json_close(out, ']');
}

/* Until the run is over, a pass means "no violation so far", and coverage is not required yet. */
static const char *final_verdict(const struct moment *moment,
                                 const struct experiment_expectation *expectation,
                                 enum check_verdict verdict, char summary[SUMMARY_MAX])
{
    const struct check_run run = {&moment->recording->experiment->workload, &moment->history,
                                  &moment->timeline};
    return check_verdict_name(
        moment->over ? check_coverage(expectation, &run, verdict, summary, SUMMARY_MAX) : verdict);
}

/* The sentence below the bars that a terminal is shown; it lives in *text. */
static const char *explain(const struct moment *moment, const struct check_linearizable *found,
                           struct text *text)
{
    static const char mark[] = "  why: ";
    check_linearizable_explain(&moment->history, found, moment->recording->result.start_ns, 80,
                               text);
    char *why = strstr(text->data, mark);
    if (!why)
        return NULL;
    why[strcspn(why, "\n")] = '\0';
    return why + strlen(mark);
}

static void report_linearizable(const struct moment *moment,
                                const struct experiment_expectation *expectation, struct text *out)
{
    struct check_linearizable found = {0};
    struct text explanation = {0};
    char summary[SUMMARY_MAX];
    check_linearizable(&moment->history, &limits, &found);
    verdict_sum_up(&found, moment->recording->experiment->workload.keys, summary, sizeof(summary));
    const char *verdict = final_verdict(moment, expectation, found.verdict, summary);
    bool open = !moment->over && found.verdict == CHECK_UNKNOWN && !found.tested;
    report_finding(moment,
                   (struct finding){open ? "open" : verdict, open ? "" : summary,
                                    explain(moment, &found, &explanation), found.core,
                                    found.core_count},
                   out);
    text_free(&explanation);
    check_linearizable_free(&found);
}

/* Most checks get their evidence from the history, which ends at the moment. A shutdown shows in
 * the timeline, so that has to end there, too. */
static void check_so_far(const struct moment *moment,
                         const struct experiment_expectation *expectation,
                         struct check_result *found)
{
    struct check_timeline timeline = moment->timeline;
    struct check_period *past = NULL;
    if (expectation->kind == EXPECT_SHUTS_DOWN && !moment->over) {
        while (timeline.count && timeline.periods[timeline.count - 1].begin_ns > moment->at_ns)
            timeline.count--;
        if (timeline.count && timeline.periods[timeline.count - 1].end_ns > moment->at_ns) {
            timeline.periods = past = memory_copy(timeline.periods, timeline.count, sizeof(*past));
            past[timeline.count - 1].end_ns = moment->at_ns;
        }
    }
    check_expectation(expectation, &moment->history, &timeline, found);
    free(past);
}

static void report_by_timeline(const struct moment *moment,
                               const struct experiment_expectation *expectation, struct text *out)
{
    struct check_result found = {.verdict = CHECK_UNKNOWN, .summary = VERDICT_NOT_THROUGH};
    int code = moment->recording->run_error.code;
    if ((code == 0 || code == -ECHILD) && (moment->over || judged_early[expectation->kind]))
        check_so_far(moment, expectation, &found);
    char summary[SUMMARY_MAX];
    snprintf(summary, sizeof(summary), "%s", found.summary);
    const char *verdict = final_verdict(moment, expectation, found.verdict, summary);
    if (!moment->over && found.verdict == CHECK_UNKNOWN)
        report_finding(moment, (struct finding){.verdict = "open", .summary = ""}, out);
    else
        report_finding(
            moment, (struct finding){verdict, summary, NULL, found.evidence, found.evidence_count},
            out);
}

static void report_expectation(const struct moment *moment,
                               const struct experiment_expectation *expectation, struct text *out)
{
    bool ordered = expectation->kind == EXPECT_LINEARIZABLE;
    sim_json_open(out, NULL, '{');
    sim_json_string(out, "expectation", expectation->text);
    if (expectation->kind == EXPECT_TRANSACTIONS ||
        (ordered && moment->recording->experiment->workload.kind == EXPERIMENT_KV))
        report_finding(
            moment,
            (struct finding){.verdict = "unknown",
                             .summary =
                                 "this checker is not available in the browser: use sever sim"},
            out);
    else if (ordered)
        report_linearizable(moment, expectation, out);
    else
        report_by_timeline(moment, expectation, out);
    sim_json_close(out, '}');
}

void recording_write_verdict(const struct recording *recording, uint64_t at_ns, struct text *out)
{
    const struct experiment *experiment = recording->experiment;
    const struct sim_result *result = &recording->result;
    struct check_role *roles =
        verdict_roles(&experiment->cluster, result->roles, result->role_count);
    struct moment moment = {
        .recording = recording,
        .at_ns = at_ns,
        .over = at_ns >= recording->end_ns,
        .history = result->history,
        .timeline =
            verdict_timeline(&experiment->cluster, &result->periods, roles, result->role_count),
    };
    forget_later(&moment, at_ns);
    sim_json_open(out, NULL, '[');
    for (size_t i = 0; i < experiment->expectation_count; i++)
        report_expectation(&moment, &experiment->expectations[i], out);
    sim_json_close(out, ']');
    free(moment.history.operations);
    free(moment.txns.txns);
    free(roles);
}
