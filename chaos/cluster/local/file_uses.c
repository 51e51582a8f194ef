/* Theory of operation
 *
 * /proc shows what is open at present: files, shared memory mappings, and Unix sockets. Files are
 * compared by device and inode, as each node sees them, so `private` directories never match.
 *
 * On localhost, the census adds what the nodes have opened or called since the faults began. Such a
 * use of a file counts only if the node repeats it, because a cache is filled once, and a starting
 * server reads the files of others once. A file that has been removed by now is missing. */
#include "chaos/cluster/local/file_uses.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"
#include "proxy/clock/access_table.h"

struct survey {
    struct file_uses uses;
    size_t node; /* the node and the process that are being examined */
    pid_t pid;
    uint32_t *sockets; /* inodes of that process's sockets */
    size_t socket_count;
    const char *excluded; /* If this directory is set, only paths outside it are examined. */
    bool has_one_network; /* The nodes can reach each other's abstract Unix sockets. */
};

static bool is_outside(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return path[0] == '/' && (strncmp(path, directory, length) != 0 || path[length] != '/');
}

/* `path` is in the process's mount namespace. */
static bool identify(const struct survey *survey, const char *path, struct stat *file)
{
    struct text inside = {0};
    if (path[0] == '@' && survey->has_one_network) {
        *file = (struct stat){.st_mode = S_IFSOCK, .st_ino = access_hash(0, 0, path)};
        return true;
    }
    text_append(&inside, "/proc/%d/%s/%s", survey->pid, path[0] == '/' ? "root" : "cwd", path);
    bool exists = strncmp(path, "/proc/", 6) != 0 && strncmp(path, "/sys/", 5) != 0 &&
                  stat(text_get(&inside), file) == 0;
    text_free(&inside);
    return exists;
}

static void add_use_at(struct survey *survey, const char *path, bool writes, bool reads,
                       uint64_t used_ns)
{
    struct stat file;
    if ((survey->excluded && !is_outside(path, survey->excluded)) ||
        !identify(survey, path, &file) || !(S_ISREG(file.st_mode) || S_ISSOCK(file.st_mode)))
        return;
    ARRAY_APPEND(survey->uses.items, survey->uses.count,
                 (struct file_use){.device = file.st_dev,
                                   .inode = file.st_ino,
                                   .node = survey->node,
                                   .writes = writes,
                                   .reads = reads,
                                   .is_socket = S_ISSOCK(file.st_mode),
                                   .modified_ns = file.st_mtim.tv_sec * (int64_t)NS_PER_S +
                                                  file.st_mtim.tv_nsec,
                                   .used_ns = used_ns,
                                   .path = memory_copy_text(path)});
}

static void add_use(struct survey *survey, const char *path, bool writes, bool reads)
{
    add_use_at(survey, path, writes, reads, monotonic_now_ns());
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

/* A name such as /dev/stdout would lead to a file of ours. */
static bool is_device(const char *path)
{
    return !is_outside(path, "/dev") && path[0] == '/' && is_outside(path, "/dev/shm");
}

static void add_accesses(struct survey *survey, const struct localhost *localhost)
{
    struct census_access *accesses;
    size_t count = census_list_accesses(localhost->census, &accesses);
    survey->pid = localhost->init_pid;
    for (size_t i = 0; i < count; i++) {
        const struct census_access *access = &accesses[i];
        survey->node = node_set_first(census_find_sharers(localhost->census, access->node));
        if (access->is_socket)
            add_use_at(survey, access->path, false, true, access->latest_ns);
        else if (access->previous_ns && !is_device(access->path))
            add_use_at(survey, access->path, access->writes, access->reads, access->previous_ns);
        free(access->path);
    }
    free(accesses);
}

static int compare_files(const struct file_use *a, const struct file_use *b)
{
    return COMPARE(a->device, b->device) ?: COMPARE(a->inode, b->inode);
}

static int compare_uses(const void *left, const void *right)
{
    const struct file_use *a = left, *b = right;
    return compare_files(a, b) ?: COMPARE(a->node, b->node);
}

struct file_uses file_uses_list(const struct real_cluster *cluster, node_set nodes)
{
    struct survey survey = {.has_one_network = cluster->experiment->cluster.localhost};
    if (node_set_count(nodes) < 2)
        return survey.uses;
    for (; survey.node < cluster->node_count; survey.node++)
        if (node_set_has(nodes, survey.node))
            add_node(&survey, &cluster->nodes[survey.node]);
    if (cluster->experiment->cluster.localhost)
        add_accesses(&survey, localhost_of(cluster));
    if (survey.uses.count > 0)
        qsort(survey.uses.items, survey.uses.count, sizeof(*survey.uses.items), compare_uses);
    free(survey.sockets);
    return survey.uses;
}

struct file_uses file_uses_list_outside(const struct real_cluster *cluster, size_t node,
                                        const char *directory)
{
    struct survey survey = {.node = node, .excluded = directory};
    add_node(&survey, &cluster->nodes[node]);
    free(survey.sockets);
    return survey.uses;
}

size_t file_uses_count_same(const struct file_uses *uses, size_t first)
{
    size_t end = first;
    while (end < uses->count && compare_files(&uses->items[first], &uses->items[end]) == 0)
        end++;
    return end - first;
}

void file_uses_free(struct file_uses *uses)
{
    for (size_t i = 0; i < uses->count; i++)
        free(uses->items[i].path);
    free(uses->items);
}

bool file_uses_is_of_runtime(const char *path)
{
    return strstr(path, "/go/telemetry/") || strstr(path, "/hsperfdata_") ||
           strstr(path, "/__pycache__/");
}
