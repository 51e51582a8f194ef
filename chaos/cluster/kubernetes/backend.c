/* Connects a run to the hosts of a Kubernetes cluster, and checks that their reports allow a pass.
 *
 * A change succeeds only when every host has reported it, and the run ends with a request for new
 * reports. A dead host or a fail-open interval is therefore noticed before the verdict. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/kubernetes/pods.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/wire/codec.h"

#define LEASE_NS (8 * NS_PER_S)
#define HOST_TIMEOUT_NS (10 * NS_PER_S)

[[nodiscard]]
static int acquire(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error)
{
    (void)error;
    pods_of(cluster)->adopted.on_adoption = setup->on_adoption;
    pods_of(cluster)->adopted.rename = pods_name_nodes;
    pods_of(cluster)->complete = json_object();
    pods_of(cluster)->namespace = setup->namespace;
    return 0;
}

[[nodiscard]]
static int connect_gateway(struct real_cluster *cluster, const struct cluster_setup *setup,
                           struct error *error)
{
    /* A deleted pod is meant to end, so its exit status matters only to "no node crashes". */
    bool forbids_crashes = expectation_any_demands(cluster->experiment, DEMAND_SURVIVAL);
    const struct gateway_options options = {.namespace = setup->namespace,
                                            .name = setup->ruleset,
                                            .lease_ns = LEASE_NS,
                                            .timeout_ns = HOST_TIMEOUT_NS,
                                            .awaits_former_hosts = true,
                                            .records_shutdowns = forbids_crashes,
                                            .trusts_groups = true};
    int code = gateway_start(&options, &pods_of(cluster)->gateway, error);
    if (code == 0)
        code = wire_client_create(gateway_url(pods_of(cluster)->gateway), "sever", &cluster->client,
                                  error);
    if (code == 0)
        wire_client_set_timeout(cluster->client, CONTROL_TIMEOUT_NS);
    return code;
}

[[nodiscard]]
static int build(struct real_cluster *cluster, struct error *error)
{
    int code = adopted_take_nodes(cluster, error);
    const struct ruleset_ports *ports = &cluster->experiment->cluster.kubernetes.host_ports;
    if (code == 0 && ports->count)
        code =
            gateway_set(pods_of(cluster)->gateway, "host_ports", wire_encode_ports(ports), error);
    return code;
}

static void release(struct real_cluster *cluster)
{
    gateway_stop(pods_of(cluster)->gateway);
    kube_client_destroy(pods_of(cluster)->api);
    json_decref(pods_of(cluster)->complete);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        json_decref(pods_of(cluster)->nodes[i].ended);
    adopted_release(cluster);
}

[[nodiscard]]
static int refresh(struct real_cluster *cluster, struct error *error)
{
    return gateway_refresh(pods_of(cluster)->gateway, error);
}

/* A pod may be replaced while a step keeps it down. Its restart then finds the new one. */
[[nodiscard]]
static int check_pod(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *name = adopted_name(cluster, node), *host = adopted_text(cluster, node, "host");
    const char *problem =
        kube_text(kube_named(kube_at(adopted_of(cluster)->status, "hosts"), host), "problem");
    if (adopted_of(cluster)->nodes[node].is_changing || pods_awaits_successor(cluster, node) ||
        node_set_has(pods_of(cluster)->killed.sent, node))
        return 0;
    if (pods_is_replaced(cluster, node))
        return error_set(error, -EREMOTE,
                         "pod %s was deleted or replaced, but not by a step of the timeline: run "
                         "the experiment again",
                         name);
    if (*problem)
        return error_set(error, -EREMOTE, "the faults of %s may not be in force on host %s: %s",
                         name, host, problem);
    if (cluster_node_state(cluster, node) == CLUSTER_DOWN &&
        pods_find_shutdown_crash(cluster, node))
        return error_set(error, -ECHILD,
                         "the old pod of %s crashed while it shut down: to see why, follow the "
                         "logs of a pod while you delete it",
                         cluster_node_name(cluster, node));
    if (cluster_node_state(cluster, node) == CLUSTER_DOWN &&
        !*adopted_text(cluster, node, "missing") &&
        strcmp(adopted_text(cluster, node, "process"), "running") == 0)
        return error_set(error, -ECHILD,
                         "a container of %s exited, and Kubernetes has restarted it: see kubectl "
                         "logs --previous %s",
                         name, name);
    return adopted_require(cluster, node, error);
}

