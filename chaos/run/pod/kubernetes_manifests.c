/* Builds the objects of a run on Kubernetes. The Job owns all others, and is deleted as soon as its
 * pod has ended. The pod meets the "restricted" Pod Security Standard. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/run/pod/kubernetes.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/resource.h"

#define RBAC "rbac.authorization.k8s.io"
enum { NOBODY = 65534 };

static json_t *labels(void)
{
    return json_pack("{s:s}", "app.kubernetes.io/name", "sever-run");
}

/* Returns the pull secrets of the default service account and of the namespace's pods. The kubelet
 * uses only those that match the image's registry. */
static json_t *list_pull_secrets(json_t *surroundings)
{
    json_t *secrets = json_array(), *object, *secret;
    size_t i, k;
    json_array_foreach(surroundings, i, object)
    {
        json_t *own = kube_at(object, "spec.imagePullSecrets");
        if (!own && strcmp(kube_text(object, "metadata.name"), "default") == 0)
            own = kube_at(object, "imagePullSecrets");
        json_array_foreach(own, k, secret)
        {
            if (!kube_named(secrets, kube_text(secret, "name")))
                json_array_append(secrets, secret);
        }
    }
    return secrets;
}

/* The request and the limit are Sever's defaults, as multiples of `unit` thousandths. */
struct resource {
    const char *name, *quota, *suffix;
    double unit, request, limit;
};

/* Returns a quantity such as 500m, 2G or 512Mi in thousandths, or 0 if the object has none. */
static double read_quantity(json_t *object, const char *path, const char *key)
{
    static const char prefixes[] = "KMGTPE";
    char *suffix;
    double value = strtod(json_text_at(kube_at(object, path), key), &suffix);
    const char *prefix = *suffix ? strchr(prefixes, *suffix == 'k' ? 'K' : *suffix) : NULL;
    if (!prefix)
        return *suffix == 'm' ? value : 1000 * value;
    return 1000 * value * pow(suffix[1] == 'i' ? 1024 : 1000, (double)(prefix - prefixes + 1));
}

/* What the LimitRanges and ResourceQuotas say about one resource. A missing value is 0. */
struct bounds {
    double request, limit; /* the defaults of a LimitRange */
    double min, max, ratio;
};

static void lower(double *bound, double value)
{
    if (value > 0 && (*bound <= 0 || value < *bound))
        *bound = value;
}

/* The pod takes at most half of what a quota has left, because a rollout may need the rest. */
static struct bounds find_bounds(json_t *surroundings, const struct resource *resource)
{
    struct bounds bounds = {0};
    json_t *object, *range;
    size_t i, k;
    json_array_foreach(surroundings, i, object)
    {
        double hard = read_quantity(object, "spec.hard", resource->quota);
        double left = hard - read_quantity(object, "status.used", resource->quota);
        if (hard > 0)
            lower(&bounds.max, fmax(left / 2, resource->request * resource->unit));
        json_array_foreach(kube_at(object, "spec.limits"), k, range)
        {
            lower(&bounds.request, read_quantity(range, "defaultRequest", resource->name));
            lower(&bounds.limit, read_quantity(range, "default", resource->name));
            lower(&bounds.max, read_quantity(range, "max", resource->name));
            lower(&bounds.ratio,
                  read_quantity(range, "maxLimitRequestRatio", resource->name) / 1000);
            bounds.min = fmax(bounds.min, read_quantity(range, "min", resource->name));
        }
    }
    return bounds;
}

/* The defaults of a LimitRange take precedence. Limits can stall the clients or kill a checker, so
 * the pod has them only if the namespace requires them. */
static void choose_resource(const struct resource *resource, struct bounds bounds, json_t *chosen)
{
    double limit = fmax(resource->limit * resource->unit, bounds.min);
    double request = fmax(resource->request * resource->unit, bounds.min);
    lower(&limit, bounds.max);
    lower(&limit, bounds.request * bounds.ratio);
    limit = fmax(floor(limit / resource->unit),
                 ceil(fmax(bounds.request, bounds.min) / resource->unit));
    request = fmax(request / resource->unit, bounds.ratio > 0 ? limit / bounds.ratio : 0);
    if (bounds.request <= 0)
        json_object_set_new(kube_at(chosen, "requests"), resource->name,
                            json_sprintf("%.0f%s", fmin(ceil(request), limit), resource->suffix));
    if (bounds.limit <= 0 && (bounds.max > 0 || bounds.ratio > 0))
        json_object_set_new(kube_at(chosen, "limits"), resource->name,
                            json_sprintf("%.0f%s", limit, resource->suffix));
}

static json_t *choose_resources(json_t *surroundings)
{
    static const struct resource resources[] = {
        {"cpu", "limits.cpu", "m", 1, 100, 1000},
        {"memory", "limits.memory", "Mi", 1000 << 20, 128, 1024}};
    json_t *chosen = json_pack("{s:{}, s:{}}", "requests", "limits");
    for (size_t i = 0; i < sizeof(resources) / sizeof(resources[0]); i++)
        choose_resource(&resources[i], find_bounds(surroundings, &resources[i]), chosen);
    return chosen;
}

