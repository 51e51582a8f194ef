/* Theory of operation. Each node has a server, sever-disk (chaos/disk/control.h), which runs
 * outside the node and so sees the directory that the mount covers. A power loss ends the server.
 * A new server and a new mount then take over, so nothing survives in the kernel's caches.
 *
 * Nodes on localhost that share a data directory use the disk of the first of them. All of their
 * processes are killed before that disk loses anything.
 *
 * The mount ends with the node's namespace, whoever is killed. The server has no reaper, because it
 * must write its files back even if sever is killed. It ends when its socket closes.
 *
 * A node's data is in the files that it writes while it serves the workload, and reads after a
 * restart. A PID file or a configuration fails the first test, and a log fails the second. After
 * each power loss, the files that pass the first test get DATA_MARK, and the server reports when
 * one of them is read. Each damaged file gets one of the other marks. */
#include "chaos/cluster/local/disks.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/local/data_directories.h"
#include "chaos/cluster/local/disk_exclusions.h"
#include "chaos/cluster/local/disk_trace.h"
#include "chaos/cluster/local/images.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/page_cache.h"
#include "chaos/cluster/local/power.h"
#include "chaos/cluster/nodes.h"
#include "chaos/disk/control.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/shared_data.h"
#include "chaos/experiment/type.h"
#include "chaos/process/log_file.h"
#include "chaos/process/private_view.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/minmax.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/sync_trap.h"
#include "proxy/wire/lab_disk.h"
#include "proxy/wire/lab_entry.h"

_Static_assert(SYNC_TRAP_IOCTL == DISK_IOCTL_SYNC, "the server must know the request");

enum { TIMEOUT_MS = 30000, DATA_MARK = 1 };
#define SHARED_ADVICE                                                                              \
    " is in a shared volume, which no power loss or disk fault reaches: remove it from the other " \
    "nodes and the workload, or make it read-only there"

static struct cluster_disk *disk_of(const struct real_cluster *cluster, size_t node)
{
    return cluster_disk_of(&cluster->nodes[node]);
}

/* Returns the node and those that share its disk, apart from jobs. */
static node_set sharers_of(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    node_set jobs = section->localhost ? section->localhost->jobs : 0;
    return node_set_of(node) | (shared_data_expand(section, node_set_of(node)) & ~jobs);
}

/* Returns the server's wait status. One that does not end within the time is killed. */
static int end_server(struct cluster_disk *disk, int timeout_ms)
{
    int status = 0;
    shutdown(disk->socket, SHUT_WR);
    if (TEMP_FAILURE_RETRY(poll(&(struct pollfd){.fd = disk->socket}, 1, timeout_ms)) != 1)
        kill(disk->server, SIGKILL);
    (void)TEMP_FAILURE_RETRY(waitpid(disk->server, &status, 0));
    kernel_close(&disk->socket);
    disk->server = 0;
    return status;
}

/* Sends the request unless it is NULL, and waits for the response. A server that fails to give one
 * is ended, and cluster_check_disks reports that. */
static bool call_server(struct cluster_disk *disk, const struct disk_request *request,
                        struct disk_response *response)
{
    struct pollfd wait = {.fd = disk->socket, .events = POLLIN};
    if (!disk->server)
        return false;
    if (request)
        send(disk->socket, request, sizeof(*request), MSG_NOSIGNAL);
    if (TEMP_FAILURE_RETRY(poll(&wait, 1, TIMEOUT_MS)) == 1 &&
        recv(disk->socket, response, sizeof(*response), 0) == sizeof(*response)) {
        const struct disk_usage *usage = &response->usage;
        disk->was_written |= response->effect.counters.written_bytes > 0;
        disk->has_synced |= disk->serves && usage->synced_ns > disk->serving_ns;
        if (disk->serves && usage->stray_ns > disk->serving_ns && !disk->stray.length)
            text_append(&disk->stray, "%s", usage->stray_path);
        /* Finding a file empty shows a truncation, but recovers no data. */
        disk->read_marks |= usage->read_marks | (usage->opened_marks & ~(uint64_t)DATA_MARK);
        return true;
    }
    disk->status = end_server(disk, 0);
    disk->has_failed = true;
    return false;
}

static uint64_t damage_mark(uint64_t damage)
{
    return UINT64_C(2) << damage % 63;
}

