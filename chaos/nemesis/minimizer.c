/* The candidates first get one turn each, until none of them fails any more. A removed fault
 * disturbs everything after it, so those that change the faults then get further turns: with other
 * seeds in the simulator, and as repetitions with real processes. After a success, the cycle starts
 * over.
 *
 * A turn is normally one run. With real processes, a failure that depends on timing may recur only
 * in one of N runs, and a single pass then says little. N is therefore measured on the original,
 * and a turn has up to 2N runs. N stays fixed, because the candidates could otherwise make the
 * failure rarer and rarer.
 *
 * Real runs are slow, and many real failures need just one fault. Each fault is therefore tried
 * alone before all that. If one suffices, N is measured on that short run instead. */
#include "chaos/nemesis/minimizer.h"

#include "proxy/base/array.h"

enum {
    SIMULATED_TURNS = 30,
    REAL_TURNS = 3,
    REAL_REPETITIONS = 10,
    MEASURED_FAILURES = 4,
    RUNS_PER_FAILURE_MAX = 6,
    SINGLE_FAULT_RUNS = 12,
};

/* ---- batches --------------------------------------------------------------------------------- */

static struct minimizer_tally add(struct minimizer_tally a, struct minimizer_tally b)
{
    return (struct minimizer_tally){a.runs + b.runs, a.failures + b.failures};
}

bool minimizer_take(struct minimizer *minimizer, bool failed)
{
    struct minimizer_batch *batch = &minimizer->batch;
    if (failed && batch->tally.failures++ == 0)
        batch->first_failure = batch->tally.runs;
    batch->tally.runs++;
    return batch->tally.failures < batch->enough;
}

static struct minimizer_tally run_batch(struct minimizer *minimizer, size_t enough)
{
    struct minimizer_batch *batch = &minimizer->batch;
    batch->enough = enough;
    batch->tally = (struct minimizer_tally){0};
    batch->first_failure = batch->count;
    minimizer->cut_short |= !minimizer->run(minimizer->context);
    return batch->tally;
}

/* Only the simulator needs other seeds to get other runs. */
static struct minimizer_tally repeat(struct minimizer *minimizer, struct minimizer_attempt attempt,
                                     size_t count, size_t enough)
{
    minimizer->batch.count = 0;
    for (size_t i = 0; i < count; i++) {
        attempt.seed &= INT64_MAX;
        ARRAY_APPEND(minimizer->batch.attempts, minimizer->batch.count, attempt);
        attempt.seed += minimizer->simulated;
    }
    return run_batch(minimizer, enough);
}

static struct minimizer_attempt best_attempt(const struct minimizer *minimizer, unsigned skip)
{
    return (struct minimizer_attempt){MINIMIZER_BEST,
                                      shrinker_best(minimizer->shrinker)->seed + skip};
}

struct minimizer_tally minimizer_repeat(struct minimizer *minimizer, unsigned skip, size_t count)
{
    return repeat(minimizer, best_attempt(minimizer, skip), count, SIZE_MAX);
}

/* ---- the starting point, and how often it fails ---------------------------------------------- */

int minimizer_try_single_faults(struct minimizer *minimizer, struct error *error)
{
    struct minimizer_batch *batch = &minimizer->batch;
    uint64_t seed = shrinker_best(minimizer->shrinker)->seed;
    shrinker_list_single_faults(minimizer->shrinker);
    size_t count = shrinker_count(minimizer->shrinker);
    for (size_t first = 0;; first++) {
        batch->count = 0;
        for (size_t i = first; i < count * REAL_TURNS && i < SINGLE_FAULT_RUNS; i++)
            ARRAY_APPEND(batch->attempts, batch->count,
                         ((struct minimizer_attempt){i % count, seed}));
        struct minimizer_tally tally = run_batch(minimizer, 1);
        minimizer->runs += tally.runs;
        if (!tally.failures)
            return 0;
        first += batch->first_failure;
        tally = repeat(minimizer, (struct minimizer_attempt){first % count, seed}, REAL_TURNS, 2);
        minimizer->runs += tally.runs;
        if (tally.failures >= 2) {
            minimizer->baseline = tally;
            shrinker_accept(minimizer->shrinker, first % count, seed);
            int code = minimizer->save(minimizer->context, error);
            return code < 0 ? code : 1;
        }
    }
}

/* These are the longest runs of all, so two failures in a row are taken for a reliable failure. */
void minimizer_measure(struct minimizer *minimizer)
{
    struct minimizer_tally first = minimizer_repeat(minimizer, 0, 2), more = {0};
    if (first.failures < first.runs)
        more = repeat(minimizer, best_attempt(minimizer, 0), 3 * RUNS_PER_FAILURE_MAX - first.runs,
                      MEASURED_FAILURES - first.failures);
    minimizer->baseline = minimizer->original = add(first, more);
    minimizer->runs += minimizer->original.runs;
    minimizer->cut_short = false; /* The measurement has a time limit of its own. */
}

