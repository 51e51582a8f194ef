/* Deletes pods and restarts rollouts, and moves each node to the pod that succeeds its own.
 *
 * A StatefulSet reuses a pod's name. Other controllers do not say which new pod replaces which old
 * one, so a node whose pod is being deleted takes any free pod of its workload. With a surge, that
 * pod already runs, and the node is never down. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/kubernetes/pods.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/date.h"

#define REFRESH_INTERVAL_NS (10 * NS_PER_MS) /* One report serves all nodes of a turn. */

/* ---- requests -------------------------------------------------------------------------------- */

/* Takes the body's reference. */
[[nodiscard]]
static int request(struct pods *pods, const char *method, const char *path, json_t *body,
                   json_t **response, struct error *error)
{
    int code = pods->api ? 0 : kube_client_create(NULL, &pods->api, error);
    code = code < 0 ? code : kube_request(pods->api, method, path, body, response, error);
    json_decref(body);
    return code;
}

[[nodiscard]]
static int delete_pod(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct pods *pods = pods_of(cluster);
    struct text path = {0};
    text_append(&path, "/api/v1/namespaces/%s/pods/%s", pods->namespace, adopted_name(cluster, i));
    int code =
        request(pods, "DELETE", text_get(&path),
                json_pack("{s:{s:s}}", "preconditions", "uid", pods->nodes[i].uid), NULL, error);
    text_free(&path);
    return code;
}

/* The time has a fraction, because a second restart with the same value would change nothing. */
[[nodiscard]]
static int restart_workload(struct pods *pods, const char *workload, struct error *error)
{
    struct text path = {0}, date = {0};
    uint64_t now_ns = (uint64_t)wall_now_ns();
    date_format((int64_t)(now_ns / NS_PER_S), &date);
    (void)kube_target_path(workload, pods->namespace, &path, NULL);
    json_t *patch = json_pack(
        "{s:{s:{s:{s:{s:o}}}}}", "spec", "template", "metadata", "annotations",
        "kubectl.kubernetes.io/restartedAt",
        json_sprintf("%.19s.%03uZ", text_get(&date), (unsigned)(now_ns % NS_PER_S / NS_PER_MS)));
    int code = request(pods, "PATCH", text_get(&path), patch, NULL, error);
    text_free(&path);
    text_free(&date);
    return code;
}

/* ---- beginning a step ------------------------------------------------------------------------ */

static node_set nodes_of_workload(const struct real_cluster *cluster, const char *workload)
{
    node_set nodes = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&nodes, i, strcmp(pods_of(cluster)->nodes[i].workload, workload) == 0);
    return nodes;
}

/* Returns why a rollout would not replace exactly the pods of this many nodes, or NULL. */
static const char *refuse_rollout(json_t *workload, size_t node_count)
{
    json_t *replicas =
        kube_at(workload, "spec.replicas") ?: kube_at(workload, "status.desiredNumberScheduled");
    if (!node_count || json_integer_value(replicas) > (json_int_t)node_count)
        return "not all of its pods are nodes: add it to the key 'pods'";
    if (json_is_true(kube_at(workload, "spec.paused")))
        return "it is paused: run kubectl rollout resume";
    if (strcmp(kube_text(workload, "spec.updateStrategy.type"), "OnDelete") == 0 ||
        kube_number(workload, "spec.updateStrategy.rollingUpdate.partition") > 0)
        return "its update strategy does not replace all pods: use 'delete' steps";
    return NULL;
}

int pods_check_rollouts(struct real_cluster *cluster, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < cluster->experiment->step_count; i++) {
        const char *name = cluster->experiment->steps[i].workload;
        struct text path = {0};
        json_t *workload = NULL;
        if (!*name)
            continue;
        (void)kube_target_path(name, pods_of(cluster)->namespace, &path, NULL);
        code = request(pods_of(cluster), "GET", text_get(&path), NULL, &workload, error);
        const char *why =
            refuse_rollout(workload, node_set_count(nodes_of_workload(cluster, name)));
        if (code == 0 && why)
            code = error_set(error, -EINVAL, "%s can't be restarted, because %s", name, why);
        json_decref(workload);
        text_free(&path);
    }
    return code;
}

