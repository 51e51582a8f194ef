#include "chaos/sweep/background.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "chaos/sweep/server.h"
#include "chaos/sweep/startup.h"
#include "chaos/sweep/subscriptions.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/units.h"

#define POLL_NS (100 * NS_PER_MS)
#define GLANCE_NS (SWEEP_IDLE_NS / 4) /* This is the shortest look at an idle server. */
enum { IDLE_ROUNDS = 5 };

static bool is_strict(const struct sweep *sweep)
{
    return sweep->result.options->is_strict;
}

static bool may_go_on(struct sweep *sweep)
{
    return sweep_stage_has_time(sweep, SWEEP_STAGE_POLLERS, 0);
}

/* Unlike may_go_on, this ignores --time, which must not turn a shortened wait into a finding. */
static bool may_wait(const struct sweep *sweep, enum sweep_stage stage, uint64_t wait_ns)
{
    return sweep_schedule_allows(&sweep->final.schedule, stage, monotonic_now_ns() + wait_ns);
}

static const char *name_first(const struct sweep *sweep, unsigned services)
{
    return sweep->result.plan->services[__builtin_ctz(services)].name;
}

/* ---- finding the work ------------------------------------------------------------------------ */

static unsigned find_subscribed(const struct sweep_runner *runner)
{
    unsigned services = 0;
    for (size_t i = 0; i < WITH_SERVICES_MAX; i++)
        if (runner->subscribers[i])
            services |= 1U << i;
    return services;
}

unsigned sweep_background_find_services(const struct sweep *sweep)
{
    const struct sweep_runner *runner = &sweep->runner;
    bool is_renewed[SWEEP_REQUESTS_MAX] = {0};
    unsigned unreadable = sweep_traffic_find_abandoned(&sweep->result.listing, &runner->start, NULL,
                                                       false, is_renewed);
    return sweep_tasks_find_services(&runner->tasks) | find_subscribed(runner) | unreadable;
}

[[nodiscard]]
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
        code = sweep_server_idle(&sweep->runner, GLANCE_NS, error);
    return code;
}

/* A fault for the command may hit a poller that sends the same request, such as BEGIN, and end it
 * before it is known. A new server is therefore watched until it is as old. */
[[nodiscard]]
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
    bool may_have_lost_task = sweep->background.may_have_hit_task && sweep->final.has_no_leak;
    int code = 0;
    if (is_strict(sweep) && may_have_lost_task && may_go_on(sweep))
        code = revive_tasks(sweep, error);
    if (code < 0)
        return code;
    sweep_strays_await(strays, &sweep->result.listing, &runner->start, runner->workers);
    code = watch_strays(sweep, error);
    if (code == 0 && has_poller(&runner->tasks) &&
        sweep_strays_await_prepared(strays, monotonic_now_ns()))
        code = sweep_server_reset(runner, &sweep->background.reset_count, error)
                   ?: watch_strays(sweep, error);
    sweep_tasks_forget_new(&runner->tasks, strays, began_ns);
    uint64_t period_ns = sweep_strays_find_period_ns(strays);
    runner->period_ns = period_ns > runner->period_ns ? period_ns : runner->period_ns;
    return code;
}

/* ---- faults for pollers ---------------------------------------------------------------------- */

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

/* Each worker may run a copy of the task, and the others would hide the end of one. */
[[nodiscard]]
static int fail_copies(struct sweep *sweep, struct sweep_task *task, uint64_t wait_ns,
                       struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    uint64_t stage_end_ns = sweep->final.schedule.ends_ns[SWEEP_STAGE_POLLERS] ?: UINT64_MAX;
    for (size_t copy = 0; copy < runner->workers; copy++) {
        uint64_t now_ns = monotonic_now_ns();
        if (now_ns >= stage_end_ns)
            break;
        int code = sweep_server_fail_task(runner, task, MIN(wait_ns, stage_end_ns - now_ns), error);
        if (code < 0 || !runner->lab.shared->injection.has_fired) {
            sweep->background.has_spared_poller |= copy == 0 && task->sightings.count > 2;
            return code;
        }
        task->runs_when_idle = true;
    }
    return 0;
}

