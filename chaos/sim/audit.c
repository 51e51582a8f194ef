/* Lets the audit (chaos/audit) reach simulated nodes. */
#include "chaos/audit/audit.h"

#include "chaos/sim/world.h"

static uint64_t now_ns(void *context)
{
    return sim_now(context);
}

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

static int send_request(void *context, size_t node, struct workload_request *request,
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

int sim_audit(struct sim_world *world, struct error *error)
{
    static const struct audit_operations operations = {.now_ns = now_ns,
                                                       .wait = wait_until,
                                                       .find_exits = find_exits,
                                                       .find_leaders = find_leaders,
                                                       .send = send_request};
    const struct periods *periods = nemesis_periods(world->result->nemesis);
    struct audit_setup setup = {.experiment = world->experiment,
                                .operations = &operations,
                                .context = world,
                                .periods = periods->items,
                                .period_count = periods->count,
                                .history = &world->result->history};
    return audit_run(&setup, &world->result->audit, error);
}