[[nodiscard]]
static int check_node(struct real_cluster *cluster, size_t i, struct error *error)
{
    const char *name = cluster_node_name(cluster, i);
    if (node_set_has(pods_of(cluster)->replacing, i))
        return error_set(error, -EBUSY, PODS_BUSY_MESSAGE, name);
    if (cluster_node_state(cluster, i) != CLUSTER_RUNNING)
        return error_set(error, -EINVAL, "%s is not running: resume or restart it first", name);
    if (!pods_of(cluster)->nodes[i].workload[0])
        return error_set(error, -EINVAL,
                         "pod %s has no controller, so nothing would replace it: use 'restart'",
                         name);
    return pods_check_exit(cluster, i, error);
}

int pods_replace(struct real_cluster *cluster, const struct experiment_step *step, node_set *nodes,
                 struct error *error)
{
    struct pods *pods = pods_of(cluster);
    if (step->workload[0])
        *nodes = nodes_of_workload(cluster, step->workload);
    int code = pods_check_active_rules(cluster, *nodes, error);
    if (code == 0)
        code = pods_refresh_exits(cluster, error);
    for (node_set left = *nodes; code == 0 && left; left &= left - 1)
        code = check_node(cluster, node_set_first(left), error);
    if (code == 0 && step->workload[0])
        code = restart_workload(pods, step->workload, error);
    for (node_set left = *nodes; code == 0 && left; left &= left - 1) {
        size_t i = node_set_first(left);
        struct pod *pod = &pods->nodes[i];
        pods->replacing |= node_set_of(i);
        snprintf(pod->old_name, sizeof(pod->old_name), "%s", adopted_name(cluster, i));
        memcpy(pod->old_uid, pod->uid, sizeof(pod->uid));
        code = step->workload[0] ? 0 : delete_pod(cluster, i, error);
    }
    return code;
}

/* ---- following the pods ---------------------------------------------------------------------- */

bool pods_awaits_successor(const struct real_cluster *cluster, size_t i)
{
    const struct pods *pods = pods_of(cluster);
    return node_set_has(pods->replacing, i) &&
           strcmp(pods->nodes[i].uid, pods->nodes[i].old_uid) == 0;
}

bool pods_is_expected(const struct real_cluster *cluster, json_t *pod)
{
    return pods_find_node(cluster, kube_text(pod, "name")) < cluster->node_count ||
           (nodes_of_workload(cluster, kube_text(pod, "workload")) & pods_of(cluster)->replacing);
}

static bool may_succeed(const struct real_cluster *cluster, size_t i, json_t *candidate)
{
    const struct pods *pods = pods_of(cluster);
    size_t owner = pods_find_node(cluster, kube_text(candidate, "name"));
    for (size_t k = 0; k < cluster->node_count; k++)
        if (strcmp(pods->nodes[k].old_uid, kube_text(candidate, "uid")) == 0)
            return false;
    return !json_is_true(kube_at(candidate, "deleted")) &&
           strcmp(kube_text(candidate, "workload"), pods->nodes[i].workload) == 0 &&
           (owner == i || (owner == cluster->node_count && !pods_keeps_name(&pods->nodes[i])));
}

enum rank { RANK_NONE, RANK_STARTING, RANK_RUNNING, RANK_READY, RANK_CRASHED };

static enum rank rank_of(json_t *pod)
{
    if (strcmp(kube_text(pod, "state"), "adopted") != 0 ||
        !json_array_size(kube_at(pod, "addresses")))
        return pod ? RANK_STARTING : RANK_NONE;
    if (kube_number(pod, "exits") > 0)
        return RANK_CRASHED;
    if (!json_is_true(kube_at(pod, "settled")) || strcmp(kube_text(pod, "process"), "running") != 0)
        return RANK_STARTING;
    return json_is_true(kube_at(pod, "ready")) ? RANK_READY : RANK_RUNNING;
}

