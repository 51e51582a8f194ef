/* Adds targets to a Ruleset and removes them. Adding the first target creates the Ruleset, and
 * removing the last one deletes it. */
#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/kubernetes/gateway/internal.h"
#include "proxy/wire/codec.h"

[[nodiscard]]
static int resolve(struct gateway *gateway, const char *target, json_t **entry, struct error *error)
{
    struct text path = {0};
    json_t *workload = NULL;
    int code = kube_target_path(target, gateway->options.namespace, &path, error);
    if (path.length)
        code = kube_request(gateway->client, "GET", text_get(&path), NULL, &workload, error);
    if (code == -ENOENT)
        error_set(error, code, "there is no %s in namespace %s: check its name and the namespace",
                  target, gateway->options.namespace);
    code = code ?: kube_target_entry(target, workload, entry, error);
    json_decref(workload);
    text_free(&path);
    return code;
}

[[nodiscard]]
static int list_pods(struct gateway *gateway, json_t *entries, json_t **pods, struct error *error)
{
    struct kube_selection selection = {0};
    json_t *resource = json_pack("{s:{s:s}, s:{s:O}}", "metadata", "namespace",
                                 gateway->options.namespace, "spec", "pods", entries);
    struct error why;
    int code;
    while ((code = kube_selection_pods(&selection, gateway->client, resource, pods, &why)) ==
           -EINPROGRESS)
        gateway_wait(gateway, -1, UINT64_MAX);
    kube_selection_free(&selection);
    json_decref(resource);
    return code ? error_set(error, code, "%s", why.message) : 0;
}

/* Finds the entry with the same selector as `wanted`, however its target was spelled. */
static size_t find_entry(json_t *entries, json_t *wanted)
{
    size_t i = 0;
    for (json_t *entry; (entry = json_array_get(entries, i)); i++)
        if (strcmp(kube_text(entry, "selector"), kube_text(wanted, "selector")) == 0 &&
            strcmp(kube_text(entry, "name"), kube_text(wanted, "name")) == 0)
            break;
    return i;
}

[[nodiscard]]
static int add_target(struct gateway *gateway, const char *target, json_t *entries,
                      struct error *error)
{
    json_t *entry = NULL, *pods = NULL, *alone = json_array();
    int code = resolve(gateway, target, &entry, error);
    json_array_append_new(alone, entry);
    code = code ?: list_pods(gateway, alone, &pods, error);
    if (!code && json_array_size(pods) == 0)
        code = error_set(error, -ENOENT, "%s selects no pod in namespace %s", target,
                         gateway->options.namespace);
    for (size_t i = 0; !code && i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        if (kube_text(pod, "problem")[0])
            code = error_set(error, -EINVAL, "cannot adopt pod %s: %s", kube_text(pod, "name"),
                             kube_text(pod, "problem"));
    }
    if (!code && find_entry(entries, entry) == json_array_size(entries))
        json_array_append(entries, entry);
    json_decref(alone);
    json_decref(pods);
    return code;
}

[[nodiscard]]
static int delete_resource(struct gateway *gateway, struct error *error)
{
    return kube_request(gateway->client, "DELETE", text_get(&gateway->path), NULL, NULL, error);
}

static void apply_options(const struct gateway_options *options, json_t *target, json_t *spec)
{
    if (options->host_ports.count)
        json_object_set_new(spec, "host_ports", wire_encode_ports(&options->host_ports));
    if (!options->group[0])
        return;
    json_t *groups = json_incref(kube_at(spec, "groups")) ?: json_array();
    if (!kube_named(groups, options->group))
        json_array_append_new(groups, json_pack("{s:s}", "name", options->group));
    json_object_set(kube_named(groups, options->group), "selector", target);
    json_object_set_new(spec, "groups", groups);
}

/* A failed adoption is undone, unless another client has changed the Ruleset meanwhile. */
int gateway_adopt(struct gateway *gateway, json_t *targets, struct error *error)
{
    json_t *before = json_incref(kube_at(gateway->resource, "spec")), *stored = NULL;
    json_t *spec = json_deep_copy(before) ?: json_pack("{s:[]}", "pods"), *undone = NULL;
    int code = 0;
    for (size_t i = 0; !code && i < json_array_size(targets); i++)
        code = add_target(gateway, json_text(json_array_get(targets, i)), kube_at(spec, "pods"),
                          error);
    apply_options(&gateway->options, json_array_get(targets, 0), spec);
    code = code ?: gateway_store(gateway, spec, &stored, error);
    code = code ?: gateway_await(gateway, stored, NULL, error);
    if (code && json_equal(kube_at(stored, "metadata.generation"),
                           kube_at(gateway->resource, "metadata.generation"))) {
        if (before)
            (void)gateway_store(gateway, before, &undone, NULL);
        else
            (void)delete_resource(gateway, NULL);
    }
    json_decref(undone);
    json_decref(stored);
    json_decref(spec);
    json_decref(before);
    return code;
}

