#include "chaos/sweep/sweep.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "chaos/report/report.h"
#include "chaos/run/directory.h"
#include "chaos/sweep/damage.h"
#include "chaos/sweep/ending.h"
#include "chaos/sweep/render.h"
#include "chaos/sweep/server.h"
#include "chaos/sweep/trial.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define FIRST_TIMEOUT_NS (300 * NS_PER_S) /* It applies until the usual times are known. */
#define BASE_TIMEOUT_NS (10 * NS_PER_S)
#define FIRST_PROGRESS_NS (2 * NS_PER_S)
#define PROGRESS_NS (5 * NS_PER_S)
enum { TIMEOUT_FACTOR = 3, POOL_ROUNDS = 5, CONTROLS_IF_FLAKY = 20 };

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
    if (sweep->result.final_test)
        terminal_print_line(
            stderr, "sever: after %.0f s, the sweep is testing whether all of the server recovers.",
            seconds);
    else if (sweep->point_count)
        terminal_print_line(stderr, "sever: after %.0f s, the sweep has done %zu of %zu point%s.",
                            seconds, sweep->done, sweep->point_count,
                            sweep->point_count == 1 ? "" : "s");
    else if (phase == SWEEP_SERVER)
        terminal_print_line(stderr, "sever: after %.0f s, the server is not ready yet.", seconds);
    else
        terminal_print_line(stderr, "sever: after %.0f s, the %s is running without faults.",
                            seconds, sweep_phase_name(phase));
}

/* ---- the plan -------------------------------------------------------------------------------- */

static uint64_t count_bytes(const struct sweep_listing *listing)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < listing->count; i++)
        bytes += listing->requests[i].bytes;
    return bytes;
}

static void find_network(struct sweep *sweep)
{
    const struct error *why_no_lab = &sweep->runner.endings[SWEEP_COMMAND].why_no_lab;
    struct sweep_result *result = &sweep->result;
    result->has_lab = result->options->server
                          ? sweep->runner.lab.shared->has_lab
                          : !why_no_lab->code && result->plan->network != WITH_ROUTES;
    if (why_no_lab->code)
        terminal_print_line(stderr, "sever: using routes, because there is no lab: %s",
                            why_no_lab->message);
}

[[nodiscard]]
static int refuse_no_request(const struct sweep_result *result, struct error *error)
{
    const char *server = result->options->server;
    return error_set(
        error, -ENODATA, "%s: %s",
        server ? "the server sent no request to its services while the command ran"
               : "the command sent no request to its services",
        !result->has_lab
            ? "on routes, it must connect to the port in {port.NAME} or $SEVER_PORT_NAME"
        : server
            ? "check --port, that the server uses TCP and not a Unix socket, and that no other "
              "server already has its port (see server.log)"
            : "check --port, that the service is up, and that the command uses TCP and not a "
              "Unix socket");
}

