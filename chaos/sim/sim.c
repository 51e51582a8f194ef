/* A simulated run has the same order as a real one (chaos/run/run.c). The nodes start and become
 * ready, and then the clients and the nemesis begin at the same moment. At the end of the duration
 * the clients stop, the proofs are settled, the network is healed, and the final read is done.
 * Where a real run waits, this one plays events. */
#include "chaos/sim/sim.h"
#include "chaos/workload/watchdog.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/sim/check.h"
#include "chaos/sim/world.h"

#define READY_PAUSE_NS (10 * NS_PER_MS)

/* ---- network hooks ---- */

static bool node_listens(void *context, size_t node)
{
    const struct sim_world *world = context;
    return world->nodes[node].state != SIM_DOWN;
}

static bool node_takes(void *context, size_t node, size_t from, const void *bytes, size_t length)
{
    struct sim_world *world = context;
    sim_node_take(&world->nodes[node], SIM_MESSAGE, from, bytes, length);
    return world->nodes[node].state == SIM_RUNNING;
}

static void node_changed(void *context, size_t node)
{
    struct sim_world *world = context;
    sim_node_wake(&world->nodes[node]);
}

/* ---- setup ---- */

static void create_sessions(struct sim_world *world)
{
    world->answer = sim_session_response;
    world->lose = sim_sessions_lose;
    const struct experiment_workload *workload = &world->experiment->workload;
    world->session_count = workload->clients + watchdog_count(workload, world->node_count) +
                           sim_probes_count_sessions(world->experiment) + 1;
    world->sessions = memory_allocate_zeroed(world->session_count, sizeof(*world->sessions));
    for (size_t i = 0; i < world->session_count; i++)
        sim_session_init(&world->sessions[i], world, i);
}

int sim_world_create(struct sim_world *world, struct error *error)
{
    const struct experiment_cluster *cluster = &world->experiment->cluster;
    struct sim_network_hooks hooks = {.context = world,
                                      .listens = node_listens,
                                      .take = node_takes,
                                      .changed = node_changed,
                                      .fate = world->setup->watch.packet,
                                      .fate_context = world->setup->watch.context};
    world->node_count = cluster->node_count;
    world->turns.key = random_key_fold_text(world->setup->seed, "turns");
    world->events.now_ns = SIM_BEGIN_NS;
    sim_network_create(&world->network, &world->events, &hooks,
                       (const char (*)[RULESET_NAME_MAX])cluster->nodes, cluster->node_count,
                       world->setup->seed);
    sim_connections_create(&world->network);
    world->network.datagrams = world->setup->datagrams;
    world->invariants = (struct sim_invariants){
        .checking = expectation_any_examines(world->experiment, INPUT_NODE_STATE),
        .found = &world->result->invariants,
        .events = &world->events,
        .nodes = (const char (*)[RULESET_NAME_MAX])cluster->nodes,
    };
    create_sessions(world);
    return sim_nodes_create(world, error);
}

[[nodiscard]]
static int refuse_exits(const struct sim_world *world, struct error *error)
{
    for (size_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].exited)
            return error_set(error, -ECHILD, "%s exited with status %d before it was ready",
                             world->experiment->cluster.nodes[i], world->nodes[i].exit_status);
    }
    return 0;
}

/* Returns true if the node responds and, unless `line` is NULL, its status has that line. */
static bool reports_line(struct sim_world *world, size_t node, const char *line)
{
    const struct sim_node *asked = &world->nodes[node];
    /* This is polled throughout the first election, and formatting a status is slow. */
    if (line && strcmp(line, "role:leader") == 0 && asked->system && world->system->leads &&
        !world->system->leads(asked->system, &(uint64_t){0}))
        return false;
    struct text status = {0};
    bool result = sim_node_report(&world->nodes[node], &status) &&
                  (!line || resp_info_has_line(text_get(&status), status.length, line));
    text_free(&status);
    return result;
}

