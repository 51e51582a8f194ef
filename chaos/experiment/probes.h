/* The probe of a Compose file's published ports. A run adds it once it knows which ports answer. */
#ifndef SEVER_CHAOS_EXPERIMENT_PROBES_H
#define SEVER_CHAOS_EXPERIMENT_PROBES_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/node_set.h"

struct experiment;

/* Returns whether an expectation would use that probe, and there is room for it. */
bool experiment_wants_ports_probe(const struct experiment *experiment);
void experiment_add_ports_probe(struct experiment *experiment, node_set nodes, uint64_t timeout_ns);

#endif
