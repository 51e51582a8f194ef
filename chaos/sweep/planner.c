#include "chaos/sweep/planner.h"

#include <stdlib.h>

#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define SLOW_RUN_NS (500 * NS_PER_MS)
/* Faults are no longer cheap once the recoveries from them have taken this long, for each
 * MANY_FAULTS. */
#define CHEAP_NS (5 * NS_PER_S)
enum { STREAK_MAX = 8, RELAPSE_RUNS = 3 * SWEEP_SERIES, SUSPICION_RUNS = 10 * SWEEP_SERIES };
enum { FEW_FAULTS = 3 * SWEEP_POOL, MANY_FAULTS = 6 * SWEEP_POOL };

/* ---- recovery -------------------------------------------------------------------------------- */

void sweep_series_add(struct sweep_series *series, uint64_t start_ns, uint64_t end_ns,
                      bool has_served)
{
    static const struct history_operation sent;
    if (!has_served && series->stale) {
        series->stale--;
        series->count = series->streak = 0;
        return;
    }
    series->has_relapsed |= !has_served && series->streak;
    series->streak = has_served ? series->streak + 1 : 0;
    series->failures += !has_served;
    ARRAY_APPEND(series->runs, series->count,
                 (struct account_request){.due_ns = start_ns,
                                          .settled_ns = end_ns,
                                          .operation = &sent,
                                          .is_answered = has_served});
}

struct outage sweep_series_find_outage(const struct sweep_series *series)
{
    static const struct experiment_expectation expectation;
    const struct quiet_time quiet = {.healed_ns = series->start_ns,
                                     .end_ns = series->start_ns,
                                     .is_final = true,
                                     .only_end = true};
    struct server server = {0};
    for (size_t i = 0; i < series->count; i++)
        ARRAY_APPEND(server.requests, server.count, &series->runs[i]);
    struct outage outage =
        outage_find(&(struct checker){.expectation = &expectation}, &quiet, &server, series->usual);
    free(server.requests);
    return outage;
}

bool sweep_has_enough_runs(size_t count, uint64_t time_ns, size_t wanted)
{
    return count >= wanted ||
           (count >= SWEEP_SERIES / 4 && count >= wanted / 4 && time_ns >= wanted * SLOW_RUN_NS);
}

static bool is_enough(const struct sweep_series *series, size_t count, size_t wanted)
{
    const struct account_request *end = series->runs + series->count;
    return count &&
           sweep_has_enough_runs(count, end[-1].settled_ns - (end - count)->due_ns, wanted);
}

static bool has_sign_of_recovery(const struct sweep_series *series)
{
    return series->streak > 2 * series->failures || series->streak >= STREAK_MAX;
}

/* Returns whether no further run fits, and the runs so far give no reason to take more time. */
static bool may_end_early(const struct sweep_series *series)
{
    const struct account_request *last = &series->runs[series->count - 1];
    uint64_t run_ns = last->settled_ns - last->due_ns;
    if (!series->end_ns || last->settled_ns + run_ns <= series->end_ns)
        return false;
    if (series->has_relapsed)
        return series->failures == 1 && series->streak >= SWEEP_SERIES / 4;
    return has_sign_of_recovery(series);
}

/* A relapse may be an ordinary error or a broken worker. It takes more runs to tell them apart. */
enum sweep_recovery sweep_series_judge(const struct sweep_series *series)
{
    if (!series->count)
        return SWEEP_PENDING;
    bool is_late =
        series->runs[series->count - 1].settled_ns >= series->start_ns + series->patience_ns;
    if (!series->length && !series->streak)
        return is_late ? SWEEP_BROKEN : SWEEP_PENDING;
    if (!series->length)
        return has_sign_of_recovery(series) ? SWEEP_RECOVERED : SWEEP_PENDING;
    if (may_end_early(series))
        return SWEEP_RECOVERED;
    if (is_enough(series, series->streak, series->has_relapsed ? RELAPSE_RUNS : series->length))
        return SWEEP_RECOVERED;
    struct outage outage = sweep_series_find_outage(series);
    if (outage_is_violation(&outage))
        return is_late && !series->streak && series->failures > 1 ? SWEEP_BROKEN : SWEEP_PENDING;
    size_t served = series->count - series->failures;
    bool is_over = outage.kind == OUTAGE_NONE ? is_enough(series, served, RELAPSE_RUNS)
                                              : is_late && served >= SUSPICION_RUNS;
    return is_over && series->streak ? SWEEP_RECOVERED : SWEEP_PENDING;
}

/* ---- confirmation ---------------------------------------------------------------------------- */

enum sweep_step sweep_plan_confirmation(const struct sweep_failure *failure)
{
    if (failure->is_expected || failure->has_repeated)
        return SWEEP_ACCEPT;
    if (!failure->repetitions)
        return SWEEP_REPEAT_ALONE;
    /* A worker that ends only after many runs may have been retired on purpose. */
    if (failure->repetitions == 1 && failure->has_earlier_faults &&
        (failure->outcome != SWEEP_CRASH || failure->is_proven))
        return SWEEP_REPEAT_AFTER_EARLIER;
    if (failure->is_proven)
        return SWEEP_ACCEPT;
    return failure->has_lost_worker ? SWEEP_TEST_RECYCLING : SWEEP_LEAVE_UNCONFIRMED;
}

/* ---- leaks ----------------------------------------------------------------------------------- */

/* These faults do not make the server wait for a timeout. */
static bool is_cheap(enum sweep_fault fault)
{
    return fault <= SWEEP_HALF_REPLY || fault == SWEEP_CLOSE;
}

/* Only one request may leak, so each gets enough faults to empty the pool. If that takes few runs,
 * each of its faults does so on its own. */
struct sweep_point sweep_plan_repetition(const struct sweep_result *result,
                                         const struct sweep_point *history, size_t count,
                                         uint64_t waited_ns, size_t *least)
{
    struct sweep_point best = {0};
    size_t least_own = 0, total = 0;
    *least = 0;
    for (size_t k = 0; k < count; k++)
        total += is_cheap(history[k].fault);
    for (size_t i = 0; i < result->listing.count * SWEEP_FAULTS; i++) {
        struct sweep_point point = {&result->listing.requests[i / SWEEP_FAULTS], i % SWEEP_FAULTS};
        size_t faults = 0, own = 0;
        if (!is_cheap(point.fault) ||
            !sweep_is_survival(result->cells[i / SWEEP_FAULTS][point.fault].outcome))
            continue;
        for (size_t k = 0; k < count; k++) {
            faults += history[k].request == point.request && is_cheap(history[k].fault);
            own += history[k].request == point.request && history[k].fault == point.fault;
        }
        if (!best.request || faults < *least || (faults == *least && own < least_own)) {
            best = point;
            *least = faults;
            least_own = own;
        }
    }
    bool is_done = *least >= SWEEP_POOL && (least_own >= SWEEP_POOL || total >= FEW_FAULTS);
    uint64_t affordable_ns =
        total < SWEEP_POOL ? SWEEP_AFFORDABLE_NS : CHEAP_NS * (1 + total / MANY_FAULTS);
    if (is_done || waited_ns >= affordable_ns)
        best.request = NULL;
    return best;
}
