/* These clients behave like those of chaos/driver/threads.c, but use events instead of threads.
 * That file explains slots, retries and processes. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/writes.h"
#include "chaos/sim/world.h"
#include "chaos/workload/unique_keys.h"
#include "chaos/workload/watchdog.h"

struct sim_client {
    struct sim_world *world;
    struct sim_session *session;
    struct workload_client choice;
    struct history history;
    struct history_operation operation; /* the current or last operation */
    struct workload_attempt attempt;
    unsigned key;
    uint32_t process;
    /* the span of its last operation, including retries */
    uint64_t waited_from_ns, waited_until_ns;
    bool has_failed;                    /* Its last operation was not answered. */
    bool pauses;                        /* It is waiting to retry. */
    uint64_t busy_since_ns, latency_ns; /* inputs for watchdog_view_add */
    struct watchdog watchdog;           /* This is used only by watchdog clients. */
};

struct sim_clients {
    struct sim_client *items; /* the workload's clients, followed by the watchdogs */
    size_t count, in_flight;
    uint32_t next_process;
    struct hot_keys hot_keys;
    bool idle; /* The clients have stopped, and no operation is in flight. */
};

static uint64_t slot_due(const struct sim_client *client, uint64_t slot)
{
    const struct sim_world *world = client->world;
    return world->result->start_ns + workload_slot_due(&client->choice,
                                                       &world->experiment->workload,
                                                       world->setup->seed, slot);
}

static const char *node_name(const struct sim_client *client)
{
    return client->world->experiment->cluster.nodes[client->session->node];
}

/* ---- an operation ---------------------------------------------------------------------------- */

static void begin(struct sim_client *client, uint64_t timeout_ns)
{
    struct sim_world *world = client->world;
    const struct experiment_workload *workload = &world->experiment->workload;
    struct history_operation *operation = &client->operation;
    if (workload->fails_over && client->has_failed)
        sim_session_move(client->session, (client->session->node + 1) % world->node_count);
    *operation = (struct history_operation){
        .process = client->process, .client = client->choice.index, .invoke_ns = sim_now(world)};
    (client->attempt.number > 1 ? workload_choose_again : workload_choose)(
        &client->choice, workload, operation, &client->key);
    hot_keys_apply(&world->clients->hot_keys, workload, &client->choice, client->session->node,
                   world->read_back.minority, operation);
    read_back_apply(&world->read_back, client->session->node, operation, client->history.txns);
    if (client->choice.is_resending && operation->replaces_write) /* Its own process is busy. */
        operation->process = world->clients->next_process++;
    memcpy(operation->node, node_name(client),
           strnlen(node_name(client), sizeof(operation->node) - 1));
    client->attempt.begun_ns = operation->invoke_ns;
    world->clients->in_flight++;
    sim_session_operate(client->session, operation, client->history.txns,
                        operation->invoke_ns + timeout_ns);
}

static void record(struct sim_client *client)
{
    struct history_operation *operation = &client->operation;
    operation->return_ns =
        operation->outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : operation->settled_ns;
    if (operation->outcome == HISTORY_UNKNOWN)
        client->process = client->world->clients->next_process++;
    history_add(&client->history, operation);
    sim_note_request(client->world, client->session->node, operation);
    if (client->world->result->nemesis &&
        history_is_acknowledged_write(&client->history, operation))
        writes_note(client->world->result->nemesis, client->session->node, operation->invoke_ns);
    hot_keys_note_response(&client->world->clients->hot_keys, &client->world->experiment->workload,
                           operation);
    read_back_note_response(&client->world->read_back, client->session->node, operation,
                            client->history.txns);
}

