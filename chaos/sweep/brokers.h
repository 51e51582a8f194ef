/* Finds subscriptions in the binary requests of MQTT 3.1.1 and 5, and of AMQP 0-9-1. */
#ifndef SEVER_CHAOS_SWEEP_BROKERS_H
#define SEVER_CHAOS_SWEEP_BROKERS_H

#include "chaos/sweep/point.h"

/* Sets the request's `broker` and `intent` from its first bytes. `previous` is the request before
 * it on its connection, or NULL. */
void sweep_broker_read(struct sweep_request *request, const struct sweep_request *previous,
                       const unsigned char *data, size_t length);

#endif
