#include "tests/lib/test.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/io/busy_poll.h"
#include "proxy/io/loop.h"
#include "tests/lib/simulated_clock.h"

enum { WATCHES = 8 };

/* Holds socket pairs, whose near ends the loop watches. */
struct fixture {
    struct loop *loop;
    int near[WATCHES], far[WATCHES];
    struct loop_watch watches[WATCHES];
    int calls[WATCHES];
    int order[64];
    size_t order_count;
    void (*on_call)(struct fixture *fixture, int index);
};

static struct fixture fixture;

static void on_event(struct loop_watch *watch, uint32_t events)
{
    int index = (int)(watch - fixture.watches);
    char byte;
    if (events & EPOLLIN)
        assert_int_equal(recv(watch->fd, &byte, 1, MSG_DONTWAIT), 1);
    fixture.calls[index]++;
    if (fixture.order_count < 64)
        fixture.order[fixture.order_count++] = index;
    if (fixture.on_call)
        fixture.on_call(&fixture, index);
}

static int open_fixture(void **state)
{
    (void)state;
    memset(&fixture, 0, sizeof(fixture));
    assert_int_equal(loop_create(&fixture.loop, NULL), 0);
    for (int i = 0; i < WATCHES; i++) {
        int pair[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        fixture.near[i] = pair[0];
        fixture.far[i] = pair[1];
        assert_int_equal(
            loop_watch_add(fixture.loop, &fixture.watches[i], pair[0], EPOLLIN, on_event), 0);
    }
    return 0;
}

static int close_fixture(void **state)
{
    for (int i = 0; i < WATCHES; i++) {
        close(fixture.near[i]);
        close(fixture.far[i]);
    }
    loop_destroy(fixture.loop);
    return simulated_clock_stop(state);
}

static void poke_all(void)
{
    for (int i = 0; i < WATCHES; i++)
        assert_int_equal(send(fixture.far[i], "x", 1, 0), 1);
}

static int total_calls(void)
{
    int sum = 0;
    for (int i = 0; i < WATCHES; i++)
        sum += fixture.calls[i];
    return sum;
}

static void every_event_is_delivered_once(void **state)
{
    (void)state;
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    for (int i = 0; i < WATCHES; i++)
        assert_int_equal(fixture.calls[i], 1);
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), WATCHES);
}

static void remove_all_others(struct fixture *f, int index)
{
    for (int i = 0; i < WATCHES; i++)
        if (i != index)
            loop_watch_remove(&f->watches[i]);
}

static void removing_a_watch_discards_its_pending_event(void **state)
{
    (void)state;
    fixture.on_call = remove_all_others;
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), 1);
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), 1);
}

static void remove_and_add_again(struct fixture *f, int index)
{
    (void)index;
    f->on_call = NULL;
    for (int i = 0; i < WATCHES; i++) {
        loop_watch_remove(&f->watches[i]);
        assert_int_equal(loop_watch_add(f->loop, &f->watches[i], f->near[i], EPOLLIN, on_event), 0);
    }
}

static void a_watch_added_again_gets_its_event_in_the_next_turn(void **state)
{
    (void)state;
    fixture.on_call = remove_and_add_again;
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), 1);
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    for (int i = 0; i < WATCHES; i++)
        assert_int_equal(fixture.calls[i], 1);
}

static void remove_itself_twice(struct fixture *f, int index)
{
    loop_watch_remove(&f->watches[index]);
    loop_watch_remove(&f->watches[index]);
    assert_null(f->watches[index].loop);
}

static void a_watch_may_remove_itself(void **state)
{
    (void)state;
    fixture.on_call = remove_itself_twice;
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), WATCHES);
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), WATCHES);
}

static void modifying_a_watch_changes_its_events(void **state)
{
    (void)state;
    for (int i = 0; i < WATCHES; i++)
        loop_watch_modify(&fixture.watches[i], i == 3 ? EPOLLIN : 0);
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(total_calls(), 1);
    assert_int_equal(fixture.calls[3], 1);
    loop_watch_modify(&fixture.watches[5], EPOLLOUT);
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(fixture.calls[5], 1);
}

enum { TIMERS = 200 };

