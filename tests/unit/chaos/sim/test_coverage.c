/* An expectation passes only if the run exercised it. The runs are simulated. Where the simulator
 * cannot produce a gap by itself, the test removes or changes operations of the history. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include "chaos/check/checker.h"
#include "chaos/check/finding.h"
#include "chaos/verdict/input.h"

#define SPLIT "timeline: [{at: 1s, isolate: n1}, {at: 4s, heal: all}]\n"
#define SPLIT_LEADER "timeline: [{at: 1s, isolate: leader}, {at: 4s, heal: all}]\n"
#define STOPS "expect: [minority stops within 1s]\n"
#define RECOVERS "expect: [recovers within 1500ms]\n"

/* Checks the first expectation, as `sever sim` does, and returns its cause. */
static enum check_cause assert_verdict(const struct played *played, enum check_verdict expected,
                                       const char *words)
{
    const struct experiment *experiment = &played->experiment;
    const struct experiment_expectation *expectation = &experiment->expectations[0];
    const struct sim_result *result = &played->result;
    struct observations observed = {0};
    sim_result_observe(result, 0, &observed);
    struct verdict_input input = verdict_input_create(&experiment->cluster, &observed);
    struct check_run run = {&experiment->workload, &result->history, &input.timeline};
    struct check_result finding;
    check_evaluate(expectation, &run, CHECK_RUN_COMPLETE, &(struct check_settings){0}, &finding);
    if (finding.verdict != expected || !strstr(finding.summary, words))
        fail_msg("expected %s with '%s', got %s: %s", check_verdict_name(expected), words,
                 check_verdict_name(finding.verdict), finding.summary);
    enum check_cause cause = finding.cause;
    check_result_free(&finding);
    verdict_input_free(&input);
    return cause;
}

static void assert_run(const char *text, enum check_verdict expected, const char *words)
{
    struct played played;
    play(text, 1, &played);
    assert_verdict(&played, expected, words);
    forget(&played);
}

enum kind { READS = 1, WRITES = 2, ALL = 3 };
struct selection {
    const char *node; /* NULL: every node */
    enum kind kind;
    double from_s, until_s;
};

static bool is_selected(const struct played *played, const struct history_operation *operation,
                        struct selection selection)
{
    double at_s = (double)(operation->invoke_ns - played->result.start_ns) / (double)NS_PER_S;
    return (!selection.node || strcmp(operation->node, selection.node) == 0) &&
           (selection.kind & (history_reads(operation->function) ? READS : WRITES)) &&
           at_s >= selection.from_s && at_s < selection.until_s;
}

static void never_send(struct played *played, struct selection selection)
{
    struct history *history = &played->result.history;
    size_t kept = 0;
    for (size_t i = 0; i < history->count; i++)
        if (!is_selected(played, &history->operations[i], selection))
            history->operations[kept++] = history->operations[i];
    history->count = kept;
}

static void refuse(struct played *played, struct selection selection)
{
    for (size_t i = 0; i < played->result.history.count; i++)
        if (is_selected(played, &played->result.history.operations[i], selection))
            played->result.history.operations[i].outcome = HISTORY_FAIL;
}

static void time_out(struct played *played, struct selection selection)
{
    for (size_t i = 0; i < played->result.history.count; i++) {
        struct history_operation *operation = &played->result.history.operations[i];
        if (is_selected(played, operation, selection)) {
            operation->outcome = HISTORY_UNKNOWN;
            operation->return_ns = HISTORY_NEVER;
        }
    }
}

static void assert_changed_run(const char *text, void (*change)(struct played *, struct selection),
                               struct selection selection, enum check_verdict expected,
                               const char *words)
{
    struct played played;
    play(text, 1, &played);
    change(&played, selection);
    assert_verdict(&played, expected, words);
    forget(&played);
}

/* ---- every expectation ----------------------------------------------------------------------- */

static void no_expectation_passes_in_a_partition_without_operations(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER SPLIT STOPS, 1, &played);
    struct observations observed = {0};
    sim_result_observe(&played.result, 0, &observed);
    /* Expectations about leaders need roles instead of operations. */
    observed.role_count = observed.role_span_count = 0;
    struct verdict_input input = verdict_input_create(&played.experiment.cluster, &observed);
    struct check_run run = {&played.experiment.workload, &(struct history){0}, &input.timeline};
    for (unsigned kind = 0; kind < EXPERIMENT_EXPECTATIONS; kind++) {
        struct experiment_expectation expectation = {.kind =
                                                         (enum experiment_expectation_kind)kind};
        struct check_result result = {0};
        const char *summary = result.summary;
        check_result_set(&result, CAUSE_VIOLATION, "no violation");
        if (kind != EXPECT_RECOVERS) {
            check_coverage(&expectation, &run, &result);
            assert_int_equal(result.verdict, CHECK_FAIL);
            assert_string_equal(summary, "no violation");
        }
        check_result_set_cause(&result, CAUSE_NONE);
        check_coverage(&expectation, &run, &result);
        if (result.verdict != CHECK_UNKNOWN)
            fail_msg("expectation %u was not unknown: %s", kind, summary);
        assert_ptr_equal(strstr(summary, "not tested: "), summary);
        assert_non_null(strstr(summary, "; ")); /* Advice follows. */
    }
    forget(&played);
    verdict_input_free(&input);
}

