/* Each client has its own thread, because a client is a sequential process. The threads share only
 * two flags and the counters, whose single lock sees a few hundred operations a second. Each thread
 * keeps its own part of the history, and the parts are merged when the threads are joined.
 *
 * A client's time is divided into slots of clients/rate seconds, each with one operation at a
 * seeded random offset. A client that is late because its node does not respond skips the missed
 * slots, so that load does not pile up behind a fault and flood the healed cluster. Slots that pass
 * while it waits for a response are recorded, because an operation that could not even begin was
 * not served. Omitting them would make a node that hangs look better than one that refuses (Tene's
 * "coordinated omission").
 *
 * A probe does not wait for earlier ones. Its client for a node has several threads, which take the
 * slots in turn. There are enough of them to cover the timeout, up to a fixed limit. Each
 * probe is also sent once before time 0, so that it has a chance without faults.
 *
 * A driver may ask for a rest after an expensive operation. The slots of a rest are not missed.
 * Neither are those that a rehearsed workload leaves out (chaos/workload/pace.h).
 *
 * With `retry`, a client repeats a failed operation until it gets a response, and skips its slots
 * meanwhile. That models clients that do let load pile up. Each attempt is an operation,
 * except that `resend` joins the attempts of a write (chaos/workload/resend.c).
 *
 * An operation that was sent but got no response has an unknown outcome. The connection is dropped,
 * so that the response can't be mistaken for the next one. The client continues as a new process,
 * because a process that may still have an operation in flight can't invoke another.
 *
 * A client's program may need seconds to restart after a timeout. An operation that is due in that
 * time is not sent, and its missed slot has a cause of its own. */
#include "chaos/driver/threads.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "chaos/driver/external/programs.h"
#include "chaos/driver/threads_internal.h"
#include "chaos/experiment/type.h"
#include "chaos/workload/hurry.h"
#include "chaos/workload/read_back.h"
#include "chaos/workload/removals.h"
#include "chaos/workload/repeats.h"
#include "chaos/workload/unique_keys.h"
#include "chaos/workload/watchdog.h"
#include "proxy/base/kernel.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

enum { STACK_BYTES = 512 * 1024 };
enum { QUIET_SLOTS = 4 }; /* A quiet client uses one of this many slots. */

enum attempt_result { ATTEMPT_DONE, ATTEMPT_FAILED, ATTEMPT_NOT_SENT };

static bool is_watchdog(const struct client_thread *self)
{
    return self->client.index >= self->workload->parameters.clients;
}

/* Returns the client whose address and network the thread uses. A watchdog uses those of its node's
 * first client. */
static unsigned place_of(const struct client_thread *self)
{
    return is_watchdog(self) ? (unsigned)node_set_rank(self->workload->nodes, self->node)
                             : self->client.index;
}

/* The operation is NULL if it was not sent. */
static void count(struct threads *workload, size_t node, const struct history_operation *operation)
{
    pthread_mutex_lock(&workload->lock);
    if (operation)
        workload_count(&workload->counts[node], operation);
    else
        workload->counts[node].unsent++;
    pthread_mutex_unlock(&workload->lock);
}

/* Performs the operation, and stores the list that it returned in the client's history. */
static int perform(struct client_thread *self, struct history_operation *operation,
                   uint64_t deadline_ns)
{
    struct workload_request request = {.operation = *operation, .txns = self->history.txns};
    int code =
        driver_perform(self->workload->driver, self->connection, &request, false, deadline_ns);
    *operation = request.operation;
    workload_store_list(&self->history, operation, request.elements, request.count);
    free(request.elements);
    return code;
}

[[nodiscard]]
static int go_to_client(const struct driver_setup *setup, unsigned client, struct error *error)
{
    return setup->go_to_client ? setup->go_to_client(setup->context, client, error) : 0;
}

static const struct address *locate(const struct driver_setup *setup, size_t node)
{
    return setup->locate ? setup->locate(setup->context, node) : &setup->targets[node];
}

