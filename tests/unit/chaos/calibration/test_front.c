#include "tests/lib/test.h"

#include "chaos/calibration/front.h"

enum { VOLUMES = 3, MASTER = 4, PROXY = 8, DATABASE = 16 };
static const node_set groups[] = {VOLUMES, VOLUMES, MASTER, PROXY, DATABASE, 0};

static unsigned choose(node_set members, node_set accepting, const node_set *calls)
{
    return (unsigned)front_choose(&(struct front_map){groups, calls, 6, members}, accepting);
}

static void what_the_members_call_is_not_in_front_of_them(void **state)
{
    (void)state;
    const node_set calls[6] = {0, DATABASE};
    assert_int_equal(front_find_candidates(&(struct front_map){groups, calls, 6, VOLUMES}),
                     MASTER | PROXY);
}

static void the_outermost_group_that_accepts_gets_the_requests(void **state)
{
    (void)state;
    const node_set calls[6] = {2, 1, 1, MASTER};
    assert_int_equal(choose(VOLUMES, 2 | MASTER, calls), MASTER);
    assert_int_equal(choose(VOLUMES | MASTER, VOLUMES | MASTER, calls), MASTER);
    assert_int_equal(choose(VOLUMES, VOLUMES | MASTER | PROXY | DATABASE, calls), PROXY);
}

static void the_members_stay_without_evidence(void **state)
{
    (void)state;
    const node_set none[6] = {0}, mutual[6] = {MASTER, 0, 2}, calls[6] = {2, 1, VOLUMES};
    assert_int_equal(choose(VOLUMES, VOLUMES | MASTER, none), 0);
    assert_int_equal(choose(VOLUMES, VOLUMES | MASTER, mutual), 0);
    assert_int_equal(choose(VOLUMES, VOLUMES, calls), 0);
    assert_int_equal(choose(MASTER, VOLUMES | MASTER, calls), 0);
}

static unsigned find_dependencies(node_set serving, node_set standbys, const node_set *calls)
{
    const struct front_map map = {groups, calls, 6, VOLUMES | MASTER | PROXY};
    return (unsigned)front_find_dependencies(&map, serving, standbys);
}

static void a_whole_group_that_the_writers_call_is_their_dependency(void **state)
{
    (void)state;
    const node_set calls[6] = {2, PROXY, 1 | DATABASE};
    assert_int_equal(find_dependencies(MASTER, 0, calls), VOLUMES);
    assert_int_equal(find_dependencies(MASTER | 2, 0, calls), PROXY);
}

static void followers_and_backups_are_no_dependencies(void **state)
{
    (void)state;
    const node_set none[6] = {0}, peers[6] = {2}, pushes[6] = {0, 0, 1};
    const node_set watches[6] = {0, MASTER, 1};
    assert_int_equal(find_dependencies(MASTER, 0, none), 0);
    assert_int_equal(find_dependencies(1, 0, peers), 0);
    assert_int_equal(find_dependencies(MASTER, 0, watches), 0);
    assert_int_equal(find_dependencies(MASTER, 2, pushes), 0);
}

static void a_standby_blames_its_state_and_not_the_request(void **state)
{
    (void)state;
    assert_false(front_may_be_standby(400, "{\"error\":\"invalid volume id\"}", 1));
    assert_false(front_may_be_standby(0, "unknown command", 2));
    assert_true(front_may_be_standby(400, "Not the Leader", 3));
    assert_true(front_may_be_standby(503, "", 3));
    assert_true(front_may_be_standby(307, "", 3));
    assert_true(front_may_be_standby(0, "error", 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_members_call_is_not_in_front_of_them),
        cmocka_unit_test(the_outermost_group_that_accepts_gets_the_requests),
        cmocka_unit_test(the_members_stay_without_evidence),
        cmocka_unit_test(a_whole_group_that_the_writers_call_is_their_dependency),
        cmocka_unit_test(followers_and_backups_are_no_dependencies),
        cmocka_unit_test(a_standby_blames_its_state_and_not_the_request),
    };
    return cmocka_run_group_tests_name("calibration/front", tests, NULL, NULL);
}
