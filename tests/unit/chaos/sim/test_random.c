/* These tests run the random nemesis and its replays in the simulator. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include <errno.h>

#include "chaos/experiment/step/step.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/replay.h"

#define CLUSTER(nodes)                                                                             \
    "cluster:\n  nodes: " nodes "\n  leader: 'role:leader'\n"                                      \
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"              \
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"               \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"
#define LIGHT "duration: 5s\nworkload: {kind: register, clients: 3, rate: 40, timeout: 300ms}\n"
#define STARTING "  simulate_startup: true\n"
#define MEMBERSHIP                                                                                 \
    "  membership: {spares: 1, join: --join, add: 'RAFT ADD {name} {address}:{port.peer}',\n"      \
    "    remove: 'RAFT REMOVE {name}', transfer: 'RAFT TRANSFER {name}', snapshot: RAFT "          \
    "SNAPSHOT}\n"
#define ALL_KINDS "faults: [partition, kill, pause, delay, loss, clock]"

/* Plays the replay of a run, and asserts that it has the same history. It returns the file. */
static char *assert_replays(const char *text, const struct played *played, uint64_t seed)
{
    struct experiment replay = played->experiment;
    struct text file = {0};
    struct played again;
    replay_timeline(played->result.records, played->result.record_count, played->result.start_ns,
                    true, &replay);
    assert_int_equal(experiment_write(text, strlen(text), &replay, NULL, 0, &file, NULL), 0);
    free(replay.steps);
    play(file.data, seed, &again);
    assert_false(again.experiment.nemesis.is_random);
    assert_int_equal(again.experiment.random_faults, played->experiment.random_faults);
    if (strcmp(text_get(&played->history), text_get(&again.history)) != 0)
        fail_msg("seed %llu has another history in this replay:\n%s", (unsigned long long)seed,
                 file.data);
    forget(&again);
    return file.data;
}

static void a_replay_has_the_same_history(void **state)
{
    (void)state;
    static const char *const files[] = {
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s}\n",
        CLUSTER("5") STARTING LIGHT "nemesis: {quiet: 0s, interval: 300ms}\n",
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s}\ntimeline:\n"
                           "  - {at: 1s, kill: leader}\n  - {at: 1.1s, isolate: leader}\n"
                           "  - {at: 1.5s, restart: all}\n  - {at: 3s, heal: all}\n"
                           "  - {at: 3s, pause: follower, for: 500ms}\n",
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s, faults: [partition, power-off, disk-error]}\n",
    };
    for (uint64_t seed = 1; seed <= 32; seed++) {
        struct played played;
        play(files[seed % 4], seed, &played);
        free(assert_replays(files[seed % 4], &played, seed));
        forget(&played);
    }
}

static void broken_connections_have_an_effect_and_are_replayed(void **state)
{
    (void)state;
    static const char text[] =
        CLUSTER("3") LIGHT "nemesis: {quiet: 2s, faults: [reset, lost-reply, silence]}\n";
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct played played;
        play(text, seed, &played);
        struct nemesis_tally tally = nemesis_count_kinds(
            &played.experiment.nemesis, played.result.records, played.result.record_count);
        assert_int_equal(tally.missing, 0);
        free(assert_replays(text, &played, seed));
        forget(&played);
    }
}

