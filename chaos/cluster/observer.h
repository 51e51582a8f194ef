/* Polls each node for its role and term. The requests bypass severd, so they work even while the
 * node is isolated. */
#ifndef SEVER_CHAOS_CLUSTER_OBSERVER_H
#define SEVER_CHAOS_CLUSTER_OBSERVER_H

#include "chaos/check/liveness/readiness.h"
#include "chaos/cluster/cluster.h"

struct observer_state {
    char role[24]; /* the reported role, or "" before the first response */
    char term[24];
    char leader[RULESET_NAME_MAX];
    char quorum[24];
};

struct observer_change {
    uint64_t at_ns; /* on the monotonic clock */
    size_t node;
    struct observer_state before, now;
    bool has_outdated_term; /* The node leads, but still reports the previous term. */
};

/* This is called when a node reports a new role or term. The calls come from the observer's
 * threads, one at a time and in chronological order. */
typedef void (*observer_fn)(void *context, const struct observer_change *change);

/* Parses a response to INFO. This function is pure. */
void observer_parse(const char *info, size_t length, struct observer_state *state);

struct check_role_span;
struct observer;
/* The cluster must outlive the observer. */
[[nodiscard]]
int observer_start(struct real_cluster *cluster, enum experiment_system system, observer_fn fn,
                   void *context, struct observer **observer, struct error *error);
/* Returns a copy of the spans in which the nodes have kept their roles. The caller frees it. */
struct check_role_span *observer_copy_spans(struct observer *observer, size_t *count);
/* Appends the node's latest status, and returns the result of that query. */
int observer_read_status(struct observer *observer, size_t node, struct text *info);
/* Returns when the node was ready while it did not lead. */
struct readiness_history observer_read_readiness(struct observer *observer, size_t node);
/* No change of roles is expected while this is set, so most queries may be left out. */
void observer_set_steady(struct observer *observer, bool is_steady);
/* Drops all spans so far. */
void observer_forget(struct observer *observer);
/* The cluster may gain nodes between these two calls. */
void observer_suspend(struct observer *observer);
[[nodiscard]]
int observer_resume(struct observer *observer, struct error *error);
void observer_stop(struct observer *observer);

#endif
