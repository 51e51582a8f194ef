/* The coverage conditions of each expectation. An expectation without a row does not compile. */
#include "chaos/check/coverage.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "chaos/check/conditions.h"

enum { CONDITIONS_MAX = 3 };

struct row {
    coverage_condition *conditions[CONDITIONS_MAX]; /* all must hold; at least one */
    /* For a run that meets the conditions and that the checker itself calls "not tested". NULL if
     * the checker gives its own advice. */
    const char *advice;
};

#define MORE_LOAD "raise the workload's 'rate' or the 'duration', and check its 'mix'"
#define LONGER_FAULT "make the fault last longer than the deadline"

static const struct row linearizable = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_reads_could_be_stale},
    MORE_LOAD};
static const struct row transactions = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_reads_could_be_stale},
    MORE_LOAD};
static const struct row behind = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_reads_could_be_stale},
    MORE_LOAD};
static const struct row balances = {{coverage_fault_was_exercised, coverage_minority_was_read},
                                    MORE_LOAD};
static const struct row offsets = {{coverage_fault_was_exercised, coverage_minority_was_read},
                                   MORE_LOAD};
static const struct row adds_up = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_convergence_was_read},
    MORE_LOAD};
static const struct row seen = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_convergence_was_read},
    MORE_LOAD};
static const struct row lost = {
    {coverage_fault_was_exercised, coverage_minority_was_written, coverage_write_was_at_risk},
    "the run needs a fault, acknowledged writes and a final read"};
static const struct row once = {{coverage_fault_was_exercised, coverage_minority_was_written},
                                "the run needs messages that are dequeued, and a final read"};
static const struct row order = {{coverage_fault_was_exercised, coverage_minority_was_written},
                                 "the run needs reads in its 'mix', and a final read"};
static const struct row unique = {{coverage_fault_was_exercised, coverage_minority_was_written},
                                  MORE_LOAD};
static const struct row echoes = {{coverage_fault_was_exercised, coverage_minority_was_written},
                                  MORE_LOAD};
static const struct row minority_stops = {{coverage_minority_was_asked_late},
                                          "shorten the workload's 'timeout', or " LONGER_FAULT};
static const struct row shuts_down = {{coverage_minority_had_served}, NULL};
static const struct row recovers = {{coverage_service_was_resumed}, NULL};
static const struct row availability = {
    {coverage_share_has_a_sample, coverage_minority_is_in_the_share}, MORE_LOAD};
static const struct row latency = {{coverage_share_has_a_sample, coverage_minority_is_in_the_share},
                                   MORE_LOAD};
static const struct row writes_wait = {{coverage_write_was_held},
                                       "make the workload's 'timeout' longer than the partition"};
static const struct row steps_down = {{coverage_leader_was_lost},
                                      "isolate the leader, and " LONGER_FAULT};
static const struct row new_leader = {{coverage_leader_was_lost},
                                      "leave a majority, and " LONGER_FAULT};
static const struct row terms = {{coverage_terms_were_reported},
                                 "add a fault, and leave time before and after it"};
static const struct row no_crash = {{coverage_fault_was_exercised}, NULL};
static const struct row come_back = {{coverage_node_was_restarted}, NULL};
static const struct row one_leader = {{coverage_election_was_held, coverage_terms_were_reported},
                                      NULL};
static const struct row logs = {{coverage_logs_have_lines, coverage_fault_was_exercised}, NULL};
static const struct row invariants = {
    {coverage_write_was_acknowledged, coverage_fault_was_exercised}, NULL};
static const struct row command = {{coverage_command_met_faults}, NULL};

#define ROW(NAME, name) [EXPECT_##NAME] = &name
static const struct row *const rows[EXPERIMENT_EXPECTATIONS] = {EXPERIMENT_EXPECTATION_LIST(ROW)};

bool coverage_met(struct coverage *coverage, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_append(&coverage->evidence, "; ");
    text_append_va(&coverage->evidence, format, args);
    va_end(args);
    return true;
}

bool coverage_missing(struct coverage *coverage, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_append_va(&coverage->missing, format, args);
    va_end(args);
    return false;
}

