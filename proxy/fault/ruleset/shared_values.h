/* A table's values are written once, and then shared across threads by every ruleset and plan that
 * has the table. A trace may have hundreds of thousands of values, and every change copies the
 * ruleset. This header is internal to proxy/fault. */
#ifndef SEVER_FAULT_SHARED_VALUES_H
#define SEVER_FAULT_SHARED_VALUES_H

#include <stddef.h>
#include <stdint.h>

/* Returns a copy of the values with a reference count of 1. */
int32_t *shared_values_create(const int32_t *values, size_t count);
/* Adds a reference, and returns `values`. */
int32_t *shared_values_take(int32_t *values);
/* Releases a reference. The last one frees the values. */
void shared_values_drop(int32_t *values);

#endif
