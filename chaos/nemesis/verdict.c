/* Converts the records of a run into the input of the checkers. */
#include "chaos/nemesis/verdict.h"

#include <stdlib.h>
#include <string.h>

bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role)
{
    const char *line = cluster->leader_line;
    return line && strncmp(line, "role:", 5) == 0 && strcmp(line + 5, role) == 0;
}

struct check_role *verdict_roles(const struct experiment_cluster *cluster,
                                 const struct report_role_change *changes, size_t count)
{
    struct check_role *roles = memory_allocate_zeroed(count + 1, sizeof(*roles));
    for (size_t i = 0; i < count; i++)
        roles[i] = (struct check_role){.at_ns = changes[i].at_ns,
                                       .node = changes[i].node,
                                       .leads = verdict_is_leader(cluster, changes[i].role),
                                       .term = strtoull(changes[i].term, NULL, 10)};
    return roles;
}

struct check_crash *verdict_crashes(const struct nemesis_exit *exits, size_t exit_count,
                                    size_t *count)
{
    struct check_crash *crashes = memory_allocate_zeroed(exit_count + 1, sizeof(*crashes));
    *count = 0;
    for (size_t i = 0; i < exit_count; i++)
        if (!exits[i].excused)
            crashes[(*count)++] =
                (struct check_crash){exits[i].at_ns, exits[i].node, exits[i].what};
    return crashes;
}

struct check_timeline verdict_timeline(const struct experiment_cluster *cluster,
                                       const struct periods *periods,
                                       const struct check_role *roles, size_t role_count)
{
    return (struct check_timeline){
        .periods = periods ? periods->items : NULL,
        .count = periods ? periods->count : 0,
        .nodes = (const char(*)[RULESET_NAME_MAX])cluster->nodes,
        .node_count = cluster->node_count,
        .roles = roles,
        .role_count = role_count,
        .start_ns = periods && periods->count ? periods->items[0].begin_ns : 0,
        .faults = periods ? periods->faults : NULL,
        .fault_count = periods ? periods->fault_count : 0,
        .stalls = periods ? periods->stalls : NULL,
        .stall_count = periods ? periods->stall_count : 0,
    };
}
