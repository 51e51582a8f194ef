/* The disks of real nodes. Each is a FUSE file system over the node's directory, which only the
 * node's mount namespace has. Only the thread that created the cluster may call these functions. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DISKS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DISKS_H

#include "chaos/cluster/cluster.h"

/* Starts the node's server and mounts it, if the experiment has disks. What the directory holds
 * at this moment is durable. */
[[nodiscard]]
int cluster_mount_disk(struct real_cluster *cluster, size_t node, struct error *error);
/* Makes what `init` has written durable, and leaves the disk mounted for the first start. */
[[nodiscard]]
int cluster_begin_disk(struct real_cluster *cluster, size_t node, struct error *error);
/* Lets the node's server, if it has one, write its files back, and waits until it has ended. */
void cluster_end_disk(struct real_cluster *cluster, size_t node);
/* Deletes everything in the directory of a node that is down. */
[[nodiscard]]
int cluster_wipe(struct real_cluster *cluster, size_t node, struct error *error);
/* Lets all servers write their files back, and waits until they have ended. */
void cluster_free_disks(struct real_cluster *cluster);
/* Fails with -EIO if a server has ended, because nothing that its node does can be trusted then. */
[[nodiscard]]
int cluster_check_disks(struct real_cluster *cluster, struct error *error);
/* Completes the delayed operations of a struct cluster_disk, which may keep a signal from taking
 * effect. */
void cluster_hurry_disk(void *disk);

/* These implement the functions for disks of chaos/nemesis/cluster.h. */
[[nodiscard]]
int cluster_set_disk(struct real_cluster *cluster, size_t node, const struct disk_fault *fault,
                     struct text *evidence, struct error *error);
uint64_t cluster_count_disk(struct real_cluster *cluster, size_t node);
bool cluster_has_read_damage(struct real_cluster *cluster, size_t node, size_t damage);
void cluster_aim_disk(struct real_cluster *cluster, size_t node, const struct disk_aim *aim);
struct disk_progress cluster_poll_aim(struct real_cluster *cluster, size_t node);
uint64_t cluster_disk_idle_ns(struct real_cluster *cluster, size_t node, enum disk_fault_kind kind);
bool cluster_awaits_data(struct real_cluster *cluster, node_set nodes);

/* Notes that a node begins to serve the workload, or else that it is about to be started. */
void cluster_note_serving(struct real_cluster *cluster, size_t node, bool serves);
/* Explains in *doubt why the run's power losses may not have reached the data, and leaves it empty
 * if they have. Returns true if there is evidence that the data is elsewhere. `written_ns` is when
 * the first write was acknowledged, or UINT64_MAX. */
bool cluster_doubt_power_losses(struct real_cluster *cluster, uint64_t written_ns,
                                struct text *doubt);

/* Stops every process of these nodes at the same moment, disconnects them, and sends SIGKILL. */
void cluster_begin_power_off(struct real_cluster *cluster, node_set nodes);
/* Sends SIGKILL to nodes whose disks have an aim. The syncs that wait there never take effect,
 * except those of writes with O_SYNC or O_DSYNC. */
void cluster_begin_aimed_kill(struct real_cluster *cluster, node_set nodes);
/* Waits for the node's processes, discards what they had not synced, and mounts what is left. */
[[nodiscard]]
int cluster_complete_power_off(struct real_cluster *cluster, size_t node,
                               const struct disk_fault *fault, struct cluster_outcome *outcome,
                               struct error *error);

/* Notes that all nodes serve the workload now, and syncs their disks if the run begins that way.
 * Earlier power losses met none of the workload's data. */
void cluster_note_workload(struct real_cluster *cluster);

#endif
