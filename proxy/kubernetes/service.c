/* Where the evidence is incomplete, the checks assume that traffic has escaped:
 *
 * - A run reads the history of the EndpointSlices, so it also notices an endpoint that has come and
 *   gone. If the user may not watch them or the API server has discarded that history, any change
 *   counts as a new endpoint that a pod may have used.
 * - To find the Services of an address or a CIDR, the user must be allowed to list the
 *   EndpointSlices of all namespaces. Otherwise, Sever checks only the Ruleset's namespace, and
 *   reports a group that no packet has matched if the hosts do not track all flows.
 * - A host lists 128 addresses for each check, and after that, every address counts as used. The
 *   same holds if its severd is too old to list contacts, and Sever then asks for an upgrade. */
#include "proxy/kubernetes/service.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/base/json_text.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/wire/client.h"

struct service {
    json_t *object, *slices;
    char slices_path[KUBE_SERVICE_PATH_MAX];
    bool is_local;
};

/* This skips host names, and the ClusterIP "None" of a headless Service. */
static void add_addresses(json_t *addresses, json_t *list)
{
    struct address address;
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i), *text = kube_at(item, "ip") ?: item;
        if (address_parse_host(json_text(text), &address, NULL) == 0)
            json_array_append(addresses, text);
    }
}

void kube_service_add_endpoints(json_t *addresses, json_t *slice)
{
    json_t *endpoints = kube_at(slice, "endpoints");
    for (size_t i = 0; i < json_array_size(endpoints); i++)
        add_addresses(addresses, kube_at(json_array_get(endpoints, i), "addresses"));
}

static json_t *list_own_addresses(json_t *object)
{
    json_t *addresses = json_array();
    add_addresses(addresses, kube_at(object, "spec.clusterIPs"));
    add_addresses(addresses, kube_at(object, "spec.externalIPs"));
    add_addresses(addresses, kube_at(object, "status.loadBalancer.ingress"));
    return addresses;
}

static json_t *list_addresses_and_node_ports(json_t *object)
{
    json_t *addresses = list_own_addresses(object), *ports = kube_at(object, "spec.ports");
    for (size_t i = 0; i < json_array_size(ports); i++) {
        char text[sizeof(":65535")];
        uint16_t port = (uint16_t)kube_number(json_array_get(ports, i), "nodePort");
        snprintf(text, sizeof(text), ":%u", port);
        if (port && !kube_lists(addresses, text))
            json_array_append_new(addresses, json_string(text));
    }
    return addresses;
}

static json_t *list_endpoints(const struct service *service)
{
    json_t *addresses = json_array(), *slices = kube_at(service->slices, "items");
    for (size_t i = 0; i < json_array_size(slices); i++)
        kube_service_add_endpoints(addresses, json_array_get(slices, i));
    return addresses;
}

static json_t *define(const char *group, const struct service *service)
{
    json_t *addresses = list_addresses_and_node_ports(service->object);
    json_t *endpoints = list_endpoints(service);
    json_t *labels = service->is_local ? kube_at(service->object, "spec.selector") : NULL, *value;
    struct text selector = {0};
    const char *key;
    json_object_foreach(labels, key, value)
        text_append(&selector, "%s%s=%s", selector.length ? "," : "", key, json_text(value));
    json_array_extend(addresses, endpoints);
    json_t *definition = json_pack("{s:s, s:s*, s:o, s:b}", "name", group, "selector",
                                   selector.data, "addresses", addresses, "headless",
                                   kube_lists(kube_at(service->object, "spec.clusterIPs"), "None"));
    json_decref(endpoints);
    text_free(&selector);
    return definition;
}

const char *kube_service_namespace(const struct kube_lookup *lookup, const char *group)
{
    const char *dot = strchr(group, '.');
    return dot ? dot + 1 : lookup->namespace;
}

/* The caller releases the objects, even after a failure. */
[[nodiscard]]
static int fetch(const struct kube_lookup *lookup, const char *group, bool with_slices,
                 struct service *service, struct error *error)
{
    char path[KUBE_SERVICE_PATH_MAX];
    const char *name = strchr(group, '/') + 1, *namespace = kube_service_namespace(lookup, group);
    int length = (int)strcspn(name, ".");
    struct error why;
    *service = (struct service){.is_local = strcmp(namespace, lookup->namespace) == 0};
    if (!length || !*namespace || strchr(namespace, '.'))
        return error_set(error, -EINVAL, "write service/NAME or service/NAME.NAMESPACE, not %s",
                         group);
    snprintf(path, sizeof(path), "/api/v1/namespaces/%s/services/%.*s", namespace, length, name);
    snprintf(service->slices_path, KUBE_SERVICE_PATH_MAX,
             "/apis/discovery.k8s.io/v1/namespaces/%s/endpointslices"
             "?labelSelector=kubernetes.io%%2Fservice-name%%3D%.*s",
             namespace, length, name);
    if (lookup->get(lookup->context, path, &service->object, &why) ||
        (with_slices && lookup->get(lookup->context, service->slices_path, &service->slices, &why)))
        return error_set(error, -EIO, "cannot look up %s: %s", group, why.message);
    return 0;
}

