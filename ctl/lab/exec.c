/* Only children enter a PID namespace, so a helper joins the node's namespaces, starts the program
 * as a child of this process (CLONE_PARENT), reports its PID and exits. The program drops the
 * privileges that a node must not have before it is executed. This process forwards the signals
 * that are sent to it, and returns the exit code. Both are in one process group, so terminal
 * signals and job control work as usual. A shell in the node creates its own group and takes the
 * terminal, which is taken back at the end. If this process is killed, the program gets SIGTERM. It
 * inherits only standard input, output and error, because any other descriptor might lead to a
 * place that the node must not reach. */
#include "ctl/lab/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "ctl/lab/loopback.h"
#include "ctl/lib/clock_environment.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/clock_program.h"
#include "proxy/clock/clock_tracer.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/lab_census.h"
#include "proxy/wire/lab_entry.h"
#include "proxy/wire/lab_image.h"

enum { EXEC_NOT_EXECUTABLE = 126, EXEC_NOT_FOUND = 127, EXIT_BY_SIGNAL = 128 };

static const int forwarded[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH};
enum { FORWARDED = sizeof(forwarded) / sizeof(forwarded[0]) };

static volatile pid_t program_pid;

struct program {
    pid_t node; /* the init process of the node */
    char **argv;
    bool privileged;
    bool is_localhost; /* The lab is that of a cluster on localhost. */
    bool on_host;      /* The node shares the host's network, including its loopback. */
    struct lab_loopback loopback;
    struct clock_launch clock;
    /* This is a pidfd of severctl, or negative. The program cannot see its parent's PID from inside
     * the node. */
    int severctl;
    pid_t severctl_pid;
};

/* Forwards only signals that a process sent. The program gets the terminal's signals directly. */
static void forward_signal(int number, siginfo_t *info, void *context)
{
    int saved = errno;
    (void)context;
    if (info->si_code <= 0 && program_pid > 0)
        kill(program_pid, number);
    errno = saved;
}

/* Explains whether only this node or the whole lab has stopped. */
static int refuse_ended(struct session *session, const struct wire_lab *lab, const char *name)
{
    for (size_t i = 0; i < lab->node_count; i++)
        if (lab->nodes[i].running)
            return session_refuse(
                session, "node %s has stopped: run severctl lab remove %s, and add it again", name,
                name);
    return session_refuse(
        session,
        "all nodes of the lab have stopped: run severctl lab down, and then severctl lab up");
}

/* With --host-port, the program may also reach a proxy on the host's loopback. */
static void drop_unreachable_proxies(const struct wire_lab *lab, bool has_host_ports)
{
    struct text hosts = {0};
    char **kept = environ;
    text_append(&hosts, "%s", has_host_ports ? "localhost 127.0.0.1 ::1" : "");
    for (size_t i = 0; i < lab->node_count; i++) {
        text_append(&hosts, " %s", lab->nodes[i].name);
        for (size_t k = 0; k < lab->nodes[i].address_count; k++)
            text_append(&hosts, " %s", lab->nodes[i].addresses[k]);
    }
    for (char **variable = environ; *variable; variable++)
        if (inherit_variable(*variable, text_get(&hosts)))
            *kept++ = *variable;
    *kept = NULL;
    text_free(&hosts);
}

static int find_node(struct session *session, const char *name, bool has_host_ports,
                     struct program *program)
{
    json_t *response = NULL;
    int code = session_request(session, "GET", "/v1/lab", NULL, &response);
    if (code)
        return code;
    struct wire_lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    const struct wire_lab_node *node = NULL;
    if (wire_decode_lab(response, lab, &session->error))
        code = SESSION_UNREACHABLE;
    else if (!lab->up)
        code = session_refuse(session, "there is no lab: severctl lab up 3 starts one");
    else if (!(node = wire_lab_find_node(lab, name)))
        code =
            session_refuse(session, "there is no node '%s' in the lab (severctl lab status)", name);
    else if (!node->running)
        code = refuse_ended(session, lab, name);
    if (node) {
        program->node = node->pid;
        program->is_localhost = session->is_localhost;
        program->on_host = node->host;
        if (!node->host)
            drop_unreachable_proxies(lab, has_host_ports);
    }
    json_decref(response);
    free(lab);
    return code;
}