/* The advice for a timeline does not help if random faults have left no window (owed.h). */
static bool lacks_window(const struct experiment_expectation *expectation,
                         const struct check_run *run)
{
    const struct row *row = rows[expectation->kind];
    return expectation->random_faults && expectation->phase != EXPERIMENT_PHASE_BEFORE &&
           run->workload->clients >= run->timeline->node_count &&
           (row == &minority_stops || row == &steps_down || row == &new_leader ||
            row == &availability || row == &latency);
}

/* Returns why the options of the clients take the meaning from this verdict, or NULL. A node that
 * can't be reached looks like one that has stopped, and a node that clients have left fails no more
 * of their operations. */
static const char *find_blind_spot(const struct experiment_expectation *expectation,
                                   const struct check_run *run, enum check_verdict verdict)
{
    const struct experiment_workload *workload = run->workload;
    bool of_minority = expectation->side == EXPERIMENT_SIDE_MINORITY;
    bool of_part = of_minority || expectation->side == EXPERIMENT_SIDE_NODE;
    bool wants_silence = expectation->at_most || expectation->kind == EXPECT_MINORITY_STOPS ||
                         expectation->kind == EXPECT_WRITES_WAIT;
    bool shown = verdict == CHECK_FAIL && wants_silence; /* An answer is always the node's own. */
    bool about_silence = of_minority || expectation->kind == EXPECT_MINORITY_STOPS ||
                         expectation->kind == EXPECT_WRITES_WAIT;
    for (size_t i = 0; of_part && expectation->at_most && i < run->timeline->count; i++)
        about_silence |= run->timeline->periods[i].partitioned;
    if (workload->side == EXPERIMENT_WITH_MAJORITY && about_silence && !shown)
        return "the clients were on the majority side and could not reach the nodes that were cut "
               "off; write 'side: all' in the workload";
    if (workload->fails_over && of_part && !expectation->at_most && verdict == CHECK_PASS)
        return "clients leave a node when it fails, so its share says little; remove 'failover', "
               "or use probes";
    return NULL;
}

enum check_verdict check_coverage(const struct experiment_expectation *expectation,
                                  const struct check_run *run, enum check_verdict verdict,
                                  char *summary, size_t size)
{
    static const char untested[] = "not tested";
    const struct row *row = rows[expectation->kind];
    assert(row->conditions[0]);
    const char *blind_spot = find_blind_spot(expectation, run, verdict);
    if (blind_spot) {
        snprintf(summary, size, "%s: %s", untested, blind_spot);
        return CHECK_UNKNOWN;
    }
    bool needs_advice = verdict == CHECK_UNKNOWN && row->advice &&
                        strncmp(summary, untested, strlen(untested)) == 0;
    /* A cluster that never served cannot be blamed for not serving again, because its client may be
     * at fault. A simulated startup, however, is part of the test, and uses Sever's own clients. */
    bool tests_startup = expectation->simulates_startup && run->timeline->invariants;
    bool may_be_unjust = verdict == CHECK_FAIL && row == &recovers && !tests_startup;
    if (verdict != CHECK_PASS && !needs_advice && !may_be_unjust)
        return verdict;

    struct coverage coverage = {.checker = checker_begin(expectation, run->history, run->timeline),
                                .workload = run->workload};
    bool covered = !may_be_unjust || coverage_service_had_begun(&coverage);
    if (may_be_unjust && covered)
        return verdict;
    for (size_t i = 0; covered && i < CONDITIONS_MAX && row->conditions[i]; i++)
        covered = row->conditions[i](&coverage);
    size_t length = strlen(summary);
    if ((!covered || needs_advice) && lacks_window(expectation, run))
        snprintf(summary, size,
                 "%s: the random faults did not bring about this situation, or did not leave it "
                 "alone for long enough; search more seeds, raise the 'interval', or list fewer "
                 "'faults'",
                 untested);
    else if (!covered)
        snprintf(summary, size, "%s: %s", untested, text_get(&coverage.missing));
    else if (needs_advice)
        snprintf(summary + length, size - length, "; %s", row->advice);
    else
        snprintf(summary + length, size - length, "%s", text_get(&coverage.evidence));
    text_free(&coverage.evidence);
    text_free(&coverage.missing);
    return covered ? verdict : CHECK_UNKNOWN;
}
