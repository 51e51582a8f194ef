/* A queue stores the units that a stage holds. This header is internal to proxy/fault.
 *
 * It has a list of units that leave in arrival order, and a heap of units that leave whenever they
 * are due. A pop takes the unit that is due first from either, so switching reordering on or off
 * does not affect the units that are already held. */
#ifndef SEVER_FAULT_QUEUE_H
#define SEVER_FAULT_QUEUE_H

#include "proxy/fault/pipeline.h"

/* Behind all that were appended before; none of them is due later. O(1). */
void queue_append(struct fault_queue *queue, struct fault_unit *unit);
/* Leaves when it is due; of those that are due at once, the one that came first. O(1). */
void queue_insert(struct fault_queue *queue, struct fault_unit *unit);
/* The next one that leaves; NULL when nothing is held. */
struct fault_unit *queue_peek(const struct fault_queue *queue);
/* Takes it off; not for an empty queue. O(log n), amortized, for those inserted. */
struct fault_unit *queue_pop(struct fault_queue *queue);

#endif
