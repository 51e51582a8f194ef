/* The coverage conditions of each expectation. An expectation without a row does not compile. */
#include "chaos/check/coverage/coverage.h"

#include <assert.h>

#include "chaos/check/coverage/conditions.h"

enum { CONDITIONS_MAX = 4 };

struct row {
    coverage_condition *conditions[CONDITIONS_MAX]; /* all must hold; at least one */
    /* For a run that meets the conditions and that the checker itself calls "not tested". NULL if
     * the checker gives its own advice. */
    const char *advice;
};

#define MORE_LOAD "raise the workload's 'rate' or the 'duration', and check its 'mix'"
#define LONGER_FAULT "make the fault last longer than the deadline"
#define MORE_TIME                                                                                  \
    "make the faults and the run last longer than the bound, or raise the workload's 'rate'"

static const struct row linearizable = {{coverage_fault_was_exercised, coverage_minority_was_read,
                                         coverage_reads_could_be_stale,
                                         coverage_loss_could_be_seen},
                                        MORE_LOAD};
static const struct row write_order = {{coverage_fault_was_exercised}, MORE_LOAD};
static const struct row transactions = {{coverage_fault_was_exercised, coverage_minority_was_read,
                                         coverage_reads_could_be_stale,
                                         coverage_loss_could_be_seen},
                                        MORE_LOAD};
static const struct row behind = {{coverage_fault_was_exercised, coverage_minority_was_read,
                                   coverage_reads_could_be_stale, coverage_loss_could_be_seen},
                                  MORE_TIME};
static const struct row balances = {{coverage_fault_was_exercised, coverage_minority_was_read},
                                    MORE_LOAD};
static const struct row offsets = {{coverage_fault_was_exercised, coverage_minority_was_read},
                                   MORE_LOAD};
static const struct row adds_up = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_convergence_was_read},
    MORE_LOAD};
static const struct row counter_settles = {{coverage_fault_was_exercised}, NULL};
static const struct row balances_settle = {{coverage_fault_was_exercised}, NULL};
static const struct row restored = {{coverage_fault_was_exercised}, NULL};
static const struct row seen = {
    {coverage_fault_was_exercised, coverage_minority_was_read, coverage_convergence_was_read},
    MORE_TIME};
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
static const struct row exclusion = {{coverage_fault_was_exercised, coverage_minority_was_written,
                                      coverage_lock_changed_owner, coverage_lock_was_contended},
                                     "check the client's 'acquire' and its 'mismatch' pattern"};
static const struct row tokens = {
    {coverage_fault_was_exercised, coverage_minority_was_written, coverage_lock_changed_owner},
    NULL};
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
static const struct row serves_again = {{coverage_service_met_faults}, NULL};
static const struct row traffic = {{coverage_links_were_watched}, NULL};
static const struct row no_crash = {{coverage_fault_was_exercised}, NULL};
static const struct row come_back = {{coverage_node_was_restarted}, NULL};
static const struct row one_leader = {{coverage_election_was_held, coverage_terms_were_reported},
                                      NULL};
static const struct row single_leader = {
    {coverage_roles_were_observed, coverage_overlap_could_grow}, NULL};
static const struct row checks = {{coverage_check_followed_fault}, NULL};
static const struct row logs = {{coverage_logs_have_lines, coverage_fault_was_exercised}, NULL};
static const struct row invariants = {
    {coverage_write_was_acknowledged, coverage_fault_was_exercised}, NULL};
static const struct row command = {{coverage_command_met_faults}, NULL};
static const struct row fresh_reads = {{coverage_fault_was_exercised, coverage_minority_was_read},
                                       MORE_LOAD};
static const struct row appear_once = {{coverage_fault_was_exercised}, MORE_LOAD};
static const struct row deletes_last = {{coverage_fault_was_exercised}, MORE_LOAD};
static const struct row complete_leader = {{coverage_fault_was_exercised},
                                           "add a partition with 'until: read back'"};
static const struct row agreement = {{coverage_fault_was_exercised},
                                     "all faults must end, and several nodes must serve reads"};
static const struct row majority_serves = {
    {coverage_fault_was_exercised},
    "isolate or kill a minority until the others serve, or for 30s"};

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

