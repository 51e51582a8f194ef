/* Theory of operation. A permanently traced process cannot be debugged, fails under LeakSanitizer,
 * and pays for each signal. Most threads are therefore traced only during an exec. The filter
 * suspends each execve until the worker has attached. At the exec stop, the worker injects the
 * image (clock_inject.c) and detaches. It also interrupts the thread, so that there is a stop at
 * which to detach if the exec fails. A thread that is already in a debugger simply continues.
 *
 * Until the worker has received a call's notification, a signal interrupts the call. After a
 * handler without SA_RESTART it fails with EINTR, which no program expects from execve. The preload
 * library retries, and Go has no such handlers. Set-ID programs, and those that are neither dynamic
 * nor Go, are *kept*: they stay attached, with their threads and forks, until their next exec. Each
 * signal stops them before the kernel chooses between EINTR and a restart, and the worker chooses
 * for it. */
#include "proxy/clock/clock_worker.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/clock/access_calls.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_inject.h"
#include "proxy/clock/clock_machine.h"
#include "proxy/clock/clock_process.h"
#include "proxy/clock/sync_trap.h"

enum { THREAD_IDS = 1 << 22 }; /* the kernel's PID_MAX_LIMIT */
enum { PASSED_MAX = 256 };

/* A thread has these marks until its next stop. A visited thread is attached only for one call, and
 * a thread that stops without such a mark is a kept one. */
enum mark {
    MARK_VISITED = 1,
    MARK_WAITS = 2, /* It was interrupted so that its deadline can be converted. */
    MARK_STALE = 4, /* Its call had ended at the attach, so the ID may have been reused. */
};

enum {
    VISIT_OPTIONS = PTRACE_O_TRACEEXEC | PTRACE_O_TRACESYSGOOD,
    KEEP_OPTIONS = VISIT_OPTIONS | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK,
};

static bool attach(pid_t pid)
{
    return ptrace(PTRACE_SEIZE, pid, 0L, (long)VISIT_OPTIONS) == 0;
}

static bool is_attached(pid_t pid)
{
    siginfo_t ignored;
    return waitid(P_PID, (id_t)pid, &ignored, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

static bool interrupt(pid_t pid)
{
    return ptrace(PTRACE_INTERRUPT, pid, 0L, 0L) == 0;
}

/* ---- stops ----------------------------------------------------------------------------------- */

/* Returns the signal of a signal-delivery stop, or 0 for any other stop. */
static int signal_of(int status)
{
    return status >> 16 ? 0 : WSTOPSIG(status);
}

static void detach(pid_t pid, int status)
{
    ptrace(PTRACE_DETACH, pid, 0L, (long)signal_of(status));
}

/* Resumes a thread and stays attached. A thread in a group-stop remains stopped until SIGCONT. */
static void keep(pid_t pid, int status)
{
    bool paused = status >> 16 == PTRACE_EVENT_STOP && WSTOPSIG(status) != SIGTRAP;
    ptrace(paused ? PTRACE_LISTEN : PTRACE_CONT, pid, 0L, (long)signal_of(status));
}

/* Handles the exec stop, and returns whether the thread is kept. A kept thread stops once more, and
 * reports a SIGSTOP that arrived meanwhile. */
static bool start_program(struct clock_worker *self, pid_t pid)
{
    unsigned long former_id = 0; /* A thread that calls exec takes over the main thread's ID. */
    ptrace(PTRACE_GETEVENTMSG, pid, 0L, &former_id);
    self->marks[former_id % THREAD_IDS] = 0;

    struct clock_program program = clock_process_program(pid);
    struct image_config *config = &self->config;
    for (unsigned i = 0; self->watcher && i < PASSED_MAX; i++) { /* The latest comes last. */
        const struct clock_passed_call *passed =
            &self->passed[(self->passed_count + i) % PASSED_MAX];
        if (passed->call.pid == former_id)
            memcpy(config->page, passed->path, sizeof(config->page));
    }
    config->linked_entry = program.entry;
    config->moves = program.is_static && program.is_movable && !program.is_go;
    config->is_dynamic = !program.is_static;
    config->names_library = clock_process_names_library(pid);
    config->shifts_without = self->forced || program.is_go;
    if (program.entry && !program.is_set_id)
        clock_inject_image(pid, config);
    return (program.is_static || program.is_set_id) && !program.is_go &&
           ptrace(PTRACE_SETOPTIONS, pid, 0L, (long)KEEP_OPTIONS) == 0 && interrupt(pid);
}

/* A crashing process is detached: its handler may call a debugger, and a traced PID 1 would not
 * die. */
static bool is_crash(int number)
{
    return number == SIGSEGV || number == SIGBUS || number == SIGILL || number == SIGFPE;
}

/* Handles a stop, and returns whether the thread stays attached. */
static bool handle_stop(struct clock_worker *self, pid_t pid, int status, unsigned marks)
{
    if (status >> 16 == PTRACE_EVENT_EXEC)
        return start_program(self, pid);
    if (signal_of(status))
        clock_inject_restart(pid, signal_of(status));
    else if (marks & MARK_WAITS)
        clock_inject_wait(pid);
    return !(marks & MARK_VISITED) && !is_crash(signal_of(status));
}

static void take_stops(struct clock_worker *self)
{
    struct signalfd_siginfo ignored;
    int status;
    (void)!read(self->signals, &ignored, sizeof(ignored));
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG | __WALL | __WNOTHREAD)) > 0;) {
        unsigned marks = self->marks[pid];
        self->marks[pid] = 0;
        if (!WIFSTOPPED(status))
            continue;
        if (!(marks & MARK_STALE) && handle_stop(self, pid, status, marks))
            keep(pid, status);
        else
            detach(pid, status);
    }
}

