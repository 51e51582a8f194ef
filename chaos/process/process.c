/* Theory of operation. No process may outlive the run, however sever exits. Everything that a node
 * starts belongs to it, even after it leaves its group, session and parent. Each process therefore
 * has a reaper:
 *
 *     sever -> reaper -> process -> its descendants
 *
 * The reaper is a fork of sever that never calls exec. It is a subreaper, so orphans become its
 * children and all descendants stay below it. It copies the process's output from a pipe to a log
 * of bounded size (log_writer.h), and it handles these signals:
 *
 *   SIGTERM  is forwarded to the process. If it cleans up, this also stands for the death of sever.
 *   SIGALRM  kills all descendants, once the time for that cleanup is over.
 *   SIGUSR1  kills all descendants. It comes from process_kill, or from the kernel when sever dies,
 *            even by kill -9.
 *   SIGCHLD  reaps a child. Once the process has exited, the other descendants are killed. A
 *            policy (workers.h) can delay that, or leave it to sever.
 *
 * The reaper exits when it has no descendants, so waiting for it waits for all of them. SIGKILL
 * cannot end the init of a PID namespace while a stopped outside parent has yet to reap a process
 * in it (`severctl lab exec` after Ctrl-Z). After half a minute the reaper leaves that init to the
 * kernel, which ends it when the parent continues.
 *
 * For a lab node, the reaper stays outside, where it sees all processes:
 *
 *     reaper -> entrant, which enters the node's namespaces -> process, in its PID namespace
 *
 * The entrant makes the process a child of the reaper (CLONE_PARENT) and exits, so no parent stands
 * between the two. Orphans in the node become children of the node init, which runs nothing else.
 * Its descendants therefore count like those of the reaper, and the kernel kills them all when it
 * exits.
 *
 * An image's entry point is PID 1 of a namespace inside the node's. Only a process in the node can
 * create that, so a second entrant follows the first.
 *
 * The tracer that gives a node its clock is not below the reaper. It is not paused with the node,
 * and exits by itself afterwards.
 *
 * If a reaper is killed, the parent-death signal kills its process. The remaining descendants
 * become children of sever, which is also a subreaper, and proc_kill_children finds them. */
#include "chaos/process/process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/inheritance.h"
#include "chaos/process/log_file.h"
#include "chaos/process/log_writer.h"
#include "chaos/process/proc.h"
#include "chaos/process/resolver.h"
#include "chaos/process/stop_signal.h"
#include "chaos/process/streams.h"
#include "chaos/process/view_limits.h"
#include "chaos/process/workers.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/wire/lab_entry.h"
#include "proxy/wire/lab_image.h"

#define GIVE_UP_NS (PROCESS_GIVE_UP_S * NS_PER_S)
enum { CLEANUP_S = 10 };
enum { TERMINAL_READS = 64 }; /* A terminal passes its buffer on in small parts. */
enum { POLL_PAUSE_MS = 2, KILL_PAUSE_MS = 20, WORKER_PAUSE_MS = 50, PIPE_BYTES = LOG_WRITER_BYTES };

/* These are the descriptors of a reaper. kept_fd follows them. */
enum { REAPER_OUTPUT = 3, REAPER_LOG, REAPER_MATCHES, REAPER_SIGNALS, REAPER_FILES_END };

struct process_shared {
    pid_t pid;
    int tracer; /* the descriptor for clock_tracer_join, or a negative number */
    int status;
    bool left; /* Descendants were still running when the process exited. */
    struct workers_policy policy;
    _Atomic bool has_policy;
    bool has_killed_worker;
    /* This points into the memory of sever, so the reaper must not use it. */
    struct workers_report *worker_report;
};

static int kept_fd = -1;
static struct log_writer writer; /* Only a reaper uses this. */

int process_init(int keep_fd, struct error *error)
{
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        return error_set(error, -errno, "can't become a subreaper: %s", strerror(errno));
    kept_fd = keep_fd;
    return 0;
}

/* ---- the reaper ------------------------------------------------------------------------------ */

