/* Finds Services through which traffic has gone around a rule. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/base/json_text.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/kubernetes/service.h"

#define SLICES_PATH "/apis/discovery.k8s.io/v1/%s%s%sendpointslices"

/* On success, *services is a new object that maps the group names of a namespace's Services to the
 * addresses of their endpoints. An empty namespace means all of them. */
[[nodiscard]]
static int list_services(const struct kube_lookup *lookup, const char *namespace, json_t **services,
                         struct error *error)
{
    char path[KUBE_SERVICE_PATH_MAX], name[KUBE_SERVICE_PATH_MAX];
    json_t *slices = NULL, *slice;
    struct error why;
    size_t i;
    snprintf(path, sizeof(path), SLICES_PATH, *namespace ? "namespaces/" : "", namespace,
             *namespace ? "/" : "");
    if (lookup->get(lookup->context, path, &slices, &why)) {
        json_decref(slices);
        return error_set(error, -EIO, "cannot check which Services the pods have used: %s",
                         why.message);
    }
    *services = json_object();
    json_array_foreach(kube_at(slices, "items"), i, slice)
    {
        const char *service =
            json_text_at(kube_at(slice, "metadata.labels"), "kubernetes.io/service-name");
        if (!service[0])
            continue;
        snprintf(name, sizeof(name), "service/%s.%s", service,
                 kube_text(slice, "metadata.namespace"));
        if (!json_object_get(*services, name))
            json_object_set_new(*services, name, json_array());
        kube_service_add_endpoints(json_object_get(*services, name), slice);
    }
    json_decref(slices);
    return 0;
}

static bool is_in_range(const char *address, const char *range)
{
    struct address_range inner, outer;
    return address_parse_range(address, &inner, NULL) == 0 &&
           address_parse_range(range, &outer, NULL) == 0 && address_range_contains(&outer, &inner);
}

static bool is_in_ranges(const char *address, json_t *ranges)
{
    for (size_t i = 0; i < json_array_size(ranges); i++)
        if (is_in_range(address, json_text(json_array_get(ranges, i))))
            return true;
    return false;
}

/* Returns 1 if one of the Service's own addresses is a contact of this kind and not in the ranges,
 * which may be NULL. Otherwise, it returns 0 or a negative errno. */
[[nodiscard]]
static int was_used(const struct kube_lookup *lookup, const char *service, json_t *reports,
                    const char *kind, json_t *ranges, struct error *error)
{
    json_t *addresses = NULL;
    int code = kube_service_get_addresses(lookup, service, &addresses, error);
    for (size_t i = 0; !code && i < json_array_size(addresses); i++) {
        const char *address = json_text(json_array_get(addresses, i));
        code = kube_has_contact(reports, kind, address) && !is_in_ranges(address, ranges);
    }
    json_decref(addresses);
    return code;
}

/* If all endpoints of a Service are selected, each of its replies must have a stamp. */
[[nodiscard]]
static int check_selected(const struct kube_lookup *lookup, json_t *reports, struct error *error)
{
    json_t *services = NULL, *endpoints;
    const char *name;
    int code = list_services(lookup, lookup->namespace, &services, error);
    json_object_foreach(services, name, endpoints)
    {
        bool is_selected = json_array_size(endpoints) > 0;
        for (size_t i = 0; i < json_array_size(endpoints); i++)
            is_selected &= kube_selects_address(reports, json_text(json_array_get(endpoints, i)));
        if (!code && is_selected)
            code = was_used(lookup, name, reports, "unverified", NULL, error);
        if (code > 0)
            code =
                error_set(error, -EREMOTE,
                          "traffic through %s may have bypassed the rules, because a proxy or "
                          "firewall hides which pod replies: name the Service instead of its pods",
                          name);
    }
    json_decref(services);
    return code;
}

/* --- groups of addresses --- */

struct group {
    const struct kube_lookup *lookup;
    json_t *reports;
    const char *name;
    json_t *ranges;
    json_t *unseen; /* No packet has had an address in these ranges. */
};

/* Fails if the group has an endpoint of the Service, but the packets showed only its ClusterIP.
 * Stamps reveal the selected endpoints, so only the others can be hidden. */
[[nodiscard]]
static int check_hidden_endpoint(const struct group *group, const char *service, json_t *endpoints,
                                 struct error *error)
{
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const char *endpoint = json_text(json_array_get(endpoints, i));
        if (!is_in_ranges(endpoint, group->ranges) ||
            kube_selects_address(group->reports, endpoint))
            continue;
        int code =
            was_used(group->lookup, service, group->reports, "untracked", group->ranges, error);
        if (code <= 0)
            return code;
        return error_set(error, -EREMOTE,
                         "traffic through %s may have reached %s without the rules of %s: give "
                         "that Service the same rules",
                         service, endpoint, group->name);
    }
    return 0;
}