/* A server also sends requests of its own accord, so its shorter listing is the better one. */
[[nodiscard]]
static int list_requests(struct sweep *sweep, struct error *error)
{
    struct sweep_injection *injection = &sweep->runner.lab.shared->injection;
    struct sweep_listing *listing = &sweep->result.listing, *seen = &injection->listing;
    bool has_server = sweep->result.options->server != NULL;
    int code = sweep_run_control(sweep, error);
    find_network(sweep);
    *listing = *seen;
    if (code < 0 || (code = sweep_run_control(sweep, error)) < 0)
        return code;
    bool keeps_first = has_server && listing->count && listing->count < seen->count;
    if (count_bytes(listing) != count_bytes(seen) && listing->count != seen->count)
        terminal_print_line(stderr,
                            "sever: the number of requests was %zu in the first run, and %zu in "
                            "the second. The %s is swept. Unless the client has a "
                            "pool, check that --setup resets all state.",
                            listing->count, seen->count, keeps_first ? "first" : "second");
    if (seen->count == 0)
        return refuse_no_request(&sweep->result, error);
    sweep_listing_compare(keeps_first ? listing : seen, keeps_first ? seen : listing);
    if (!keeps_first)
        *listing = *seen;
    for (size_t i = 0; has_server && i < listing->count; i++)
        listing->requests[i].connection = listing->requests[i].offset = 0;
    for (size_t i = 0; !sweep->result.options->shows_requests && i < listing->count; i++)
        listing->requests[i].preview[0] = '\0';
    sweep_listing_sort(listing);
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
    uint64_t run_ns = result->options->server
                          ? 2 * result->usual_ns
                          : (monotonic_now_ns() - sweep->start_ns) / result->runs;
    uint64_t timeout_ns = result->timeouts_ns[SWEEP_COMMAND],
             least_ns = run_ns * (sweep->point_count + 1);
    uint64_t most_ns = least_ns;
    struct text worst = {0};
    char times[2][UNITS_TEXT_MAX];
    for (size_t i = 0; i < sweep->point_count; i++) {
        enum sweep_fault fault = sweep->points[i].fault;
        if (fault == SWEEP_SILENCE || fault == SWEEP_NO_REPLY || fault == SWEEP_UNANSWERED)
            most_ns += 2 * timeout_ns + run_ns;
        most_ns += sweep_fault_is_late(fault) ? timeout_ns : 0;
    }
    if (most_ns > least_ns)
        text_append(&worst, ", and %s if the client never gives up waiting",
                    format_estimate(most_ns, times[1]));
    if (!result->options->only)
        terminal_print_line(stderr,
                            "sever: %zu request%s %zu point%s. That will take at least %s%s.",
                            result->listing.count, result->listing.count == 1 ? " gives" : "s give",
                            sweep->point_count, sweep->point_count == 1 ? "" : "s",
                            format_estimate(least_ns, times[0]), text_get(&worst));
    text_free(&worst);
    if (result->options->server && !result->options->is_strict)
        terminal_print_line(
            stderr,
            "sever: the final tests will take up to %s, unless the command or the check fails.",
            format_estimate(MAX(SWEEP_FINAL_NS, result->usual_ns), times[0]));
    if (result->options->time_ns)
        terminal_print_line(stderr, "sever: no point will be started after %s (--time).",
                            units_format_duration(result->options->time_ns, times[0]));
    terminal_print_line(stderr, "sever: a run counts as a hang after %s (--deadline).",
                        units_format_duration(timeout_ns, times[0]));
}

/* The requests of the points that --only names, before they are known from a listing. */
struct only {
    struct sweep_request *requests;
    enum sweep_fault *faults;
    size_t count;
};

[[nodiscard]]
static int read_only(const struct sweep_result *result, struct only *only, struct error *error)
{
    char *copy = memory_copy_text(result->options->only), *rest = copy;
    bool has_server = result->options->server != NULL;
    int code = 0;
    while (code == 0 && rest) {
        struct sweep_request request;
        enum sweep_fault fault = SWEEP_REQUEST_LOST;
        size_t count = only->count;
        code = sweep_point_parse(result->plan, has_server, strsep(&rest, has_server ? "+" : ""),
                                 &request, &fault, error);
        ARRAY_APPEND(only->requests, count, request);
        ARRAY_APPEND(only->faults, only->count, fault);
    }
    free(copy);
    return code;
}

[[nodiscard]]
static int find_listed(const struct sweep_result *result, const struct only *only, size_t index,
                       struct sweep_point *point, struct error *error)
{
    const struct sweep_request *wanted = &only->requests[index];
    for (size_t i = 0; i < result->listing.count; i++) {
        *point = (struct sweep_point){&result->listing.requests[i], only->faults[index]};
        if (point->request->service == wanted->service &&
            point->request->number == wanted->number && sweep_point_exists(*point))
            return 0;
    }
    return error_set_at(error, -EINVAL, "--only",
                        "the server no longer sends a request %" PRIu64 " to %s that can get the "
                        "fault %s: sweep it again without this option",
                        wanted->number, result->plan->services[wanted->service].name,
                        sweep_fault_name(only->faults[index]));
}

/* The last point of a server is the one to try, and the others come before it. */
[[nodiscard]]
static int choose_only(struct sweep *sweep, const struct only *only, struct error *error)
{
    struct sweep_listing *listing = &sweep->result.listing;
    struct sweep_point *points = memory_allocate_zeroed(only->count, sizeof(*points));
    int code = 0;
    listing->is_truncated = listing->lacks_service = false;
    if (!sweep->result.options->server) {
        listing->requests[0] = only->requests[0];
        listing->count = 1;
        points[0] = (struct sweep_point){listing->requests, only->faults[0]};
    }
    for (size_t i = 0; code == 0 && sweep->result.options->server && i < only->count; i++)
        code = find_listed(&sweep->result, only, i, &points[i], error);
    if (code < 0) {
        free(points);
        return code;
    }
    ARRAY_APPEND(sweep->points, sweep->point_count, points[only->count - 1]);
    *sweep_cell_of(sweep, sweep->points[0]) =
        (struct sweep_cell){.earlier = points, .earlier_count = only->count - 1};
    return 0;
}

