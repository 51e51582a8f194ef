#include "chaos/sweep/server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/process/proc.h"
#include "chaos/sweep/subscriptions.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define START_NS (60 * NS_PER_S)
#define WARM_UP_NS (10 * NS_PER_S)
/* A check that asks the server may meet a broken connection that is still in its pool. */
#define CHECK_RETRY_NS NS_PER_S
#define PAUSE_MAX_NS (250 * NS_PER_MS)
#define AFTERMATH_NS (300 * NS_PER_MS)
#define HOLD_NS (100 * NS_PER_MS)
enum { POLL_MS = 5, HOLD_FACTOR = 3 };

/* ---- the server's process -------------------------------------------------------------------- */

static int note_daemon(void *context, struct with_daemon *daemon, struct error *error)
{
    struct sweep_shared *shared = context;
    json_t *lab = NULL;
    snprintf(shared->url, sizeof(shared->url), "%s", daemon->severd.url);
    snprintf(shared->token, sizeof(shared->token), "%s", getenv("SEVER_TOKEN") ?: "");
    int code = with_daemon_send(daemon, "GET", "/v1/lab", NULL, &lab, error);
    shared->has_lab = json_is_true(json_object_get(lab, "up"));
    json_decref(lab);
    return code ?: sweep_inject_record(&shared->injection, daemon, error);
}

static int note_exit(void *context, struct with_daemon *daemon, bool has_ended, struct error *error)
{
    (void)daemon;
    (void)error;
    ((struct sweep_shared *)context)->has_exited = has_ended;
    return 0;
}

static bool has_exited(struct sweep_runner *runner)
{
    return !sweep_lab_poll(&runner->lab, runner->server_log, 0) || runner->lab.shared->has_exited;
}

static int replace_log(struct sweep_runner *runner, struct error *error)
{
    if (runner->server_log >= 0)
        sweep_lab_poll(&runner->lab, runner->server_log, 0);
    kernel_close(&runner->server_log);
    int log = sweep_runner_open_log(runner, SWEEP_SERVER, error);
    runner->server_log = log < 0 ? -1 : log;
    return log < 0 ? log : 0;
}

static int stop(struct sweep_runner *runner, struct error *error)
{
    wire_client_destroy(runner->daemon.client);
    runner->daemon.client = NULL;
    return sweep_lab_stop(&runner->lab, runner->server_log, error);
}

void sweep_server_stop(struct sweep_runner *runner)
{
    if (runner->lab.shared)
        stop(runner, &(struct error){0});
}

/* Makes the server's exit the outcome. Fails if it was Sever that has ended it. */
static int collect_exit(struct sweep_runner *runner, struct error *error)
{
    int code = stop(runner, error);
    runner->endings[SWEEP_SERVER] = runner->lab.shared->ending;
    sweep_runner_conclude(runner, SWEEP_CRASH, SWEEP_SERVER);
    return code;
}

int sweep_server_notice_exit(struct sweep_runner *runner, int code, struct error *error)
{
    return has_exited(runner) ? collect_exit(runner, error) : code;
}

static int require_server(struct sweep_runner *runner, struct error *error)
{
    if (signals_count())
        return error_set(error, -EINTR, "the sweep was interrupted");
    return has_exited(runner)
               ? error_set(error, -ECANCELED, "the server has exited (see server.log)")
               : 0;
}

/* Forgets the residents that have ended, and returns whether there were any. */
static bool lose_residents(struct sweep_runner *runner)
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

static void list_residents(struct sweep_runner *runner)
{
    struct proc_tree tree;
    proc_read_tree(&runner->lab.child, 1, &tree);
    runner->resident_count = 0;
    runner->workers = 1;
    for (size_t i = 0; i < tree.count; i++) {
        pid_t parent = tree.items[i].stat.parent;
        size_t siblings = 0;
        for (size_t k = 0; parent != runner->lab.child && k < tree.count; k++)
            siblings += tree.items[k].stat.parent == parent;
        runner->workers = siblings > runner->workers ? siblings : runner->workers;
        ARRAY_APPEND(runner->residents, runner->resident_count, tree.items[i].stat.pid);
    }
    proc_tree_free(&tree);
}

