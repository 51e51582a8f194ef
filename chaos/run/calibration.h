/* Calibrates the client of a run, and adapts the run to the result. */
#ifndef SEVER_CHAOS_RUN_CALIBRATION_H
#define SEVER_CHAOS_RUN_CALIBRATION_H

#include "proxy/base/error.h"

struct run;

/* Call this once the nodes have opened their ports. It also runs the client's `setup`. */
int run_calibrate_client(struct run *run, struct error *error);

#endif