int cluster_check_disks(struct real_cluster *cluster, struct error *error)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_disk *disk = &cluster->nodes[i].local->disk;
        struct text tail = {0};
        char status[64];
        if (disk->server && poll(&(struct pollfd){.fd = disk->socket}, 1, 0) == 1)
            call_server(disk, NULL, &(struct disk_response){0});
        if (!disk->has_failed)
            continue;
        cluster_append_log_tail(cluster, text_get(&disk->log_path), &tail);
        error_set(error, -EIO, "sever-disk, which serves the disk of %s, failed: %s%s",
                  cluster_node_name(cluster, i),
                  process_describe_status(disk->status, status, sizeof(status)), text_get(&tail));
        text_free(&tail);
        return -EIO;
    }
    return 0;
}

[[nodiscard]]
static int inject(struct real_cluster *cluster, size_t i, const struct disk_fault *fault,
                  struct disk_response *response, struct error *error)
{
    struct disk_request request = {.command = DISK_INJECT,
                                   .fault = *fault,
                                   .mark = damage_mark(disk_of(cluster, i)->damage_count)};
    if (!call_server(disk_of(cluster, i), &request, response) &&
        cluster_check_disks(cluster, error))
        return -EIO;
    if (response->code == 0 && disk_of(cluster, i)->server)
        return 0;
    return error_set(error, -EIO, "%s could not be applied to the disk of %s: %s",
                     disk_fault_name(fault->kind), cluster_node_name(cluster, i),
                     strerror(response->code ? -response->code : ENOTCONN));
}

/* ---- directories of the user ----------------------------------------------------------------- */

static bool has_users_files(const struct cluster_disk *disk)
{
    return disk->directory && !private_view_covers(disk->directory);
}

static void warn_of_directory(const struct real_cluster *cluster, size_t i, const char *message)
{
    struct text line = {0};
    text_append(&line, "warning: %s, the data directory of %s: %s",
                cluster->nodes[i].local->disk.directory, cluster_node_name(cluster, i), message);
    if (cluster->notify)
        cluster->notify(cluster->context, line.data);
    text_free(&line);
}

/* The server logs nothing but conflicts, recoveries and failures. */
static void show_log(const struct real_cluster *cluster, size_t i)
{
    struct cluster_disk *disk = &cluster->nodes[i].local->disk;
    struct text lines = {0};
    char own[PATH_MAX];
    if (!disk->directory || !disk->log_path.length)
        return;
    int log = log_file_open(cluster_own_path(cluster, disk->log_path.data, own));
    if (log >= 0)
        log_file_read_new(log, &disk->shown_bytes, &lines);
    for (char *rest = lines.data; rest && *rest;)
        warn_of_directory(cluster, i, strsep(&rest, "\n"));
    kernel_close(&log);
    text_free(&lines);
}

static void warn_if_present(const struct real_cluster *cluster, size_t i, const char *name,
                            const char *message)
{
    const struct cluster_disk *disk = &cluster->nodes[i].local->disk;
    struct text path = {0};
    if (!has_users_files(disk))
        return;
    text_append(&path, "%s/%s", disk->directory, name);
    if (access(path.data, F_OK) == 0)
        warn_of_directory(cluster, i, message);
    text_free(&path);
}

/* ---- mounting -------------------------------------------------------------------------------- */

static const char *directory_of(const struct cluster_node *node)
{
    return node->local->disk.directory ?: node->directory;
}

[[nodiscard]]
static int await_child(pid_t child)
{
    int status = 0;
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
        return -errno;
    return WIFEXITED(status) ? -WEXITSTATUS(status) : -EINTR;
}

/* A child replaces the previous mount. It also tries the filter that every process will need. */
[[nodiscard]]
static int mount_in_node(const struct cluster_node *node, int device, bool again)
{
    pid_t child = fork();
    if (child == 0) {
        int code = chdir("/") < 0 ? -errno : lab_entry_enter(node->init_pid, NULL);
        if (code == 0 && again)
            umount2(directory_of(node), MNT_DETACH);
        code = code ? code : lab_disk_mount(device, directory_of(node));
        code = code ? code : clock_filter_install(CLOCK_FILTER_SYNC);
        _exit(code < 0 ? -code : 0);
    }
    return await_child(child);
}

