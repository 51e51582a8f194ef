/* Kills and pauses pods by listing them in the run's Ruleset, which their hosts then enforce. A pod
 * that leaves the list `killed` runs again whenever the kubelet restarts its containers. */
#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "chaos/cluster/kubernetes/pods.h"
#include "chaos/cluster/nodes.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/date.h"

#define RESTART_TIMEOUT_NS (330 * NS_PER_S) /* The kubelet's backoff grows to five minutes. */
#define REPORT_DELAY_NS (2 * NS_PER_S)      /* The kubelet may report a start this late. */
#define HOST_DELAY_NS (300 * NS_PER_MS)     /* A pod's host usually reports it sooner than this. */
enum { POLL_MS = 50 };

bool pods_has_process(const struct real_cluster *cluster, size_t i, const char *state)
{
    return strcmp(adopted_text(cluster, i, "process"), state) == 0;
}

bool pods_is_replaced(const struct real_cluster *cluster, size_t i)
{
    return strcmp(adopted_text(cluster, i, "uid"), pods_of(cluster)->nodes[i].uid) != 0 ||
           json_is_true(kube_at(adopted_reported(cluster, i), "deleted"));
}

/* The kubelet gives each pod a variable for every Service of its namespace that has a ClusterIP. */
[[nodiscard]]
static int find_service(const struct real_cluster *cluster, size_t node, struct address *address,
                        struct error *error)
{
    const char *name = cluster_node_name(cluster, node);
    char variable[RULESET_NAME_MAX + sizeof("_SERVICE_HOST")];
    snprintf(variable, sizeof(variable), "%s_SERVICE_HOST", name);
    for (char *at = variable; *at; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    if (address_parse_host(getenv(variable) ?: "", address, NULL) < 0)
        return error_set_at(error, -EADDRNOTAVAIL, "cluster.kubernetes.services",
                            "there is no Service %s with a ClusterIP: create one that selects only "
                            "that pod, or remove this key",
                            name);
    address_set_port(address, cluster_workload_port(cluster->experiment, 0));
    return 0;
}

[[nodiscard]]
static int locate(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct address address;
    if (cluster->experiment->cluster.kubernetes.uses_services) {
        if (find_service(cluster, i, &address, error) < 0)
            return -EADDRNOTAVAIL;
    } else {
        /* A pod's report lists its addresses in the same way as a device's. */
        json_t *devices = json_pack("[O]", adopted_reported(cluster, i));
        address = location_choose_address(cluster, i, devices);
        json_decref(devices);
    }
    return location_set(cluster, i, 0, &address, error);
}

int pods_attach(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct pod *pod = &pods_of(cluster)->nodes[i];
    snprintf(pod->uid, sizeof(pod->uid), "%s", adopted_text(cluster, i, "uid"));
    pod->was_complete = !*adopted_text(cluster, i, "missing");
    int code = locate(cluster, i, error);
    if (code == 0)
        cluster_set_state(&cluster->nodes[i], CLUSTER_RUNNING);
    return code;
}

/* Each container has its own backoff. If there are several, the kubelet has to confirm the start,
 * in a status that already includes the restarts. The counts of a pod that is new to the run can
 * also be trusted only once the kubelet has seen it run. */
static bool has_started(const struct real_cluster *cluster, size_t i)
{
    json_t *reported = adopted_reported(cluster, i);
    const struct pod *pod = &pods_of(cluster)->nodes[i];
    bool settled = json_is_true(kube_at(reported, "settled"));
    if (!pods_has_process(cluster, i, "running") || pods_lacks_container(pod, reported) ||
        adopted_require(cluster, i, NULL) < 0)
        return false;
    if (pods_is_replaced(cluster, i))
        return settled;
    return kube_number(reported, "containers") == 1 || (settled && !pod->is_restarting);
}

/* Returns how long ago the last container may have started. The kubelet rounds the time down to a
 * second, and its host's clock may be wrong. */
static uint64_t time_since_start(const struct pod *pod, json_t *reported)
{
    uint64_t limit_ns =
        MIN(monotonic_now_ns() - pod->incomplete_ns + HOST_DELAY_NS, REPORT_DELAY_NS);
    int64_t seconds;
    if (date_parse(kube_text(reported, "started_at"), &seconds, NULL) < 0)
        return limit_ns;
    int64_t age_ns = wall_now_ns() - seconds * (int64_t)NS_PER_S;
    return age_ns < 0 ? limit_ns : MIN((uint64_t)age_ns, limit_ns);
}

/* Reports the wait for a pod to start or to terminate, and returns -EAGAIN until it times out. */
[[nodiscard]]
static int keep_waiting(struct real_cluster *cluster, struct cluster_wait *wait, const char *name,
                        uint64_t timeout_ns, struct error *error)
{
    json_t *pod = kube_named(kube_at(adopted_of(cluster)->status, "nodes"), name);
    bool is_deleted = json_is_true(kube_at(pod, "deleted"));
    struct text what = {0}, why = {0};
    int code = -EAGAIN;
    text_append(&what, "waiting for the kubelet to %s %s", is_deleted ? "terminate" : "start",
                name);
    wait->what = text_get(&what);
    cluster_report_wait(cluster, wait);
    wait->what = NULL;
    if (!is_deleted && kube_number(pod, "exits") > kube_number(pod, "restarts"))
        text_append(&why, " (container %s exited with status %d)",
                    kube_text(pod, "last_exit.container"),
                    (int)kube_number(pod, "last_exit.status"));
    else if (*kube_text(pod, "waiting"))
        text_append(&why, " (%s)", kube_text(pod, "waiting"));
    if (monotonic_now_ns() - wait->began_ns >= timeout_ns)
        code =
            error_set(error, -ETIMEDOUT, "pod %s has not %s in time%s: see kubectl describe pod %s",
                      name, is_deleted ? "terminated" : "started", text_get(&why), name);
    text_free(&what);
    text_free(&why);
    return code;
}

[[nodiscard]]
static int await_next_poll(const struct real_cluster *cluster, struct error *error)
{
    struct pollfd abort = {.fd = cluster->abort_fd, .events = POLLIN};
    return poll(&abort, 1, POLL_MS) == 1 ? error_set(error, -ECANCELED, "interrupted") : 0;
}

static json_t *find_unsettled(const struct real_cluster *cluster)
{
    json_t *pods = kube_at(adopted_of(cluster)->status, "nodes");
    size_t i = 0;
    while (json_is_true(kube_at(json_array_get(pods, i), "settled")))
        i++;
    return json_array_get(pods, i);
}

/* `kubectl rollout status` returns while the old pods still exist. They must not become nodes. */
[[nodiscard]]
static int settle(struct real_cluster *cluster, struct error *error)
{
    struct cluster_wait wait = {0};
    int code = 0;
    for (json_t *pod; code == 0 && (pod = find_unsettled(cluster));) {
        code = keep_waiting(cluster, &wait, kube_text(pod, "name"),
                            cluster->experiment->cluster.ready_within_ns, error);
        if (code == -EAGAIN)
            code = await_next_poll(cluster, error) ?: adopted_refresh(cluster, error);
    }
    return code;
}

/* Returns -EAGAIN until the pod runs, and then points the clients to its address. A crash also
 * ends the wait, and pods_has_ended then reports it. */
[[nodiscard]]
static int poll_start(struct real_cluster *cluster, size_t i, uint64_t timeout_ns,
                      struct error *error)
{
    struct pod *pod = &pods_of(cluster)->nodes[i];
    int code = adopted_refresh(cluster, error);
    if (code < 0 || strcmp(adopted_text(cluster, i, "state"), "failed") == 0)
        return code < 0 ? code : adopted_require(cluster, i, error);
    json_t *reported = adopted_reported(cluster, i);
    if (!*pod->uid)
        pods_ignore_earlier_exits(pod, reported);
    bool crashed = pods_poll_crash(cluster, i);
    if (!pods_has_process(cluster, i, "running") || *kube_text(reported, "missing"))
        pod->incomplete_ns = monotonic_now_ns();
    if (!crashed && !has_started(cluster, i))
        return keep_waiting(cluster, &pod->wait, adopted_name(cluster, i), timeout_ns, error);
    pod->wait = (struct cluster_wait){0};
    cluster->nodes[i].earliest_ns = monotonic_now_ns() - time_since_start(pod, reported);
    return pods_attach(cluster, i, error);
}

[[nodiscard]]
static int prepare(struct real_cluster *cluster, struct error *error)
{
    int code = pods_check_rollouts(cluster, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        while ((code = poll_start(cluster, i, cluster->experiment->cluster.ready_within_ns,
                                  error)) == -EAGAIN)
            if (await_next_poll(cluster, error) < 0)
                return -ECANCELED;
        code = code < 0 ? code : cluster_make_directories(cluster, i, error);
    }
    return code;
}

/* A failure needs no report here, because the run asks the hosts again when it leaves them. */
static void await_exits(struct real_cluster *cluster)
{
    (void)pods_refresh_exits(cluster, &(struct error){0});
}

/* A kill needs the IDs of the containers, which the kubelet reports a moment after their start. A
 * pause could block a postStart hook, and with it that report. */
[[nodiscard]]
static int poll_stoppable(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct pod *pod = &pods_of(cluster)->nodes[i];
    if (pod->is_restarting && cluster_node_state(cluster, i) != CLUSTER_DOWN)
        return keep_waiting(cluster, &pod->wait, adopted_name(cluster, i), RESTART_TIMEOUT_NS,
                            error);
    pod->wait = (struct cluster_wait){0};
    return 0;
}

/* This only records the change, so that one request covers all nodes of a step. */
[[nodiscard]]
static int begin(struct real_cluster *cluster, size_t i, enum experiment_action action,
                 struct error *error)
{
    struct pods *pods = pods_of(cluster);
    node_set bit = node_set_of(i);
    if (pods->replacing & bit)
        return error_set(error, -EBUSY, PODS_BUSY_MESSAGE, cluster_node_name(cluster, i));
    bool kills =
        (action == EXPERIMENT_KILL || action == EXPERIMENT_RESTART) && !(pods->killed.wanted & bit);
    bool is_first = pods->killed.wanted == pods->killed.sent;
    int code = kills && is_first ? pods_refresh_exits(cluster, error) : 0;
    if (code == 0)
        code = pods_check_exit(cluster, i, error);
    if (code < 0)
        return code;
    pods->paused.wanted =
        action == EXPERIMENT_PAUSE ? pods->paused.wanted | bit : pods->paused.wanted & ~bit;
    if (kills) {
        pods->killed.wanted |= bit;
        pods_expect_kill(&pods->nodes[i], adopted_reported(cluster, i));
    }
    adopted_of(cluster)->nodes[i].is_changing = true;
    return 0;
}

[[nodiscard]]
static int send_list(struct real_cluster *cluster, const char *key, struct pod_list *list,
                     struct error *error)
{
    if (list->sent == list->wanted)
        return 0;
    json_t *names = json_array();
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(list->wanted, i))
            json_array_append_new(names, json_string(adopted_name(cluster, i)));
    list->sent = list->wanted;
    return gateway_set(pods_of(cluster)->gateway, key, names, error);
}

