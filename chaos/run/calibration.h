/* Calibrates the client of a run, and adapts the run to the result. */
#ifndef SEVER_CHAOS_RUN_CALIBRATION_H
#define SEVER_CHAOS_RUN_CALIBRATION_H

#include "proxy/base/error.h"

struct run;

/* Call this once the nodes have opened their ports. It also runs the client's `setup`. */
[[nodiscard]]
int run_calibrate_client(struct run *run, struct error *error);

/* Between these two calls, a client that cannot read an absent key may write its keys first. */
void run_begin_first_writes(struct run *run);
void run_end_first_writes(struct run *run);

#endif
