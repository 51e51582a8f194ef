/* A handle of librdkafka that talks to one broker only.
 *
 * Left alone, the library asks any broker that it knows. During a partition, its answer would then
 * depend on chance. A link therefore leads all connections of its handle to one address, and is
 * replaced after any failure. */
#ifndef SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_LINK_H
#define SEVER_CHAOS_CLIENTS_PROGRAMS_KAFKA_LINK_H

#include <librdkafka/rdkafka.h>

#include "chaos/clients/serve.h"
#include "proxy/base/address.h"

enum { KAFKA_TIMEOUT_MS = CLIENT_TIMEOUT_S * 1000 };

struct kafka_link { /* It begins zeroed, and must not move while it is open. */
    rd_kafka_t *handle;
    rd_kafka_topic_t *topic;
    struct address address;
    bool is_connected;
    struct error failure; /* the first one that the library has reported */
    bool has_report;      /* The outcome of the latest record is in `report`. */
    rd_kafka_resp_err_t report;
};

struct kafka_link_setup {
    rd_kafka_type_t type;
    struct address address;
    const char *topic;
    const char *const *properties; /* Names and values alternate, and NULL ends them. */
};

/* Returns whether the link is open, and the library has reported no failure. */
bool kafka_link_works(struct kafka_link *link);
/* Replaces the link. It connects at its first request. Returns -EINVAL for a bad property. */
[[nodiscard]]
int kafka_link_open(struct kafka_link *link, const struct kafka_link_setup *setup,
                    struct error *error);
void kafka_link_close(struct kafka_link *link);
/* Returns the brokers and the link's topic, or all topics if it has none. The caller destroys the
 * result. After a failure, it is NULL, and the link is closed. */
[[nodiscard]]
const rd_kafka_metadata_t *kafka_link_query(struct kafka_link *link, int timeout_ms,
                                            struct error *error);
/* Closes the link, describes the status, and returns `code`. */
[[nodiscard]]
int kafka_link_fail(struct kafka_link *link, rd_kafka_resp_err_t status, int code,
                    struct error *error);
/* Prefers IPv4, as the brokers do. The length of the result is 0 for an unknown host. */
struct address kafka_resolve(const char *host, int port);

#endif
