/* The probe of a Compose file's published ports. A run adds it once it knows which ports answer. */
#ifndef SEVER_CHAOS_EXPERIMENT_PROBES_H
#define SEVER_CHAOS_EXPERIMENT_PROBES_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/node_set.h"

struct document_node;
struct experiment;
struct reader;

/* Reads the audit's key `invariant`, which is a command or has the keys of a shell probe. */
[[nodiscard]]
int experiment_read_invariant(const struct reader *reader, const struct document_node *node);

/* Returns whether an expectation would use the probe of the ports, and there is room for it. */
bool experiment_wants_ports_probe(const struct experiment *experiment);
void experiment_add_ports_probe(struct experiment *experiment, node_set nodes, uint64_t timeout_ns);

#define PROBE_URL_PREFIX "http://{address}:"
enum { PROBE_TEXT_MAX = 200 }; /* The path and the headers of a recorded probe are shorter. */

/* Returns whether the experiment sends no request for data. It may still open connections, ask
 * for roles, or expect a 4xx. */
bool experiment_lacks_requests(const struct experiment *experiment);
/* Returns what such an experiment checks besides crashes, in parentheses, or an empty string. */
const char *experiment_name_other_checks(const struct experiment *experiment, bool checks_traffic);

#endif