/* Fails if the group has the Service's ClusterIP, but the packets showed only an endpoint. That
 * happens if the network plugin translates the address when a socket connects. */
[[nodiscard]]
static int check_hidden_cluster_ip(const struct group *group, const char *service,
                                   json_t *endpoints, struct error *error)
{
    const char *used = NULL;
    json_t *addresses = NULL;
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const char *endpoint = json_text(json_array_get(endpoints, i));
        if (kube_has_contact(group->reports, "direct", endpoint) &&
            !is_in_ranges(endpoint, group->ranges))
            used = endpoint;
    }
    int code = used ? kube_service_get_addresses(group->lookup, service, &addresses, error) : 0;
    for (size_t i = 0; !code && i < json_array_size(addresses); i++)
        if (is_in_ranges(json_text(json_array_get(addresses, i)), group->unseen))
            code = error_set(error, -EREMOTE,
                             "traffic has bypassed the rules of %s, because its packets go "
                             "straight to the endpoint %s: name %s instead",
                             group->name, used, service);
    json_decref(addresses);
    return code;
}

static json_t *list_unseen(json_t *ranges, json_t *matched)
{
    json_t *unseen = json_array();
    for (size_t i = 0; i < json_array_size(ranges); i++) {
        json_t *range = json_array_get(ranges, i);
        bool is_seen = false;
        for (size_t k = 0; k < json_array_size(matched); k++)
            is_seen |= is_in_range(json_text(json_array_get(matched, k)), json_text(range));
        if (!is_seen)
            json_array_append(unseen, range);
    }
    return unseen;
}

/* A Service shares its endpoints only with Services of its namespace, but an address can belong to
 * any Service. A user who may not list all of those gets a check of the Ruleset's namespace, which
 * is not enough if an untracked translation may be the reason that the group has had no traffic. */
[[nodiscard]]
static int list_related(const struct group *group, bool is_service, json_t **services,
                        struct error *error)
{
    const struct kube_lookup *lookup = group->lookup;
    if (is_service)
        return list_services(lookup, kube_service_namespace(lookup, group->name), services, error);
    if (list_services(lookup, "", services, NULL) == 0)
        return 0;
    if (json_equal(group->unseen, group->ranges) &&
        kube_has_contact(group->reports, "untracked", NULL))
        return error_set(error, -EREMOTE,
                         "no packet has had an address in %s, and the network plugin may translate "
                         "it: if it belongs to a Service, name that instead",
                         group->name);
    return list_services(lookup, lookup->namespace, services, error);
}

[[nodiscard]]
static int check_group(const struct kube_lookup *lookup, json_t *definition, json_t *reports,
                       struct error *error)
{
    struct group group = {lookup, reports, kube_text(definition, "name"), json_array(), NULL};
    json_t *services = NULL, *endpoints;
    const char *service;
    int code = 0;
    json_array_extend(group.ranges, kube_at(definition, "addresses"));
    if (ruleset_group_kind_of(group.name) == RULESET_GROUP_RANGE)
        json_array_append(group.ranges, kube_at(definition, "name"));
    if (!kube_service_is_resolved(definition) && kube_has_contact(reports, "direct", NULL))
        group.unseen = list_unseen(group.ranges, kube_at(reports, "contacts.matched"));
    bool has_untracked =
        json_array_size(group.ranges) && kube_has_contact(reports, "untracked", NULL);
    if (has_untracked || json_array_size(group.unseen))
        code = list_related(&group, kube_service_is_resolved(definition), &services, error);
    json_object_foreach(services, service, endpoints)
    {
        if (!code && has_untracked)
            code = check_hidden_endpoint(&group, service, endpoints, error);
        if (!code && json_array_size(group.unseen))
            code = check_hidden_cluster_ip(&group, service, endpoints, error);
    }
    json_decref(services);
    json_decref(group.ranges);
    json_decref(group.unseen);
    return code;
}

int kube_check_detours(const struct kube_lookup *lookup, json_t *groups, json_t *reports,
                       struct error *error)
{
    int code = 0;
    if (kube_has_contact(reports, "unverified", NULL))
        code = check_selected(lookup, reports, error);
    for (size_t i = 0; !code && i < json_array_size(groups); i++)
        code = check_group(lookup, json_array_get(groups, i), reports, error);
    const char *old_host = json_text(json_array_get(kube_at(reports, "contacts.unlisted"), 0));
    if (code && old_host[0])
        return error_set(error, -EREMOTE,
                         "severd on host %s is too old to show whether traffic through a Service "
                         "has bypassed the rules: upgrade the DaemonSet",
                         old_host);
    return code;
}
