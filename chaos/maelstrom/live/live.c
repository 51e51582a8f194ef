/* One thread serves all nodes, with two pipes for each. Each iteration reads their output, advances
 * the test to the current time, and writes each node's pending input at once. Input that a node
 * does not accept stays in a buffer, so nothing blocks. Standard error goes straight to a file,
 * which --log-stderr follows.
 *
 * An iteration counts for at most TURN_NS. If a pager or SIGSTOP holds up this process, the test's
 * time stops too, so that no request times out while it or its response waits here. */
#include "chaos/maelstrom/live/live.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/maelstrom/live/node_clock.h"
#include "chaos/process/log_file.h"
#include "chaos/process/process.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"

#define POLL_NS (50 * NS_PER_MS) /* the interval for polling processes and logs */
#define TURN_NS (200 * NS_PER_MS)
#define LOGS_NS (10 * NS_PER_MS) /* the time budget for printing logs in each poll */
#define PAUSE_TIMEOUT_NS (10 * NS_PER_S)
enum { READ_BYTES = 1 << 16, LOG_BYTES = 4096, LAST_BYTES = 4096, LAST_LINES = 20 };
enum { BEHIND_BYTES = 1 << 20 }; /* A node with this much unread input is falling behind. */

struct node {
    const char *name;
    struct process process;
    struct node_clock clock;
    int input, output, log; /* this process's descriptors, or -1 once closed */
    struct text unwritten;  /* the node's pending input, from offset `written` */
    size_t written;
    bool paused;
    off_t logged;               /* bytes of the log that were shown */
    struct text line, log_line; /* incomplete lines */
};

struct live {
    const struct maelstrom_live_setup *setup;
    struct maelstrom *test;
    struct node nodes[MAELSTROM_NODES_MAX];
    size_t count, waiting_bytes;
    uint64_t origin_ns, turn_end_ns, stalled_ns;
};

static uint64_t now_ns(struct live *self)
{
    uint64_t at_ns = monotonic_now_ns() - self->origin_ns - self->stalled_ns;
    if (at_ns <= self->turn_end_ns)
        return at_ns;
    self->stalled_ns += at_ns - self->turn_end_ns;
    return self->turn_end_ns++;
}

