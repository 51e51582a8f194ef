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
 * Many failures need just one fault, so a bisection of the ranked suspects comes before all that.
 * Real runs are slow. If one fault fails reliably, the work therefore ends after QUICK_RUNS, unless
 * the repetitions of the result show that it is not reliable after all.
 *
 * Real programs in virtual time are deterministic, but any edit disturbs their whole run. Faults
 * are therefore first removed by branches, which keep the history up to the removed fault. The
 * first branch drops everything after the violation, which makes all later runs short, and the last
 * fault before the violation is then tried alone. A regression test has to survive a rebuild, so
 * the rest is as with real processes: N is measured on variations, and a candidate must fail in
 * variations too.
 *
 * A control run is a candidate without its faults. If the failure needs a fault, no candidate is
 * accepted before its control has run without failing, so an interrupted result is valid too. A
 * violation of safety is real even without faults, and a failing control then becomes the
 * result. */
#include "chaos/nemesis/minimizer.h"

#include <stdlib.h>

#include "chaos/nemesis/variation.h"
#include "proxy/base/array.h"

enum {
    SIMULATED_TURNS = 30,
    SIMULATED_REPETITIONS = 50,
    SLOW_TURNS = 4,
    REAL_TURNS = 3,
    REAL_REPETITIONS = 10,
    MEASURED_FAILURES = 4,
    RUNS_PER_FAILURE_MAX = 6,
    SINGLE_FAULT_RUNS = 12,
    QUICK_RUNS = 10,
    COMPOUND_TRIES = 2,
    GROUP_MIN = 4, /* Trying to omit smaller groups costs more runs than it saves. */
};

/* ---- batches --------------------------------------------------------------------------------- */

void minimizer_free(struct minimizer *minimizer)
{
    shrinker_free(&minimizer->shrinker);
    free(minimizer->attempts);
}

struct experiment minimizer_experiment(const struct minimizer *minimizer, size_t number)
{
    const struct shrinker *shrinker = &minimizer->shrinker;
    size_t index = minimizer->attempts[number].candidate;
    struct shrinker_change nothing = {.kind = SHRINKER_REMOVE};
    struct experiment experiment =
        shrinker_apply(shrinker, index == MINIMIZER_BEST ? &nothing : &shrinker->changes[index]);
    experiment.seed = minimizer->attempts[number].seed;
    if (minimizer->attempts[number].is_varied)
        variation_apply(&experiment, experiment.seed);
    if (minimizer->attempts[number].is_control)
        shrinker_remove_faults(shrinker, &experiment);
    return experiment;
}

bool minimizer_take(struct minimizer *minimizer, size_t number, bool failed)
{
    struct minimizer_tally *tally = &minimizer->tally;
    if (number == tally->runs && tally->failures < minimizer->enough) {
        *tally = (struct minimizer_tally){tally->runs + 1, tally->failures + failed};
        if (failed)
            minimizer->failing_seed = minimizer->attempts[number].seed;
    }
    return tally->failures < minimizer->enough;
}

static void add_attempt(struct minimizer *minimizer, size_t candidate, uint64_t seed)
{
    ARRAY_APPEND(minimizer->attempts, minimizer->count,
                 ((struct minimizer_attempt){.candidate = candidate, .seed = seed & INT64_MAX}));
}

/* Runs and empties the batch. If it has had enough failures, the last run was one of them. */
static struct minimizer_tally run_batch(struct minimizer *minimizer, size_t enough)
{
    minimizer->enough = enough;
    minimizer->tally = (struct minimizer_tally){0};
    minimizer->cut_short |= !minimizer->run(minimizer->context);
    minimizer->runs += minimizer->tally.runs;
    minimizer->count = 0;
    return minimizer->tally;
}

/* Only deterministic runs need other seeds to get other runs. */
static struct minimizer_tally repeat(struct minimizer *minimizer, size_t candidate, uint64_t seed,
                                     size_t count, size_t enough)
{
    for (size_t i = 0; i < count; i++)
        add_attempt(minimizer, candidate, seed + minimizer->is_deterministic * i);
    return run_batch(minimizer, enough);
}