/* ---- minority stops -------------------------------------------------------------------------- */

static void the_minority_must_get_reads_and_writes_after_the_deadline(void **state)
{
    (void)state;
    const char *text = RAFTKV REGISTER SPLIT STOPS;
    assert_run(text, CHECK_PASS, " writes were sent to the minority after the deadline; none succ");
    assert_changed_run(text, never_send, (struct selection){"n1", READS, 2, 4}, CHECK_UNKNOWN,
                       "no read was sent to n1");
    assert_changed_run(text, never_send, (struct selection){"n1", WRITES, 1, 4}, CHECK_UNKNOWN,
                       "no write was sent to n1");
    assert_run(RAFTKV REGISTER SPLIT "expect: [minority stops within 3s]\n", CHECK_UNKNOWN,
               "no partition lasted longer than the deadline");
}

static void every_minority_node_must_get_requests_in_every_partition(void **state)
{
    (void)state;
    assert_changed_run(RAFTKV REGISTER "timeline: [{at: 1s, split: n1 / n2 / n3}]\n" STOPS,
                       never_send, (struct selection){"n2", ALL, 1, 6}, CHECK_UNKNOWN,
                       "no operation was sent to n2");
    assert_run(RAFTKV "workload: {kind: register, clients: 2}\n"
                      "timeline: [{at: 1s, split: n1 / n2 / n3}]\n" STOPS,
               CHECK_UNKNOWN, "n3 was on the minority side, but it has no client");
    assert_changed_run(RAFTKV REGISTER "timeline: [{at: 500ms, isolate: n1}, {at: 2s, heal: all},"
                                       " {at: 2800ms, isolate: n1}]\n" STOPS,
                       never_send, (struct selection){"n1", ALL, 2.8, 6}, CHECK_UNKNOWN,
                       "no operation was sent to n1");
}

#define MOVING_ISOLATION(first)                                                                    \
    RAFTKV REGISTER "timeline: [{at: 1s, isolate: n1, " first "},"                                 \
                    " {at: 3500ms, isolate: n2, for: 1500ms, until: 1 write}]\n"                   \
                    "expect: [linearizable]\n"

static void a_short_wait_for_writes_needs_no_request_if_another_node_got_one(void **state)
{
    (void)state;
    const char *brief = MOVING_ISOLATION("for: 300ms, until: 1 write");
    const struct selection first = {"n1", READS, 0, 99};
    assert_changed_run(brief, never_send, first, CHECK_PASS, "were sent to the minority");
    assert_changed_run(MOVING_ISOLATION("for: 300ms"), never_send, first, CHECK_UNKNOWN,
                       "was sent to n1 while");
    assert_changed_run(MOVING_ISOLATION("for: 2200ms, until: 1 write"), never_send, first,
                       CHECK_UNKNOWN, "was sent to n1 while");

    struct played played;
    play(brief, 1, &played);
    never_send(&played, first);
    never_send(&played, (struct selection){"n2", READS, 0, 99});
    assert_verdict(&played, CHECK_UNKNOWN, "while it was on the minority side");
    forget(&played);
}

static void a_short_wait_for_writes_needs_no_request_beside_a_crash(void **state)
{
    (void)state;
#define BEFORE_CRASH(isolation)                                                                    \
    RAFTKV REGISTER "timeline: [{at: 1s, isolate: n1, " isolation "},"                             \
                    " {at: 3s, kill: n2, for: 500ms}]\nexpect: [linearizable]\n"
    const struct selection first = {"n1", READS, 0, 99};
    assert_changed_run(BEFORE_CRASH("for: 300ms, until: 1 write"), never_send, first, CHECK_PASS,
                       "were answered");
    assert_changed_run(BEFORE_CRASH("for: 300ms"), never_send, first, CHECK_UNKNOWN,
                       "was sent to n1 while");
}