[[nodiscard]]
static int mount_exclusions(const struct cluster_node *node, struct error *error)
{
    const struct cluster_disk *disk = &node->local->disk;
    if (!disk->exclusions.count)
        return 0;
    pid_t child = fork();
    if (child == 0) {
        int code = chdir("/") < 0 ? -errno : lab_entry_enter(node->init_pid, NULL);
        _exit(-(code ?: disk_exclusions_mount(&disk->exclusions, disk->covered, disk->directory)));
    }
    int code = await_child(child);
    if (code < 0)
        error_set_at(error, code, disk->directory,
                     "the entries that its disk leaves out cannot be mounted (%s): name a "
                     "directory that has only the servers' data",
                     strerror(-code));
    return code;
}

/* The caller frees the words. */
static char **make_server_arguments(const struct disk_options *options,
                                    const struct local_node *node, const char *program)
{
    char **words = NULL, memory[24];
    snprintf(memory, sizeof(memory), "%llu", (unsigned long long)options->memory_bytes);
    const char *const fixed[] = {program, options->strict_names ? "posix" : "ext4", memory,
                                 node->image ? "layered" : NULL,
                                 has_users_files(&node->disk) ? "journaled" : NULL};
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        if (fixed[i])
            placeholders_add_word(&words, memory_copy_text(fixed[i]));
    for (size_t i = 0; i < node->disk.exclusions.count; i++)
        placeholders_add_word(&words, memory_copy_text(node->disk.exclusions.items[i]));
    return words;
}

[[nodiscard]]
static int start_server(struct real_cluster *cluster, struct cluster_node *node,
                        const char *program, int device)
{
    char own[PATH_MAX];
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    int log = log_file_open(cluster_own_path(cluster, text_get(&node->local->disk.log_path), own));
    char **arguments =
        make_server_arguments(&cluster->experiment->cluster.disk, node->local, program);
    cluster_own_path(cluster, node->directory, own);
    pid_t pid = log < 0 ? -1 : fork();
    if (pid == 0) {
        if (setsid() > 0 && chdir(node->local->disk.directory ?: own) == 0 &&
            dup2(device, 0) == 0 && dup2(ends[1], 1) == 1 && dup2(log, 2) == 2 &&
            kernel_close_from(3) == 0)
            execv(program, arguments);
        _exit(127);
    }
    int code = pid < 0 ? -errno : 0;
    placeholders_free_words(arguments);
    kernel_close(&log);
    close(ends[1]);
    if (code < 0)
        kernel_close(&ends[0]);
    node->local->disk.socket = ends[0];
    node->local->disk.server = code < 0 ? 0 : pid;
    return code;
}

static void mark_data(struct cluster_disk *disk, struct disk_interval during,
                      struct disk_response *response)
{
    call_server(disk,
                &(struct disk_request){.command = DISK_MARK, .mark = DATA_MARK, .during = during},
                response);
}

int cluster_mount_disk(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct disk_response response = {0};
    bool again = node->local->disk.path.length > 0;
    if (!cluster->experiment->cluster.has_disks)
        return images_mount(cluster, i, error);
    int data = file_tree_open(cluster->directory_fd,
                              node->directory + strlen(cluster->directory) + 1, O_DIRECTORY);
    if (data < 0)
        return error_set_at(error, data, node->directory, "can't have disk faults: %s",
                            file_tree_describe_error(data));
    close(data);
    if (!again) {
        text_append(&node->local->disk.path, "/proc/%d/root%s", (int)node->init_pid,
                    directory_of(node));
        if (node->local->disk.exclusions.count)
            node->local->disk.covered = open(node->local->disk.path.data, O_PATH | O_CLOEXEC);
        text_append(&node->local->disk.log_path, "%s/%s/disk.log", cluster->directory,
                    cluster_node_name(cluster, i));
        warn_if_present(
            cluster, i, DISK_CONFLICTS,
            DISK_CONFLICTS
            " has files from earlier conflicts. Take what you need, and then delete it");
    }
    int device = open(LAB_DISK_DEVICE, O_RDWR | O_CLOEXEC);
    int code = device < 0 ? -errno : mount_in_node(node, device, again);
    if (code < 0)
        error_set(error, code,
                  "power loss and disk faults need FUSE, but %s (%s): " LAB_DISK_ADVICE
                  "; sever doctor tests this" CLUSTER_VIRTUAL_ADVICE,
                  device < 0 ? LAB_DISK_DEVICE " can't be opened" : "it can't be mounted",
                  strerror(-code));
    char *program = code < 0 ? NULL : process_find_program("sever-disk", error);
    if (program && (code = start_server(cluster, node, program, device)) < 0)
        error_set(error, code, "can't start %s: %s", program, strerror(-code));
    code = code || program ? code : -ENOENT;
    kernel_close(&device);
    free(program);
    if (code == 0)
        call_server(&node->local->disk, NULL, &response);
    show_log(cluster, i);
    if (code == 0 && node->local->disk.server)
        code = mount_exclusions(node, error) ?: images_mount(cluster, i, error);
    for (size_t k = 0; code == 0 && k < node->local->disk.data_time_count; k++)
        mark_data(&node->local->disk, node->local->disk.data_times[k], &response);
    return code < 0 ? code : inject(cluster, i, &node->local->disk.fault, &response, error);
}

