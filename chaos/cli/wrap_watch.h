/* Supervises the nodes of `sever wrap` while the user injects faults by hand. */
#ifndef SEVER_CHAOS_CLI_WRAP_WATCH_H
#define SEVER_CHAOS_CLI_WRAP_WATCH_H

#include "chaos/cli/wrap_disks.h"
#include "chaos/cluster/cluster.h"
#include "chaos/report/report.h"

/* Reports every node's process to severd, for `severctl lab status`. */
int wrap_report_processes(struct real_cluster *cluster, struct error *error);
/* Prints and reports exits, and restarts nodes on request. Returns when abort_fd is readable, when
 * severd has ended, or when the last node exits while no partition is active. If `section` is not
 * NULL and has a `leader` line, it also reports which nodes claim to be the leader. */
enum verdict_outcome wrap_watch(struct real_cluster *cluster,
                                const struct experiment_cluster *section, struct wrap_disks *disks,
                                int abort_fd);
/* Asks the nodes to exit. Waits until they have, until 10 s have passed, or for another signal. */
void wrap_stop_nodes(struct real_cluster *cluster);

#endif