static void a_cluster_that_had_not_served_yet_proves_nothing(void **state)
{
    (void)state;
    const struct selection warm_up = {NULL, ALL, 0, 4};
    assert_changed_run(RAFTKV REGISTER SPLIT STOPS, refuse, warm_up, CHECK_UNKNOWN,
                       "n1 answered nothing before it lost the majority");
    assert_changed_run(RAFTKV REGISTER SPLIT RECOVERS, refuse, warm_up, CHECK_UNKNOWN,
                       "no operation was answered before the last heal");
    assert_changed_run(RAFTKV REGISTER SPLIT
                       "expect: [availability of minority during faults at most 10%]\n",
                       refuse, warm_up, CHECK_UNKNOWN, "n1 answered nothing before");
    assert_run(RAFTKV REGISTER "timeline: [{at: 0s, isolate: n1}]\nexpect: [linearizable]\n",
               CHECK_UNKNOWN, "no operation was answered before the fault");
    assert_run(RAFTKV REGISTER "timeline: [{at: 0s, delay: {link: 'n1<->n2', by: 5ms}}]\n"
                               "expect: [linearizable]\n",
               CHECK_PASS, "0 operations were answered before the fault");
    assert_run(RAFTKV REGISTER "timeline: [{at: 0s, loss: {link: 'all->all', by: 100%}, for: 2s}]\n"
                               "expect: [linearizable]\n",
               CHECK_UNKNOWN, "no operation was answered before the fault");
}

/* ---- safety ---------------------------------------------------------------------------------- */

static void a_write_must_be_acknowledged_before_it_can_be_lost(void **state)
{
    (void)state;
    const char *text =
        RAFTKV "workload: {kind: set, clients: 3, rate: 100, mix: {add: 1, read: 1}}\n"
               "timeline: [{at: 1s, power-off: all, for: 500ms}]\n"
               "expect: [no acknowledged write lost]\n";
    assert_run(text, CHECK_PASS, "");
    assert_changed_run(text, time_out, (struct selection){NULL, WRITES, 0, 2}, CHECK_UNKNOWN,
                       "no write was acknowledged until the last fault had ended");
}

static void linearizable_needs_answers_that_could_have_been_wrong(void **state)
{
    (void)state;
    const char *text = RAFTKV REGISTER SPLIT "expect: [linearizable]\n";
    assert_run(text, CHECK_PASS, " writes were sent to the minority");
    assert_changed_run(text, never_send, (struct selection){"n1", READS, 1, 4}, CHECK_UNKNOWN,
                       "no read was sent to n1");
    assert_run(RAFTKV REGISTER "timeline: [{at: 1s, kill: n1}, {at: 1s, kill: n2}, "
                               "{at: 1s, kill: n3}]\nexpect: [linearizable]\n",
               CHECK_UNKNOWN, "nothing that could show the effect of the fault was answered");
    assert_run(RAFTKV REGISTER "expect: [linearizable]\n", CHECK_PASS, "the run had no fault");
}

static void a_recovery_during_the_audit_shows_survival_but_not_consistency(void **state)
{
    (void)state;
    const struct selection from_fault_on = {NULL, ALL, 0.9, 1000};
    assert_changed_run(RAFTKV REGISTER SPLIT "expect: [no node crashes, serves again]\n", time_out,
                       from_fault_on, CHECK_PASS, "");
    assert_changed_run(RAFTKV REGISTER SPLIT "expect: [linearizable, serves again]\n", time_out,
                       from_fault_on, CHECK_UNKNOWN, "");
}

static void convergence_must_be_read_where_the_partition_was(void **state)
{
    (void)state;
    const char *text = APKV "workload: {kind: counter, clients: 3}\n" SPLIT
                            "expect: [counter adds up within 1s after faults]\n";
    assert_run(text, CHECK_PASS, "the former minority answered");
    assert_changed_run(text, refuse, (struct selection){"n1", READS, 4, 6}, CHECK_UNKNOWN,
                       "n1, which had been cut off, answered no read");
}

/* ---- shares, recovery and terms -------------------------------------------------------------- */

static void an_availability_percentage_needs_enough_operations(void **state)
{
    (void)state;
    assert_run(RAFTKV REGISTER "timeline: [{at: 20ms, isolate: n1}]\n"
                               "expect: [availability before faults at least 90%]\n",
               CHECK_UNKNOWN, "a percentage needs at least 10");
    assert_run(RAFTKV REGISTER "timeline: [{at: 1s, pause: follower, for: 2s}]\n"
                               "expect: [availability of majority during faults at least 90%]\n",
               CHECK_PASS, "sent to 2 nodes");
    assert_run(RAFTKV REGISTER "timeline: [{at: 1s, delay: n1 rest 1ms, for: 2s}]\n"
                               "expect: [availability of majority during faults at least 90%]\n",
               CHECK_UNKNOWN, "exist only during a partition, or while nodes are down");
    assert_run(APKV "workload: {kind: register, clients: 2}\ntimeline: [{at: 1s, isolate: n3}]\n"
                    "expect: [availability during faults at least 90%]\n",
               CHECK_UNKNOWN, "n3 was on the minority side, but it has no client");
}

