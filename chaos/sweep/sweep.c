#include "chaos/sweep/sweep.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/report.h"
#include "chaos/run/directory.h"
#include "chaos/sweep/render.h"
#include "chaos/sweep/runner.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define FIRST_TIMEOUT_NS (300 * NS_PER_S) /* It applies until the usual times are known. */
#define BASE_TIMEOUT_NS (10 * NS_PER_S)
#define FIRST_PROGRESS_NS (2 * NS_PER_S)
#define PROGRESS_NS (5 * NS_PER_S)
enum { TIMEOUT_FACTOR = 3, ATTEMPTS = 2 * SWEEP_AIMS, POOL_ROUNDS = 5, CONTROLS_IF_FLAKY = 20 };

struct sweep {
    struct sweep_result result;
    struct sweep_runner runner;
    struct sweep_point *points;
    size_t point_count, done;
    uint64_t start_ns, progress_ns;
};

static struct sweep_cell *cell_of(struct sweep *sweep, struct sweep_point point)
{
    size_t row = (size_t)(point.request - sweep->result.listing.requests);
    assert(row < sweep->result.listing.count);
    return &sweep->result.cells[row][point.fault];
}

static uint64_t whole_seconds(uint64_t time_ns)
{
    return (time_ns + NS_PER_S - 1) / NS_PER_S * NS_PER_S;
}

static void print_progress(void *context, enum sweep_phase phase)
{
    struct sweep *sweep = context;
    uint64_t now_ns = monotonic_now_ns();
    double seconds = (double)(now_ns - sweep->start_ns) / NS_PER_S;
    if (now_ns < sweep->progress_ns)
        return;
    sweep->progress_ns = now_ns + PROGRESS_NS;
    if (sweep->point_count)
        terminal_print_line(stderr, "sever: after %.0f s, %zu of %zu points are done.", seconds,
                            sweep->done, sweep->point_count);
    else
        terminal_print_line(stderr, "sever: after %.0f s, the %s is running without faults.",
                            seconds, sweep_phase_name(phase));
}

/* ---- runs ------------------------------------------------------------------------------------ */

static enum sweep_phase failed_phase(enum sweep_outcome outcome)
{
    return outcome == SWEEP_CHECK_FAILED ? SWEEP_CHECK : SWEEP_COMMAND;
}

/* Fails if the run had no fault, or its fault did not fire, and it still went wrong. */
static int run_once(struct sweep *sweep, struct sweep_point point, enum sweep_aim aim,
                    struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct text reason = {0}, tail = {0};
    sweep->result.runs++;
    int code = sweep_runner_run(runner, point, aim, error);
    enum sweep_outcome outcome = sweep_judge_run(runner->endings, true);
    if (code < 0 || runner->shared->injection.has_fired || outcome == SWEEP_OK)
        return code;
    enum sweep_phase phase = failed_phase(outcome);
    sweep_append_ending(&sweep->result, phase, &runner->endings[phase], &reason);
    sweep_runner_append_tail(runner, phase, &tail);
    error_set(error, -ECANCELED, "run %zu had no fault, but %s. %s (see %s.log)",
              sweep->result.runs, text_get(&reason),
              sweep->result.runs == 1 ? "It must succeed without faults"
                                      : "Make sure that --setup resets all state, that the "
                                        "services are still up, and that the test is not flaky",
              sweep_phase_name(phase));
    error_append_details(error, "%s", text_get(&tail));
    text_free(&reason);
    text_free(&tail);
    return -ECANCELED;
}

static int run_control(struct sweep *sweep, struct error *error)
{
    return run_once(sweep, (struct sweep_point){0}, SWEEP_BY_OFFSET, error);
}

static void note_failure(struct sweep *sweep, struct sweep_cell *cell, enum sweep_outcome outcome)
{
    const struct sweep_runner *runner = &sweep->runner;
    enum sweep_phase phase = failed_phase(outcome);
    struct text reason = {0}, tail = {0};
    sweep_append_ending(&sweep->result, phase, &runner->endings[phase], &reason);
    if (phase == SWEEP_CHECK)
        sweep_runner_append_tail(runner, phase, &tail);
    sweep_runner_keep_logs(runner, sweep->result.runs);
    *cell = (struct sweep_cell){.outcome = SWEEP_UNCONFIRMED,
                                .run = sweep->result.runs,
                                .reason = reason.data,
                                .tail = tail.data ?: memory_copy_text("")};
}