/* Moves `files` to the descriptors from REAPER_OUTPUT on, and closes all others. */
static void reaper_arrange_files(int files[5])
{
    int count = files[4] >= 0 ? 5 : 4;
    for (int i = 0; i < count; i++) /* First move them out of the target range. */
        files[i] = fcntl(files[i], F_DUPFD, REAPER_FILES_END + 1);
    int null = open("/dev/null", O_RDWR);
    for (int fd = 0; fd <= 2; fd++)
        dup2(null, fd);
    for (int i = 0; i < count; i++)
        dup2(files[i], REAPER_OUTPUT + i);
    (void)kernel_close_from(REAPER_OUTPUT + count);
}

/* Waits for output or a signal, and copies the output. *output becomes -1 when the last writer has
 * closed the pipe. Returns the number of the signal, or 0. */
static int reaper_wait(int *output, int timeout_ms)
{
    char bytes[PIPE_BYTES];
    struct signalfd_siginfo received = {0};
    struct pollfd wait[] = {{.fd = *output, .events = POLLIN},
                            {.fd = REAPER_SIGNALS, .events = POLLIN}};
    if (poll(wait, 2, timeout_ms) <= 0)
        return 0;
    ssize_t n = wait[0].revents ? read(*output, bytes, sizeof(bytes)) : -1;
    if (n > 0)
        log_writer_write(&writer, bytes, (size_t)n);
    if (n == 0 || (n < 0 && wait[0].revents && errno == EIO))
        *output = -1;
    return wait[1].revents && read(REAPER_SIGNALS, &received, sizeof(received)) > 0
               ? (int)received.ssi_signo
               : 0;
}

/* Copies what is still in the pipe. Other processes in the node may still write to it. They must
 * not die of SIGPIPE, so a child of the reaper keeps copying until they have exited. */
static void reaper_finish_log(int output, bool shares_node)
{
    int unread = 0;
    ioctl(REAPER_OUTPUT, FIONREAD, &unread);
    for (int turns = unread / PIPE_BYTES + (isatty(REAPER_OUTPUT) ? TERMINAL_READS : 2); turns > 0;
         turns--)
        reaper_wait(&output, 0);
    pid_t child = shares_node && output >= 0 ? fork() : -1;
    while (child == 0 && output >= 0)
        reaper_wait(&output, -1);
    if (child <= 0)
        log_writer_finish(&writer);
}

/* Reads the descendants of the roots. The node init counts only while init_fd shows that it is
 * alive, because its number may be reused. */
static void read_tree(pid_t reaper, pid_t init_pid, int init_fd, struct proc_tree *tree)
{
    struct pollfd ended = {.fd = init_fd, .events = POLLIN};
    bool lives = init_fd >= 0 && poll(&ended, 1, 0) == 0;
    const pid_t roots[] = {reaper, init_pid};
    proc_read_tree(roots, lives ? 2 : 1, tree);
}

/* Returns the number of descendants of the node init, and kills them if `killing` is set. */
static size_t reaper_signal_orphans(pid_t init_pid, int init_fd, bool killing)
{
    struct proc_tree tree;
    if (init_fd < 0)
        return 0;
    read_tree(0, init_pid, init_fd, &tree);
    for (size_t i = 0; killing && i < tree.count; i++)
        kill(tree.items[i].stat.pid, SIGKILL);
    size_t count = tree.count;
    proc_tree_free(&tree);
    return count;
}

static bool has_descendants(pid_t init_pid, int init_fd)
{
    struct proc_tree tree;
    read_tree(getpid(), init_pid, init_fd, &tree);
    bool lives = tree.count > 0;
    proc_tree_free(&tree);
    return lives;
}

static bool has_workers(const struct process_shared *shared, pid_t init_pid, int init_fd)
{
    struct proc_tree tree;
    read_tree(getpid(), init_pid, init_fd, &tree);
    bool exist = workers_exist(&shared->policy, &tree);
    proc_tree_free(&tree);
    return exist;
}