/* A supervisor, such as gunicorn's, hides the crash of a worker by starting another. */
static void blame_lost_worker(struct sweep_runner *runner)
{
    sweep_runner_conclude(runner, SWEEP_CRASH, SWEEP_SERVER);
    text_clear(&runner->reason);
    text_append(&runner->reason, "one of the server's processes ended");
}

/* ---- runs ------------------------------------------------------------------------------------ */

static void pause_for(struct sweep_runner *runner, uint64_t time_ns)
{
    for (uint64_t end_ns = monotonic_now_ns() + time_ns;
         monotonic_now_ns() < end_ns && !signals_count();)
        sweep_lab_poll(&runner->lab, runner->server_log, time_ns < HOLD_NS ? 1 : POLL_MS);
    runner->on_wait(runner->context, SWEEP_COMMAND);
}

/* Waits for a tenth of the time that has been spent on the attempts so far. */
static void pause_since(struct sweep_runner *runner, uint64_t start_ns)
{
    uint64_t pause_ns = (monotonic_now_ns() - start_ns) / 10;
    pause_for(runner, pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
}

static int perform_command(struct sweep_runner *runner, struct error *error)
{
    int code = sweep_runner_perform(runner, SWEEP_COMMAND, error);
    if (code == 0 && runner->result->awaits_later_requests) {
        pause_for(runner, AFTERMATH_NS);
        runner->endings[SWEEP_COMMAND].duration_ns += AFTERMATH_NS;
    }
    return code;
}

/* A check may query the server, and meet a connection that the fault has broken. But a check that
 * reads wrong data may also repair it, as in a cache. It therefore gets only one attempt if the
 * command has succeeded on a pool that Sever has not reset, or if it may have got a late reply. */
static int run_check(struct sweep_runner *runner, struct error *error)
{
    const struct sweep_point *point = &runner->lab.shared->injection.point;
    bool may_retry =
        runner->has_had_fault && !(point->request && point->fault == SWEEP_LATE_REPLY) &&
        (runner->has_reset_pool || !sweep_has_succeeded(&runner->endings[SWEEP_COMMAND]));
    for (uint64_t start_ns = monotonic_now_ns();; pause_since(runner, start_ns)) {
        int code = sweep_runner_perform(runner, SWEEP_CHECK, error);
        if (code < 0 || !may_retry || sweep_has_succeeded(&runner->endings[SWEEP_CHECK]) ||
            has_exited(runner) || monotonic_now_ns() >= start_ns + CHECK_RETRY_NS)
            return code;
    }
}

/* Does a run without a fault. *failed gets the phase that has failed, or else SWEEP_SERVER. */
static int try_once(struct sweep_runner *runner, enum sweep_phase *failed, struct error *error)
{
    const struct with_exit *endings = runner->endings;
    runner->age++;
    int code = sweep_runner_perform(runner, *failed = SWEEP_SETUP, error);
    if (code < 0 || !sweep_has_succeeded(&endings[SWEEP_SETUP]))
        return code;
    *failed = SWEEP_COMMAND;
    code = perform_command(runner, error);
    bool has_served = sweep_has_succeeded(&endings[SWEEP_COMMAND]);
    if (code < 0 || endings[SWEEP_COMMAND].timed_out || (!has_served && !runner->has_had_fault))
        return code;
    /* After a fault, the command may have failed because of a wrong answer. */
    code = run_check(runner, error);
    *failed = !sweep_has_succeeded(&endings[SWEEP_CHECK]) ? SWEEP_CHECK
              : has_served                                ? SWEEP_SERVER
                                                          : SWEEP_COMMAND;
    return code;
}

static void note_subscribers(struct sweep_runner *runner, const struct sweep_listing *seen)
{
    if (runner->has_had_fault || (runner->doubts_subscribers && seen != &runner->start))
        return;
    for (size_t i = 0; i < runner->result->plan->service_count; i++) {
        size_t count = sweep_subscriptions_count_open(seen, i);
        if (runner->doubts_subscribers || count > runner->subscribers[i])
            runner->subscribers[i] = count;
    }
}

/* Reads the recording, and removes it with any other fault. */
static int collect_recording(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error)
                   ?: sweep_inject_clear(injection, &runner->daemon, error);
    note_subscribers(runner, &injection->latest);
    sweep_strays_note(&runner->strays, injection->listed, &injection->latest, monotonic_now_ns());
    return code;
}