static void recovery_means_that_writes_are_acknowledged(void **state)
{
    (void)state;
    const char *text = RAFTKV REGISTER SPLIT RECOVERS;
    assert_run(text, CHECK_PASS, "were answered after the heal, including ");
    assert_changed_run(text, refuse, (struct selection){NULL, WRITES, 1, 6}, CHECK_FAIL,
                       "acknowledged no write in the 2.00 s after the last heal");
    assert_changed_run(text, refuse, (struct selection){"n2", WRITES, 1, 6}, CHECK_FAIL,
                       "n2 acknowledged no write");
    /* If no write ever succeeded, the client or the configuration is the likelier cause. */
    assert_changed_run(text, refuse, (struct selection){NULL, WRITES, 0, 6}, CHECK_UNKNOWN,
                       "there was no service to lose");
    assert_changed_run(text, refuse, (struct selection){NULL, ALL, 0, 6}, CHECK_UNKNOWN,
                       "there was no service to lose");
    /* A simulated startup is part of the test. */
    assert_changed_run(RAFTKV "  simulate_startup: true\n" REGISTER SPLIT RECOVERS, refuse,
                       (struct selection){NULL, ALL, 0, 6}, CHECK_FAIL, "after the last heal");
    /* Writes may be too rare to reach every node, but one of them must be acknowledged. */
    assert_changed_run(text, never_send, (struct selection){"n2", WRITES, 4, 6}, CHECK_PASS, "3");
    assert_changed_run(text, never_send, (struct selection){NULL, WRITES, 4, 6}, CHECK_UNKNOWN,
                       "no write was acknowledged after the last heal");
    /* A replica that never accepted writes does not have to accept them after the heal. */
    assert_changed_run(text, refuse, (struct selection){"n2", WRITES, 0, 6}, CHECK_PASS, "all 3");
    assert_run(RAFTKV "workload: {kind: register, clients: 3, mix: {read: 1}}\n" SPLIT RECOVERS,
               CHECK_PASS, "answered after the heal");
}

/* Makes the first selected write hang forever, so that the later ones are never sent. */
static void hang(struct played *played, struct selection selection)
{
    struct history_operation *operation = played->result.history.operations;
    while (!is_selected(played, operation, selection))
        operation++;
    operation->outcome = HISTORY_UNKNOWN;
    operation->return_ns = HISTORY_NEVER;
    operation->settled_ns = played->result.end_ns;
    selection.from_s = (double)(operation->invoke_ns + 1 - played->result.start_ns) / 1e9;
    never_send(played, selection);
}

static void reads_do_not_hide_a_write_that_still_hangs(void **state)
{
    (void)state;
    assert_changed_run(RAFTKV REGISTER SPLIT RECOVERS, hang, (struct selection){"n1", WRITES, 2, 6},
                       CHECK_UNKNOWN, "no write was sent to n1 after the heal");
}

static void one_refusal_does_not_make_a_node_a_replica(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV "workload: {kind: register, clients: 3, rate: 15, mix: {read: 1, write: 1}}\n" SPLIT
             RECOVERS,
         1, &played);
    size_t early = 0;
    for (size_t i = 0; i < played.result.history.count; i++) {
        struct history_operation *operation = &played.result.history.operations[i];
        if (is_selected(&played, operation, (struct selection){"n2", WRITES, 0, 1}) && early++ > 0)
            operation->function = HISTORY_READ;
    }
    assert_compare(early, >, 0);
    refuse(&played, (struct selection){"n2", WRITES, 0, 6});
    assert_verdict(&played, CHECK_FAIL, "n2 acknowledged no write");
    forget(&played);
}

static void a_standby_is_not_blamed_if_the_workload_only_writes(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV "workload: {kind: register, clients: 3, mix: {write: 1}}\n" SPLIT RECOVERS, 1,
         &played);
    refuse(&played, (struct selection){"n2", WRITES, 1, 60});
    assert_verdict(&played, CHECK_FAIL, "n2 acknowledged no write");
    refuse(&played, (struct selection){"n2", WRITES, 0, 60});
    assert_verdict(&played, CHECK_PASS, "as before the faults");
    /* Two nodes accepted writes before the faults, so one is not enough. */
    refuse(&played, (struct selection){"n1", WRITES, 2, 60});
    assert_verdict(&played, CHECK_FAIL, "no other node took over");
    time_out(&played, (struct selection){"n1", WRITES, 2, 60});
    assert_verdict(&played, CHECK_FAIL, "n1 acknowledged no write");
    refuse(&played, (struct selection){NULL, WRITES, 2, 60});
    assert_verdict(&played, CHECK_FAIL, "acknowledged no write");
    forget(&played);
}

static void a_node_without_a_baseline_owes_what_its_role_served(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER SPLIT RECOVERS, 1, &played);
    played.experiment.cluster.system = EXPERIMENT_CLIENT;
    refuse(&played, (struct selection){"n3", WRITES, 1, 60});
    assert_verdict(&played, CHECK_FAIL, "n3 acknowledged no write");
    never_send(&played, (struct selection){"n3", ALL, 0, 1});
    assert_verdict(&played, CHECK_FAIL, "n3 acknowledged no write");
    forget(&played);
}

