/* Theory of operation. The node keeps its namespaces, because severd, clients and shells refer to
 * them. Its devices go down before its processes are killed, so no FIN or RST leaves it. Its TCP
 * connections are destroyed, or the kernel would finish closing them after the restart.
 *
 * Each job runs in a thread of its own, because an ordinary user's thread cannot return from the
 * node's namespaces. */
#include "chaos/cluster/local/power.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/saved_files.h"
#include "chaos/cluster/local/saved_ipc.h"
#include "chaos/cluster/local/saved_network.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

struct power {
    pid_t init_pid;
    bool is_off;
    struct saved_network network;
    struct saved_ipc ipc;
    struct {
        int fd;
        struct saved_files files;
    } directories[EXPERIMENT_FILES_MAX];
    size_t directory_count;
    int (*job)(struct power *power);
    int code; /* the result of the last job */
};

static void *enter_node(void *context)
{
    struct power *power = context;
    int pidfd = kernel_open_process(power->init_pid);
    power->code =
        pidfd < 0 || setns(pidfd, CLONE_NEWNET | CLONE_NEWIPC) < 0 ? -errno : power->job(power);
    kernel_close(&pidfd);
    return NULL;
}

static void run_job(struct power *power, int (*job)(struct power *power))
{
    pthread_t thread;
    power->job = job;
    int code = pthread_create(&thread, NULL, enter_node, power);
    if (code == 0)
        pthread_join(thread, NULL);
    else
        power->code = -code;
}

[[nodiscard]]
static int check_job(const struct real_cluster *cluster, size_t node, const char *what,
                     struct error *error)
{
    int code = cluster->nodes[node].local->power->code;
    return code == 0 ? 0
                     : error_set(error, -EIO, "can't %s %s: %s", what,
                                 cluster_node_name(cluster, node), strerror(-code));
}

/* Opens the node's copy of a private directory that a reboot clears. Returns -1 for any other
 * directory, and for one in which the node sees the host's files. */
static int open_volatile(pid_t init_pid, const char *directory)
{
    char real[PATH_MAX], path[PATH_MAX + 32];
    struct stat host, own;
    if (!realpath(directory, real) || (strcmp(real, "/tmp") != 0 && strcmp(real, "/dev/shm") != 0 &&
                                       strcmp(real, "/run") != 0 && strncmp(real, "/run/", 5) != 0))
        return -1;
    snprintf(path, sizeof(path), "/proc/%d/root%s", (int)init_pid, real);
    int fd = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && (stat(real, &host) < 0 || fstat(fd, &own) < 0 || own.st_dev == host.st_dev))
        kernel_close(&fd);
    return fd;
}

[[nodiscard]]
static int save(struct power *power)
{
    int code = saved_network_read(&power->network);
    saved_ipc_read(&power->ipc);
    for (size_t i = 0; code == 0 && i < power->directory_count; i++)
        code = saved_files_read(&power->directories[i].files, power->directories[i].fd);
    return code;
}

int power_save(struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (!section->has_disks || section->localhost)
        return 0;
    struct power *power = cluster->nodes[node].local->power =
        memory_allocate_zeroed(1, sizeof(*power));
    power->init_pid = cluster->nodes[node].init_pid;
    for (size_t i = 0; i < section->private_directories.count; i++) {
        int fd = open_volatile(power->init_pid, section->private_directories.items[i]);
        if (fd >= 0)
            power->directories[power->directory_count++].fd = fd;
    }
    run_job(power, save);
    return check_job(cluster, node, "record the network and the private directories of", error);
}

[[nodiscard]]
static int save_network(struct power *power)
{
    saved_network_free(&power->network);
    power->network = (struct saved_network){0};
    return saved_network_read(&power->network);
}

int power_save_network(struct real_cluster *cluster, size_t node, struct error *error)
{
    if (!cluster->nodes[node].local->power)
        return 0;
    run_job(cluster->nodes[node].local->power, save_network);
    return check_job(cluster, node, "record the network of", error);
}

/* Older kernels can destroy a connection only while a process still has it open. */
[[nodiscard]]
static int disconnect(struct power *power)
{
    int code = saved_network_take_down(&power->network);
    sock_diag_destroy_connections();
    power->is_off = true;
    return code;
}

void power_disconnect(struct real_cluster *cluster, node_set nodes)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(nodes, i) && cluster->nodes[i].local->power)
            run_job(cluster->nodes[i].local->power, disconnect);
}

[[nodiscard]]
static int reset(struct power *power)
{
    int code = saved_network_restore(&power->network);
    saved_ipc_restore(&power->ipc);
    for (size_t i = 0; code == 0 && i < power->directory_count; i++)
        code = saved_files_restore(&power->directories[i].files, power->directories[i].fd);
    return code;
}

int power_reset(struct real_cluster *cluster, size_t node, struct error *error)
{
    struct power *power = cluster->nodes[node].local->power;
    if (!power)
        return 0;
    if (power->code < 0)
        return check_job(cluster, node, "take down the network of", error);
    run_job(power, reset);
    return check_job(cluster, node, "reset the network and the private directories of", error);
}

[[nodiscard]]
static int reconnect(struct power *power)
{
    int code = saved_network_bring_up(&power->network);
    power->is_off = code < 0;
    return code;
}

int power_reconnect(struct real_cluster *cluster, size_t node, struct error *error)
{
    struct power *power = cluster->nodes[node].local->power;
    if (!power || !power->is_off)
        return 0;
    run_job(power, reconnect);
    return check_job(cluster, node, "bring up the network of", error);
}

void power_free(struct power *power)
{
    if (!power)
        return;
    saved_network_free(&power->network);
    saved_ipc_free(&power->ipc);
    for (size_t i = 0; i < power->directory_count; i++) {
        kernel_close(&power->directories[i].fd);
        saved_files_free(&power->directories[i].files);
    }
    free(power);
}