/* As with a node, the host reports the loss of a container before the kubelet does. */
static bool has_added_pod_crashed(struct pods *pods, json_t *pod)
{
    const char *uid = kube_text(pod, "uid");
    bool is_incomplete = *kube_text(pod, "missing");
    if (!is_incomplete && kube_at(pod, "running") && json_is_true(kube_at(pod, "settled")))
        json_object_set_new(pods->complete, uid, json_true());
    return !json_is_true(kube_at(pod, "deleted")) &&
           (kube_number(pod, "exits") > 0 ||
            (is_incomplete && json_object_get(pods->complete, uid)));
}

[[nodiscard]]
static int check_reports(struct real_cluster *cluster, struct error *error)
{
    json_t *status = adopted_of(cluster)->status, *notes = kube_at(status, "notes"), *pod;
    size_t i;
    /* A bypass is also a lapse, but running the experiment again would not help. */
    json_array_foreach(kube_at(status, "nodes"), i, pod)
    {
        if (*kube_text(pod, "bypass"))
            return error_set(error, -EREMOTE, "traffic of %s may bypass the faults: %s",
                             kube_text(pod, "name"), kube_text(pod, "bypass"));
    }
    if (kube_number(status, "lapses") > 0)
        return error_set(
            error, -EREMOTE,
            "the faults may not have been in force all the time (%.300s): run the experiment again",
            json_text(json_array_get(notes, json_array_size(notes) - 1)));
    json_array_foreach(kube_at(status, "nodes"), i, pod)
    {
        const char *name = kube_text(pod, "name");
        if (pods_is_expected(cluster, pod))
            continue;
        if (has_added_pod_crashed(pods_of(cluster), pod))
            return error_set(error, -ECHILD,
                             "pod %s has appeared during the run, and one of its containers has "
                             "exited: see kubectl describe pod %s",
                             name, name);
        if (!pods_is_covered(cluster, pod))
            return error_set(error, -EREMOTE,
                             "pod %s has appeared during the run, and no partition covers it: name "
                             "groups on all sides, as in split: deployment/api / statefulset/db, "
                             "or run the experiment when no pods are being added",
                             name);
    }
    int code = 0;
    for (i = 0; code == 0 && i < cluster->node_count; i++)
        code = check_pod(cluster, i, error);
    return code;
}

/* A report can arrive after its fault has ended, so a fail-open interval counts even if no fault is
 * active. */
[[nodiscard]]
static int check_interception(struct real_cluster *cluster, bool faulty, struct error *error)
{
    (void)faulty;
    int code = adopted_refresh(cluster, error);
    code = code < 0 ? code : pods_check_groups(cluster, error);
    code = code < 0 ? code : check_reports(cluster, error);
    pods_of(cluster)->is_sound = code == 0;
    return code;
}

/* The user's side compares the contacts with the Services, which this pod may not read. */
[[nodiscard]]
static int save_reports(struct real_cluster *cluster, struct error *error)
{
    int fd = openat(cluster->directory_fd, CLUSTER_PODS_FILE,
                    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    int code = 0;
    if (fd < 0 || json_dumpfd(adopted_of(cluster)->status, fd, JSON_INDENT(1)) < 0)
        code = error_set(error, -EIO, "cannot write " CLUSTER_PODS_FILE ": %s", strerror(errno));
    kernel_close(&fd);
    return code;
}

/* If the resource cannot be deleted, the faults end with its lease, and Kubernetes deletes it with
 * its owner. */
[[nodiscard]]
static int leave(struct real_cluster *cluster, struct error *error)
{
    int code = 0;
    if (pods_of(cluster)->is_sound && (code = refresh(cluster, error)) == 0)
        code = check_interception(cluster, true, error);
    for (size_t i = 0; pods_of(cluster)->is_sound && code == 0 && i < cluster->node_count; i++)
        code = pods_check_exit(cluster, i, error) ?: pods_check_killed(cluster, i, error);
    if (pods_of(cluster)->is_sound && code == 0)
        code = save_reports(cluster, error);
    (void)wire_client_request(cluster->client, "DELETE", "/v1/adopted", NULL, NULL, NULL);
    return code;
}

const struct cluster_backend backend_kubernetes = {
    .nodes = &nodes_kubernetes,
    .state_size = sizeof(struct pods),
    .acquire = acquire,
    .connect = connect_gateway,
    .build = build,
    .release = release,
    .describe = adopted_describe,
    .useless = adopted_fault_useless,
    .check_interception = check_interception,
    .leave = leave,
    .refresh = refresh,
    .translate_end = pods_translate_end,
    .replace = pods_replace,
    .poll_replacement = pods_poll_replacement,
    .describe_replacement = pods_describe_replacement,
};
