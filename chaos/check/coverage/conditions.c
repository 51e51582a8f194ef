/* The coverage conditions about the run as a whole. */
#include "chaos/check/coverage/conditions.h"

#include <stdio.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/check/liveness/share.h"
#include "chaos/experiment/type.h"
#include "chaos/history/txn.h"
#include "proxy/base/random.h"

enum { SAMPLE_MIN = 10 };
#define SAMPLE_WAIT_NS NS_PER_S

#define START_LATER                                                                                \
    "start the first fault later, or make 'ready' wait until the cluster serves requests"

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

/* ---- faults ---------------------------------------------------------------------------------- */

struct fault {
    uint64_t begin_ns, end_ns;
    bool node_down;
};

static bool has_node_down(const struct check_timeline *timeline, const struct check_period *period)
{
    for (size_t node = 0; node < timeline->node_count; node++)
        if (!node_set_has(period->alive & ~period->incomplete, node) &&
            period->membership[node] != CHECK_NO_MEMBER)
            return true;
    return false;
}

/* A partition or a stopped node is an outage. Latency, packet loss and clock skew are not: they may
 * be the background of a whole run, so responses during them are enough. */
static bool is_fault(const struct check_timeline *timeline, size_t index, bool outage)
{
    const struct check_period *period = &timeline->periods[index];
    return period->faulty && (!outage || period->partitioned || has_node_down(timeline, period));
}

/* Finds the next stretch of faulty periods from *at on, and moves *at past it. */
static bool next_fault(const struct check_timeline *timeline, bool outage, size_t *at,
                       struct fault *fault)
{
    while (*at < timeline->count && !is_fault(timeline, *at, outage))
        (*at)++;
    if (*at == timeline->count)
        return false;
    *fault = (struct fault){.begin_ns = timeline->periods[*at].begin_ns};
    for (; *at < timeline->count && is_fault(timeline, *at, outage); (*at)++) {
        fault->end_ns = timeline->periods[*at].end_ns;
        fault->node_down |= has_node_down(timeline, &timeline->periods[*at]);
    }
    return true;
}

struct answers {
    size_t before, during, after; /* answered operations, by the time of their answer */
    size_t pending;               /* operations that were in flight during the fault */
    size_t observing;             /* answers that could have shown its effect */
};

/* A transaction that also writes shows the data if it begins with a read. */
static bool reads_something(const struct history *history,
                            const struct history_operation *operation)
{
    const struct txn_history *txns = history->txns;
    return history_only_reads(history, operation) ||
           (txns && txns->operations[txns->txns[operation->value].operation].length != TXN_WRITES);
}

/* A cluster may recover only after the load. The audit's responses then show its survival. */
static bool has_served_audit(const struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    return audit && audit->service_is_expected && audit->service == CHECK_SERVICE_RESUMED &&
           expectation_type_of(checker->expectation->kind)->input == INPUT_PROCESSES;
}

static struct answers count_answers(const struct coverage *coverage, const struct fault *fault)
{
    const struct history *history = coverage->checker.history;
    bool has_reads = experiment_workload_has_reads(coverage->workload);
    struct answers answers = {.observing =
                                  history->final.read + has_served_audit(&coverage->checker)};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        answers.pending +=
            operation->invoke_ns < fault->end_ns && operation->settled_ns >= fault->begin_ns;
        if (!history_is_answered(operation))
            continue;
        if (operation->return_ns < fault->begin_ns)
            answers.before++;
        else if (operation->return_ns < fault->end_ns)
            answers.during++;
        else
            answers.after++;
        answers.observing += operation->invoke_ns >= fault->begin_ns &&
                             (!has_reads || reads_something(coverage->checker.history, operation));
    }
    return answers;
}

/* Each probe is sent once before the history begins, which may be all that an early fault leaves
 * time for. That says nothing about data. */
static bool has_answered_probe_earlier(const struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    node_set nodes = 0;
    for (size_t i = 0; audit && i < EXPERIMENT_PROBES_MAX; i++)
        nodes |= audit->baseline.probes[i];
    return nodes && expectation_type_of(checker->expectation->kind)->input == INPUT_PROCESSES;
}

static const char *find_gap(const struct checker *checker, const struct answers *answers,
                            const struct fault *fault, bool outage)
{
    if (answers->before == 0 && (outage || answers->during == 0) &&
        !has_answered_probe_earlier(checker))
        return "no operation was answered before the fault; " START_LATER;
    if (answers->pending == 0 && !fault->node_down)
        return "no operation was sent during the fault; make the fault longer, or raise the "
               "workload's 'rate'";
    if (answers->observing == 0)
        return "nothing that could show the effect of the fault was answered during or after it; "
               "end the fault, and let the run go on until the cluster serves again";
    return NULL;
}

