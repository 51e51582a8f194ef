/* What a real cluster provides for the loads that are not Sever's own clients: the workload's
 * command and the probes. Only the thread that created the cluster may call these functions. */
#ifndef SEVER_CHAOS_CLUSTER_LOAD_H
#define SEVER_CHAOS_CLUSTER_LOAD_H

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/rules.h"
#include "chaos/driver/threads.h"

#define CLUSTER_LOAD_LOG "command.log"

/* Sets the driver and the programs that send the probe with this index. */
void cluster_set_up_probe(const struct real_cluster *cluster, size_t probe,
                          struct driver_setup *setup);
const struct driver *cluster_choose_probe_driver(const struct experiment_probe *probe);
struct programs *cluster_invariant_programs(const struct real_cluster *cluster);
/* From now on, the replies to a shell probe are compared with those that it has got so far. */
void cluster_end_probe_rehearsal(struct real_cluster *cluster);
/* Warns of the HTTP errors that may have counted as successes of this probe since then. */
void cluster_warn_of_probe(const struct real_cluster *cluster, size_t probe, struct text *warnings);

/* Starts the workload's command. Its output goes to CLUSTER_LOAD_LOG in the run's directory. */
[[nodiscard]]
int cluster_start_load(struct real_cluster *cluster, struct error *error);
/* Returns whether the command is still running. */
bool cluster_poll_load(struct real_cluster *cluster);
/* Kills what is left of the command, and returns its wait status. */
int cluster_end_load(struct real_cluster *cluster);
/* Returns a number that grows when the command sends, or tries to send, anything to a node.
 * `by_node` receives each node's share of it. */
uint64_t cluster_count_load_traffic(struct real_cluster *cluster, uint64_t *by_node);
/* Returns a number that rises with the command's connection attempts, and with the data that it
 * sends or is sent. */
uint64_t cluster_count_significant_load(struct real_cluster *cluster);
/* Returns the same for all other clients together, which include the probes. */
uint64_t cluster_count_probe_traffic(struct real_cluster *cluster);
/* Counts the packets that the clients of a lab have sent to the cluster, and to the host. */
struct client_packets {
    uint64_t inside, outside;
};
struct client_packets cluster_count_client_packets(struct real_cluster *cluster);
/* Returns whether a node of a lab listens on a Unix socket that has a path. */
bool cluster_has_unix_server(const struct real_cluster *cluster);

/* Returns whether closed ports have refused the command, and no server has ever answered it. */
bool cluster_load_was_only_refused(struct real_cluster *cluster);

/* Fills one entry for each node with the traffic between it and the command's client. */
void cluster_read_load_totals(struct real_cluster *cluster, struct rules_totals *totals);

#endif