/* Applies the policy after the process has exited. A request to stop ends the wait, and the process
 * then counts as killed, because it had counted as running. */
static void reaper_await_workers(struct process_shared *shared, pid_t init_pid, int init_fd,
                                 int *output)
{
    if (!shared->has_policy || !workers_policy_applies(&shared->policy, shared->status))
        return;
    while (has_workers(shared, init_pid, init_fd)) {
        int number = reaper_wait(output, WORKER_PAUSE_MS);
        if (number == SIGTERM || number == SIGUSR1) {
            shared->has_killed_worker = true;
            shared->status = SIGKILL;
            return;
        }
    }
}

/* Returns when the reaper has no descendants left. */
static void reaper_watch(struct process_shared *shared, const struct process_setup *setup,
                         int *output)
{
    pid_t init_pid = setup->shares_node ? 0 : setup->init_pid;
    int stop_signal = setup->stop_signal ?: SIGTERM;
    int killed_status = SIGKILL; /* SIGKILL stands in for a stop signal that PID 1 would not get. */
    uint64_t killed_ns = 0;      /* when the killing began */
    int init_fd = init_pid > 0 ? kernel_open_process(init_pid) : -1;
    bool is_stopping = false, killing = false;
    for (;;) {
        int status;
        pid_t pid;
        while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
            if (pid != shared->pid)
                continue;
            shared->status = status == SIGKILL ? killed_status : status;
            if (!killing && !is_stopping)
                reaper_await_workers(shared, init_pid, init_fd, output);
            shared->left = !killing && has_descendants(init_pid, init_fd);
            killing = true;
        }
        if (pid < 0 && errno == ECHILD && reaper_signal_orphans(init_pid, init_fd, killing) == 0)
            return;
        /* The children of a killed child become ours, so repeat until none is left. */
        if (killing)
            proc_signal_children(SIGKILL);
        if (killing && killed_ns == 0)
            killed_ns = monotonic_now_ns();
        if (killing && monotonic_now_ns() - killed_ns >= GIVE_UP_NS)
            return;
        int number = reaper_wait(output, killing ? KILL_PAUSE_MS : -1);
        while (number == 0 && !killing)
            number = reaper_wait(output, -1);
        if (number == SIGTERM && !killing) {
            killing =
                setup->is_pid_1 && !is_stopping && stop_signal_is_fatal(shared->pid, stop_signal);
            killed_status = killing ? stop_signal : SIGKILL;
            is_stopping = true;
            kill(shared->pid, stop_signal);
            if (setup->cleans_up)
                alarm(CLEANUP_S);
        }
        killing |= number == SIGUSR1 || number == SIGALRM;
    }
}

/* ---- starting -------------------------------------------------------------------------------- */

static void report_failure(int report_fd)
{
    int code = errno;
    ssize_t n = write(report_fd, &code, sizeof(code)); /* A write below PIPE_BUF is atomic. */
    (void)n;
}

/* Changing the user clears the parent-death signal, so it is set again. */
static int change_user(const struct process_setup *setup, pid_t parent)
{
    if (setup->user == 0)
        return 0;
    bool done = setgroups(0, NULL) == 0 && setgid(setup->group) == 0 && setuid(setup->user) == 0 &&
                prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
    return done && getppid() == parent ? 0 : -1;
}

static unsigned choose_reported(const struct process_setup *setup)
{
    return (view_limits_intercepts_renames() ? CLOCK_FILTER_RENAMES : 0U) |
           (setup->reports_directories ? CLOCK_FILTER_DIRECTORIES : 0U);
}

