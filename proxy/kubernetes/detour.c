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

static bool is_in_group(const char *address, json_t *group)
{
    json_t *ranges = kube_at(group, "addresses");
    for (size_t i = 0; i < json_array_size(ranges); i++)
        if (is_in_range(address, json_text(json_array_get(ranges, i))))
            return true;
    return is_in_range(address, kube_text(group, "name"));
}

/* Returns 1 if one of the Service's own addresses is a contact of this kind and not in the group,
 * which may be NULL. Otherwise, it returns 0 or a negative errno. */
static int was_used(const struct kube_lookup *lookup, const char *service, json_t *reports,
                    const char *kind, json_t *group, struct error *error)
{
    json_t *addresses = NULL;
    int code = kube_service_get_addresses(lookup, service, &addresses, error);
    for (size_t i = 0; !code && i < json_array_size(addresses); i++) {
        const char *address = json_text(json_array_get(addresses, i));
        code = kube_has_contact(reports, kind, address) && !is_in_group(address, group);
    }
    json_decref(addresses);
    return code;
}

/* If all endpoints of a Service are selected, each of its replies must have a stamp. */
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

/* Stamps reveal the selected endpoints, so only the others can hide behind a Service. */
static const char *find_hidden_member(json_t *endpoints, json_t *group, json_t *reports)
{
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const char *address = json_text(json_array_get(endpoints, i));
        if (is_in_group(address, group) && !kube_selects_address(reports, address))
            return address;
    }
    return NULL;
}

/* A Service shares its endpoints only with Services of its namespace, but an address can be behind
 * any Service. A user who may not list all of those gets a check of the Ruleset's namespace. */
static int check_group(const struct kube_lookup *lookup, json_t *group, json_t *reports,
                       struct error *error)
{
    json_t *services = NULL, *endpoints;
    const char *own = kube_text(group, "name"), *name;
    enum ruleset_group_kind kind = ruleset_group_kind_of(own);
    int code = 0;
    if (kube_service_is_resolved(group))
        code = list_services(lookup, kube_service_namespace(lookup, own), &services, error);
    else if ((kind == RULESET_GROUP_RANGE || kube_at(group, "addresses")) &&
             list_services(lookup, "", &services, NULL))
        code = list_services(lookup, lookup->namespace, &services, error);
    json_object_foreach(services, name, endpoints)
    {
        const char *member = code ? NULL : find_hidden_member(endpoints, group, reports);
        if (member && (code = was_used(lookup, name, reports, "untracked", group, error)) > 0)
            code = error_set(error, -EREMOTE,
                             "traffic through %s may have reached %s without the rules of %s: give "
                             "that Service the same rules",
                             name, member, own);
    }
    json_decref(services);
    return code;
}

int kube_check_detours(const struct kube_lookup *lookup, json_t *groups, json_t *reports,
                       struct error *error)
{
    int code = 0;
    if (kube_has_contact(reports, "unverified", NULL))
        code = check_selected(lookup, reports, error);
    if (kube_has_contact(reports, "untracked", NULL))
        for (size_t i = 0; !code && i < json_array_size(groups); i++)
            code = check_group(lookup, json_array_get(groups, i), reports, error);
    return code;
}
