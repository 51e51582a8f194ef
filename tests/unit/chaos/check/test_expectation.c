/* Tests the sides of partitions and the liveness expectations. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/check.h"
#include "proxy/base/monotonic.h"
#include "tests/unit/chaos/check/lib_expectation.h"
#include "tests/unit/chaos/check/lib_history.h"

enum { NODES = 3 };
static const char names[NODES][RULESET_NAME_MAX] = {"n1", "n2", "n3"};

static void sides(const char *cuts, const char *live, const char *expected)
{
    bool cut[25] = {0};
    node_set alive = 0;
    uint8_t side[5];
    size_t count = strlen(live);
    for (const char *p = cuts; *p; p += 2) /* "12": cut from 1 to 2 */
        cut[(size_t)(p[0] - '1') * count + (size_t)(p[1] - '1')] = true;
    for (size_t i = 0; i < count; i++)
        node_set_put(&alive, i, live[i] == '+');
    check_sides(cut, alive, (uint8_t[RULESET_NODES_MAX]){0}, count, side);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(side[i], expected[i] == 'M'   ? CHECK_SIDE_MAJORITY
                                  : expected[i] == 'm' ? CHECK_SIDE_MINORITY
                                                       : CHECK_SIDE_NONE);
}

static void sides_follow_from_cut_links(void **state)
{
    (void)state;
    sides("", "+++", "MMM");
    sides("12211331", "+++", "mMM");
    sides("1213", "+++", "mMM");         /* A one-way cut separates nodes. */
    sides("1221", "+++", "MMM");         /* They are connected through node 3. */
    sides("", "++-", "MM ");             /* 2 of 3 */
    sides("", "+--", "m  ");             /* Dead nodes count toward the cluster size. */
    sides("122113312332", "+++", "mmm"); /* Every link is cut. */
    sides("1331143115512332244225524334355345541221", "+++++", "mmmmm");
    sides("13311441155123322442255235533553", "+++++", "mmMMM");
    sides("13312332", "++++", "MMMM");         /* Node 3 is connected through node 4. */
    sides("1331144123322442", "++++", "mmmm"); /* Half of the nodes are not a majority. */
    sides("", "+", "M");
}

/* The run lasts 18 s, and n1 is isolated from 5 s to 12 s. */
static void split_timeline(struct check_period *periods, struct check_timeline *timeline)
{
    memset(periods, 0, 3 * sizeof(*periods));
    const uint64_t times[] = {0, 5, 12, 18};
    for (size_t i = 0; i < 3; i++) {
        periods[i].begin_ns = times[i] * NS_PER_S;
        periods[i].end_ns = times[i + 1] * NS_PER_S;
        for (size_t n = 0; n < NODES; n++)
            periods[i].alive |= node_set_of(n);
    }
    periods[1].faulty = periods[1].partitioned = true;
    periods[1].minority = node_set_of(0);
    periods[1].side[0] = CHECK_SIDE_MINORITY;
    periods[1].side[1] = periods[1].side[2] = CHECK_SIDE_MAJORITY;
    *timeline = (struct check_timeline){
        .periods = periods, .count = 3, .nodes = names, .node_count = NODES};
}

/* Adds one operation on a node. Nodes are numbered from 1, and times are in milliseconds. */
static void at(struct history *history, uint32_t node, enum history_outcome outcome,
               uint64_t invoke_ms, uint64_t return_ms)
{
    add(history, node, outcome == HISTORY_MISMATCH ? HISTORY_CAS : HISTORY_READ, outcome, 0, 1,
        invoke_ms * NS_PER_MS, return_ms * NS_PER_MS);
}

static void expect(const struct experiment_expectation *expectation, const struct history *history,
                   const struct check_timeline *timeline, enum check_verdict verdict,
                   const char *summary)
{
    struct check_result result;
    check_expectation(expectation, history, timeline, &result);
    assert_string_equal(result.summary, summary);
    assert_int_equal(result.verdict, verdict);
    assert_true(verdict == CHECK_FAIL || result.evidence_count == 0);
    for (size_t i = 0; i < result.evidence_count; i++)
        assert_compare(result.evidence[i], <, history->count);
}

