/* Theory of operation
 *
 * The verdict at a moment is that of the history up to that moment, in which the outcome of every
 * pending operation is unknown. Only violations that nothing later can undo are checked this way.
 * Availability, recovery and the final read of a set stay open until the run ends. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/finding.h"
#include "chaos/check/log_search.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/history/txn.h"
#include "chaos/sim/json.h"
#include "chaos/sim/recording.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/judge.h"

/* The browser must stay responsive, so a longer search ends as unknown. */
static const struct check_linearizable_limits limits = {.memory_bytes = 128 << 20,
                                                        .steps = 20000000};

struct moment {
    const struct recording *recording;
    uint64_t at_ns;
    bool over, aborted;
    struct history history;  /* It owns its operations, and borrows the rest. */
    struct txn_history txns; /* It owns its transactions, and borrows the rest. */
    struct check_timeline timeline;
    struct judge judge;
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

/* Most checks get their evidence from the history, which ends at the moment. A shutdown shows in
 * the timeline, so that has to end there, too. */
static void check_so_far(const struct moment *moment,
                         const struct experiment_expectation *expectation,
                         struct check_result *finding)
{
    const struct recording *recording = moment->recording;
    struct check_timeline timeline = moment->timeline;
    struct check_period *past = NULL;
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    if (type->preview == PREVIEW_FROM_PERIODS && !moment->over) {
        while (timeline.count && timeline.periods[timeline.count - 1].begin_ns > moment->at_ns)
            timeline.count--;
        if (timeline.count && timeline.periods[timeline.count - 1].end_ns > moment->at_ns) {
            timeline.periods = past = memory_copy(timeline.periods, timeline.count, sizeof(*past));
            past[timeline.count - 1].end_ns = moment->at_ns;
        }
    }
    struct check_log_search search = {0};
    timeline.log_search = &search;
    for (size_t node = 0; type->input == INPUT_LOGS && node < timeline.node_count; node++) {
        char name[RULESET_NAME_MAX + sizeof("/log")];
        snprintf(name, sizeof(name), "%s/log", timeline.nodes[node]);
        log_search_add(&search, expectation->pattern, name, &recording->logs[node]);
    }
    const struct check_run run = {&recording->experiment->workload, &moment->history, &timeline};
    const struct check_settings settings = {limits, 80, .origin_ns = recording->result.start_ns};
    enum check_run_state state = moment->over ? CHECK_RUN_COMPLETE : CHECK_RUN_ONGOING;
    if (moment->aborted && (moment->over || check_needs_periods(expectation)))
        state = CHECK_RUN_ABORTED;
    check_evaluate(expectation, &run, state, &settings, finding);
    if (moment->over)
        judge_qualify(&moment->judge, expectation, finding);
    log_search_free(&search);
    free(past);
}

static void write_expectation(const struct moment *moment,
                              const struct experiment_expectation *expectation, struct text *out)
{
    struct check_result finding = {.verdict = CHECK_UNKNOWN};
    if (moment->over || expectation_type_of(expectation->kind)->preview != PREVIEW_NONE)
        check_so_far(moment, expectation, &finding);
    bool open =
        !moment->over && finding.verdict == CHECK_UNKNOWN && finding.cause != CAUSE_CHECKER_LIMIT;
    sim_json_open(out, NULL, '{');
    sim_json_string(out, "expectation", expectation->text);
    sim_json_string(out, "verdict", open ? "open" : check_verdict_name(finding.verdict));
    sim_json_string(out, "summary", open ? "" : finding.summary);
    sim_json_string(out, "headline", open ? "" : finding.headline);
    sim_json_string(out, "why", finding.explained ? text_get(&finding.reason) : "");
    sim_json_open(out, "evidence", '[');
    for (size_t i = 0; i < finding.evidence_count && !open; i++)
        recording_write_operation(moment->recording, finding.evidence[i], out);
    sim_json_close(out, ']');
    sim_json_close(out, '}');
    check_result_free(&finding);
}

void recording_write_verdict(const struct recording *recording, uint64_t at_ns, struct text *out)
{
    const struct experiment *experiment = recording->experiment;
    const struct sim_result *result = &recording->result;
    struct observations observed = {0};
    sim_result_observe(result, recording->run_error.code, &observed);
    struct verdict_input input = verdict_input_create(&experiment->cluster, &observed);
    struct moment moment = {
        .recording = recording,
        .at_ns = at_ns,
        .over = at_ns >= recording->end_ns,
        .history = result->history,
        .timeline = input.timeline,
        .judge = {.experiment = experiment, .observed = &observed},
        .aborted = !observed.periods,
    };
    if (!moment.over)
        moment.timeline.audit = NULL;
    forget_later(&moment, at_ns);
    sim_json_open(out, NULL, '[');
    for (size_t i = 0; i < experiment->expectation_count; i++)
        write_expectation(&moment, &experiment->expectations[i], out);
    sim_json_close(out, ']');
    free(moment.history.operations);
    free(moment.txns.txns);
    verdict_input_free(&input);
}
