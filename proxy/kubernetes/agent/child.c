#include "proxy/kubernetes/agent/child.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"
#include "proxy/wire/client.h"

#define TIMEOUT_NS (5 * NS_PER_S)

[[nodiscard]]
static int start(struct child *child)
{
    static unsigned children;
    const struct child_setting *setting = child->setting;
    char parent[32], ready[32];
    int ends[2];
    if (pipe2(ends, O_CLOEXEC))
        return -errno;
    snprintf(child->url, sizeof(child->url), "unix:%s/%u.sock", setting->directory, ++children);
    snprintf(parent, sizeof(parent), "--die-with-parent=%d", (int)getpid());
    snprintf(ready, sizeof(ready), "--ready-fd=%d", ends[1]);
    pid_t pid = fork();
    if (pid == 0) {
        if (setns(setting->host_network, CLONE_NEWNET) == 0 && fcntl(ends[1], F_SETFD, 0) == 0)
            execl("/proc/self/exe", "severd", "--listen", child->url, "--cluster-member",
                  "--workers=1", "--memory=256MiB", parent, ready,
                  setting->adopt_by ? "--adopt-by" : NULL, setting->adopt_by, NULL);
        _exit(126);
    }
    int code = pid < 0 ? -errno : 0;
    close(ends[1]);
    if (code)
        kernel_close(&ends[0]);
    child->pid = code ? 0 : pid;
    child->ready = ends[0];
    child->exited = false;
    child->kill_ns = 0;
    return code;
}

static void *perform(void *context)
{
    struct child_call *call = context;
    struct wire_client *client = NULL;
    (void)wait_input(call->child->ready, -1, monotonic_now_ns() + TIMEOUT_NS);
    int code = wire_client_create(call->child->url, "kubernetes", &client, &call->error);
    for (size_t i = 0; !code && i < json_array_size(call->requests); i++) {
        json_t *request = json_array_get(call->requests, i), *response = NULL;
        wire_client_set_timeout(client, TIMEOUT_NS);
        code = wire_client_request(client, json_text_at(request, "method"),
                                   json_text_at(request, "path"), json_object_get(request, "body"),
                                   &response, &call->error);
        json_array_append_new(call->responses, response ?: json_null());
    }
    wire_client_destroy(client);
    call->error.code = code;
    call->ended = true;
    eventfd_write(call->child->setting->wake, 1);
    return NULL;
}

static void finish(struct child_call *call, struct plan *plan, uint64_t now_ns)
{
    plan_respond(plan, (enum plan_channel)(call - call->child->calls), call->responses,
                 &call->error, now_ns);
    json_decref(call->requests);
    json_decref(call->responses);
    *call = (struct child_call){0};
}

void child_collect(struct child *child, struct plan *plan, uint64_t now_ns)
{
    char why[64];
    bool busy = false;
    for (struct child_call *call = child->calls; call < child->calls + PLAN_CHANNELS; call++) {
        if (call->ended && pthread_join(call->thread, NULL) == 0)
            finish(call, plan, now_ns);
        busy |= call->requests != NULL;
    }
    if (child->pid && !child->exited)
        child->exited = waitpid(child->pid, &child->status, WNOHANG) == child->pid;
    if (!child->pid || !child->exited || busy)
        return;
    snprintf(why, sizeof(why),
             WIFEXITED(child->status) ? "it exited with status %d" : "it was killed by signal %d",
             WIFEXITED(child->status) ? WEXITSTATUS(child->status) : WTERMSIG(child->status));
    child->pid = 0;
    kernel_close(&child->ready);
    unlink(child->url + strlen("unix:"));
    plan_child_ended(plan, why, now_ns);
}

void child_drive(struct child *child, struct plan *plan, uint64_t now_ns)
{
    int code = plan->child == PLAN_CHILD_RUNNING && !child->pid ? start(child) : 0;
    if (code)
        plan_child_ended(plan, strerror(-code), now_ns);
    if (plan->child == PLAN_CHILD_STOPPING && child->pid && !child->exited) {
        bool overdue = plan->failure[0] || (child->kill_ns && now_ns >= child->kill_ns);
        kill(child->pid, overdue ? SIGKILL : SIGTERM);
        child->kill_ns = child->kill_ns ?: now_ns + TIMEOUT_NS;
    }
    for (enum plan_channel channel = 0; channel < PLAN_CHANNELS; channel++) {
        struct child_call *call = &child->calls[channel];
        if (call->requests || !(call->requests = plan_request(plan, channel, now_ns)))
            continue;
        call->child = child;
        call->responses = json_array();
        if (pthread_create(&call->thread, NULL, perform, call) == 0)
            continue;
        error_fill(&call->error, -EAGAIN, "", "cannot start a thread");
        finish(call, plan, now_ns);
    }
}
