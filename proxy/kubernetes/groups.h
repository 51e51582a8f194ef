/* Finds the members of the groups that a Ruleset names, without any I/O.
 *
 * Theory of operation. Rules keep the names of their groups, and each host finds the members again
 * whenever a pod changes. A new pod therefore has its rules before its program starts.
 *
 * A group contains only pods that the Ruleset selects, and addresses that its author has written.
 * The hosts never look up a Service, so they cannot reveal anything about another namespace.
 *
 * Each address belongs to one node, but groups can overlap. The address ranges that lie in the same
 * groups therefore share a node, which is a member of all those groups and of `world`. */
#ifndef SEVER_KUBERNETES_GROUPS_H
#define SEVER_KUBERNETES_GROUPS_H

#include <jansson.h>

#include "proxy/fault/ruleset.h"

/* Adds the groups that spec.groups defines. The pods must already be nodes of the ruleset. */
[[nodiscard]]
int kube_groups_declare(json_t *definitions, struct ruleset *ruleset, struct error *error);
/* Finds the members of all groups. `pods` is as in resource.h, and a pod may have a "zone". */
[[nodiscard]]
int kube_groups_fill(json_t *definitions, json_t *pods, struct ruleset *ruleset,
                     struct error *error);
/* Adds a pod to the groups that contain this address. */
void kube_groups_add_address(struct ruleset *ruleset, const char *pod, const char *address);

bool kube_groups_have_ranges(const struct ruleset *ruleset);
bool kube_groups_have_zones(json_t *definitions, const struct ruleset *ruleset);
bool kube_group_is_empty(const struct ruleset *ruleset, const char *name);
/* Returns the name of a group that matches nothing, or NULL. */
const char *kube_groups_find_empty(const struct ruleset *ruleset);

#endif
