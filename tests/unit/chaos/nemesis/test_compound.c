#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/compound.h"
#include "chaos/nemesis/replay.h"
#include "chaos/nemesis/roles.h"
#include "chaos/nemesis/writes.h"
#include "proxy/base/monotonic.h"

enum { NODES_MAX = 7, ELECTION_MS = 700, KILL_MS = 150 };
#define MOVE                                                                                       \
    "timeline: [{at: 1s, isolate: n1, until: 3 writes, limit: 5s}, {at: 1.1s, isolate: n2, "       \
    "until: read back, limit: 5s}]"

/* This store reports no roles. It elects a connected node with the longest log, and commits one
 * write in each tick. */
struct store {
    size_t count, leader;
    bool forwards, never_elects;
    bool has_router; /* Only the last node gets requests. */
    uint64_t seed, now_ms, served_ms, signalled_ms;
    unsigned lengths[NODES_MAX], heals, read_backs;
    uint64_t exit_ms; /* Unless this is 0, n1 then exits with that status. */
    int exit_status;
    size_t rules;
    node_set down;
    struct experiment experiment;
    struct nemesis *nemesis;
    const struct nemesis_record *records;
    size_t record_count;
    struct error error;
};

static uint64_t now(void *context)
{
    return NS_PER_S + ((struct store *)context)->now_ms * NS_PER_MS;
}

static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    (void)error;
    ((struct store *)context)->now_ms = (until_ns - NS_PER_S + NS_PER_MS - 1) / NS_PER_MS;
    return 0;
}

static enum cluster_node_state node_state(void *context, size_t node)
{
    return node_set_has(((struct store *)context)->down, node) ? CLUSTER_DOWN : CLUSTER_RUNNING;
}

static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    struct store *store = context;
    (void)error;
    store->rules += change->added_count - change->removed_count;
    store->heals += store->rules == 0;
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)context, (void)rule, (void)evidence, (void)error;
    return 1;
}

static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct store *store = context;
    (void)error;
    store->down = step_stops_nodes(step->action) ? store->down | nodes : store->down & ~nodes;
    store->signalled_ms = store->now_ms;
    return 0;
}

static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    const struct store *store = context;
    (void)step, (void)node, (void)outcome, (void)error;
    return store->now_ms < store->signalled_ms + KILL_MS ? -EAGAIN : 0;
}

static bool poll_exit(void *context, struct cluster_exit *exit)
{
    struct store *store = context;
    if (!store->exit_ms || store->now_ms < store->exit_ms)
        return false;
    store->exit_ms = 0;
    store->down |= node_set_of(0);
    *exit = (struct cluster_exit){.at_ns = now(store), .status = store->exit_status};
    return true;
}

static void elect(struct store *store, node_set connected)
{
    store->leader = node_set_cycle(connected, store->seed + store->now_ms / 20);
    for (size_t node = 0; node < store->count; node++)
        if (node_set_has(connected, node) && store->lengths[node] > store->lengths[store->leader])
            store->leader = node;
}

static void on_tick(void *context, uint64_t now_ns, const uint8_t *side)
{
    struct store *store = context;
    node_set connected =
        node_set_all(store->count) & ~store->down & ~nemesis_find_minority(store->nemesis);
    (void)side;
    if (2 * node_set_count(connected) <= store->count)
        return;
    if (!node_set_has(connected, store->leader)) {
        if (store->never_elects || store->now_ms < store->served_ms + ELECTION_MS)
            return;
        elect(store, connected);
    }
    unsigned length = store->lengths[store->leader] + 1;
    for (node_set left = connected; left; left &= left - 1)
        store->lengths[node_set_first(left)] = length;
    store->served_ms = store->now_ms;
    writes_note(store->nemesis, store->forwards ? node_set_cycle(connected, length) : store->leader,
                now_ns);
}

static int on_writes(void *context, const struct nemesis_record *record, struct error *error)
{
    struct store *store = context;
    (void)error;
    assert_true(store->rules > 0 || store->down);
    store->read_backs += record->step->reads_back && record->writes.state == WRITES_ARRIVED;
    return 0;
}

static int parse(struct store *store, const char *kind, const char *faults)
{
    struct text text = {0};
    text_append(
        &text,
        "name: test\nduration: 30s\nexpect: [no node crashes]\nworkload: {kind: %s, clients: 7}\n"
        "cluster: {nodes: %zu, command: [raftkv], ports: {client: 6379}%s}\n%s",
        kind, store->count,
        store->has_router ? ", without_clients: {n1: voting, n2: voting, n3: voting}" : "", faults);
    int code = experiment_parse(text.data, text.length, "test", &store->experiment, &store->error);
    text_free(&text);
    return code;
}

