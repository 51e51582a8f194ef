/* Theory of operation. Only a parent learns how a process ended, and a supervisor, a shell or a
 * PostgreSQL that restarts its server does not pass that on. Since Linux 6.15, however, a pidfd
 * gives the exit status afterwards. The nodes' processes are therefore scanned every second, and a
 * pidfd is opened for each. On older kernels, no crash is detected. */
#include "chaos/cluster/crash.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/kernel.h"

#define SCAN_INTERVAL_NS NS_PER_S

bool crash_is_status(int status)
{
    static const int signals[] = {SIGSEGV, SIGABRT, SIGBUS, SIGILL, SIGFPE, SIGSYS, SIGTRAP};
    for (size_t i = 0; WIFSIGNALED(status) && i < sizeof(signals) / sizeof(signals[0]); i++) {
        if (WTERMSIG(status) == signals[i])
            return true;
    }
    return false;
}

static struct crash_process *find(struct crash_watch *watch, pid_t pid)
{
    for (size_t i = 0; i < watch->count; i++) {
        if (watch->items[i].stat.pid == pid)
            return &watch->items[i];
    }
    return NULL;
}

void crash_watch_add(struct crash_watch *watch, const struct proc_tree *tree, const size_t *owners)
{
    for (size_t i = 0; i < tree->count; i++) {
        struct crash_process *known = find(watch, tree->items[i].stat.pid);
        if (known)
            known->stat = tree->items[i].stat; /* An exec changes the name. */
        if (known || watch->count == CRASH_WATCHED_MAX)
            continue;
        int fd = kernel_open_process(tree->items[i].stat.pid);
        if (fd >= 0)
            watch->items[watch->count++] = (struct crash_process){
                .stat = tree->items[i].stat, .owner = owners[tree->items[i].root], .fd = fd};
    }
}

bool crash_watch_poll(struct crash_watch *watch, struct crash_process *found, int *status)
{
    struct pollfd fds[CRASH_WATCHED_MAX];
    for (size_t i = 0; i < watch->count; i++)
        fds[i] = (struct pollfd){.fd = watch->items[i].fd, .events = POLLIN};
    if (watch->count == 0 || poll(fds, watch->count, 0) <= 0)
        return false;
    for (size_t i = watch->count; i-- > 0;) {
        *status = 0;
        if (!fds[i].revents || !proc_read_exit(0, watch->items[i].fd, status))
            continue;
        *found = watch->items[i];
        close(found->fd);
        watch->items[i] = watch->items[--watch->count];
        if (crash_is_status(*status))
            return true;
    }
    return false;
}

void crash_watch_free(struct crash_watch *watch)
{
    while (watch->count > 0)
        close(watch->items[--watch->count].fd);
}

/* ---- the nodes' processes -------------------------------------------------------------------- */

static void scan_nodes(struct real_cluster *cluster)
{
    size_t roots_max = 1, count = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        roots_max += 2 + cluster->nodes[i].sidecar_count;
    pid_t *roots = memory_allocate_zeroed(roots_max, sizeof(*roots));
    size_t *owners = memory_allocate_zeroed(roots_max, sizeof(*owners));
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const struct cluster_location *location = node->location;
        if (cluster_node_state(cluster, i) == CLUSTER_DOWN)
            continue;
        if (node->process.group) {
            struct proc_tree members;
            process_read_recent_tree(&node->process, &members);
            crash_watch_add(&cluster->crashes, &members, &i);
            proc_tree_free(&members);
            continue;
        }
        owners[count] = i;
        roots[count++] = location && location->pid ? location->pid : node->process.reaper;
        owners[count] = i;
        roots[count++] = node->init_pid;
        for (size_t k = 0; k < node->sidecar_count; k++) {
            owners[count] = i;
            roots[count++] = node->sidecars[k].process.reaper;
        }
    }
    struct proc_tree tree;
    proc_read_tree(roots, count, &tree);
    crash_watch_add(&cluster->crashes, &tree, owners);
    proc_tree_free(&tree);
    free(owners);
    free(roots);
}

/* Returns whether cluster_poll_exit reports the exit of this process. */
static bool is_command(const struct cluster_node *node, pid_t pid)
{
    bool is = node->process.pid == pid;
    for (size_t k = 0; k < node->sidecar_count; k++)
        is |= node->sidecars[k].process.pid == pid;
    return is;
}

/* After Sever has killed a node, a crash of its remaining processes is not the node's fault. */
static bool was_killed(const struct real_cluster *cluster, size_t node)
{
    int status = cluster->nodes[node].status;
    return cluster_node_state(cluster, node) == CLUSTER_DOWN && WIFSIGNALED(status) &&
           WTERMSIG(status) == SIGKILL;
}

static void describe_crash(struct real_cluster *cluster, size_t index, const char *process,
                           int status, char *what, size_t size)
{
    struct cluster_node *node = &cluster->nodes[index];
    char described[64];
    struct text tail = {0};
    cluster_append_exit_reason(cluster, &node->process, node->log_path, status, node, &tail);
    snprintf(what, size, "had a process crash: %s %s %s%s%s", process,
             WIFSIGNALED(status) ? "was" : "ended with",
             process_describe_status(status, described, sizeof(described)),
             tail.length ? "; the node's log says" : "", text_get(&tail));
    text_free(&tail);
}

/* Only an experiment has a duration. The user of a wrap may end a daemon in any way. */
static int poll_daemons(struct real_cluster *cluster, char *what, size_t size)
{
    char name[RULESET_NAME_MAX];
    int status;
    if (!cluster->backend->take_failed_daemon || !cluster->experiment->duration_ns)
        return -1;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (cluster->backend->take_failed_daemon(cluster, i, name, &status) &&
            !was_killed(cluster, i)) {
            describe_crash(cluster, i, name, status, what, size);
            return (int)i;
        }
    }
    return -1;
}

int cluster_poll_crash(struct real_cluster *cluster, char *what, size_t size)
{
    struct crash_process found;
    int status;
    uint64_t now_ns = monotonic_now_ns();
    while (crash_watch_poll(&cluster->crashes, &found, &status)) {
        char process[sizeof(found.stat.name) + 32];
        if (cluster->nodes[found.owner].process.group) /* Another process may have taken over. */
            process_poll(&cluster->nodes[found.owner].process);
        if (is_command(&cluster->nodes[found.owner], found.stat.pid) ||
            was_killed(cluster, found.owner))
            continue;
        snprintf(process, sizeof(process), "%s (pid %d)", found.stat.name, (int)found.stat.pid);
        describe_crash(cluster, found.owner, process, status, what, size);
        return (int)found.owner;
    }
    if (now_ns >= cluster->crashes.next_scan_ns) {
        cluster->crashes.next_scan_ns = now_ns + SCAN_INTERVAL_NS;
        scan_nodes(cluster);
    }
    return poll_daemons(cluster, what, size);
}
