/* Tests ports that are forwarded from the host into a lab. A hub replaces the switch, and sends
 * each frame to all other nodes.
 *
 *   this process -> 127.0.0.1:port -> gateway -> hub -> echo server on n1:7777 */
#include "tests/unit/proxy/lab/rig.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "proxy/io/socket.h"
#include "tests/lib/kernel.h"

enum { PORTS_MAX = 4 };

struct hub {
    struct packet_port *ports[PORTS_MAX];
    size_t count;
    pthread_t thread;
    atomic_bool stop;
};

static void pass_on(struct hub *hub, size_t from)
{
    struct packet_frame frames[16];
    unsigned count;
    while ((count = packet_port_take(hub->ports[from], frames, 16)) > 0) {
        for (unsigned i = 0; i < count; i++) {
            struct packet_parts parts = {.header = frames[i].header, .length = frames[i].length};
            for (size_t to = 0; to < hub->count; to++)
                if (to != from)
                    packet_port_send(hub->ports[to], &parts, 1);
        }
        packet_port_release(hub->ports[from]);
    }
}

static void *hub_main(void *context)
{
    struct hub *hub = context;
    struct pollfd polled[PORTS_MAX * PACKET_RINGS];
    for (size_t i = 0; i < hub->count * PACKET_RINGS; i++)
        polled[i] = (struct pollfd){.fd = packet_port_fd(hub->ports[i / PACKET_RINGS],
                                                         (enum packet_ring_kind)(i % PACKET_RINGS)),
                                    .events = POLLIN};
    while (!atomic_load(&hub->stop)) {
        poll(polled, hub->count * PACKET_RINGS, 10);
        for (size_t i = 0; i < hub->count; i++)
            pass_on(hub, i);
    }
    return NULL;
}

static void hub_add(struct hub *hub, struct lab_node *node)
{
    struct error error = {0};
    if (packet_port_create(node->sockets, rig_options().ring_bytes, &hub->ports[hub->count++],
                           &error))
        fail_msg("%s", error.message);
    close(node->sock_diag_fd);
    close(node->lookup_fd);
}

static void hub_start(struct hub *hub)
{
    assert_int_equal(pthread_create(&hub->thread, NULL, hub_main, hub), 0);
}

static void hub_end(struct hub *hub)
{
    atomic_store(&hub->stop, true);
    pthread_join(hub->thread, NULL);
    for (size_t i = 0; i < hub->count; i++)
        packet_port_destroy(hub->ports[i]);
}

/* Serves one connection at a time. It sends the client's address, and then echoes its data. */
static void serve_echo(const void *argument)
{
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(7777)};
    struct address peer;
    char text[ADDRESS_TEXT_MAX], bytes[4096];
    ssize_t got;
    (void)argument;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (const struct sockaddr *)&in, sizeof(in)) || listen(listener, 8))
        return;
    printf("listening\n");
    fflush(stdout);
    for (;;) {
        peer = (struct address){.length = sizeof(peer.storage)};
        int fd = accept(listener, (struct sockaddr *)&peer.storage, &peer.length);
        address_set_port(&peer, 0);
        address_format(&peer, text);
        got = fd < 0 ? 0 : send(fd, text, strlen(text), 0);
        while (got > 0 && (got = recv(fd, bytes, sizeof(bytes), 0)) > 0)
            got = send(fd, bytes, (size_t)got, 0);
        close(fd);
    }
}

/* Starts an echo server that runs until the node is removed. */
static void start_server(const struct lab_node *node)
{
    int output[2];
    char line[16];
    assert_int_equal(pipe2(output, O_CLOEXEC), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(output[1], STDOUT_FILENO);
        close_range(STDERR_FILENO + 1, ~0U, 0);
        rig_enter_and_run(node->pid, serve_echo, NULL);
    }
    close(output[1]);
    assert_int_equal(read(output[0], line, sizeof(line)), 10);
    close(output[0]);
}