/* Records the operation's outcome, and returns whether it completed. */
static bool note(struct sim_client *client)
{
    struct sim_world *world = client->world;
    struct history_operation *operation = &client->operation;
    struct exchange *exchange = &client->session->exchange;
    operation->settled_ns = client->attempt.ended_ns = sim_now(world);
    if (workload_defer(&client->choice, &world->experiment->workload, operation, client->key))
        return false;
    workload_store_list(&client->history, operation, exchange->elements, exchange->count);
    free(exchange->elements);
    exchange->elements = NULL;
    if (exchange->code == -ECANCELED && operation->outcome == HISTORY_FAIL)
        return false; /* It was cancelled without effect, so it is not evidence. */
    workload_learn(&client->choice, &world->experiment->workload, client->key, &client->history,
                   operation);
    record(client);
    if (operation->outcome != HISTORY_OK && operation->outcome != HISTORY_MISMATCH)
        return false;
    client->latency_ns = client->attempt.ended_ns - client->attempt.begun_ns;
    return true;
}

/* ---- slots ----------------------------------------------------------------------------------- */

/* Records a slot that passed while the client was waiting for a response. */
static void miss(struct sim_client *client, uint64_t due_ns)
{
    struct history_missed missed = {.due_ns = due_ns, .client = client->choice.index};
    if (due_ns < client->waited_from_ns || due_ns >= client->waited_until_ns ||
        (client->world->stopped && due_ns >= client->world->stopped_ns))
        return;
    missed.blocked_ns = client->has_failed ? HISTORY_NEVER : client->latency_ns;
    snprintf(missed.node, sizeof(missed.node), "%s", node_name(client));
    history_add_missed(&client->history, &missed);
}

static void on_slot(void *object, uint64_t slot)
{
    struct sim_client *client = object;
    if (client->world->stopped)
        return;
    client->attempt = (struct workload_attempt){.slot = slot, .number = 1};
    client->choice.slot = slot;
    client->waited_from_ns = client->busy_since_ns = sim_now(client->world);
    begin(client, client->world->experiment->workload.timeout_ns);
}

/* Waits for the next slot that is not over. */
static void schedule_slot(struct sim_client *client, uint64_t slot)
{
    uint64_t now_ns = sim_now(client->world), due_ns = slot_due(client, slot), next_ns;
    while (now_ns >= (next_ns = slot_due(client, slot + 1))) {
        miss(client, due_ns);
        due_ns = next_ns;
        slot++;
    }
    if (client->world->stopped)
        miss(client, due_ns);
    else /* Start strictly after the last response, because equal times count as overlapping. */
        sim_events_add(&client->world->events, due_ns > now_ns ? due_ns : now_ns + 1, on_slot,
                       client, slot);
}

static void end_slot(struct sim_client *client)
{
    if (workload_take_deferred(&client->choice, &client->operation))
        record(client);
    client->waited_until_ns = sim_now(client->world);
    client->busy_since_ns = 0;
    schedule_slot(client, client->attempt.slot + 1);
}

static void on_retry(void *object, uint64_t number)
{
    struct sim_client *client = object;
    (void)number;
    if (!client->pauses)
        return; /* The workload has stopped. */
    client->pauses = false;
    client->attempt.number++;
    begin(client, client->world->experiment->workload.timeout_ns);
}

static void on_done(struct sim_session *session)
{
    struct sim_world *world = session->world;
    struct sim_clients *clients = world->clients;
    struct sim_client *client = &clients->items[session->index];
    const struct experiment_retry *retry = &world->experiment->workload.retry;
    bool answered = note(client);
    client->has_failed = !answered;
    clients->in_flight--;
    if ((!client->has_failed && !client->choice.is_resending) || !retry->first_ns ||
        world->stopped) {
        end_slot(client);
    } else {
        client->pauses = true;
        sim_events_add(
            &world->events,
            workload_retry_due(&client->choice, retry, world->setup->seed, &client->attempt),
            on_retry, client, 0);
    }
    clients->idle = world->stopped && clients->in_flight == 0;
}

/* ---- watchdogs ------------------------------------------------------------------------------- */

static void on_watchdog_due(void *object, uint64_t number);

static void schedule_watchdog(struct sim_client *watchdog)
{
    if (!watchdog->world->stopped)
        sim_events_add(&watchdog->world->events, sim_now(watchdog->world) + WATCHDOG_INTERVAL_NS,
                       on_watchdog_due, watchdog, 0);
}

