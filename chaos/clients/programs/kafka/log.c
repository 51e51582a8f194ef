#include "chaos/clients/programs/kafka/log.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "chaos/clients/programs/kafka/topic.h"
#include "proxy/base/json_text.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

#define TIMEOUT_NS (CLIENT_TIMEOUT_S * NS_PER_S)
enum { SLICE_MS = 50 };

static struct kafka_link producer, consumer;
static struct {
    json_t *values;
    int64_t begin;    /* where the log began */
    int64_t end;      /* the offset after the last record, or 0 */
    struct text last; /* the key and the value of that record */
} cache;

static bool leads_to(struct kafka_link *link, const struct address *leader)
{
    return kafka_link_works(link) && address_equals(&link->address, leader);
}

/* Nothing has been sent if this fails. */
[[nodiscard]]
static int open_link(struct kafka_link *link, rd_kafka_type_t type, const struct address *leader,
                     const char *const *properties, struct error *error)
{
    const struct kafka_link_setup setup = {type, *leader, kafka_topic_name(), properties};
    if (kafka_link_open(link, &setup, error) < 0)
        return -EAGAIN;
    const rd_kafka_metadata_t *metadata = kafka_link_query(link, KAFKA_TIMEOUT_MS, error);
    if (!metadata)
        return -EAGAIN;
    rd_kafka_metadata_destroy(metadata);
    return 0;
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* Whatever `retries` says, the library repeats a record that a deposed leader has refused. The
 * backoff puts that off until the link has been closed. Only newer versions limit the backoff. */
[[nodiscard]]
static int open_producer(const struct address *leader, struct error *error)
{
    enum { BACKOFF_LIMIT_VERSION = 0x02030000 };
    const char *const properties[] = {
        "acks",
        client_variable("ACKS", "all"),
        "linger.ms",
        "0",
        "retries",
        "0",
        "retry.backoff.ms",
        "300000",
        rd_kafka_version() >= BACKOFF_LIMIT_VERSION ? "retry.backoff.max.ms" : NULL,
        "300000",
        NULL};
    return open_link(&producer, RD_KAFKA_PRODUCER, leader, properties, error);
}

/* A broker checks only these conditions before it appends. It may say NOT_LEADER_OR_FOLLOWER after
 * the followers have the record, which rd_kafka_message_status would call not persisted. */
static bool has_had_no_effect(rd_kafka_resp_err_t status)
{
    return status == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS ||
           status == RD_KAFKA_RESP_ERR_INVALID_REQUIRED_ACKS ||
           status == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
}

int kafka_log_write(const struct address *leader, const char *key, const char *value,
                    struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + TIMEOUT_NS;
    if (!leads_to(&producer, leader) && open_producer(leader, error) < 0)
        return -EAGAIN;
    producer.has_report = false;
    if (rd_kafka_produce(producer.topic, 0, RD_KAFKA_MSG_F_FREE, memory_copy_text(value),
                         strlen(value), key, strlen(key), NULL) < 0)
        return kafka_link_fail(&producer, rd_kafka_last_error(), -EAGAIN, error);
    while (!producer.has_report && !producer.failure.code && monotonic_now_ns() < deadline_ns)
        rd_kafka_poll(producer.handle, SLICE_MS);
    rd_kafka_resp_err_t status =
        producer.has_report ? producer.report : RD_KAFKA_RESP_ERR__TIMED_OUT;
    if (!status)
        return 0;
    return kafka_link_fail(&producer, status, has_had_no_effect(status) ? -EAGAIN : -EIO, error);
}

/* ---- reads ----------------------------------------------------------------------------------- */

static void clear_cache(void)
{
    json_decref(cache.values);
    cache.values = memory_must(json_object());
    cache.end = 0;
}

/* A fetch that waits for further records would delay the next request on its connection. */
[[nodiscard]]
static int open_consumer(const struct address *leader, struct error *error)
{
    static const char *const properties[] = {"fetch.wait.max.ms",
                                             "0",
                                             "fetch.error.backoff.ms",
                                             "0",
                                             "enable.partition.eof",
                                             "true",
                                             "enable.auto.commit",
                                             "false",
                                             "auto.offset.reset",
                                             "error",
                                             "isolation.level",
                                             "read_uncommitted",
                                             "check.crcs",
                                             "true",
                                             NULL};
    clear_cache();
    return open_link(&consumer, RD_KAFKA_CONSUMER, leader, properties, error);
}

/* Returns false if the record should be the last cached one, but is not. */
static bool take_record(const rd_kafka_message_t *record, bool is_first)
{
    struct text key = {0}, both = {0};
    text_append_bytes(&key, record->key ?: "", record->key_len);
    text_append(&both, "%s ", text_get(&key));
    size_t value_at = both.length;
    text_append_bytes(&both, record->payload ?: "", record->len);
    bool fits = !is_first || !cache.end ||
                (record->offset == cache.end - 1 && !strcmp(both.data, cache.last.data));
    json_object_set_new_nocheck(cache.values, text_get(&key),
                                json_string_nocheck(both.data + value_at));
    text_free(&key);
    text_free(&cache.last);
    cache.last = both;
    cache.end = record->offset + 1;
    return fits;
}

/* Returns RD_KAFKA_RESP_ERR__OUTDATED if the log no longer continues the cache. */
static rd_kafka_resp_err_t consume(int64_t begin, int64_t end)
{
    uint64_t deadline_ns = monotonic_now_ns() + TIMEOUT_NS;
    rd_kafka_resp_err_t status = RD_KAFKA_RESP_ERR_NO_ERROR;
    if (rd_kafka_consume_start(consumer.topic, 0, begin) < 0)
        return rd_kafka_last_error();
    for (bool is_first = true; !status && (is_first || cache.end < end);) {
        rd_kafka_message_t *record = rd_kafka_consume(consumer.topic, 0, SLICE_MS);
        if (!record) {
            if (!kafka_link_works(&consumer) || monotonic_now_ns() >= deadline_ns)
                status = RD_KAFKA_RESP_ERR__TIMED_OUT;
            continue;
        }
        status = record->err;
        if (!status && !take_record(record, is_first))
            status = RD_KAFKA_RESP_ERR__OUTDATED;
        is_first = false;
        rd_kafka_message_destroy(record);
    }
    rd_kafka_consume_stop(consumer.topic, 0);
    return status;
}

/* Replaces a logical offset with the leader's. rd_kafka_query_watermark_offsets would not do: if a
 * broker refuses only the first of its two requests, it may report an empty log. */
static rd_kafka_resp_err_t resolve_offset(int64_t *offset)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, kafka_topic_name(), 0)->offset = *offset;
    rd_kafka_resp_err_t status =
        rd_kafka_offsets_for_times(consumer.handle, list, KAFKA_TIMEOUT_MS) ?: list->elems->err;
    *offset = list->elems->offset;
    rd_kafka_topic_partition_list_destroy(list);
    return status || *offset >= 0 ? status : RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE;
}

static rd_kafka_resp_err_t catch_up(void)
{
    int64_t begin = RD_KAFKA_OFFSET_BEGINNING, end = RD_KAFKA_OFFSET_END;
    rd_kafka_resp_err_t status = resolve_offset(&begin) ?: resolve_offset(&end);
    if (status)
        return status;
    if (cache.end > begin && cache.end <= end && begin == cache.begin) {
        status = consume(cache.end - 1, end);
        if (status != RD_KAFKA_RESP_ERR__OUTDATED)
            return status;
    }
    clear_cache();
    cache.begin = begin;
    return begin < end ? consume(begin, end) : RD_KAFKA_RESP_ERR_NO_ERROR;
}

int kafka_log_read(const struct address *leader, const char *key, struct text *value,
                   struct error *error)
{
    if (!leads_to(&consumer, leader) && open_consumer(leader, error) < 0)
        return -EAGAIN;
    rd_kafka_resp_err_t status = catch_up();
    if (status)
        return kafka_link_fail(&consumer, status, -EAGAIN, error);
    text_append(value, "%s", json_text_at(cache.values, key));
    return 0;
}
