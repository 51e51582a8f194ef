#include "chaos/sweep/server.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/process/proc.h"
#include "chaos/sweep/subscriptions.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

/* A check that asks the server may meet a broken connection that is still in its pool. */
#define CHECK_RETRY_NS NS_PER_S
#define PAUSE_MAX_NS (250 * NS_PER_MS)
#define AFTERMATH_NS (300 * NS_PER_MS)
#define HOLD_NS (100 * NS_PER_MS)
enum { POLL_MS = 5, HOLD_FACTOR = 3 };

/* ---- the server's process -------------------------------------------------------------------- */

bool sweep_server_has_exited(struct sweep_runner *runner)
{
    return !sweep_lab_poll(&runner->lab, runner->server_log, 0) || runner->lab.shared->has_exited;
}

int sweep_server_replace_log(struct sweep_runner *runner, struct error *error)
{
    if (runner->server_log >= 0)
        sweep_lab_poll(&runner->lab, runner->server_log, 0);
    kernel_close(&runner->server_log);
    int log = sweep_runner_open_log(runner, SWEEP_SERVER, error);
    runner->server_log = log < 0 ? -1 : log;
    return log < 0 ? log : 0;
}

[[nodiscard]]
static int stop(struct sweep_runner *runner, struct error *error)
{
    wire_client_destroy(runner->daemon.client);
    runner->daemon.client = NULL;
    return sweep_lab_stop(&runner->lab, runner->server_log, error);
}

void sweep_server_stop(struct sweep_runner *runner)
{
    if (runner->lab.shared)
        (void)stop(runner, &(struct error){0});
}

int sweep_server_collect_exit(struct sweep_runner *runner, struct error *error)
{
    int code = stop(runner, error);
    runner->endings[SWEEP_SERVER] = runner->lab.shared->ending;
    sweep_runner_conclude(runner, SWEEP_CRASH, SWEEP_SERVER);
    return code;
}

int sweep_server_notice_exit(struct sweep_runner *runner, int code, struct error *error)
{
    return sweep_server_has_exited(runner) ? sweep_server_collect_exit(runner, error) : code;
}

int sweep_server_require_running(struct sweep_runner *runner, struct error *error)
{
    if (signals_count())
        return error_set(error, -EINTR, "the sweep was interrupted");
    return sweep_server_has_exited(runner)
               ? error_set(error, -ECANCELED, "the server has exited (see server.log)")
               : 0;
}

bool sweep_server_lose_residents(struct sweep_runner *runner)
{
    struct proc_tree tree;
    size_t kept = 0, before = runner->resident_count;
    proc_read_tree(&runner->lab.child, 1, &tree);
    for (size_t i = 0; i < before; i++)
        for (size_t k = 0; k < tree.count; k++)
            if (tree.items[k].stat.pid == runner->residents[i]) {
                runner->residents[kept++] = runner->residents[i];
                break;
            }
    proc_tree_free(&tree);
    runner->resident_count = kept;
    return kept < before;
}

/* A supervisor, such as gunicorn's, hides the crash of a worker by starting another. */
static void blame_lost_worker(struct sweep_runner *runner)
{
    sweep_runner_conclude(runner, SWEEP_CRASH, SWEEP_SERVER);
    text_clear(&runner->reason);
    text_append(&runner->reason, "one of the server's processes ended");
}

/* ---- runs ------------------------------------------------------------------------------------ */

void sweep_server_pause(struct sweep_runner *runner, uint64_t time_ns)
{
    for (uint64_t end_ns = monotonic_now_ns() + time_ns;
         monotonic_now_ns() < end_ns && !signals_count();)
        sweep_lab_poll(&runner->lab, runner->server_log, time_ns < HOLD_NS ? 1 : POLL_MS);
    runner->on_wait(runner->context, SWEEP_COMMAND);
}

