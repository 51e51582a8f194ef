/* Adopts running containers and network namespaces as nodes (doc/CONTAINERS.md).
 *
 * Theory of operation. Each node has a thread for blocking work, which follows its target
 * (follow.h) and attaches a cable (cable.h) to each of its devices. The control thread publishes
 * the cables to the workers, and renews their leases as long as it and the workers are responsive.
 * Only the control thread calls these functions, and only adoption_destroy blocks. */
#ifndef SEVER_ADOPT_ADOPTION_H
#define SEVER_ADOPT_ADOPTION_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/fault/plan.h"
#include "proxy/packet/cable.h"

struct adoption;

struct adoption_options {
    const char *method; /* "ebpf", "nftables", or NULL for the first of them that works */
    unsigned workers;
    bool clustered; /* Other hosts adopt the ruleset's other nodes (packet/cable.h). */
    void *context;
    /* Updates the ruleset to have the nodes that adoption_node lists, and publishes it. `requested`
     * is true if an API request caused the change. */
    int (*change)(void *context, bool requested, struct error *error);
    void (*publish)(void *context); /* Republishes the active plan. */
    /* Returns whether every worker's loop has run since the last call. */
    bool (*workers_live)(void *context);
};

[[nodiscard]]
int adoption_create(const struct adoption_options *options, struct adoption **adoption,
                    struct error *error);
/* Ends all leases, so that packets bypass severd from now on. */
void adoption_end_leases(struct adoption *adoption);
/* Call this after the workers have stopped. Accepts NULL. */
void adoption_destroy(struct adoption *adoption);

/* Call adoption_run when adoption_fd is readable, and at the time adoption_due_ns. UINT64_MAX means
 * that nothing is due. */
int adoption_fd(const struct adoption *adoption);
uint64_t adoption_due_ns(const struct adoption *adoption);
void adoption_run(struct adoption *adoption);
/* Returns the messages about unrequested events since the last call, or NULL. The caller owns the
 * array. */
json_t *adoption_take_news(struct adoption *adoption);

/* These start an atomic request, and only one may be in progress. `words` lists the targets
 * (target.h) and is copied. An empty `name` releases all nodes. */
void adoption_adopt(struct adoption *adoption, json_t *words);
void adoption_release(struct adoption *adoption, const char *name);
/* Returns the outcome of the last request, or -EINPROGRESS until it has ended. */
[[nodiscard]]
int adoption_outcome(const struct adoption *adoption, struct error *error);

/* Enumerates the adopted nodes, followed by host, peers and world, which represent addresses that
 * are not adopted. Returns NULL after the last one. */
const char *adoption_node(const struct adoption *adoption, size_t index,
                          enum ruleset_node_kind *kind);
/* Returns the table for a publication of the plan, or NULL if nothing is adopted. `remote` has the
 * nodes of the ruleset whose addresses identify them if they are not adopted. */
struct packet_cables *adoption_cables(struct adoption *adoption, const struct fault_plan *plan,
                                      const struct ruleset_node *const *remote, size_t count);
json_t *adoption_describe(struct adoption *adoption); /* Returns the response to GET /v1/adopted. */
/* Returns a NETLINK_SOCK_DIAG socket of the node's namespace, which the caller closes, or a
 * negative value if there is none. */
int adoption_open_sock_diag(struct adoption *adoption, const char *name);

#endif
