/* Kill, pause, resume and restart, whoever has started the node (nodes.h). */
#include <errno.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/network.h"
#include "chaos/experiment/type.h"

#define SILENCE_NS (100 * NS_PER_MS)

/* A role can turn out to be any node. */
int cluster_check_step(const struct real_cluster *lab, const struct experiment_step *step,
                       struct error *error)
{
    const struct nodes *nodes = lab->network->nodes;
    bool hits = step->action == EXPERIMENT_KILL || step->action == EXPERIMENT_RESTART ||
                step->action == EXPERIMENT_PAUSE || step->action == EXPERIMENT_RESUME;
    for (size_t i = 0; hits && nodes->unable && i < lab->node_count; i++) {
        const char *name = cluster_node_name(lab, i);
        bool meant = step->node.kind != EXPERIMENT_NODE_NAMED || strcmp(step->node.name, name) == 0;
        const char *why = meant ? nodes->unable(lab, i, step->action) : NULL;
        if (why)
            return error_set(error, -EOPNOTSUPP, "'%s' can't be applied to %s: %s", step->text,
                             name, why);
    }
    return 0;
}

static int require(const struct real_cluster *lab, size_t i, bool allowed, const char *what,
                   struct error *error)
{
    static const char *const states[] = {"down", "running", "paused"};
    if (allowed)
        return 0;
    return error_set(error, -EINVAL, "%s is %s: it can't be %s", cluster_node_name(lab, i),
                     states[cluster_node_state(lab, i)], what);
}

/* Where a program answers, ports tell, but only of what is dead: for a process that stands still
 * the kernel goes on taking connections. */
static bool still_serves(struct real_cluster *lab, size_t i)
{
    const struct experiment_cluster *cluster = &lab->experiment->cluster;
    if (!system_type_of(cluster->system)->answers_by_program)
        return cluster_node_answers(lab, i, SILENCE_NS);
    return cluster_node_state(lab, i) == CLUSTER_DOWN && cluster->port_count > 0 &&
           cluster_ports_are_open(lab, i, SILENCE_NS);
}

/* Whatever /proc says, what answers has not stopped. */
static int require_silence(struct real_cluster *lab, size_t i, const char *what,
                           struct error *error)
{
    if (!still_serves(lab, i))
        return 0;
    return error_set(
        error, -EBUSY,
        "%s was %s but still %s: its server is a process that the node's command did not start",
        cluster_node_name(lab, i), what, lab->programs ? "has its ports open" : "answers PING");
}

int cluster_kill(struct real_cluster *lab, size_t i, char *evidence, size_t evidence_size,
                 struct error *error)
{
    int code = require(lab, i, cluster_node_state(lab, i) != CLUSTER_DOWN, "killed", error);
    if (code == 0)
        code = lab->network->nodes->kill(lab, i, evidence, evidence_size, error);
    return code < 0 ? code : require_silence(lab, i, "killed", error);
}

int cluster_pause(struct real_cluster *lab, size_t i, char *evidence, size_t evidence_size,
                  struct error *error)
{
    int code = require(lab, i, cluster_node_state(lab, i) == CLUSTER_RUNNING, "paused", error);
    if (code < 0)
        return code;
    cluster_set_state(&lab->nodes[i], CLUSTER_PAUSED);
    code = lab->network->nodes->pause(lab, i, evidence, evidence_size, error);
    return code < 0 ? code : require_silence(lab, i, "stopped", error);
}

int cluster_resume(struct real_cluster *lab, size_t i, char *evidence, size_t evidence_size,
                   struct error *error)
{
    int code = require(lab, i, cluster_node_state(lab, i) == CLUSTER_PAUSED, "resumed", error);
    if (code == 0)
        code = lab->network->nodes->resume(lab, i, evidence, evidence_size, error);
    if (code == 0)
        cluster_set_state(&lab->nodes[i], CLUSTER_RUNNING);
    return code;
}

int cluster_restart(struct real_cluster *lab, size_t i, struct error *error)
{
    char evidence[CLUSTER_EXIT_TEXT_MAX];
    int code = lab->network->nodes->kill(lab, i, evidence, sizeof(evidence), error);
    return code < 0 ? code : lab->network->nodes->start(lab, i, error);
}

int cluster_poll_exit(struct real_cluster *lab, char *what, size_t size)
{
    for (size_t i = 0; i < lab->node_count; i++) {
        if (cluster_node_state(lab, i) == CLUSTER_DOWN ||
            !lab->network->nodes->has_ended(lab, i, what, size))
            continue;
        cluster_set_state(&lab->nodes[i], CLUSTER_DOWN);
        return (int)i;
    }
    return -1;
}