static int end_recording(struct sweep_runner *runner, bool is_idle, struct error *error)
{
    const struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = collect_recording(runner, error);
    sweep_tasks_note(&runner->tasks, injection->listed, &injection->latest, is_idle,
                     monotonic_now_ns());
    return require_server(runner, error) ?: code;
}

/* Adds a run to the series. It has served only if the `expected` services got their requests. */
static int sample(struct sweep_runner *runner, struct sweep_series *series, unsigned expected,
                  enum sweep_phase *failed, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t start_ns = monotonic_now_ns();
    *failed = SWEEP_SERVER;
    int code =
        sweep_inject_record(injection, &runner->daemon, error) ?: try_once(runner, failed, error);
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
        pause_for(runner, SWEEP_IDLE_NS / 4);
        code = code ?: end_recording(runner, true, error);
    }
    return code;
}

int sweep_server_wait(struct sweep_runner *runner, uint64_t time_ns, bool has_load,
                      struct error *error)
{
    enum sweep_phase failed;
    int code = has_load ? try_once(runner, &failed, error) : 0;
    pause_for(runner, time_ns);
    return code ?: require_server(runner, error);
}

/* ---- recovery -------------------------------------------------------------------------------- */

/* The command's own error, such as a status 500, rarely says what has happened. */
static void quote_server(const struct sweep_runner *runner, struct text *out)
{
    struct text line = {0};
    sweep_runner_append_tail(runner, SWEEP_SERVER, &line);
    if (line.length)
        text_append(out, "; the server wrote%s", text_get(&line));
    text_free(&line);
}

/* Once a server is known not to recover, the remaining points need not wait as long. */
uint64_t sweep_server_find_patience_ns(const struct sweep_runner *runner)
{
    const struct sweep_result *result = runner->result;
    uint64_t timeout_ns = result->timeouts_ns[SWEEP_COMMAND];
    return result->options->timeout_ns || timeout_ns > SILENCE_PATIENCE_NS ||
                   sweep_count(result).of[SWEEP_NO_RECOVERY]
               ? timeout_ns
               : SILENCE_PATIENCE_NS;
}

static void blame_recovery(struct sweep_runner *runner, const struct sweep_series *series,
                           enum sweep_phase failed)
{
    char time[UNITS_TEXT_MAX];
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, failed);
    if (failed == SWEEP_SERVER) {
        text_clear(&runner->reason);
        text_append(&runner->reason, "the server's %s traffic with '%s' was missing",
                    series->streak ? "background" : "usual",
                    runner->result->plan->services[__builtin_ctz(runner->silent)].name);
    } else {
        quote_server(runner, &runner->tail);
    }
    if (runner->endings[failed].timed_out)
        text_append(&runner->reason, ", although the fault had ended");
    else
        text_append(&runner->reason, "%s for %s after the fault had ended",
                    series->streak         ? ""
                    : series->has_relapsed ? " again and again"
                                           : " in every run",
                    units_format_duration(sweep_server_find_patience_ns(runner), time));
}

/* A statement is prepared only once on a connection, which may have been between two recordings. */
static int renew_statements(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    const struct sweep_task *task = runner->tasks.items, *end = task + runner->tasks.count;
    while (task < end && !(task->is_awaited && sweep_request_prepares(&task->request)))
        task++;
    if (task == end)
        return 0;
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_inject_reset(injection, &runner->daemon, task->request.service, error);
    pause_for(runner, SWEEP_IDLE_NS);
    return code ?: end_recording(runner, true, error);
}

