#include "chaos/sweep/brokers.h"

#include <string.h>

/* Its size is 0 if its header is incomplete. */
struct packet {
    uint64_t size;
    enum sweep_intent intent;
    bool is_greeting;
};

static bool has_at(const unsigned char *data, size_t length, size_t at, const char *bytes,
                   size_t count)
{
    return at + count <= length && memcmp(data + at, bytes, count) == 0;
}

/* The broker keeps the subscriptions of a client that does not ask for a clean session. In
 * MQTT 5, the client also needs a property that sets the lifetime of the session. */
static struct packet read_mqtt(const unsigned char *data, size_t length)
{
    enum { CONNECT = 0x10, SUBSCRIBE = 0x82, UNSUBSCRIBE = 0xa2, HEADER_MAX = 5 };
    enum { VERSION_AT = 6, FLAGS_AT, PROPERTIES_AT = 10, CLEAN_SESSION = 2 };
    struct packet packet = {0};
    size_t at = 1;
    do {
        if (at >= length || at == HEADER_MAX)
            return (struct packet){0};
        packet.size |= (uint64_t)(data[at] & 0x7f) << 7 * (at - 1);
    } while (data[at++] & 0x80);
    packet.size += at;
    packet.is_greeting =
        *data == CONNECT && at + PROPERTIES_AT < length && has_at(data, length, at, "\0\4MQTT", 6);
    if (packet.is_greeting && !(data[at + FLAGS_AT] & CLEAN_SESSION) &&
        (data[at + VERSION_AT] != 5 || data[at + PROPERTIES_AT]))
        packet.intent = SWEEP_MAY_SUBSCRIBE;
    else if (*data == SUBSCRIBE || *data == UNSUBSCRIBE)
        packet.intent = *data == SUBSCRIBE ? SWEEP_SUBSCRIBES : SWEEP_UNSUBSCRIBES;
    return packet;
}

/* A frame has a type, a channel, a size, a payload and one final byte. */
static struct packet read_amqp(const unsigned char *data, size_t length)
{
    enum { METHOD = 1, SIZE_AT = 3, PAYLOAD_AT = 7, NAME_BYTES = 4, GREETING_BYTES = 8 };
    static const char consume[] = {0, 60, 0, 20}, cancel[] = {0, 60, 0, 30},
                      close_channel[] = {0, 20, 0, 40}, confirm_close[] = {0, 20, 0, 41};
    struct packet packet = {0};
    if (has_at(data, length, 0, "AMQP\0\0\11\1", GREETING_BYTES))
        return (struct packet){GREETING_BYTES, .is_greeting = true};
    if (length < PAYLOAD_AT || (*data == METHOD && length < PAYLOAD_AT + NAME_BYTES))
        return packet;
    for (size_t i = SIZE_AT; i < PAYLOAD_AT; i++)
        packet.size = packet.size << 8 | data[i];
    packet.size += PAYLOAD_AT + 1;
    if (*data == METHOD && has_at(data, length, PAYLOAD_AT, consume, NAME_BYTES))
        packet.intent = SWEEP_SUBSCRIBES;
    else if (*data == METHOD && (has_at(data, length, PAYLOAD_AT, cancel, NAME_BYTES) ||
                                 has_at(data, length, PAYLOAD_AT, close_channel, NAME_BYTES) ||
                                 has_at(data, length, PAYLOAD_AT, confirm_close, NAME_BYTES)))
        packet.intent = SWEEP_UNSUBSCRIBES;
    return packet;
}

static const struct broker {
    struct packet (*read)(const unsigned char *data, size_t length);
    /* The broker sends these sizes. A subscription is confirmed with at least the last one. */
    uint64_t heartbeat_bytes, acknowledgement_bytes, confirmation_bytes;
} brokers[] = {[SWEEP_MQTT] = {read_mqtt, 2, 4, 5}, [SWEEP_AMQP] = {read_amqp, 8, 21, 14}};

void sweep_broker_read(struct sweep_request *request, const struct sweep_request *previous,
                       const unsigned char *data, size_t length)
{
    request->broker = previous                              ? previous->broker
                      : read_mqtt(data, length).is_greeting ? SWEEP_MQTT
                      : read_amqp(data, length).is_greeting ? SWEEP_AMQP
                                                            : SWEEP_NO_BROKER;
    if (!request->broker)
        return;
    const struct broker *broker = &brokers[request->broker];
    uint64_t at = 0, reply_bytes = request->reply_bytes;
    while (at < length) {
        struct packet packet = broker->read(data + at, length - at);
        if (!packet.size)
            break;
        request->intent = packet.intent ?: request->intent;
        at += packet.size;
    }
    /* Only the reply hints at the packets that were not recorded. If they follow the greeting,
     * their reply may come later. */
    if (request->intent || at >= request->bytes)
        return;
    if (!previous)
        request->intent = SWEEP_MAY_SUBSCRIBE;
    else if (reply_bytes > broker->heartbeat_bytes && reply_bytes != broker->acknowledgement_bytes)
        request->intent =
            reply_bytes < broker->confirmation_bytes ? SWEEP_UNSUBSCRIBES : SWEEP_MAY_SUBSCRIBE;
}
