/* Theory of operation. Besides its command, a node has files that are made from templates, an init
 * command that completes before the first start, and additional processes. The timeline treats it
 * as one machine: a step acts on all its processes, and the node has exited when any of them exits.
 *
 * The files and the init command belong to the first start only. A restarted node finds what it
 * left behind, as a machine does. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/images.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/bootstrap.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/nemesis/cluster.h"
#include "proxy/base/inherit.h"

/* ---- files ----------------------------------------------------------------------------------- */

[[nodiscard]]
static int write_all(const struct real_cluster *cluster, const char *path, const char *text,
                     struct error *error)
{
    char own[PATH_MAX];
    int fd =
        open(cluster_own_path(cluster, path, own), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    size_t length = strlen(text);
    int code = fd < 0 || write(fd, text, length) != (ssize_t)length ? -errno : 0;
    if (code == 0 && cluster->user && fchown(fd, cluster->user, cluster->group) < 0)
        code = -errno;
    if (fd >= 0)
        close(fd);
    return code < 0 ? error_set_at(error, code, path, "can't be written: %s", strerror(-code)) : 0;
}

[[nodiscard]]
static int make_file(const struct real_cluster *cluster, size_t i, const char *name,
                     struct error *error)
{
    const char *directory = cluster->nodes[i].directory, *slash = strrchr(name, '/');
    struct text to = {0};
    char *expanded = NULL;
    text_append(&to, "%s/%s", directory, slash ? slash + 1 : name);
    int code = cluster_expand_file(cluster, i, directory, name, &expanded, error);
    if (code == 0)
        code = write_all(cluster, text_get(&to), expanded, error);
    free(expanded);
    text_free(&to);
    return code;
}

/* ---- preparing ------------------------------------------------------------------------------- */

int cluster_launch_prepare(struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct experiment_launch *launch = &cluster->experiment->cluster.launches[i];
    struct cluster_node *node = &cluster->nodes[i];
    char own[PATH_MAX];
    int code = 0;
    inherit_allow_search(cluster->directory_fd, cluster_node_name(cluster, i));
    inherit_allow_search(cluster->directory_fd, "clocks");
    if (cluster->user &&
        lchown(cluster_own_path(cluster, node->directory, own), cluster->user, cluster->group) < 0)
        code = error_set_at(error, -errno, node->directory, "its owner can't be changed: %s",
                            strerror(errno));
    for (size_t k = 0; code == 0 && k < launch->files.count; k++)
        code = make_file(cluster, i, launch->files.items[k], error);
    if (code == 0 && launch->init.count)
        code = cluster_prepare_program(cluster, i, &launch->init, "cluster.init", "init",
                                       &node->local->init, &node->local->init_log, error);
    node->sidecars = memory_allocate_zeroed(launch->also_count + 1, sizeof(*node->sidecars));
    for (; code == 0 && node->sidecar_count < launch->also_count; node->sidecar_count++) {
        struct cluster_sidecar *sidecar = &node->sidecars[node->sidecar_count];
        const struct experiment_process *process = &launch->also[node->sidecar_count];
        code = cluster_prepare_program(cluster, i, &process->command, "cluster.also", process->name,
                                       &sidecar->arguments, &sidecar->log_path, error);
    }
    return code;
}

void cluster_launch_free(struct cluster_node *node)
{
    cluster_kill_sidecars(node);
    for (size_t k = 0; k < node->sidecar_count; k++) {
        placeholders_free_words(node->sidecars[k].arguments);
        free(node->sidecars[k].log_path);
    }
    free(node->sidecars);
    placeholders_free_words(node->local->init);
    free(node->local->init_log);
}

/* ---- running --------------------------------------------------------------------------------- */

struct process_setup cluster_setup_in_node(const struct real_cluster *cluster,
                                           struct cluster_node *node, char *const *arguments,
                                           const char *log_path, char *own)
{
    bool is_entry_point = node->local->image && arguments == node->arguments;
    const struct experiment_image *image =
        is_entry_point
            ? experiment_image_of(&cluster->experiment->cluster, (size_t)(node - cluster->nodes))
            : NULL;
    return (struct process_setup){
        .arguments = arguments,
        .environment = node->environment,
        .directory = node->directory,
        .log_path = log_path,
        .own_log_path = cluster_own_path(cluster, log_path, own),
        .user = cluster->user,
        .group = cluster->group,
        .init_pid = node->init_pid,
        .image = node->image,
        .stop_signal = is_entry_point ? images_stop_signal(node) : 0,
        .pid_in_node = is_entry_point ? IMAGES_MAIN_PID : 0,
        .is_pid_1 = is_entry_point && node->runs_as_pid_1,
        .has_terminal = image && image->has_terminal,
        .has_open_input = image && image->has_open_input,
        .joins_container = node->runs_as_pid_1,
        .clock = node->local->clock,
        .disk = {cluster_disk_of(node)->path.data, cluster_hurry_disk, cluster_disk_of(node)},
        .privileged = cluster->experiment->cluster.privileged};
}

static const char *name_program(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const struct experiment_image *image = experiment_image_of(section, node);
    if (section->localhost)
        return localhost_of(cluster)->view.nodes[node].program;
    if (image)
        return image->build.context ?: image->name;
    return cluster->nodes[node].arguments ? cluster->nodes[node].arguments[0] : "";
}

/* Returns whether the node restarts while another one with the same program is up. */
static bool rejoins(const struct real_cluster *cluster, size_t node)
{
    bool has_run = cluster->nodes[node].local->has_run || !cluster->nodes[node].arguments;
    for (size_t i = 0; has_run && i < cluster->node_count; i++)
        if (i != node && cluster->nodes[i].process.running &&
            strcmp(name_program(cluster, i), name_program(cluster, node)) == 0)
            return true;
    return false;
}

int cluster_launch_in_node(const struct real_cluster *cluster, struct cluster_node *node,
                           char *const *arguments, const char *log_path, bool shares_node,
                           struct process *process, struct error *error)
{
    char own[PATH_MAX];
    struct process_setup setup = cluster_setup_in_node(cluster, node, arguments, log_path, own);
    setup.shares_node = shares_node;
    setup.log_patterns = cluster->log_patterns.items;
    for (size_t k = 0; k <= node->sidecar_count; k++)
        if (strcmp(log_path, cluster_log_path_at(node, k)) == 0) { /* It is one of the servers. */
            setup.log_pattern_count = cluster->log_patterns.count;
            setup.before_exec = cluster->prepare_server;
            setup.access_table = node->local->accesses.fd;
        }
    size_t index = (size_t)(node - cluster->nodes);
    bool is_server = process == &node->process;
    char **options = is_server && rejoins(cluster, index)
                         ? bootstrap_list_options(&cluster->experiment->system_file)
                         : NULL;
    char **rejoining = bootstrap_omit(arguments, options);
    setup.omitted_options = options;
    setup.arguments = rejoining ?: arguments;
    if (is_server)
        node->local->late_start_ns = monotonic_now_ns();
    node->local->has_run |= is_server;
    int code = cluster->backend->launch
                   ? cluster->backend->launch(cluster, index, &setup, process, error)
                   : process_start(&setup, process, error);
    placeholders_free_words(rejoining);
    placeholders_free_words(options);
    return code;
}

int cluster_launch_sidecars(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    int code = 0;
    for (size_t k = 0; code == 0 && k < node->sidecar_count; k++)
        code = cluster_launch_in_node(cluster, node, node->sidecars[k].arguments,
                                      node->sidecars[k].log_path, false, &node->sidecars[k].process,
                                      error);
    return code;
}

bool cluster_find_exited(struct cluster_node *node, size_t *index)
{
    for (*index = 0; *index <= node->sidecar_count; ++*index)
        if (!node->local->killed_as[*index][0] && !process_poll(cluster_process_at(node, *index)))
            return true;
    return false;
}