static void a_replay_names_nodes_and_gives_faults_their_lengths(void **state)
{
    (void)state;
    static const char text[] =
        "name: t\n" CLUSTER("3") LIGHT "expect: [linearizable]\ntimeline:\n"
                                       "  - {at: 1s, isolate: leader, name: cable}\n"
                                       "  - {at: 1s, loss: {link: n1->n2, by: 5%}}\n"
                                       "  - {at: 1.5s, clear: all}\n  - {at: 2s, heal: cable}\n"
                                       "  - {at: 2.5s, pause: n1}\n  - {at: 3s, resume: n1}\n"
                                       "  - {at: 3.5s, kill: 'n1,n2'}\n"
                                       "  - {at: 4s, restart: n1}\n  - {at: 4.5s, restart: n2}\n";
    struct played played;
    play(text, 1, &played);
    char *file = assert_replays(text, &played, 1);
    assert_non_null(strstr(file, "  - {at: 1s, isolate: \"n"));
    assert_non_null(strstr(file, "\", for: 1s, name: \"cable\"}\n"));
    assert_non_null(strstr(file, "5%}, for: 500ms, name: \"loss-2\"}\n"
                                 "  - {at: 2.5s, pause: \"n1\", for: 500ms}\n"
                                 "  - {at: 3.5s, kill: \"n1,n2\"}\n"
                                 "  - {at: 4s, restart: \"n1\"}\n"
                                 "  - {at: 4.5s, restart: \"n2\"}\nexpect:"));
    free(file);
    forget(&played);
}

static void a_replay_waits_for_the_same_failovers(void **state)
{
    (void)state;
    static const char text[] =
        CLUSTER("5") LIGHT "nemesis: {quiet: 1s}\ntimeline:\n"
                           "  - {at: 0s, delay: {link: n1->n2, by: 3ms}, for: 2s}\n"
                           "  - {at: 1s, isolate: leader, until: new leader, for: 300ms}\n"
                           "  - {at: 3s, kill: leader, until: new leader, for: 100ms}\n";
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct played played;
        play(text, seed, &played);
        uint64_t halted_ns = played.result.periods.halted_ns;
        assert_in_range(halted_ns, 100 * NS_PER_MS, 5 * NS_PER_S);
        assert_compare(played.result.end_ns - played.result.start_ns, >=, 5 * NS_PER_S + halted_ns);
        char *file = assert_replays(text, &played, seed);
        assert_non_null(strstr(file, "until: new leader, for: 300ms"));
        free(file);
        forget(&played);
    }
}

static void a_step_hits_the_writer_at_the_instant_of_its_line(void **state)
{
    (void)state;
    static const char text[] = "name: t\n" CLUSTER("5") LIGHT
        "expect: [linearizable]\ntimeline:\n"
        "  - {at: 1s, pause: leader, for: 3s}\n"
        "  - {when: 'is leader in term [0-9]+$', kill: writer}\n"
        "  - {at: 1.05s, restart: writer}\n"
        "  - {when: {logs: is leader, after: 7ms}, split: writer / rest, for: 1s}\n";
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct played played;
        play(text, seed, &played);
        const struct nemesis_record *records = played.result.records;
        assert_compare(records[1].match.seen_ns, >, records[0].done_ns);
        assert_int_equal(records[1].done_ns, records[1].match.seen_ns);
        assert_int_equal(records[1].nodes, node_set_of(records[1].match.writer));
        assert_int_equal(records[2].nodes, records[1].nodes);
        assert_int_equal(records[2].done_ns, records[1].done_ns + 50 * NS_PER_MS);
        assert_int_equal(records[3].done_ns, records[3].match.seen_ns + 7 * NS_PER_MS);
        char *file = assert_replays(text, &played, seed);
        assert_non_null(strstr(file, "}, kill: \"writer\", for: 50ms}"));
        assert_non_null(strstr(file, "after: 7ms}, split: \"writer / rest\", for: 1s"));
        free(file);
        forget(&played);
    }
}

