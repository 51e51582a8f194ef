/* The checks call the functions of a real run, on a cluster that has no nodes or network. */
#include "chaos/cluster/validate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/secrets.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/process/postgres_path.h"

/* Returns the name of the command's program, which the caller frees. Returns NULL if it has one of
 * a node's placeholders, because it may then refer to a file that exists only during the run. */
static char *name_program(const struct real_cluster *cluster,
                          const struct experiment_words *command)
{
    if (!command->count)
        return NULL;
    char *name = step_replace_variable(command->items[0], "{" TEMPLATE_DIRECTORY "}",
                                       cluster->file_directory);
    if (!strchr(name, '{'))
        return name;
    free(name);
    return NULL;
}

static bool is_found(char *program)
{
    bool found = program != NULL;
    free(program);
    return found;
}

[[nodiscard]]
static bool has_program(const struct real_cluster *cluster, const struct experiment_words *command,
                        const char *key, struct error *error)
{
    char *name = name_program(cluster, command);
    bool found = !name || is_found(cluster_find_program(cluster, name, error));
    if (!found)
        error_prefix_place(error, key);
    free(name);
    return found;
}

[[nodiscard]]
static bool has_client(const struct real_cluster *cluster, const struct experiment_words *command,
                       const char *key, struct error *error)
{
    char *name = name_program(cluster, command);
    bool found = !name || is_found(cluster_find_client_program(cluster, name, key, error));
    free(name);
    return found;
}

[[nodiscard]]
static bool can_launch(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_launch *launch = &cluster->experiment->cluster.launches[node];
    bool ok = launch->image ||
              (has_program(cluster, &launch->command, "cluster.command", error) &&
               has_program(cluster, &launch->init, "cluster.init", error) &&
               has_program(cluster, &launch->settings.health.command, "cluster.health", error));
    for (size_t i = 0; ok && !launch->image && i < launch->also_count; i++)
        ok = has_program(cluster, &launch->also[i].command, "cluster.also", error);
    for (size_t i = 0; ok && i < launch->files.count; i++) {
        char *expanded = NULL;
        ok = cluster_expand_file(cluster, node, "/", launch->files.items[i], &expanded, error) == 0;
        free(expanded);
    }
    return ok;
}

[[nodiscard]]
static bool can_run_here(const struct real_cluster *cluster, struct error *error)
{
    const struct experiment *experiment = cluster->experiment;
    const struct experiment_cluster *section = &experiment->cluster;
    const struct experiment_membership *membership = &section->membership;
    bool ok = true;
    for (size_t i = 0; ok && section->launches && i < experiment_launch_count(section); i++)
        ok = can_launch(cluster, i, error);
    for (size_t i = 0; section->launches && i < experiment_launch_count(section); i++)
        if (section->launches[i].image)
            return ok; /* The other programs may be in an image. */
    for (size_t i = 0; ok && i < experiment->step_count; i++)
        ok = has_program(cluster, &experiment->steps[i].command, "timeline", error);
    for (size_t i = 0; ok && i < experiment->command_count; i++)
        ok = has_program(cluster, &experiment->commands[i].command, "nemesis.commands", error);
    for (size_t i = 0; ok && membership->members.count && i < EXPERIMENT_ACTIONS; i++)
        ok = has_program(cluster, &membership->requests[i], "cluster.membership", error);
    if (ok && section->localhost)
        ok = has_client(cluster, &section->localhost->launcher, "cluster.launcher", error);
    return ok && has_program(cluster, &membership->members, "cluster.membership", error) &&
           has_program(cluster, &section->once, "cluster.once", error) &&
           has_client(cluster, &section->client.command, "cluster.client.command", error) &&
           (section->load_job ||
            has_client(cluster, &experiment->workload.command, "workload.command", error));
}

/* The other programs are in the pod's image. */
[[nodiscard]]
static bool can_run_in_pod(const struct real_cluster *cluster, struct error *error)
{
    const struct experiment_words *files = &cluster->experiment->cluster.kubernetes.files;
    bool ok = true;
    for (size_t i = 0; ok && i < files->count; i++) {
        struct text path = {0};
        text_append(&path, "%s/%s", cluster->file_directory, files->items[i]);
        ok = access(text_get(&path), R_OK) == 0;
        if (!ok)
            error_set_at(error, -errno, text_get(&path), "%s", strerror(errno));
        text_free(&path);
    }
    return ok && is_found(process_find_program("kubectl", error));
}

int cluster_validate(const struct experiment *experiment, char *file_directory, struct error *error)
{
    struct real_cluster *cluster = memory_allocate_zeroed(1, sizeof(*cluster));
    cluster->experiment = experiment;
    cluster->type = cluster_type_of(experiment->cluster.network);
    cluster->file_directory = file_directory;
    cluster->places = memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(*cluster->places));
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        cluster->places[i].experiment_directory = cluster->file_directory;
    if (system_type_of(experiment->cluster.system)->needs_postgres_path)
        postgres_path_add("/usr");
    bool ok = cluster->type->runs_in_pod
                  ? can_run_in_pod(cluster, error)
                  : can_run_here(cluster, error) && cluster_find_user(cluster, error) == 0;
    free(cluster->places);
    free(cluster);
    return ok ? cluster_check_secrets(experiment, error) : -EINVAL;
}