/* ---- calls ----------------------------------------------------------------------------------- */

/* Lets the reported call continue, or makes it fail if `code` is not 0. */
static void respond(const struct clock_worker *self, int code)
{
    struct seccomp_notif_resp response = {
        .id = self->call->id,
        .error = code,
        .flags = code ? 0 : (uint32_t)SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(self->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static bool is_visited(const void *context, pid_t thread)
{
    const struct clock_worker *self = context;
    return self->marks[thread] & (MARK_VISITED | MARK_STALE) && is_attached(thread);
}

/* Attaches to a thread for one call. Only one thread of a process is visited at a time, to avoid a
 * deadlock: attaching waits for an exec in that process, and the exec waits for this worker to reap
 * the other threads. */
static bool visit(struct clock_worker *self, pid_t pid)
{
    if (is_attached(pid))
        return false;
    while (clock_process_has_thread(pid, is_visited, self)) {
        poll(&(struct pollfd){.fd = self->signals, .events = POLLIN}, 1, -1);
        take_stops(self);
    }
    if (!attach(pid))
        return false;
    bool gone = ioctl(self->listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &self->call->id) != 0;
    self->marks[pid] = gone ? MARK_STALE : MARK_VISITED;
    return true;
}

static void take_wait(struct clock_worker *self, pid_t pid)
{
    bool stops =
        clock_inject_converts(pid) && (is_attached(pid) || visit(self, pid)) && interrupt(pid);
    if (stops)
        self->marks[pid] |= MARK_WAITS;
    respond(self, stops ? -CLOCK_INJECT_RESTART : 0);
}

/* Handles a reported exec. Interrupting the thread after the response can disturb the call that
 * follows a failed exec. Interrupting it before the response aborts the exec itself, unless the
 * kernel defers signals during that call (clock_filter_holds_calls). */
static void take_exec(struct clock_worker *self, pid_t pid)
{
    bool visited = MACHINE_ARCHITECTURE != 0 && visit(self, pid), held = clock_filter_holds_calls();
    if (visited && held)
        interrupt(pid);
    respond(self, 0);
    if (visited && !held)
        interrupt(pid);
}

static void take_access(const struct clock_worker *self)
{
    struct access found[ACCESS_CALLS_MAX];
    size_t count = self->table->is_watched ? access_calls_read(self->call, found) : 0;
    for (size_t i = 0; i < count; i++)
        access_publish(self->table, &found[i]);
    respond(self, 0);
}

/* SECCOMP_ADDFD_FLAG_SEND would do this in one step, but needs Linux 5.14. */
static void send_table(const struct clock_worker *self)
{
    struct seccomp_notif_addfd add = {
        .id = self->call->id, .srcfd = (unsigned)self->table_fd, .newfd_flags = O_CLOEXEC};
    int fd = ioctl(self->listener, SECCOMP_IOCTL_NOTIF_ADDFD, &add);
    struct seccomp_notif_resp response = {.id = add.id, .val = fd, .error = fd < 0 ? -EBADF : 0};
    ioctl(self->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void receive_passed_call(struct clock_worker *self)
{
    struct clock_passed_call *passed = &self->passed[self->passed_count % PASSED_MAX];
    if (recv(self->watcher, passed, sizeof(*passed), 0) != sizeof(*passed))
        _exit(0);
    *self->call = passed->call;
    self->disk = passed->path;
    self->passed_count +=
        passed->call.data.nr == SYS_execve || passed->call.data.nr == SYS_execveat;
}

static void take_call(struct clock_worker *self)
{
    memset(self->call, 0, sizeof(*self->call));
    if (self->watcher)
        receive_passed_call(self);
    else if (ioctl(self->listener, SECCOMP_IOCTL_NOTIF_RECV, self->call))
        return;
    if (self->call->data.nr == SYS_sync || self->call->data.nr == SYS_syncfs)
        sync_trap_respond(self->listener, self->call, self->disk);
    else if (clock_filter_is_wait(self->call->data.nr))
        take_wait(self, (pid_t)self->call->pid);
    else if (clock_filter_is_access(self->call->data.nr))
        take_access(self);
    else if (self->call->data.nr == SYS_listen)
        send_table(self);
    else
        take_exec(self, (pid_t)self->call->pid);
}

/* ---- setup and main loop ---- */

bool clock_worker_prepare(struct clock_worker *self)
{
    const int permissions = PROT_READ | PROT_WRITE;
    sigset_t child;
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    self->signals = signalfd(-1, &child, SFD_NONBLOCK);
    self->call = mmap(NULL, sizeof(*self->call), permissions, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    self->marks = mmap(NULL, THREAD_IDS, permissions, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (self->watcher)
        self->passed = mmap(NULL, PASSED_MAX * sizeof(*self->passed), permissions,
                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (self->table_fd)
        self->table = mmap(NULL, sizeof(*self->table), permissions, MAP_SHARED, self->table_fd, 0);
    return self->signals >= 0 && self->table != MAP_FAILED && self->passed != MAP_FAILED &&
           self->call != MAP_FAILED && self->marks != MAP_FAILED;
}

int clock_worker_try(pid_t pid)
{
    int status;
    if (!attach(pid) || !interrupt(pid) || waitpid(pid, &status, __WALL) != pid)
        return -errno;
    detach(pid, status);
    return 0;
}

void clock_worker_run(struct clock_worker *self)
{
    struct pollfd events[] = {{.fd = self->watcher ?: self->listener, .events = POLLIN},
                              {.fd = self->signals, .events = POLLIN}};
    /* A thread of the node is blocked whenever there is work, so use real-time priority if
     * allowed. */
    sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
    respond(self, 0); /* Complete the call that the previous worker had read when it was killed. */
    while (!(events[0].revents & POLLHUP)) {
        if (poll(events, 2, -1) <= 0)
            continue;
        if (events[0].revents & POLLIN)
            take_call(self);
        if (events[1].revents)
            take_stops(self);
    }
}
