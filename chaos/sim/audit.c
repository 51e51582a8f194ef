/* Lets the audit (chaos/audit) reach simulated nodes. */
#include "chaos/audit/settling.h"
#include "chaos/audit/workloads.h"

#include "chaos/experiment/type.h"
#include "chaos/nemesis/handovers.h"
#include "chaos/sim/world.h"

static uint64_t now_ns(void *context)
{
    return sim_now(context);
}

[[nodiscard]]
static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    (void)reason;
    return sim_play(context, until_ns, NULL, NULL);
}

static node_set find_exits(void *context, node_set *crashed)
{
    const struct sim_world *world = context;
    return nemesis_find_late_exits(world->result->nemesis, crashed);
}

[[nodiscard]]
static int find_leaders(void *context, node_set nodes, node_set *leaders, struct error *error)
{
    struct sim_world *world = context;
    struct text status = {0};
    (void)error;
    for (size_t i = 0; i < world->node_count; i++) {
        text_clear(&status);
        if (node_set_has(nodes, i) && sim_node_report(&world->nodes[i], &status) &&
            resp_info_has_line(text_get(&status), status.length,
                               world->experiment->cluster.leader_line))
            *leaders |= node_set_of(i);
    }
    text_free(&status);
    return 0;
}

int sim_send_directly(void *context, size_t node, struct workload_request *request,
                      uint64_t deadline_ns)
{
    struct sim_world *world = context;
    struct sim_session *session = &world->sessions[world->session_count - 1];
    if (session->node != node)
        sim_session_move(session, node);
    sim_session_operate(session, &request->operation, request->txns, deadline_ns);
    int code = sim_play(world, UINT64_MAX, &session->over, NULL);
    sim_session_give_up(session);
    request->elements = session->exchange.elements;
    request->count = session->exchange.count;
    return code;
}

/* Without a load, the node is asked again, because nothing else could show that it hangs. */
static bool responds(void *context, size_t index, struct history_operation *outcome)
{
    const struct sim_world *world = context;
    const struct sim_node *node = &world->nodes[index];
    (void)outcome;
    return sim_custom_responds(node) && (!world->experiment->workload.is_absent ||
                                         (sim_node_listens(node) && sim_custom_is_ready(node)));
}

static void read_statuses(void *context, node_set nodes, struct audit_status *statuses)
{
    const struct sim_world *world = context;
    for (; nodes; nodes &= nodes - 1) {
        struct sim_node *node = &world->nodes[node_set_first(nodes)];
        bool was_ready = node->was_ready;
        node->was_ready = sim_custom_is_ready(node);
        sim_node_report(node, &statuses[node->index].lines);
        node->was_ready |= was_ready;
        statuses[node->index].history = node->readiness;
    }
}

static const struct audit_operations operations = {.now_ns = now_ns,
                                                   .wait = wait_until,
                                                   .find_exits = find_exits,
                                                   .find_leaders = find_leaders,
                                                   .send = sim_send_directly,
                                                   .probe = sim_probe_send,
                                                   .responds = responds,
                                                   .read_statuses = read_statuses};

[[nodiscard]]
static int measure_probe(struct sim_world *world, size_t probe)
{
    const struct experiment_workload *workload = &world->experiment->probes[probe].workload;
    int code = 0;
    for (size_t node = 0; code == 0 && node < world->node_count; node++) {
        struct workload_request request = {0};
        if (node_set_has(workload->skipped_nodes, node))
            continue;
        code = sim_probe_send(world, probe, node, &request, sim_now(world) + workload->timeout_ns);
        node_set_put(&world->baseline->probes[probe], node,
                     request.operation.outcome == HISTORY_OK);
    }
    return code;
}

int sim_measure_baseline(struct sim_world *world)
{
    const struct experiment *experiment = world->experiment;
    const struct audit_setup setup = {
        .experiment = experiment, .operations = &operations, .context = world};
    struct check_baseline *baseline = world->baseline;
    node_set nodes = node_set_all(world->node_count) & ~experiment->cluster.clientless, leaders = 0;
    if (experiment_workload_has_clients(&experiment->workload))
        baseline->reads = audit_find_readable(&setup, nodes);
    if (baseline->reads)
        baseline->reads |= audit_find_readable(&setup, nodes & ~baseline->reads);
    if (experiment->cluster.leader_line)
        (void)find_leaders(world, nodes, &leaders, NULL);
    baseline->has_single_leader = node_set_count(leaders) == 1;
    int code = 0;
    for (size_t i = 0; code == 0 && i < experiment->probe_count; i++)
        code = measure_probe(world, i);
    return code;
}

int sim_audit(struct sim_world *world, struct error *error)
{
    struct sim_result *result = world->result;
    handovers_note_roles(result->nemesis, result->role_spans, result->role_span_count);
    const struct periods *periods = nemesis_periods(result->nemesis);
    struct audit_setup setup = {.experiment = world->experiment,
                                .operations = &operations,
                                .context = world,
                                .periods = periods->marked ?: periods->items,
                                .period_count = periods->marked_count ?: periods->count,
                                .leaders = periods->leaders,
                                .skews = periods->skews,
                                .skew_count = periods->skew_count,
                                .history = &result->history,
                                .probes = &result->probes,
                                .baseline = world->baseline};
    const struct settling_stage *stage = audit_workload_of(&world->experiment->workload)->stage;
    if (stage && stage->applies(world->experiment))
        setup.stages.settling[0] = stage;
    uint64_t began_ns = sim_now(world);
    int code = audit_run(&setup, &result->audit, error);
    if (code < 0 || !world->setup->system)
        return code;
    node_set crashed;
    nemesis_find_late_exits(result->nemesis, &crashed);
    uint64_t from_ns = crashed ? periods->items[periods->count - 1].end_ns : began_ns;
    return nemesis_await_late_restarts(result->nemesis,
                                       from_ns + world->experiment->audit.within_ns, error);
}
