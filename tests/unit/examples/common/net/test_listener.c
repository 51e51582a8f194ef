#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/resource.h>
#include <unistd.h>

#include "examples/common/net/listener.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"

static unsigned ready_count;
static int accepted;

static void ready(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    ready_count++;
    accepted = listener_accept(loop_container(watch, struct listener, watch));
}

static void turn_until_ready(struct loop *loop, unsigned count)
{
    uint64_t end = monotonic_now_ns() + 10 * NS_PER_S;
    while (ready_count < count) {
        assert_compare(monotonic_now_ns(), <, end);
        assert_int_equal(loop_turn(loop, end), 0);
    }
}

/* When descriptors run out, a waiting connection must not make the loop spin. It is accepted
 * later. */
static void accepting_pauses_when_descriptors_run_out(void **state)
{
    (void)state;
    struct error error = {0};
    struct address local, bound;
    struct listener listener = {0};
    struct loop *loop;
    struct rlimit before, full;
    assert_int_equal(address_parse("127.0.0.1:0", &local, &error), 0);
    assert_int_equal(loop_create(&loop, &error), 0);
    assert_int_equal(listener_open(&listener, loop, &local, ready, &error), 0);
    bound.length = sizeof(bound.storage);
    assert_int_equal(
        getsockname(listener.watch.fd, (struct sockaddr *)&bound.storage, &bound.length), 0);
    int client = socket_connect(&bound, NULL, &error);
    assert_compare(client, >=, 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    full = before;
    /* With the lowest free descriptor as the limit, nothing can be opened. */
    int lowest = dup(client);
    close(lowest);
    full.rlim_cur = (rlim_t)lowest;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &full), 0);
    turn_until_ready(loop, 1);
    assert_int_equal(accepted, -EMFILE);
    uint64_t paused = loop_now_ns(loop);
    turn_until_ready(loop, 2);
    assert_int_equal(accepted, -EMFILE);
    assert_compare(loop_now_ns(loop) - paused, >=, LISTENER_PAUSE_MS * NS_PER_MS);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    turn_until_ready(loop, 3);
    assert_compare(accepted, >=, 0);
    close(accepted);
    close(client);
    listener_close(&listener);
    listener_close(&listener); /* Closing twice is allowed. */
    loop_destroy(loop);
}

static void the_open_file_limit_is_raised_to_the_hard_limit(void **state)
{
    (void)state;
    struct rlimit before, low, after;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    low = before;
    low.rlim_cur = 20;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    long raised = listener_raise_limit();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &after), 0);
    assert_int_equal(after.rlim_cur, before.rlim_max);
    assert_compare(raised, >, 20);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(accepting_pauses_when_descriptors_run_out),
        cmocka_unit_test(the_open_file_limit_is_raised_to_the_hard_limit),
    };
    return cmocka_run_group_tests_name("examples/common/listener", tests, NULL, NULL);
}
