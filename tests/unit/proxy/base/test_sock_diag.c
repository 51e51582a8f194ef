/* Tests of the sock_diag client, with crafted messages and with real sockets on loopback. */
#include "tests/lib/test.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include "proxy/base/sock_diag.h"

struct seen {
    uint16_t port;
    size_t count, enough;
    struct sock_diag_socket last;
};

static bool see(void *context, const struct sock_diag_socket *found)
{
    struct seen *seen = context;
    if (address_port(&found->local) != seen->port)
        return true;
    seen->last = *found;
    return ++seen->count != seen->enough;
}

static void messages_are_parsed_or_refused(void **state)
{
    (void)state;
    char text[ADDRESS_TEXT_MAX];
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } two[2] = {{{sizeof(two[0]), SOCK_DIAG_BY_FAMILY, 0, 5, 0}, {.idiag_family = AF_INET}}};
    two[0].body.id.idiag_sport = htons(80);
    two[0].body.id.idiag_src[0] = htonl(0x7f010203);
    two[1] = two[0];
    struct seen seen = {.port = 80, .enough = 3};
    assert_int_equal(sock_diag_parse(two, sizeof(two), 6, see, &seen), 1);
    assert_int_equal(seen.count, 0);
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), 1);
    assert_string_equal(address_format(&seen.last.local, text), "127.1.2.3:80");
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), -ECANCELED);
    assert_int_equal(seen.count, 3);
    two[1].header.nlmsg_type = NLMSG_DONE;
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), 0);
    two[0].header.nlmsg_len = sizeof(struct nlmsghdr) + 4;
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), -EBADMSG);
    two[0].header.nlmsg_len = sizeof(two) + 100;
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), -EBADMSG);
    two[0].header.nlmsg_len = sizeof(two[0]);
    two[0].header.nlmsg_type = NLMSG_ERROR;
    memcpy(&two[0].body, &(struct nlmsgerr){.error = -EPERM}, sizeof(struct nlmsgerr));
    assert_int_equal(sock_diag_parse(two, sizeof(two), 5, see, &seen), -EPERM);
}

static void list_and_find(const char *listen_on, const char *connect_to)
{
    struct address own, target;
    struct stat file;
    struct sock_diag_socket found;
    assert_int_equal(address_parse(listen_on, &own, NULL), 0);
    assert_int_equal(address_parse(connect_to, &target, NULL), 0);
    int listener = socket(own.storage.ss_family, SOCK_STREAM, 0);
    if (listener < 0 || bind(listener, (struct sockaddr *)&own.storage, own.length))
        skip_because("this machine has no IPv6");
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&own.storage, &own.length), 0);
    struct seen seen = {.port = address_port(&own)};
    assert_int_equal(sock_diag_list(1u << TCP_ESTABLISHED, see, &seen), 0);
    assert_int_equal(seen.count, 0);
    assert_int_equal(sock_diag_list(1u << TCP_LISTEN, see, &seen), 0);
    assert_int_equal(fstat(listener, &file), 0);
    assert_int_equal(seen.last.inode, file.st_ino);

    int client = socket(target.storage.ss_family, SOCK_STREAM, 0);
    address_set_port(&target, seen.port);
    assert_int_equal(connect(client, (struct sockaddr *)&target.storage, target.length), 0);
    int server = accept(listener, NULL, NULL), fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG);
    /* The second dump must skip the first one's remains. */
    for (int round = 0; round < 2; round++) {
        seen.enough = seen.count + 1;
        assert_int_equal(sock_diag_list_in(fd, 1u << TCP_ESTABLISHED, see, &seen), 0);
        assert_int_equal(seen.count, seen.enough);
    }
    assert_true(address_same_host(&seen.last.local, &target));
    assert_true(sock_diag_find(&seen.last.remote, &seen.last.local, &found));
    assert_int_equal(fstat(client, &file), 0);
    assert_int_equal(found.inode, file.st_ino);
    assert_int_equal(found.user, geteuid());
    assert_false(found.freebind);
    close(fd);
    close(server);
    close(client);
    close(listener);
}

static void real_ipv4_sockets_are_listed_and_found(void **state)
{
    (void)state;
    list_and_find("127.0.0.1:0", "127.0.0.1:0");
}

/* So many sockets do not fit into one datagram, and the kernel runs one dump at a time. */
static void a_long_dump_may_be_stopped_early(void **state)
{
    (void)state;
    enum { COUNT = 400 };
    int listeners[COUNT], fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG);
    struct address own;
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(address_parse("127.0.0.1:0", &own, NULL), 0);
        listeners[i] = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(bind(listeners[i], (struct sockaddr *)&own.storage, own.length), 0);
        assert_int_equal(listen(listeners[i], 1), 0);
    }
    for (size_t i = 0; i < COUNT; i += 20) {
        assert_int_equal(getsockname(listeners[i], (struct sockaddr *)&own.storage, &own.length),
                         0);
        struct seen seen = {.port = address_port(&own), .enough = 1};
        assert_int_equal(sock_diag_list_in(fd, 1u << TCP_LISTEN, see, &seen), 0);
    }
    for (size_t i = 0; i < COUNT; i++)
        close(listeners[i]);
    close(fd);
}

static void real_ipv6_and_mapped_sockets_are_listed_and_found(void **state)
{
    (void)state;
    list_and_find("[::1]:0", "[::1]:0");
    list_and_find("[::ffff:127.0.0.1]:0", "127.0.0.1:0");
}

struct lookups {
    pthread_t thread;
    int diag_fd, fd, expected, right, wrong;
    struct address server;
};

static void *look_up_repeatedly(void *context)
{
    struct lookups *own = context;
    for (int i = 0; i < 5000; i++) {
        int result = sock_diag_is_open(own->diag_fd, 0, IPPROTO_TCP, &own->server, &own->server);
        own->right += result == own->expected;
        own->wrong += result != own->expected && result != -EAGAIN;
    }
    return NULL;
}

static void threads_that_share_a_socket_get_their_own_results(void **state)
{
    (void)state;
    struct lookups all[4];
    int diag_fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    for (int i = 0; i < 4; i++) {
        struct lookups *own = &all[i];
        struct sockaddr *address = (struct sockaddr *)&own->server.storage;
        *own = (struct lookups){.diag_fd = diag_fd,
                                .fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
                                .expected = i % 2};
        assert_int_equal(address_parse("127.0.0.1:0", &own->server, NULL), 0);
        assert_int_equal(bind(own->fd, address, own->server.length), 0);
        assert_int_equal(getsockname(own->fd, address, &own->server.length), 0);
        if (own->expected)
            assert_int_equal(listen(own->fd, 1), 0);
        assert_int_equal(pthread_create(&own->thread, NULL, look_up_repeatedly, own), 0);
    }
    for (int i = 0; i < 4; i++)
        pthread_join(all[i].thread, NULL);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(all[i].wrong, 0);
        assert_compare(all[i].right, >, 0);
        close(all[i].fd);
    }
    close(diag_fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_are_parsed_or_refused),
        cmocka_unit_test(threads_that_share_a_socket_get_their_own_results),
        cmocka_unit_test(a_long_dump_may_be_stopped_early),
        cmocka_unit_test(real_ipv4_sockets_are_listed_and_found),
        cmocka_unit_test(real_ipv6_and_mapped_sockets_are_listed_and_found),
    };
    return cmocka_run_group_tests_name("sock_diag", tests, NULL, NULL);
}