/* The container runtime takes from 0 s to 5 s to kill a node that n1 needs for a majority. */
static void a_slow_container_stop_makes_the_deadline_uncertain(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation stops = {.kind = EXPECT_MINORITY_STOPS,
                                           .within_ns = 2 * NS_PER_S};
    split_timeline(periods, &timeline);
    periods[0].changing = true;
    at(&history, 1, HISTORY_OK, 1000, 1010);
    at(&history, 1, HISTORY_FAIL, 8000, 8010);
    expect(&stops, &history, &timeline, CHECK_PASS,
           "minority stopped 1.00 s after the split (2 s allowed)");
    at(&history, 1, HISTORY_OK, 6000, 6010);
    expect(&stops, &history, &timeline, CHECK_UNKNOWN,
           "not decided: the container runtime took 5.00 s to stop a node, so the deadline of 2 s "
           "may or may not have been met");
    history_free(&history);
}

static void the_minority_must_stop_serving_by_the_deadline(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation stops = {.kind = EXPECT_MINORITY_STOPS,
                                           .within_ns = 2 * NS_PER_S};
    split_timeline(periods, &timeline);
    expect(&stops, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on a side without a majority later than 2 s after the "
           "split");
    at(&history, 1, HISTORY_FAIL, 8000, 8010);
    at(&history, 1, HISTORY_OK, 4000, 4010);
    at(&history, 2, HISTORY_OK, 9000, 9010); /* The majority may serve. */
    expect(&stops, &history, &timeline, CHECK_PASS,
           "the minority stopped serving immediately (2 s allowed)");
    at(&history, 1, HISTORY_OK, 5610, 5620);
    expect(&stops, &history, &timeline, CHECK_PASS,
           "minority stopped 0.61 s after the split (2 s allowed)");
    at(&history, 1, HISTORY_OK, 11900, 12010); /* answered after the heal */
    at(&history, 1, HISTORY_OK, 7000, 7010);   /* begun at the last allowed moment */
    at(&history, 1, HISTORY_OK, 12000, 12010); /* begun after the heal */
    expect(&stops, &history, &timeline, CHECK_PASS,
           "minority stopped 2.00 s after the split (2 s allowed)");
    at(&history, 1, HISTORY_MISMATCH, 8500, 8510);
    struct check_result result;
    check_expectation(&stops, &history, &timeline, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_int_equal(result.evidence_count, 1);
    assert_int_equal(result.evidence[0], history.count - 1);
    assert_string_equal(result.summary, "1 operation succeeded without a majority more than 2 s "
                                        "into the partition; the last was on n1, 3.50 s into it");
    periods[1].minority = 0;
    expect(&stops, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no node was ever on a side without a majority");
    history_free(&history);
}

static void a_second_fault_does_not_restart_the_deadline(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation stops = {.kind = EXPECT_MINORITY_STOPS,
                                           .within_ns = 2 * NS_PER_S};
    split_timeline(periods, &timeline);
    periods[2].minority = node_set_of(0);
    at(&history, 1, HISTORY_OK, 12100, 12200);
    expect(&stops, &history, &timeline, CHECK_FAIL,
           "1 operation succeeded without a majority more than 2 s into the partition; the last "
           "was on n1, 7.10 s into it");
    history_free(&history);
}

/* A pause in the minority does not restart the deadline, unless the partition heals meanwhile. */
static void a_pause_does_not_restart_the_deadline(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation stops = {.kind = EXPECT_MINORITY_STOPS,
                                           .within_ns = 10 * NS_PER_S};
    split_timeline(periods, &timeline);
    periods[0].partitioned = periods[2].partitioned = true;
    periods[0].minority = periods[2].minority = node_set_of(0);
    periods[1].side[0] = CHECK_SIDE_NONE; /* paused from 5 s to 12 s */
    periods[1].alive &= ~node_set_of(0);
    at(&history, 1, HISTORY_OK, 12100, 12200);
    expect(&stops, &history, &timeline, CHECK_FAIL,
           "1 operation succeeded without a majority more than 10 s into the partition; the last "
           "was on n1, 12.10 s into it");
    periods[1].minority = 0; /* it healed, and was split anew */
    expect(&stops, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on a side without a majority later than 10 s after "
           "the split");
    history_free(&history);
}

/* Recovery is timed from the restart, not from the node's first response. */
static void recovery_time_includes_the_restart(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation heals = {.kind = EXPECT_RECOVERS, .within_ns = NS_PER_S};
    split_timeline(periods, &timeline);
    periods[1].only_restarting = true;
    periods[1].restarting |= node_set_of(0); /* from 5 s to 12 s */
    periods[0].faulty = true;
    periods[1].alive &= ~node_set_of(0);
    periods[1].partitioned = false;
    for (uint32_t node = 1; node <= 3; node++)
        at(&history, node, HISTORY_OK, node == 1 ? 5900 : 5100, node == 1 ? 12200 : 5200);
    struct check_result result;
    check_expectation(&heals, &history, &timeline, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_non_null(strstr(result.summary, "7.20 s after the last heal"));
    timeline.count = 2; /* The run ends before the restarted node responds. */
    history.operations[0].outcome = HISTORY_UNKNOWN;
    check_expectation(&heals, &history, &timeline, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_non_null(strstr(result.summary, "n1 served nothing"));
    history_free(&history);
}

static void an_outage_counts_even_if_only_reads_meet_it(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation heals = {.kind = EXPECT_RECOVERS, .within_ns = 3 * NS_PER_S};
    split_timeline(periods, &timeline);
    for (uint32_t node = 1; node <= 3; node++) {
        at(&history, node, HISTORY_OK, 12100, 12200);
        history.operations[history.count - 1].function = HISTORY_WRITE;
    }
    at(&history, 1, HISTORY_FAIL, 13000, 17000);
    at(&history, 1, HISTORY_OK, 17100, 17200);
    expect(&heals, &history, &timeline, CHECK_FAIL,
           "n1 served again, but then stopped for 5.00 s, beginning 0.20 s after the last heal "
           "(3 s allowed)");
    history_free(&history);
}

static void a_single_response_is_not_a_recovery(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation heals = {.kind = EXPECT_RECOVERS, .within_ns = 3 * NS_PER_S};
    split_timeline(periods, &timeline);
    for (uint32_t node = 1; node <= 3; node++)
        at(&history, node, HISTORY_OK, 12100, 12200);
    at(&history, 1, HISTORY_FAIL, 13000, 13100);
    expect(
        &heals, &history, &timeline, CHECK_UNKNOWN,
        "not tested: no operation succeeded on n1 for 5.80 s, but too few were sent to blame it; "
        "give every node a client, raise the workload's 'rate' or shorten its 'timeout'");
    at(&history, 1, HISTORY_FAIL, 17000, 17100);
    expect(
        &heals, &history, &timeline, CHECK_FAIL,
        "n1 served again, but then stopped for 5.80 s, beginning 0.20 s after the last heal (3 s "
        "allowed)");
    history.count--;
    at(&history, 1, HISTORY_OK, 14000, 14100); /* The gap between successes is 1.9 s. */
    expect(&heals, &history, &timeline, CHECK_PASS,
           "all 3 live nodes served again within 0.20 s, n3 last (3 s allowed)");
    history_free(&history);
}

static void every_live_node_must_recover_by_the_deadline(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation heals = {.kind = EXPECT_RECOVERS, .within_ns = 5 * NS_PER_S};
    split_timeline(periods, &timeline);
    at(&history, 1, HISTORY_OK, 11000, 12100); /* begun before the heal: doesn't count */
    at(&history, 2, HISTORY_OK, 12000, 12010);
    at(&history, 3, HISTORY_OK, 12200, 12300);
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation was sent to n1 after the heal; give every node a client, "
           "raise the workload's 'rate' or shorten its 'timeout'");
    at(&history, 1, HISTORY_FAIL, 12500, 12600); /* Its client then sends nothing more. */
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: n1 had not recovered when its last operation was sent, before the 5 s ran "
           "out; make the 'duration' longer, or send more often");
    at(&history, 1, HISTORY_FAIL, 17500, 17600);
    expect(&heals, &history, &timeline, CHECK_FAIL,
           "n1 served nothing in the 6.00 s after the last heal");
    history.count--;
    periods[2].end_ns = 16 * NS_PER_S;
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: n1 had not recovered when its last operation was sent, before the 5 s ran "
           "out; make the 'duration' longer, or send more often");
    const struct check_audit outage = {.service_is_expected = true, .service = CHECK_SERVICE_LOST};
    timeline.audit = &outage;
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: n1 had not recovered when its last operation was sent, before the 5 s ran "
           "out; the audit then found a lasting outage, so see the result of 'serves again'");
    timeline.audit = NULL;
    periods[2].end_ns = 18 * NS_PER_S;
    at(&history, 1, HISTORY_OK, 13000, 13500);
    expect(&heals, &history, &timeline, CHECK_PASS,
           "all 3 live nodes served again within 1.50 s, n1 last (5 s allowed)");
    heals.within_ns = NS_PER_S;
    expect(&heals, &history, &timeline, CHECK_FAIL,
           "n1 served again 1.50 s after the last heal (1 s allowed)");
    periods[2].alive &= ~node_set_of(0);
    expect(&heals, &history, &timeline, CHECK_PASS,
           "all 2 live nodes served again within 0.30 s, n3 last (1 s allowed)");
    periods[2].faulty = true;
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: faults were active until the end of the run; end them with 'heal', "
           "'clear', 'resume' or 'restart'");
    periods[1].faulty = periods[2].faulty = false;
    expect(&heals, &history, &timeline, CHECK_UNKNOWN,
           "not tested: the run had no fault; add one to the timeline, such as 'kill' with 'for'");
    history_free(&history);
}

