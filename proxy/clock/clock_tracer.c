/* Theory of operation. A seccomp filter (clock_filter.c) suspends each execve in the node until the
 * tracer's worker (clock_worker.c) has handled it.
 *
 * execve fails with ENOSYS if nobody listens to the filter. The tracer is therefore two processes
 * in their own session, which ignore all signals except SIGKILL and SIGSTOP: a worker, and a parent
 * that replaces it. Either may be killed. Both are forks that allocate nothing.
 *
 * A process joins over a socket pair, on which the kernel gives each side the other's PID:
 * 1. The tracer sends a greeting.
 * 2. The process allows the tracer to attach (Yama), and returns the greeting.
 * 3. The tracer attaches once as a test, and reports the result.
 * 4. The process sends the filter's descriptor.
 *
 * CLOCKS.md omits these rare limits. If neither the library nor the tracer has reached a program,
 * as in a chroot, a signal can make exec or a static program's timer call fail with EINTR. Before
 * Linux 5.19, the first wait after a failed exec can fail in the same way. If severctl exec runs
 * inside another node, a program started with env -i uses the outer node's clock. A program that
 * finds the original vDSO through /proc/self/auxv reads the true time. Waits through dlmopen or a
 * dlopen handle of libc are not converted, and an LD_PRELOAD of about 4,000 bytes leaves no room
 * for the library. */
#include "proxy/clock/clock_tracer.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_machine.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/clock_process.h"
#include "proxy/clock/clock_worker.h"

#define TRACER_NAME "sever-clock"

static bool is_chosen(const char *means)
{
    const char *chosen = getenv(CLOCK_MEANS_ENVIRONMENT);
    return chosen && strcmp(chosen, means) == 0;
}

bool clock_tracer_is_forced(void)
{
    return is_chosen("vdso");
}

/* Forks without taking libc's locks. If exit_signal is 0, wait() ignores the child. */
static pid_t fork_with(long exit_signal)
{
    return (pid_t)syscall(SYS_clone, exit_signal, NULL, NULL, NULL, NULL);
}

/* ---- messages -------------------------------------------------------------------------------- */

struct message {
    int code;     /* -EPIPE if the peer has closed the socket */
    pid_t sender; /* 0 if the sender is outside this PID namespace */
    int fd;       /* the received descriptor, or -1 */
};