static void the_cluster_is_not_blamed_for_a_client_restart(void **state)
{
    (void)state;
    assert_changed_run(RAFTKV REGISTER SPLIT RECOVERS, never_send,
                       (struct selection){"n1", ALL, 4, 5.7}, CHECK_UNKNOWN,
                       "too few were sent to blame it");
}

static void a_bound_on_terms_can_cover_the_whole_run(void **state)
{
    (void)state;
    assert_run(RAFTKV REGISTER SPLIT_LEADER "expect: [terms rise by at most 5]\n", CHECK_PASS,
               "from 1 to 2, by 1 (5 allowed); 3 nodes reported terms");
    assert_run(RAFTKV REGISTER SPLIT_LEADER "expect: [terms rise by at most 0]\n", CHECK_FAIL,
               "from 1 to 2");
    assert_run(RAFTKV REGISTER SPLIT_LEADER "expect: [terms rise by at most 0 before faults]\n",
               CHECK_PASS, "from 1 to 1");
}

/* ---- sides and failover ---------------------------------------------------------------------- */

#define CLIENTS(options)                                                                           \
    "workload: {kind: register, clients: 6, rate: 120, timeout: 200ms, " options "}\n"
#define EXPECT(sentence) "expect: [" sentence "]\n"

static void clients_on_the_majority_side_lose_an_isolated_node(void **state)
{
    (void)state;
    assert_run(RAFTKV CLIENTS("side: majority")
                   SPLIT EXPECT("availability during faults at least 75%"),
               CHECK_FAIL, "were answered");
    assert_run(RAFTKV CLIENTS("side: majority") SPLIT EXPECT("recovers within 2s"), CHECK_PASS,
               "served again");
    assert_run(RAFTKV CLIENTS("side: majority")
                   SPLIT EXPECT("availability of n1 during faults at most 50%"),
               CHECK_UNKNOWN, "could not reach");
    assert_run(RAFTKV CLIENTS("side: majority") SPLIT STOPS, CHECK_UNKNOWN, "could not reach");
    assert_run(RAFTKV CLIENTS("side: majority")
                   SPLIT EXPECT("availability of minority at most 50%"),
               CHECK_UNKNOWN, "could not reach");
    assert_run(RAFTKV CLIENTS("side: majority") SPLIT EXPECT("linearizable"), CHECK_PASS,
               "nodes that were cut off were not tested");
}

static void clients_fail_over_but_watchdogs_keep_their_nodes(void **state)
{
    (void)state;
    assert_run(RAFTKV CLIENTS("failover: true, side: majority")
                   SPLIT EXPECT("availability during faults at least 75%"),
               CHECK_PASS, "were answered");
    assert_run(RAFTKV CLIENTS("failover: true") SPLIT STOPS, CHECK_PASS, "none succeeded");
    assert_run(RAFTKV CLIENTS("failover: true") SPLIT EXPECT("recovers within 2s"), CHECK_PASS,
               "live nodes served again");
    assert_run(RAFTKV CLIENTS("failover: true") SPLIT EXPECT("availability of n1 at least 10%"),
               CHECK_UNKNOWN, "clients leave a node");
}

/* ---- watchdogs and readers ------------------------------------------------------------------- */

static void play_with_stale_reads(const char *text, struct played *played)
{
    char bug[] = "--bug", local[] = "local-reads", stubborn[] = "no-check-quorum";
    play_with(text, 1, (char *[]){bug, local, bug, stubborn}, 4, played);
    assert_int_equal(played->code, 0);
}

/* The old leader lets writes hang, so its one client hardly ever reads. */
static void watchdogs_find_stale_reads_while_all_clients_hang(void **state)
{
    (void)state;
    struct played played;
    play_with_stale_reads(RAFTKV
                          "workload: {kind: register, clients: 3, timeout: 10s}\n" SPLIT_LEADER
                          "expect: [linearizable]\n",
                          &played);
    assert_verdict(&played, CHECK_FAIL, "no valid order exists for");
    size_t answered = 0;
    for (size_t i = 0; i < played.result.history.count; i++) {
        const struct history_operation *operation = &played.result.history.operations[i];
        answered += operation->client >= 3 && operation->outcome == HISTORY_OK &&
                    operation->function == HISTORY_READ;
    }
    assert_compare(answered, >=, 20);
    forget(&played);
}

