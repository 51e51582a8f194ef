/* Runs a test with consecutive seeds. `test SEED [COUNT]` runs COUNT seeds (1 by default), starting
 * at SEED. */
#ifndef SEVER_TESTS_LIB_SEEDS_H
#define SEVER_TESTS_LIB_SEEDS_H

#include "tests/lib/test.h"

#include <stdlib.h>

/* Without arguments, the seeds are 1 to `count`. */
void seeds_read(int argc, char **argv, uint64_t count);

void seeds_run(void (*run)(uint64_t seed));

/* This teardown prints the seed that failed. */
int seeds_print_failure(void **state);

#endif
