#include "chaos/wrap/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <termios.h>
#include <unistd.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/process/streams.h"
#include "chaos/wrap/shell.h"
#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

#define PROMPT_NS (500 * NS_PER_MS)
#define SCREEN_SWITCH "\033[?1049" /* With h, this selects the alternate screen, and l leaves it. */
enum { LINE_BYTES = 4096, PROMPT_BYTES = 256, PAUSE_MS = 50, LAST_READS_MAX = 64 };

struct wrap_terminal {
    enum wrap_terminal_user user;
    int master, slave, screen;
    int file;             /* the history of a shell, or else the launcher's log */
    int own_output, held; /* While our output goes to `held`, the first is where it belongs. */
    size_t matched;       /* The output so far ends with this much of SCREEN_SWITCH. */
    off_t log_size;
    uint64_t prompt_ns; /* when the end of the log counts as a prompt, or 0 */
    pthread_t thread;
    bool has_thread;
    atomic_bool ends_input, stops, has_answers;
    struct termios original; /* the modes of the user's terminal */
    bool has_original;       /* In the background, we would see the modes of another program. */
    bool is_raw, is_full_screen, has_prompted;
    unsigned char typed[LINE_BYTES], answer[LINE_BYTES];
    size_t typed_length,
        answer_length; /* What is typed waits until the shell's terminal has room. */
};

/* ---- recording ------------------------------------------------------------------------------- */

static void end_answer(struct wrap_terminal *self)
{
    dprintf(self->file, WRAP_SHELL_ANSWER "%.*s\n", (int)self->answer_length, (char *)self->answer);
    self->answer_length = 0;
}

/* This repeats the kernel's line editing. */
static void edit_answer(struct wrap_terminal *self, const cc_t *keys, unsigned char key)
{
    size_t *length = &self->answer_length;
    if (key == '\r' || key == '\n') {
        end_answer(self);
    } else if (key == keys[VERASE]) {
        while (*length && (self->answer[--*length] & 0xc0) == 0x80) /* a continuation in UTF-8 */
            continue;
    } else if (key == keys[VWERASE]) {
        while (*length && self->answer[*length - 1] == ' ')
            --*length;
        while (*length && self->answer[*length - 1] != ' ')
            --*length;
    } else if (key == keys[VKILL] || key == keys[VINTR] || key == keys[VSUSP]) {
        *length = 0;
    } else if ((key >= ' ' || key == '\t') && *length < LINE_BYTES) {
        self->answer[(*length)++] = key;
    }
}

/* The shell's own line editor turns the echo off too. */
static void record(struct wrap_terminal *self)
{
    struct termios modes = {0};
    if (self->is_full_screen)
        return;
    if (self->has_prompted)
        atomic_store(&self->has_answers, true);
    if (self->user != WRAP_TERMINAL_SHELL)
        return;
    tcgetattr(self->master, &modes);
    if (!(modes.c_lflag & ECHO)) {
        bool ends_line = memchr(self->typed, '\r', self->typed_length) ||
                         memchr(self->typed, '\n', self->typed_length);
        self->answer_length = 0;
        if (ends_line &&
            (modes.c_lflag & ICANON || tcgetpgrp(self->master) != tcgetsid(self->master)))
            dprintf(self->file, WRAP_SHELL_HIDDEN "\n");
        return;
    }
    for (size_t i = 0; i < self->typed_length; i++)
        edit_answer(self, modes.c_cc, self->typed[i]);
    if (self->answer_length && !(modes.c_lflag & ICANON))
        end_answer(self);
}

/* ---- relaying -------------------------------------------------------------------------------- */

static void copy_size(const struct wrap_terminal *self)
{
    struct winsize size;
    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) == 0)
        ioctl(self->master, TIOCSWINSZ, &size);
}

static void write_all(int fd, const char *bytes, ssize_t length)
{
    for (ssize_t at = 0, written = 0; at < length && written >= 0; at += written)
        written = write(fd, bytes + at, (size_t)(length - at));
}

static void hold_own_output(struct wrap_terminal *self)
{
    if (self->held >= 0 || self->own_output < 0 || !isatty(self->own_output))
        return;
    self->held = memfd_create("output", MFD_CLOEXEC);
    if (self->held >= 0)
        dup2(self->held, STDOUT_FILENO);
}