/* Otherwise nobody would see a node that answers from stale data only after some seconds. */
static void one_watchdog_waits_as_long_as_the_clients(void **state)
{
    (void)state;
    static const char *const kinds[] = {"register", "set, mix: {add: 1, read: 1}", "kv", "bank",
                                        "list-append"};
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        struct text text = {0};
        struct played played;
        size_t patient = 0;
        text_append(&text,
                    RAFTKV "workload: {kind: %s, clients: 3, rate: 30, timeout: 10s}\n"
                           "timeline: [{at: 1s, pause: n1}, {at: 4500ms, resume: n1}]\n" RECOVERS,
                    kinds[k]);
        play(text_get(&text), 1, &played);
        for (size_t i = 0; i < played.result.history.count; i++) {
            const struct history_operation *operation = &played.result.history.operations[i];
            if (operation->client < 6)
                continue;
            assert_true(history_only_reads(&played.result.history, operation));
            patient += operation->settled_ns - operation->invoke_ns > 2 * NS_PER_S;
        }
        assert_compare(patient, >=, 1);
        forget(&played);
        text_free(&text);
    }
}

static void readers_do_not_keep_the_watchdog_idle(void **state)
{
    (void)state;
    struct played played;
    size_t watchdogs = 0;
    play_with_stale_reads(RAFTKV
                          "workload: {kind: register, clients: 3, readers: 3, timeout: 10s}\n"
                          "timeline: [{at: 1s, isolate: leader}]\nexpect: [linearizable]\n",
                          &played);
    for (size_t i = 0; i < played.result.history.count; i++)
        watchdogs += played.result.history.operations[i].client >= 6;
    assert_compare(watchdogs, >, 0);
    forget(&played);
}

static void reads_cannot_be_stale_if_nobody_writes(void **state)
{
    (void)state;
    struct played played;
    play_with_stale_reads(RAFTKV REGISTER "timeline: [{at: 1s, split: n1 / n2 / n3}]\n"
                                          "expect: [linearizable]\n",
                          &played);
    assert_verdict(&played, CHECK_UNKNOWN, "so none could be stale");
    forget(&played);
}

static void readers_only_read_and_watchdogs_are_idle_in_a_healthy_cluster(void **state)
{
    (void)state;
    static const char *const kinds[] = {
        "register, mix: {write: 1}", "set", "kv", "bank", "list-append", "long-fork"};
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        struct text text = {0};
        struct played played;
        size_t operations[5] = {0}, writes[5] = {0};
        text_append(&text,
                    RAFTKV "workload: {kind: %s, clients: 3, readers: 2, rate: 30}\n" RECOVERS,
                    kinds[k]);
        play(text_get(&text), 1, &played);
        for (size_t i = 0; i < played.result.history.count; i++) {
            const struct history_operation *operation = &played.result.history.operations[i];
            assert_compare(operation->client, <, 5);
            operations[operation->client]++;
            writes[operation->client] += !history_only_reads(&played.result.history, operation);
        }
        assert_compare(writes[0] + writes[1] + writes[2], >, 0);
        assert_int_equal(writes[3] + writes[4], 0);
        assert_compare(operations[4], >, 30);
        forget(&played);
        text_free(&text);
    }
}

static void readers_need_a_workload_that_can_read(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"kind: unique-ids", "kind unique-ids has no operation that only reads"},
        {"kind: register", "readers need the client's 'read'"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text text = {0};
        struct experiment experiment;
        struct error error = {0};
        text_append(
            &text,
            "name: t\nduration: 1s\ncluster: {nodes: 1, ports: {client: 1}, system: client,\n"
            "  command: [db], client: {generate: id, write: 'put {value}'}}\n"
            "workload: {%s, clients: 1, readers: 1}\n" RECOVERS,
            cases[i][0]);
        assert_compare(experiment_parse(text_get(&text), text.length, "t", &experiment, &error), <,
                       0);
        if (!strstr(error.message, cases[i][1]))
            fail_msg("%s", error.message);
        text_free(&text);
    }
}

/* ---- the timeline ---------------------------------------------------------------------------- */

static void a_late_step_postpones_the_rest_of_the_timeline(void **state)
{
    (void)state;
    struct played played;
    char option[] = "--election-timeout", value[] = "1500ms";
    play_with(RAFTKV REGISTER "timeline: [{at: 1s, kill: leader}, {at: 1s, restart: leader},\n"
                              "  {at: 1100ms, isolate: leader}, {at: 2100ms, heal: all}]\n" STOPS,
              1, (char *[]){option, value}, 2, &played);
    const struct nemesis_record *isolate = &played.result.records[2], *heal = isolate + 1;
    assert_int_equal(played.code, 0);
    assert_compare(isolate->postponed_ns, >, NS_PER_S);
    assert_int_equal(heal->began_ns - isolate->done_ns, NS_PER_S);
    assert_compare(played.result.end_ns - heal->done_ns, >=, 3900 * NS_PER_MS);
    forget(&played);
}