/* Each variation has a new seed, so that a rate does not count the runs that chose a candidate. */
static struct minimizer_tally vary(struct minimizer *minimizer, size_t candidate, size_t count,
                                   size_t enough)
{
    for (size_t i = 0; i < count; i++) {
        add_attempt(minimizer, candidate,
                    minimizer->shrinker.versions->seed + ++minimizer->variations);
        minimizer->attempts[i].is_varied = true;
    }
    return run_batch(minimizer, enough);
}

/* Adds further runs of the best experiment to a tally, until it has this many runs or failures. */
static void extend(struct minimizer *minimizer, struct minimizer_tally *tally, size_t runs,
                   size_t failures)
{
    size_t count = runs - tally->runs,
           enough = failures == SIZE_MAX ? SIZE_MAX : failures - tally->failures;
    struct minimizer_tally more =
        minimizer->is_deterministic
            ? repeat(minimizer, MINIMIZER_BEST, minimizer->shrinker.best.seed, count, enough)
            : vary(minimizer, MINIMIZER_BEST, count, enough);
    *tally = (struct minimizer_tally){tally->runs + more.runs, tally->failures + more.failures};
    minimizer->reproduced |= more.failures > 0;
}

/* ---- control runs ---------------------------------------------------------------------------- */

static struct minimizer_tally run_control(struct minimizer *minimizer, size_t candidate,
                                          uint64_t seed)
{
    add_attempt(minimizer, candidate, seed);
    minimizer->attempts->is_control = true;
    return run_batch(minimizer, 1);
}

/* A `run` step may be a fault, or it may prepare the test. The control shows which it is. */
bool minimizer_check_original(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    size_t faults = shrinker_count_faults(shrinker, &shrinker->best);
    if (!shrinker->needs_fault || minimizer->is_controlled)
        return true;
    struct minimizer_tally tally = run_control(minimizer, MINIMIZER_BEST, shrinker->best.seed);
    shrinker->pins_commands |= tally.failures > 0;
    if (shrinker_count_faults(shrinker, &shrinker->best) < faults)
        tally = run_control(minimizer, MINIMIZER_BEST, shrinker->best.seed);
    minimizer->is_controlled = tally.runs > 0;
    return !tally.failures;
}

/* Accepts a candidate that has failed, unless its control run speaks against it. */
static bool accept_candidate(struct minimizer *minimizer, size_t index, uint64_t seed)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    struct experiment after = shrinker_apply(shrinker, &shrinker->changes[index]);
    bool is_controlled = minimizer->is_controlled && seed == shrinker->best.seed &&
                         shrinker_has_same_load(&after, &shrinker->best);
    free(after.steps);
    if (shrinker->needs_fault && !is_controlled) {
        struct minimizer_tally tally = run_control(minimizer, index, seed);
        if (!tally.runs || tally.failures)
            return false;
    }
    minimizer->is_controlled = is_controlled || shrinker->needs_fault;
    if (after.step_count < shrinker->best.step_count)
        minimizer->isolation_runs = minimizer->runs;
    shrinker_accept(shrinker, index, seed);
    return minimizer->reproduced = true;
}

/* Removes all faults if a violation of safety occurs without them, and returns whether it did. */
static bool try_without_faults(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    uint64_t seed = shrinker->best.seed;
    if (shrinker->needs_fault || minimizer->is_controlled || !shrinker->best.step_count)
        return false;
    struct minimizer_tally tally = run_control(minimizer, MINIMIZER_BEST, seed);
    minimizer->is_controlled = tally.runs > 0;
    return tally.failures &&
           shrinker_propose(shrinker, (struct shrinker_change){.kind = SHRINKER_CONTROL}) &&
           accept_candidate(minimizer, 0, seed);
}

/* ---- branches -------------------------------------------------------------------------------- */