static void random_triggers_hit_their_writers_and_replay(void **state)
{
    (void)state;
    static const char *const files[] = {
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s, triggers: [is leader, requests votes]}\n",
        CLUSTER("5") STARTING LIGHT "nemesis: {quiet: 1s, triggers: ., spare: n1}\n",
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s, faults: [power-off], triggers: .}\n",
        CLUSTER("3") LIGHT "nemesis: {quiet: 1s, faults: [delay, clock], triggers: .}\n",
    };
    size_t triggered = 0;
    for (uint64_t seed = 1; seed <= 24; seed++) {
        struct played played;
        play(files[seed % 4], seed, &played);
        char *file = assert_replays(files[seed % 4], &played, seed);
        for (size_t i = 0; i < played.result.record_count; i++) {
            const struct nemesis_record *record = &played.result.records[i];
            if (!step_has_trigger(record->step))
                continue;
            triggered++;
            assert_int_equal(record->nodes & ~node_set_of(record->match.writer), 0);
            assert_false(node_set_has(played.experiment.nemesis.spared, record->match.writer));
            assert_non_null(strstr(file, "when: {logs: "));
        }
        free(file);
        forget(&played);
    }
    assert_compare(triggered, >=, 24);
}

static void every_listed_kind_has_an_effect_before_the_quiet_time(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct played played;
        unsigned proved = 0;
        play(CLUSTER("3") LIGHT "nemesis: {quiet: 1s, " ALL_KINDS "}\n", seed, &played);
        for (size_t i = 0; i < played.result.record_count; i++) {
            const struct nemesis_record *record = &played.result.records[i];
            assert_compare(record->done_ns - played.result.start_ns, <=, 4 * NS_PER_S);
            assert_int_equal(record->postponed_ns, 0);
            assert_true(record->is_automatic || record->step->for_ns);
            if (record->proof == NEMESIS_PROVED && !record->is_automatic)
                proved |= 1U << experiment_nemesis_kind_of(record->step);
        }
        assert_int_equal(proved, (1U << NEMESIS_POWER_OFF) - 1);
        forget(&played);
    }
}

static void changes_of_the_membership_replay_and_leave_a_cluster_that_serves(void **state)
{
    (void)state;
    static const char text[] =
        CLUSTER("5") MEMBERSHIP LIGHT "nemesis: {quiet: 2s, interval: 200ms, faults: [partition, "
                                      "membership, snapshot, transfer]}\n";
    unsigned proved = 0, wipes = 0;
    for (uint64_t seed = 1; seed <= 16; seed++) {
        struct played played;
        play(text, seed, &played);
        const struct sim_result *result = &played.result;
        for (size_t i = 0; i < result->record_count; i++) {
            const struct nemesis_record *record = &result->records[i];
            proved |= (unsigned)(record->proof == NEMESIS_PROVED) << record->step->action;
            wipes += record->step->wipes;
            assert_false(record->step->wipes && record->proof != NEMESIS_PROVED);
        }
        const struct check_period *last = &result->periods.items[result->periods.count - 1];
        assert_true(last->undisturbed);
        assert_null(memchr(last->membership, CHECK_MAYBE_MEMBER, 5));
        free(assert_replays(text, &played, seed));
        forget(&played);
    }
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++)
        assert_true(!step_sends_request(action) || proved >> action & 1);
    assert_compare(wipes, >, 0u);
}

static void listed_requests_have_an_effect_before_the_other_faults_begin(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct played played;
        play(CLUSTER("5") MEMBERSHIP LIGHT "nemesis: {quiet: 1s, faults: [partition, kill, pause, "
                                           "delay, membership, snapshot, transfer]}\n",
             seed, &played);
        const struct sim_result *result = &played.result;
        assert_true(step_sends_request(result->records[0].step->action));
        unsigned missing =
            nemesis_count_kinds(&played.experiment.nemesis, result->records, result->record_count)
                .missing;
        assert_int_equal(missing >> NEMESIS_MEMBERSHIP, 0);
        forget(&played);
    }
}

static void some_seeds_leave_a_single_voter_and_keep_the_invariants(void **state)
{
    (void)state;
    size_t single = 0;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct played played;
        play(CLUSTER("4") MEMBERSHIP LIGHT "nemesis: {quiet: 1s, interval: 200ms, faults: [kill, "
                                           "membership]}\nexpect: [invariants hold]\n",
             seed, &played);
        assert_string_equal(played.result.invariants.violation, "");
        for (size_t i = 0; i < played.result.periods.count; i++) {
            size_t outsiders = 0;
            for (size_t node = 0; node < 4; node++)
                outsiders += played.result.periods.items[i].membership[node] == CHECK_NO_MEMBER;
            single += outsiders == 3;
        }
        forget(&played);
    }
    assert_compare(single, >, 0u);
}