static void release_own_output(struct wrap_terminal *self)
{
    char bytes[LINE_BYTES];
    if (self->held < 0)
        return;
    flockfile(stdout);
    dup2(self->own_output, STDOUT_FILENO);
    lseek(self->held, 0, SEEK_SET);
    for (ssize_t length; (length = read(self->held, bytes, sizeof(bytes))) > 0;)
        write_all(STDOUT_FILENO, bytes, length);
    funlockfile(stdout);
    kernel_close(&self->held);
}

static void follow_screen(struct wrap_terminal *self, char byte)
{
    bool is_complete = self->matched == strlen(SCREEN_SWITCH);
    if (is_complete && (byte == 'h' || byte == 'l')) {
        self->is_full_screen = byte == 'h';
        if (self->is_full_screen && self->user == WRAP_TERMINAL_SHELL)
            dprintf(self->file, WRAP_SHELL_FULL_SCREEN "\n");
    }
    if (!is_complete && byte == SCREEN_SWITCH[self->matched])
        self->matched++;
    else
        self->matched = byte == SCREEN_SWITCH[0];
}

static bool is_in_background(void)
{
    pid_t foreground = tcgetpgrp(STDIN_FILENO);
    return foreground > 0 && foreground != getpgrp();
}

/* Sever's own lines need the terminal's output processing, so that is off only while a program such
 * as an editor wants it. The user's shell changes the modes whenever it has suspended Sever. */
static void update_modes(struct wrap_terminal *self)
{
    struct termios present;
    bool was_raw = self->is_raw;
    self->is_raw = false;
    if (is_in_background() || tcgetattr(STDIN_FILENO, &present) < 0)
        return;
    if (atomic_load(&self->ends_input)) {
        if (was_raw)
            tcsetattr(STDIN_FILENO, TCSANOW, &self->original);
        return;
    }
    if (!self->has_original)
        self->original = present;
    self->has_original = true;
    struct termios wanted = self->original, inner = self->original;
    cfmakeraw(&wanted);
    tcgetattr(self->master, &inner);
    if (self->user == WRAP_TERMINAL_SHELL || self->is_full_screen) {
        wanted.c_oflag = inner.c_oflag;
    } else {
        wanted.c_oflag = self->original.c_oflag;
        wanted.c_lflag |= ISIG;
    }
    bool is_set = present.c_lflag == wanted.c_lflag && present.c_oflag == wanted.c_oflag;
    self->is_raw = is_set || tcsetattr(STDIN_FILENO, TCSANOW, &wanted) == 0;
}

/* Returns whether there was output. A script in the background must not draw over other work. */
static bool copy_output(struct wrap_terminal *self)
{
    char bytes[LINE_BYTES];
    ssize_t length = read(self->master, bytes, sizeof(bytes));
    if (self->user == WRAP_TERMINAL_SCRIPT && is_in_background())
        return length > 0;
    for (ssize_t i = 0; i < length; i++)
        follow_screen(self, bytes[i]);
    update_modes(self);
    if (self->is_full_screen)
        hold_own_output(self);
    write_all(self->screen, bytes, length);
    if (!self->is_full_screen)
        release_own_output(self);
    return length > 0;
}

/* A line that stays unfinished at the end of the log is probably a question. */
static void show_prompt(struct wrap_terminal *self)
{
    char tail[PROMPT_BYTES + 1] = "";
    off_t size = lseek(self->file, 0, SEEK_END);
    if (size != self->log_size)
        self->prompt_ns = monotonic_now_ns() + PROMPT_NS;
    self->log_size = size;
    if (!self->prompt_ns || monotonic_now_ns() < self->prompt_ns)
        return;
    self->prompt_ns = 0;
    (void)!pread(self->file, tail, PROMPT_BYTES, size > PROMPT_BYTES ? size - PROMPT_BYTES : 0);
    const char *newline = strrchr(tail, '\n'), *line = newline ? newline + 1 : tail;
    self->has_prompted = *line != '\0';
    if (self->has_prompted)
        dprintf(self->screen, "\r%s", line);
}