static bool fails_as_branch(struct minimizer *minimizer, size_t candidate)
{
    add_attempt(minimizer, candidate, minimizer->shrinker.best.seed);
    minimizer->attempts->is_branch = true;
    return run_batch(minimizer, 1).failures;
}

static bool try_omitting(struct minimizer *minimizer, size_t from, size_t count)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    if (!shrinker_propose(shrinker, (struct shrinker_change){SHRINKER_OMIT, count, from, true}) ||
        !fails_as_branch(minimizer, 0) || !accept_candidate(minimizer, 0, shrinker->best.seed))
        return false;
    minimizer->branch = shrinker->best.steps;
    return true;
}

/* Tries each group of this size among the first *count steps. Returns whether any was omitted. */
static bool omit_groups(struct minimizer *minimizer, size_t size, size_t *count)
{
    size_t before = *count;
    for (size_t until = before, from; until > 0; until = from) {
        from = until > size ? until - size : 0;
        if (try_omitting(minimizer, from, until - from))
            *count -= until - from;
    }
    return *count < before;
}

/* The faults after the cause cannot matter, so a bisection finds the last one that does. That is
 * usually the last one before the failure. */
static size_t omit_after_cause(struct minimizer *minimizer, bool ends_at_failure)
{
    const struct experiment *best = &minimizer->shrinker.best;
    size_t last = 0, end = best->step_count;
    while (end && !suspects_is_fault(&best->steps[end - 1]))
        end--;
    for (size_t middle = ends_at_failure ? end - 1 : end / 2; last + 1 < end;
         middle = (last + end) / 2) {
        if (try_omitting(minimizer, middle, EXPERIMENT_STEPS_MAX))
            end = middle;
        else
            last = middle;
    }
    return last;
}

/* Accepts a change if it fails with one of these seeds. */
static bool try_seeds(struct minimizer *minimizer, struct shrinker_change change, uint64_t seed,
                      size_t count)
{
    if (!shrinker_propose(&minimizer->shrinker, change))
        return false;
    struct minimizer_tally tally = repeat(minimizer, 0, seed, count, 1);
    return tally.failures &&
           accept_candidate(minimizer, 0, minimizer->attempts[tally.runs - 1].seed);
}

/* The time of a violation can be an estimate. If the failure needs more, nothing is cut. */
static void drop_late_steps(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    if (try_omitting(minimizer, shrinker->late_step, EXPERIMENT_STEPS_MAX))
        minimizer->cut_version = shrinker->version_count - 1;
    else
        shrinker->end_ns = 0;
}

/* A fault that needs a lucky moment misses it in most branches, although it needs no other fault.
 * Short runs with that fault alone give it several chances for the price of one or two branches. */
bool minimizer_cut(struct minimizer *minimizer, const struct suspect_clues *clues)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    shrinker_plan_cut(shrinker, clues);
    shrinker_rank(shrinker, clues);
    if (shrinker->late_step)
        drop_late_steps(minimizer);
    if (!shrinker->end_ns || shrinker->best.step_count < 2 || !shrinker->likely_count ||
        !try_seeds(minimizer, (struct shrinker_change){SHRINKER_SINGLE, 1, 0, true},
                   shrinker->best.seed, 2 * SLOW_TURNS))
        return false;
    minimizer->branch = NULL;
    return true;
}

/* Ever smaller groups of the faults before the cause are left out, beginning with the latest. */
bool minimizer_omit(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    if (!minimizer->cut_version && !fails_as_branch(minimizer, MINIMIZER_BEST))
        return false;
    minimizer->reproduced = true;
    minimizer->branch = shrinker->best.steps;
    size_t last = omit_after_cause(minimizer, minimizer->cut_version || shrinker->end_ns);
    for (size_t size = last; size > 1 && last > 1;
         size = size >= 2 * GROUP_MIN ? (size + 1) / 2 : 1)
        omit_groups(minimizer, size, &last);
    while (omit_groups(minimizer, 1, &last))
        continue;
    return true;
}