/* Returns whether a response could have shown the effect of the last membership change. Clients
 * never switch nodes, so all of them may be using removed nodes. Data that the new members lack
 * would then go unnoticed. */
static bool was_last_change_observed(struct coverage *coverage)
{
    const struct check_timeline *timeline = coverage->checker.timeline;
    size_t changes = 0, observed = 0;
    for (size_t i = timeline->count; i-- > 1 && !observed;) {
        const struct check_period *period = &timeline->periods[i];
        bool has_changed = false;
        for (size_t node = 0; node < timeline->node_count; node++)
            has_changed |= period->membership[node] != period[-1].membership[node] &&
                           period->membership[node] != CHECK_MAYBE_MEMBER;
        changes += has_changed;
        observed = has_changed &&
                   count_answers(coverage, &(struct fault){.begin_ns = period->begin_ns}).observing;
    }
    return coverage_is_enough(coverage, CONDITION_MEMBERSHIP_OBSERVED, observed, changes);
}

/* Checks that clients exercised each fault of the timeline. An expectation about a share of
 * operations needs traffic during an outage, whereas the others can also see its effect
 * afterwards. */
static bool each_fault_was_met(struct coverage *coverage, bool is_share)
{
    const struct check_timeline *timeline = coverage->checker.timeline;
    for (size_t i = 0; i < timeline->fault_count; i++) {
        const struct check_fault *fault = &timeline->faults[i];
        struct answers answers = count_answers(
            coverage, &(struct fault){.begin_ns = fault->begin_ns, .end_ns = fault->end_ns});
        if (answers.pending == 0 && (is_share || !fault->stops_nodes))
            return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                    "no operation was sent during the fault on line %u; make the "
                                    "fault longer, or send more often",
                                    fault->line);
        if (answers.observing == 0 && !is_share)
            return coverage_missing(
                coverage, CAUSE_DRAWN_FAULTS,
                "nothing that could show the effect of the fault on line %u was answered during or "
                "after it; end the fault, and let the run go on until the cluster serves again",
                fault->line);
    }
    return true;
}

/* Returns the restarted nodes whose data neither the load nor the audit has seen. */
static node_set find_unseen_restarts(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    if (!timeline->audit || checker->history->final.read ||
        !fault_policy_of(checker->expectation)->needs_every_fault ||
        expectation_type_of(checker->expectation->kind)->input != INPUT_VALUES)
        return 0;
    return timeline->periods[timeline->count - 1].restarting &
           ~(timeline->audit->read | timeline->clientless);
}

bool coverage_has_only_startup_faults(struct coverage *coverage)
{
    return !coverage->checker.faults && coverage->checker.timeline->disturbed_startup &&
           coverage_met(coverage, "the faults came while the cluster started");
}

bool coverage_fault_was_exercised(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    if (checker->timeline->command)
        return coverage_command_met_faults(coverage);
    if (coverage_has_only_startup_faults(coverage))
        return true;
    if (!checker->faults)
        return coverage_met(coverage, "the run had no fault");
    if (coverage->workload->is_absent)
        return coverage_met(coverage, "the run had faults, but no workload");
    struct fault fault, all = {.begin_ns = checker->begin_ns, .end_ns = checker->end_ns};
    if (checker->expectation->phase == EXPERIMENT_PHASE_BEFORE) {
        size_t before = count_answers(coverage, &all).before;
        return before < SAMPLE_MIN
                   ? coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                      "only %zu operation%s came before the fault; %s", before,
                                      plural(before), START_LATER)
                   : coverage_met(coverage, "%zu operations were answered before the fault",
                                  before);
    }
    if (!was_last_change_observed(coverage))
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "nothing that could show the effect of the last membership change "
                                "was answered after it; give the new members clients, and let the "
                                "run go on for longer");
    node_set unseen = find_unseen_restarts(checker);
    if (unseen)
        return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                "%s was still starting when the load ended, so nothing shows what "
                                "it has kept; make the 'duration' longer",
                                checker->timeline->nodes[node_set_first(unseen)]);
    size_t at = 0;
    /* Random faults may follow each other without a gap, so they are taken as a whole. */
    bool outage = !fault_policy_of(checker->expectation)->faults_overlap &&
                  next_fault(checker->timeline, true, &at, &fault);
    const char *gap = NULL;
    for (at = 0; next_fault(checker->timeline, outage, &at, &fault);) {
        struct answers answers = count_answers(coverage, &fault);
        gap = find_gap(checker, &answers, &fault, outage);
        if (gap)
            continue;
        char which[40] = "";
        if (next_fault(checker->timeline, false, &(size_t){at}, &(struct fault){0}) ||
            fault.begin_ns > checker->begin_ns)
            snprintf(which, sizeof(which), " at %.2f s", checker_time(checker, fault.begin_ns));
        return each_fault_was_met(coverage, false) &&
               coverage_met(
                   coverage,
                   "%zu operation%s answered before the fault%s, %zu during it and %zu after",
                   answers.before, answers.before == 1 ? " was" : "s were", which, answers.during,
                   answers.after);
    }
    return coverage_missing(coverage, CAUSE_DRAWN_FAULTS, "%s", gap ? gap : "the run had no fault");
}

