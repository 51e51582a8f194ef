/* A table's values are written once, and then shared across threads by every ruleset and plan that
 * has the table. A trace may have hundreds of thousands of values, and every change copies the
 * ruleset. This header is internal to proxy/fault. */
#ifndef SEVER_FAULT_SHARED_VALUES_H
#define SEVER_FAULT_SHARED_VALUES_H

#include <stddef.h>
#include <stdint.h>

/* A copy of count numbers, for one user. */
int32_t *shared_values_create(const int32_t *values, size_t count);
/* One more user of what shared_values_create returned. Returns it. */
int32_t *shared_values_take(int32_t *values);
/* One less; the last one frees them. */
void shared_values_drop(int32_t *values);

#endif
