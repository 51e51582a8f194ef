/* Finds the listener of the node's own broker, and asks it about the cluster.
 *
 * Each listener of a broker advertises other addresses. In a Compose file, the one on the usual
 * port is mostly meant for the host, and advertises localhost with a published port. Unless $HOST
 * is a loopback address, the client therefore tries each port of its node, and prefers a listener
 * that advertises the node itself. */
#ifndef SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_BROKER_H
#define SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_BROKER_H

#include "chaos/clients/programs/kafka/link.h"

struct kafka_broker {  /* It begins zeroed, apart from the topic. */
    const char *topic; /* Without one, the metadata has all topics. */
    struct kafka_link link;
    struct address address;
    bool is_known; /* The listener has been found, and `id` is valid. */
    int32_t id;
    const rd_kafka_metadata_t *metadata; /* the response to the latest successful refresh */
};

/* Connects if that is necessary, and replaces the metadata. A failure has had no effect. */
[[nodiscard]]
int kafka_broker_refresh(struct kafka_broker *own, struct error *error);
/* Returns NULL unless the metadata lists this broker. It omits those that are fenced. */
const rd_kafka_metadata_broker_t *kafka_broker_find(const struct kafka_broker *own, int32_t id);
/* Returns whether this host means another broker to each node, as localhost does in a stack. */
bool kafka_is_private_host(const char *host);

#endif
