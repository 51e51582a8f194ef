/* Checks that a timeline can be written as YAML and read back. The fuzzer uses this too. */
#ifndef SEVER_TESTS_EXPERIMENT_ROUND_TRIP_H
#define SEVER_TESTS_EXPERIMENT_ROUND_TRIP_H

#include <stdio.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/step/step.h"

/* Returns false, and prints why, unless every step comes back as it was. */
bool timeline_round_trips(const struct experiment *experiment);

#endif
