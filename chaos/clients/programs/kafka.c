/* The client of Kafka. Each write is a record in one partition, whose leader leads the store. Each
 * request asks the node's own broker for that leader, as a client that has just started would. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/programs/kafka/broker.h"
#include "chaos/clients/programs/kafka/log.h"
#include "chaos/clients/programs/kafka/topic.h"
#include "chaos/clients/sockets.h"

enum { PEER_TIMEOUT_MS = 3000 };

static struct kafka_broker own;

[[nodiscard]]
static int connect_to_broker(struct error *error)
{
    own.topic = kafka_topic_name();
    return kafka_broker_refresh(&own, error);
}

/* The id of the cluster would not do, because the images have a default for it. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    (void)error;
    text_append(identity, "%s:%d", client_host(), client_port());
    for (int i = 0; i < own.metadata->broker_cnt; i++) {
        const rd_kafka_metadata_broker_t *entry = &own.metadata->brokers[i];
        if (!kafka_is_private_host(entry->host))
            text_append(identity, " %s:%d", entry->host, entry->port);
    }
    return 0;
}

[[nodiscard]]
static int check_ready(struct error *error)
{
    return kafka_broker_find(&own, own.id) ? 0 : error_set(error, -EAGAIN, "the broker is fenced");
}

[[nodiscard]]
static const rd_kafka_metadata_partition_t *find_partition(struct error *error)
{
    const rd_kafka_metadata_topic_t *topic = own.metadata->topic_cnt ? own.metadata->topics : NULL;
    if (topic && topic->partition_cnt > 0)
        return topic->partitions;
    if (topic && topic->err && topic->err != RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
        error_set(error, -EAGAIN, "%s", rd_kafka_err2str(topic->err));
    else
        error_set(error, -EAGAIN, "the topic %s does not exist", own.topic);
    return NULL;
}

[[nodiscard]]
static int find_leader(struct address *address, struct error *error)
{
    const rd_kafka_metadata_partition_t *partition = find_partition(error);
    if (!partition)
        return error->code;
    const rd_kafka_metadata_broker_t *leader = kafka_broker_find(&own, partition->leader);
    if (!leader)
        return error_set(error, -EAGAIN, "the partition has no leader");
    *address = leader->id == own.id ? own.address : kafka_resolve(leader->host, leader->port);
    return 0;
}

[[nodiscard]]
static int find_role(bool *leads, struct error *error)
{
    const rd_kafka_metadata_partition_t *partition = find_partition(&(struct error){0});
    (void)error;
    *leads = partition && partition->leader == own.id;
    return 0;
}

[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    struct address leader;
    return find_leader(&leader, error) ?: kafka_log_write(&leader, key, value, error);
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    struct address leader;
    return find_leader(&leader, error) ?: kafka_log_read(&leader, key, value, error);
}

[[nodiscard]]
static int check_variables(struct error *error)
{
    const char *acks = client_variable("ACKS", "all");
    const char *replicas = client_variable("REPLICAS", "all");
    if (strcmp(acks, "all") != 0 && strcmp(acks, "-1") != 0 && strcmp(acks, "1") != 0 &&
        strcmp(acks, "0") != 0)
        return error_set(error, -EINVAL, "acks must be all, 1 or 0, and not '%s'", acks);
    if (strcmp(replicas, "all") != 0 &&
        (*replicas == '0' || replicas[strspn(replicas, "0123456789")]))
        return error_set(error, -EINVAL, "replicas must be all or a positive number, and not '%s'",
                         replicas);
    return 0;
}

[[nodiscard]]
static int set_up(struct error *error)
{
    if (check_variables(error) < 0)
        return error->code;
    return find_partition(&(struct error){0}) ? 0 : kafka_topic_create(&own.link, error);
}

static bool lacks_replica(const rd_kafka_metadata_t *metadata)
{
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *topic = &metadata->topics[i];
        if (strncmp(topic->topic, KAFKA_TOPIC_PREFIX, strlen(KAFKA_TOPIC_PREFIX)) == 0 &&
            topic->partition_cnt > 0 && topic->partitions->isr_cnt < topic->partitions->replica_cnt)
            return true;
    }
    return false;
}

/* A broker that was cut off does not know yet that it has dropped out of sync, but its peers do. */
static bool misses_replica(const rd_kafka_metadata_broker_t *peer)
{
    const struct kafka_link_setup setup = {.type = RD_KAFKA_PRODUCER,
                                           .address = kafka_resolve(peer->host, peer->port)};
    struct kafka_link link = {0};
    struct error error = {0};
    const rd_kafka_metadata_t *metadata = kafka_link_open(&link, &setup, &error) < 0
                                              ? NULL
                                              : kafka_link_query(&link, PEER_TIMEOUT_MS, &error);
    bool misses = metadata && lacks_replica(metadata);
    if (metadata)
        rd_kafka_metadata_destroy(metadata);
    kafka_link_close(&link);
    return misses;
}

/* This is the system file's command `formed`. Its first port is that of the clients. If the
 * broker cannot be asked, nothing is awaited. */
static int report_formation(const char *port)
{
    struct error error = {0};
    setenv("PORT", port, 1);
    int code = kafka_broker_refresh(&own, &error);
    bool is_incomplete = code == 0 && lacks_replica(own.metadata);
    for (int i = 0; code == 0 && !is_incomplete && i < own.metadata->broker_cnt; i++) {
        const rd_kafka_metadata_broker_t *peer = &own.metadata->brokers[i];
        is_incomplete = peer->id != own.id && misses_replica(peer);
    }
    puts(code < 0        ? error.message
         : is_incomplete ? "a replica is not in sync"
                         : "all replicas are in sync");
    return is_incomplete || code == -EADDRNOTAVAIL;
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.connect = connect_to_broker,
                                               .identify = identify,
                                               .check_ready = check_ready,
                                               .set_up = set_up,
                                               .find_role = find_role,
                                               .write = write_key,
                                               .read = read_key};
    if (argc > 2 && strcmp(argv[1], "formed") == 0)
        return report_formation(argv[2]);
    return client_main(argc, argv, &client);
}
