#include "chaos/sweep/ending.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "chaos/sweep/background.h"
#include "chaos/sweep/server.h"
#include "chaos/sweep/startup.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"

#define RETRY_PAUSE_NS (500 * NS_PER_MS)
enum { IDLE_TIMES = 3, PASSES_MAX = 4, BASELINE_RUNS_MAX = 10 * SWEEP_SERIES };

static bool has_failed(const struct sweep *sweep)
{
    return sweep_is_finding(sweep->runner.outcome);
}

static bool runs_out(const struct sweep *sweep)
{
    return sweep->baseline == SWEEP_BASELINE_RUNS_OUT;
}

static int start_again(struct sweep *sweep, enum sweep_pass pass)
{
    sweep->pass = pass;
    return SWEEP_AGAIN;
}

/* ---- the baseline ---------------------------------------------------------------------------- */

enum baseline_purpose {
    BASELINE_FOR_RUNS,
    BASELINE_FOR_TASKS,  /* It also watches the idle server. */
    BASELINE_FOR_EXCUSE, /* It ends as soon as the new server lacks the same requests as the old. */
};

static bool is_excused(const struct sweep_runner *runner, unsigned services)
{
    return services && (runner->unsteady & services) == services;
}

/* A new server gets as many runs as the old one. If traffic is in question, it also becomes as old,
 * because a cache may fill or a background job may end with time. It stops early once the
 * `excusable` services have lacked requests. */
[[nodiscard]]
static int age_new_server(struct sweep *sweep, unsigned idle_times, unsigned excusable,
                          struct sweep_series *series, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    size_t age = runner->age < BASELINE_RUNS_MAX ? runner->age : BASELINE_RUNS_MAX;
    uint64_t age_ns = runner->silent ? monotonic_now_ns() - runner->started_ns : 0;
    sweep_retire_server(sweep);
    int code = sweep_server_start(runner, error);
    series->start_ns = monotonic_now_ns();
    uint64_t end_ns =
        runner->started_ns + (age_ns < SILENCE_PATIENCE_NS ? age_ns : SILENCE_PATIENCE_NS);
    while (code == 0 && !is_excused(runner, excusable) &&
           !sweep_has_enough_runs(series->count, monotonic_now_ns() - series->start_ns, age)) {
        code = sweep_server_sample(runner, series, error);
        runner->unsteady |= runner->silent;
    }
    if (is_excused(runner, excusable))
        return code;
    uint64_t idle_end_ns = monotonic_now_ns() + idle_times * runner->period_ns;
    while (code == 0 && monotonic_now_ns() < (idle_end_ns > end_ns ? idle_end_ns : end_ns))
        code = sweep_server_sample(runner, series, error)
                   ?: sweep_server_idle(runner, SWEEP_IDLE_NS, error);
    return code;
}

