/* Interprets what the kubelet and the controllers have recorded in a Pod object. */
#ifndef SEVER_KUBERNETES_POD_STATUS_H
#define SEVER_KUBERNETES_POD_STATUS_H

#include <jansson.h>

/* Adds these members to `node`, and returns it. The containers include native sidecars, which are
 * init containers with the restart policy Always, but no other init containers.
 *
 *   containers  the number of containers
 *   restarts    the sum of their restart counts
 *   exits       that sum, plus the containers that have exited and await their restart
 *   last_exit   {"container", "status", "reason"} of the latest exit, if there was one
 *   instances   {"id", "container", "status"} of each container's current and previous instance, if
 *               its program has started. One that still runs has no status.
 *   started_at  when the last running container started (RFC 3339), or ""
 *   missing     a container that is not in the node's "running", which its host reports, or ""
 *   waiting     why a container or the pod does not run, or ""
 *   settled     whether all containers run, and the pod is not being deleted
 *   ready       whether all containers pass their readiness probes
 *   deleted     whether the pod is being deleted
 *   workload    the pod's controller, such as "deployment/api", or "" */
json_t *kube_add_pod_status(json_t *node, json_t *pod);
/* Returns a container of a deleted pod that has had a fatal signal or has run out of memory, as a
 * new object like those in "instances", or NULL. */
json_t *kube_find_shutdown_crash(json_t *pod);

#endif