bool coverage_write_was_at_risk(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    const struct history *history = checker->history;
    for (size_t i = 0; i < history->count; i++)
        if (history_is_acknowledged_write(checker->history, &history->operations[i]) &&
            history->operations[i].return_ns < checker->end_ns)
            return true;
    return !checker->faults ||
           coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                            "no write was acknowledged until the last fault had ended; %s",
                            START_LATER);
}

/* ---- after the faults ------------------------------------------------------------------------ */

static bool must_serve_at_end(const struct check_timeline *timeline, size_t node)
{
    return timeline->count && !node_set_has(timeline->clientless, node) &&
           node_set_has(timeline->periods[timeline->count - 1].alive, node) &&
           timeline->periods[timeline->count - 1].membership[node] == CHECK_MEMBER;
}

static bool was_cut_off(const struct check_timeline *timeline, size_t node)
{
    for (size_t i = 0; i < timeline->count; i++)
        if (timeline->periods[i].side[node] == CHECK_SIDE_MINORITY)
            return true;
    return false;
}

bool coverage_convergence_was_read(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    const struct check_timeline *timeline = checker->timeline;
    uint64_t from_ns = checker->end_ns + checker->expectation->within_ns;
    size_t total = 0;
    if (checker->expectation->phase != EXPERIMENT_PHASE_AFTER || !checker->faults)
        return true;
    for (size_t node = 0; node < timeline->node_count; node++) {
        if (!was_cut_off(timeline, node) || !must_serve_at_end(timeline, node))
            continue;
        size_t sent = 0, reads = 0;
        for (size_t i = 0; i < checker->history->count; i++) {
            const struct history_operation *operation = &checker->history->operations[i];
            if (operation->invoke_ns < from_ns ||
                !history_only_reads(checker->history, operation) ||
                strcmp(operation->node, timeline->nodes[node]) != 0)
                continue;
            sent++;
            reads += history_is_answered(operation);
        }
        if (reads == 0)
            return coverage_missing(coverage, sent ? CAUSE_NO_SERVICE : CAUSE_DRAWN_FAULTS,
                                    "%s, which had been cut off, answered no read later than %.3g "
                                    "s after the faults; make the 'duration' longer",
                                    timeline->nodes[node],
                                    checker_seconds(checker->expectation->within_ns));
        total += reads;
    }
    return total == 0 ||
           coverage_met(coverage, "the former minority answered %zu read%s after the deadline",
                        total, plural(total));
}

/* Sever's requests before the load are not in the history. They say nothing about writes. */
static bool has_served_before_load(const struct coverage *coverage)
{
    return coverage->checker.timeline->readable &&
           !experiment_workload_has_writes(coverage->workload);
}

bool coverage_service_had_begun(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    bool writes = experiment_workload_has_writes(coverage->workload);
    uint64_t healed_ns = progress_last_heal_ns(checker->timeline);
    bool has_served = checker->timeline->readable, can_write = !writes;
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        has_served |= operation->return_ns < healed_ns && history_is_answered(operation);
        can_write |= history_is_acknowledged_write(checker->history, operation);
    }
    return (has_served && can_write) ||
           coverage_missing(coverage, CAUSE_NO_SERVICE,
                            "no %s before the last heal, so there was no service to lose; %s",
                            writes ? "write was acknowledged" : "operation was answered",
                            START_LATER);
}