static void await_server(struct cluster_disk *disk)
{
    if (disk->server && (disk->status = end_server(disk, TIMEOUT_MS)) != 0)
        disk->has_failed = true;
}

void cluster_end_disk(struct real_cluster *cluster, size_t i)
{
    cluster->nodes[i].local->disk.affected_before = cluster_count_disk(cluster, i);
    await_server(&cluster->nodes[i].local->disk);
}

/* Makes all that the node has written durable. */
static void settle(struct cluster_disk *disk)
{
    call_server(disk, &(struct disk_request){.command = DISK_SETTLE}, &(struct disk_response){0});
    disk->settled_ns = wall_now_ns();
}

/* A node with an image has needed its disk for `init` already. */
int cluster_begin_disk(struct real_cluster *cluster, size_t i, struct error *error)
{
    if (cluster->nodes[i].local->disk_owner)
        return 0;
    if (!cluster->nodes[i].local->image)
        return cluster_mount_disk(cluster, i, error);
    settle(&cluster->nodes[i].local->disk);
    return 0;
}

void cluster_free_disks(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_disk *disk = &cluster->nodes[i].local->disk;
        await_server(disk);
        show_log(cluster, i);
        warn_if_present(cluster, i, DISK_STORE,
                        DISK_STORE " has data that is not in place yet. Do not remove it, because "
                                   "the next start recovers it");
        if (disk->path.length && disk->exclusions.count)
            kernel_close(&disk->covered);
        experiment_free_words(&disk->exclusions);
        text_free(&disk->path);
        text_free(&disk->log_path);
        free(disk->directory);
        text_free(&disk->outside);
        text_free(&disk->shared);
        text_free(&disk->stray);
        free(disk->data_times);
    }
}

/* ---- faults ---------------------------------------------------------------------------------- */

void cluster_hurry_disk(void *disk)
{
    call_server(disk, &(struct disk_request){.command = DISK_HURRY}, &(struct disk_response){0});
}

static void end_aim(struct real_cluster *cluster, size_t i)
{
    cluster_aim_disk(cluster, i, &(struct disk_aim){0});
    cluster_hurry_disk(disk_of(cluster, i));
}

int cluster_set_disk(struct real_cluster *cluster, size_t i, const struct disk_fault *fault,
                     struct text *evidence, struct error *error)
{
    struct cluster_disk *disk = disk_of(cluster, i);
    struct disk_response response = {0};
    /* A shared disk changes for its last node, after all have read the old fault's counters. */
    if (sharers_of(cluster, i) & ~node_set_all(i + 1))
        return 0;
    /* A disk that is not mounted yet gets its lasting fault when it is. */
    int code = disk->path.length ? inject(cluster, i, fault, &response, error) : 0;
    if (code < 0)
        return code;
    if (fault->aim.during)
        end_aim(cluster, i);
    disk->had_fault |= fault->kind != DISK_HEALTHY;
    if (disk_fault_lasts(fault->kind)) {
        disk->fault = *fault;
        disk->affected_before = disk->next_eviction_ns = 0;
        page_cache_evict(disk);
        return 0;
    }
    disk->recent_marks |= damage_mark(disk->damage_count++);
    if (!response.effect.damaged)
        return 0;
    text_append(evidence, "%s ", cluster_node_name(cluster, i));
    disk_effect_format(&response.effect, fault->kind, evidence);
    return 1;
}

uint64_t cluster_count_disk(struct real_cluster *cluster, size_t i)
{
    struct disk_response response = {0};
    call_server(disk_of(cluster, i), &(struct disk_request){.command = DISK_COUNT}, &response);
    return disk_of(cluster, i)->affected_before + response.effect.counters.affected;
}