bool coverage_missing(struct coverage *coverage, enum check_cause cause, const char *format, ...)
{
    if (cause <= coverage->cause)
        return false;
    coverage->cause = cause;
    text_clear(&coverage->missing);
    va_list args;
    va_start(args, format);
    text_append_va(&coverage->missing, format, args);
    va_end(args);
    return false;
}

/* The replays of the first format knew only the condition about losses. */
bool coverage_is_enough(struct coverage *coverage, enum check_condition condition, size_t held,
                        size_t occasions)
{
    const struct experiment_expectation *expectation = coverage->checker.expectation;
    if (fault_policy_of(expectation)->needs_every_fault || !occasions)
        return held == occasions;
    *(held ? &coverage->conditions.met : &coverage->conditions.missed) |= UINT64_C(1) << condition;
    return held > 0;
}

/* Returns whether the expectation needs a window (progress.h) that random faults may not have left.
 * Advice about changing the timeline would not help then. */
static bool lacks_window(const struct experiment_expectation *expectation,
                         const struct check_run *run)
{
    return fault_policy_of(expectation)->faults_overlap &&
           expectation->phase != EXPERIMENT_PHASE_BEFORE &&
           run->workload->clients >=
               run->timeline->node_count - node_set_count(run->timeline->clientless) &&
           expectation_type_of(expectation->kind)->needs_window == EXPECTATION_YES;
}

/* Returns why the clients' options make this verdict meaningless, or NULL. An unreachable node
 * looks like one that has stopped, and a node causes no more failures once its clients have failed
 * over. */
static const char *find_blind_spot(const struct experiment_expectation *expectation,
                                   const struct check_run *run, enum check_verdict verdict)
{
    const struct experiment_workload *workload = run->workload;
    bool of_minority = expectation->side == EXPERIMENT_SIDE_MINORITY;
    bool of_part = of_minority || expectation->side == EXPERIMENT_SIDE_NODE;
    bool demands_silence = expectation_type_of(expectation->kind)->demand == DEMAND_SILENCE;
    bool wants_silence = expectation->at_most || demands_silence;
    bool shown = verdict == CHECK_FAIL && wants_silence; /* An answer is always the node's own. */
    bool about_silence = of_minority || demands_silence || (of_part && expectation->at_most);
    node_set unreachable = 0;
    for (size_t i = 0; about_silence && !shown && i < run->timeline->count; i++)
        unreachable |= run->timeline->periods[i].unreachable;
    if (unreachable &&
        (workload->side == EXPERIMENT_WITH_MAJORITY || of_minority || demands_silence))
        return "the clients could not reach the nodes that were cut off; write 'side: all' in the "
               "workload, and 'rest' instead of '*' in a loss";
    if (workload->fails_over && of_part && !expectation->at_most && verdict == CHECK_PASS)
        return "clients leave a node when it fails, so its share says little; remove 'failover', "
               "or use probes";
    bool is_about_staleness = expectation_type_of(expectation->kind)->subject == SUBJECT_FRESHNESS;
    if (workload->is_insert_only && is_about_staleness && verdict != CHECK_FAIL)
        return "the store rejects overwrites, so no read could be stale; use a write that replaces "
               "a value, or remove this expectation";
    return NULL;
}

/* A node may exit after a disk fault or without a majority. If that leaves no majority running,
 * then the faults are the reason why the cluster does not serve. */
static bool allowed_exits_left_no_majority(const struct check_timeline *timeline)
{
    if (timeline->count == 0)
        return false;
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    node_set remains = 0;
    bool has_exits = false;
    for (size_t node = 0; node < timeline->node_count; node++) {
        node_set_put(&remains, node,
                     last->exit[node] != CHECK_EXIT_DISK &&
                         last->exit[node] != CHECK_EXIT_SHUTDOWN);
        has_exits |= !node_set_has(remains, node);
    }
    return has_exits && check_side_of_group(remains, last->membership, timeline->node_count) !=
                            CHECK_SIDE_MAJORITY;
}

static bool was_serving_at_end(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    if (timeline->command && !checker->expectation->of_probes)
        return timeline->command->succeeded;
    if (checker->workload->is_absent && timeline->count)
        return !timeline->periods[timeline->count - 1].restarting;
    return timeline->audit && timeline->audit->service == CHECK_SERVICE_RESUMED;
}

