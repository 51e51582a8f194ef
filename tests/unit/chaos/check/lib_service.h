/* Builds runs of three nodes under a steady load, for the tests of availability and recovery. */
#ifndef SEVER_TESTS_UNIT_CHAOS_CHECK_LIB_SERVICE_H
#define SEVER_TESTS_UNIT_CHAOS_CHECK_LIB_SERVICE_H

#include "chaos/check/checker.h"

enum { N1 = 1, N2 = 2, N3 = 4, ALL_NODES = 7, READS = 1, WRITES = 2, BOTH = 3 };
enum { HEAL_MS = 8000 };

struct service_run {
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history;
    struct check_audit audit;
    struct check_result result;
};

/* n1 is cut off from fault_ms to HEAL_MS. Each node answers a read and a write every 100 ms. */
void service_begin(struct service_run *run, uint64_t fault_ms, uint64_t end_ms);
/* Lets the first `failing` of every `cycle` such requests fail between these times. */
void service_fail(struct service_run *run, node_set nodes, unsigned kinds, uint64_t from_ms,
                  uint64_t until_ms, unsigned failing, unsigned cycle);
/* Turns an operation into one that was never sent. */
void service_withhold(struct service_run *run, size_t index, enum history_missed_cause cause);
/* Sets run->result, and returns its verdict. */
enum check_verdict service_check(struct service_run *run,
                                 const struct experiment_expectation *expectation);

#endif
