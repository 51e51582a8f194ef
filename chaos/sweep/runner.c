#include "chaos/sweep/runner.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/process/log_file.h"
#include "chaos/process/log_tail.h"
#include "chaos/process/process.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define GRACE_NS (2 * NS_PER_S)    /* After a signal, a process has this long to clean up. */
#define QUICK_NS (100 * NS_PER_MS) /* The end of a command that is this quick must not be missed. */
enum { POLL_MS = 5, LOG_NAME_MAX = 48 };

int sweep_runner_open(struct sweep_runner *runner, struct error *error)
{
    const struct sweep_result *result = runner->result;
    struct sweep_shared *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return error_set(error, -errno, "cannot allocate memory: %s", strerror(errno));
    runner->lab.shared = shared;
    shared->injection.plan = result->plan;
    shared->injection.listed = &result->listing;
    shared->injection.wants_previews = result->options->shows_requests || result->options->server;
    runner->period_ns = SWEEP_IDLE_NS;
    shared->injection.has_server = result->options->server != NULL;
    shared->injection.is_removed = true;
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    return 0;
}

void sweep_runner_close(struct sweep_runner *runner)
{
    if (runner->lab.shared)
        munmap(runner->lab.shared, sizeof(*runner->lab.shared));
    kernel_close(&runner->directory_fd);
    kernel_close(&runner->server_log);
    text_free(&runner->reason);
    text_free(&runner->tail);
    text_free(&runner->log);
    sweep_tasks_free(&runner->tasks);
    sweep_tasks_free(&runner->strays.tasks);
    free(runner->residents);
    free(runner->directory);
    free(runner->inherited.items);
}

/* ---- logs ------------------------------------------------------------------------------------ */

static const char *log_name(const struct sweep_runner *runner, enum sweep_phase phase,
                            char name[LOG_NAME_MAX])
{
    snprintf(name, LOG_NAME_MAX, "%s%s.log", phase == SWEEP_SERVER ? "" : runner->log_prefix,
             sweep_phase_name(phase));
    return name;
}

static const char *log_path(const struct sweep_runner *runner, enum sweep_phase phase,
                            char path[PATH_MAX])
{
    char name[LOG_NAME_MAX];
    snprintf(path, PATH_MAX, "/proc/self/fd/%d/%s", runner->directory_fd,
             log_name(runner, phase, name));
    return path;
}

int sweep_runner_open_log(const struct sweep_runner *runner, enum sweep_phase phase,
                          struct error *error)
{
    char path[PATH_MAX];
    unlink(log_path(runner, phase, path));
    int log = log_file_open(path);
    return log >= 0 ? log
                    : error_set_at(error, -errno, runner->directory, "cannot create a log: %s",
                                   strerror(errno));
}

void sweep_runner_keep_logs(const struct sweep_runner *runner, size_t number)
{
    const char *const names[] = {"command.log", "check.log", "server.log", text_get(&runner->log)};
    char kept[2 * LOG_NAME_MAX];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        snprintf(kept, sizeof(kept), "%zu-%s", number, names[i]);
        renameat(runner->directory_fd, names[i], runner->directory_fd, kept);
    }
}

void sweep_runner_append_tail(const struct sweep_runner *runner, enum sweep_phase phase,
                              struct text *out)
{
    char path[PATH_MAX];
    log_path(runner, phase, path);
    if (phase == SWEEP_CHECK || runner->endings[phase].timed_out)
        process_append_log_tail(path, out);
    else if (!process_append_crash_reason(path, out))
        process_append_last_error(path, out);
}

size_t sweep_runner_count_lost_threads(const struct sweep_runner *runner)
{
    char path[PATH_MAX], line[LINE_MAX];
    size_t count = 0;
    FILE *log = fopen(log_path(runner, SWEEP_SERVER, path), "re");
    if (!log)
        return 0;
    while (fgets(line, sizeof(line), log))
        count += strstr(line, "Exception in thread") ||           /* Python and Java */
                 strstr(line, "exception was never retrieved") || /* asyncio */
                 strstr(line, "terminated with exception");       /* Ruby */
    fclose(log);
    return count;
}

/* ---- the outcome ----------------------------------------------------------------------------- */

void sweep_runner_conclude(struct sweep_runner *runner, enum sweep_outcome outcome,
                           enum sweep_phase phase)
{
    char name[LOG_NAME_MAX];
    runner->outcome = outcome;
    text_clear(&runner->reason);
    text_clear(&runner->tail);
    text_clear(&runner->log);
    sweep_append_ending(runner->result, phase, &runner->endings[phase], &runner->reason);
    sweep_runner_append_tail(runner, phase, &runner->tail);
    text_append(&runner->log, "%s", log_name(runner, phase, name));
}

/* Under --server, the command only drives the application, so its exceptions are no findings. */
void sweep_runner_judge(struct sweep_runner *runner)
{
    char path[PATH_MAX];
    enum sweep_outcome outcome =
        sweep_judge_run(runner->endings, runner->result->options->must_succeed);
    if (outcome == SWEEP_ERROR && !runner->result->options->server &&
        process_log_shows_crash(log_path(runner, SWEEP_COMMAND, path),
                                runner->endings[SWEEP_COMMAND].status))
        outcome = SWEEP_CRASH;
    sweep_runner_conclude(runner, outcome,
                          outcome == SWEEP_CHECK_FAILED ? SWEEP_CHECK : SWEEP_COMMAND);
}

