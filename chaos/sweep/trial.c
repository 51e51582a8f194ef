#include "chaos/sweep/trial.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/sweep/render.h"
#include "chaos/sweep/server.h"
#include "chaos/sweep/startup.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/signature.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define SHORTEST_TIMEOUT_NS (100 * NS_PER_MS)
enum { ATTEMPTS = 2 * SWEEP_CONNECTION_AIMS, QUOTA_RUNS = 8 };

struct sweep_cell *sweep_cell_of(struct sweep *sweep, struct sweep_point point)
{
    size_t row = (size_t)(point.request - sweep->result.listing.requests);
    assert(row < sweep->result.listing.count);
    return &sweep->result.cells[row][point.fault];
}

static bool has_server(const struct sweep *sweep)
{
    return sweep->result.options->server != NULL;
}

/* ---- runs ------------------------------------------------------------------------------------ */

bool sweep_has_time(const struct sweep *sweep)
{
    uint64_t time_ns = sweep->result.options->time_ns;
    return !time_ns || monotonic_now_ns() - sweep->start_ns < time_ns;
}

bool sweep_stage_has_time(struct sweep *sweep, enum sweep_stage stage, uint64_t work_ns)
{
    if (!sweep->result.options->is_strict)
        return sweep_schedule_allows(&sweep->final.schedule, stage, monotonic_now_ns() + work_ns);
    if (sweep_has_time(sweep))
        return true;
    sweep->result.lacks_final_tests = true;
    return false;
}

void sweep_retire_server(struct sweep *sweep)
{
    if (has_server(sweep))
        sweep_server_stop(&sweep->runner);
    sweep->history_count = 0;
}

/* Without a server, no run tests the recovery from a point. A success clears the earlier faults,
 * but not that of its own run. */
static void note_suspect(struct sweep *sweep, struct sweep_point point)
{
    if (sweep_has_succeeded(&sweep->runner.endings[SWEEP_COMMAND]))
        sweep->suspect_count = 0;
    if (!sweep->runner.lab.shared->injection.has_fired)
        return;
    if (!sweep->suspect_count)
        sweep->first_suspect = point;
    sweep->suspect_count++;
}

/* Fails if the run had no fault, or its fault did not fire, and it still went wrong. If a server
 * has met faults since its start, that is a finding instead. */
[[nodiscard]]
static int run_once(struct sweep *sweep, struct sweep_point point, enum sweep_aim aim,
                    struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = has_server(sweep) ? sweep_server_start(runner, error) : 0;
    sweep->result.runs++;
    injection->point = point;
    injection->aim = aim;
    injection->has_lab = sweep->result.has_lab;
    injection->patience_ns = sweep->hold_ns ?: sweep->result.timeouts_ns[SWEEP_COMMAND];
    if (code == 0)
        code = (has_server(sweep) ? sweep_server_run : sweep_runner_run)(runner, error);
    if (code < 0)
        return code;
    if (!has_server(sweep))
        note_suspect(sweep, point);
    sweep->result.has_given_up |= injection->has_fired && runner->has_given_up;
    bool has_met_faults = sweep->history_count || sweep_inject_had_effect(injection);
    injection->has_fired |= point.request && has_met_faults && sweep_is_finding(runner->outcome);
    if (sweep_inject_had_effect(injection) && has_server(sweep) &&
        !(sweep->hold_ns && sweep->history_count))
        ARRAY_APPEND(sweep->history, sweep->history_count, point);
    if (has_met_faults || runner->outcome == SWEEP_OK)
        return 0;
    error_set(error, -ECANCELED, "run %zu had no fault, but %s. %s (see %s)", sweep->result.runs,
              text_get(&runner->reason),
              sweep->result.runs == 1 ? "It must succeed without faults"
                                      : "Make sure that --setup resets all state, that the "
                                        "services are still up, and that the test is not flaky",
              text_get(&runner->log));
    error_append_details(error, "%s", text_get(&runner->tail));
    return -ECANCELED;
}

