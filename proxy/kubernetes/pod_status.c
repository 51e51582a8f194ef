#include "proxy/kubernetes/pod_status.h"

#include <ctype.h>
#include <signal.h>
#include <string.h>

#include "proxy/kubernetes/resource.h"

/* Returns a new array with the status of each container that runs for the pod's whole life. */
static json_t *list_containers(json_t *pod)
{
    json_t *containers = json_array(), *spec;
    size_t i;
    json_array_foreach(kube_at(pod, "spec.initContainers"), i, spec)
    {
        json_t *status =
            kube_named(kube_at(pod, "status.initContainerStatuses"), kube_text(spec, "name"));
        if (strcmp(kube_text(spec, "restartPolicy"), "Always") == 0)
            json_array_append(containers, status ?: json_null());
    }
    json_array_extend(containers, kube_at(pod, "status.containerStatuses"));
    return containers;
}

static json_t *last_exit_of(json_t *container)
{
    return kube_at(container, "state.terminated") ?: kube_at(container, "lastState.terminated");
}

/* Returns NULL if no container has exited. The times are in UTC, so they sort as strings. */
static json_t *describe_last_exit(json_t *containers)
{
    json_t *last = NULL, *container;
    size_t i;
    json_array_foreach(containers, i, container)
    {
        if (last_exit_of(container) && strcmp(kube_text(last_exit_of(container), "finishedAt"),
                                              kube_text(last_exit_of(last), "finishedAt")) >= 0)
            last = container;
    }
    if (!last)
        return NULL;
    return json_pack("{s:s, s:I, s:s}", "container", kube_text(last, "name"), "status",
                     (json_int_t)kube_number(last_exit_of(last), "exitCode"), "reason",
                     kube_text(last_exit_of(last), "reason"));
}

/* A container can also terminate without having started. Its start time is then absent or the
 * epoch, except with Docker. */
static bool has_run(json_t *exit)
{
    return strcmp(kube_text(exit, "startedAt"), "1971") > 0 &&
           strcmp(kube_text(exit, "reason"), "ContainerCannotRun") != 0;
}

static json_t *describe_instance(json_t *container, json_t *exit)
{
    return json_pack("{s:s, s:s, s:O*}", "id", kube_text(exit ?: container, "containerID"),
                     "container", kube_text(container, "name"), "status",
                     kube_at(exit, "exitCode"));
}

static json_t *list_instances(json_t *containers)
{
    json_t *instances = json_array(), *container;
    size_t i;
    json_array_foreach(containers, i, container)
    {
        json_t *exits[] = {kube_at(container, "lastState.terminated"),
                           kube_at(container, "state.terminated")};
        for (size_t k = 0; k < sizeof(exits) / sizeof(exits[0]); k++)
            if (has_run(exits[k]))
                json_array_append_new(instances, describe_instance(container, exits[k]));
        if (kube_at(container, "state.running"))
            json_array_append_new(instances, describe_instance(container, NULL));
    }
    return instances;
}

/* A shutdown can end with a status of the program's choice, its stop signal or SIGKILL. */
static bool is_fatal(json_t *exit)
{
    static const int signals[] = {SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS};
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        if (kube_number(exit, "exitCode") == 128 + signals[i])
            return true;
    return kube_number(exit, "exitCode") == 128 + SIGKILL &&
           strcmp(kube_text(exit, "reason"), "OOMKilled") == 0;
}

json_t *kube_find_shutdown_crash(json_t *pod)
{
    if (!kube_at(pod, "metadata.deletionTimestamp"))
        return NULL;
    json_t *containers = list_containers(pod), *crash = NULL;
    for (size_t i = 0; !crash && i < json_array_size(containers); i++) {
        json_t *exit = kube_at(json_array_get(containers, i), "state.terminated");
        if (is_fatal(exit))
            crash = describe_instance(json_array_get(containers, i), exit);
    }
    json_decref(containers);
    return crash;
}

static const char *find_missing(json_t *containers, json_t *running)
{
    for (size_t i = 0; running && i < json_array_size(containers); i++) {
        const char *name = kube_text(json_array_get(containers, i), "name");
        if (!kube_lists(running, name))
            return name;
    }
    return "";
}

/* A Deployment names each of its ReplicaSets after itself and the hash of the pod template. */
static json_t *find_workload(json_t *pod)
{
    const char *hash = kube_text(pod, "metadata.labels.pod-template-hash");
    json_t *owner;
    size_t i;
    json_array_foreach(kube_at(pod, "metadata.ownerReferences"), i, owner)
    {
        const char *kind = kube_text(owner, "kind"), *name = kube_text(owner, "name");
        const char *hyphen = strrchr(name, '-');
        char lower[64] = "";
        if (!json_is_true(kube_at(owner, "controller")))
            continue;
        if (strcmp(kind, "ReplicaSet") == 0 && hyphen && strcmp(hyphen + 1, hash) == 0)
            return json_sprintf("deployment/%.*s", (int)(hyphen - name), name);
        for (size_t k = 0; k + 1 < sizeof(lower) && isalnum((unsigned char)kind[k]); k++)
            lower[k] = (char)tolower((unsigned char)kind[k]);
        return json_sprintf("%s/%s", lower, name);
    }
    return json_string("");
}

json_t *kube_add_pod_status(json_t *node, json_t *pod)
{
    json_t *containers = list_containers(pod), *container;
    bool deleted = kube_at(pod, "metadata.deletionTimestamp") != NULL;
    bool settled = !deleted && json_array_size(kube_at(pod, "status.containerStatuses")) > 0;
    bool ready = settled;
    const char *started_at = "", *waiting = kube_at(pod, "spec.nodeName") ? "" : "not scheduled";
    json_int_t restarts = 0, stopped = 0;
    size_t i;
    json_array_foreach(containers, i, container)
    {
        json_t *running = kube_at(container, "state.running");
        restarts += (uint32_t)kube_number(container, "restartCount");
        stopped += !running && last_exit_of(container);
        settled &= running != NULL;
        ready &= json_is_true(kube_at(container, "ready"));
        waiting = *waiting ? waiting : kube_text(container, "state.waiting.reason");
        if (strcmp(kube_text(running, "startedAt"), started_at) > 0)
            started_at = kube_text(running, "startedAt");
    }
    json_object_update_new(node, json_pack("{s:i, s:I, s:I, s:o*, s:s, s:s}", "containers", (int)i,
                                           "restarts", restarts, "exits", restarts + stopped,
                                           "last_exit", describe_last_exit(containers),
                                           "started_at", started_at, "waiting", waiting));
    json_object_update_new(node,
                           json_pack("{s:b, s:b, s:b, s:o}", "settled", settled, "ready", ready,
                                     "deleted", deleted, "workload", find_workload(pod)));
    json_object_set_new(node, "instances", list_instances(containers));
    json_object_set_new(node, "missing",
                        json_string(find_missing(containers, kube_at(node, "running"))));
    json_decref(containers);
    return node;
}
