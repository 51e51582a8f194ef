/* Makes nodes of the servers that a cluster on localhost starts. No other cluster may be passed. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DISCOVERY_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DISCOVERY_H

#include "chaos/cluster/cluster.h"

#define CLUSTER_LAUNCHER_LOG "launcher.log"

/* Returns whether the cluster may grow, and has new servers or ports. */
bool discovery_has_news(struct real_cluster *cluster);
/* Adds those to the cluster and its experiment, and replaces the client programs. No other thread
 * may use the cluster meanwhile. */
[[nodiscard]]
int discovery_take(struct real_cluster *cluster, struct error *error);
/* Call this after the start of a cluster that may grow. It takes further servers and ports until no
 * more are likely to come. *opened_ns gets the time at which the last port was opened. */
[[nodiscard]]
int discovery_settle(struct real_cluster *cluster, uint64_t deadline_ns, uint64_t *opened_ns,
                     struct error *error);
/* Lets the launcher restart a node that is down, and returns whether it has. A restart by Sever
 * then adopts the running processes. */
bool discovery_has_returned(struct real_cluster *cluster, size_t node);

/* Returns whether a server has started or exited, and the nodes do not show that yet. */
bool discovery_is_pending(struct real_cluster *cluster);
/* *status gets the launcher's wait status, or 0 if there is none yet. */
bool discovery_launcher_runs(struct real_cluster *cluster, int *status);

/* Takes the number of recorded steps. Each new one keeps the present ports in their nodes. */
void discovery_note_steps(struct real_cluster *cluster, size_t count);
/* Returns why a restart of the node is known to fail, or NULL. */
const char *discovery_refuse_restart(const struct real_cluster *cluster, size_t node);
/* Returns the name of a script of the project that has started only one node, or NULL. The caller
 * frees it. *can_repeat says whether a restart could run that script. */
char *discovery_find_script(const struct real_cluster *cluster, bool *can_repeat);
/* Returns whether the node has its own address in a process that also has other nodes. */
bool discovery_shares_process(const struct real_cluster *cluster, size_t node);
/* Returns why the node cannot have a clock of its own, or NULL. */
const char *discovery_refuse_clock(const struct real_cluster *cluster, size_t node);
/* Fails if a node has not returned because Sever could not repeat its start, which is not a crash.
 * `is_final` says that the nodes have had their time. A wrap gets a notice instead. */
[[nodiscard]]
int discovery_check_restarts(struct real_cluster *cluster, bool is_final, struct error *error);

const char *discovery_command(const struct real_cluster *cluster, size_t node);
/* Writes the node's name, open ports and command into an empty text. Returns false if the node is
 * down or may still be opening its ports. */
bool discovery_describe_node(const struct real_cluster *cluster, size_t node, bool marks_helper,
                             struct text *out);
bool discovery_is_published(const struct real_cluster *cluster, uint16_t port);
/* Adds the absolute paths that the nodes have open for writing to the keys of an object. */
void discovery_list_written(const struct real_cluster *cluster, json_t *paths);
/* Appends the warnings about ports since the last call. */
void discovery_take_notices(struct real_cluster *cluster, struct text *lines);

#endif
