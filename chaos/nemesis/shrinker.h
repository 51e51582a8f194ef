/* Proposes smaller variants of a failing experiment, in the manner of delta debugging (Zeller and
 * Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
 *
 * The shrinker runs nothing. The caller tries the candidates in their order, accepts the first one
 * that still fails, and asks again. A sweep ends when no remaining candidate fails. */
#ifndef SEVER_CHAOS_NEMESIS_SHRINKER_H
#define SEVER_CHAOS_NEMESIS_SHRINKER_H

#include "chaos/check/check.h"
#include "chaos/experiment/experiment.h"

struct shrinker;

/* The experiment must outlive the shrinker. The roles are those of the failing run, in time order
 * and with times from the start of the workload. They tell which node led at each step. No
 * candidate cuts a fault down to less than `fault_min_ns`, although it may remove the fault. Nor
 * does it cut out less than a twentieth of that time, which would only remove a safety margin. */
struct shrinker *shrinker_create(const struct experiment *experiment,
                                 const struct check_role *roles, size_t role_count,
                                 uint64_t fault_min_ns);
void shrinker_destroy(struct shrinker *shrinker);

/* Returns the best experiment so far. The pointer is always the same. */
const struct experiment *shrinker_best(const struct shrinker *shrinker);
/* Returns a shallow copy of a candidate. The caller frees its `steps` and nothing else. */
struct experiment shrinker_candidate(const struct shrinker *shrinker, size_t index);

/* Begins a sweep over all candidates for the best experiment so far. */
void shrinker_begin_sweep(struct shrinker *shrinker);
/* Replaces the sweep with candidates that have one fault and a short run, the longest first. */
void shrinker_list_single_faults(struct shrinker *shrinker);
/* Returns the number of candidates that are left in this sweep. */
size_t shrinker_count(const struct shrinker *shrinker);
/* Returns true if the candidate removes faults or replaces names with roles. The other candidates
 * only have a shorter run, less load or rounder times. */
bool shrinker_changes_faults(const struct shrinker *shrinker, size_t index);
/* Returns true if the candidate replaces all names of nodes with roles. */
bool shrinker_names_roles(const struct shrinker *shrinker, size_t index);
/* Returns true if the candidate leaves the torn and damaged sectors to the seed of the run. Only
 * real processes have such a candidate, that is, shrinkers whose `fault_min_ns` is not 0. */
bool shrinker_drops_seeds(const struct shrinker *shrinker, size_t index);
/* Makes a candidate the best experiment, with the seed that made it fail. The sweep continues with
 * the changes that came after this one, which are numbered from 0 again. */
void shrinker_accept(struct shrinker *shrinker, size_t index, uint64_t seed);
/* Ends the sweep, and sets the best experiment to what it was before the last `changes` accepted
 * candidates. 0 restores the latest one. Returns false if fewer were accepted. */
bool shrinker_go_back(struct shrinker *shrinker, size_t changes);

#endif