void sweep_server_back_off(struct sweep_runner *runner, uint64_t start_ns)
{
    uint64_t pause_ns = (monotonic_now_ns() - start_ns) / 10;
    sweep_server_pause(runner, pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
}

[[nodiscard]]
static int perform_command(struct sweep_runner *runner, struct error *error)
{
    int code = sweep_runner_perform(runner, SWEEP_COMMAND, error);
    if (code == 0 && runner->result->awaits_later_requests) {
        sweep_server_pause(runner, AFTERMATH_NS);
        runner->endings[SWEEP_COMMAND].duration_ns += AFTERMATH_NS;
    }
    return code;
}

/* A check may query the server, and meet a connection that the fault has broken. But a check that
 * reads wrong data may also repair it, as in a cache. It therefore gets only one attempt if the
 * command has succeeded on a pool that Sever has not reset, or if it may have got a late reply. */
static bool may_retry_check(const struct sweep_runner *runner)
{
    const struct sweep_point *point = &runner->lab.shared->injection.point;
    if (runner->exposure == SWEEP_UNTOUCHED)
        return false;
    if (point->request && point->fault == SWEEP_LATE_REPLY)
        return false;
    return runner->exposure == SWEEP_POOL_RESET ||
           !sweep_has_succeeded(&runner->endings[SWEEP_COMMAND]);
}

[[nodiscard]]
static int run_check(struct sweep_runner *runner, struct error *error)
{
    bool may_retry = may_retry_check(runner);
    for (uint64_t start_ns = monotonic_now_ns();; sweep_server_back_off(runner, start_ns)) {
        int code = sweep_runner_perform(runner, SWEEP_CHECK, error);
        if (code < 0 || !may_retry || sweep_has_succeeded(&runner->endings[SWEEP_CHECK]) ||
            sweep_server_has_exited(runner) || monotonic_now_ns() >= start_ns + CHECK_RETRY_NS)
            return code;
    }
}

int sweep_server_try_once(struct sweep_runner *runner, enum sweep_phase *failed,
                          struct error *error)
{
    const struct with_exit *endings = runner->endings;
    runner->age++;
    int code = sweep_runner_perform(runner, *failed = SWEEP_SETUP, error);
    if (code < 0 || !sweep_has_succeeded(&endings[SWEEP_SETUP]))
        return code;
    *failed = SWEEP_COMMAND;
    code = perform_command(runner, error);
    bool has_served = sweep_has_succeeded(&endings[SWEEP_COMMAND]);
    if (code < 0 || endings[SWEEP_COMMAND].timed_out ||
        (!has_served && runner->exposure == SWEEP_UNTOUCHED))
        return code;
    /* After a fault, the command may have failed because of a wrong answer. */
    code = run_check(runner, error);
    *failed = !sweep_has_succeeded(&endings[SWEEP_CHECK]) ? SWEEP_CHECK
              : has_served                                ? SWEEP_SERVER
                                                          : SWEEP_COMMAND;
    if (code == 0 && *failed == SWEEP_SERVER)
        runner->broken_since_ns = 0;
    return code;
}

void sweep_server_note_subscribers(struct sweep_runner *runner, const struct sweep_listing *seen)
{
    if (runner->exposure != SWEEP_UNTOUCHED ||
        (runner->doubts_subscribers && seen != &runner->start))
        return;
    for (size_t i = 0; i < runner->result->plan->service_count; i++) {
        size_t count = sweep_subscriptions_count_open(seen, i);
        if (runner->doubts_subscribers || count > runner->subscribers[i])
            runner->subscribers[i] = count;
    }
}

/* Reads the recording, and removes it with any other fault. */
[[nodiscard]]
static int collect_recording(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error)
                   ?: sweep_inject_clear(injection, &runner->daemon, error);
    sweep_server_note_subscribers(runner, &injection->latest);
    sweep_strays_note(&runner->strays, injection->listed, &injection->latest, monotonic_now_ns());
    return code;
}

[[nodiscard]]
static int end_recording(struct sweep_runner *runner, bool is_idle, struct error *error)
{
    const struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = collect_recording(runner, error);
    sweep_tasks_note(&runner->tasks, injection->listed, &injection->latest, is_idle,
                     monotonic_now_ns());
    return sweep_server_require_running(runner, error) ?: code;
}

/* Adds a run to the series. It has served only if the `expected` services got their requests. */
[[nodiscard]]
static int sample(struct sweep_runner *runner, struct sweep_series *series, unsigned expected,
                  enum sweep_phase *failed, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t start_ns = monotonic_now_ns();
    *failed = SWEEP_SERVER;
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_server_try_once(runner, failed, error);
    if (code == 0)
        code = end_recording(runner, false, error);
    runner->silent = *failed == SWEEP_SERVER
                         ? sweep_traffic_find_missing(injection->listed, &injection->latest,
                                                      expected ? &runner->tasks : NULL) &
                               ~runner->unsteady
                         : 0;
    sweep_series_add(series, start_ns, monotonic_now_ns(),
                     *failed == SWEEP_SERVER && !(runner->silent & expected));
    return code;
}

