#include "chaos/cluster/local/formation.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"

bool formation_can_be_checked(const struct experiment *experiment)
{
    const struct experiment_words *once = &experiment->cluster.once;
    char *const *check = experiment->system_file.formation_check;
    if (!check || !experiment->cluster.localhost)
        return false;
    for (size_t i = 0; check[i]; i++)
        if (i == once->count || strcmp(once->items[i], check[i]) != 0)
            return false;
    return true;
}

int formation_poll(struct real_cluster *cluster, struct process *attempt, bool *is_formed,
                   struct error *error)
{
    char **arguments = NULL, *log = NULL;
    bool has_begun = attempt->running;
    if (process_poll(attempt))
        return 0;
    *is_formed = has_begun && attempt->status == 0;
    if (*is_formed)
        return 0;
    int code = cluster_prepare_program(cluster, 0, &cluster->experiment->cluster.once,
                                       "cluster.once", "once", &arguments, &log, error);
    if (code == 0)
        code =
            cluster_launch_in_node(cluster, cluster->nodes, arguments, log, true, attempt, error);
    placeholders_free_words(arguments);
    free(log);
    return code;
}