static void availability_is_counted_by_side_and_phase(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation share = {.kind = EXPECT_AVAILABILITY, .share_ppb = 800000000};
    split_timeline(periods, &timeline);
    expect(&share, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    at(&history, 1, HISTORY_OK, 1000, 1010);
    at(&history, 1, HISTORY_FAIL, 6000, 6010);
    at(&history, 2, HISTORY_MISMATCH, 6000, 6010);
    at(&history, 3, HISTORY_OK, 11999, 12500); /* It counts in the period in which it began. */
    at(&history, 3, HISTORY_UNKNOWN, 12000, 13000);
    expect(&share, &history, &timeline, CHECK_FAIL,
           "3 of 5 operations were answered: 60.00 % (at least 80 % expected)");
    share.share_ppb = 600000000;
    expect(&share, &history, &timeline, CHECK_PASS,
           "3 of 5 operations were answered: 60.00 % (at least 60 % expected)");
    share.phase = EXPERIMENT_PHASE_DURING;
    expect(&share, &history, &timeline, CHECK_PASS,
           "2 of 3 operations were answered: 66.67 % (at least 60 % expected)");
    share.side = EXPERIMENT_SIDE_MAJORITY;
    expect(&share, &history, &timeline, CHECK_PASS,
           "2 of 2 operations were answered: 100.00 % (at least 60 % expected)");
    share.side = EXPERIMENT_SIDE_MINORITY;
    expect(&share, &history, &timeline, CHECK_FAIL,
           "0 of 1 operations were answered: 0.00 % (at least 60 % expected)");
    share.at_most = true;
    share.share_ppb = 0;
    expect(&share, &history, &timeline, CHECK_PASS,
           "0 of 1 operations were answered: 0.00 % (at most 0 % expected)");
    at(&history, 1, HISTORY_OK, 11000, 12500); /* answered after the heal */
    expect(&share, &history, &timeline, CHECK_PASS,
           "0 of 2 operations were answered: 0.00 % (at most 0 % expected); the longest time "
           "without an answer was 5.00 s");
    at(&history, 1, HISTORY_OK, 11000, 11900);
    expect(&share, &history, &timeline, CHECK_FAIL,
           "1 of 3 operations were answered: 33.33 % (at most 0 % expected); the longest time "
           "without an answer was 5.00 s");
    share.at_most = false;
    expect(&share, &history, &timeline, CHECK_PASS,
           "2 of 3 operations were answered: 66.67 % (at least 0 % expected)");
    share.at_most = true;
    share.side = EXPERIMENT_SIDE_NODE;
    snprintf(share.node, sizeof(share.node), "n1");
    share.phase = EXPERIMENT_PHASE_BEFORE;
    expect(&share, &history, &timeline, CHECK_FAIL,
           "1 of 1 operations were answered: 100.00 % (at most 0 % expected)");
    share.phase = EXPERIMENT_PHASE_AFTER;
    expect(&share, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    snprintf(share.node, sizeof(share.node), "n3");
    expect(&share, &history, &timeline, CHECK_PASS,
           "0 of 1 operations were answered: 0.00 % (at most 0 % expected)");
    periods[1].faulty = false;
    expect(&share, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    history_free(&history);
}

static void availability_can_count_only_reads_or_writes(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation share = {
        .kind = EXPECT_AVAILABILITY, .at_most = true, .part = EXPERIMENT_PART_READS};
    split_timeline(periods, &timeline);
    at(&history, 1, HISTORY_OK, 6000, 6010);
    history.operations[0].function = HISTORY_CAS;
    expect(&share, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    at(&history, 1, HISTORY_FAIL, 6100, 6110);
    history.operations[1].function = HISTORY_READ;
    expect(&share, &history, &timeline, CHECK_PASS,
           "0 of 1 reads were answered: 0.00 % (at most 0 % expected)");
    share.part = EXPERIMENT_PART_WRITES;
    expect(&share, &history, &timeline, CHECK_FAIL,
           "1 of 1 writes were answered: 100.00 % (at most 0 % expected)");
    history_free(&history);
}

/* A client that hangs begins few operations; those it could not begin were not served either. */
static void missed_operations_count_as_unavailable(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct experiment_expectation share = {.kind = EXPECT_AVAILABILITY, .share_ppb = 800000000};
    split_timeline(periods, &timeline);
    for (uint64_t i = 0; i < 4; i++)
        at(&history, 2, HISTORY_OK, 6000 + 100 * i, 6010 + 100 * i);
    at(&history, 1, HISTORY_FAIL, 6000, 11000);
    expect(&share, &history, &timeline, CHECK_PASS,
           "4 of 5 operations were answered: 80.00 % (at least 80 % expected)");
    for (uint64_t i = 0; i < 3; i++) {
        struct history_missed missed = {.due_ns = (7000 + 1000 * i) * NS_PER_MS, .node = "n1"};
        history_add_missed(&history, &missed);
    }
    expect(&share, &history, &timeline, CHECK_FAIL,
           "4 of 8 operations (3 of them never started because their client was still waiting) "
           "were answered: 50.00 % (at least 80 % expected)");
    share.side = EXPERIMENT_SIDE_MAJORITY; /* The missed operations belong to the minority. */
    expect(&share, &history, &timeline, CHECK_PASS,
           "4 of 4 operations were answered: 100.00 % (at least 80 % expected)");
    share.side = EXPERIMENT_SIDE_ALL;
    share.phase = EXPERIMENT_PHASE_AFTER; /* They were due during the split. */
    expect(&share, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    history.missed[0].due_ns = 12000 * NS_PER_MS;
    history.missed[1].due_ns = 18001 * NS_PER_MS; /* after the end of the run */
    expect(&share, &history, &timeline, CHECK_FAIL,
           "0 of 1 operations (1 of them never started because their client was still waiting) "
           "were answered: 0.00 % (at least 80 % expected)");
    history_free(&history);
}

/* An unanswered operation counts as infinitely slow. */
static void latency_is_checked_at_the_requested_percentile(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    split_timeline(periods, &timeline);
    for (uint64_t i = 0; i < 99; i++)
        at(&history, 2, HISTORY_OK, 100 * i, 100 * i + 1 + i % 10);
    at(&history, 1, HISTORY_FAIL, 9950, 9960);
    history_sort(&history);
    struct experiment_expectation fast = {.kind = EXPECT_LATENCY,
                                          .part = EXPERIMENT_PART_READS,
                                          .within_ns = 10 * NS_PER_MS,
                                          .share_ppb = 990000000};
    expect(&fast, &history, &timeline, CHECK_PASS,
           "99.00 % of 100 reads were answered in 10 ms; 99 % took up to 10 ms");
    fast.within_ns = 5 * NS_PER_MS;
    expect(&fast, &history, &timeline, CHECK_FAIL,
           "50.00 % of 100 reads were answered in 5 ms; 99 % took up to 10 ms");
    fast.share_ppb = 1000000000;
    expect(&fast, &history, &timeline, CHECK_FAIL,
           "50.00 % of 100 reads were answered in 5 ms; 49 were slower, and 1 got no answer");
    fast.within_ns = 2 * NS_PER_S;
    expect(&fast, &history, &timeline, CHECK_FAIL,
           "99.00 % of 100 reads were answered in 2000 ms; 0 were slower, and 1 got no answer");
    fast.phase = EXPERIMENT_PHASE_AFTER;
    expect(&fast, &history, &timeline, CHECK_UNKNOWN,
           "not tested: no operation started on that side and in that phase");
    history_free(&history);
}

static void examples_are_spread_over_the_outage(void **state)
{
    (void)state;
    struct check_period periods[3];
    struct check_timeline timeline;
    struct history history = {0};
    struct check_result result;
    struct experiment_expectation heals = {.kind = EXPECT_RECOVERS, .within_ns = 3 * NS_PER_S};
    split_timeline(periods, &timeline);
    at(&history, 1, HISTORY_FAIL, 12000, 12001); /* it is still starting */
    at(&history, 1, HISTORY_OK, 12100, 12200);
    for (uint64_t ms = 13000; ms < 17500; ms += 100)
        at(&history, 1, HISTORY_UNKNOWN, ms, ms + 50);
    check_expectation(&heals, &history, &timeline, &result);
    const size_t shown[] = {2, 10, 18, 26, 34, 42};
    assert_int_equal(result.evidence_count, 6);
    assert_memory_equal(result.evidence, shown, sizeof(shown));
    history_free(&history);
}

static void recovery_is_not_tested_without_a_fault(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_timeline timeline = {0};
    struct experiment_expectation expectation = {.kind = EXPECT_RECOVERS};
    expect(&expectation, &history, &timeline, CHECK_UNKNOWN,
           "not tested: the run had no fault; add one to the timeline, such as 'kill' with 'for'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recovery_is_not_tested_without_a_fault),
        cmocka_unit_test(sides_follow_from_cut_links),
        cmocka_unit_test(a_slow_container_stop_makes_the_deadline_uncertain),
        cmocka_unit_test(the_minority_must_stop_serving_by_the_deadline),
        cmocka_unit_test(a_second_fault_does_not_restart_the_deadline),
        cmocka_unit_test(a_pause_does_not_restart_the_deadline),
        cmocka_unit_test(recovery_time_includes_the_restart),
        cmocka_unit_test(an_outage_counts_even_if_only_reads_meet_it),
        cmocka_unit_test(a_single_response_is_not_a_recovery),
        cmocka_unit_test(every_live_node_must_recover_by_the_deadline),
        cmocka_unit_test(missed_operations_count_as_unavailable),
        cmocka_unit_test(availability_is_counted_by_side_and_phase),
        cmocka_unit_test(latency_is_checked_at_the_requested_percentile),
        cmocka_unit_test(availability_can_count_only_reads_or_writes),
        cmocka_unit_test(examples_are_spread_over_the_outage),
    };
    return cmocka_run_group_tests_name("expectation", tests, NULL, NULL);
}
