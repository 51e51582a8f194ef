#include "chaos/sweep/server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/process/proc.h"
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
enum { POLL_MS = 5, HOLD_FACTOR = 3, STREAK_MAX = 8 };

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
    return code;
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
    for (size_t i = 0; i < tree.count; i++)
        ARRAY_APPEND(runner->residents, runner->resident_count, tree.items[i].stat.pid);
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

/* Waits for a tenth of the time that has been spent on the attempts so far. */
static void pause_since(struct sweep_runner *runner, uint64_t start_ns)
{
    uint64_t now_ns = monotonic_now_ns(), pause_ns = (now_ns - start_ns) / 10;
    uint64_t end_ns = now_ns + (pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
    while (monotonic_now_ns() < end_ns && !signals_count())
        sweep_lab_poll(&runner->lab, runner->server_log, 1);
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
    code = sweep_runner_perform(runner, *failed = SWEEP_COMMAND, error);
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

/* Repeats runs without a fault until one succeeds, its check fails or the time is over. While a
 * late reply is held, a success does not count, because the next run may get that reply. Each
 * failure after a fault calls for more successes in a row, because only some of the server's
 * workers or connections may be broken. */
static int await_success(struct sweep_runner *runner, uint64_t timeout_ns, enum sweep_phase *failed,
                         struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    size_t streak = 0, needed = 1;
    runner->has_relapsed = false;
    for (uint64_t start_ns = monotonic_now_ns();;) {
        bool was_held = !injection->is_removed;
        int code = try_once(runner, failed, error);
        bool has_failed = *failed != SWEEP_SERVER;
        runner->has_relapsed |= has_failed && streak;
        streak = has_failed || was_held ? 0 : streak + 1;
        needed += has_failed && !was_held && runner->has_had_fault ? 2 : 0;
        if (code == 0 && !injection->is_removed && !has_exited(runner))
            code = sweep_inject_clear(injection, &runner->daemon, error);
        if (code < 0 || has_exited(runner) || *failed == SWEEP_CHECK ||
            streak >= (needed < STREAK_MAX ? needed : STREAK_MAX) ||
            (!was_held && has_failed && monotonic_now_ns() >= start_ns + timeout_ns))
            return code;
        if (!streak)
            pause_since(runner, start_ns);
    }
}

/* The command's own error, such as a status 500, rarely says what has happened. */
static void quote_server(const struct sweep_runner *runner, struct text *out)
{
    struct text line = {0};
    sweep_runner_append_tail(runner, SWEEP_SERVER, &line);
    if (line.length)
        text_append(out, "; the server wrote%s", text_get(&line));
    text_free(&line);
}

/* Replaces the outcome if the server does not work as before. */
static int await_recovery(struct sweep_runner *runner, struct error *error)
{
    uint64_t timeout_ns = runner->result->timeouts_ns[SWEEP_COMMAND];
    enum sweep_phase failed;
    char time[UNITS_TEXT_MAX];
    runner->log_prefix = "recovery-";
    int code = await_success(runner, timeout_ns, &failed, error);
    if (code == 0 && failed != SWEEP_SERVER) {
        sweep_runner_conclude(
            runner, failed == SWEEP_CHECK ? SWEEP_CHECK_FAILED : SWEEP_NO_RECOVERY, failed);
        quote_server(runner, &runner->tail);
        if (failed == SWEEP_CHECK)
            text_append(&runner->reason, " in the next run, which had no fault");
        else if (runner->endings[failed].timed_out)
            text_append(&runner->reason, ", although the fault had ended");
        else
            text_append(&runner->reason, " %s for %s after the fault had ended",
                        runner->has_relapsed ? "again and again" : "in every run",
                        units_format_duration(timeout_ns, time));
    }
    runner->log_prefix = "";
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
        int code = sweep_runner_perform(runner, SWEEP_COMMAND, error);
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
    if (code < 0 || (code = run_check(runner, error)) < 0)
        return code;
    sweep_runner_judge(runner);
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
        code = sweep_runner_perform(runner, SWEEP_COMMAND, error)
                   ?: sweep_inject_end(injection, &runner->daemon, 0, error);
    size_t before = injection->listing.count;
    for (uint64_t end_ns = monotonic_now_ns() + AFTERMATH_NS;
         code == 0 && monotonic_now_ns() < end_ns;)
        sweep_lab_poll(&runner->lab, runner->server_log, POLL_MS);
    if (code == 0)
        code = sweep_inject_end(injection, &runner->daemon, 0, error)
                   ?: sweep_inject_clear(injection, &runner->daemon, error);
    *count = injection->listing.count - before;
    return code;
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

static int warm_up(struct sweep_runner *runner, struct error *error)
{
    uint64_t timeout_ns = runner->result->options->timeout_ns ?: WARM_UP_NS;
    enum sweep_phase failed;
    runner->age = 0;
    int code = await_success(runner, timeout_ns, &failed, error);
    list_residents(runner); /* Those that only served the first run end during the second. */
    if (code == 0 && failed == SWEEP_SERVER && !has_exited(runner))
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
    char *words[] = {shell, option, memory_copy_text(runner->result->options->server), NULL};
    shared->listens = shared->has_exited = runner->has_had_fault = runner->has_reset_pool = false;
    shared->injection.is_removed = true;
    shared->injection.point.request = NULL;
    int code = replace_log(runner, error)
                   ?: sweep_lab_start(&runner->lab, runner->result->plan, words, &observer, error);
    free(words[2]);
    return code ?: await_port(runner, error) ?: warm_up(runner, error);
}
