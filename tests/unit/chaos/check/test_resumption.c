/* Tests which moments are heals. tests/unit/chaos/run/test_silent_links.c varies the traffic. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/resumption.h"
#include "chaos/check/liveness/silence.h"

enum { WORKER, DB, SPARE, NODES, SECONDS = 20 };

/* Each character stands for one second. In `faults`, 'd' and 'w' keep the database or the worker
 * down, 'D' and 'W' restart them, 'c' is a crash of the worker, and 'p' is a partition. In
 * `traffic`, 'x' and 's' are requests that the database or the spare answers, and '?' is one that
 * the database does not answer. The deadline is 4 s. */
static struct scenario {
    const char *name, *faults, *traffic;
    enum resumption_state right;
    bool has_any_receiver;
} scenarios[] = {
    {"no fault", "....................", "xxxxxxxxxxxxxxxxxxxx", .right = RESUMPTION_NO_HEAL},
    {"endless fault", "....pppppppppppppppp", "xxxx................", .right = RESUMPTION_NO_HEAL},
    {"reconnection", "....ddD.............", "xxxx.....xxxxxxxxxxx", .right = RESUMPTION_IN_TIME},
    {"late reconnection", "....ddD.............", "xxxx.......xxxxxxxxx",
     .right = RESUMPTION_MISSED},
    {"login without work", "....ddD.............", "xxxx...x............",
     .right = RESUMPTION_MISSED},
    {"finished transfer", "....ddD.............", "xxxx...xxxx.........",
     .right = RESUMPTION_IN_TIME},
    {"plain restart", "....D...............", "xxxx................", .right = RESUMPTION_MISSED},
    {"second heal", "....p.......p.......", "xxxx.xxxxxxx........", .right = RESUMPTION_MISSED},
    {"faults in a row", "....p..p............", "xxxx......xxxxxxxxxx",
     .right = RESUMPTION_IN_TIME},
    {"late cure", "....dD......wW......", "xxxx.........xxxxxxx", .right = RESUMPTION_MISSED},
    {"early cure", "....dD..wW..........", "x........x..........", .right = RESUMPTION_INTERRUPTED},
    {"crash", "....dDcccccccccccccc", "xxxx................", .right = RESUMPTION_MISSED},
    {"subscriber", "....dD..............", "x.....x.............", .right = RESUMPTION_IN_TIME},
    {"lost subscriber", "....dD..p...........", "x...................", .right = RESUMPTION_MISSED},
    {"kept connection", "....pp..............", "x...................", .right = RESUMPTION_IDLE},
    {"renewed and kept", "..dD..........p.....", "x...x...............",
     .right = RESUMPTION_IN_TIME},
    {"dead connection", "....dD..............", "x.....?.............", .right = RESUMPTION_MISSED},
    {"unused link", "....dD..............", "ssssssssssssssssssss", .right = RESUMPTION_NEVER_USED},
    {"other receiver", "....dD..............", "xxxxssssssssssssssss", .right = RESUMPTION_MISSED},
    {"failover", "....dddddddddddddddd", "xxxx..ssssssssssssss", RESUMPTION_IN_TIME, true},
    {"no failover", "....dddddddddddddddd", "xxxx................", RESUMPTION_MISSED, true},
    {"lost receiver", "....dddddddddddddddd", "xxxx................", .right = RESUMPTION_NO_HEAL},
    {"recent heal", "................dD..", "xxxxxxxxxxxxxxxx....", .right = RESUMPTION_PENDING},
};

static struct check_period describe(char fault, uint64_t begin_ns)
{
    struct check_period period = {begin_ns, begin_ns + NS_PER_S, node_set_all(NODES),
                                  .only_nodes = fault != 'p'};
    node_set_put(&period.alive, DB, !strchr("dD", fault));
    node_set_put(&period.alive, WORKER, !strchr("wWc", fault));
    node_set_put(&period.restarting, DB, fault == 'D');
    node_set_put(&period.restarting, WORKER, fault == 'W');
    period.exit[WORKER] = fault == 'c' ? CHECK_EXIT_UNEXPECTED : CHECK_EXIT_NONE;
    return period;
}

static void note(struct silence_link *link, uint64_t second, bool has_data)
{
    silence_note(link, second * NS_PER_S + 2 * SILENCE_SAMPLE_NS, 0);
    silence_note(link, second * NS_PER_S + 3 * SILENCE_SAMPLE_NS, has_data ? second + 1 : 0);
}

static void play(void **state)
{
    static const char names[NODES][RULESET_NAME_MAX] = {"worker", "db", "spare"};
    static struct silence_link links[NODES * NODES];
    static const struct silence_network network = {links, .node_count = NODES};
    static const struct check_audit audit = {.traffic = &network, .watched_ns = SECONDS * NS_PER_S};
    const struct scenario *scenario = *state;
    struct check_period periods[SECONDS];
    memset(links, 0, sizeof(links));
    for (uint64_t second = 0; second < SECONDS; second++) {
        char request = scenario->traffic[second];
        periods[second] = describe(scenario->faults[second], second * NS_PER_S);
        note(silence_link_at(&network, WORKER, DB), second, request == 'x' || request == '?');
        note(silence_link_at(&network, DB, WORKER), second, request == 'x');
        note(silence_link_at(&network, WORKER, SPARE), second, request == 's');
    }
    struct experiment_expectation expectation = {
        .node = "worker", .receiver = "db", .within_ns = 4 * NS_PER_S};
    if (scenario->has_any_receiver)
        expectation.receiver[0] = '\0';
    const struct check_timeline timeline = {
        .audit = &audit, .periods = periods, .count = SECONDS, .nodes = names, .node_count = NODES};
    assert_int_equal(resumption_find(&expectation, &timeline).state, scenario->right);
    for (size_t i = 0; i < (size_t)NODES * NODES; i++)
        free(links[i].samples);
}

int main(void)
{
    struct CMUnitTest tests[sizeof(scenarios) / sizeof(*scenarios)];
    for (size_t i = 0; i < sizeof(tests) / sizeof(*tests); i++)
        tests[i] = (struct CMUnitTest){scenarios[i].name, play, .initial_state = &scenarios[i]};
    return cmocka_run_group_tests_name("check/resumption", tests, NULL, NULL);
}
