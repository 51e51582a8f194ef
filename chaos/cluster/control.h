/* The implementation of the nemesis's cluster interface (chaos/nemesis/cluster.h) for real nodes.
 * It changes the network and the clocks through severd, and signals the nodes' processes. */
#ifndef SEVER_CHAOS_CLUSTER_CONTROL_H
#define SEVER_CHAOS_CLUSTER_CONTROL_H

#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/cluster.h"
#include "chaos/cluster/starvation.h"
#include "chaos/cluster/status_client.h"
#include "chaos/nemesis/record.h"

/* This is the context of the interface. Initialize it with zeros. */
struct cluster_control {
    struct real_cluster *cluster;
    struct nemesis_log logs[EXPERIMENT_NODES_MAX]; /* They outlive the cluster, for the report. */
    struct nemesis_log sidecar_logs[EXPERIMENT_NODES_MAX][EXPERIMENT_FILES_MAX];
    struct log_reader *readers[EXPERIMENT_NODES_MAX]; /* They exist only for triggers. */
    size_t partition_count, fault_count;              /* the numbers of active rules */
    bool was_faulty; /* A rule was active at some time since cluster_check_interception. */
    uint64_t next_interception_ns, next_bypass_ns, next_logs_ns;
    struct bypasses bypasses;
    struct starvation_times scheduled[EXPERIMENT_NODES_MAX];
    struct status_client status_clients[EXPERIMENT_NODES_MAX];
    bool wakes_for_steps; /* A message from severd ends a wait. */
    node_set leaders;     /* These nodes claimed to lead when they were last asked. */
    bool has_virtual_time;
};

struct nemesis_cluster cluster_control_open(struct cluster_control *control,
                                            struct real_cluster *cluster);
/* Call this when the workload begins, if the interface was opened while the cluster started. */
void cluster_control_end_startup(struct cluster_control *control);
/* Forgets when the logs have grown so far. */
void cluster_control_forget_logs(struct cluster_control *control);
void cluster_control_free(struct cluster_control *control);

#endif