/* The last voter wins its election in one turn. Some of these kills come before that turn ends. */
static void an_election_that_was_lost_in_a_crash_may_be_repeated(void **state)
{
    (void)state;
    for (unsigned delay_us = 0; delay_us < 3000; delay_us += 20) {
        struct played played;
        struct text text = {0};
        text_append(&text,
                    "name: t\n" CLUSTER("3") MEMBERSHIP
                    "duration: 1200ms\nworkload: {kind: register, clients: 1, rate: 1}\n"
                    "timeline: [{at: 200ms, remove: leader}, {at: %uus, kill: 'n1,n2', for: 1ms}]\n"
                    "expect: [invariants hold]\n",
                    200000 + delay_us);
        play(text_get(&text), 1, &played);
        assert_string_equal(played.result.invariants.violation, "");
        forget(&played);
        text_free(&text);
    }
}

static void a_run_of_partitions_begins_with_a_long_and_complete_one(void **state)
{
    (void)state;
    bool takes_half = false;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct played played;
        play(CLUSTER("3") LIGHT "nemesis: {quiet: 1s, interval: 1s, faults: [partition]}\n", seed,
             &played);
        const struct experiment_step *step = played.result.records[0].step;
        assert_int_equal(step->groups[0].count + step->groups[1].count, 3);
        takes_half |= step->for_ns == (4 * NS_PER_S - step->at_ns) / 2;
        forget(&played);
    }
    assert_true(takes_half);
}

static void a_spared_majority_stays_connected_and_a_spared_node_untouched(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct played played;
        play(CLUSTER("5") LIGHT "nemesis: {quiet: 0s, interval: 200ms, spare: [majority, n2]}\n",
             seed, &played);
        assert_compare(played.result.record_count, >, 0);
        for (size_t i = 0; i < played.result.record_count; i++)
            assert_false(node_set_has(played.result.records[i].nodes, 1));
        for (size_t i = 0; i < played.result.periods.count; i++) {
            const struct check_period *period = &played.result.periods.items[i];
            assert_int_not_equal(period->side[1], CHECK_SIDE_MINORITY);
        }
        forget(&played);
    }
}

/* Returns how many restarts a further fault has interrupted. */
static size_t count_interrupted_restarts(const char *text)
{
    size_t restarts = 0, interrupted = 0;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct played played;
        play(text, seed, &played);
        for (size_t i = 0; i < played.result.record_count; i++) {
            const struct nemesis_record *record = &played.result.records[i];
            restarts += step_starts_nodes(record->step->action);
            interrupted += strstr(record->evidence ?: "", "the node was starting") != NULL;
        }
        forget(&played);
    }
    assert_compare(restarts, >=, 40);
    return interrupted;
}

static void spare_starting_lets_every_restart_finish(void **state)
{
    (void)state;
#define STOPS CLUSTER("3") LIGHT "nemesis: {faults: [kill, pause, power-off], interval: 100ms, "
    assert_compare(count_interrupted_restarts(STOPS "quiet: 1s}\n"), >, 0);
    assert_int_equal(count_interrupted_restarts(STOPS "quiet: 1s, spare: starting}\n"), 0);
}

static void required_fault_kinds_occur_even_if_the_leader_is_spared(void **state)
{
    (void)state;
    struct played played;
    bool lost_power = false;
    play(CLUSTER("3") LIGHT
         "nemesis: {faults: [partition, power-off], spare: [n1, n2], quiet: 2s}\n",
         368, &played);
    for (size_t i = 0; i < played.result.record_count; i++)
        lost_power |= played.result.records[i].step->action == EXPERIMENT_POWER_OFF;
    assert_true(lost_power);
    forget(&played);
}

