/* This check finds the parts of an experiment that can't be simulated. */
#ifndef SEVER_CHAOS_SIM_CHECK_H
#define SEVER_CHAOS_SIM_CHECK_H

#include "chaos/experiment/system.h"
#include "chaos/sim/system.h"

/* Returns NULL if the system cannot be simulated. */
const struct sim_system *sim_system_of(enum experiment_system system);

#endif
