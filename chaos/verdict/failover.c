#include "chaos/verdict/failover.h"

#include "chaos/nemesis/observations.h"
#include "proxy/base/monotonic.h"

/* A step that kills all nodes kills one after another, within this time. */
#define KILL_ALL_NS NS_PER_S

/* The roles that the nodes have reported up to some moment. */
struct roles {
    size_t count; /* the number of changes that have been applied */
    node_set leaders;
    node_set latest; /* the last node to become a leader, even if it has stepped down */
    node_set followers;
    bool has_moved; /* A follower has become the leader in place of another node. */
};

static void advance(struct roles *roles, const struct experiment_cluster *cluster,
                    const struct observations *observed, uint64_t until_ns)
{
    for (; roles->count < observed->role_count && observed->roles[roles->count].at_ns <= until_ns;
         roles->count++) {
        const struct report_role_change *change = &observed->roles[roles->count];
        bool leads = experiment_is_leader_role(cluster, change->role);
        node_set node = node_set_of(change->node);
        if (leads && !(roles->leaders & node)) {
            roles->has_moved |= (roles->followers & node) && roles->latest && roles->latest != node;
            roles->latest = node;
        }
        node_set_put(&roles->leaders, change->node, leads);
        node_set_put(&roles->followers, change->node, !leads);
    }
}

/* A partition counts even if neither side has a majority, as in a pair of nodes. */
static bool provokes(const struct check_period *period, const struct roles *roles)
{
    node_set hit = period->cut_off | period->incomplete | ~period->alive;
    return period->faulty && (roles->latest & hit) &&
           (roles->followers & ~roles->latest & period->alive);
}

static bool are_all_going_down(const struct periods *periods, size_t index)
{
    uint64_t until_ns = periods->items[index].begin_ns + KILL_ALL_NS;
    for (size_t i = index; i < periods->count && periods->items[i].begin_ns < until_ns; i++)
        if (!periods->items[i].alive)
            return true;
    return false;
}

enum failover failover_find(const struct experiment_cluster *cluster,
                            const struct observations *observed)
{
    const struct periods *periods = observed->periods;
    struct roles roles = {0};
    bool had_fault = false, was_provoked = false, is_cold_start = false;
    if (!cluster->leader_line || !periods)
        return FAILOVER_UNPROVOKED;
    for (size_t i = 0; i < periods->count; i++) {
        const struct check_period *period = &periods->items[i];
        advance(&roles, cluster, observed, period->begin_ns);
        roles.has_moved &= had_fault;
        had_fault |= period->faulty;
        /* With a fault at the very start, the first roles arrive only during the period. */
        advance(&roles, cluster, observed, period->end_ns);
        /* After all nodes were down, it is chance whether a follower responds before the leader. */
        is_cold_start = !period->alive || (is_cold_start && (period->restarting & roles.latest));
        was_provoked |=
            !is_cold_start && provokes(period, &roles) && !are_all_going_down(periods, i);
    }
    if (had_fault && roles.has_moved)
        return FAILOVER_TESTED;
    return was_provoked ? FAILOVER_UNTESTED : FAILOVER_UNPROVOKED;
}

const char *failover_warning(enum failover failover)
{
    if (failover != FAILOVER_UNTESTED)
        return NULL;
    return "no failover was tested: the leader was cut off, paused or down, but no other node "
           "took over. If the system can fail over, give the fault 'until: new leader' and a "
           "sufficient 'limit', or raise the nemesis's 'interval'";
}
