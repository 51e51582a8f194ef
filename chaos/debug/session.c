/* The kernel blocks while it writes to us, so we never block while we write to it. */
#include "chaos/debug/session.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "chaos/debug/agent.h"
#include "proxy/base/kernel.h"
#include "proxy/base/wait.h"

enum { ESCAPE_KEY = 0x1d }; /* Ctrl-] */

struct session {
    const struct replay *replay;
    int abort_fd, resize_fd;
    bool has_terminal, has_input, has_warned;
    struct text unsent; /* the next message to the agent */
    struct replay_message message;
    int status; /* This is -1 while the command runs. */
};

bool session_has_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

static void queue(struct session *self, enum agent_message kind, const void *data, size_t size)
{
    text_append_bytes(&self->unsent, &(char){(char)kind}, 1);
    text_append_bytes(&self->unsent, data, size);
}

[[nodiscard]]
static int queue_start(struct session *self, const struct session_command *command)
{
    struct agent_start start = {.init_pid = command->init_pid,
                                .has_terminal = self->has_terminal,
                                .separates_errors = !isatty(STDERR_FILENO)};
    ioctl(STDOUT_FILENO, TIOCGWINSZ, &start.size);
    while (command->arguments[start.argument_count])
        start.argument_count++;
    queue(self, AGENT_START, &start, sizeof(start));
    text_append(&self->unsent, "%s%c%s%c", self->replay->request.directory, '\0',
                command->directory, '\0');
    for (size_t i = 0; i < start.argument_count; i++)
        text_append(&self->unsent, "%s%c", command->arguments[i], '\0');
    text_append_bytes(&self->unsent, command->variables.data, command->variables.length);
    if (self->unsent.length <= SEVER_DATA_MAX)
        return 0;
    return error_set(self->replay->error, -E2BIG,
                     "the command and its variables exceed %d KiB: put it into a script",
                     SEVER_DATA_MAX / 1024);
}

static void queue_input(struct session *self)
{
    char bytes[AGENT_CHUNK_BYTES];
    ssize_t size = read(STDIN_FILENO, bytes, sizeof(bytes));
    if (size < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    self->has_input = size > 0;
    if (self->has_terminal && (size <= 0 || memchr(bytes, ESCAPE_KEY, (size_t)size)))
        self->status = 128 + SIGHUP;
    queue(self, AGENT_INPUT, bytes, size > 0 ? (size_t)size : 0);
}

static void queue_size(struct session *self)
{
    struct signalfd_siginfo signal;
    struct winsize size;
    if (read(self->resize_fd, &signal, sizeof(signal)) > 0 &&
        ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
        queue(self, AGENT_RESIZE, &size, sizeof(size));
}

[[nodiscard]]
static int write_output(struct session *self, int fd, const unsigned char *bytes, size_t size)
{
    for (size_t done = 0; done < size && !wait_ready(fd, POLLOUT, self->abort_fd, UINT64_MAX);) {
        ssize_t length = write(fd, bytes + done, size - done);
        if (length < 0 && errno == EPIPE) {
            self->status = 128 + SIGPIPE;
            break;
        }
        if (length < 0 && errno != EINTR && errno != EAGAIN)
            return error_set(self->replay->error, -EIO, "cannot write the command's output: %s",
                             strerror(errno));
        done += length > 0 ? (size_t)length : 0;
    }
    return 0;
}

[[nodiscard]]
static int handle_agent(struct session *self)
{
    const unsigned char *bytes = self->message.data + 1;
    size_t size = self->message.size - 1;
    switch (self->message.data[0]) {
    case AGENT_OUTPUT:
        return write_output(self, STDOUT_FILENO, bytes, size);
    case AGENT_ERRORS:
        return write_output(self, STDERR_FILENO, bytes, size);
    case AGENT_EXIT:
        self->status = bytes[0];
        return 0;
    default:
        return error_set(self->replay->error, -EIO, "%.*s", (int)size, (const char *)bytes);
    }
}

static void print_notice(const struct session *self, const char *text)
{
    bool is_raw = self->has_terminal && isatty(STDERR_FILENO);
    fprintf(stderr, "sever: %s%s\n", text, is_raw ? "\r" : "");
}

[[nodiscard]]
static int handle_message(struct session *self)
{
    int code = replay_receive(self->replay, &self->message);
    if (code < 0)
        return code == -EAGAIN ? 0 : code;
    uint64_t kind = self->message.report.kind;
    if (kind == SEVER_REPORT_END && !self->replay->context->options.quiet)
        print_notice(self, "the workload and the timeline have ended; the nodes keep running");
    if (kind == SEVER_REPORT_BLOCKED && !self->has_warned) {
        print_notice(self, "the nodes are frozen; if this command waits for one, press Ctrl-C and "
                           "use sever debug --keep-running");
        self->has_warned = true;
    }
    return kind == SEVER_REPORT_AGENT && self->message.size ? handle_agent(self) : 0;
}

[[nodiscard]]
static int relay(struct session *self)
{
    enum { ABORT, KERNEL, RESIZE, INPUT, COUNT };
    int socket = self->replay->socket;
    if (self->unsent.length &&
        send(socket, self->unsent.data, self->unsent.length, MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
        text_clear(&self->unsent);
    bool is_full = self->unsent.length;
    struct pollfd fds[] = {
        [ABORT] = {.fd = self->abort_fd, .events = POLLIN},
        [KERNEL] = {.fd = socket, .events = is_full ? POLLIN | POLLOUT : POLLIN},
        [RESIZE] = {.fd = is_full ? -1 : self->resize_fd, .events = POLLIN},
        [INPUT] = {.fd = is_full || !self->has_input ? -1 : STDIN_FILENO, .events = POLLIN}};
    poll(fds, COUNT, -1);
    if (fds[ABORT].revents)
        return error_set(self->replay->error, -ECANCELED, "interrupted");
    if (fds[RESIZE].revents)
        queue_size(self);
    else if (fds[INPUT].revents)
        queue_input(self);
    return handle_message(self);
}

int session_run(const struct replay *replay, const struct session_command *command, int abort_fd)
{
    struct session self = {
        .replay = replay, .abort_fd = abort_fd, .resize_fd = -1, .has_input = true, .status = -1};
    struct termios before;
    sigset_t resize;
    sigemptyset(&resize);
    sigaddset(&resize, SIGWINCH);
    self.has_terminal = session_has_terminal() && tcgetattr(STDIN_FILENO, &before) == 0;
    if (self.has_terminal) {
        struct termios raw = before;
        cfmakeraw(&raw);
        tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
        sigprocmask(SIG_BLOCK, &resize, NULL);
        self.resize_fd = signalfd(-1, &resize, SFD_CLOEXEC);
    }
    int code = queue_start(&self, command);
    while (code == 0 && self.status < 0)
        code = relay(&self);
    if (self.has_terminal)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &before);
    kernel_close(&self.resize_fd);
    text_free(&self.unsent);
    return code < 0 ? code : self.status;
}
