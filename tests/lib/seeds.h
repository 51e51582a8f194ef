/* A test that goes through its seeds, one after the other. Its teardown tells the seed that failed;
 * `test SEED [COUNT]` runs COUNT (1) seeds from that one. */
#ifndef SEVER_TESTS_LIB_SEEDS_H
#define SEVER_TESTS_LIB_SEEDS_H

#include "tests/lib/test.h"

#include <stdlib.h>

/* count: of seeds, from 1, when the command line names none. */
void seeds_read(int argc, char **argv, uint64_t count);

void seeds_run(void (*run)(uint64_t seed));

/* A teardown. */
int seeds_tell(void **state);

#endif
