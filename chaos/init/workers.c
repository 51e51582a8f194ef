#include "chaos/init/workers.h"

#include <jansson.h>

#include "chaos/draft/first.h"
#include "chaos/experiment/service.h"
#include "chaos/terminal/terminal.h"

/* A service on which another depends is probably a server, even if it declares no port. */
node_set init_workers_of_compose(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    json_t *stack = json_loads(experiment->stack.text, 0, NULL);
    node_set workers = 0, dependencies = 0;
    for (size_t i = 0; i < experiment_launch_count(cluster); i++)
        for (size_t k = 0; k < AFTER_CONDITIONS; k++)
            dependencies |= cluster->order.after[i][k];
    for (size_t i = 0; i < cluster->node_count; i++) {
        const char *name = cluster->nodes[i];
        enum service_kind kind = service_guess_kind(name, "");
        if (experiment_node_has_ports(cluster, i))
            continue;
        bool may_serve = node_set_has(dependencies, i) ||
                         json_object_get(json_object_get(stack, "stores"), name);
        node_set_put(&workers, i,
                     kind == SERVICE_WORKER || (kind == SERVICE_UNKNOWN && !may_serve));
    }
    json_decref(stack);
    return workers;
}

/* Without a line `web`, the lines that give no hint are probably the members of a cluster. */
node_set init_workers_of_procfile(const struct experiment *experiment, const struct procfile *file)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    node_set workers = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct procfile_line *line = procfile_find_node(file, cluster->nodes[i]);
        if (!line || cluster->localhost->servers[i].port_count)
            continue;
        enum service_kind kind = service_guess_kind(line->key, line->value);
        bool may_serve = !procfile_find_node(file, "web") || service_may_listen(line->value);
        node_set_put(&workers, i,
                     kind == SERVICE_WORKER || (kind == SERVICE_UNKNOWN && !may_serve));
    }
    return workers;
}

void init_workers_print(const struct experiment *experiment, node_set workers)
{
    struct text names = {0};
    first_append_names(&experiment->cluster, workers, false, &names);
    if (workers)
        terminal_print_line(stderr,
                            "Found no port for %s. The comments in chaos.yaml show how to check "
                            "that a worker works.",
                            text_get(&names));
    text_free(&names);
}
