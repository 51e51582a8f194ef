#include "chaos/sweep/startup.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "chaos/process/proc.h"
#include "chaos/sweep/server.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/units.h"

#define START_NS (60 * NS_PER_S)
#define WARM_UP_NS (10 * NS_PER_S)
/* An application may be a worker if it has no port this long after its first request, */
#define PORT_GRACE_NS (3 * NS_PER_S)
#define QUIET_START_NS (15 * NS_PER_S) /* or this long after its start. */
#define WORKER_PAUSE_NS (500 * NS_PER_MS)
enum { POLL_MS = 10 };

[[nodiscard]]
static int note_daemon(void *context, struct with_daemon *daemon, struct error *error)
{
    struct sweep_shared *shared = context;
    json_t *lab = NULL;
    snprintf(shared->url, sizeof(shared->url), "%s", daemon->severd.url);
    snprintf(shared->token, sizeof(shared->token), "%s", getenv("SEVER_TOKEN") ?: "");
    int code = with_daemon_send(daemon, "GET", "/v1/lab", NULL, &lab, error);
    shared->has_lab = json_is_true(json_object_get(lab, "up"));
    json_decref(lab);
    if (code == 0)
        code = sweep_inject_record(&shared->injection, daemon, error);
    shared->has_daemon = code == 0;
    return code;
}

[[nodiscard]]
static int note_exit(void *context, struct with_daemon *daemon, bool has_ended, struct error *error)
{
    (void)daemon;
    (void)error;
    ((struct sweep_shared *)context)->has_exited = has_ended;
    return 0;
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

[[nodiscard]]
static int refuse(const struct sweep_runner *runner, const char *advice, struct error *error)
{
    error_set(error, -ECANCELED, "%s. %s (see %s)", text_get(&runner->reason), advice,
              text_get(&runner->log));
    error_append_details(error, "%s", text_get(&runner->tail));
    return -ECANCELED;
}

[[nodiscard]]
static int connect_to_daemon(struct sweep_runner *runner, struct error *error)
{
    setenv("SEVER_TOKEN", runner->lab.shared->token, 1);
    int code = wire_client_create(runner->lab.shared->url, "sever", &runner->daemon.client, error);
    wire_token_forget();
    return code;
}

/* Counts the requests that the server has sent since its start. */
[[nodiscard]]
static int count_requests(struct sweep_runner *runner, size_t *count, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error);
    *count = injection->latest.count;
    return code;
}

/* A command may ignore its errors, so a success proves a worker only if that has sent requests. */
[[nodiscard]]
static int try_as_worker(struct sweep_runner *runner, struct error *error)
{
    enum sweep_phase failed = SWEEP_SETUP;
    size_t before = 0, after = 0;
    int code =
        count_requests(runner, &before, error) ?: sweep_server_try_once(runner, &failed, error);
    if (code < 0 || runner->lab.shared->is_ready)
        return code;
    sweep_server_pause(runner, WORKER_PAUSE_NS);
    code = count_requests(runner, &after, error);
    bool has_sent = after > before || after == SWEEP_REQUESTS_MAX;
    if (failed != SWEEP_SERVER) {
        sweep_runner_conclude(runner, SWEEP_FAILED, failed);
        return code;
    }
    text_clear(&runner->reason);
    if (has_sent && !runner->lab.shared->is_ready)
        runner->kind = SWEEP_KIND_WORKER;
    return code;
}

/* Takes one step in the wait for an application that has no port so far. The setup might disturb
 * one that is still starting, so nothing runs before *due_ns, which its first request advances. */
[[nodiscard]]
static int look_for_worker(struct sweep_runner *runner, uint64_t *due_ns, struct error *error)
{
    uint64_t now_ns = monotonic_now_ns();
    int code = 0;
    if (now_ns >= *due_ns) {
        if (runner->kind == SWEEP_KIND_UNKNOWN)
            code = try_as_worker(runner, error);
        if (runner->kind == SWEEP_KIND_WORKER)
            runner->lab.shared->is_ready = true;
        return code;
    }
    uint64_t grace_ns = runner->kind == SWEEP_KIND_WORKER ? WORKER_PAUSE_NS : PORT_GRACE_NS;
    size_t count = 0;
    if (now_ns + grace_ns < *due_ns)
        code = count_requests(runner, &count, error);
    if (count)
        *due_ns = now_ns + grace_ns;
    return code;
}