int sweep_runner_require_setup(const struct sweep_runner *runner, struct error *error)
{
    const struct with_exit *ending = &runner->endings[SWEEP_SETUP];
    struct text text = {0};
    if (sweep_has_succeeded(ending))
        return 0;
    sweep_append_ending(runner->result, SWEEP_SETUP, ending, &text);
    error_set(error, -ECANCELED, "%s (see setup.log)", text_get(&text));
    text_clear(&text);
    sweep_runner_append_tail(runner, SWEEP_SETUP, &text);
    error_append_details(error, "%s", text_get(&text));
    text_free(&text);
    return -ECANCELED;
}

/* ---- the phases ------------------------------------------------------------------------------ */

[[nodiscard]]
static int require_no_signal(int code, struct error *error)
{
    return signals_count() ? error_set(error, -EINTR, "the sweep was interrupted") : code;
}

/* A late fault may first wait for a whole deadline. */
static uint64_t find_timeout_ns(const struct sweep_runner *runner, enum sweep_phase phase)
{
    const struct sweep_injection *injection = &runner->lab.shared->injection;
    bool is_late = phase == SWEEP_COMMAND && !runner->log_prefix[0] && injection->point.request &&
                   sweep_fault_is_late(injection->point.fault);
    return runner->result->timeouts_ns[phase] + (is_late ? injection->patience_ns : 0);
}

/* Under --server, the output of the server and a late fault need attention meanwhile. An error of
 * severd shows again when the run ends. */
[[nodiscard]]
static int run_process(struct sweep_runner *runner, enum sweep_phase phase, char **arguments,
                       int log, struct error *error)
{
    struct process process = {0};
    uint64_t start_ns = monotonic_now_ns(), timeout_ns = find_timeout_ns(runner, phase);
    int code = process_start(
        &(struct process_setup){.arguments = arguments, .environment = environ, .log_fd = log},
        &process, error);
    if (code < 0)
        return code;
    while (process_poll(&process) && !signals_count() &&
           monotonic_now_ns() - start_ns < timeout_ns) {
        runner->on_wait(runner->context, phase);
        sweep_lab_poll(&runner->lab, runner->server_log,
                       monotonic_now_ns() - start_ns < QUICK_NS ? 1 : POLL_MS);
        if (runner->daemon.client)
            (void)sweep_inject_watch(&runner->lab.shared->injection, &runner->daemon, false,
                                     &(struct error){0});
    }
    runner->endings[phase] = (struct with_exit){.status = process.status,
                                                .timed_out = process.running,
                                                .duration_ns = monotonic_now_ns() - start_ns};
    process_end(&process, GRACE_NS);
    return 0;
}

static void export_result(const struct sweep_runner *runner)
{
    char value[PATH_MAX], name[LOG_NAME_MAX];
    snprintf(value, sizeof(value), "%d", sweep_shell_status(&runner->endings[SWEEP_COMMAND]));
    setenv("SEVER_STATUS", value, 1);
    snprintf(value, sizeof(value), "%s/%s", runner->directory,
             log_name(runner, SWEEP_COMMAND, name));
    setenv("SEVER_OUTPUT", value, 1);
}

int sweep_runner_perform(struct sweep_runner *runner, enum sweep_phase phase, struct error *error)
{
    const struct sweep_options *options = runner->result->options;
    const char *script = phase == SWEEP_SETUP   ? options->setup
                         : phase == SWEEP_CHECK ? options->check
                                                : "exec \"$@\"";
    char shell[] = "/bin/sh", option[] = "-c", **arguments = NULL;
    size_t count = 0;
    runner->endings[phase] = (struct with_exit){0};
    int log = script ? sweep_runner_open_log(runner, phase, error) : 0;
    if (!script || log < 0)
        return require_no_signal(log, error);
    char *copy = memory_copy_text(script), *const first[] = {shell, option, copy, shell};
    for (size_t i = 0; i < sizeof(first) / sizeof(first[0]); i++)
        ARRAY_APPEND(arguments, count, first[i]);
    for (char *const *word = runner->result->words; phase == SWEEP_COMMAND && *word; word++)
        ARRAY_APPEND(arguments, count, *word);
    ARRAY_APPEND(arguments, count, NULL);
    if (phase == SWEEP_CHECK)
        export_result(runner);
    int code = run_process(runner, phase, arguments, log, error);
    unsetenv("SEVER_STATUS");
    unsetenv("SEVER_OUTPUT");
    free(arguments);
    free(copy);
    close(log);
    return require_no_signal(code, error);
}

[[nodiscard]]
static int run_command_in_lab(struct sweep_runner *runner, struct error *error)
{
    const struct with_observer observer = {.before = sweep_inject_prepare,
                                           .during = sweep_inject_watch,
                                           .after = sweep_inject_collect,
                                           .context = &runner->lab.shared->injection,
                                           .inherited = runner->inherited,
                                           .timeout_ns = find_timeout_ns(runner, SWEEP_COMMAND)};
    int log = sweep_runner_open_log(runner, SWEEP_COMMAND, error);
    if (log < 0)
        return log;
    int code = sweep_lab_start(&runner->lab, runner->result->plan, runner->result->words, &observer,
                               error);
    while (code == 0 && !signals_count() && sweep_lab_poll(&runner->lab, log, POLL_MS))
        runner->on_wait(runner->context, SWEEP_COMMAND);
    if (code == 0)
        code = sweep_lab_stop(&runner->lab, log, error);
    runner->endings[SWEEP_COMMAND] = runner->lab.shared->ending;
    close(log);
    return require_no_signal(code, error);
}

int sweep_runner_run(struct sweep_runner *runner, struct error *error)
{
    int code = sweep_runner_perform(runner, SWEEP_SETUP, error)
                   ?: sweep_runner_require_setup(runner, error);
    if (code == 0)
        code =
            run_command_in_lab(runner, error) ?: sweep_runner_perform(runner, SWEEP_CHECK, error);
    if (code == 0)
        sweep_runner_judge(runner);
    return code;
}
