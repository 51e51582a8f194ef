/* Tests the commands that clients send when they connect. The expected responses come from
 * redis-server, except for the server's name, version and role. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "examples/raftkv/node/command.h"
#include "proxy/base/version.h"

static struct node node; /* Only its role is used. */
static struct session session;

static void expect(const char *line, const char *wanted)
{
    static struct resp_command command;
    struct bytes reply = {0};
    char text[256];
    size_t used;
    const char *problem = NULL;
    int length = snprintf(text, sizeof(text), "%s\n", line);
    assert_int_equal(resp_parse((const uint8_t *)text, (size_t)length, &command, &used, &problem),
                     1);
    node_respond_local(&node, &session, &(struct transaction){0}, &command, &reply);
    bytes_append(&reply, "", 1);
    assert_string_equal((const char *)bytes_get(&reply), wanted);
    bytes_free(&reply);
}

static int set_up(void **state)
{
    (void)state;
    session = (struct session){.id = 7, .protocol = 2};
    return 0;
}

/* Returns the expected response to HELLO, which begins with `head`. */
static const char *describe(const char *head, unsigned protocol)
{
    static char text[256];
    snprintf(text, sizeof(text),
             "%s\r\n$6\r\nserver\r\n$6\r\nraftkv\r\n$7\r\nversion\r\n$%zu\r\n%s\r\n"
             "$5\r\nproto\r\n:%u\r\n$2\r\nid\r\n:7\r\n$4\r\nmode\r\n$10\r\nstandalone"
             "\r\n$4\r\nrole\r\n$8\r\nfollower\r\n$7\r\nmodules\r\n*0\r\n",
             head, strlen(SEVER_VERSION), SEVER_VERSION, protocol);
    return text;
}

static void hello_chooses_the_protocol(void **state)
{
    (void)state;
    const char *wanted = describe("*14", 2);
    expect("HELLO", wanted);
    expect("HELLO 2", wanted);
    wanted = describe("%7", 3);
    expect("HELLO 3", wanted);
    expect("hello 3 auth default any setname me", wanted);
    expect("HELLO", wanted);
    expect("HELLO 4", "-NOPROTO unsupported protocol version\r\n");
    expect("CLIENT GETNAME", "$2\r\nme\r\n");
    expect("RESET", "+RESET\r\n");
    expect("CLIENT GETNAME", "$-1\r\n");
    expect("HELLO 3 AUTH me x",
           "-WRONGPASS invalid username-password pair or user is disabled.\r\n");
    expect("HELLO 3 AUTH x", "-ERR Syntax error in HELLO option 'AUTH'\r\n");
    expect("HELLO 3 FOO", "-ERR Syntax error in HELLO option 'FOO'\r\n");
    expect("CLIENT GETNAME", "$-1\r\n"); /* The protocol is still RESP2. */
}

static void connection_setup_commands_match_redis(void **state)
{
    (void)state;
    static const char *const talk[][2] = {
        {"CLIENT ID", ":7\r\n"},
        {"CLIENT SETINFO LIB-NAME redis-py", "+OK\r\n"},
        {"CLIENT SETINFO LIB-VER 8.0.0", "+OK\r\n"},
        {"CLIENT SETINFO nonsense x", "-ERR Unrecognized option 'nonsense'\r\n"},
        {"CLIENT SETNAME worker", "+OK\r\n"},
        {"CLIENT GETNAME", "$6\r\nworker\r\n"},
        {"CLIENT SETNAME 'a b'",
         "-ERR Client names cannot contain spaces, newlines or special characters.\r\n"},
        {"CLIENT SETNAME", "-ERR wrong number of arguments for 'client|setname' command\r\n"},
        {"CLIENT MAINT_NOTIFICATIONS ON",
         "-ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.\r\n"},
        {"CLIENT TRACKING ON", "-ERR unknown subcommand 'TRACKING'. Try CLIENT HELP.\r\n"},
        {"AUTH default x", "+OK\r\n"},
        {"AUTH me x", "-WRONGPASS invalid username-password pair or user is disabled.\r\n"},
        {"AUTH x", "-ERR AUTH <password> called without any password configured for the default "
                   "user. Are you sure your configuration is correct?\r\n"},
        {"SELECT 0", "+OK\r\n"},
        {"CONFIG GET save", "*2\r\n$4\r\nsave\r\n$0\r\n\r\n"},
    };
    for (size_t i = 0; i < sizeof(talk) / sizeof(talk[0]); i++)
        expect(talk[i][0], talk[i][1]);
    session.protocol = 3;
    expect("CONFIG GET save", "%1\r\n$4\r\nsave\r\n$0\r\n\r\n");
    expect("CONFIG GET nothing", "%0\r\n");
    assert_false(session.closing);
    expect("QUIT", "+OK\r\n");
    assert_true(session.closing);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(hello_chooses_the_protocol, set_up),
        cmocka_unit_test_setup(connection_setup_commands_match_redis, set_up),
    };
    return cmocka_run_group_tests_name("examples/raftkv/session", tests, NULL, NULL);
}