/* ---- the starting point, and how often it fails ---------------------------------------------- */

void minimizer_reproduce(struct minimizer *minimizer)
{
    extend(minimizer, &minimizer->original, minimizer->is_deterministic ? 1 : REAL_TURNS, 1);
}

/* Runs a range of the suspects once, and leaves it as the only candidate. */
static bool fails(struct minimizer *minimizer, unsigned kind, size_t from, size_t count)
{
    return shrinker_propose(&minimizer->shrinker,
                            (struct shrinker_change){kind, count, from, true}) &&
           repeat(minimizer, 0, minimizer->shrinker.best.seed, 1, 1).failures;
}

/* Accepts a range of the suspects if it fails. A real one must fail twice in a row, or else in
 * three of four runs. */
static bool try_suspects(struct minimizer *minimizer, unsigned kind, size_t from, size_t count)
{
    uint64_t seed = minimizer->shrinker.best.seed;
    struct minimizer_tally tally = {2, 2};
    if (!fails(minimizer, kind, from, count))
        return false;
    if (!minimizer->is_deterministic && !fails(minimizer, kind, from, count)) {
        if (repeat(minimizer, 0, seed, 2, 2).failures < 2)
            return false;
        tally = (struct minimizer_tally){4, 3};
    }
    if (!accept_candidate(minimizer, 0, seed))
        return false;
    minimizer->baseline = tally;
    return true;
}

/* Tries the likeliest suspect, then the likeliest two, four and so on, each with a few seeds. */
static bool try_likeliest_suspects(struct minimizer *minimizer)
{
    const struct shrinker *shrinker = &minimizer->shrinker;
    struct shrinker_change change = {SHRINKER_SINGLE, 1, 0, true};
    if (try_seeds(minimizer, change, shrinker->best.seed, 2 * SLOW_TURNS))
        return true;
    change.kind = SHRINKER_SUSPECTS;
    for (change.size = 2; change.size <= shrinker->likely_count; change.size *= 2)
        if (try_seeds(minimizer, change, shrinker->best.seed, SLOW_TURNS))
            break;
    return false;
}

/* A bisection goes astray if the failure does not recur every time, so this tries each suspect. */
static bool try_each_suspect(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    size_t count = shrinker->likely_count;
    for (size_t i = 0; i < count * REAL_TURNS && i < SINGLE_FAULT_RUNS; i++) {
        bool can_move = shrinker_propose(
            shrinker, (struct shrinker_change){SHRINKER_SINGLE, 1, i % count, true});
        if (try_suspects(minimizer, can_move ? SHRINKER_SINGLE : SHRINKER_SUSPECTS, i % count, 1))
            return true;
    }
    return false;
}

/* No single stage of a compound fault is likely to fail alone, so the nearest ones are tried
 * whole. */
static bool try_compound_faults(struct minimizer *minimizer)
{
    const struct shrinker *shrinker = &minimizer->shrinker;
    uint64_t tried_from = UINT64_MAX;
    for (size_t i = 0, tried = 0; i < shrinker->likely_count && tried < COMPOUND_TRIES; i++) {
        struct shrinker_change change =
            shrinker_find_compound(shrinker, shrinker->suspects[i].step);
        if (!change.size || change.from == tried_from)
            continue;
        if (try_seeds(minimizer, change, shrinker->best.seed, REAL_TURNS))
            return true;
        tried_from = change.from;
        tried++;
    }
    return false;
}

/* If one half passes, the other is assumed to fail, and only the last suspect is verified. Twenty
 * faults thus take one run for the nearest, five for the bisection, and three to verify. */
