/* Tests precise timers in virtual time, by replacing the clock and the loop's wait calls. A sleep
 * ends LATE_NS after its timeout, and a poll takes one microsecond. The descriptors are real, but
 * are only polled. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/early.h"
#include "proxy/io/loop.h"

#define LATE_NS (40 * NS_PER_US) /* the lateness of each sleep */
#define NEVER UINT64_MAX

enum { TRAINING = 50 }; /* After this many timers, the loop has learned the lateness. */

uint64_t __wrap_monotonic_now_ns(void);
int __real_epoll_wait(int epoll_fd, struct epoll_event *events, int most, int timeout_ms);
int __wrap_epoll_wait(int epoll_fd, struct epoll_event *events, int most, int timeout_ms);
int __wrap_epoll_pwait2(int epoll_fd, struct epoll_event *events, int most,
                        const struct timespec *timeout, const sigset_t *mask);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *timer,
                           struct itimerspec *old);

static struct {
    struct loop *loop;
    struct loop_timer timer;
    struct loop_watch watch;
    int near, far;
    bool old_kernel; /* epoll_pwait2 is unavailable. */
    bool has_slack;  /* Sleeps overrun by a further 0.1 %. */
    uint64_t now_ns;
    uint64_t event_ns, wake_ns;   /* when the next event and wake-up occur */
    uint64_t handled_ns, hook_ns; /* when the event callback and the turn-start hook ran */
    uint64_t ran_ns;              /* when the timer ran */
    uint64_t due_ns, timerfd_ns;  /* the deadlines of the timer and the timerfd */
    uint64_t sleep_end_ns;        /* the requested end of the last sleep */
    unsigned sleeps, polls;       /* counts since the timer was armed */
    uint64_t stolen_ns;           /* the preemption added to each poll */
} world;

uint64_t __wrap_monotonic_now_ns(void)
{
    return world.now_ns;
}

/* If *when_ns is due by until_ns, advances the clock to it, clears it and returns true. */
static bool comes(uint64_t *when_ns, uint64_t until_ns)
{
    if (*when_ns > until_ns)
        return false;
    world.now_ns = *when_ns > world.now_ns ? *when_ns : world.now_ns;
    *when_ns = NEVER;
    return true;
}

static bool advance(uint64_t until_ns)
{
    if (comes(&world.event_ns, until_ns)) {
        assert_int_equal(send(world.far, "x", 1, 0), 1);
        return true;
    }
    if (comes(&world.wake_ns, until_ns)) {
        loop_wake(world.loop);
        return true;
    }
    world.now_ns = until_ns;
    return false;
}

static int sleep_until(int epoll_fd, struct epoll_event *events, int most, uint64_t end_ns)
{
    world.sleeps++;
    world.sleep_end_ns = end_ns;
    assert_int_not_equal(end_ns, NEVER); /* Such a sleep would never end. */
    uint64_t slack_ns = world.has_slack ? (end_ns - world.now_ns) / 1000 : 0;
    if (!advance(end_ns))
        world.now_ns += LATE_NS + slack_ns;
    return __real_epoll_wait(epoll_fd, events, most, 0);
}

int __wrap_epoll_pwait2(int epoll_fd, struct epoll_event *events, int most,
                        const struct timespec *timeout, const sigset_t *mask)
{
    (void)mask;
    if (world.old_kernel) {
        errno = ENOSYS;
        return -1;
    }
    uint64_t wait_ns =
        timeout ? (uint64_t)timeout->tv_sec * NS_PER_S + (uint64_t)timeout->tv_nsec : NEVER;
    if (wait_ns == 0)
        return __real_epoll_wait(epoll_fd, events, most, 0);
    return sleep_until(epoll_fd, events, most, world.now_ns + wait_ns);
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *timer,
                           struct itimerspec *old)
{
    (void)fd, (void)old;
    assert_int_equal(flags, TFD_TIMER_ABSTIME);
    world.timerfd_ns =
        (uint64_t)timer->it_value.tv_sec * NS_PER_S + (uint64_t)timer->it_value.tv_nsec;
    return 0;
}

int __wrap_epoll_wait(int epoll_fd, struct epoll_event *events, int most, int timeout_ms)
{
    if (timeout_ms != 0)
        return sleep_until(epoll_fd, events, most, world.timerfd_ns);
    world.polls++;
    advance(world.now_ns + NS_PER_US);
    world.now_ns += world.stolen_ns;
    return __real_epoll_wait(epoll_fd, events, most, 0);
}