/* A task that borrows its connection from a pool might not notice a reset between its requests. It
 * may succeed once before a later step fails. `hits` gets a bit for each task that was hit. */
[[nodiscard]]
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
        bool has_time =
            monotonic_now_ns() < end_ns && may_wait(sweep, SWEEP_STAGE_POLLERS, POLL_NS);
        if (!has_time && is_strict(sweep))
            has_time = may_go_on(sweep);
        if (!has_time) {
            sweep->background.has_spared_poller = true;
            break;
        }
        code = fail_copies(sweep, task, wait_ns, error);
        *hits |= (uint64_t)injection->has_fired << i;
    }
    injection->spares_first = false;
    return code;
}

/* A task may leak too. It recovers between the faults, and one that is slow gets no more. */
[[nodiscard]]
static int repeat_faults(struct sweep *sweep, uint64_t tasks, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    uint64_t end_ns = monotonic_now_ns() + SWEEP_AFFORDABLE_NS;
    uint64_t wait_ns = is_strict(sweep) ? 2 * SWEEP_IDLE_NS : GLANCE_NS;
    int code = 0;
    injection->spares_first = true;
    for (; code == 0 && tasks; tasks &= tasks - 1) {
        const struct sweep_task *task = &runner->tasks.items[__builtin_ctzll(tasks)];
        size_t count = 1;
        for (; code == 0 && count < SWEEP_POOL && monotonic_now_ns() < end_ns && may_go_on(sweep);
             count++) {
            code = sweep_server_fail_task(runner, task, wait_ns, error);
            if (!injection->has_fired)
                break;
        }
        sweep->background.has_spared_poller |= is_strict(sweep) && count < SWEEP_POOL;
    }
    injection->spares_first = false;
    return code;
}

[[nodiscard]]
static int fail_tasks(struct sweep *sweep, struct error *error)
{
    uint64_t hits[STEP_NONE] = {0};
    int code = 0;
    for (enum step step = 0; code == 0 && step < STEP_NONE; step++)
        code = fail_steps(sweep, step, &hits[step], error);
    sweep->result.has_failed_task = hits[STEP_PREPARED] || hits[STEP_FIRST] || hits[STEP_LATER];
    return code ?: repeat_faults(sweep, hits[STEP_FIRST], error);
}

/* ---- the reset ------------------------------------------------------------------------------- */

/* What a server owes after a reset. */
struct renewal {
    size_t missing[WITH_SERVICES_MAX];
    bool is_renewed[SWEEP_REQUESTS_MAX]; /* for each request of its start */
    bool has_poller;                     /* It would explain a connection of its own. */
    /* Under --strict, a thread that dies at the reset shows that an unreadable connection was a
     * subscription. */
    bool has_lost_thread;
    unsigned unsubscribed;
    unsigned abandoned; /* See sweep_traffic_find_abandoned. */
};

/* Finds the services that still lack subscribers. A full recording is replaced. */
[[nodiscard]]
static int find_unsubscribed(struct sweep_runner *runner, struct renewal *renewal,
                             struct error *error)
{
    size_t *missing = renewal->missing;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    int code = sweep_inject_read_recording(injection, &runner->daemon, error);
    bool is_full = injection->latest.count > SWEEP_REQUESTS_MAX / 2;
    renewal->unsubscribed = 0;
    for (size_t i = 0; i < injection->plan->service_count; i++) {
        size_t renewed = sweep_subscriptions_count_renewed(&injection->latest, &runner->start, i);
        size_t left = missing[i] > renewed ? missing[i] - renewed : 0;
        bool has_all = sweep_subscriptions_note_channels(&injection->latest, &runner->start, i,
                                                         renewal->is_renewed);
        bool lacks_channel = runner->subscribers[i] && !has_all;
        if (left > 0 || lacks_channel)
            renewal->unsubscribed |= 1U << i;
        missing[i] = is_full ? left : missing[i];
    }
    if (!renewal->has_poller)
        renewal->abandoned =
            sweep_traffic_find_abandoned(injection->listed, &runner->start, &injection->latest,
                                         renewal->has_lost_thread, renewal->is_renewed);
    if (code < 0 || !is_full)
        return code;
    return sweep_inject_clear(injection, &runner->daemon, error)
               ?: sweep_inject_record(injection, &runner->daemon, error);
}

