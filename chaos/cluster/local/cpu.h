/* Slows the processes of nodes with chaos/process/throttle.h. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_CPU_H
#define SEVER_CHAOS_CLUSTER_LOCAL_CPU_H

#include "chaos/cluster/cluster.h"

struct cluster_node;

/* These implement set_cpu and measure_cpu of chaos/nemesis/cluster.h. */
[[nodiscard]]
int cpu_set_share(struct real_cluster *cluster, size_t node, uint32_t share_ppb,
                  struct error *error);
bool cpu_measure(struct real_cluster *cluster, size_t node, struct text *evidence);
/* Slows the new processes of a slow node that is running, if it is time to look for them. */
void cpu_follow_processes(struct real_cluster *cluster, size_t node);
/* Leaves the nodes alone until the next cpu_follow_processes. Call it before signalling them. */
void cpu_release(struct real_cluster *cluster, node_set nodes);

/* Looks for interrupted system calls in a paused node that is about to be resumed. */
void cpu_note_resume(struct cluster_node *node);
/* Adds a remark to the description of an exit if `cpu` or `pause` has just interrupted a call. */
void cpu_explain_exit(const struct cluster_node *node, struct text *out);

#endif
