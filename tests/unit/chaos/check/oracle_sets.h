/* The generator and the oracles of sets. */
#ifndef SEVER_TESTS_CHECK_ORACLE_SETS_H
#define SEVER_TESTS_CHECK_ORACLE_SETS_H

#include "tests/unit/chaos/check/lib_trial.h"

#include "chaos/history/reads.h"
#include "tests/unit/chaos/check/lib_expectation.h"

enum check_verdict run_set(struct trial *trial);
enum check_verdict run_seen(struct trial *trial);

#endif
