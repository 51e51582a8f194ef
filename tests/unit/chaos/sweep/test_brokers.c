/* Tests how a sweep reads the subscriptions of MQTT and AMQP. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/sweep/brokers.h"
#include "proxy/base/random.h"

#define CONNECT(flags) "\x10\15\0\4MQTT\4" flags "\0\74\0\1c"
#define SUBSCRIBE "\x82\6\0\1\0\1t\0"
#define PUBLISH "\x30\4\0\1t\x82"
#define METHOD(name) "\1\0\1\0\0\0\4" name "\xce"
#define READ(broker, text, ...)                                                                    \
    read_request(broker, text, sizeof(text) - 1, (struct sweep_request){.number = 1, __VA_ARGS__})

/* The given request's `bytes` follow the text, but have not been recorded. */
static struct sweep_request read_request(enum sweep_broker broker, const void *text, size_t length,
                                         struct sweep_request request)
{
    request.bytes += length;
    sweep_broker_read(&request, broker ? &(struct sweep_request){.broker = broker} : NULL, text,
                      length);
    return request;
}

static void only_a_greeting_makes_a_broker(void **state)
{
    (void)state;
    assert_int_equal(READ(0, CONNECT("\2")).broker, SWEEP_MQTT);
    assert_int_equal(READ(0, "AMQP\0\0\11\1").broker, SWEEP_AMQP);
    assert_int_equal(READ(0, "AMQP\0\1\0\0").broker, SWEEP_NO_BROKER);
    assert_int_equal(READ(0, SUBSCRIBE).intent, SWEEP_NO_INTENT);
}

static void the_last_packet_with_an_intent_decides(void **state)
{
    (void)state;
    assert_int_equal(READ(0, CONNECT("\2") PUBLISH).intent, SWEEP_NO_INTENT);
    assert_int_equal(READ(0, CONNECT("\2") SUBSCRIBE PUBLISH).intent, SWEEP_SUBSCRIBES);
    assert_int_equal(READ(SWEEP_MQTT, SUBSCRIBE "\xa2\5\0\2\0\1t").intent, SWEEP_UNSUBSCRIBES);
    assert_int_equal(READ(SWEEP_AMQP, METHOD("\0\74\0\12")).intent, SWEEP_NO_INTENT);
    assert_int_equal(READ(SWEEP_AMQP, METHOD("\0\74\0\12") METHOD("\0\74\0\24")).intent,
                     SWEEP_SUBSCRIBES);
    assert_int_equal(READ(SWEEP_AMQP, METHOD("\0\74\0\36")).intent, SWEEP_UNSUBSCRIBES);
}

static void a_session_or_an_unrecorded_packet_may_renew_a_subscription(void **state)
{
    (void)state;
    assert_int_equal(READ(0, CONNECT("\0")).intent, SWEEP_MAY_SUBSCRIBE);
    assert_int_equal(READ(0, "\x10\15\0\4MQTT\5\0\0\74\0\0\0").intent, SWEEP_NO_INTENT);
    assert_int_equal(READ(SWEEP_AMQP, METHOD("\0\74\0\50"), .bytes = 90, .reply_bytes = 21).intent,
                     SWEEP_NO_INTENT);
    assert_int_equal(READ(SWEEP_MQTT, PUBLISH, .bytes = 8, .reply_bytes = 5).intent,
                     SWEEP_MAY_SUBSCRIBE);
    assert_int_equal(READ(SWEEP_MQTT, PUBLISH, .bytes = 8, .reply_bytes = 2).intent,
                     SWEEP_NO_INTENT);
    assert_int_equal(READ(SWEEP_MQTT, "\x32\x80\1", .bytes = 128, .reply_bytes = 4).intent,
                     SWEEP_NO_INTENT);
}

/* Each input has an allocation of its own, so that a sanitizer notices a read beyond its end. */
static void damaged_requests_are_read_safely(void **state)
{
    (void)state;
    static const char text[] = CONNECT("\2") SUBSCRIBE METHOD("\0\74\0\24");
    for (uint64_t seed = 0; seed < 50000; seed++) {
        size_t length = 1 + random_key_fold(seed, 1) % 64, offset = random_key_fold(seed, 2) % 64;
        unsigned char *data = malloc(length);
        assert_non_null(data);
        for (size_t i = 0; i < length; i++) {
            uint64_t draw = random_key_fold(seed, 3 + i);
            data[i] = draw % 8 ? (unsigned char)text[(offset + i) % sizeof(text)]
                               : (unsigned char)(draw >> 8);
        }
        struct sweep_request request =
            read_request((enum sweep_broker)(seed % 3), data, length, (struct sweep_request){0});
        assert_true(request.broker || !request.intent);
        free(data);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_greeting_makes_a_broker),
        cmocka_unit_test(the_last_packet_with_an_intent_decides),
        cmocka_unit_test(a_session_or_an_unrecorded_packet_may_renew_a_subscription),
        cmocka_unit_test(damaged_requests_are_read_safely),
    };
    return cmocka_run_group_tests_name("sweep/brokers", tests, NULL, NULL);
}