static void a_clear_after_a_heal_waits_for_traffic(void **state)
{
    (void)state;
    static const char *const links[] = {"n1<->n2", "n1->n3"};
    for (size_t k = 0; k < 2; k++) { /* The second link stays cut, so the wait runs out. */
        struct text text = {0};
        struct played played;
        text_append(&text,
                    RAFTKV REGISTER "timeline: [{at: 1s, cut: 'n1<->n3'}, {at: 1s, isolate: n1, "
                                    "name: a},\n  {at: 2s, delay: {link: '%s', by: 5ms}},\n"
                                    "  {at: 4s, heal: a}, {at: 4s, clear: all}]\n" STOPS,
                    links[k]);
        play(text_get(&text), 1, &played);
        const struct nemesis_record *delay = &played.result.records[2], *clear = delay + 2;
        assert_int_equal(delay->proof, k == 0 ? NEMESIS_PROVED : NEMESIS_UNPROVED);
        assert_int_equal(clear->postponed_ns == 5 * NS_PER_S, k == 1);
        forget(&played);
        text_free(&text);
    }
}

#define REPLACED(clients)                                                                          \
    "name: replaced\nduration: 3s\ncluster:\n  nodes: 2\n"                                         \
    "  command: raftkv --id {name} --bind {address} --peers {peers} --data {dir}\n"                \
    "  ports: {client: 6379, peer: 16379}\n  peers: '{name}={address}:{port.peer}'\n"              \
    "  leader: 'role:leader'\n  membership:\n    spares: 1\n    join: --join\n"                    \
    "    add: RAFT ADD {name} {address}:{port.peer}\n    remove: RAFT REMOVE {name}\n"             \
    "workload: {kind: register, keys: 1, rate: 100, clients: " clients "}\n"                       \
    "timeline: [{at: 1s, add: n2}, {at: 2s, remove: n1}]\nexpect: [linearizable]\n"

static void the_members_at_the_end_of_the_run_must_be_read(void **state)
{
    (void)state;
    assert_run(REPLACED("1"), CHECK_UNKNOWN, "give the new members clients");
    assert_run(REPLACED("2"), CHECK_PASS, "answered before the fault");
}

static void a_coverage_gap_is_tolerated_only_with_random_faults_on_a_working_system(void **state)
{
    (void)state;
#define BRIEF "timeline: [{at: 1s, isolate: n1, for: 200ms}]\n" STOPS
    static const struct {
        const char *text;
        enum check_service service;
        enum check_cause cause;
    } cases[] = {
        {RAFTKV REGISTER BRIEF, CHECK_SERVICE_RESUMED, CAUSE_EXPERIMENT},
        {RAFTKV REGISTER BRIEF "replay: true\n", CHECK_SERVICE_RESUMED, CAUSE_DRAWN_FAULTS},
        {RAFTKV REGISTER BRIEF "replay: true\n", CHECK_SERVICE_LOST, CAUSE_NO_SERVICE},
        {RAFTKV REGISTER BRIEF "replay: true\n", CHECK_SERVICE_NEVER, CAUSE_NO_SERVICE},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct played played;
        play(cases[i].text, 1, &played);
        assert_int_equal(played.result.audit.service, CHECK_SERVICE_RESUMED);
        played.result.audit.service = cases[i].service;
        assert_int_equal(assert_verdict(&played, CHECK_UNKNOWN, "not tested"), cases[i].cause);
        forget(&played);
    }
}

/* ---- losses that a later write could hide ---------------------------------------------------- */

#define BLACKOUT "timeline: [{at: 1s, power-off: all, for: 200ms}]\nexpect: [linearizable]\n"

static void assert_total_loss_is_found(const char *text)
{
    char option[] = "--bug", bug[] = "ack-before-fsync";
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct played played;
        play_with(text, seed, (char *[]){option, bug}, 2, &played);
        assert_verdict(&played, CHECK_FAIL, "");
        forget(&played);
    }
    assert_run(text, CHECK_PASS, "");
}

static void a_total_loss_always_fails(void **state)
{
    (void)state;
    assert_total_loss_is_found(
        RAFTKV BLACKOUT
        "workload: {kind: register, clients: 3, keys: 1, rate: 30, mix: {read: 1, write: 9}}\n");
}

static void a_write_that_is_sent_again_does_not_hide_a_loss(void **state)
{
    (void)state;
    assert_total_loss_is_found(RAFTKV BLACKOUT
                               "workload: {kind: register, clients: 3, keys: 1, rate: 600, mix: "
                               "{read: 1, write: 9}, retry: every 50ms, resend: with sessions}\n");
}

static void reads_of_overwritten_keys_do_not_cover_a_restart(void **state)
{
    (void)state;
    assert_changed_run(RAFTKV REGISTER BLACKOUT, never_send, (struct selection){NULL, READS, 1, 4},
                       CHECK_UNKNOWN, "no read could have shown a loss");
}