static bool awaits_renewal(const struct sweep *sweep, const struct renewal *renewal,
                           uint64_t waited_ns)
{
    if (!may_wait(sweep, SWEEP_STAGE_RESET, POLL_NS))
        return false;
    if (renewal->unsubscribed)
        return waited_ns < sweep->final.background_ns;
    return renewal->abandoned && waited_ns < SWEEP_SUSPICION_NS;
}

/* A subscription is renewed only once, so one recording covers the reset and the whole wait. */
[[nodiscard]]
static int reset_connections(struct sweep *sweep, size_t *count, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_injection *injection = &runner->lab.shared->injection;
    struct renewal renewal = {.has_poller = sweep->background.has_had_poller};
    memcpy(renewal.missing, runner->subscribers, sizeof(renewal.missing));
    bool reads_log = is_strict(sweep) && !find_subscribed(runner);
    size_t lost_threads = reads_log ? sweep_runner_count_lost_threads(runner) : 0;
    int code = sweep_inject_record(injection, &runner->daemon, error)
                   ?: sweep_server_reset(runner, count, error);
    uint64_t reset_ns = monotonic_now_ns();
    for (size_t round = 1; code == 0; round++) {
        bool has_load =
            round % IDLE_ROUNDS == 0 && may_wait(sweep, SWEEP_STAGE_RESET, sweep->result.usual_ns);
        code = sweep_server_wait(runner, POLL_NS, has_load, error)
                   ?: find_unsubscribed(runner, &renewal, error);
        if (reads_log && renewal.abandoned && round < IDLE_ROUNDS)
            renewal.has_lost_thread = sweep_runner_count_lost_threads(runner) > lost_threads;
        if (renewal.has_lost_thread)
            renewal.unsubscribed |= renewal.abandoned;
        if (!awaits_renewal(sweep, &renewal, monotonic_now_ns() - reset_ns))
            break;
    }
    sweep->background.unsubscribed = renewal.unsubscribed;
    sweep->background.abandoned = renewal.abandoned;
    for (size_t i = 0; i < runner->start.count; i++) {
        size_t service = runner->start.requests[i].service;
        if (renewal.is_renewed[i] || runner->subscribers[service])
            sweep->result.background |= 1U << service;
    }
    return code ?: sweep_inject_clear(injection, &runner->daemon, error);
}

/* A subscriber may guard only its first connection, and no point has broken that. It therefore gets
 * a second reset, if there is time for a doubled backoff. *count includes both. */
[[nodiscard]]
static int reset_once_or_twice(struct sweep *sweep, size_t *count, struct error *error)
{
    uint64_t start_ns = monotonic_now_ns();
    size_t second_count = 0;
    int code = reset_connections(sweep, &sweep->background.reset_count, error);
    bool has_resubscribed = find_subscribed(&sweep->runner) && !sweep->background.unsubscribed;
    uint64_t second_ns = GLANCE_NS + 2 * (monotonic_now_ns() - start_ns);
    if (code == 0 && has_resubscribed && may_wait(sweep, SWEEP_STAGE_RESET, second_ns))
        code = sweep_server_wait(&sweep->runner, GLANCE_NS, false, error)
                   ?: reset_connections(sweep, &second_count, error);
    *count = sweep->background.reset_count + second_count;
    return code;
}

/* ---- the recovery ---------------------------------------------------------------------------- */

static bool awaits_task(const struct sweep *sweep)
{
    return sweep_tasks_find_silent(&sweep->runner.tasks) &&
           may_wait(sweep, SWEEP_STAGE_RECOVERY, GLANCE_NS);
}

