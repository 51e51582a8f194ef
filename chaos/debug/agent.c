/* The kernel's channel cannot be polled, so a child process relays the input. Nothing is cleaned
 * up, because the host kills the guest after the last message. */
#include "chaos/debug/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pty.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/virtual/kernel/debug.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/wire/lab_entry.h"

enum { STREAMS = 3, PIPE_BYTES = 1024 * 1024 };

struct agent {
    struct agent_start start;
    char *out, *directory, **arguments, **variables;
    int ours[STREAMS], theirs[STREAMS]; /* the two ends of each standard stream */
};

static long call_kernel(enum sever_call call, void *data, size_t size)
{
    return syscall(SYS_prctl, SEVER_PRCTL, (long)call, data, size);
}

static void require(bool is_done, const char *what)
{
    char message[256] = {AGENT_FAILURE};
    if (is_done)
        return;
    snprintf(message + 1, sizeof(message) - 1, "the guest cannot %s: %s", what, strerror(errno));
    call_kernel(SEVER_CALL_SEND, message, strlen(message));
    _exit(1);
}

static bool receive_start(struct agent *agent)
{
    static char message[SEVER_DATA_MAX];
    size_t arguments = 0, variables = 0;
    long size = call_kernel(SEVER_CALL_RECEIVE, message, sizeof(message));
    if (size <= 0)
        return false;
    memcpy(&agent->start, message + 1, sizeof(agent->start));
    agent->out = message + 1 + sizeof(agent->start);
    agent->directory = strchr(agent->out, '\0') + 1;
    for (char *at = agent->directory; (at += strlen(at) + 1) < message + size;) {
        if (arguments < agent->start.argument_count)
            ARRAY_APPEND(agent->arguments, arguments, at);
        else
            ARRAY_APPEND(agent->variables, variables, at);
    }
    ARRAY_APPEND(agent->arguments, arguments, NULL);
    ARRAY_APPEND(agent->variables, variables, NULL);
    return true;
}

static void open_streams(struct agent *agent)
{
    int master = -1, slave = -1, ends[2];
    for (int i = 0; i < STREAMS; i++) /* The kernel starts the agent without descriptors. */
        require(open("/dev/null", O_RDWR | O_CLOEXEC) >= 0, "open /dev/null");
    if (agent->start.has_terminal)
        require(openpty(&master, &slave, NULL, NULL, &agent->start.size) == 0, "open a terminal");
    for (int i = 0; i < STREAMS; i++) {
        bool is_pipe = master < 0 || (i == STDERR_FILENO && agent->start.separates_errors);
        if (is_pipe)
            require(pipe2(ends, O_CLOEXEC) == 0, "create a pipe");
        agent->ours[i] = is_pipe ? ends[i == STDIN_FILENO] : i == STDERR_FILENO ? -1 : master;
        agent->theirs[i] = is_pipe ? ends[i != STDIN_FILENO] : slave;
    }
}

static _Noreturn void relay_input(int fd)
{
    char message[1 + AGENT_CHUNK_BYTES];
    for (long size; (size = call_kernel(SEVER_CALL_RECEIVE, message, sizeof(message))) > 1;) {
        if (message[0] == AGENT_RESIZE)
            ioctl(fd, TIOCSWINSZ, message + 1);
        else if (write(fd, message + 1, (size_t)size - 1) < 0)
            break;
    }
    _exit(0);
}

/* The guest has no debug registers, so gdb must watch memory by stepping. */
static void configure_gdb(void)
{
    int fd = open(GUEST_HOME "/.gdbinit", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    require(fd >= 0 && dprintf(fd, "set can-use-hw-watchpoints 0\n") > 0, "write .gdbinit");
    close(fd);
}

static void enter_node(const struct agent *agent)
{
    errno = agent->start.init_pid ? -lab_entry_enter(agent->start.init_pid, NULL) : 0;
    require(errno == 0, "enter the node");
    require(mkdir(AGENT_OUT, 0755) == 0 && mount("hostfs", AGENT_OUT, "hostfs", 0, agent->out) == 0,
            "mount the output directory");
}

static _Noreturn void become_command(const struct agent *agent)
{
    setsid();
    for (int i = 0; i < STREAMS; i++)
        dup2(agent->theirs[i], i);
    (void)kernel_close_from(STREAMS);
    if (agent->start.has_terminal)
        ioctl(STDIN_FILENO, TIOCSCTTY, 0);
    call_kernel(SEVER_CALL_INPUT, NULL, 0);
    if (chdir(agent->directory) < 0)
        fprintf(stderr, "sever: warning: cannot enter %s at this moment: %s\n", agent->directory,
                strerror(errno));
    environ = agent->variables;
    execvp(agent->arguments[0], agent->arguments);
    int code = errno;
    fprintf(stderr, "sever: cannot run %s: %s\n", agent->arguments[0], strerror(code));
    _exit(code == ENOENT ? 127 : 126);
}

static size_t relay_chunk(const struct pollfd *stream, enum agent_message kind)
{
    char message[1 + AGENT_CHUNK_BYTES] = {(char)kind};
    ssize_t size = stream->revents ? read(stream->fd, message + 1, AGENT_CHUNK_BYTES) : 0;
    if (size <= 0)
        return 0;
    call_kernel(SEVER_CALL_SEND, message, 1 + (size_t)size);
    return (size_t)size;
}

/* Background processes may keep writing, so at most one full pipe is relayed after the exit. */
static void relay_output(const struct agent *agent, pid_t command)
{
    struct pollfd fds[] = {{.fd = kernel_open_process(command), .events = POLLIN},
                           {.fd = agent->ours[STDOUT_FILENO], .events = POLLIN},
                           {.fd = agent->ours[STDERR_FILENO], .events = POLLIN}};
    for (size_t late_bytes = 0; late_bytes <= PIPE_BYTES && poll(fds, STREAMS, -1) > 0;) {
        size_t size = relay_chunk(&fds[1], AGENT_OUTPUT) + relay_chunk(&fds[2], AGENT_ERRORS);
        if (fds[0].revents && !size)
            return;
        late_bytes += fds[0].revents ? size : 0;
    }
}

int agent_main(void)
{
    static struct agent agent;
    int status;
    if (!receive_start(&agent)) {
        fprintf(stderr, "sever: this command works only in a guest of sever debug\n");
        return 2;
    }
    open_streams(&agent);
    pid_t child = fork();
    require(child >= 0, "start a process");
    if (child == 0)
        relay_input(agent.ours[STDIN_FILENO]);
    if (!agent.start.has_terminal)
        close(agent.ours[STDIN_FILENO]);
    configure_gdb();
    enter_node(&agent);
    child = fork();
    require(child >= 0, "start a process");
    if (child == 0)
        become_command(&agent);
    relay_output(&agent, child);
    require(waitpid(child, &status, 0) == child, "wait for the command");
    status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    call_kernel(SEVER_CALL_SEND, (unsigned char[]){AGENT_EXIT, (unsigned char)status}, 2);
    _exit(0);
}
