#include "chaos/run/roles.h"

#include <stdlib.h>

#include "chaos/run/timeline.h"

int run_use_store_roles(struct run_context *context, const struct store_roles *roles,
                        const char *leader_line, const char *user, struct error *error)
{
    struct run *run = context->state;
    struct experiment_cluster *section = &context->experiment.cluster;
    if (run->observer)
        observer_suspend(run->observer);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        status_client_close(&run->control.status_clients[i]);
        if (!node_set_has(roles->nodes, i))
            atomic_store(&run->page.leads[i], false);
    }
    if (user)
        driver_set_login(user, NULL, NULL);
    free(section->leader_line);
    section->leader_line = leader_line ? memory_copy_text(leader_line) : NULL;
    section->has_recognized_leader = leader_line != NULL;
    cluster_set_store_roles(run->cluster, roles);
    int code =
        run->observer ? observer_resume(run->observer, error) : run_start_observing(run, error);
    live_set_observer(run->live, run->observer);
    return code;
}

void run_forget_store_roles(struct run_context *context)
{
    const struct run *run = context->state;
    const struct store_roles none = {.driver = cluster_role_driver(run->cluster)};
    if (context->experiment.cluster.has_recognized_leader)
        (void)run_use_store_roles(context, &none, NULL, NULL, &(struct error){0});
}

const char *run_find_leader(const struct run_context *context)
{
    const struct run *run = context->state;
    for (size_t i = 0; i < cluster_node_count(run->cluster); i++)
        if (atomic_load(&run->page.leads[i]))
            return cluster_node_name(run->cluster, i);
    return NULL;
}