/* Some tasks need load, and others run only once the server has been idle for a while. */
static int await_tasks(struct sweep_runner *runner, const struct sweep_series *series,
                       struct error *error)
{
    struct sweep_series load = {0};
    int code = renew_statements(runner, error);
    uint64_t end_ns = monotonic_now_ns() + series->patience_ns;
    while (code == 0 && sweep_tasks_find_silent(&runner->tasks) && monotonic_now_ns() < end_ns)
        code =
            sweep_server_sample(runner, &load, error)
                ?: sweep_server_idle(runner, (load.count % 4 == 2 ? 3 : 1) * SWEEP_IDLE_NS, error);
    free(load.runs);
    runner->silent = sweep_tasks_find_silent(&runner->tasks);
    runner->lacks_tasks = code == 0 && runner->silent;
    if (!runner->lacks_tasks)
        return code;
    const struct sweep_task *task = runner->tasks.items;
    while (!task->is_awaited)
        task++;
    blame_recovery(runner, series, SWEEP_SERVER);
    if (task->request.bytes)
        text_append(&runner->reason, " (%s)",
                    runner->result->options->shows_requests ? task->request.preview
                                                            : "--show-requests names it");
    return 0;
}

/* Replaces the outcome unless the server recovers. If `failed_check` is given, a check that fails
 * ends the series and sets it. Otherwise, that is one failure like any other. */
static int complete_series(struct sweep_runner *runner, struct sweep_series *series,
                           unsigned expected, bool *failed_check, struct error *error)
{
    enum sweep_recovery recovery = SWEEP_PENDING;
    enum sweep_phase failed = SWEEP_SERVER;
    uint64_t waited_ns = 0;
    int code = 0;
    series->start_ns = monotonic_now_ns();
    series->usual = runner->usual;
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
        if (runner->silent & expected & ~runner->steady && waited_ns >= SWEEP_SUSPICION_NS)
            recovery = SWEEP_BROKEN;
        pause_since(runner, series->start_ns);
    }
    runner->waited_ns += waited_ns;
    if (recovery == SWEEP_BROKEN)
        blame_recovery(runner, series, failed);
    free(series->runs);
    return code;
}

int sweep_server_await_series(struct sweep_runner *runner, struct sweep_series series,
                              struct error *error)
{
    runner->outcome = SWEEP_OK;
    int code = complete_series(runner, &series, ~0U, NULL, error);
    return code == 0 && runner->outcome == SWEEP_OK ? await_tasks(runner, &series, error) : code;
}

/* Replaces the outcome if the server does not work as before. While a late reply is held, a success
 * does not count, because the next run may get that reply. */
static int await_recovery(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    struct sweep_series brief = {.patience_ns = sweep_server_find_patience_ns(runner)},
                        full = brief;
    enum sweep_phase failed = SWEEP_SERVER;
    runner->log_prefix = "recovery-";
    int code = injection->is_removed ? 0 : try_once(runner, &failed, error);
    bool failed_check = failed == SWEEP_CHECK;
    if (code == 0 && !failed_check)
        code = sweep_inject_clear(injection, &runner->daemon, error)
                   ?: complete_series(runner, &brief, runner->steady, &failed_check, error);
    if (failed_check) {
        sweep_runner_conclude(runner, SWEEP_CHECK_FAILED, SWEEP_CHECK);
        quote_server(runner, &runner->tail);
        text_append(&runner->reason, " in the next run, which had no fault");
    }
    full.length = runner->series_length;
    if (code == 0 && full.length && !sweep_is_finding(runner->outcome))
        code = complete_series(runner, &full, runner->steady, NULL, error);
    runner->log_prefix = "";
    return code;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static int set_fault(struct sweep_runner *runner, struct sweep_point point, enum sweep_aim aim,
                     struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    injection->aim = aim;
    injection->point = point;
    runner->has_had_fault = true;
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
        pause_for(runner, POLL_MS * NS_PER_MS);
        code =
            require_server(runner, error) ?: sweep_inject_read(injection, &runner->daemon, error);
    }
    return code ?: collect_recording(runner, error);
}

int sweep_server_reset(struct sweep_runner *runner, size_t *count, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    runner->has_had_fault = runner->has_reset_pool = true;
    int code = sweep_inject_count_connections(&runner->daemon, count, error);
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++)
        code = sweep_inject_reset(injection, &runner->daemon, i, error);
    return code;
}

/* A pool may find its broken connections only one by one, with an error for each. The command is
 * therefore repeated until the pool tries to connect. */