static json_t *find_successor(const struct real_cluster *cluster, size_t node)
{
    json_t *best = NULL, *pod;
    size_t i;
    json_array_foreach(kube_at(adopted_of(cluster)->status, "nodes"), i, pod)
    {
        if (may_succeed(cluster, node, pod) && rank_of(pod) > rank_of(best))
            best = pod;
    }
    return best;
}

static bool has_old_pod(const struct real_cluster *cluster, size_t i)
{
    const struct pod *pod = &pods_of(cluster)->nodes[i];
    json_t *found = kube_named(kube_at(adopted_of(cluster)->status, "nodes"), pod->old_name);
    return strcmp(kube_text(found, "uid"), pod->old_uid) == 0;
}

/* A rollout stalls if a new pod crashes. A node takes that pod at once, to report its exit. */
[[nodiscard]]
static int follow(struct real_cluster *cluster, size_t i, struct error *error)
{
    json_t *successor = find_successor(cluster, i);
    if (!pods_is_replaced(cluster, i) && rank_of(successor) != RANK_CRASHED)
        return CLUSTER_POD_OLD;
    if (rank_of(successor) < RANK_RUNNING ||
        (rank_of(successor) != RANK_CRASHED &&
         pods_lacks_container(&pods_of(cluster)->nodes[i], successor))) {
        cluster_set_state(&cluster->nodes[i], CLUSTER_DOWN);
        return CLUSTER_POD_NONE;
    }
    snprintf(adopted_of(cluster)->nodes[i].name, RULESET_NAME_MAX, "%s",
             kube_text(successor, "name"));
    pods_of(cluster)->nodes[i].exits = 0;
    pods_of(cluster)->nodes[i].is_restarting = false;
    return pods_attach(cluster, i, error) ?: CLUSTER_POD_NEW;
}

int pods_poll_replacement(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct pods *pods = pods_of(cluster);
    if (monotonic_now_ns() - pods->refreshed_ns > REFRESH_INTERVAL_NS) {
        int code = adopted_refresh(cluster, error);
        if (code < 0)
            return code;
        pods->refreshed_ns = monotonic_now_ns();
    }
    pods->wait.what = "waiting for Kubernetes to replace pods";
    cluster_report_wait(cluster, &pods->wait);
    if (pods_awaits_successor(cluster, i))
        return follow(cluster, i, error);
    if (has_old_pod(cluster, i))
        return CLUSTER_POD_NEW;
    json_t *shutdowns = kube_at(adopted_of(cluster)->status, "shutdowns");
    if (shutdowns && !json_object_get(shutdowns, pods->nodes[i].old_uid))
        return error_set(error, -EREMOTE,
                         "the API server has not reported how pod %s ended, so it may have "
                         "crashed: run the experiment again",
                         pods->nodes[i].old_name);
    pods->replacing &= ~node_set_of(i);
    if (!pods->replacing)
        pods->wait = (struct cluster_wait){0};
    return CLUSTER_POD_SETTLED;
}

void pods_describe_replacement(const struct real_cluster *cluster, size_t i, struct text *out)
{
    const struct pod *pod = &pods_of(cluster)->nodes[i];
    json_t *successor = find_successor(cluster, i);
    const char *why =
        kube_text(successor, *kube_text(successor, "problem") ? "problem" : "waiting");
    text_append(out, "pod %s ", pod->old_name);
    if (has_old_pod(cluster, i))
        text_append(out, "still exists");
    else if (pods_awaits_successor(cluster, i))
        text_append(out, "is gone");
    else if (strcmp(pod->old_name, adopted_name(cluster, i)) == 0)
        text_append(out, "was replaced by one with the UID %s", pod->uid);
    else
        text_append(out, "was replaced by %s", adopted_name(cluster, i));
    if (pods_awaits_successor(cluster, i) && successor && rank_of(successor) < RANK_READY)
        text_append(out, ", and the new pod %s is not ready%s%s", kube_text(successor, "name"),
                    *why ? ": " : "", why);
}
