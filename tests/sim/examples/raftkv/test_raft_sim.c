/* Runs raftkv under the random nemesis. The correct server must keep its invariants and recover,
 * and the invariants must expose each planted bug.
 *
 *   test_raft_sim                                     plays all seeds
 *   test_raft_sim --variant NAME --seed S [--bug B]   traces one seed */
#include "tests/sim/examples/sim.h"

#include "chaos/check/finding.h"
#include "chaos/verdict/input.h"
#include "examples/raftkv/core/raft.h"

enum { SEEDS = 40, SEEDS_FOR_A_BUG = 1000 };

#define RAFTKV                                                                                     \
    "raftkv, --id, '{name}', --peers, '{peers}', --data, d, --election-timeout, 150ms, "           \
    "--heartbeat, 30ms"
#define LEASES RAFTKV ", --lease-reads, 25%"
#define LOAD "workload: {kind: register, clients: 10, keys: 2, rate: 80, timeout: 200ms}\n"
#define EXPECT(more) LOAD "expect: [invariants hold, recovers within 2s" more "]\n"
/* With these long entries, a follower that lags needs several messages to catch up. */
#define BACKLOG                                                                                    \
    "workload: {kind: list-append, clients: 9, keys: 3, rate: 100, timeout: 200ms}\nexpect: "      \
    "[invariants hold, recovers within 2s]\n"
#define SNAPSHOTS ", --snapshot-bytes, 2KiB, --snapshot-chunk, 64B"
/* Four of five nodes are members at first, and the clients repeat their writes in sessions. */
#define MEMBERS(faults)                                                                            \
    "  membership: {spares: 1, join: [--join], add: [RAFT, ADD, '{name}', '{address}:2'],\n"       \
    "    remove: [RAFT, REMOVE, '{name}'], transfer: [RAFT, TRANSFER, '{name}'],\n"                \
    "    snapshot: [RAFT, SNAPSHOT]}\n" SIM_CHAOS(faults ", membership, snapshot, transfer")
#define SESSIONS(clients)                                                                          \
    "workload: {kind: register, clients: " clients ", keys: 2, rate: 80, timeout: 200ms,\n"        \
    "  retry: every 50ms, resend: with sessions}\n"                                                \
    "expect: [invariants hold, recovers within 2s, linearizable]\n"
#define DRIFT(by)                                                                                  \
    "- {at: 0s, for: 3s, clock: {node: 'n1,n2', offset: 0s, drift: -" by "}}\n"                    \
    "- {at: 0s, for: 3s, clock: {node: 'n3,n4,n5', offset: 0s, drift: " by "}}\n"

/* A duplicated datagram can apply a forwarded write twice, so only TCP and sessions must be
 * linearizable. Watchdogs write without a session, but exist only with a client for each node. */
static const struct variant {
    const char *name;
    unsigned nodes;
    bool datagrams;
    const char *command, *rest;
} variants[] = {
    {"backlog", 3, false, RAFTKV, SIM_CHAOS(SIM_FAULTS) BACKLOG},
    {"five", 5, false, RAFTKV, SIM_CHAOS(SIM_FAULTS ", clock, power-off") EXPECT(", linearizable")},
    {"three-datagrams", 3, true, RAFTKV, SIM_CHAOS(SIM_FAULTS) SIM_UNRELIABLE EXPECT("")},
    {"five-datagrams", 5, true, RAFTKV, SIM_CHAOS(SIM_FAULTS) SIM_UNRELIABLE EXPECT("")},
    {"disks", 3, false, RAFTKV, SIM_CHAOS("partition, power-off") EXPECT(", linearizable")},
    {"leases", 5, true, LEASES, SIM_CHAOS(SIM_FAULTS) SIM_UNRELIABLE DRIFT("25%") EXPECT("")},
    {"members", 5, false, RAFTKV SNAPSHOTS, MEMBERS(SIM_FAULTS ", power-off") SESSIONS("10")},
    {"members-datagrams", 5, true, LEASES SNAPSHOTS,
     MEMBERS(SIM_FAULTS) SIM_UNRELIABLE SESSIONS("4")},
    /* These clocks break the leases' assumption, so this last variant has to fail. */
    {"lease-skew", 5, true, LEASES, SIM_CHAOS(SIM_FAULTS) SIM_UNRELIABLE DRIFT("80%") EXPECT("")},
};
enum { VARIANTS = sizeof(variants) / sizeof(variants[0]) };

struct outcome {
    char failure[600]; /* It is "" if no expectation has failed. */
    size_t steps, answered, role_changes;
};

static void trace_log(void *context, size_t node, uint64_t at_ns, const char *line)
{
    (void)context, (void)node;
    sim_trace(at_ns, "%s", line);
}

static void trace_packet(void *context, const struct sim_packet *packet, enum sim_fate fate)
{
    static const char *const fates[] = {"arrives", "is cut", "is lost", "is refused"};
    const struct sim_link *link = packet->link;
    (void)context;
    if (packet->label)
        sim_trace(link->network->events->now_ns, "n%zu > n%zu  %s %s", link->from + 1, link->to + 1,
                  packet->label, fates[fate]);
}

