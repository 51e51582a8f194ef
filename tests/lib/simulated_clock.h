/* Lets a test decide how much time passes, so that its result does not depend on the machine's
 * speed. It replaces CLOCK_MONOTONIC for the code that is linked into the test, which must use only
 * one thread while the clock is simulated. */
#ifndef SEVER_TESTS_LIB_SIMULATED_CLOCK_H
#define SEVER_TESTS_LIB_SIMULATED_CLOCK_H

#include <stdint.h>

/* The simulated clock continues from the real time. Each reading advances it by 100 ns, so that a
 * loop which polls the clock ends. */
void simulated_clock_start(void);
void simulated_clock_advance(uint64_t duration_ns);

/* Returns to the real clock. Use it as the teardown function of the test. */
int simulated_clock_stop(void **state);

#endif
