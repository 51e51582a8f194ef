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

/* A cluster that forgets its locks in a restart shows that only if a client still holds one. */
static bool was_held_across_restart(const struct checker *checker, const struct lock_holds *holds)
{
    bool has_restarted = false;
    for (size_t i = 0; i < checker->timeline->count; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        if (period->alive || !period->restarting)
            continue;
        has_restarted = true;
        if (i + 1 < checker->timeline->count && period[1].alive &&
            lock_count_contention(checker->history, holds, period->end_ns, period->begin_ns))
            return true;
    }
    return !has_restarted;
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
    else if (!checker->expectation->random_faults && !was_held_across_restart(checker, &holds))
        missing = "no lock was held across the restart of the cluster; make the workload's 'hold' "
                  "and 'lease' longer than the outage";
    free(holds.items);
    return !missing || coverage_missing(coverage, CAUSE_DRAWN_FAULTS, "%s", missing);
}
