/* Tests that the kernel reveals which user owns the other end of a local connection. */
#include "tests/lib/test.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/api/access/peer.h"
#include "proxy/api/access/peer_files.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"

enum { OTHER = 65532 };

struct ends {
    int listener, client, server;
};

/* Opens a connection as `user`. With `mark`, the client's socket is marked as severd marks a
 * relayed one. */
static struct ends open_ends(const char *listen, uid_t user, bool mark)
{
    struct ends ends;
    struct address address, bound;
    assert_int_equal(address_parse(listen, &address, NULL), 0);
    ends.listener = socket_listen(&address, false, &bound, NULL);
    assert_compare(ends.listener, >=, 0);
    assert_int_equal(seteuid(user), 0);
    ends.client = socket_open_stream(bound.storage.ss_family, NULL);
    if (mark)
        socket_mark_relayed(ends.client);
    assert_int_equal(socket_start_connect(ends.client, &bound), 0);
    assert_int_equal(seteuid(getuid()), 0);
    struct pollfd wait = {.fd = ends.listener, .events = POLLIN};
    assert_int_equal(poll(&wait, 1, 10000), 1);
    ends.server = socket_accept(ends.listener, NULL);
    assert_compare(ends.server, >=, 0);
    return ends;
}

static void close_ends(const struct ends *ends)
{
    close(ends->listener);
    if (ends->client >= 0)
        close(ends->client);
    close(ends->server);
}

static enum api_peer peer_at(const char *listen, uid_t user, bool mark)
{
    struct ends ends = open_ends(listen, user, mark);
    enum api_peer peer = api_peer_of(ends.server, &(uid_t){0});
    close_ends(&ends);
    return peer;
}

static const char *const hosts[] = {"127.0.0.1:0", "[::1]:0", "[::ffff:127.0.0.1]:0"};
static size_t host_count = sizeof(hosts) / sizeof(hosts[0]);

static int look_for_ipv6(void **state)
{
    (void)state;
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)))
        host_count = 1;
    if (fd >= 0)
        close(fd);
    return 0;
}

static void the_owner_of_a_tcp_peer_is_identified(void **state)
{
    (void)state;
    if (peer_at(hosts[0], geteuid(), false) == API_PEER_UNKNOWN)
        skip_because("this kernel has no tcp_diag, so severd uses the /proc fallback");
    for (size_t i = 0; i < host_count; i++) {
        assert_int_equal(peer_at(hosts[i], geteuid(), false), API_PEER_OWN);
        if (getuid() == 0)
            assert_int_equal(peer_at(hosts[i], OTHER, false), API_PEER_OTHER);
    }
}

static void a_relayed_connection_has_no_known_owner(void **state)
{
    (void)state;
    for (size_t i = 0; i < host_count; i++)
        assert_int_equal(peer_at(hosts[i], geteuid(), true), API_PEER_UNKNOWN);
}

static void a_closed_peer_has_no_known_owner(void **state)
{
    (void)state;
    for (size_t i = 0; i < host_count; i++) {
        struct ends ends = open_ends(hosts[i], geteuid(), false);
        close(ends.client);
        ends.client = -1;
        assert_int_equal(api_peer_of(ends.server, &(uid_t){0}), API_PEER_UNKNOWN);
        close_ends(&ends);
    }
}

/* The fallback accepts only a socket that belongs to a program other than severd. */
static void the_proc_fallback_identifies_the_owner(void **state)
{
    (void)state;
    for (size_t i = 0; i < host_count; i++) {
        struct address own = {.length = sizeof(own.storage)}, peer = own;
        uid_t owner = OTHER;
        struct ends ends = open_ends(hosts[i], geteuid(), false);
        assert_int_equal(getsockname(ends.server, (struct sockaddr *)&own.storage, &own.length), 0);
        assert_int_equal(getpeername(ends.server, (struct sockaddr *)&peer.storage, &peer.length),
                         0);
        /* This program still holds the socket. */
        assert_false(peer_files_owner(&own, &peer, &owner));
        pid_t child = fork();
        if (child == 0) {
            prctl(PR_SET_PDEATHSIG, SIGKILL);
            dup2(ends.client, STDIN_FILENO);
            execlp("sleep", "sleep", "60", NULL);
            _exit(127);
        }
        close(ends.client);
        ends.client = -1;
        uint64_t deadline_ns = monotonic_now_ns() + 10 * NS_PER_S;
        while (!peer_files_owner(&own, &peer, &owner) && monotonic_now_ns() < deadline_ns)
            sched_yield();
        assert_int_equal(owner, geteuid());
        close_ends(&ends);
        assert_int_equal(kill(child, SIGKILL), 0);
        assert_int_equal(waitpid(child, NULL, 0), child);
    }
}

static void the_owner_of_a_unix_peer_is_identified(void **state)
{
    (void)state;
    char path[64];
    snprintf(path, sizeof(path), "unix:/tmp/sever-peer-%d", getpid());
    assert_int_equal(peer_at(path, geteuid(), false), API_PEER_OWN);
    assert_int_equal(unlink(path + 5), 0);
}

static void a_unix_peer_in_another_network_namespace_is_detected(void **state)
{
    (void)state;
    struct address address, bound;
    char path[64];
    snprintf(path, sizeof(path), "unix:/tmp/sever-peer-%d", getpid());
    assert_int_equal(address_parse(path, &address, NULL), 0);
    int listener = socket_listen(&address, false, &bound, NULL), status;
    assert_compare(listener, >=, 0);
    for (int elsewhere = 0; elsewhere < 2; elsewhere++) {
        pid_t child = fork();
        if (child == 0) {
            if (elsewhere && unshare(CLONE_NEWNET))
                _exit(1);
            _exit(socket_connect(&bound, NULL, NULL) < 0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        if (status) {
            note_omission("this user cannot create a network namespace");
            break;
        }
        int server = socket_accept(listener, NULL);
        assert_compare(server, >=, 0);
        assert_int_equal(api_peer_is_elsewhere(server, listener), elsewhere);
        close(server);
    }
    close(listener);
    assert_int_equal(unlink(path + 5), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_owner_of_a_tcp_peer_is_identified),
        cmocka_unit_test(a_relayed_connection_has_no_known_owner),
        cmocka_unit_test(a_closed_peer_has_no_known_owner),
        cmocka_unit_test(the_proc_fallback_identifies_the_owner),
        cmocka_unit_test(the_owner_of_a_unix_peer_is_identified),
        cmocka_unit_test(a_unix_peer_in_another_network_namespace_is_detected),
    };
    return cmocka_run_group_tests_name("platform peer", tests, look_for_ipv6, NULL);
}