/* A route cannot refuse or ignore one attempt to connect, because its kernel accepts them all. */
static void drop_impossible_points(struct sweep *sweep)
{
    size_t count = 0;
    for (size_t i = 0; i < sweep->point_count; i++)
        if (sweep->result.has_lab || !sweep_fault_is_on_connect(sweep->points[i].fault))
            sweep->points[count++] = sweep->points[i];
    if (count < sweep->point_count)
        terminal_print_line(
            stderr,
            "sever: the faults refused and unanswered are left out, because they need a lab.");
    sweep->point_count = count;
}

[[nodiscard]]
static int choose_points(struct sweep *sweep, const struct only *only, struct error *error)
{
    struct sweep_result *result = &sweep->result;
    for (size_t i = 0; i < SWEEP_PHASES; i++)
        result->timeouts_ns[i] = result->options->timeout_ns ?: FIRST_TIMEOUT_NS;
    int code = sweep->pass == SWEEP_PASS_DAMAGE ? 0 : list_requests(sweep, error);
    if (code < 0 || (only->count && (code = choose_only(sweep, only, error)) < 0))
        return code;
    for (size_t i = 0; i < SWEEP_SERVER; i++) {
        uint64_t usual_ns = sweep->runner.endings[i].duration_ns;
        result->usual_ns += usual_ns;
        result->timeouts_ns[i] = result->options->timeout_ns
                                     ?: whole_seconds(BASE_TIMEOUT_NS + TIMEOUT_FACTOR * usual_ns);
    }
    if (!only->count)
        sweep->points = sweep_listing_order(
            &result->listing, result->options->faults ?: SWEEP_DEFAULT_FAULTS, &sweep->point_count);
    if (!sweep->point_count)
        return error_set_at(
            error, -ENODATA, "--faults",
            "no request can get these faults, because none has a reply: choose others");
    for (size_t i = 0; i < sweep->point_count; i++)
        sweep_cell_of(sweep, sweep->points[i])->outcome = SWEEP_LEFT_OUT;
    drop_impossible_points(sweep);
    print_estimate(sweep);
    return result->options->server && !only->count && sweep->passes == 1
               ? sweep_server_count_later_requests(&sweep->runner, &result->later_requests, error)
               : 0;
}

/* ---- the sequence ---------------------------------------------------------------------------- */

/* Among many points, a flaky check may well fail twice at one of them. */
[[nodiscard]]
static int repeat_lone_finding(struct sweep *sweep, struct error *error)
{
    const struct sweep_point *point = sweep->points;
    while (!sweep_is_finding(sweep_cell_of(sweep, *point)->outcome))
        point++;
    return sweep_repeat_finding(sweep, *point, error);
}

/* It is a matter of chance which request a pool sends at a point. */
[[nodiscard]]
static int retry_pools(struct sweep *sweep, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < POOL_ROUNDS * sweep->done && sweep_has_time(sweep); i++) {
        struct sweep_point point = sweep->points[i % sweep->done];
        if (sweep_has_missed(&sweep->result, point) && !sweep_count(&sweep->result).findings &&
            sweep_listing_has_pool(&sweep->result.listing, point.request))
            code = sweep_try_point(sweep, point, error);
    }
    return code;
}

/* A new pass discards the results so far, so --time does not end it before it has come as far. */
static bool has_next_point(const struct sweep *sweep)
{
    if (sweep->done >= sweep->point_count)
        return false;
    bool is_repetition = sweep->done < sweep->done_before && !sweep->result.options->is_strict;
    return is_repetition || sweep_has_time(sweep);
}

[[nodiscard]]
static int try_points(struct sweep *sweep, struct error *error)
{
    int code = 0;
    bool has_server = sweep->result.options->server != NULL;
    for (; code == 0 && has_next_point(sweep); sweep->done++) {
        struct sweep_point point = sweep->points[sweep->done];
        code = sweep_try_point(sweep, point, error);
        if (sweep->pass == SWEEP_PASS_DAMAGE &&
            sweep_cell_of(sweep, point)->outcome == SWEEP_NO_RECOVERY)
            return code;
        if (code == 0 && has_server && sweep_has_missed(&sweep->result, point))
            code = sweep_explain_miss(sweep, point, error);
    }
    if (code == 0)
        code = retry_pools(sweep, error);
    if (code == 0 && sweep->done > 1 && sweep_count(&sweep->result).findings == 1)
        code = repeat_lone_finding(sweep, error);
    if (code == 0 && sweep->done)
        code = sweep_run_control(sweep, error);
    struct sweep_totals totals = sweep_count(&sweep->result);
    bool may_be_flaky = totals.findings && totals.of[SWEEP_UNCONFIRMED];
    for (int i = 0; code == 0 && may_be_flaky && i < CONTROLS_IF_FLAKY && sweep_has_time(sweep);
         i++)
        code = sweep_run_control(sweep, error);
    return code == 0 && has_server && sweep->done ? sweep_end(sweep, error) : code;
}

