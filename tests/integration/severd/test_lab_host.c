/* Tests the host as a node, outbound ports, and the host's loopback inside a node. As root, the
 * test uses a private network namespace. */
#include "tests/lib/test.h"

#include <sched.h>

#include "proxy/io/socket.h"
#include "tests/integration/lib/lab_fixture.h"

enum { POURED_BYTES = 3 << 20 };

__attribute__((format(printf, 3, 4))) static void
begin(struct fixture *fixture, struct child *child, const char *format, ...)
{
    char words[2 * PATH_MAX];
    struct line line;
    va_list values;
    va_start(values, format);
    vsnprintf(words, sizeof(words), format, values);
    va_end(values);
    begin_line(&line, fixture);
    add_words(&line, words);
    child_start(child, line.words, fixture->environment);
}

static void expect_end(struct child *child, int code, const char *reported)
{
    struct text output = {0};
    int got = child_finish(child, &output);
    if (got != code || !strstr(text_get(&output), reported))
        fail_msg("not %d with '%s', but %d with '%s'", code, reported, got, text_get(&output));
    text_free(&output);
}

/* Runs severctl with formatted arguments, and checks its exit code and output. */
#define expect(fixture, code, reported, ...)                                                       \
    do {                                                                                           \
        struct child child_;                                                                       \
        begin(fixture, &child_, __VA_ARGS__);                                                      \
        expect_end(&child_, code, reported);                                                       \
    } while (0)

static void shell(const char *script)
{
    struct child child;
    child_start(&child, (const char *[]){"sh", "-ec", script, NULL}, NULL);
    expect_end(&child, 0, "");
}

/* --- a service of the host --- */

struct service {
    int listener, port;
};

static struct service open_service(const char *where)
{
    struct address address, bound;
    assert_int_equal(address_parse(where, &address, NULL), 0);
    int listener = socket_listen(&address, false, &bound, NULL);
    assert_compare(listener, >=, 0);
    return (struct service){listener, address_port(&bound)};
}

static void await_input(int fd)
{
    assert_true(role_wait(fd, POLLIN, monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS));
}

static int take_client(const struct service *service)
{
    await_input(service->listener);
    int fd = socket_accept(service->listener, NULL);
    assert_compare(fd, >=, 0);
    return fd;
}

/* Echoes one byte for the role `talk`, and returns the round-trip time in microseconds. */
static uint64_t echo(struct child *talker, int fd)
{
    char byte;
    child_write(talker, "1\n");
    await_input(fd);
    assert_int_equal(read(fd, &byte, 1), 1);
    assert_int_equal(write(fd, &byte, 1), 1);
    return read_result(talker, "echoed");
}

/* Connects from n1, and returns the service's socket. */
static int reach(struct fixture *fixture, struct child *talker, const char *options,
                 const char *host, int port, const struct service *service)
{
    begin(fixture, talker, "lab exec n1%s -- %s talk %s %d %d", options, fixture->self, host, port,
          WAIT_LIMIT_MS);
    read_result(talker, "connected");
    int fd = take_client(service);
    echo(talker, fd);
    return fd;
}

/* `code` is an errno, or 0 for a FIN. */
static void expect_close(int fd, int code)
{
    char byte;
    await_input(fd);
    errno = 0;
    assert_int_equal(read(fd, &byte, 1), code ? -1 : 0);
    assert_int_equal(errno, code);
    close(fd);
}

/* --- ports that lead out --- */

static void an_outbound_port_uses_the_gateways_links(void **state)
{
    struct fixture *fixture = *state;
    struct service service = open_service("127.0.0.1:0");
    struct child talker;
    must(fixture, "lab up 1");
    expect(fixture, 0, "gateway:80 forwards", "lab port --out 80 127.0.0.1:%d", service.port);
    int fd = reach(fixture, &talker, "", "10.77.0.2", 80, &service);
    expect_end(&talker, 0, "");
    expect_close(fd, 0);
    fd = reach(fixture, &talker, "", "gateway", 80, &service);
    must(fixture, "delay n1 gateway 20ms");
    assert_compare(echo(&talker, fd), >=, 40000);
    must(fixture, "cut n1 gateway");
    expect(fixture, 1, "failed silence", "lab exec n1 -- %s talk gateway 80 100", fixture->self);
    must(fixture, "heal");
    must(fixture, "lab port remove gateway:80");
    expect_close(fd, ECONNRESET);
    expect_end(&talker, 0, "");
    expect(fixture, 1, "ECONNREFUSED", "lab exec n1 -- %s talk gateway 80 25000", fixture->self);
    close(service.listener);
}

