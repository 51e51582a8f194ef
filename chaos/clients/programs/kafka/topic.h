/* Derives the client's topic from the variables of the system file. It has one partition, so that
 * the store has one leader. */
#ifndef SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_TOPIC_H
#define SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_TOPIC_H

#include "chaos/clients/programs/kafka/link.h"

#define KAFKA_TOPIC_PREFIX "sever-"

/* The name depends on the settings, because a topic that already exists would keep its own. */
const char *kafka_topic_name(void);
/* Succeeds if the topic exists already. Returns -EINVAL for a bad setting. */
[[nodiscard]]
int kafka_topic_create(struct kafka_link *link, struct error *error);

#endif
