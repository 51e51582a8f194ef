/* A child prints its verdict as JSON into a pipe, and the end of that pipe shows that it has ended.
 * An attachment follows the JSON after a NUL.
 *
 * Each child has its own process group, so a signal from the terminal reaches it only through the
 * parent, which therefore knows which runs were cut short. A child that is asked to end gets
 * SIGTERM, and SIGKILL if it has not cleaned up within the grace period. */
#include "chaos/search/children.h"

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

#include "chaos/experiment/experiment.h"
#include "chaos/run/out_of_memory.h"
#include "chaos/run/workers.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { POLL_MS = 100, READ_BYTES = 16384 };
#define GRACE_NS (40 * NS_PER_S)

struct child {
    pid_t pid; /* It is negative errno if the child could not be started. */
    int output_fd, errors_fd;
    struct text output;
    uint64_t number, began_ns, timeout_ns, stopped_ns;
    bool cancelled;
};

struct pool {
    const struct planner *planner;
    struct child children[CHILDREN_MAX];
    struct child_result *waiting; /* These results wait for those of earlier runs. */
    size_t running, waiting_count;
    uint64_t started, taken;
    bool cancelled;
};

/* A guest uses one core, and the machine's load does not affect it. */
static unsigned count_guests(const struct virtual_options *options)
{
    uint64_t memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t fitting = memory_bytes / (options->memory_bytes ?: VIRTUAL_MEMORY_DEFAULT) ?: 1;
    return fitting < workers_count() ? (unsigned)fitting : workers_count();
}

/* Real runs leave half of the cores free, because their results depend on timing. */
unsigned children_choose_jobs(const struct experiment *experiment,
                              const struct run_options *options)
{
    if (experiment && cluster_type_of(experiment->cluster.network)->adopts_nodes)
        return 1;
    if (options->jobs)
        return options->jobs;
    if (cluster_mode_of(options->mode)->runs_in_guest)
        return count_guests(&options->virtual);
    return cluster_mode_of(options->mode)->is_deterministic ? workers_count()
                                                            : (workers_count() + 1) / 2;
}

static _Noreturn void run_child(const struct pool *pool, pid_t parent, int output, int errors,
                                const sigset_t *mask)
{
    const struct planner *planner = pool->planner;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() != parent)
        _exit(VERDICT_CANNOT_RUN);
    signals_catch(false);
    signals_close();
    out_of_memory_catch(NULL, NULL);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    if (!planner->is_in_foreground) {
        setpgid(0, 0);
        terminal_inherit_width(terminal_width());
        dup2(output, STDOUT_FILENO);
        dup2(errors, STDERR_FILENO);
    }
    pthread_sigmask(SIG_SETMASK, mask, NULL);
    struct run_result result = planner->work(planner->context, pool->started);
    fflush(stdout);
    FILE *out = memory_must(fdopen(output, "w"));
    json_dumpf(run_result_encode(&result), out, JSON_COMPACT);
    if (planner->attach && fputc('\0', out) != EOF)
        planner->attach(planner->context, out);
    bool is_sent = fclose(out) == 0;
    if (planner->linger)
        planner->linger(planner->context);
    _exit(is_sent ? 0 : VERDICT_CANNOT_RUN);
}

