/* Runs a pipeline with random faults, traffic, ruleset changes and timer lateness. After each step,
 * it checks these invariants:
 * - Each pushed or copied unit is held, or was delivered or dropped exactly once.
 * - The byte count matches the held units, and none of them is overdue.
 * - Logical times never decrease, and are never ahead of the clock.
 * - Streams keep their order, and lose only the data that a fault discards.
 * - A connection is ended at most once.
 *
 * The randomness comes from a seed, or from a fuzzer's input until that runs out. */
#ifndef SEVER_TESTS_FAULT_TRIAL_H
#define SEVER_TESTS_FAULT_TRIAL_H

#include "tests/unit/proxy/fault/world.h"

#include <inttypes.h>

#include "proxy/base/random.h"
#include "proxy/fault/type.h"

enum { UNITS = 500, CAPACITY = 40 * UNITS, FAULTS = 6 };

struct trial {
    uint64_t seed;
    struct random_stream dice;
    const uint8_t *bytes; /* the fuzzer's input, or NULL to use `dice` */
    size_t left;
    enum fault_medium medium;
    struct world *world;
    struct harness *harness, *other; /* the flow, and one that shares rates with it */
    size_t checked;                  /* the number of records checked so far */
    uint64_t delivered, dropped, last_at_ns;
    int64_t last_id;
    bool cleared;
    bool gone[UNITS];
    uint64_t pushed_bytes[UNITS];
};

#define holds(trial, condition)                                                                    \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("seed %" PRIu64 ": %s does not hold", (trial)->seed, #condition);             \
    } while (0)

void run_trial(struct trial *trial);

#endif