struct test_timer {
    struct loop_timer timer;
    uint64_t wanted_ns;
    int runs;
};

static struct test_timer timers[TIMERS];
static uint64_t last_due_ns;
static int ran;

static void on_timer(struct loop_timer *timer)
{
    struct test_timer *self = loop_container(timer, struct test_timer, timer);
    assert_null(timer->loop);
    assert_compare(loop_now_ns(fixture.loop), >=, self->wanted_ns);
    assert_compare(self->wanted_ns, >=, last_due_ns);
    last_due_ns = self->wanted_ns;
    self->runs++;
    ran++;
}

static void arm(int index, uint64_t due_ns)
{
    timers[index].timer.fn = on_timer;
    timers[index].wanted_ns = due_ns;
    loop_timer_set(fixture.loop, &timers[index].timer, due_ns);
}

static void clear_timers(void)
{
    memset(timers, 0, sizeof(timers));
    last_due_ns = 0;
    ran = 0;
}

/* Arms, re-arms and cancels timers at random. The callback checks their order. */
static void timers_run_in_order_of_due_time(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct random_stream random = {.key = seed};
        int expected = 0;
        clear_timers();
        assert_int_equal(loop_turn(fixture.loop, 0), 0);
        uint64_t base_ns = loop_now_ns(fixture.loop);
        for (int step = 0; step < 1000; step++) {
            int index = (int)random_below(random_next(&random), TIMERS);
            if (random_below(random_next(&random), 4) == 0)
                loop_timer_cancel(&timers[index].timer);
            else
                arm(index, base_ns + random_below(random_next(&random), 2 * NS_PER_MS));
        }
        for (int i = 0; i < TIMERS; i++)
            expected += timers[i].timer.loop != NULL;
        uint64_t deadline_ns = base_ns + 10 * NS_PER_S;
        while (ran < expected) {
            assert_int_equal(loop_turn(fixture.loop, deadline_ns), 0);
            assert_compare(loop_now_ns(fixture.loop), <, deadline_ns);
        }
        for (int i = 0; i < TIMERS; i++)
            assert_true(timers[i].runs <= 1 && timers[i].timer.loop == NULL);
        assert_int_equal(ran, expected);
    }
}

static void a_cancelled_timer_never_runs(void **state)
{
    (void)state;
    clear_timers();
    uint64_t now_ns = loop_now_ns(fixture.loop);
    arm(0, now_ns);
    arm(1, now_ns + 1);
    arm(2, now_ns + 2);
    loop_timer_cancel(&timers[0].timer);
    loop_timer_cancel(&timers[0].timer); /* Cancelling twice is harmless. */
    loop_timer_cancel(&timers[2].timer);
    assert_int_equal(loop_turn(fixture.loop, now_ns + NS_PER_S), 0);
    assert_int_equal(ran, 1);
    assert_int_equal(timers[1].runs, 1);
    struct loop_lateness lateness;
    loop_get_lateness(fixture.loop, &lateness);
    assert_int_equal(lateness.count, 1);
}

static void on_repeat(struct loop_timer *timer)
{
    ran++;
    loop_timer_set(fixture.loop, timer, loop_now_ns(fixture.loop));
}

static void a_due_timer_set_by_a_timer_callback_runs_in_the_next_iteration(void **state)
{
    (void)state;
    clear_timers();
    struct loop_timer repeat = {.fn = on_repeat};
    arm(0, loop_now_ns(fixture.loop) + 1);
    arm(1, loop_now_ns(fixture.loop) + 2);
    loop_timer_set(fixture.loop, &repeat, loop_now_ns(fixture.loop));
    assert_int_equal(loop_turn(fixture.loop, loop_now_ns(fixture.loop) + NS_PER_S), 0);
    assert_int_equal(ran, 3);
    poke_all(); /* The repeating timer must not starve events. */
    assert_int_equal(loop_turn(fixture.loop, UINT64_MAX), 0);
    assert_int_equal(total_calls(), WATCHES);
    assert_int_equal(ran, 4);
    loop_timer_cancel(&repeat);
}