/* A client may queue its next request behind one that has timed out, so that Sever does not see it
 * give up. If a late fault has lasted until the command ended, the point therefore gets a second
 * run, in which the data arrives during the last of the client's timeouts. */
[[nodiscard]]
static int hold_more_briefly(struct sweep *sweep, struct sweep_point point, enum sweep_aim aim,
                             struct error *error)
{
    uint64_t waited_ns = sweep->runner.lab.shared->injection.hold.waited_ns;
    if (waited_ns < 2 * SHORTEST_TIMEOUT_NS || sweep_is_finding(sweep->runner.outcome))
        return 0;
    sweep->hold_ns = waited_ns / 4 * 3;
    int code = run_once(sweep, point, aim, error);
    sweep->hold_ns = 0;
    return code;
}

static struct text find_signature(const struct sweep_runner *runner)
{
    struct text signature = signature_of(text_get(&runner->tail), &(struct experiment_cluster){0});
    text_append(&signature, "\n%s", text_get(&runner->reason));
    return signature;
}

/* Returns the place of the latest run's error among those of the result, counted from 1. */
static size_t note_error(struct sweep *sweep)
{
    struct sweep_result *result = &sweep->result;
    const struct sweep_runner *runner = &sweep->runner;
    struct sweep_error error = {.signature = find_signature(runner), .run = result->runs};
    for (size_t i = 0; i < result->error_count; i++)
        if (strcmp(text_get(&result->errors[i].signature), text_get(&error.signature)) == 0) {
            text_free(&error.signature);
            return i + 1;
        }
    text_append(&error.text, "%s%s", text_get(&runner->reason), text_get(&runner->tail));
    sweep_runner_keep_logs(runner, result->runs);
    ARRAY_APPEND(result->errors, result->error_count, error);
    return result->error_count;
}

/* ---- attempts -------------------------------------------------------------------------------- */

/* Only an aim by content can tell which request of a pool has got a fault that hides it. */
static enum sweep_aim choose_aim(const struct sweep *sweep, struct sweep_point point, unsigned step)
{
    const struct sweep_request *request = point.request;
    bool has_content = request->fingerprint && request->number;
    if (has_server(sweep))
        return has_content && step % 2 == 0 ? SWEEP_BY_CONTENT : SWEEP_BY_TURN;
    if (has_content && step == 0 &&
        sweep_inject_hides_request(&sweep->runner.lab.shared->injection, point.fault) &&
        sweep_listing_has_pool(&sweep->result.listing, request))
        return SWEEP_BY_CONTENT;
    return step % SWEEP_CONNECTION_AIMS;
}

static enum sweep_hit identify(struct sweep *sweep, struct sweep_point point, enum sweep_aim aim)
{
    struct sweep_result *result = &sweep->result;
    const struct sweep_injection *injection = &sweep->runner.lab.shared->injection;
    bool is_unlisted = sweep_inject_hides_request(injection, point.fault);
    if (aim == SWEEP_ANY_CONNECTION && !sweep_fault_is_on_connect(point.fault))
        return SWEEP_MISSED; /* It is not known which request has survived. */
    if (has_server(sweep) || is_unlisted || sweep_fault_is_on_connect(point.fault))
        return sweep_point_identify_by_place(point, aim, &result->listing, &injection->listing,
                                             is_unlisted);
    return sweep_point_identify(point, aim, &result->listing, &injection->listing,
                                result->has_stand_in[point.fault]);
}

/* Runs a point until the command fails, or survives a fault that hit the right request. Sets the
 * outcome in *found, and leaves the last step of choose_aim in *step. --only uses all attempts,
 * because the failure that it repeats may depend on a race. */
