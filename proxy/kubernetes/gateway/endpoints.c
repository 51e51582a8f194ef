/* Notices when traffic escapes a rule through a Service or one of its later endpoints.
 *
 * A run may not read Services, but it watches the pods behind those of its own namespace. Any other
 * client looks the Services up again when it is asked for the status. */
#include <errno.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/gateway/internal.h"
#include "proxy/kubernetes/service.h"

/* A check may list all EndpointSlices, and `severctl watch` asks for the status for each frame. */
#define CHECK_INTERVAL_NS (10 * NS_PER_S)

/* Remembers the pods that are neither selected nor known by an address. A pod that is being deleted
 * may disappear from the selection first. */
static void add_strays(struct gateway *gateway, json_t *definitions, json_t *pods)
{
    json_t *pod, *definition;
    size_t i, k;
    gateway->strays = gateway->strays ?: json_object();
    json_array_foreach(pods, i, pod)
    {
        const char *name = kube_text(pod, "name");
        if (kube_named(gateway->pods, name) || kube_at(pod, "pod.metadata.deletionTimestamp"))
            continue;
        json_array_foreach(definitions, k, definition)
        {
            json_t *addresses = kube_at(pod, "addresses");
            bool is_covered = !(kube_number(pod, "entries") >> k & 1);
            for (size_t a = 0; a < json_array_size(addresses); a++)
                is_covered |= kube_lists(kube_at(definition, "addresses"),
                                         json_text(json_array_get(addresses, a)));
            for (size_t a = 0; !is_covered && a < json_array_size(addresses); a++)
                json_object_set_new(gateway->strays, json_text(json_array_get(addresses, a)),
                                    json_pack("{s:O, s:s}", "definition", definition, "pod", name));
        }
    }
}

/* Returns a new sentence, or NULL. A host can report its contact with a pod after that has gone. */
static json_t *find_uncovered(const struct gateway *gateway)
{
    const char *address;
    json_t *stray;
    json_object_foreach(gateway->strays, address, stray)
    {
        if (kube_service_may_miss(kube_at(stray, "definition"), gateway->reports, address))
            return json_sprintf("%s has gained the pod %s, which is not selected",
                                kube_text(stray, "definition.name"), kube_text(stray, "pod"));
    }
    return NULL;
}

void gateway_watch_endpoints(struct gateway *gateway)
{
    json_t *definitions = json_array(), *entries = json_array(), *definition, *pods = NULL;
    const struct ruleset *ruleset = &gateway->spec.ruleset;
    struct error error;
    size_t i;
    json_array_foreach(kube_at(gateway->resource, "spec.groups"), i, definition)
    {
        if (!kube_service_follows_pods(definition))
            continue;
        json_array_append(definitions, definition);
        json_array_append_new(entries,
                              json_pack("{s:s}", "selector", kube_text(definition, "selector")));
    }
    json_t *query = json_pack("{s:{s:s}, s:{s:o}}", "metadata", "namespace",
                              gateway->options.namespace, "spec", "pods", entries);
    if (json_array_size(entries) && !gateway->uncovered) {
        int code = kube_selection_pods(&gateway->endpoints, gateway->client, query, &pods, &error);
        if (code && code != -EINPROGRESS)
            gateway->uncovered =
                json_sprintf("the pods of the Services cannot be watched: %s", error.message);
        else if (ruleset->partition_count || ruleset->fault_count)
            add_strays(gateway, definitions, pods);
    }
    gateway->uncovered = gateway->uncovered ?: find_uncovered(gateway);
    json_decref(pods);
    json_decref(query);
    json_decref(definitions);
}

static void check_services(struct gateway *gateway, json_t *warnings)
{
    const struct kube_lookup lookup = gateway_lookup(gateway);
    const struct ruleset *ruleset = &gateway->spec.ruleset;
    json_t *groups = json_array();
    struct error error;
    for (size_t i = 0; i < ruleset->group_count; i++) {
        const char *name = ruleset->groups[i].name;
        json_t *definition = kube_named(kube_at(gateway->resource, "spec.groups"), name);
        json_array_append_new(groups, json_incref(definition) ?: json_pack("{s:s}", "name", name));
        if (kube_service_is_resolved(definition) &&
            kube_service_verify(&lookup, definition, gateway->reports, NULL, &error) < 0)
            json_array_append_new(warnings, json_string(error.message));
    }
    if (kube_check_detours(&lookup, groups, gateway->reports, &error) < 0)
        json_array_append_new(warnings, json_string(error.message));
    json_decref(groups);
}

void gateway_check_services(struct gateway *gateway, json_t *warnings)
{
    if (monotonic_now_ns() >= gateway->service_check_ns) {
        json_decref(gateway->service_warnings);
        gateway->service_warnings = json_array();
        check_services(gateway, gateway->service_warnings);
        gateway->service_check_ns = monotonic_now_ns() + CHECK_INTERVAL_NS;
    }
    json_array_extend(warnings, gateway->service_warnings);
}
