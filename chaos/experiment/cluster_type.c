/* Follow these steps to add a kind of cluster.
 *
 * General code reads a kind's capabilities from its `struct cluster_type`, and acts through its
 * `struct cluster_backend`. `make lint` rejects a comparison with a kind. If general code needs to
 * know more, add a property or an operation. The differences between real and simulated clusters
 * are properties too, in chaos/experiment/cluster_mode.h.
 *
 * 1. Append the name to the list in chaos/experiment/cluster_type.h, and describe the kind in
 *    cluster_type.c. The build then fails until step 2 is done.
 * 2. Define `backend_NAME` below `chaos/cluster`. backend.h explains each operation, and
 *    local/lab.c is a complete example. Keep the kind's own data in `cluster->state`. Use
 *    `nodes_local` if Sever starts the processes, and otherwise implement nodes.h.
 * 3. In chaos/experiment/cluster.c, add the name to the message about an unknown network, and read
 *    any new keys.
 * 4. Describe the kind in chaos/doc/NETWORKS.md and in chaos/experiment/experiment.schema.json. Add
 *    a row to tests/unit/chaos/cluster/test_kinds.c, and run `make check ONLY='cluster/test_kinds
 *    unit/chaos/experiment'`. */
#include "chaos/experiment/cluster_type.h"

static const struct cluster_type routes = {
    .network = "routes",
    .key = "cluster.network",
    .relays_streams = true,
    .address_refusal = "routes have fixed addresses and no host names, so use 'network: lab'",
};

static const struct cluster_type lab = {
    .network = "lab",
    .key = "cluster.network",
    .creates_namespaces = true,
};

static const struct cluster_type adopt = {
    .network = "adopt",
    .key = "cluster.adopt",
    .targets_key = "adopt",
    .adopts_nodes = true,
    .cpu_refusal =
        "an adopted node would stay stopped if sever were killed, so let sever start the cluster",
    .address_refusal =
        "sever does not assign the addresses of adopted nodes, so let it start the cluster",
    .sim_refusal = "sever sim can't simulate adopted nodes: use sever run",
    .wrap_refusal = "this experiment adopts a cluster that is already running, so there is "
                    "nothing to start. To inject faults by hand, start severd and run "
                    "'severctl adopt' with the same containers",
};

static const struct cluster_type kubernetes = {
    .network = "adopt",
    .key = "cluster.kubernetes",
    .targets_key = "pods",
    .adopts_nodes = true,
    .runs_in_pod = true,
    .replaces_pods = true,
    .restarts_slowly = true, /* The kubelet doubles its delay with each restart. */
    .cpu_refusal = "sever can't signal a pod ten times a second, so lower its CPU limit instead",
    .address_refusal =
        "Kubernetes assigns the addresses, so replace the pod with the step 'delete'",
    .sim_refusal = "sever sim can't simulate pods: use sever run",
    .wrap_refusal = "this experiment tests pods that are already running: to inject faults "
                    "by hand, use 'severctl --kube'",
    .hold_refusal =
        "the pods keep running anyway: to repeat a fault by hand, use 'severctl --kube'",
};

static const struct cluster_type localhost = {
    .network = "localhost",
    .key = "cluster.network",
    .creates_namespaces = true,
    .runs_in_project = true,
    .address_refusal = "the servers on localhost share one address, so use 'network: lab'",
    .sim_refusal = "sever sim can't simulate a cluster on localhost: use sever run",
};

const struct cluster_type *cluster_type_of(enum experiment_network kind)
{
#define ENTRY(NAME, name) &(name),
    static const struct cluster_type *const types[] = {CLUSTER_TYPE_LIST(ENTRY)};
#undef ENTRY
    return types[kind];
}
