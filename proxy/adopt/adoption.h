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
    const char *way; /* "ebpf", "nftables"; NULL: the first of them that works here */
    unsigned workers;
    bool clustered; /* Other hosts adopt the ruleset's other nodes (packet/cable.h). */
    void *context;
    /* Makes the nodes of adoption_node those of the ruleset, and publishes that. */
    int (*change)(void *context, bool asked, struct error *error);
    void (*publish)(void *context); /* Republishes the active plan. */
    /* Whether all workers have taken a turn since this was asked last. */
    bool (*workers_live)(void *context);
};

int adoption_create(const struct adoption_options *options, struct adoption **adoption,
                    struct error *error);
/* From now on packets pass by severd. */
void adoption_end_leases(struct adoption *adoption);
void adoption_destroy(struct adoption *adoption); /* when the workers are gone; NULL is fine */

/* adoption_run is due when that is readable, and at that time (UINT64_MAX: never). */
int adoption_fd(const struct adoption *adoption);
uint64_t adoption_due_ns(const struct adoption *adoption);
void adoption_run(struct adoption *adoption);
/* What has happened unasked since the last call: an array of texts, the caller's; or NULL. */
json_t *adoption_take_news(struct adoption *adoption);

/* Requests, one at a time; each is all or nothing. words: as in target.h, copied. name "": all. */
void adoption_adopt(struct adoption *adoption, json_t *words);
void adoption_release(struct adoption *adoption, const char *name);
/* Returns the outcome of the last request, or -EINPROGRESS until it has ended. */
int adoption_outcome(const struct adoption *adoption, struct error *error);

/* The nodes, then those that stand for what is beyond them; NULL behind the last. */
const char *adoption_node(const struct adoption *adoption, size_t index,
                          enum ruleset_node_kind *kind);
/* Returns the table for a publication of the plan, or NULL if nothing is adopted. `remote` has the
 * nodes of the ruleset whose addresses identify them if they are not adopted. */
struct packet_cables *adoption_cables(struct adoption *adoption, const struct fault_plan *plan,
                                      const struct ruleset_node *const *remote, size_t count);
json_t *adoption_describe(struct adoption *adoption); /* GET /v1/adopted */
/* A NETLINK_SOCK_DIAG socket of the node's namespace, the caller's; negative when it has none. */
int adoption_open_diagnosis(struct adoption *adoption, const char *name);

#endif
