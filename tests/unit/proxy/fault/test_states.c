/* Tests that a fault's shared state is reset only when its slot is reassigned. */
#include "tests/unit/proxy/fault/world.h"

static void a_slots_state_is_reset_only_for_a_new_fault(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_add(world, latency("a", "r", MS));
    world_publish(world);
    uint16_t a = fault_plan_fault_slot(world->plan, "a", NULL);
    struct fault_state *of_a = &world->states->by_slot[a];
    assert_int_equal(of_a->since_ns, SECOND);
    assert_int_equal(of_a->since_version, 2);
    world_begin(world, FAULT_STREAM, 0, 1);
    world_begin(world, FAULT_STREAM, 1, 1);
    assert_int_equal(of_a->connections, 2);

    world->now_ns = 2 * SECOND; /* New parameters or another fault do not reset the state. */
    world_fault(world, "a")->latency.delay_ns = 5 * MS;
    world_fault(world, "a")->spared_ppb = 1;
    world_add(world, latency("b", "r", MS));
    world_publish(world);
    uint16_t b = fault_plan_fault_slot(world->plan, "b", NULL);
    assert_int_not_equal(a, b);
    assert_int_equal(of_a->since_ns, SECOND);
    assert_int_equal(of_a->connections, 2);
    assert_int_equal(world->states->by_slot[b].since_ns, 2 * SECOND);
    assert_int_equal(world->states->by_slot[b].since_version, 3);
    assert_int_equal(world->states->by_slot[b].connections, 0); /* Both predate fault b. */

    ruleset_remove_fault(&world->ruleset, "a");
    world_publish(world);
    assert_int_equal(of_a->connections, 2);
    world->now_ns = 3 * SECOND;
    world_add(world, latency("c", "r", MS));
    world_publish(world);
    assert_int_equal(fault_plan_fault_slot(world->plan, "c", NULL), a);
    assert_int_equal(of_a->since_ns, 3 * SECOND);
    assert_int_equal(of_a->since_version, 5);
    assert_int_equal(of_a->connections, 0);
    world_free(world);
}

static void slots_map_back_to_their_faults(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    assert_int_equal(fault_plan_fault_slots(world->plan), 0);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, 0), UINT16_MAX);
    assert_int_equal(fault_plan_fault_generation(world->plan, 0), 0);
    world_add(world, latency("a", "r", MS));
    world_add(world, latency("b", "r", MS));
    world_publish(world);
    ruleset_remove_fault(&world->ruleset, "a");
    uint16_t a = fault_plan_fault_slot(world->plan, "a", NULL);
    uint32_t generation = 0;
    uint16_t b = fault_plan_fault_slot(world->plan, "b", &generation);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, a), 0);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, b), 1);
    world_publish(world);
    assert_int_equal(fault_plan_fault_slots(world->plan), 2);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, a), UINT16_MAX);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, b), 0);
    assert_int_equal(fault_plan_fault_generation(world->plan, b), generation);
    assert_int_equal(fault_plan_fault_of_slot(world->plan, UINT16_MAX), UINT16_MAX);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slots_state_is_reset_only_for_a_new_fault),
        cmocka_unit_test(slots_map_back_to_their_faults),
    };
    return cmocka_run_group_tests_name("proxy/fault/states", tests, NULL, NULL);
}