[[nodiscard]]
static int refuse_unready(const struct sweep_runner *runner, uint64_t timeout_ns,
                          struct error *error)
{
    char time[UNITS_TEXT_MAX];
    error_set(error, -ETIMEDOUT,
              "within %s, the server neither listened on a TCP port nor served the command without "
              "one: check it, or give a longer --deadline (see server.log)",
              units_format_duration(timeout_ns, time));
    if (runner->kind == SWEEP_KIND_UNKNOWN && runner->reason.length)
        error_append_details(error, "; %s%s", text_get(&runner->reason), text_get(&runner->tail));
    return -ETIMEDOUT;
}

[[nodiscard]]
static int await_readiness(struct sweep_runner *runner, struct error *error)
{
    const struct sweep_shared *shared = runner->lab.shared;
    uint64_t timeout_ns = MAX(runner->result->options->timeout_ns, START_NS);
    uint64_t start_ns = monotonic_now_ns(), worker_due_ns = start_ns + QUIET_START_NS;
    while (!shared->is_ready || !runner->daemon.client) {
        int code = 0;
        if (monotonic_now_ns() >= start_ns + timeout_ns)
            return refuse_unready(runner, timeout_ns, error);
        runner->on_wait(runner->context, SWEEP_SERVER);
        sweep_lab_poll(&runner->lab, runner->server_log, POLL_MS);
        if (shared->has_daemon && !runner->daemon.client)
            code = connect_to_daemon(runner, error);
        else if (runner->daemon.client && runner->kind != SWEEP_KIND_LISTENER)
            code = look_for_worker(runner, &worker_due_ns, error);
        if (signals_count())
            return error_set(error, -EINTR, "the sweep was interrupted");
        if (sweep_server_has_exited(runner))
            return sweep_server_collect_exit(runner, error)
                       ?: refuse(runner, "It must keep running in the foreground", error);
        if (code < 0)
            return code;
    }
    if (runner->kind == SWEEP_KIND_UNKNOWN)
        runner->kind = SWEEP_KIND_LISTENER;
    if (runner->kind == SWEEP_KIND_WORKER && !runner->worker_start_ns)
        runner->worker_start_ns = monotonic_now_ns() - start_ns;
    return 0;
}

/* Repeats runs until one succeeds or the time is over. A failed check ends the attempts, unless a
 * worker may still be starting, or the effect of a fault may still pass. */
[[nodiscard]]
static int await_success(struct sweep_runner *runner, uint64_t timeout_ns, enum sweep_phase *failed,
                         struct error *error)
{
    bool retries_check = runner->kind == SWEEP_KIND_WORKER || runner->broken_since_ns;
    uint64_t start_ns = monotonic_now_ns(), end_ns = start_ns + timeout_ns;
    if (runner->broken_since_ns) {
        uint64_t recovery_ns = sweep_find_recovery_ns(runner->result, SWEEP_WAIT_IN_FULL);
        end_ns = MAX(end_ns, runner->broken_since_ns + recovery_ns);
    }
    for (;; sweep_server_back_off(runner, start_ns)) {
        int code = sweep_server_try_once(runner, failed, error);
        if (code < 0 || *failed == SWEEP_SERVER || sweep_server_has_exited(runner))
            return code;
        if ((*failed == SWEEP_CHECK && !retries_check) || monotonic_now_ns() >= end_ns)
            return 0;
    }
}

