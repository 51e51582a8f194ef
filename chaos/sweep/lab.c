#include "chaos/sweep/lab.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/log_writer.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define GRACE_NS (2 * NS_PER_S) /* After a signal, a process has this long to clean up. */
enum { POLL_MS = 5 };

/* The command gets a session of its own, so that its signals for its group do not end the sweep. */
static bool prepare_child(pid_t parent, int output)
{
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    setsid();
    signals_catch(false);
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    return getppid() == parent && input >= 0 && dup2(input, STDIN_FILENO) >= 0 &&
           dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0;
}

int sweep_lab_start(struct sweep_lab *lab, const struct with_plan *plan, char *const *words,
                    const struct with_observer *observer, struct error *error)
{
    struct sweep_shared *shared = lab->shared;
    int output[2] = {-1, -1};
    shared->code =
        error_set(&shared->error, -ECHILD, "the process that supervised the command has died");
    pid_t parent = getpid(), child = pipe2(output, O_CLOEXEC) == 0 ? fork() : -1;
    if (child == 0) {
        if (prepare_child(parent, output[1]))
            shared->code = with_observe(plan, words, observer, &shared->ending, &shared->error);
        _exit(0);
    }
    int code =
        child < 0 ? error_set(error, -errno, "cannot start a process: %s", strerror(errno)) : 0;
    kernel_close(&output[1]);
    if (code < 0)
        kernel_close(&output[0]);
    lab->child = child < 0 ? 0 : child;
    lab->output = output[0];
    return code;
}

static void copy_output(struct sweep_lab *lab, int log, int timeout_ms)
{
    char bytes[LOG_WRITER_BYTES];
    if (poll(&(struct pollfd){.fd = lab->output, .events = POLLIN}, 1, timeout_ms) <= 0)
        return;
    ssize_t length = read(lab->output, bytes, sizeof(bytes));
    if (length > 0) {
        lab->writer = lab->writer ?: memory_allocate_zeroed(1, sizeof(*lab->writer));
        lab->writer->log_fd = log;
        log_writer_write(lab->writer, bytes, (size_t)length);
    }
    if (length == 0)
        kernel_close(&lab->output);
}

bool sweep_lab_poll(struct sweep_lab *lab, int log, int timeout_ms)
{
    copy_output(lab, log, timeout_ms);
    if (lab->child && waitpid(lab->child, NULL, lab->output < 0 ? 0 : WNOHANG) == lab->child)
        lab->child = 0;
    return lab->child != 0;
}

/* The pipe closes when the command's last process is gone, unless another program was given it. */
int sweep_lab_stop(struct sweep_lab *lab, int log, struct error *error)
{
    uint64_t kill_ns = monotonic_now_ns() + GRACE_NS;
    if (lab->child)
        kill(lab->child, SIGTERM);
    while (lab->child && sweep_lab_poll(lab, log, POLL_MS))
        if (monotonic_now_ns() >= kill_ns)
            kill(lab->child, SIGKILL);
    for (uint64_t end_ns = monotonic_now_ns() + GRACE_NS;
         lab->output >= 0 && monotonic_now_ns() < end_ns;)
        copy_output(lab, log, POLL_MS);
    kernel_close(&lab->output);
    if (lab->writer)
        log_writer_finish(lab->writer);
    free(lab->writer);
    lab->writer = NULL;
    if (lab->shared->code < 0)
        *error = lab->shared->error;
    return lab->shared->code;
}
