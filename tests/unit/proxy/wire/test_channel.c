/* Tests the channel between severd and its supervisor over a pair of sockets. */
#include "tests/lib/test.h"

#include <sys/socket.h>
#include <unistd.h>

#include "proxy/wire/channel.h"

static void open_pair(struct wire_channel *first, struct wire_channel *second)
{
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    *first = (struct wire_channel){.fd = fds[0], .is_open = true};
    *second = (struct wire_channel){.fd = fds[1], .is_open = true};
}

static void messages_arrive_in_order_although_the_socket_is_full(void **state)
{
    enum { COUNT = 2000 };
    struct wire_channel sender, receiver;
    (void)state;
    open_pair(&sender, &receiver);
    for (int i = 0; i < COUNT; i++)
        wire_channel_send(
            &sender, json_pack("{s:i, s:o}", "id", i, "text", json_sprintf("two\nlines%1000d", i)));
    assert_true(sender.output.length > 0);
    for (int expected = 0; expected < COUNT && receiver.is_open;) {
        json_t *message = wire_channel_receive(&receiver);
        if (message)
            assert_int_equal(json_integer_value(json_object_get(message, "id")), expected++);
        json_decref(message);
        wire_channel_flush(&sender);
    }
    assert_true(receiver.is_open);
    assert_null(wire_channel_receive(&receiver));
    wire_channel_close(&sender);
    assert_null(wire_channel_receive(&receiver));
    assert_false(receiver.is_open);
}

static void a_line_that_is_not_json_closes_the_channel(void **state)
{
    struct wire_channel sender, receiver;
    (void)state;
    open_pair(&sender, &receiver);
    assert_int_equal(write(sender.fd, "{\"id\":", 6), 6);
    assert_null(wire_channel_receive(&receiver));
    assert_true(receiver.is_open);
    assert_int_equal(write(sender.fd, "}\n", 2), 2);
    assert_null(wire_channel_receive(&receiver));
    assert_false(receiver.is_open);
    wire_channel_send(&sender, json_object());
    assert_false(sender.is_open);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_arrive_in_order_although_the_socket_is_full),
        cmocka_unit_test(a_line_that_is_not_json_closes_the_channel),
    };
    return cmocka_run_group_tests_name("proxy/wire/channel", tests, NULL, NULL);
}