/* Waits until one of the nodes from `first` to `last` reports the line. */
[[nodiscard]]
static int await(struct sim_world *world, size_t first, size_t last, const char *line,
                 uint64_t deadline_ns, struct error *error)
{
    const struct experiment_cluster *cluster = &world->experiment->cluster;
    int code = 0;
    while (code == 0) {
        for (size_t i = first; i <= last; i++)
            if (reports_line(world, i, line))
                return 0;
        code = refuse_exits(world, error);
        if (code == 0 && sim_now(world) < deadline_ns)
            code = sim_play(world, sim_now(world) + READY_PAUSE_NS, NULL, error);
        else if (code == 0 && line && line == cluster->leader_line)
            code = error_set(error, -ETIMEDOUT, "there is no leader: no node reports %s", line);
        else if (code == 0)
            code = error_set(error, -ETIMEDOUT, "%s is not ready", cluster->nodes[first]);
    }
    return code;
}

[[nodiscard]]
static int start_nodes(struct sim_world *world, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_order *order = &world->experiment->cluster.order;
    int code = 0;
    for (size_t k = 0; k < world->node_count && code == 0; k++) {
        size_t i = order->sequence[k];
        code = sim_node_start(&world->nodes[i], error);
        if (code == 0 && node_set_has(order->awaited, i))
            code = await(world, i, i, NULL, deadline_ns, error);
    }
    return code;
}

[[nodiscard]]
static int bring_up(struct sim_world *world, struct error *error)
{
    const struct experiment_cluster *cluster = &world->experiment->cluster;
    uint64_t deadline_ns = sim_now(world) + cluster->ready_within_ns;
    int code = start_nodes(world, deadline_ns, error);
    if (code == 0)
        sim_observer_start(world);
    if (cluster->simulates_startup)
        return code;
    for (size_t i = 0; i < world->node_count && code == 0; i++) {
        code = await(world, i, i, "ready:1", deadline_ns, error);
        world->nodes[i].first_ready_ns = sim_now(world);
    }
    if (code == 0 && cluster->leader_line)
        code = await(world, 0, world->node_count - 1, cluster->leader_line, deadline_ns, error);
    return code;
}

/* ---- the run --------------------------------------------------------------------------------- */

/* The clients learn of a step only at the instant at which it is played. A replay keeps that
 * instant, but may see the step's confirmation at another time. */
static void on_play(void *context, const struct nemesis_record *record)
{
    struct sim_world *world = context;
    world->read_back.minority = nemesis_find_writing_minority(world->result->nemesis);
    if (read_back_follows(world->experiment, record->step))
        read_back_note_fault(&world->read_back, record->nodes,
                             step_starts_nodes(record->step->action), sim_now(world));
}

static void on_step(void *context, const struct nemesis_record *record)
{
    struct sim_world *world = context;
    const struct sim_watch *watch = &world->setup->watch;
    if (record && record->played_ns == sim_now(world))
        world->read_back.minority = nemesis_find_minority(world->result->nemesis);
    if (watch->step)
        watch->step(watch->context, world);
}

static void on_exit_by_itself(void *context, const struct nemesis_exit *exit)
{
    const struct sim_world *world = context;
    if (exit->is_failure && world->setup->amendable)
        experiment_imply(world->setup->amendable, EXPECT_NO_CRASH);
}

static void on_tick(void *context, uint64_t now_ns, const uint8_t *side)
{
    struct sim_world *world = context;
    (void)now_ns, (void)side;
    nemesis_note_service(world->result->nemesis, world->served);
    world->served = 0;
}

struct nemesis *sim_create_nemesis(struct sim_world *world)
{
    bool is_custom = world->setup->system != NULL;
    world->result->nemesis = nemesis_create(&(struct nemesis_setup){
        .spares_clients = true,
        .experiment = world->experiment,
        .cluster = {.operations = &sim_cluster_operations,
                    .context = world,
                    .has_unknown_timeouts = is_custom},
        .seed = world->setup->seed,
        .start_ns = world->result->start_ns,
        .events = {.context = world,
                   .on_play = on_play,
                   .on_step = on_step,
                   .on_takeover = is_custom ? sim_custom_on_takeover : NULL,
                   .on_exit = on_exit_by_itself,
                   .on_tick = is_custom ? sim_custom_on_tick : on_tick},
    });
    return world->result->nemesis;
}