[[nodiscard]]
static int send_message(int channel, int code, int fd)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = {0};
    struct iovec part = {&code, sizeof(code)};
    struct msghdr header = {.msg_iov = &part,
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = fd < 0 ? 0 : sizeof(control)};
    struct cmsghdr *rights_header = CMSG_FIRSTHDR(&header);
    if (rights_header) {
        *rights_header = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(rights_header), &fd, sizeof(fd));
    }
    return sendmsg(channel, &header, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static struct message receive_message(int channel)
{
    _Alignas(
        struct cmsghdr) char control[CMSG_SPACE(sizeof(struct ucred)) + CMSG_SPACE(sizeof(int))];
    struct message message = {.code = -EPIPE, .fd = -1};
    struct iovec part = {&message.code, sizeof(message.code)};
    struct msghdr header = {.msg_iov = &part,
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = sizeof(control)};
    if (TEMP_FAILURE_RETRY(recvmsg(channel, &header, MSG_CMSG_CLOEXEC)) <= 0)
        return message;
    for (struct cmsghdr *at = CMSG_FIRSTHDR(&header); at; at = CMSG_NXTHDR(&header, at))
        memcpy(at->cmsg_type == SCM_RIGHTS ? &message.fd : &message.sender, CMSG_DATA(at),
               sizeof(int)); /* The PID is the first member of struct ucred. */
    return message;
}

/* ---- the worker's parent --------------------------------------------------------------------- */

/* Renames this process, so that a search for the program's command line does not find its
 * tracer. */
static void take_name(void)
{
    char part[512];
    size_t length = 0;
    int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    for (ssize_t got; fd >= 0 && (got = read(fd, part, sizeof(part))) > 0;)
        length += (size_t)got;
    if (fd >= 0)
        close(fd);
    memset(program_invocation_name, 0, length);
    snprintf(program_invocation_name, length, TRACER_NAME);
    syscall(SYS_prctl, PR_SET_NAME, TRACER_NAME); /* A sanitizer's prctl can block after a fork. */
}

/* Performs the tracer's side of the handshake. Returns the filter's descriptor, or -1. */
[[nodiscard]]
static int await_joiner(int channel, bool has_clock, bool has_duties)
{
    (void)send_message(channel, 0, -1);
    struct message hello = receive_message(channel);
    int code = hello.code ? hello.code : has_clock ? clock_worker_try(hello.sender) : -ECANCELED;
    return send_message(channel, code, -1) || (code && !has_duties) ? -1
                                                                    : receive_message(channel).fd;
}

struct duties {
    const char *page, *disk;
    int watcher, table; /* At most one of these descriptors is not 0. */
};

/* Runs the tracer. The channel must be descriptor 0, and only that of the duties may follow it. */
static _Noreturn void trace(struct duties duties)
{
    const char *page = duties.page;
    int watcher = duties.watcher;
    struct clock_worker worker = {.forced = clock_tracer_is_forced(),
                                  .disk = duties.disk,
                                  .table_fd = duties.table,
                                  .watcher = watcher};
    struct image_config *config = &worker.config;
    /* Copy the path first, because it may be in the command line that take_name erases. */
    if (page)
        snprintf(config->page, sizeof(config->page), "%s", page);
    clock_program_find_library(config->library, sizeof(config->library));
    take_name();
    worker.listener = clock_worker_prepare(&worker)
                          ? await_joiner(STDIN_FILENO, page != NULL, duties.disk || duties.table)
                          : -1;
    if (watcher && worker.listener >= 0)
        (void)send_message(watcher, 0, worker.listener);
    while (worker.listener >= 0) {
        int status;
        pid_t child = fork_with(SIGCHLD);
        if (child <= 0) /* If the fork fails, the parent does the work itself. */
            clock_worker_run(&worker);
        if (child <= 0 || waitpid(child, &status, 0) != child || status == 0)
            break;
    }
    _exit(0);
}

/* ---- the launcher's side --------------------------------------------------------------------- */

static _Noreturn void detach_tracer(int channel, struct duties duties, bool stays_child)
{
    int *kept = duties.watcher ? &duties.watcher : &duties.table;
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    if (setsid() > 0 && chdir("/") == 0 && dup2(channel, STDIN_FILENO) == STDIN_FILENO &&
        (!*kept || (*kept = dup2(*kept, STDOUT_FILENO)) > 0) && kernel_close_from(*kept + 1) == 0 &&
        (stays_child || fork() == 0))
        trace(duties);
    _exit(0);
}

int clock_tracer_open_channel(int ends[2])
{
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
        return -errno;
    for (int i = 0; i < 2; i++)
        setsockopt(ends[i], SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int));
    return 0;
}

/* Forks hold copies of the descriptor, so closing it would not wake a process that is joining. */
static void end_channel(int channel)
{
    shutdown(channel, SHUT_RDWR);
    close(channel);
}

static void *trace_in_thread(void *context)
{
    int channel = (int)(intptr_t)context;
    struct clock_worker worker = {.forced = clock_tracer_is_forced()};
    struct image_config *config = &worker.config;
    snprintf(config->page, sizeof(config->page), "%s", getenv(CLOCK_PAGE_ENVIRONMENT) ?: "");
    clock_program_find_library(config->library, sizeof(config->library));
    worker.listener = clock_worker_prepare(&worker) ? await_joiner(channel, true, false) : -1;
    end_channel(channel);
    if (worker.listener >= 0)
        clock_worker_run(&worker);
    return NULL;
}

void clock_tracer_start_thread(int channel)
{
    pthread_t thread;
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    pthread_sigmask(SIG_BLOCK, &child, NULL);
    if (pthread_create(&thread, NULL, trace_in_thread, (void *)(intptr_t)channel) == 0)
        pthread_detach(thread);
    else
        end_channel(channel);
}

[[nodiscard]]
static int start(struct duties duties)
{
    int ends[2];
    if (is_chosen("library"))
        duties.page = NULL;
    if (!duties.page && !duties.disk && !duties.table)
        return -ECANCELED;
    int code = clock_tracer_open_channel(ends);
    if (code < 0)
        return code;
    /* Process 1 would adopt an orphan, and a program that waits for all its children would hang. */
    bool stays_child = getpid() == 1;
    pid_t child = stays_child ? fork_with(0) : fork();
    if (child == 0)
        detach_tracer(ends[1], duties, stays_child);
    close(ends[1]);
    if (child > 0 && !stays_child) /* If the fork has failed, the join will report an error. */
        (void)TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
    return ends[0];
}