static void loop_turn_returns_at_its_deadline(void **state)
{
    (void)state;
    uint64_t begin_ns = monotonic_now_ns();
    assert_int_equal(loop_turn(fixture.loop, begin_ns + 3 * NS_PER_MS), 0);
    assert_compare(loop_now_ns(fixture.loop), >=, begin_ns + 3 * NS_PER_MS);
    begin_ns = monotonic_now_ns();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_compare(monotonic_now_ns() - begin_ns, <, 20 * NS_PER_S);
}

static void count_run(struct loop_timer *timer)
{
    (void)timer;
    fixture.order_count++;
}

/* Controls the fake sched_yield below, which imitates other threads using the core. */
static struct others {
    int calls;
    uint64_t keeps_ns; /* how long each yield takes on the simulated clock */
    bool responds;     /* Each yield makes an event arrive. */
} others;

int sched_yield(void)
{
    simulated_clock_advance(others.keeps_ns);
    others.calls++;
    if (others.responds)
        poke_all();
    return 0;
}

/* Runs a turn in which polling is allowed, and returns how often it yielded. */
static int poll_turn(uint64_t wait_ns)
{
    others.calls = 0;
    loop_busy_poll(fixture.loop);
    assert_int_equal(loop_turn(fixture.loop, monotonic_now_ns() + wait_ns), 0);
    return others.calls;
}

static void busy_polling_continues_until_an_event_arrives(void **state)
{
    (void)state;
    simulated_clock_start();
    others = (struct others){.keeps_ns = BUSY_POLL_PREEMPTED_NS / 3};
    assert_in_range(poll_turn(2 * BUSY_POLL_NS), 2, BUSY_POLL_NS / others.keeps_ns + 1);
    others = (struct others){.responds = true};
    for (int turn = 1; turn <= 3 * BUSY_POLL_ROUND; turn++) {
        assert_int_equal(poll_turn(2 * BUSY_POLL_NS), 1); /* It succeeds, so it never backs off. */
        assert_int_equal(total_calls(), turn * WATCHES);
    }
}

static void busy_polling_yields_periodically(void **state)
{
    (void)state;
    simulated_clock_start();
    others = (struct others){0};
    assert_int_equal(poll_turn(2 * BUSY_POLL_NS), BUSY_POLL_NS / BUSY_POLL_YIELD_NS);
}

static void busy_polling_stops_on_a_contended_core(void **state)
{
    (void)state;
    simulated_clock_start();
    others = (struct others){.keeps_ns = BUSY_POLL_PREEMPTED_NS};
    assert_int_equal(poll_turn(2 * BUSY_POLL_NS), 1);
    others.keeps_ns = BUSY_POLL_CONTENDED_NS;
    assert_int_equal(poll_turn(2 * BUSY_POLL_NS), 1);
    for (int skipped = 0; skipped < 3 * BUSY_POLL_ROUND; skipped++)
        assert_int_equal(poll_turn(2 * BUSY_POLL_NS), 0);
    assert_int_equal(poll_turn(2 * BUSY_POLL_NS), 1);
}

static void busy_polling_is_skipped_shortly_before_a_timer(void **state)
{
    (void)state;
    struct loop_timer timer = {.fn = count_run};
    others = (struct others){0};
    assert_int_equal(poll_turn(BUSY_POLL_NS / 2), 0);
    loop_timer_set(fixture.loop, &timer, monotonic_now_ns() + BUSY_POLL_NS / 2);
    assert_int_equal(poll_turn(NS_PER_S), 0);
    timer.precise = true; /* A precise timer prevents polling long before it is due. */
    loop_timer_set(fixture.loop, &timer, monotonic_now_ns() + 50 * BUSY_POLL_NS);
    assert_int_equal(poll_turn(NS_PER_S), 0);
    assert_int_equal(fixture.order_count, 2);
}

static void events_and_deadlines_end_busy_polling(void **state)
{
    (void)state;
    others = (struct others){0};
    poke_all();
    assert_int_equal(poll_turn(NS_PER_S), 0);
    assert_int_equal(total_calls(), WATCHES);
    uint64_t deadline_ns = monotonic_now_ns() + 2 * NS_PER_MS;
    loop_busy_poll(fixture.loop);
    assert_int_equal(loop_turn(fixture.loop, deadline_ns), 0);
    assert_compare(loop_now_ns(fixture.loop), >=, deadline_ns);
}