bool cluster_has_read_damage(struct real_cluster *cluster, size_t i, size_t damage)
{
    cluster_count_disk(cluster, i);
    return disk_of(cluster, i)->read_marks & damage_mark(damage);
}

/* A data file remains one if the node modifies it while it starts, for example to cut off a torn
 * record. Other files that it writes in that time, such as a PID file, do not become data. */
static void follow_data_files(struct cluster_disk *disk)
{
    struct disk_response response = {0};
    if (!disk->has_lost_power || disk->serves)
        return;
    mark_data(disk, (struct disk_interval){disk->started_ns, 0}, &response);
    for (size_t i = 0; i < response.modified_count; i++)
        ARRAY_APPEND(disk->data_times, disk->data_time_count,
                     (struct disk_interval){response.modified_ns[i], response.modified_ns[i]});
}

void cluster_note_serving(struct real_cluster *cluster, size_t i, bool serves)
{
    struct cluster_disk *disk = disk_of(cluster, i);
    if (!serves)
        cluster_count_disk(cluster, i); /* This collects the syncs of the previous process. */
    follow_data_files(disk);
    if (disk->serves)
        disk->data_times[disk->data_time_count - 1].last_ns = wall_now_ns();
    if (serves)
        ARRAY_APPEND(disk->data_times, disk->data_time_count,
                     (struct disk_interval){wall_now_ns(), INT64_MAX});
    else
        disk->started_ns = wall_now_ns();
    disk->has_restarted = disk->has_lost_power;
    disk->serves = serves;
    disk->has_served |= serves;
    disk->is_off = false;
    disk->serving_ns = serves ? wall_now_ns() : disk->serving_ns;
    disk->recent_marks = serves ? 0 : disk->recent_marks;
}

void cluster_note_workload(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_disk *disk = disk_of(cluster, i);
        disk->has_lost_power = false;
        /* Entry points and launchers do the work of `init`, and rarely sync what they write. */
        if (cluster->nodes[i].local->image || disk->is_mixed ||
            experiment_has_synced_start(cluster->experiment))
            settle(disk);
        cluster_note_serving(cluster, i, true);
    }
}

/* Finding the processes takes much longer than killing them, so all are found first. The reapers
 * then kill whatever was forked in between. The processes are stopped while their nodes are
 * disconnected, so that they can neither react to that nor use the time to sync. */
static void kill_at_once(struct real_cluster *cluster, node_set nodes, bool loses_power)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        disk_of(cluster, i)->is_aimed &= !node_set_has(nodes, i);
    struct proc_tree tree;
    pid_t *roots = NULL;
    size_t count = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (!node_set_has(nodes, i) || !node->process.running)
            continue;
        /* The search takes time, so later power losses omit it. */
        if (loses_power && !disk_of(cluster, i)->has_lost_power)
            cluster_find_outside_file(
                cluster, i, disk_of(cluster, i)->directory ?: cluster->directory,
                disk_of(cluster, i)->serving_ns, &disk_of(cluster, i)->outside);
        if (node->process.group) {
            process_signal(&node->process, SIGSTOP);
            continue;
        }
        ARRAY_APPEND(roots, count, node->process.reaper);
        ARRAY_APPEND(roots, count, node->init_pid);
        for (size_t k = 0; k < node->sidecar_count; k++)
            ARRAY_APPEND(roots, count,
                         node->sidecars[k].process.running ? node->sidecars[k].process.reaper : 0);
    }
    proc_read_tree(roots, count, &tree);
    for (size_t k = 0; k < tree.count; k++)
        kill(tree.items[k].stat.pid, SIGSTOP);
    uint64_t now_ns = monotonic_now_ns();
    for (size_t i = 0; loses_power && i < cluster->node_count; i++) {
        struct cluster_disk *disk = disk_of(cluster, i);
        if (!node_set_has(nodes, i))
            continue;
        cluster->nodes[i].power_lost_ns = now_ns;
        call_server(disk, &(struct disk_request){.command = DISK_EXPECT_POWER_LOSS},
                    &(struct disk_response){0});
    }
    if (loses_power)
        power_disconnect(cluster, nodes);
    for (size_t k = 0; k < tree.count; k++)
        kill(tree.items[k].stat.pid, SIGKILL);
    proc_tree_free(&tree);
    free(roots);
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (node_set_has(nodes, i) && nodes_local.begin(cluster, i, EXPERIMENT_KILL, NULL) == 0)
            cluster_set_state(&cluster->nodes[i], CLUSTER_DOWN);
    }
}

