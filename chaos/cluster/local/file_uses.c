/* Theory of operation
 *
 * /proc shows what is open at present: files, shared memory mappings, and Unix sockets. Files are
 * compared by device and inode, as each node sees them, so `private` directories never match.
 *
 * The log of accesses adds what the nodes have opened or called since the faults began. Its files
 * may have been removed or replaced by now. They are then identified by their directory and
 * name. */
#include "chaos/cluster/local/file_uses.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/node_accesses.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

struct survey {
    struct file_uses uses;
    size_t node; /* the node and the process that are being examined */
    pid_t pid;
    pid_t root_pid;         /* Absolute paths are looked up below the root of this process. */
    const char *image_root; /* The node's image is mounted here, unless this is NULL. */
    uint32_t *sockets;      /* inodes of that process's sockets */
    size_t socket_count;
    const char *excluded; /* If this directory is set, only paths outside it are examined. */
    bool lists_fifos;
    bool has_one_network; /* The nodes can reach each other's abstract Unix sockets. */
};

static bool is_outside(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return path[0] == '/' && (strncmp(path, directory, length) != 0 || path[length] != '/');
}

/* The links in /proc show where the image is mounted, which its processes do not see. */
static const char *strip_root(const struct survey *survey, const char *path)
{
    return survey->image_root && path[0] == '/' && !is_outside(path, survey->image_root)
               ? path + strlen(survey->image_root)
               : path;
}

/* `path` is as the process sees it, and so is the target of an absolute link. Sets errno. */
static bool identify(const struct survey *survey, const char *path, struct stat *file)
{
    if (path[0] == '@' && survey->has_one_network) {
        *file = (struct stat){.st_mode = S_IFSOCK, .st_ino = access_hash(0, 0, path)};
        return true;
    }
    errno = EINVAL;
    if (strncmp(path, "/proc/", 6) == 0 || strncmp(path, "/sys/", 5) == 0)
        return false;
    struct text place = {0};
    if (path[0] == '/')
        text_append(&place, "/proc/%d/root%s", survey->root_pid, survey->image_root ?: "");
    else
        text_append(&place, "/proc/%d/cwd/%s", survey->pid, path);
    int fd = path[0] == '/' ? image_mounts_open_inside(place.data, path, O_PATH)
                            : open(place.data, O_PATH | O_CLOEXEC);
    bool exists = fd >= 0 && fstat(fd, file) == 0;
    int reason = errno;
    kernel_close(&fd);
    text_free(&place);
    errno = reason;
    return exists;
}

static void add_file(struct survey *survey, const char *path, const struct stat *file,
                     struct file_use use)
{
    bool is_fifo = survey->lists_fifos && S_ISFIFO(file->st_mode);
    if (!S_ISREG(file->st_mode) && !S_ISSOCK(file->st_mode) && !is_fifo)
        return;
    use.device = file->st_dev;
    use.inode = file->st_ino;
    use.node = survey->node;
    use.is_socket = S_ISSOCK(file->st_mode);
    use.is_fifo = is_fifo;
    use.modified_ns = file->st_mtim.tv_sec * (int64_t)NS_PER_S + file->st_mtim.tv_nsec;
    use.path = memory_copy_text(path);
    ARRAY_APPEND(survey->uses.items, survey->uses.count, use);
}

static void add_use(struct survey *survey, const char *path, bool writes, bool reads)
{
    struct stat file;
    uint64_t now_ns = monotonic_now_ns();
    path = strip_root(survey, path);
    if ((!survey->excluded || is_outside(path, survey->excluded)) && identify(survey, path, &file))
        add_file(survey, path, &file,
                 (struct file_use){
                     .writes = writes, .reads = reads, .last_ns = now_ns, .lasting_ns = now_ns});
}

static bool is_for_reading(pid_t pid, const struct proc_descriptor *descriptor)
{
    char path[64], text[256];
    bool may_be_output = descriptor->number <= STDERR_FILENO && descriptor->is_writable;
    if (!descriptor->is_readable || may_be_output)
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
        survey->root_pid = survey->image_root ? process->init_pid : survey->pid;
        survey->socket_count = 0;
        proc_each_descriptor(survey->pid, add_descriptor, survey);
        add_lines(survey, "maps", false, add_mapping);
        add_lines(survey, "net/unix", process->init_pid > 0, add_socket);
    }
    proc_tree_free(&tree);
}

static void add_node(struct survey *survey, const struct cluster_node *node)
{
    survey->image_root = node->image ? node->image->root : NULL;
    add_process_tree(survey, &node->process);
    for (size_t k = 0; k < node->sidecar_count; k++)
        add_process_tree(survey, &node->sidecars[k].process);
}

/* A name such as /dev/stdout would lead to a file of ours. */
static bool is_device(const char *path)
{
    return !is_outside(path, "/dev") && path[0] == '/' && is_outside(path, "/dev/shm");
}

/* Returns a hash of the innermost directory that still exists and of the rest of the path, or 0. */
static uint64_t identify_name(const struct survey *survey, const char *path)
{
    char parent[ACCESS_PATH_MAX];
    struct stat directory;
    snprintf(parent, sizeof(parent), "%s", path);
    for (char *slash; (slash = strrchr(parent, '/'));) {
        *slash = '\0';
        if (identify(survey, *parent ? parent : "/", &directory))
            return access_hash(random_mix(directory.st_dev) ^ directory.st_ino, 0,
                               path + (slash - parent));
        if (errno != ENOENT)
            break;
    }
    return 0;
}

