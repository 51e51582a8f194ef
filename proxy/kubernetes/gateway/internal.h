/* Declares what the gateway's files share. This header is internal to proxy/kubernetes/gateway. */
#ifndef SEVER_KUBERNETES_GATEWAY_INTERNAL_H
#define SEVER_KUBERNETES_GATEWAY_INTERNAL_H

#include <pthread.h>
#include <semaphore.h>

#include "proxy/api/api.h"
#include "proxy/kubernetes/client.h"
#include "proxy/kubernetes/gateway/gateway.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/kubernetes/service.h"

struct gateway {
    struct gateway_options options;
    struct text collection, path, url; /* `path` is the resource's. */
    struct kube_client *client;
    struct kube_watch *watch;
    struct kube_selection selection;
    struct kube_selection endpoints; /* These are the pods behind named Services. */
    json_t *shutdowns; /* This maps ended pods' UIDs to their crashed container, or to {}. */
    json_t *strays;    /* This maps the uncovered ones' addresses to {"definition", "pod"}. */
    json_t *uncovered; /* This says which of them has escaped the rules, or is NULL. */
    json_t *service_warnings;  /* These are the results of the last check of the Services. */
    uint64_t service_check_ns; /* The next one is due at this time. */
    bool has_had_rules;        /* The gateway has seen a partition or a fault in the resource. */
    struct kube_call *renewal;
    uint64_t renew_ns;
    int64_t written;       /* This is the generation of this gateway's last write, or 0. */
    bool disturbed;        /* Another client has changed the spec since the first write. */
    _Atomic bool modified; /* A write has created a new generation. */

    /* gateway_update derives these from the watches. `resource` is NULL if there is none. */
    json_t *resource, *pods, *reports, *status;
    struct kube_spec spec;
    struct error problem; /* This says why the spec or its pods could not be read. */
    uint64_t changes_seen;

    struct api *api;
    json_t *isolated;     /* This is the "isolate" of the request in progress, or NULL. */
    json_t *announced;    /* These warnings have been sent as events. */
    struct error outcome; /* This is the result of the last adoption or release. */
    bool overdue;         /* The outcome must be delivered, or the ruleset derived again. */

    /* Another thread holds `callers`, sets `job`, writes to `wake_fd` and waits for `done`. */
    pthread_t thread;
    pthread_mutex_t callers;
    sem_t done;
    struct gateway_job *_Atomic job;
    int wake_fd, socket_fd;
};

/* Renews the lease if that is due, and waits as kube_client_wait does. `fd` may be -1. */
void gateway_wait(struct gateway *gateway, int fd, uint64_t deadline_ns);
/* Returns false, and changes nothing, while the pods of a new selection are being listed. */
bool gateway_update(struct gateway *gateway);
/* Makes this the ruleset that the API sees, and leaves the argument empty. */
void gateway_show(struct gateway *gateway, struct ruleset *ruleset);
/* Waits until the watches have caught up with `stored`, which the API server has returned, and the
 * hosts of `pods` have reported. With NULL, those are the hosts of the selected pods.
 * The option awaits_former_hosts adds the hosts whose reports still list a pod. */
[[nodiscard]]
int gateway_await(struct gateway *gateway, json_t *stored, json_t *pods, struct error *error);
/* Replaces the spec, or creates the resource. Returns -ESTALE if another client wrote first. */
[[nodiscard]]
int gateway_store(struct gateway *gateway, json_t *spec, json_t **stored, struct error *error);
/* Returns a new spec that has these rules, and is otherwise like the current one. */
json_t *gateway_encode(const struct gateway *gateway, const struct ruleset *next, const char *by);

/* Adds the groups among `names`, which is a string or nested arrays, without any members. */
void gateway_add_groups(struct ruleset *ruleset, json_t *names);
/* Returns a new array of the groups in the rules of `next`. Unless `known` is NULL, the rules that
 * it also has are skipped. */
json_t *gateway_list_groups(const struct ruleset *next, const struct ruleset *known);
struct kube_lookup gateway_lookup(struct gateway *gateway);
/* Looks up the Services in `added`, repeats the earlier lookups of those in `used`, and removes the
 * definitions of all others. */
[[nodiscard]]
int gateway_resolve_services(struct gateway *gateway, json_t *used, json_t *added, json_t *spec,
                             struct error *error);
/* Fails if one of these groups matches nothing. */
[[nodiscard]]
int gateway_check_groups(const struct ruleset *ruleset, json_t *pods, json_t *names,
                         struct error *error);
/* Sets `uncovered` for good if a pod has joined a Service, and may have escaped its rules. */
void gateway_watch_endpoints(struct gateway *gateway);
/* Appends a warning for each way in which traffic may have escaped through a Service. */
void gateway_check_services(struct gateway *gateway, json_t *warnings);

[[nodiscard]]
int gateway_adopt(struct gateway *gateway, json_t *targets, struct error *error);
[[nodiscard]]
int gateway_release(struct gateway *gateway, const char *target, struct error *error);
struct api_backend gateway_backend(struct gateway *gateway);

#endif