[[nodiscard]]
static int play(struct sim_world *world, struct error *error)
{
    struct sim_result *result = world->result;
    result->start_ns = sim_now(world);
    sim_clients_start(world);
    sim_probes_start(world);
    int code = nemesis_play(sim_create_nemesis(world), error);
    const bool *idle = sim_clients_stop(world, code < 0);
    if (code == 0)
        code = world->setup->system ? sim_custom_drain(world, idle, error)
                                    : sim_play(world, UINT64_MAX, idle, error);
    sim_clients_collect(world);
    result->end_ns = sim_now(world);
    if (code == 0)
        code = nemesis_finish(result->nemesis, error);
    if (code == 0)
        on_step(world, NULL);
    if (code == 0)
        code = sim_audit(world, error);
    if (code == 0)
        code = nemesis_check_exits(result->nemesis, error);
    result->periods = *nemesis_periods(result->nemesis);
    result->records = nemesis_records(result->nemesis, &result->record_count);
    result->exits = nemesis_exits(result->nemesis, &result->exit_count);
    return code;
}

static void finish_invariants(struct sim_world *world)
{
    void *disks[EXPERIMENT_NODES_MAX];
    size_t count = 0;
    for (; count < world->node_count && world->nodes[count].disk; count++)
        disks[count] = world->nodes[count].disk;
    if (world->system->finish)
        world->system->finish(&world->invariants, disks, count);
}

void sim_world_free(struct sim_world *world)
{
    finish_invariants(world);
    for (size_t i = 0; i < world->session_count; i++)
        sim_session_free(&world->sessions[i]);
    free(world->sessions);
    for (size_t i = 0; i < CLUSTER_REQUESTS_MAX; i++)
        text_free(&world->requests[i].reply);
    sim_clients_free(world);
    sim_probes_free(world);
    free(world->baseline);
    read_back_free(&world->read_back);
    sim_nodes_free(world);
    sim_connections_free(&world->network);
    sim_network_free(&world->network);
    sim_events_free(&world->events);
}

int sim_run(const struct sim_setup *setup, struct sim_result *result, struct error *error)
{
    struct sim_world world = {.setup = setup, .experiment = setup->experiment, .result = result};
    world.read_back.hold = read_back_choose_hold(setup->experiment);
    *result = (struct sim_result){0};
    int code = sim_check(setup, error);
    if (code < 0)
        return code;
    world.system = setup->system ?: sim_system_of(setup->experiment->cluster.system);
    code = sim_world_create(&world, error);
    if (code == 0)
        code = bring_up(&world, error);
    if (code == 0 && setup->system)
        code = sim_custom_prepare(&world, error);
    if (code == 0)
        code = play(&world, error);
    sim_world_free(&world);
    /* A violation counts even if it has kept the workload from starting. */
    if (result->invariants.violation[0] && !result->start_ns)
        result->start_ns = result->end_ns = result->invariants.at_ns;
    return code;
}

void sim_result_observe(const struct sim_result *result, int code, struct observations *observed)
{
    observed->start_ns = result->start_ns;
    observed->end_ns = result->end_ns;
    observed->history = result->start_ns ? &result->history : NULL;
    observed->periods = code == 0 || code == -ECHILD ? &result->periods : NULL;
    observed->invariants = &result->invariants;
    observed->audit = &result->audit;
    observed->records = result->records;
    observed->record_count = result->record_count;
    observed->exits = result->exits;
    observed->exit_count = result->exit_count;
    observed->role_spans = result->role_spans;
    observed->role_span_count = result->role_span_count;
    observed->roles = result->roles;
    observed->role_count = result->role_count;
}

void sim_result_free(struct sim_result *result)
{
    nemesis_destroy(result->nemesis);
    free(result->roles);
    free(result->role_spans);
    history_free(&result->history);
    history_free(&result->probes);
    history_free(&result->audit.requests);
    *result = (struct sim_result){0};
}