/* Sets errno if it returns. */
static void execute(const struct process_setup *setup, pid_t parent)
{
    if (!setup->image) {
        if ((!setup->directory || chdir(setup->directory) == 0) && change_user(setup, parent) == 0)
            execve(setup->program ?: setup->arguments[0], setup->arguments, setup->environment);
        return;
    }
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        lab_image_hand_over(setup->image, fd);
    if (setup->has_terminal) /* The image's user may open /dev/stdout. */
        (void)!fchown(STDOUT_FILENO, setup->image->user, (gid_t)-1);
    sigaction(setup->stop_signal, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    environ = (char **)(uintptr_t)setup->environment;
    errno = -lab_image_enter(setup->image);
    if (errno == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
        execvp(setup->arguments[0], setup->arguments);
}

/* Runs in the reaper's child until the exec. `parent` is the reaper, or 0 if it is not visible. */
static void child_main(const struct process_setup *setup, pid_t parent, int log_fd, int report_fd)
{
    if (setup->leads_session && setsid() > 0)
        ioctl(setup->input, TIOCSCTTY, 0);
    else
        setpgid(0, 0);
    if (setup->is_foreground_job)
        tcsetpgrp(setup->input, getpid());
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        /* The parent died before the prctl. In a lab, the node init covers this case. */
        _exit(127);
    struct sigaction normal = {.sa_handler = SIG_DFL};
    sigaction(SIGPIPE, &normal, NULL);
    sigaction(SIGINT, &normal, NULL);
    sigaction(SIGTERM, &normal, NULL);
    sigaction(SIGHUP, &normal, NULL);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (setup->has_terminal) /* This succeeds for PID 1, which leads a session. */
        ioctl(log_fd, TIOCSCTTY, 0);
    int input = setup->input ? setup->input : open("/dev/null", O_RDONLY);
    int output = setup->output ? setup->output : log_fd;
    int errors = setup->errors ? setup->errors : log_fd;
    /* Our caller's files would count as a node's data, and libcurl's sockets as its own. */
    (void)kernel_close_from_at_exec(STDERR_FILENO + 1);
    if (setup->before_exec)
        setup->before_exec();
    if (input >= 0 && dup2(input, 0) == 0 && dup2(output, 1) == 1 && dup2(errors, 2) == 2) {
        if (setup->inheritance)
            inheritance_apply(setup->inheritance, &report_fd);
        execute(setup, parent);
    }
    report_failure(report_fd);
    _exit(127);
}

/* Works like fork, but the new process is a child of our parent. `flags` may be CLONE_NEWPID. */
static pid_t fork_for_parent(pid_t wanted, unsigned flags)
{
    pid_t pids[] = {flags ? 1 : wanted, wanted};
    struct clone_args exact = {
        .flags = CLONE_PARENT | flags, .set_tid = (uintptr_t)pids, .set_tid_size = flags ? 2 : 1};
    pid_t pid = wanted ? (pid_t)syscall(SYS_clone3, &exact, sizeof(exact)) : -1;
    return pid >= 0 ? pid
                    : (pid_t)syscall(SYS_clone, exact.flags | SIGCHLD, NULL, NULL, NULL, NULL);
}

/* Replaces the caller by PID 1 of a new container. The reaper's /proc gives its outer PID. */
[[nodiscard]]
static int become_pid_1(const struct process_setup *setup, int proc, struct process_shared *shared)
{
    char number[16] = "";
    pid_t pid = fork_for_parent(setup->pid_in_node, CLONE_NEWPID);
    if (pid > 0)
        _exit(0);
    if (pid < 0 || readlinkat(proc, "self", number, sizeof(number) - 1) < 0)
        return -errno;
    shared->pid = (pid_t)strtol(number, NULL, 10);
    return lab_image_create_container(setup->image);
}

/* Only a disk cannot do without the tracer. */
[[nodiscard]]
static int join_tracer(const struct process_setup *setup, int tracer)
{
    unsigned duties = (setup->disk.path ? CLOCK_FILTER_SYNC : 0U) |
                      (setup->access_table ? CLOCK_FILTER_ACCESSES : 0U);
    int code = clock_tracer_join_for_node(tracer, duties, setup->clock.insist);
    return setup->disk.path ? code : 0;
}

/* Enters the lab node, starts the process there, and exits. */
static void __attribute__((noreturn)) entrant_main(const struct process_setup *setup, int log_fd,
                                                   int report_fd, struct process_shared *shared)
{
    int proc = setup->is_pid_1 ? open("/proc", O_PATH | O_CLOEXEC) : -1;
    int code = lab_entry_join(setup->init_pid, NULL) ?: lab_entry_enter(setup->init_pid, NULL);
    if (code == 0 && setup->joins_container && setup->shares_node)
        code = lab_image_join_container(setup->image);
    pid_t pid = code < 0 ? -1 : fork_for_parent(setup->is_pid_1 ? 0 : setup->pid_in_node, 0);
    if (pid == 0 && setup->is_pid_1)
        code = become_pid_1(setup, proc, shared);
    errno = code < 0 ? -code : errno;
    if (pid == 0 && code == 0) {
        if (setup->watcher)
            code = clock_tracer_join_watched(shared->tracer, choose_reported(setup));
        else
            code = join_tracer(setup, shared->tracer);
        code = code ? code : lab_entry_limit(setup->privileged);
        errno = -code;
        if (code == 0)
            child_main(setup, 0, log_fd, report_fd);
    }
    if (pid <= 0)
        report_failure(report_fd);
    else if (!setup->is_pid_1)
        shared->pid = pid;
    _exit(0);
}

/* Starts the process. A failure is written to report_fd and leaves shared->pid at 0. */
static void reaper_start(const struct process_setup *setup, int log_fd, int report_fd,
                         struct process_shared *shared)
{
    pid_t self = getpid();
    pid_t pid = fork();
    if (pid == 0 && setup->init_pid > 0)
        entrant_main(setup, log_fd, report_fd, shared);
    if (pid == 0) {
        if (setup->resolver_directory)
            resolver_use(setup->resolver_directory, log_fd);
        (void)join_tracer(setup, shared->tracer);
        child_main(setup, self, log_fd, report_fd);
    }
    if (pid < 0)
        report_failure(report_fd);
    else if (setup->init_pid > 0)
        waitpid(pid, NULL, 0);
    else
        shared->pid = pid;
}

/* Returns a descriptor, or -1 with errno set. */
static int open_matches(const struct process_setup *setup)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s" LOG_MATCHES_SUFFIX, setup->own_log_path);
    return log_file_open(path);
}

static void reaper_main(const struct process_setup *setup, pid_t parent, int log_fd, int report_fd,
                        struct process_shared *shared)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    if (setup->is_foreground_job && setsid() > 0)
        ioctl(setup->input, TIOCSCTTY, 0);
    else
        setpgid(0, 0); /* Ctrl-C at the terminal must not reach the reaper. */
    /* A sanitizer's prctl takes a lock, which another thread may have held during the fork. */
    syscall(SYS_prctl, PR_SET_NAME, "sever-guard");
    prctl(PR_SET_PDEATHSIG, setup->cleans_up ? SIGTERM : SIGUSR1);
    if (getppid() != parent || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        _exit(127);
    int ends[2], signals = signalfd(-1, &all, SFD_CLOEXEC), output = REAPER_OUTPUT;
    int matches = setup->log_pattern_count ? open_matches(setup) : log_fd;
    if (signals < 0 || matches < 0 || streams_open_output(setup->has_terminal, ends) < 0) {
        report_failure(report_fd);
        _exit(127);
    }
    struct process_setup own = *setup;
    if (setup->has_terminal || setup->has_open_input)
        own.input = setup->has_terminal ? ends[1] : streams_open_endless_input();
    reaper_start(&own, ends[1], report_fd, shared);
    /* This closes our end of the report, so from here on only the exec holds it open. */
    reaper_arrange_files((int[]){ends[0], log_fd, matches, signals, kept_fd});
    writer.log_fd = REAPER_LOG;
    writer.matches_fd = REAPER_MATCHES;
    log_writer_set_patterns(&writer, setup->log_patterns, setup->log_pattern_count);
    reaper_watch(shared, setup, &output);
    if (setup->is_foreground_job) /* Our exit sends SIGHUP to the foreground. */
        tcsetpgrp(open("/dev/tty", O_RDWR | O_CLOEXEC), getpid());
    reaper_finish_log(output, setup->shares_node);
    _exit(0);
}

/* Returns the errno of the child's failure, or 0 if a successful exec has closed the pipe. */
static int await_exec(int fd)
{
    int code = 0;
    ssize_t n;
    do
        n = read(fd, &code, sizeof(code));
    while (n < 0 && errno == EINTR);
    return n == (ssize_t)sizeof(code) ? code : 0;
}

/* The kernel also returns ENOENT for a script whose interpreter is missing. */
static const char *describe_start_error(const struct process_setup *setup, int number)
{
    if (setup->image)
        return lab_image_describe_error(number);
    char line[PATH_MAX] = "";
    FILE *file = number == ENOENT ? fopen(setup->program ?: setup->arguments[0], "re") : NULL;
    bool is_script = file && fgets(line, sizeof(line), file) && strncmp(line, "#!", 2) == 0;
    if (file)
        fclose(file);
    if (is_script && strstr(line, "\r\n"))
        return "the script has Windows line endings (CRLF); convert it with dos2unix";
    return strerror(number);
}

int process_start(const struct process_setup *setup, struct process *process, struct error *error)
{
    int report[2];
    int log_fd = setup->log_path ? log_file_open(setup->own_log_path ?: setup->log_path)
                                 : fcntl(setup->log_fd, F_DUPFD_CLOEXEC, 0);
    if (log_fd < 0)
        return error_set_at(error, -errno, setup->log_path ?: "the log", "can't be written: %s",
                            strerror(errno));
    struct process_shared *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED || pipe2(report, O_CLOEXEC) < 0) {
        int code = -errno;
        close(log_fd);
        if (shared != MAP_FAILED)
            munmap(shared, sizeof(*shared));
        return error_set(error, code, "can't create a pipe: %s", strerror(-code));
    }
    shared->status = SIGKILL; /* This remains if the reaper gives up. */
    shared->tracer =
        setup->watcher
            ? clock_tracer_start_watched(setup->watcher)
            : clock_tracer_start_for_node(setup->clock.page, setup->disk.path, setup->access_table);
    off_t log_offset = setup->log_path ? lseek(log_fd, 0, SEEK_END) : 0;
    pid_t parent = getpid();
    pid_t reaper = fork();
    if (reaper == 0)
        reaper_main(setup, parent, log_fd, report[1], shared);
    int code = reaper < 0 ? -errno : 0;
    close(log_fd);
    close(report[1]);
    if (shared->tracer >= 0) /* The child still reads this number from the shared memory. */
        close(shared->tracer);
    if (reaper > 0) {
        code = -await_exec(report[0]);
        *process = (struct process){
            .pid = shared->pid,
            .reaper = reaper,
            .init_pid = setup->init_pid,
            .init_fd = setup->init_pid > 0 ? kernel_open_process(setup->init_pid) : -1,
            .running = true,
            .is_pid_1 = setup->is_pid_1,
            .log_offset = log_offset,
            .disk = setup->disk,
            .shared = shared,
        };
    } else {
        munmap(shared, sizeof(*shared));
    }
    close(report[0]);
    if (code < 0 && reaper > 0)
        process_kill(process);
    if (code < 0)
        return error_set(error, code, "can't start %s: %s", setup->arguments[0],
                         describe_start_error(setup, -code));
    return 0;
}