/* Enters the node, and keeps the current directory if it exists there. */
[[nodiscard]]
static int enter(pid_t node, struct lab_image **image, struct error *error)
{
    char *directory = getcwd(NULL, 0);
    int result = lab_entry_join(node, error);
    *image = result ? NULL : lab_image_find(node);
    if (!result)
        result = lab_entry_enter(node, error);
    if (!result && *image && (result = lab_image_join_container(*image)))
        error_set(error, result, "can't enter the node's container: %s", strerror(-result));
    if (!result && (!directory || chdir(directory)) && chdir("/"))
        result = error_set(error, -errno, "can't change to the directory / in the node: %s",
                           strerror(errno));
    free(directory);
    return result;
}

/* Of our own environment, the program keeps only the terminal's type and the node's clock. */
[[nodiscard]]
static int enter_image(const struct lab_image *image)
{
    static const char *const kept[] = {"TERM", "SEVER_NODE", CLOCK_PAGE_ENVIRONMENT};
    enum { KEPT = sizeof(kept) / sizeof(kept[0]) };
    const char *values[KEPT];
    char library[PATH_MAX];
    for (size_t i = 0; i < KEPT; i++)
        values[i] = getenv(kept[i]);
    clock_program_find_library(library, sizeof(library));
    environ = image->environment;
    for (size_t i = 0; i < KEPT; i++)
        if (values[i])
            setenv(kept[i], values[i], 0);
    int result = lab_image_enter(image);
    if (access(library, R_OK) == 0)
        clock_environment_preload(library);
    return result;
}

/* Returns a tracer that reports to the census of a cluster on localhost, or a negative number. If
 * the node cannot be entered, `enter` reports that later. */
[[nodiscard]]
static int start_watched_tracer(const struct program *program)
{
    struct error ignored = {0};
    if (lab_entry_join(program->node, &ignored) || lab_entry_use_network(program->node, &ignored))
        return -1;
    int census = lab_census_connect(program->node, program->severctl_pid);
    if (census == -ETIMEDOUT)
        fprintf(stderr, "severctl: sever does not respond, so it will not see the servers that "
                        "this command starts\n");
    if (census < 0)
        return census;
    int tracer = clock_tracer_start_watched(census);
    close(census);
    return tracer;
}

[[nodiscard]]
static int join_tracer(const struct program *program, int watched_tracer)
{
    if (clock_tracer_join_watched(watched_tracer, 0) < 0)
        return clock_tracer_join(program->clock.tracer, program->clock.needed);
    unsetenv(CLOCK_PAGE_ENVIRONMENT); /* The census gives each program the clock of its node. */
    if (!kernel_is_from(6, 15))
        setenv(CLOCK_FILTER_EXIT_ENVIRONMENT, "1", 1);
    return 0;
}

static _Noreturn void exec_program(const struct program *program, const struct lab_image *image,
                                   int watched_tracer, const sigset_t *mask)
{
    struct sigaction plain = {.sa_handler = SIG_DFL};
    struct pollfd ended = {.fd = program->severctl, .events = POLLIN};
    char **argv = program->argv;
    for (int i = 0; i < FORWARDED; i++)
        sigaction(forwarded[i], &plain, NULL);
    int joined = join_tracer(program, watched_tracer);
    if (joined && program->clock.needed) {
        fprintf(stderr, "severctl: can't replace the vDSO of %s: %s\n", argv[0], strerror(-joined));
        _exit(EXEC_NOT_EXECUTABLE);
    }
    int result = lab_entry_limit(program->privileged);
    if (result == 0 && image)
        result = enter_image(image);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (poll(&ended, 1, 0) == 1) /* severctl exited before the prctl, so no signal will come. */
        _exit(EXIT_BY_SIGNAL + SIGTERM);
    sigprocmask(SIG_SETMASK, mask, NULL);
    if (result == 0)
        result = kernel_close_from_at_exec(STDERR_FILENO + 1);
    if (result == 0)
        execvp(argv[0], argv);
    int code = result ? -result : errno;
    fprintf(stderr, "severctl: can't run %s%s: %s%s\n", argv[0],
            result ? " with a node's restricted privileges" : "",
            image ? lab_image_describe_error(code) : strerror(code),
            code == EPERM && !program->privileged ? " (if it needs capabilities, add --privileged)"
                                                  : "");
    _exit(code == ENOENT ? EXEC_NOT_FOUND : EXEC_NOT_EXECUTABLE);
}