static void on_event(struct loop_watch *watch, uint32_t events)
{
    char byte;
    assert_true(events & EPOLLIN);
    assert_int_equal(recv(watch->fd, &byte, 1, MSG_DONTWAIT), 1);
    world.handled_ns = loop_now_ns(world.loop);
}

static void on_timer(struct loop_timer *timer)
{
    (void)timer;
    world.ran_ns = loop_now_ns(world.loop);
    assert_compare(world.ran_ns, >=, world.due_ns);
}

static void on_turn_start(void *context)
{
    (void)context;
    world.hook_ns = loop_now_ns(world.loop);
}

/* Arms the timer, runs the loop until it fires, and returns its lateness. */
static uint64_t run_timer(uint64_t in_ns)
{
    world.due_ns = world.now_ns + in_ns;
    world.sleeps = world.polls = 0;
    loop_timer_set(world.loop, &world.timer, world.due_ns);
    while (world.timer.loop)
        assert_int_equal(loop_turn(world.loop, NEVER), 0);
    return world.ran_ns - world.due_ns;
}

static void train(void)
{
    world.timer.precise = true;
    for (int i = 0; i < TRAINING; i++)
        run_timer(10 * NS_PER_MS);
}

static int open_world(bool old_kernel)
{
    int pair[2];
    memset(&world, 0, sizeof(world));
    world.old_kernel = old_kernel;
    world.now_ns = NS_PER_S;
    world.event_ns = world.wake_ns = NEVER;
    world.timer.fn = on_timer;
    assert_int_equal(loop_create(&world.loop, NULL), 0);
    loop_set_turn_start(world.loop, on_turn_start, NULL);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    world.near = pair[0];
    world.far = pair[1];
    assert_int_equal(loop_watch_add(world.loop, &world.watch, world.near, EPOLLIN, on_event), 0);
    return 0;
}

static int open_new(void **state)
{
    (void)state;
    return open_world(false);
}

static int open_old(void **state)
{
    (void)state;
    return open_world(true);
}

static int close_world(void **state)
{
    (void)state;
    loop_destroy(world.loop);
    close(world.near);
    close(world.far);
    return 0;
}

static void precise_timers_are_punctual_after_calibration(void **state)
{
    (void)state;
    world.timer.precise = true;
    assert_int_equal(run_timer(10 * NS_PER_MS), LATE_NS);
    train();
    for (int i = 0; i < 1000; i++) {
        assert_in_range(run_timer(NS_PER_MS + (uint64_t)i), 0, NS_PER_US + EARLY_STEP_NS);
        assert_int_equal(world.sleeps, 1);
        assert_in_range(world.due_ns - world.sleep_end_ns, LATE_NS - EARLY_STEP_NS, EARLY_MAX_NS);
        assert_compare(world.polls, >, 0);
    }
}

static void precise_timers_are_punctual_after_long_sleeps(void **state)
{
    (void)state;
    static const uint64_t waits_ms[] = {25, 100, 500, 2000, 10000, 100000};
    train();
    world.has_slack = true;
    for (int i = 0; i < 600; i++) {
        assert_in_range(run_timer(waits_ms[i % 6] * NS_PER_MS), 0, 20 * NS_PER_US);
        assert_compare(world.sleeps, <=, 4);
    }
    /* Long sleeps for ordinary timers must not skew the estimate. */
    for (int i = 0; i < 100; i++) {
        world.timer.precise = false;
        assert_in_range(run_timer(NS_PER_S), NS_PER_MS, 2 * NS_PER_MS);
        world.timer.precise = true;
        assert_in_range(run_timer(5 * NS_PER_MS), 0, 5 * NS_PER_US);
    }
}

static void ordinary_timers_never_spin(void **state)
{
    (void)state;
    train();
    world.timer.precise = false;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(run_timer(NS_PER_MS), LATE_NS);
        assert_int_equal(world.sleeps, 1);
        assert_int_equal(world.polls, 0);
    }
    world.timer.precise = true; /* A turn's deadline before a precise timer does not spin either. */
    world.polls = 0;
    loop_timer_set(world.loop, &world.timer, world.now_ns + NS_PER_S);
    assert_int_equal(loop_turn(world.loop, world.now_ns + NS_PER_MS), 0);
    assert_int_equal(world.polls, 0);
}

