/* A guard process stands between this process and the command. The guard is a subreaper, so every
 * descendant of the command stays below it. It kills them all when the command exits or this
 * process dies, even by SIGKILL. It blocks all signals, and passes on only those that are
 * requested (signals.h). */
#include "chaos/with/command.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "chaos/with/plan.h"
#include "chaos/with/signals.h"
#include "chaos/with/ssh.h"
#include "ctl/lib/clock_environment.h"
#include "proxy/base/array.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/wire/lab_entry.h"

#define KILL_TIMEOUT_NS (5 * NS_PER_S)
enum { CANNOT_RUN = 2, NOT_EXECUTABLE = 126, NOT_FOUND = 127, BY_SIGNAL = 128 };

static const int forwarded[] = {SIGINT,  SIGQUIT, SIGTERM, SIGHUP,
                                SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH};

struct with_descriptors with_command_list_descriptors(void)
{
    struct with_descriptors list = {0};
    DIR *directory = opendir("/proc/self/fd");
    if (!directory)
        return list;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        int fd = (int)strtol(entry->d_name, NULL, 10);
        if (entry->d_name[0] != '.' && fd != dirfd(directory))
            ARRAY_APPEND(list.items, list.count, fd);
    }
    closedir(directory);
    return list;
}

/* Libraries such as libcurl open descriptors that would survive execve. */
static void keep_only(const struct with_descriptors *inherited)
{
    (void)kernel_close_from_at_exec(STDERR_FILENO + 1);
    for (size_t i = 0; i < inherited->count; i++)
        fcntl(inherited->items[i], F_SETFD, 0);
}

static void enter_node(const struct with_command *command, pid_t node)
{
    struct error error = {0};
    struct with_ssh_files files = with_ssh_find_files();
    if (lab_entry_join(node, &error) < 0 || lab_entry_use_network(node, &error) < 0 ||
        (command->has_dns_faults && inherit_bypass_resolvers(&error) < 0)) {
        dprintf(STDERR_FILENO, "sever: %s\n", error.message);
        _exit(CANNOT_RUN);
    }
    with_ssh_cover_files(&files);
}

static _Noreturn void execute(const struct with_command *command, char **arguments, pid_t node,
                              pid_t guard, const sigset_t *mask)
{
    if (node)
        enter_node(command, node);
    int code = command->is_traced ? clock_tracer_join(command->tracer[0], true) : 0;
    if (code < 0) {
        dprintf(STDERR_FILENO,
                "sever: can't replace the vDSO of %s (%s): try " CLOCK_MEANS_ENVIRONMENT
                "=library\n",
                arguments[0], strerror(-code));
        _exit(CANNOT_RUN);
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guard)
        _exit(CANNOT_RUN);
    keep_only(&command->inherited);
    sigprocmask(SIG_SETMASK, mask, NULL);
    execvp(arguments[0], arguments);
    code = errno;
    dprintf(STDERR_FILENO, "sever: can't run %s: %s\n", arguments[0], strerror(code));
    _exit(code == ENOENT ? NOT_FOUND : NOT_EXECUTABLE);
}

/* Returns the command's wait status, or anything if the parent has died. */
static int supervise(pid_t command, pid_t parent, const sigset_t *all)
{
    while (getppid() == parent) {
        siginfo_t info;
        int status;
        for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
            if (pid == command)
                return status;
        if (sigwaitinfo(all, &info) != SIGRTMIN || info.si_code != SI_QUEUE)
            continue;
        /* A command that has left the group has missed the group's signal. */
        if (info.si_value.sival_int > 0 || getpgid(command) != getpgid(parent))
            kill(command, abs(info.si_value.sival_int));
    }
    return 0;
}

/* The group may have received signals before the command's process existed. */
static void forward_pending(pid_t command)
{
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < sizeof(forwarded) / sizeof(forwarded[0]); i++)
        if (sigismember(&pending, forwarded[i]))
            kill(command, forwarded[i]);
}

/* The guard leaves the process group, so that it survives a SIGKILL for the whole group. The
 * command stays in the group, and starts only when the guard has closed the pipe `left`. */
static _Noreturn void guard(const struct with_command *command, char **arguments, pid_t node,
                            pid_t parent, const sigset_t *mask, int report)
{
    sigset_t all;
    pid_t self = getpid();
    int status = W_EXITCODE(CANNOT_RUN, 0), left[2] = {-1, -1};
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, SIGCHLD);
    pid_t child = pipe2(left, O_CLOEXEC) == 0 ? fork() : -1;
    if (child == 0) {
        kernel_close(&left[1]);
        if (read(left[0], &(char){0}, 1) != 0)
            _exit(CANNOT_RUN);
        execute(command, arguments, node, self, mask);
    }
    if (child < 0)
        dprintf(STDERR_FILENO, "sever: can't start a process: %s\n", strerror(errno));
    setpgid(0, 0);
    if (child > 0)
        forward_pending(child);
    kernel_close(&left[0]);
    kernel_close(&left[1]);
    if (child > 0)
        status = supervise(child, parent, &all);
    proc_kill_children(KILL_TIMEOUT_NS);
    _exit(write(report, &status, sizeof(status)) < 0);
}