/* ---- ending ---------------------------------------------------------------------------------- */

void process_watch_workers(struct process *process, const struct workers_policy *policy,
                           struct workers_report *report)
{
    if (!process->shared)
        return;
    process->shared->policy = *policy;
    process->shared->worker_report = report;
    process->shared->has_policy = true;
}

static void take_status(struct process *process, int reaper_status)
{
    process->running = false;
    process->status = WIFSIGNALED(reaper_status) ? reaper_status : process->shared->status;
    process->daemonized = process->status == 0 && process->shared->left;
    if (process->shared->has_killed_worker)
        process->shared->worker_report->was_killed = true;
    munmap(process->shared, sizeof(*process->shared));
    process->shared = NULL;
    kernel_close(&process->init_fd);
}

static uint64_t to_ns(struct timeval time)
{
    return (uint64_t)time.tv_sec * NS_PER_S + (uint64_t)time.tv_usec * 1000;
}

/* Computation takes no time in a guest, so the page faults give a deterministic estimate. Runtimes
 * spend about this long for each fault while they start. */
static uint64_t find_cpu_ns(const struct rusage *usage)
{
    enum { FAULT_NS = 20000 };
    uint64_t measured_ns = to_ns(usage->ru_utime) + to_ns(usage->ru_stime);
    uint64_t estimated_ns = (uint64_t)usage->ru_minflt * FAULT_NS;
    return measured_ns > estimated_ns ? measured_ns : estimated_ns;
}

