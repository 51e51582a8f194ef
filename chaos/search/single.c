/* A real run may leave its process in the namespaces of a lab for good. Further runs are therefore
 * started by a process that was forked before the first run, and has waited since then. It receives
 * the result, and sends the amended one back. */
#include "chaos/search/single.h"

#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "chaos/run/publish.h"
#include "chaos/search/control.h"
#include "chaos/search/variations.h"
#include "chaos/terminal/signals.h"
#include "chaos/verdict/regression.h"
#include "proxy/base/wait.h"

struct standby {
    pid_t pid;
    int socket; /* It is open only if `pid` is positive. */
};

static bool needs_further_runs(const struct run_context *context)
{
    return control_is_needed(context) || variations_are_needed(context);
}

/* Amends context->result. The context's report may be that of before the run. */
static void do_further_runs(struct run_context *context)
{
    if (control_is_needed(context))
        control_run(context);
    if (variations_are_needed(context))
        variations_run(context);
}

static void send_result(int socket, const struct run_result *result)
{
    json_t *object = run_result_encode(result);
    json_dumpfd(object, socket, JSON_COMPACT);
    json_decref(object);
    shutdown(socket, SHUT_WR);
}

static bool receive_result(int socket, struct run_result *result)
{
    struct text text = {0};
    char buffer[4096];
    for (ssize_t length; (length = TEMP_FAILURE_RETRY(read(socket, buffer, sizeof(buffer)))) > 0;)
        text_append_bytes(&text, buffer, (size_t)length);
    json_t *object = json_loads(text_get(&text), 0, NULL);
    text_free(&text);
    if (!object)
        return false;
    run_result_free(result);
    *result = run_result_decode(object);
    json_decref(object);
    return true;
}

static _Noreturn void stand_by(struct run_context *context, pid_t parent, int socket)
{
    run_release_space(context);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
        receive_result(socket, &context->result)) {
        do_further_runs(context);
        fflush(stdout);
        send_result(socket, &context->result);
    }
    _exit(0);
}

static struct standby start_standby(struct run_context *context)
{
    int ends[2];
    pid_t parent = getpid();
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return (struct standby){0};
    fflush(NULL);
    struct standby standby = {fork(), ends[0]};
    if (standby.pid <= 0)
        close(ends[0]);
    if (standby.pid == 0)
        stand_by(context, parent, ends[1]);
    close(ends[1]);
    proc_spare_child(standby.pid > 0 ? standby.pid : 0);
    return standby;
}

static bool ask_standby(const struct standby *standby, struct run_context *context)
{
    if (standby->pid <= 0)
        return false;
    send_result(standby->socket, &context->result);
    if (wait_input(standby->socket, context->abort_fd, UINT64_MAX) < 0)
        kill(standby->pid, SIGTERM);
    return receive_result(standby->socket, &context->result);
}

static void stop_standby(const struct standby *standby)
{
    if (standby->pid <= 0)
        return;
    shutdown(standby->socket, SHUT_WR);
    close(standby->socket);
    (void)TEMP_FAILURE_RETRY(waitpid(standby->pid, NULL, 0));
    proc_spare_child(0);
}

enum verdict_outcome single_run(const struct run_options *options)
{
    struct run_context context = {0};
    if (!run_context_start(&context, options))
        return run_context_end(&context, VERDICT_CANNOT_RUN);
    const struct cluster_mode_type *mode = cluster_mode_of(context.options.mode);
    bool may_repeat =
        !options->runs_once && !cluster_type_of(context.experiment.cluster.network)->adopts_nodes;
    bool needs_standby = may_repeat && !mode->runs_in_process && !mode->runs_in_guest;
    struct standby standby = needs_standby ? start_standby(&context) : (struct standby){0};
    run_perform(&context);
    if (may_repeat && !signals_count() && needs_further_runs(&context)) {
        signals_catch(true);
        if (!needs_standby)
            do_further_runs(&context);
        else if (!ask_standby(&standby, &context))
            run_result_set_error(&context.result, "the process for further runs has failed");
    }
    stop_standby(&standby);
    regression_compare(&context.result, &context.experiment.failure);
    return run_context_end(&context, run_publish(&context));
}
