/* Refuses the faults that cannot work because several nodes run in one process.
 *
 * Unless each has its own address, all traffic of such a process belongs to one node, its *host*.
 * A link between two of its nodes therefore carries nothing, and any other link of a hosted node is
 * really that of the host. */
#ifndef SEVER_API_HOSTED_H
#define SEVER_API_HOSTED_H

#include <jansson.h>

#include "proxy/fault/ruleset.h"

/* `hosts` maps the name of each hosted node to that of its host, and may be NULL. These return 0,
 * or -EINVAL with the reason. The fault is one of the ruleset's. */
[[nodiscard]]
int api_hosted_check_partition(const json_t *hosts, const struct ruleset_partition *partition,
                               struct error *error);
[[nodiscard]]
int api_hosted_check_fault(const json_t *hosts, const struct ruleset *ruleset,
                           const struct ruleset_fault *fault, struct error *error);

#endif