bool process_poll(struct process *process)
{
    int status;
    struct rusage usage;
    if (process->group) {
        process->running = process->running &&
                           process->group->poll(process->members, &process->pid, &process->status);
    } else if (process->running &&
               wait4(process->reaper, &status, WNOHANG, &usage) == process->reaper) {
        process->cpu_ns = find_cpu_ns(&usage);
        take_status(process, status);
    }
    return process->running;
}

static void pause_briefly(const struct process *process)
{
    if (process->disk.path)
        process->disk.hurry(process->disk.context);
    poll(NULL, 0, POLL_PAUSE_MS);
}

void process_read_tree(const struct process *process, struct proc_tree *tree)
{
    if (process->group)
        process->group->list(process->members, tree);
    else
        read_tree(process->reaper, process->init_pid, process->running ? process->init_fd : -1,
                  tree);
}

void process_read_recent_tree(const struct process *process, struct proc_tree *tree)
{
    if (process->group)
        process->group->list_recent(process->members, tree);
    else
        process_read_tree(process, tree);
}

void process_terminate(struct process *process)
{
    if (process->running && process->group)
        process->group->signal(process->members, SIGTERM);
    else if (process->running)
        kill(process->reaper, SIGTERM);
}

static void kill_group(struct process *process)
{
    uint64_t deadline_ns = monotonic_now_ns() + GIVE_UP_NS;
    for (bool remains = process->running; remains && monotonic_now_ns() < deadline_ns;) {
        remains = process->group->signal(process->members, SIGKILL) > 0;
        remains |= process_poll(process);
        if (remains)
            pause_briefly(process);
    }
    process->running = false;
}

