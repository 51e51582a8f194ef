#include "tests/lib/test.h"

#include <string.h>

#include "chaos/sim/events.h"
#include "proxy/base/random.h"

enum { MANY = 2000 };

static struct {
    struct sim_events events;
    uint64_t at_ns[MANY], last_ns, last_number;
    size_t count;
} world;

static void note(void *object, uint64_t number)
{
    (void)object;
    uint64_t now_ns = world.events.now_ns;
    assert_int_equal(now_ns, world.at_ns[number]);
    if (world.count)
        assert_true(now_ns > world.last_ns ||
                    (now_ns == world.last_ns && number > world.last_number));
    world.last_ns = now_ns;
    world.last_number = number;
    world.count++;
}

static void events_run_in_order_of_time_and_then_creation(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < MANY; i++) {
        world.at_ns[i] = random_below(random_draw(1, i, 0), 100);
        sim_events_add(&world.events, world.at_ns[i], note, NULL, i);
    }
    while (sim_events_step(&world.events, 49))
        ;
    assert_int_equal(world.events.now_ns, 49);
    assert_compare(world.count, <, MANY);
    while (sim_events_step(&world.events, 1000))
        ;
    assert_int_equal(world.count, MANY);
    assert_int_equal(world.events.now_ns, 1000);
    sim_events_free(&world.events);
}

/* Each event schedules another up to 3 ms later. The times often tie, across both queues. */
static void note_and_make(void *object, uint64_t number)
{
    uint64_t next = world.events.made;
    note(object, number);
    if (next == MANY)
        return;
    world.at_ns[next] = world.events.now_ns + 250000 * random_below(random_draw(2, next, 0), 13);
    sim_events_add(&world.events, world.at_ns[next], note_and_make, NULL, next);
}

static void the_order_holds_between_soon_and_late_events(void **state)
{
    (void)state;
    for (uint64_t chains = 1; chains <= 8 * SIM_EVENTS_SOON; chains *= 2) {
        memset(&world, 0, sizeof(world));
        for (uint64_t i = 0; i < chains; i++)
            sim_events_add(&world.events, 0, note_and_make, NULL, i);
        while (sim_events_step(&world.events, SIM_NEVER))
            ;
        assert_int_equal(world.count, MANY);
        sim_events_free(&world.events);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_run_in_order_of_time_and_then_creation),
        cmocka_unit_test(the_order_holds_between_soon_and_late_events),
    };
    return cmocka_run_group_tests_name("sim events", tests, NULL, NULL);
}