static void open_connection(struct client_thread *self)
{
    const struct driver_setup *setup = &self->workload->setup;
    struct driver_endpoint endpoint = {
        .target = self->target,
        .source = setup->sources ? &setup->sources[place_of(self)] : NULL,
        .abort_fd = self->workload->abort_fd,
        .node_count = setup->node_count - node_set_count(setup->unqueried),
        .context = setup->context,
        .programs = setup->programs,
        .probe = setup->probe,
        .prefix = setup->prefix,
        .node = self->node,
        .notes = &self->notes,
        .client = self->client.index + 1,
        .session = workload_session(&self->client, &self->workload->parameters),
    };
    self->connection = self->workload->driver->open(&endpoint);
}

static void follow_node(struct client_thread *self)
{
    const struct driver_setup *setup = &self->workload->setup;
    const struct address *target = locate(setup, self->node);
    if (target == self->target || go_to_client(setup, place_of(self), NULL) < 0)
        return;
    self->workload->driver->close(self->connection);
    self->target = target;
    open_connection(self);
    if (self->workload->driver == &driver_probe) /* Otherwise its next probe would be lost. */
        driver_probe.await(self->connection, monotonic_now_ns() + setup->start_within_ns,
                           &(struct error){0});
}

/* The time that a client's program takes to start for the next node is part of the failover. */
static void fail_over(struct client_thread *self)
{
    const struct threads *workload = self->workload;
    struct error error = {0};
    if (!self->has_failed || !workload->parameters.fails_over || is_watchdog(self))
        return;
    self->has_failed = false;
    self->node = node_set_cycle(workload->nodes, node_set_rank(workload->nodes, self->node) + 1);
    follow_node(self);
    if (workload->driver->await)
        workload->driver->await(self->connection,
                                monotonic_now_ns() + workload->setup.start_within_ns, &error);
}

/* The caller holds the lock. */
static void note_pace(struct client_thread *self, const struct history_operation *operation)
{
    struct threads *workload = self->workload;
    bool is_mere_read =
        history_reads(operation->function) && experiment_workload_has_writes(&workload->parameters);
    pace_note_response(&workload->pace, self->node, operation);
    workload->cpu_ns += self->notes.cpu_ns;
    workload->operation_count++;
    if (*self->notes.shell_cause)
        memcpy(is_mere_read ? workload->read_shell_cause : workload->shell_cause,
               self->notes.shell_cause, PROGRAM_CAUSE_MAX);
    if (!history_is_answered(operation) && !is_mere_read) {
        struct failure *failure = &workload->failures[self->node];
        text_clear(&failure->request);
        text_clear(&failure->response);
        text_append(&failure->request, "%s", self->notes.request);
        text_append(&failure->response, "%s",
                    *self->notes.quote ? self->notes.quote : operation->reason);
    }
    self->notes = (struct program_notes){0};
}

static void record(struct client_thread *self, uint32_t *process,
                   struct history_operation *operation)
{
    operation->return_ns =
        operation->outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : operation->settled_ns;
    if (operation->outcome == HISTORY_UNKNOWN)
        *process = atomic_fetch_add(&self->workload->next_process, 1);
    pthread_mutex_lock(&self->workload->lock);
    if (!operation->is_removable)
        hot_keys_note_response(&self->workload->hot_keys, &self->workload->parameters, operation);
    if (self->workload->setup.pace.timeout_ns)
        note_pace(self, operation);
    history_add(&self->history, operation);
    read_back_note_response(&self->workload->read_back, self->node, operation, self->history.txns);
    pthread_mutex_unlock(&self->workload->lock);
    count(self->workload, self->node, operation);
}

static bool is_premature(struct client_thread *self, const struct history_operation *operation)
{
    struct threads *workload = self->workload;
    pthread_mutex_lock(&workload->lock);
    bool is_early =
        hot_keys_is_premature(&workload->hot_keys, &workload->parameters, self->node, operation);
    pthread_mutex_unlock(&workload->lock);
    return is_early || (operation->is_removable && operation->finds_absence);
}

/* The caller holds the lock. */
static void direct_to_key(struct client_thread *self, struct history_operation *operation)
{
    struct threads *workload = self->workload;
    const struct experiment_workload *parameters = &workload->parameters;
    if (repeats_apply(&workload->repeats[self->node], parameters, operation))
        return;
    if (!workload->hot_keys.is_quiet &&
        removals_apply(&workload->removals[self->node], parameters, operation))
        return;
    hot_keys_apply(&workload->hot_keys, parameters, &self->client, self->node,
                   workload->read_back.minority, operation);
}

