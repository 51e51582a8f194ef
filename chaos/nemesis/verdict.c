/* Converts the records of a run into the input of the checkers. */
#include "chaos/nemesis/verdict.h"

#include <stdlib.h>
#include <string.h>

bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role)
{
    const char *line = cluster->leader_line;
    return line && strncmp(line, "role:", 5) == 0 && strcmp(line + 5, role) == 0;
}

static struct check_role *convert_roles(const struct experiment_cluster *cluster,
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

/* Returns the exits that were not allowed. */
static struct check_crash *find_crashes(const struct nemesis_exit *exits, size_t exit_count,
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

struct verdict_input verdict_input_create(const struct experiment_cluster *cluster,
                                          const struct observations *observed)
{
    const struct periods *periods = observed->periods;
    size_t crash_count;
    struct check_role *roles = convert_roles(cluster, observed->roles, observed->role_count);
    struct check_crash *crashes = find_crashes(observed->exits, observed->exit_count, &crash_count);
    struct check_timeline timeline = {
        .periods = periods ? periods->items : NULL,
        .count = periods ? periods->count : 0,
        .nodes = (const char(*)[RULESET_NAME_MAX])cluster->nodes,
        .node_count = cluster->node_count,
        .clientless = cluster->clientless,
        .roles = roles,
        .role_count = observed->role_count,
        .crashes = crashes,
        .crash_count = crash_count,
        .command = observed->command,
        .audit = observed->audit,
        .invariants = observed->invariants,
        .start_ns = observed->start_ns,
        .faults = periods ? periods->faults : NULL,
        .fault_count = periods ? periods->fault_count : 0,
        .stalls = periods ? periods->stalls : NULL,
        .stall_count = periods ? periods->stall_count : 0,
    };
    return (struct verdict_input){timeline, roles, crashes};
}

void verdict_input_free(struct verdict_input *input)
{
    free(input->roles);
    free(input->crashes);
}
