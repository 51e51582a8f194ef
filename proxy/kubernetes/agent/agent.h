/* Implements `severd --kubernetes`, which runs on each host of a cluster (doc/KUBERNETES.md).
 *
 * Theory of operation. One thread watches all Rulesets and the pods that they select. Each Ruleset
 * has a plan (plan.h), and a child severd (child.h) while it selects a pod of this host. A child
 * knows only the pods of its Ruleset, so no rule can affect another namespace or the host. Whatever
 * can block runs on other threads, so that a change never waits for it. */
#ifndef SEVER_KUBERNETES_AGENT_AGENT_H
#define SEVER_KUBERNETES_AGENT_AGENT_H

#include "proxy/base/error.h"

/* Serves the Node named `host` until SIGINT, SIGTERM or SIGHUP arrives, which the caller must have
 * blocked. The children's sockets are created in `directory`. `adopt_by` may be NULL. */
[[nodiscard]]
int agent_run(const char *host, const char *directory, const char *adopt_by, struct error *error);

#endif