/* An error becomes the child's result. */
static void start(struct pool *pool, uint64_t timeout_ns)
{
    int ends[2] = {-1, -1};
    pid_t parent = getpid();
    sigset_t all, mask;
    fflush(NULL);
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    sigfillset(&all); /* The parent's handlers must not run in the child. */
    pthread_sigmask(SIG_SETMASK, &all, &mask);
    int errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid = errors < 0 || pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
    if (pid == 0) {
        close(ends[0]);
        run_child(pool, parent, ends[1], errors, &mask);
    }
    pid = pid < 0 ? -errno : pid;
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    kernel_close(&ends[1]);
    pool->children[pool->running++] = (struct child){.pid = pid,
                                                     .output_fd = ends[0],
                                                     .errors_fd = errors,
                                                     .number = pool->started++,
                                                     .began_ns = monotonic_now_ns(),
                                                     .timeout_ns = timeout_ns};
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

/* Says why a child has not given a result. */
static void describe_loss(const struct child *child, int status, struct text *why)
{
    char limit[UNITS_TEXT_MAX];
    if (child->pid < 0)
        text_append(why, "can't start a process for the run: %s", strerror(-child->pid));
    else if (child->cancelled)
        text_append(why, "interrupted");
    else if (child->stopped_ns)
        text_append(why, "the run did not end within %s, and was stopped",
                    units_format_duration(child->timeout_ns, limit));
    else if (WIFEXITED(status) && WEXITSTATUS(status) == OUT_OF_MEMORY_STATUS)
        text_append(why, OUT_OF_MEMORY_MESSAGE);
    else if (WIFSIGNALED(status))
        text_append(why, "the run crashed (%s)%s", strsignal(WTERMSIG(status)),
                    WTERMSIG(status) == SIGKILL ? ", probably because the system ran out of memory"
                                                : "");
    else
        text_append(why, "the run exited with status %d and no verdict", WEXITSTATUS(status));
}

static struct child_result collect(const struct planner *planner, struct child *child)
{
    int status = 0;
    struct child_result result = {.number = child->number, .cancelled = child->cancelled};
    const char *output = text_get(&child->output);
    json_t *object = json_loads(output, 0, NULL);
    size_t length = strlen(output);
    if (object && planner->linger)
        result.lingering = child->pid;
    else if (child->pid > 0)
        (void)TEMP_FAILURE_RETRY(waitpid(child->pid, &status, 0));
    result.took_ns = monotonic_now_ns() - child->began_ns;
    if (length < child->output.length)
        text_append_bytes(&result.attachment, output + length + 1,
                          child->output.length - length - 1);
    result.run = run_result_decode(object);
    /* A violation stands even if the run then took too long. */
    if (!object ||
        (child->stopped_ns && !child->cancelled && verdict_of_run(&result.run) != VERDICT_FAIL)) {
        run_result_free(&result.run);
        describe_loss(child, status, &result.run.run_error);
    }
    json_decref(object);
    if (child->errors_fd >= 0 && lseek(child->errors_fd, 0, SEEK_SET) == 0)
        while (read_more(child->errors_fd, &result.errors))
            continue;
    kernel_close(&child->errors_fd);
    kernel_close(&child->output_fd);
    text_free(&child->output);
    return result;
}

static bool has_passed(uint64_t time_ns)
{
    return time_ns && monotonic_now_ns() >= time_ns;
}

/* Reads the child's output and enforces its limits. Returns true if it can be collected. */
static bool has_ended(const struct pool *pool, struct child *child, bool is_readable)
{
    if (child->pid < 0)
        return true;
    if (is_readable) /* A child that has ended in time is not late. */
        return !read_more(child->output_fd, &child->output);
    if (!child->stopped_ns) {
        child->cancelled = pool->cancelled;
        if (child->cancelled || monotonic_now_ns() - child->began_ns > child->timeout_ns) {
            child->stopped_ns = monotonic_now_ns();
            kill(child->pid, SIGTERM);
        }
        return false;
    }
    if (child->cancelled && pool->planner->is_in_foreground)
        return false;
    if (!has_passed(child->stopped_ns + GRACE_NS) && !has_passed(pool->planner->kill_ns))
        return false;
    kill(child->pid, SIGKILL);
    return true; /* The pipe is not awaited, because a descendant might keep it open. */
}

/* Gives the planner every result whose turn has come. */
static void deliver(struct pool *pool)
{
    const struct planner *planner = pool->planner;
    for (size_t i = 0; i < pool->waiting_count;) {
        struct child_result result = pool->waiting[i];
        if (!planner->takes_any_order && result.number != pool->taken) {
            i++;
            continue;
        }
        pool->waiting[i] = pool->waiting[--pool->waiting_count];
        pool->taken++;
        pool->cancelled |= !planner->take(planner->context, &result);
        run_result_free(&result.run);
        text_free(&result.errors);
        text_free(&result.attachment);
        i = 0;
    }
}

/* Waits briefly for output, and collects the children that have ended. */
static void watch(struct pool *pool)
{
    const struct planner *planner = pool->planner;
    struct pollfd fds[2 * CHILDREN_MAX];
    int wait_ms = POLL_MS;
    for (size_t i = 0; i < pool->running; i++) {
        fds[i] = (struct pollfd){.fd = pool->children[i].output_fd, .events = POLLIN};
        if (pool->cancelled && !pool->children[i].stopped_ns)
            wait_ms = 0;
    }
    for (size_t i = 0; i < planner->wake_count; i++)
        fds[pool->running + i] = (struct pollfd){.fd = planner->wake_fds[i], .events = POLLIN};
    poll(fds, pool->running + planner->wake_count, wait_ms);
    for (size_t i = pool->running; i-- > 0;) {
        struct child *child = &pool->children[i];
        if (!has_ended(pool, child, fds[i].revents != 0))
            continue;
        struct child_result result = collect(pool->planner, child);
        ARRAY_APPEND(pool->waiting, pool->waiting_count, result);
        *child = pool->children[--pool->running];
    }
}

void children_await(pid_t pid, int fd)
{
    bool is_stopped = false;
    do {
        if (!is_stopped && signals_count())
            is_stopped = kill(pid, SIGTERM) == 0;
        kernel_close(&fd);
    } while (waitpid(pid, NULL, WNOHANG) == 0 &&
             (poll(NULL, 0, POLL_MS / 5) == 0 || errno == EINTR));
}

static uint64_t find_next_limit_ns(const struct pool *pool)
{
    const struct planner *planner = pool->planner;
    if (planner->next)
        return planner->next(planner->context, pool->started, pool->running);
    return pool->started ? 0 : planner->limit_ns;
}

void children_run(const struct planner *planner)
{
    struct pool pool = {.planner = planner};
    assert(planner->jobs <= CHILDREN_MAX && planner->wake_count <= CHILDREN_MAX);
    for (;;) {
        uint64_t timeout_ns = 0;
        pool.cancelled |= signals_count() || has_passed(planner->cancel_ns);
        if (!pool.cancelled && pool.running < planner->jobs)
            timeout_ns = find_next_limit_ns(&pool);
        if (timeout_ns) {
            start(&pool, timeout_ns);
            continue;
        }
        if (!pool.running)
            break;
        if (planner->show_progress)
            planner->show_progress(planner->context);
        watch(&pool);
        deliver(&pool);
    }
    assert(pool.taken == pool.started);
    free(pool.waiting);
}