/* A lab with n1, n2 and the gateway, all on the hub. */
struct fixture {
    struct lab *lab;
    struct hub hub;
};

static void fixture_open(struct fixture *fixture)
{
    struct lab_node node;
    *fixture = (struct fixture){.lab = rig_lab()};
    rig_add(fixture->lab, "n1", &node);
    start_server(&node);
    hub_add(&fixture->hub, &node);
    rig_add(fixture->lab, "n2", &node);
    hub_add(&fixture->hub, &node);
    rig_add(fixture->lab, LAB_GATEWAY, &node);
    hub_add(&fixture->hub, &node);
    hub_start(&fixture->hub);
}

static void fixture_close(struct fixture *fixture)
{
    lab_destroy(fixture->lab);
    hub_end(&fixture->hub);
    while (waitpid(-1, NULL, 0) > 0) /* Reap the parents of the servers. */
        ;
}

static struct address any_port(void)
{
    struct address any;
    assert_int_equal(address_parse("127.0.0.1:0", &any, NULL), 0);
    return any;
}

static void await_event(int fd, short events)
{
    struct pollfd polled = {.fd = fd, .events = events};
    assert_int_equal(poll(&polled, 1, 10000), 1);
}

static int dial(const struct address *address)
{
    struct error error = {0};
    int fd = socket_connect(address, NULL, &error);
    if (fd < 0)
        fail_msg("%s", error.message);
    await_event(fd, POLLOUT);
    assert_int_equal(socket_take_error(fd), 0);
    return fd;
}

static void expect_refused(const struct address *address)
{
    int fd = socket_connect(address, NULL, NULL);
    if (fd >= 0) {
        await_event(fd, POLLOUT);
        assert_int_equal(socket_take_error(fd), -ECONNREFUSED);
        close(fd);
    } else {
        assert_int_equal(fd, -ECONNREFUSED);
    }
}

static void expect_text(int fd, const char *text)
{
    char seen[128];
    size_t length = 0;
    while (length < strlen(text)) {
        await_event(fd, POLLIN);
        ssize_t got = recv(fd, seen + length, strlen(text) - length, 0);
        assert_compare(got, >, 0);
        length += (size_t)got;
    }
    assert_memory_equal(seen, text, length);
}

/* Waits for the connection to end. Returns 0 for EOF, or -errno. */
static int expect_end(int fd)
{
    char byte;
    await_event(fd, POLLIN);
    int result = recv(fd, &byte, 1, 0) < 0 ? -errno : 0;
    close(fd);
    return result;
}

static void forwarded_connections_come_from_the_gateway(void **state)
{
    (void)state;
    struct fixture fixture;
    struct address any = any_port(), bound;
    struct error error = {0};
    fixture_open(&fixture);
    if (lab_add_port(fixture.lab, &any, "n1", 7777, false, &bound, &error))
        fail_msg("%s", error.message);
    assert_int_not_equal(address_port(&bound), 0);
    int fd = dial(&bound);
    expect_text(fd, "10.77.0.3:0"); /* The third node is the gateway. */
    assert_int_equal(send(fd, "hello", 5, 0), 5);
    expect_text(fd, "hello");
    close(fd);
    fixture_close(&fixture);
}

static void removing_a_port_resets_only_its_own_connections(void **state)
{
    (void)state;
    struct fixture fixture;
    struct address any = any_port(), first, second, third;
    fixture_open(&fixture);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n1", 7777, false, &first, NULL), 0);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n1", 7777, false, &second, NULL), 0);
    int kept = dial(&second);
    expect_text(kept, "10.77.0.3:0");
    int waiting = dial(&first); /* The server is busy, so only the gateway accepts this. */
    assert_int_equal(lab_remove_port(fixture.lab, &first, NULL), 0);
    assert_int_equal(expect_end(waiting), -ECONNRESET);
    assert_int_equal(lab_remove_port(fixture.lab, &first, NULL), -ENOENT);
    assert_int_equal(lab_add_port(fixture.lab, &first, "n1", 7777, false, &third, NULL), 0);
    assert_int_equal(address_port(&first), address_port(&third));
    assert_int_equal(send(kept, "on", 2, 0), 2);
    expect_text(kept, "on");
    close(kept);
    fixture_close(&fixture);
}

