/* This file performs the final read of a set after all faults are healed. Like a real run
 * (chaos/driver/around.c), it reads from the leader or from where the experiment says. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/sim/world.h"

#define PAUSE_NS (50 * NS_PER_MS)
#define READ_TIMEOUT_NS (10 * NS_PER_S)

/* The only one that says that it leads. */
static int find_leader(struct sim_world *world, size_t *node, struct error *error)
{
    const char *line = world->experiment->cluster.leader_line;
    struct text status = {0};
    size_t leaders = 0;
    for (size_t i = 0; i < world->node_count; i++) {
        text_clear(&status);
        bool answers = sim_node_report(&world->nodes[i], &status);
        bool leads = line ? resp_info_has_line(text_get(&status), status.length, line)
                          : world->node_count == 1;
        if (!answers || !leads)
            continue;
        leaders++;
        *node = i;
    }
    text_free(&status);
    if (leaders == 0 && !line)
        return error_set(error, -EAGAIN,
                         "the leader is unknown: name a node with 'final' in the workload, or add "
                         "'leader' to the cluster");
    return leaders == 1 ? 0
                        : error_set(error, -EAGAIN, "%zu nodes claim to be the leader", leaders);
}

/* Where nobody leads, each node is as good: *node is left as it is. */
static int find_reader(struct sim_world *world, size_t *node, struct error *error)
{
    const struct experiment_cluster *cluster = &world->experiment->cluster;
    const char *final = world->experiment->workload.final;
    for (size_t i = 0; *final && i < world->node_count; i++) {
        if (strcmp(cluster->nodes[i], final) == 0) {
            *node = i;
            return 0;
        }
    }
    if (!cluster->leader_line && system_type_of(cluster->system)->leaderless)
        return 0;
    return find_leader(world, node, error);
}

static int try_final(struct sim_world *world, size_t turn, struct error *error)
{
    const struct experiment_cluster *cluster = &world->experiment->cluster;
    struct sim_session *session = &world->sessions[world->session_count - 1];
    struct history_operation read = {.function = HISTORY_LIST, .key = HISTORY_SET_KEY};
    struct history_final *final = &world->result->history.final;
    session->node = turn % world->node_count;
    int code = find_reader(world, &session->node, error);
    if (code < 0)
        return code;
    uint64_t deadline_ns = sim_now(world) + READ_TIMEOUT_NS;
    sim_session_operate(session, &read, NULL, deadline_ns);
    code = sim_play(world, deadline_ns, &session->over, error);
    if (code < 0)
        return code;
    if (read.outcome != HISTORY_OK)
        return error_set(error, -EAGAIN, "the final read on %s failed: %s",
                         cluster->nodes[session->node], read.reason);
    *final = (struct history_final){.read = true,
                                    .at_ns = sim_now(world),
                                    .values = session->exchange.elements,
                                    .count = session->exchange.count};
    snprintf(final->node, sizeof(final->node), "%s", cluster->nodes[session->node]);
    return 0;
}

int sim_read_final(struct sim_world *world, struct error *error)
{
    uint64_t deadline_ns = sim_now(world) + world->experiment->cluster.ready_within_ns;
    struct error cause = {0};
    int code = -EAGAIN;
    for (size_t turn = 0; code < 0 && sim_now(world) < deadline_ns; turn++) {
        code = try_final(world, turn, &cause);
        if (code == -ECANCELED ||
            (code < 0 && sim_play(world, sim_now(world) + PAUSE_NS, NULL, &cause) < 0))
            return error_set(error, -ECANCELED, "interrupted");
    }
    return 0; /* that it can't be read is for the check to say: unknown */
}
