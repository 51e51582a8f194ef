#include "chaos/sweep/ending.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/sweep/background.h"
#include "chaos/sweep/server.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"

enum { IDLE_TIMES = 3, PASSES_MAX = 4, BASELINE_RUNS_MAX = 10 * SWEEP_SERIES };

static bool has_failed(const struct sweep *sweep)
{
    return sweep_is_finding(sweep->runner.outcome);
}

/* ---- the baseline ---------------------------------------------------------------------------- */

/* A new server gets as many runs as the old one. If traffic is in question, it also becomes as old,
 * because a cache may fill or a background job may end with time. */
static int age_new_server(struct sweep *sweep, unsigned idle_times, struct sweep_series *series,
                          struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    size_t age = runner->age < BASELINE_RUNS_MAX ? runner->age : BASELINE_RUNS_MAX;
    uint64_t age_ns = runner->silent ? monotonic_now_ns() - runner->started_ns : 0;
    sweep_retire_server(sweep);
    int code = sweep_server_start(runner, error);
    series->start_ns = monotonic_now_ns();
    uint64_t end_ns =
        runner->started_ns + (age_ns < SILENCE_PATIENCE_NS ? age_ns : SILENCE_PATIENCE_NS);
    while (code == 0 &&
           !sweep_has_enough_runs(series->count, monotonic_now_ns() - series->start_ns, age)) {
        code = sweep_server_sample(runner, series, error);
        runner->unsteady |= runner->silent;
    }
    uint64_t idle_end_ns = monotonic_now_ns() + idle_times * runner->period_ns;
    while (code == 0 && monotonic_now_ns() < (idle_end_ns > end_ns ? idle_end_ns : end_ns))
        code = sweep_server_sample(runner, series, error)
                   ?: sweep_server_idle(runner, SWEEP_IDLE_NS, error);
    return code;
}

static int measure_baseline(struct sweep *sweep, bool renews_tasks, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_series series = {0};
    terminal_print_line(
        stderr, "sever: the server behaves differently now, so it is compared with a new one.");
    runner->steady = runner->unsteady = 0;

    int code = age_new_server(sweep, renews_tasks ? IDLE_TIMES : 0, &series, error);
    uint64_t start_ns = monotonic_now_ns();
    const struct sweep_listing *latest = &runner->lab.shared->injection.latest;
    for (size_t i = 0, changes = 0;
         code == 0 && !sweep_has_enough_runs(i, monotonic_now_ns() - start_ns, SWEEP_SERIES / 2);
         i++) {
        size_t previous = latest->count;
        code = sweep_server_sample(runner, &series, error);
        changes += latest->count != previous;
        sweep->is_erratic = 2 * changes > i;
        runner->unsteady |= runner->silent;
    }
    runner->steady = ~runner->unsteady;
    if (renews_tasks)
        sweep_tasks_keep_steady(&runner->tasks, start_ns, monotonic_now_ns());
    if (series.failures)
        runner->usual = (struct usual){.share = (double)series.failures / (double)series.count,
                                       .requests = (double)series.count};
    /* The runs may have used up a stock or a rate limit, which can also outlast the server. */
    bool is_used_up = code == -ECANCELED && runner->outcome == SWEEP_FAILED;
    sweep->wears_out = is_used_up || sweep_series_find_outage(&series).kind >= OUTAGE_TOTAL;
    sweep->result.lacks_final_tests |= sweep->wears_out;
    if (sweep->wears_out)
        text_append(&sweep->result.notes, "After many runs, the command also fails without faults, "
                                          "so the final tests were left out.\n");
    free(series.runs);
    return is_used_up ? 0 : code;
}

int sweep_explain_miss(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_result *result = &sweep->result;
    const struct sweep_injection *injection = &runner->lab.shared->injection;
    struct sweep_totals totals = sweep_count(result);
    unsigned missing =
        sweep_traffic_find_missing(&result->listing, &injection->listing, NULL) & ~runner->unsteady;
    if (!missing || totals.findings || totals.of[SWEEP_UNCONFIRMED] || sweep->suspects_damage ||
        sweep->passes >= PASSES_MAX)
        return 0;
    runner->silent = missing;
    int code = measure_baseline(sweep, false, error);
    if (code < 0 || sweep->wears_out)
        return code;
    sweep->suspects_damage = missing & runner->steady;
    if (sweep->suspects_damage)
        return SWEEP_AGAIN;
    if (!injection->latest.count || result->options->only ||
        (sweep->is_erratic && sweep->passes > 1))
        return 0;
    result->warm_up_runs = runner->age;
    runner->unsteady = 0;
    return SWEEP_AGAIN;
}

