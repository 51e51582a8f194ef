/* Creates and frees the state of the nodes that Sever starts, and lists their operations. */
#include <limits.h>
#include <stdlib.h>

#include "chaos/cluster/local/cpu.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/images.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/members.h"
#include "chaos/cluster/local/name_server.h"
#include "chaos/cluster/local/new_address.h"
#include "chaos/cluster/local/node_accesses.h"
#include "chaos/cluster/local/one_process.h"
#include "chaos/cluster/local/page_cache.h"
#include "chaos/cluster/local/power.h"
#include "chaos/cluster/local/stop.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "proxy/clock/clock_program.h"

static void create_all(struct real_cluster *cluster)
{
    cluster->local = memory_allocate_zeroed(1, sizeof(*cluster->local));
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) /* Adoption can change node_count. */
        cluster->nodes[i].local = memory_allocate_zeroed(1, sizeof(struct local_node));
}

static void free_all(struct real_cluster *cluster)
{
    members_free(cluster);
    name_server_stop(cluster);
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        health_free(&node->health);
        (void)cpu_set_share(cluster, i, 0, NULL);
        new_address_free(node);
        process_kill(&node->process);
        cluster_launch_free(node);
        power_free(node->local->power);
        placeholders_free_words(node->arguments);
        placeholders_free_words(node->environment);
        free(node->local->clock.page);
        access_source_free(&node->local->accesses);
    }
    cluster_free_disks(cluster);
    images_free(cluster);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        free(cluster->nodes[i].local);
        cluster->nodes[i].local = NULL;
    }
    for (size_t i = 0; i < cluster->local->shared_count; i++)
        free(cluster->local->shared_paths[i]);
    free(cluster->local->shared_paths);
    access_log_watch(&cluster->local->accesses, false);
    free(cluster->local);
    cluster->local = NULL;
}

static void replace_command(struct cluster_node *node, char **arguments)
{
    placeholders_free_words(node->arguments);
    images_add_entrypoint(node, &arguments);
    node->arguments = arguments;
    struct clock_program program = clock_program_inspect_path(arguments[0]);
    node->local->clock.insist = node->local->clock.page && (program.is_static || program.is_go);
}

[[nodiscard]]
static int start_health_check(const struct real_cluster *cluster, struct cluster_node *node,
                              struct process *process, struct error *error)
{
    char own[PATH_MAX];
    struct process_setup setup =
        cluster_setup_in_node(cluster, node, node->health.arguments, node->health.log_path, own);
    setup.shares_node = true;
    setup.clock = (struct process_clock){0}; /* Each tracer would leave a zombie. */
    setup.disk = (struct process_disk){0}; /* Only the main thread may talk to the disk's server. */
    return process_start(&setup, process, error);
}

[[nodiscard]]
static int advance_membership(struct real_cluster *cluster, struct error *error)
{
    int code = cluster->members ? members_advance(cluster, error) : 0;
    return code < 0 ? code : standby_advance(cluster, error);
}

static void renew_faults(struct real_cluster *cluster)
{
    node_accesses_update(cluster);
    for (size_t i = 0; i < cluster->node_count; i++) {
        cpu_follow_processes(cluster, i);
        if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
            page_cache_evict(&cluster->nodes[i].local->disk);
    }
}

/* The starts so far are over, unless faults have accompanied them. */
static void note_workload(struct real_cluster *cluster)
{
    for (size_t i = 0; !cluster->experiment->startup_ns && i < cluster->node_count; i++)
        cluster->nodes[i].local->late_start_ns = 0;
    cluster_note_workload(cluster);
}

static struct cluster_membership get_membership(const struct real_cluster *cluster)
{
    const struct members_view *view = members_get_view(cluster);
    return (struct cluster_membership){.voters = view->listed,
                                       .commit_index = view->version,
                                       .uncertain = view->uncertain,
                                       .joining = standby_find_joining(cluster, view->listed)};
}

const struct owned_nodes owned_nodes_local = {
    .create = create_all,
    .destroy = free_all,
    .start = cluster_start_in_order,
    .end = cluster_kill_nodes,
    .launch = cluster_launch_in_node,
    .start_health_check = start_health_check,
    .replace_command = replace_command,
    .has_exited = local_node_has_exited,
    .halt = cluster_halt_nodes,
    .begin_stop = cluster_begin_stop,
    .confirm_stop = cluster_confirm_stop,
    .signal_process = cluster_signal_process,
    .reads_clock = cluster_reads_clock,
    .update_names = name_server_update,
    .change_address = new_address_assign,
    .set_cpu = cpu_set_share,
    .measure_cpu = cpu_measure,
    .release_cpu = cpu_release,
    .renew_faults = renew_faults,
    .check_disks = cluster_check_disks,
    .note_serving = cluster_note_serving,
    .note_workload = note_workload,
    .set_disk = cluster_set_disk,
    .count_disk = cluster_count_disk,
    .has_read_damage = cluster_has_read_damage,
    .aim_disk = cluster_aim_disk,
    .poll_aim = cluster_poll_aim,
    .disk_idle_ns = cluster_disk_idle_ns,
    .awaits_data = cluster_awaits_data,
    .list_channels = cluster_list_channels,
    .watch_channels = node_accesses_watch,
    .begin_aimed_kill = cluster_begin_aimed_kill,
    .begin_power_off = cluster_begin_power_off,
    .complete_power_off = cluster_complete_power_off,
    .wipe = cluster_wipe,
    .advance_membership = advance_membership,
    .absorbs_exit = standby_absorbs_exit,
    .get_membership = get_membership,
    .send_request = members_send_request,
    .poll_request = members_poll_request,
};