bool coverage_service_met_faults(struct coverage *coverage)
{
    if (coverage_has_only_startup_faults(coverage))
        return true;
    const struct checker *checker = &coverage->checker;
    if (!checker->faults)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS, "the run had no fault");
    size_t before = count_answers(coverage, &(struct fault){.begin_ns = checker->end_ns}).before;
    if (coverage->workload->is_absent && !before)
        return coverage_met(coverage, "the run had faults, but no workload");
    if (!before && has_served_before_load(coverage))
        return coverage_met(coverage, "it had served before the faults");
    return before ? coverage_met(coverage, "it had answered %zu operation%s until then", before,
                                 plural(before))
                  : coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                     "no operation was answered until the last fault had ended; %s",
                                     START_LATER);
}

bool coverage_service_was_resumed(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    struct fault until_heal = {.begin_ns = checker->begin_ns,
                               .end_ns = progress_last_heal_ns(checker->timeline)};
    struct answers answers = count_answers(coverage, &until_heal);
    size_t writes = 0;
    if (answers.before + answers.during == 0 && !has_served_before_load(coverage))
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no operation was answered before the last heal; %s", START_LATER);
    for (size_t i = 0; i < checker->history->count; i++)
        writes += checker->history->operations[i].invoke_ns >= until_heal.end_ns &&
                  history_is_acknowledged_write(checker->history, &checker->history->operations[i]);
    if (writes == 0 && experiment_workload_has_writes(coverage->workload))
        return coverage_missing(coverage, CAUSE_NO_SERVICE,
                                "no write was acknowledged after the last heal; give "
                                "writes more weight in the 'mix', or raise the 'rate'");
    if (writes == 0)
        return coverage_met(coverage, "%zu operation%s answered after the heal", answers.after,
                            answers.after == 1 ? " was" : "s were");
    return coverage_met(coverage, "%zu operation%s answered after the heal, including %zu write%s",
                        answers.after, answers.after == 1 ? " was" : "s were", writes,
                        plural(writes));
}

/* ---- shares ---------------------------------------------------------------------------------- */

static bool had_partition(const struct check_timeline *timeline)
{
    for (size_t i = 0; i < timeline->count; i++)
        if (timeline->periods[i].partitioned)
            return true;
    return false;
}

/* A node that hangs receives few operations. For an upper bound on availability, it is therefore
 * enough that its unanswered operations waited for one second in total. */
bool coverage_share_has_a_sample(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    struct share share = share_count(checker);
    size_t sent = share.sent, nodes = node_set_count(share.asked);
    bool at_most = checker->expectation->at_most;
    bool always_holds = checker->expectation->share_ppb == (at_most ? RANDOM_PPB_ONE : 0);
    enum experiment_side side = checker->expectation->side;
    bool needs_sides = side == EXPERIMENT_SIDE_MAJORITY || side == EXPERIMENT_SIDE_MINORITY;
    if (!sent && needs_sides && !had_partition(checker->timeline))
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no operation was sent to that side; a majority and a minority "
                                "exist only during a partition, or while nodes are down, so add "
                                "such a fault, or name a node instead of a side");
    if (sent < (always_holds ? 1 : SAMPLE_MIN) && !(at_most && share.waited_ns >= SAMPLE_WAIT_NS))
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "%zu such operation%s sent on that side and in that phase, but a "
                                "percentage needs at least %d; check that the timeline has them "
                                "and that the nodes have clients, or raise the workload's 'rate'",
                                sent, sent == 1 ? " was" : "s were", SAMPLE_MIN);
    enum experiment_phase phase = checker->expectation->phase;
    bool spans_all_faults =
        phase != EXPERIMENT_PHASE_BEFORE && phase != EXPERIMENT_PHASE_AFTER && !needs_sides;
    if (spans_all_faults && !always_holds && !each_fault_was_met(coverage, true))
        return false;
    return coverage_met(coverage, "%zu %s sent to %zu node%s", sent, sent == 1 ? "was" : "were",
                        nodes, plural(nodes));
}

/* ---- writes that wait ------------------------------------------------------------------------ */

static size_t count_held_writes(const struct checker *checker, uint64_t from_ns, uint64_t until_ns)
{
    size_t count = 0;
    for (size_t i = 0; from_ns < until_ns && i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        count += operation->invoke_ns < until_ns && operation->settled_ns > from_ns &&
                 !history_only_reads(checker->history, operation);
    }
    return count;
}

