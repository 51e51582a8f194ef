/* Plays the faults of a plan with the nemesis, and reports what each of them did. */
#ifndef SEVER_CHAOS_WITH_FAULTS_H
#define SEVER_CHAOS_WITH_FAULTS_H

#include "chaos/with/command.h"
#include "chaos/with/daemon.h"
#include "chaos/with/network.h"
#include "chaos/with/plan.h"

struct experiment;
struct with_faults;

/* Lets severd validate every fault, and starts the clock. The caller destroys *faults even after a
 * failure. The plan, the daemon, the path and the command must outlive it. */
[[nodiscard]]
int with_faults_create(const struct with_plan *plan, struct with_daemon *daemon,
                       const struct with_command *command, const struct with_path *path,
                       struct with_faults **faults, struct error *error);
/* Begins and ends the faults that are due, and sets *next_ns to the time of the next call. */
[[nodiscard]]
int with_faults_advance(struct with_faults *faults, uint64_t *next_ns, struct error *error);
/* Removes the faults, and prints the effect of each on standard error. Returns the number of those
 * that had none, or a negative errno. The random nemesis counts as one fault. */
[[nodiscard]]
int with_faults_finish(struct with_faults *faults, struct error *error);
void with_faults_destroy(struct with_faults *faults); /* It accepts NULL. */

/* Sets the times of one round of the nemesis: a burst of random faults, and a quiet time. */
void with_faults_draw_round(uint64_t seed, struct experiment *round);
/* Returns which of these kinds the round with this number may use. The first has the number 0. */
unsigned with_faults_round_kinds(unsigned kinds, uint64_t round);

#endif
