/* Runs the fault pipeline in virtual time. The input chooses the faults, their order and
 * parameters, the traffic, the scheduling delays and the rule changes. The invariants are in
 * tests/unit/proxy/fault/trial.h. */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/proxy/fault/trial.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct trial trial = {.seed = 1, .bytes = bytes, .left = size};
    if (size > 0)
        run_trial(&trial);
    return 0;
}