/* If the gateway is the host, this service already holds the gateway's port. */
static void a_service_on_all_addresses_is_reached_and_ports_go_with_the_gateway(void **state)
{
    struct fixture *fixture = *state;
    struct service service = open_service(geteuid() == 0 ? "0.0.0.0:0" : "127.0.0.1:0");
    struct child talker;
    must(fixture, "lab up 1");
    expect(fixture, 0, "forwards", "lab port --out %d", service.port);
    close(reach(fixture, &talker, "", "10.77.0.2", service.port, &service));
    expect_end(&talker, 0, "");
    must(fixture, "lab remove gateway");
    expect(fixture, 0, "forwards", "lab port --out %d", service.port);
    close(reach(fixture, &talker, "", "gateway", service.port, &service));
    expect_end(&talker, 0, "");
    close(service.listener);
}

/* This role asks the API to remove the lab and prints the response, or sends bulk data and
 * exits. */
static int send_to(const char *role, const char *host, const char *port)
{
    static char bytes[POURED_BYTES];
    struct address found;
    if (!role_find(host, port, &found))
        return 1;
    int fd = socket(found.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(fd, (struct sockaddr *)&found.storage, found.length))
        return 1;
    if (strcmp(role, "pour") == 0)
        return write(fd, bytes, sizeof(bytes)) != sizeof(bytes);
    dprintf(fd, "DELETE /v1/lab HTTP/1.1\r\nHost: 127.0.0.1:%s\r\nConnection: close\r\n\r\n", port);
    ssize_t got = recv(fd, bytes, sizeof(bytes), MSG_WAITALL);
    return got <= 0 || write(STDOUT_FILENO, bytes, (size_t)got) != got;
}

/* Replaces the fixture's severd with one that also serves its API over TCP. */
static void listen_on_tcp(struct fixture *fixture, char port[6])
{
    struct severd *severd = &fixture->severd;
    severd_stop(severd);
    severd_launch(severd, "2", (const char *[]){"--listen", "127.0.0.1:0", NULL},
                  fixture->as_nobody ? become_nobody : NULL);
    severd_await_log(severd, "workers, seed");
    snprintf(fixture->url_setting, sizeof(fixture->url_setting), "SEVER_URL=%s", severd->url);
    const char *address = strstr(severd->log, "127.0.0.1:");
    assert_non_null(address);
    assert_int_equal(sscanf(address, "127.0.0.1:%5[0-9]", port), 1);
}

static void a_node_never_gets_the_permissions_of_severds_user(void **state)
{
    static const char refusal[] = "cannot identify the caller";
    struct fixture *fixture = *state;
    char port[6];
    listen_on_tcp(fixture, port);
    must(fixture, "lab up 1");
    expect(fixture, 0, "forwards", "lab port --out %s", port);
    expect(fixture, 0, refusal, "lab exec n1 -- %s ask gateway %s", fixture->self, port);
    expect(fixture, 0, refusal, "lab exec n1 --host-port %s -- %s ask 127.0.0.1 %s", port,
           fixture->self, port);
    expect(fixture, 0, "lab down", "lab down --url http://127.0.0.1:%s", port); /* its user may */
}

/* --- the host's loopback --- */

static void host_ports_are_forwarded_while_the_command_runs(void **state)
{
    struct fixture *fixture = *state;
    struct service service = open_service("127.0.0.1:0");
    struct child talker;
    char option[64];
    snprintf(option, sizeof(option), " --host-port 80,%d", service.port);
    must(fixture, "lab up 1");
    int fd = reach(fixture, &talker, option, "::1", service.port, &service);
    expect(fixture, 1, "or another lab exec", "lab exec n1%s -- true", option);
    assert_int_equal(kill(talker.pid, SIGTERM), 0);
    expect_close(fd, 0);
    expect_end(&talker, 128 + SIGTERM, "");
    socket_close_reset(reach(fixture, &talker, option, "127.0.0.1", service.port, &service));
    child_write(&talker, "1\n");
    expect_end(&talker, 0, "failed ECONN");
    fd = reach(fixture, &talker, option, "127.0.0.1", service.port, &service);
    assert_int_equal(kill(talker.pid, SIGKILL), 0);
    expect_close(fd, ECONNRESET);
    expect_end(&talker, 128 + SIGKILL, "");
    expect(fixture, 1, "ECONNREFUSED", "lab exec n1 -- %s talk 127.0.0.1 %d 25000", fixture->self,
           service.port);
    expect(fixture, 7, fixture->url_setting, "lab exec n1%s -- sh -c env;exit\t7", option);
    assert_int_equal(socket_refuse(service.listener), 0);
    begin(fixture, &talker, "lab exec n1%s -- %s ask ::1 %d", option, fixture->self, service.port);
    read_result(&talker, "severctl: --host-port");
    assert_int_not_equal(child_finish(&talker, NULL), 0);
    close(service.listener);
}