/* Runs a point until the command fails, or survives a fault that hit the right request. Sets the
 * outcome in *found, and leaves the last aim in *aim. --only uses all attempts, because the failure
 * that it repeats may depend on a race. */
static int attempt(struct sweep *sweep, struct sweep_point point, enum sweep_aim *aim,
                   struct sweep_cell *found, struct error *error)
{
    const struct sweep_options *options = sweep->result.options;
    const struct sweep_injection *injection = &sweep->runner.shared->injection;
    bool was_hit = false;
    *found = (struct sweep_cell){.outcome = SWEEP_NOT_REACHED};
    for (int i = 0; i < ATTEMPTS; i++, *aim = (*aim + 1) % SWEEP_AIMS) {
        int code = run_once(sweep, point, *aim, error);
        if (code < 0)
            return code;
        if (!injection->has_fired)
            continue;
        enum sweep_outcome outcome = sweep_judge_run(sweep->runner.endings, options->must_succeed);
        if (sweep_is_finding(outcome)) {
            found->outcome = outcome;
            break;
        }
        if (*aim == SWEEP_ANY_CONNECTION) /* It is not known which request has survived. */
            continue;
        enum sweep_hit hit =
            sweep_point_identify(point, *aim, &sweep->result.listing, &injection->listing,
                                 sweep->result.has_stand_in[point.fault]);
        was_hit |= hit == SWEEP_EXACT;
        if (hit != SWEEP_MISSED)
            *found = (struct sweep_cell){.outcome = outcome, .is_inexact = !was_hit};
        if (was_hit && !options->only)
            break;
    }
    return 0;
}

static int try_point(struct sweep *sweep, struct sweep_point point, struct error *error)
{
    struct sweep_cell *cell = cell_of(sweep, point), first, second;
    enum sweep_aim aim = SWEEP_BY_OFFSET;
    struct text name = {0};
    int code = attempt(sweep, point, &aim, &first, error);
    if (code == 0)
        *cell = first;
    if (code < 0 || !sweep_is_finding(first.outcome))
        return code;
    note_failure(sweep, cell, first.outcome);
    if (!sweep->result.options->only) {
        if ((code = run_control(sweep, error)) < 0 ||
            (code = attempt(sweep, point, &aim, &second, error)) < 0 ||
            !sweep_is_finding(second.outcome))
            return code;
    }
    cell->outcome = first.outcome;
    sweep_render_point(&sweep->result, point, &name);
    terminal_print_line(stderr, "sever: %s: %s.", text_get(&name), cell->reason);
    text_free(&name);
    return 0;
}

/* ---- the plan -------------------------------------------------------------------------------- */

static int compare_requests(const void *left, const void *right)
{
    const struct sweep_request *one = left, *other = right;
    if (one->service != other->service)
        return one->service < other->service ? -1 : 1;
    if (one->connection != other->connection)
        return one->connection < other->connection ? -1 : 1;
    return (one->number > other->number) - (one->number < other->number);
}

static uint64_t count_bytes(const struct sweep_listing *listing)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < listing->count; i++)
        bytes += listing->requests[i].bytes;
    return bytes;
}

static int list_requests(struct sweep *sweep, struct error *error)
{
    struct sweep_listing *listing = &sweep->result.listing,
                         *seen = &sweep->runner.shared->injection.listing;
    const struct error *why_no_lab = &sweep->runner.endings[SWEEP_COMMAND].why_no_lab;
    int code = run_control(sweep, error);
    if (why_no_lab->code)
        terminal_print_line(stderr, "sever: using routes, because there is no lab: %s",
                            why_no_lab->message);
    *listing = *seen;
    if (code < 0 || (code = run_control(sweep, error)) < 0)
        return code;
    if (count_bytes(listing) != count_bytes(seen) && listing->count != seen->count)
        terminal_print_line(stderr,
                            "sever: the number of requests was %zu in the first run, and %zu in "
                            "the second, which is swept. Unless the client has a "
                            "pool, check that --setup resets all state.",
                            listing->count, seen->count);
    if (seen->count == 0)
        return error_set(
            error, -ENODATA, "the command sent no request to its services: %s",
            why_no_lab->code || sweep->result.plan->network == WITH_ROUTES
                ? "on routes, it must connect to the port in {port.NAME} or $SEVER_PORT_NAME"
                : "check --port, that the service is up, and that the command uses TCP and not a "
                  "Unix socket");
    sweep_listing_compare(seen, listing);
    *listing = *seen;
    qsort(listing->requests, listing->count, sizeof(listing->requests[0]), compare_requests);
    return 0;
}