static void on_watchdog_due(void *object, uint64_t number)
{
    struct sim_client *watchdog = object;
    struct sim_world *world = watchdog->world;
    const struct experiment_workload *workload = &world->experiment->workload;
    struct watchdog_view view = {0};
    (void)number;
    size_t node = watchdog->session->node;
    size_t step = workload->fails_over ? 1 : world->node_count;
    for (size_t i = node % step; i < watchdog_watched(workload, node); i += step)
        if (world->sessions[i].node == node)
            watchdog_view_add(&view, world->clients->items[i].busy_since_ns,
                              world->clients->items[i].latency_ns);
    uint64_t timeout_ns = watchdog_plan(&watchdog->watchdog, &view, workload,
                                        world->result->start_ns, sim_now(world), &watchdog->choice);
    if (timeout_ns == 0 || world->stopped) {
        schedule_watchdog(watchdog);
        return;
    }
    if (watchdog->attempt.number == 0) /* It takes a process number when it first needs one. */
        watchdog->process = world->clients->next_process++;
    watchdog->attempt.number = 1;
    begin(watchdog, timeout_ns);
}

static void on_watchdog_done(struct sim_session *session)
{
    struct sim_clients *clients = session->world->clients;
    struct sim_client *watchdog = &clients->items[session->index];
    watchdog_note(&watchdog->watchdog, &watchdog->choice, note(watchdog), sim_now(session->world));
    clients->in_flight--;
    clients->idle = session->world->stopped && clients->in_flight == 0;
    schedule_watchdog(watchdog);
}

/* ---- starting and stopping ---- */

static void create(struct sim_world *world, struct sim_client *client, unsigned index)
{
    const struct experiment_workload *workload = &world->experiment->workload;
    *client =
        (struct sim_client){.world = world, .session = &world->sessions[index], .process = index};
    client->session->done = index < workload->clients ? on_done : on_watchdog_done;
    client->watchdog = watchdog_begin(workload, world->node_count, index);
    workload_client_init(&client->choice, index, world->setup->seed, workload->keys);
    client->session->client_session = workload_session(&client->choice, workload);
    if (workload_type_of(workload->kind)->transactions)
        client->choice.txns = client->history.txns =
            memory_allocate_zeroed(1, sizeof(*client->history.txns));
}

void sim_clients_start(struct sim_world *world)
{
    const struct experiment_workload *workload = &world->experiment->workload;
    unsigned count = experiment_workload_has_clients(workload)
                         ? workload->clients + watchdog_count(workload, world->node_count)
                         : 0;
    struct sim_clients *clients = memory_allocate_zeroed(1, sizeof(*clients));
    *clients = (struct sim_clients){
        .items = memory_allocate_zeroed(count, sizeof(*clients->items)),
        .count = count,
        .next_process = workload->clients,
    };
    world->clients = clients;
    for (unsigned i = 0; i < count; i++) {
        create(world, &clients->items[i], i);
        if (i < workload->clients)
            schedule_slot(&clients->items[i], 0);
        else
            schedule_watchdog(&clients->items[i]);
    }
}

const bool *sim_clients_stop(struct sim_world *world, bool abandon)
{
    struct sim_clients *clients = world->clients;
    world->stopped = true;
    world->stopped_ns = sim_now(world);
    for (size_t i = 0; i < clients->count; i++) {
        struct sim_client *client = &clients->items[i];
        if (abandon)
            sim_session_give_up(client->session);
        if (!client->pauses)
            continue;
        client->pauses = false;
        end_slot(client);
    }
    clients->idle = clients->in_flight == 0;
    return &clients->idle;
}

void sim_clients_collect(struct sim_world *world)
{
    const struct sim_clients *clients = world->clients;
    const struct history **histories = memory_allocate_zeroed(clients->count, sizeof(*histories));
    for (size_t i = 0; i < clients->count; i++)
        histories[i] = &clients->items[i].history;
    workload_gather(&world->experiment->workload, histories, clients->count,
                    &world->result->history);
    free(histories);
}

void sim_clients_free(struct sim_world *world)
{
    for (size_t i = 0; world->clients && i < world->clients->count; i++) {
        workload_client_free(&world->clients->items[i].choice);
        history_free(&world->clients->items[i].history);
    }
    if (world->clients)
        free(world->clients->items);
    free(world->clients);
}