/* This also takes an attempt that was not sent. */
static void note_attempt(struct client_thread *self, struct history_operation *operation)
{
    struct threads *workload = self->workload;
    bool is_watchdog = self->client.index >= workload->parameters.clients;
    pthread_mutex_lock(&workload->lock);
    removals_note_response(&workload->removals[self->node], &workload->parameters, operation);
    repeats_note_response(&workload->repeats[self->node], &workload->parameters, operation,
                          is_watchdog);
    pthread_mutex_unlock(&workload->lock);
}

static enum attempt_result operate(struct client_thread *self, uint32_t *process,
                                   struct workload_attempt *attempt, uint64_t timeout_ns)
{
    struct threads *workload = self->workload;
    struct history_operation operation = {.process = *process, .client = self->client.index};
    unsigned key = 0;
    fail_over(self);
    follow_node(self);
    (attempt->number > 1 ? workload_choose_again
                         : workload_choose)(&self->client, &workload->parameters, &operation, &key);
    pthread_mutex_lock(&workload->lock);
    operation.invoke_ns = monotonic_now_ns();
    direct_to_key(self, &operation);
    read_back_apply(&workload->read_back, self->node, &operation, self->history.txns);
    pthread_mutex_unlock(&workload->lock);
    if (self->client.is_resending && operation.replaces_write) /* Its own process is busy. */
        operation.process = atomic_fetch_add(&workload->next_process, 1);
    snprintf(operation.node, sizeof(operation.node), "%s", workload->setup.nodes[self->node]);

    operation.invoke_ns = attempt->begun_ns = monotonic_now_ns();
    int code = perform(self, &operation, operation.invoke_ns + timeout_ns);
    operation.settled_ns = attempt->ended_ns = monotonic_now_ns();
    note_attempt(self, &operation);
    if (code == -ENOTCONN && workload->driver->await && operation.outcome == HISTORY_FAIL) {
        count(workload, self->node, NULL);
        return ATTEMPT_NOT_SENT;
    }
    if (workload_defer(&self->client, &workload->parameters, &operation, key)) {
        self->has_failed = true;
        return ATTEMPT_FAILED;
    }
    workload_learn(&self->client, &workload->parameters, key, &self->history, &operation);
    if (code == -ECANCELED && operation.outcome == HISTORY_FAIL)
        return ATTEMPT_DONE; /* It was abandoned before it had any effect. */
    if (is_premature(self, &operation))
        return ATTEMPT_DONE;
    record(self, process, &operation);
    self->has_failed = operation.outcome != HISTORY_OK && operation.outcome != HISTORY_MISMATCH;
    if (self->has_failed || self->client.is_resending)
        return ATTEMPT_FAILED;
    atomic_store(&self->latency_ns, attempt->ended_ns - attempt->begun_ns);
    return ATTEMPT_DONE;
}

/* Returns false if the workload stops first. */
static bool wait_until(struct threads *workload, uint64_t due_ns)
{
    for (;;) {
        uint64_t now = monotonic_now_ns();
        if (atomic_load(&workload->stopping))
            return false;
        if (now >= due_ns)
            return true;
        struct timespec timeout = {.tv_sec = (time_t)((due_ns - now) / NS_PER_S),
                                   .tv_nsec = (long)((due_ns - now) % NS_PER_S)};
        struct pollfd stop = {.fd = workload->stop_fd, .events = POLLIN};
        ppoll(&stop, 1, &timeout, NULL);
    }
}

static void record_missed(struct client_thread *self, uint64_t due_ns,
                          enum history_missed_cause cause)
{
    struct history_missed missed = {.due_ns = due_ns, .cause = cause, .client = self->client.index};
    snprintf(missed.node, sizeof(missed.node), "%s", self->workload->setup.nodes[self->node]);
    missed.blocked_ns = self->has_failed ? HISTORY_NEVER : atomic_load(&self->latency_ns);
    pthread_mutex_lock(&self->workload->lock);
    history_add_missed(&self->history, &missed);
    pthread_mutex_unlock(&self->workload->lock);
}