bool minimizer_isolate(struct minimizer *minimizer, const struct suspect_clues *clues)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    shrinker_rank(shrinker, clues);
    size_t from = 0, count = shrinker->likely_count;
    if (shrinker->suspect_count < 2 || count == 0 || try_compound_faults(minimizer))
        return false;
    if (minimizer->is_slow)
        return try_likeliest_suspects(minimizer);
    minimizer->is_bisecting = true;
    for (size_t half = clues->failure_ns ? 1 : count / 2; count > 1; half = count / 2) {
        bool failed = fails(minimizer, SHRINKER_SUSPECTS, from, half);
        from += failed ? 0 : half;
        count = failed ? half : count - half;
    }
    minimizer->is_bisecting = false;
    if (try_suspects(minimizer, SHRINKER_SINGLE, from, 1) ||
        try_suspects(minimizer, SHRINKER_SUSPECTS, from, 1)) {
        if (!minimizer->is_deterministic &&
            minimizer->baseline.failures == minimizer->baseline.runs)
            minimizer->run_limit = QUICK_RUNS;
        return true;
    }
    if (!minimizer->is_deterministic && try_each_suspect(minimizer))
        return true;
    count = shrinker->likely_count;
    if (count < shrinker->suspect_count && !try_suspects(minimizer, SHRINKER_SUSPECTS, 0, count))
        try_suspects(minimizer, SHRINKER_NAMED_SUSPECTS, 0, count);
    return false;
}

/* If the first half of the variations all fail, the rest would add little. */
static struct minimizer_tally measure_rate(struct minimizer *minimizer)
{
    struct minimizer_tally tally = vary(minimizer, MINIMIZER_BEST, REAL_REPETITIONS / 2, SIZE_MAX);
    if (tally.failures == tally.runs)
        return tally;
    struct minimizer_tally more = vary(minimizer, MINIMIZER_BEST, REAL_REPETITIONS / 2, SIZE_MAX);
    return (struct minimizer_tally){tally.runs + more.runs, tally.failures + more.failures};
}

/* Makes a variation that has failed the best experiment, which is then an ordinary timeline. */
static bool accept_variation(struct minimizer *minimizer, uint64_t seed)
{
    return shrinker_propose(&minimizer->shrinker,
                            (struct shrinker_change){.kind = SHRINKER_VARY, .from = seed}) &&
           accept_candidate(minimizer, 0, seed);
}

/* One lucky history may have done without faults that usually help. If the smaller experiment
 * rarely fails, and the original clearly fails more often, the work starts over from that. */
static void measure_in_virtual_time(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    struct minimizer_tally tally = measure_rate(minimizer);
    if (tally.failures && (!minimizer->reproduced || minimizer->branch))
        accept_variation(minimizer, minimizer->failing_seed);
    if (2 * tally.failures < tally.runs &&
        shrinker->best.step_count < shrinker->versions[minimizer->cut_version].step_count) {
        shrinker->best = shrinker->versions[minimizer->cut_version];
        minimizer->original = measure_rate(minimizer);
        if (minimizer->original.failures > 1 &&
            minimizer->original.failures * tally.runs >=
                (2 * tally.failures + 2) * minimizer->original.runs &&
            accept_variation(minimizer, minimizer->failing_seed))
            tally = minimizer->original;
        shrinker->best = shrinker->versions[shrinker->version_count - 1];
    }
    minimizer->baseline = tally;
    minimizer->baseline_version = shrinker->version_count - 1;
}

