/* The account of service lists every request that was due in a run, whether it was sent or not.
 * Availability, latency, recovery and the audit's comparison with the baseline all read this list,
 * so that none of them can overlook a request.
 *
 * A client that waits for a response cannot send its next requests. Without them, a node that hangs
 * would look better than one that refuses (Tene's "coordinated omission"). */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_ACCOUNT_H
#define SEVER_CHAOS_CHECK_LIVENESS_ACCOUNT_H

#include "chaos/check/check.h"

/* Each kind is one bit. A probe is a read. */
enum account_kind { ACCOUNT_READS = 1, ACCOUNT_WRITES = 2, ACCOUNT_ANY = 3 };
#define ACCOUNT_NO_NODE SIZE_MAX
/* While the audit watches a server, it sends requests at this interval. */
#define ACCOUNT_AUDIT_INTERVAL_MS 50

struct account_request {
    const char *name; /* the node to which it was sent, or would have been */
    size_t node;      /* the index of that node, or ACCOUNT_NO_NODE */
    uint64_t due_ns;
    uint64_t settled_ns; /* The client stopped waiting then. An unsent request settles at once. */
    /* Exactly one of these two is set, depending on whether the request was sent. */
    const struct history_operation *operation;
    const struct history_missed *missed;
    /* A read that took the place of a write and failed has both kinds, because the client could
     * not write either. */
    uint8_t kinds;
    bool is_answered;
    bool is_of_audit;
    bool is_frozen;     /* It was answered, but only after its node had been frozen. */
    uint64_t waited_ns; /* the latency of the response that blocked it, or HISTORY_NEVER */
    bool is_held;       /* It was not sent, because its client was waiting for a response. */
    bool is_stuck;      /* That wait ended in a timeout, or the node was frozen. */
    bool wrote_nothing; /* It is a write that was answered without a change, like a failed cas. */
};

/* It points into the history and the timeline, which must outlive it. */
struct account {
    const struct history *history;
    const struct check_timeline *timeline;
    struct account_request *requests; /* in the order in which they were due */
    size_t count;
};

/* With a probe's name, it takes only that probe's requests from a history of probes. */
struct account account_create(const struct history *history, const struct check_timeline *timeline,
                              const char *probe);
/* Appends the audit's requests of this probe, or of the clients if the name is empty. */
void account_add_audit(struct account *account, const struct check_audit *audit, const char *probe);
/* Moves each redirected request to the node that its client asked, and returns those nodes. */
node_set account_undo_redirects(struct account *account);
void account_free(struct account *account);

/* Returns the index of the first request that was due at or after this time. */
size_t account_find(const struct account *account, uint64_t time_ns);
/* Returns whether the request was sent, and shows whether its node serves this kind. A replica may
 * answer a write that has nothing to change, so that shows nothing about writes. */
bool account_tests(const struct account_request *request, enum account_kind kind);
/* Returns whether the request was not sent because the cluster kept its client waiting. */
bool account_is_blocked(const struct account_request *request);
/* Returns when the baseline begins. That is 0 unless a rehearsal has left out earlier requests. */
uint64_t account_find_baseline_ns(const struct account *account);
/* Returns how long the node took for a request before the faults, or else in the whole run. */
uint64_t account_find_usual_latency_ns(const struct account *account, size_t node);
/* A node is frozen if its clients wait for longer than this without any answer. */
uint64_t account_find_freeze_ns(const struct account *account, size_t node);
/* Returns the median latency of the node's answered requests that were due in this time, or 0 if
 * there were fewer than three. */
uint64_t account_find_latency_ns(const struct account *account, size_t node, uint64_t from_ns,
                                 uint64_t until_ns);

#endif