/* Returns N, rounded to the nearest integer. It is 1 if nothing was measured. */
static size_t runs_per_failure(const struct minimizer *minimizer)
{
    size_t runs = minimizer->baseline.runs, failures = minimizer->baseline.failures;
    size_t ratio = failures ? (runs + failures / 2) / failures : runs + 1;
    return ratio < RUNS_PER_FAILURE_MAX ? ratio : RUNS_PER_FAILURE_MAX;
}

/* ---- the search ------------------------------------------------------------------------------ */

/* Lists the attempts for the candidates from `first` on, as far as the budget reaches. */
static void plan(struct minimizer *minimizer, size_t first, bool is_retry)
{
    const struct shrinker *shrinker = minimizer->shrinker;
    const struct experiment *best = shrinker_best(shrinker);
    struct minimizer_batch *batch = &minimizer->batch;
    bool simulated = minimizer->simulated;
    unsigned rounds = !is_retry ? 1 : simulated ? SIMULATED_TURNS - 1 : REAL_TURNS - 1;
    size_t count = shrinker_count(shrinker), rarity = runs_per_failure(minimizer);
    batch->count = 0;
    for (size_t i = first; i < count * rounds; i++) {
        if (is_retry && !shrinker_changes_faults(shrinker, i % count))
            continue;
        if (simulated && batch->count >= minimizer->budget_ns / best->duration_ns)
            break;
        uint64_t seed = is_retry && simulated ? minimizer->runs + batch->count : best->seed;
        /* While the steps name nodes, every later candidate depends on who wins the election. */
        bool insists = !simulated && !is_retry && shrinker_names_roles(shrinker, i);
        /* The sectors that were torn may suit only the file offsets of the original run. */
        bool reseeds = shrinker_drops_seeds(shrinker, i % count);
        for (size_t n = rarity > 1 ? 2 * rarity : insists || reseeds ? REAL_TURNS : 1; n > 0; n--)
            ARRAY_APPEND(
                batch->attempts, batch->count,
                ((struct minimizer_attempt){i % count, reseeds ? (seed + n) & INT64_MAX : seed}));
    }
}

/* Checks that a candidate has not failed by luck, or the result would rarely reproduce. */
static bool fails_again(struct minimizer *minimizer, struct minimizer_attempt attempt)
{
    size_t rarity = runs_per_failure(minimizer), needed = rarity > 1 ? 2 : 1;
    struct minimizer_tally tally = repeat(minimizer, attempt, rarity > 1 ? 3 * rarity : 1, needed);
    minimizer->runs += tally.runs;
    return tally.failures >= needed;
}

/* Accepts the first candidate of the sweep that fails. Returns 1, or 0 if none does. */
static int advance(struct minimizer *minimizer, bool is_retry, struct error *error)
{
    const struct experiment *best = shrinker_best(minimizer->shrinker);
    const struct minimizer_batch *batch = &minimizer->batch;
    bool simulated = minimizer->simulated;
    for (size_t first = 0;;) {
        plan(minimizer, first, is_retry);
        struct minimizer_tally tally = run_batch(minimizer, 1);
        size_t used = batch->first_failure + (tally.failures > 0);
        minimizer->runs += simulated && !minimizer->cut_short ? used : tally.runs;
        minimizer->budget_ns -= simulated ? used * best->duration_ns : 0;
        minimizer->cut_short |= simulated && minimizer->budget_ns < best->duration_ns;
        if (!tally.failures)
            return 0;
        struct minimizer_attempt found = batch->attempts[batch->first_failure];
        if (simulated || fails_again(minimizer, found)) {
            shrinker_accept(minimizer->shrinker, found.candidate, found.seed);
            int code = minimizer->save(minimizer->context, error);
            return code < 0 ? code : 1;
        }
        first = found.candidate + 1;
    }
}

int minimizer_reduce(struct minimizer *minimizer, struct error *error)
{
    int code = 1;
    while (code > 0) {
        bool progress = false;
        shrinker_begin_sweep(minimizer->shrinker);
        while ((code = advance(minimizer, false, error)) > 0)
            progress = true;
        if (code == 0)
            code = progress ? 1 : advance(minimizer, true, error);
    }
    return code;
}

/* A candidate can be accepted by luck, so earlier results are tried until one fails at least two
 * thirds as often as the original. The one that has failed most often is kept. */
int minimizer_confirm(struct minimizer *minimizer, struct minimizer_tally *tally,
                      struct error *error)
{
    size_t count = 3 * runs_per_failure(minimizer), chosen = 0;
    for (size_t back = 0; shrinker_go_back(minimizer->shrinker, back); back++) {
        struct minimizer_tally trial = minimizer_repeat(minimizer, 0, count);
        if (trial.failures >= 2 && count < REAL_REPETITIONS)
            trial = add(trial, minimizer_repeat(minimizer, 0, REAL_REPETITIONS - count));
        minimizer->runs += trial.runs;
        if (back == 0 || trial.failures > tally->failures) {
            *tally = trial;
            chosen = back;
        }
        if (trial.runs < count || trial.failures * count >= 2 * trial.runs)
            break;
    }
    minimizer->runs -= tally->runs;
    shrinker_go_back(minimizer->shrinker, chosen);
    return chosen ? minimizer->save(minimizer->context, error) : 0;
}