/* These are the longest runs of all, so two failures in a row are taken for a reliable failure. */
void minimizer_measure(struct minimizer *minimizer)
{
    struct minimizer_tally *tally = &minimizer->baseline;
    if (minimizer->is_slow) {
        measure_in_virtual_time(minimizer);
        return;
    }
    if (!tally->runs)
        extend(minimizer, tally, 2, SIZE_MAX);
    if (tally->failures < tally->runs && tally->failures < MEASURED_FAILURES)
        extend(minimizer, tally, 3 * RUNS_PER_FAILURE_MAX, MEASURED_FAILURES);
    if (minimizer->shrinker.version_count == 1)
        minimizer->original = *tally;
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
    const struct shrinker *shrinker = &minimizer->shrinker;
    bool is_deterministic = minimizer->is_deterministic;
    unsigned turns = minimizer->is_slow ? SLOW_TURNS
                     : is_deterministic ? SIMULATED_TURNS
                                        : REAL_TURNS;
    unsigned rounds = is_retry ? turns - 1 : 1;
    size_t count = shrinker->count, rarity = runs_per_failure(minimizer);
    for (size_t i = first; i < count * rounds; i++) {
        const struct shrinker_change *change = &shrinker->changes[i % count];
        if (is_retry && !change->changes_faults &&
            !(minimizer->is_slow && change->kind == SHRINKER_CUT_END))
            continue;
        /* Several faults follow their roles better by the key `leader` than by words. */
        if (minimizer->is_slow && shrinker->best.step_count > 1 &&
            shrinker->best.steps->leader[0] &&
            (change->kind == SHRINKER_ALL_ROLES || change->kind == SHRINKER_ROLES))
            continue;
        if (is_deterministic &&
            minimizer->count >= minimizer->budget_ns / shrinker->best.duration_ns)
            break;
        uint64_t seed =
            is_retry && is_deterministic ? minimizer->runs + minimizer->count : shrinker->best.seed;
        /* While the steps name nodes, every later candidate depends on who wins the election. */
        bool insists = !is_deterministic && !is_retry && change->kind == SHRINKER_ALL_ROLES;
        /* The sectors that were torn may suit only the file offsets of the original run. */
        bool reseeds = change->kind == SHRINKER_SEEDS;
        for (size_t n = rarity > 1 ? 2 * rarity : insists || reseeds ? REAL_TURNS : 1; n > 0; n--)
            add_attempt(minimizer, i % count,
                        reseeds || (is_deterministic && rarity > 1) ? seed + n : seed);
    }
    /* A candidate that fails needs two more runs: its repetition and its control. */
    while (minimizer->run_limit && minimizer->count &&
           minimizer->runs + minimizer->count + 2 > minimizer->run_limit)
        minimizer->count--;
}

/* Accepts the first candidate of the sweep that fails, and returns whether there was one. A real
 * candidate must fail again, because one that has failed by luck would rarely reproduce. */
static bool advance(struct minimizer *minimizer, bool is_retry)
{
    uint64_t duration_ns = minimizer->shrinker.best.duration_ns;
    size_t rarity = runs_per_failure(minimizer), needed = rarity > 1 ? 2 : 1;
    bool is_deterministic = minimizer->is_deterministic;
    for (size_t first = 0;;) {
        plan(minimizer, first, is_retry);
        struct minimizer_tally tally = run_batch(minimizer, 1);
        minimizer->budget_ns -= is_deterministic ? tally.runs * duration_ns : 0;
        minimizer->cut_short |= is_deterministic && minimizer->budget_ns < duration_ns;
        if (!tally.failures)
            return false;
        struct minimizer_attempt found = minimizer->attempts[tally.runs - 1];
        size_t repetitions = rarity > 1 ? 3 * rarity : 1;
        if (minimizer->is_slow)
            tally = vary(minimizer, found.candidate, repetitions, needed);
        else if (!is_deterministic)
            tally = repeat(minimizer, found.candidate, found.seed, repetitions, needed);
        if (tally.failures == needed && accept_candidate(minimizer, found.candidate, found.seed))
            return true;
        first = found.candidate + 1;
        if (is_retry && (is_deterministic || tally.failures == needed))
            return false; /* Further rounds would find the rejected candidate again and again. */
    }
}

static void sweep_repeatedly(struct minimizer *minimizer)
{
    bool progress;
    do {
        shrinker_begin_sweep(&minimizer->shrinker);
        for (progress = false; advance(minimizer, false);)
            progress = true;
    } while (progress || advance(minimizer, true) || try_without_faults(minimizer));
}