void process_kill(struct process *process)
{
    if (process->group)
        kill_group(process);
    if (process->running)
        kill(process->reaper, SIGUSR1);
    while (process->disk.path && process_poll(process))
        pause_briefly(process);
    while (process->running) {
        int status;
        if (waitpid(process->reaper, &status, 0) == process->reaper)
            take_status(process, status);
        else if (errno != EINTR)
            take_status(process, 0); /* It was reaped elsewhere. */
    }
    process->pid = process->reaper = 0;
}

void process_end(struct process *process, uint64_t timeout_ns)
{
    uint64_t deadline_ns = monotonic_now_ns() + timeout_ns;
    process_terminate(process);
    while (process_poll(process) && monotonic_now_ns() < deadline_ns)
        pause_briefly(process);
    process_kill(process);
}

/* Signals the processes that are not yet in the wanted state, and returns how many there were.
 * Parents are stopped before their children and continued after them, so that a shell does not see
 * its job stop. State t may be a pause or a stop for a tracer, so such a process is signalled but
 * not counted. */
static size_t signal_tree(const struct proc_tree *tree, bool stopped)
{
    size_t wrong = 0;
    for (size_t i = 0; i < tree->count; i++) {
        size_t k = stopped ? i : tree->count - 1 - i;
        bool traced = tree->items[k].stat.state == 't';
        if (!traced && proc_tree_is_stopped(tree, k) == stopped)
            continue;
        kill(tree->items[k].stat.pid, stopped ? SIGSTOP : SIGCONT);
        wrong += !traced;
    }
    return wrong;
}

