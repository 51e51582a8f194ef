/* The story of a simulated run, told once it is over as a real one is while it happens. */
#ifndef SEVER_CHAOS_RUN_SIM_EVENTS_H
#define SEVER_CHAOS_RUN_SIM_EVENTS_H

#include "chaos/run/events.h"
#include "chaos/sim/sim.h"

void sim_events_print(struct teller *teller, const struct sim_result *result);

#endif
