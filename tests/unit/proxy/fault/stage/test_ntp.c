/* Tests that the ntp fault shifts the server's three timestamps and changes nothing else. */
#include "tests/unit/proxy/fault/harness.h"

#include <endian.h>

#define STAMP(seconds) ((uint64_t)((seconds) * 4294967296.0))

static struct message {
    unsigned char head[16];
    uint64_t reference, origin, receive, transmit;
} message;

static unsigned char *payload(void *context, struct fault_unit *unit, uint32_t *length)
{
    (void)context;
    *length = unit->bytes;
    return (unsigned char *)&message;
}

static struct message response(double seconds)
{
    return (struct message){{0x24, 2},
                            htobe64(STAMP(seconds - 1)),
                            77,
                            htobe64(STAMP(seconds)),
                            htobe64(STAMP(seconds + 0.25))};
}

/* Sends a message eight seconds after the fault was set, and compares the result with `wanted`. */
static void expect_change(int64_t offset_ms, int64_t drift_ppb, uint32_t length,
                          struct message sent, struct message wanted)
{
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 2);
    struct ruleset_fault fault = fault_of("t", RULESET_NTP);
    set_parameter(&fault, "offset", (uint64_t)(offset_ms * 1000000));
    set_parameter(&fault, "drift", (uint64_t)drift_ppb);
    harness_apply(harness, &fault, 1, SECOND);
    harness->pipeline.sink.payload = payload;
    message = sent;
    harness_push(harness, length, 9 * SECOND);
    expect_delivered(harness, 0, 0, 9 * SECOND);
    assert_memory_equal(&message, &wanted, sizeof(message));
    assert_int_equal(harness->touched[0], sent.transmit != wanted.transmit);
    harness_free(harness);
}

static void ntp_response_timestamps_are_shifted(void **state)
{
    (void)state;
    expect_change(2500, 0, 48, response(1000), response(1002.5));
    expect_change(-2500, 0, 48, response(1000), response(997.5));
    expect_change(2500, -125000000, 48, response(1000), response(1001.5));
    /* The timestamps wrap into the next NTP era. */
    expect_change(10000, 0, 48, response(4294967290.0), response(4));
}

static void datagrams_other_than_ntp_responses_are_unchanged(void **state)
{
    struct message request = response(1000), refusal = request, other = request;
    (void)state;
    request.head[0] = 0x23;
    refusal.head[1] = 0;
    other.receive = htobe64(STAMP(999999));
    expect_change(2500, 0, 48, request, request);
    expect_change(2500, 0, 48, refusal, refusal);
    expect_change(2500, 0, 48, other, other);
    expect_change(2500, 0, 44, response(1000), response(1000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ntp_response_timestamps_are_shifted),
        cmocka_unit_test(datagrams_other_than_ntp_responses_are_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
