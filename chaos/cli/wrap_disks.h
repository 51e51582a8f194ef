/* Carries out `severctl power-off` and `severctl disk` for `sever wrap`.
 *
 * severd has no part in disks, so severctl connects to a socket beside severd's, which only this
 * user can open. It sends one JSON object, such as {"nodes": ["n1"], "for": "3s", "keys": {"fault":
 * "full"}}, with the keys of a disk step. Without "nodes" it asks for the active faults. The
 * response is {"nodes": {"n1": TEXT}} or {"error": TEXT}. */
#ifndef SEVER_CHAOS_CLI_WRAP_DISKS_H
#define SEVER_CHAOS_CLI_WRAP_DISKS_H

#include "chaos/cluster/cluster.h"

struct wrap_disks {
    int listener; /* This is -1 if the cluster has no disks. */
    struct disk_fault faults[EXPERIMENT_NODES_MAX];
    /* These are the times at which each node's fault ends and at which the node restarts. 0 means
     * that nothing is scheduled. */
    uint64_t ends_ns[EXPERIMENT_NODES_MAX], restarts_ns[EXPERIMENT_NODES_MAX];
};

int wrap_disks_listen(struct wrap_disks *disks, int directory_fd, struct error *error);
void wrap_disks_close(struct wrap_disks *disks, int directory_fd);
/* Answers a request if one is waiting, and ends the faults whose time is over. */
void wrap_disks_serve(struct wrap_disks *disks, struct real_cluster *cluster);

#endif