int sweep_server_sample(struct sweep_runner *runner, struct sweep_series *series,
                        struct error *error)
{
    enum sweep_phase failed;
    return sample(runner, series, 0, &failed, error);
}

int sweep_server_idle(struct sweep_runner *runner, uint64_t time_ns, struct error *error)
{
    bool awaits = sweep_tasks_find_silent(&runner->tasks);
    uint64_t end_ns = monotonic_now_ns() + time_ns;
    int code = 0;
    while (code == 0 && monotonic_now_ns() < end_ns &&
           (!awaits || sweep_tasks_find_silent(&runner->tasks))) {
        code = sweep_inject_record(&runner->lab.shared->injection, &runner->daemon, error);
        sweep_server_pause(runner, SWEEP_IDLE_NS / 4);
        code = code ?: end_recording(runner, true, error);
    }
    return code;
}

int sweep_server_wait(struct sweep_runner *runner, uint64_t time_ns, bool has_load,
                      struct error *error)
{
    enum sweep_phase failed;
    int code = has_load ? sweep_server_try_once(runner, &failed, error) : 0;
    sweep_server_pause(runner, time_ns);
    return code ?: sweep_server_require_running(runner, error);
}

/* ---- recovery -------------------------------------------------------------------------------- */

void sweep_server_quote_log(const struct sweep_runner *runner, struct text *out)
{
    struct text line = {0};
    sweep_runner_append_tail(runner, SWEEP_SERVER, &line);
    if (line.length)
        text_append(out, "; the server wrote%s", text_get(&line));
    text_free(&line);
}

static void blame_recovery(struct sweep_runner *runner, const struct sweep_series *series,
                           enum sweep_phase failed)
{
    char time[UNITS_TEXT_MAX];
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, failed);
    if (failed == SWEEP_SERVER) {
        text_clear(&runner->reason);
        text_append(&runner->reason, "the server's usual traffic with '%s' was missing",
                    runner->result->plan->services[__builtin_ctz(runner->silent)].name);
    } else {
        sweep_server_quote_log(runner, &runner->tail);
    }
    if (runner->endings[failed].timed_out)
        text_append(&runner->reason, ", although the fault had ended");
    else
        text_append(&runner->reason, "%s for %s after the fault had ended",
                    series->has_relapsed ? " again and again" : " in every run",
                    units_format_duration(series->patience_ns, time));
}

/* A statement is prepared only once on a connection, which may have been between two recordings. */
int sweep_server_renew_statements(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    const struct sweep_task *task = runner->tasks.items, *end = task + runner->tasks.count;
    while (task < end && !(task->is_awaited && sweep_request_prepares(&task->request)))
        task++;
    if (task == end)
        return 0;
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_inject_reset(injection, &runner->daemon, task->request.service, error);
    sweep_server_pause(runner, SWEEP_IDLE_NS);
    return code ?: end_recording(runner, true, error);
}

/* Replaces the outcome unless the server recovers. If `failed_check` is given, a check that fails
 * ends the series and sets it. Otherwise, that is one failure like any other. */
[[nodiscard]]
static int complete_series(struct sweep_runner *runner, struct sweep_series *series,
                           unsigned expected, bool *failed_check, struct error *error)
{
    enum sweep_recovery recovery = SWEEP_PENDING;
    enum sweep_phase failed = SWEEP_SERVER;
    uint64_t waited_ns = 0;
    int code = 0;
    series->start_ns = monotonic_now_ns();
    series->usual = runner->usual;
    /* Requests that have been missing ever since a connection broke may only await its backoff. */
    bool may_be_reconnecting = series->stale && !runner->result->options->is_strict;
    while (recovery == SWEEP_PENDING) {
        code = sample(runner, series, expected, &failed, error);
        if (code < 0 || (failed_check && (*failed_check = failed == SWEEP_CHECK)))
            break;
        if (runner->endings[failed].timed_out) /* A stale connection fails at once. */
            series->stale = 0;
        recovery = sweep_series_judge(series);
        if (series->streak || !series->count)
            continue;
        waited_ns = monotonic_now_ns() - series->start_ns;
        may_be_reconnecting &= !series->has_relapsed;
        bool needs_baseline = runner->silent & expected & ~runner->steady;
        if (needs_baseline && !may_be_reconnecting && waited_ns >= SWEEP_SUSPICION_NS)
            recovery = SWEEP_BROKEN;
        sweep_server_back_off(runner, series->start_ns);
    }
    runner->waited_ns += waited_ns;
    if (recovery == SWEEP_RECOVERED && waited_ns > runner->slowest_recovery_ns)
        runner->slowest_recovery_ns = waited_ns;
    if (recovery == SWEEP_BROKEN)
        blame_recovery(runner, series, failed);
    free(series->runs);
    return code;
}

