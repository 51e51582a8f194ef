/* Checks where apkv's dialect differs from raftkv's, and how a session consumes its input. */
#include "tests/lib/test.h"

#include "examples/common/session.h"

static struct session_server server = {.name = "kv", .role = "r"};

static bool is_open(const struct session *session)
{
    return !session->closing;
}

static bool run(struct session *session, const struct resp_command *command)
{
    if (resp_is_word(&command->arguments[0], "WAIT"))
        return false;
    session_respond(session, &server, command, &session->out);
    return true;
}

/* Returns the session without its buffers, after checking that its output contains `wanted`. */
static struct session expect(const char *input, const char *wanted)
{
    static struct resp_command command;
    struct session session = {.id = 7, .protocol = 2};
    bytes_append(&session.in, input, strlen(input));
    if (session_take(&session, &command, is_open, run))
        bytes_append_format(&session.out, "protocol error");
    bytes_append(&session.out, "", 1);
    if (!strstr((const char *)bytes_get(&session.out), wanted))
        fail_msg("%s gave %s", input, (const char *)bytes_get(&session.out));
    bytes_free(&session.in);
    bytes_free(&session.out);
    return session;
}

static void raftkv_and_apkv_respond_in_their_own_dialects(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"HELLO\n", ":7\r\n$4\r\nmode", ":7\r\n$7\r\nmodules"},
        {"CLIENT NO-EVICT on\n", "+OK", "-ERR unknown subcommand 'NO-EVICT'"},
        {"CLIENT SETINFO a b\n", "-ERR Unrecognized option 'a'", "+OK"},
        {"CLIENT SETNAME 'a b'\n", "characters.\r\n", "characters, and can have at most 255"},
        {"NOPE\n", "-ERR unknown command 'NOPE'", "-ERR unknown command 'NOPE'"},
    };
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        server.simplified = i % 2;
        expect(cases[i / 2][0], cases[i / 2][1 + i % 2]);
    }
}

static void input_stops_at_a_waiting_command_or_an_error(void **state)
{
    (void)state;
    assert_false(expect("PING\nPI", "+PONG").blocked);
    assert_true(expect("PING\nWAIT\n", "+PONG").blocked);
    assert_true(expect("PING\n*1\r\n$x\r\n", "+PONG\r\nprotocol error").closing);
    assert_true(expect("QUIT\n", "+OK").closing);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(raftkv_and_apkv_respond_in_their_own_dialects),
        cmocka_unit_test(input_stops_at_a_waiting_command_or_an_error),
    };
    return cmocka_run_group_tests_name("examples/common/session", tests, NULL, NULL);
}