/* A scan of /proc is not atomic, and can miss a process that is forked meanwhile. A second scan
 * finds it, because stopped processes do not fork. */
[[nodiscard]]
static int set_stopped(const struct process *process, bool stopped, uint64_t timeout_ns,
                       size_t *count, struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + timeout_ns;
    if (!process->running)
        return error_set(error, -ESRCH, "it is not running");
    for (unsigned agreeing = 0; agreeing < 2;) {
        struct proc_tree tree;
        process_read_tree(process, &tree);
        *count = tree.count;
        size_t wrong = signal_tree(&tree, stopped);
        proc_tree_free(&tree);
        if (*count == 0)
            return error_set(error, -ESRCH, "none of its processes is running");
        agreeing = wrong ? 0 : agreeing + 1;
        if (wrong && monotonic_now_ns() >= deadline_ns)
            return error_set(error, -ETIMEDOUT, "%zu of its %zu processes %s paused", wrong, *count,
                             stopped ? "are not" : "are still");
        if (wrong)
            pause_briefly(process);
    }
    return 0;
}

int process_pause(struct process *process, uint64_t timeout_ns, size_t *count, struct error *error)
{
    return set_stopped(process, true, timeout_ns, count, error);
}

int process_resume(struct process *process, uint64_t timeout_ns, struct error *error)
{
    size_t count;
    return set_stopped(process, false, timeout_ns, &count, error);
}

void process_signal(const struct process *process, int signal)
{
    struct proc_tree tree;
    if (!process->running)
        return;
    if (signal == SIGKILL) {
        if (process->group)
            process->group->signal(process->members, SIGKILL);
        else
            kill(process->reaper, SIGUSR1);
        return;
    }
    process_read_tree(process, &tree);
    signal_tree(&tree, signal == SIGSTOP);
    proc_tree_free(&tree);
}

const char *process_describe_status(int status, char *buffer, size_t size)
{
    if (status == PROCESS_STATUS_UNKNOWN)
        snprintf(buffer, size, "probably killed by a signal");
    else if (WIFSIGNALED(status))
        snprintf(buffer, size, "killed by signal %d (%s)", WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
    else
        snprintf(buffer, size, "exit status %d", WEXITSTATUS(status));
    return buffer;
}

/* ---- finding --------------------------------------------------------------------------------- */

/* Only the directory is resolved, because a program may depend on the name by which it is
 * called. */
static char *executable_in(const char *directory, size_t length, const char *name)
{
    char *parent = strndup(directory, length);
    char *absolute = parent ? realpath(parent, NULL) : NULL;
    struct text path = {0};
    text_append(&path, "%s/%s", absolute ? absolute : "", name);
    char *found =
        absolute && access(text_get(&path), X_OK) == 0 ? memory_copy_text(text_get(&path)) : NULL;
    text_free(&path);
    free(absolute);
    free(parent);
    return found;
}

char *process_find_program(const char *name, struct error *error)
{
    char self[4096];
    char *found = NULL;
    if (strchr(name, '/')) {
        const char *slash = strrchr(name, '/');
        found = executable_in(name, slash == name ? 1 : (size_t)(slash - name), slash + 1);
        if (!found)
            error_set(error, -ENOENT, "%s: %s", name, strerror(errno));
        return found;
    }
    ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
    if (n > 0) {
        self[n] = '\0';
        found = executable_in(self, (size_t)(strrchr(self, '/') - self), name);
    }
    const char *path = getenv("PATH");
    for (const char *at = path ? path : "/usr/bin:/bin"; !found && *at;) {
        size_t length = strcspn(at, ":");
        if (length)
            found = executable_in(at, length, name);
        at += length + (at[length] == ':');
    }
    if (!found)
        error_set(error, -ENOENT, "the program %s was not found in sever's directory or in PATH",
                  name);
    return found;
}

bool process_could_not_execute(int status)
{
    return WIFEXITED(status) && (WEXITSTATUS(status) == 126 || WEXITSTATUS(status) == 127);
}
