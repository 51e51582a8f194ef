/* A child prints its verdict as JSON into a pipe, and the end of that pipe shows that it has ended.
 * Each child has its own process group, so a signal from the terminal reaches it only through the
 * parent, which therefore knows which runs were cut short. A child that is asked to end gets
 * SIGTERM, and SIGKILL if it has not cleaned up within the grace period. */
#include "chaos/run/children.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/run/signals.h"
#include "chaos/run/workers.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { POLL_MS = 100, READ_BYTES = 16384 };
#define GRACE_NS (40 * NS_PER_S)

/* Real runs leave half of the cores free, because their results depend on timing. */
unsigned children_default_jobs(bool simulated)
{
    return simulated ? workers_count() : (workers_count() + 1) / 2;
}

uint64_t children_default_timeout_ns(const struct experiment *experiment, bool simulated)
{
    return 60 * NS_PER_S + 10 * experiment->duration_ns +
           (simulated ? 0 : 4 * experiment->cluster.ready_within_ns);
}

static _Noreturn void run_child(const struct child_job *job, pid_t parent, int output, int errors,
                                const sigset_t *mask)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() != parent)
        _exit(REPORT_CANNOT_RUN);
    setpgid(0, 0);
    signals_catch(false);
    signals_close();
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    pthread_sigmask(SIG_SETMASK, mask, NULL);
    dup2(output, STDOUT_FILENO);
    dup2(errors, STDERR_FILENO);
    if (!job->options) {
        json_dumpf(job->work(job->context, job->tag), stdout, JSON_COMPACT);
        _exit(fflush(stdout) == 0 ? 0 : REPORT_CANNOT_RUN);
    }
    struct run_options options = *job->options;
    options.json = true;
    exit((int)(options.simulated ? run_simulation(&options) : run_experiment(&options)));
}

void children_start(struct children *children, const struct child_job *job)
{
    assert(children->count < CHILDREN_MAX);
    int ends[2] = {-1, -1};
    pid_t parent = getpid();
    sigset_t all, mask;
    fflush(NULL);
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    sigfillset(&all); /* The parent's handlers must not run in the child. */
    pthread_sigmask(SIG_SETMASK, &all, &mask);
    int errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid = errors < 0 || pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
    if (pid == 0)
        run_child(job, parent, ends[1], errors, &mask);
    pid = pid < 0 ? -errno : pid;
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    if (ends[1] >= 0)
        close(ends[1]);
    children->items[children->count++] = (struct child_process){.pid = pid,
                                                                .output_fd = ends[0],
                                                                .errors_fd = errors,
                                                                .tag = job->tag,
                                                                .began_ns = monotonic_now_ns(),
                                                                .timeout_ns = job->timeout_ns};
}

static void stop(struct child_process *child, bool cancelled)
{
    if (child->stopped_ns || child->pid < 0)
        return;
    child->stopped_ns = monotonic_now_ns();
    child->cancelled = cancelled;
    kill(child->pid, SIGTERM);
}

void children_cancel(struct children *children, uint64_t lowest_tag)
{
    for (size_t i = 0; i < children->count; i++)
        if (children->items[i].tag >= lowest_tag)
            stop(&children->items[i], true);
}

/* Returns false at the end of the file. */
static bool read_more(int fd, struct text *out)
{
    char buffer[READ_BYTES];
    ssize_t length = read(fd, buffer, sizeof(buffer));
    if (length > 0)
        text_append_bytes(out, buffer, (size_t)length);
    return length > 0 || (length < 0 && errno == EINTR);
}

