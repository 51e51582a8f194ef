#include "chaos/process/stop_signal.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/kernel_file.h"

enum { SAMPLES = 4, SAMPLE_PAUSE_MS = 10, STOP_TIMEOUT_MS = 500 };

struct disposition {
    bool is_handled, is_blocked, is_stopped, has_exited;
};

static bool is_in_mask(const char *status, const char *key, int number)
{
    const char *line = strstr(status, key);
    return line && strtoull(line + strlen(key), NULL, 16) >> (number - 1) & 1;
}

static struct disposition read_disposition(pid_t pid, int number)
{
    char path[32], status[4096];
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    kernel_file_read(path, status, sizeof(status));
    return (struct disposition){
        .is_handled =
            is_in_mask(status, "\nSigCgt:", number) || is_in_mask(status, "\nSigIgn:", number),
        .is_blocked = is_in_mask(status, "\nSigBlk:", number),
        /* A static program stays under the clock's tracer, where that state is t. */
        .is_stopped = strstr(status, "\nState:\tT") || strstr(status, "\nState:\tt"),
        .has_exited = !status[0] || strstr(status, "\nState:\tZ"),
    };
}

/* A process in sigwait, such as tini, seems not to block its signals until it is interrupted. */
static struct disposition read_while_stopped(pid_t pid, int number)
{
    struct disposition seen = {0};
    kill(pid, SIGSTOP);
    for (int i = 0; i < STOP_TIMEOUT_MS && !seen.is_stopped && !seen.has_exited; i++) {
        poll(NULL, 0, 1);
        seen = read_disposition(pid, number);
    }
    kill(pid, SIGCONT);
    return seen;
}

/* A shell blocks all signals while it forks, so one sample is not enough. */
bool stop_signal_is_fatal(pid_t pid, int number)
{
    if (number == SIGWINCH || number == SIGURG || number == SIGCHLD || number == SIGCONT)
        return false;
    for (int i = 0; i < SAMPLES; i++) {
        struct disposition seen = read_disposition(pid, number);
        if (!seen.is_handled && !seen.is_blocked && !seen.is_stopped)
            seen = read_while_stopped(pid, number);
        if (seen.is_handled || seen.has_exited)
            return false;
        if (seen.is_stopped && !seen.is_blocked)
            return true;
        poll(NULL, 0, SAMPLE_PAUSE_MS);
    }
    return false;
}