[[nodiscard]]
static int attempt(struct sweep *sweep, struct sweep_point point, unsigned *step,
                   struct sweep_cell *found, struct error *error)
{
    const struct sweep_runner *runner = &sweep->runner;
    bool was_hit = false;
    *found = (struct sweep_cell){.outcome = SWEEP_NOT_REACHED};
    for (int i = 0; i < ATTEMPTS; i++, *step = (*step + 1) % ATTEMPTS) {
        enum sweep_aim aim = choose_aim(sweep, point, *step);
        uint64_t start_ns = monotonic_now_ns();
        int code = run_once(sweep, point, aim, error);
        if (code < 0)
            return code;
        if (!runner->lab.shared->injection.has_fired)
            continue;
        if (sweep_is_finding(runner->outcome)) {
            *found = (struct sweep_cell){.outcome = runner->outcome};
            break;
        }
        enum sweep_hit hit = identify(sweep, point, aim);
        was_hit |= hit == SWEEP_EXACT;
        if (hit != SWEEP_MISSED)
            *found = (struct sweep_cell){.outcome = runner->outcome,
                                         .is_inexact = !was_hit,
                                         .duration_ns = monotonic_now_ns() - start_ns,
                                         .error = runner->outcome == SWEEP_ERROR ? note_error(sweep)
                                                                                 : 0};
        if (hit != SWEEP_MISSED && (code = hold_more_briefly(sweep, point, aim, error)) < 0)
            return code;
        if (sweep_is_finding(runner->outcome))
            *found = (struct sweep_cell){.outcome = runner->outcome};
        if (sweep_is_finding(runner->outcome) || (was_hit && !sweep->result.options->only))
            break;
    }
    return 0;
}

/* Tries a point after the faults that it needs before it. A finding at one of those counts too. */
[[nodiscard]]
static int attempt_after(struct sweep *sweep, const struct sweep_cell *cell,
                         struct sweep_point point, unsigned *step, struct sweep_cell *found,
                         struct error *error)
{
    const struct sweep_runner *runner = &sweep->runner;
    for (size_t i = 0; i < cell->earlier_count; i++) {
        for (unsigned own = 0; own < ATTEMPTS; own++) {
            enum sweep_aim aim = choose_aim(sweep, cell->earlier[i], own);
            int code = run_once(sweep, cell->earlier[i], aim, error);
            bool had_effect = sweep_inject_had_effect(&runner->lab.shared->injection);
            if (code < 0 || (code = hold_more_briefly(sweep, cell->earlier[i], aim, error)) < 0)
                return code;
            if (had_effect)
                break;
        }
        *found = (struct sweep_cell){.outcome = runner->outcome};
        if (sweep_is_finding(found->outcome))
            return 0;
    }
    size_t length = runner->series_length;
    if (cell->outcome == SWEEP_NO_RECOVERY) /* A lucky success must not refute that finding. */
        sweep->runner.series_length = SWEEP_SERIES;
    int code = attempt(sweep, point, step, found, error);
    sweep->runner.series_length = length;
    return code;
}

/* Tries a finding again, with a new server if there is one. */
[[nodiscard]]
static int repeat(struct sweep *sweep, const struct sweep_cell *cell, struct sweep_point point,
                  unsigned step, enum sweep_outcome *outcome, struct error *error)
{
    struct sweep_cell found = {0};
    sweep_retire_server(sweep);
    int code = attempt_after(sweep, cell, point, &step, &found, error);
    if (sweep_is_finding(found.outcome))
        sweep_retire_server(sweep);
    *outcome = found.outcome;
    return code;
}

/* ---- findings -------------------------------------------------------------------------------- */

