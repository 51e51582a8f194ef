/* Theory of operation. A removed server runs until it exits by itself or is added again, because
 * one that has missed its removal is worth testing. An added server exits if it cannot reach the
 * cluster, so it is started again until it responds. Its directory is emptied only before the first
 * attempt, since it may have voted after that. */
#include "chaos/cluster/local/standby.h"

#include <sys/wait.h>

#include "chaos/cluster/commands.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/members.h"
#include "chaos/experiment/experiment.h"

#define PAUSE_NS (300 * NS_PER_MS)
#define RESPONSE_TIMEOUT_NS (100 * NS_PER_MS)

static bool is_enabled(const struct real_cluster *cluster)
{
    return cluster->experiment->cluster.membership.starts_when_added;
}

static void stand_by(struct real_cluster *cluster, size_t i)
{
    cluster->nodes[i].is_on_standby = true;
    atomic_store(&cluster->nodes[i].leader_claim, 0);
    cluster_plan_restart(cluster, i, UINT64_MAX);
}

bool standby_defers_start(struct real_cluster *cluster, size_t i)
{
    struct standby *standby = &cluster->nodes[i].local->standby;
    if (is_enabled(cluster) && !standby->attempts &&
        !node_set_has(members_get_view(cluster)->listed, i))
        standby->phase = STANDBY_OUTSIDE;
    cluster->nodes[i].is_on_standby =
        cluster->nodes[i].is_on_standby && standby->phase != STANDBY_JOINED;
    if (cluster->nodes[i].is_on_standby || standby->phase == STANDBY_OUTSIDE)
        stand_by(cluster, i);
    return cluster->nodes[i].is_on_standby;
}

bool standby_absorbs_exit(struct real_cluster *cluster, size_t i)
{
    const struct cluster_node *node = &cluster->nodes[i];
    if (!is_enabled(cluster) || !WIFEXITED(node->status))
        return false;
    int status = WEXITSTATUS(node->status);
    bool may_be_removed =
        node->local->standby.phase == STANDBY_OUTSIDE ||
        (node->local->standby.was_listed && node_set_has(members_get_view(cluster)->uncertain, i));
    bool is_expected =
        status <= 1
            ? may_be_removed || node->local->standby.phase == STANDBY_JOINING
            : may_be_removed && status == cluster->experiment->cluster.membership.removed_exit;
    if (is_expected)
        stand_by(cluster, i);
    return is_expected;
}

/* {peers} must list the present members. While no list can confirm the changes, every second
 * attempt assumes that they have taken effect. */
[[nodiscard]]
static int set_joining_command(struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct members_view *view = members_get_view(cluster);
    const struct experiment_step step = {.command =
                                             cluster->experiment->cluster.launches[i].joining};
    node_set changed =
        cluster->nodes[i].local->standby.attempts++ % 2 && view->is_outdated ? view->uncertain : 0;
    cluster->places[i].peers = (view->listed ^ changed) | node_set_of(i);
    return commands_replace(cluster, &step, i, error);
}

/* The cluster may need its new member for a majority, and so for a list. Without a list, a node is
 * therefore started if it may have been added. */
[[nodiscard]]
static int advance_node(struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct members_view *view = members_get_view(cluster);
    struct standby *standby = &cluster->nodes[i].local->standby;
    bool is_listed = node_set_has(view->listed, i), is_uncertain = node_set_has(view->uncertain, i);
    int code = 0;
    if (standby->was_listed && !is_listed)
        standby->phase = STANDBY_OUTSIDE;
    standby->was_listed = is_listed;
    bool may_have_left = is_uncertain && standby->phase == STANDBY_JOINED;
    bool should_run = (is_listed && !may_have_left) || (is_uncertain && view->is_outdated);
    if (!should_run || cluster_node_state(cluster, i) != CLUSTER_RUNNING)
        return 0;
    if (standby->phase == STANDBY_OUTSIDE) {
        stand_by(cluster, i);
        standby->phase = STANDBY_JOINING;
        code = cluster_wipe(cluster, i, error);
    } else if (!cluster->nodes[i].is_on_standby) {
        if (standby->phase == STANDBY_JOINING && is_listed &&
            cluster_node_serves(cluster, i, RESPONSE_TIMEOUT_NS)) {
            standby->phase = STANDBY_JOINED;
            cluster_note_serving(cluster, i, true);
        }
        return 0;
    } else if (standby->phase == STANDBY_JOINED && !is_uncertain) {
        /* It was not removed after all, so cluster_poll_exit has to find its exit again. */
        cluster->nodes[i].is_on_standby = false;
        cluster->nodes[i].restart_ns = 0;
        return 0;
    } else if (monotonic_now_ns() < atomic_load(&cluster->nodes[i].since_ns) + PAUSE_NS) {
        return 0;
    }
    if (code == 0 && standby->phase == STANDBY_JOINING)
        code = set_joining_command(cluster, i, error);
    cluster->nodes[i].is_on_standby = false;
    return code < 0 ? code : cluster_start_node(cluster, i, error);
}

int standby_advance(struct real_cluster *cluster, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && is_enabled(cluster) && i < cluster->node_count; i++)
        code = advance_node(cluster, i, error);
    return code;
}

node_set standby_find_joining(const struct real_cluster *cluster, node_set members)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].local->standby.phase == STANDBY_JOINED)
            members &= ~node_set_of(i);
    return members;
}
