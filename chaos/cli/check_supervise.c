/* Theory of operation. Each file is read and checked in a child process, so that --time and
 * --memory cover everything, including code that cannot be interrupted and allocations that abort.
 * The child prints its own result. If it is stopped or dies before it does, the parent reports the
 * file as unknown and goes on with the next one.
 *
 * The searches watch the same bounds themselves and can say how far they got, so the parent leaves
 * them a small margin. Memory means resident private memory: address space would also count thread
 * stacks and capacity that is never touched. */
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

#include "chaos/cli/check_finding.h"
#include "chaos/run/out_of_memory.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { POLL_MS = 2 };
#define TIME_MARGIN_NS UINT64_C(300000000)
#define MEMORY_MARGIN_BYTES (UINT64_C(2) << 20)

enum stop { STOP_NONE, STOP_TIME, STOP_MEMORY };

static _Noreturn void run_child(const struct check_job *job, pid_t parent)
{
    struct check_outcome outcome = {0};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() != parent)
        _exit(VERDICT_CANNOT_RUN);
    out_of_memory_catch(NULL, NULL);
    cli_check_file(job, &outcome);
    if (atomic_exchange(job->phase, CHECK_REPORTING) == CHECK_STOPPED)
        _exit(VERDICT_UNKNOWN);
    exit((int)cli_check_print(job, &outcome));
}

/* Returns 0 if the kernel does not say. */
static uint64_t private_bytes(pid_t process)
{
    char path[64], line[128] = "", *at = line;
    snprintf(path, sizeof(path), "/proc/%d/statm", (int)process);
    kernel_file_read(path, line, sizeof(line));
    uint64_t pages[3] = {0}; /* all, resident, shared */
    for (size_t i = 0; i < 3; i++)
        pages[i] = strtoull(at, &at, 10);
    return pages[1] > pages[2] ? (pages[1] - pages[2]) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

/* Waits until the child closes its end of the pipe, or kills it. *phase is what it was doing. */
static enum stop watch(const struct check_job *job, pid_t child, int pipe_end, int *phase)
{
    uint64_t limit = job->options->memory_bytes;
    uint64_t inherited = private_bytes(getpid()) + MEMORY_MARGIN_BYTES;
    struct pollfd ended = {.fd = pipe_end, .events = POLLIN};
    while (poll(&ended, 1, limit || job->deadline_ns ? POLL_MS : -1) <= 0) {
        *phase = atomic_load(job->phase);
        uint64_t margin_ns = *phase == CHECK_READING ? 0 : TIME_MARGIN_NS;
        uint64_t used = limit ? private_bytes(child) : 0;
        enum stop stop = job->deadline_ns && monotonic_now_ns() - margin_ns > job->deadline_ns
                             ? STOP_TIME
                         : used > inherited && used - inherited > limit ? STOP_MEMORY
                                                                        : STOP_NONE;
        if (stop != STOP_NONE && *phase != CHECK_REPORTING &&
            atomic_compare_exchange_strong(job->phase, phase, CHECK_STOPPED)) {
            kill(child, SIGKILL);
            return stop;
        }
    }
    *phase = atomic_load(job->phase);
    return STOP_NONE;
}

static enum verdict_outcome report_unknown(const struct check_job *job, struct text *reason)
{
    struct check_outcome outcome = {.finding = {.reason = *reason}};
    check_result_set(&outcome.finding, CAUSE_CHECKER_LIMIT, "%s", text_get(reason));
    return cli_check_print(job, &outcome);
}

static enum verdict_outcome await_child(const struct check_job *job, pid_t child, int pipe_end)
{
    char limit[UNITS_TEXT_MAX];
    struct text reason = {0};
    int phase = CHECK_READING, status = 0;
    enum stop stop = watch(job, child, pipe_end, &phase);
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    int signal_number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    bool exhausted = WIFEXITED(status) && WEXITSTATUS(status) == OUT_OF_MEMORY_STATUS;
    if (signal_number == SIGPIPE)
        raise(SIGPIPE);
    if (stop == STOP_NONE && phase == CHECK_REPORTING && !signal_number && !exhausted)
        return WEXITSTATUS(status) <= VERDICT_UNKNOWN ? (enum verdict_outcome)WEXITSTATUS(status)
                                                      : VERDICT_CANNOT_RUN;
    if (stop == STOP_TIME)
        text_append(&reason, "ran out of time after %s",
                    units_format_duration(job->options->timeout_ns, limit));
    else if (stop == STOP_MEMORY)
        text_append(&reason, "ran out of %.4g MiB of memory",
                    (double)job->options->memory_bytes / (1 << 20));
    else if (exhausted)
        text_append(&reason, "ran out of memory");
    else if (signal_number == SIGKILL)
        text_append(&reason,
                    "the check was killed, probably because the system ran out of memory,");
    else
        text_append(&reason, "the check crashed (%s)",
                    signal_number ? strsignal(signal_number) : "it exited early");
    text_append(&reason, " while %s the history", phase == CHECK_READING ? "reading" : "checking");
    return report_unknown(job, &reason);
}

enum verdict_outcome cli_check_supervise(const char *path, const struct check_options *options)
{
    struct check_job job = {.path = path, .options = options};
    int ends[2] = {-1, -1};
    pid_t parent = getpid();
    if (options->timeout_ns &&
        __builtin_add_overflow(monotonic_now_ns(), options->timeout_ns, &job.deadline_ns))
        job.deadline_ns = UINT64_MAX;
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    job.phase =
        mmap(NULL, sizeof(*job.phase), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pid_t child = job.phase == MAP_FAILED || pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
    if (child == 0)
        run_child(&job, parent);
    struct text reason = {0};
    if (child < 0)
        text_append(&reason, "cannot start a process for the check: %s", strerror(errno));
    kernel_close(&ends[1]);
    enum verdict_outcome outcome =
        child < 0 ? report_unknown(&job, &reason) : await_child(&job, child, ends[0]);
    kernel_close(&ends[0]);
    if (job.phase != MAP_FAILED)
        munmap(job.phase, sizeof(*job.phase));
    return outcome;
}