void cluster_begin_power_off(struct real_cluster *cluster, node_set nodes)
{
    pid_t *supervisors;
    size_t count = data_directories_list_supervisors(cluster, nodes, &supervisors);
    for (size_t i = count; i-- > 0;)
        kill(supervisors[i], SIGSTOP);
    kill_at_once(cluster, nodes, true);
    for (size_t i = 0; i < count; i++)
        kill(supervisors[i], SIGKILL);
    free(supervisors);
}

void cluster_begin_aimed_kill(struct real_cluster *cluster, node_set nodes)
{
    kill_at_once(cluster, nodes, false);
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(nodes, i))
            call_server(disk_of(cluster, i), &(struct disk_request){.command = DISK_ABANDON},
                        &(struct disk_response){0});
}

void cluster_aim_disk(struct real_cluster *cluster, size_t i, const struct disk_aim *aim)
{
    disk_of(cluster, i)->is_aimed = aim->during != DISK_NO_OPERATION;
    call_server(disk_of(cluster, i), &(struct disk_request){.command = DISK_AIM, .fault.aim = *aim},
                &(struct disk_response){0});
}

static struct disk_usage read_usage(struct cluster_disk *disk)
{
    struct disk_response response = {0};
    call_server(disk, &(struct disk_request){.command = DISK_COUNT}, &response);
    return response.usage;
}

struct disk_progress cluster_poll_aim(struct real_cluster *cluster, size_t i)
{
    return read_usage(disk_of(cluster, i)).progress;
}

uint64_t cluster_disk_idle_ns(struct real_cluster *cluster, size_t i, enum disk_fault_kind kind)
{
    struct cluster_disk *disk = disk_of(cluster, i);
    int64_t exposed_ns = read_usage(disk).exposed_ns[kind];
    return exposed_ns > disk->serving_ns ? (uint64_t)(wall_now_ns() - exposed_ns) : UINT64_MAX;
}

#define DATA_WAIT_S 30
#define DATA_USE_NS (500 * NS_PER_MS) /* The clients get results that depend on the write. */

static bool has_waited_in_vain(const struct cluster_disk *disk)
{
    return disk->awaited_ns && !disk->arrived_ns &&
           monotonic_now_ns() >= disk->awaited_ns + DATA_WAIT_S * NS_PER_S;
}

/* Some servers write rarely, for example to reserve a block of ids. One that has not even written
 * while it started keeps its data elsewhere, so nothing waits for it. */
bool cluster_awaits_data(struct real_cluster *cluster, node_set nodes)
{
    bool has_files = false, has_data = false;
    for (node_set left = nodes; left; left &= left - 1) {
        struct cluster_disk *disk = disk_of(cluster, node_set_first(left));
        if (!disk->settled_ns || disk->has_lost_power)
            return false;
        struct disk_usage usage = read_usage(disk);
        has_data |= usage.exposed_ns[DISK_WRITE_ERROR] > disk->settled_ns ||
                    usage.exposed_ns[DISK_FULL] > disk->settled_ns;
        has_files |= disk->was_written;
    }
    struct cluster_disk *first = has_files ? disk_of(cluster, node_set_first(nodes)) : NULL;
    if (!first || (has_data && !first->awaited_ns))
        return false;
    uint64_t now_ns = monotonic_now_ns();
    first->awaited_ns = first->awaited_ns ?: now_ns;
    if (!has_data)
        return !has_waited_in_vain(first);
    first->arrived_ns = first->arrived_ns ?: now_ns;
    return now_ns <
           first->arrived_ns + min_uint64(first->arrived_ns - first->awaited_ns, DATA_USE_NS);
}

/* Without a workload, the nodes may have no data, and silencing them is the whole effect. */
static bool needs_data(const struct experiment *experiment)
{
    return !experiment->duration_ns || experiment->cluster.localhost ||
           experiment_workload_has_clients(&experiment->workload) ||
           workload_type_of(experiment->workload.kind)->runs_command;
}

/* One node that has written nothing may have been idle. If none has, the disks are not in use.
 * A node with an image has no other place for its files. */
