/* Decides a regression test, which is a file that records a failure.
 *
 * One run that does not fail may be luck, so variations of it follow (chaos/nemesis/variation.h).
 * The first of these rules that applies amends the result of that run:
 *
 *  1. If a variation fails, in whatever way, the same expectations fail in the result.
 *  2. If the variations were cut short, the test cannot run.
 *  3. If a variation could not run, or the system did not serve in it, the test is unknown.
 *  4. Other variations may merely test too little. Unless a quarter pass, the test is unknown.
 *  5. The first run's verdict stands. As in a search, it passes if it only tested too little. */
#ifndef SEVER_CHAOS_VERDICT_REGRESSION_H
#define SEVER_CHAOS_VERDICT_REGRESSION_H

#include "chaos/experiment/failure.h"
#include "chaos/verdict/result.h"

/* Returns what a replay of this run records: its own failure, or else that of its file. The
 * expectation is borrowed from one of the arguments. */
struct experiment_failure regression_record(const struct run_result *result,
                                            const struct experiment_failure *recorded);
/* Warns if the run has failed, but not in the recorded way. */
void regression_compare(struct run_result *result, const struct experiment_failure *recorded);

/* Returns whether variations have to follow this first run. */
bool regression_is_open(const struct run_result *first);
/* Counts a variation. Returns true if it decides the verdict so far, so its files are needed. */
bool regression_add(struct run_result *first, const struct run_result *variation);
/* Applies the remaining rules, and writes the summary. */
void regression_conclude(struct run_result *first);
/* Lets the other expectations pass if they only lack coverage. It comes before the conclusion. */
void regression_waive_others(struct run_result *first, const char *required);

#endif
