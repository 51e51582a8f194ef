#include "chaos/sweep/background.h"

#include <ctype.h>
#include <string.h>

#include "chaos/sweep/server.h"
#include "chaos/sweep/subscriptions.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/units.h"

#define POLL_NS (100 * NS_PER_MS)
enum { IDLE_ROUNDS = 5 };

static bool may_go_on(struct sweep *sweep)
{
    bool has_time = sweep_has_time(sweep);
    sweep->result.lacks_final_tests |= !has_time;
    return has_time;
}

static int watch_strays(struct sweep *sweep, struct error *error)
{
    const struct sweep_strays *strays = &sweep->runner.strays;
    uint64_t end_ns = sweep_strays_find_end_ns(strays), now_ns = monotonic_now_ns();
    int code = 0;
    if (end_ns > now_ns + SWEEP_SUSPICION_NS)
        terminal_print_line(
            stderr, "sever: the server may have a poller, so it is watched for up to %.0f s.",
            (double)(end_ns - now_ns) / NS_PER_S);
    while (code == 0 && monotonic_now_ns() < sweep_strays_find_end_ns(strays) && may_go_on(sweep))
        code = sweep_server_idle(&sweep->runner, SWEEP_IDLE_NS / 4, error);
    return code;
}

/* A fault for the command may hit a poller that sends the same request, such as BEGIN, and end it
 * before it is known. A new server is therefore watched until it is as old. */
static int revive_tasks(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    uint64_t age_ns = monotonic_now_ns() - runner->started_ns;
    terminal_print_line(stderr,
                        "sever: a fault may have hit a poller, so a new server is watched.");
    sweep_retire_server(sweep);
    return sweep_server_start(runner, error)
               ?: sweep_server_idle(runner, age_ns < SWEEP_SLOWEST_NS ? age_ns : SWEEP_SLOWEST_NS,
                                    error);
}

static bool has_poller(const struct sweep_tasks *tasks)
{
    for (size_t i = 0; i < tasks->count; i++)
        if (tasks->items[i].runs_when_idle)
            return true;
    return false;
}

/* Pollers that run prepared statements can be told apart only on new connections. */
int sweep_background_find_slow_tasks(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_strays *strays = &runner->strays;
    uint64_t began_ns = monotonic_now_ns();
    int code = sweep->may_have_hit_task && sweep->has_no_leak && may_go_on(sweep)
                   ? revive_tasks(sweep, error)
                   : 0;
    if (code < 0)
        return code;
    sweep_strays_await(strays, &sweep->result.listing, &runner->start, runner->workers);
    code = watch_strays(sweep, error);
    if (code == 0 && has_poller(&runner->tasks) &&
        sweep_strays_await_prepared(strays, monotonic_now_ns()))
        code = sweep_server_reset(runner, &sweep->reset_count, error) ?: watch_strays(sweep, error);
    sweep_tasks_forget_new(&runner->tasks, strays, began_ns);
    uint64_t period_ns = sweep_strays_find_period_ns(strays);
    runner->period_ns = period_ns > runner->period_ns ? period_ns : runner->period_ns;
    return code;
}

/* Requests get their faults in this order. Another fault might end a prepared task unseen. */
enum step { STEP_PREPARED, STEP_FIRST, STEP_LATER, STEP_NONE };
_Static_assert(SWEEP_TASKS_MAX <= 64, "a set of tasks has one bit for each");

/* Requests that first came together on one connection may be the steps of one task. */
static enum step find_step(const struct sweep_tasks *tasks, const struct sweep_task *task)
{
    if (!task->request.bytes || (!task->runs_when_idle && task->sightings.count))
        return STEP_NONE;
    if (sweep_request_prepares(&task->request))
        return STEP_PREPARED;
    for (const struct sweep_task *other = tasks->items; other < task; other++)
        if (other->runs_when_idle && !sweep_request_prepares(&other->request) &&
            other->sightings.samples[0].at_ns == task->sightings.samples[0].at_ns &&
            other->request.service == task->request.service &&
            other->request.connection == task->request.connection)
            return STEP_LATER;
    return STEP_FIRST;
}

/* A task that borrows its connection from a pool might not notice a reset between its requests.
 * Each worker may run a copy of the task, and the others would hide the end of one. A task may
 * succeed once before a later step fails. `hits` gets a bit for each task whose faults fired. */
