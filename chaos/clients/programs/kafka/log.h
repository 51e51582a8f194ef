/* Treats the topic's partition as a store, in which a key has the value of its latest record.
 *
 * Theory of operation
 *
 * A write sends its record at most once, so the producer needs no idempotence.
 *
 * A read asks the leader for the high watermark, and consumes up to it. A new leader refuses that
 * request until its watermark has caught up (KIP-207), whereas a fetch would simply end early.
 *
 * Consuming the whole log would make each read slower than the last, so the values are cached. The
 * cache must never hide a loss. Each read therefore begins with the last cached record, and starts
 * anew unless the leader still has it at that offset. A new connection starts anew too. */
#ifndef SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_LOG_H
#define SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_LOG_H

#include "chaos/clients/programs/kafka/link.h"

/* These return what the functions of struct store_client do. */
[[nodiscard]]
int kafka_log_write(const struct address *leader, const char *key, const char *value,
                    struct error *error);
[[nodiscard]]
int kafka_log_read(const struct address *leader, const char *key, struct text *value,
                   struct error *error);

#endif
