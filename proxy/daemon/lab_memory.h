/* Computes the total memory that the rings of a lab may use. */
#ifndef SEVER_DAEMON_LAB_MEMORY_H
#define SEVER_DAEMON_LAB_MEMORY_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

/* A quarter of the machine's, or what the most nodes take by default, whichever is more. */
uint64_t lab_memory_bytes(void);
/* Whether so many nodes may have rings of so many bytes (0: the default) each. -EINVAL, with what
 * they may have. */
int lab_memory_check(uint64_t ring_bytes, size_t nodes, struct error *error);

#endif
