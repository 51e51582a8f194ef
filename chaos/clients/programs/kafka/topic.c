#include "chaos/clients/programs/kafka/topic.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/memory.h"
#include "proxy/base/random.h"

#define INHERITED "default" /* This value leaves a setting to the brokers. */

static void append_setting(const char *name, const char *value, struct text *settings)
{
    if (strcmp(value, INHERITED) != 0)
        text_append(settings, " %s=%s", name, value);
}

/* Appends words of the form NAME=VALUE, of which a later one replaces an earlier one. A record that
 * the brokers' own retention has deleted would look lost. */
static void list_settings(struct text *settings)
{
    const char *in_sync = client_variable("MIN_INSYNC_REPLICAS", "majority");
    text_append(settings, "retention.ms=-1 retention.bytes=-1");
    if (strcmp(in_sync, "majority") == 0)
        text_append(settings, " min.insync.replicas=%d", client_count_replicas() / 2 + 1);
    else
        append_setting("min.insync.replicas", in_sync, settings);
    append_setting("flush.messages", client_variable("FLUSH_MESSAGES", INHERITED), settings);
    if (strcmp(client_variable("TOPIC_SETTINGS", INHERITED), INHERITED) != 0)
        text_append(settings, " %s", getenv("TOPIC_SETTINGS"));
}

const char *kafka_topic_name(void)
{
    static char name[sizeof(KAFKA_TOPIC_PREFIX "12345678")];
    struct text settings = {0};
    list_settings(&settings);
    uint64_t hash = random_key_fold_text((uint64_t)client_count_replicas(), text_get(&settings));
    snprintf(name, sizeof(name), KAFKA_TOPIC_PREFIX "%08" PRIx32, (uint32_t)hash);
    text_free(&settings);
    return name;
}

[[nodiscard]]
static int add_settings(rd_kafka_NewTopic_t *topic, struct error *error)
{
    struct text settings = {0};
    int code = 0;
    list_settings(&settings);
    for (char *rest = settings.data, *value; code == 0 && (value = strsep(&rest, " "));) {
        const char *name = strsep(&value, "=");
        if (value)
            rd_kafka_NewTopic_set_config(topic, name, value);
        else if (*name)
            code = error_set(error, -EINVAL, "'%s' in topic_settings is not NAME=VALUE", name);
    }
    text_free(&settings);
    return code;
}

/* A cluster that has too few brokers may still be starting, unless it has too few nodes. */
static bool is_permanent(rd_kafka_resp_err_t status)
{
    return status == RD_KAFKA_RESP_ERR_INVALID_CONFIG ||
           (status == RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR &&
            client_count_replicas() > client_count_nodes());
}

[[nodiscard]]
static int check_result(rd_kafka_event_t *event, struct error *error)
{
    size_t count = 0;
    if (!event || rd_kafka_event_error(event))
        return error_set(error, -EIO, "the topic was not created: %s",
                         event ? rd_kafka_event_error_string(event) : "there is no response");
    const rd_kafka_topic_result_t **results =
        rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event), &count);
    rd_kafka_resp_err_t status =
        count ? rd_kafka_topic_result_error(*results) : RD_KAFKA_RESP_ERR__BAD_MSG;
    if (!status || status == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS)
        return 0;
    const char *reason = count ? rd_kafka_topic_result_error_string(*results) : NULL;
    return error_set(error, is_permanent(status) ? -EINVAL : -EIO, "the topic was not created: %s",
                     reason ?: rd_kafka_err2str(status));
}

[[nodiscard]]
static int send_request(struct kafka_link *link, rd_kafka_NewTopic_t *topic, struct error *error)
{
    rd_kafka_queue_t *queue = rd_kafka_queue_new(link->handle);
    rd_kafka_CreateTopics(link->handle, &topic, 1, NULL, queue);
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, KAFKA_TIMEOUT_MS);
    int code = check_result(event, error);
    if (event)
        rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(queue);
    return code;
}

int kafka_topic_create(struct kafka_link *link, struct error *error)
{
    char reason[ERROR_MESSAGE_MAX];
    rd_kafka_NewTopic_t *topic = rd_kafka_NewTopic_new(
        kafka_topic_name(), 1, client_count_replicas(), reason, sizeof(reason));
    if (!topic)
        return error_set(error, -EINVAL, "%s", reason);
    int code = add_settings(topic, error) ?: send_request(link, topic, error);
    rd_kafka_NewTopic_destroy(topic);
    return code;
}