[[nodiscard]]
static int warm_up(struct sweep_runner *runner, struct error *error)
{
    uint64_t timeout_ns = runner->result->options->timeout_ns ?: WARM_UP_NS;
    enum sweep_phase failed;
    runner->age = 0;
    runner->started_ns = monotonic_now_ns();
    int code = await_success(runner, timeout_ns + runner->worker_start_ns, &failed, error);
    list_residents(runner); /* Those that only served the first run end during the second. */
    for (size_t i = 0; code == 0 && failed == SWEEP_SERVER && !sweep_server_has_exited(runner) &&
                       (i == 0 || runner->age < runner->result->warm_up_runs);
         i++)
        code = await_success(runner, timeout_ns, &failed, error);
    sweep_server_lose_residents(runner);
    if (code == 0 && sweep_server_has_exited(runner))
        return sweep_server_collect_exit(runner, error)
                   ?: refuse(runner, "It must keep running without faults", error);
    if (code < 0 || failed == SWEEP_SERVER)
        return code;
    sweep_runner_conclude(runner, SWEEP_FAILED, failed);
    sweep_server_quote_log(runner, &runner->tail);
    return refuse(runner,
                  runner->result->runs ? "It fails with a new server too. If it uses up something, "
                                         "such as a stock or a quota, let --setup restore that"
                                       : "It must succeed with a new server and without faults",
                  error);
}

/* A subscriber may only have waited for something, so a doubtful one must last for `age_ns`. */
[[nodiscard]]
static int end_start(struct sweep_runner *runner, uint64_t age_ns, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    if (runner->doubts_subscribers)
        sweep_server_pause(runner, age_ns < SWEEP_SLOWEST_NS ? age_ns : SWEEP_SLOWEST_NS);
    int code = sweep_server_require_running(runner, error)
                   ?: sweep_inject_read_recording(injection, &runner->daemon, error);
    runner->start = injection->latest;
    sweep_server_note_subscribers(runner, &runner->start);
    sweep_tasks_free(&runner->strays.tasks);
    runner->strays.started_ns = runner->started_ns;
    return code ?: sweep_inject_clear(injection, &runner->daemon, error);
}

[[nodiscard]]
static int launch(struct sweep_runner *runner, struct error *error)
{
    struct sweep_shared *shared = runner->lab.shared;
    const struct with_observer observer = {.before = note_daemon,
                                           .during = note_exit,
                                           .context = shared,
                                           .inherited = runner->inherited,
                                           .timeout_ns = RULESET_SPAN_NS_MAX,
                                           .is_ready = &shared->is_ready};
    char shell[] = "/bin/sh", option[] = "-c";
    char *words[] = {shell, option, memory_copy_text(runner->result->options->server), NULL};
    shared->has_daemon = shared->is_ready = shared->has_exited = false;
    runner->exposure = SWEEP_UNTOUCHED;
    shared->injection.is_removed = true;
    shared->injection.point.request = NULL;
    int code = sweep_server_replace_log(runner, error)
                   ?: sweep_lab_start(&runner->lab, runner->result->plan, words, &observer, error);
    free(words[2]);
    return code ?: await_readiness(runner, error);
}

/* A setup that ran in the search for a worker may have broken a slow start, such as a migration. */
static bool may_have_disturbed_start(const struct sweep_runner *runner)
{
    bool has_tried_command = runner->kind == SWEEP_KIND_UNKNOWN && runner->age;
    return has_tried_command && runner->result->options->setup;
}

int sweep_server_start(struct sweep_runner *runner, struct error *error)
{
    if (runner->daemon.client)
        return 0;
    uint64_t age_ns = monotonic_now_ns() - runner->started_ns; /* that of the previous server */
    int code = launch(runner, error);
    if (code == -ECANCELED && may_have_disturbed_start(runner)) {
        sweep_runner_keep_logs(runner, 0);
        terminal_print_line(stderr,
                            "sever: %s (see 0-server.log). The setup may have run too early, so "
                            "the next start waits for a port.",
                            text_get(&runner->reason));
        runner->kind = SWEEP_KIND_LISTENER;
        code = launch(runner, error);
    }
    if (code == 0)
        code = warm_up(runner, error);
    return code ?: end_start(runner, age_ns, error);
}
