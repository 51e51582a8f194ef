/* The generators and the oracles of queues and logs. */
#ifndef SEVER_TESTS_CHECK_ORACLE_STREAMS_H
#define SEVER_TESTS_CHECK_ORACLE_STREAMS_H

#include "tests/unit/chaos/check/lib_trial.h"

/* ---- queues ---- */

enum check_verdict run_queue(struct trial *trial);

/* ---- logs ---- */

enum check_verdict run_log(struct trial *trial);

#endif
