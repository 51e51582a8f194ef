/* Runs an experiment on Kubernetes. Its clients must be inside the cluster, so `sever run` starts a
 * Job with kubectl, attaches to its pod, and lets the sever in that pod do the run.
 *
 * Each side sends files and then one message (transfer.h). After its request, the user's side sends
 * a heartbeat every second, and the pod exits without it. The pod sends the event log, the
 * files of the results, and the exit status. */
#ifndef SEVER_CHAOS_RUN_POD_KUBERNETES_H
#define SEVER_CHAOS_RUN_POD_KUBERNETES_H

#include "chaos/run/context.h"
#include "proxy/base/version.h"

#define KUBERNETES_POD_COMMAND "--in-pod"
/* Both sides must agree on this. Raise the number whenever the request or its results change. */
#define KUBERNETES_VERSION SEVER_VERSION " (run protocol 4)"
enum { KUBERNETES_REFUSED = 127 }; /* The pod has printed why it cannot do the run. */
enum { KUBERNETES_HEARTBEAT = '.', KUBERNETES_INTERRUPT = 'i' };

/* Does the run in a pod, and sets the result of the started context, unless it fails. No object is
 * left in the cluster, however this process ends. */
[[nodiscard]]
int run_on_kubernetes(struct run_context *context, const char *file_directory, struct error *error);
/* This is the main function of the pod. It keeps all files in the working directory. */
int run_kubernetes_pod_main(void);

/* Returns the manifest of the run's pod. `surroundings` is an array of the namespace's service
 * accounts, pods, LimitRanges and ResourceQuotas, or NULL. */
json_t *run_kubernetes_pod(const char *name, const char *image, json_t *surroundings);
/* Returns the manifest of a Job for that pod, which Kubernetes ends after `limit_ns`. */
json_t *run_kubernetes_job(const char *name, json_t *pod, uint64_t limit_ns);
/* Returns a List of the pod's service account, its permissions and its Ruleset. They have the name
 * of `job`, as the API server has returned it, and they are deleted with it. */
json_t *run_kubernetes_dependents(json_t *job, const struct experiment *experiment);

#endif
