/* Interprets the Ruleset custom resource and the hosts' reports in its status, without any I/O.
 *
 * The functions accept any JSON. `pods` is an array, sorted by name, of the results of
 * kube_pod_summary. Each also has "entries", in which bit i is set if spec.pods[i] selects it. */
#ifndef SEVER_KUBERNETES_RESOURCE_H
#define SEVER_KUBERNETES_RESOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

#define KUBE_API_VERSION "sever.internal/v1alpha1"
#define KUBE_ALL_RULESETS "/apis/" KUBE_API_VERSION "/rulesets"
#define KUBE_RULESETS_IN "/apis/" KUBE_API_VERSION "/namespaces/%s/rulesets"
#define KUBE_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"
#define KUBE_EXPIRES "sever.internal/expires"
#define KUBE_REFRESH "sever.internal/refresh"
#define KUBE_UNKNOWN_ZONE                                                                          \
    "the zone of host %s is unknown: check that its severd runs and may get Nodes"

/* These follow a path such as "metadata.name". They return NULL, "" and 0 if it leads nowhere. */
json_t *kube_at(json_t *json, const char *path);
const char *kube_text(json_t *json, const char *path);
int64_t kube_number(json_t *json, const char *path);
const char *kube_annotation(json_t *resource, const char *key);
/* Returns the element of an array whose "name" is `name`, or NULL. */
json_t *kube_named(json_t *array, const char *name);
/* Returns whether an array contains this string. */
bool kube_lists(json_t *array, const char *text);

/* Returns {"name", "uid", "host", "addresses", "client", "running", "problem", "pod"}, or NULL for
 * a pod that has finished. "host" is "" until the pod is scheduled. "problem" is "" or says why the
 * pod must not be adopted, and such a pod is not a node. "pod" is the whole Pod object. */
json_t *kube_pod_summary(json_t *pod, bool client);
bool kube_has_pod_ended(json_t *pod); /* Its containers have exited for good. */

/* A target is statefulset/NAME, deployment/NAME, daemonset/NAME, pod/NAME or a label selector. The
 * first function appends the API path of its workload, if it has one. The second converts the
 * target and that workload to a new entry of spec.pods. */
[[nodiscard]]
int kube_target_path(const char *target, const char *namespace, struct text *path,
                     struct error *error);
[[nodiscard]]
int kube_target_entry(const char *target, json_t *workload, json_t **entry, struct error *error);

/* Checks spec.pods, which is all that is needed to find the pods. Returns 0 or -EINVAL. */
[[nodiscard]]
int kube_check_selectors(json_t *resource, struct error *error);

/* Holds the desired state of a resource at one moment. */
struct kube_spec {
    /* The nodes are the pods, the groups, the absent nodes that rules name, and the client nodes
     * host, peers and world. They have no addresses. The version is the generation. Partitions and
     * faults keep their for_ns, and always have a set_at_ns. Those that have expired are left
     * out. */
    struct ruleset ruleset;
    json_t *paused, *killed; /* These arrays of names are borrowed from the resource, or NULL. */
    bool expired;            /* The lease or the duration has ended, so no rule is active. */
    bool has_zones;          /* A group is a zone. */
    int64_t changes_at_ns;   /* The next expiry is at this time, or never if it is INT64_MAX. */
};
/* `now_ns` is kube_now_ns. On success, the caller frees spec->ruleset. An error has a place such as
 * "spec.faults[0].link", and leaves *spec empty. */
[[nodiscard]]
int kube_spec_read(json_t *resource, json_t *pods, int64_t now_ns, struct kube_spec *spec,
                   struct error *error);

/* Returns a new JSON string that names the first selector, name, group or rule that does nothing
 * with these pods, or NULL. That is only a warning, because a missing pod may appear later. */
json_t *kube_check_effect(json_t *resource, json_t *pods, const struct kube_spec *spec);

/* Sets the "zone" of each pod whose host has reported it. A host without a zone reports "". */
void kube_assign_zones(json_t *resource, json_t *pods);

/* Checks the hosts that are concerned, which are those of `pods`. Returns 0 if each has reported
 * this generation or a later one, has answered the last refresh, and has adopted its running pods.
 * Otherwise it names the hosts, with -EINPROGRESS if waiting may help, and -EIO if it will not. */
[[nodiscard]]
int kube_check_reports(json_t *resource, json_t *pods, int64_t generation, struct error *error);
/* Call this after kube_check_reports has succeeded. It returns -EINPROGRESS while a host that has
 * lost its last pod may still report a lapse, which is forever if that host is gone. */
[[nodiscard]]
int kube_check_former_hosts(json_t *resource, int64_t generation, struct error *error);

/* Merges the reports into {"lapses", "notes", "nodes", "hosts", "links", "faults", "contacts"}. The
 * first three are as in GET /v1/adopted, where a node also has "host", "uid", "process" and
 * "addresses". A host is {"name", "generation", "problem"}. "links" and "faults" map names to
 * summed counters. */
json_t *kube_merge_reports(json_t *resource, json_t *pods);
/* Returns whether a pod of these merged reports has the address. */
bool kube_selects_address(json_t *reports, const char *address);

/* The "contacts" of a report, merged or not, map "direct", "untracked", "unverified" and "matched"
 * to arrays of addresses (packet/contacts.h). "*" stands for any address. After a merge, "unlisted"
 * has the hosts whose severd is too old to list contacts, and which may have had any. */
void kube_add_contact(json_t *contacts, const char *kind, const char *address);
void kube_merge_contacts(json_t *contacts, json_t *report);
/* If `address` is NULL, returns whether there is any contact of this kind. */
bool kube_has_contact(json_t *reports, const char *kind, const char *address);

#endif
