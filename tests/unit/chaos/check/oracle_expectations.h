/* The generators and oracles for stale reads, causal order and writes that wait for a heal. Each
 * oracle applies its definition to all pairs of operations, or to each instant. */
#ifndef SEVER_TESTS_CHECK_ORACLE_EXPECTATIONS_H
#define SEVER_TESTS_CHECK_ORACLE_EXPECTATIONS_H

#include "tests/unit/chaos/check/lib_expectation.h"
#include "tests/unit/chaos/check/lib_trial.h"

/* ---- stale reads ---- */

enum check_verdict run_behind(struct trial *trial);

/* ---- causal order ---- */

enum check_verdict run_order(struct trial *trial);

/* ---- writes that wait ---- */

enum check_verdict run_waits(struct trial *trial);

#endif
