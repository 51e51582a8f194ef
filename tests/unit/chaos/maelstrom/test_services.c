#include <stdio.h>
#include <string.h>

#include "chaos/maelstrom/services.h"
#include "tests/lib/test.h"

static struct maelstrom_services *services;

static int begin(void **state)
{
    (void)state;
    services = maelstrom_services_create(1);
    return 0;
}

static int end(void **state)
{
    (void)state;
    maelstrom_services_destroy(services);
    return 0;
}

/* Sends a request whose members use ' for ". Returns the response's value or timestamp, its negated
 * error code, or 0. */
static int64_t send_request(enum maelstrom_service service, const char *sender, const char *members)
{
    struct text request = {0}, response = {0};
    text_append(&request, "{'msg_id':7,'type':%s}", members);
    for (char *quote; (quote = strchr(request.data, '\''));)
        *quote = '"';
    assert_true(
        maelstrom_services_response(services, service, sender, raw_of(request.data), &response));
    struct raw body = raw_parse(response.data, response.length);
    assert_int_equal(raw_integer(raw_member(body, "in_reply_to"), 0), 7);
    int64_t result = raw_integer(raw_member(body, service == MAELSTROM_LIN_TSO ? "ts" : "value"),
                                 -raw_integer(raw_member(body, "code"), 0));
    text_free(&request);
    text_free(&response);
    return result;
}

static void lin_kv_compares_values_and_not_their_spelling(void **state)
{
    (void)state;
    const struct {
        const char *request;
        int64_t result;
    } rows[] = {
        {"'read','key':1", -20},
        {"'cas','key':1,'from':1,'to':2", -20},
        {"'cas','key':1,'to':{'a':[1, 2],'b':'é'},'create_if_not_exists':true", 0},
        {"'cas','key':1,'from':{'a':[2,1],'b':'é'},'to':2,'create_if_not_exists':true", -22},
        {"'cas','key':1,'from':{ 'b':'\\u00e9', 'a':[1,2] },'to':3", 0},
        {"'read','key':1", 3},
        {"'read','key':'1'", -20},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        assert_int_equal(send_request(MAELSTROM_LIN_KV, "n1", rows[i].request), rows[i].result);
}

/* Maelstrom once never returned the last write: github.com/jepsen-io/maelstrom/issues/47 */
static void seq_kv_reads_are_stale_but_monotonic_and_converge(void **state)
{
    (void)state;
    char write[64];
    for (int value = 1; value <= 100; value++) {
        snprintf(write, sizeof(write), "'write','key':1,'value':%d", value);
        send_request(MAELSTROM_SEQ_KV, "n1", write);
        assert_int_equal(send_request(MAELSTROM_SEQ_KV, "n1", "'read','key':1"), value);
    }
    int64_t seen = send_request(MAELSTROM_SEQ_KV, "n2", "'read','key':1");
    assert_in_range(seen, 69, 99);
    for (int i = 0; i < 30; i++) {
        int64_t next = send_request(MAELSTROM_SEQ_KV, "n2", "'read','key':1");
        assert_compare(next, >=, seen);
        seen = next;
    }
    assert_int_equal(seen, 100);
    send_request(MAELSTROM_SEQ_KV, "n3", "'write','key':2,'value':1");
    assert_int_equal(send_request(MAELSTROM_SEQ_KV, "n3", "'read','key':1"), 100);
}

static void lww_kv_has_a_write_on_one_replica_of_two(void **state)
{
    (void)state;
    int found = 0;
    assert_int_equal(
        send_request(MAELSTROM_LWW_KV, "n1", "'cas','key':1,'to':1,'create_if_not_exists':true"),
        -20);
    send_request(MAELSTROM_LWW_KV, "n1", "'write','key':1,'value':5");
    for (int i = 0; i < 100; i++)
        found += send_request(MAELSTROM_LWW_KV, "n1", "'read','key':1") == 5;
    assert_in_range(found, 35, 65);
}

static void lin_tso_returns_increasing_timestamps(void **state)
{
    (void)state;
    assert_int_equal(send_request(MAELSTROM_LIN_TSO, "n1", "'ts'"), 0);
    assert_int_equal(send_request(MAELSTROM_LIN_TSO, "n2", "'ts'"), 1);
}

static void stored_bytes_are_counted_once_per_key(void **state)
{
    (void)state;
    size_t before = maelstrom_services_bytes(services);
    send_request(MAELSTROM_LIN_KV, "n1", "'write','key':77,'value':12345");
    size_t after = maelstrom_services_bytes(services);
    assert_compare(after, >, before + 7);
    send_request(MAELSTROM_LIN_KV, "n1", "'write','key':77,'value':1");
    assert_int_equal(maelstrom_services_bytes(services), after - 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lin_kv_compares_values_and_not_their_spelling),
        cmocka_unit_test(seq_kv_reads_are_stale_but_monotonic_and_converge),
        cmocka_unit_test(lww_kv_has_a_write_on_one_replica_of_two),
        cmocka_unit_test(lin_tso_returns_increasing_timestamps),
        cmocka_unit_test(stored_bytes_are_counted_once_per_key),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