static void copy_input(struct wrap_terminal *self, bool is_readable)
{
    if (is_readable) {
        ssize_t length = read(STDIN_FILENO, self->typed, sizeof(self->typed));
        if (length == 0 || (length < 0 && errno != EAGAIN))
            wrap_terminal_end_input(self);
        self->typed_length = length > 0 ? (size_t)length : 0;
        record(self);
    }
    ssize_t written = self->typed_length ? write(self->master, self->typed, self->typed_length) : 0;
    if (written > 0) {
        self->typed_length -= (size_t)written;
        memmove(self->typed, self->typed + written, self->typed_length);
    }
}

static void *relay(void *context)
{
    struct wrap_terminal *self = context;
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    if (self->user ==
        WRAP_TERMINAL_SHELL) /* A program such as timeout runs us in the background. */
        tcsetpgrp(STDIN_FILENO, getpgrp());
    while (!atomic_load(&self->stops)) {
        update_modes(self);
        struct pollfd polled[] = {
            {.fd = self->is_raw && !self->typed_length ? STDIN_FILENO : -1, .events = POLLIN},
            {.fd = self->master, .events = POLLIN}};
        poll(polled, 2, PAUSE_MS);
        copy_size(self);
        copy_input(self, polled[0].revents && !is_in_background());
        copy_output(self);
        if (self->user == WRAP_TERMINAL_SCRIPT && self->is_raw && !self->is_full_screen)
            show_prompt(self);
    }
    wrap_terminal_end_input(self);
    for (int i = 0; i < LAST_READS_MAX && copy_output(self); i++)
        continue;
    if (self->is_full_screen) /* The program was killed. */
        dprintf(self->screen, SCREEN_SWITCH "l");
    release_own_output(self);
    return NULL;
}

/* Returns 0 or -errno. */
[[nodiscard]]
static int open_descriptors(struct wrap_terminal *self, int directory_fd)
{
    bool is_shell = self->user == WRAP_TERMINAL_SHELL;
    int ends[2] = {-1, -1};
    int screen = is_shell || isatty(STDOUT_FILENO) ? STDOUT_FILENO : STDIN_FILENO;
    self->held = -1;
    self->screen = fcntl(screen, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    self->own_output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    self->file = openat(directory_fd, is_shell ? WRAP_SHELL_HISTORY : CLUSTER_LAUNCHER_LOG,
                        O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    int result = self->file < 0 ? -1 : streams_open_output(true, ends);
    self->master = ends[0];
    self->slave = ends[1];
    result = result ?: tcgetattr(STDIN_FILENO, &self->original);
    if (is_shell || !is_in_background())
        result = result ?: tcsetattr(self->slave, TCSANOW, &self->original);
    result = result ?: fcntl(self->master, F_SETFL, O_NONBLOCK);
    return result < 0 ? -errno : 0;
}

int wrap_terminal_open(int directory_fd, enum wrap_terminal_user user,
                       struct wrap_terminal **terminal, struct error *error)
{
    if (!isatty(STDIN_FILENO))
        return 0;
    struct wrap_terminal *self = *terminal = memory_allocate_zeroed(1, sizeof(*self));
    self->user = user;
    int code = open_descriptors(self, directory_fd);
    copy_size(self);
    code = code ?: -pthread_create(&self->thread, NULL, relay, self);
    self->has_thread = code == 0;
    if (code < 0)
        return error_set(error, code, "cannot open a terminal for the launcher: %s",
                         strerror(-code));
    return self->slave;
}

bool wrap_terminal_has_answers(const struct wrap_terminal *terminal)
{
    return terminal && atomic_load(&terminal->has_answers);
}

void wrap_terminal_end_input(struct wrap_terminal *terminal)
{
    if (terminal)
        atomic_store(&terminal->ends_input, true);
}

void wrap_terminal_close(struct wrap_terminal *terminal)
{
    if (!terminal)
        return;
    atomic_store(&terminal->stops, true);
    if (terminal->has_thread)
        pthread_join(terminal->thread, NULL);
    kernel_close(&terminal->master);
    kernel_close(&terminal->slave);
    kernel_close(&terminal->file);
    kernel_close(&terminal->screen);
    kernel_close(&terminal->own_output);
    free(terminal);
}