int sweep_server_await_series(struct sweep_runner *runner, struct sweep_series series,
                              struct error *error)
{
    runner->outcome = SWEEP_OK;
    return complete_series(runner, &series, ~0U, NULL, error);
}

/* Replaces the outcome if the server does not work as before. While a late reply is held, a success
 * does not count, because the next run may get that reply. */
[[nodiscard]]
static int await_recovery(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    struct sweep_series brief = {.patience_ns =
                                     sweep_find_recovery_ns(runner->result, runner->wait)},
                        full = brief;
    enum sweep_phase failed = SWEEP_SERVER;
    runner->log_prefix = "recovery-";
    int code = injection->is_removed ? 0 : sweep_server_try_once(runner, &failed, error);
    bool failed_check = failed == SWEEP_CHECK;
    if (code == 0 && !failed_check)
        code = sweep_inject_clear(injection, &runner->daemon, error)
                   ?: complete_series(runner, &brief, runner->steady, &failed_check, error);
    if (failed_check) {
        sweep_runner_conclude(runner, SWEEP_CHECK_FAILED, SWEEP_CHECK);
        sweep_server_quote_log(runner, &runner->tail);
        text_append(&runner->reason, " in the next run, which had no fault");
    }
    full.length = runner->series_length;
    if (code == 0 && full.length && !sweep_is_finding(runner->outcome))
        code = complete_series(runner, &full, runner->steady, NULL, error);
    runner->log_prefix = "";
    return code;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void expose(struct sweep_runner *runner, enum sweep_exposure exposure)
{
    if (exposure > runner->exposure)
        runner->exposure = exposure;
}

[[nodiscard]]
static int set_fault(struct sweep_runner *runner, struct sweep_point point, enum sweep_aim aim,
                     struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    injection->aim = aim;
    injection->point = point;
    expose(runner, SWEEP_FAULTED);
    runner->age++;
    return sweep_runner_perform(runner, SWEEP_SETUP, error)
               ?: sweep_inject_prepare(injection, &runner->daemon, error);
}

int sweep_server_inject(struct sweep_runner *runner, struct sweep_point point, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    /* A request may look different on a new connection, so a miss changes the aim. */
    bool has_missed = injection->point.request == point.request && !injection->has_fired &&
                      injection->aim == SWEEP_BY_CONTENT;
    enum sweep_aim aim =
        point.request->fingerprint && !has_missed ? SWEEP_BY_CONTENT : SWEEP_BY_TURN;
    int code = set_fault(runner, point, aim, error) ?: perform_command(runner, error);
    if (code < 0)
        return code;
    return sweep_inject_read(injection, &runner->daemon, error) ?: collect_recording(runner, error);
}

int sweep_server_fail_task(struct sweep_runner *runner, const struct sweep_task *task,
                           uint64_t wait_ns, struct error *error)
{
    struct sweep_request *request = &runner->task_request;
    *request = task->request;
    if (task->varies)
        request->fingerprint = request->size_fingerprint;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = set_fault(runner, (struct sweep_point){request, SWEEP_REQUEST_LOST},
                         SWEEP_BY_CONTENT, error);
    if (code == 0 && sweep_request_prepares(request))
        code = sweep_inject_reset(injection, &runner->daemon, request->service, error);
    for (uint64_t end_ns = monotonic_now_ns() + wait_ns;
         code == 0 && !injection->has_fired && monotonic_now_ns() < end_ns;) {
        sweep_server_pause(runner, POLL_MS * NS_PER_MS);
        code = sweep_server_require_running(runner, error)
                   ?: sweep_inject_read(injection, &runner->daemon, error);
    }
    return code ?: collect_recording(runner, error);
}

int sweep_server_reset(struct sweep_runner *runner, size_t *count, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    expose(runner, SWEEP_POOL_RESET);
    int code = sweep_inject_count_connections(&runner->daemon, count, error);
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++)
        code = sweep_inject_reset(injection, &runner->daemon, i, error);
    return code;
}