static const char *format_estimate(uint64_t time_ns, char buffer[UNITS_TEXT_MAX])
{
    double seconds = (double)whole_seconds(time_ns) / NS_PER_S;
    if (seconds < 120)
        snprintf(buffer, UNITS_TEXT_MAX, "%.0f s", seconds);
    else if (seconds < 7200)
        snprintf(buffer, UNITS_TEXT_MAX, "%.0f minutes", seconds / 60);
    else
        snprintf(buffer, UNITS_TEXT_MAX, "%.0f hours", seconds / 3600);
    return buffer;
}

static void print_estimate(const struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    uint64_t run_ns = (monotonic_now_ns() - sweep->start_ns) / result->runs;
    uint64_t timeout_ns = result->timeouts_ns[SWEEP_COMMAND],
             least_ns = run_ns * (sweep->point_count + 1);
    uint64_t most_ns = least_ns + result->listing.count * (2 * timeout_ns + run_ns);
    char times[2][UNITS_TEXT_MAX];
    if (!result->options->only)
        terminal_print_line(stderr,
                            "sever: %zu request%s %zu points. They will take about %s, or %s if "
                            "every silent connection causes a hang.",
                            result->listing.count, result->listing.count == 1 ? " gives" : "s give",
                            sweep->point_count, format_estimate(least_ns, times[0]),
                            format_estimate(most_ns, times[1]));
    if (result->options->time_ns)
        terminal_print_line(stderr, "sever: no point will be started after %s (--time).",
                            units_format_duration(result->options->time_ns, times[0]));
    terminal_print_line(stderr, "sever: a run counts as a hang after %s (--deadline).",
                        units_format_duration(timeout_ns, times[0]));
}

/* `only` has no request unless --only was given. */
static int choose_points(struct sweep *sweep, struct sweep_point only, struct error *error)
{
    struct sweep_result *result = &sweep->result;
    for (size_t i = 0; i < SWEEP_PHASES; i++)
        result->timeouts_ns[i] = result->options->timeout_ns ?: FIRST_TIMEOUT_NS;
    int code = list_requests(sweep, error);
    if (code < 0)
        return code;
    for (size_t i = 0; !result->options->timeout_ns && i < SWEEP_PHASES; i++)
        result->timeouts_ns[i] =
            whole_seconds(BASE_TIMEOUT_NS + TIMEOUT_FACTOR * sweep->runner.endings[i].duration_ns);
    if (only.request) {
        result->listing.requests[0] = *only.request;
        result->listing.count = sweep->point_count = 1;
        result->listing.is_truncated = result->listing.lacks_service = false;
        only.request = result->listing.requests;
        sweep->points = memory_copy(&only, 1, sizeof(only));
    } else {
        sweep->points = sweep_listing_order(&result->listing, &sweep->point_count);
    }
    for (size_t i = 0; i < sweep->point_count; i++)
        cell_of(sweep, sweep->points[i])->outcome = SWEEP_LEFT_OUT;
    print_estimate(sweep);
    return 0;
}

/* ---- the sequence ---------------------------------------------------------------------------- */

static bool has_time(const struct sweep *sweep)
{
    uint64_t time_ns = sweep->result.options->time_ns;
    return !time_ns || monotonic_now_ns() - sweep->start_ns < time_ns;
}

/* Among many points, a flaky check may well fail twice at one of them. */
static int repeat_lone_finding(struct sweep *sweep, struct error *error)
{
    const struct sweep_point *point = sweep->points;
    enum sweep_aim aim = SWEEP_BY_OFFSET;
    struct sweep_cell third;
    while (!sweep_is_finding(cell_of(sweep, *point)->outcome))
        point++;
    int code = attempt(sweep, *point, &aim, &third, error);
    if (code == 0 && sweep_is_survival(third.outcome))
        cell_of(sweep, *point)->outcome = SWEEP_UNCONFIRMED;
    return code;
}

/* It is a matter of chance which request a pool sends at a point. */
static int retry_pools(struct sweep *sweep, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < POOL_ROUNDS * sweep->done && has_time(sweep); i++) {
        struct sweep_point point = sweep->points[i % sweep->done];
        if (sweep_has_missed(&sweep->result, point) && !sweep_count(&sweep->result).findings &&
            sweep_listing_has_pool(&sweep->result.listing, point.request))
            code = try_point(sweep, point, error);
    }
    return code;
}