/* Each name is looked up once, so that all its uses agree although the file may be replaced. */
struct names {
    struct hash_table indexes;
    struct stat *files;
    size_t count;
};

static const struct stat *find_file(const struct survey *survey, struct names *names,
                                    const char *path)
{
    uint64_t name = identify_name(survey, path);
    if (!name)
        return NULL;
    size_t index = (size_t)*hash_table_at(&names->indexes, (int64_t)name, (int64_t)names->count);
    if (index < names->count)
        return &names->files[index];
    struct stat file;
    if (!identify(survey, path, &file)) {
        file = (struct stat){.st_mode = errno == ENOENT ? S_IFREG : 0, .st_ino = name};
        file.st_mtim.tv_sec = wall_now_ns() / (int64_t)NS_PER_S + 1;
    }
    ARRAY_APPEND(names->files, names->count, file);
    return &names->files[index];
}

static void add_access(struct survey *survey, struct names *names,
                       const struct access_record *access)
{
    const char *path = strip_root(survey, access->path);
    struct file_use use = {.writes = access->kinds & ACCESS_WRITES,
                           .reads = access->kinds & ~(unsigned)ACCESS_WRITES,
                           .first_ns = access->first_ns,
                           .last_ns = access->last_ns};
    if (access->kinds == ACCESS_CALLS) {
        struct stat socket;
        use.lasting_ns = access->last_ns;
        if (identify(survey, path, &socket) && S_ISSOCK(socket.st_mode))
            add_file(survey, path, &socket, use);
        return;
    }
    /* Several nodes may rotate a common log again and again. */
    use.lasting_ns = access->kinds == ACCESS_TAKES ? 0 : access->previous_ns;
    const struct stat *file = is_device(path) ? NULL : find_file(survey, names, path);
    if (file && !S_ISSOCK(file->st_mode))
        add_file(survey, path, file, use);
}

/* Returns the other node in whose directory the path is, as a set. */
static node_set find_host(const struct real_cluster *cluster, size_t node, const char *path)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (i != node && !is_outside(path, cluster->nodes[i].directory))
            return node_set_of(i);
    return 0;
}

/* Most accesses are in the node's own directory, where a lookup may be slow. They matter only if
 * another node uses that directory too. */
static void add_accesses(struct survey *survey, const struct real_cluster *cluster)
{
    struct access_log log = node_accesses_copy(cluster);
    struct names names = {0};
    bool is_localhost = cluster->experiment->cluster.localhost;
    node_set visited = is_localhost ? node_set_all(cluster->node_count) : 0;
    for (size_t i = 0; !is_localhost && i < survey->uses.count; i++)
        visited |= find_host(cluster, survey->uses.items[i].node, survey->uses.items[i].path);
    for (size_t i = 0; !is_localhost && i < log.count; i++)
        visited |= find_host(cluster, log.records[i].node, log.records[i].path);
    for (size_t i = 0; i < log.count; i++) {
        const struct cluster_node *node = &cluster->nodes[survey->node = log.records[i].node];
        survey->image_root = node->image ? node->image->root : NULL;
        survey->pid = survey->root_pid =
            (is_localhost ? localhost_of(cluster)->init_pid : node->init_pid) ?: getpid();
        if (node_set_has(visited, survey->node) || is_outside(log.records[i].path, node->directory))
            add_access(survey, &names, &log.records[i]);
    }
    hash_table_free(&names.indexes);
    free(names.files);
    access_log_watch(&log, false);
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

static struct file_uses list(const struct real_cluster *cluster, node_set nodes, bool is_complete)
{
    struct survey survey = {.lists_fifos = is_complete,
                            .has_one_network = cluster->experiment->cluster.localhost ||
                                               !cluster->type->creates_namespaces};
    if (node_set_count(nodes) < 2)
        return survey.uses;
    for (; survey.node < cluster->node_count; survey.node++)
        if (node_set_has(nodes, survey.node) &&
            (is_complete ? !images_is_isolated(cluster, survey.node)
                         : !cluster->nodes[survey.node].image))
            add_node(&survey, &cluster->nodes[survey.node]);
    if (is_complete)
        add_accesses(&survey, cluster);
    if (survey.uses.count > 0)
        qsort(survey.uses.items, survey.uses.count, sizeof(*survey.uses.items), compare_uses);
    free(survey.sockets);
    return survey.uses;
}

struct file_uses file_uses_list(const struct real_cluster *cluster, node_set nodes)
{
    return list(cluster, nodes, false);
}

struct file_uses file_uses_list_all(const struct real_cluster *cluster, node_set nodes)
{
    return list(cluster, nodes, true);
}

struct file_uses file_uses_list_outside(const struct real_cluster *cluster, size_t node,
                                        const char *directory)
{
    struct survey survey = {.node = node, .excluded = directory};
    if (!cluster->nodes[node].image) /* Otherwise it sees none of the host's files. */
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
           strstr(path, "/__pycache__/") || strstr(path, "/node-compile-cache/") ||
           strstr(path, "/v8-compile-cache") || strstr(path, "/go-build/");
}
