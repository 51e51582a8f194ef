/* The checkers of locks whose requests name an owner. Jepsen's locks have none, and are checked
 * as registers instead. */
#ifndef SEVER_CHAOS_CHECK_DATA_LOCK_H
#define SEVER_CHAOS_CHECK_DATA_LOCK_H

#include "chaos/check/check.h"

/* A hold is a time in which a client relied on a lock. It begins with the response that grants the
 * lock. It ends after the planned time, when the client sends a release, or when a renewal reports
 * that the lock is lost, whichever comes first. */
struct lock_hold {
    const struct history_operation *grant; /* the successful acquisition or renewal */
    uint64_t begin_ns, end_ns;
};
struct lock_holds {
    struct lock_hold *items; /* sorted by key and then by beginning; the caller frees them */
    size_t count, capacity;
};

/* With `within_leases`, each acquisition and each renewal has a hold of its own, which also ends
 * with its lease. A lease counts from the request, because no server can start it earlier. */
struct lock_holds lock_find_holds(const struct history *history, bool within_leases);
/* Counts the attempts to acquire a lock that were pending while another owner held it. Only
 * attempts that ended after `after_ns` count, and only holds that began before `before_ns`. */
size_t lock_count_contention(const struct history *history, const struct lock_holds *holds,
                             uint64_t after_ns, uint64_t before_ns);

/* Waiting for a lock is no outage. This marks the slots that a client missed while some lock was
 * held, if its request then got a response. Histories of other workloads stay unchanged. */
void lock_excuse_waiting(struct history *history);

static inline bool lock_is_acquired(const struct history_operation *operation)
{
    return operation->function == HISTORY_ACQUIRE && operation->outcome == HISTORY_OK;
}

/* Checks mutual exclusion, and the fencing tokens if there are any. Times are shown relative to
 * `origin_ns`. */
void check_lock_history(const struct history *history, bool within_leases, uint64_t origin_ns,
                        struct check_result *result);

#endif