json_t *run_kubernetes_pod(const char *name, const char *image, json_t *surroundings)
{
    json_t *security =
        json_pack("{s:b, s:i, s:i, s:b, s:{s:[s]}, s:{s:s}}", "runAsNonRoot", true, "runAsUser",
                  NOBODY, "runAsGroup", NOBODY, "allowPrivilegeEscalation", false, "capabilities",
                  "drop", "ALL", "seccompProfile", "type", "RuntimeDefault");
    json_t *container = json_pack(
        "{s:s, s:s, s:s, s:[s, s], s:b, s:b, s:s, s:[{s:s, s:s}], s:o}", "name", "sever", "image",
        image, "imagePullPolicy", "IfNotPresent", "command", "sever", KUBERNETES_POD_COMMAND,
        "stdin", true, "stdinOnce", true, "workingDir", "/sever-run", "volumeMounts", "name", "run",
        "mountPath", "/sever-run", "securityContext", security);
    json_t *pod = json_pack("{s:s, s:s, s:i, s:[o], s:[{s:s, s:{}}]}", "serviceAccountName", name,
                            "restartPolicy", "Never", "terminationGracePeriodSeconds", 1,
                            "containers", container, "volumes", "name", "run", "emptyDir");
    /* A policy may require a read-only root file system. */
    json_object_set_new(container, "env",
                        json_pack("[{s:s, s:s}]", "name", "TMPDIR", "value", "/sever-run"));
    json_object_set_new(container, "resources", choose_resources(surroundings));
    json_object_set_new(pod, "imagePullSecrets", list_pull_secrets(surroundings));
    return json_pack("{s:s, s:s, s:{s:o}, s:o}", "apiVersion", "v1", "kind", "Pod", "metadata",
                     "labels", labels(), "spec", pod);
}

json_t *run_kubernetes_job(const char *name, json_t *pod, uint64_t limit_ns)
{
    return json_pack("{s:s, s:s, s:{s:s, s:o}, s:{s:i, s:i, s:I, s:{s:O*, s:O*}}}", "apiVersion",
                     "batch/v1", "kind", "Job", "metadata", "name", name, "labels", labels(),
                     "spec", "backoffLimit", 0, "ttlSecondsAfterFinished", 0,
                     "activeDeadlineSeconds", (json_int_t)(limit_ns / NS_PER_S), "template",
                     "metadata", kube_at(pod, "metadata"), "spec", kube_at(pod, "spec"));
}

/* Adds a type and metadata to `object`, and returns it. */
static json_t *dependent(json_t *job, const char *version, const char *kind, json_t *object)
{
    const char *name = kube_text(job, "metadata.name");
    json_object_update_new(object, json_pack("{s:s, s:s, s:{s:s, s:o, s:[{s:s, s:s, s:s, s:s}]}}",
                                             "apiVersion", version, "kind", kind, "metadata",
                                             "name", name, "labels", labels(), "ownerReferences",
                                             "apiVersion", "batch/v1", "kind", "Job", "name", name,
                                             "uid", kube_text(job, "metadata.uid")));
    return object;
}

/* A rollout may patch only its own workload. The names of future pods are not known, so a step
 * that deletes pods needs that permission for the whole namespace. */
static void permit_steps(json_t *rules, const struct experiment *experiment)
{
    bool deletes = false;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const char *workload = experiment->steps[i].workload, *slash = strchr(workload, '/');
        deletes |= step_replaces_pods(experiment->steps[i].action) && !slash;
        if (slash)
            json_array_append_new(rules,
                                  json_pack("{s:[s], s:[s#+], s:[s], s:[s]}", "apiGroups", "apps",
                                            "resources", workload, (int)(slash - workload), "s",
                                            "resourceNames", slash + 1, "verbs", "patch"));
    }
    if (deletes)
        json_array_append_new(rules, json_pack("{s:[s], s:[s], s:[s]}", "apiGroups", "",
                                               "resources", "pods", "verbs", "delete"));
}

/* The Ruleset selects a pod that does not exist, until the run adopts its targets. */
json_t *run_kubernetes_dependents(json_t *job, const struct experiment *experiment)
{
    const char *name = kube_text(job, "metadata.name");
    json_t *role = json_pack(
        "{s:[{s:[s], s:[s], s:[s], s:[sssss]}, {s:[s], s:[s], s:[ss]}, {s:[s], s:[ssss], s:[s]}]}",
        "rules", "apiGroups", "sever.internal", "resources", "rulesets", "resourceNames", name,
        "verbs", "get", "list", "watch", "patch", "delete", "apiGroups", "", "resources", "pods",
        "verbs", "list", "watch", "apiGroups", "apps", "resources", "statefulsets", "deployments",
        "daemonsets", "replicasets", "verbs", "get");
    permit_steps(kube_at(role, "rules"), experiment);
    json_t *binding =
        json_pack("{s:{s:s, s:s, s:s}, s:[{s:s, s:s, s:s}]}", "roleRef", "apiGroup", RBAC, "kind",
                  "Role", "name", name, "subjects", "kind", "ServiceAccount", "name", name,
                  "namespace", kube_text(job, "metadata.namespace"));
    json_t *ruleset = json_pack("{s:{s:[{s:s}]}}", "spec", "pods", "name", name);
    return json_pack("{s:s, s:s, s:[oooo]}", "apiVersion", "v1", "kind", "List", "items",
                     dependent(job, "v1", "ServiceAccount", json_object()),
                     dependent(job, RBAC "/v1", "Role", role),
                     dependent(job, RBAC "/v1", "RoleBinding", binding),
                     dependent(job, KUBE_API_VERSION, "Ruleset", ruleset));
}