void sweep_note_failure(struct sweep *sweep, struct sweep_cell *cell)
{
    const struct sweep_runner *runner = &sweep->runner;
    struct text log = {0};
    size_t earlier_count = sweep->history_count;
    earlier_count -=
        earlier_count && sweep_cell_of(sweep, sweep->history[earlier_count - 1]) == cell;
    text_append(&log, "%zu-%s", sweep->result.runs,
                has_server(sweep) ? text_get(&runner->log) : "command.log");
    sweep_runner_keep_logs(runner, sweep->result.runs);
    sweep_cell_free(cell);
    *cell = (struct sweep_cell){.outcome = SWEEP_UNCONFIRMED,
                                .is_proven = has_server(sweep) && !runner->lab.child,
                                .run = sweep->result.runs,
                                .reason = memory_copy_text(text_get(&runner->reason)),
                                .tail = memory_copy_text(text_get(&runner->tail)),
                                .signature = find_signature(runner).data,
                                .log = log.data,
                                .earlier_count = earlier_count};
    sweep->failed_cell = cell;
    sweep->failed_outcome = runner->outcome;
    if (earlier_count)
        cell->earlier = memory_copy(sweep->history, earlier_count, sizeof(*sweep->history));
}

/* A server that has met faults may fail only now, and the last of them then gets the blame. */
int sweep_run_control(struct sweep *sweep, struct error *error)
{
    int code = run_once(sweep, (struct sweep_point){0}, SWEEP_BY_OFFSET, error);
    if (code < 0 || !sweep_is_finding(sweep->runner.outcome))
        return code;
    struct sweep_cell *cell = sweep_cell_of(sweep, sweep->history[sweep->history_count - 1]);
    if (!sweep_is_finding(cell->outcome)) {
        sweep_note_failure(sweep, cell);
        cell->outcome = cell->is_proven ? SWEEP_CRASH : SWEEP_UNCONFIRMED;
    }
    sweep_retire_server(sweep);
    return 0;
}

/* A new server need not fail twice at each point in the way that it already has at others. */
static bool is_known(const struct sweep *sweep, const struct sweep_cell *cell,
                     enum sweep_outcome outcome)
{
    const struct sweep_result *result = &sweep->result;
    for (size_t i = 0; has_server(sweep) && !cell->earlier_count && i < result->listing.count; i++)
        for (size_t fault = 0; fault < SWEEP_FAULTS; fault++) {
            const struct sweep_cell *other = &result->cells[i][fault];
            if (other->outcome == outcome && !other->earlier_count &&
                strcmp(other->signature, cell->signature) == 0)
                return true;
        }
    return false;
}

/* Repeats a failure until the planner has decided. The start of a new server includes a control
 * run. */
[[nodiscard]]
static int confirm(struct sweep *sweep, struct sweep_point point, unsigned step,
                   struct sweep_failure *failure, struct error *error)
{
    struct sweep_cell *cell = sweep_cell_of(sweep, point);
    enum sweep_step next;
    int code = 0;
    while (code == 0 && (next = sweep_plan_confirmation(failure)) < SWEEP_ACCEPT) {
        struct sweep_cell wanted = {.outcome = failure->outcome, .earlier = cell->earlier};
        enum sweep_outcome outcome = SWEEP_NOT_REACHED;
        wanted.earlier_count = next == SWEEP_REPEAT_ALONE ? 0 : cell->earlier_count;
        code = has_server(sweep) ? 0 : sweep_run_control(sweep, error);
        if (code == 0)
            code = repeat(sweep, &wanted, point, step, &outcome, error);
        failure->repetitions++;
        failure->has_repeated = sweep_is_finding(outcome);
        if (next == SWEEP_REPEAT_ALONE &&
            sweep_plan_confirmation(failure) != SWEEP_REPEAT_AFTER_EARLIER)
            cell->earlier_count = 0;
    }
    return code;
}

/* A supervisor may replace its workers after some number of requests. If a worker's end has not
 * repeated, a new server therefore gets twice as many runs without a fault. If it loses a worker
 * too, the fault was innocent, and the point is tried again. */