/* A test suite starts other programs, so it joins the tracer whenever the machine allows one. */
int with_command_prepare_clock(struct with_command *command, struct wire_client *client,
                               const char *program, struct error *error)
{
    struct session session = {.client = client};
    struct clock_launch launch = {.tracer = -1};
    json_t *clock = NULL;
    command->is_traced = clock_tracer_try(&(struct error){0}) == 0;
    bool failed = clock_environment_find(&session, WITH_APP, &clock) ||
                  clock_environment_prepare(&session, clock, program, false, false, &launch);
    json_decref(clock);
    kernel_close(&launch.tracer); /* This process is the tracer, because Yama needs an ancestor. */
    if (!failed)
        return 0;
    return error_set_at(
        error, -ENOEXEC, "--clock", "%.400s%s", session.error.message,
        session.error.code == -ENOEXEC ? "; run another program, or remove this option" : "");
}

int with_command_start(struct with_command *command, char **arguments, pid_t node,
                       struct error *error)
{
    sigset_t blocked, before;
    int report[2] = {-1, -1};
    pid_t parent = getpid();
    sigemptyset(&blocked);
    for (size_t i = 0; i < sizeof(forwarded) / sizeof(forwarded[0]); i++)
        sigaddset(&blocked, forwarded[i]);
    command->guard = -1;
    command->signals = signalfd(-1, &blocked, SFD_CLOEXEC);
    sigaddset(&blocked, SIGPIPE);
    sigaddset(&blocked, SIGRTMIN);
    sigprocmask(SIG_BLOCK, &blocked, &before);
    if (command->signals >= 0 && pipe2(report, O_CLOEXEC) == 0 &&
        (!command->is_traced || clock_tracer_open_channel(command->tracer) == 0))
        command->guard = fork();
    if (command->guard == 0)
        guard(command, arguments, node, parent, &before, report[1]);
    int code = command->guard < 0 ? -errno : 0;
    kernel_close(&report[1]);
    command->report = report[0];
    if (code == 0) {
        command->witness = with_signals_start_witness(command->guard);
        if (command->is_traced) {
            close(command->tracer[0]);
            clock_tracer_start_thread(command->tracer[1]);
        }
        return 0;
    }
    kernel_close(&command->report);
    kernel_close(&command->signals);
    return error_set(error, code, "can't start a process: %s", strerror(-code));
}

void with_command_signal(const struct with_command *command, int number)
{
    if (!command->has_ended)
        with_signals_request(command->guard, number);
}

/* If somebody has killed the guard, the command has died with it. */
static void collect(struct with_command *command)
{
    if (read(command->report, &command->status, sizeof(command->status)) <= 0)
        command->status = W_EXITCODE(0, SIGKILL);
    if (command->witness > 0 && kill(command->witness, SIGKILL) == 0)
        waitpid(command->witness, NULL, 0);
    waitpid(command->guard, NULL, 0);
    kernel_close(&command->report);
    kernel_close(&command->signals);
    command->has_ended = true;
}

static void forward_signal(const struct with_command *command)
{
    struct signalfd_siginfo info;
    if (read(command->signals, &info, sizeof(info)) == sizeof(info))
        with_signals_request(command->witness > 0 ? command->witness : command->guard,
                             (int)info.ssi_signo);
}

bool with_command_wait(struct with_command *command, uint64_t until_ns)
{
    while (!command->has_ended) {
        uint64_t now_ns = monotonic_now_ns(), left_ns = until_ns > now_ns ? until_ns - now_ns : 0;
        struct timespec timeout = {(time_t)(left_ns / NS_PER_S), (long)(left_ns % NS_PER_S)};
        struct pollfd polled[] = {{.fd = command->report, .events = POLLIN},
                                  {.fd = command->signals, .events = POLLIN}};
        if (ppoll(polled, 2, &timeout, NULL) == 0)
            break;
        if (polled[1].revents)
            forward_signal(command);
        if (polled[0].revents)
            collect(command);
    }
    return command->has_ended;
}

int with_command_pass_on(int status)
{
    sigset_t one;
    if (!WIFSIGNALED(status))
        return WEXITSTATUS(status);
    sigemptyset(&one);
    sigaddset(&one, WTERMSIG(status));
    prctl(PR_SET_DUMPABLE, 0); /* Only the command's own core dump is of interest. */
    sigaction(WTERMSIG(status), &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    sigprocmask(SIG_UNBLOCK, &one, NULL);
    raise(WTERMSIG(status));
    return BY_SIGNAL + WTERMSIG(status);
}
