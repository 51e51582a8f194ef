/* Finds the likely workers of a stack, for which `sever init` suggests checks in comments. */
#ifndef SEVER_CHAOS_INIT_WORKERS_H
#define SEVER_CHAOS_INIT_WORKERS_H

#include "chaos/experiment/experiment.h"
#include "chaos/localhost/procfile.h"

node_set init_workers_of_compose(const struct experiment *experiment);
node_set init_workers_of_procfile(const struct experiment *experiment, const struct procfile *file);

/* Names the workers on standard error. */
void init_workers_print(const struct experiment *experiment, node_set workers);

#endif
