#include "chaos/sweep/runner.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/log_file.h"
#include "chaos/process/log_tail.h"
#include "chaos/process/process.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define GRACE_NS (2 * NS_PER_S) /* After a signal, a process has this long to clean up. */
enum { POLL_MS = 5, LOG_NAME_MAX = 48, PIPE_BYTES = 65536 };

int sweep_runner_open(struct sweep_runner *runner, struct error *error)
{
    void *shared = mmap(NULL, sizeof(*runner->shared), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return error_set(error, -errno, "cannot allocate memory: %s", strerror(errno));
    runner->shared = shared;
    runner->shared->injection.plan = runner->result->plan;
    runner->shared->injection.wants_previews = runner->result->options->shows_requests;
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    return 0;
}

void sweep_runner_close(struct sweep_runner *runner)
{
    if (runner->shared)
        munmap(runner->shared, sizeof(*runner->shared));
    kernel_close(&runner->directory_fd);
    free(runner->directory);
    free(runner->inherited.items);
}

/* ---- logs ------------------------------------------------------------------------------------ */

static const char *log_path(const struct sweep_runner *runner, enum sweep_phase phase,
                            char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "/proc/self/fd/%d/%s.log", runner->directory_fd,
             sweep_phase_name(phase));
    return path;
}

void sweep_runner_keep_logs(const struct sweep_runner *runner, size_t number)
{
    char path[PATH_MAX], name[LOG_NAME_MAX];
    for (unsigned phase = SWEEP_COMMAND; phase <= SWEEP_CHECK; phase++) {
        snprintf(name, sizeof(name), "%zu-%s.log", number, sweep_phase_name(phase));
        renameat(AT_FDCWD, log_path(runner, phase, path), runner->directory_fd, name);
    }
}

void sweep_runner_append_tail(const struct sweep_runner *runner, enum sweep_phase phase,
                              struct text *out)
{
    char path[PATH_MAX];
    process_append_log_tail(log_path(runner, phase, path), out);
}

/* ---- the setup and the check ----------------------------------------------------------------- */

static int run_script(struct sweep_runner *runner, enum sweep_phase phase, const char *script,
                      int log, struct error *error)
{
    char shell[] = "/bin/sh", option[] = "-c", *copy = memory_copy_text(script);
    char *arguments[] = {shell, option, copy, NULL};
    struct process process = {0};
    uint64_t start_ns = monotonic_now_ns();
    int code = process_start(
        &(struct process_setup){.arguments = arguments, .environment = environ, .log_fd = log},
        &process, error);
    free(copy);
    if (code < 0)
        return code;
    while (process_poll(&process) && !signals_count() &&
           monotonic_now_ns() - start_ns < runner->result->timeouts_ns[phase]) {
        runner->on_wait(runner->context, phase);
        poll(NULL, 0, POLL_MS);
    }
    runner->endings[phase] = (struct with_exit){.status = process.status,
                                                .timed_out = process.running,
                                                .duration_ns = monotonic_now_ns() - start_ns};
    process_end(&process, GRACE_NS);
    return 0;
}

static int run_setup(struct sweep_runner *runner, int log, struct error *error)
{
    const struct with_exit *ending = &runner->endings[SWEEP_SETUP];
    struct text text = {0};
    int code = run_script(runner, SWEEP_SETUP, runner->result->options->setup, log, error);
    if (code < 0 || sweep_has_succeeded(ending))
        return code;
    sweep_append_ending(runner->result, SWEEP_SETUP, ending, &text);
    error_set(error, -ECANCELED, "%s (see setup.log)", text_get(&text));
    text_clear(&text);
    sweep_runner_append_tail(runner, SWEEP_SETUP, &text);
    error_append_details(error, "%s", text_get(&text));
    text_free(&text);
    return -ECANCELED;
}

static int run_check(struct sweep_runner *runner, int log, struct error *error)
{
    char value[PATH_MAX];
    snprintf(value, sizeof(value), "%d", sweep_shell_status(&runner->endings[SWEEP_COMMAND]));
    setenv("SEVER_STATUS", value, 1);
    snprintf(value, sizeof(value), "%s/command.log", runner->directory);
    setenv("SEVER_OUTPUT", value, 1);
    int code = run_script(runner, SWEEP_CHECK, runner->result->options->check, log, error);
    unsetenv("SEVER_STATUS");
    unsetenv("SEVER_OUTPUT");
    return code;
}