static void note_power_off(struct real_cluster *cluster, const struct cluster_node *node,
                           const struct disk_effect *effect, struct cluster_outcome *outcome)
{
    struct cluster_disk *disk = cluster_disk_of(node);
    bool unused = !node->local->image && !disk->was_written && needs_data(cluster->experiment);
    bool all_are_off = true;
    disk->is_off = disk->has_lost_power = true;
    disk->read_marks |=
        /* The next server cannot track the damaged files, so treat them as read. */
        disk->recent_marks;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (unused)
            cluster_count_disk(cluster, i);
        unused &= !disk_of(cluster, i)->was_written;
        all_are_off &=
            disk_of(cluster, i)->is_off || node_set_has(cluster->experiment->cluster.unqueried, i);
    }
    cluster->local->blackout_ns = all_are_off ? outcome->effect_ns : cluster->local->blackout_ns;
    outcome->failed = unused || effect->missed || disk->shared.length;
    outcome->is_stateless =
        unused && !effect->missed && !disk->shared.length && !disk->outside.length;
    disk_effect_format(effect, DISK_POWER_OFF, &outcome->evidence);
    const char *directory = disk->directory ?: "{dir}";
    if (has_waited_in_vain(disk))
        text_append(&outcome->evidence, "; nothing was written while it waited for %d s",
                    DATA_WAIT_S);
    if (disk->outside.length)
        text_append(&outcome->evidence, "; %s is outside %s and can lose nothing",
                    text_get(&disk->outside), directory);
    if (disk->shared.length)
        text_append(&outcome->evidence, "; %s" SHARED_ADVICE, disk->shared.data);
    else if (unused && !effect->missed)
        text_append(&outcome->evidence, " (the node must keep its data in %s)", directory);
}

static bool doubt_shared_volumes(const struct real_cluster *cluster, struct text *doubt)
{
    for (size_t i = 0; i < cluster->node_count && !doubt->length; i++) {
        struct cluster_disk *disk = disk_of(cluster, i);
        if (disk->had_fault)
            images_find_shared_write(&cluster->nodes[i], disk->settled_ns, &disk->shared);
        if (disk->had_fault || cluster->nodes[i].power_lost_ns)
            images_find_borrowed_write(cluster, i, disk->settled_ns, &disk->shared);
        if (disk->shared.length)
            text_append(doubt, "on %s, %s" SHARED_ADVICE, cluster_node_name(cluster, i),
                        disk->shared.data);
    }
    return doubt->length > 0;
}

/* A node that reads nothing back may have been idle, or may get its data from the others. That is
 * impossible only if all of them were without power at once. */
bool cluster_doubt_power_losses(struct real_cluster *cluster, uint64_t written_ns,
                                struct text *doubt)
{
    bool has_restarted = false, has_synced = false, needs_directory = false, has_waited = false;
    const char *outside = NULL, *directory = "{dir}";
    if (!cluster->local)
        return false;
    if (doubt_shared_volumes(cluster, doubt))
        return true;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_disk *disk = disk_of(cluster, i);
        if (node_set_has(cluster->experiment->cluster.unqueried, i))
            continue; /* The files of a witness say nothing about the workload's data. */
        cluster_count_disk(cluster, i);
        if (disk->read_marks & DATA_MARK)
            return false;
        has_restarted |= disk->has_restarted;
        needs_directory |= disk->has_restarted && !cluster->nodes[i].local->image;
        if (disk->has_restarted && disk->directory)
            directory = disk->directory;
        has_synced |= disk->has_synced;
        has_waited |= has_waited_in_vain(disk);
        outside = disk->outside.length ? text_get(&disk->outside) : outside;
    }
    if (!has_restarted)
        return false;
    text_append(doubt, "no node that lost power read back a file that it had written ");
    if (needs_directory)
        text_append(doubt, "under %s during the workload: keep the data in %s", directory,
                    directory);
    else
        text_append(doubt, "during the workload: keep the data in files");
    if (outside)
        text_append(doubt, " (%s is elsewhere)", outside);
    text_append(doubt, ", and cut the power after some writes");
    if (has_waited)
        text_append(doubt, ". Sever has waited for one until its limit of %d s", DATA_WAIT_S);
    return cluster->local->blackout_ns > written_ns || (outside && !has_synced);
}

