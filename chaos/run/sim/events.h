/* Prints the event log of a simulated run after it has ended, in the format of a real run. */
#ifndef SEVER_CHAOS_RUN_SIM_EVENTS_H
#define SEVER_CHAOS_RUN_SIM_EVENTS_H

#include "chaos/run/events.h"
#include "chaos/sim/sim.h"

void run_sim_events_print(struct event_printer *printer, const struct sim_result *result);

#endif