/* Some tasks need load, and others run only once the server has been idle for a while. */
[[nodiscard]]
static int await_tasks(struct sweep *sweep, uint64_t timeout_ns, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_series load = {0};
    int code = 0;
    if (may_wait(sweep, SWEEP_STAGE_RECOVERY, SWEEP_IDLE_NS))
        code = sweep_server_renew_statements(runner, error);
    else
        sweep_tasks_excuse_listed(&runner->tasks, &sweep->result.listing);
    uint64_t end_ns = monotonic_now_ns() + timeout_ns;
    while (code == 0 && awaits_task(sweep) && monotonic_now_ns() < end_ns) {
        if (may_wait(sweep, SWEEP_STAGE_RECOVERY, sweep->result.usual_ns))
            code = sweep_server_sample(runner, &load, error);
        uint64_t idle_end_ns = monotonic_now_ns() + (load.count % 4 == 2 ? 3 : 1) * SWEEP_IDLE_NS;
        while (code == 0 && awaits_task(sweep) && monotonic_now_ns() < idle_end_ns)
            code = sweep_server_idle(runner, GLANCE_NS, error);
    }
    free(load.runs);
    sweep->background.quiet = runner->silent = sweep_tasks_find_silent(&runner->tasks);
    return code;
}

/* A slow poller notices the reset only at its next request, and may then crash the server. If there
 * is a sign of one, the rest of the schedule is spent on waiting for its connection. */
[[nodiscard]]
static int await_connections(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    struct sweep_background *background = &sweep->background;
    int code = sweep_inject_count_connections(&runner->daemon, &background->open_count, error);
    if (!sweep->final.schedule.ends_ns[SWEEP_STAGE_RECOVERY])
        return code;
    sweep_strays_await(&runner->strays, &sweep->result.listing, &runner->start, runner->workers);
    while (code == 0 && background->open_count < background->reset_count) {
        bool may_have_poller = monotonic_now_ns() < sweep_strays_find_end_ns(&runner->strays);
        if (!may_have_poller || !may_wait(sweep, SWEEP_STAGE_RECOVERY, GLANCE_NS))
            break;
        code =
            sweep_server_idle(runner, GLANCE_NS, error)
                ?: sweep_inject_count_connections(&runner->daemon, &background->open_count, error);
    }
    return code;
}

/* An unreadable request might be only the heartbeat of a lost subscription. */
static unsigned find_resumed(const struct sweep_tasks *tasks)
{
    unsigned services = 0;
    for (const struct sweep_task *task = tasks->items; task < tasks->items + tasks->count; task++) {
        bool is_readable = !task->request.bytes || sweep_request_is_understood(&task->request) ||
                           isalpha((unsigned char)*task->request.preview);
        if (is_readable && !task->is_awaited && task->sightings.count > 1)
            services |= 1U << task->request.service;
    }
    return services;
}

static void blame_poller(struct sweep *sweep)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_task *task = runner->tasks.items;
    char time[UNITS_TEXT_MAX];
    while (!task->is_awaited)
        task++;
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, SWEEP_SERVER);
    text_clear(&runner->reason);
    text_append(
        &runner->reason,
        "the server's background traffic with '%s' was missing for %s after the fault had ended",
        name_first(sweep, sweep->background.quiet),
        units_format_duration(sweep->final.background_ns, time));
    if (task->request.bytes)
        text_append(&runner->reason, " (%s)",
                    sweep->result.options->shows_requests ? task->request.preview
                                                          : "--show-requests names it");
}

static void blame_subscriber(struct sweep *sweep)
{
    struct sweep_runner *runner = &sweep->runner;
    bool has_reconnected = sweep->background.open_count >= sweep->background.reset_count;
    char time[UNITS_TEXT_MAX];
    sweep_runner_conclude(runner, SWEEP_NO_RECOVERY, SWEEP_SERVER);
    text_clear(&runner->reason);
    text_clear(&runner->tail); /* The log's last error may be that of another fault. */
    text_append(&runner->reason, "the server %sdid not subscribe to '%s' again within %s",
                has_reconnected ? "reconnected, but " : "",
                name_first(sweep, sweep->background.unsubscribed),
                units_format_duration(sweep->final.background_ns, time));
}

/* Under --strict, a service counts as tested only if its background work has returned. */
static void judge_strictly(struct sweep *sweep, unsigned awaited)
{
    const struct sweep_background *background = &sweep->background;
    sweep->runner.doubts_subscribers |= background->unsubscribed != 0;
    sweep->result.background |= awaited & find_resumed(&sweep->runner.tasks);
    sweep->result.background &= ~(background->unsubscribed | background->abandoned);
    if (sweep_is_finding(sweep->runner.outcome))
        return;
    if (background->quiet)
        blame_poller(sweep);
    else if (background->unsubscribed)
        blame_subscriber(sweep);
}