/* The server ends once it has sent the trace of a power loss. */
static void await_trace(struct cluster_disk *disk, struct disk_trace *trace)
{
    struct pollfd wait = {.fd = disk->socket, .events = POLLIN};
    trace->count = trace->omitted = 0;
    if (TEMP_FAILURE_RETRY(poll(&wait, 1, TIMEOUT_MS)) == 1)
        recv(disk->socket, trace, sizeof(*trace), 0);
    await_server(disk);
}

/* The exits of the other nodes are examined when their own power loss is completed. */
[[nodiscard]]
static int await_sharers(struct real_cluster *cluster, size_t node, struct error *error)
{
    node_set others = sharers_of(cluster, node) & ~node_set_of(node);
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(others, i))
            process_kill(&cluster->nodes[i].process);
    return nodes_local.complete(cluster, node, EXPERIMENT_KILL, error);
}

/* An exiting process hands over the pages that it changed through a mapping, so that they count as
 * lost. The disk therefore loses power last, unless the wait would complete a held operation. */
int cluster_complete_power_off(struct real_cluster *cluster, size_t i,
                               const struct disk_fault *fault, struct cluster_outcome *outcome,
                               struct error *error)
{
    struct cluster_disk *disk = disk_of(cluster, i);
    struct disk_response response = {0};
    struct disk_fault own = *fault;
    struct disk_trace trace;
    const struct cluster_node *sharer = cluster->nodes[i].local->disk_owner;
    size_t owner = sharer ? (size_t)(sharer - cluster->nodes) : i;
    outcome->effect_ns = cluster->nodes[i].power_lost_ns;
    /* Only the kill is left after -ECHILD, and for the later nodes of a shared disk. */
    if (disk->applied_loss_ns == cluster->nodes[i].power_lost_ns) {
        if (sharer)
            text_append(&outcome->evidence, "%s shares the disk of %s",
                        cluster_node_name(cluster, i), cluster_node_name(cluster, owner));
        return nodes_local.complete(cluster, i, EXPERIMENT_KILL, error);
    }
    bool disk_first = disk->fault.kind == DISK_SLOW_FSYNC ||
                      (fault->aim.during && cluster_poll_aim(cluster, i).has_stopped);
    if (fault->aim.during && !disk_first)
        end_aim(cluster, i); /* The disk must not stop while the processes exit. */
    own.seed += i;
    int code = disk_first ? 0 : await_sharers(cluster, i, error);
    follow_data_files(disk);
    struct traced_loss loss = {.node = cluster_node_name(cluster, i),
                               .time_ns = cluster->nodes[i].power_lost_ns,
                               .before_ns = monotonic_now_ns(),
                               .had_served = disk->has_served,
                               .effect = &response.effect,
                               .trace = &trace};
    read_usage(disk); /* `sever debug` needs a system call at which it can stop before the loss. */
    if (code < 0 || (code = inject(cluster, i, &own, &response, error)) < 0)
        return code;
    await_trace(disk, &trace);
    disk->has_served = false;
    disk->applied_loss_ns = cluster->nodes[i].power_lost_ns;
    disk->affected_before += response.effect.counters.affected;
    text_append(&outcome->evidence, "%s ", cluster_node_name(cluster, i));
    images_find_shared_write(&cluster->nodes[i], disk->settled_ns, &disk->shared);
    note_power_off(cluster, &cluster->nodes[i], &response.effect, outcome);
    /* A node that has just exited by itself needs its disk back too. */
    int kill_code = disk_first ? await_sharers(cluster, i, error) : 0;
    code = power_reset(cluster, i, error);
    code = code < 0 ? code : cluster_check_disks(cluster, error);
    code = code < 0 ? code : cluster_mount_disk(cluster, owner, error);
    loss.after_ns = monotonic_now_ns();
    code = code < 0 ? code : traced_loss_append(&loss, cluster->directory_fd, error);
    call_server(disk,
                &(struct disk_request){.command = DISK_INHERIT, .syncs = response.usage.syncs},
                &response);
    return code < 0 ? code : kill_code;
}

/* The node's disk would write its files back later, so it ends first and is mounted again. */
int cluster_wipe(struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *directory = cluster->nodes[node].directory;
    cluster_end_disk(cluster, node);
    int code = file_tree_empty(cluster->directory_fd, directory + strlen(cluster->directory) + 1);
    if (code < 0)
        return error_set_at(error, code, directory, "can't be emptied: %s",
                            file_tree_describe_error(code));
    return cluster_mount_disk(cluster, node, error);
}