[[nodiscard]]
static int excuse_recycling(struct sweep *sweep, struct sweep_point point, size_t age,
                            struct error *error)
{
    struct sweep_cell *cell = sweep_cell_of(sweep, point), found;
    unsigned step = 0;
    int code = 0;
    sweep_retire_server(sweep);
    for (size_t i = 0; code == 0 && !sweep->recycles_workers && i < 2 * age; i++) {
        code = run_once(sweep, (struct sweep_point){0}, SWEEP_BY_OFFSET, error);
        sweep->recycles_workers = code == 0 && sweep->runner.has_lost_worker;
    }
    if (code < 0 || !sweep->recycles_workers)
        return code;
    sweep_retire_server(sweep);
    code = attempt(sweep, point, &step, &found, error);
    if (code == 0 && sweep_is_survival(found.outcome)) {
        sweep_cell_free(cell);
        *cell = found;
    } else {
        sweep_retire_server(sweep);
    }
    return code;
}

/* A quota also makes the command fail for good, but only after some runs. Fails if a new server
 * without faults does not last for as many runs as the one that did not recover. */
[[nodiscard]]
static int rule_out_quota(struct sweep *sweep, size_t age, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_series series = {0};
    size_t failures = 0;
    int code = sweep_server_start(runner, error);
    while (code == 0 && failures < QUOTA_RUNS && (failures || runner->age < age + QUOTA_RUNS)) {
        code = sweep_server_sample(runner, &series, error);
        failures = series.streak ? 0 : failures + 1;
    }
    free(series.runs);
    sweep_retire_server(sweep);
    if (code < 0 || !failures)
        return code;
    return error_set(
        error, -ECANCELED,
        "after %zu runs, the command also fails without faults. If it uses up something, such as a "
        "stock or a quota, let --setup restore that (see command.log)",
        runner->age - failures);
}

int sweep_try_point(struct sweep *sweep, struct sweep_point point, struct error *error)
{
    struct sweep_cell *cell = sweep_cell_of(sweep, point), first;
    struct text name = {0};
    unsigned step = 0;
    int code = attempt_after(sweep, cell, point, &step, &first, error);
    if (code < 0)
        return code;
    if (!sweep_is_finding(first.outcome)) {
        sweep_cell_free(cell);
        *cell = first;
        return 0;
    }
    sweep_note_failure(sweep, cell);
    size_t age = sweep->runner.age, age_at_fault = sweep->runner.age_at_fault;
    struct sweep_failure failure = {
        .outcome = first.outcome,
        .is_expected = sweep->result.options->only || is_known(sweep, cell, first.outcome) ||
                       (sweep->pass == SWEEP_PASS_DAMAGE && first.outcome == SWEEP_NO_RECOVERY),
        .is_proven = cell->is_proven,
        .has_lost_worker = sweep->runner.has_lost_worker,
        .has_earlier_faults = cell->earlier_count > 0};
    sweep_retire_server(sweep);
    code = confirm(sweep, point, step, &failure, error);
    enum sweep_step last = sweep_plan_confirmation(&failure);
    if (code < 0 || last != SWEEP_ACCEPT)
        return code == 0 && last == SWEEP_TEST_RECYCLING
                   ? excuse_recycling(sweep, point, age, error)
                   : code;
    bool needs_many_runs = cell->earlier_count || !sweep->runner.broken_since_ns;
    bool is_first_of_kind = !failure.is_expected && !sweep_count(&sweep->result).of[first.outcome];
    if (first.outcome == SWEEP_NO_RECOVERY && is_first_of_kind && needs_many_runs)
        code = rule_out_quota(sweep, age_at_fault, error);
    if (code < 0)
        return code;
    cell->outcome = first.outcome;
    sweep_render_point(&sweep->result, point, &name);
    terminal_print_line(stderr, "sever: %s: %s.", text_get(&name), cell->reason);
    text_free(&name);
    return 0;
}

int sweep_repeat_finding(struct sweep *sweep, struct sweep_point point, struct error *error)
{
    struct sweep_cell *cell = sweep_cell_of(sweep, point);
    enum sweep_outcome outcome;
    if (cell->is_proven)
        return 0;
    int code = repeat(sweep, cell, point, 0, &outcome, error);
    if (code == 0 && sweep_is_survival(outcome))
        cell->outcome = SWEEP_UNCONFIRMED;
    return code;
}