/* A shell in the node may have made its own process group the foreground group. */
static void take_terminal_back(void)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGTTOU, &ignore, NULL);
    if (isatty(STDIN_FILENO))
        tcsetpgrp(STDIN_FILENO, getpgrp());
}

static int wait_for_program(void)
{
    int status = 0;
    while (waitpid(program_pid, &status, 0) < 0)
        if (errno != EINTR)
            return SESSION_REFUSED;
    take_terminal_back();
    return WIFSIGNALED(status) ? EXIT_BY_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
}

/* Runs in the helper process, which starts the program in the node and reports its PID. */
static _Noreturn void run_helper(const struct program *program, const sigset_t *mask, int report)
{
    struct error error = {0};
    struct lab_image *image = NULL;
    int watched_tracer = program->is_localhost ? start_watched_tracer(program) : -1;
    if (enter(program->node, &image, &error)) {
        fprintf(stderr, "severctl: %s\n", error.message);
        _exit(SESSION_REFUSED);
    }
    pid_t pid = (pid_t)syscall(SYS_clone, CLONE_PARENT | SIGCHLD, NULL, NULL, NULL, NULL);
    if (pid == 0)
        exec_program(program, image, watched_tracer, mask);
    if (pid < 0)
        fprintf(stderr, "severctl: can't start a process in the node: %s\n", strerror(errno));
    _exit(pid > 0 && write(report, &pid, sizeof(pid)) == sizeof(pid) ? SESSION_DONE
                                                                     : SESSION_REFUSED);
}

/* Returns the program's PID, or 0 if it was not started. The helper prints the reason. */
static pid_t start_program(const struct program *program, const sigset_t *mask)
{
    int report[2], status;
    pid_t pid = 0;
    if (pipe2(report, O_CLOEXEC))
        return 0;
    fflush(NULL);
    pid_t helper = fork();
    if (helper == 0)
        run_helper(program, mask, report[1]);
    close(report[1]);
    if (read(report[0], &pid, sizeof(pid)) != sizeof(pid))
        pid = 0;
    close(report[0]);
    while (helper > 0 && waitpid(helper, &status, 0) < 0 && errno == EINTR)
        ;
    return pid;
}

/* Signals are blocked until the program exists, so that they can be forwarded to it. */
static int run_program(struct session *session, struct program *program)
{
    struct sigaction forward = {.sa_sigaction = forward_signal, .sa_flags = SA_SIGINFO};
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    program_pid = start_program(program, &before);
    for (int i = 0; program_pid > 0 && i < FORWARDED; i++)
        sigaction(forwarded[i], &forward, NULL);
    int code = program_pid > 0 ? lab_loopback_start(session, &program->loopback) : SESSION_REFUSED;
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (code)
        return code;
    code = wait_for_program();
    program_pid = 0; /* The PID may be reused from now on. */
    lab_loopback_finish(&program->loopback);
    return code;
}

int lab_exec(struct session *session, const struct arguments *arguments)
{
    struct program program = {.argv = arguments->rest,
                              .privileged = arguments->given & OPTION_PRIVILEGED,
                              .severctl = kernel_open_process(getpid()),
                              .severctl_pid = getpid()};
    if (arguments->word_count != 3 || !arguments->rest || !arguments->rest[0])
        return session_usage(session, "usage: severctl lab exec NODE -- COMMAND...");
    const char *node = arguments->words[2];
    int code = lab_loopback_parse(session, arguments->host_ports, &program.loopback);
    if (!code)
        code = find_node(session, node, arguments->host_ports != NULL, &program);
    if (!code)
        code = clock_environment_offer(session, node, arguments->rest[0],
                                       arguments->given & OPTION_ANYWAY, &program.clock);
    if (!code && !program.on_host)
        code = lab_loopback_listen(session, program.node, &program.loopback);
    return code ? code : run_program(session, &program);
}
