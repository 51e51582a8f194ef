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

/* The broker keeps the subscriptions of a client that does not ask for a clean session. */
static struct packet read_mqtt(const unsigned char *data, size_t length)
{
    enum { CONNECT = 0x10, SUBSCRIBE = 0x82, UNSUBSCRIBE = 0xa2, HEADER_MAX = 5 };
    enum { FLAGS_AT = 7, CLEAN_SESSION = 2 };
    struct packet packet = {0};
    size_t at = 1;
    do {
        if (at >= length || at == HEADER_MAX)
            return (struct packet){0};
        packet.size |= (uint64_t)(data[at] & 0x7f) << 7 * (at - 1);
    } while (data[at++] & 0x80);
    packet.size += at;
    packet.is_greeting =
        *data == CONNECT && at + FLAGS_AT < length && has_at(data, length, at, "\0\4MQTT", 6);
    if (packet.is_greeting && !(data[at + FLAGS_AT] & CLEAN_SESSION))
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
                      close_channel[] = {0, 20, 0, 40};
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
                                 has_at(data, length, PAYLOAD_AT, close_channel, NAME_BYTES)))
        packet.intent = SWEEP_UNSUBSCRIBES;
    return packet;
}

static const struct {
    struct packet (*read)(const unsigned char *data, size_t length);
    uint64_t heartbeat_bytes;
} brokers[] = {[SWEEP_MQTT] = {read_mqtt, 2}, [SWEEP_AMQP] = {read_amqp, 8}};

void sweep_broker_read(struct sweep_request *request, const struct sweep_request *previous,
                       const unsigned char *data, size_t length)
{
    request->broker = previous                              ? previous->broker
                      : read_mqtt(data, length).is_greeting ? SWEEP_MQTT
                      : read_amqp(data, length).is_greeting ? SWEEP_AMQP
                                                            : SWEEP_NO_BROKER;
    if (!request->broker)
        return;
    uint64_t at = 0;
    while (at < length) {
        struct packet packet = brokers[request->broker].read(data + at, length - at);
        if (!packet.size)
            break;
        request->intent = packet.intent ?: request->intent;
        at += packet.size;
    }
    /* The remaining packets may include a subscription, which the broker would have confirmed. */
    if (!request->intent && at < request->bytes &&
        request->reply_bytes > brokers[request->broker].heartbeat_bytes)
        request->intent = SWEEP_MAY_SUBSCRIBE;
}