/* Performs the slot's operation. With `retry`, it repeats that until there is a response. */
static void serve_slot(struct client_thread *self, uint32_t *process, uint64_t slot)
{
    struct threads *workload = self->workload;
    const struct experiment_retry *retry = &workload->parameters.retry;
    struct workload_attempt attempt = {.slot = slot, .number = 1};
    self->client.slot = slot;
    self->waited_from_ns = monotonic_now_ns();
    if (atomic_load(&self->busy_since_ns) == 0)
        atomic_store(&self->busy_since_ns, self->waited_from_ns);
    enum attempt_result result;
    uint64_t unsent_ns = 0; /* From then on the client waited for itself, not for the cluster. */
    for (;; attempt.number++) {
        uint64_t timeout_ns =
            threads_copy_pace(workload).limits.timeout_ns ?: workload->parameters.timeout_ns;
        self->sent_ns = monotonic_now_ns();
        result = operate(self, process, &attempt, timeout_ns);
        self->sent_ns = 0;
        if (result == ATTEMPT_NOT_SENT && !unsent_ns)
            unsent_ns = attempt.begun_ns;
        if (result == ATTEMPT_DONE || !retry->first_ns || self->client.due_ns ||
            !wait_until(workload,
                        workload_retry_due(&self->client, retry, workload->setup.seed, &attempt)))
            break;
    }
    struct history_operation deferred;
    if (workload_take_deferred(&self->client, &deferred))
        record(self, process, &deferred);
    self->served_until_ns = monotonic_now_ns();
    self->waited_until_ns = unsent_ns ?: self->served_until_ns;
    if (result == ATTEMPT_NOT_SENT && attempt.number == 1)
        record_missed(self, unsent_ns, HISTORY_MISSED_NO_PROGRAM);
    if (result != ATTEMPT_NOT_SENT)
        atomic_store(&self->busy_since_ns, 0);
}

/* Records a slot that has passed without an operation. */
static void record_missed_slot(struct client_thread *self, uint64_t due_ns)
{
    struct threads *workload = self->workload;
    unsigned probes_in_flight = workload->parameters.probes_in_flight;
    if (due_ns >= atomic_load(&workload->stopped_ns) ||
        (due_ns >= self->served_until_ns && due_ns < self->rested_ns))
        return;
    if (due_ns < self->waited_from_ns || due_ns >= self->served_until_ns)
        record_missed(self, due_ns, HISTORY_MISSED_CLIENT_LATE);
    else if (due_ns >= self->waited_until_ns)
        record_missed(self, due_ns, HISTORY_MISSED_NO_PROGRAM);
    else if (!probes_in_flight)
        record_missed(self, due_ns, HISTORY_MISSED_BLOCKED);
    else if (probes_in_flight > 1 ||
             self->has_failed) /* A health check may outlast its interval. */
        record_missed(self, due_ns, HISTORY_MISSED_PROBES_PENDING);
}

/* Reports that the client is ready, and waits for the others. */
static void wait_at_barrier(struct client_thread *self)
{
    struct threads *workload = self->workload;
    struct error error = {0};
    if (workload->driver->await)
        workload->driver->await(self->connection,
                                monotonic_now_ns() + workload->setup.start_within_ns, &error);
    uint32_t process = self->client.index;
    if (!error.code && workload->driver == &driver_probe && self->first_slot == 0)
        serve_slot(self, &process, 0);
    pthread_mutex_lock(&workload->lock);
    if (error.code && !workload->start_error.code)
        error_set(&workload->start_error, error.code, "client %u can't begin: %s",
                  self->client.index + 1, error.message);
    eventfd_write(workload->ready_fd, 1);
    while (!workload->barrier_is_open)
        pthread_cond_wait(&workload->barrier, &workload->lock);
    pthread_mutex_unlock(&workload->lock);
}

static bool is_resting(const struct client_thread *self)
{
    return self->rested_ns && monotonic_now_ns() < self->rested_ns &&
           self->wakeups == atomic_load(&self->workload->wakeups);
}

/* This changes an operation in the history, which another thread may be copying. */
static bool extend_hold(struct client_thread *self)
{
    struct threads *workload = self->workload;
    pthread_mutex_lock(&workload->lock);
    bool is_extended = workload_extend_hold(&self->client, &workload->parameters, &self->history,
                                            atomic_load(&workload->outage_ns), monotonic_now_ns());
    pthread_mutex_unlock(&workload->lock);
    return is_extended;
}

static bool is_suspended(const struct threads *workload)
{
    return workload->is_paused || (workload->parameters.is_queue && workload->is_quiet);
}