static void check(const struct experiment *experiment, const struct sim_result *result,
                  struct outcome *outcome)
{
    struct observations observed = {0};
    sim_result_observe(result, 0, &observed);
    struct verdict_input input = verdict_input_create(&experiment->cluster, &observed);
    const struct check_run run = {&experiment->workload, &result->history, &input.timeline};
    for (size_t i = 0; i < experiment->expectation_count && !outcome->failure[0]; i++) {
        struct check_result finding;
        check_evaluate(&experiment->expectations[i], &run,
                       result->periods.count ? CHECK_RUN_COMPLETE : CHECK_RUN_ABORTED,
                       &(struct check_settings){0}, &finding);
        if (finding.verdict == CHECK_FAIL)
            snprintf(outcome->failure, sizeof(outcome->failure), "%s", finding.summary);
        check_result_free(&finding);
    }
    verdict_input_free(&input);
}

/* `bug` is NULL for the correct server. */
static struct outcome play(const struct variant *variant, uint64_t seed, const char *bug)
{
    char option[] = "--bug", name[64];
    struct experiment experiment;
    struct sim_result result;
    struct error error;
    snprintf(name, sizeof(name), "%s", bug ? bug : "");
    sim_describe(&experiment, variant->nodes, variant->command, variant->rest);
    struct sim_setup setup = {.experiment = &experiment,
                              .seed = seed,
                              .arguments = (char *[]){option, name},
                              .argument_count = bug ? 2 : 0,
                              .datagrams = variant->datagrams,
                              .log = trace ? trace_log : NULL,
                              .watch.step = trace ? sim_trace_step : NULL,
                              .watch.packet = trace ? trace_packet : NULL};
    int code = sim_run(&setup, &result, &error);
    struct outcome outcome = {.steps = result.record_count, .role_changes = result.role_count};
    check(&experiment, &result, &outcome);
    if (code < 0 && !outcome.failure[0])
        fail_msg("%s, seed %llu: %s", variant->name, (unsigned long long)seed, error.message);
    for (size_t i = 0; i < result.history.count; i++)
        outcome.answered += result.history.operations[i].outcome == HISTORY_OK;
    sim_result_free(&result);
    experiment_free(&experiment);
    return outcome;
}

static const char *program;

static void the_correct_server_passes(void **state)
{
    (void)state;
    uint64_t seeds = sim_seeds(SEEDS);
    for (const struct variant *variant = variants; variant < &variants[VARIANTS - 1]; variant++) {
        struct outcome sum = {0};
        for (uint64_t seed = 1; seed <= seeds; seed++) {
            struct outcome outcome = play(variant, seed, NULL);
            if (outcome.failure[0])
                fail_msg("%s\n  to repeat: %s --variant %s --seed %llu", outcome.failure, program,
                         variant->name, (unsigned long long)seed);
            sum.steps += outcome.steps;
            sum.answered += outcome.answered;
            sum.role_changes += outcome.role_changes;
        }
        /* Check that the runs had enough faults, elections and completed operations. */
        assert_compare(sum.steps, >, 10 * seeds);
        assert_compare(sum.role_changes, >, 4 * variant->nodes * seeds);
        assert_compare(sum.answered, >, 100 * seeds);
    }
}

static bool finds(const struct variant *variant, const char *bug)
{
    for (uint64_t seed = 1; seed <= SEEDS_FOR_A_BUG; seed++) {
        struct outcome outcome = play(variant, seed, bug);
        if (!outcome.failure[0])
            continue;
        print_message("%-20s seed %llu: %s\n", bug ? bug : variant->name, (unsigned long long)seed,
                      outcome.failure);
        return true;
    }
    print_message("%-20s not found in %d seeds\n", bug ? bug : variant->name, SEEDS_FOR_A_BUG);
    return false;
}

static size_t variant_for(enum raft_bug bug)
{
    if (bug > RAFT_BUG_TORN_TAIL)
        return 7;
    if (bug == RAFT_BUG_ACK_BEFORE_FSYNC || bug == RAFT_BUG_TORN_TAIL)
        return 4;
    return bug == RAFT_BUG_COMMIT_OLD_TERM ? 0 : 3;
}

static void each_planted_bug_is_found(void **state)
{
    (void)state;
    unsigned missed = !finds(&variants[0], "half-quorum");
    for (unsigned bug = 0; bug < RAFT_BUG_COUNT; bug++)
        missed += !finds(&variants[variant_for(bug)], raft_bug_name(bug));
    assert_int_equal(missed, 0);
}

static void leases_fail_when_clocks_drift_too_much(void **state)
{
    (void)state;
    assert_true(finds(&variants[VARIANTS - 1], NULL));
}

static int repeat(char **argv)
{
    trace = true;
    for (size_t i = 0; i < VARIANTS; i++) {
        if (strcmp(variants[i].name, sim_option(argv, "--variant", "five")) != 0)
            continue;
        uint64_t seed = strtoull(sim_option(argv, "--seed", "1"), NULL, 10);
        struct outcome outcome = play(&variants[i], seed, sim_option(argv, "--bug", NULL));
        puts(outcome.failure[0] ? outcome.failure : "No expectation has failed.");
        return outcome.failure[0] != '\0';
    }
    fprintf(stderr, "unknown variant: see the table in " __FILE__ "\n");
    return 2;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_correct_server_passes),
        cmocka_unit_test(each_planted_bug_is_found),
        cmocka_unit_test(leases_fail_when_clocks_drift_too_much),
    };
    program = argv[0];
    if (argc > 1)
        return repeat(argv);
    return cmocka_run_group_tests_name("examples/raftkv/raft_sim", tests, NULL, NULL);
}