[[nodiscard]]
static int run_passes(struct sweep *sweep, const struct only *only, struct error *error)
{
    static const char *const reasons[] = {
        [SWEEP_PASS_WARM] = "a warm server sends fewer requests",
        [SWEEP_PASS_LONGER_RUNS] = "the server goes on working after the command",
        [SWEEP_PASS_DAMAGE] = "a fault may have done lasting damage",
    };
    for (;;) {
        sweep->passes++;
        int code = choose_points(sweep, only, error) ?: try_points(sweep, error);
        if (code == -ECANCELED && sweep_report_damage(sweep))
            return 0;
        if (code != SWEEP_AGAIN)
            return code;
        terminal_print_line(stderr, "sever: the sweep starts again, because %s.",
                            reasons[sweep->pass]);
        sweep_result_clear(&sweep->result);
        free(sweep->points);
        sweep->points = NULL;
        sweep->result.final_test = NULL;
        sweep->done_before = MAX(sweep->done_before, sweep->done);
        sweep->result.usual_ns = sweep->point_count = sweep->done = 0;
    }
}

[[nodiscard]]
static int perform(struct sweep *sweep, struct error *error)
{
    struct sweep_result *result = &sweep->result;
    struct sweep_runner *runner = &sweep->runner;
    struct only only = {0};
    for (size_t i = 0; i < result->plan->service_count; i++)
        if (result->plan->services[i].is_udp)
            return error_set_at(
                error, -EINVAL, "--sweep",
                "a sweep breaks TCP connections, but '%s' uses UDP: remove its --port",
                result->plan->services[i].name);
    int code = result->options->only ? read_only(result, &only, error) : 0;
    if (code == 0)
        code = runner->directory_fd = directory_make(result->options->out, "sweep",
                                                     &result->directory, &runner->directory, error);
    if (code >= 0)
        code = sweep_runner_open(runner, error) ?: run_passes(sweep, &only, error);
    free(only.requests);
    free(only.faults);
    return code;
}

static void write_file(struct sweep *sweep, const char *name,
                       void (*render)(const struct sweep_result *, struct text *))
{
    const struct report place = {.directory_fd = sweep->runner.directory_fd,
                                 .directory = sweep->result.directory};
    struct text content = {0};
    struct error error = {0};
    render(&sweep->result, &content);
    int code = report_write_file(&place, name, &content, &error);
    if (code < 0 && !sweep->result.write_error.code) {
        sweep->result.write_error = error;
        sweep->result.write_error.code = code;
    }
    text_free(&content);
}

/* If only one file can be written, it must not claim a pass either. */
static enum verdict_outcome publish(struct sweep *sweep)
{
    const struct sweep_result *result = &sweep->result;
    struct text text = {0};
    if (result->runs) {
        write_file(sweep, "sweep.json", sweep_render_json);
        write_file(sweep, "junit.xml", sweep_render_junit);
    }
    if (result->write_error.code)
        write_file(sweep, "sweep.json", sweep_render_json);
    enum verdict_outcome verdict = sweep_judge(result, &text);
    text_clear(&text);
    if (result->options->json)
        sweep_render_json(result, &text);
    else if (result->runs)
        sweep_render_text(result, &text);
    terminal_write(stdout, text_get(&text));
    text_free(&text);
    return terminal_end_output(verdict);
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
                                          .lab.output = -1,
                                          .server_log = -1,
                                          .log_prefix = "",
                                          .on_wait = print_progress,
                                          .context = sweep};
    sweep->start_ns = monotonic_now_ns();
    sweep->progress_ns = sweep->start_ns + FIRST_PROGRESS_NS;
    signals_catch(true);
    int code = perform(sweep, &error);
    if (options->server)
        sweep_server_stop(&sweep->runner);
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
    free(sweep->history);
    free(sweep);
    signals_catch(false);
    signals_die();
    return verdict;
}