static int run_command(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t start_ns = monotonic_now_ns();
    for (;; pause_since(runner, start_ns)) {
        runner->age++;
        int code = perform_command(runner, error);
        if (code == 0 && injection->has_broken_pool)
            code = sweep_inject_read(injection, &runner->daemon, error);
        if (code < 0 || !injection->has_broken_pool || injection->has_fired || has_exited(runner) ||
            monotonic_now_ns() >= start_ns + runner->result->timeouts_ns[SWEEP_COMMAND])
            return code;
        /* The setup may fail while the pool is broken, and its result shows in the recovery. */
        if ((code = sweep_runner_perform(runner, SWEEP_SETUP, error)) < 0)
            return code;
    }
}

static int run_with_fault(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t hold_ns = HOLD_NS + HOLD_FACTOR * runner->result->usual_ns;
    int code =
        sweep_inject_prepare(injection, &runner->daemon, error) ?: run_command(runner, error);
    if (code == 0)
        code = sweep_inject_end(injection, &runner->daemon, hold_ns, error);
    runner->has_reset_pool |= injection->has_broken_pool;
    runner->has_had_fault |= sweep_inject_had_effect(injection);
    note_subscribers(runner, &injection->listing);
    if (code < 0 || (code = run_check(runner, error)) < 0)
        return code;
    sweep_runner_judge(runner);
    runner->has_given_up =
        sweep_has_given_up(&runner->endings[SWEEP_COMMAND], text_get(&runner->tail));
    quote_server(runner, &runner->tail);
    /* A pool may notice a connection that an earlier fault has broken only when it next uses it. */
    if (!sweep_inject_had_effect(injection) && runner->outcome == SWEEP_FAILED)
        runner->outcome = SWEEP_ERROR;
    return 0;
}

int sweep_server_run(struct sweep_runner *runner, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    injection->has_fired = injection->has_broken_pool = false;
    int code = replace_log(runner, error) ?: sweep_runner_perform(runner, SWEEP_SETUP, error);
    if (code == 0)
        code = sweep_runner_require_setup(runner, error) ?: run_with_fault(runner, error);
    if (code == 0 && !has_exited(runner) && !sweep_is_finding(runner->outcome) &&
        (sweep_inject_had_effect(injection) ||
         (runner->has_had_fault && runner->outcome != SWEEP_OK)))
        code = await_recovery(runner, error);
    if (code == 0 && !has_exited(runner))
        code = sweep_inject_clear(injection, &runner->daemon, error);
    runner->has_lost_worker =
        code == 0 && lose_residents(runner) && !sweep_is_finding(runner->outcome);
    if (runner->has_lost_worker && sweep_inject_had_effect(injection))
        blame_lost_worker(runner);
    if (code == -EINTR || !has_exited(runner))
        return code;
    injection->has_fired = injection->point.request != NULL; /* severd can no longer tell. */
    return collect_exit(runner, error);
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
    pause_for(runner, AFTERMATH_NS);
    if (code == 0)
        code = sweep_inject_end(injection, &runner->daemon, 0, error)
                   ?: sweep_inject_clear(injection, &runner->daemon, error);
    *count = injection->listing.count - before;
    note_subscribers(runner, &injection->listing);
    return code ?: sweep_server_idle(runner, SWEEP_IDLE_NS, error);
}

/* ---- the start ------------------------------------------------------------------------------- */

static int refuse(const struct sweep_runner *runner, const char *advice, struct error *error)
{
    error_set(error, -ECANCELED, "%s. %s (see %s)", text_get(&runner->reason), advice,
              text_get(&runner->log));
    error_append_details(error, "%s", text_get(&runner->tail));
    return -ECANCELED;
}

static int await_port(struct sweep_runner *runner, struct error *error)
{
    uint64_t timeout_ns = runner->result->options->timeout_ns;
    timeout_ns = timeout_ns > START_NS ? timeout_ns : START_NS;
    uint64_t end_ns = monotonic_now_ns() + timeout_ns;
    char time[UNITS_TEXT_MAX];
    while (!runner->lab.shared->listens) {
        runner->on_wait(runner->context, SWEEP_SERVER);
        sweep_lab_poll(&runner->lab, runner->server_log, POLL_MS);
        if (signals_count())
            return error_set(error, -EINTR, "the sweep was interrupted");
        if (has_exited(runner))
            return collect_exit(runner, error)
                       ?: refuse(runner,
                                 "It must listen on a TCP port, and keep running in the foreground",
                                 error);
        if (monotonic_now_ns() >= end_ns)
            return error_set(error, -ETIMEDOUT,
                             "the server did not listen on a TCP port within %s: check it, or give "
                             "a longer --deadline (see server.log)",
                             units_format_duration(timeout_ns, time));
    }
    setenv("SEVER_TOKEN", runner->lab.shared->token, 1);
    int code = wire_client_create(runner->lab.shared->url, "sever", &runner->daemon.client, error);
    wire_token_forget();
    return code;
}

