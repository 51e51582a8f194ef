/* Tells the crashes of a pod's containers from the exits that the timeline has caused.
 *
 * Theory of operation. Neither the status nor the time of an exit shows its cause, because a
 * program can exit with 137 as soon as it starts. A kill therefore excuses the containers that run
 * at that time, by their IDs. The exit of any other container that has run is a crash.
 *
 * A higher restart count is also a crash, except from a kill until the pod runs again. The host
 * holds up the starts meanwhile. When they time out, the counts can jump or return to zero. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "chaos/cluster/kubernetes/pods.h"

static void excuse(struct pod *pod, json_t *reported, bool includes_running)
{
    json_t *instance;
    size_t i;
    pod->ended = pod->ended ?: json_object();
    json_array_foreach(kube_at(reported, "instances"), i, instance)
    {
        if (includes_running || kube_at(instance, "status"))
            json_object_set_new(pod->ended, kube_text(instance, "id"), json_true());
    }
}

void pods_ignore_earlier_exits(struct pod *pod, json_t *reported)
{
    excuse(pod, reported, false);
    pod->exits = kube_number(reported, "exits");
}

void pods_expect_kill(struct pod *pod, json_t *reported)
{
    excuse(pod, reported, true);
    pod->is_restarting = true;
}

static bool is_excused(const struct pod *pod, json_t *instance)
{
    return json_object_get(pod->ended, kube_text(instance, "id")) != NULL;
}

static json_t *find_unexcused_exit(const struct pod *pod, json_t *reported)
{
    json_t *instance;
    size_t i;
    json_array_foreach(kube_at(reported, "instances"), i, instance)
    {
        if (kube_at(instance, "status") && !is_excused(pod, instance))
            return instance;
    }
    return NULL;
}

static bool has_restarted(const struct pod *pod, json_t *reported)
{
    json_t *instance;
    size_t i;
    json_array_foreach(kube_at(reported, "instances"), i, instance)
    {
        if (!kube_at(instance, "status") && is_excused(pod, instance))
            return false;
    }
    return json_is_true(kube_at(reported, "settled"));
}

bool pods_poll_crash(struct real_cluster *cluster, size_t i)
{
    struct pod *pod = &pods_of(cluster)->nodes[i];
    json_t *reported = adopted_reported(cluster, i);
    if (json_is_true(kube_at(reported, "deleted")))
        return false;
    if (find_unexcused_exit(pod, reported))
        return true;
    if (pod->is_restarting && !node_set_has(pods_of(cluster)->killed.wanted, i) &&
        has_restarted(pod, reported)) {
        pod->is_restarting = false;
        pod->exits = kube_number(reported, "exits");
    }
    return !pod->is_restarting && kube_number(reported, "exits") > pod->exits;
}

bool pods_lacks_container(const struct pod *pod, json_t *reported)
{
    return pod->was_complete && *kube_text(reported, "missing");
}

json_t *pods_find_shutdown_crash(const struct real_cluster *cluster, size_t i)
{
    json_t *shutdown = json_object_get(kube_at(adopted_of(cluster)->status, "shutdowns"),
                                       pods_of(cluster)->nodes[i].old_uid);
    return json_object_size(shutdown) ? shutdown : NULL;
}

static bool has_old_pod_crashed(struct real_cluster *cluster, size_t i, char *what, size_t size)
{
    json_t *crash = pods_find_shutdown_crash(cluster, i);
    if (!crash || pods_awaits_successor(cluster, i))
        return false;
    cluster->nodes[i].status = W_EXITCODE(0, SIGKILL);
    snprintf(what, size,
             "failed to shut down (container %s of its old pod %s exited with status %d)",
             kube_text(crash, "container"), pods_of(cluster)->nodes[i].old_name,
             (int)kube_number(crash, "status"));
    return true;
}

static bool has_host_seen_exit(const struct real_cluster *cluster, size_t i)
{
    return !pods_is_replaced(cluster, i) &&
           (pods_has_process(cluster, i, "stopped") ||
            pods_lacks_container(&pods_of(cluster)->nodes[i], adopted_reported(cluster, i)));
}

/* The host reports an exit at once. The kubelet does so later, but misses none, and knows the exit
 * status. If a step is replacing the pod, only a new listing can rule out its deletion. */
bool pods_has_ended(struct real_cluster *cluster, size_t i, char *what, size_t size)
{
    bool is_stopped = has_host_seen_exit(cluster, i);
    if (is_stopped && pods_awaits_successor(cluster, i))
        is_stopped = pods_refresh_exits(cluster, &(struct error){0}) == 0;
    json_t *reported = adopted_reported(cluster, i);
    struct pod *pod = &pods_of(cluster)->nodes[i];
    bool crashed = pods_poll_crash(cluster, i);
    json_t *exit = find_unexcused_exit(pod, reported) ?: kube_at(reported, "last_exit");
    const char *missing = kube_text(reported, "missing");
    pod->was_complete |= !*missing;
    char details[128] = "";
    if (adopted_of(cluster)->nodes[i].is_changing || pods_is_replaced(cluster, i) ||
        !(crashed || is_stopped))
        return has_old_pod_crashed(cluster, i, what, size);
    cluster->nodes[i].status = W_EXITCODE(0, SIGKILL); /* No status excuses the exit of a pod. */
    if (crashed && exit)
        snprintf(details, sizeof(details), "container %.63s exited with status %d; ",
                 kube_text(exit, "container"), (int)kube_number(exit, "status"));
    else if (pods_lacks_container(pod, reported))
        snprintf(details, sizeof(details), "container %.63s exited; ", missing);
    snprintf(what, size,
             "ended by itself, or failed a liveness probe (%ssee kubectl describe pod %s)", details,
             adopted_name(cluster, i));
    return true;
}

int pods_refresh_exits(struct real_cluster *cluster, struct error *error)
{
    return gateway_refresh(pods_of(cluster)->gateway, error) ?: adopted_refresh(cluster, error);
}

int pods_check_exit(struct real_cluster *cluster, size_t i, struct error *error)
{
    char what[CLUSTER_EXIT_TEXT_MAX];
    int code = adopted_refresh(cluster, error);
    if (code == 0 && cluster_node_state(cluster, i) != CLUSTER_DOWN &&
        pods_has_ended(cluster, i, what, sizeof(what)))
        return error_set(error, -ECHILD, "%s had just %s", adopted_name(cluster, i), what);
    return code;
}

int pods_check_killed(struct real_cluster *cluster, size_t i, struct error *error)
{
    if (!node_set_has(pods_of(cluster)->killed.sent, i) || !pods_poll_crash(cluster, i))
        return 0;
    return error_set(
        error, -ECHILD,
        "a container has exited more often than it was killed: see kubectl describe pod %s",
        adopted_name(cluster, i));
}