static void play(struct store *store, const char *faults)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .wait = wait_until,
                                                         .state = node_state,
                                                         .poll_exit = poll_exit,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .signal = send_signal,
                                                         .confirm = confirm};
    if (parse(store, "unique-keys", faults) < 0)
        fail_msg("%s in %s", store->error.message, faults);
    store->nemesis = nemesis_create(&(struct nemesis_setup){
        .experiment = &store->experiment,
        .cluster = {.operations = &operations, .context = store},
        .seed = store->seed,
        .start_ns = now(store),
        .events = {.context = store, .on_tick = on_tick, .on_writes = on_writes}});
    if (nemesis_play(store->nemesis, &store->error) < 0)
        fail_msg("%s: %s in %s", store->error.place, store->error.message, faults);
    store->records = nemesis_records(store->nemesis, &store->record_count);
    assert_compare(store->now_ms * NS_PER_MS, <=,
                   store->experiment.duration_ns + experiment_longest_halt_ns(&store->experiment));
}

static void forget(struct store *store)
{
    nemesis_destroy(store->nemesis);
    experiment_free(&store->experiment);
}

static void append_timeline(const struct experiment_step *steps, size_t count, struct text *out)
{
    text_append(out, "timeline:");
    for (size_t i = 0; i < count; i++) {
        text_append(out, "\n  - ");
        step_format(&steps[i], out);
    }
}

static void append_replay(const struct store *store, struct text *out)
{
    struct experiment replay = store->experiment;
    replay_timeline(store->records, store->record_count, NS_PER_S, false, &replay);
    roles_record(
        &(struct observations){.records = store->records, .record_count = store->record_count},
        &replay);
    append_timeline(replay.steps, replay.step_count, out);
    free(replay.steps);
}

static void an_isolation_moves_when_its_writes_have_come(void **state)
{
    (void)state;
    struct store store = {.count = 3};
    play(&store, MOVE);
    assert_int_equal(store.records[0].writes.count, 3);
    assert_in_range((store.records[2].played_ns - store.records[0].played_ns) / NS_PER_MS,
                    ELECTION_MS, ELECTION_MS + 60);
    assert_int_equal(store.heals, 1);
    assert_int_equal(store.read_backs, 1);
    forget(&store);
}

static void only_the_first_of_adjoining_steps_waits_in_vain(void **state)
{
    (void)state;
    struct store store = {.count = 3, .never_elects = true};
    play(&store, MOVE);
    assert_int_equal(store.records[0].writes.state, WRITES_MISSED);
    assert_in_range((store.records[3].played_ns - store.records[0].played_ns) / NS_PER_MS, 5000,
                    5300);
    assert_int_equal(store.read_backs, 0);
    forget(&store);
}

static void a_router_is_not_taken_for_the_leader(void **state)
{
    (void)state;
    struct store store = {.count = 4, .leader = 3, .has_router = true};
    play(&store, "timeline: [{at: 1s, isolate: n1, until: 3 writes, limit: 5s, leader: n1}]");
    assert_int_equal(store.records[0].writes.affected, node_set_of(0));
    assert_false(writes_can_find_leader(store.nemesis));
    forget(&store);
}

static void a_late_shutdown_is_undone_but_a_crash_ends_the_wait(void **state)
{
    (void)state;
    for (int status = 0; status <= 1; status++) {
        struct store store = {.count = 3, .leader = 2, .exit_ms = 3000, .exit_status = status};
        size_t count;
        play(&store, "timeline: [{at: 1s, isolate: n1, until: 1 write}, {at: 1.1s, isolate: n2, "
                     "until: 200 writes}]");
        assert_int_equal(nemesis_exits(store.nemesis, &count)->excused, status == 0);
        assert_int_equal(store.records[2].writes.state, status ? WRITES_MISSED : WRITES_ARRIVED);
        assert_compare(store.now_ms, <, 36000);
        forget(&store);
    }
}

static void play_schedule(struct store *store, const struct compound_schedule *schedule)
{
    struct compound_setting setting = {.voters = {"n1", "n2", "n3", "n4", "n5", "n6", "n7"},
                                       .voter_count = store->count,
                                       .at_ns = NS_PER_S,
                                       .limit_ns = 30 * NS_PER_S,
                                       .knows_leader = !store->forwards,
                                       .can_read_back = true};
    struct experiment_step *steps = memory_allocate_zeroed(COMPOUND_STEPS_MAX, sizeof(*steps));
    struct text text = {0};
    size_t count = compound_make_steps(schedule, &setting, steps);
    append_timeline(steps, count, &text);
    play(store, text_get(&text));
    for (size_t i = 0; i < count; i++)
        experiment_free_step(&steps[i]);
    free(steps);
    text_free(&text);
}