/* A lock is released when that is due, whatever the pace. */
static bool is_left_out(const struct client_thread *self, const struct pace *pace, uint64_t slot)
{
    const struct threads *workload = self->workload;
    if (!pace->limits.timeout_ns || self->client.due_ns)
        return false;
    uint64_t stride = pace_find_stride(pace, &workload->parameters, self->node);
    if (atomic_load(&workload->is_quiet))
        stride *= QUIET_SLOTS;
    return !pace_uses_slot(&workload->parameters, stride, self->client.index, slot);
}

static bool skips_slot(const struct client_thread *self, uint64_t slot)
{
    struct threads *workload = self->workload;
    const struct pace pace = threads_copy_pace(workload);
    if (is_suspended(workload))
        return !self->client.due_ns;
    if (!pace.limits.timeout_ns)
        return atomic_load(&workload->is_quiet) && (slot + self->client.index) % QUIET_SLOTS != 0;
    for (size_t i = 0; pace_is_unknown(&pace) && i < workload->count; i++) {
        const struct client_thread *other = &workload->clients[i];
        if (other != self && other->node == self->node && other->sent_ns)
            return true;
    }
    return is_left_out(self, &pace, slot);
}

static void pass_slot(struct client_thread *self, uint64_t slot, uint64_t due_ns)
{
    const struct pace pace = threads_copy_pace(self->workload);
    if (!pace_is_unknown(&pace) && !is_suspended(self->workload) && !is_left_out(self, &pace, slot))
        record_missed_slot(self, due_ns);
}

static void use_slot(struct client_thread *self, uint32_t *process, uint64_t slot)
{
    const struct threads *workload = self->workload;
    self->wakeups = atomic_load(&workload->wakeups);
    if (!extend_hold(self))
        serve_slot(self, process, slot);
    self->holds_lock = self->client.due_ns != 0;
    if (workload->driver->rest_ns)
        self->rested_ns = self->served_until_ns + workload->driver->rest_ns(self->connection);
}

static void send_load(struct client_thread *self)
{
    struct threads *workload = self->workload;
    const struct experiment_workload *parameters = &workload->parameters;
    uint32_t process = (uint32_t)(self - workload->clients);
    for (uint64_t slot = self->first_slot;; slot += workload->threads_per_client) {
        uint64_t due = workload->start_ns +
                       workload_slot_due(&self->client, parameters, workload->setup.seed, slot);
        uint64_t next = workload->start_ns + workload_slot_due(&self->client, parameters,
                                                               workload->setup.seed, slot + 1);
        if (monotonic_now_ns() >= next) {
            pass_slot(self, slot, due);
            continue;
        }
        if (self->client.due_ns >= next)
            continue; /* The client holds a lock, and has nothing to send yet. */
        if (!wait_until(workload, self->client.due_ns ?: due)) {
            pass_slot(self, slot, due);
            break;
        }
        self->is_active = true; /* This comes first, so that a pause cannot overlook the slot. */
        if (!is_resting(self) && !skips_slot(self, slot))
            use_slot(self, &process, slot);
        self->is_active = false;
    }
    if (workload_end_hold(&self->client))
        serve_slot(self, &process, self->client.slot + 1);
}

/* Returns the timeout of the watchdog's next operation, or 0 if none is due. */
static uint64_t plan_watchdog(struct client_thread *self, struct watchdog *watchdog)
{
    struct threads *workload = self->workload;
    const struct pace pace = threads_copy_pace(workload);
    struct experiment_workload parameters = workload->parameters;
    if (workload->wanted_writes && !workload->is_quiet && !workload->is_paused)
        return hurry_plan(watchdog, &pace.limits, &parameters, workload->start_ns,
                          monotonic_now_ns(), &self->client);
    /* The two watchdogs of a node share the rate of its clients. */
    uint64_t due_ns = watchdog->began_ns + 2 * pace_find_interval_ns(&pace, self->node);
    if (pace_is_unknown(&pace) || is_suspended(workload) || monotonic_now_ns() < due_ns)
        return 0;
    parameters.timeout_ns = pace.limits.timeout_ns ?: parameters.timeout_ns;
    struct watchdog_view view = {.usual_ns = pace.limits.latency_ns};
    size_t rank = node_set_rank(workload->nodes, self->node);
    size_t step = parameters.fails_over ? 1 : node_set_count(workload->nodes);
    for (size_t i = rank % step; i < watchdog_watched(&parameters, rank); i += step)
        if (workload->clients[i].node == self->node)
            watchdog_view_add(&view, atomic_load(&workload->clients[i].busy_since_ns),
                              atomic_load(&workload->clients[i].latency_ns));
    return watchdog_plan(watchdog, &view, &parameters, workload->start_ns, monotonic_now_ns(),
                         &self->client);
}