bool coverage_write_was_held(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    const struct check_timeline *timeline = checker->timeline;
    size_t held = 0, before = 0;
    for (size_t i = 0; i < timeline->count; i++) {
        if (!timeline->periods[i].partitioned)
            continue;
        struct fault cut = {.begin_ns = timeline->periods[i].begin_ns};
        while (i + 1 < timeline->count && timeline->periods[i + 1].partitioned)
            i++;
        cut.end_ns = timeline->periods[i].end_ns;
        held +=
            count_held_writes(checker, cut.begin_ns + checker->expectation->within_ns, cut.end_ns);
        before = count_answers(coverage, &cut).before;
    }
    if (held == 0)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no write was pending during a partition later than %.3g s after "
                                "the cut; add a partition that lasts longer than that",
                                checker_seconds(checker->expectation->within_ns));
    if (before == 0)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no operation was answered before the cut; %s", START_LATER);
    return coverage_met(coverage, "%zu write%s pending between the deadline and the heal", held,
                        held == 1 ? " was" : "s were");
}

/* ---- roles ----------------------------------------------------------------------------------- */

bool coverage_leader_was_lost(struct coverage *coverage)
{
    size_t losses = checker_count_lost_leaders(&coverage->checker);
    if (losses == 0)
        return coverage_missing(
            coverage, CAUSE_DRAWN_FAULTS,
            "no node was %s while it reported that it led; add 'isolate: leader'",
            expectation_type_of(coverage->checker.expectation->kind)->demand == DEMAND_WITHDRAWAL
                ? "without a majority"
                : "cut off, paused or killed");
    return coverage_met(coverage, "a leader was lost %zu time%s", losses, plural(losses));
}

bool coverage_terms_were_reported(struct coverage *coverage)
{
    const struct check_timeline *timeline = coverage->checker.timeline;
    node_set reported = 0;
    size_t nodes = 0;
    for (size_t i = 0; i < timeline->role_count; i++)
        if (timeline->roles[i].term > 0)
            reported |= node_set_of(timeline->roles[i].node);
    for (size_t node = 0; node < timeline->node_count; node++) {
        nodes += node_set_has(reported, node);
        if (!node_set_has(reported, node) && must_serve_at_end(timeline, node))
            return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                    "%s never reported a term; make 'role' answer with one on "
                                    "every node, as in \"follower 7\"",
                                    timeline->nodes[node]);
    }
    return coverage_met(coverage, "%zu node%s reported terms", nodes, plural(nodes));
}

bool coverage_election_was_held(struct coverage *coverage)
{
    const struct check_timeline *timeline = coverage->checker.timeline;
    uint64_t highest = 0;
    size_t terms = 0;
    for (size_t i = 0; i < timeline->role_count; i++) {
        if (timeline->roles[i].leads && timeline->roles[i].term > highest) {
            highest = timeline->roles[i].term;
            terms++;
        }
    }
    if (terms < 2)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no leader was elected during the run; add 'isolate: "
                                "leader', and make it last until another node leads");
    return coverage_met(coverage, "%zu terms had a leader", terms);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

bool coverage_node_was_restarted(struct coverage *coverage)
{
    const struct check_timeline *timeline = coverage->checker.timeline;
    size_t restarts = timeline->late_response_ns
                          ? node_set_count(timeline->periods[timeline->count - 1].restarting)
                          : 0;
    for (size_t i = 1; i < timeline->count; i++)
        for (size_t node = 0; node < timeline->node_count; node++)
            restarts += (node_set_has(timeline->periods[i - 1].restarting, node) ||
                         (timeline->periods[i - 1].exit[node] == CHECK_EXIT_RESTARTS &&
                          timeline->periods[i].exit[node] == CHECK_EXIT_NONE)) &&
                        node_set_has(timeline->periods[i].alive, node);
    if (restarts == 0)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "no node was restarted; add a 'restart' step");
    return coverage_met(coverage, "nodes responded again after %zu restart%s", restarts,
                        plural(restarts));
}

bool coverage_logs_have_lines(struct coverage *coverage)
{
    const struct check_log_search *search = coverage->checker.timeline->log_search;
    if (!search || search->lines == 0)
        return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                "the logs are empty; make the nodes log to standard "
                                "output or standard error");
    return coverage_met(coverage, "the logs have %zu line%s", search->lines, plural(search->lines));
}

/* ---- traffic --------------------------------------------------------------------------------- */

bool coverage_links_were_watched(struct coverage *coverage)
{
    const struct check_audit *audit = coverage->checker.timeline->audit;
    return (audit && audit->traffic) ||
           coverage_missing(coverage, CAUSE_EXPERIMENT,
                            "no link was watched; the cluster needs at least two nodes");
}