static void events_and_wakeups_are_handled_during_a_spin(void **state)
{
    (void)state;
    train();
    world.timer.precise = true;
    uint64_t due_ns = world.now_ns + 10 * NS_PER_MS, middle_ns = due_ns - 10 * NS_PER_US;
    world.event_ns = middle_ns;
    assert_in_range(run_timer(10 * NS_PER_MS), 0, NS_PER_US);
    assert_compare(world.sleep_end_ns + LATE_NS, <, middle_ns);
    assert_int_equal(world.handled_ns, middle_ns);
    middle_ns = world.now_ns + 10 * NS_PER_MS - 10 * NS_PER_US;
    world.wake_ns = middle_ns;
    loop_timer_set(world.loop, &world.timer, world.now_ns + 10 * NS_PER_MS);
    assert_int_equal(loop_turn(world.loop, NEVER), 0);
    assert_int_equal(world.hook_ns, middle_ns);
    assert_non_null(world.timer.loop);
}

static void events_come_before_a_timer_that_is_due(void **state)
{
    (void)state;
    world.timer.precise = true;
    loop_timer_set(world.loop, &world.timer, world.now_ns + NS_PER_MS);
    world.due_ns = world.now_ns += 2 * NS_PER_MS;
    world.event_ns = world.now_ns;
    assert_int_equal(loop_turn(world.loop, NEVER), 0);
    assert_compare(world.handled_ns, >, 0);
    assert_int_equal(world.handled_ns, world.ran_ns);
    assert_int_equal(world.sleeps, 0);
}

/* Timers run back to back. The bound allows one extra poll for each timer that was already due. */
static void spinning_is_limited_to_a_share_of_the_time(void **state)
{
    (void)state;
    train();
    uint64_t begin_ns = world.now_ns, polls = 0, timers = 0;
    for (; world.now_ns < begin_ns + NS_PER_S; timers++) {
        run_timer(20 * NS_PER_US);
        polls += world.polls;
    }
    uint64_t share_ns = (world.now_ns - begin_ns) / EARLY_SHARE;
    assert_in_range(polls, share_ns / 2 / NS_PER_US,
                    (share_ns + EARLY_CREDIT_MAX_NS) / NS_PER_US + timers);
}

static void the_loop_rarely_spins_on_a_contended_core(void **state)
{
    (void)state;
    train();
    world.stolen_ns = 2 * EARLY_GAP_NS;
    unsigned spins = 0;
    for (int i = 0; i < 10000; i++) {
        run_timer(NS_PER_MS);
        spins += world.polls > 0;
    }
    assert_in_range(spins, 20, 150);
    world.stolen_ns = 0; /* The contention ends. */
    uint64_t begin_ns = world.now_ns;
    do
        run_timer(NS_PER_MS);
    while (world.polls == 0);
    assert_compare(world.now_ns - begin_ns, <=, EARLY_PAUSE_MAX_NS + 2 * NS_PER_MS);
}

static void the_environment_can_turn_all_polling_off(void **state)
{
    close_world(state);
    setenv("SEVER_BUSY_POLL", "0", 1);
    open_new(state);
    unsetenv("SEVER_BUSY_POLL");
    train();
    loop_busy_poll(world.loop);
    assert_int_equal(run_timer(15 * NS_PER_MS), LATE_NS);
    assert_int_equal(world.polls, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_new, close_world)
#define TEST_OLD(name) {#name " on an old kernel", name, open_old, close_world, NULL}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(precise_timers_are_punctual_after_calibration),
        TEST(precise_timers_are_punctual_after_long_sleeps),
        TEST(ordinary_timers_never_spin),
        TEST(events_and_wakeups_are_handled_during_a_spin),
        TEST(events_come_before_a_timer_that_is_due),
        TEST(spinning_is_limited_to_a_share_of_the_time),
        TEST(the_loop_rarely_spins_on_a_contended_core),
        TEST(the_environment_can_turn_all_polling_off),
        TEST_OLD(precise_timers_are_punctual_after_calibration),
        TEST_OLD(ordinary_timers_never_spin),
        TEST_OLD(events_and_wakeups_are_handled_during_a_spin),
        TEST_OLD(events_come_before_a_timer_that_is_due),
    };
    return cmocka_run_group_tests_name("proxy/io precise timers", tests, NULL, NULL);
}