static void what_a_command_sends_last_reaches_the_host(void **state)
{
    struct fixture *fixture = *state;
    struct service service = open_service("127.0.0.1:0");
    struct child sender;
    char bytes[256]; /* slower than the sender */
    must(fixture, "lab up 1");
    begin(fixture, &sender, "lab exec n1 --host-port %d -- %s pour 127.0.0.1 %d", service.port,
          fixture->self, service.port);
    int fd = take_client(&service);
    for (ssize_t total = 0, got; total < POURED_BYTES; total += got) {
        await_input(fd);
        got = read(fd, bytes, sizeof(bytes));
        assert_compare(got, >, 0);
    }
    expect_close(fd, 0);
    expect_end(&sender, 0, "");
    close(service.listener);
}

/* --- the host as a node --- */

static void only_root_can_add_the_host_as_a_node(void **state)
{
    struct fixture *fixture = *state;
    struct child server, talker;
    if (geteuid() != 0 || fixture->as_nobody) {
        expect(fixture, 1, "lab exec NODE --host-port", "lab up 1 --host");
        expect(fixture, 0, "no lab", "lab status");
        return;
    }
    expect(fixture, 0, "gateway (this host) 10.77.0.2", "lab up 1 --host");
    expect(fixture, 0, "gateway is this host", "lab status");
    start_server(fixture, &server, "n1");
    child_start(&talker,
                (const char *[]){fixture->self, "talk", "10.77.0.1", "2379", "25000", NULL}, NULL);
    child_write(&talker, "5\n");
    expect_end(&talker, 0, "echoed");
    child_kill(&server);
    struct service service = open_service("127.0.0.1:0");
    expect(fixture, 0, "", "lab exec gateway --host-port %d -- true", service.port);
    close(service.listener);
    must(fixture, "lab remove gateway");
    must(fixture, "lab port n1 2379"); /* This adds the host implicitly. */
    expect(fixture, 0, "node gateway added to the lab as a client at 10.77.0.", "lab add --host");
}

static void only_one_lab_gets_the_host_and_the_other_gets_advice(void **state)
{
    static const char advice[] = "--subnet 10.78.0.0/24,fd78::/64";
    void *labs[2] = {*state};
    struct child asking[2];
    if (geteuid() != 0)
        skip_because("this needs root");
    set_up(&labs[1]);
    for (int i = 0; i < 2; i++)
        begin(labs[i], &asking[i], "lab up 1 --host");
    int first = child_finish(&asking[0], NULL);
    assert_int_equal(first + child_finish(&asking[1], NULL), 1);
    struct fixture *refused = labs[first ? 0 : 1];
    must(refused, "lab up 1");
    expect(refused, 1, advice, "lab add --host");
    expect(refused, 0, advice, "lab port n1 2379");
    expect(refused, 0, advice, "lab status");
    expect(refused, 1, advice, "lab add --host");
    must(refused, "lab down");
    expect(refused, 0, "(this host) 10.78.0.2", "lab up 1 --host %s", advice);
    tear_down(&labs[1]);
}

static void suggested_subnets_are_free(void **state)
{
    if (geteuid() != 0)
        skip_because("this needs root");
    shell("for to in 10.0.0.0/8 fd77::/48 fd78::5; do ip route add $to dev lo proto 77; done");
    expect(
        *state, 1,
        "(fd77::/48 on lo): create the lab with free addresses: --subnet 172.30.77.0/24,fd79::/64",
        "lab up 1 --host --subnet 172.20.0.0/24");
    shell("ip route flush proto 77; ip -6 route flush proto 77; ! ip link | grep sever");
}

static int leave_the_machines_network(void **state)
{
    (void)state;
    if (geteuid() != 0)
        return 0;
    child_needs("ip");
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    shell("ip link set lo up");
    return 0;
}

int main(int argc, char **argv)
{
    if (argc == 4 && (strcmp(argv[1], "ask") == 0 || strcmp(argv[1], "pour") == 0))
        _exit(send_to(argv[1], argv[2], argv[3])); /* as role_main */
    if (argc > 1)
        return role_main(argc, argv);
    const struct CMUnitTest tests[] = {
        LAB_TEST(an_outbound_port_uses_the_gateways_links),
        LAB_TEST(a_service_on_all_addresses_is_reached_and_ports_go_with_the_gateway),
        LAB_TEST(a_node_never_gets_the_permissions_of_severds_user),
        LAB_TEST(host_ports_are_forwarded_while_the_command_runs),
        LAB_TEST(what_a_command_sends_last_reaches_the_host),
        LAB_TEST(only_root_can_add_the_host_as_a_node),
        cmocka_unit_test_setup_teardown(only_one_lab_gets_the_host_and_the_other_gets_advice,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(suggested_subnets_are_free, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("integration/lab_host", tests, leave_the_machines_network,
                                       NULL);
}