[[nodiscard]]
static int measure_baseline(struct sweep *sweep, enum baseline_purpose purpose, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_series series = {0};
    terminal_print_line(
        stderr, "sever: the server behaves differently now, so it is compared with a new one.");
    runner->steady = runner->unsteady = 0;
    runner->wait = SWEEP_WAIT_IN_FULL;

    bool renews_tasks = purpose == BASELINE_FOR_TASKS;
    unsigned excusable = purpose == BASELINE_FOR_EXCUSE ? runner->silent : 0;
    int code = age_new_server(sweep, renews_tasks ? IDLE_TIMES : 0, excusable, &series, error);
    if (code == 0 && is_excused(runner, excusable)) {
        free(series.runs);
        return 0;
    }
    uint64_t start_ns = monotonic_now_ns();
    const struct sweep_listing *latest = &runner->lab.shared->injection.latest;
    for (size_t i = 0, changes = 0;
         code == 0 && !sweep_has_enough_runs(i, monotonic_now_ns() - start_ns, SWEEP_SERIES / 2);
         i++) {
        size_t previous = latest->count;
        code = sweep_server_sample(runner, &series, error);
        changes += latest->count != previous;
        sweep->baseline = 2 * changes > i ? SWEEP_BASELINE_ERRATIC : SWEEP_BASELINE_REGULAR;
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
    if (is_used_up || sweep_series_find_outage(&series).kind >= OUTAGE_TOTAL) {
        sweep->baseline = SWEEP_BASELINE_RUNS_OUT;
        sweep->result.lacks_final_tests = true;
        text_append(&sweep->result.notes, "After many runs, the command also fails without faults, "
                                          "so the final tests were left out.\n");
    }
    free(series.runs);
    return is_used_up ? 0 : code;
}

/* The worker of a job queue may still be reconnecting after the previous point. Waiting for its
 * requests costs less than a baseline. */
[[nodiscard]]
static int retry_when_complete(struct sweep *sweep, struct sweep_point point, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_listing *latest = &runner->lab.shared->injection.latest;
    struct sweep_series series = {0};
    uint64_t start_ns = monotonic_now_ns();
    bool is_complete = false;
    int code = 0;
    while (code == 0 && !is_complete && monotonic_now_ns() < start_ns + SWEEP_SUSPICION_NS) {
        sweep_server_pause(runner, RETRY_PAUSE_NS);
        code = sweep_server_sample(runner, &series, error);
        is_complete = !sweep_traffic_find_missing(&sweep->result.listing, latest, NULL);
    }
    free(series.runs);
    if (code != -EINTR && sweep_server_has_exited(runner))
        return sweep_run_control(sweep, error); /* This blames the latest fault. */
    if (code < 0 || !is_complete)
        return code;
    return sweep_try_point(sweep, point, error);
}

[[nodiscard]]
static int compare_with_baseline(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_result *result = &sweep->result;
    const struct sweep_injection *injection = &runner->lab.shared->injection;
    struct sweep_totals totals = sweep_count(result);
    unsigned missing =
        sweep_traffic_find_missing(&result->listing, &injection->listing, NULL) & ~runner->unsteady;
    bool has_failure = totals.findings || totals.of[SWEEP_UNCONFIRMED];
    bool is_last_pass = sweep->pass == SWEEP_PASS_DAMAGE || sweep->passes >= PASSES_MAX;
    if (!missing || has_failure || is_last_pass)
        return 0;
    runner->silent = missing;
    int code = measure_baseline(sweep, BASELINE_FOR_RUNS, error);
    if (code < 0 || runs_out(sweep))
        return code;
    if (missing & runner->steady)
        return start_again(sweep, SWEEP_PASS_DAMAGE);
    bool stays_erratic = sweep->baseline == SWEEP_BASELINE_ERRATIC && sweep->passes > 1;
    if (!injection->latest.count || result->options->only || stays_erratic)
        return 0;
    result->warm_up_runs = runner->age;
    runner->unsteady = 0;
    return start_again(sweep, SWEEP_PASS_WARM);
}

int sweep_explain_miss(struct sweep *sweep, struct sweep_point point, struct error *error)
{
    const struct sweep_result *result = &sweep->result;
    bool may_be_reconnecting = sweep->history_count && sweep->pass != SWEEP_PASS_DAMAGE;
    int code = 0;
    if (may_be_reconnecting && !result->options->is_strict && !result->options->only)
        code = retry_when_complete(sweep, point, error);
    if (code < 0 || !sweep_has_missed(result, point))
        return code;
    return compare_with_baseline(sweep, error);
}

/* The worker of a job queue races with the end of the command, so a listing may have any part of
 * its requests. Waiting for them makes every run slower, and is therefore the last resort. */
static bool needs_longer_runs(const struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    struct sweep_totals totals = sweep_count(result);
    if (!totals.of[SWEEP_NOT_REACHED] || totals.of[SWEEP_UNCONFIRMED])
        return false;
    if (result->options->only || result->options->time_ns || result->awaits_later_requests)
        return false;
    return result->later_requests || sweep->baseline == SWEEP_BASELINE_ERRATIC;
}

/* ---- the final tests ------------------------------------------------------------------------- */

/* Runs a series within a stage, unless the stage has no time for a single run. */
[[nodiscard]]
static int run_series(struct sweep *sweep, enum sweep_stage stage, size_t length,
                      uint64_t recovery_ns, struct error *error)
{
    const struct sweep_schedule *schedule = &sweep->final.schedule;
    const struct sweep_series series = {
        .length = length, .patience_ns = recovery_ns, .end_ns = schedule->ends_ns[stage]};
    int code = 0;
    if (sweep_schedule_allows(schedule, stage, monotonic_now_ns() + sweep->result.usual_ns))
        code = sweep_server_await_series(&sweep->runner, series, error);
    if (!sweep_schedule_allows(schedule, stage, monotonic_now_ns() + sweep->result.usual_ns))
        sweep->final.was_shortened = true;
    return code;
}

/* A second server need not go far beyond the faults that the first one had. It is cleared once it
 * has recovered from a long outage there, as a circuit breaker does. */
static bool has_refuted_leak(const struct sweep *sweep)
{
    size_t suspect_faults = sweep->final.suspect_faults;
    if (!suspect_faults || sweep->result.options->is_strict)
        return false;
    if (sweep->runner.waited_ns >= SWEEP_FINAL_NS)
        return sweep->history_count >= suspect_faults;
    return sweep->history_count >= 2 * suspect_faults;
}

/* Repeats a point's fault, and awaits the first sign of recovery. */
[[nodiscard]]
static int repeat_fault(struct sweep *sweep, struct sweep_point point, size_t *misses,
                        struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_series brief = {.patience_ns = sweep->final.recovery_ns, .stale = 1};
    int code = sweep_server_inject(runner, point, error);
    if (runner->lab.shared->injection.has_fired) {
        bool succeeded_before = sweep_cell_of(sweep, point)->outcome == SWEEP_OK;
        if (sweep_has_succeeded(&runner->endings[SWEEP_COMMAND]) != succeeded_before)
            sweep->background.may_have_hit_task = true;
        ARRAY_APPEND(sweep->history, sweep->history_count, point);
        *misses = 0;
    } else {
        ++*misses;
    }
    return code ?: sweep_server_await_series(runner, brief, error);
}

[[nodiscard]]
static int search_for_leak(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_final *final = &sweep->final;
    size_t least = 0, misses = 0;
    int code = 0;
    sweep->result.final_test = "after repeated faults, which suggests a leak";
    runner->waited_ns = 0;
    while (code == 0 && !has_failed(sweep)) {
        struct sweep_point point = sweep_plan_repetition(
            &sweep->result, sweep->history, sweep->history_count, runner->waited_ns, &least);
        if (!point.request || misses >= SWEEP_POOL || has_refuted_leak(sweep))
            break;
        struct sweep_cell *cell = sweep_cell_of(sweep, point);
        if (!sweep_stage_has_time(sweep, SWEEP_STAGE_LEAK, cell->duration_ns)) {
            final->was_shortened = true;
            break;
        }
        uint64_t start_ns = monotonic_now_ns();
        code = repeat_fault(sweep, point, &misses, error);
        cell->duration_ns = monotonic_now_ns() - start_ns;
    }
    if (code == 0 && !has_failed(sweep) && least)
        code = run_series(sweep, SWEEP_STAGE_LEAK, final->series_length, final->recovery_ns, error);
    if (code < 0 || has_failed(sweep))
        return code;
    final->has_no_leak = true;
    sweep_schedule_end_stage(&final->schedule, SWEEP_STAGE_LEAK, monotonic_now_ns(),
                             runner->waited_ns);
    if (least < SWEEP_POOL)
        text_append(&sweep->result.notes,
                    "Some requests got only %zu of %d repeated faults, so a leak may have gone "
                    "unnoticed.\n",
                    least, SWEEP_POOL);
    return 0;
}

/* Without --strict, the search for slow pollers is worth its time only if a service has shown no
 * work at all, which would make the sweep inconclusive. */
static bool needs_slow_tasks(const struct sweep *sweep)
{
    if (sweep->result.options->is_strict)
        return !sweep->runner.tasks.is_complete;
    return !has_failed(sweep) &&
           sweep_find_unlisted_services(&sweep->result) & ~sweep_background_find_services(sweep);
}

[[nodiscard]]
static int stress(struct sweep *sweep, struct error *error)
{
    int code = sweep->final.has_no_leak ? 0 : search_for_leak(sweep, error);
    /* This comes late, so that a slow task has had time to show. A baseline needs its period. */
    if (code == 0 && needs_slow_tasks(sweep)) {
        struct sweep_schedule schedule = sweep->final.schedule;
        uint64_t start_ns = monotonic_now_ns();
        sweep->final.schedule = (struct sweep_schedule){0};
        code = sweep_background_find_slow_tasks(sweep, error);
        uint64_t end_ns = monotonic_now_ns();
        sweep_schedule_end_stage(&schedule, SWEEP_STAGE_LEAK, end_ns, end_ns - start_ns);
        sweep->final.schedule = schedule;
    }
    return code < 0 || has_failed(sweep) ? code : sweep_background_break(sweep, error);
}

/* A task may be a job that ends without faults too, so it has to last as long as it is awaited. */
[[nodiscard]]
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

/* Measures a baseline, and keeps only the tasks that go on without faults. */
[[nodiscard]]
static int measure_strict_baseline(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_tasks earlier = runner->tasks;
    runner->tasks = (struct sweep_tasks){0};
    int code = measure_baseline(sweep, BASELINE_FOR_TASKS, error);
    if (sweep->final.has_no_leak) /* The tasks have had their test, which comes next. */
        sweep_tasks_keep_silent(&runner->tasks, &earlier);
    if (code == 0 && !runs_out(sweep))
        code = outlast_jobs(runner, sweep->final.background_ns, error);
    if (!runner->doubts_subscribers) /* The resets for them would blur that evidence. */
        sweep_tasks_add_prepared(&runner->tasks, &earlier);
    sweep_tasks_free(&earlier);
    return code;
}

/* Repeats the failed test with a new server, unless that server explains the failure. */
[[nodiscard]]
static int confirm(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_final *final = &sweep->final;
    bool lacks_only_tasks = sweep->background.quiet && !runner->doubts_subscribers;
    int code;
    sweep->background.quiet = sweep->background.unsubscribed = 0;
    final->schedule = (struct sweep_schedule){0};
    final->series_length = SWEEP_SERIES;
    final->recovery_ns = sweep_find_recovery_ns(&sweep->result, SWEEP_WAIT_IN_FULL);
    final->suspect_faults = sweep->history_count;
    if (sweep->result.options->is_strict) {
        final->background_ns = sweep_find_recovery_ns(&sweep->result, SWEEP_WAIT_AT_POINT);
        code = measure_strict_baseline(sweep, error);
    } else {
        code = measure_baseline(sweep, BASELINE_FOR_RUNS, error);
    }
    runner->outcome = SWEEP_OK;
    bool have_tasks_ended = lacks_only_tasks && !runner->tasks.count;
    if (code < 0 || runs_out(sweep) || have_tasks_ended)
        return code;
    return stress(sweep, error);
}

static void note_limits(struct sweep *sweep)
{
    struct sweep_result *result = &sweep->result;
    if (result->lacks_final_tests && !runs_out(sweep))
        text_append(&result->notes, "The final tests of the server were cut short (--time).\n");
    else if (sweep->final.was_shortened && !runs_out(sweep))
        text_append(
            &result->notes,
            "The final tests were shortened to fit their time. With --strict, they run in full.\n");
    sweep_background_warn(sweep);
}

/* Missing requests are harmless unless a server without faults has sent them in every run. */
static bool may_be_damage(const struct sweep_runner *runner, unsigned silent)
{
    return !silent || silent & runner->steady;
}

/* If the series fails and a baseline does not explain that, the points are tried again, each with a
 * series of its own. A second failure is a finding. */
[[nodiscard]]
static int require_series(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    bool is_strict = sweep->result.options->is_strict;
    bool is_repetition = runner->series_length != 0;
    uint64_t recovery_ns = sweep->final.recovery_ns;
    if (is_repetition || is_strict)
        recovery_ns = sweep_find_recovery_ns(&sweep->result, runner->wait);
    sweep->result.final_test = "after the last point";
    runner->waited_ns = 0;
    runner->outcome = SWEEP_OK;
    int code = run_series(sweep, SWEEP_STAGE_SERIES, SWEEP_SERIES, recovery_ns, error);
    uint64_t failing_ns = runner->waited_ns;
    if (code == 0 && has_failed(sweep)) {
        unsigned silent = runner->silent;
        if (is_repetition && may_be_damage(runner, silent))
            return 0;
        uint64_t start_ns = monotonic_now_ns();
        code = measure_baseline(sweep, is_strict ? BASELINE_FOR_RUNS : BASELINE_FOR_EXCUSE, error);
        if (code == 0 && !runs_out(sweep) && may_be_damage(runner, silent)) {
            runner->series_length = SWEEP_SERIES;
            return start_again(sweep, SWEEP_PASS_DAMAGE);
        }
        failing_ns += monotonic_now_ns() - start_ns;
        runner->outcome = SWEEP_OK;
    }
    sweep_schedule_end_stage(&sweep->final.schedule, SWEEP_STAGE_SERIES, monotonic_now_ns(),
                             failing_ns);
    return code;
}

static struct sweep_final plan_final_tests(const struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    uint64_t suspicion_ns = sweep_find_suspicion_ns(result, sweep->runner.slowest_recovery_ns);
    struct sweep_final final = {.series_length = SWEEP_SERIES / 2,
                                .recovery_ns = suspicion_ns,
                                .background_ns = MIN(suspicion_ns, SWEEP_FINAL_NS / 2)};
    if (!result->options->is_strict)
        final.schedule = sweep_schedule_plan(monotonic_now_ns(), result->usual_ns,
                                             sweep_background_find_services(sweep) != 0);
    if (result->options->only) /* The series is the only test, so it gets all the time. */
        final.schedule.ends_ns[SWEEP_STAGE_SERIES] = final.schedule.ends_ns[SWEEP_STAGE_RECOVERY];
    return final;
}

/* Leaves a finding in the runner. */
[[nodiscard]]
static int run_final_tests(struct sweep *sweep, struct error *error)
{
    sweep->final = plan_final_tests(sweep);
    int code = require_series(sweep, error);
    if (code != 0 || has_failed(sweep))
        return code;
    if (runs_out(sweep) || sweep->result.options->only)
        return 0;
    code = stress(sweep, error);
    if (code == 0 && has_failed(sweep))
        code = confirm(sweep, error);
    if (code == 0 && !has_failed(sweep))
        note_limits(sweep);
    return code;
}

int sweep_end(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    if (sweep_count(&sweep->result).findings || runs_out(sweep))
        return 0;
    if (sweep->result.options->is_strict && !sweep_has_time(sweep)) {
        sweep->result.lacks_final_tests = true;
        text_append(&sweep->result.notes,
                    "The final tests of the server were left out (--time).\n");
        return 0;
    }
    if (needs_longer_runs(sweep)) {
        sweep->result.awaits_later_requests = true;
        runner->steady = runner->unsteady = 0;
        sweep_retire_server(sweep);
        return start_again(sweep, SWEEP_PASS_LONGER_RUNS);
    }
    int code = sweep_server_start(runner, error);
    if (code < 0)
        return code;
    code = run_final_tests(sweep, error);
    if (code != -EINTR && runner->exposure != SWEEP_UNTOUCHED)
        code = sweep_server_notice_exit(runner, code, error);
    if (code == 0 && has_failed(sweep)) {
        sweep->result.runs++;
        sweep_note_failure(sweep, &sweep->result.final);
        sweep->result.final.outcome = runner->outcome;
    }
    return code;
}