/* Repeats runs until one succeeds, its check fails or the time is over. */
static int await_success(struct sweep_runner *runner, uint64_t timeout_ns, enum sweep_phase *failed,
                         struct error *error)
{
    for (uint64_t start_ns = monotonic_now_ns();; pause_since(runner, start_ns)) {
        int code = try_once(runner, failed, error);
        if (code < 0 || *failed == SWEEP_SERVER || *failed == SWEEP_CHECK || has_exited(runner) ||
            monotonic_now_ns() >= start_ns + timeout_ns)
            return code;
    }
}

static int warm_up(struct sweep_runner *runner, struct error *error)
{
    uint64_t timeout_ns = runner->result->options->timeout_ns ?: WARM_UP_NS;
    enum sweep_phase failed;
    runner->age = 0;
    runner->started_ns = monotonic_now_ns();
    int code = await_success(runner, timeout_ns, &failed, error);
    list_residents(runner); /* Those that only served the first run end during the second. */
    for (size_t i = 0; code == 0 && failed == SWEEP_SERVER && !has_exited(runner) &&
                       (i == 0 || runner->age < runner->result->warm_up_runs);
         i++)
        code = await_success(runner, timeout_ns, &failed, error);
    lose_residents(runner);
    if (code == 0 && has_exited(runner))
        return collect_exit(runner, error)
                   ?: refuse(runner, "It must keep running without faults", error);
    if (code < 0 || failed == SWEEP_SERVER)
        return code;
    sweep_runner_conclude(runner, SWEEP_FAILED, failed);
    quote_server(runner, &runner->tail);
    return refuse(runner,
                  runner->result->runs
                      ? "It fails with a new server too, so the last fault has probably left "
                        "something behind in a service, such as a lock"
                      : "It must succeed with a new server and without faults",
                  error);
}

/* A subscriber may only have waited for something, so a doubtful one must last for `age_ns`. */
static int end_start(struct sweep_runner *runner, uint64_t age_ns, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    if (runner->doubts_subscribers)
        pause_for(runner, age_ns < SWEEP_SLOWEST_NS ? age_ns : SWEEP_SLOWEST_NS);
    int code = require_server(runner, error)
                   ?: sweep_inject_read_recording(injection, &runner->daemon, error);
    runner->start = injection->latest;
    note_subscribers(runner, &runner->start);
    sweep_tasks_free(&runner->strays.tasks);
    runner->strays.started_ns = runner->started_ns;
    return code ?: sweep_inject_clear(injection, &runner->daemon, error);
}

int sweep_server_start(struct sweep_runner *runner, struct error *error)
{
    struct sweep_shared *shared = runner->lab.shared;
    const struct with_observer observer = {.before = note_daemon,
                                           .during = note_exit,
                                           .context = shared,
                                           .inherited = runner->inherited,
                                           .timeout_ns = RULESET_SPAN_NS_MAX,
                                           .listens = &shared->listens};
    char shell[] = "/bin/sh", option[] = "-c";
    if (runner->daemon.client)
        return 0;
    uint64_t age_ns = monotonic_now_ns() - runner->started_ns; /* that of the previous server */
    char *words[] = {shell, option, memory_copy_text(runner->result->options->server), NULL};
    shared->listens = shared->has_exited = runner->has_had_fault = runner->has_reset_pool = false;
    shared->injection.is_removed = true;
    shared->injection.point.request = NULL;
    int code = replace_log(runner, error)
                   ?: sweep_lab_start(&runner->lab, runner->result->plan, words, &observer, error);
    free(words[2]);
    return code ?: await_port(runner, error) ?: warm_up(runner, error) ?: end_start(runner, age_ns, error);
}
