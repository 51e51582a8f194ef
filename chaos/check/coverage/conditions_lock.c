/* The coverage conditions of locks. A lock that is stuck never has two holders, so a response that
 * calls it busy proves little by itself. */
#include <stdlib.h>

#include "chaos/check/coverage/conditions.h"
#include "chaos/check/data/lock.h"
#include "proxy/base/hash_table.h"

/* Returns when the last fault of a timeline began. Random faults are taken as a whole. */
static uint64_t last_fault_ns(const struct checker *checker)
{
    uint64_t begin_ns = checker->begin_ns;
    for (size_t i = 0; i < checker->timeline->fault_count; i++)
        if (checker->timeline->faults[i].begin_ns > begin_ns)
            begin_ns = checker->timeline->faults[i].begin_ns;
    return begin_ns;
}

bool coverage_lock_changed_owner(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    uint64_t fault_ns = last_fault_ns(checker);
    struct hash_table grants = {0};
    bool has_changed = false;
    for (size_t i = 0; !has_changed && i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        has_changed = lock_is_acquired(operation) &&
                      hash_table_add(&grants, history_key_number(operation->key), 1) > 1 &&
                      operation->return_ns >= fault_ns;
    }
    hash_table_free(&grants);
    return has_changed ||
           coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                            "no lock changed its owner%s; make the run longer or the workload's "
                            "'hold' shorter, and check that 'release' works",
                            checker->faults ? " during or after the last fault" : "");
}

/* A cluster that forgets its locks in a restart shows that only if a client still holds one. Random
 * restarts that outlast half of a lease give no occasion for that (workload_extend_hold). */
static bool was_held_across_restart(struct coverage *coverage, const struct lock_holds *holds)
{
    const struct checker *checker = &coverage->checker;
    uint64_t lease_ns = coverage->workload->lease_ms * NS_PER_MS, alive_ns = 0;
    bool has_restarted = false, was_held = false;
    for (size_t i = 0; i < checker->timeline->count && !was_held; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        alive_ns = period->alive ? period->end_ns : alive_ns;
        if (period->alive || !period->restarting)
            continue;
        bool is_over = i + 1 < checker->timeline->count && period[1].alive;
        was_held = is_over &&
                   lock_count_contention(checker->history, holds, period->end_ns, period->begin_ns);
        has_restarted |= was_held || fault_policy_of(checker->expectation)->needs_every_fault ||
                         !lease_ns || (is_over && period->end_ns - alive_ns < lease_ns / 2);
    }
    return coverage_is_enough(coverage, CONDITION_LOCK_HELD_IN_RESTART, was_held, has_restarted);
}

bool coverage_lock_was_contended(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    struct lock_holds holds =
        lock_find_holds(checker->history, checker->expectation->within_leases);
    const char *missing = NULL;
    if (!lock_count_contention(checker->history, &holds, last_fault_ns(checker), HISTORY_NEVER))
        missing = "no client tried to acquire a held lock once the faults, if any, had begun; use "
                  "more 'clients', fewer 'keys' or a longer 'hold'";
    else if (!was_held_across_restart(coverage, &holds))
        missing = "no lock was held across the restart of the cluster; make the workload's 'hold' "
                  "and 'lease' longer than the outage";
    free(holds.items);
    return !missing || coverage_missing(coverage, CAUSE_DRAWN_FAULTS, "%s", missing);
}
