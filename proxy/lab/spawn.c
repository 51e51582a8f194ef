/* Starts and ends the supervisor. It is this same program, so nothing else has to be installed, and
 * it is started with exec, so it inherits none of this process's memory or threads. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/lab/internal.h"
#include "proxy/lab/message.h"

enum { END_MS = 10000, DESCRIPTORS_ABOVE = 10 };

/* Creates descriptors whose numbers are above those that they get in the supervisor. */
[[nodiscard]]
static int pair_above(int pair[2])
{
    int low[2];
    int result = message_pair(low);
    if (result)
        return result;
    for (int i = 0; i < 2; i++) {
        pair[i] = fcntl(low[i], F_DUPFD_CLOEXEC, DESCRIPTORS_ABOVE);
        if (pair[i] < 0)
            result = -errno;
    }
    message_close_fds(low, 2);
    if (result)
        message_close_fds(pair, 2);
    return result;
}

[[nodiscard]]
static int execute(int control, int notes, pid_t *pid)
{
    static char program[] = SUPERVISOR_PROGRAM;
    char *arguments[] = {program, NULL};
    posix_spawn_file_actions_t actions;
    if (posix_spawn_file_actions_init(&actions))
        return -ENOMEM;
    int result = posix_spawn_file_actions_adddup2(&actions, control, SUPERVISOR_CONTROL_FD);
    if (result == 0)
        result = posix_spawn_file_actions_adddup2(&actions, notes, SUPERVISOR_NOTES_FD);
    if (result == 0)
        result = posix_spawn(pid, "/proc/self/exe", &actions, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    return -result;
}

int lab_supervisor_spawn(struct lab_supervisor *supervisor, struct error *error)
{
    int control[2] = {-1, -1}, notes[2] = {-1, -1};
    *supervisor = (struct lab_supervisor){.pidfd = -1, .control = -1, .notes = -1};
    int result = pair_above(control);
    if (result == 0)
        result = pair_above(notes);
    if (result == 0)
        result = execute(control[1], notes[1], &supervisor->pid);
    if (result == 0) {
        supervisor->pidfd = kernel_open_process(supervisor->pid);
        supervisor->control = control[0];
        supervisor->notes = notes[0];
        control[0] = notes[0] = -1;
        if (supervisor->pidfd < 0) {
            result = -errno;
            lab_supervisor_end(supervisor);
        }
    }
    message_close_fds(control, 2);
    message_close_fds(notes, 2);
    if (result)
        return error_set(error, result, "cannot start the lab's supervisor: %s%s",
                         strerror(-result),
                         kernel_lacks(-result) ? " (it needs pidfd_open: Linux 5.3 or newer and, "
                                                 "in a container, a seccomp profile that allows it)"
                                               : "");
    return 0;
}

bool lab_supervisor_is_stopped(const struct lab_supervisor *supervisor)
{
    char path[64], text[256];
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)supervisor->pid);
    kernel_file_read(path, text, sizeof(text));
    const char *state = strrchr(text, ')'); /* The state follows the program's name. */
    return state && (strncmp(state, ") T", 3) == 0 || strncmp(state, ") t", 3) == 0);
}

static void await_end(int pidfd)
{
    struct pollfd poll_fd = {.fd = pidfd, .events = POLLIN};
    uint64_t end_ns = monotonic_now_ns() + END_MS * NS_PER_MS, now_ns;
    while (pidfd >= 0 && (now_ns = monotonic_now_ns()) < end_ns)
        if (poll(&poll_fd, 1, (int)((end_ns - now_ns) / NS_PER_MS) + 1) >= 0 || errno != EINTR)
            return;
}

void lab_supervisor_end(struct lab_supervisor *supervisor)
{
    if (supervisor->control >= 0)
        /* This signals EOF even if another process has a copy of the socket. */
        shutdown(supervisor->control, SHUT_RDWR);
    message_close_fds(&supervisor->control, 1);
    message_close_fds(&supervisor->notes, 1);
    if (supervisor->pid <= 0)
        return;
    if (!lab_supervisor_is_stopped(supervisor))
        await_end(supervisor->pidfd);
    /* This is safe after an exit, because the PID is not reused before waitpid. */
    kill(supervisor->pid, SIGKILL);
    while (waitpid(supervisor->pid, NULL, 0) < 0 && errno == EINTR)
        ;
    message_close_fds(&supervisor->pidfd, 1);
    supervisor->pid = 0;
}