/* The worker of a job queue races with the end of the command, so a listing may have any part of
 * its requests. Waiting for them makes every run slower, and is therefore the last resort. */
static bool needs_longer_runs(const struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    struct sweep_totals totals = sweep_count(result);
    return totals.of[SWEEP_NOT_REACHED] && !totals.of[SWEEP_UNCONFIRMED] &&
           !result->options->only && !result->options->time_ns && !result->awaits_later_requests &&
           (result->later_requests || sweep->is_erratic);
}

/* ---- the final tests ------------------------------------------------------------------------- */

static int search_for_leak(struct sweep *sweep, struct sweep_series series, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_series brief = {.patience_ns = series.patience_ns, .stale = 1};
    size_t least = 0, misses = 0;
    int code = 0;
    sweep->result.final_test = "after repeated faults, which suggests a leak";
    runner->waited_ns = 0;
    while (code == 0 && !has_failed(sweep)) {
        struct sweep_point point = sweep_plan_repetition(
            &sweep->result, sweep->history, sweep->history_count, runner->waited_ns, &least);
        sweep->result.lacks_final_tests |= point.request && !sweep_has_time(sweep);
        if (!point.request || misses >= SWEEP_POOL || !sweep_has_time(sweep))
            break;
        code = sweep_server_inject(runner, point, error);
        misses = runner->lab.shared->injection.has_fired ? 0 : misses + 1;
        sweep->may_have_hit_task |=
            !misses && sweep_has_succeeded(&runner->endings[SWEEP_COMMAND]) !=
                           (sweep_cell_of(sweep, point)->outcome == SWEEP_OK);
        if (!misses)
            ARRAY_APPEND(sweep->history, sweep->history_count, point);
        if (code == 0)
            code = sweep_server_await_series(runner, brief, error);
    }
    if (code == 0 && !has_failed(sweep) && least)
        code = sweep_server_await_series(runner, series, error);
    if (code == 0 && !has_failed(sweep) && least < SWEEP_POOL)
        text_append(&sweep->result.notes,
                    "Some requests got only %zu of %d repeated faults, so a leak may have gone "
                    "unnoticed.\n",
                    least, SWEEP_POOL);
    return code;
}

static int stress(struct sweep *sweep, size_t length, uint64_t patience_ns, struct error *error)
{
    const struct sweep_series series = {.length = length, .patience_ns = patience_ns};
    int code = sweep->has_no_leak ? 0 : search_for_leak(sweep, series, error);
    sweep->has_no_leak = !has_failed(sweep);
    /* This comes late, so that a slow task has had time to show. A baseline needs its period. */
    if (code == 0 && !sweep->runner.tasks.is_complete)
        code = sweep_background_find_slow_tasks(sweep, error);
    return code < 0 || has_failed(sweep) ? code : sweep_background_break(sweep, series, error);
}

/* A task may be a job that ends without faults too, so it has to last as long as it is awaited. */
static int outlast_jobs(struct sweep_runner *runner, uint64_t patience_ns, struct error *error)
{
    struct sweep_series load = {0};
    uint64_t end_ns = runner->started_ns +
                      (patience_ns < SILENCE_PATIENCE_NS ? patience_ns : SILENCE_PATIENCE_NS);
    int code = 0;
    while (code == 0 && runner->tasks.count && monotonic_now_ns() < end_ns) {
        code = sweep_server_sample(runner, &load, error)
                   ?: sweep_server_idle(runner, SWEEP_IDLE_NS, error);
        sweep_tasks_keep_steady(&runner->tasks, monotonic_now_ns(), 0);
    }
    free(load.runs);
    return code;
}

/* Repeats the failed test with a new server, unless that server explains the failure. */
static int confirm(struct sweep *sweep, uint64_t patience_ns, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_tasks earlier = runner->tasks;
    bool lacks_only_tasks = runner->lacks_tasks && !runner->doubts_subscribers;
    runner->tasks = (struct sweep_tasks){0};
    int code = measure_baseline(sweep, true, error);
    if (sweep->has_no_leak) /* The tasks have had their test, which comes next. */
        sweep_tasks_keep_silent(&runner->tasks, &earlier);
    runner->outcome = SWEEP_OK;
    if (code == 0 && !sweep->wears_out)
        code = outlast_jobs(runner, patience_ns, error);
    if (!runner->doubts_subscribers) /* The resets for them would blur that evidence. */
        sweep_tasks_add_prepared(&runner->tasks, &earlier);
    sweep_tasks_free(&earlier);
    if (code < 0 || sweep->wears_out)
        return code;
    return lacks_only_tasks && !runner->tasks.count
               ? 0
               : stress(sweep, SWEEP_SERIES, patience_ns, error);
}