/* Every stage must get its writes, and the last two must leave only one candidate. */
static void check_stages(const struct store *store, const struct compound_schedule *schedule)
{
    node_set last = 0, before = 0, harmed = 0;
    size_t prelude = store->forwards ? 2 : 0, stage = 0;
    bool kills_actor = false;
    for (size_t i = 0; i < store->record_count; i++) {
        const struct nemesis_record *record = &store->records[i];
        if (!record->step->awaited_writes)
            continue;
        assert_int_equal(record->writes.state, WRITES_ARRIVED);
        harmed |= stage++ >= prelude ? record->writes.affected : 0;
        kills_actor |= step_stops_nodes(record->step->action);
        before = last;
        last = record->writes.affected;
    }
    assert_int_equal(node_set_all(store->count) & ~last & ~before, node_set_of(store->leader));
    if (schedule->stages->fault != STAGE_MUTE) /* Its delay lets the previous actor catch up. */
        assert_true(node_set_has(harmed, store->leader));
    assert_int_equal(store->heals, kills_actor ? 2 : 1);
    assert_compare(store->read_backs, >, 0);
}

static void each_schedule_and_its_replay_make_a_harmed_node_lead(void **state)
{
    (void)state;
    for (size_t k = 0; k < COMPOUND_MAJORITY_POWER_LOSS; k++) {
        for (size_t seed = 0; seed < 42; seed++) {
            size_t count = 3 + seed % 3 * 2;
            struct store store = {
                .count = count, .leader = seed / 6 % count, .forwards = seed % 2, .seed = seed};
            struct store again = store;
            struct text replay = {0};
            again.leader = (store.leader + 1) % count;
            play_schedule(&store, &compound_schedules[k]);
            check_stages(&store, &compound_schedules[k]);
            append_replay(&store, &replay);
            play(&again, text_get(&replay));
            check_stages(&again, &compound_schedules[k]);
            text_free(&replay);
            forget(&again);
            forget(&store);
        }
    }
}

static void random_variations_get_their_writes_and_can_be_replayed(void **state)
{
    (void)state;
    for (size_t seed = 0; seed < 60; seed++) {
        struct store store = {.count = 3 + seed % 3, .forwards = seed % 2, .seed = seed},
                     again = store;
        struct text replay = {0};
        play(&store,
             "nemesis: {faults: [partition, kill, delay, compound], interval: 1s, quiet: 12s}");
        assert_compare(store.read_backs, >, 0);
        for (size_t i = 0; i < store.record_count; i++)
            assert_int_not_equal(store.records[i].writes.state, WRITES_MISSED);
        append_replay(&store, &replay);
        again.leader = 1;
        play(&again, text_get(&replay));
        assert_int_equal(again.read_backs, store.read_backs);
        text_free(&replay);
        forget(&again);
        forget(&store);
    }
}

static void impossible_waits_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"timeline: [{at: 1s, isolate: n1, until: 0 writes}]", "from 1 to 100000"},
        {"timeline: [{at: 1s, isolate: n1, until: 4294967297 writes}]", "from 1 to 100000"},
        {"timeline: [{at: 1s, isolate: n1, until: 3 reads}]", "'N writes'"},
        {"timeline: [{at: 1s, isolate: n1, until: read back}]", "unique-keys"},
        {"nemesis: {faults: [compound], spare: n1}", "hits every voter"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct store store = {.count = 3};
        assert_int_equal(parse(&store, "register", cases[i][0]), -EINVAL);
        assert_non_null(strstr(store.error.message, cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_shutdown_is_undone_but_a_crash_ends_the_wait),
        cmocka_unit_test(a_router_is_not_taken_for_the_leader),
        cmocka_unit_test(an_isolation_moves_when_its_writes_have_come),
        cmocka_unit_test(only_the_first_of_adjoining_steps_waits_in_vain),
        cmocka_unit_test(each_schedule_and_its_replay_make_a_harmed_node_lead),
        cmocka_unit_test(random_variations_get_their_writes_and_can_be_replayed),
        cmocka_unit_test(impossible_waits_are_refused),
    };
    return cmocka_run_group_tests_name("nemesis/compound", tests, NULL, NULL);
}
