/* Looks up the Services that rules name, and checks that no traffic has escaped a rule through a
 * Service. Only clients do this, with their user's permissions. */
#ifndef SEVER_KUBERNETES_SERVICE_H
#define SEVER_KUBERNETES_SERVICE_H

#include <stdbool.h>

#include <jansson.h>

#include "proxy/base/error.h"

enum { KUBE_SERVICE_PATH_MAX = 512 };

struct kube_lookup {
    /* Sends a GET request to the API server. On success, *response is a new reference. */
    int (*get)(void *context, const char *path, json_t **response, struct error *error);
    /* Runs a watch to its end, and returns a new array of its events, or NULL if it has failed. */
    json_t *(*watch)(void *context, const char *path);
    void *context;
    const char *namespace; /* This is the Ruleset's namespace. */
};

/* `group` is service/NAME or service/NAME.NAMESPACE. On success, *definition is a new entry for
 * spec.groups with the Service's addresses, NodePorts and current endpoints. Unless `slices` is
 * NULL, it gets a new reference to the list of EndpointSlices. */
[[nodiscard]]
int kube_service_resolve(const struct kube_lookup *lookup, const char *group, json_t **definition,
                         json_t **slices, struct error *error);

/* On success, *addresses is a new array of the Service's own IP addresses. */
[[nodiscard]]
int kube_service_get_addresses(const struct kube_lookup *lookup, const char *group,
                               json_t **addresses, struct error *error);
const char *kube_service_namespace(const struct kube_lookup *lookup, const char *group);
/* Appends the addresses of an EndpointSlice to the array. */
void kube_service_add_endpoints(json_t *addresses, json_t *slice);

/* Returns whether kube_service_resolve has made this entry of spec.groups. */
bool kube_service_is_resolved(json_t *definition);
/* Returns whether it has, and a selector finds the Service's pods in the Ruleset's namespace. */
bool kube_service_follows_pods(json_t *definition);

/* The remaining functions take the result of kube_merge_reports. */

/* Returns whether traffic may have escaped to an endpoint that the definition lacks. A ClusterIP
 * covers that endpoint, unless a pod has used its own address. */
bool kube_service_may_miss(json_t *definition, json_t *reports, const char *endpoint);
/* Looks the Service up again, and fails if it has gained an address of its own, or an endpoint that
 * its rules may have missed. A run passes the `slices` of kube_service_resolve instead of NULL, so
 * that endpoints that have come and gone count too. It must watch pods with a selector itself. */
[[nodiscard]]
int kube_service_verify(const struct kube_lookup *lookup, json_t *definition, json_t *reports,
                        json_t *slices, struct error *error);
/* Fails if a pod has used a Service that the hosts cannot see through, and that has selected
 * pods or an address in one of these groups. They have the form of spec.groups. If a host is too
 * old to list contacts, every such Service counts as used. */
[[nodiscard]]
int kube_check_detours(const struct kube_lookup *lookup, json_t *groups, json_t *reports,
                       struct error *error);

#endif