/* Removing the gateway removes all ports. */
static void removing_a_node_removes_its_ports(void **state)
{
    (void)state;
    struct fixture fixture;
    struct lab_node gateway;
    struct address any = any_port(), one, two;
    struct error error = {0};
    fixture_open(&fixture);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n1", 7777, false, &one, NULL), 0);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n2", 7777, true, &two, NULL), 0);
    assert_int_equal(lab_remove_node(fixture.lab, "n1", NULL), 0);
    expect_refused(&one);
    assert_int_equal(lab_remove_port(fixture.lab, &one, NULL), -ENOENT);
    int fd = socket_connect(&two, NULL, NULL);
    /* The port is forwarded, but nothing listens in the node. */
    await_event(fd, POLLOUT);
    int code = socket_take_error(fd);
    assert_true(code == -ECONNREFUSED || code == -ECONNRESET); /* It depends on CAP_NET_RAW. */
    close(fd);
    assert_int_equal(lab_remove_node(fixture.lab, LAB_GATEWAY, NULL), 0);
    assert_int_equal(lab_remove_port(fixture.lab, &two, NULL), -ENOENT);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n2", 1, false, &two, &error), -ENOENT);
    rig_add(fixture.lab, LAB_GATEWAY, &gateway);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n2", 1, false, &two, NULL), 0);
    assert_null(lab_check(fixture.lab));
    rig_close(&gateway);
    fixture_close(&fixture);
}

static void invalid_ports_are_rejected_with_their_location(void **state)
{
    (void)state;
    struct fixture fixture;
    struct address any = any_port(), bound, foreign;
    struct error error = {0};
    fixture_open(&fixture);
    assert_int_equal(lab_add_port(fixture.lab, &any, "n9", 1, false, &bound, &error), -ENOENT);
    assert_string_equal(error.place, "node");
    assert_int_equal(lab_add_port(fixture.lab, &any, "n1", 1, false, &bound, &error), 0);
    assert_int_equal(lab_add_port(fixture.lab, &bound, "n1", 1, false, &foreign, &error),
                     -EADDRINUSE);
    assert_string_equal(error.place, "listen");
    fixture_close(&fixture);
}

/* An old seccomp profile rejects these calls with EPERM. This must be the last test, because the
 * filter cannot be removed. */
static void labs_work_under_an_old_seccomp_profile(void **state)
{
    enum { PIDFD_SEND_SIGNAL = 424, CLOSE_RANGE = 436, EPOLL_PWAIT2 = 441 };
    assert_int_equal(kernel_refuse_call(PIDFD_SEND_SIGNAL, EPERM), 0);
    assert_int_equal(kernel_refuse_call(CLOSE_RANGE, EPERM), 0);
    assert_int_equal(kernel_refuse_call(EPOLL_PWAIT2, EPERM), 0);
    forwarded_connections_come_from_the_gateway(state);
    removing_a_node_removes_its_ports(state);
}

int main(int argc, char **argv)
{
    lab_supervisor_main(argc, argv);
    const struct CMUnitTest tests[] = {
        rig_test_both(forwarded_connections_come_from_the_gateway),
        rig_test_both(removing_a_port_resets_only_its_own_connections),
        rig_test_both(removing_a_node_removes_its_ports),
        rig_test_both(invalid_ports_are_rejected_with_their_location),
        cmocka_unit_test(labs_work_under_an_old_seccomp_profile),
    };
    return cmocka_run_group_tests_name("ports", tests, NULL, NULL);
}