/* ---- the command ----------------------------------------------------------------------------- */

/* The command gets a session of its own, so that its signals for its group do not end the sweep. */
static _Noreturn void observe(const struct sweep_runner *runner, pid_t parent, int output)
{
    const struct sweep_result *result = runner->result;
    struct sweep_shared *shared = runner->shared;
    const struct with_observer observer = {sweep_inject_prepare, sweep_inject_collect,
                                           &shared->injection, runner->inherited,
                                           result->timeouts_ns[SWEEP_COMMAND]};
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    setsid();
    signals_catch(false);
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == parent && input >= 0 && dup2(input, STDIN_FILENO) >= 0 &&
        dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0)
        shared->code =
            with_observe(result->plan, result->words, &observer, &shared->ending, &shared->error);
    _exit(0);
}

/* Returns false at the end of the output. */
static bool copy_output(int output, int log)
{
    char bytes[PIPE_BYTES];
    if (poll(&(struct pollfd){.fd = output, .events = POLLIN}, 1, POLL_MS) <= 0)
        return true;
    ssize_t length = read(output, bytes, sizeof(bytes));
    if (length > 0)
        log_file_append(log, bytes, (size_t)length);
    return length != 0;
}

/* The pipe closes when the command's last process is gone, unless another program was given it. */
static void await_observer(const struct sweep_runner *runner, pid_t child, int output, int log)
{
    uint64_t kill_ns = 0;
    bool is_open = true;
    while (waitpid(child, NULL, is_open ? WNOHANG : 0) != child) {
        is_open = copy_output(output, log);
        runner->on_wait(runner->context, SWEEP_COMMAND);
        if (signals_count() && !kill_ns) {
            kill(child, SIGTERM);
            kill_ns = monotonic_now_ns() + GRACE_NS;
        } else if (kill_ns && monotonic_now_ns() >= kill_ns) {
            kill(child, SIGKILL);
        }
    }
    for (uint64_t end_ns = monotonic_now_ns() + GRACE_NS; is_open && monotonic_now_ns() < end_ns;)
        is_open = copy_output(output, log);
}

static int run_command(struct sweep_runner *runner, int log, struct error *error)
{
    struct sweep_shared *shared = runner->shared;
    int output[2] = {-1, -1};
    shared->code =
        error_set(&shared->error, -ECHILD, "the process that supervised the command has died");
    pid_t parent = getpid(), child = pipe2(output, O_CLOEXEC) == 0 ? fork() : -1;
    if (child == 0)
        observe(runner, parent, output[1]);
    if (child < 0)
        error_set(&shared->error, -errno, "cannot start a process: %s", strerror(errno));
    kernel_close(&output[1]);
    if (child > 0)
        await_observer(runner, child, output[0], log);
    kernel_close(&output[0]);
    runner->endings[SWEEP_COMMAND] = shared->ending;
    if (shared->code < 0)
        *error = shared->error;
    return shared->code;
}

int sweep_runner_run(struct sweep_runner *runner, struct sweep_point point, enum sweep_aim aim,
                     struct error *error)
{
    const struct sweep_options *options = runner->result->options;
    int (*const phases[SWEEP_PHASES])(struct sweep_runner *, int, struct error *) = {
        options->setup ? run_setup : NULL, run_command, options->check ? run_check : NULL};
    char path[PATH_MAX];
    int code = 0;
    runner->shared->injection.point = point;
    runner->shared->injection.aim = aim;
    for (unsigned phase = 0; code == 0 && !signals_count() && phase < SWEEP_PHASES; phase++) {
        if (!phases[phase])
            continue;
        unlink(log_path(runner, phase, path));
        int log = log_file_open(path);
        if (log < 0)
            return error_set_at(error, -errno, runner->directory, "cannot create a log: %s",
                                strerror(errno));
        code = phases[phase](runner, log, error);
        close(log);
    }
    return signals_count() ? error_set(error, -EINTR, "the sweep was interrupted") : code;
}