static int fail_steps(struct sweep *sweep, enum step step, uint64_t *hits, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t end_ns = monotonic_now_ns() + 2 * runner->period_ns + SWEEP_AFFORDABLE_NS;
    uint64_t wait_ns = (step == STEP_LATER ? 2 : 1) * runner->period_ns;
    int code = 0;
    injection->spares_first = step == STEP_LATER;
    for (size_t i = 0; code == 0 && i < runner->tasks.count; i++) {
        struct sweep_task *task = &runner->tasks.items[i];
        if (find_step(&runner->tasks, task) != step)
            continue;
        if (monotonic_now_ns() >= end_ns &&
            !(sweep->result.options->is_strict && may_go_on(sweep))) {
            sweep->has_spared_poller = true;
            break;
        }
        for (size_t k = 0; code == 0 && k < runner->workers && (k == 0 || injection->has_fired);
             k++) {
            code = sweep_server_fail_task(runner, task, wait_ns, error);
            sweep->has_spared_poller |=
                k == 0 && !injection->has_fired && task->sightings.count > 2;
            task->runs_when_idle |= injection->has_fired;
        }
        *hits |= (uint64_t)injection->has_fired << i;
    }
    injection->spares_first = false;
    return code;
}

/* A task may leak too. It recovers between the faults, and one that is slow gets no more. */
static int repeat_faults(struct sweep *sweep, uint64_t tasks, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t end_ns = monotonic_now_ns() + SWEEP_AFFORDABLE_NS;
    int code = 0;
    injection->spares_first = true;
    for (; code == 0 && tasks; tasks &= tasks - 1) {
        const struct sweep_task *task = &runner->tasks.items[__builtin_ctzll(tasks)];
        size_t count = 1;
        for (; code == 0 && count < SWEEP_POOL && monotonic_now_ns() < end_ns && may_go_on(sweep);
             count++) {
            code = sweep_server_fail_task(runner, task, 2 * SWEEP_IDLE_NS, error);
            if (!injection->has_fired)
                break;
        }
        sweep->has_spared_poller |= count < SWEEP_POOL;
    }
    injection->spares_first = false;
    return code;
}

static int fail_tasks(struct sweep *sweep, struct error *error)
{
    uint64_t hits[STEP_NONE] = {0};
    int code = 0;
    for (enum step step = 0; code == 0 && step < STEP_NONE; step++)
        code = fail_steps(sweep, step, &hits[step], error);
    sweep->result.has_failed_task = hits[STEP_PREPARED] || hits[STEP_FIRST] || hits[STEP_LATER];
    return code ?: repeat_faults(sweep, hits[STEP_FIRST], error);
}

static bool has_subscriber(const struct sweep_runner *runner)
{
    for (size_t i = 0; i < WITH_SERVICES_MAX; i++)
        if (runner->subscribers[i])
            return true;
    return false;
}

/* What a server owes after a reset. */
struct renewal {
    size_t missing[WITH_SERVICES_MAX];
    bool is_renewed[SWEEP_REQUESTS_MAX]; /* for each request of its start */
    bool lacks_subscriber;
    bool has_poller;    /* It would explain both a connection of its own and an exception. */
    bool was_waiting;   /* A thread has ended by the reset alone, without any load. */
    unsigned abandoned; /* See sweep_traffic_find_abandoned. */
};

/* Sets `silent` to the services that still lack subscribers. A full recording is replaced. */
static int find_unsubscribed(struct sweep_runner *runner, struct renewal *renewal,
                             struct error *error)
{
    size_t *missing = renewal->missing;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error);
    bool is_full = injection->latest.count > SWEEP_REQUESTS_MAX / 2;
    runner->silent = 0;
    renewal->lacks_subscriber = false;
    for (size_t i = 0; i < injection->plan->service_count; i++) {
        size_t renewed = sweep_subscriptions_count_renewed(&injection->latest, &runner->start, i);
        size_t left = missing[i] > renewed ? missing[i] - renewed : 0;
        bool has_all = sweep_subscriptions_note_channels(&injection->latest, &runner->start, i,
                                                         renewal->is_renewed);
        runner->silent |= (unsigned)(left > 0 || (runner->subscribers[i] && !has_all)) << i;
        renewal->lacks_subscriber |= left > 0;
        missing[i] = is_full ? left : missing[i];
    }
    if (!renewal->has_poller)
        renewal->abandoned =
            sweep_traffic_find_abandoned(injection->listed, &runner->start, &injection->latest,
                                         renewal->was_waiting, renewal->is_renewed);
    if (code < 0 || !is_full)
        return code;
    return sweep_inject_clear(injection, &runner->daemon, error)
               ?: sweep_inject_record(injection, &runner->daemon, error);
}