void minimizer_reduce(struct minimizer *minimizer)
{
    struct minimizer_tally tally = {0};
    sweep_repeatedly(minimizer);
    if (!minimizer->run_limit)
        return;
    extend(minimizer, &tally, REAL_REPETITIONS, SIZE_MAX);
    if (tally.failures == tally.runs) {
        minimizer->repetitions = tally;
        return;
    }
    /* If the result fails only rarely, it has probably lost a fault that helps. */
    minimizer->run_limit = 0;
    minimizer->baseline = tally;
    if (2 * tally.failures < tally.runs) {
        shrinker_start_over(&minimizer->shrinker);
        minimizer->is_controlled = false;
        minimizer->baseline = (struct minimizer_tally){0};
        minimizer_measure(minimizer);
    }
    sweep_repeatedly(minimizer);
}

/* ---- the result ------------------------------------------------------------------------------ */

/* If no candidate has failed, the result is the original, provided that it fails again. */
static struct minimizer_tally confirm_with_other_seeds(struct minimizer *minimizer)
{
    struct minimizer_tally tally = {0};
    if (!minimizer->reproduced)
        extend(minimizer, &tally, 1, SIZE_MAX);
    if (!minimizer->reproduced)
        return tally;
    return repeat(minimizer, MINIMIZER_BEST, minimizer->shrinker.best.seed + 1,
                  SIMULATED_REPETITIONS, SIZE_MAX);
}

/* Goes back towards the measured version until one fails at least two thirds as often as that. */
static struct minimizer_tally confirm_with_variations(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    struct minimizer_tally baseline = minimizer->baseline;
    size_t measured = minimizer->baseline_version;
    if (!minimizer->reproduced && vary(minimizer, MINIMIZER_BEST, SIMULATED_TURNS, 1).failures)
        accept_variation(minimizer, minimizer->failing_seed);
    for (size_t version = shrinker->version_count - 1; version > measured;
         version = (version + measured) / 2) {
        shrinker->best = shrinker->versions[version];
        struct minimizer_tally tally = measure_rate(minimizer);
        if (!baseline.failures || !measured ||
            (2 * tally.runs >= baseline.runs &&
             3 * tally.failures * baseline.runs >= 2 * baseline.failures * tally.runs))
            return tally;
        minimizer->is_controlled &= shrinker->needs_fault;
    }
    shrinker->best = shrinker->versions[measured];
    return baseline;
}

/* A candidate can be accepted by luck, so earlier results are tried until one fails at least two
 * thirds as often as the original. The one that has failed most often is kept. */
static struct minimizer_tally confirm_by_repetition(struct minimizer *minimizer)
{
    struct shrinker *shrinker = &minimizer->shrinker;
    size_t count = 3 * runs_per_failure(minimizer), chosen = shrinker->version_count - 1;
    struct minimizer_tally tally = {0};
    for (size_t version = shrinker->version_count; version-- > 0;) {
        struct minimizer_tally trial = {0};
        shrinker->best = shrinker->versions[version];
        extend(minimizer, &trial, count, SIZE_MAX);
        if (trial.failures >= 2 && count < REAL_REPETITIONS)
            extend(minimizer, &trial, REAL_REPETITIONS, SIZE_MAX);
        if (version == chosen || trial.failures > tally.failures) {
            tally = trial;
            chosen = version;
        }
        if (trial.runs < count || trial.failures * count >= 2 * trial.runs)
            break;
    }
    shrinker->best = shrinker->versions[chosen];
    minimizer->is_controlled &= shrinker->needs_fault || chosen == shrinker->version_count - 1;
    return tally;
}

struct minimizer_tally minimizer_confirm(struct minimizer *minimizer)
{
    struct minimizer_tally tally = minimizer->repetitions;
    if (try_without_faults(minimizer) || !tally.runs)
        tally = (minimizer->is_slow            ? confirm_with_variations
                 : minimizer->is_deterministic ? confirm_with_other_seeds
                                               : confirm_by_repetition)(minimizer);
    minimizer->runs -= tally.runs;
    return tally;
}