/* Decides whether the system, the random faults or the experiment left an expectation untested. A
 * system that has stopped serving must not be mistaken for an unlucky choice of faults. */
static enum check_cause confirm_cause(const struct checker *checker, enum check_cause cause)
{
    if (cause != CAUSE_DRAWN_FAULTS && cause != CAUSE_NO_SERVICE)
        return cause;
    if (!allowed_exits_left_no_majority(checker->timeline) &&
        (cause == CAUSE_NO_SERVICE || !was_serving_at_end(checker)))
        return CAUSE_NO_SERVICE;
    return fault_policy_of(checker->expectation)->seed_draws_faults ? CAUSE_DRAWN_FAULTS
                                                                    : CAUSE_EXPERIMENT;
}

/* Evaluates the conditions until one is not met. Under random faults it evaluates all of them, so
 * that one that was missed by chance cannot hide a more serious cause. */
static void check_conditions(const struct row *row, struct coverage *coverage)
{
    assert(row->conditions[0]);
    for (size_t i = 0; i < CONDITIONS_MAX && row->conditions[i]; i++)
        if (!row->conditions[i](coverage) &&
            !fault_policy_of(coverage->checker.expectation)->seed_draws_faults)
            return;
}

bool check_is_covered(const struct experiment_expectation *expectation, const struct check_run *run)
{
    struct coverage coverage = {.checker = checker_begin(expectation, run->history, run->timeline),
                                .workload = run->workload};
    coverage.checker.workload = run->workload;
    check_conditions(rows[expectation->kind], &coverage);
    text_free(&coverage.evidence);
    text_free(&coverage.missing);
    return coverage.cause == CAUSE_NONE;
}

void check_coverage(const struct experiment_expectation *expectation, const struct check_run *run,
                    struct check_result *result)
{
    const struct row *row = rows[expectation->kind];
    const char *blind_spot = find_blind_spot(expectation, run, result->verdict);
    if (blind_spot) {
        check_result_set(result, CAUSE_EXPERIMENT, "not tested: %s", blind_spot);
        return;
    }
    struct coverage coverage = {.checker = checker_begin(expectation, run->history, run->timeline),
                                .workload = run->workload};
    coverage.checker.workload = run->workload;
    bool needs_advice = row->advice && check_cause_is_untested(result->cause);
    /* A cluster that never served cannot be blamed for not serving again, because its client may be
     * at fault. A simulated startup, however, is part of the test, and uses Sever's own clients. */
    bool tests_startup = expectation->simulates_startup && run->timeline->invariants;
    if (result->verdict == CHECK_FAIL &&
        expectation_type_of(expectation->kind)->demand == DEMAND_RECOVERY && !tests_startup)
        result->doubts_client = !coverage_service_had_begun(&coverage);
    else if (result->verdict == CHECK_PASS || needs_advice)
        check_conditions(row, &coverage);

    if (coverage.cause && (!needs_advice || coverage.cause >= result->cause))
        check_result_set(result, coverage.cause, "not tested: %s", text_get(&coverage.missing));
    else if (needs_advice)
        check_result_append(result, "; %s", row->advice);
    else
        check_result_append(result, "%s", text_get(&coverage.evidence));
    enum check_cause cause = confirm_cause(&coverage.checker, result->cause);
    if (cause == CAUSE_DRAWN_FAULTS && lacks_window(expectation, run))
        check_result_set(result, cause,
                         "not tested: the random faults did not bring about this situation, or did "
                         "not leave it alone for long enough; search more seeds, raise the "
                         "'interval', or list fewer 'faults'");
    if (cause == CAUSE_NO_SERVICE && cause != result->cause &&
        fault_policy_of(expectation)->seed_draws_faults)
        check_result_append(result, "; the system was not serving when the run ended");
    const struct check_crash *crash =
        checker_find_lasting_crash(run->timeline, node_set_all(run->timeline->node_count));
    if (crash && check_cause_is_untested(cause) &&
        expectation_type_of(expectation->kind)->demand == DEMAND_RECOVERY)
        check_result_set(result, cause, "not tested: %s crashed and stayed down",
                         run->timeline->nodes[crash->node]);
    check_result_set_cause(result, cause);
    result->conditions = coverage.conditions;
    text_free(&coverage.evidence);
    text_free(&coverage.missing);
}
