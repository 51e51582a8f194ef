/* Each test lists its programs in every order, and expects the same agents. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/localhost/supervision.h"

enum { ROOM = 8, TOP = GROUPING_NONE };

/* Each program has one character in `expected`: the node whose agent it is, or '-'. */
static void check(const struct supervision_program *programs, const int *places,
                  const char *expected)
{
    struct supervision_program listed[ROOM] = {0};
    int nodes[ROOM], count = (int)strlen(expected);
    for (int i = 0; i < count; i++) {
        listed[places[i]] = programs[i];
        if (programs[i].parent != TOP)
            listed[places[i]].parent = places[programs[i].parent];
    }
    supervision_compute(listed, count, nodes);
    for (int i = 0; i < count; i++)
        assert_int_equal(nodes[places[i]], expected[i] == '-' ? GROUPING_NONE : expected[i] - '0');
}

static void check_orders(const struct supervision_program *programs, int *places, unsigned taken,
                         const char *expected)
{
    int next = __builtin_popcount(taken);
    if (!expected[next])
        check(programs, places, expected);
    for (int place = 0; expected[place]; place++) {
        if (taken >> place & 1)
            continue;
        places[next] = place;
        check_orders(programs, places, taken | 1U << place, expected);
    }
}

#define PROGRAM(...) ((struct supervision_program){__VA_ARGS__})
#define RUNS(above, text) PROGRAM(above, text, .node = GROUPING_NONE)
#define EXITED(above, text) PROGRAM(above, text, GROUPING_NONE, .has_exited = true)
#define SHELL(above) PROGRAM(above, "bash", GROUPING_NONE, .is_launcher = true)
#define SERVER(above, index) PROGRAM(above, "server", .node = (index))
#define EXPECT(agents, ...)                                                                        \
    check_orders((struct supervision_program[ROOM]){__VA_ARGS__}, (int[ROOM]){0}, 0, agents)

static void equal_supervisors_of_one_node_each_are_agents(void **state)
{
    (void)state;
    EXPECT("-00-11-", RUNS(TOP, "agent"), RUNS(0, "agent"), RUNS(1, "service"), SERVER(2, 0),
           RUNS(0, "agent"), RUNS(4, "service"), SERVER(5, 1));
    EXPECT("0--1--", RUNS(TOP, "agent"), EXITED(0, "pg_ctl"), SERVER(1, 0), RUNS(TOP, "agent"),
           EXITED(3, "pg_ctl"), SERVER(4, 1));
    EXPECT("0--1-", RUNS(TOP, "agent"), SERVER(0, 0), SERVER(0, 0), RUNS(TOP, "agent"),
           SERVER(3, 1));
}

static void launchers_and_shells_are_not_agents(void **state)
{
    (void)state;
    EXPECT("-----", RUNS(TOP, "make"), SERVER(0, 0), SERVER(0, 1), RUNS(TOP, "make"), SERVER(3, 2));
    EXPECT("------", RUNS(TOP, "xterm"), SHELL(0), SERVER(1, 0), RUNS(TOP, "xterm"), SHELL(3),
           SERVER(4, 1));
}

static void a_test_suite_is_not_an_agent(void **state)
{
    (void)state;
    EXPECT("-----", RUNS(TOP, "npm"), SERVER(0, 0), RUNS(TOP, "npm"), RUNS(2, "jest"),
           SERVER(3, 1));
    EXPECT("----", EXITED(TOP, "pytest"), SERVER(0, 0), RUNS(TOP, "pytest"), SERVER(2, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_supervisors_of_one_node_each_are_agents),
        cmocka_unit_test(launchers_and_shells_are_not_agents),
        cmocka_unit_test(a_test_suite_is_not_an_agent),
    };
    return cmocka_run_group_tests_name("localhost/supervision", tests, NULL, NULL);
}
