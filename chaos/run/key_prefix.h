/* The prefix that keeps the keys of a real run apart from older data. */
#ifndef SEVER_CHAOS_RUN_KEY_PREFIX_H
#define SEVER_CHAOS_RUN_KEY_PREFIX_H

#include "chaos/experiment/experiment.h"

/* Draws the prefix and the values of `unique-keys`. Other workloads get a prefix only in a wrap on
 * localhost, whose data outlives the session. */
[[nodiscard]]
int key_prefix_draw(struct experiment *experiment, bool is_wrapped, struct error *error);
/* Turns PostgreSQL's prefix into a schema, because tools for migrations refuse unknown tables. */
void key_prefix_make_schema(struct experiment_cluster *cluster);
/* Returns the prefix, or "" if the client gets numeric keys and may ignore it. */
const char *key_prefix_in_use(const struct experiment_cluster *cluster);
/* A client with numeric keys gets an offset in place of the prefix. This derives it from the
 * prefix, and returns 0 if the workload's keys cannot be moved. The keys still fit into 31 bits. */
uint32_t key_prefix_as_offset(const struct experiment *experiment);

#endif
