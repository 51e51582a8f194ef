/* Computes the total memory that the rings of a lab may use. */
#ifndef SEVER_DAEMON_LAB_MEMORY_H
#define SEVER_DAEMON_LAB_MEMORY_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

/* Returns a quarter of the machine's memory, or the default ring memory of the largest possible lab
 * if that is more. */
uint64_t lab_memory_bytes(void);
/* Checks that each of the nodes may have `ring_bytes` of rings, where 0 selects the default.
 * Returns 0, or -EINVAL with the limit in the message. */
[[nodiscard]]
int lab_memory_check(uint64_t ring_bytes, size_t nodes, struct error *error);

#endif
