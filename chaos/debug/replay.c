#include "chaos/debug/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/debug/agent.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define SCRATCH ".replay" /* This exists in the output directory while a guest runs. */

struct listener {
    struct replay *replay;
    struct replay_message message;
    uint64_t began_ns, progress_ns;
    bool has_ended, has_stopped;
    int code;
};

int replay_receive(const struct replay *replay, struct replay_message *message)
{
    ssize_t size =
        recv(replay->socket, message, offsetof(struct replay_message, size), MSG_DONTWAIT);
    if (size < 0 && errno == ECONNRESET) /* The kernel's last messages follow this error. */
        return -EAGAIN;
    if (size < (ssize_t)sizeof(message->report))
        return size < 0 && errno == EAGAIN ? -EAGAIN : -EPIPE;
    message->size = (size_t)size - sizeof(message->report);
    return 0;
}

static void show_progress(struct listener *self, uint64_t guest_ns)
{
    const struct replay *replay = self->replay;
    uint64_t elapsed_ns = monotonic_now_ns() - self->began_ns;
    char line[128];
    if (elapsed_ns < self->progress_ns)
        return;
    if (self->has_ended)
        snprintf(line, sizeof(line), "%s: the run has ended", replay->purpose);
    else if (guest_ns < replay->origin_ns)
        snprintf(line, sizeof(line), "%s: the cluster is starting", replay->purpose);
    else
        snprintf(line, sizeof(line), "%s: at %.1f s", replay->purpose,
                 (double)(guest_ns - replay->origin_ns) / (double)NS_PER_S);
    self->progress_ns = elapsed_ns + run_context_show_progress(replay->context, line, elapsed_ns);
}

static bool handle_message(struct listener *self)
{
    if (self->code || replay_receive(self->replay, &self->message) < 0)
        return false;
    self->has_ended |= self->message.report.kind == SEVER_REPORT_END;
    if (self->message.report.kind == SEVER_REPORT_STOP) {
        self->has_stopped = true;
        run_context_show_progress(self->replay->context, NULL, 0);
    }
    self->code = self->replay->on_message(self->replay, &self->message);
    return !self->code;
}

static bool listen_until(void *argument, uint64_t guest_ns, uint64_t deadline_ns)
{
    struct listener *self = argument;
    show_progress(self, guest_ns);
    while (wait_ready(self->replay->socket, POLLIN, -1, deadline_ns) == 0 && handle_message(self))
        continue;
    if (signals_count())
        self->code = error_set(self->replay->error, -ECANCELED, "interrupted");
    return !self->code;
}

[[nodiscard]]
static int send_request(struct replay *replay, int *kernel_end)
{
    struct sever_request *request = &replay->request;
    int ends[2];
    request->key = checkpoints_key();
    snprintf(request->directory, sizeof(request->directory), "/proc/self/fd/%d/..", GUEST_FD_OUT);
    snprintf(request->agent[0], sizeof(request->agent[0]), GUEST_BIN "/sever");
    snprintf(request->agent[1], sizeof(request->agent[1]), AGENT_COMMAND);
    snprintf(request->never_frozen, sizeof(request->never_frozen), "sever-disk");
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    replay->socket = ends[0];
    *kernel_end = ends[1];
    return send(replay->socket, request, sizeof(*request), 0) < 0 ? -errno : 0;
}

[[nodiscard]]
static int run_in(struct replay *replay, int directory_fd, struct guest_debugger *debugger)
{
    struct listener self = {
        .replay = replay, .began_ns = monotonic_now_ns(), .progress_ns = RUN_PROGRESS_NS};
    struct error error = {0};
    debugger->context = &self;
    int code = run_virtual_replay(replay->context, directory_fd, debugger, &replay->result, &error);
    debugger->context = NULL;
    while (handle_message(&self))
        continue;
    if (self.progress_ns != RUN_PROGRESS_NS && !self.has_stopped)
        run_context_show_progress(replay->context, NULL, 0);
    if (!self.code && code < 0)
        *replay->error = error;
    return self.code ?: code;
}

int replay_run(struct replay *replay)
{
    struct guest_debugger debugger = {.fd = -1, .listen = listen_until};
    int parent = replay->context->directory_fd, scratch = -1;
    replay->socket = -1;
    if (mkdirat(parent, SCRATCH, 0755) == 0)
        scratch = openat(parent, SCRATCH, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int code = scratch < 0 ? -errno : send_request(replay, &debugger.fd);
    if (code < 0)
        error_set(replay->error, code, "cannot prepare the replay: %s", strerror(-code));
    else
        code = run_in(replay, scratch, &debugger);
    if (file_tree_empty(parent, SCRATCH) == 0)
        unlinkat(parent, SCRATCH, AT_REMOVEDIR);
    kernel_close(&scratch);
    kernel_close(&debugger.fd);
    kernel_close(&replay->socket);
    return code;
}
