/* A queue stores the units that a stage holds. This header is internal to proxy/fault.
 *
 * It has a list of units that leave in arrival order, and a heap of units that leave whenever they
 * are due. A pop takes the unit that is due first from either, so switching reordering on or off
 * does not affect the units that are already held. */
#ifndef SEVER_FAULT_QUEUE_H
#define SEVER_FAULT_QUEUE_H

#include "proxy/fault/pipeline.h"

/* Appends a unit to the list in O(1). It must not be due before the units already there. */
void queue_append(struct fault_queue *queue, struct fault_unit *unit);
/* Inserts a unit into the heap in O(1). Units with equal due times leave in insertion order. */
void queue_insert(struct fault_queue *queue, struct fault_unit *unit);
/* Returns the unit that is due first, or NULL if the queue is empty. */
struct fault_unit *queue_peek(const struct fault_queue *queue);
/* Removes and returns the unit that is due first. The queue must not be empty. Removal from the
 * heap takes amortized O(log n) time. */
struct fault_unit *queue_pop(struct fault_queue *queue);

#endif