static void a_node_that_shuts_down_without_a_majority_is_restarted(void **state)
{
    (void)state;
    char option[] = "--on-minority", value[] = "exit";
    size_t exits = 0;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct played played;
        play_with(CLUSTER("3") LIGHT "nemesis: {quiet: 2s}\n", seed, (char *[]){option, value}, 2,
                  &played);
        assert_int_equal(played.code, 0);
        const struct periods *periods = &played.result.periods;
        for (size_t i = 0; i < 3; i++)
            assert_true(node_set_has(periods->items[periods->count - 1].alive, i));
        exits += played.result.exit_count;
        forget(&played);
    }
    assert_compare(exits, >, 0u);
}

static void no_pattern_cancels_a_restart_or_reaches_into_the_quiet_time(void **state)
{
    (void)state;
    size_t exits = 0;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct played played;
        play(CLUSTER("5") MEMBERSHIP LIGHT
             "nemesis: {quiet: 2s, faults: [membership, disk-error]}\n",
             seed, &played);
        const struct sim_result *result = &played.result;
        for (size_t i = 0; i < result->record_count; i++)
            assert_false(result->records[i].step->wipes &&
                         result->records[i].step->at_ns >= 3 * NS_PER_S);
        for (size_t i = 0; i < 5; i++)
            assert_true(node_set_has(result->periods.items[result->periods.count - 1].alive, i));
        exits += result->exit_count;
        forget(&played);
    }
    assert_compare(exits, >, 100u);
}

static void faults_can_precede_the_first_election(void **state)
{
    (void)state;
    struct played played;
    play(CLUSTER("3") STARTING LIGHT "nemesis: {quiet: 4s, interval: 100ms}\n", 1, &played);
    const struct sim_result *result = &played.result;
    size_t first = 0;
    while (first < result->role_count && strcmp(result->roles[first].role, "leader") != 0)
        first++;
    assert_compare(first, <, result->role_count);
    assert_compare(result->records[0].done_ns, <, result->roles[first].at_ns);
    forget(&played);
}

static void a_cluster_and_a_nemesis_are_a_whole_experiment(void **state)
{
    (void)state;
    static const char text[] = CLUSTER("1") "nemesis: {interval: 50ms, quiet: 1s}\n";
    struct played played;
    play(text, 1, &played);
    assert_int_equal(played.experiment.duration_ns, 2500 * NS_PER_MS);
    assert_int_equal(played.experiment.nemesis.kinds,
                     1U << NEMESIS_KILL | 1U << NEMESIS_PAUSE | 1U << NEMESIS_CLOCK);
    assert_string_equal(played.experiment.expectations[0].text, "linearizable");
    free(assert_replays(text, &played, 1));
    forget(&played);
}

static int refuse_loss(const void *context, const struct experiment_step *step, struct error *error)
{
    (void)context;
    return experiment_nemesis_kind_of(step) == NEMESIS_LOSS ? error_set(error, -EPERM, "no loss")
                                                            : 0;
}

static void an_unsupported_kind_is_refused_only_if_it_is_listed(void **state)
{
    (void)state;
    static const char *const files[] = {CLUSTER("3") "nemesis: random\n",
                                        CLUSTER("3") "nemesis: {" ALL_KINDS "}\n"};
    for (size_t i = 0; i < 2; i++) {
        struct experiment experiment;
        assert_int_equal(experiment_parse(files[i], strlen(files[i]), "f", &experiment, NULL), 0);
        assert_int_equal(experiment_nemesis_check_kinds(&experiment, refuse_loss, NULL, NULL),
                         i ? -EOPNOTSUPP : 0);
        assert_int_equal(experiment.nemesis.kinds,
                         (1U << NEMESIS_POWER_OFF) - 1 - (1U << NEMESIS_LOSS));
        experiment_free(&experiment);
    }
}