/* A pool may find its broken connections only one by one, with an error for each. The command is
 * therefore repeated until the pool tries to connect. */
[[nodiscard]]
static int run_command(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t start_ns = monotonic_now_ns();
    for (;; sweep_server_back_off(runner, start_ns)) {
        runner->age++;
        int code = perform_command(runner, error);
        if (code == 0 && injection->has_broken_pool)
            code = sweep_inject_read(injection, &runner->daemon, error);
        if (code < 0 || !injection->has_broken_pool || injection->has_fired ||
            sweep_server_has_exited(runner) ||
            monotonic_now_ns() >= start_ns + runner->result->timeouts_ns[SWEEP_COMMAND])
            return code;
        /* The setup may fail while the pool is broken, and its result shows in the recovery. */
        if ((code = sweep_runner_perform(runner, SWEEP_SETUP, error)) < 0)
            return code;
    }
}

static void note_fault(struct sweep_runner *runner)
{
    expose(runner,
           runner->lab.shared->injection.has_broken_pool ? SWEEP_POOL_RESET : SWEEP_FAULTED);
    runner->broken_since_ns = monotonic_now_ns();
    runner->age_at_fault = runner->age;
}

[[nodiscard]]
static int run_with_fault(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t hold_ns = HOLD_NS + HOLD_FACTOR * runner->result->usual_ns;
    int code =
        sweep_inject_prepare(injection, &runner->daemon, error) ?: run_command(runner, error);
    if (code == 0)
        code = sweep_inject_end(injection, &runner->daemon, hold_ns, error);
    if (sweep_inject_had_effect(injection))
        note_fault(runner);
    sweep_server_note_subscribers(runner, &injection->listing);
    if (code < 0 || (code = run_check(runner, error)) < 0)
        return code;
    sweep_runner_judge(runner);
    runner->has_given_up =
        sweep_has_given_up(&runner->endings[SWEEP_COMMAND], text_get(&runner->tail));
    sweep_server_quote_log(runner, &runner->tail);
    /* A pool may notice a connection that an earlier fault has broken only when it next uses it. */
    if (!sweep_inject_had_effect(injection) && runner->outcome == SWEEP_FAILED)
        runner->outcome = SWEEP_ERROR;
    return 0;
}

int sweep_server_run(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    injection->has_fired = injection->has_broken_pool = false;
    int code =
        sweep_server_replace_log(runner, error) ?: sweep_runner_perform(runner, SWEEP_SETUP, error);
    if (code == 0)
        code = sweep_runner_require_setup(runner, error) ?: run_with_fault(runner, error);
    if (code == 0 && !sweep_server_has_exited(runner) && !sweep_is_finding(runner->outcome) &&
        (sweep_inject_had_effect(injection) ||
         (runner->exposure != SWEEP_UNTOUCHED && runner->outcome != SWEEP_OK)))
        code = await_recovery(runner, error);
    if (code == 0 && !sweep_server_has_exited(runner))
        code = sweep_inject_clear(injection, &runner->daemon, error);
    runner->has_lost_worker =
        code == 0 && sweep_server_lose_residents(runner) && !sweep_is_finding(runner->outcome);
    if (runner->has_lost_worker && sweep_inject_had_effect(injection))
        blame_lost_worker(runner);
    if (code == -EINTR || !sweep_server_has_exited(runner))
        return code;
    injection->has_fired = injection->point.request != NULL; /* severd can no longer tell. */
    if (injection->has_fired)
        note_fault(runner);
    return sweep_server_collect_exit(runner, error);
}

int sweep_server_count_later_requests(struct sweep_runner *runner, size_t *count,
                                      struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_prepare(injection, &runner->daemon, error)
                   ?: sweep_runner_perform(runner, SWEEP_SETUP, error);
    if (code == 0)
        code = perform_command(runner, error)
                   ?: sweep_inject_end(injection, &runner->daemon, 0, error);
    size_t before = injection->listing.count;
    sweep_server_pause(runner, AFTERMATH_NS);
    if (code == 0)
        code = sweep_inject_end(injection, &runner->daemon, 0, error)
                   ?: sweep_inject_clear(injection, &runner->daemon, error);
    *count = injection->listing.count - before;
    sweep_server_note_subscribers(runner, &injection->listing);
    return code ?: sweep_server_idle(runner, SWEEP_IDLE_NS, error);
}