static void close_end(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* ---- node input ------------------------------------------------------------------------------ */

static void deliver(void *context, size_t index, const char *line, size_t length)
{
    struct live *self = context;
    text_append_bytes(&self->nodes[index].unwritten, line, length);
    self->waiting_bytes += length;
    if (self->waiting_bytes > MAELSTROM_WAITING_BYTES_MAX)
        maelstrom_crash(self->test, MAELSTROM_NO_NODE,
                        "over %d MiB of messages are unread: do the nodes forward them in a loop?",
                        MAELSTROM_WAITING_BYTES_MAX >> 20);
}

static void forget(struct live *self, struct node *node, size_t length)
{
    struct text *buffer = &node->unwritten;
    self->waiting_bytes -= length;
    node->written += length;
    if (node->written <= buffer->length / 2)
        return;
    buffer->length -= node->written;
    memmove(buffer->data, buffer->data + node->written, buffer->length + 1);
    node->written = 0;
}

static void write_to(struct live *self, struct node *node)
{
    size_t length = node->unwritten.length - node->written;
    ssize_t done = length ? write(node->input, node->unwritten.data + node->written, length) : 0;
    if (done >= 0 || (errno != EAGAIN && errno != EINTR))
        forget(self, node, done >= 0 ? (size_t)done : length);
}

/* ---- node output ----------------------------------------------------------------------------- */

/* Appends the bytes up to the next newline, and returns true if the line is complete. An oversized
 * line stops growing once it exceeds the limit. */
static bool fill_line(struct text *line, const char **at, const char *end)
{
    const char *newline = memchr(*at, '\n', (size_t)(end - *at));
    if (line->length <= MAELSTROM_LINE_BYTES_MAX)
        text_append_bytes(line, *at, (size_t)((newline ? newline : end) - *at));
    *at = newline ? newline + 1 : end;
    return newline != NULL;
}

static void read_from(struct live *self, size_t index)
{
    char bytes[READ_BYTES];
    struct node *node = &self->nodes[index];
    pid_t writer = node->process.pid;
    ssize_t length = read(node->output, bytes, sizeof(bytes));
    if (length == 0)
        close_end(&node->output);
    maelstrom_advance(self->test, now_ns(self)); /* This may kill the node. */
    if (length <= 0 || node->process.pid != writer)
        return;
    for (const char *at = bytes; fill_line(&node->line, &at, bytes + length);
         text_clear(&node->line))
        maelstrom_take_line(self->test, index, text_get(&node->line), node->line.length);
}

/* Prints the next chunk of the node's log. Returns false if there is none. */
static bool show_log(struct live *self, struct node *node)
{
    char bytes[LOG_BYTES];
    struct text prefixed = {0};
    if (node->logged > lseek(node->log, 0, SEEK_END))
        node->logged = LOG_FILE_KEPT_BYTES; /* its middle was dropped: continue at the marker */
    ssize_t length = pread(node->log, bytes, sizeof(bytes), node->logged);
    if (length <= 0)
        return false;
    node->logged += length;
    for (const char *at = bytes; fill_line(&node->log_line, &at, bytes + length);
         text_clear(&node->log_line)) {
        text_clear(&prefixed);
        text_append(&prefixed, "%9s:  %s", node->name, text_get(&node->log_line));
        self->setup->log(NULL, text_get(&prefixed));
    }
    text_free(&prefixed);
    return true;
}

/* Prints logs for at most budget_ns, because nodes may write faster than this can print. */
static void follow_logs(struct live *self, uint64_t budget_ns)
{
    struct pollfd stop = {.fd = self->setup->stop_fd, .events = POLLIN};
    uint64_t begun_ns = monotonic_now_ns();
    bool more = self->setup->options->log_stderr;
    while (more && monotonic_now_ns() - begun_ns < budget_ns && poll(&stop, 1, 0) == 0) {
        more = false;
        for (size_t i = 0; i < self->count; i++)
            more |= show_log(self, &self->nodes[i]);
    }
}

static void read_log_tail(const struct node *node, struct text *out)
{
    char bytes[LAST_BYTES];
    off_t size = lseek(node->log, 0, SEEK_END);
    ssize_t length =
        pread(node->log, bytes, sizeof(bytes), size > LAST_BYTES ? size - LAST_BYTES : 0);
    ssize_t first = length;
    for (int lines = 0; first > 0 && (lines += bytes[first - 1] == '\n') <= LAST_LINES;)
        first--;
    if (length > 0)
        text_append_bytes(out, bytes + first, (size_t)(length - first));
}

/* ---- processes ------------------------------------------------------------------------------- */

static bool shifts_clocks(const struct maelstrom_options *options)
{
    for (size_t i = 0; i < options->fault_count; i++)
        if (options->faults[i].kind == MAELSTROM_CLOCK ||
            options->faults[i].random_kinds >> NEMESIS_CLOCK & 1)
            return true;
    return false;
}

static const char *working_directory(void)
{
    const char *temporary = getenv("TMPDIR");
    return temporary && temporary[0] ? temporary : "/tmp";
}

[[nodiscard]]
static int start(struct live *self, struct node *node, struct error *error)
{
    int input[2] = {-1, -1}, output[2] = {-1, -1}, code;
    struct text log = {0}, own_log = {0};
    if (!node->clock.page && shifts_clocks(self->setup->options) &&
        (code = node_clock_create(&node->clock, self->setup->logs_fd, self->setup->logs, node->name,
                                  error)) < 0)
        return code;
    text_append(&log, "%s/%s.log", self->setup->logs, node->name);
    text_append(&own_log, "/proc/self/fd/%d/%s.log", self->setup->logs_fd, node->name);
    if (pipe2(input, O_CLOEXEC) < 0 || pipe2(output, O_CLOEXEC) < 0 ||
        fcntl(input[1], F_SETFL, O_NONBLOCK) < 0 || fcntl(output[0], F_SETFL, O_NONBLOCK) < 0) {
        code = error_set(error, -errno, "can't create a pipe: %s", strerror(errno));
    } else {
        struct process_setup setup = {.arguments = self->setup->arguments,
                                      .environment =
                                          node->clock.page ? node->clock.environment : environ,
                                      .clock = {.page = node->clock.path.data, .insist = true},
                                      .directory = working_directory(),
                                      .log_path = text_get(&log),
                                      .own_log_path = text_get(&own_log),
                                      .input = input[0],
                                      .output = output[1]};
        code = process_start(&setup, &node->process, error);
    }
    close_end(&input[0]);
    close_end(&output[1]);
    node->input = input[1];
    node->output = output[0];
    if (node->log < 0)
        node->log = safe_path_open_beneath(self->setup->logs_fd, self->setup->logs,
                                           strrchr(text_get(&log), '/') + 1, NULL);
    text_free(&own_log);
    text_free(&log);
    return code;
}

static void look_at(struct live *self, size_t index)
{
    char status[64];
    struct node *node = &self->nodes[index];
    if (node->process.pid && !process_poll(&node->process))
        maelstrom_crash(self->test, index, "%s exited before the end of the test: %s", node->name,
                        process_describe_status(node->process.status, status, sizeof(status)));
}

static void stop(struct live *self, struct node *node)
{
    process_kill(&node->process);
    close_end(&node->input);
    close_end(&node->output);
    forget(self, node, node->unwritten.length - node->written);
    text_clear(&node->line);
}

static void control_node(void *context, size_t index, enum maelstrom_order order)
{
    struct live *self = context;
    struct node *node = &self->nodes[index];
    struct error error;
    size_t paused;
    int code = 0;
    look_at(self, index);
    node->paused = order == MAELSTROM_DO_PAUSE;
    if (order == MAELSTROM_DO_START)
        code = start(self, node, &error);
    else if (order == MAELSTROM_DO_KILL)
        stop(self, node);
    else if (order == MAELSTROM_DO_PAUSE)
        code = process_pause(&node->process, PAUSE_TIMEOUT_NS, &paused, &error);
    else
        code = process_resume(&node->process, PAUSE_TIMEOUT_NS, &error);
    if (code < 0)
        maelstrom_crash(
            self->test, index, "%s: %s%s", node->name, error.message,
            code == -ENOEXEC || code == -ENOENT
                ? " (a script must begin with #! and the path of an installed interpreter)"
                : "");
}

static void shift(void *context, size_t index, const struct clock_rule *rule)
{
    struct live *self = context;
    struct node *node = &self->nodes[index];
    struct error error;
    if (node_clock_set(&node->clock, &node->process, rule, &error) < 0)
        maelstrom_crash(self->test, index, "%s: %s", node->name, error.message);
}

/* ---- the event loop -------------------------------------------------------------------------- */

static void wait_and_read(struct live *self, uint64_t until_ns)
{
    struct pollfd fds[2 * MAELSTROM_NODES_MAX + 1];
    size_t count = self->count + 1;
    for (size_t i = 0; i < self->count; i++) {
        struct node *node = &self->nodes[i];
        write_to(self, node);
        fds[i] = (struct pollfd){.fd = node->output, .events = POLLIN};
        if (node->unwritten.length > 0)
            fds[count++] = (struct pollfd){.fd = node->input, .events = POLLOUT};
    }
    fds[self->count] = (struct pollfd){.fd = self->setup->stop_fd, .events = POLLIN};
    uint64_t at_ns = now_ns(self);
    struct timespec timeout = {.tv_nsec = until_ns > at_ns ? (long)(until_ns - at_ns) : 0};
    if (ppoll(fds, count, &timeout, NULL) <= 0)
        return;
    if (fds[self->count].revents)
        maelstrom_crash(self->test, MAELSTROM_NO_NODE, "the test was interrupted");
    for (size_t i = 0; i < self->count; i++)
        if (fds[i].revents)
            read_from(self, i);
}

static void play(struct live *self)
{
    /* Starts the nodes. The launch time does not count towards their timeouts. */
    maelstrom_advance(self->test, 0);
    self->origin_ns = monotonic_now_ns();
    for (uint64_t look_ns = 0;;) {
        uint64_t at_ns = now_ns(self), due_ns = maelstrom_advance(self->test, at_ns);
        self->turn_end_ns = at_ns + TURN_NS;
        if (at_ns >= look_ns || maelstrom_is_over(self->test)) {
            for (size_t i = 0; i < self->count; i++)
                look_at(self, i);
            follow_logs(self, LOGS_NS);
            look_ns = now_ns(self) + POLL_NS;
        }
        if (maelstrom_is_over(self->test))
            return;
        wait_and_read(self, due_ns < look_ns ? due_ns : look_ns);
    }
}

/* ---- warnings about the setup ---------------------------------------------------------------- */

static void warn_of_paths(struct live *self)
{
    struct text there = {0};
    for (size_t i = 0; i < self->setup->options->argument_count; i++) {
        const char *word = self->setup->options->arguments[i];
        text_clear(&there);
        text_append(&there, "%s/%s", working_directory(), word);
        if (word[0] != '/' && access(word, F_OK) == 0 && access(text_get(&there), F_OK) < 0)
            maelstrom_warn(self->test, "nodes run in %s, which has no %s: write \"$PWD/%s\"",
                           working_directory(), word, word);
    }
    text_free(&there);
}

static void warn_of_unread(struct live *self, const struct node *node)
{
    size_t bytes = node->unwritten.length - node->written;
    if (bytes >= BEHIND_BYTES && !node->paused)
        maelstrom_warn(self->test,
                       "%s had %zu MiB of unread messages at the end: is it stuck, or do the nodes "
                       "forward values that they have already seen?",
                       node->name, bytes >> 20);
}

static void warn_of_long_log(struct live *self, const struct node *node)
{
    struct text name = {0}, warning = {0};
    text_append(&name, "node-logs/%s.log", node->name);
    if (log_file_describe_loss(node->log, text_get(&name), &warning))
        maelstrom_warn(self->test, "%s", text_get(&warning));
    text_free(&name);
    text_free(&warning);
}

struct maelstrom *maelstrom_live_run(const struct maelstrom_live_setup *setup,
                                     struct text *log_tail)
{
    const struct ruleset *ruleset = &setup->options->ruleset;
    struct live self = {.setup = setup, .count = ruleset->node_count};
    for (size_t i = 0; i < self.count; i++)
        self.nodes[i] =
            (struct node){.name = ruleset->nodes[i].name, .input = -1, .output = -1, .log = -1};
    self.test = maelstrom_create(
        setup->options, &(struct maelstrom_hooks){&self, control_node, deliver, setup->log, shift});
    play(&self);
    if (self.stalled_ns > TURN_NS)
        maelstrom_warn(self.test,
                       "sever was blocked for %.1f s, perhaps by a pager or a busy machine: the "
                       "test's clock stopped, but the nodes' timers kept running",
                       (double)self.stalled_ns / 1e9);
    if (maelstrom_crashed_node(self.test) != MAELSTROM_NO_NODE)
        warn_of_paths(&self);
    for (size_t i = 0; i < self.count; i++) {
        warn_of_unread(&self, &self.nodes[i]);
        stop(&self, &self.nodes[i]);
        warn_of_long_log(&self, &self.nodes[i]);
    }
    follow_logs(&self, UINT64_MAX);
    for (size_t i = 0; i < self.count; i++) {
        struct node *node = &self.nodes[i];
        if (i == maelstrom_crashed_node(self.test))
            read_log_tail(node, log_tail);
        close_end(&node->log);
        node_clock_destroy(&node->clock);
        text_free(&node->unwritten);
        text_free(&node->line);
        text_free(&node->log_line);
    }
    return self.test;
}