static void real_runs_break_connections_unless_the_file_lists_kinds(void **state)
{
    (void)state;
    static const char *const files[] = {CLUSTER("3") "nemesis: random\n",
                                        CLUSTER("1") "nemesis: random\n",
                                        CLUSTER("3") "nemesis: {" ALL_KINDS "}\n"};
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct experiment experiment;
        assert_int_equal(experiment_parse(files[i], strlen(files[i]), "f", &experiment, NULL), 0);
        experiment_nemesis_add_connection_kinds(&experiment);
        assert_int_equal(experiment.nemesis.kinds >> NEMESIS_RESET & 1, i == 0);
        experiment_free(&experiment);
    }
}

static void invalid_nemesis_settings_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {CLUSTER("3") "nemesis: chaos\n", "the nemesis must be 'random'"},
        {CLUSTER("3") "nemesis: {faults: [kil]}\n", "unknown fault 'kil'"},
        {CLUSTER("3") "nemesis: {spare: n4}\n", "unknown node 'n4'"},
        {CLUSTER("2") "nemesis: {spare: [n1, n2]}\n", "every node is spared"},
        {CLUSTER("2") "nemesis: {spare: majority}\n", "at least three nodes"},
        {CLUSTER("1") "nemesis: {faults: partition}\n", "at least two nodes"},
        {CLUSTER("3") "nemesis: random\nduration: 5s\n", "make the duration at least 6s"},
        {CLUSTER("3") "nemesis: random\npaths: {files: a, programs: /}\n", "absolute path"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment;
        struct error error = {0};
        int code = experiment_parse(cases[i][0], strlen(cases[i][0]), "f", &experiment, &error);
        if (code != -EINVAL || !strstr(error.message, cases[i][1]))
            fail_msg("expected \"%s\", got \"%s\"", cases[i][1], error.message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replay_has_the_same_history),
        cmocka_unit_test(a_replay_waits_for_the_same_failovers),
        cmocka_unit_test(broken_connections_have_an_effect_and_are_replayed),
        cmocka_unit_test(a_replay_names_nodes_and_gives_faults_their_lengths),
        cmocka_unit_test(a_step_hits_the_writer_at_the_instant_of_its_line),
        cmocka_unit_test(random_triggers_hit_their_writers_and_replay),
        cmocka_unit_test(every_listed_kind_has_an_effect_before_the_quiet_time),
        cmocka_unit_test(changes_of_the_membership_replay_and_leave_a_cluster_that_serves),
        cmocka_unit_test(listed_requests_have_an_effect_before_the_other_faults_begin),
        cmocka_unit_test(some_seeds_leave_a_single_voter_and_keep_the_invariants),
        cmocka_unit_test(an_election_that_was_lost_in_a_crash_may_be_repeated),
        cmocka_unit_test(a_run_of_partitions_begins_with_a_long_and_complete_one),
        cmocka_unit_test(a_spared_majority_stays_connected_and_a_spared_node_untouched),
        cmocka_unit_test(spare_starting_lets_every_restart_finish),
        cmocka_unit_test(required_fault_kinds_occur_even_if_the_leader_is_spared),
        cmocka_unit_test(a_node_that_shuts_down_without_a_majority_is_restarted),
        cmocka_unit_test(no_pattern_cancels_a_restart_or_reaches_into_the_quiet_time),
        cmocka_unit_test(faults_can_precede_the_first_election),
        cmocka_unit_test(a_cluster_and_a_nemesis_are_a_whole_experiment),
        cmocka_unit_test(an_unsupported_kind_is_refused_only_if_it_is_listed),
        cmocka_unit_test(real_runs_break_connections_unless_the_file_lists_kinds),
        cmocka_unit_test(invalid_nemesis_settings_are_refused),
    };
    return cmocka_run_group_tests_name("random", tests, NULL, NULL);
}