int sweep_background_break(struct sweep *sweep, struct error *error)
{
    struct sweep_runner *runner = &sweep->runner;
    const struct sweep_final *final = &sweep->final;
    struct sweep_series series = {.length = final->series_length,
                                  .end_ns = final->schedule.ends_ns[SWEEP_STAGE_RECOVERY]};
    sweep->result.final_test = "after a reset of all connections";
    sweep->background.has_had_poller |= has_poller(&runner->tasks);
    sweep->background.quiet = 0;
    int code = fail_tasks(sweep, error) ?: reset_once_or_twice(sweep, &series.stale, error);
    if (code < 0)
        return code;
    /* A task may need one period to notice the reset, and another to connect. */
    uint64_t periods_ns = sweep_tasks_await(&runner->tasks, runner->period_ns);
    uint64_t tasks_ns = final->background_ns;
    if (tasks_ns < SWEEP_RECOVERY_NS)
        tasks_ns += periods_ns;
    unsigned awaited = sweep_tasks_find_silent(&runner->tasks);
    series.patience_ns = MAX(final->recovery_ns, tasks_ns);
    code = sweep_server_await_series(runner, series, error);
    if (code == 0 && !sweep_is_finding(runner->outcome))
        code = await_tasks(sweep, tasks_ns, error) ?: await_connections(sweep, error);
    if (code < 0)
        return code;
    if (is_strict(sweep))
        judge_strictly(sweep, awaited);
    else
        sweep->result.background |= sweep_background_find_services(sweep);
    return 0;
}

/* ---- warnings -------------------------------------------------------------------------------- */

static void append_missing(const struct sweep *sweep, const char *what, unsigned services,
                           struct text *list)
{
    for (; services; services &= services - 1)
        text_append(list, "%s%s '%s'", list->length ? " or " : "", what,
                    name_first(sweep, services));
}

/* All signs of missing work share one warning, which names the clearest of them. */
static void warn_of_missing_work(struct sweep *sweep)
{
    const struct sweep_background *background = &sweep->background;
    struct text *notes = &sweep->result.notes, missing = {0};
    append_missing(sweep, "subscribe to", background->unsubscribed, &missing);
    append_missing(sweep, "send a background request to",
                   background->quiet & ~background->unsubscribed, &missing);
    if (missing.length)
        text_append(notes,
                    "Warning: after a reset, the server did not %s again.\n"
                    "That work may have died, or may only be late or finished. Add --strict to "
                    "wait for it and require it.\n",
                    text_get(&missing));
    else if (background->abandoned)
        text_append(notes,
                    "The server kept an idle connection to '%s' under TLS or in an unknown "
                    "protocol. If that is\n"
                    "a subscriber, let --check send it a message and wait for the effect.\n",
                    name_first(sweep, background->abandoned));
    else if (background->open_count < background->reset_count)
        text_append(notes,
                    "After a reset, the server reopened %zu of %zu connections. A pool may do "
                    "that, but if one had\n"
                    "other work that Sever has not seen, %slet --check wait for that work.\n",
                    background->open_count, background->reset_count,
                    is_strict(sweep) ? "" : "add --strict or ");
    text_free(&missing);
}

void sweep_background_warn(struct sweep *sweep)
{
    const struct sweep_runner *runner = &sweep->runner;
    struct text *notes = &sweep->result.notes;
    if (runner->tasks.count == SWEEP_TASKS_MAX || runner->strays.tasks.count == SWEEP_TASKS_MAX)
        text_append(notes, "Only the first %d kinds of background requests were watched.\n",
                    SWEEP_TASKS_MAX);
    unsigned unlisted = sweep->result.background & sweep_find_unlisted_services(&sweep->result);
    for (; unlisted; unlisted &= unlisted - 1)
        text_append(notes,
                    "The command does not use '%s', so only the server's background work with it "
                    "was tested.\n",
                    name_first(sweep, unlisted));
    if (sweep->background.has_spared_poller && !sweep->background.quiet)
        text_append(
            notes,
            "A poller got few or no faults, so a defect such as a leak may have gone unnoticed.\n");
    warn_of_missing_work(sweep);
}
