/* Finds the lines in the nodes' logs that belong to a proof. No verdict depends on them. */
#ifndef SEVER_CHAOS_RUN_MENTIONS_H
#define SEVER_CHAOS_RUN_MENTIONS_H

#include "chaos/report/proof_lines.h"

/* Returns a new array of {node, line}. For each node, it has the errors that have followed a failed
 * change in the proof, and then the first lines that name the value or the key of a change. */
json_t *mentions_find(const struct report *report, struct proof_requests proof);

#endif