static void watch_node(struct client_thread *self)
{
    struct threads *workload = self->workload;
    struct watchdog watchdog =
        watchdog_begin(&workload->parameters, node_set_count(workload->nodes), self->client.index);
    uint32_t process = UINT32_MAX; /* It takes a number when it first needs one. */
    while (wait_until(workload, monotonic_now_ns() +
                                    hurry_find_rest_ns(&watchdog, workload->wanted_writes))) {
        self->is_active = true;
        uint64_t timeout_ns = plan_watchdog(self, &watchdog);
        self->is_active = timeout_ns != 0;
        if (timeout_ns == 0)
            continue;
        if (process == UINT32_MAX)
            process = atomic_fetch_add(&workload->next_process, 1);
        struct workload_attempt attempt = {.number = 1};
        enum attempt_result result = operate(self, &process, &attempt, timeout_ns);
        self->is_active = false;
        if (result != ATTEMPT_NOT_SENT)
            watchdog_note(&watchdog, &self->client, result == ATTEMPT_DONE, attempt.ended_ns);
    }
}

static void *client_main(void *context)
{
    struct client_thread *self = context;
    if (node_set_has(self->workload->parameters.skipped_nodes, self->node)) {
        eventfd_write(self->workload->ready_fd, 1);
        self->workload->finished++;
        return NULL;
    }
    open_connection(self);
    wait_at_barrier(self);
    if (is_watchdog(self))
        watch_node(self);
    else
        send_load(self);
    self->workload->finished++;
    self->workload->driver->close(self->connection);
    return NULL;
}

static void raise_flag(int fd)
{
    uint64_t one = 1;
    ssize_t n = write(fd, &one, sizeof(one));
    (void)n; /* The write can fail only if the flag is already raised. */
}

static void destroy(struct threads *workload)
{
    for (size_t i = 0; i < workload->count; i++) {
        workload_client_free(&workload->clients[i].client);
        history_free(&workload->clients[i].history);
    }
    for (size_t node = 0; node < workload->setup.node_count; node++) {
        text_free(&workload->failures[node].request);
        text_free(&workload->failures[node].response);
    }
    free(workload->clients);
    free(workload->counts);
    read_back_free(&workload->read_back);
    kernel_close(&workload->stop_fd);
    kernel_close(&workload->abort_fd);
    kernel_close(&workload->ready_fd);
    pthread_cond_destroy(&workload->barrier);
    pthread_mutex_destroy(&workload->lock);
    free(workload);
}

static struct threads *create(const struct driver_setup *setup)
{
    struct threads *workload = memory_allocate_zeroed(1, sizeof(*workload));
    workload->setup = *setup;
    workload->nodes = workload_nodes(setup->workload, setup->node_count);
    workload->driver = setup->driver ?: driver_of(setup->system);
    workload->parameters = *setup->workload;
    workload->setup.workload = &workload->parameters;
    workload->pace = (struct pace){.limits = setup->pace, .nodes = workload->nodes};
    workload->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    workload->abort_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    workload->ready_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    pthread_cond_init(&workload->barrier, NULL);
    pthread_mutex_init(&workload->lock, NULL);
    workload->counts = memory_allocate_zeroed(setup->node_count, sizeof(*workload->counts));
    unsigned clients = workload->parameters.clients +
                       watchdog_count(&workload->parameters, node_set_count(workload->nodes));
    workload->threads_per_client = workload->parameters.probes_in_flight ?: 1;
    workload->count = (size_t)clients * workload->threads_per_client;
    workload->clients = memory_allocate_zeroed(workload->count, sizeof(*workload->clients));
    atomic_init(&workload->stopped_ns, UINT64_MAX);
    atomic_init(&workload->next_process, workload->parameters.clients);
    for (unsigned i = 0; i < workload->count; i++) {
        struct client_thread *client = &workload->clients[i];
        client->workload = workload;
        client->first_slot = i / clients;
        client->node = node_set_cycle(workload->nodes, i % clients);
        client->target = locate(setup, client->node);
        workload_client_init(&client->client, i % clients, setup->seed, workload->parameters.keys);
        client->client.cannot_read =
            setup->programs && !programs_client(setup->programs)->answers[EXPERIMENT_REQUEST_READ];
        if (workload_type_of(workload->parameters.kind)->transactions)
            client->client.txns = client->history.txns =
                memory_allocate_zeroed(1, sizeof(*client->history.txns));
    }
    return workload;
}

