/* Runs long computations in a thread that can be stopped. */
#include <errno.h>
#include <pthread.h>

#include "chaos/run/command.h"
#include "chaos/run/workers.h"
#include "proxy/base/monotonic.h"

enum { PROGRESS_S = 2 };

bool command_run_bounded(void *(*run)(void *), void *argument, atomic_bool *stop,
                         uint64_t timeout_ns, command_progress_fn progress, void *context)
{
    uint64_t start_ns = monotonic_now_ns(), reported_ns = start_ns;
    pthread_t thread;
    if (!progress || pthread_create(&thread, NULL, run, argument) != 0)
        return false;
    for (;;) {
        uint64_t now_ns = monotonic_now_ns(), next_ns = reported_ns + PROGRESS_S * NS_PER_S;
        if (timeout_ns && !*stop && start_ns + timeout_ns < next_ns)
            next_ns = start_ns + timeout_ns;
        uint64_t deadline_ns = (uint64_t)wall_now_ns() + (next_ns > now_ns ? next_ns - now_ns : 0);
        struct timespec deadline = {.tv_sec = (time_t)(deadline_ns / NS_PER_S),
                                    .tv_nsec = (long)(deadline_ns % NS_PER_S)};
        if (pthread_timedjoin_np(thread, NULL, &deadline) != ETIMEDOUT)
            return true;
        now_ns = monotonic_now_ns();
        *stop = timeout_ns && now_ns - start_ns >= timeout_ns;
        if (now_ns - reported_ns < PROGRESS_S * NS_PER_S)
            continue;
        reported_ns = now_ns;
        progress(context, (double)(now_ns - start_ns) / (double)NS_PER_S);
    }
}

struct checking {
    void (*check)(void *argument, const struct check_settings *settings);
    void *argument;
    struct check_settings settings;
};

static void *check_main(void *context)
{
    struct checking *checking = context;
    checking->check(checking->argument, &checking->settings);
    return NULL;
}

void command_run_checks(void (*check)(void *argument, const struct check_settings *settings),
                        void *argument, struct check_settings settings, uint64_t timeout_ns,
                        command_progress_fn progress, void *context)
{
    atomic_bool stop = false;
    unsigned threads = progress ? workers_count() : 1;
    struct checking checking = {check, argument, settings};
    checking.settings.limits.steps = timeout_ns ? UINT64_MAX : 0;
    checking.settings.limits.stop = &stop;
    checking.settings.limits.each = workers_each;
    checking.settings.limits.each_context = &threads;
    checking.settings.limits.threads = threads;
    if (command_run_bounded(check_main, &checking, &stop, timeout_ns, progress, context))
        return;
    checking.settings.limits.steps = 0; /* Without a thread, nothing else would stop a search. */
    check_main(&checking);
}
