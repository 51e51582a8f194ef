/* Decides from roles and periods whether a failover was tested. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "chaos/nemesis/observations.h"
#include "chaos/verdict/failover.h"

enum { N1 = 1, N2 = 2, N3 = 4, ALL = 7 };

/* Each character of `roles` is one moment, and the fault lasts from moment 5 to moment 10. A, B and
 * C make the first, second or third node a leader, and a, b and c make it a follower. */
static enum failover find_with_ending(const char *roles, struct check_period fault,
                                      struct check_period ending)
{
    static char leader_line[] = "role:master";
    static const struct experiment_cluster cluster = {.node_count = 3, .leader_line = leader_line};
    struct report_role_change changes[16];
    fault.begin_ns = 5;
    fault.end_ns = 10;
    fault.faulty = true;
    ending.begin_ns = 10;
    ending.end_ns = 16;
    struct check_period items[] = {{0, 5, .alive = ALL}, fault, ending};
    struct periods periods = {.items = items, .count = 3};
    struct observations observed = {.periods = &periods, .roles = changes};
    for (size_t at = 0; roles[at]; at++) {
        bool leads = roles[at] < 'a';
        struct report_role_change change = {at, .node = (size_t)(roles[at] - (leads ? 'A' : 'a'))};
        snprintf(change.role, sizeof(change.role), "%s", leads ? "master" : "slave");
        if (roles[at] != '.')
            changes[observed.role_count++] = change;
    }
    return failover_find(&cluster, &observed);
}

static enum failover find(const char *roles, struct check_period fault)
{
    return find_with_ending(roles, fault, (struct check_period){.alive = ALL});
}

static const struct check_period isolated = {.alive = ALL, .cut_off = N1};

static void a_leader_that_nobody_replaces_gives_a_warning(void **state)
{
    (void)state;
    assert_int_equal(find("Abc", isolated), FAILOVER_UNTESTED);
    assert_int_equal(find("Abc", (struct check_period){.alive = N2 | N3}), FAILOVER_UNTESTED);
    assert_int_equal(find("Abc", (struct check_period){.alive = ALL, .incomplete = N1}),
                     FAILOVER_UNTESTED);
    assert_int_equal(find("Abc...a....A", isolated), FAILOVER_UNTESTED);
    assert_int_equal(find("aBbAc", isolated), FAILOVER_UNTESTED); /* It moved before the fault. */
    assert_int_equal(find("......Abc", isolated), FAILOVER_UNTESTED);
    assert_non_null(failover_warning(FAILOVER_UNTESTED));
}

static void a_takeover_counts_even_after_the_fault(void **state)
{
    (void)state;
    assert_int_equal(find("Abc....B", isolated), FAILOVER_TESTED);
    assert_int_equal(find("Abc...a.....C", isolated), FAILOVER_TESTED);
    assert_null(failover_warning(FAILOVER_TESTED));
}

static void no_warning_is_due_if_nobody_had_to_take_over(void **state)
{
    (void)state;
    assert_int_equal(find("aBc", isolated), FAILOVER_UNPROVOKED);
    assert_int_equal(find("CBA", isolated), FAILOVER_UNPROVOKED);
    assert_int_equal(find("A", isolated), FAILOVER_UNPROVOKED);
    assert_int_equal(find("Abc", (struct check_period){0}), FAILOVER_UNPROVOKED);
    assert_null(failover_warning(FAILOVER_UNPROVOKED));
}

static void the_order_does_not_matter_when_all_nodes_are_killed(void **state)
{
    (void)state;
    const struct check_period all_down = {.alive = 0}, all_up = {.alive = ALL};
    const struct check_period starts = {.alive = N2 | N3, .faulty = true, .restarting = N1};
    const struct check_period stays_down = {.alive = N2 | N3, .faulty = true};
    assert_int_equal(find_with_ending("Abc", stays_down, all_down), FAILOVER_UNPROVOKED);
    assert_int_equal(find_with_ending("Abc", all_down, starts), FAILOVER_UNPROVOKED);
    assert_int_equal(find_with_ending("Abc", all_down, stays_down), FAILOVER_UNTESTED);
    assert_int_equal(find_with_ending("Abc", all_up, starts), FAILOVER_UNTESTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_that_nobody_replaces_gives_a_warning),
        cmocka_unit_test(a_takeover_counts_even_after_the_fault),
        cmocka_unit_test(no_warning_is_due_if_nobody_had_to_take_over),
        cmocka_unit_test(the_order_does_not_matter_when_all_nodes_are_killed),
    };
    return cmocka_run_group_tests_name("failover", tests, NULL, NULL);
}