static int try_points(struct sweep *sweep, struct error *error)
{
    int code = 0;
    for (; code == 0 && sweep->done < sweep->point_count && has_time(sweep); sweep->done++)
        code = try_point(sweep, sweep->points[sweep->done], error);
    if (code == 0)
        code = retry_pools(sweep, error);
    if (code == 0 && sweep->done > 1 && sweep_count(&sweep->result).findings == 1)
        code = repeat_lone_finding(sweep, error);
    if (code == 0 && sweep->done)
        code = run_control(sweep, error);
    struct sweep_totals totals = sweep_count(&sweep->result);
    bool may_be_flaky = totals.findings && totals.of[SWEEP_UNCONFIRMED];
    for (int i = 0; code == 0 && may_be_flaky && i < CONTROLS_IF_FLAKY && has_time(sweep); i++)
        code = run_control(sweep, error);
    return code;
}

static int perform(struct sweep *sweep, struct error *error)
{
    struct sweep_result *result = &sweep->result;
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_request request = {0};
    struct sweep_point only = {.request = result->options->only ? &request : NULL};
    for (size_t i = 0; i < result->plan->service_count; i++)
        if (result->plan->services[i].is_udp)
            return error_set_at(
                error, -EINVAL, "--sweep",
                "a sweep breaks TCP connections, but '%s' uses UDP: remove its --port",
                result->plan->services[i].name);
    if (only.request &&
        sweep_point_parse(result->plan, result->options->only, &request, &only.fault, error) < 0)
        return -EINVAL;
    runner->directory_fd = directory_make(result->options->out, "sweep", &result->directory,
                                          &runner->directory, error);
    int code = runner->directory_fd < 0 ? runner->directory_fd : sweep_runner_open(runner, error);
    if (code == 0)
        code = choose_points(sweep, only, error);
    return code < 0 ? code : try_points(sweep, error);
}

static bool write_file(const struct sweep *sweep, const char *name,
                       void (*render)(const struct sweep_result *, struct text *))
{
    const struct report place = {.directory_fd = sweep->runner.directory_fd,
                                 .directory = sweep->result.directory};
    struct text content = {0};
    struct error error = {0};
    render(&sweep->result, &content);
    int code = report_write_file(&place, name, &content, &error);
    if (code < 0)
        terminal_print_error(&error);
    text_free(&content);
    return code == 0;
}

static enum verdict_outcome publish(const struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    struct text text = {0};
    enum verdict_outcome verdict = sweep_judge(result, &text);
    bool is_written = result->runs && write_file(sweep, "sweep.json", sweep_render_json) &&
                      write_file(sweep, "junit.xml", sweep_render_junit);
    text_clear(&text);
    if (result->options->json)
        sweep_render_json(result, &text);
    else if (result->runs)
        sweep_render_text(result, &text);
    fputs(text_get(&text), stdout);
    text_free(&text);
    return terminal_end_output(is_written || verdict == VERDICT_FAIL ? verdict
                                                                     : VERDICT_CANNOT_RUN);
}

enum verdict_outcome sweep_run(const struct with_plan *plan, const struct sweep_options *options,
                               char *const *words)
{
    struct sweep *sweep = memory_allocate_zeroed(1, sizeof(*sweep));
    struct sweep_result *result = &sweep->result;
    struct error error = {0};
    result->plan = plan;
    result->options = options;
    result->words = words;
    sweep->runner = (struct sweep_runner){.result = result,
                                          .inherited = with_command_list_descriptors(),
                                          .directory_fd = -1,
                                          .on_wait = print_progress,
                                          .context = sweep};
    sweep->start_ns = monotonic_now_ns();
    sweep->progress_ns = sweep->start_ns + FIRST_PROGRESS_NS;
    signals_catch(true);
    int code = perform(sweep, &error);
    if (code < 0) {
        terminal_print_error(&error);
        result->error = error;
        result->error.code = code;
    }
    result->duration_ns = monotonic_now_ns() - sweep->start_ns;
    enum verdict_outcome verdict = publish(sweep);
    sweep_runner_close(&sweep->runner);
    sweep_result_free(result);
    free(sweep->points);
    free(sweep);
    signals_catch(false);
    signals_die();
    return verdict;
}
