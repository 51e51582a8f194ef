#include "chaos/cluster/cold_standby.h"

#include "chaos/cluster/condition.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/monotonic.h"

void cold_standby_note_role(struct real_cluster *cluster, size_t node, bool leads)
{
    struct cluster_node *own = &cluster->nodes[node];
    atomic_store(leads ? &own->led_ns : &own->followed_ns, monotonic_now_ns());
    if (leads)
        cold_standby_set(cluster, node, false);
}

void cold_standby_set(struct real_cluster *cluster, size_t node, bool is_standby)
{
    atomic_store(&cluster->nodes[node].is_cold_standby, is_standby);
    if (is_standby)
        atomic_store(&cluster->nodes[node].was_cold_standby, true);
}

static bool leads_and_listens(struct real_cluster *cluster, size_t node)
{
    struct text info = {0};
    if (cluster_node_state(cluster, node) != CLUSTER_RUNNING || !cluster_is_queried(cluster, node))
        return false;
    bool leads = cluster_query_info(cluster, node, 0, &info) == 0 &&
                 nemesis_info_leads(&cluster->experiment->cluster, &info, &(uint64_t){0});
    text_free(&info);
    return leads && cluster_find_open_port(cluster, node);
}

/* Returns whether the node led when it last reported a role, or was the leader before this one. */
static bool was_last_leader(const struct real_cluster *cluster, size_t node, size_t leader)
{
    uint64_t led_ns = atomic_load(&cluster->nodes[node].led_ns);
    if (led_ns && atomic_load(&cluster->nodes[node].was_cold_standby))
        return true; /* Later failovers between other nodes change nothing for it. */
    if (led_ns > atomic_load(&cluster->nodes[node].followed_ns))
        return true;
    for (size_t other = 0; other < cluster->node_count; other++)
        if (other != leader && atomic_load(&cluster->nodes[other].led_ns) > led_ns)
            return false;
    return led_ns != 0;
}

enum cold_standby cold_standby_classify(struct real_cluster *cluster, size_t node)
{
    size_t leader = 0;
    if (!cluster->experiment->cluster.leader_line || cluster->store_roles.driver)
        return COLD_STANDBY_NO;
    while (leader < cluster->node_count && !leads_and_listens(cluster, leader))
        leader++;
    if (leader == cluster->node_count)
        return COLD_STANDBY_NO;
    if (!was_last_leader(cluster, node, leader))
        return atomic_load(&cluster->nodes[node].has_opened_tcp) ? COLD_STANDBY_NO
                                                                 : COLD_STANDBY_POSSIBLE;
    const struct cluster_node *successor = &cluster->nodes[leader];
    bool was_warm =
        atomic_load(&successor->followed_ns) && !atomic_load(&successor->was_cold_standby);
    return was_warm ? COLD_STANDBY_POSSIBLE : COLD_STANDBY_LIKELY;
}

void cold_standby_warn(const struct real_cluster *cluster, struct text *warnings)
{
    const char *separator = "";
    for (size_t node = 0; node < cluster->node_count; node++) {
        if (!atomic_load(&cluster->nodes[node].is_cold_standby) ||
            cluster_node_state(cluster, node) != CLUSTER_RUNNING)
            continue;
        text_append(warnings, "%s%s", separator, cluster_node_name(cluster, node));
        if (!*separator)
            text_append(warnings, " " COLD_STANDBY_TEXT);
        separator = ", and so does ";
    }
    if (*separator)
        text_append(warnings, "\n");
}
