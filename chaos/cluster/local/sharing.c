/* Theory of operation
 *
 * Nodes have their own networks but share the host's file system. Two nodes that use the same Unix
 * socket or data file can communicate whatever is partitioned, or can overwrite each other's state.
 * This file looks for such paths in /proc: open files, shared memory mappings, and Unix sockets.
 * Files are compared by device and inode, as each node sees them, so `private` directories never
 * match. It is a snapshot, and misses a file that is open only briefly. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/local/data_places.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

enum { WARNINGS_MAX = 5 };

struct use {
    dev_t device;
    ino_t inode;
    size_t node;
    bool writes; /* For a socket, this means that the node is its server. */
    bool reads;  /* It may learn what others write, unlike the user of a common log. */
    bool is_socket;
    int64_t modified_ns;
    char *path;
};

struct survey {
    struct use *uses;
    size_t count;
    size_t node; /* the node and the process that are being examined */
    pid_t pid;
    uint32_t *sockets; /* inodes of that process's sockets */
    size_t socket_count;
    const char *excluded; /* If this directory is set, only paths outside it are examined. */
};

static bool is_outside(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return path[0] == '/' && (strncmp(path, directory, length) != 0 || path[length] != '/');
}

/* `path` is in the process's mount namespace. */
static void add_use(struct survey *survey, const char *path, bool writes, bool reads)
{
    struct text inside = {0};
    struct stat file;
    if (survey->excluded && !is_outside(path, survey->excluded))
        return;
    text_append(&inside, "/proc/%d/%s/%s", survey->pid, path[0] == '/' ? "root" : "cwd", path);
    if (strncmp(path, "/proc/", 6) != 0 && strncmp(path, "/sys/", 5) != 0 &&
        stat(text_get(&inside), &file) == 0 && (S_ISREG(file.st_mode) || S_ISSOCK(file.st_mode))) {
        ARRAY_APPEND(survey->uses, survey->count,
                     (struct use){.device = file.st_dev,
                                  .inode = file.st_ino,
                                  .node = survey->node,
                                  .writes = writes,
                                  .reads = reads,
                                  .is_socket = S_ISSOCK(file.st_mode),
                                  .modified_ns = file.st_mtim.tv_sec * (int64_t)NS_PER_S +
                                                 file.st_mtim.tv_nsec,
                                  .path = memory_copy_text(path)});
    }
    text_free(&inside);
}

static bool is_for_reading(pid_t pid, const struct proc_descriptor *descriptor)
{
    char path[64], text[256];
    if (!descriptor->is_readable || descriptor->number <= STDERR_FILENO)
        return false;
    snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", pid, descriptor->number);
    const char *flags = strstr(kernel_file_read(path, text, sizeof(text)), "flags:");
    return flags && !(strtoul(flags + strlen("flags:"), NULL, 8) & O_APPEND);
}

static void add_descriptor(void *context, const struct proc_descriptor *descriptor)
{
    struct survey *survey = context;
    unsigned inode;
    if (*descriptor->target == '/' && (!survey->excluded || descriptor->number > STDERR_FILENO))
        add_use(survey, descriptor->target, descriptor->is_writable,
                is_for_reading(survey->pid, descriptor));
    if (sscanf(descriptor->target, "socket:[%u]", &inode) == 1)
        ARRAY_APPEND(survey->sockets, survey->socket_count, inode);
}

static void add_mapping(struct survey *survey, const char *line, bool own_network)
{
    (void)own_network;
    char mode[5];
    int path = 0;
    if (sscanf(line, "%*s %4s %*s %*s %*s %n", mode, &path) == 1 && path && mode[3] == 's')
        add_use(survey, line + path, mode[1] == 'w', true);
}