/* With an empty page, a program gets the library and the protection from EINTR, but no vDSO. */
int clock_tracer_start_for_node(const char *page, const char *disk, int table)
{
    return start((struct duties){.page = page ?: table ? "" : NULL, .disk = disk, .table = table});
}

int clock_tracer_start_watched(int watcher)
{
    return start((struct duties){.page = "", .disk = "", .watcher = watcher});
}

int clock_tracer_start(const char *page)
{
    return start((struct duties){.page = page});
}

/* Returns whether this process has the replacement vDSO. If so, a tracer already exists, and the
 * image finds its page in the environment. */
static bool has_image(void)
{
    struct clock_maps maps;
    return clock_process_read_maps(getpid(), &maps) == 0 && maps.image;
}

[[nodiscard]]
static int install_filter(unsigned parts, bool insist)
{
    int listener = clock_filter_install(CLOCK_FILTER_CLOCK | parts);
    if (listener == -EACCES && insist && prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0)
        listener = clock_filter_install(CLOCK_FILTER_CLOCK | parts);
    return listener;
}

/* Returns 0 if the tracer can attach to this process, and -errno otherwise. */
[[nodiscard]]
static int greet(int tracer)
{
    pid_t pid = receive_message(tracer).sender;
    if (pid > 0)
        prctl(PR_SET_PTRACER, (long)pid, 0L, 0L, 0L);
    int code = send_message(tracer, 0, -1);
    return code ? code : receive_message(tracer).code;
}

[[nodiscard]]
static int hand_over(int tracer, int listener)
{
    int code = send_message(tracer, 0, listener);
    if (listener < 0)
        return listener;
    close(listener);
    return code;
}

int clock_tracer_join(int tracer, bool insist)
{
    if (tracer < 0 || has_image())
        return tracer < 0 ? tracer : 0;
    int code = greet(tracer);
    return code ? code : hand_over(tracer, install_filter(0, insist || clock_tracer_is_forced()));
}

[[nodiscard]]
static int join_with(int tracer, unsigned parts, bool insist)
{
    if (tracer < 0)
        return tracer;
    int listener = greet(tracer) ? -1 : install_filter(parts, insist);
    return hand_over(tracer, listener < 0 ? clock_filter_install(parts) : listener);
}

int clock_tracer_join_for_node(int tracer, unsigned duties, bool insist)
{
    return duties ? join_with(tracer, duties, insist || clock_tracer_is_forced())
                  : clock_tracer_join(tracer, insist);
}

int clock_tracer_join_watched(int tracer, unsigned more_parts)
{
    return join_with(tracer, CLOCK_FILTER_SYNC | CLOCK_FILTER_SERVERS | more_parts, false);
}

/* The test runs in a child, because a seccomp profile may kill the caller. The exit code identifies
 * the failure. */
int clock_tracer_try(struct error *error)
{
    enum { NO_PTRACE = 255 };
    int status = 0;
    if (is_chosen("library"))
        return error_set(error, -ECANCELED, CLOCK_MEANS_ENVIRONMENT " is set to library");
    if (!MACHINE_ARCHITECTURE)
        return error_set(error, -ENOSYS, "it needs an x86-64 machine");
    if (has_image())
        return 0;
    pid_t child = fork();
    if (child == 0) {
        sigset_t all;
        sigfillset(&all);
        sigprocmask(SIG_SETMASK, &all, NULL);
        int listener = install_filter(0, true);
        _exit(listener < 0 ? -listener : ptrace(PTRACE_TRACEME, 0, 0L, 0L) ? NO_PTRACE : 0);
    }
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
        return error_set(error, -errno, "cannot test it: %s", strerror(errno));
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : NO_PTRACE;
    if (code == NO_PTRACE)
        return error_set(error, -EPERM, "ptrace is not allowed");
    if (code == ENOSYS)
        return error_set(error, -code, "it needs the seccomp features of Linux 5.9");
    return code ? error_set(error, -code, "cannot install a seccomp filter: %s", strerror(code))
                : 0;
}
