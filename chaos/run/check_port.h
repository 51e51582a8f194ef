/* Finds the port for the {port} of a try's --check, if it fails on each node's first port. */
#ifndef SEVER_CHAOS_RUN_CHECK_PORT_H
#define SEVER_CHAOS_RUN_CHECK_PORT_H

#include "chaos/experiment/workload.h"
#include "proxy/base/error.h"

struct run;

/* Sends the check to the other ports of the nodes of this probe, which has not succeeded yet. If
 * one of them serves, it notes that in the lessons, and returns -ERESTART. The try then changes the
 * probe, so that its saved tests need no search. Otherwise it returns 0. */
[[nodiscard]]
int check_port_search(struct run *run, const struct experiment_workload *workload,
                      struct error *error);

#endif
