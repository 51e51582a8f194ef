#include "chaos/cluster/local/data_directories.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/disk_exclusions.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/shared_data.h"
#include "chaos/localhost/launcher.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"

static void make_directories(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path, 0777);
    }
    mkdir(path, 0700);
}

[[nodiscard]]
static int resolve(const struct real_cluster *cluster, char **name, struct error *error)
{
    const char *home = getenv("HOME") ?: "";
    char path[PATH_MAX], real[PATH_MAX];
    struct stat status;
    bool is_in_home = file_tree_is_within(*name, "~");
    if (is_in_home && home[0] != '/')
        return error_set_at(error, -EINVAL, *name, "HOME is not set: write the whole path");
    if (is_in_home)
        snprintf(path, sizeof(path), "%s%s", home, *name + 1);
    else if (**name == '/')
        snprintf(path, sizeof(path), "%s", *name);
    else
        snprintf(path, sizeof(path), "%s/%s", cluster->file_directory, *name);
    make_directories(path);
    if (!realpath(path, real) || stat(real, &status) < 0)
        return error_set_at(error, -errno, path, "cannot be created: %s", strerror(errno));
    if (!S_ISDIR(status.st_mode))
        return error_set_at(error, -ENOTDIR, path,
                            "this is a file: name its directory, which the nodes may share");
    if (!real[1] || file_tree_is_within(real, cluster->directory))
        return error_set_at(error, -EINVAL, path,
                            "this overlaps %s: name the directory that has the servers' data",
                            cluster->directory);
    free(*name);
    *name = memory_copy_text(real);
    return 0;
}

int data_directories_resolve(struct real_cluster *cluster, struct error *error)
{
    char **data = localhost_of(cluster)->section->localhost->data;
    if (!cluster->experiment->cluster.has_disks)
        return 0;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        if (data[i] && resolve(cluster, &data[i], error) < 0)
            return error->code;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        for (size_t k = 0; data[i] && k < EXPERIMENT_NODES_MAX; k++)
            if (data[k] && file_tree_is_within(data[i], data[k]))
                data[i][strlen(data[k])] = '\0';
    return 0;
}

/* Returns whether the directory has more than the data of this node. */
static bool is_mixed(const struct real_cluster *cluster, size_t node, const char *directory)
{
    const char *const landmarks[] = {cluster->directory, localhost_of(cluster)->directory,
                                     getenv("HOME") ?: "", "/tmp", "/var/tmp"};
    for (size_t i = 0; i < sizeof(landmarks) / sizeof(landmarks[0]); i++)
        if (file_tree_is_within(landmarks[i], directory))
            return true;
    return node_set_has(shared_data_nodes(&cluster->experiment->cluster), node);
}

int data_directories_assign(struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const char *directory = section->localhost->data[node];
    struct local_node *local = cluster->nodes[node].local;
    if (!section->has_disks || !directory)
        return 0;
    size_t owner = node_set_first(shared_data_expand(section, node_set_of(node)));
    if (owner != node) {
        local->disk_owner = &cluster->nodes[owner];
        return 0;
    }
    local->disk.directory = memory_copy_text(directory);
    local->disk.is_mixed = is_mixed(cluster, node, directory);
    if (!local->disk.is_mixed)
        return 0;
    const struct disk_exclusions_search search = {
        .directory = directory, .results = cluster->directory, .files_max = UINT64_MAX};
    struct disk_exclusions found;
    bool fits = disk_exclusions_find(&search, &found);
    local->disk.exclusions = found.paths;
    if (fits)
        return 0;
    return error_set_at(error, -E2BIG, directory,
                        "more than %d of its entries are mounts, or belong to tools or other "
                        "users: name a directory that has only the servers' data",
                        DISK_EXCLUSIONS_MAX);
}

/* A process in a common directory may be the launcher, which the other nodes still need. */
static bool works_on_disk(const struct real_cluster *cluster, node_set nodes, pid_t pid)
{
    node_set jobs = cluster->experiment->cluster.localhost->jobs;
    bool hits_all = (nodes | jobs) == node_set_all(cluster->node_count);
    char link[64], work[PATH_MAX] = "";
    snprintf(link, sizeof(link), "/proc/%d/cwd", (int)pid);
    if (readlink(link, work, sizeof(work) - 1) < 0)
        return false;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_disk *disk = &cluster->nodes[i].local->disk;
        bool is_hit = disk->is_mixed ? hits_all : disk->directory && node_set_has(nodes, i);
        if (is_hit && file_tree_is_within(work, disk->directory))
            return true;
    }
    return false;
}

/* A power loss replaces the mount, so these processes would restart the servers in a directory that
 * is gone. A stopped process is such a restart, which the census holds back. A wrap ends with its
 * launcher, which therefore has to stay. */
size_t data_directories_list_supervisors(const struct real_cluster *cluster, node_set nodes,
                                         pid_t **pids)
{
    const struct experiment_localhost *own = cluster->experiment->cluster.localhost;
    struct census_process *processes;
    size_t found = 0;
    *pids = NULL;
    if (!own || localhost_of(cluster)->is_wrapped)
        return 0;
    size_t count = census_list_processes(localhost_of(cluster)->census, &processes);
    bool *is_ancestor = memory_allocate_zeroed(count + 1, sizeof(*is_ancestor));
    for (size_t i = count; i-- > 0;) {
        const struct proc_stat *process = &processes[i].stat;
        bool is_in_node = processes[i].node >= 0;
        if (!is_in_node && !is_ancestor[i] && process->state != 'T')
            continue;
        for (size_t k = 0; k < i; k++)
            is_ancestor[k] |= processes[k].stat.pid == process->parent;
        if (!is_in_node && works_on_disk(cluster, nodes, process->pid))
            ARRAY_APPEND(*pids, found, process->pid);
    }
    free(is_ancestor);
    free(processes);
    return found;
}
