/* Disk faults in the simulator, where raftkv runs its real store on the model of a disk. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include <errno.h>

#define LOAD "workload: {kind: register, clients: 3, keys: 1, rate: 300, mix: {write: 1}}\n"
#define TIMELINE(steps) RAFTKV LOAD "expect: [invariants hold]\ntimeline: [" steps "]\n"

/* Plays one seed, which may end early if it has a bug, and returns the violated invariant or "". */
static const char *play_bug(const char *text, uint64_t seed, const char *bug, struct played *played)
{
    char option[] = "--bug", name[32];
    snprintf(name, sizeof(name), "%s", bug ? bug : "");
    play_with(text, seed, (char *[]){option, name}, bug ? 2 : 0, played);
    if (played->code < 0 && !bug)
        fail_msg("%s: %s", played->error.place, played->error.message);
    return played->result.invariants.violation;
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no '%s' in: %s", part, text);
}

static void only_a_power_loss_discards_unsynced_data(void **state)
{
    (void)state;
    static const char *const power = TIMELINE("{at: 1s, power-off: all, for: 100ms}");
    struct played played;
    assert_string_equal(play_bug(power, 1, NULL, &played), "");
    assert_has(text_get(&played.event_log), "n3 lost no data");
    assert_compare(count_answers(&played, "n1", 3, 6), >, 100);
    forget(&played);
    assert_has(play_bug(power, 1, "ack-before-fsync", &played), "restarts without its");
    assert_has(text_get(&played.event_log), " bytes of log");
    forget(&played);
    assert_string_equal(
        play_bug(TIMELINE("{at: 1s, kill: all, for: 100ms}"), 1, "ack-before-fsync", &played), "");
    forget(&played);
    /* The page cache outlives the process, until the power fails too. */
    assert_has(play_bug(TIMELINE("{at: 1s, kill: n1}, {at: 2s, power-off: n1, for: 1s}"), 1,
                        "ack-before-fsync", &played),
               "n1 restarts without its");
    forget(&played);
}

/* Counts the operations on n1 that were refused or reset while it was without power. */
static size_t count_refusals(const char *text)
{
    struct played played;
    size_t count = 0;
    play(text, 1, &played);
    assert_int_equal(played.code, 0);
    for (size_t i = 0; i < played.result.history.count; i++) {
        const struct history_operation *operation = &played.result.history.operations[i];
        count += strcmp(operation->node, "n1") == 0 && strstr(operation->reason, "connection ") &&
                 !strstr(operation->reason, "timed out") &&
                 operation->settled_ns < played.result.start_ns + 3 * NS_PER_S;
    }
    assert_compare(count_answers(&played, "n1", 5, 6), >, 10);
    forget(&played);
    return count;
}

static void a_node_without_power_is_silent(void **state)
{
    (void)state;
    assert_int_equal(count_refusals(TIMELINE("{at: 1s, power-off: n1, for: 2s}")), 0);
}

#define TEAR(at) "{at: " at ", power-off: {node: all, torn: true}, for: 300ms},"

static void a_torn_power_loss_falls_between_a_write_and_its_sync(void **state)
{
    (void)state;
    static const char *const text = TIMELINE(TEAR("500ms") TEAR("2s") TEAR("3500ms") TEAR("5s"));
    bool found = false;
    for (uint64_t seed = 1; !found; seed++) {
        struct played played;
        assert_compare(seed, <, 30);
        assert_string_equal(play_bug(text, seed, NULL, &played), "");
        assert_has(text_get(&played.event_log), " bytes of log");
        forget(&played);
        found = *play_bug(text, seed, "torn-tail", &played);
        forget(&played);
    }
}

#define FAILING(fault)                                                                             \
    TIMELINE("{at: 1s, disk: {node: n1, fault: " fault "}}, {at: 2s, restart: n1}, "               \
             "{at: 3s, clear: all}, {at: 3s, power-off: n1, for: 100ms}")

static void a_node_exits_on_a_disk_error_and_recovers(void **state)
{
    (void)state;
    static const char *const texts[] = {FAILING("full"), FAILING("write-error"),
                                        FAILING("fsync-error")};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct played played;
        assert_string_equal(play_bug(texts[i], 1, NULL, &played), "");
        assert_has(text_get(&played.event_log), "of n1 failed");
        assert_int_equal(count_answers(&played, "n1", 1.1, 1.9), 0);
        assert_compare(count_answers(&played, "n1", 4, 6), >, 100);
        forget(&played);
    }
}

static void disk_faults_that_cannot_be_simulated_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {TIMELINE("{at: 1s, disk: {node: n1, fault: slow-fsync, delay: 1s}}"), "take no time"},
        {TIMELINE("{at: 1s, kill: n1}, {at: 2s, disk: {node: n1, fault: corrupt}}"), "synced"},
        {RAFTKV LOAD "nemesis: {faults: [kill, slow-disk], interval: 100ms, quiet: 2s}",
         "take no time"},
        {APKV LOAD "expect: [linearizable]\ntimeline: [{at: 1s, power-off: n1}]", "only raftkv"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct played played;
        play_with(cases[i][0], 1, NULL, 0, &played);
        assert_int_equal(played.code, -EOPNOTSUPP);
        assert_has(played.error.message, cases[i][1]);
        forget(&played);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_power_loss_discards_unsynced_data),
        cmocka_unit_test(a_node_without_power_is_silent),
        cmocka_unit_test(a_torn_power_loss_falls_between_a_write_and_its_sync),
        cmocka_unit_test(a_node_exits_on_a_disk_error_and_recovers),
        cmocka_unit_test(disk_faults_that_cannot_be_simulated_are_refused),
    };
    return cmocka_run_group_tests_name("chaos/sim/disk", tests, NULL, NULL);
}