/* Starts the next client's thread. */
[[nodiscard]]
static int start_client(struct threads *workload, const pthread_attr_t *attributes,
                        struct error *error)
{
    struct client_thread *client = &workload->clients[workload->started];
    int code = go_to_client(&workload->setup, place_of(client), error);
    if (code < 0)
        return code;
    code = -pthread_create(&client->thread, attributes, client_main, client);
    if (code < 0)
        error_set(error, code,
                  "can't start client %zu of %zu: %s; write fewer clients, or allow more threads "
                  "(ulimit -u, or the container's limit of processes)",
                  workload->started + 1, workload->count, strerror(-code));
    return code;
}

/* Waits until all clients are ready. Returns 0, the first client's error, or -ECANCELED. */
[[nodiscard]]
static int await_clients(struct threads *workload, struct error *error)
{
    struct pollfd wait[] = {{.fd = workload->ready_fd, .events = POLLIN},
                            {.fd = workload->setup.abort_fd, .events = POLLIN}};
    for (size_t ready = 0; ready < workload->started;) {
        eventfd_t one;
        if (poll(wait, 2, -1) < 0)
            continue;
        if (wait[1].revents)
            return error_set(error, -ECANCELED, "interrupted");
        ready += eventfd_read(workload->ready_fd, &one) == 0;
    }
    pthread_mutex_lock(&workload->lock);
    if (workload->start_error.code)
        *error = workload->start_error;
    pthread_mutex_unlock(&workload->lock);
    return workload->start_error.code;
}

static void open_barrier(struct threads *workload)
{
    pthread_mutex_lock(&workload->lock);
    workload->start_ns = monotonic_now_ns();
    workload->barrier_is_open = true;
    pthread_cond_broadcast(&workload->barrier);
    pthread_mutex_unlock(&workload->lock);
}

int threads_start(const struct driver_setup *setup, struct threads **out, uint64_t *start_ns,
                  struct error *error)
{
    struct threads *workload = create(setup);
    if (workload->stop_fd < 0 || workload->abort_fd < 0 || workload->ready_fd < 0) {
        int code = error_set(error, -errno, "can't make an eventfd: %s", strerror(errno));
        destroy(workload);
        return code;
    }
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    int code = 0;
    while (workload->started < workload->count && code == 0) {
        code = start_client(workload, &attributes, error);
        workload->started += code == 0;
    }
    pthread_attr_destroy(&attributes);
    if (code == 0)
        code = await_clients(workload, error);
    if (code == 0) {
        open_barrier(workload);
        *start_ns = workload->start_ns;
    } else {
        struct history nothing = {0};
        threads_stop(workload, true, &nothing);
        history_free(&nothing);
        return code;
    }
    *out = workload;
    return 0;
}

bool threads_end_schedule(struct threads *workload)
{
    if (!atomic_load(&workload->stopping))
        atomic_store(&workload->stopped_ns, monotonic_now_ns());
    atomic_store(&workload->stopping, true);
    raise_flag(workload->stop_fd);
    return workload->finished == workload->started;
}

void threads_stop(struct threads *workload, bool abandon, struct history *history)
{
    threads_end_schedule(workload);
    if (abandon)
        raise_flag(workload->abort_fd);
    if (!workload->barrier_is_open)
        open_barrier(workload); /* The threads wake up and see that the load has ended. */
    const struct history **histories =
        memory_allocate_zeroed(workload->started + 1, sizeof(*histories));
    for (size_t i = 0; i < workload->started; i++) {
        struct client_thread *client = &workload->clients[i];
        pthread_join(client->thread, NULL);
        histories[i] = &client->history;
    }
    workload_gather(&workload->parameters, histories, workload->started, history);
    free(histories);
    destroy(workload);
}