int kube_service_get_addresses(const struct kube_lookup *lookup, const char *group,
                               json_t **addresses, struct error *error)
{
    struct service service;
    int code = fetch(lookup, group, false, &service, error);
    if (!code)
        *addresses = list_own_addresses(service.object);
    json_decref(service.object);
    return code;
}

int kube_service_resolve(const struct kube_lookup *lookup, const char *group, json_t **definition,
                         json_t **slices, struct error *error)
{
    struct service service;
    int code = fetch(lookup, group, true, &service, error);
    json_t *found = define(group, &service);
    if (!code && json_array_size(kube_at(found, "addresses")) == 0)
        code = error_set(error, -EINVAL,
                         "%s has neither a ClusterIP nor an endpoint: name an address or a CIDR",
                         group);
    if (!code)
        *definition = json_incref(found);
    if (!code && slices)
        *slices = json_incref(service.slices);
    json_decref(found);
    json_decref(service.object);
    json_decref(service.slices);
    return code;
}

bool kube_service_is_resolved(json_t *definition)
{
    return kube_at(definition, "headless") &&
           ruleset_group_kind_of(kube_text(definition, "name")) == RULESET_GROUP_SERVICE;
}

bool kube_service_follows_pods(json_t *definition)
{
    return kube_service_is_resolved(definition) && kube_text(definition, "selector")[0];
}

bool kube_service_may_miss(json_t *definition, json_t *reports, const char *endpoint)
{
    return json_is_true(kube_at(definition, "headless")) ||
           kube_has_contact(reports, "direct", endpoint);
}

/* Adds all endpoints since the earlier list, and returns whether they are known. If the API server
 * has discarded that history or the user may not watch it, the slices must be unchanged. */
static bool add_past_endpoints(const struct kube_lookup *lookup, const struct service *service,
                               json_t *earlier, json_t *addresses)
{
    char path[2 * KUBE_SERVICE_PATH_MAX];
    snprintf(path, sizeof(path), "%s&watch=true&timeoutSeconds=1", service->slices_path);
    wire_path_append_query(path, sizeof(path), "resourceVersion",
                           kube_text(earlier, "metadata.resourceVersion"));
    json_t *events = lookup->watch(lookup->context, path), *event;
    bool is_complete = events != NULL;
    size_t i;
    json_array_foreach(events, i, event)
    {
        is_complete &= strcmp(kube_text(event, "type"), "ERROR") != 0;
        kube_service_add_endpoints(addresses, kube_at(event, "object"));
    }
    json_decref(events);
    return is_complete || json_equal(kube_at(earlier, "items"), kube_at(service->slices, "items"));
}

[[nodiscard]]
static int check_address(json_t *definition, const char *address, struct error *error)
{
    if (kube_lists(kube_at(definition, "addresses"), address))
        return 0;
    return error_set(
        error, -EREMOTE,
        "%s has gained the address %s, which its rules do not cover: repeat the command",
        kube_text(definition, "name"), address);
}

/* Returns whether a pod may have used an endpoint of which nothing is known. */
static bool may_miss_any(json_t *definition, json_t *reports)
{
    json_t *contacts = kube_at(reports, "contacts.direct");
    for (size_t i = 0; i < json_array_size(contacts); i++) {
        const char *address = json_text(json_array_get(contacts, i));
        if (!kube_selects_address(reports, address) && check_address(definition, address, NULL))
            return true;
    }
    return json_is_true(kube_at(definition, "headless"));
}

[[nodiscard]]
static int check_endpoints(const struct kube_lookup *lookup, const struct service *service,
                           json_t *definition, json_t *reports, json_t *slices, struct error *error)
{
    json_t *endpoints = list_endpoints(service);
    bool is_uncertain = slices && kube_service_may_miss(definition, reports, NULL) &&
                        !add_past_endpoints(lookup, service, slices, endpoints);
    int code = 0;
    for (size_t i = 0; !code && i < json_array_size(endpoints); i++) {
        const char *address = json_text(json_array_get(endpoints, i));
        if (kube_service_may_miss(definition, reports, address) &&
            !(kube_service_follows_pods(definition) && kube_selects_address(reports, address)))
            code = check_address(definition, address, error);
    }
    json_decref(endpoints);
    if (!code && is_uncertain && may_miss_any(definition, reports))
        return error_set(error, -EREMOTE,
                         "the endpoints of %s have changed, so its rules may have missed one: "
                         "repeat the command",
                         kube_text(definition, "name"));
    return code;
}

int kube_service_verify(const struct kube_lookup *lookup, json_t *definition, json_t *reports,
                        json_t *slices, struct error *error)
{
    struct service service;
    bool is_watched = slices && kube_service_follows_pods(definition);
    int code = fetch(lookup, kube_text(definition, "name"), !is_watched, &service, error);
    json_t *own = list_addresses_and_node_ports(service.object);
    for (size_t i = 0; !code && i < json_array_size(own); i++)
        code = check_address(definition, json_text(json_array_get(own, i)), error);
    if (!code && !is_watched)
        code = check_endpoints(lookup, &service, definition, reports, slices, error);
    json_decref(own);
    json_decref(service.object);
    json_decref(service.slices);
    return code;
}
