/* Makes the decisions of a sweep: whether a server has recovered, how a failure is confirmed, and
 * which fault is repeated. It reads no clock and starts no process. */
#ifndef SEVER_CHAOS_SWEEP_PLANNER_H
#define SEVER_CHAOS_SWEEP_PLANNER_H

#include "chaos/check/liveness/outage.h"
#include "chaos/sweep/result.h"

#define SWEEP_AFFORDABLE_NS (50 * NS_PER_S) /* Emptying a pool once may take this long. */
enum {
    SWEEP_SERIES = 40, /* So many runs meet a random one of ten workers 98 times out of 100. */
    SWEEP_POOL = 20,   /* A leak from a pool of this size should show. */
};

/* The runs without faults that follow a fault. The caller frees `runs`. */
struct sweep_series {
    uint64_t start_ns, patience_ns;
    uint64_t end_ns; /* Unless this is 0, only failures make it last beyond this time. */
    size_t length;   /* It needs this many runs. With 0, a first sign of recovery is enough. */
    size_t stale;    /* Each of this many broken connections may still fail one run. */
    struct usual usual;

    struct account_request *runs;
    size_t count, failures, streak;
    bool has_relapsed; /* A failure has followed a success. */
};

enum sweep_recovery { SWEEP_PENDING, SWEEP_RECOVERED, SWEEP_BROKEN };

void sweep_series_add(struct sweep_series *series, uint64_t start_ns, uint64_t end_ns,
                      bool has_served);
enum sweep_recovery sweep_series_judge(const struct sweep_series *series);
/* Returns the outage that still goes on at the end of the series. */
struct outage sweep_series_find_outage(const struct sweep_series *series);
/* Returns whether `count` runs that took this long will do, where `wanted` quick ones would. */
bool sweep_has_enough_runs(size_t count, uint64_t time_ns, size_t wanted);

/* What is known about the failure at a point. */
struct sweep_failure {
    enum sweep_outcome outcome;
    bool
        is_expected; /* It has been seen before, in this sweep or in the one that --only repeats. */
    bool is_proven, has_lost_worker, has_earlier_faults;
    unsigned repetitions;
    bool has_repeated;
};

enum sweep_step {
    SWEEP_REPEAT_ALONE,
    SWEEP_REPEAT_AFTER_EARLIER,
    SWEEP_ACCEPT, /* This and the following steps are the last one. */
    SWEEP_TEST_RECYCLING,
    SWEEP_LEAVE_UNCONFIRMED,
};

enum sweep_step sweep_plan_confirmation(const struct sweep_failure *failure);

/* Chooses the next fault of the search for a leak, from those that the server has met and the time
 * that it has spent in recovering. The point has no request if the search is over. *least gets the
 * number of faults that every request has had. */
struct sweep_point sweep_plan_repetition(const struct sweep_result *result,
                                         const struct sweep_point *history, size_t count,
                                         uint64_t waited_ns, size_t *least);

#endif