static void note_limits(struct sweep *sweep)
{
    if (sweep->result.lacks_final_tests && !sweep->wears_out)
        text_append(&sweep->result.notes,
                    "The final tests of the server were cut short (--time).\n");
    if (sweep->runner.tasks.count == SWEEP_TASKS_MAX ||
        sweep->runner.strays.tasks.count == SWEEP_TASKS_MAX)
        text_append(&sweep->result.notes,
                    "Only the first %d kinds of background requests were watched.\n",
                    SWEEP_TASKS_MAX);
    unsigned unlisted = sweep->result.resumed;
    for (size_t i = 0; i < sweep->result.listing.count; i++)
        unlisted &= ~(1U << sweep->result.listing.requests[i].service);
    for (; unlisted; unlisted &= unlisted - 1)
        text_append(&sweep->result.notes,
                    "The command does not use '%s', so only the server's background work with it "
                    "was tested.\n",
                    sweep->result.plan->services[__builtin_ctz(unlisted)].name);
    if (sweep->has_spared_poller)
        text_append(
            &sweep->result.notes,
            "A poller got few or no faults, so a defect such as a leak may have gone unnoticed.\n");
    if (sweep->unsubscribed)
        text_append(&sweep->result.notes,
                    "Warning: after a reset, the server did not subscribe to '%s' again. Unless it "
                    "subscribes on\n"
                    "demand, it misses messages. Add --strict to make this a finding.\n",
                    sweep->result.plan->services[__builtin_ctz(sweep->unsubscribed)].name);
    else if (sweep->abandoned)
        text_append(&sweep->result.notes,
                    "The server kept an idle connection to '%s' under TLS or in an unknown "
                    "protocol. If that is\n"
                    "a subscriber, let --check send it a message and wait for the effect.\n",
                    sweep->result.plan->services[__builtin_ctz(sweep->abandoned)].name);
    else if (sweep->open_count < sweep->reset_count)
        text_append(&sweep->result.notes,
                    "After a reset, the server reopened %zu of %zu connections. A pool may do "
                    "that, but if one had\n"
                    "other work that Sever has not seen, let --check wait for that work.\n",
                    sweep->open_count, sweep->reset_count);
}

/* Leaves a finding in the runner. */
static int run_final_tests(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    uint64_t patience_ns = sweep_server_find_patience_ns(runner);
    const struct sweep_series series = {.length = SWEEP_SERIES, .patience_ns = patience_ns};
    sweep->result.final_test = "after the last point";
    int code = sweep_server_await_series(runner, series, error);
    if (code == 0 && has_failed(sweep)) {
        unsigned silent = runner->silent;
        if (runner->series_length && (!silent || silent & runner->steady))
            return 0;
        code = measure_baseline(sweep, false, error);
        if (code == 0 && !sweep->wears_out && (!silent || silent & runner->steady)) {
            sweep->suspects_damage = true;
            runner->series_length = SWEEP_SERIES;
            return SWEEP_AGAIN;
        }
        runner->outcome = SWEEP_OK;
    }
    if (code < 0 || sweep->wears_out || sweep->result.options->only)
        return code;
    code = stress(sweep, SWEEP_SERIES / 2,
                  patience_ns < SWEEP_SUSPICION_NS ? patience_ns : SWEEP_SUSPICION_NS, error);
    if (code == 0 && (has_failed(sweep) || sweep->unsubscribed))
        code = confirm(sweep, patience_ns, error);
    if (code == 0 && !has_failed(sweep))
        note_limits(sweep);
    return code;
}

int sweep_end(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    if (sweep_count(&sweep->result).findings || sweep->wears_out)
        return 0;
    if (!sweep_has_time(sweep)) {
        sweep->result.lacks_final_tests = true;
        text_append(&sweep->result.notes,
                    "The final tests of the server were left out (--time).\n");
        return 0;
    }
    if (needs_longer_runs(sweep)) {
        sweep->result.awaits_later_requests = true;
        sweep->suspects_damage = false;
        runner->steady = runner->unsteady = 0;
        sweep_retire_server(sweep);
        return SWEEP_AGAIN;
    }
    int code = sweep_server_start(runner, error);
    if (code < 0)
        return code;
    code = run_final_tests(sweep, error);
    if (code != -EINTR && runner->has_had_fault)
        code = sweep_server_notice_exit(runner, code, error);
    if (code == 0 && has_failed(sweep)) {
        sweep->result.runs++;
        sweep_note_failure(sweep, &sweep->result.final);
        sweep->result.final.outcome = runner->outcome;
    }
    return code;
}