static int turn_starts;

static void on_turn_start(void *context)
{
    (void)context;
    turn_starts++;
}

static void *wake_later(void *context)
{
    monotonic_sleep_until(monotonic_now_ns() + 2 * NS_PER_MS);
    loop_wake(context);
    return NULL;
}

static void another_thread_can_wake_the_loop(void **state)
{
    (void)state;
    pthread_t thread;
    turn_starts = 0;
    loop_set_turn_start(fixture.loop, on_turn_start, NULL);
    assert_int_equal(pthread_create(&thread, NULL, wake_later, fixture.loop), 0);
    assert_int_equal(loop_turn(fixture.loop, UINT64_MAX), 0); /* Only the wake-up can end this. */
    pthread_join(thread, NULL);
    assert_int_equal(turn_starts, 1);
    /* The first wake-up was consumed, so later ones work too. */
    loop_wake(fixture.loop);
    loop_wake(fixture.loop);
    assert_int_equal(loop_turn(fixture.loop, UINT64_MAX), 0);
    assert_int_equal(turn_starts, 2);
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(turn_starts, 3);
}

static void wake_in_the_middle(struct fixture *f, int index)
{
    (void)index;
    f->on_call = NULL;
    loop_wake(f->loop);
}

/* A wake-up must run the hook before the next callback, not after the whole batch. */
static int calls_at_hook;

static void note_calls(void *context)
{
    (void)context;
    turn_starts++;
    calls_at_hook = total_calls();
}

static void a_wakeup_during_a_turn_is_handled_between_callbacks(void **state)
{
    (void)state;
    turn_starts = 0;
    loop_set_turn_start(fixture.loop, note_calls, NULL);
    fixture.on_call = wake_in_the_middle;
    poke_all();
    assert_int_equal(loop_turn(fixture.loop, 0), 0);
    assert_int_equal(turn_starts, 2);
    assert_int_equal(calls_at_hook, 1);
    assert_int_equal(total_calls(), WATCHES);
}

static void stop_at_third(struct fixture *f, int index)
{
    (void)index;
    if (total_calls() == 3)
        loop_stop(f->loop);
}

static void the_loop_runs_until_it_is_stopped(void **state)
{
    (void)state;
    fixture.on_call = stop_at_third;
    assert_int_equal(send(fixture.far[0], "xxx", 3, 0), 3);
    assert_int_equal(loop_run(fixture.loop), 0);
    assert_int_equal(total_calls(), 3);
}

static void watching_an_invalid_descriptor_returns_ebadf(void **state)
{
    (void)state;
    struct loop_watch watch = {0};
    assert_int_equal(loop_watch_add(fixture.loop, &watch, -1, EPOLLIN, on_event), -EBADF);
    assert_null(watch.loop);
    loop_watch_remove(&watch); /* Removing a watch that was not added is harmless. */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_event_is_delivered_once),
        TEST(removing_a_watch_discards_its_pending_event),
        TEST(a_watch_added_again_gets_its_event_in_the_next_turn),
        TEST(a_watch_may_remove_itself),
        TEST(modifying_a_watch_changes_its_events),
        TEST(timers_run_in_order_of_due_time),
        TEST(a_cancelled_timer_never_runs),
        TEST(a_due_timer_set_by_a_timer_callback_runs_in_the_next_iteration),
        TEST(loop_turn_returns_at_its_deadline),
        TEST(busy_polling_continues_until_an_event_arrives),
        TEST(busy_polling_yields_periodically),
        TEST(busy_polling_stops_on_a_contended_core),
        TEST(busy_polling_is_skipped_shortly_before_a_timer),
        TEST(events_and_deadlines_end_busy_polling),
        TEST(another_thread_can_wake_the_loop),
        TEST(a_wakeup_during_a_turn_is_handled_between_callbacks),
        TEST(the_loop_runs_until_it_is_stopped),
        TEST(watching_an_invalid_descriptor_returns_ebadf),
    };
    return cmocka_run_group_tests_name("proxy/io loop", tests, NULL, NULL);
}