/* The server's end of a connection is listed in the client's network namespace, with its path. */
static void add_socket(struct survey *survey, const char *line, bool own_network)
{
    unsigned inode;
    int path = 0;
    if (sscanf(line, "%*s %*s %*s %*s %*s %*s %u %n", &inode, &path) != 1 || !path || !line[path])
        return;
    bool held = false;
    for (size_t i = 0; i < survey->socket_count; i++)
        held |= survey->sockets[i] == inode;
    if (held || own_network)
        add_use(survey, line + path, held, !held);
}

static void add_lines(struct survey *survey, const char *name, bool own_network,
                      void (*add)(struct survey *survey, const char *line, bool own_network))
{
    char path[64], *line = NULL;
    size_t size = 0;
    snprintf(path, sizeof(path), "/proc/%d/%s", survey->pid, name);
    FILE *file = fopen(path, "re");
    while (file && getline(&line, &size, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        add(survey, line, own_network);
    }
    if (file)
        fclose(file);
    free(line);
}

static void add_process_tree(struct survey *survey, const struct process *process)
{
    struct proc_tree tree = {0};
    if (process->running)
        process_read_recent_tree(process, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        survey->pid = tree.items[i].stat.pid;
        survey->socket_count = 0;
        proc_each_descriptor(survey->pid, add_descriptor, survey);
        add_lines(survey, "maps", false, add_mapping);
        add_lines(survey, "net/unix", process->init_pid > 0, add_socket);
    }
    proc_tree_free(&tree);
}

static void add_node(struct survey *survey, const struct cluster_node *node)
{
    if (node->local->image) /* It sees none of the host's files. */
        return;
    add_process_tree(survey, &node->process);
    for (size_t k = 0; k < node->sidecar_count; k++)
        add_process_tree(survey, &node->sidecars[k].process);
}

static void free_survey(struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++)
        free(survey->uses[i].path);
    free(survey->uses);
    free(survey->sockets);
}

static int compare_files(const struct use *a, const struct use *b)
{
    return COMPARE(a->device, b->device) ?: COMPARE(a->inode, b->inode);
}

static int compare_uses(const void *left, const void *right)
{
    const struct use *a = left, *b = right;
    return compare_files(a, b) ?: COMPARE(a->node, b->node);
}

static struct survey survey_nodes(const struct real_cluster *cluster, node_set nodes)
{
    struct survey survey = {0};
    for (; node_set_count(nodes) > 1 && survey.node < cluster->node_count; survey.node++)
        if (node_set_has(nodes, survey.node))
            add_node(&survey, &cluster->nodes[survey.node]);
    if (survey.count > 0)
        qsort(survey.uses, survey.count, sizeof(*survey.uses), compare_uses);
    return survey;
}

/* Returns the number of uses of the same file, beginning with this one. */
static size_t count_uses(const struct survey *survey, size_t first)
{
    size_t end = first;
    while (end < survey->count && compare_files(&survey->uses[first], &survey->uses[end]) == 0)
        end++;
    return end - first;
}

/* `uses` lists all uses of one file, sorted by node. Returns whether the file is shared. */
static bool warn_if_shared(struct real_cluster *cluster, const struct use *uses, size_t count,
                           struct text *warnings)
{
    bool written = false;
    for (size_t i = 0; i < count; i++)
        written |= uses[i].writes;
    if (!written || uses[0].node == uses[count - 1].node)
        return false;
    for (size_t i = 0; i < cluster->local->shared_count; i++)
        if (strcmp(cluster->local->shared_paths[i], uses->path) == 0)
            return true;
    ARRAY_APPEND(cluster->local->shared_paths, cluster->local->shared_count,
                 memory_copy_text(uses->path));
    for (size_t i = 0; i < count; i++)
        if (i == 0 || uses[i].node != uses[i - 1].node)
            text_append(warnings, "%s%s", i ? ", " : "", cluster_node_name(cluster, uses[i].node));
    text_append(warnings,
                " share the %s %s through the host's file system, which no partition affects: "
                "move it to {dir}, or list its directory under private:%s\n",
                uses->is_socket ? "Unix socket" : "file", uses->path,
                cluster->type->creates_namespaces ? "" : " (this needs network: lab)");
    return true;
}