static void writes_through_other_nodes_do_not_hide_a_rolling_restart(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct played played;
        play(RAFTKV
             "workload: {kind: register, clients: 9, keys: 1, rate: 3000}\n"
             "timeline: [{at: 1s, restart: n1}, {at: 2s, restart: n2}, {at: 3s, restart: n3}]\n"
             "expect: [linearizable]\n",
             seed, &played);
        assert_verdict(&played, CHECK_PASS, "operations");
        forget(&played);
    }
}

static void corrupt_audit_responses_do_not_show_that_the_cluster_serves(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER SPLIT "expect: [serves again]\n", 1, &played);
    assert_verdict(&played, CHECK_PASS, "served requests");
    played.result.audit.found_garbage = true;
    assert_int_equal(assert_verdict(&played, CHECK_UNKNOWN, "not tested"), CAUSE_NO_SERVICE);
    played.result.audit.service = CHECK_SERVICE_LOST;
    assert_verdict(&played, CHECK_FAIL, "sets the time limit");
    forget(&played);
}

static void a_read_of_the_minority_counts_during_a_random_delay(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER "replay: true\nexpect: [linearizable]\n"
                         "timeline: [{at: 1s, delay: {link: 'n2<->n3', by: 5ms}, for: 2800ms},\n"
                         "  {at: 1s, isolate: n1, for: 3s}]\n",
         1, &played);
    never_send(&played, (struct selection){"n1", READS, 3.7, 4.1});
    assert_verdict(&played, CHECK_PASS, "operations");
    never_send(&played, (struct selection){"n1", READS, 0.9, 4.1});
    assert_verdict(&played, CHECK_UNKNOWN, "no read was sent to n1");
    forget(&played);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_of_the_minority_counts_during_a_random_delay),
        cmocka_unit_test(no_expectation_passes_in_a_partition_without_operations),
        cmocka_unit_test(the_minority_must_get_reads_and_writes_after_the_deadline),
        cmocka_unit_test(every_minority_node_must_get_requests_in_every_partition),
        cmocka_unit_test(a_short_wait_for_writes_needs_no_request_if_another_node_got_one),
        cmocka_unit_test(a_short_wait_for_writes_needs_no_request_beside_a_crash),
        cmocka_unit_test(a_cluster_that_had_not_served_yet_proves_nothing),
        cmocka_unit_test(a_write_must_be_acknowledged_before_it_can_be_lost),
        cmocka_unit_test(linearizable_needs_answers_that_could_have_been_wrong),
        cmocka_unit_test(a_recovery_during_the_audit_shows_survival_but_not_consistency),
        cmocka_unit_test(convergence_must_be_read_where_the_partition_was),
        cmocka_unit_test(the_members_at_the_end_of_the_run_must_be_read),
        cmocka_unit_test(an_availability_percentage_needs_enough_operations),
        cmocka_unit_test(recovery_means_that_writes_are_acknowledged),
        cmocka_unit_test(the_cluster_is_not_blamed_for_a_client_restart),
        cmocka_unit_test(reads_do_not_hide_a_write_that_still_hangs),
        cmocka_unit_test(a_node_without_a_baseline_owes_what_its_role_served),
        cmocka_unit_test(a_standby_is_not_blamed_if_the_workload_only_writes),
        cmocka_unit_test(one_refusal_does_not_make_a_node_a_replica),
        cmocka_unit_test(clients_on_the_majority_side_lose_an_isolated_node),
        cmocka_unit_test(clients_fail_over_but_watchdogs_keep_their_nodes),
        cmocka_unit_test(readers_do_not_keep_the_watchdog_idle),
        cmocka_unit_test(a_bound_on_terms_can_cover_the_whole_run),
        cmocka_unit_test(watchdogs_find_stale_reads_while_all_clients_hang),
        cmocka_unit_test(one_watchdog_waits_as_long_as_the_clients),
        cmocka_unit_test(reads_cannot_be_stale_if_nobody_writes),
        cmocka_unit_test(readers_only_read_and_watchdogs_are_idle_in_a_healthy_cluster),
        cmocka_unit_test(readers_need_a_workload_that_can_read),
        cmocka_unit_test(a_late_step_postpones_the_rest_of_the_timeline),
        cmocka_unit_test(a_clear_after_a_heal_waits_for_traffic),
        cmocka_unit_test(a_coverage_gap_is_tolerated_only_with_random_faults_on_a_working_system),
        cmocka_unit_test(a_total_loss_always_fails),
        cmocka_unit_test(a_write_that_is_sent_again_does_not_hide_a_loss),
        cmocka_unit_test(reads_of_overwritten_keys_do_not_cover_a_restart),
        cmocka_unit_test(writes_through_other_nodes_do_not_hide_a_rolling_restart),
        cmocka_unit_test(corrupt_audit_responses_do_not_show_that_the_cluster_serves),
    };
    return cmocka_run_group_tests_name("coverage", tests, NULL, NULL);
}