/* A subscription is renewed only once, so one recording covers the reset and the whole wait. */
static int reset_connections(struct sweep *sweep, uint64_t patience_ns, size_t *count,
                             struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    struct renewal renewal = {.has_poller = sweep->has_had_poller};
    memcpy(renewal.missing, runner->subscribers, sizeof(renewal.missing));
    size_t lost_threads = sweep_runner_count_lost_threads(runner);
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_server_reset(runner, count, error);
    uint64_t reset_ns = monotonic_now_ns();
    for (size_t round = 1; code == 0; round++) {
        code = sweep_server_wait(runner, POLL_NS, round % IDLE_ROUNDS == 0, error)
                   ?: find_unsubscribed(runner, &renewal, error);
        if (renewal.abandoned && round < IDLE_ROUNDS && !has_subscriber(runner))
            renewal.was_waiting = sweep_runner_count_lost_threads(runner) > lost_threads;
        runner->silent |= renewal.was_waiting ? renewal.abandoned : 0;
        if (monotonic_now_ns() - reset_ns >= (runner->silent      ? patience_ns
                                              : renewal.abandoned ? SWEEP_SUSPICION_NS
                                                                  : 0))
            break;
    }
    sweep->lacks_subscriber = renewal.lacks_subscriber || renewal.was_waiting;
    sweep->abandoned = renewal.abandoned;
    for (size_t i = 0; i < runner->start.count; i++) {
        size_t service = runner->start.requests[i].service;
        sweep->result.resumed |= (unsigned)(renewal.is_renewed[i] || runner->subscribers[service])
                                 << service;
    }
    sweep->has_lost_thread = sweep_runner_count_lost_threads(runner) > lost_threads;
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
    bool has_reconnected = sweep->open_count >= sweep->reset_count;
    bool is_proven = sweep->lacks_subscriber && (sweep->has_lost_thread || has_reconnected);
    const char *evidence = sweep->has_lost_thread ? "had an uncaught exception, and "
                           : has_reconnected      ? "reconnected, but "
                                                  : "";
    if (code < 0 || !services || sweep_is_finding(runner->outcome) ||
        (!is_proven && !sweep->result.options->is_strict))
        return code;
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, SWEEP_SERVER);
    text_clear(&runner->reason);
    if (!sweep->has_lost_thread) /* The log's last error would be that of another fault. */
        text_clear(&runner->tail);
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
    sweep->has_had_poller |= has_poller(&runner->tasks);
    int code = fail_tasks(sweep, error)
                   ?: reset_connections(sweep, patience_ns, &sweep->reset_count, error);
    /* A subscriber may guard only its first connection, and no point has broken that. */
    if (code == 0 && !runner->silent && has_subscriber(runner))
        code = sweep_server_wait(runner, SWEEP_IDLE_NS / 4, false, error)
                   ?: reset_connections(sweep, patience_ns, &series.stale, error);
    if (code < 0)
        return code;
    sweep->unsubscribed = runner->silent;
    runner->doubts_subscribers |= runner->silent != 0;
    series.stale += sweep->reset_count;
    /* A task may need one period to notice the reset, and another to connect. */
    uint64_t periods_ns = sweep_tasks_await(&runner->tasks, runner->period_ns);
    series.patience_ns += patience_ns < SILENCE_PATIENCE_NS ? periods_ns : 0;
    unsigned awaited = sweep_tasks_find_silent(&runner->tasks);
    code = sweep_server_await_series(runner, series, error);
    for (size_t i = 0; i < runner->tasks.count; i++) {
        const struct sweep_task *task = &runner->tasks.items[i];
        /* An unreadable request might be only the heartbeat of a lost subscription. */
        bool is_readable = !task->request.bytes || sweep_request_is_understood(&task->request) ||
                           isalpha((unsigned char)*task->request.preview);
        if (is_readable && !task->is_awaited && task->sightings.count > 1)
            sweep->result.resumed |= awaited & 1U << task->request.service;
    }
    sweep->result.resumed &= ~(sweep->unsubscribed | sweep->abandoned);
    return code ?: judge_subscribers(sweep, patience_ns, error);
}