void cluster_warn_of_shared_files(struct real_cluster *cluster, struct text *warnings)
{
    if (cluster->backend->warn_of_bypasses) {
        cluster->backend->warn_of_bypasses(cluster, warnings);
        return;
    }
    struct survey survey =
        survey_nodes(cluster, cluster->type->adopts_nodes ? 0 : node_set_all(cluster->node_count));
    size_t shared = 0;
    for (size_t i = 0; i < survey.count && shared < WARNINGS_MAX; i += count_uses(&survey, i))
        shared += warn_if_shared(cluster, &survey.uses[i], count_uses(&survey, i), warnings);
    free_survey(&survey);
}

/* Each Go program counts in the same file. Two servers of one socket do not talk to each other. */
static void add_channel(const struct real_cluster *cluster, const struct use *uses, size_t count,
                        struct bypass_channels *channels)
{
    struct bypass_channel channel = {.used_ns = monotonic_now_ns(), .is_file = !uses->is_socket};
    for (size_t i = 0; i < count; i++) {
        channel.from |= uses[i].writes ? node_set_of(uses[i].node) : 0;
        channel.to |= uses[i].reads ? node_set_of(uses[i].node) : 0;
    }
    channel.to &= uses->is_socket ? ~channel.from : channel.to;
    if (!channel.from || !channel.to || node_set_count(channel.from | channel.to) < 2 ||
        strstr(uses->path, "/go/telemetry/"))
        return;
    int64_t age_ns = wall_now_ns() - uses->modified_ns;
    if (channel.is_file && age_ns > 0)
        channel.used_ns -= min_uint64((uint64_t)age_ns, channel.used_ns);
    channel.advice = channel.is_file ? "Give each node its own files" : "Let them use TCP";
    nemesis_append_names(&cluster->experiment->cluster, channel.from | channel.to,
                         &channel.description);
    text_append(&channel.description, " share the %s %s", channel.is_file ? "file" : "Unix socket",
                uses->path);
    ARRAY_APPEND(channels->items, channels->count, channel);
}

/* A lookup on a disk that holds an operation for an aimed fault may never return. */
static bool may_search_files(const struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster_disk_of(&cluster->nodes[i])->is_aimed)
            return false;
    return true;
}

void cluster_list_channels(struct real_cluster *cluster, bool is_thorough,
                           struct bypass_channels *channels)
{
    bool is_localhost = cluster->experiment->cluster.localhost;
    if (is_localhost)
        localhost_find_unbound(cluster, channels);
    if (is_localhost && is_thorough)
        localhost_find_unix_sockets(cluster, channels);
    if (!is_thorough || !may_search_files(cluster))
        return;
    struct survey survey =
        survey_nodes(cluster, is_localhost ? localhost_find_process_owners(cluster)
                                           : node_set_all(cluster->node_count));
    for (size_t i = 0; i < survey.count; i += count_uses(&survey, i))
        add_channel(cluster, &survey.uses[i], count_uses(&survey, i), channels);
    free_survey(&survey);
}

void cluster_find_outside_file(const struct real_cluster *cluster, size_t node,
                               const char *directory, int64_t since_ns, struct text *path)
{
    /* An aimed power loss may have stopped the node's disk, where a lookup would never return. */
    struct survey survey = {.excluded = directory};
    add_node(&survey, &cluster->nodes[node]);
    for (size_t i = 0; i < survey.count && !path->length; i++) {
        const struct use *use = &survey.uses[i];
        if (use->writes && use->modified_ns > since_ns && !use->is_socket &&
            strncmp(use->path, "/dev/", 5) != 0 && !strstr(use->path, "/hsperfdata_") &&
            !strstr(use->path, "/go/telemetry/") && !data_places_has_log_level(use->path))
            text_append(path, "%s", use->path);
    }
    free_survey(&survey);
}
