/* Makes sure that the healthy cluster serves the load, before any fault could get the blame. */
#ifndef SEVER_CHAOS_RUN_REHEARSAL_H
#define SEVER_CHAOS_RUN_REHEARSAL_H

#include "proxy/base/error.h"

struct run;

/* Call this once the load runs. It halts the timeline meanwhile. */
int rehearsal_perform(struct run *run, struct error *error);

#endif