/* Returns whether the pod or group has selected pods now, but none that is among `kept`. */
static bool is_released(const struct gateway *gateway, json_t *kept, const char *end)
{
    const struct ruleset_members *group = ruleset_find_group(&gateway->spec.ruleset, end);
    bool has_pods = false;
    for (size_t i = 0; group && i < group->nodes.count; i++) {
        const char *name = group->nodes.items[i].text;
        if (group->ranges.count || !kube_named(gateway->pods, name) || kube_named(kept, name))
            return false;
        has_pods = true;
    }
    return has_pods || (kube_named(gateway->pods, end) && !kube_named(kept, end));
}

/* Removes the rules that name a released pod or group. */
static void remove_rules(const struct gateway *gateway, json_t *kept, struct ruleset *next)
{
    for (size_t node = 0; node < next->node_count; node++) {
        const char *name = next->nodes[node].name;
        if (!is_released(gateway, kept, name))
            continue;
        for (size_t i = next->partition_count; i-- > 0;) {
            ruleset_partition_remove_node(&next->partitions[i], name);
            if (next->partitions[i].link_count == 0)
                ruleset_remove_partition(next, next->partitions[i].name);
        }
        for (size_t i = next->fault_count; i-- > 0;)
            if (!strcmp(next->faults[i].link.from, name) || !strcmp(next->faults[i].link.to, name))
                ruleset_remove_fault(next, next->faults[i].name);
    }
}

static void remove_groups(const struct gateway *gateway, json_t *kept, json_t *spec)
{
    json_t *groups = json_copy(kube_at(spec, "groups"));
    for (size_t i = json_array_size(groups); i-- > 0;)
        if (is_released(gateway, kept, kube_text(json_array_get(groups, i), "name")))
            json_array_remove(groups, i);
    json_object_set_new(spec, "groups", groups);
}

/* Makes the spec that remains without the target, or leaves *spec NULL if nothing remains. */
[[nodiscard]]
static int remove_target(struct gateway *gateway, const char *target, json_t **spec,
                         struct error *error)
{
    json_t *entries = json_copy(kube_at(gateway->resource, "spec.pods")), *entry = NULL;
    json_t *kept = NULL;
    size_t at = 0, count = json_array_size(entries);
    while (at < count && strcmp(kube_text(json_array_get(entries, at), "target"), target) != 0)
        at++;
    if (at == count && resolve(gateway, target, &entry, NULL) == 0)
        at = find_entry(entries, entry);
    int code = 0;
    if (json_array_remove(entries, at))
        code = error_set(
            error, -ENOENT,
            "'%s' was not adopted as a target: name one such as %s, or none to release all", target,
            kube_text(json_array_get(entries, 0), "target"));
    if (!code && count > 1 && (code = list_pods(gateway, entries, &kept, error)) == 0) {
        struct ruleset next;
        ruleset_copy(&next, &gateway->spec.ruleset);
        remove_rules(gateway, kept, &next);
        *spec = gateway_encode(gateway, &next, "severctl");
        json_object_set(*spec, "pods", entries);
        remove_groups(gateway, kept, *spec);
        ruleset_free(&next);
    }
    json_decref(kept);
    json_decref(entry);
    json_decref(entries);
    return code;
}

/* A deleted resource has no status, so the hosts first confirm a spec without any rules. */
int gateway_release(struct gateway *gateway, const char *target, struct error *error)
{
    json_t *spec = NULL, *stored = NULL;
    struct error silence = {0};
    if (!gateway->resource)
        return error_set(error, -ENOENT, "nothing is adopted in namespace %s",
                         gateway->options.namespace);
    int code = target[0] ? remove_target(gateway, target, &spec, error) : 0;
    if (code)
        return code;
    bool all = !spec;
    json_t *hosts = json_array();
    for (size_t i = 0; i < json_array_size(gateway->pods); i++)
        json_array_append_new(
            hosts, json_pack("{s:s}", "host", kube_text(json_array_get(gateway->pods, i), "host")));
    spec = spec ?: json_pack("{s:O*}", "pods", kube_at(gateway->resource, "spec.pods"));
    code = gateway_store(gateway, spec, &stored, error);
    if (!code)
        (void)gateway_await(gateway, stored, hosts, &silence);
    if (!code && all)
        code = delete_resource(gateway, error);
    if (!code && silence.code == -ETIMEDOUT)
        code = error_set(error, -EIO, "the release is stored, but %s", silence.message);
    json_decref(stored);
    json_decref(spec);
    json_decref(hosts);
    return code;
}
