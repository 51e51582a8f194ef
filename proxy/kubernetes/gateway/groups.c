/* Lets the rules of a request name groups that the Ruleset does not have yet. */
#include "proxy/kubernetes/groups.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/kubernetes/gateway/internal.h"
#include "proxy/kubernetes/service.h"

void gateway_add_groups(struct ruleset *ruleset, json_t *names)
{
    const char *name = json_text(names);
    if (ruleset_group_kind_of(name) && strlen(name) < RULESET_NAME_MAX &&
        !ruleset_find_node(ruleset, name) && ruleset->node_count < RULESET_NODES_MAX)
        ruleset_add_group(ruleset, name);
    for (size_t i = 0; i < json_array_size(names); i++)
        gateway_add_groups(ruleset, json_array_get(names, i));
}

static void add_end(json_t *names, const char *name)
{
    if (ruleset_group_kind_of(name) && !kube_lists(names, name))
        json_array_append_new(names, json_string(name));
}

json_t *gateway_list_groups(const struct ruleset *next, const struct ruleset *known)
{
    json_t *names = json_array();
    for (size_t i = 0; i < next->partition_count; i++) {
        const struct ruleset_partition *new = &next->partitions[i];
        const struct ruleset_partition *old =
            known ? ruleset_find_partition(known, new->name) : NULL;
        if (old && ruleset_same_partition(old, new))
            continue;
        for (size_t end = 0; end < new->end_count; end++)
            add_end(names, new->ends[end]);
    }
    for (size_t i = 0; i < next->fault_count; i++) {
        const struct ruleset_fault *new = &next->faults[i];
        const struct ruleset_fault *old = known ? ruleset_find_fault(known, new->name) : NULL;
        if (old && ruleset_same_fault(old, new))
            continue;
        add_end(names, new->link.from);
        add_end(names, new->link.to);
    }
    return names;
}

[[nodiscard]]
static int get(void *client, const char *path, json_t **response, struct error *error)
{
    return kube_request(client, "GET", path, NULL, response, error);
}

struct kube_lookup gateway_lookup(struct gateway *gateway)
{
    return (struct kube_lookup){
        .get = get, .context = gateway->client, .namespace = gateway->options.namespace};
}

static bool is_service(const char *name)
{
    return ruleset_group_kind_of(name) == RULESET_GROUP_SERVICE;
}

int gateway_resolve_services(struct gateway *gateway, json_t *used, json_t *added, json_t *spec,
                             struct error *error)
{
    const struct kube_lookup lookup = gateway_lookup(gateway);
    json_t *old = kube_at(spec, "groups"), *definitions = json_array();
    int code = 0;
    for (size_t i = 0; i < json_array_size(old); i++) {
        json_t *definition = json_array_get(old, i), *fresh = NULL;
        const char *name = kube_text(definition, "name");
        if (is_service(name) && (!kube_lists(used, name) || kube_lists(added, name)))
            continue;
        if (kube_service_is_resolved(definition)) /* A failure must not prevent other changes. */
            (void)kube_service_resolve(&lookup, name, &fresh, NULL, NULL);
        json_array_append_new(definitions, fresh ?: json_incref(definition));
    }
    for (size_t i = 0; !code && i < json_array_size(added); i++) {
        const char *name = json_text(json_array_get(added, i));
        json_t *definition = NULL;
        if (is_service(name))
            code = kube_service_resolve(&lookup, name, &definition, NULL, error);
        json_array_append_new(definitions, definition);
    }
    if (json_array_size(definitions))
        json_object_set(spec, "groups", definitions);
    else
        json_object_del(spec, "groups");
    json_decref(definitions);
    return code;
}

int gateway_check_groups(const struct ruleset *ruleset, json_t *pods, json_t *names,
                         struct error *error)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_text(json_array_get(names, i));
        bool is_zone = ruleset_group_kind_of(name) == RULESET_GROUP_ZONE;
        for (size_t k = 0; is_zone && k < json_array_size(pods); k++) {
            json_t *pod = json_array_get(pods, k);
            if (json_is_true(kube_at(pod, "running")) && !kube_at(pod, "zone"))
                return error_set(error, -EIO, KUBE_UNKNOWN_ZONE, kube_text(pod, "host"));
        }
        if (kube_group_is_empty(ruleset, name))
            return error_set(error, -EINVAL,
                             "%s matches no adopted pod: check its spelling, or adopt its pods",
                             name);
    }
    return 0;
}