[[nodiscard]]
static int complete(struct real_cluster *cluster, size_t i, enum experiment_action action,
                    struct error *error)
{
    struct pods *pods = pods_of(cluster);
    struct cluster_node *node = &cluster->nodes[i];
    const char *state = action == EXPERIMENT_KILL    ? "killed"
                        : action == EXPERIMENT_PAUSE ? "paused"
                                                     : "running";
    int code = send_list(cluster, "killed", &pods->killed, error);
    if (code == 0)
        code = send_list(cluster, "paused", &pods->paused, error);
    if (code == 0 && action == EXPERIMENT_RESTART && node_set_has(pods->killed.wanted, i)) {
        pods->killed.wanted &= ~node_set_of(i);
        code = send_list(cluster, "killed", &pods->killed, error);
    }
    if (code == 0)
        code = action == EXPERIMENT_RESTART ? poll_start(cluster, i, RESTART_TIMEOUT_NS, error)
                                            : adopted_refresh(cluster, error);
    if (code < 0)
        return code;
    adopted_of(cluster)->nodes[i].is_changing = false;
    snprintf(node->evidence, sizeof(node->evidence), "host %s reports that pod %s is %s",
             adopted_text(cluster, i, "host"), adopted_name(cluster, i),
             adopted_text(cluster, i, "process"));
    /* If a restarted pod has already crashed, pods_has_ended reports that. */
    return action == EXPERIMENT_RESTART || pods_has_process(cluster, i, state)
               ? 0
               : error_set(error, -EREMOTE, "%s, but it should be %s", node->evidence, state);
}

const struct nodes nodes_kubernetes = {
    .settle = settle,
    .prepare = prepare,
    .begin = begin,
    .complete = complete,
    .has_ended = pods_has_ended,
    .await_exits = await_exits,
    .poll_stoppable = poll_stoppable,
};
