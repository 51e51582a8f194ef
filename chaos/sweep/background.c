#include "chaos/sweep/background.h"

#include <string.h>

#include "chaos/sweep/server.h"
#include "chaos/sweep/subscriptions.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/units.h"

#define POLL_NS (100 * NS_PER_MS)

int sweep_background_find_slow_tasks(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_strays *strays = &runner->strays;
    int code = 0;
    sweep_strays_await(strays, &sweep->result.listing, &runner->start, runner->workers);
    uint64_t end_ns = sweep_strays_find_end_ns(strays), now_ns = monotonic_now_ns();
    if (end_ns > now_ns + SWEEP_SUSPICION_NS)
        terminal_print_line(
            stderr, "sever: the server may have a poller, so it is watched for up to %.0f s.",
            (double)(end_ns - now_ns) / NS_PER_S);
    while (code == 0 && monotonic_now_ns() < sweep_strays_find_end_ns(strays) &&
           sweep_has_time(sweep))
        code = sweep_server_idle(runner, SWEEP_IDLE_NS / 4, error);
    sweep->result.lacks_final_tests |=
        monotonic_now_ns() < sweep_strays_find_end_ns(strays) && !sweep_has_time(sweep);
    sweep_tasks_forget_new(&runner->tasks, strays, now_ns);
    uint64_t period_ns = sweep_strays_find_period_ns(strays);
    runner->period_ns = period_ns > runner->period_ns ? period_ns : runner->period_ns;
    return code;
}

/* A task may leak too. It recovers between the faults, and one that is slow gets no more. */
static int repeat_fault(struct sweep *sweep, struct sweep_point point, uint64_t end_ns,
                        struct error *error)
{
    struct sweep_injection *injection = &sweep->runner.lab.shared->injection;
    size_t count = 1;
    int code = 0;
    injection->spares_first = true;
    while (code == 0 && injection->has_fired && count < SWEEP_POOL && monotonic_now_ns() < end_ns &&
           sweep_has_time(sweep)) {
        code = sweep_server_inject(&sweep->runner, point, error);
        count += injection->has_fired;
    }
    injection->spares_first = false;
    sweep->has_spared_poller |= count < SWEEP_POOL;
    return code;
}

/* A task that borrows its connection from a pool might not notice a reset between its requests.
 * Each worker may run a copy of the task, and the others would hide the end of one. */
static int fail_tasks(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_task *previous = NULL;
    uint64_t end_ns = monotonic_now_ns() + 2 * runner->period_ns;
    uint64_t repetitions_end_ns = monotonic_now_ns() + SWEEP_AFFORDABLE_NS;
    int code = 0;
    for (size_t i = 0; code == 0 && i < runner->tasks.count && monotonic_now_ns() < end_ns; i++) {
        const struct sweep_task *task = &runner->tasks.items[i];
        if (!task->runs_when_idle || !task->request.fingerprint ||
            (previous && previous->sightings.samples[0].at_ns == task->sightings.samples[0].at_ns &&
             previous->request.service == task->request.service &&
             previous->request.connection == task->request.connection))
            continue;
        const struct sweep_point point = {&task->request, SWEEP_REQUEST_LOST};
        for (size_t k = 0; code == 0 && k < runner->workers &&
                           (k == 0 || runner->lab.shared->injection.has_fired);
             k++)
            code = sweep_server_inject(runner, point, error);
        uint64_t began_ns = monotonic_now_ns();
        if (code == 0 && runner->lab.shared->injection.has_fired)
            code = repeat_fault(sweep, point, repetitions_end_ns, error);
        end_ns += monotonic_now_ns() - began_ns; /* The other tasks still get their first fault. */
        previous = task;
    }
    return code;
}

/* Sets `silent` to the services that still lack subscribers. A full recording is replaced. */
static int find_unsubscribed(struct sweep_runner *runner, size_t *missing, struct error *error)
{
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error);
    bool is_full = injection->latest.count > SWEEP_REQUESTS_MAX / 2;
    runner->silent = 0;
    for (size_t i = 0; i < injection->plan->service_count; i++) {
        size_t renewed = sweep_subscriptions_count_renewed(&injection->latest, &runner->start, i);
        size_t left = missing[i] > renewed ? missing[i] - renewed : 0;
        runner->silent |= (unsigned)(left > 0) << i;
        missing[i] = is_full ? left : missing[i];
    }
    if (code < 0 || !is_full)
        return code;
    return sweep_inject_clear(injection, &runner->daemon, error)
               ?: sweep_inject_record(injection, &runner->daemon, error);
}

/* A subscription is renewed only once, so one recording covers the reset and the whole wait. */
static int reset_connections(struct sweep *sweep, uint64_t patience_ns, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    size_t missing[WITH_SERVICES_MAX];
    memcpy(missing, runner->subscribers, sizeof(missing));
    bool had_lost_thread = sweep_runner_has_lost_thread(runner);
    sweep->has_lost_thread = false;
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_server_reset(runner, &sweep->reset_count, error);
    uint64_t end_ns = monotonic_now_ns() + patience_ns;
    for (size_t round = 1; code == 0; round++) {
        code = sweep_server_wait(runner, POLL_NS, round % 5 == 0, error)
                   ?: find_unsubscribed(runner, missing, error);
        sweep->has_lost_thread |= !had_lost_thread && sweep_runner_has_lost_thread(runner);
        if (!runner->silent || monotonic_now_ns() >= end_ns)
            break;
    }
    return code ?: sweep_inject_clear(injection, &runner->daemon, error);
}

/* A server may subscribe only on demand, but then it would neither have connected yet nor have
 * left the error uncaught. Otherwise, only the user knows whether it misses messages. */
static int judge_subscribers(struct sweep *sweep, uint64_t patience_ns, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    unsigned services = sweep->unsubscribed;
    char time[UNITS_TEXT_MAX];
    int code = sweep_inject_count_connections(&runner->daemon, &sweep->open_count, error);
    const char *evidence = sweep->has_lost_thread ? "had an uncaught exception, and "
                           : sweep->open_count >= sweep->reset_count ? "reconnected, but "
                                                                     : "";
    if (code < 0 || !services || sweep_is_finding(runner->outcome) ||
        (!*evidence && !sweep->result.options->is_strict))
        return code;
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, SWEEP_SERVER);
    text_clear(&runner->reason);
    text_append(&runner->reason, "the server %sdid not subscribe to '%s' again within %s", evidence,
                sweep->result.plan->services[__builtin_ctz(services)].name,
                units_format_duration(patience_ns, time));
    return 0;
}

int sweep_background_break(struct sweep *sweep, struct sweep_series series, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    uint64_t patience_ns = series.patience_ns;
    sweep->result.final_test = "after a reset of all connections";
    int code = fail_tasks(sweep, error) ?: reset_connections(sweep, series.patience_ns, error);
    if (code < 0)
        return code;
    sweep->unsubscribed = runner->silent;
    runner->doubts_subscribers |= runner->silent != 0;
    series.stale = sweep->reset_count;
    /* A task may need one period to notice the reset, and another to connect. */
    uint64_t periods_ns = sweep_tasks_await(&runner->tasks, runner->period_ns);
    series.patience_ns += patience_ns < SILENCE_PATIENCE_NS ? periods_ns : 0;
    code = sweep_server_await_series(runner, series, error);
    return code ?: judge_subscribers(sweep, patience_ns, error);
}
