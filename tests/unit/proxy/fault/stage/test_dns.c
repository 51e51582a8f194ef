/* Tests the dns fault against messages that are written out from RFC 1035 and RFC 6891. */
#include "tests/unit/proxy/fault/harness.h"

#include "proxy/fault/stage/dns_message.h"
#include "proxy/fault/type.h"

#define HEADER(flags, answers, additionals) "\x12\x34" flags "\0\1\0" answers "\0\0\0" additionals
#define QUESTION(type) "\3PaY\4test\0\0" type "\0\1"
#define RECORD(type, ttl, data) "\xc0\x0c\0" type "\0\1\0\0\0" ttl "\0" data
#define REAL_A RECORD("\1", "\x3c", "\4\xc0\0\2\1")
#define OPT(rcode, options) "\0\0\x29\4\xd0" rcode "\0\x80\0\0" options
#define FOUND HEADER("\x81\xa0", "\1", "\0") QUESTION("\1") REAL_A
#define BYTES(text) (text), sizeof(text) - 1

static unsigned char message[512];

static unsigned char *payload(void *context, struct fault_unit *unit, uint32_t *length)
{
    (void)context;
    *length = unit->bytes;
    return message;
}

static uint32_t message_length;

static unsigned char *resize(void *context, struct fault_unit *unit, uint32_t length)
{
    (void)context;
    assert_true(length <= unit->bytes + FAULT_GROWTH_MAX);
    message_length = length;
    return message;
}

static struct ruleset_fault dns_fault(const char *pattern, const char *rcode, const char *address)
{
    struct ruleset_fault fault = fault_of("d", RULESET_DNS);
    snprintf(fault.dns.name_pattern, sizeof(fault.dns.name_pattern), "%s", pattern);
    snprintf(fault.dns.rcode, sizeof(fault.dns.rcode), "%s", rcode);
    snprintf(fault.dns.address, sizeof(fault.dns.address), "%s", address);
    fault.dns.silence = !*rcode && !*address;
    return fault;
}

/* Checks that the fault turns the response into `wanted`, or drops it if `wanted` is NULL. */
static void expect_response(struct ruleset_fault fault, const char *sent, uint32_t length,
                            const char *wanted, uint32_t wanted_length)
{
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 2);
    harness_apply(harness, &fault, 1, SECOND);
    harness->pipeline.sink.payload = payload;
    harness->pipeline.sink.resize = resize;
    memcpy(message, sent, length);
    message_length = length;
    harness_push(harness, length, SECOND);
    if (wanted) {
        expect_delivered(harness, 0, 0, SECOND);
        assert_int_equal(message_length, wanted_length);
        assert_memory_equal(message, wanted, wanted_length);
    } else {
        assert_int_equal(harness->records[0].cause, FAULT_CAUSE_LOSS);
    }
    assert_int_equal(harness->touched[0],
                     length != wanted_length || memcmp(sent, message, length) != 0);
    harness_free(harness);
}

static void a_response_becomes_an_error_or_is_dropped(void **state)
{
    (void)state;
    expect_response(dns_fault("pay.test", "servfail", ""), BYTES(FOUND),
                    BYTES(HEADER("\x81\x82", "\0", "\0") QUESTION("\1")));
    expect_response(dns_fault("*.TEST.", "NXDOMAIN", ""), BYTES(FOUND),
                    BYTES(HEADER("\x85\x83", "\0", "\0") QUESTION("\1")));
    expect_response(dns_fault("*", "", ""), BYTES(FOUND), NULL, 0);
}

static void an_address_is_replaced_added_or_removed(void **state)
{
    (void)state;
    expect_response(
        dns_fault("*", "", "::1,10.0.0.9"), BYTES(FOUND),
        BYTES(HEADER("\x85\x80", "\1", "\0") QUESTION("\1") RECORD("\1", "\0", "\4\x0a\0\0\x09")));
    expect_response(dns_fault("*", "", "fd00::9"),
                    BYTES(HEADER("\x81\x83", "\0", "\0") QUESTION("\x1c")),
                    BYTES(HEADER("\x85\x80", "\1", "\0") QUESTION("\x1c")
                              RECORD("\x1c", "\0", "\x10\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x09")));
    expect_response(dns_fault("*", "", "fd00::9"), BYTES(FOUND),
                    BYTES(HEADER("\x85\x80", "\0", "\0") QUESTION("\1")));
}

static void edns_is_kept_and_truncation_is_cleared(void **state)
{
    (void)state;
    expect_response(
        dns_fault("*", "refused", ""),
        BYTES(HEADER("\x81\x80", "\1", "\1") QUESTION("\1") REAL_A OPT("\1", "\4\0\x0c\0\0")),
        BYTES(HEADER("\x81\x85", "\0", "\1") QUESTION("\1") OPT("\0", "\0")));
    expect_response(dns_fault("*", "servfail", ""),
                    BYTES(HEADER("\x83\x80", "\1", "\0") QUESTION("\1") "\xc0"),
                    BYTES(HEADER("\x81\x82", "\0", "\0") QUESTION("\1")));
}

static void queries_and_unmatched_or_malformed_responses_pass(void **state)
{
    static const char query[] = HEADER("\1\0", "\0", "\0") QUESTION("\1");
    static const char mail[] = HEADER("\x81\x80", "\0", "\0") QUESTION("\x0f");
    (void)state;
    expect_response(dns_fault("*", "", ""), BYTES(query), BYTES(query));
    expect_response(dns_fault("*", "", "10.0.0.9"), BYTES(mail), BYTES(mail));
    expect_response(dns_fault("*.pay.test", "", ""), BYTES(FOUND), BYTES(FOUND));
    expect_response(dns_fault("*", "", ""), BYTES(FOUND "x"), BYTES(FOUND "x"));
    for (uint32_t length = 1; length < sizeof(FOUND) - 1; length++)
        expect_response(dns_fault("*", "", ""), FOUND, length, FOUND, length);
}

static void patterns_match_whole_names(void **state)
{
    (void)state;
    assert_true(dns_name_matches("*.test", "a.b.test"));
    assert_true(dns_name_matches("db*.*b.test.", "DB.b.b.test"));
    assert_true(dns_name_matches("pay.test*", "pay.test"));
    assert_true(dns_name_matches(".", ""));
    assert_false(dns_name_matches("*.test", "test"));
    assert_false(dns_name_matches("pay.test", "pay.test.lan"));
    assert_false(dns_name_matches("pay.test", "repay.test"));
}

static void invalid_parameters_are_refused(void **state)
{
    static const char *const cases[][4] = {
        {"", "servfail", "", "name_pattern"},    {".test", "servfail", "", "name_pattern"},
        {"a b", "servfail", "", "name_pattern"}, {"a", "fail", "", "rcode"},
        {"a", "servfail", "::1", "rcode"},       {"a", "", "10.0.0.1,10.0.0.2", "address"},
        {"a", "", "10.0.0.1,", "address"},       {"a", "", "localhost", "address"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *key = "";
        struct ruleset_fault fault = dns_fault(cases[i][0], cases[i][1], cases[i][2]);
        assert_non_null(fault_type_of(RULESET_DNS)->check(&fault, &key));
        assert_string_equal(key, cases[i][3]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_response_becomes_an_error_or_is_dropped),
        cmocka_unit_test(an_address_is_replaced_added_or_removed),
        cmocka_unit_test(edns_is_kept_and_truncation_is_cleared),
        cmocka_unit_test(queries_and_unmatched_or_malformed_responses_pass),
        cmocka_unit_test(patterns_match_whole_names),
        cmocka_unit_test(invalid_parameters_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
