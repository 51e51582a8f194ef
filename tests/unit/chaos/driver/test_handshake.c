/* Tests which losses the handshake derives from the settings of a fake Redis. */
#include "tests/lib/test.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/driver/handshake.h"
#include "proxy/base/monotonic.h"

#define INFO(limit, policy)                                                                        \
    "redis_version:7\r\nrole:master\r\naof_enabled:1\r\nmaxmemory:" limit                          \
    "\r\nmaxmemory_policy:" policy "\r\n"
#define APPENDFSYNC "*2\r\n$11\r\nappendfsync\r\n"
#define SAVE "*2\r\n$4\r\nsave\r\n"
#define ALWAYS APPENDFSYNC "$6\r\nalways\r\n"

struct server {
    int fd;
    const char *info, *config;
};

static void *serve(void *context)
{
    const struct server *server = context;
    for (int fd; (fd = accept4(server->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(fd)) {
        char request[256];
        for (ssize_t length; (length = read(fd, request, sizeof(request) - 1)) > 0;) {
            request[length] = '\0';
            if (strstr(request, "INFO"))
                dprintf(fd, "$%zu\r\n%s\r\n", strlen(server->info), server->info);
            else
                dprintf(fd, "%s", strstr(request, "CONFIG") ? server->config : "+OK\r\n");
        }
    }
    return NULL;
}

static struct handshake shake_hands(const char *info, const char *config)
{
    struct server server = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), info, config};
    struct sockaddr_in bound = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct address target = {.length = sizeof(bound)};
    const struct driver_endpoint endpoint = {.target = &target, .abort_fd = -1};
    struct handshake result = {0};
    pthread_t thread;
    assert_int_equal(bind(server.fd, (struct sockaddr *)&bound, sizeof(bound)), 0);
    assert_int_equal(getsockname(server.fd, (struct sockaddr *)&target.storage, &target.length), 0);
    assert_int_equal(listen(server.fd, SOMAXCONN), 0);
    assert_int_equal(pthread_create(&thread, NULL, serve, &server), 0);
    bool is_confirmed = handshake_redis(&endpoint, monotonic_now_ns() + 60 * NS_PER_S, &result);
    shutdown(server.fd, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(server.fd);
    assert_true(is_confirmed);
    assert_null(result.obstacle);
    return result;
}

static void only_everysec_postpones_writes_and_it_is_the_default(void **state)
{
    (void)state;
    const char *info = INFO("0", "noeviction");
    assert_int_equal(shake_hands(info, ALWAYS).loss_window_ns, 0);
    assert_int_equal(shake_hands(info, APPENDFSYNC "$2\r\nno\r\n").loss_window_ns, 0);
    assert_int_equal(shake_hands(info, APPENDFSYNC "$8\r\neverysec\r\n").loss_window_ns,
                     3 * NS_PER_S);
    assert_int_equal(shake_hands(info, "-ERR unknown command\r\n").loss_window_ns, 3 * NS_PER_S);
}

static void eviction_needs_a_limit_and_a_policy_for_all_keys(void **state)
{
    (void)state;
    assert_true(shake_hands(INFO("1000", "allkeys-lru"), ALWAYS).may_evict);
    assert_false(shake_hands(INFO("0", "allkeys-lru"), ALWAYS).may_evict);
    assert_false(shake_hands(INFO("1000", "volatile-lru"), ALWAYS).may_evict);
}

static void only_a_schedule_of_the_user_makes_snapshots_count(void **state)
{
    (void)state;
    const char *info = "redis_version:7\r\nrole:master\r\naof_enabled:0\r\n";
    assert_false(shake_hands(info, SAVE "$4\r\n60 1\r\n").is_cache);
    assert_true(shake_hands(info, SAVE "$0\r\n\r\n").is_cache);
    assert_true(shake_hands(info, SAVE "$23\r\n3600 1 300 100 60 10000\r\n").is_cache);
    assert_true(shake_hands(info, "-ERR unknown command\r\n").is_cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_everysec_postpones_writes_and_it_is_the_default),
        cmocka_unit_test(eviction_needs_a_limit_and_a_policy_for_all_keys),
        cmocka_unit_test(only_a_schedule_of_the_user_makes_snapshots_count),
    };
    return cmocka_run_group_tests_name("driver/handshake", tests, NULL, NULL);
}