/* Makes the verdict of a child that has not given one. */
static json_t *describe_loss(const struct child_process *child, int status)
{
    char limit[UNITS_TEXT_MAX];
    json_t *why = NULL;
    if (child->pid < 0)
        why = json_sprintf("can't start a process for the run: %s", strerror(-child->pid));
    else if (child->cancelled)
        why = json_string("interrupted");
    else if (child->stopped_ns)
        why = json_sprintf("the run did not end within %s, and was stopped",
                           units_format_duration(child->timeout_ns, limit));
    else if (WIFSIGNALED(status))
        why = json_sprintf("the run crashed (%s)", strsignal(WTERMSIG(status)));
    else
        why = json_sprintf("the run exited with status %d and no verdict", WEXITSTATUS(status));
    return json_pack("{s:s, s:[], s:o}", "verdict", report_outcome_name(REPORT_CANNOT_RUN),
                     "expectations", "obstacle", why);
}

static void collect(struct child_process *child, struct child_result *result)
{
    int status = 0;
    while (child->pid > 0 && waitpid(child->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    *result = (struct child_result){.tag = child->tag,
                                    .outcome = REPORT_CANNOT_RUN,
                                    .cancelled = child->cancelled,
                                    .took_ns = monotonic_now_ns() - child->began_ns};
    if (!child->stopped_ns || child->cancelled)
        result->verdict = json_loads(text_get(&child->output), 0, NULL);
    if (!result->verdict)
        result->verdict = describe_loss(child, status);
    const char *name = json_string_value(json_object_get(result->verdict, "verdict"));
    for (enum report_outcome outcome = REPORT_PASS; name && outcome <= REPORT_UNKNOWN; outcome++)
        if (strcmp(name, report_outcome_name(outcome)) == 0)
            result->outcome = outcome;
    if (child->errors_fd >= 0) {
        lseek(child->errors_fd, 0, SEEK_SET);
        while (read_more(child->errors_fd, &result->errors))
            continue;
        close(child->errors_fd);
    }
    if (child->output_fd >= 0)
        close(child->output_fd);
    text_free(&child->output);
}

static void enforce_limits(struct child_process *child, uint64_t now_ns)
{
    if (child->stopped_ns && now_ns > child->stopped_ns + GRACE_NS)
        kill(child->pid, SIGKILL);
    if (signals_count() || (child->timeout_ns && now_ns - child->began_ns > child->timeout_ns))
        stop(child, signals_count() > 0);
}

bool children_wait(struct children *children, uint64_t deadline_ns, struct child_result *result)
{
    for (uint64_t now_ns; children->count && (now_ns = monotonic_now_ns()) < deadline_ns;) {
        struct pollfd fds[CHILDREN_MAX];
        for (size_t i = 0; i < children->count; i++)
            fds[i] = (struct pollfd){.fd = children->items[i].output_fd, .events = POLLIN};
        uint64_t left_ms = (deadline_ns - now_ns) / NS_PER_MS + 1;
        poll(fds, children->count, left_ms < POLL_MS ? (int)left_ms : POLL_MS);
        for (size_t i = 0; i < children->count; i++) {
            struct child_process *child = &children->items[i];
            if (child->pid > 0 && !fds[i].revents) /* One that has ended in time is not late. */
                enforce_limits(child, now_ns);
            if (child->pid > 0 && (!fds[i].revents || read_more(child->output_fd, &child->output)))
                continue;
            collect(child, result);
            *child = children->items[--children->count];
            return true;
        }
    }
    return false;
}

enum check_verdict children_parse_verdict(const json_t *expectation)
{
    const char *name = json_string_value(json_object_get(expectation, "verdict"));
    if (name && strcmp(name, check_verdict_name(CHECK_FAIL)) == 0)
        return CHECK_FAIL;
    return name && strcmp(name, check_verdict_name(CHECK_PASS)) == 0 ? CHECK_PASS : CHECK_UNKNOWN;
}

enum check_verdict child_result_expectation(const struct child_result *result, const char *text)
{
    const json_t *list = json_object_get(result->verdict, "expectations");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const char *name = json_string_value(json_object_get(item, "expectation"));
        if (name && strcmp(name, text) == 0)
            return children_parse_verdict(item);
    }
    return CHECK_UNKNOWN;
}

void child_result_free(struct child_result *result)
{
    json_decref(result->verdict);
    text_free(&result->errors);
    *result = (struct child_result){0};
}
